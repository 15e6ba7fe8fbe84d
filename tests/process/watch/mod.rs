//! Black-box tests of API server and network failures, against a scripted API server.
//!
//! Each test has its own server and process, and observes `/metrics`, `/readyz`, the log and `/mutate`. In each review,
//! the new slice has no hints and the old slice is hinted for the zone `stored`. So the response shows whether hints
//! were planned, kept or stripped.

mod busy;
pub mod objects;
mod restore;
mod zonewise;

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::api_server::watches::Resource::{self, EndpointSlices, Namespaces, Nodes, Services};
use crate::api_server::watches::{ApiServer, Verb};
use crate::api_server::{Fault, Gate};
use crate::builders::{Build as _, endpoint};
use crate::wait::{at_least, eventually};
use objects::{endpoints, node, service, slice};
use zonewise::Zonewise;

/// A server with three equal zones, the Service `web` and its one slice, on which zonewise decides `PLANNED`.
fn usual() -> ApiServer {
    let api = ApiServer::new();
    api.put(Nodes, node("n-a", "a", 4));
    api.put(Nodes, node("n-b", "b", 4));
    api.put(Nodes, node("n-c", "c", 4));
    api.put(Services, service("web"));
    api.put(EndpointSlices, web());
    api
}

fn web() -> Value {
    slice(
        "web-1",
        "web",
        &endpoints(1, &["a", "a", "b", "b", "c", "c"]),
    )
}

const PLANNED: &str = "Hints: a a b b c c";
const NOT_SYNCED: &str = "Kept NotSynced: stored stored stored stored stored stored";
const NOT_UNDERSTOOD: &str = "Kept UnreadableObject: stored stored stored stored stored stored";
const THIRDS: &str = "a 33, b 33, c 33";

/// The first backoff is at least this long. Each further one doubles it.
const BACKOFF: Duration = Duration::from_millis(800);

/// Waits until the server has received `count` requests.
async fn wait_for_requests(api: &ApiServer, resource: Resource, verb: Verb, count: usize) {
    let what = format!("{verb:?} {resource:?}");
    at_least(&what, count, || api.requests(resource, verb).len()).await;
}

/// Ends the open watch. zonewise opens the next one after it has read all earlier events.
async fn wait_until_read(api: &ApiServer, resource: Resource) {
    let watches = api.requests(resource, Verb::Watch).len();
    api.end_watches(resource);
    wait_for_requests(api, resource, Verb::Watch, watches + 1).await;
}

fn unix_seconds() -> u64 {
    u64::try_from(jiff::Timestamp::now().as_second()).unwrap()
}

/// The time of an event counts whole seconds, so it moves only for an event in a later one.
async fn wait_for_second_after(second: u64) {
    eventually("the next second", async || {
        (unix_seconds() > second)
            .then_some(())
            .ok_or("not yet".to_owned())
    })
    .await;
}

// === Lists ===

#[tokio::test]
async fn lists_come_in_pages_and_readiness_waits_for_the_last_page_of_all_three() {
    let api = usual();
    for i in 0..70 {
        api.put(Services, service(&format!("other-{i}")));
        let name = format!("other-{i}");
        api.put(
            EndpointSlices,
            slice(&name, &name, &endpoints(2, &["a", "b", "c"])),
        );
    }
    let gate = Gate::shut();
    api.next(
        EndpointSlices,
        Verb::List,
        [Fault::Nothing, Fault::Hold(gate.clone())],
    );
    api.start();
    let mut zonewise = Zonewise::start(&api).await;
    zonewise.wait_until_readyz_names_only(EndpointSlices).await;
    let mut synced = Vec::new();
    for resource in Resource::ALL {
        synced.push(zonewise.synced(resource));
    }
    assert_eq!(synced, [true, true, true, false]);
    assert_eq!(zonewise.admit(&web()), NOT_SYNCED);
    gate.open();
    zonewise.is_ready().await;
    assert_eq!(zonewise.admit(&web()), PLANNED);
    for resource in [Services, EndpointSlices] {
        let lists = api.requests(resource, Verb::List);
        let pages: Vec<_> = lists
            .iter()
            .map(|list| {
                (
                    list.parameter("limit"),
                    list.parameter("continue").is_empty(),
                )
            })
            .collect();
        assert_eq!(pages, [("50", true), ("50", false)], "{resource:?}");
        assert!(
            lists[1].parameter("continue").ends_with("-50"),
            "{:?}",
            lists[1]
        );
    }
}

#[tokio::test]
async fn five_thousand_nodes_are_loaded() {
    let api = usual();
    for i in 0..4_997 {
        api.put(Nodes, node(&format!("node-{i:04}"), "a", 4));
    }
    api.start();
    let mut zonewise = Zonewise::start(&api).await;
    zonewise.is_ready().await;
    zonewise.wait_for_nodes("Counted", 5000).await;
    assert_eq!(zonewise.shares(), "a 100, b 0, c 0");
    assert_eq!(api.requests(Nodes, Verb::List).len(), 100);
    assert_eq!(zonewise.errors(Nodes), 0);
}

