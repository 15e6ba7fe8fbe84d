//! What `zonewise serve` runs in the cluster: the webhook, the cache's watches, the controller and the status API.
//! [`app::build`] starts it from a [`config::Config`].
//!
//! This crate is internal to zonewise, and its API can change in any release. `zonewise-core` is the library.
#![warn(unreachable_pub)]
#![allow(
    clippy::missing_errors_doc,
    rustdoc::private_intra_doc_links,
    reason = "this crate's documentation is for contributors"
)]

mod admin;
pub mod app;
mod change_log;
pub mod config;
pub mod controller;
mod current_certificate;
pub mod file_sync;
mod file_watch;
pub mod page;
mod server;
pub mod status;
pub mod telemetry;
mod thread;
mod watch;

#[cfg(test)]
use zonewise_test_support::{builders, for_all};
