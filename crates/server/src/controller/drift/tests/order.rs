//! The order and the rate of the leader's writes while many wait.

use zonewise_hints::cluster::metadata::annotations::{
    CALLERS, HEURISTIC, OVERLOAD_THRESHOLD, SPREAD, WEIGHTS_FROM,
};
use zonewise_hints::cluster::metadata::tuning::Tuning;
use zonewise_hints::cluster::metadata::weights::{StoredWeights, WEIGHTS};
use zonewise_load::ChangeCause;

use super::breaches::{part, rewritten};
use super::*;
use crate::controller::drift::weights::LONG_QUEUE;
use crate::controller::load::proposals::Proposal;
use crate::controller::load::timeline::LoopChange;

/// A leader with the default rate and delays.
struct Fixture {
    replica: DriftReplica,
    proposals: Arc<Proposals>,
}

fn overlap(name: &str) -> Value {
    service(name, false).annotated(HEURISTIC, "Overlap")
}

impl Fixture {
    async fn start(services: Vec<Value>, slices: Vec<Value>) -> Self {
        let writer = cluster(services, slices);
        let server = ApiServer::new();
        let debounce = Duration::from_secs(1);
        let (mut deps, elector) = deps(writer.cluster(), &server, Settings::default(), debounce);
        deps.settings.qps = None;
        deps.settings.delays.quiet_period = Duration::from_secs(3);
        deps.settings.delays.max_quiet_wait = Duration::from_secs(30);
        let proposals = deps.proposals.clone();
        let replica = DriftReplica::start_from(writer, &server, (deps, elector));
        until("it leads", || replica.leadership.is_leader()).await;
        Self { replica, proposals }
    }

    /// `web` follows its load, and has the right hints. 100 other Services have a breach.
    async fn with_a_queue() -> Self {
        Self::beside(100, |name| part(name, 1, "aaabc")).await
    }

    /// The same, but the other Services only lack their hints.
    async fn with_harmless_drift(others: usize) -> Self {
        Self::beside(others, |name| slice(name, 3, false)).await
    }

    async fn beside(others: usize, slice_of: fn(&str) -> Value) -> Self {
        let mut services = vec![overlap("web").annotated(WEIGHTS_FROM, "load")];
        let mut slices = vec![part("web", 1, "aabbcc")];
        for number in 0..others {
            let name = format!("other{number}");
            services.push(overlap(&name));
            slices.push(slice_of(&name));
        }
        let leader = Self::start(services, slices).await;
        until("the repairs begin", || !leader.patched().is_empty()).await;
        leader
    }

    fn propose(&self, second: u32, cause: ChangeCause) {
        self.propose_with(second, cause, [Tuning::default(); 2]);
    }

    fn propose_with(&self, second: u32, cause: ChangeCause, tunings: [Tuning; 2]) {
        let weights = format!("2026-01-01T00:00:{second:02}Z zone-a=34.5,zone-b=33,zone-c=32.5");
        let proposal = Proposal {
            change: Some(LoopChange::new(Timestamp::UNIX_EPOCH, cause, tunings)),
            weights: StoredWeights::parse(&weights).unwrap(),
            cluster_hold: None,
            is_learned: true,
            message: weights,
            event: None,
            is_pick: false,
            is_withdrawn: false,
        };
        self.proposals.add("shop/web".into(), proposal);
    }

    /// A pod of `web` changes, which begins a quiet period.
    fn write_web(&mut self, version: u32) {
        let slice = rewritten(part("web", 1, "aabbcc"), version);
        self.replica.apply_slice(&slice);
    }

    fn patched(&self) -> Vec<String> {
        self.replica.server.stored().patched.clone()
    }

    /// How many patches `web` gets in the time that the rate allows for two.
    async fn next_patches_of_web(&self) -> usize {
        let before = self.patched().len();
        tokio::time::sleep(Duration::from_millis(200)).await;
        let new = self.patched().split_off(before);
        new.iter().filter(|slice| slice.starts_with("web-")).count()
    }
}

