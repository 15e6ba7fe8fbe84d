//! Counts the rewrites that opt-ins would cause, as `check` counts them, and finds how many gains fit under its limit.

use std::collections::{BTreeSet, HashMap, HashSet};

use serde::Serialize;
use zonewise_client::docs::doc_link;
use zonewise_hints::cluster::facts::rewrite_limit::{
    MAX_REWRITES, fits_rewrite_limit, rewrite_warning,
};
use zonewise_hints::decide::policy::OptInSource;
use zonewise_hints::words;
use zonewise_report::{ServiceRow, Sort, rewrites_when_decided};

use super::patch::is_safe_step;
use crate::cli::reading::view::bytes::ByteStatus;
use crate::cli::support::warn;

const DOCS: &str = doc_link!("troubleshooting.md#check-rewrites");

/// What is known about the rewrites of all Services, whichever are selected.
#[derive(Clone, Copy, Default)]
pub(super) struct ClusterRewrites {
    /// The slices that are rewritten with the stored hints.
    pub stored: u32,
    /// The same with the decided hints. `None` if only those of the selected Services count.
    pub decided: Option<u32>,
    /// False if Services may be missing.
    pub is_whole: bool,
}

/// The rewrites of a cluster, with and without the steps of the selected Services.
pub(super) struct Forecast {
    /// The slices that are rewritten with the stored hints.
    stored: i64,
    /// The same once the Services have their decided hints.
    decided: i64,
    is_whole: bool,
    /// What a switch to Overlap adds to that, by `namespace/name`.
    costs: HashMap<String, i64>,
}

impl Forecast {
    /// `rows` are those of all selected Services.
    pub(super) fn new(rows: &[ServiceRow], cluster: ClusterRewrites) -> Self {
        let decided = cluster
            .decided
            .unwrap_or_else(|| rewrites_when_decided(cluster.stored, rows));
        let mut costs = HashMap::new();
        for row in rows {
            let Some(added) = row.added_rewrites else {
                continue;
            };
            // Both address types of a Service share its annotations.
            *costs.entry(row.key()).or_default() += i64::from(added.by_overlap);
        }
        Self {
            stored: cluster.stored.into(),
            decided: decided.into(),
            is_whole: cluster.is_whole,
            costs,
        }
    }

    fn cost(&self, service: &str) -> i64 {
        self.costs.get(service).copied().unwrap_or(0)
    }

    /// Warns if the rewrites pass the limit, and the `steps`, the decisions or an inherited opt-in of the `listed` Services
    /// have a part in that.
    pub(super) fn warn<'a>(
        &self,
        steps: impl Iterator<Item = &'a ServiceRow>,
        mut listed: impl Iterator<Item = &'a ServiceRow>,
    ) {
        let steps: Vec<&ServiceRow> = steps.collect();
        let services: BTreeSet<String> = steps.iter().map(|row| row.key()).collect();
        let added: i64 = services.iter().map(|service| self.cost(service)).sum();
        let Some([cause, delay]) = rewrite_warning(slices(self.decided + added)) else {
            return;
        };
        let best = steps.into_iter().min_by(|a, b| Sort::Gain.compare(a, b));
        let best_fits =
            best.is_some_and(|row| fits_rewrite_limit(self.decided, self.cost(&row.key())));
        if added > 0 && !best_fits {
            warn(&format!(
                "{cause}. {delay}. The best change does not fit beside the opted-in Services; see {DOCS}"
            ));
        } else if added > 0 {
            warn(&format!(
                "{cause}. {delay}. Opt in those that gain most, with --limit, or see {DOCS}"
            ));
        } else if self.decided > self.stored || listed.any(inherits_opt_in) {
            warn(&format!(
                "{cause}. {delay}. Opt in only the Services that gain most, or see {DOCS}"
            ));
        }
    }

    /// How many steps of `--gains -o patch` fit under the limit. `rows` are those of all selected Services.
    pub(super) fn budget(&self, rows: &[ServiceRow], bytes: Option<&ByteStatus>) -> Budget {
        // These are the steps of the patch in its order, so its `--limit` selects the Services that are counted here.
        let mut steps: Vec<&ServiceRow> = rows.iter().collect();
        steps.retain(|row| is_safe_step(row));
        let table = bytes.and_then(|it| it.table.as_deref());
        steps.sort_by(|a, b| Sort::Gain.compare_with(table, a, b));
        let mut seen = HashSet::new();
        steps.retain(|row| seen.insert(row.key()));

        let mut total = self.decided;
        let mut fitting = 0;
        for row in &steps {
            let cost = self.cost(&row.key());
            if !fits_rewrite_limit(total, cost) {
                break;
            }
            total += cost;
            fitting += 1;
        }
        Budget {
            limit: MAX_REWRITES,
            complete: self.is_whole,
            present: slices(self.decided),
            with_fitting: slices(total),
            steps: steps.len(),
            fitting,
            gain_share: gain_share(&steps[..fitting], &steps),
        }
    }
}

