//! Dry runs, writes during replica restarts, and no-op writes.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::api::{Api, Patch, PatchParams};
use serde_json::json;

use super::UNEVEN_PODS;
use crate::support::endpoint::{spread, uneven};
use crate::support::env::say;
use crate::support::namespace::TestNamespace;
use crate::support::objects::{node, service, slice, traffic};
use crate::support::slices::{
    assert_guaranteed, assert_hinted, assert_unhinted, describe, exactly, hinted, name_of,
    ready_count,
};
use crate::support::wait::eventually;

pub async fn dry_runs(ns: &TestNamespace<'_>) {
    ns.auto_by_hand("web").await;
    let stored = ns.write("real", "web", &uneven()).await;
    assert_hinted(std::slice::from_ref(&stored), [3, 3, 3]);

    let ghost = slice("ghost", "web", &spread("10.9.1", [30, 0, 0]), &[]);
    let ghost = [ns.dry_run(&ghost).await];
    assert!(hinted(&ghost).is_ok(), "{}", describe(&ghost));
    let dry = PatchParams {
        dry_run: true,
        ..PatchParams::default()
    };
    let too_few = json!({"endpoints": spread("10.9.0", [1, 1, 0])});
    let slices = ns.api::<EndpointSlice>();
    let fewer = slices.patch("real", &dry, &Patch::Merge(&too_few)).await;
    assert_unhinted(&[fewer.unwrap()]);

    assert_eq!(ns.slices("web").await, std::slice::from_ref(&stored));
    // If a dry run were cached, this decision would count a sibling that does not exist.
    assert_eq!(ns.resubmit(&stored).await, stored);
}

#[derive(Debug, Default)]
struct WriteStats {
    count: usize,
    slowest: Duration,
    faults: Vec<String>,
}

/// Repeatedly writes a slice without hints and checks the stored result.
async fn keep_writing(
    slices: Api<EndpointSlice>,
    name: String,
    end: Arc<AtomicBool>,
) -> WriteStats {
    const PAUSE: Duration = Duration::from_millis(10);
    let mut written = WriteStats::default();
    for counts in [[4, 4, 1], [1, 4, 4], [4, 1, 4]].into_iter().cycle() {
        if end.load(Ordering::Relaxed) {
            break;
        }
        let unhinted = json!({"endpoints": spread("10.9.0", counts)});
        let patch = Patch::Merge(&unhinted);
        let started = Instant::now();
        match slices.patch(&name, &PatchParams::default(), &patch).await {
            Ok(stored) => written.faults.extend(exactly([3, 3, 3])(&[stored]).err()),
            Err(error) => written.faults.push(error.to_string()),
        }
        written.slowest = written.slowest.max(started.elapsed());
        written.count += 1;
        tokio::time::sleep(PAUSE).await;
    }
    written
}

pub async fn restarts(ns: &TestNamespace<'_>) {
    const WRITERS: usize = 4;
    /// How many reviews a replica answers while the other is down.
    const REVIEWS: f64 = 25.0;
    let (env, first) = (ns.env, &ns.env.replica);
    let second = env.another_replica("zonewise-2");
    second.start().await;
    env.proxy.add(&second);
    let end = Arc::new(AtomicBool::new(false));
    let mut writers = Vec::new();
    for name in (0..WRITERS).map(|i| format!("web-{i}")) {
        ns.auto_by_hand(&name).await;
        ns.write(&name, &name, &uneven()).await;
        writers.push(tokio::spawn(keep_writing(ns.api(), name, end.clone())));
    }
    for (replica, other) in [(first, &second), (&second, first)] {
        let status = replica.stop().await;
        assert!(
            status.success(),
            "after SIGTERM zonewise ended with {status}"
        );
        let reviews = || other.admissions(&[("decision", "Hints")]);
        let enough = reviews() + REVIEWS;
        eventually(
            "the other replica gets the reviews",
            async || match reviews() {
                reviews if reviews >= enough => Ok(()),
                reviews => Err(format!("{reviews} of {enough}")),
            },
        )
        .await;
        replica.start().await;
        eventually("both replicas are ready", async || {
            match env.proxy.ready_backends() {
                2 => Ok(()),
                ready => Err(format!("{ready} is")),
            }
        })
        .await;
    }
    end.store(true, Ordering::Relaxed);
    check(
        &futures::future::try_join_all(writers)
            .await
            .expect("writers do not panic"),
    );
    assert!(second.stop().await.success());
}

