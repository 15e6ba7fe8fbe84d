//! Gives the links to the manual their address, if the build is that of a published release.

use std::path::Path;

/// Where the release's files can be read, such as `https://github.com/OWNER/zonewise/blob/v1.0.0`.
const VARIABLE: &str = "ADDRESS_OF_ZONEWISE";

fn main() -> std::io::Result<()> {
    println!("cargo::rerun-if-env-changed={VARIABLE}");
    println!("cargo::rustc-check-cfg=cfg(published)");
    let mut prefix = std::env::var(VARIABLE).unwrap_or_default();
    if !prefix.is_empty() {
        println!("cargo::rustc-cfg=published");
        prefix = format!("{}/", prefix.trim_end_matches('/'));
    }

    // `env!` would read the variables of the crate that uses a link, so the address is a macro.
    let definition = format!(
        "/// A page under `docs/`, with an optional anchor, as one word: its address in a published
         /// release, or else its path in the checkout.
         #[macro_export]
         macro_rules! doc_url {{
             ($page:literal) => {{ concat!({prefix:?}, \"docs/\", $page) }};
         }}"
    );
    let folder = std::env::var_os("OUT_DIR").expect("cargo sets OUT_DIR");
    std::fs::write(Path::new(&folder).join("doc_url.rs"), definition)
}
