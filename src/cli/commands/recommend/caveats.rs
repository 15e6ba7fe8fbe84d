//! What a recommendation does not know, the most important first.

use std::io::{self, Write};

use zonewise_client::prometheus::peaks::Peaks;
use zonewise_files::Problem;
use zonewise_hints::cluster::metadata::annotations::{OVERLOAD_THRESHOLD, THREADS};
use zonewise_hints::picks::Weighing;
use zonewise_hints::settings::{Mode, WeightsFrom};
use zonewise_hints::words;
use zonewise_load::Health;
use zonewise_report::{Action, Recommendation, ServiceAction, WhyNoAction};

use super::Answer;
use crate::cli::flags::decisions::RecommendDecisionArgs;
use crate::cli::reading::view::data_plane::{self, Interest};
use crate::cli::reading::view::{Origin, View};
use crate::cli::render;

/// The sentence for the report and the headings, if no installation has confirmed the safe start
/// that the changes assume.
pub(super) fn of_version(view: &View) -> Option<&'static str> {
    if view.installed.is_some() || !view.surveyor.cluster.options().safe_start {
        return None;
    }
    if of_node_flags().is_some() {
        return Some(
            "These changes need zonewise 0.4.0 or newer, with the chart's other defaults.",
        );
    }
    Some("These changes need zonewise 0.4.0 or newer, with the chart's defaults.")
}

/// The actions are safe only if zonewise counts the same nodes as this run.
fn of_node_flags() -> Option<String> {
    let values = RecommendDecisionArgs::given_values();
    if values.is_empty() {
        return None;
    }
    Some(format!(
        "Before you apply a change, set the chart's {} as in this run.",
        values.join(" and ")
    ))
}

/// The line below the totals: where dollars come from, or what those from the kubelets assume.
pub(super) fn of_dollars(answer: &Answer) -> &'static str {
    match &answer.bytes {
        Some(bytes) if bytes.has_bytes() => bytes.period().unwrap_or_default(),
        Some(bytes) if bytes.kubelets_failed() => {
            "The kubelets gave no bytes. In their place, --prometheus-url can give dollars."
        }
        _ => "Dollars come from --prometheus-url, or on a cluster --bytes-from kubelets.",
    }
}

/// Prints what a saved script or file must say about the installation, as comments.
pub(super) fn comment(out: &mut impl Write, answer: &Answer) -> io::Result<()> {
    if let Some(values) = of_node_flags() {
        render::comment(out, &values)?;
    }
    if let Some(version) = of_version(&answer.view) {
        render::comment(out, version)?;
    }
    for caveat in of_installation(answer) {
        render::comment(out, &caveat)?;
    }
    Ok(())
}

/// Says above a change which action it is.
pub(super) fn comment_action(out: &mut impl Write, service: &ServiceAction) -> io::Result<()> {
    render::comment(out, &format!("{}: {}", service.action, service.key()))
}

/// For a Service without an action, whose change the user has asked for.
pub(super) fn of_refusal(service: &ServiceAction) -> String {
    format!("{} has no change. {}", service.key(), service.message)
}

/// For the outputs without the report's rows and next step. Each is one or more sentences.
pub(super) fn all(answer: &Answer) -> Vec<String> {
    let names = |is_affected| names(&answer.recommendation, is_affected);
    let mut caveats = of_installation(answer);
    caveats.extend(deciding(answer));
    caveats.extend(of_statements(&answer.recommendation));
    if names(|it| it.needs_safe_start).is_some() {
        caveats.extend(of_version(&answer.view).map(str::to_owned));
    }
    if let Some(names) = names(|it| it.why_no_action == Some(WhyNoAction::NoData)) {
        caveats.push(format!(
            "Not enough data: {names}. The report has the cause."
        ));
    }
    if let Some(names) = names(|it| it.why_no_action == Some(WhyNoAction::RewriteLimit)) {
        caveats.push(format!(
            "Overlap would exceed the limit on rewrites: {names}."
        ));
    }
    if let Some(names) = names(|it| it.why_no_action == Some(WhyNoAction::OtherOwner)) {
        caveats.push(format!(
            "Left out, because their owners would revert a change: {names}."
        ));
    }
    caveats.extend(of_missing_bytes(answer));
    caveats
}

/// Names the Services that are missing in the totals.
pub(super) fn of_missing_bytes(answer: &Answer) -> Vec<String> {
    let recommendation = &answer.recommendation;
    let Some(bytes) = &answer.bytes else {
        return Vec::new();
    };
    if recommendation.totals.basis.weighed_by != Weighing::Bytes {
        return Vec::new();
    }
    let missing = recommendation.names(|it| it.in_zone.is_some() && it.share <= 0.0);
    let lacks_counters = |name: &String| bytes.without_counters.contains(name);
    let (uncounted, others): (Vec<_>, Vec<_>) = missing.into_iter().partition(lacks_counters);

    let mut caveats = Vec::new();
    for (cause, names) in [
        ("The pods have no counters", uncounted),
        ("No bytes count", others),
    ] {
        if !names.is_empty() {
            let names = words::short_list(&names);
            caveats.push(format!("{cause}, so the totals leave out {names}."));
        }
    }
    caveats
}