#[tokio::test]
async fn a_list_restarts_when_its_continue_token_expires() {
    let api = usual();
    for i in 0..600 {
        api.put(Nodes, node(&format!("z-{i}"), "c", 4));
    }
    let gate = Gate::shut();
    api.next(
        Nodes,
        Verb::List,
        [Fault::Nothing, Fault::Hold(gate.clone())],
    );
    api.start();
    let mut zonewise = Zonewise::start(&api).await;
    wait_for_requests(&api, Nodes, Verb::List, 2).await;
    // A node from the first page is gone when the list restarts.
    api.delete(Nodes, "n-a");
    api.compact();
    gate.open();
    zonewise.is_ready().await;
    assert_eq!(zonewise.shares(), "b 0, c 100");
    assert_eq!(zonewise.errors(Nodes), 0);
}

// === API server down ===

#[tokio::test]
async fn an_api_server_that_is_down_at_startup_is_retried() {
    let api = usual();
    let mut zonewise = Zonewise::start(&api).await;
    zonewise
        .wait_for_readyz(
            503,
            "waiting for the first list of nodes, namespaces, services, endpointslices\n",
        )
        .await;
    assert_eq!(zonewise.admit(&web()), NOT_SYNCED);
    for resource in Resource::ALL {
        zonewise.wait_for_errors(resource, 1).await;
        let error = &zonewise.logged_errors(resource)[0];
        assert!(error.contains("list"), "{error}");
    }
    zonewise.assert_runs();
    api.start();
    zonewise.is_ready().await;
    assert_eq!(zonewise.admit(&web()), PLANNED);
}

#[tokio::test]
async fn the_backoff_grows_while_the_api_server_is_down() {
    let api = usual();
    let began = Instant::now();
    let zonewise = Zonewise::start(&api).await;
    zonewise.wait_for_errors(Nodes, 4).await;
    // Jitter at most doubles a backoff, so three constant ones would end sooner.
    assert!(began.elapsed() >= BACKOFF * (1 + 2 + 4));
}

#[tokio::test]
async fn the_log_says_why_the_api_server_cannot_be_reached() {
    let api = usual();
    let zonewise = Zonewise::start(&api).await;
    zonewise.wait_for_errors(Nodes, 1).await;
    let error = &zonewise.logged_errors(Nodes)[0];
    assert!(error.contains("refused"), "{error}");
}

#[tokio::test]
async fn no_event_is_recorded_while_the_api_server_is_down() {
    let api = usual();
    let zonewise = Zonewise::start(&api).await;
    zonewise.wait_for_errors(Nodes, 2).await;
    assert_eq!(zonewise.last_event(Nodes), 0);
}

#[tokio::test]
async fn decisions_continue_during_an_outage_and_deletions_apply_after_it() {
    let api = usual();
    api.put(Nodes, node("n-d", "d", 4));
    api.put(Services, service("old"));
    api.put(
        EndpointSlices,
        slice("web-2", "web", &endpoints(2, &["a", "a", "a"])),
    );
    api.start();
    let mut zonewise = Zonewise::start_ready(&api).await;
    assert_eq!(zonewise.shares(), "a 25, b 25, c 25, d 25");
    let before = zonewise.admit(&web());
    let old = slice("old-1", "old", &endpoints(3, &["a", "b", "c", "d"]));
    let before_old = zonewise.admit(&old);
    assert!(before.starts_with("Hints: "), "{before}");
    assert_eq!(before_old, "Hints: a b c d");

    api.stop().await;
    for resource in Resource::ALL {
        zonewise.wait_for_errors(resource, 1).await;
        let error = &zonewise.logged_errors(resource)[0];
        assert!(error.contains("watch"), "{error}");
    }
    assert_eq!(zonewise.readyz(), (200, "ok\n".to_owned()));
    assert_eq!(zonewise.admit(&web()), before);
    assert_eq!(zonewise.admit(&old), before_old);
    assert_eq!(zonewise.shares(), "a 25, b 25, c 25, d 25");

    api.delete(Nodes, "n-d");
    api.delete(Services, "shop/old");
    api.delete(EndpointSlices, "shop/web-2");
    api.put(Services, service("new"));
    api.compact();
    api.start();
    zonewise.wait_for_shares(THIRDS).await;
    zonewise
        .wait_for_answer(&old, "Untouched UnknownService: - - - -")
        .await;
    zonewise.wait_for_answer(&web(), PLANNED).await;
    let new = slice("new-1", "new", &endpoints(3, &["a", "b", "c"]));
    zonewise.wait_for_answer(&new, "Hints: a b c").await;
    zonewise.assert_runs();
}

