//! Evaluates one Service to find its drifted slices: those that differ from the Service's plan.

use std::collections::HashSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use zonewise_hints::cluster::metadata::weights::StoredWeights;
use zonewise_hints::cluster::records::slice::{AddressType, EndpointRecord, SliceRecord};
use zonewise_hints::cluster::store::{Cluster, MeasuredCapacity, ServiceState};
use zonewise_hints::decide::input::callers::CallerCounts;
use zonewise_hints::decide::input::same_zone::has_kubernetes_hints;
use zonewise_hints::decide::policy::PlanParams;
use zonewise_hints::decide::repair::breach::Breach;
use zonewise_hints::decide::repair::drift::{SliceWrite, sort_writes};
use zonewise_hints::decide::repair::priority::Priority;
use zonewise_hints::decide::repair::removal::OptInState;
use zonewise_hints::decide::repair::withdrawal;
use zonewise_hints::decide::{Decision, Snapshot, Verdict, decide_all};
use zonewise_hints::planner::reason::Reason;
use zonewise_hints::settings::{Mode, Settings};

/// The decisions for a Service, with their inputs.
#[derive(Debug, Default)]
pub struct ServiceEvaluation {
    /// `None` if the Service is gone.
    pub(crate) service: Option<Arc<ServiceState>>,
    capacity: Option<Arc<MeasuredCapacity>>,
    /// In the order in which to write them.
    pub drifted: Vec<DriftedSlice>,
    /// The harm that the drifted hints do.
    pub(crate) breach: Option<Breach>,
    /// How urgent the repair of the drifted hints is.
    pub(crate) priority: Priority,
    /// One entry per address type that has slices.
    pub(crate) address_types: Vec<AddressTypeDecision>,
    pub(crate) mode: Mode,
    /// The callers' current endpoint counts by zone, if `zonewise.dev/callers` determines the zone weights.
    pub callers: Option<CallerCounts>,
    /// The slices that store weights from callers or load, or the leader's pick.
    weighted: Vec<Box<str>>,
}

/// A slice whose hints or weights differ from a fresh decision.
#[derive(Debug, Clone)]
pub struct DriftedSlice {
    pub(crate) name: Box<str>,
    pub(crate) bypass: Option<Bypass>,
    pub(crate) write: SliceWrite,
}

/// Why the last write of a slice that needs other hints seems to have bypassed the webhook.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Bypass {
    /// No slice of its address type has hints. One slice without any proves nothing, because the
    /// webhook may have stripped it.
    Evident,
    /// It has Kubernetes' own hints.
    Suspected,
}

/// The decision for the slices of one address type.
#[derive(Debug)]
pub(crate) struct AddressTypeDecision {
    pub(crate) address_type: AddressType,
    /// The decision that [represents](Decision::outranks) the slices.
    pub(crate) decision: Decision,
    /// Whether all slices have the decided hints.
    pub(crate) is_in_sync: bool,
}

/// A decision panicked. The Service's slices stay unchanged.
#[derive(Debug, thiserror::Error)]
#[error("deciding panicked")]
pub struct DecisionPanic {
    /// The address types of the Service's slices.
    pub(crate) address_types: Vec<AddressType>,
}

/// Evaluates `service` (`namespace/name`). `leftovers` names the slices that still have hints although the Service is
/// no longer opted in, or is switched off.
///
/// # Errors
/// If a decision panics.
#[expect(clippy::implicit_hasher, reason = "all callers use the default hasher")]
pub fn evaluate(
    cluster: &Cluster,
    settings: &Settings,
    service: &str,
    leftovers: &HashSet<Box<str>>,
) -> Result<ServiceEvaluation, DecisionPanic> {
    let snapshot = Snapshot::take(cluster, Some(service));
    let Some(state) = snapshot.service().cloned() else {
        return Ok(ServiceEvaluation::default());
    };

    let evaluate = || {
        settings.inject_panic(service);
        evaluate_slices(&state, &snapshot, settings, service, leftovers)
    };
    let evaluation = catch_unwind(AssertUnwindSafe(evaluate)).map_err(|_| DecisionPanic {
        address_types: address_types(state.slices.iter().map(|slice| &**slice)),
    })?;

    Ok(ServiceEvaluation {
        capacity: Some(snapshot.capacity().clone()),
        service: Some(state),
        ..evaluation
    })
}

