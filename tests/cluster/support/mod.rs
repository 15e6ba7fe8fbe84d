//! A real Kubernetes control plane with zonewise as its EndpointSlice webhook.
//!
//! A [`plane::Plane`] is a control plane. A [`env::TestEnv`] adds zonewise and registers the webhook. A
//! [`namespace::TestNamespace`] is one test's namespace in it, with helper methods.

pub mod audit;
pub mod control_plane;
pub mod endpoint;
pub mod env;
pub mod history;
pub mod kube_proxy;
#[path = "../../process/leader.rs"]
#[allow(
    dead_code,
    reason = "the tests with a scripted API server use the rest"
)]
pub mod leader;
pub mod metrics_api;
pub mod namespace;
pub mod objects;
pub mod plane;
pub mod port_forward;
pub mod proxy;
pub mod replica;
pub mod resource_metrics;
pub mod rollout;
pub mod slices;
pub mod webhook;

pub use zonewise_test_support::{
    builders, client, dice, documented, for_all, geography, http, loads, metrics, port, program,
    prometheus, tally, wait,
};
