//! Posting Events while API calls fail.

use std::time::{Duration, Instant};

use zonewise_hints::planner::capacity::{InsufficientNode, Missing};
use zonewise_server::controller::events::EventState;

use crate::api_server::Fault;
use crate::api_server::events::EventServer;
use crate::leader::{Leader, disabled, service};
use crate::wait::eventually;

#[tokio::test]
async fn a_failed_event_is_retried_under_the_same_name() {
    let server = EventServer::default();
    server.fail([Fault::status(429, ""), Fault::AnswersLost]);
    let leader = Leader::begin(server.client(), Duration::ZERO);
    leader.sees(&service("shop", "web", "u"), &EventState::Enabled, "x");
    // The call with the lost response times out, but it does create the Event.
    leader.counted([0, 1, 0, 2]).await;
    let names = server.creates();
    assert_eq!(names.len(), 3);
    assert!(names.iter().all(|name| *name == names[0]), "{names:?}");
    assert_eq!(server.stored(), ["Service/web"]);
}

#[tokio::test]
async fn rejected_events_are_dropped_and_forbidden_ones_are_retried() {
    let server = EventServer::default();
    server.fail([
        Fault::status(400, ""),
        Fault::status(404, ""),
        Fault::status(422, ""),
        Fault::status(403, "Forbidden"),
    ]);
    let leader = Leader::begin(server.client(), Duration::ZERO);
    for name in ["a", "b", "c", "d", "e"] {
        leader.sees(&service("shop", name, name), &EventState::Enabled, "x");
    }
    leader.counted([2, 0, 3, 1]).await;
    let mut stored = server.stored();
    stored.sort_unstable();
    assert_eq!(stored, ["Service/d", "Service/e"]);
}

#[tokio::test]
async fn events_are_paced_and_nodes_go_first() {
    const GAP: Duration = Duration::from_millis(30);
    let server = EventServer::default();
    let began = Instant::now();
    let leader = Leader::begin(server.client(), GAP);
    for name in ["a", "b", "c"] {
        leader.sees(&service("shop", name, name), &disabled("X"), "x");
    }
    let node = InsufficientNode {
        name: "n7".into(),
        missing: vec![Missing::Zone],
    };
    leader.events.observe_nodes(&[node], false);
    eventually("all are stored", async || {
        let stored = server.stored();
        (stored.len() == 4)
            .then_some(())
            .ok_or_else(|| format!("{stored:?}"))
    })
    .await;
    assert!(began.elapsed() >= GAP * 3);
    let creates = server.creates();
    let order: Vec<&str> = creates
        .iter()
        .filter_map(|name| name.split('.').next())
        .collect();
    assert_eq!(order, ["n7", "a", "b", "c"]);
}