#[tokio::test]
async fn watches_resume_if_the_api_server_has_the_history() {
    let api = usual();
    api.start();
    let mut zonewise = Zonewise::start_ready(&api).await;
    let bookmarked = Resource::ALL.map(|resource| api.bookmark(resource));
    for resource in Resource::ALL {
        wait_until_read(&api, resource).await;
    }
    api.stop().await;
    api.put(Nodes, node("n-a", "a", 16));
    api.start();
    zonewise.wait_for_shares("a 67, b 17, c 17").await;
    for (resource, bookmarked) in Resource::ALL.into_iter().zip(bookmarked) {
        wait_for_requests(&api, resource, Verb::Watch, 3).await;
        let watches = api.requests(resource, Verb::Watch);
        let version: u64 = watches[2].parameter("resourceVersion").parse().unwrap();
        assert!(version >= bookmarked, "{version} < {bookmarked}");
        assert_eq!(api.requests(resource, Verb::List).len(), 1, "{resource:?}");
    }
    zonewise.assert_runs();
}

// === Watch lifetime ===

#[tokio::test]
async fn watches_have_a_timeout_that_is_not_an_error() {
    let api = usual();
    api.start();
    let mut zonewise = Zonewise::start_ready(&api).await;
    for resource in Resource::ALL {
        let watches = api.requests(resource, Verb::Watch);
        let life: u32 = watches[0].parameter("timeoutSeconds").parse().unwrap();
        assert!((30..=300).contains(&life), "{life} s");
        assert_eq!(watches[0].parameter("allowWatchBookmarks"), "true");
        api.end_watches(resource);
    }
    api.put(Nodes, node("n-a", "a", 16));
    zonewise.wait_for_shares("a 67, b 17, c 17").await;
    for resource in Resource::ALL {
        assert_eq!(zonewise.errors(resource), 0);
        assert_eq!(api.requests(resource, Verb::List).len(), 1);
    }
    zonewise.assert_runs();
}

#[tokio::test]
async fn watches_that_end_at_once_are_not_opened_in_a_tight_loop() {
    let api = usual();
    api.always(Nodes, Verb::Watch, Fault::end_at_once());
    api.start();
    let mut zonewise = Zonewise::start(&api).await;
    zonewise.is_ready().await;
    wait_for_requests(&api, Nodes, Verb::Watch, 3).await;
    let listed = api.requests(Nodes, Verb::List)[0].received;
    assert!(api.requests(Nodes, Verb::Watch)[2].received - listed >= BACKOFF * 2);
}

#[tokio::test]
async fn the_time_of_the_last_event_moves_with_events() {
    let api = usual();
    api.start();
    let began = unix_seconds();
    let zonewise = Zonewise::start_ready(&api).await;
    let listed = zonewise.last_event(Nodes);
    assert!((began..=unix_seconds()).contains(&listed), "{listed}");
    wait_for_second_after(listed).await;
    api.put(Nodes, node("n-a", "a", 4));
    zonewise.wait_for_event(Nodes, listed).await;
}

#[tokio::test]
async fn a_bookmark_is_a_sign_of_life() {
    let api = usual();
    api.start();
    let zonewise = Zonewise::start_ready(&api).await;
    let listed = zonewise.last_event(Services);
    wait_for_second_after(listed).await;
    api.bookmark(Services);
    zonewise.wait_for_event(Services, listed).await;
}

#[tokio::test]
async fn a_silent_watch_is_restarted_and_catches_up() {
    let api = usual();
    api.start();
    let mut zonewise = Zonewise::start_with(&api, &[("--watch-life-seconds", "1")]).await;
    zonewise.is_ready().await;
    wait_for_requests(&api, Nodes, Verb::Watch, 1).await;
    assert_eq!(
        api.requests(Nodes, Verb::Watch)[0].parameter("timeoutSeconds"),
        "1"
    );
    // The watch gets no event and stays open, like a silently dropped connection.
    api.put_silently(Nodes, node("n-a", "a", 16));
    zonewise.wait_for_shares("a 67, b 17, c 17").await;
    let error = &zonewise.logged_errors(Nodes)[0];
    assert!(
        error.contains("can't watch: no answer within 1s"),
        "{error}"
    );
    eventually("the silent watch is closed", async || {
        match api.open_watches(Nodes) {
            0 | 1 => Ok(()),
            open => Err(format!("{open} are open")),
        }
    })
    .await;
    assert_eq!(zonewise.readyz(), (200, "ok\n".to_owned()));
}

// === 410 Gone ===

