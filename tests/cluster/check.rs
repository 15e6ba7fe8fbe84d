//! `zonewise check`, on working and broken installations. The tests take turns on two control
//! planes, because `check` reads the whole cluster.

pub mod checks;
mod platforms;

use futures::future::LocalBoxFuture;

use crate::support::env::{TestEnv, Turns};

pub type TestFn = for<'a> fn(&'a TestEnv) -> LocalBoxFuture<'a, ()>;

tests![run_check:
    checks::check_passes_on_a_healthy_installation,
    checks::check_names_a_node_without_a_zone,
    checks::check_names_missing_permissions,
    checks::check_names_each_fault_of_the_webhook,
    checks::check_before_and_during_an_installation,
];

tests![run_on_platforms:
    platforms::check_finds_ingress_nginx_in_a_zone_without_capacity,
    platforms::check_finds_a_missing_permission_on_openshift,
    platforms::explain_finds_an_opt_in_that_kube_proxy_does_not_see,
];

tests![checks::check_without_a_cluster()];

fn run_check(_: &str, test: TestFn) {
    static TURNS: Turns = Turns::new();
    crate::run(TURNS.run(async |env| {
        test(env).await;
        env.restore_webhook().await;
    }));
}

/// A platform adds its own check to every later report, which the other tests do not expect.
fn run_on_platforms(_: &str, test: TestFn) {
    static TURNS: Turns = Turns::new();
    crate::run(TURNS.run(async |env| test(env).await));
}
