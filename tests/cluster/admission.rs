//! zonewise as the webhook of a real API server, with slices from the real controllers. Each test has its own namespace
//! and checks the stored objects.

mod capacity;
mod endpoints;
mod heuristics;
mod opt_in;
mod placement;
mod writes;

use std::panic::AssertUnwindSafe;

use futures::FutureExt as _;
use futures::future::LocalBoxFuture;

use crate::support::env::{TestEnv, Turns, say};
use crate::support::namespace::TestNamespace;

/// CPUs per zone before a test adds nodes.
const EQUAL: [u32; 3] = [4, 4, 4];

/// Nine pods, split 4/4/1. With three equal zones, each zone must get 3.
const UNEVEN_PODS: [(&str, usize); 3] = [("node-a", 4), ("node-b", 4), ("node-c", 1)];

type TestFn = for<'a> fn(&'a TestNamespace<'a>) -> LocalBoxFuture<'a, ()>;

tests![shared_env:
    capacity::equal_zones,
    capacity::fewer_endpoints_than_zones,
    endpoints::three_slices,
    endpoints::dual_stack,
    endpoints::ready_absent,
    endpoints::unready_endpoints,
    endpoints::different_ports,
    endpoints::one_ip_twice,
    endpoints::free_form_zone_name,
    endpoints::mirrored,
    endpoints::being_deleted,
    heuristics::overlap,
    heuristics::more_zones_than_endpoints,
    heuristics::rolling_update,
    heuristics::own_zones,
    opt_in::prefer_same_zone,
    opt_in::prefer_same_node,
    opt_in::disabled,
    opt_in::other_vendor,
    opt_in::internal_traffic_local,
    opt_in::annotation_removed,
    opt_in::node_hints_beside_zone_hints,
    writes::dry_runs,
];

tests![env_in_turn:
    capacity::uneven_zones,
    capacity::node_without_zone,
    capacity::nodes_left_out,
    heuristics::namespace_opts_in,
    placement::spread_steps,
    writes::restarts,
    writes::idle_syncs,
];

/// Runs a test in the shared environment.
fn shared_env(name: &str, test: TestFn) {
    crate::run(async {
        let env = TestEnv::shared().await;
        run_test(&env, name, test).await;
    });
}

/// Runs a test that changes nodes or replicas, or that counts on the scheduler. A Namespace with
/// Overlap belongs here too, because every leader of its cluster would read its pods.
fn env_in_turn(name: &str, test: TestFn) {
    static TURNS: Turns = Turns::new();
    crate::run(TURNS.run(async |env| {
        let ns = run_test(env, name, test).await;
        ns.delete_pods().await;
        env.remove_added_nodes().await;
    }));
}

/// Runs a test, then checks the audit log for failed writes.
async fn run_test<'e>(env: &'e TestEnv, name: &str, test: TestFn) -> TestNamespace<'e> {
    let ns = TestNamespace::begin(env, &crate::namespace_of(name)).await;
    let played = AssertUnwindSafe(test(&ns)).catch_unwind().await;
    let faults = env.audit().faults(Some(&ns.namespace));
    if played.is_err() || !faults.is_empty() {
        say(&format!("{name}: {}", ns.report().await));
    }
    if let Err(panic) = played {
        std::panic::resume_unwind(panic);
    }
    assert_eq!(faults, Vec::<String>::new());
    ns
}
