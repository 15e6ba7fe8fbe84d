//! The binary on a real control plane: kube-apiserver, etcd, the controllers and the scheduler, with KWOK for kubelets.
//! Tests check stored objects, API responses and the audit log.
//!
//! Needs the test control plane (`make controlplane`) and helm 4 (`make chart-tools`). `cargo test --test cluster
//! strip_in_mode_off` runs one test. Tests run in parallel. Most share one control plane, each with its own namespace,
//! Lease and webhook configurations. Tests that change nodes or inspect the whole cluster take turns on another one, or
//! start their own, which takes 4 s (5 s of CPU). `ZONEWISE_FULL_SIZE=1` runs the long variants.
#![allow(clippy::too_many_lines, reason = "a test reads best in one piece")]

/// Declares a `#[test]` for each async function. An optional runner sets up the function's fixture.
macro_rules! tests {
    ($($module:ident::$name:ident()),* $(,)?) => {$(
        #[test]
        fn $name() {
            crate::run($module::$name());
        }
    )*};
    ($runner:path: $($module:ident::$name:ident),* $(,)?) => {$(
        #[test]
        fn $name() {
            $runner(stringify!($name), |it| Box::pin($module::$name(it)));
        }
    )*};
}

mod admission;
mod against_kube_proxy;
mod certificates;
mod chart;
mod check;
mod connect;
mod controller;
mod dashboard;
mod events;
mod explain;
mod isolate;
mod kwok;
mod lease;
mod long;
mod prometheus;
mod recommend;
mod released;
mod rewrites;
mod strip;
mod support;
mod traffic;
mod traffic_bounds;
mod validation;
mod version;

use std::sync::LazyLock;
use std::time::Duration;

use tokio::runtime::Runtime;

/// The timeout of a test, with slack for a busy machine.
fn limit() -> Duration {
    Duration::from_mins(if is_full_size() { 20 } else { 10 })
}

/// Runs an async test. All tests share one runtime, because the shared API clients are bound to it.
fn run<T>(test: impl Future<Output = T>) -> T {
    run_within(limit(), test)
}

/// Like [`run`], with a custom timeout.
fn run_within<T>(limit: Duration, test: impl Future<Output = T>) -> T {
    static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| {
        let mut runtime = tokio::runtime::Builder::new_multi_thread();
        runtime.worker_threads(4).enable_all();
        runtime.build().expect("a runtime starts")
    });
    RUNTIME.block_on(async {
        let ended = tokio::time::timeout(limit, test).await;
        ended.unwrap_or_else(|_| panic!("the test does not end within {limit:?}"))
    })
}

/// Converts a test name to a namespace name.
fn namespace_of(test: &str) -> String {
    assert!(test.len() <= 63, "{test} is too long for a namespace");
    test.replace('_', "-")
}

/// Whether to run the long variants. They need a fast machine.
fn is_full_size() -> bool {
    std::env::var_os("ZONEWISE_FULL_SIZE").is_some()
}