#[tokio::test(start_paused = true)]
async fn the_default_rate_is_ten_writes_a_second_and_waiting_is_no_failure() {
    let leader = Fixture::with_a_queue().await;
    let before = leader.patched().len();
    tokio::time::sleep(Duration::from_secs(3)).await;
    let patches = leader.patched().len() - before;
    assert!((29..=30).contains(&patches), "{patches}");
    assert_eq!(leader.replica.metrics.failing_urgent_repairs.get(), 0);
}

#[tokio::test(start_paused = true)]
async fn a_repair_that_changes_nothing_counts_as_failing() {
    // The fake API server answers each patch with version 2.
    let slice = rewritten(part("web", 1, "aaabc"), 2);
    let leader = Fixture::start(vec![overlap("web")], vec![slice]).await;
    let failing = &leader.replica.metrics.failing_urgent_repairs;
    until("it fails", || failing.get() == 1).await;
}

#[tokio::test(start_paused = true)]
async fn the_breach_that_is_furthest_above_its_ceiling_is_repaired_first() {
    let services = vec![
        overlap("calm"),
        overlap("mild"),
        overlap("roomy").annotated(OVERLOAD_THRESHOLD, "250%"),
        overlap("severe"),
    ];
    let slices = vec![
        slice("calm", 3, false),
        part("mild", 1, "aabc"),
        part("roomy", 1, "aaaaaaaaabc"),
        part("severe", 1, "aaaaabc"),
    ];
    let leader = Fixture::start(services, slices).await;
    until("all are patched", || leader.patched().len() >= 4).await;
    let expected = ["severe-1", "mild-1", "roomy-1", "calm-1"];
    assert_eq!(leader.patched()[..4], expected);
}

