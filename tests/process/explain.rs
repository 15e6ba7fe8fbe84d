//! `zonewise explain`. `input.rs` has the files that several commands read.

mod budget;
mod connection;
mod flags;
mod full_pods;
mod gate;
mod lists;
pub mod net_state;
mod output;
mod patch;
mod preview;
mod remote;
