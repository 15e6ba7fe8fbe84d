//! A restore of etcd takes the API server back to an earlier revision.

use super::objects::{node, service};
use super::zonewise::Zonewise;
use super::{PLANNED, THIRDS, usual, wait_for_requests, wait_until_read, web};
use crate::api_server::watches::Resource::{Nodes, Services};
use crate::api_server::watches::{ApiServer, Verb};
use crate::api_server::{Fault, Gate};

/// Starts a replica that then sees a new zone. Returns the revision from before that.
async fn with_a_later_zone(api: &ApiServer) -> (Zonewise, u64) {
    let snapshot = api.bookmark(Nodes);
    api.start();
    let zonewise = Zonewise::start_ready(api).await;
    api.put(Nodes, node("n-d", "d", 4));
    zonewise.wait_for_shares("a 25, b 25, c 25, d 25").await;
    (zonewise, snapshot)
}

#[tokio::test]
async fn a_server_that_is_behind_the_cache_is_listed_again_once() {
    let api = usual();
    let (zonewise, snapshot) = with_a_later_zone(&api).await;
    api.restore(snapshot);
    zonewise.wait_for_shares(THIRDS).await;
    assert_eq!(zonewise.admit(&web()), PLANNED);

    // Only a watch can bring this change, unless zonewise lists a third time.
    api.put(Nodes, node("n-a", "a", 16));
    zonewise.wait_for_shares("a 67, b 17, c 17").await;
    assert_eq!(api.requests(Nodes, Verb::List).len(), 2);
}

#[tokio::test]
async fn the_revision_is_read_again_after_a_failure() {
    let api = usual();
    let (zonewise, snapshot) = with_a_later_zone(&api).await;
    wait_for_requests(&api, Nodes, Verb::Revision, 1).await;
    api.next(Nodes, Verb::Revision, [Fault::Throttle(1)]);
    api.restore(snapshot);
    zonewise.wait_for_shares(THIRDS).await;
}

#[tokio::test]
async fn a_server_that_lags_delays_no_event_and_is_not_listed_again() {
    let api = usual();
    // A consistent read waits until the server's own cache has caught up.
    let gate = Gate::shut();
    api.always(Nodes, Verb::Revision, Fault::Hold(gate.clone()));
    let (zonewise, _) = with_a_later_zone(&api).await;
    gate.open();
    api.put(Services, service("other"));
    wait_until_read(&api, Nodes).await;
    wait_for_requests(&api, Nodes, Verb::Revision, 2).await;
    api.put(Nodes, node("n-d", "d", 12));
    zonewise.wait_for_shares("a 17, b 17, c 17, d 50").await;

    assert_eq!(api.requests(Nodes, Verb::List).len(), 1);
    for read in api.requests(Nodes, Verb::Revision) {
        assert_eq!(read.parameter("resourceVersion"), "");
    }
}

#[tokio::test]
async fn an_outage_ends_with_one_list_because_the_new_revision_may_have_passed_the_cache() {
    let api = usual();
    let (zonewise, snapshot) = with_a_later_zone(&api).await;
    api.stop().await;
    zonewise.wait_for_errors(Nodes, 4).await;
    api.restore(snapshot);
    for name in ["one", "two", "three"] {
        api.put(Services, service(name));
    }
    api.start();
    zonewise.wait_for_shares(THIRDS).await;
    assert_eq!(api.requests(Nodes, Verb::List).len(), 2);
}
