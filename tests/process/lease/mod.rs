//! Leader election over failing links: at most one replica leads, and failover is quick.
//!
//! The tests run on tokio's paused clock, which advances only while every task waits. A call takes no time unless a
//! fault delays it, so the bounds below need no margin for a busy machine.

mod log;
mod replica;

use std::time::Duration;

use serde_json::json;
use tokio::time::{Instant, sleep, sleep_until};
use zonewise_client::api::CALL_TIMEOUT;

use crate::api_server::Fault;
use crate::api_server::lease::Store;
use crate::dice::Dice;
use crate::terms::Observer;
use replica::Replica;

const LEASE_DURATION: Duration = Duration::from_secs(15);
const RENEW_DEADLINE: Duration = Duration::from_secs(10);

/// The longest time between two attempts: 2 s and a jitter of up to 20%.
const MAX_RETRY: Duration = Duration::from_millis(2400);

/// The longest time from the last renewal to a takeover. A follower needs one attempt to see that renewal, and another
/// after the Lease has expired.
const MAX_TAKEOVER: Duration = LEASE_DURATION.saturating_add(MAX_RETRY.saturating_mul(2));

/// How often a condition is checked.
const TICK: Duration = Duration::from_millis(10);

fn observe(replicas: &[&Replica]) -> Observer {
    let leaderships = replicas.iter().map(|replica| replica.leadership.clone());
    Observer::over(leaderships.collect())
}

/// Waits until `holds` returns true, and fails at the first tick after `limit`.
async fn within(limit: Duration, what: &str, mut holds: impl FnMut() -> bool) {
    let began = Instant::now();
    while !holds() {
        assert!(began.elapsed() <= limit, "{what}: not within {limit:?}");
        sleep(TICK).await;
    }
}

/// Waits for a leader and returns it.
async fn leader_within<'a>(limit: Duration, replicas: &[&'a Replica]) -> &'a Replica {
    let leader = || replicas.iter().find(|replica| replica.leads());
    within(limit, "one leads", || leader().is_some()).await;
    leader().expect("a leader")
}

async fn renewals(store: &Store, count: usize) {
    for _ in 0..count {
        let before = store.writes();
        within(MAX_RETRY, "it renews", || store.writes() > before).await;
    }
}

/// Starts a replica, which leads at once.
async fn only_replica(store: &Store) -> Replica {
    let replica = Replica::start(store, "a");
    leader_within(Duration::ZERO, &[&replica]).await;
    replica
}

/// Starts two replicas at the same moment and returns the leader first.
async fn leader_and_follower(store: &Store) -> [Replica; 2] {
    let [a, b] = ["a", "b"].map(|name| Replica::start(store, name));
    leader_within(Duration::ZERO, &[&a, &b]).await;
    if a.leads() { [a, b] } else { [b, a] }
}

/// Asserts that a leader that can't renew any more leads exactly until the deadline of its last renewal.
async fn assert_term_runs_out(store: &Store, leader: &Replica) {
    let deadline = store.spec_written_at() + RENEW_DEADLINE;
    sleep_until(deadline - Duration::from_millis(1)).await;
    assert!(leader.leads());
    sleep_until(deadline).await;
    assert!(!leader.leads());
}

/// Asserts that one of `followers` takes a Lease that nobody renews any more: not before it expires, and soon after.
async fn assert_takeover(store: &Store, followers: &[&Replica]) {
    let renewed_at = store.spec_written_at();
    leader_within(MAX_TAKEOVER, followers).await;
    assert_is_takeover_time(store.spec_written_at() - renewed_at);
}

fn assert_is_takeover_time(time: Duration) {
    assert!((LEASE_DURATION..=MAX_TAKEOVER).contains(&time), "{time:?}");
}