/// Those that could change a decision, except [`of_installation`].
pub(super) fn deciding(answer: &Answer) -> Vec<String> {
    let Answer {
        recommendation,
        view,
        ..
    } = answer;
    let names = |is_affected| names(recommendation, is_affected);

    let mut caveats = of_annotations(answer);
    if let Some(names) = names(|it| it.why_no_action == Some(WhyNoAction::UnsafeSettings)) {
        caveats.push(format!(
            "Set a spread before zonewise runs, or its first hints could fill a pod of {names}. \
             The Service's reason has the spread."
        ));
    }
    if let Some(names) = names(|it| it.hints_open_connections) {
        caveats.push(format!(
            "These have opted in, although their ports suggest open connections: {names}. Limit the \
             age of those, or opt out."
        ));
    }
    let of_data_plane =
        data_plane::warnings(&view.detection, [], Interest::Net, view.files().is_some());
    caveats.extend(of_data_plane.iter().map(|it| words::sentence(it)));
    caveats.extend(of_unread_objects(recommendation, view));
    let follows_load = view.surveyor.settings.weights_from == WeightsFrom::Load;
    // Files without Nodes say nothing about the zones, and have a warning of their own.
    let mut warnings = view.files().into_iter().flat_map(|it| &it.warnings);
    if !warnings.any(|it| it.problem == Problem::NoNodes)
        && let Some(obstacle) = view
            .surveyor
            .cluster
            .capacity()
            .capacity
            .obstacle_for(follows_load)
    {
        caveats.push(obstacle.message());
    }
    if let Some(names) = names(ServiceAction::lacks_unready_sample) {
        caveats.push(format!(
            "Unready pods have no sample, so the load may be higher: {names}. Wait until they are \
             ready."
        ));
    }
    caveats.extend(of_peaks(
        &view.surveyor.peaks,
        names(ServiceAction::lacks_history),
    ));
    if recommendation.services.iter().any(|it| it.raises_threshold) {
        caveats.push(format!(
            "Under Overlap, a pod needs a quarter of headroom in whatever limits it, CPU or not, \
             unless you lower {OVERLOAD_THRESHOLD}."
        ));
    }
    if let Some(names) = names(ServiceAction::assumes_capacity) {
        caveats.push(format!(
            "No CPU limit, so the headroom is a guess: {names}."
        ));
    }
    if let Some(names) = names(ServiceAction::assumes_small_change) {
        caveats.push(format!(
            "The pods have just changed, so the sample may be off: {names}."
        ));
    }
    if recommendation.has_changes() {
        caveats.extend(of_node_flags());
    }
    // Most files have no routes. In a cluster, the leader may know routes that undo the forecast.
    if recommendation.has_changes() || view.files().is_none() {
        caveats.extend(view.unseen_routes());
    }
    if recommendation.totals.in_zone.is_some()
        && let Some(names) = names(|it| it.is_large_and_left_out)
    {
        caveats.push(format!(
            "The totals leave out large Services that are headless or can't use hints: {names}."
        ));
    }
    caveats
}

/// The settings that would save more, and that only a Service's owner can judge.
pub(super) fn of_statements(recommendation: &Recommendation) -> impl Iterator<Item = String> {
    let all = [of_threads(recommendation), of_threshold(recommendation)];
    all.into_iter().flatten()
}

/// The guess of one thread, and what the statement that lifts it would add if that is much.
fn of_threads(recommendation: &Recommendation) -> Option<String> {
    /// The part of all traffic from which the statement is worth a look at the pods' runtimes.
    const MUCH: f64 = 0.02;
    let guess = |names| {
        format!(
            "The pods of {names} may have one thread, so they count as full at one core. If they \
             can use more, set zonewise.dev/cpu-capacity, or {THREADS}=several."
        )
    };
    let gain = recommendation.totals.threads_gain;
    let Some(gain) = gain.filter(|it| it.in_zone >= MUCH) else {
        return names(recommendation, |it| it.assumes_one_thread).map(guess);
    };

    let guess = guess(names(recommendation, |it| it.threads_gain.is_some())?);
    let points = 100.0 * gain.in_zone;
    let mut added = format!("keeps up to {points:.0} points more in zone");
    if let Some(saving) = render::amount(gain.monthly_saving) {
        added = format!("{added}, and saves about {saving} more a month");
    }
    Some(format!(
        "{guess} On the Services or their Namespaces, that statement {added}. It is false for \
         Node.js, and for Python or Ruby with one worker. Hints could then fill pods."
    ))
}

