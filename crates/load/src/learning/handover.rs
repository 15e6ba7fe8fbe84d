//! Moves a Service with `PreferSameZone` between its Namespace's Overlap and the safety net, which
//! needs the pods' CPU capacity. `decide/policy/own_distribution.rs` says how slices store that.
//!
//! Either side continues from the stored weights and spread, as after a change of the annotation.

use zonewise_hints::cluster::metadata::tuning::Tuning;

use super::Reading;
use super::change::{WeightsUpdate, renewed, same_weights};
use crate::sample::namespace::CachedService;
use crate::state::cause::ChangeCause;

/// A move is due after so many windows. That outlasts a failed read, and a rolling upgrade.
const PATIENCE: usize = 3;

/// What the leader remembers. A new safe start must not reset it, so the `Learner` does not own it.
#[derive(Debug, Default)]
pub(crate) struct Handover {
    /// The move that is called for, and the first window in a row in which it was.
    wanted: Option<(Move, usize)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Move {
    ToNet,
    ToOverlap,
}

impl Handover {
    /// Ends a window. It returns an update only if the window `is_free` of others, and of holds.
    pub(crate) fn observe(&mut self, reading: Reading<'_>, is_free: bool) -> Option<WeightsUpdate> {
        let Reading {
            service, window, ..
        } = reading;
        if service.net.is_none() && !service.allows_handover {
            *self = Self::default();
            return None;
        }
        let Some(wanted) = wanted_move(reading) else {
            self.wanted = None;
            return None;
        };
        let earlier = self.wanted.filter(|(earlier, _)| *earlier == wanted);
        let since = earlier.map_or(window, |(_, since)| since);
        self.wanted = Some((wanted, since));
        if !is_free || window - since < PATIENCE {
            return None;
        }
        self.wanted = None;
        match wanted {
            Move::ToNet => to_net(service),
            Move::ToOverlap => {
                let unmarked = renewed(service)?;
                Some(same_weights(service, unmarked, ChangeCause::ToOverlap))
            }
        }
    }
}

fn wanted_move(reading: Reading<'_>) -> Option<Move> {
    let service = reading.service;
    if reading.busy.utilization.is_some() {
        // Under the switch, the mark keeps the net once the Namespace is annotated.
        return lacks_mark(service).then_some(Move::ToNet);
    }
    // Without any samples, Overlap could only spread the traffic.
    let has_samples = service.ready_pods() > 0 && !reading.lacks_samples();
    let is_unknown = has_samples && !reading.busy.is_warming_up(reading.pods);
    // Overlap's steps would reset connections too.
    if service.net.is_some() && service.allows_handover && is_unknown && !service.would_reset() {
        return Some(Move::ToOverlap);
    }
    None
}

/// Whether the slices select Overlap, or would if the Namespace had it.
fn lacks_mark(service: &CachedService<'_>) -> bool {
    service.net.is_none() || service.stored.as_ref().is_some_and(|it| !it.is_by_net())
}

fn to_net(service: &CachedService<'_>) -> Option<WeightsUpdate> {
    let mut stored = renewed(service)?;
    if service.net.is_some() {
        return Some(same_weights(
            service,
            stored.by_net(),
            ChangeCause::Measured,
        ));
    }
    // Without weights, the net would return to Kubernetes' hints before it has a sample.
    if !stored.has_zones() && !service.keeps_to_own_zones() {
        stored = service.to_store(Some(&service.present), Tuning::default())?;
    }
    Some(same_weights(service, stored.by_net(), ChangeCause::ToNet))
}
