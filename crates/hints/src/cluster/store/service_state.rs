//! The cached state of one Service.

use std::sync::atomic::AtomicU64;
use std::sync::{Arc, OnceLock};

use super::caller_spread::{self, CallerSpread};
use super::capacity::MeasuredCapacity;
use crate::cluster::metadata::annotations::{Annotations, ParseResult};
use crate::cluster::metadata::callers::Callers;
use crate::cluster::metadata::pick::Pick;
use crate::cluster::metadata::weights::StoredWeights;
use crate::cluster::records::service::ServiceRecord;
use crate::cluster::records::service_facts::ServiceFacts;
use crate::cluster::records::slice::{AddressType, SliceRecord};
use crate::cluster::records::slices::Slices;
use crate::planner::heuristic::Heuristic;
use crate::planner::reason::Skip;

/// A Service and its slices.
#[derive(Debug, Default, Clone)]
pub struct ServiceState {
    /// `None` if only slices of the Service are cached.
    pub service: Option<Arc<ServiceRecord>>,
    /// Events refer to the Service by this uid. `None` if the Service does not exist.
    pub uid: Option<Arc<str>>,
    /// The slices of all address types.
    pub slices: Slices,
    /// The last logged decision for each address type, encoded by `webhook::decision_log`.
    pub last_logged: Arc<[AtomicU64; 3]>,
    /// The ready endpoints by location, computed on first use. Needed only if this Service is a caller.
    pub(crate) spread: OnceLock<CallerSpread>,
    pub facts: Arc<ServiceFacts>,
    /// Whether it has node ports, a load balancer or external IPs.
    pub(crate) is_exposed: bool,
    /// What a report takes for the leader's pick, in place of the stored one. The cache has none.
    pub(crate) assumed_pick: Option<Pick>,
}

impl ServiceState {
    /// The same Service with other slices.
    #[must_use]
    pub fn with_slices(&self, slices: Slices) -> Self {
        Self {
            service: self.service.clone(),
            uid: self.uid.clone(),
            slices,
            // All versions of the state share this, so that a slice write does not log the same decision again.
            last_logged: self.last_logged.clone(),
            // The counts depend on the slices, so they are computed again.
            spread: OnceLock::new(),
            facts: self.facts.clone(),
            is_exposed: self.is_exposed,
            assumed_pick: self.assumed_pick,
        }
    }

    /// Where the ready endpoints run; `None` if the Service does not exist.
    pub(crate) fn spread(&self) -> Option<&CallerSpread> {
        self.service.as_ref()?;
        let spread = self
            .spread
            .get_or_init(|| caller_spread::spread(&self.slices, |_| true));
        Some(spread)
    }

    /// The part of [`Self::spread`] that runs on Windows nodes. It depends on the Nodes, so it is not cached.
    pub(crate) fn spread_on_windows(&self, capacity: &MeasuredCapacity) -> CallerSpread {
        let windows = &capacity.facts.windows;
        if windows.is_empty() {
            return CallerSpread::default();
        }
        caller_spread::spread(&self.slices, |node| {
            node.is_some_and(|node| windows.contains(&node))
        })
    }

    /// `None` if the Service does not exist.
    pub fn annotations(&self) -> Option<&Annotations> {
        Some(&self.service.as_ref()?.annotations)
    }

    /// The cores in a valid `zonewise.dev/cpu-capacity`.
    pub fn cpu_capacity(&self) -> Option<f64> {
        Some(self.annotations()?.cpu_capacity.clone()?.ok()?.cores())
    }

    /// The same Service with the annotation that selects Overlap.
    #[must_use]
    pub fn with_overlap(&self) -> Self {
        self.annotated(|it| it.heuristic = Some(Ok(Heuristic::Overlap)))
    }

    /// The same Service with the annotation that turns the safety net on.
    #[must_use]
    pub fn with_safety_net(&self) -> Self {
        self.annotated(|it| it.safety_net = Some(Ok(true)))
    }

    /// The same Service with the statement that its pods have several threads.
    #[must_use]
    pub fn with_threads(&self) -> Self {
        self.annotated(|it| it.has_threads = Some(Ok(true)))
    }

    fn annotated(&self, change: impl FnOnce(&mut Annotations)) -> Self {
        let mut state = self.clone();
        if let Some(service) = &mut state.service {
            change(&mut Arc::make_mut(service).annotations);
        }
        state
    }

    /// The same Service with these weights on its slices.
    #[must_use]
    pub fn with_weights(&self, weights: &StoredWeights) -> Self {
        let with_weights = |slice: &Arc<SliceRecord>| {
            Arc::new(SliceRecord {
                weights: Some(weights.clone()),
                ..SliceRecord::clone(slice)
            })
        };
        let slices: Vec<_> = self.slices.iter().map(with_weights).collect();
        self.with_slices(slices.into())
    }

    /// The same Service once the leader has stored this `pick`.
    #[must_use]
    pub fn with_pick(&self, pick: Pick) -> Self {
        Self {
            assumed_pick: Some(pick),
            ..self.clone()
        }
    }

    /// The skip that a report assumes, or else the stored one.
    pub(crate) fn skip(&self) -> Option<Skip> {
        match self.assumed_pick {
            Some(assumed) => assumed.skip(),
            None => self.stored_weights()?.skip(),
        }
    }

    /// The ready endpoints of the address type that has the most. Duplicates count twice.
    pub fn ready_endpoints(&self) -> usize {
        let count = |address_type| {
            let slices = self
                .slices
                .iter()
                .filter(|it| it.address_type == address_type);
            slices.flat_map(|it| it.ready()).count()
        };
        count(AddressType::Ipv4).max(count(AddressType::Ipv6))
    }

    /// Whether a port suggests connections that stay open, unless the owner has overruled that guess.
    pub fn stays_open(&self) -> bool {
        // Most slices of a Service have the same ports. Without any, those of the Service count.
        let mut slices: Vec<&SliceRecord> = self.slices.iter().map(|it| &**it).collect();
        slices.dedup_by(|a, b| a.ports == b.ports && a.port_numbers == b.port_numbers);
        let empty = SliceRecord::empty(AddressType::Ipv4);
        if slices.is_empty() {
            slices.push(&empty);
        }
        slices.iter().any(|it| self.facts.open_port(it).is_some())
    }

    /// The same Service with the annotation that overrules the guesses about its traffic.
    #[must_use]
    pub fn following_hints(&self) -> Self {
        let mut state = self.clone();
        Arc::make_mut(&mut state.facts).follows_hints = true;
        state
    }

    pub(crate) fn callers(&self) -> Option<&ParseResult<Callers>> {
        self.annotations()?.callers.as_ref()
    }

    /// The newest zone weights stored on any of the slices.
    pub fn stored_weights(&self) -> Option<StoredWeights> {
        let values = self
            .slices
            .iter()
            .filter_map(|slice| slice.weights.as_ref());
        values.max().cloned()
    }
}
