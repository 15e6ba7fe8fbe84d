//! The first line about a Service: whether all is well, and what ends an overload now.

use serde::{Deserialize, Serialize};
use zonewise_hints::cluster::metadata::annotations::SPREAD;
use zonewise_hints::cluster::usage::utilization::{BUSY, Pressure, Utilization};
use zonewise_hints::picks::overlap_gain;
use zonewise_hints::planner::floor::EVEN;
use zonewise_hints::planner::reason::{Reason, Skip};
use zonewise_hints::trials::MIN_CHANGE;
use zonewise_hints::words::{busiest, count, share, short_list};
use zonewise_load::Silence;

use super::category::Category;
use super::connections::MeanLoad;
use super::row::ServiceRow;
use super::trouble::Trouble;
use crate::advice::Advice;
use crate::outages::outage::fallback_removal;
use crate::trials::command::{annotate, quoted};
use crate::trials::dry_run::DryRun;
use crate::trials::figures::ServiceFigures;

/// The state of a Service. If several apply, it has the first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Condition {
    /// No pod of the Service, or of one of its regions, has headroom.
    ShortOfCpu,
    /// A pod is overloaded, and the hints send it more than an even share.
    HintsOverload,
    /// A pod is overloaded, and the hints are not the cause.
    HotPod,
    /// It has another problem, such as drifted or missing hints, or an overload of unknown cause.
    Problem,
    /// It has no problem, but its load or its headroom is unknown.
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
    /// The shell command that evens the traffic, if that helps and a setting of the Service does it.
    /// For a Service that is skipped for its unknown protocol, the command states that.
    pub command: Option<String>,
}

impl Diagnosis {
    /// `now` has the figures of the stored hints. It `has_outlier` if the busiest pod is far above
    /// those with the same hints. `None` for slices without a Service.
    pub(super) fn of(
        run: &DryRun<'_>,
        row: &ServiceRow,
        now: &ServiceFigures,
        advice: &Advice<'_>,
        has_outlier: bool,
    ) -> Option<Self> {
        run.record()?;
        let load = load(run, row);
        let problem = |message: &str| Self::new(Condition::Problem, message.into());
        Some(match row.trouble {
            Some(Trouble::NoReadyPod) => {
                problem("No pod of the Service is ready. Check the pods' probes and logs.")
            }
            Some(Trouble::Overload) => {
                let is_only_an_outlier = has_outlier && !advice.demand_overloads();
                Self::of_overload(run, row, now, is_only_an_outlier, &load)
            }
            Some(Trouble::Flapping) => problem(&flapping(run)?),
            Some(Trouble::FaultyHints) => problem(fault(run, row)),
            Some(Trouble::DeadPods(pods)) => problem(&format!(
                "Kubernetes still sends traffic to {}. Check the pods' probes and their nodes.",
                count(pods, "dead pod")
            )),
            Some(Trouble::Unprotected) => problem("The safety net can't protect the Service."),
            None => Self::without_trouble(run, row, advice, &load),
        })
    }

    fn without_trouble(
        run: &DryRun<'_>,
        row: &ServiceRow,
        advice: &Advice<'_>,
        load: &str,
    ) -> Self {
        let mut verdict = match unknown_load(run, row, load) {
            Some(message) => Self::new(Condition::NotMeasured, message.into()),
            None => Self::new(Condition::Healthy, healthy(run, row, advice)),
        };
        if run.overall.reason == Some(Reason::Skipped(Skip::UnknownProtocol))
            && overlap_gain(run.cluster, run.service, run.settings) >= Some(MIN_CHANGE)
            && let Some(command) = run.survey.protocol_command(run.service)
        {
            verdict.message = format!(
                "{} If it speaks only HTTP/1.1, state that:",
                verdict.message
            );
            verdict.command = Some(command);
        }
        verdict
    }

    fn of_overload(
        run: &DryRun<'_>,
        row: &ServiceRow,
        now: &ServiceFigures,
        is_only_an_outlier: bool,
        load: &str,
    ) -> Self {
        if let Some(unclear) = unclear_cause(run, row, now) {
            let message = format!("A pod is overloaded.{load} {unclear}");
            return Self::new(Condition::Problem, message);
        }
        if row.pressure == Some(Pressure::Full) {
            return Self::short_of_cpu(run, now, load);
        }
        let is_by_hints = hints_favour_pods(run, now) && !is_only_an_outlier;
        if !is_by_hints && has_had_uneven_hints(run) {
            let message = format!(
                "A pod is overloaded.{load} The earlier hints are gone, but connections that were \
                 opened under them stay on their pods. If it lasts, restart that pod or its \
                 clients."
            );
            return Self::new(Condition::Problem, message);
        }
        Self::overloaded(run, is_by_hints, load)
    }

    fn new(state: Condition, message: String) -> Self {
        Self {
            state,
            message,
            command: None,
        }
    }

