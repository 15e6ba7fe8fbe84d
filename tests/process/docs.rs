//! The documentation: its links, its sample output, and the page that is generated from the code.

mod examples;
mod links;
// Other systems export other `process_*` metrics.
#[cfg(target_os = "linux")]
mod reference;
mod repository;
mod serving;
