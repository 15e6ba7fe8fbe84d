//! Leader election with a `coordination.k8s.io/v1` Lease, as in client-go.
//!
//! The leader renews the Lease every 2 s. Another replica acquires the Lease after seeing no change for 15 s, or at
//! once if the Lease is missing or has no holder. A leader that can't renew stops after 10 s. Its calls time out after
//! 4 s, so its last write ends before another replica leads.
//!
//! A *term* is an unbroken period as the leader. A deleted Lease or a suspended machine can still briefly cause two
//! leaders. Every write is safe in that case:
//!
//! | write | why two are harmless |
//! |---|---|
//! | resubmit a slice without changing its weights | the patch is empty, and the webhook of any replica gives the same answer |
//! | store the weights of callers | the patch sets only `zonewise.dev/weights` and its tuning. Each value has a timestamp, and the webhook keeps the newest. A leader that sees the other leader's value waits for the callers' counts to settle again |
//! | store weights from measured load | as for callers, the newest value wins. Both leaders see the same samples, and write only if their estimate finds the present hints wrong |
//! | remove hints after an opt-in ends, or in mode `Off` | the patch tests the resourceVersion, so the second patch is rejected (422 or 409) |
//! | create or replace the Secret | the second write conflicts with the first (409), and that replica reads the Secret again |
//! | set a CA bundle | the write includes the resourceVersion, so the second write is rejected (409). A leader adds CAs at once but removes them only after leading for 30 s, so neither leader drops a CA that the other just added |
//! | post an Event | both leaders give the Event the same name, so the second Event is rejected (409) |
//!
//! The election needs this Role in the Lease's namespace. RBAC can't restrict `create` to a name.
//!
//! ```yaml
//! rules:
//! - apiGroups: [coordination.k8s.io]
//!   resources: [leases]
//!   verbs: [create]
//! - apiGroups: [coordination.k8s.io]
//!   resources: [leases]
//!   resourceNames: [zonewise]
//!   verbs: [get, update]
//! ```

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use jiff::Timestamp;
use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::MicroTime;
use kube::api::{ObjectMeta, PostParams};
use kube::{Api, Client};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout_at};
use zonewise_client::api::{ApiError, CALL_TIMEOUT, call};
use zonewise_hints::words::for_log;

use super::owner::OwnerDeployment;
use crate::change_log::ChangeLog;

/// The leader election timings, named as in client-go.
#[derive(Debug, Clone, Copy)]
pub struct LeaseTimes {
    /// How long others must see the Lease unchanged before they take it.
    pub lease_duration: Duration,
    /// How long a leader keeps leading without a renewal.
    pub renew_deadline: Duration,
    /// The time between two tries.
    pub retry_period: Duration,
}

impl LeaseTimes {
    const DEFAULT: Self = Self {
        lease_duration: Duration::from_secs(15),
        renew_deadline: Duration::from_secs(10),
        retry_period: Duration::from_secs(2),
    };
}

// A leader's last call must end before another replica may take the Lease.
const _: () = assert!(
    LeaseTimes::DEFAULT.renew_deadline.as_secs() + CALL_TIMEOUT.as_secs()
        < LeaseTimes::DEFAULT.lease_duration.as_secs()
);

#[derive(Debug, Clone)]
pub struct LeaseSettings {
    pub namespace: String,
    pub name: String,
    /// This replica's `holderIdentity`.
    pub identity: String,
    /// Only tests override the default.
    pub times: LeaseTimes,
    /// The Deployment that owns the Lease.
    pub owner: Option<OwnerDeployment>,
}

impl LeaseSettings {
    /// The identity is `replica`, usually the pod name, plus a random suffix.
    pub fn new(namespace: &str, name: &str, replica: &str) -> Self {
        // A pod keeps its name when its container restarts, and two replicas may be given one name by mistake.
        let process = fastrand::u64(..);
        Self {
            namespace: namespace.to_owned(),
            name: name.to_owned(),
            identity: format!("{replica}_{process:016x}"),
            times: LeaseTimes::DEFAULT,
            owner: None,
        }
    }
}

/// A shared view of whether this process leads.
#[derive(Debug, Clone)]
pub struct Leadership {
    term: watch::Receiver<LeaseTerm>,
    holder: Arc<ArcSwapOption<String>>,
    /// The term when [`Self::changed`] last returned.
    seen: Option<u64>,
}

#[derive(Debug, Clone, Copy, Default)]
struct LeaseTerm {
    number: u64,
    /// The renewal deadline. `None` after the term has ended.
    until: Option<Instant>,
}

impl LeaseTerm {
    fn current(self) -> Option<u64> {
        match self.until {
            Some(until) if Instant::now() < until => Some(self.number),
            _ => None,
        }
    }
}

