//! The rule of the commands' totals: traffic that may bypass hints counts as it would without
//! hints, whatever its Service has.
//!
//! Example: two Services of equal size have `PreferSameZone` in three zones, and an Ingress sends
//! to one of them. Both rows plan 100 % in zone. The total is 67 %.

use std::sync::Arc;

use zonewise_hints::picks::Sizes;

use super::list::Totals;
use crate::advice::findings::METRICS_PORTS;
use crate::advice::output::DoubtReport;
use crate::records::row::ServiceRow;

/// The caveat because of which the totals count the row's traffic as without hints.
pub fn bypass_caveat(row: &ServiceRow) -> Option<&DoubtReport> {
    row.doubts.iter().find(|it| it.is_sign_of_bypass())
}

/// The totals that a command prints for the rows of a replica, which has no CPU of most Services.
pub fn command_totals<'a>(rows: impl Iterator<Item = &'a ServiceRow> + Clone) -> Totals {
    weighed_totals(rows.clone(), &super::weights::sizes_by_pods(rows))
}

pub(super) fn weighed_totals<'a>(
    rows: impl Iterator<Item = &'a ServiceRow>,
    weights: &Sizes,
) -> Totals {
    let mut counted = Vec::new();
    for row in rows {
        let mut copy = without_signs(row);
        if bypass_caveat(row).is_some() {
            ignore_hints(&mut copy);
        }
        counted.push(copy);
    }
    Totals::weighed(counted.iter(), weights)
}

/// [`Totals::of`] leaves the bytes of a row with a sign out of the traffic in zone. That is right
/// only for metrics ports, because the bytes of the pods do not pass those.
fn without_signs(row: &ServiceRow) -> ServiceRow {
    let mut row = row.clone();
    if bypass_caveat(&row).is_some() {
        let mut doubts = row.doubts.to_vec();
        doubts.retain(|it| {
            !it.is_sign_of_bypass() || it.kind == METRICS_PORTS || it.withholds_advice
        });
        Arc::make_mut(&mut row.details).doubts = doubts.into();
    }
    row
}

/// Gives every stage the traffic in zone and the cost that the row has without hints.
fn ignore_hints(row: &mut ServiceRow) {
    let details = Arc::make_mut(&mut row.details);
    let Some(unhinted) = details.without_hints.in_zone_share else {
        return;
    };
    let mut stages = vec![&mut details.now, &mut details.after];
    stages.extend(details.placement.as_mut().map(|it| &mut it.result));
    for stage in stages {
        stage.in_zone_share = stage.in_zone_share.and(Some(unhinted));
    }

    if let Some(traffic) = &mut row.traffic
        && let Some(unhinted) = traffic.monthly_cost.without_hints
    {
        let traffic = Arc::make_mut(traffic);
        traffic.monthly_cost = traffic.monthly_cost.map(|_| unhinted);
        traffic.monthly_saving_from_now = traffic.monthly_cost.saving();
    }
}
