//! Tests the output and the writes of `zonewise check` and `zonewise strip`, on working and broken installations. The
//! tests take turns on three control planes, because `check` reads the whole cluster. The tests of port-forwards use the
//! shared one.

mod checks;
pub mod command;
mod dashboard;
mod isolate;
mod live;
mod one_namespace;
mod patch;
mod platforms;
mod recommend;
mod strips;
mod tools;
mod versions;

use futures::future::LocalBoxFuture;

use crate::support::env::{TestEnv, Turns};

type TestFn = for<'a> fn(&'a TestEnv) -> LocalBoxFuture<'a, ()>;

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

tests![run_strip:
    strips::strip_while_active,
    strips::strip_in_mode_off,
    strips::strip_removes_weights_and_its_commands_end_the_hints_of_kubernetes,
    strips::strip_with_concurrent_writes,
    strips::strip_of_services_that_change,
    strips::strip_with_rejected_writes,
];

tests![checks::check_without_a_cluster()];
tests![live::a_viewer_gets_the_answers_of_a_replica()];
tests![live::a_viewer_gets_all_pages()];
tests![one_namespace::explain_reads_one_namespace_and_names_what_it_lacks()];
tests![recommend::the_script_and_its_undo_work_and_kubectl_refuses_the_patch_files()];
tests![tools::the_undo_skips_a_service_that_is_gone_and_restores_the_rest()];
tests![tools::the_recipes_for_helm_work_and_can_be_undone()];
tests![tools::the_dump_of_the_manual_adds_the_routes_that_the_cluster_has()];
tests![dashboard::dashboard_follows_the_leader()];
tests![versions::version_queries_the_ready_replicas()];
tests![isolate::a_replica_that_cannot_isolate_is_named()];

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

fn run_strip(_: &str, test: TestFn) {
    static TURNS: Turns = Turns::new();
    crate::run(TURNS.run(async |env| {
        test(env).await;
        env.restore_webhook().await;
    }));
}
