//! Reports where the weights of a Service come from, and what each caller contributes. Callers are the Services listed
//! in `zonewise.dev/callers`.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zonewise_hints::cluster::metadata::weights::StoredWeights;
use zonewise_hints::cluster::split;
use zonewise_hints::decide::input::callers::{CallerCounts, CallerProblem};
use zonewise_hints::decide::policy::PlanParams;
use zonewise_hints::decide::policy::effective::params_for;
use zonewise_hints::planner::counts::{fractions, ratio};
use zonewise_hints::planner::entries::rounded_weights;
use zonewise_hints::words;

use crate::trials::dry_run::DryRun;

/// Stored percentages are rounded, so two shares that differ by less than this are the same.
const SAME_SHARE: f64 = 0.001;

/// Where a Service's zone weights come from.
#[derive(Debug, Serialize, Deserialize)]
pub struct WeightsReport {
    /// The source of the weights in the decision.
    pub source: WeightsSource,
    /// The newest `zonewise.dev/weights` on the slices of a Service whose weights follow callers or load.
    pub stored: Option<String>,
    /// Each caller's current endpoint counts, sorted by caller name. Counts reach `stored` only after they stop
    /// changing.
    pub callers: Vec<CallerReport>,
    /// Whether the weights follow the measured load. `source` is then `Stored` for learned weights, and otherwise names the
    /// starting weights.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub learns: bool,
}

/// A source of zone weights.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum WeightsSource {
    /// CPU or nodes.
    Capacity,
    /// `zonewise.dev/zone-weights`.
    ZoneWeights,
    /// The current counts of the callers, because no weights are stored.
    Callers,
    /// `zonewise.dev/weights`, which stores learned weights, or the callers' weights once their counts stop changing.
    Stored,
}

/// The ready endpoints of one caller.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CallerReport {
    /// `namespace/name`.
    pub name: String,
    /// The weight of each endpoint.
    pub factor: f64,
    /// Set if the caller has no endpoints to count.
    pub problem: Option<CallerProblem>,
    /// Endpoints in zones with counted capacity.
    pub zones: BTreeMap<Arc<str>, u32>,
    /// Endpoints that are left out because their zone has no counted capacity.
    pub without_capacity: u32,
    /// Endpoints that are left out because their zone is unknown.
    pub without_zone: u32,
    /// Endpoints that are left out because they run on Windows nodes.
    pub on_windows: u32,
}

impl WeightsReport {
    /// Finds the source of the weights in the decision. Stored weights override the callers' current counts.
    pub(crate) fn new(run: &DryRun<'_>) -> Self {
        let params = run.params.as_ref();
        let count = |callers| CallerCounts::take(run.snapshot, run.service, callers, run.settings);
        let counts = params.and_then(|it| it.callers.as_ref()).map(count);
        let learns = run.overall.params.as_ref().is_some_and(PlanParams::learns);

        let mut stored = None;
        if params.is_some_and(PlanParams::stores_weights)
            && let Some(state) = run.snapshot.service()
        {
            stored = state.stored_weights();
        }
        // A Service that learns can still store the weights of its callers. Those are only its starting weights.
        let uses_stored = stored.as_ref().is_some_and(|stored| {
            !learns || params.is_some_and(|params| params.has_learned(stored))
        });

        // A start has learned nothing until samples show the load under its first step.
        let is_guess = learns
            && stored.as_ref().is_some_and(|stored| {
                stored.tuning().is_before_first_step()
                    || (stored.tuning().is_start && run.is_at_first_step())
            });
        let unchanged = unchanged_starting_params(run);
        let is_still_by_capacity = unchanged
            .as_ref()
            .is_some_and(|it| it.zone_weights.is_none());
        let source = if run.is_by_capacity() || is_guess || is_still_by_capacity {
            WeightsSource::Capacity
        } else if uses_stored && unchanged.is_none() {
            WeightsSource::Stored
        } else if counts.is_some() {
            WeightsSource::Callers
        } else {
            WeightsSource::ZoneWeights
        };
        let mut callers: Vec<CallerReport> = counts.iter().flat_map(CallerReport::all).collect();
        // An excluded caller explains why the load alone sets the weights.
        if params.is_some_and(|it| it.ignores_callers)
            && let Some(Ok(named)) = &run.snapshot.annotations().callers
        {
            let is_excluded = |it: &CallerReport| it.problem == Some(CallerProblem::OtherNamespace);
            callers = CallerReport::all(&count(named))
                .filter(is_excluded)
                .collect();
        }
        // A caller that was not read would pass for one that does not exist.
        if run.lacks_other_namespaces {
            callers.retain(|caller| split(&caller.name).0 == split(run.service).0);
        }
        Self {
            source,
            stored: stored.map(|stored| stored.as_str().to_owned()),
            callers,
            learns,
        }
    }

