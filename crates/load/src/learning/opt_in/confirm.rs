//! Keeps weights by capacity once the load has confirmed them.
//!
//! Capacity is only a guess at the demand. Example: three equal zones have even clients, and one gets a node that is four
//! times as large as the others together. No client has moved, but weights by capacity would overload the pods of two zones.
//!
//! So the loop stores the weights that the load agrees with. They still count as starting weights. They end when the
//! estimate has long been near another capacity, or when the loop learns weights.

use zonewise_hints::cluster::metadata::weights::StoredWeights;

use crate::learning::change::{Change, WeightsUpdate};
use crate::sample::namespace::CachedService;
use crate::sample::shares::in_percent;
use crate::state::cause::ChangeCause;

/// Stores the present capacity. `None` unless the Service is weighted by it.
pub(super) fn confirm(service: &CachedService<'_>) -> Option<WeightsUpdate> {
    if !service.follows_nodes() {
        return None;
    }
    let capacity = service.snapshot.capacity();
    let previous = service.stored.as_ref();
    let stored =
        StoredWeights::confirmed(previous, service.now, service.zones(), &capacity.weights)?;
    Some(update(service, stored, ChangeCause::Confirmed))
}

/// Returns to the present capacity.
pub(super) fn end(service: &CachedService<'_>, cause: ChangeCause) -> Option<WeightsUpdate> {
    Some(update(service, service.starting_value()?, cause))
}

fn update(service: &CachedService<'_>, stored: StoredWeights, cause: ChangeCause) -> WeightsUpdate {
    let capacity = service.snapshot.capacity();
    let change = Change {
        weights: in_percent(&service.starting, capacity),
        before: in_percent(&service.present, capacity),
        overload: 0.0,
    };
    WeightsUpdate {
        change,
        stored,
        is_learned: false,
        cause,
    }
}