fn slices(count: i64) -> u32 {
    u32::try_from(count.max(0)).unwrap_or(u32::MAX)
}

/// Whether a Namespace or the default mode opts the Service in. Either can cover many Services at once.
fn inherits_opt_in(row: &ServiceRow) -> bool {
    let sources = [OptInSource::Namespace, OptInSource::DefaultMode];
    sources
        .iter()
        .any(|it| row.opt_in.as_deref() == Some(it.as_str()))
}

/// The share of `part` in the gain of `all` steps: by dollars if any are known, and otherwise by score.
fn gain_share(part: &[&ServiceRow], all: &[&ServiceRow]) -> Option<f64> {
    let dollars: fn(&ServiceRow) -> Option<f64> =
        |row| row.traffic.as_ref()?.monthly_cost.first_saving(row);
    let score: fn(&ServiceRow) -> Option<f64> = |row| Some(row.gain.as_ref()?.score);
    for gain in [dollars, score] {
        let sum = |rows: &[&ServiceRow]| rows.iter().filter_map(|row| gain(row)).sum::<f64>();
        if sum(all) > 0.0 {
            // Adding zero turns the -0 of an empty sum into 0.
            return Some(sum(part) / sum(all) + 0.0);
        }
    }
    None
}

/// The steps of a patch that fit under the limit on rewrites.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Budget {
    /// The most slices that may be rewritten.
    limit: u32,
    /// False if only a part of the cluster is counted, so that fewer steps may fit.
    complete: bool,
    /// The slices that are rewritten with the present opt-ins.
    present: u32,
    /// The same after the steps that fit.
    with_fitting: u32,
    /// The number of Services that have a step.
    pub steps: usize,
    /// How many of the best fit.
    pub fitting: usize,
    /// Their share in the gain of all steps.
    gain_share: Option<f64>,
}

impl Budget {
    /// What fits, as sentences.
    pub(super) fn sentences(&self) -> String {
        let Self {
            limit,
            steps,
            fitting,
            ..
        } = *self;
        // In a part of a cluster, the count is too low. But a patch that takes a tenth of the limit is no reason to count again.
        let is_safe = self.complete || self.with_fitting <= limit / 10;
        let services = words::count(steps, "Service");
        if fitting == steps && is_safe {
            return format!("To write the patch for {services}:");
        }
        let count = words::count(self.with_fitting as usize, "slice");
        let rewrites = format!(
            "Kubernetes would rewrite about {count} after a restart, and `zonewise check` warns above {limit}."
        );
        if fitting == 0 {
            return format!(
                "The best change does not fit under the limit on rewrites. With the opted-in Services, {rewrites} For fewer rewrites, \
                 see {DOCS}"
            );
        }
        if !self.complete {
            return format!(
                "The cluster may have more Services than these, so the patch may exceed the limit on rewrites. For these, {rewrites} \
                 To write the patch for {fitting} of {services}:"
            );
        }
        let share = words::share(self.gain_share);
        format!(
            "A patch for the best {fitting} of {steps} Services fits under the limit on rewrites, and has {share} of the gain. With \
             it, {rewrites} To write it:"
        )
    }
}