    /// One sentence for the source and one for each caller; empty unless the weights follow callers or load.
    pub fn sentences(&self) -> Vec<String> {
        let parsed = self.stored.as_deref().and_then(StoredWeights::parse);
        let source = match (self.source, &self.stored) {
            (WeightsSource::Stored, Some(_)) if self.learns => {
                let shares = rounded_weights(parsed.iter().flat_map(StoredWeights::zones));
                format!("the measured load, by the learned weights {shares}")
            }
            (WeightsSource::Capacity, _)
                if self.learns && parsed.is_some_and(|it| it.is_confirmed()) =>
            {
                "the capacity of each zone's nodes. The pods' measured load agrees with that".into()
            }
            (source, _) if self.learns => {
                let start = match source {
                    WeightsSource::Capacity => "capacity",
                    WeightsSource::ZoneWeights => "the Namespace's zone-weights",
                    WeightsSource::Callers | WeightsSource::Stored => "the callers",
                };
                format!(
                    "{start}: these starting weights apply until the measured load shows a lasting overload"
                )
            }
            _ if self.callers.is_empty() => return Vec::new(),
            (WeightsSource::Capacity, None) => {
                "capacity, because no caller has a ready endpoint in a zone with capacity".into()
            }
            (WeightsSource::Capacity, Some(stored)) => {
                format!(
                    "capacity, because the stored weights {stored:?} name no zone with capacity"
                )
            }
            (_, Some(stored)) => format!("the callers, by the stored weights {stored:?}"),
            (_, None) => "the callers as they are now; no weights are stored".into(),
        };
        let callers = self.callers.iter().map(CallerReport::sentence);
        std::iter::once(format!("Shares follow {source}."))
            .chain(callers)
            .collect()
    }
}

/// The parameters without stored weights, if the load loop has stored only their shares. It does so
/// because a spread can't be stored without weights.
fn unchanged_starting_params(run: &DryRun<'_>) -> Option<PlanParams> {
    run.learned_weights()?;
    // The safety net has no starting weights, and stores only what it has measured.
    if run.net().is_some() {
        return None;
    }
    let shares = |params: &PlanParams| fractions(&params.zones(run.snapshot.capacity()).weights);
    let starting = params_for(&run.snapshot.with_stored(None), run.service, run.settings)?;
    let present = shares(run.params.as_ref()?);
    let mut zones = present.into_iter().zip(shares(&starting));
    if zones.any(|(present, starting)| (present - starting).abs() > SAME_SHARE) {
        return None;
    }
    Some(starting)
}

impl CallerReport {
    fn all(counts: &CallerCounts) -> impl Iterator<Item = Self> {
        let callers = counts.callers.names().zip(counts.callers.factors());
        callers
            .zip(&counts.counts)
            .map(|((name, factor), count)| Self {
                name: name.to_owned(),
                factor: ratio(factor, 1_000_000),
                problem: count.problem,
                zones: count.zones.iter().cloned().collect(),
                without_capacity: count.without_capacity,
                without_zone: count.without_zone,
                on_windows: count.on_windows,
            })
    }

    pub(crate) fn sentence(&self) -> String {
        let Self { name, factor, .. } = self;
        if let Some(problem) = self.problem {
            return format!("Caller {name} {}.", problem.message());
        }
        let zones = self.zones.iter().map(|(zone, ready)| (&**zone, *ready));
        let all = zones.chain([
            ("zones without capacity (left out)", self.without_capacity),
            ("no known zone (left out)", self.without_zone),
            ("Windows nodes (left out)", self.on_windows),
        ]);
        let total = all.clone().map(|(_, ready)| ready as usize).sum();
        let parts = all.filter(|(_, ready)| *ready > 0);
        let parts: Vec<_> = parts
            .map(|(zone, ready)| format!("{ready} in {zone}"))
            .collect();
        let total = words::count(total, "ready endpoint");
        let parts = parts.join(", ");
        format!("Caller {name} (factor {factor}) has {total}: {parts}.")
    }
}