    fn short_of_cpu(run: &DryRun<'_>, now: &ServiceFigures, load: &str) -> Self {
        if run.snapshot.capacity().regions().is_none() || !hints_favour_pods(run, now) {
            let message =
                format!("All pods are short of CPU, and hints can't help. Add pods or CPU.{load}");
            return Self::new(Condition::ShortOfCpu, message);
        }

        // The pods' CPU is that of the fullest region, so it says nothing about the others.
        let mut message =
            format!("All pods of a region are short of CPU. Add pods or CPU there.{load}");
        let command = if run.net().is_some() {
            remove_hints_of_kubernetes(run)
        } else if is_written_by_zonewise(run) && run.settings.region_overload.is_set() {
            None
        } else {
            even_traffic(run)
        };
        if command.is_some() {
            message.push_str(" If other regions have headroom, this command lets them help now:");
        }
        Self {
            state: Condition::ShortOfCpu,
            message,
            command,
        }
    }

    fn overloaded(run: &DryRun<'_>, is_by_hints: bool, load: &str) -> Self {
        if !is_by_hints {
            let message = format!(
                "A pod is overloaded, but not by hints.{load} If the hints have just changed, \
                 ask again in two minutes. Otherwise, look for a slow pod or lasting connections."
            );
            return Self::new(Condition::HotPod, message);
        }

        let command = even_traffic(run);
        let next = match &command {
            Some(_) if run.cpu.pods.is_none() => {
                "Its CPU capacity is unknown. If it lacks headroom, this command evens the traffic \
                 of new connections now:"
                    .to_owned()
            }
            Some(_) => "This command evens the traffic of new connections now:".to_owned(),
            None if is_written_by_zonewise(run) => format!(
                "{SPREAD} already asks for an even load. If the hints do not follow, run zonewise \
                 check."
            ),
            None => format!(
                "zonewise does not write these hints now. To see how to remove them, run zonewise \
                 strip {} --dry-run.",
                quoted(run.service)
            ),
        };
        Self {
            state: Condition::HintsOverload,
            message: format!("Hints overload a pod.{load} {next}"),
            command,
        }
    }
}

/// `None` unless the pods of a zone keep losing and regaining readiness.
fn flapping(run: &DryRun<'_>) -> Option<String> {
    let zone = run.cpu.flapping_zone.as_ref()?;
    Some(format!(
        "The pods in {zone} keep losing and regaining readiness, so zonewise spreads the traffic. \
         Something other than CPU may limit them, such as their workers. Raise that limit, or add \
         pods."
    ))
}

/// Why a Service without a problem is not known to be healthy, if so.
fn unknown_load(run: &DryRun<'_>, row: &ServiceRow, load: &str) -> Option<&'static str> {
    const UNREAD_LIMITS: &str =
        "No problem is known, but the pods' CPU limits are unknown, so they may be full.";
    if run.lacks_permission_for_nodes() {
        if run.before.iter().any(|it| it.has_zone_hints()) {
            return Some(
                "No problem is known. The Service has hints, which only the Nodes could confirm.",
            );
        }
        Some("No problem is known. The Service has no hints, and only the Nodes could show why.")
    } else if row.ready_endpoints == 0 && row.category != Category::Ineligible {
        Some("zonewise sees no ready endpoint of the Service.")
    } else if run.snapshot.capacity().frozen {
        Some("No problem is known, but most nodes are NotReady, so pods may be dead.")
    } else if load.is_empty() {
        Some("No problem is known, but the pods' load is not measured.")
    } else {
        run.cpu.pods.map_or(Some(UNREAD_LIMITS), doubt)
    }
}

/// Why `pods` that seem to have headroom may lack it.
fn doubt(pods: Utilization) -> Option<&'static str> {
    if pods.lacks_many_pods {
        Some("No problem is known, but many pods, or all of a zone, lack samples or limits.")
    } else if pods.mean_fullness().is_none_or(|mean| mean > BUSY) {
        Some("No problem is known, but the pods have no CPU limit, and may be full.")
    } else if pods.is_at_one_core {
        Some(
            "No problem is known, but the busiest pod uses about one core. If it has one thread, \
             it is full. If it has more, set cpu.zonewise.dev/threads=several.",
        )
    } else {
        None
    }
}

