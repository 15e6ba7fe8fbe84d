//! A rule of the totals: traffic that may bypass hints counts as it would without
//! hints, whatever its Service has.
//!
//! Example: two Services of equal size have `PreferSameZone` in three zones, and an Ingress sends
//! to one of them. Both rows plan 100 % in zone. The total is 67 %.

use std::borrow::Cow;
use std::sync::Arc;

use crate::advice::output::DoubtReport;
use crate::records::row::ServiceRow;

/// The caveat because of which the totals count the row's traffic as without hints.
pub fn bypass_caveat(row: &ServiceRow) -> Option<&DoubtReport> {
    row.doubts.iter().find(|it| it.is_sign_of_bypass())
}

/// The `row` as the totals count it.
pub(super) fn counted(row: &ServiceRow) -> Cow<'_, ServiceRow> {
    if bypass_caveat(row).is_none() {
        return Cow::Borrowed(row);
    }
    let mut row = row.clone();
    ignore_hints(&mut row);
    Cow::Owned(row)
}

/// Gives every stage the traffic in zone and the cost that the row has without hints.
fn ignore_hints(row: &mut ServiceRow) {
    let details = Arc::make_mut(&mut row.details);
    let Some(unhinted) = details.without_hints.in_zone_share else {
        return;
    };
    details.uncounted_in_zone = None;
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
