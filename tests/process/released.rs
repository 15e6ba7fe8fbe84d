//! What each release offered still works: see `tests/released/README.md`.

mod flags;
mod former_names;
mod log_targets;
mod outputs;
mod recordings;
mod stored;
