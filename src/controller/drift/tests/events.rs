//! Which changes lead to Events.

use super::*;

const ENABLED: &str = "TopologyAwareHintsEnabled";
const DISABLED: &str = "TopologyAwareHintsDisabled";

#[tokio::test]
async fn what_a_replica_finds_at_its_start_is_known_and_what_changes_then_has_an_event() {
    let server = ApiServer::new();
    // `few` is correctly stripped, `web` has hints, `late` is not opted in yet.
    let opted_in = ["few", "web"].map(|name| service(name, true));
    let mut replica = Replica::start(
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
    replica.applies_service(&service("late", true));
    replica.applies_slice(&slice("late", 3, true));
    let posted = replica.has_posted("late", ENABLED).await;
    assert_eq!(posted, [("late".to_owned(), ENABLED.to_owned())]);
    replica.applies_slice(&slice("web", 1, false));
    let posted = replica.has_posted("web", DISABLED).await;
    assert_eq!(posted.len(), 2, "{posted:?}");
}

#[tokio::test]
async fn hints_that_were_on_before_a_replica_could_decide_have_no_event() {
    let server = ApiServer::new();
    let mut unreadable = service("web", true);
    unreadable["metadata"]["annotations"][TOPOLOGY_MODE] = 1.into();
    let writer = cluster(vec![unreadable], vec![slice("web", 3, true)]);
    let mut replica = Replica::start(writer, &server);
    let kept = || replica.services("Kept", "UnreadableObject") == 1;
    until("it can't be read", kept).await;
    replica.applies_service(&service("web", true));
    until("it is evaluated", || replica.services("Hints", "") == 1).await;
    replica.applies_service(&service("www", true));
    replica.applies_slice(&slice("www", 3, true));
    let posted = replica.has_posted("www", ENABLED).await;
    assert_eq!(posted, [("www".to_owned(), ENABLED.to_owned())]);
}

#[tokio::test]
async fn what_a_replica_finds_while_capacity_is_frozen_is_known_too() {
    let server = ApiServer::new();
    let mut writer = cluster(vec![service("web", true)], vec![slice("web", 3, true)]);
    for zone in &ZONES[..2] {
        let mut node = node(zone);
        node["status"]["conditions"][0]["status"] = "Unknown".into();
        writer.apply_node(&serde_json::from_value(node).unwrap(), Timestamp::now());
    }
    writer.settle(Timestamp::now());
    assert!(writer.cluster().capacity().frozen);
    let mut replica = Replica::start(writer, &server);
    until("it is evaluated", || replica.services("Hints", "") == 1).await;
    for zone in ZONES {
        let node = serde_json::from_value(node(zone)).unwrap();
        replica.writer.apply_node(&node, Timestamp::now());
    }
    replica.writer.settle(Timestamp::now());
    assert!(!replica.writer.cluster().capacity().frozen);
    replica.applies_service(&service("www", true));
    replica.applies_slice(&slice("www", 3, true));
    let posted = replica.has_posted("www", ENABLED).await;
    assert_eq!(posted, [("www".to_owned(), ENABLED.to_owned())]);
}

#[tokio::test]
async fn a_new_leader_posts_what_it_saw_before_it_led_the_node_first() {
    let server = ApiServer::new();
    server.lease_becomes(&json!({"holderIdentity": "another"}));
    let writer = cluster(vec![service("web", true)], vec![slice("web", 3, true)]);
    let mut replica = Replica::start(writer, &server);
    until("it is evaluated", || replica.services("Hints", "") == 1).await;
    let lacks = json!({"metadata": {"name": "bad"}, "status": node("")["status"]});
    let lacks = serde_json::from_value(lacks).unwrap();
    replica.writer.apply_node(&lacks, Timestamp::now());
    replica.writer.settle(Timestamp::now());
    until("it is evaluated", || {
        replica.services("Strip", "InsufficientNodeInfo") == 1
    })
    .await;
    assert!(!replica.leadership.holds());
    let posted = replica.has_posted("web", DISABLED).await;
    assert_eq!(
        posted[0],
        ("bad".to_owned(), "InsufficientNodeInfo".to_owned())
    );
}
