//! The first line about a Service: whether all is well, and what ends an overload now.

use serde::{Deserialize, Serialize};
use zonewise_hints::cluster::metadata::annotations::SPREAD;
use zonewise_hints::cluster::usage::utilization::Pressure;
use zonewise_hints::planner::floor::EVEN;
use zonewise_hints::settings::Mode;
use zonewise_hints::words::{busiest, share};

use super::category::Category;
use super::row::ServiceRow;
use crate::outages::outage::fallback_removal;
use crate::trials::command::annotate;
use crate::trials::dry_run::DryRun;
use crate::trials::figures::ServiceFigures;

/// The state of a Service. If several apply, it has the first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Condition {
    /// No pod has headroom.
    ShortOfCpu,
    /// A pod is overloaded, and the hints send it more than an even share.
    HintsOverload,
    /// A pod is overloaded, although the hints favour no pod.
    HotPod,
    /// It has another problem, such as drifted or missing hints.
    Problem,
    /// It has no problem, but its load is unknown.
    NotMeasured,
    /// It has no problem at its measured load.
    Healthy,
}

/// The key `verdict` of a full record.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Diagnosis {
    /// The verdict in one word.
    pub state: Condition,
    /// The verdict as sentences.
    pub message: String,
    /// The shell command that evens the traffic; `None` unless hints overload a pod.
    pub command: Option<String>,
}

impl Diagnosis {
    /// `now` has the figures of the stored hints. `None` for slices without a Service.
    pub(super) fn of(run: &DryRun<'_>, row: &ServiceRow, now: &ServiceFigures) -> Option<Self> {
        run.record()?;
        let load = load(run, row);
        if row.pressure == Some(Pressure::Full) {
            let message =
                format!("All pods are short of CPU, and hints can't help. Add pods or CPU.{load}");
            return Some(Self::new(Condition::ShortOfCpu, message));
        }
        if row.pressure.is_some() || (row.is_overloaded() && !row.uneven) {
            return Some(Self::overloaded(run, now, &load));
        }

        let is_measured = !load.is_empty();
        let (state, message) = if row.has_faulty_hints() {
            let message = format!("The hints need attention: {}.", fault(row));
            (Condition::Problem, message)
        } else if row.category == Category::Idle {
            let message = "The Service has no ready endpoint with a port.";
            (Condition::NotMeasured, message.into())
        } else if !is_measured {
            let message = "No problem is known, but the pods' load is not measured.";
            (Condition::NotMeasured, message.into())
        } else if row.uneven {
            let message = "All is well. The load is uneven, but every pod has headroom.";
            (Condition::Healthy, message.into())
        } else {
            (Condition::Healthy, "All is well.".into())
        };
        Some(Self::new(state, message))
    }

    fn new(state: Condition, message: String) -> Self {
        Self {
            state,
            message,
            command: None,
        }
    }

    fn overloaded(run: &DryRun<'_>, now: &ServiceFigures, load: &str) -> Self {
        if run.has_ignored_hints() || !now.favours_pods() {
            let message = format!(
                "A pod is overloaded, but the hints do not favour it.{load} Look for a slow pod, or \
                 for connections that stay open."
            );
            return Self::new(Condition::HotPod, message);
        }
        let command = even_traffic(run);
        let mut message = format!("Hints overload a pod.{load}");
        if command.is_some() {
            message.push_str(" This command evens the traffic of new connections now:");
        }
        Self {
            state: Condition::HintsOverload,
            message,
            command,
        }
    }
}

/// A sentence about the busiest pod, after a space. It is empty if nothing is measured.
fn load(run: &DryRun<'_>, row: &ServiceRow) -> String {
    if let Some(pods) = run.cpu.pods {
        return format!(
            " The busiest pod uses {} of its {}.",
            share(Some(pods.busiest)),
            pods.basis.noun()
        );
    }
    match row.measured_overload() {
        None => String::new(),
        overload => format!(" The busiest pod is at {}.", busiest(overload)),
    }
}

/// What is wrong with the hints of a row that [has faulty ones](ServiceRow::has_faulty_hints).
fn fault(row: &ServiceRow) -> &'static str {
    match row.category {
        Category::Stripped => "the Service asks for hints, and gets none",
        Category::Kept => "zonewise can't decide, so the stored ones stay",
        Category::Excluded => "the webhook's selectors exclude the Service",
        _ if row.drifted => "the stored ones differ from the decision",
        _ if row.lacks_ceiling() => "by the zones' shares, they overload a pod",
        _ if row.has_unseen_opt_in() => "the data plane does not see them",
        _ if row.lends_a_pod() => "they can lose external traffic",
        _ => "they do not settle",
    }
}

/// The command after which all pods share the traffic. `None` if no setting of the Service does that.
fn even_traffic(run: &DryRun<'_>) -> Option<String> {
    let is_written_by_zonewise = run.overall.params.is_some()
        && run.overall.mode == Mode::Active
        && !run.is_excluded
        && run.may_be_running();
    if !is_written_by_zonewise {
        return fallback_removal(run.service, run.record()?);
    }
    if run.snapshot.fixed_spread() == EVEN {
        return None;
    }
    Some(annotate(run.service, &format!("{SPREAD}={EVEN}%")))
}
