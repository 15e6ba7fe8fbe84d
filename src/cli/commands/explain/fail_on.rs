//! The conditions of `--fail-on`.

use std::collections::{BTreeMap, BTreeSet};

use zonewise_client::status_api::timeline::TimelineReport;
use zonewise_hints::decide::policy::OptInSource;
use zonewise_hints::planner::reason::ReasonName;
use zonewise_hints::words;
use zonewise_load::Health;
use zonewise_report::{
    Category, NetPreview, NetReports, NoForecast, Savings, ServiceRow, Totals, uneven_services,
};

use crate::cli::reading::invalid::Mistake;
use crate::cli::reading::view::bytes::ByteStatus;
use crate::cli::reading::view::input::InputReport;
use crate::cli::render;
use crate::cli::support::{Failure, warn};

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum FailOn {
    /// It is opted in and has ready endpoints, but gets no hints
    Strip,
    /// No decision is possible, so it keeps its hints
    Kept,
    /// Its stored slices differ from the decision, and its mode is Active
    Drift,
    /// Its measured load is more than 5 points above the threshold. Under the safety net, a pod is nearly full
    Overload,
    /// It or its Namespace has a misspelt annotation or a bad value. Manifests are enough to check this
    Invalid,
}

impl FailOn {
    /// Names the condition and its cause, if the row meets it.
    fn cause(self, row: &ServiceRow, basis: &Basis) -> Option<String> {
        let reason = row.reason.as_deref().unwrap_or_default();
        match self {
            Self::Strip if row.ready_endpoints == 0 => None,
            Self::Strip if row.category == Category::Excluded => {
                // The selectors are how an installation limits its default mode, so such an exclusion is intended.
                if row.opt_in.as_deref() == Some(OptInSource::DefaultMode.as_str()) {
                    return None;
                }
                Some(format!("strip: {}", row.category.label()))
            }
            Self::Strip if row.category == Category::Stripped => Some(format!("strip: {reason}")),
            Self::Kept if row.category == Category::Kept => Some(format!("kept: {reason}")),
            Self::Drift if row.drifted => {
                Some("drift: its slices differ from the decision".to_owned())
            }
            Self::Overload if basis.uneven.contains(&row.key()) => Some(format!(
                "uneven: its busiest pod is at {}, but every pod has headroom; --fail-on overload \
                 includes an uneven load",
                words::busiest(row.measured_overload())
            )),
            Self::Overload if row.is_overloaded() => {
                let load = match basis.nets.get(&row.key()).and_then(|net| net.fullest) {
                    None => words::busiest(row.measured_overload()),
                    fullest => format!("{} of its CPU capacity", words::share(fullest)),
                };
                Some(format!("overload: its busiest pod is at {load}"))
            }
            // `add_invalid` handles Invalid, which also concerns Namespaces.
            Self::Strip | Self::Kept | Self::Drift | Self::Overload | Self::Invalid => None,
        }
    }
}

/// What the rows are based on.
#[derive(Default)]
pub(super) struct Basis {
    /// The leader's timelines, by `namespace/name`.
    pub timelines: BTreeMap<String, TimelineReport>,
    /// `None` for a cluster that was read in full.
    pub input: Option<InputReport>,
    /// Whether samples of the pods' load were read.
    pub has_samples: bool,
    /// `None` unless Prometheus is configured.
    pub bytes: Option<ByteStatus>,
    /// Empty unless `--fail-on invalid` asks for them.
    pub mistakes: Vec<Mistake>,
    /// Without zones, every zone in an annotation is unknown.
    pub has_zones: bool,
    /// Whether the installation may decide by other settings or selectors than the rows do.
    pub lacks_settings: bool,
    /// What is known of the cluster's installation.
    pub health: Health,
    /// The slices of all Services that Kubernetes rewrites with the stored hints.
    pub stored_rewrites: u32,
    /// `None` unless the user asks what the safety net would do.
    pub preview: Option<NetPreview>,
    /// How full the pods of the covered Services are.
    pub nets: NetReports,
    /// The Services whose load is only uneven.
    pub uneven: BTreeSet<String>,
}

impl Basis {
    /// Keeps what the gate needs to know of the `rows`.
    pub(super) fn set_facts<'a>(&mut self, rows: impl Iterator<Item = &'a ServiceRow> + Clone) {
        self.nets = NetReports::of(rows.clone());
        self.uneven = uneven_services(rows);
    }

    /// Completes the reports on the input and the bytes with the selected `rows`, whose totals are `totals`.
    pub(super) fn add_rows<'a>(
        &mut self,
        rows: impl Iterator<Item = &'a ServiceRow> + Clone,
        totals: &Totals,
    ) {
        if let Some(input) = &mut self.input {
            input.add_rows(rows.clone());
        }
        if let Some(bytes) = &mut self.bytes {
            bytes.add_rows(rows, totals);
        }
    }

    pub(super) fn savings(&self) -> Savings {
        let savings = self.bytes.as_ref().and_then(|it| it.savings);
        savings.unwrap_or_default()
    }
}