/// Compares each slice with its decision, and collects the writes that the slices need.
fn evaluate_slices(
    state: &ServiceState,
    snapshot: &Snapshot<'_>,
    settings: &Settings,
    service: &str,
    leftovers: &HashSet<Box<str>>,
) -> ServiceEvaluation {
    let slices = || state.slices.iter().map(|slice| &**slice);
    let hinted = address_types(slices().filter(|slice| slice.has_zone_hints()));
    let stored = state.stored_weights();

    let mut evaluation = ServiceEvaluation::default();
    let mut drifted = Vec::new();
    for (slice, decision) in slices().zip(decide_all(snapshot, Some(service), settings)) {
        evaluation.mode = decision.mode;
        if let Some(Reason::IgnoredManager { .. }) = decision.reason {
            continue;
        }

        let is_leftover = leftovers.contains(&slice.name);
        let write = if decision.mode == Mode::Off {
            withdrawal::needed_write(snapshot, service, slice, settings, is_leftover)
        } else {
            SliceWrite::needed(snapshot, &decision, slice, is_leftover)
        };
        let is_in_sync = match &write {
            // Only the weights may differ, and they are no hints.
            Some(SliceWrite::Weights(_)) => !decision.differs(slice),
            write => write.is_none(),
        };

        // The load loop moves learned weights with the callers, so the callers are counted only without such weights.
        let has_learned = match (&decision.params, &stored) {
            (Some(params), Some(stored)) => params.has_learned(stored),
            _ => false,
        };
        if let Some(callers) = decision.callers()
            && !has_learned
            && evaluation.callers.is_none()
        {
            evaluation.callers = Some(CallerCounts::take(snapshot, service, callers, settings));
        }
        let is_watched = decision.params.as_ref().is_some_and(PlanParams::is_watched);
        if is_watched || decision.callers().is_some() || decision.follows_pick() {
            evaluation.weighted.push(slice.name.clone());
        }

        if let Some(write) = write {
            let mut bypass = None;
            if !is_in_sync && decision.verdict() == Verdict::Hints {
                if !hinted.contains(&slice.address_type) {
                    bypass = Some(Bypass::Evident);
                } else if has_kubernetes_hints(slice) {
                    bypass = Some(Bypass::Suspected);
                }
            }
            let drifted_slice = DriftedSlice {
                name: slice.name.clone(),
                bypass,
                write,
            };
            drifted.push((slice, drifted_slice));
        }
        evaluation.record(slice.address_type, decision, is_in_sync);
    }

    sort_writes(snapshot, service, &mut drifted, settings);
    evaluation.drifted = drifted.into_iter().map(|(_, write)| write).collect();
    // Planned hints are never a breach.
    if evaluation.has_drifted_hints() {
        let breach = Breach::find(snapshot, service, settings);
        evaluation.priority = Priority::of(snapshot, service, settings, breach.as_ref());
        evaluation.breach = breach;
    }
    evaluation
}

/// Whether an evaluation of `service` may find an urgent repair. This plans only during an isolation.
pub(crate) fn may_be_urgent(cluster: &Cluster, settings: &Settings, service: &str) -> bool {
    let snapshot = Snapshot::take(cluster, Some(service));
    let find = || {
        let breach = Breach::find(&snapshot, service, settings);
        Priority::of(&snapshot, service, settings, breach.as_ref()).is_urgent()
    };
    // The evaluation reports a panic.
    catch_unwind(AssertUnwindSafe(find)).unwrap_or(true)
}

