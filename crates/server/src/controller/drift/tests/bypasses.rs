//! Writes that leave Kubernetes' hints on a Service that borrows, and that the first repair mends.

use zonewise_hints::cluster::metadata::annotations::SAFETY_NET;

use super::*;
use crate::controller::work_queue::WATCH_WAIT;

/// A fixed spread makes the zones borrow without samples.
fn borrowing(name: &str) -> Value {
    service(name, false)
        .distribution("PreferSameZone")
        .annotated(SAFETY_NET, "true")
        .annotated("zonewise.dev/spread", "100%")
}

fn lending(version: u32) -> Value {
    let mut slice = with_own_hints(version);
    for endpoint in slice["endpoints"].as_array_mut().unwrap() {
        endpoint["hints"] = hints(ZONES);
    }
    slice
}

fn with_own_hints(version: u32) -> Value {
    let slice = slice("web", 3, true).by_controller();
    slice.with("/metadata/resourceVersion", version.to_string())
}

fn sibling(address_type: &str) -> Value {
    let slice = slice("web", 0, true).by_controller();
    slice
        .with("/metadata/name", "web-2")
        .with("/addressType", address_type)
}

/// A leader that has seen no change for a while.
async fn at_rest() -> DriftReplica {
    let writer = cluster(vec![borrowing("web")], vec![lending(1)]);
    let replica = DriftReplica::start(writer, &ApiServer::new());
    until("it leads", || replica.leadership.is_leader()).await;
    tokio::time::sleep(WATCH_WAIT * 2).await;
    replica
}

async fn store(replica: &mut DriftReplica, slice: &Value) {
    replica.apply_slice(slice);
    tokio::time::sleep(Duration::from_millis(100)).await;
}

/// The count after one such write, which directly follows a `change`.
async fn count_after(change: impl FnOnce(&mut DriftReplica)) -> u64 {
    let mut replica = at_rest().await;
    change(&mut replica);
    store(&mut replica, &with_own_hints(3)).await;
    replica.await_patch("web-1").await;
    store(&mut replica, &lending(2)).await;
    replica.metrics.bypassed.get()
}

#[tokio::test(start_paused = true)]
async fn each_mended_bypass_counts_once() {
    let mut replica = at_rest().await;
    for round in 1..=3 {
        store(&mut replica, &with_own_hints(10 * round)).await;
        store(&mut replica, &lending(10 * round + 1)).await;
        tokio::time::sleep(Duration::from_secs(40)).await;
        assert_eq!(replica.metrics.bypassed.get(), u64::from(round));
    }
}

#[tokio::test(start_paused = true)]
async fn a_write_does_not_count_after_a_change_that_a_replica_may_have_missed() {
    let edited = borrowing("web").annotated("zonewise.dev/spread", "90%");
    assert_eq!(count_after(|it| it.apply_service(&edited)).await, 0);
    assert_eq!(count_after(|it| it.apply_slice(&sibling("IPv4"))).await, 0);
    let node: Node<Box<str>> = serde_json::from_value(builders::node("new", "zone-a", 4)).unwrap();
    let add_node = |it: &mut DriftReplica| {
        it.writer.apply_node(&node, Timestamp::now());
        it.writer.update_capacity(Timestamp::now());
    };
    assert_eq!(count_after(add_node).await, 0);
}

#[tokio::test(start_paused = true)]
async fn a_change_that_the_decision_does_not_read_hides_no_bypass() {
    assert_eq!(
        count_after(|it| it.apply_service(&borrowing("cart"))).await,
        1
    );
    assert_eq!(count_after(|it| it.apply_slice(&sibling("IPv6"))).await, 1);
    assert_eq!(count_after(|it| it.apply_slice(&lending(9))).await, 1);
}

#[tokio::test(start_paused = true)]
async fn a_write_does_not_count_if_the_leader_was_the_one_that_lagged() {
    let mut replica = at_rest().await;
    store(&mut replica, &with_own_hints(3)).await;
    replica.apply_service(&borrowing("web").annotated(SAFETY_NET, "false"));
    tokio::time::sleep(WATCH_WAIT * 2).await;
    replica.apply_service(&borrowing("web"));
    store(&mut replica, &lending(4)).await;
    assert_eq!(replica.metrics.bypassed.get(), 0);
}