#[tokio::test]
async fn a_410_event_causes_a_relist_that_loses_nothing() {
    let api = usual();
    api.put(Nodes, node("n-d", "d", 12));
    api.start();
    let mut zonewise = Zonewise::start_ready(&api).await;
    let before = zonewise.shares();
    let gate = Gate::shut();
    for resource in Resource::ALL {
        api.next(resource, Verb::List, [Fault::Hold(gate.clone())]);
        api.error_event(resource, 410, "Expired");
        api.end_watches(resource);
    }
    api.delete(Nodes, "n-d");
    for resource in Resource::ALL {
        wait_for_requests(&api, resource, Verb::List, 2).await;
        assert_eq!(zonewise.errors(resource), 1);
    }
    assert_eq!(zonewise.readyz(), (200, "ok\n".to_owned()));
    assert_eq!(zonewise.shares(), before);
    let old = slice("web-9", "web", &endpoints(9, &["a"]));
    assert!(
        zonewise.admit(&old).starts_with("Hints: "),
        "the sibling in the cache is forgotten"
    );
    gate.open();
    zonewise.wait_for_shares(THIRDS).await;
    assert_eq!(zonewise.admit(&web()), PLANNED);
    zonewise.assert_runs();
}

#[tokio::test]
async fn status_410_on_a_watch_causes_a_relist() {
    let api = usual();
    api.start();
    let mut zonewise = Zonewise::start_ready(&api).await;
    api.always(Nodes, Verb::Watch, Fault::status(410, "Expired"));
    api.end_watches(Nodes);
    api.put(Nodes, node("n-a", "a", 16));
    zonewise.wait_for_errors(Nodes, 1).await;
    assert_eq!(zonewise.readyz(), (200, "ok\n".to_owned()));
    assert!(zonewise.admit(&web()).starts_with("Hints: "));
    // Only a relist can reveal the change.
    zonewise.wait_for_shares("a 67, b 17, c 17").await;
    zonewise.assert_runs();
}

#[tokio::test]
async fn a_second_list_that_breaks_off_loses_nothing() {
    let api = usual();
    for i in 0..600 {
        api.put(Nodes, node(&format!("z-{i:03}"), "c", 4));
    }
    api.start();
    let mut zonewise = Zonewise::start_ready(&api).await;
    let before = zonewise.shares();
    let gate = Gate::shut();
    let broken = Fault::Answer(500, "Sorry.\n".into());
    let held = Fault::Hold(gate.clone());
    api.next(Nodes, Verb::List, [Fault::Nothing, broken, held]);
    api.error_event(Nodes, 410, "Expired");
    api.end_watches(Nodes);
    api.delete(Nodes, "z-599");
    api.delete(Nodes, "n-a");
    wait_for_requests(&api, Nodes, Verb::List, 5).await;
    assert_eq!(zonewise.shares(), before);
    gate.open();
    zonewise.wait_for_shares("b 0, c 100").await;
    zonewise.assert_runs();
}

// === Malformed objects ===

/// Asserts that one line of the log names the object and the field.
fn assert_named(zonewise: &Zonewise, kind: &str, name: &str, field: &str) {
    let lines = zonewise.log_with(&[("kind", kind), ("name", name), ("field", field)]);
    assert_eq!(
        lines.len(),
        1,
        "{kind} {name} {field} in:\n{}",
        zonewise.raw_log()
    );
    assert_eq!(lines[0]["level"], "WARN");
}

fn malformed_node() -> Value {
    node("bad", "c", 1).labelled("example.com/rack", 7)
}

fn malformed_service() -> Value {
    service("bad").annotations(&json!(["service.kubernetes.io/topology-mode"]))
}

#[tokio::test]
async fn malformed_objects_are_logged_and_counted_and_do_not_block_a_list() {
    let api = usual();
    api.put(Nodes, malformed_node());
    let bad_namespace = json!({"metadata": {"name": "elsewhere", "annotations": 5}});
    api.put(Namespaces, bad_namespace);
    api.put(Services, malformed_service());
    api.put(Services, service("broken"));
    api.put(
        EndpointSlices,
        slice("broken-1", "broken", &[]).with("/endpoints", "x"),
    );
    api.start();
    let mut zonewise = Zonewise::start(&api).await;
    zonewise.is_ready().await;
    assert_named(&zonewise, "Node", "bad", "metadata.labels");
    assert_named(&zonewise, "Service", "shop/bad", "metadata.annotations");
    assert_named(&zonewise, "EndpointSlice", "shop/broken-1", "endpoints");
    for resource in Resource::ALL {
        assert_eq!(zonewise.unreadable(resource), 1);
        assert_eq!(zonewise.errors(resource), 0);
    }
    // The node's zone and CPU are valid, so it counts.
    assert_eq!(zonewise.shares(), "a 31, b 31, c 38");
    assert!(zonewise.admit(&web()).starts_with("Hints: "));
    let six = endpoints(3, &["a", "a", "b", "b", "c", "c"]);
    let of_bad = slice("bad-1", "bad", &six);
    assert_eq!(zonewise.admit(&of_bad), NOT_UNDERSTOOD);
    let beside_bad = slice("broken-2", "broken", &six);
    assert_eq!(zonewise.admit(&beside_bad), NOT_UNDERSTOOD);
    let replacement = slice("broken-1", "broken", &six);
    assert!(zonewise.admit(&replacement).starts_with("Hints: "));
}

