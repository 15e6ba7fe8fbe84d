//! Adds up the traffic in zone and the cost of all Services.

use std::collections::BTreeMap;

use serde::Serialize;
use zonewise_hints::picks::{Sizes, WeightBasis};

use super::verdict::{Choice, Steps, ThreadsGain};
use crate::input::recommended::Action;
use crate::input::survey::Survey;
use crate::input::traffic::Price;
use crate::lists::list::is_local;

/// The result for all selected Services.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct StepTotals {
    /// What the shares rest on.
    #[serde(flatten)]
    pub basis: WeightBasis,
    /// The Services that are local now.
    pub local_services: usize,
    /// The weighted share that stays in zone. `None` if hints apply to no Service.
    pub in_zone: Option<Steps>,
    /// The same if the traffic that may bypass hints follows them.
    pub in_zone_if_followed: Option<Steps>,
    /// The dollars a month for the traffic that crosses zones. `None` without bytes.
    pub monthly_cost: Option<Steps>,
    /// The same by the upper estimate of the bytes.
    pub upper_monthly_cost: Option<Steps>,
    /// The traffic in zone by that estimate.
    pub upper_in_zone: Option<Steps>,
    /// What the statement of several threads would add, over all Services that have such a gain.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub threads_gain: Option<ThreadsGain>,
    /// Whether the figures of some Services rest on where zonewise has found their clients.
    #[serde(skip)]
    pub knows_some_clients: bool,
    /// The price of a GB, if the bytes are only estimated from the counters of pods.
    #[serde(skip)]
    pub estimated_at: Option<f64>,
    /// The number of Services that have each action.
    pub actions: BTreeMap<Action, usize>,
}

impl StepTotals {
    pub(super) fn of(survey: &Survey<'_>, sizes: &Sizes, choices: &[Choice]) -> Self {
        let mut totals = Self {
            basis: sizes.basis,
            ..Self::default()
        };
        let mut upper_bytes = 0.0;
        let mut upper_in_zone = Steps::default();
        for choice in choices {
            *totals.actions.entry(choice.verdict.action).or_default() += 1;
            let (Some(in_zone), Some(followed)) = (choice.in_zone(), choice.in_zone_if_followed())
            else {
                continue;
            };
            totals.local_services += usize::from(is_local(in_zone.now));
            if let Some(bytes) = survey.traffic.and_then(|it| it.bytes(&choice.service)) {
                let add_cost = |sum: &mut Option<Steps>, served| {
                    let cost = choice.cost_of(served, Price(bytes.report.price_per_gb));
                    sum.get_or_insert_default()
                        .add(cost.unwrap_or_default(), |it| it);
                };
                let upper = bytes.upper.unwrap_or(bytes.served);
                add_cost(&mut totals.monthly_cost, bytes.served);
                add_cost(&mut totals.upper_monthly_cost, upper);
                if bytes.report.upper_bound {
                    totals.estimated_at = Some(bytes.report.price_per_gb);
                }
                upper_bytes += upper;
                upper_in_zone.add(in_zone, |it| upper * it);
            }
            let share = sizes.share(&choice.service);
            if let Some(gain) = choice.threads_gain {
                totals.threads_gain.get_or_insert_default().add(gain, share);
            }
            if share <= 0.0 {
                continue;
            }
            let state = survey.cluster.service(&choice.service);
            let stored = state.and_then(|it| it.stored_weights());
            totals.knows_some_clients |= stored.is_some_and(|it| it.skip().is_none());
            totals
                .in_zone
                .get_or_insert_default()
                .add(in_zone, |it| share * it);
            totals
                .in_zone_if_followed
                .get_or_insert_default()
                .add(followed, |it| share * it);
        }
        if upper_bytes > 0.0 {
            let shares = totals.upper_in_zone.get_or_insert_default();
            shares.add(upper_in_zone, |it| it / upper_bytes);
        }
        totals
    }
}