#[tokio::test(start_paused = true)]
async fn help_waits_neither_for_breaches_nor_for_a_quiet_period() {
    for (cause, patches) in [(ChangeCause::Busy, 1), (ChangeCause::Overload, 0)] {
        let mut leader = Fixture::with_a_queue().await;
        leader.write_web(5);
        leader.propose(1, cause);
        assert_eq!(leader.next_patches_of_web().await, patches, "{cause:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn help_does_not_back_off_because_pods_changed_after_earlier_writes() {
    let mut leader = Fixture::with_a_queue().await;
    for round in 1..=5 {
        leader.propose(round, ChangeCause::Unready);
        assert_eq!(leader.next_patches_of_web().await, 1, "round {round}");
        leader.write_web(10 + round);
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_spread_waits_neither_for_breaches_nor_for_a_quiet_period() {
    // Each zone has a third of the pods already, so a spread of 30% is not urgent.
    for (spread, patches) in [("100%", 1), ("66%", 1), ("30%", 0)] {
        let mut leader = Fixture::with_a_queue().await;
        leader.write_web(5);
        let web = overlap("web").annotated(SPREAD, spread);
        leader.replica.apply_service(&web);
        assert_eq!(leader.next_patches_of_web().await, patches, "{spread}");
    }
}

/// The second slice of `web`, without hints.
fn unhinted(version: u32) -> Value {
    let mut slice = rewritten(part("web", 2, "abc"), version);
    for endpoint in slice["endpoints"].as_array_mut().unwrap() {
        endpoint["hints"].take();
    }
    slice
}

#[tokio::test(start_paused = true)]
async fn partial_hints_wait_neither_for_breaches_nor_for_a_quiet_period() {
    let other_port = unhinted(5).with("/ports", json!([{"name": "admin", "port": 81}]));
    for (slice, patches) in [(unhinted(5), 1), (other_port, 0)] {
        let mut leader = Fixture::with_a_queue().await;
        leader.replica.apply_slice(&slice);
        assert_eq!(leader.next_patches_of_web().await, patches, "{slice}");
    }
}

#[tokio::test(start_paused = true)]
async fn partial_hints_are_urgent_during_an_opt_out_too() {
    let mut leader = Fixture::with_a_queue().await;
    leader
        .replica
        .apply_service(&overlap("web").mode("Disabled"));
    leader.replica.apply_slice(&unhinted(5));
    assert_eq!(leader.next_patches_of_web().await, 1);
}

#[tokio::test(start_paused = true)]
async fn partial_hints_back_off_for_only_a_second_after_foreign_writes() {
    let mut leader = Fixture::with_a_queue().await;
    for round in 1..=5 {
        leader.replica.apply_slice(&unhinted(10 + round));
        assert_eq!(leader.next_patches_of_web().await, 1, "round {round}");
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_change_that_relieves_a_pod_waits_neither_for_drift_nor_for_a_quiet_period() {
    let plain = Tuning::default();
    let mut raised = plain;
    raised.threshold = 200;
    for (cause, tunings, patches) in [
        (ChangeCause::Overload, [plain, plain], 1),
        (ChangeCause::FailingZone, [plain, plain], 1),
        (ChangeCause::NoSpareCpu, [raised, plain], 1),
        (ChangeCause::Unmeasured, [raised, plain], 1),
        (ChangeCause::SpareCpu, [plain, raised], 0),
        (ChangeCause::Locality, [plain, plain], 0),
    ] {
        let mut leader = Fixture::with_harmless_drift(20).await;
        leader.write_web(5);
        leader.propose_with(1, cause, tunings);
        assert_eq!(leader.next_patches_of_web().await, patches, "{cause:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn new_weights_of_callers_go_before_drift_if_they_relieve_a_pod() {
    for (callers, is_relief) in [("aaaabc", true), ("aaaaaabbbbbccccc", false)] {
        let mut leader = Fixture::with_harmless_drift(100).await;
        let even = "2026-01-01T00:00:00Z zone-a=1,zone-b=1,zone-c=1";
        let replica = &mut leader.replica;
        replica.apply_service(&service("front", false));
        replica.apply_slice(&part("front", 1, callers));
        replica.apply_service(&overlap("web").annotated(CALLERS, "front"));
        replica.apply_slice(&rewritten(part("web", 1, "aabbcc"), 5).annotated(WEIGHTS, even));
        // Half of the other Services still wait then.
        tokio::time::sleep(Duration::from_secs(5)).await;
        let is_patched = leader.patched().contains(&"web-1".to_owned());
        assert_eq!(is_patched, is_relief, "{callers}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_wider_spread_ends_the_backoff_and_an_unchanged_one_does_not() {
    let mut leader = Fixture::with_a_queue().await;
    for (version, spread, patches) in [(5, "50%", 1), (6, "50%", 0), (7, "66%", 1), (8, "100%", 1)]
    {
        leader.write_web(version);
        let web = overlap("web").annotated(SPREAD, spread);
        leader.replica.apply_service(&web);
        assert_eq!(leader.next_patches_of_web().await, patches, "{version}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_confirmation_joins_only_a_short_queue() {
    let confirmed = "2026-01-01T00:00:00Z zone-a=0.04,zone-b=0.04,zone-c=0.04";
    let ended = "2026-01-01T00:00:00Z";
    for (others, weights, is_written) in [
        (20, confirmed, true),
        (LONG_QUEUE + 20, confirmed, false),
        (LONG_QUEUE + 20, ended, true),
    ] {
        let leader = Fixture::with_harmless_drift(others).await;
        let proposal = Proposal {
            change: None,
            weights: StoredWeights::parse(weights).unwrap(),
            cluster_hold: None,
            is_learned: false,
            message: weights.to_owned(),
            event: None,
            is_pick: false,
            is_withdrawn: false,
        };
        leader.proposals.add("shop/web".into(), proposal);
        tokio::time::sleep(Duration::from_secs(30)).await;
        let is_patched = leader.patched().contains(&"web-1".to_owned());
        assert_eq!(is_patched, is_written, "{others} {weights}");
    }
}
