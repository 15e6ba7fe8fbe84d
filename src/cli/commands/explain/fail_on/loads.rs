//! What the verdicts say about the load, for `--fail-on overload`.
//!
//! | the Service | the gate needs |
//! |---|---|
//! | has hints | a verdict on its load, unless its pods are idle |
//! | has no hints | a sample of one of its pods, if it has pods. The leader takes none, so `--live` needs none |
//! | can't use hints, or has no ready endpoint | nothing |

use std::collections::{BTreeMap, BTreeSet};

use zonewise_hints::cluster::store::routed::routed_endpoints;
use zonewise_load::Silence;
use zonewise_report::{Category, Condition, Depth, Filter, ServiceReport, ServiceRow, Survey};

/// Covers all selected Services, by `namespace/name`. `--problems` would hide the unknown ones.
#[derive(Default)]
pub(in crate::cli::commands::explain) struct Loads {
    pub(super) overloaded: BTreeSet<String>,
    /// Each Service that needs judging and has no verdict on its load, with the cause.
    pub(super) unknown: BTreeMap<String, String>,
}

impl Loads {
    /// Holds one full record at a time, because a list may be too large for all.
    pub(in crate::cli::commands::explain) fn of_survey(
        survey: &Survey<'_>,
        filter: &Filter,
    ) -> Self {
        let mut loads = Self::default();
        for service in filter.services(survey.cluster) {
            for record in survey.records(&service, Depth::Remedies, false) {
                loads.add(&record, lacks_samples(survey, &record.row));
            }
        }
        loads
    }

    pub(in crate::cli::commands::explain) fn of_replica(records: &[ServiceReport]) -> Self {
        let mut loads = Self::default();
        for record in records {
            loads.add(record, false);
        }
        loads
    }

    fn add(&mut self, record: &ServiceReport, lacks_samples: bool) {
        let row = &record.row;
        let Some(verdict) = record.load_verdict.as_ref().or(record.verdict.as_ref()) else {
            return;
        };
        // The only problem that a verdict on the load alone can have is an overload.
        let is_overloaded = match verdict.state {
            Condition::ShortOfCpu | Condition::HintsOverload | Condition::HotPod => true,
            Condition::Problem => record.load_verdict.is_some(),
            _ => false,
        };
        if is_overloaded {
            self.overloaded.insert(row.key());
        } else if verdict.state != Condition::Healthy
            && let Some(cause) = missing(row, &verdict.message, lacks_samples)
        {
            self.unknown.insert(row.key(), cause.to_owned());
        }
    }
}

/// What the gate needs of a Service whose load is unknown. `message` is that of its verdict.
fn missing<'a>(row: &ServiceRow, message: &'a str, lacks_samples: bool) -> Option<&'a str> {
    if row.ready_endpoints == 0 || row.category == Category::Ineligible {
        return None;
    }
    let Some(measured) = &row.measured else {
        let has_hints = matches!(row.category, Category::Hinted | Category::LeftToKubernetes);
        return has_hints.then_some("the leader does not measure it; remove --live");
    };
    let is = |silence: Silence| measured.reason.as_deref() == Some(silence.as_str());
    if lacks_samples {
        Some("its pods have no metrics")
    } else if is(Silence::NoHints) || is(Silence::Idle) {
        None
    } else {
        Some(message)
    }
}

/// Whether the Service has ready pods, and none has a sample.
fn lacks_samples(survey: &Survey<'_>, row: &ServiceRow) -> bool {
    let state = survey.cluster.service(&row.key()).unwrap_or_default();
    let ready = routed_endpoints(&state).filter(|it| it.is_ready());
    let mut pods = ready.filter_map(|it| it.pod).peekable();
    let samples = survey
        .sampling
        .and_then(|it| it.samples.get(&*row.namespace));
    pods.peek().is_some() && pods.all(|pod| samples.is_none_or(|it| it.possible(pod).is_none()))
}