#[tokio::test]
async fn malformed_objects_in_a_watch_are_logged_and_counted_and_recover_once_fixed() {
    let api = usual();
    api.put(
        EndpointSlices,
        slice("web-2", "web", &endpoints(2, &["a", "b", "c"])),
    );
    api.start();
    let mut zonewise = Zonewise::start_ready(&api).await;
    assert_eq!(zonewise.admit(&web()), PLANNED);

    let yes = json!({"addresses": ["10.0.2.1"], "zone": "a", "conditions": {"ready": "yes"}});
    api.put(EndpointSlices, slice("web-2", "web", &[yes]));
    zonewise.wait_for_answer(&web(), NOT_UNDERSTOOD).await;
    assert_named(
        &zonewise,
        "EndpointSlice",
        "shop/web-2",
        "endpoints.conditions",
    );
    api.put(
        EndpointSlices,
        slice("web-2", "web", &endpoints(2, &["a", "b", "c"])),
    );
    zonewise.wait_for_answer(&web(), PLANNED).await;
    api.put(
        EndpointSlices,
        slice("web-3", "web", &[]).with("/endpoints", "x"),
    );
    zonewise.wait_for_answer(&web(), NOT_UNDERSTOOD).await;
    api.delete(EndpointSlices, "shop/web-3");
    zonewise.wait_for_answer(&web(), PLANNED).await;

    api.put(Services, service("web").annotations(&json!(["Auto"])));
    zonewise.wait_for_answer(&web(), NOT_UNDERSTOOD).await;
    assert_named(&zonewise, "Service", "shop/web", "metadata.annotations");
    api.put(Services, service("web"));
    zonewise.wait_for_answer(&web(), PLANNED).await;

    api.put(Nodes, malformed_node());
    zonewise.wait_for_shares("a 31, b 31, c 38").await;
    assert_named(&zonewise, "Node", "bad", "metadata.labels");
    api.delete(Nodes, "bad");
    zonewise.wait_for_shares(THIRDS).await;
    assert_eq!(zonewise.admit(&web()), PLANNED);

    // A zone that is not a string counts as missing, like a CPU that is not a quantity.
    api.put(
        Nodes,
        node("bad", "c", 1).labelled("topology.kubernetes.io/zone", 5),
    );
    zonewise.wait_for_nodes("Insufficient", 1).await;
    zonewise
        .wait_for_answer(&web(), "Strip InsufficientNodeInfo: - - - - - -")
        .await;
    api.put(Nodes, node("bad", "c", 1));
    zonewise.wait_for_shares("a 31, b 31, c 38").await;

    let counts = [2, 0, 1, 2];
    for (resource, count) in Resource::ALL.into_iter().zip(counts) {
        assert_eq!(zonewise.unreadable(resource), count, "{resource:?}");
        assert_eq!(zonewise.errors(resource), 0);
        assert_eq!(api.requests(resource, Verb::List).len(), 1, "{resource:?}");
    }
    zonewise.assert_runs();
}

#[tokio::test]
async fn a_readiness_of_unexpected_type_is_named_too() {
    let api = usual();
    api.put(Nodes, node("bad", "c", 1).readiness(true));
    api.start();
    let mut zonewise = Zonewise::start(&api).await;
    zonewise.is_ready().await;
    assert_eq!(zonewise.unreadable(Nodes), 1);
    assert_named(&zonewise, "Node", "bad", "status.conditions");
}