impl Leadership {
    pub fn is_leader(&self) -> bool {
        self.term().is_some()
    }

    /// The name of the replica that held the Lease at the last attempt. `None` if that attempt failed.
    pub fn holder(&self) -> Option<Arc<String>> {
        self.holder.load_full()
    }

    /// The number of the current term (an unbroken period as leader), starting at 1. `None` if this process does not
    /// lead.
    pub fn term(&self) -> Option<u64> {
        self.term.borrow().current()
    }

    /// Waits until the term has changed since the previous call. Cancel-safe.
    pub async fn changed(&mut self) {
        loop {
            let term = self.term.borrow_and_update().current();
            if term != self.seen {
                self.seen = term;
                return;
            }
            if self.term.changed().await.is_err() {
                // The elector is gone, so no further change is announced.
                std::future::pending::<()>().await;
            }
        }
    }
}

/// Takes part in the election.
pub struct Elector {
    leases: Api<Lease>,
    settings: LeaseSettings,
    client: Client,
    term: watch::Sender<LeaseTerm>,
    holder: Arc<ArcSwapOption<String>>,
    /// The Lease's current spec, and when this replica first saw it.
    observed: Option<(LeaseSpec, Instant)>,
    log: ChangeLog,
}

impl Elector {
    /// Pass a client with its own connections, so that no other call delays a renewal.
    pub fn new(client: Client, settings: LeaseSettings) -> Self {
        Self {
            leases: Api::namespaced(client.clone(), &settings.namespace),
            client,
            settings,
            term: watch::Sender::default(),
            holder: Arc::default(),
            observed: None,
            log: ChangeLog::default(),
        }
    }

    pub fn leadership(&self) -> Leadership {
        Leadership {
            term: self.term.subscribe(),
            holder: self.holder.clone(),
            seen: None,
        }
    }

    /// Campaigns until `stop`, then releases the Lease for another replica to take at once.
    pub async fn run(mut self, stop: impl Future<Output = ()>) {
        tokio::select! {
            () = self.campaign() => {}
            () = stop => {}
        }

        if self.term.borrow().current().is_some() {
            self.end_term("shutting down");
            if let Err(error) = self.release().await {
                let lease = self.full_name();
                tracing::warn!(lease, %error, "releasing the Lease failed; other replicas wait until it expires");
            }
        }
    }

    /// Tries to acquire or renew the Lease once in each retry period, and never returns.
    async fn campaign(&mut self) {
        loop {
            let started = Instant::now();
            let deadline = self.term.borrow().until;
            let attempt = match deadline {
                // A slow call must not keep the leader from ending its term on time.
                Some(deadline) => timeout_at(deadline, self.acquire_or_renew())
                    .await
                    .unwrap_or_else(|_| Err(ApiError::timeout(started.elapsed()))),
                None => self.acquire_or_renew().await,
            };

            let mut replica = None;
            if let Ok(holder) = &attempt {
                self.record_holder(holder, started);
                // An identity is the replica's name and a random suffix: `zonewise-0_3fa8…`.
                if let Some((name, _suffix)) = holder.rsplit_once('_') {
                    replica = Some(Arc::new(name.to_owned()));
                }
            }
            self.holder.store(replica);
            self.log_result(attempt.map(drop));

            let until = self.term.borrow().until;
            if until.is_some_and(|until| until <= Instant::now()) {
                self.end_term("the Lease could not be renewed");
            }

            let mut next_attempt = started + jittered(self.settings.times.retry_period);
            // A leader wakes by its deadline, so that it ends its term on time.
            if let Some(until) = until {
                next_attempt = next_attempt.min(until);
            }
            sleep(next_attempt.saturating_duration_since(Instant::now())).await;
        }
    }

    /// Creates, acquires or renews the Lease if allowed. Returns the holder.
    async fn acquire_or_renew(&mut self) -> Result<String, ApiError> {
        let name = self.settings.name.clone();
        let mut lease = match call(self.leases.get(&name)).await {
            Ok(lease) => lease,
            Err(ApiError::NotFound(_)) => Lease {
                metadata: ObjectMeta {
                    name: Some(name.clone()),
                    ..ObjectMeta::default()
                },
                spec: None,
            },
            Err(error) => return Err(error),
        };

        let spec = lease.spec.clone().unwrap_or_default();
        let holder = spec.holder_identity.clone().unwrap_or_default();
        let is_ours = holder == self.settings.identity;
        if !is_ours && !self.is_free(&spec) {
            return Ok(holder);
        }

        lease.spec = Some(self.own_spec(spec, is_ours));
        let is_new = lease.metadata.resource_version.is_none();
        // Adding the owner costs an API call, so a renewal skips it.
        if !is_ours && let Some(owner) = &self.settings.owner {
            owner
                .add_to(&mut lease.metadata, &self.client, &mut self.log)
                .await;
        }

        let parameters = PostParams::default();
        // An update carries the resourceVersion that was read, so only one of two competing writes succeeds.
        let written = if is_new {
            call(self.leases.create(&parameters, &lease)).await
        } else {
            call(self.leases.replace(&name, &parameters, &lease)).await
        };
        match written {
            Ok(_) => Ok(self.settings.identity.clone()),
            // Another replica was faster, or a user edited the Lease. The holder is unknown until the next attempt.
            Err(ApiError::Conflict(_)) => Ok(String::new()),
            Err(error) => Err(error),
        }
    }

