//! `zonewise explain`. `input.rs` has the files that several commands read.

mod connection;
mod escapes;
mod flags;
mod full_pods;
mod gate;
mod judging;
mod lists;
pub mod net_state;
mod output;
mod preview;
mod remote;
mod rewrites;
mod verdict;