#[tokio::test]
async fn null_empty_or_missing_fields_are_not_malformed() {
    let api = usual();
    api.put(Nodes, json!({"metadata": {"name": "bare"}}));
    let no_spec = json!({"metadata": service("bare")["metadata"]});
    api.put(Services, no_spec);
    api.put(
        Services,
        json!({"metadata": {"name": "plain", "namespace": "shop"}}),
    );
    api.put(Services, service("nowhere"));
    let nulls = json!({"endpoints": null, "ports": null});
    let mut empty = slice("web-2", "web", &[]);
    empty["endpoints"] = nulls["endpoints"].clone();
    empty["ports"] = nulls["ports"].clone();
    api.put(EndpointSlices, empty.clone());
    api.put(
        EndpointSlices,
        json!({"metadata": {"name": "bare", "namespace": "shop"}, "addressType": "IPv4", "endpoints": null}),
    );
    let lost = endpoint("10.0.4.1").on_node("").ready(true);
    let unready = endpoint("10.0.5.1").on_node("").ready(false);
    api.put(EndpointSlices, slice("nowhere-1", "nowhere", &[lost]));
    api.put(EndpointSlices, slice("web-3", "web", &[unready]));
    api.start();
    let mut zonewise = Zonewise::start(&api).await;
    zonewise.is_ready().await;
    zonewise.wait_for_nodes("NotReady", 1).await;
    assert_eq!(zonewise.shares(), THIRDS);
    assert_eq!(zonewise.admit(&web()), PLANNED);
    assert_eq!(zonewise.admit(&empty), "Hints:");
    let of_bare = slice("bare-1", "bare", &endpoints(6, &["a", "b", "c"]));
    assert_eq!(zonewise.admit(&of_bare), "Hints: a b c");
    let of_plain = slice("plain-1", "plain", &endpoints(7, &["a", "b", "c"]));
    assert_eq!(zonewise.admit(&of_plain), "Untouched NotOptedIn: - - -");
    let beside_lost = slice("nowhere-2", "nowhere", &endpoints(8, &["a", "b", "c"]));
    assert_eq!(zonewise.admit(&beside_lost), "Strip NoZoneSpecified: - - -");
    for resource in Resource::ALL {
        assert_eq!(zonewise.unreadable(resource), 0, "{resource:?}");
    }
    // A Ready node without labels is the exception: capacity needs its zone.
    let no_labels = node("bare", "c", 4).merged(&json!({"metadata": {"labels": null}}));
    api.put(Nodes, no_labels);
    zonewise
        .wait_for_answer(&web(), "Strip InsufficientNodeInfo: - - - - - -")
        .await;
    zonewise.assert_runs();
}

// === Nodes ===

#[tokio::test]
async fn a_heartbeat_changes_nothing_but_the_time_of_the_last_event() {
    let api = usual();
    api.start();
    let zonewise = Zonewise::start_ready(&api).await;
    assert_eq!(zonewise.admit(&web()), PLANNED);
    let seen = || {
        let mut metrics = zonewise.metrics().samples;
        // These metrics change with time and with each scrape.
        let moving = [
            "process_",
            "open_connections",
            "last_event",
            "longest_without",
        ];
        metrics.retain(|sample| !moving.iter().any(|part| sample.name.contains(part)));
        (metrics, zonewise.raw_log())
    };
    eventually("the outcome metrics appear", async || {
        let has_outcome = seen()
            .0
            .iter()
            .any(|it| it.name == "zonewise_planned_in_zone_ratio");
        has_outcome
            .then_some(())
            .ok_or_else(|| "not yet".to_owned())
    })
    .await;
    let heard = zonewise.last_event(Nodes);
    let before = seen();
    wait_for_second_after(heard).await;
    for second in 1..=10 {
        let time = format!("2026-01-01T00:00:{second:02}Z");
        let conditions = json!([
            {"type": "MemoryPressure", "status": "False", "lastHeartbeatTime": time},
            {"type": "Ready", "status": "True", "lastHeartbeatTime": time},
        ]);
        api.put(
            Nodes,
            node("n-a", "a", 4).with("/status/conditions", conditions),
        );
    }
    zonewise.wait_for_event(Nodes, heard).await;
    wait_until_read(&api, Nodes).await;
    assert_eq!(seen(), before);
    assert_eq!(zonewise.admit(&web()), PLANNED);
}

#[tokio::test]
async fn a_new_node_without_a_zone_strips_once_its_grace_is_over_with_no_event() {
    let api = usual();
    api.start();
    let mut zonewise = Zonewise::start_with(&api, &[("--node-grace", "3s")]).await;
    zonewise.is_ready().await;
    let created = |seconds_ago: i64| {
        let time = jiff::Timestamp::now() - jiff::SignedDuration::from_secs(seconds_ago);
        let time = time.strftime("%Y-%m-%dT%H:%M:%SZ").to_string();
        let changes = json!({"metadata": {"creationTimestamp": time, "labels": null}});
        node("new", "", 4).merged(&changes)
    };
    // A creation time in the future keeps the node in its grace period during the check.
    api.put(Nodes, created(-3_600));
    zonewise.wait_for_nodes("Settling", 1).await;
    assert_eq!(zonewise.admit(&web()), PLANNED);
    assert_eq!(zonewise.shares(), THIRDS);
    api.put(Nodes, created(0));
    zonewise
        .wait_for_answer(&web(), "Strip InsufficientNodeInfo: - - - - - -")
        .await;
    zonewise.wait_for_nodes("Insufficient", 1).await;
}

/// Twenty nodes: eight in zone a, six in b and six in c.
fn twenty() -> Vec<Value> {
    let zone = |i: usize| match i {
        0..8 => "a",
        8..14 => "b",
        _ => "c",
    };
    (0..20)
        .map(|i| node(&format!("n-{i:02}"), zone(i), 4))
        .collect()
}

