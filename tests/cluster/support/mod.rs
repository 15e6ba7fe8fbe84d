//! A real Kubernetes control plane with zonewise as its EndpointSlice webhook.
//!
//! A [`plane::Plane`] is a control plane. An [`env::Env`] is a namespace on it, with a proxy and certificates for replicas.
//! A [`env::TestEnv`] also runs a replica as the webhook, and gives each test a [`namespace::TestNamespace`].

pub mod audit;
pub mod command;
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
pub mod namespaced;
pub mod objects;
pub mod plane;
pub mod port_forward;
pub mod proxy;
mod reset;
pub mod resource_metrics;
pub mod rollout;
pub mod slices;
pub mod unmanaged;
pub mod webhook;

pub use zonewise_test_support::{
    builders, client, dice, documented, for_all, geography, http, loads, metrics, port, program,
    prometheus, replica, tally, wait,
};