/// Whether the stored hints of `service` would be a breach under these new `weights`.
pub(crate) fn is_breach_under(
    cluster: &Cluster,
    settings: &Settings,
    service: &str,
    weights: StoredWeights,
) -> bool {
    let snapshot = Snapshot::take(cluster, Some(service)).with_weights(Some(weights));
    let find = || Breach::find(&snapshot, service, settings).is_some();
    // The evaluation after the write reports a panic.
    catch_unwind(AssertUnwindSafe(find)).unwrap_or(false)
}

fn address_types<'a>(slices: impl Iterator<Item = &'a SliceRecord>) -> Vec<AddressType> {
    let mut types = Vec::new();
    for slice in slices {
        if !types.contains(&slice.address_type) {
            types.push(slice.address_type);
        }
    }
    types
}

impl ServiceEvaluation {
    pub(crate) fn slices(&self) -> impl Iterator<Item = &SliceRecord> {
        let slices = self.service.iter().flat_map(|state| state.slices.iter());
        slices.map(|slice| &**slice)
    }

    /// Replaces the planned writes: every slice that zonewise hints gets `weights`.
    pub(crate) fn store_weights(&mut self, weights: &StoredWeights) {
        let writes = self.weighted.iter().map(|name| DriftedSlice {
            name: name.clone(),
            bypass: self
                .drifted
                .iter()
                .find(|drifted| drifted.name == *name)
                .and_then(|drifted| drifted.bypass),
            write: SliceWrite::Weights(Some(weights.clone())),
        });
        self.drifted = writes.collect();
    }

    /// Whether any slice of this address type has a hint.
    pub(crate) fn has_hints(&self, address_type: AddressType) -> bool {
        self.slices()
            .any(|slice| slice.address_type == address_type && slice.has_zone_hints())
    }

    pub(crate) fn has_ready_endpoints(&self, address_type: AddressType) -> bool {
        let slices = self.slices().filter(|it| it.address_type == address_type);
        slices
            .flat_map(|it| &it.endpoints)
            .any(EndpointRecord::is_ready)
    }

    /// Whether any slice lacks the decided hints.
    pub(crate) fn has_drifted_hints(&self) -> bool {
        self.address_types.iter().any(|it| !it.is_in_sync)
    }

    /// Whether the mode allows the planned writes. In mode `Off`, they only withdraw.
    pub(crate) fn may_write(&self) -> bool {
        self.mode != Mode::Observe
    }

    /// Whether the mode allows new hints and weights.
    pub(crate) fn is_active(&self) -> bool {
        self.mode == Mode::Active
    }

    /// Whether the Service and the capacity are unchanged since the evaluation.
    pub(crate) fn is_current(&self, cluster: &Cluster, service: &str) -> bool {
        let (Some(old_state), Some(old_capacity)) = (&self.service, &self.capacity) else {
            return false;
        };
        let Some(state) = cluster.service(service) else {
            return false;
        };
        // The cache replaces a value whenever it changes, so comparing pointers is enough.
        Arc::ptr_eq(&state, old_state) && Arc::ptr_eq(&cluster.capacity(), old_capacity)
    }

    pub(crate) fn opt_in(&self) -> OptInState {
        OptInState::of(&self.address_types.iter().map(|decided| &decided.decision))
    }

    /// Adds the decision for one slice to the entry of its address type.
    fn record(&mut self, address_type: AddressType, decision: Decision, is_in_sync: bool) {
        let mut known = self.address_types.iter_mut();
        match known.find(|decided| decided.address_type == address_type) {
            None => self.address_types.push(AddressTypeDecision {
                address_type,
                decision,
                is_in_sync,
            }),
            Some(decided) => {
                decided.is_in_sync &= is_in_sync;
                if decision.outranks(&decided.decision) {
                    decided.decision = decision;
                }
            }
        }
    }
}
