//! Posts Events on Services and Nodes when their state changes.
//!
//! A Service gets a Normal `TopologyAwareHintsEnabled` when it gains hints. It gets a Warning
//! `TopologyAwareHintsDisabled` when it loses hints, or when the reason for having none changes. A new Service gets
//! none before an endpoint is ready. A Node gets a Warning `InsufficientNodeInfo` when it prevents
//! measuring capacity. Node Events are posted first, and those of gained hints last.
//! Weights that follow the load cause `ZoneWeightsChanged` and `ZoneWeightsHeld`. zonewise's own Namespace gets the Warnings
//! `ZoneLoadCollapsed` and `ZoneIsolated`, and `ZoneIsolationEnded`.
//! The safety net causes `BorrowingStarted` and `BorrowingEnded`, and a safe start `StartEnded`.
//! A spread that has long waited for metrics or a weak pod causes `SpreadStays`.
//!
//! Every replica records the changes after its startup, but only the leader posts Events. A new leader also posts the
//! changes of the last minute.
//!
//! An object gets at most one Event per state in each ten-minute window. Duplicates have the same name, so the API
//! server rejects them (409).
//!
//! Required permissions, in every namespace:
//!
//! ```yaml
//! rules:
//!   - apiGroups: [events.k8s.io]
//!     resources: [events]
//!     verbs: [create]
//! ```

mod journal;
mod record;
mod wording;

use std::borrow::Cow;
use std::convert::Infallible;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use jiff::Timestamp;
use k8s_openapi::api::events::v1::Event;
use kube::api::PostParams;
use kube::{Api, Client};
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::registry::Registry;
use tokio::sync::Notify;
use tokio::time::sleep;
use zonewise_client::api::{ApiError, Backoff, call};
use zonewise_hints::cluster::records::slice::AddressType;
use zonewise_hints::cluster::split;
use zonewise_hints::decide::Verdict;
use zonewise_hints::planner::capacity::{InsufficientNode, Missing};
use zonewise_hints::planner::reason::Reason;

use self::journal::{Journal, Transition};
pub use self::record::CONTROLLER;
pub(crate) use self::wording::first_hints;
use crate::change_log::ChangeLog;
use crate::telemetry::AddMetric as _;

/// Limits the leader to five Events per second.
pub(crate) const POST_INTERVAL: Duration = Duration::from_millis(200);

/// A new leader posts changes up to this age, because its predecessor may have missed them.
const CATCH_UP: Duration = Duration::from_mins(1);

/// The object that an Event refers to. Nodes sort before Services.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    /// zonewise's own Namespace, by its name.
    Namespace(Box<str>),
    /// A Node, by its name.
    Node(Box<str>),
    /// The endpoints of one address type of a Service.
    Service {
        namespace: Box<str>,
        name: Box<str>,
        /// Without the uid, `kubectl describe service` does not find the Event.
        uid: Box<str>,
        address_type: AddressType,
    },
    /// The zone weights of a Service.
    Weights {
        namespace: Box<str>,
        name: Box<str>,
        uid: Box<str>,
    },
}