/// Fails with exit status 1 if a condition is met, and with 2 if one can't be checked.
pub(super) fn check<'a>(
    conditions: &[FailOn],
    rows: impl Iterator<Item = &'a ServiceRow> + Clone,
    basis: &Basis,
) -> Result<(), Failure> {
    if conditions.is_empty() {
        return Ok(());
    }
    let mut failures = Failures::new();
    if conditions.contains(&FailOn::Invalid) {
        add_invalid(&mut failures, rows.clone(), basis);
    }
    // Manifests are enough to check `invalid`, unless one of them can't be read. The other conditions need a whole cluster.
    let needs_cluster = conditions
        .iter()
        .any(|condition| *condition != FailOn::Invalid);
    if let Some(input) = &basis.input
        && (needs_cluster || input.has_unread_object)
        && let Err(incomplete) = input.require_complete()
    {
        // An invalid annotation is a failure whatever else the input lacks.
        return Err(failure_of(&failures).unwrap_or(incomplete));
    }

    // Without the pods' resources, a load above the average says nothing of the headroom that they have.
    let without_forecast = basis.preview.iter().flat_map(|it| &it.not_judged);
    let unread = without_forecast.filter(|it| it.reason == NoForecast::Resources);
    let unread: BTreeSet<&str> = unread.map(|it| &*it.service).collect();
    let mut unchecked = BTreeSet::new();
    for row in rows.clone() {
        for condition in conditions {
            let Some(cause) = condition.cause(row, basis) else {
                continue;
            };
            if *condition == FailOn::Overload && unread.contains(&*row.key()) {
                continue;
            }
            if *condition == FailOn::Drift && basis.lacks_settings {
                unchecked.insert(row.key());
            } else {
                failures.entry(row.key()).or_default().insert(cause);
            }
        }
    }
    if let Some(failure) = failure_of(&failures) {
        return Err(failure);
    }
    if !unchecked.is_empty() {
        let names = words::short_list(&Vec::from_iter(unchecked));
        return Err(Failure::usage(format!(
            "--fail-on drift is not checked for {names}: the hints may fit the installation's settings, which are unknown"
        )));
    }
    if !conditions.contains(&FailOn::Overload) {
        return Ok(());
    }

    // No overload was found, but that means something only where the load was measured.
    if !basis.has_samples {
        let advice = match &basis.input {
            Some(input) if input.is_from_files => {
                "; add the output of `kubectl get podmetrics -A -o yaml`"
            }
            _ => "",
        };
        return Err(Failure::usage(format!(
            "--fail-on overload can't be checked without metrics of the pods{advice}"
        )));
    }
    if let Some(preview) = &basis.preview
        && preview.services.is_empty()
        && !preview.not_judged.is_empty()
    {
        return Err(Failure::usage(
            "--fail-on overload can't be checked, because the preview has enough data for none of its Services",
        ));
    }
    warn_about_unmeasured(rows);
    Ok(())
}

/// The conditions that each object meets, with their causes.
type Failures = BTreeMap<String, BTreeSet<String>>;

/// Adds the mistakes in annotations, and the zone weights that name an unknown zone.
fn add_invalid<'a>(
    failures: &mut Failures,
    rows: impl Iterator<Item = &'a ServiceRow>,
    basis: &Basis,
) {
    for mistake in &basis.mistakes {
        let Mistake {
            object, problem, ..
        } = mistake;
        if mistake.is_tolerated {
            warn(&format!("{object}: {problem}"));
            continue;
        }
        let causes = failures.entry(object.clone()).or_default();
        causes.insert(format!("invalid: {problem}"));
    }
    // Without Nodes, every zone is unknown, so the check below would reject valid weights.
    if !basis.has_zones {
        return;
    }
    // Only a decision knows the zones, and which callers count. So it can reject an annotation in which the search above
    // found no mistake.
    for row in rows {
        let is_reported = failures.contains_key(&row.key())
            || failures.contains_key(&format!("Namespace {}", row.namespace));
        // While zonewise evens the load for that reason, only a finding names the annotation.
        let invalid = ReasonName::InvalidAnnotation;
        let is_evened =
            row.opt_in.is_some() && row.doubts.iter().any(|it| it.kind == invalid.as_str());
        if (row.reason_name() == Some(invalid) || is_evened) && !is_reported {
            let cause = "invalid: zonewise.dev/zone-weights names a zone without nodes, or \
                         zonewise.dev/callers a Service in another Namespace; `explain NAME` says which";
            failures.insert(row.key(), [cause.to_owned()].into());
        }
    }
}

fn failure_of(failures: &Failures) -> Option<Failure> {
    if failures.is_empty() {
        return None;
    }
    let names = words::short_list(&failures.keys().collect::<Vec<_>>());
    let mut lines = vec![format!("--fail-on matches {names}")];
    for (object, causes) in failures {
        for cause in causes {
            lines.push(words::printable(&format!("  {object}: {cause}")));
        }
    }
    Some(Failure::failed(lines.join("\n")))
}

/// Names the Services whose hints could overload a pod unnoticed, with one line for each reason.
fn warn_about_unmeasured<'a>(rows: impl Iterator<Item = &'a ServiceRow>) {
    /// The codes in `measured.reason` under which hints can't overload a pod.
    const HARMLESS: [&str; 4] = ["NoEndpoints", "NoHints", "SameHints", "Idle"];
    let mut reasons = BTreeSet::new();
    for row in rows {
        let reason = match (&row.measured, row.category) {
            (Some(measured), _) => measured.reason.as_deref(),
            // A replica measures only some Services.
            (None, Category::Hinted | Category::LeftToKubernetes) => Some("not measured"),
            (None, _) => None,
        };
        if let Some(reason) = reason
            && !HARMLESS.contains(&reason)
        {
            reasons.insert((reason, row.key()));
        }
    }
    for (reason, names) in render::by_text(reasons) {
        warn(&format!(
            "--fail-on overload did not check {names} ({reason})"
        ));
    }
}