/// All is well only if nothing holds the saving back, or leaves it in doubt.
fn healthy(run: &DryRun<'_>, row: &ServiceRow, advice: &Advice<'_>) -> String {
    if let Some(load) = MeanLoad::now(run)
        && let Some(warning) = load.warning(row, advice.objections())
    {
        return warning;
    }
    let reservation = match &run.overall.reason {
        _ if advice.has_standby_pods() => {
            "some pods work while others are idle, so zonewise takes no further step. Probably \
             only an elected pod listens, or clients keep their connections."
        }
        Some(Reason::Skipped(Skip::Waiting)) => {
            "the Service has no hints until the leader picks it. If that lasts, run zonewise check."
        }
        Some(Reason::Skipped(Skip::RewriteLimit)) => {
            "the Service has no hints, because others have used up the limit on rewrites."
        }
        Some(Reason::Skipped(Skip::UnknownProtocol)) => {
            "the Service has no hints, because nothing shows its protocol."
        }
        _ if run.net().is_some() && run.snapshot.invalid_mode().is_some() => {
            "zonewise.dev/mode is invalid, and the safety net ignores it."
        }
        _ if run.lacks_routes() && row.category == Category::Hinted => {
            "some Ingresses or routes can't be read. If one names the Service, its traffic may \
             bypass the hints."
        }
        _ if run.has_guessed_nodes && run.overall.params.is_some() => {
            "only the Nodes could confirm the hints."
        }
        _ if row.uneven => {
            return "All is well. The load is uneven, but every pod has headroom.".into();
        }
        _ => return "All is well.".into(),
    };
    format!("No pod is overloaded, but {reservation}")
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

/// Sentences that say why neither the hints nor the pods can be blamed for an overload, if so.
fn unclear_cause(run: &DryRun<'_>, row: &ServiceRow, now: &ServiceFigures) -> Option<String> {
    let capacity = run.snapshot.capacity();
    if !capacity.isolation.is_empty() && is_written_by_zonewise(run) {
        let zones: Vec<&str> = capacity.isolation.zones().map(|(zone, _)| zone).collect();
        return Some(format!(
            "The isolation of {} can be the cause: such a zone neither lends nor borrows pods, \
             whatever the spread. Add pods, or run zonewise isolate --end.",
            short_list(&zones)
        ));
    }
    if row.pressure == Some(Pressure::Full) {
        return None;
    }
    if capacity.weights.is_empty() {
        return Some(
            "Without the nodes' zones, zonewise can't tell whether hints cause that.".into(),
        );
    }

    let silence = row.measured.as_ref()?.reason.as_deref()?;
    // Pods that crash from an overload are a recent change too, so hints that favour pods stay suspect.
    let has_changed = silence == Silence::RecentChange.as_str() && !hints_favour_pods(run, now);
    if has_changed || silence == Silence::StaleSamples.as_str() {
        return Some("That sample may not describe the present hints, so take a newer one.".into());
    }
    None
}

/// Whether the clients follow hints under which some zone uses only a part of the pods.
fn hints_favour_pods(run: &DryRun<'_>, now: &ServiceFigures) -> bool {
    run.is_proxied() && !run.has_ignored_hints() && now.favours_pods()
}

/// Whether zonewise has evened out or removed earlier hints, which may have filled the pod.
fn has_had_uneven_hints(run: &DryRun<'_>) -> bool {
    let tuning = run.snapshot.tuning();
    let has_widened = tuning.spread == EVEN && !tuning.is_start;
    has_widened || run.overall.reason == Some(Reason::Skipped(Skip::FullPod))
}

/// What is wrong with the hints of a row that [has faulty ones](ServiceRow::has_faulty_hints).
fn fault(run: &DryRun<'_>, row: &ServiceRow) -> &'static str {
    match row.category {
        Category::Stripped => "The Service asks for hints, but gets none.",
        Category::Kept => "zonewise can't plan hints, so the slices keep those that they have.",
        Category::Excluded => "The Service asks for hints, but the webhook's selectors exclude it.",
        Category::Skipped if row.has_unseen_opt_in() => {
            "The data plane ignores the opt-in that the Service inherits."
        }
        Category::Skipped => {
            "The rules skip the Service, but its slices still have hints. If that lasts, run zonewise check."
        }
        Category::NotOptedIn => "The slices still have hints that the Service does not ask for.",
        _ if row.drifted && !run.may_be_active() => {
            "The slices lack the planned hints, because no zonewise in mode Active writes them."
        }
        _ if row.drifted => "The slices do not have the planned hints yet.",
        _ if row.lacks_ceiling() => "By the zones' shares, Kubernetes' hints overload a pod.",
        _ if row.has_unseen_opt_in() => "The data plane ignores the Service's hints.",
        _ if row.lends_a_pod() => "The hints can lose external traffic.",
        _ => "The hints do not settle.",
    }
}

/// An invalid annotation does not end that: a spread of 100 % overrides it.
fn is_written_by_zonewise(run: &DryRun<'_>) -> bool {
    run.policy.source.is_some() && !run.is_excluded && run.may_be_active()
}

/// The command after which all pods share the traffic. `None` if no setting of the Service does that.
fn even_traffic(run: &DryRun<'_>) -> Option<String> {
    if !is_written_by_zonewise(run) {
        return remove_hints_of_kubernetes(run);
    }
    if run.snapshot.fixed_spread() == EVEN {
        return None;
    }
    Some(annotate(run.service, &format!("{SPREAD}={EVEN}%")))
}

fn remove_hints_of_kubernetes(run: &DryRun<'_>) -> Option<String> {
    fallback_removal(run.service, run.record()?)
}