/// The state that an Event reports. A new message for the same state causes no Event.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum EventState {
    /// Hints are on.
    Enabled,
    /// Hints are off, or a Node can't be counted. Holds the name of the reason.
    Disabled(Cow<'static, str>),
    /// An invalid annotation, as `key=value`, blocks changes to the hints.
    InvalidAnnotation(Box<str>),
    /// Measured load changed the weights to this value of `zonewise.dev/weights`.
    WeightsChanged(Box<str>),
    /// The weights stay. Holds the name of the reason.
    WeightsHeld(Cow<'static, str>),
    /// Some pods stay busy while others have headroom.
    PodsBusy,
    /// The pod with this name stays nearly full.
    PodFull(Arc<str>),
    /// Containers stay at one core, although they are said to have several threads.
    PodsAtOneCore,
    /// A rescue of the safety net has begun.
    BorrowingStarted,
    /// That rescue has ended.
    BorrowingEnded,
    /// The safe start has ended.
    StartEnded,
    /// The next step of the spread has long waited for metrics, or for a weak pod.
    SpreadStays,
    /// This zone seems to fail as a whole.
    ZoneCollapsed(Arc<str>),
    /// This zone is isolated until this time.
    Isolated(Box<str>, Timestamp),
    /// That isolation has ended.
    IsolationEnded(Box<str>, Timestamp),
    /// No Event is needed: the Service is not opted in, or the Node is fine.
    Silent,
}

impl EventState {
    /// The state after a decision. `None` keeps the previous state: the condition is transient, or no decision was
    /// possible (`Kept`).
    pub fn of(verdict: Verdict, reason: Option<&Reason>) -> Option<Self> {
        match (verdict, reason) {
            // An invalid annotation gets an Event whatever the verdict, so this arm comes before the one for `Kept`.
            (_, Some(Reason::InvalidAnnotation { key, value, .. })) => {
                Some(Self::InvalidAnnotation(format!("{key}={value}").into()))
            }
            (Verdict::Kept, _) | (_, Some(Reason::SiblingsOutOfStep { .. })) => None,
            (Verdict::Hints, _) => Some(Self::Enabled),
            (Verdict::Untouched, _)
            | (Verdict::Strip, Some(Reason::OptedOut | Reason::Skipped(_)) | None) => {
                Some(Self::Silent)
            }
            (Verdict::Strip, Some(reason)) => Some(Self::Disabled(reason.as_str().into())),
        }
    }
}

/// The result of posting an Event, as the label of `zonewise_events_total`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct PostResult {
    pub result: &'static str,
}

impl PostResult {
    pub(crate) const POSTED: Self = Self { result: "posted" };
    /// Another replica posted the Event, or the response to an earlier call was lost.
    pub(crate) const EXISTS: Self = Self {
        result: "already_exists",
    };
    /// A permanent error; not retried.
    pub(crate) const REFUSED: Self = Self { result: "refused" };
    /// A transient error; retried.
    pub const FAILED: Self = Self { result: "failed" };
    pub const ALL: [Self; 4] = [Self::POSTED, Self::EXISTS, Self::REFUSED, Self::FAILED];

    fn of(created: &Result<Event, ApiError>) -> Self {
        match created {
            Ok(_) => Self::POSTED,
            Err(ApiError::Conflict(_)) => Self::EXISTS,
            // A missing permission may be granted later, but a terminating namespace does not recover.
            Err(ApiError::Forbidden(why)) if why.contains("being terminated") => Self::REFUSED,
            Err(ApiError::NotFound(_) | ApiError::Invalid(_) | ApiError::Status(400, _)) => {
                Self::REFUSED
            }
            Err(_) => Self::FAILED,
        }
    }
}

/// Records state changes and posts them as Events.
pub struct Events {
    client: Client,
    /// The Events' `reportingInstance`.
    instance: String,
    pause: Duration,
    journal: Mutex<Journal>,
    changed: Notify,
    posted: Family<PostResult, Counter>,
}

impl Events {
    pub fn new(client: Client, instance: &str, pause: Duration, registry: &mut Registry) -> Self {
        let posted: Family<PostResult, Counter> = registry.add(
            "zonewise_events",
            "Events by result: posted, already_exists, refused or failed",
        );
        // Each series starts at 0, so that `increase` in Prometheus sees the first count.
        for result in PostResult::ALL {
            drop(posted.get_or_create(&result));
        }
        Self {
            client,
            instance: instance.to_owned(),
            pause,
            journal: Mutex::default(),
            changed: Notify::new(),
            posted,
        }
    }

    /// Records the state of a Service. An initial state, found at startup, causes no Event. `message` is called only if
    /// an Event is queued.
    pub fn observe(
        &self,
        service: Subject,
        state: EventState,
        is_initial: bool,
        message: impl FnOnce() -> String,
    ) {
        self.journal().observe(service, state, is_initial, message);
        self.changed.notify_one();
    }