fn check(written: &[WriteStats]) {
    let count: usize = written.iter().map(|writer| writer.count).sum();
    let slowest = written.iter().map(|writer| writer.slowest).max();
    let faults: Vec<&String> = written.iter().flat_map(|writer| &writer.faults).collect();
    say(&format!(
        "         {count} writes, the slowest in {:.1?}",
        slowest.unwrap_or_default()
    ));
    let first = &faults[..faults.len().min(5)];
    assert!(
        faults.is_empty(),
        "{} of {count} writes: {first:?}",
        faults.len()
    );
}

/// Whether the controller sends an update with each of its syncs, even when nothing has changed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Controller {
    Idle,
    Rewrites,
}

/// Makes the controller sync a Service several times, and asserts that no new version is stored.
pub async fn assert_syncs_store_nothing(
    ns: &TestNamespace<'_>,
    name: &str,
    controller: Controller,
) {
    const NUDGES: usize = 3;
    let before = ns.slices(name).await;
    let updates = || {
        ns.env
            .audit()
            .updates_by_controller(&ns.namespace, name_of(&before[0]))
    };
    for nudge in 0..NUDGES {
        let so_far = updates();
        ns.nudge_service(name, nudge).await;
        if controller == Controller::Rewrites {
            eventually("the controller writes", async || match updates() {
                now if now > so_far => Ok(()),
                now => Err(format!("{now} updates so far")),
            })
            .await;
        }
    }
    // The controller's queue is ordered: once this Service is synced, so are the earlier ones.
    let witness = format!("{name}-witness");
    let of_the_same_pods = json!({"spec": {"selector": {"app": name}}});
    ns.service(&service(&witness, &[of_the_same_pods])).await;
    ns.slices_with_ready(&witness, ready_count(&before)).await;
    let after = ns.slices(name).await;
    let diff = format!("before:\n{}after:\n{}", dump(&before), dump(&after));
    assert!(after == before, "something was stored\n{diff}");
}

/// Formats all fields that a write may change, for failure messages.
fn dump(slices: &[EndpointSlice]) -> String {
    let metadata = slices.iter().map(|slice| &slice.metadata);
    let metadata = serde_json::to_string_pretty(&metadata.collect::<Vec<_>>());
    format!("{}{}\n", describe(slices), metadata.unwrap_or_default())
}

pub async fn idle_syncs(ns: &TestNamespace<'_>) {
    ns.auto("auto").await;
    ns.pods("auto", &UNEVEN_PODS).await;
    assert_hinted(&ns.slices_with_ready("auto", 9).await, [3, 3, 3]);
    assert_syncs_store_nothing(ns, "auto", Controller::Idle).await;

    let same_zone = service("same-zone", &[traffic("PreferClose")]);
    ns.service(&same_zone).await;
    ns.pods("same-zone", &UNEVEN_PODS).await;
    assert_hinted(&ns.slices_with_ready("same-zone", 9).await, [3, 3, 3]);
    assert_syncs_store_nothing(ns, "same-zone", Controller::Rewrites).await;

    // With 8, 8 and 4 CPUs, the minima for six endpoints are 2, 2 and 1. Kubernetes' floating-point math gives 3, 3 and
    // 2, so it strips hints at every sync.
    for (name, zone, network) in [
        ("more-a", "zone-a", "10.200.0.0/16"),
        ("more-b", "zone-b", "10.201.0.0/16"),
    ] {
        ns.env.add_node(&node(name, zone, 4, &[network], &[])).await;
    }
    ns.env.capacity_is([8, 8, 4]).await;
    ns.auto("exact").await;
    ns.pods("exact", &[("node-a", 2), ("node-b", 2), ("node-c", 2)])
        .await;
    assert_guaranteed(&ns.slices_with_ready("exact", 6).await, [8, 8, 4]);
    assert_syncs_store_nothing(ns, "exact", Controller::Rewrites).await;
}
