//! The conditions of `--fail-on`. A Service that meets one fails the gate with 1. Otherwise, a
//! Service for which one can't be checked fails it with 2.

mod loads;

use std::collections::{BTreeMap, BTreeSet};

use zonewise_client::status_api::timeline::TimelineReport;
use zonewise_hints::decide::policy::OptInSource;
use zonewise_hints::planner::reason::ReasonName;
use zonewise_hints::settings::Mode;
use zonewise_hints::words;
use zonewise_load::Health;
use zonewise_report::{
    Category, NetPreview, NetReports, NoForecast, ObjectFault, Savings, ServiceRow, Totals,
    uneven_services,
};

pub(super) use self::loads::Loads;
use super::events::Events;
use crate::cli::reading::invalid::Mistake;
use crate::cli::reading::view::bytes::ByteStatus;
use crate::cli::reading::view::input::InputReport;
use crate::cli::support::{Failure, warn};

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum FailOn {
    /// It is opted in and has ready endpoints, but gets no hints
    Strip,
    /// No decision is possible, so it keeps its hints
    Kept,
    /// Its stored slices differ from the decision, and its mode is Active
    Drift,
    /// Its verdict finds an overloaded pod, or its measured load is more than 5 points above the threshold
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
            Self::Overload if basis.lacks_resources(row) => None,
            Self::Overload if basis.loads.overloaded.contains(&row.key()) => {
                let load = match basis.nets.get(&row.key()).and_then(|net| net.fullest) {
                    None if row.is_overloaded() => {
                        format!("at {}", words::busiest(row.measured_overload()))
                    }
                    None => "nearly full".to_owned(),
                    fullest => format!("at {} of its CPU capacity", words::share(fullest)),
                };
                Some(format!("overload: its busiest pod is {load}"))
            }
            Self::Overload if basis.uneven.contains(&row.key()) => Some(format!(
                "uneven: its busiest pod is at {}, but every pod has headroom; --fail-on overload \
                 includes an uneven load",
                words::busiest(row.measured_overload())
            )),
            // `add_invalid` handles Invalid, which also concerns Namespaces.
            Self::Strip | Self::Kept | Self::Drift | Self::Overload | Self::Invalid => None,
        }
    }

    /// What keeps the gate from checking the condition for the row. [`Loads`] has the gaps in the load.
    fn obstacle(self, row: &ServiceRow) -> Option<String> {
        let reason = row.reason.as_deref().unwrap_or_default();
        let is_kept = row.category == Category::Kept;
        let is_malformed = row.fault == Some(ObjectFault::MalformedObject)
            || row.reason_name() == Some(ReasonName::UnreadableObject);
        match self {
            Self::Invalid => None,
            Self::Drift if row.mode != Mode::Active => None,
            _ if is_malformed => Some("an object is malformed; `explain NAME` says which".into()),
            Self::Strip | Self::Drift if is_kept => {
                Some(format!("no decision is possible: {reason}"))
            }
            Self::Strip | Self::Kept | Self::Drift | Self::Overload => None,
        }
    }
}

/// What the rows are based on.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct Basis {
    /// The leader's timelines, by `namespace/name`.
    pub timelines: BTreeMap<String, TimelineReport>,
    /// Those of the named Services.
    pub events: Events,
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
    /// Empty unless `--fail-on overload` asks for them.
    pub loads: Loads,
    /// Whether the selection is empty, even without `--problems`.
    pub selects_nothing: bool,
}

impl Basis {
    /// Whether the preview could not read the pods. A load above the average then says nothing of
    /// their headroom.
    fn lacks_resources(&self, row: &ServiceRow) -> bool {
        let mut not_judged = self.preview.iter().flat_map(|it| &it.not_judged);
        let service = row.key();
        not_judged.any(|it| it.reason == NoForecast::Resources && *it.service == *service)
    }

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
        return Err(matched(&failures).unwrap_or(incomplete));
    }

    let mut unchecked = Failures::new();
    for row in rows {
        for condition in conditions {
            match condition.cause(row, basis) {
                Some(_) if *condition == FailOn::Drift && basis.lacks_settings => {
                    let cause = "its hints may fit the installation's settings, which are unknown";
                    add(&mut unchecked, row.key(), Some(cause.to_owned()));
                }
                Some(cause) => add(&mut failures, row.key(), Some(cause)),
                None => add(&mut unchecked, row.key(), condition.obstacle(row)),
            }
        }
    }
    if let Some(failure) = matched(&failures) {
        return Err(failure);
    }
    if needs_cluster && basis.selects_nothing {
        return Err(Failure::usage(
            "--fail-on can't be checked, because no Service is selected",
        ));
    }
    if conditions.contains(&FailOn::Overload) {
        add_unknown_loads(&mut unchecked, basis)?;
    }
    if unchecked.is_empty() {
        return Ok(());
    }
    let message = describe("--fail-on is not checked for", &unchecked);
    Err(Failure::usage(message))
}

/// Adds the Services that could be overloaded unnoticed. Fails if nothing is measured.
fn add_unknown_loads(unchecked: &mut Failures, basis: &Basis) -> Result<(), Failure> {
    let is_from_files = basis.input.as_ref().is_some_and(|it| it.is_from_files);
    if !basis.has_samples {
        let advice = if is_from_files {
            "; add the output of `kubectl get podmetrics -A -o yaml`"
        } else {
            ""
        };
        return Err(Failure::usage(format!(
            "--fail-on overload can't be checked without metrics of the pods{advice}"
        )));
    }
    let mut causes = basis.loads.unknown.clone();
    for it in basis.preview.iter().flat_map(|it| &it.not_judged) {
        causes.insert(it.service.to_string(), it.reason.cause(is_from_files));
    }
    for (service, cause) in causes {
        add(unchecked, service, Some(cause));
    }
    Ok(())
}

/// Why each object fails the gate.
type Failures = BTreeMap<String, BTreeSet<String>>;

fn add(failures: &mut Failures, object: String, cause: Option<String>) {
    if let Some(cause) = cause {
        failures.entry(object).or_default().insert(cause);
    }
}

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

fn matched(failures: &Failures) -> Option<Failure> {
    if failures.is_empty() {
        return None;
    }
    Some(Failure::failed(describe("--fail-on matches", failures)))
}

/// The `heading` with some names, and then a line for each cause.
fn describe(heading: &str, failures: &Failures) -> String {
    let names = words::short_list(&failures.keys().collect::<Vec<_>>());
    let mut lines = vec![format!("{heading} {names}")];
    for (object, causes) in failures {
        for cause in causes {
            lines.push(words::printable(&format!("  {object}: {cause}")));
        }
    }
    lines.join("\n")
}