    /// Whether the Service has a recorded state other than `Silent`.
    pub(crate) fn has_state(&self, service: &Subject) -> bool {
        self.journal().has_state(service)
    }

    /// Queues an Event about the weights of the Service `namespace/name`. The caller must not repeat it.
    pub(crate) fn announce(&self, service: &str, uid: &str, state: EventState, message: String) {
        let (namespace, name) = split(service);
        let subject = Subject::Weights {
            namespace: namespace.into(),
            name: name.into(),
            uid: uid.into(),
        };
        self.journal().queue(subject, state, || message);
        self.changed.notify_one();
    }

    /// Queues an Event about a zone on zonewise's own Namespace. The caller must not repeat it.
    pub(crate) fn announce_zone(&self, namespace: &str, state: EventState, message: String) {
        let subject = Subject::Namespace(namespace.into());
        self.journal().queue(subject, state, || message);
        self.changed.notify_one();
    }

    /// Records the complete set of Nodes that prevent measuring capacity.
    pub fn observe_nodes(&self, insufficient: &[InsufficientNode], is_initial: bool) {
        let mut journal = self.journal();
        journal.retain_nodes(|name| insufficient.iter().any(|node| *node.name == *name));
        for node in insufficient {
            let missing: Vec<&str> = node.missing.iter().map(Missing::as_str).collect();
            // The state names what the Node lacks, so a change of that causes a new Event.
            let state = EventState::Disabled(missing.join("+").into());
            let message = || Reason::insufficient_node_info(std::slice::from_ref(node)).message();
            journal.observe(Subject::Node(node.name.clone()), state, is_initial, message);
        }
        drop(journal);
        self.changed.notify_one();
    }

    /// Forgets a Service that was deleted or recreated. `uid` is its old uid.
    pub(crate) fn forget_service(&self, namespace: &str, name: &str, uid: &str) {
        self.journal().forget_service(namespace, name, uid);
    }

    /// Drops pending changes that are older than [`CATCH_UP`].
    pub(crate) fn forget_old(&self) {
        self.journal().forget_before(Timestamp::now() - CATCH_UP);
    }

    /// How many calls had this result.
    pub fn count(&self, result: PostResult) -> u64 {
        self.posted.get_or_create(&result).get()
    }

    /// Posts pending Events forever. Poll this future only while the replica leads.
    pub async fn run(&self) -> Infallible {
        let mut backoff = Backoff::default();
        let mut log = ChangeLog::default();
        loop {
            // The journal's lock must be released before the `await`.
            let next = self.journal().next();
            let Some(transition) = next else {
                self.changed.notified().await;
                continue;
            };

            let result = self.post(&transition, &mut log).await;
            self.journal()
                .record_attempt(&transition, result != PostResult::FAILED);

            if result == PostResult::FAILED {
                backoff.wait().await;
            } else {
                backoff = Backoff::default();
                sleep(self.pause).await;
            }
        }
    }

    /// Creates the Event, and counts the result. An Event that exists already is no failure.
    async fn post(&self, transition: &Transition, log: &mut ChangeLog) -> PostResult {
        let event = record::event(transition, &self.instance);
        let namespace = event.metadata.namespace.clone().unwrap_or_default();
        let events: Api<Event> = Api::namespaced(self.client.clone(), &namespace);
        let created = call(events.create(&PostParams::default(), &event)).await;
        let result = PostResult::of(&created);
        self.posted.get_or_create(&result).inc();

        let problem = match created {
            Err(error) if result != PostResult::EXISTS => {
                let why = error.with_remedy("create events.events.k8s.io in every namespace");
                Some(format!("fails in namespace {namespace}: {why}"))
            }
            _ => None,
        };
        log.report("posting an Event", problem);
        result
    }

    fn journal(&self) -> MutexGuard<'_, Journal> {
        self.journal.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