/// What a higher threshold would add.
fn of_threshold(recommendation: &Recommendation) -> Option<String> {
    let gains = recommendation.services.iter().filter_map(|service| {
        let gain = service.threshold_gain?;
        let mut added = format!("{:.0} points in zone", 100.0 * gain.in_zone);
        if let Some(saving) = render::amount(gain.monthly_saving) {
            added = format!("{added} ({saving} a month)");
        }
        let threshold = words::share(Some(gain.threshold));
        Some(format!("{threshold} on {} adds {added}", service.key()))
    });
    let gains: Vec<String> = gains.collect();
    if gains.is_empty() {
        return None;
    }
    Some(format!(
        "If the pods can take that much above the average, a higher {OVERLOAD_THRESHOLD} saves \
         more: {}.",
        words::short_list(&gains)
    ))
}

/// A misspelt annotation has no effect, so an action can go against what its author wants.
fn of_annotations(answer: &Answer) -> Vec<String> {
    let mistakes = answer.view.mistakes(&answer.filter);
    let listed = mistakes.iter().take(words::MAX_LISTED);
    let mut caveats: Vec<_> = listed
        .map(|it| format!("{}: {}.", it.object, it.problem))
        .collect();
    if mistakes.len() > caveats.len() {
        caveats.push("More annotations are wrong. explain --fail-on invalid finds them.".into());
    }
    caveats
}

fn names(
    recommendation: &Recommendation,
    is_affected: fn(&ServiceAction) -> bool,
) -> Option<String> {
    let names = recommendation.names(is_affected);
    if names.is_empty() {
        return None;
    }
    Some(words::short_list(&names))
}

/// Why an installation can't act. Hints that are right at present do not last without it.
pub(super) fn of_installation(answer: &Answer) -> Vec<String> {
    const RISK: &str = "Until then, the safety net protects no Service, and Overlap has no effect.";
    let view = &answer.view;
    let installation = view.surveyor.installation;
    let mut caveats = Vec::new();
    if matches!(installation.health, Health::NoReplica | Health::NoWebhook) {
        let namespace = ["--namespace", &view.own_namespace];
        let check = answer.invocation.in_same_cluster("check", &namespace);
        caveats.push(format!(
            "zonewise is down, so it can't change hints. Find the cause with `{check}`, and mend \
             it. {RISK}"
        ));
    }
    if let Some(mode @ (Mode::Off | Mode::Observe)) = installation.mode {
        caveats.push(format!(
            "zonewise is in mode {}, so it can't change hints. Upgrade its chart with mode=Active. \
             {RISK}",
            mode.as_str()
        ));
    }
    if view.surveyor.cluster.options().lacks_metrics_role {
        let text =
            "zonewise may not read the pods' metrics. Upgrade its chart with measureLoad=true.";
        caveats.push(text.to_owned());
    }
    caveats
}

/// `by_sample` names the Services whose action rests on one sample.
fn of_peaks(peaks: &Peaks, by_sample: Option<String>) -> Option<String> {
    Some(match peaks {
        Peaks::NotAsked => {
            by_sample?;
            "The load is one sample. Take it at the peak, or pass --prometheus-url.".to_owned()
        }
        Peaks::Whole(_) => format!("Too little history, so one sample counts: {}.", by_sample?),
        Peaks::Failed {
            read: Some(_),
            problem,
        } => {
            format!("Some days of the history are missing, and may have the peak: {problem}")
        }
        Peaks::Failed {
            read: None,
            problem,
        }
        | Peaks::Empty(problem) => {
            by_sample?;
            format!("No history, so only one sample counts: {problem}")
        }
    })
}

/// What the actions would respect if the command had seen it.
fn of_unread_objects(recommendation: &Recommendation, view: &View) -> Vec<String> {
    let mut caveats = Vec::new();
    if view.lacks_settings {
        caveats
            .push("Some settings of the installation are unknown, so the chart's defaults count.");
    }
    let mut changed = recommendation.changed();
    match &view.origin {
        Origin::Files(_) => {
            if changed.any(|it| {
                view.surveyor
                    .cluster
                    .namespace_labels(&it.namespace)
                    .is_none()
            }) {
                caveats.push("The files lack Namespaces, so the actions can miss an exclusion.");
            }
        }
        Origin::Cluster(listed) => {
            if listed.refusals.hides_callers() && changed.any(|it| it.action == Action::Overlap) {
                caveats.push("Only this namespace counts toward the cluster's limit on rewrites.");
            }
        }
    }
    caveats.into_iter().map(str::to_owned).collect()
}
