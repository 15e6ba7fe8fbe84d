//! The review that creates a mirrored or a hand-made slice lacks the UID of its Service.

use k8s_openapi::api::core::v1::Endpoints;
use serde_json::json;

use super::env::{ControllerEnv, node_name};
use crate::support::endpoint::spread;
use crate::support::objects::{mode, no_selector, service, slice};
use crate::support::slices::assert_unhinted;

pub async fn the_leader_hints_new_slices_that_their_service_does_not_own() {
    let mut env = ControllerEnv::start([1; 3]).await;
    let services = ["by-hand", "mirrored"].map(String::from);
    for name in &services {
        env.create(&service(name, &[no_selector(), mode("Auto")]))
            .await;
    }
    let replica = env.replica("z-1");
    env.launch(&replica).await;
    env.leader(&[&replica]).await;

    let by_hand = slice("by-hand", "by-hand", &spread("10.9.0", [2; 3]), &[]);
    assert_unhinted(&[env.create(&by_hand).await]);
    let addresses = (1..).zip(["zone-a", "zone-b", "zone-c"]).map(
        |(number, zone)| json!({"ip": format!("10.9.1.{number}"), "nodeName": node_name(zone, 0)}),
    );
    let subset =
        json!({"addresses": Vec::from_iter(addresses), "ports": [{"name": "http", "port": 8080}]});
    let endpoints = json!({"metadata": {"name": "mirrored"}, "subsets": [subset]});
    env.create::<Endpoints>(&serde_json::from_value(endpoints).unwrap())
        .await;
    env.has_ready("mirrored", 3).await;

    env.is_fresh(&services, [4; 3]).await;
    assert!(replica.admissions(&[("reason", "MissingUid")]) >= 2.0);
    assert_eq!(env.write_faults(), Vec::<String>::new());
}