#[tokio::test(start_paused = true)]
async fn the_first_replica_creates_the_lease_leads_at_once_and_renews_it_in_one_term() {
    let store = Store::default();
    let began = Instant::now();
    let a = only_replica(&store).await;
    let observer = observe(&[&a]);
    let lease = store.lease().expect("a Lease");
    assert_eq!(store.spec_written_at(), began);
    assert_eq!(store.holder(), a.identity);
    assert_eq!(lease["spec"]["leaseTransitions"], 0);

    renewals(&store, 10).await;
    let renewed = store.lease().expect("a Lease");
    assert_eq!(renewed["spec"]["acquireTime"], lease["spec"]["acquireTime"]);
    assert_ne!(renewed["spec"]["renewTime"], lease["spec"]["renewTime"]);
    assert_eq!(observer.terms(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_killed_leader_is_replaced() {
    let store = Store::default();
    let [first, second] = leader_and_follower(&store).await;
    let observer = observe(&[&first, &second]);
    first.kill();
    assert_takeover(&store, &[&second]).await;
    let lease = store.lease().expect("a Lease");
    assert_eq!(lease["spec"]["leaseTransitions"], 1);
    assert_eq!(observer.terms(), 2);
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_is_cut_off_stops_before_another_leads() {
    let garbage = Fault::Answer(200, "<html>\u{1b}[2J".to_owned());
    for fault in [
        Fault::Refuse,
        Fault::Silence,
        Fault::status(500, "refused"),
        Fault::status(403, "refused"),
        garbage,
    ] {
        let store = Store::default();
        let [first, second] = leader_and_follower(&store).await;
        let observer = observe(&[&first, &second]);
        first.link.set(fault.clone());
        assert_term_runs_out(&store, &first).await;
        assert_takeover(&store, &[&second]).await;

        // A call that got no answer must time out before the next attempt.
        first.link.set(Fault::Nothing);
        within(CALL_TIMEOUT, "it has read who holds the Lease", || {
            let holder = first.leadership.holder();
            holder.is_some_and(|name| second.identity.starts_with(&*name))
        })
        .await;
        assert!(!first.leads());

        second.kill();
        assert_takeover(&store, &[&first]).await;
        assert_eq!(observer.terms(), 3, "{fault:?}");
        assert_eq!(first.leadership.term(), Some(2));
    }
}

#[tokio::test(start_paused = true)]
async fn no_replica_leads_while_the_api_server_is_down() {
    let store = Store::default();
    let [first, second] = leader_and_follower(&store).await;
    let both = [&first, &second];
    let observer = observe(&both);
    let mut leader = &first;
    for fault in [Fault::Refuse, Fault::Silence] {
        for replica in both {
            replica.link.set(fault.clone());
        }
        assert_term_runs_out(&store, leader).await;
        sleep(MAX_TAKEOVER).await;
        assert!(!first.leads() && !second.leads());

        for replica in both {
            replica.link.set(Fault::Nothing);
        }
        leader = leader_within(CALL_TIMEOUT, &both).await;
    }
    assert_eq!(observer.terms(), 3);
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_shuts_down_releases_the_lease_for_another_to_take_at_once() {
    let store = Store::default();
    let [mut first, second] = leader_and_follower(&store).await;
    let observer = observe(&[&first, &second]);
    first.shut_down().await;
    assert_ne!(store.holder(), first.identity);
    leader_within(MAX_RETRY, &[&second]).await;
    assert_eq!(observer.terms(), 2);
}

#[tokio::test(start_paused = true)]
async fn a_follower_releases_nothing_and_a_silent_server_does_not_block_shutdown() {
    let store = Store::default();
    let [mut first, mut second] = leader_and_follower(&store).await;
    second.shut_down().await;
    assert_eq!(store.holder(), first.identity);

    first.link.set(Fault::Silence);
    let began = Instant::now();
    first.shut_down().await;
    assert_eq!(began.elapsed(), CALL_TIMEOUT);
    assert!(!first.leads());
}

#[tokio::test(start_paused = true)]
async fn a_deleted_lease_is_created_again() {
    let store = Store::default();
    let replicas = leader_and_follower(&store).await;
    assert!(store.delete());
    within(MAX_RETRY, "one of them holds it and leads", || {
        let holder = store.holder();
        replicas
            .iter()
            .any(|replica| replica.identity == holder && replica.leads())
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn another_holder_is_respected_for_as_long_as_it_renews() {
    let store = Store::default();
    let [first, second] = leader_and_follower(&store).await;
    let observer = observe(&[&first, &second]);
    // Neither the holder's clock nor the duration that it states may matter.
    let renewed = |i: u32| {
        let time = format!("2030-01-01T00:00:{i:02}.000000Z");
        json!({"holderIdentity": "other", "leaseDurationSeconds": 1, "renewTime": time})
    };
    store.write(&renewed(0));
    within(MAX_RETRY, "it stops", || !first.leads()).await;

    for i in 1..30 {
        store.write(&renewed(i));
        sleep(LEASE_DURATION.saturating_sub(TICK)).await;
        assert!(!first.leads() && !second.leads());
    }
    assert_takeover(&store, &[&first, &second]).await;
    assert_eq!(observer.terms(), 2);
}

#[tokio::test(start_paused = true)]
async fn annotations_are_kept_and_neither_end_nor_renew_a_term() {
    let store = Store::default();
    let [first, second] = leader_and_follower(&store).await;
    // Together, the renewals take longer than the deadline of one.
    for i in 0..6 {
        store.annotate(&i.to_string());
        renewals(&store, 1).await;
    }
    assert_eq!(first.leadership.term(), Some(1));

    first.kill();
    let renewed_at = store.spec_written_at();
    within(MAX_TAKEOVER, "the other leads", || {
        if second.leads() {
            return true;
        }
        store.annotate(&format!("{:?}", Instant::now()));
        false
    })
    .await;
    assert_is_takeover_time(store.spec_written_at() - renewed_at);
    let lease = store.lease().expect("a Lease");
    assert!(lease["metadata"]["annotations"]["note"].is_string());
}

#[tokio::test(start_paused = true)]
async fn a_conflict_is_not_a_renewal() {
    let store = Store::default();
    let a = only_replica(&store).await;
    store.refuse_updates();
    assert_term_runs_out(&store, &a).await;
}

#[tokio::test(start_paused = true)]
async fn random_faults_never_cause_two_leaders() {
    let store = Store::default();
    let replicas = ["a", "b", "c"].map(|name| Replica::start(&store, name));
    let all = replicas.each_ref();
    let observer = observe(&all);
    let mut dice = Dice(20_260_101);
    for _ in 0..1000 {
        let replica = &replicas[dice.below(3)];
        replica.link.set(match dice.below(10) {
            0 | 1 => Fault::Silence,
            2 => Fault::Refuse,
            3 => Fault::AnswersLost,
            4 => Fault::Slow(3500),
            5 => Fault::status(500, "refused"),
            6 => Fault::status(409, "refused"),
            _ => Fault::Nothing,
        });
        let milliseconds = u64::try_from(dice.below(2000)).expect("it is small");
        sleep(Duration::from_millis(milliseconds)).await;
    }

    for replica in all {
        replica.link.set(Fault::Nothing);
    }
    // Once the calls in flight have ended, the Lease's holder renews it at its next attempt.
    leader_within(CALL_TIMEOUT + MAX_RETRY, &all).await;
    assert!(observer.terms() > 1, "the faults ended no term");
}

#[tokio::test(start_paused = true)]
async fn the_log_has_gains_losses_and_failures_once_and_no_renewals() {
    log::keep();
    let store = Store::default();
    let a = only_replica(&store).await;
    renewals(&store, 3).await;
    assert_eq!(log::of(&a.identity), ["INFO leading"]);

    a.link.set(Fault::Refuse);
    assert_term_runs_out(&store, &a).await;
    // The elector wakes at the deadline too. It must find the link still broken.
    sleep(TICK).await;
    a.link.set(Fault::Nothing);
    leader_within(MAX_RETRY, &[&a]).await;

    store.write(&json!({"holderIdentity": "new", "leaseDurationSeconds": 1}));
    within(MAX_RETRY, "it stops", || !a.leads()).await;
    assert_eq!(
        log::of(&a.identity),
        [
            "INFO leading",
            "WARN no longer leading: the Lease could not be renewed",
            "INFO leading",
            "WARN no longer leading: new holds the Lease",
        ]
    );
}