fn not_ready(nodes: &[Value]) -> Vec<Value> {
    let not_ready = |node: &Value| node.clone().readiness("Unknown");
    nodes.iter().map(not_ready).collect()
}

async fn assert_freeze(fail_nodes: impl AsyncFnOnce(&ApiServer, &Zonewise, Vec<Value>)) {
    let api = ApiServer::new();
    api.put_all(Nodes, twenty());
    api.put(Services, service("web"));
    api.put(EndpointSlices, web());
    api.start();
    let mut zonewise = Zonewise::start_ready(&api).await;
    let shares = "a 40, b 30, c 30";
    assert_eq!(zonewise.shares(), shares);
    let before = zonewise.admit(&web());
    assert!(before.starts_with("Hints: "), "{before}");

    fail_nodes(&api, &zonewise, not_ready(&twenty()[..12])).await;
    zonewise.wait_for_metric("zonewise_frozen", &[], 1).await;
    zonewise.wait_for_nodes("NotReady", 12).await;
    assert_eq!(zonewise.shares(), shares);
    assert_eq!(zonewise.admit(&web()), before);

    api.put_all(Nodes, twenty()[..1].to_vec());
    zonewise.wait_for_metric("zonewise_frozen", &[], 0).await;
    assert_eq!(zonewise.shares(), "a 11, b 22, c 67");
    api.put_all(Nodes, twenty()[1..12].to_vec());
    zonewise.wait_for_shares(shares).await;
    assert_eq!(zonewise.admit(&web()), before);
    zonewise.assert_runs();
}

#[tokio::test]
async fn capacity_is_frozen_while_twelve_of_twenty_nodes_are_not_ready() {
    assert_freeze(async |api, _, nodes| api.put_all(Nodes, nodes)).await;
}

#[tokio::test]
async fn a_freeze_keeps_the_earlier_capacity_when_nodes_fail_one_by_one() {
    assert_freeze(async |api, zonewise, nodes| {
        for (node, failed) in nodes.into_iter().zip(1..) {
            api.put(Nodes, node);
            zonewise.wait_for_nodes("NotReady", failed).await;
        }
    })
    .await;
}

#[tokio::test]
async fn an_outage_at_startup_has_no_earlier_capacity_to_freeze() {
    let api = usual();
    for i in 0..497 {
        api.put(Nodes, node(&format!("o-{i:03}"), "b", 4));
    }
    for i in 0..700 {
        let down = node(&format!("p-{i:03}"), "c", 4).readiness("Unknown");
        api.put(Nodes, down);
    }
    api.put(Nodes, node("q", "c", 1_992));
    let gate = Gate::shut();
    api.next(
        Nodes,
        Verb::List,
        [Fault::Nothing, Fault::Hold(gate.clone())],
    );
    api.start();
    let mut zonewise = Zonewise::start(&api).await;
    zonewise.wait_until_readyz_names_only(Nodes).await;
    wait_for_requests(&api, Nodes, Verb::List, 2).await;
    gate.open();
    zonewise.is_ready().await;
    assert_eq!(zonewise.shares(), "a 0, b 50, c 50");
    assert_eq!(zonewise.metric("zonewise_frozen", &[]), 0);
}

// === Broken answers ===

#[tokio::test]
async fn events_after_invalid_json_or_an_error_event_are_not_lost() {
    let api = usual();
    api.start();
    let mut zonewise = Zonewise::start_ready(&api).await;
    api.send(Nodes, "{\"type\":\"MODIFIED\",\"object\":}\n");
    api.put(Nodes, node("n-a", "a", 16));
    zonewise.wait_for_errors(Nodes, 1).await;
    zonewise.wait_for_shares("a 67, b 17, c 17").await;
    assert_eq!(zonewise.logged_errors(Nodes).len(), 1);

    api.error_event(Services, 500, "InternalError");
    api.end_watches(Services);
    api.put(Services, service("new"));
    let new = slice(
        "new-1",
        "new",
        &endpoints(3, &["a", "a", "a", "a", "b", "c"]),
    );
    zonewise.wait_for_answer(&new, "Hints: a a a a b c").await;
    assert_eq!(zonewise.errors(Services), 1);
    assert_eq!(api.requests(Services, Verb::List).len(), 1);
    zonewise.assert_runs();
}

#[tokio::test]
async fn an_event_with_invalid_json_is_recovered() {
    let api = usual();
    api.start();
    let zonewise = Zonewise::start_ready(&api).await;
    api.put_garbled(
        Nodes,
        node("n-a", "a", 16),
        "{\"type\":\"MODIFIED\",\"object\":}\n",
    );
    zonewise.wait_for_errors(Nodes, 1).await;
    zonewise.wait_for_shares("a 67, b 17, c 17").await;
}

