//! When a Service's regions are planned as one, so that its ceiling holds across them.
//!
//! Hints that keep traffic in its region can't relieve a region with too few endpoints. So the
//! regions are joined:
//!
//! - while the weights would put a region's average above the ceiling; and
//! - under a spread of 100 %, or one of the load loop, which must hold wherever the clients are.
//!   The step that ends such a spread is checked like any other. With over eight zones, that is
//!   the second step.
//!
//! Example: one of two regions sends half of the traffic. With 4 of 10 endpoints, its average is
//! 25 % above the cluster's, and the regions are joined. With 4 of 9, it is 12.5 %, and they stay
//! joined. With 5 of 10, each serves itself again.
//!
//! The safety net, and every Service under `--region-overload`, keep their regions.

use crate::cluster::records::slice::SliceRecord;
use crate::decide::input::endpoint_set::{EndpointSet, Member};
use crate::decide::input::ports;
use crate::decide::input::snapshot::Snapshot;
use crate::decide::input::zones::Zones;
use crate::decide::policy::Terms;
use crate::planner::allocation::Threshold;
use crate::planner::floor::EVEN;
use crate::planner::regions::RegionLimit;
use crate::planner::zone_set::ZoneSet;

pub(super) fn are_joined(
    zones: &Zones<'_>,
    snapshot: &Snapshot<'_>,
    slices: &[&SliceRecord],
    terms: &Terms<'_>,
) -> bool {
    let Some(regions) = zones.regions() else {
        return false;
    };
    if !terms.rules.has_one_ceiling() {
        return false;
    }
    let stored = snapshot.weights.as_ref();
    let is_learned = stored.is_some_and(|it| terms.params.has_learned(it));
    let tuning = snapshot.tuning();
    // Of the plans for more zones than a hint can name, only equal hints and the first step share
    // pods.
    let can_share = zones.with_weight().count() <= ZoneSet::MAX
        || tuning.spread == EVEN
        || terms.rules.is_first_step;
    if terms.spread == EVEN || (is_learned && tuning.spread > terms.spread && can_share) {
        return true;
    }

    let set = EndpointSet::gather_stored(slices, snapshot);
    let located = set.members().iter().filter_map(|member| member.region);
    let loads = regions.loads(&zones.weights, located);

    // A region without endpoints uses the others under any plan.
    let serves_other_region = |member: &Member<'_>| {
        let hinted = zones.zone_set(&member.record.hints);
        hinted.zones().iter().any(|zone| {
            let region = regions.by_zone[usize::from(*zone)];
            member.region != Some(region) && loads[usize::from(region)].endpoints > 0
        })
    };
    let mut limit = terms.rules.threshold;
    // Without a margin, a pod that comes and goes would change most hints each time.
    // But an isolation, or a port that a region lacks, also makes hints cross regions. Slices could
    // then join and part the regions in turns.
    let has_even_ports = ports::uneven(slices).is_ok_and(|groups| groups.is_empty());
    let hints_show_join = has_even_ports && snapshot.capacity.isolation.is_empty();
    if hints_show_join && set.members().iter().any(serves_other_region) {
        limit = Threshold::from_millionths(limit.millionths() / 2);
    }
    loads.iter().any(|load| load.exceeds(RegionLimit(limit)))
}
