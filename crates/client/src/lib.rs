//! What the server and the commands share: calls to the API server and to Prometheus, certificates, and the answers of
//! the status API. Nothing here listens on a port or registers a metric.
//!
//! This crate is internal to zonewise, and its API can change in any release. `zonewise-core` is the library.
#![warn(unreachable_pub)]
#![allow(
    clippy::missing_errors_doc,
    rustdoc::private_intra_doc_links,
    reason = "this crate's documentation is for contributors"
)]

// A crate can't import a macro that it generates, so this one comes first.
#[macro_use]
pub mod docs;

pub mod api;
pub mod certs;
pub mod connect;
pub mod data_plane;
mod downloads;
pub mod duration;
pub mod finding;
pub mod image;
pub mod kubelets;
pub mod pace;
pub mod pricing;
pub mod probe;
pub mod prometheus;
pub mod removal;
pub mod routes;
pub mod samples;
mod service_pods;
pub mod status_api;
pub mod versions;
pub mod webhook_configuration;
mod workload;
mod zero_counters;