#[tokio::test]
async fn a_truncated_event_is_received_again() {
    let api = usual();
    api.start();
    let mut zonewise = Zonewise::start_ready(&api).await;
    api.put_cut_short(Nodes, node("n-a", "a", 16));
    zonewise.wait_for_shares("a 67, b 17, c 17").await;
    assert_eq!(zonewise.readyz(), (200, "ok\n".to_owned()));
    // Now a line that has its newline but only half of its JSON.
    api.send(Nodes, "{\"type\":\"MODIFIED\",\"object\":{\"meta\n");
    api.put(Nodes, node("n-b", "b", 16));
    zonewise.wait_for_shares("a 44, b 44, c 11").await;
    assert_eq!(api.requests(Nodes, Verb::List).len(), 1);
    zonewise.assert_runs();
}

#[tokio::test]
async fn rejected_lists_are_retried_and_logged() {
    let api = usual();
    let sentence = "Sorry, something is wrong here.\n".to_owned();
    api.next(Nodes, Verb::List, [Fault::Answer(500, sentence)]);
    api.next(Services, Verb::List, [Fault::status(403, "Forbidden")]);
    api.next(
        EndpointSlices,
        Verb::List,
        [Fault::status(401, "Unauthorized")],
    );
    api.start();
    let mut zonewise = Zonewise::start(&api).await;
    for (resource, words) in [
        (Nodes, "500"),
        (Services, "scripted: Forbidden"),
        (EndpointSlices, "scripted: Unauthorized"),
    ] {
        zonewise.wait_for_errors(resource, 1).await;
        let error = &zonewise.logged_errors(resource)[0];
        assert!(error.contains(words), "{error}");
    }
    zonewise.is_ready().await;
    assert_eq!(zonewise.admit(&web()), PLANNED);
}

#[tokio::test]
async fn rejected_watches_are_retried_and_keep_the_cache() {
    let api = usual();
    api.start();
    let mut zonewise = Zonewise::start_ready(&api).await;
    let faults = [
        (Nodes, Fault::Answer(500, "Sorry.\n".into()), "500"),
        (
            Services,
            Fault::status(403, "Forbidden"),
            "scripted: Forbidden",
        ),
        (EndpointSlices, Fault::Answer(502, String::new()), "502"),
    ];
    for (resource, fault, _) in faults.clone() {
        api.next(resource, Verb::Watch, [fault]);
        api.end_watches(resource);
    }
    api.put(Nodes, node("n-a", "a", 16));
    for (resource, _, words) in faults {
        zonewise.wait_for_errors(resource, 1).await;
        let error = &zonewise.logged_errors(resource)[0];
        assert!(error.contains(words), "{error}");
    }
    assert_eq!(zonewise.readyz(), (200, "ok\n".to_owned()));
    assert!(zonewise.admit(&web()).starts_with("Hints: "));
    zonewise.wait_for_shares("a 67, b 17, c 17").await;
    assert_eq!(api.requests(Nodes, Verb::List).len(), 1);
    zonewise.assert_runs();
}

#[tokio::test]
async fn throttling_by_the_api_server_is_respected_and_logged() {
    let api = usual();
    let busy = Fault::status(429, "TooManyRequests");
    api.always(Nodes, Verb::List, busy);
    api.always(
        Services,
        Verb::List,
        Fault::status(503, "ServiceUnavailable"),
    );
    api.next(EndpointSlices, Verb::List, [Fault::RetryAfter(3_600)]);
    api.start();
    let mut zonewise = Zonewise::start(&api).await;
    for resource in [Nodes, Services] {
        zonewise.wait_for_errors(resource, 2).await;
        let lists = api.requests(resource, Verb::List);
        assert!(
            lists[1].received - lists[0].received >= BACKOFF,
            "{resource:?}"
        );
    }
    api.always(Nodes, Verb::List, Fault::Nothing);
    api.always(Services, Verb::List, Fault::Nothing);
    zonewise.is_ready().await;
}

#[tokio::test]
async fn an_invalid_list_is_logged_without_its_full_body() {
    let api = usual();
    let page = format!("<html>{}</html>", "Welcome! ".repeat(5_000));
    api.next(Nodes, Verb::List, [Fault::Answer(200, page.clone())]);
    api.next(Services, Verb::List, [Fault::Answer(502, page)]);
    api.start();
    let mut zonewise = Zonewise::start(&api).await;
    zonewise.wait_for_errors(Nodes, 1).await;
    zonewise.wait_for_errors(Services, 1).await;
    zonewise.is_ready().await;
    let log = zonewise.raw_log();
    let too_long: Vec<String> = log
        .lines()
        .filter(|line| line.len() > 1_000)
        .map(|line| format!("{} bytes: {}", line.len(), &line[..200]))
        .collect();
    assert!(too_long.is_empty(), "{too_long:#?}");
}