    /// Whether the Lease may be acquired. Uses only the local clock, because the holder's clock may be skewed.
    fn is_free(&mut self, spec: &LeaseSpec) -> bool {
        let now = Instant::now();
        // Each renewal changes the spec. Other edits, such as an annotation, do not prolong the holder's time.
        let since = match &self.observed {
            Some((observed, since)) if observed == spec => *since,
            _ => {
                self.observed = Some((spec.clone(), now));
                now
            }
        };

        let is_held = spec
            .holder_identity
            .as_ref()
            .is_some_and(|holder| !holder.is_empty());
        !is_held || now.duration_since(since) >= self.settings.times.lease_duration
    }

    /// The spec that names this replica as the holder. `is_renewal` if it holds the Lease already.
    fn own_spec(&self, before: LeaseSpec, is_renewal: bool) -> LeaseSpec {
        let now = Some(MicroTime(Timestamp::now()));
        // The field has whole seconds, and the API server rejects 0.
        let duration = self.settings.times.lease_duration.as_secs().max(1);
        let transitions = match before.lease_transitions {
            None => 0,
            Some(count) if is_renewal => count,
            Some(count) => count.saturating_add(1),
        };
        LeaseSpec {
            holder_identity: Some(self.settings.identity.clone()),
            lease_duration_seconds: i32::try_from(duration).ok(),
            acquire_time: if is_renewal {
                before.acquire_time.clone()
            } else {
                now.clone()
            },
            renew_time: now,
            lease_transitions: Some(transitions),
            ..before
        }
    }

    /// Releases the Lease as client-go does: clears the holder and sets the minimum duration of one second.
    async fn release(&self) -> Result<(), ApiError> {
        let mut lease = call(self.leases.get(&self.settings.name)).await?;
        let spec = lease.spec.get_or_insert_default();
        if spec.holder_identity.as_ref() != Some(&self.settings.identity) {
            return Ok(());
        }

        spec.holder_identity = Some(String::new());
        spec.lease_duration_seconds = Some(1);
        let parameters = PostParams::default();
        let released = self
            .leases
            .replace(&self.settings.name, &parameters, &lease);
        call(released).await.map(drop)
    }

    /// Starts, extends or ends this replica's term. `sent` is when the attempt that found `holder` began.
    fn record_holder(&mut self, holder: &str, sent: Instant) {
        let leads = self.term.borrow().current().is_some();
        if holder != self.settings.identity {
            // `holder` is empty after a write conflict.
            if leads && !holder.is_empty() {
                self.end_term(&format!("{} holds the Lease", for_log(holder)));
            }
            return;
        }

        // Other replicas start to count when they see the write, which is never before the attempt began.
        let until = sent + self.settings.times.renew_deadline;
        self.term.send_modify(|term| {
            if !leads {
                term.number += 1;
            }
            term.until = Some(until);
        });
        if !leads {
            tracing::info!(
                lease = self.full_name(),
                identity = self.settings.identity,
                "leading"
            );
        }
    }

    fn end_term(&self, why: &str) {
        self.term.send_modify(|term| term.until = None);
        tracing::warn!(
            lease = self.full_name(),
            identity = self.settings.identity,
            why,
            "no longer leading"
        );
    }

    fn log_result(&mut self, result: Result<(), ApiError>) {
        let subject = format!("Lease {}", self.full_name());
        let needs = "create, get and update it (leases.coordination.k8s.io)";
        let problem = result
            .err()
            .map(|error| format!("can't be renewed or acquired: {}", error.with_remedy(needs)));
        self.log.report(&subject, problem);
    }

    fn full_name(&self) -> String {
        format!("{}/{}", self.settings.namespace, self.settings.name)
    }
}

/// Adds up to 20%, so that replicas do not retry in lockstep.
fn jittered(period: Duration) -> Duration {
    period.mul_f64(1.0 + 0.2 * fastrand::f64())
}
