//! The interface of the last release still works, and the data of every release still opens: see
//! `tests/released/README.md`.

mod flags;
mod outputs;
mod rule;
mod stored;
