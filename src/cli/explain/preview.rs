//! The preview of the safety net: `explain --safety-net`, or `--traffic-distribution` with a CPU
//! target.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::sync::Arc;

use super::{ExplainArgs, ExplainOutput};
use crate::cli::installed::is_given;
use crate::cli::render::{self, Cell, Column, Table};
use zonewise_core::cluster::sampling::Sampling;
use zonewise_core::cluster::store::Cluster;
use zonewise_core::internal::{FullRow, LossForecast, NetPreview, Protection, Risk, Unknown};
use zonewise_core::load::Silence;
use zonewise_core::report::{Filter, Reporter};
use zonewise_core::settings::{Settings, WeightsFrom};
use zonewise_core::words;

/// With so many rows, the answer fits on one screen.
const ROWS: usize = 10;

/// Whether the user asks what the safety net would do, and not what an installation does.
pub(super) fn is_asked(settings: &Settings, cluster: &Cluster) -> bool {
    is_asked_by_switch(cluster) || is_asked_by_target(settings)
}

fn is_asked_by_switch(cluster: &Cluster) -> bool {
    cluster.options().safety_net && is_given("safety_net")
}

fn is_asked_by_target(settings: &Settings) -> bool {
    settings.traffic_distribution.is_some()
        && (is_given("traffic_distribution") || is_given("target_cpu_utilization"))
}

/// The `settings` for a cluster without an installation. A CPU target needs the load loop, which
/// the chart turns on.
pub(super) fn with_load_loop(mut settings: Settings, cluster: &Cluster) -> Settings {
    let has_target = cluster.options().cpu_target.share().is_some();
    if is_asked_by_target(&settings) && has_target && !is_given("weights_from") {
        settings.weights_from = WeightsFrom::Load;
    }
    settings
}

/// Makes the preview of these `services`. The cluster of `decider` then has what the leader would
/// have stored.
pub(super) fn assume<'a>(
    decider: &Reporter<'_>,
    services: impl Iterator<Item = &'a Arc<str>>,
    sampling: Option<&Sampling>,
) -> NetPreview {
    let protection = |service: &str| protection(decider, service);
    NetPreview::assume(
        decider.cluster,
        decider.settings,
        services,
        sampling,
        protection,
    )
}

fn protection(decider: &Reporter<'_>, service: &str) -> Protection {
    let rows = FullRow::of_service(decider, service);
    for net in rows.iter().filter_map(|row| row.facts.safety_net.as_ref()) {
        match net.reason.as_deref() {
            // Whoever observes wants to know what mode Active would do.
            None | Some("ModeObserve") => {}
            Some("DataPlane" | "IstioMesh") => return Protection::IgnoredHints,
            Some(_) => {
                let remedy = net.remedy.as_deref().unwrap_or_default();
                return Protection::Prevented(format!("{} Fix: {remedy}.", net.message));
            }
        }
    }
    Protection::Possible
}

impl ExplainArgs {
    /// Whether the preview is the whole answer, because no argument asks for the usual report.
    pub(super) fn wants_only_preview(&self, cluster: &Cluster, filter: &Filter) -> bool {
        let wants_list = filter.problems || filter.gains || self.services.sort().is_some();
        let is_table = matches!(self.output, ExplainOutput::Table) && self.is_list();
        is_asked_by_switch(cluster) && is_table && !wants_list
    }

    /// Prints the preview as text. Other formats get only the warnings.
    pub(super) fn show_preview(&self, preview: &NetPreview, is_alone: bool) -> io::Result<()> {
        let mut warnings = unjudged(preview, !self.files.is_empty());
        warnings.extend(caveats(preview));
        if !self.is_text() {
            for warning in &warnings {
                crate::cli::warn(warning);
            }
            return Ok(());
        }

        let out = &mut anstream::stdout().lock();
        if preview.services.is_empty() && warnings.is_empty() && preview.too_small.is_empty() {
            if !is_alone {
                return Ok(());
            }
            let text = "The safety net would cover none of the selected Services. It covers those with \
                        PreferSameZone or PreferClose, unless they are opted in or excluded.";
            return render::wrapped(out, render::PLAIN, text);
        }
        let rows = self.services.limit().unwrap_or(ROWS);
        print(out, preview, &warnings, rows)?;
        if !is_alone {
            writeln!(out)?;
        }
        Ok(())
    }
}

fn print(
    out: &mut impl Write,
    preview: &NetPreview,
    warnings: &[String],
    rows: usize,
) -> io::Result<()> {
    let all = &preview.services;
    let (shown, rest) = all.split_at(rows.min(all.len()));
    if !all.is_empty() {
        render::wrapped(out, render::BOLD, &headline(preview))?;
        writeln!(out)?;
        print_table(out, shown)?;
        if !rest.is_empty() {
            let text = format!(
                "… and {} more; --limit {} shows all.",
                rest.len(),
                all.len()
            );
            render::wrapped(out, render::DIM, &text)?;
        }
        writeln!(out)?;
    }
    for text in findings(all).iter().chain(warnings) {
        render::wrapped(out, render::YELLOW, text)?;
    }
    if !preview.too_small.is_empty() {
        let names = words::short_list(&preview.too_small);
        let text = format!("Fewer than two ready pods, or no EndpointSlices: {names}.");
        render::wrapped(out, render::PLAIN, &text)?;
    }
    if shown.iter().any(|it| it.capacity_assumed) {
        let text = "* No CPU limit, so the capacity is a guess. zonewise.dev/cpu-capacity sets it.";
        render::wrapped(out, render::DIM, text)?;
    }
    if !all.is_empty() {
        let text = "Each figure is the fullest pod's share of its CPU capacity. The forecasts come from one \
                    sample, which is best taken at the peak.";
        render::wrapped(out, render::DIM, text)?;
    }
    Ok(())
}

