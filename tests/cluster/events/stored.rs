//! How the API server stores the leader's Events.

use k8s_openapi::api::core::v1::Namespace;
use kube::api::{Api, DeleteParams, PostParams};
use serde_json::json;
use zonewise_hints::planner::capacity::{InsufficientNode, Missing};
use zonewise_server::controller::events::{CONTROLLER, EventState};

use super::Cluster;
use crate::support::command::run;
use crate::support::leader::{disabled, service};
use crate::support::objects::from_json;

pub async fn describe_shows_transitions(cluster: &Cluster) {
    let web = cluster.service("shown", "web").await;
    let leader = cluster.leader();
    leader.sees(&web, &EventState::Enabled, "12 ready endpoints are hinted.");
    leader.counted([1, 0, 0, 0]).await;
    let node = InsufficientNode {
        name: "n7".into(),
        missing: vec![Missing::Zone],
    };
    leader.events.observe_nodes(&[node], false);
    leader.sees(
        &web,
        &disabled("InsufficientNodeInfo"),
        "Node n7 has no zone.",
    );
    leader.counted([3, 0, 0, 0]).await;
    let enabled = "TopologyAwareHintsEnabled";
    let enabled = [
        "Normal",
        enabled,
        CONTROLLER,
        "IPv4: 12 ready endpoints are hinted. To opt out, annotate the Service with zonewise.dev/mode=Off.",
    ];
    let disabled = "TopologyAwareHintsDisabled";
    let disabled = [
        "Warning",
        disabled,
        CONTROLLER,
        "IPv4: Node n7 has no zone.",
    ];
    assert_eq!(cluster.described_service(&web).await, [enabled, disabled]);
    let kubeconfig = cluster.plane.kubeconfig().to_str().unwrap();
    let explained = run(&["explain", "-nshown", "web", "--kubeconfig", kubeconfig]).await;
    let (_, events) = explained.out.split_once("Events of shown/web").unwrap();
    let places = ["12 ready endpoints", "Node n7"].map(|it| events.find(it).unwrap());
    assert!(places.is_sorted(), "{events}");
    let sentence = "Node n7 has no label topology.kubernetes.io/zone; weights that do not follow the load need this. Exclude \
                    virtual nodes with --capacity-node-selector. Give other nodes what they lack, or exclude them too.";
    assert_eq!(
        cluster.described(["Node", "", "n7", "n7"]).await,
        [["Warning", "InsufficientNodeInfo", CONTROLLER, sentence]]
    );
}

pub async fn a_second_replica_finds_events_that_exist(cluster: &Cluster) {
    let web = cluster.service("twice", "web").await;
    let (first, second) = (cluster.leader(), cluster.leader());
    for (posted, state) in (1..).zip([EventState::Enabled, disabled("A"), disabled("B")]) {
        first.sees(&web, &state, "x");
        first.counted([posted, 0, 0, 0]).await;
        second.sees(&web, &state, "x");
        second.counted([0, posted, 0, 0]).await;
    }
    assert_eq!(cluster.described_service(&web).await.len(), 3);
}

pub async fn the_longest_names_and_notes_are_stored(cluster: &Cluster) {
    let web = cluster.service("longest", &"a".repeat(63)).await;
    let label = "n".repeat(61);
    let node = [&*label, &label, &label, &"n".repeat(67)[..63], "nnn"].join(".");
    assert_eq!(node.len(), 253);
    let leader = cluster.leader();
    let lacks = InsufficientNode {
        name: node.as_str().into(),
        missing: vec![Missing::ReadableCpu("9".repeat(2000).into())],
    };
    leader.events.observe_nodes(&[lacks], false);
    leader.sees(&web, &disabled("A"), &"é".repeat(2000));
    leader.counted([2, 0, 0, 0]).await;
    let [event] = &cluster.events("longest").await[..] else {
        panic!("one Event was posted")
    };
    let truncated = event.note.as_deref().unwrap_or_default();
    assert_eq!((truncated.len(), truncated.ends_with("é…")), (1023, true));
    let described = cluster.described(["Node", "", &node, &node]).await;
    assert_eq!(described[0][3].len(), 1024);
}

pub async fn deleted_namespaces_are_skipped(cluster: &Cluster) {
    let web = cluster.service("going", "web").await;
    let namespaces: Api<Namespace> = Api::all(cluster.admin.clone());
    let keeper = json!({"metadata": {"name": "hold", "finalizers": ["zonewise.test/hold"]}});
    let config_maps: Api<k8s_openapi::api::core::v1::ConfigMap> =
        Api::namespaced(cluster.admin.clone(), "going");
    let created = config_maps
        .create(&PostParams::default(), &from_json(keeper))
        .await;
    created.expect("something that keeps the namespace from going");
    let deleted = namespaces.delete("going", &DeleteParams::default()).await;
    deleted.expect("the namespace is deleted");
    let leader = cluster.leader();
    leader.sees(&web, &EventState::Enabled, "x");
    leader.counted([0, 0, 1, 0]).await;
    leader.sees(
        &service("no-such-namespace", "web", "u"),
        &EventState::Enabled,
        "x",
    );
    leader.counted([0, 0, 2, 0]).await;
}
