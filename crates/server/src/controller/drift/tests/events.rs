//! Which changes lead to Events.

use super::*;

const ENABLED: &str = "TopologyAwareHintsEnabled";
const DISABLED: &str = "TopologyAwareHintsDisabled";

#[tokio::test(start_paused = true)]
async fn only_changes_after_startup_cause_events() {
    let server = ApiServer::new();
    // `few` is correctly stripped, `web` has hints, `late` is not opted in yet.
    let opted_in = ["few", "web"].map(|name| service(name, true));
    let mut replica = DriftReplica::start(
        cluster(
            [&opted_in[..], &[service("late", false)]].concat(),
            vec![
                slice("few", 1, false),
                slice("web", 3, true),
                slice("late", 3, false),
            ],
        ),
        &server,
    );
    until("it leads", || replica.metrics.leader.get() == 1).await;
    replica.apply_service(&service("late", true));
    replica.apply_slice(&slice("late", 3, true));
    let posted = replica.await_event("late", ENABLED).await;
    assert_eq!(posted, [("late".to_owned(), ENABLED.to_owned())]);
    replica.apply_slice(&slice("web", 1, false));
    let posted = replica.await_event("web", DISABLED).await;
    assert_eq!(posted.len(), 2, "{posted:?}");
}

#[tokio::test(start_paused = true)]
async fn hints_that_were_on_before_a_replica_could_decide_have_no_event() {
    let server = ApiServer::new();
    let mut unreadable = service("web", true);
    unreadable["metadata"]["annotations"][TOPOLOGY_MODE] = 1.into();
    let writer = cluster(vec![unreadable], vec![slice("web", 3, true)]);
    let mut replica = DriftReplica::start(writer, &server);
    let kept = || replica.services("Kept", "UnreadableObject") == 1;
    until("it can't be read", kept).await;
    replica.apply_service(&service("web", true));
    until("it is evaluated", || replica.services("Hints", "") == 1).await;
    replica.apply_service(&service("www", true));
    replica.apply_slice(&slice("www", 3, true));
    let posted = replica.await_event("www", ENABLED).await;
    assert_eq!(posted, [("www".to_owned(), ENABLED.to_owned())]);
}

#[tokio::test(start_paused = true)]
async fn the_initial_state_causes_no_event_after_a_start_during_a_freeze() {
    let server = ApiServer::new();
    let mut writer = cluster(vec![service("web", true)], vec![slice("web", 3, true)]);
    for zone in &ZONES[..2] {
        let mut node = node(zone);
        node["status"]["conditions"][0]["status"] = "Unknown".into();
        writer.apply_node(&serde_json::from_value(node).unwrap(), Timestamp::now());
    }
    writer.update_capacity(Timestamp::now());
    assert!(writer.cluster().capacity().frozen);
    let mut replica = DriftReplica::start(writer, &server);
    until("it is evaluated", || replica.services("Hints", "") == 1).await;
    for zone in ZONES {
        let node = serde_json::from_value(node(zone)).unwrap();
        replica.writer.apply_node(&node, Timestamp::now());
    }
    replica.writer.update_capacity(Timestamp::now());
    assert!(!replica.writer.cluster().capacity().frozen);
    replica.apply_service(&service("www", true));
    replica.apply_slice(&slice("www", 3, true));
    let posted = replica.await_event("www", ENABLED).await;
    assert_eq!(posted, [("www".to_owned(), ENABLED.to_owned())]);
}

#[tokio::test(start_paused = true)]
async fn a_new_leader_posts_earlier_changes_with_nodes_first() {
    let server = ApiServer::new();
    server.set_lease(&json!({"holderIdentity": "another"}));
    let writer = cluster(vec![service("web", true)], vec![slice("web", 3, true)]);
    let mut replica = DriftReplica::start(writer, &server);
    until("it is evaluated", || replica.services("Hints", "") == 1).await;
    let bad_node = json!({"metadata": {"name": "bad"}, "status": node("")["status"]});
    let bad_node = serde_json::from_value(bad_node).unwrap();
    replica.writer.apply_node(&bad_node, Timestamp::now());
    replica.writer.update_capacity(Timestamp::now());
    until("it is evaluated", || {
        replica.services("Strip", "InsufficientNodeInfo") == 1
    })
    .await;
    assert!(!replica.leadership.is_leader());
    let posted = replica.await_event("web", DISABLED).await;
    assert_eq!(
        posted[0],
        ("bad".to_owned(), "InsufficientNodeInfo".to_owned())
    );
}

#[tokio::test(start_paused = true)]
async fn a_new_service_gets_no_warning_before_a_pod_is_ready() {
    let server = ApiServer::new();
    let mut replica = DriftReplica::start(cluster(Vec::new(), Vec::new()), &server);
    until("it leads", || replica.metrics.leader.get() == 1).await;
    let mut starting = slice("web", 3, false);
    for endpoint in starting["endpoints"].as_array_mut().unwrap() {
        endpoint["conditions"]["ready"] = false.into();
    }
    for (name, slice) in [("web", starting), ("few", slice("few", 0, false))] {
        replica.apply_service(&service(name, true));
        replica.apply_slice(&slice);
    }
    tokio::time::sleep(Duration::from_secs(10)).await;
    assert_eq!(server.stored().events, []);

    replica.apply_slice(&slice("web", 3, true));
    replica.await_event("web", ENABLED).await;
    replica.apply_slice(&slice("few", 1, false));
    replica.await_event("few", DISABLED).await;
    // A Service that loses its last pod is not new.
    replica.apply_slice(&slice("web", 0, false));
    assert_eq!(replica.await_event("web", DISABLED).await.len(), 3);
}