fn headline(preview: &NetPreview) -> String {
    let at_risk = preview.services.iter().filter(|it| it.risk != Risk::None);
    let answer = format!(
        "{} of {} with PreferSameZone would have a full pod if one pod were lost.",
        at_risk.count(),
        words::count(preview.services.len(), "Service")
    );
    match preview.not_judged.len() + uncovered(preview) {
        0 => answer,
        more => format!("{answer} {more} more could not be judged."),
    }
}

/// Counts the Services that only a caveat names, because an annotation keeps the net from them.
fn uncovered(preview: &NetPreview) -> usize {
    let mut covered = BTreeSet::new();
    covered.extend(preview.services.iter().map(|it| &it.service));
    covered.extend(preview.not_judged.iter().map(|it| &it.service));
    covered.extend(&preview.too_small);
    let named = preview.caveats.iter().map(|it| &it.service);
    named.filter(|name| !covered.contains(name)).count()
}

fn print_table(out: &mut impl Write, rows: &[LossForecast]) -> io::Result<()> {
    let share = |share| words::share(Some(share));
    Table::of(rows)
        .with(Column::left("NAMESPACE/NAME"), |row| &*row.service)
        .with(Column::left("PODS"), |row| {
            row.pods
                .values()
                .map(usize::to_string)
                .collect::<Vec<_>>()
                .join("/")
        })
        .with(Column::left("FULLEST NOW"), |row| {
            let mark = if row.capacity_assumed { "*" } else { "" };
            format!("{}{mark}", share(row.fullest_now))
        })
        .with(Column::left("IF ONE POD IS LOST"), |row| {
            let style = match row.risk {
                Risk::None => render::PLAIN,
                _ => render::RED,
            };
            let mut text = share(row.if_pod_lost);
            // Otherwise, the fullest pod is as full without any loss.
            if row.if_pod_lost > row.fullest_now {
                text = format!("{text} in {}", row.lost_in);
            }
            Cell::styled(style, text)
        })
        .with(Column::left("WITH THE NET"), |row| {
            let style = match row.risk {
                Risk::None => render::PLAIN,
                Risk::NeedsNet => render::GREEN,
                Risk::NeedsPods | Risk::HotPod | Risk::Unprotected => render::RED,
            };
            Cell::styled(style, share(row.with_net))
        })
        .print(out, render::list_width())
}

/// One paragraph for each thing that the figures don't say.
fn findings(all: &[LossForecast]) -> Vec<String> {
    // The key has the text before the names, and the text after them.
    let mut groups: BTreeMap<(&str, &str), Vec<&str>> = BTreeMap::new();
    for forecast in all {
        let mut add = |before, after| {
            let names = groups.entry((before, after)).or_default();
            names.push(&forecast.service);
        };
        match forecast.risk {
            Risk::NeedsPods => add("Needs more pods, even with the net", ""),
            Risk::HotPod => add(
                "One pod is full while its peers have room",
                "Hints can't change that.",
            ),
            Risk::None | Risk::NeedsNet | Risk::Unprotected => {}
        }
        if let Some(why) = &forecast.unprotected {
            add("Unprotected", why);
        }
        if forecast.borrows_now {
            add("Would borrow pods now", "");
        }
    }
    let mut paragraphs = Vec::new();
    for ((before, after), names) in groups {
        paragraphs.push(format!("{before}: {}. {after}", words::short_list(&names)));
    }
    paragraphs
}

/// Names the Services without a forecast, in one paragraph for each cause.
fn unjudged(preview: &NetPreview, is_from_files: bool) -> Vec<String> {
    let mut groups: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for unjudged in &preview.not_judged {
        let names = groups.entry(cause(&unjudged.reason, is_from_files));
        names.or_default().push(&unjudged.service);
    }
    let sentence = |(cause, names): (String, Vec<&str>)| {
        format!(
            "Not judged: {}, because {cause}.",
            words::short_list(&names)
        )
    };
    groups.into_iter().map(sentence).collect()
}

/// One paragraph for each kind of caveat.
fn caveats(preview: &NetPreview) -> Vec<String> {
    let mut groups: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for caveat in &preview.caveats {
        groups
            .entry(caveat.message)
            .or_default()
            .push(&caveat.service);
    }
    let mut paragraphs = Vec::new();
    for (message, names) in groups {
        paragraphs.push(format!("Check {}. {message}", words::short_list(&names)));
    }
    paragraphs
}

/// The cause, and the remedy if there is one.
fn cause(unknown: &Unknown, is_from_files: bool) -> String {
    let text = match unknown {
        Unknown::Load(Silence::MissingSamples { .. }) if is_from_files => {
            "pods lack metrics. Add the output of `kubectl get podmetrics -A -o yaml`"
        }
        Unknown::Load(Silence::MissingSamples { .. }) => {
            "pods lack metrics. `kubectl top pods` must show them"
        }
        Unknown::Load(Silence::Rollout | Silence::RecentChange) => {
            "pods or hints have just changed. Take another sample in two minutes"
        }
        Unknown::Load(silence) => return silence.to_string(),
        Unknown::Routing => "the data plane ignores the hints",
        Unknown::Cpu => "a load query does not show the pods' CPU",
        Unknown::Resources if is_from_files => {
            "the pods' CPU limits are unknown. Add the output of `kubectl get pods -A -o yaml`"
        }
        Unknown::Resources => "the pods' CPU limits could not be read",
        Unknown::Capacity => {
            "a pod without a CPU limit uses more than its assumed capacity. Set zonewise.dev/cpu-capacity"
        }
    };
    text.to_owned()
}
