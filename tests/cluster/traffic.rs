//! Real TCP connections through real kube-proxies. This is the short form of `make traffic`; see docs/performance.md.
//!
//! These tests take minutes, so `make ci` skips them and `make release-check` runs them.

pub mod bound;
pub mod counts;
pub mod env;
pub mod isolation;
mod kubelet;
pub mod measure;
mod netns;
pub mod network;
pub mod workload;

use self::env::TrafficEnv;
use self::workload::{PodGroup, PodState, Variant, Workload};

#[test]
#[ignore = "takes 4 minutes: make release-check"]
fn connections_follow_the_hints() {
    run_unless_skipped(async {
        let env = TrafficEnv::start(["nftables", "iptables", "nftables"]).await;
        let workload = Workload {
            nodes: [2, 1, 1],
            dual_stack: true,
            ..Workload::new(&[
                PodGroup::ready([1, 1, 1]),
                PodGroup::ready([0, 1, 0]).on(&[("http", 8081)]),
                PodGroup::ready([1, 0, 0]).but(PodState::Unready),
                PodGroup::ready([0, 0, 1]).but(PodState::Terminating),
            ])
        };
        let app = env.deploy(&workload, &[Variant::Overlap]).await;
        for port in workload.ports() {
            measure::verify(&env, &app, Variant::Overlap, port, 75).await;
        }
        measure::reject_wrong_hints(&env).await;
    });
}

#[test]
#[ignore = "takes 2 minutes: make release-check"]
fn an_isolation_ends_the_failures_of_other_zones() {
    run_unless_skipped(async {
        let modes = ["nftables", "iptables", "nftables"];
        isolation::play(modes, std::time::Duration::ZERO).await;
    });
}

fn run_unless_skipped(test: impl Future<Output = ()>) {
    if std::env::var_os("ZONEWISE_NO_TRAFFIC").is_some_and(|value| value == "1") {
        return crate::support::env::say(
            "SKIPPED: real connections, because ZONEWISE_NO_TRAFFIC=1",
        );
    }
    crate::run(test);
}
