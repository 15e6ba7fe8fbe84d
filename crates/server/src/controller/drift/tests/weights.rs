//! Tests what becomes of a proposal of the load loop while its write is under way.

use jiff::Timestamp;
use zonewise_hints::cluster::metadata::annotations::{HEURISTIC, WEIGHTS_FROM};
use zonewise_hints::cluster::metadata::tuning::Tuning;
use zonewise_hints::cluster::metadata::weights::{StoredWeights, WEIGHTS};
use zonewise_load::ChangeCause;

use super::*;
use crate::controller::load::proposals::{Proposal, ProposalEvent};
use crate::controller::load::timeline::LoopChange;

const FIRST: &str = "2026-01-01T00:00:01Z zone-a=34.5,zone-b=33,zone-c=32.5";
const SECOND: &str = "2026-01-01T00:00:02Z zone-a=35.5,zone-b=32,zone-c=32.5";

/// A leader, and the Service `shop/web`, whose weights follow its load.
struct Fixture {
    replica: DriftReplica,
    proposals: Arc<Proposals>,
}

impl Fixture {
    async fn start() -> Self {
        let web = service("web", true)
            .annotated(HEURISTIC, "Overlap")
            .annotated(WEIGHTS_FROM, "load");
        let writer = cluster(vec![web], vec![slice("web", 3, true)]);
        let server = ApiServer::new();
        server.stored().slices.push(slice("web", 3, true));
        let parts = deps(
            writer.cluster(),
            &server,
            Settings::default(),
            Duration::ZERO,
        );
        let proposals = parts.0.proposals.clone();
        let replica = DriftReplica::start_from(writer, &server, parts);
        until("it leads", || replica.leadership.is_leader()).await;
        settle().await;
        Self { replica, proposals }
    }

    fn propose(&self, weights: &str) {
        let tunings = [Tuning::default(); 2];
        let change = LoopChange::new(Timestamp::UNIX_EPOCH, ChangeCause::Overload, tunings);
        let proposal = Proposal {
            change: Some(change),
            weights: StoredWeights::parse(weights).unwrap(),
            cluster_hold: None,
            is_learned: true,
            message: weights.to_owned(),
            event: Some(ProposalEvent::WeightsChanged),
            is_pick: false,
            is_withdrawn: false,
        };
        self.proposals.add("shop/web".into(), proposal);
    }

    /// Proposes `weights`, and lets the controller act on them before the watch shows the slice.
    async fn propose_and_watch(&mut self, weights: &str) {
        self.propose(weights);
        settle().await;
        self.show_slice();
        settle().await;
    }

    /// Lets the API server store [`FIRST`], which the watch does not show yet.
    async fn write_first(&self) {
        self.propose(FIRST);
        self.replica.await_patch("web-1").await;
        assert_eq!(self.stored(), FIRST);
    }

    /// Lets the watch show the slice as it is stored.
    fn show_slice(&mut self) {
        let slice = self.replica.server.stored().slices[0].clone();
        self.replica.apply_slice(&slice);
    }

    fn stored(&self) -> String {
        text(&self.replica.server.stored().slices[0]["metadata"]["annotations"][WEIGHTS])
    }

    fn pending(&self) -> usize {
        let mut count = 0;
        self.proposals.review("shop/web", |_| {
            count += 1;
            true
        });
        count
    }

    /// How many changes the metric counts, and how many have an Event.
    fn reported(&self) -> (u64, usize) {
        let mut events = self.replica.server.stored().events.clone();
        events.retain(|(_, reason)| reason == "ZoneWeightsChanged");
        (self.replica.metrics.learned.get(), events.len())
    }
}

/// Lets the controller finish all work that is due.
async fn settle() {
    tokio::time::sleep(Duration::from_millis(500)).await;
}

#[tokio::test(start_paused = true)]
async fn weights_that_are_withdrawn_during_their_write_are_reported() {
    let mut leader = Fixture::start().await;
    leader.write_first().await;
    leader.proposals.withdraw(&"shop/web".into());
    // This is longer than the controller waits for the answer or for the watch.
    tokio::time::sleep(Duration::from_secs(30)).await;
    leader.show_slice();
    settle().await;
    assert_eq!(leader.reported(), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn weights_that_are_replaced_during_their_write_are_reported() {
    let mut leader = Fixture::start().await;
    leader.write_first().await;
    leader.propose_and_watch(SECOND).await;
    assert_eq!(leader.reported(), (1, 1));

    assert_eq!(leader.stored(), SECOND);
    leader.show_slice();
    settle().await;
    assert_eq!(leader.reported(), (2, 2));
}

#[tokio::test(start_paused = true)]
async fn weights_that_are_proposed_again_during_their_write_are_reported_once() {
    let mut leader = Fixture::start().await;
    leader.write_first().await;
    leader.propose_and_watch(FIRST).await;
    assert_eq!(leader.reported(), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn stored_weights_are_reported_although_the_next_have_been_proposed() {
    let mut leader = Fixture::start().await;
    leader.write_first().await;
    leader.show_slice();
    leader.propose(SECOND);
    settle().await;
    assert_eq!(leader.reported(), (1, 1));
    assert_eq!(leader.stored(), SECOND);
}

#[tokio::test(start_paused = true)]
async fn a_proposal_that_is_replaced_before_its_write_is_forgotten() {
    let mut leader = Fixture::start().await;
    leader.propose(FIRST);
    leader.propose_and_watch(SECOND).await;
    assert_eq!(leader.reported(), (1, 1));
    assert_eq!(leader.stored(), SECOND);
    assert_eq!(leader.replica.server.stored().patched, ["web-1"]);
}

#[tokio::test(start_paused = true)]
async fn a_withdrawn_proposal_is_not_written() {
    let leader = Fixture::start().await;
    leader.propose(FIRST);
    leader.proposals.withdraw(&"shop/web".into());
    settle().await;
    assert_eq!(leader.stored(), "");
}

#[tokio::test(start_paused = true)]
async fn only_the_last_proposals_are_kept_and_only_while_their_service_exists() {
    let mut leader = Fixture::start().await;
    for second in 0..10 {
        leader.propose(&format!("2026-01-01T00:00:0{second}Z zone-a=1.5,zone-b=1"));
    }
    leader.proposals.withdraw(&"shop/web".into());
    settle().await;
    assert_eq!(leader.pending(), 4);

    leader.replica.writer.remove_service("shop/web");
    settle().await;
    assert_eq!(leader.pending(), 0);
}
