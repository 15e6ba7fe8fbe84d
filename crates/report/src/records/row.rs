//! One line of the list of Services.

use std::cmp::Reverse;
use std::hash::{Hash, Hasher};
use std::ops::Deref;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zonewise_hints::cluster::split;
use zonewise_hints::cluster::usage::utilization::Pressure;
use zonewise_hints::decide::{Decision, Verdict};
use zonewise_hints::planner::reason::{Reason, ReasonName};
use zonewise_hints::settings::Mode;
use zonewise_hints::trials::MIN_CHANGE;
use zonewise_hints::words::{Keyword, count, share};
use zonewise_load::has_headroom;

use super::category::Category;
use super::counting::{Counting, has_unknown_share};
use super::facts::{AddedRewrites, Labels, ObjectFault, Size, has_hint_problem};
use super::trouble::{Trouble, dead_pods};
use crate::advice::Advice;
use crate::advice::findings::FAILING_ZONE;
use crate::advice::output::{DoubtReport, Placement};
use crate::facts::measured::MeasuredReport;
use crate::input::recommended::Recommended;
use crate::input::traffic::TrafficReport;
use crate::safety_net::NetReport;
use crate::trials::dry_run::DryRun;
use crate::trials::figures::{QualityReport, ServiceFigures};
use crate::trials::gaps;

/// The decision for a Service's endpoints of one address type, and its effect.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ServiceRow {
    /// The Service's namespace; empty for slices without a Service.
    pub namespace: Arc<str>,
    /// The Service's name; empty for slices without a Service.
    pub name: Box<str>,
    /// The fields that equal rows share in memory. A row dereferences to them.
    #[serde(flatten)]
    pub details: Arc<RowDetails>,
    /// `None` if nothing measures the Service. It is apart from `details`, because no two Services have the same load.
    pub measured: Option<Arc<MeasuredReport>>,
    /// `None` if the Service has no measured bytes.
    pub traffic: Option<Arc<TrafficReport>>,
    /// `None` if the objects are sound, or if the row's reason names what is wrong.
    #[serde(rename = "flaw", skip_serializing_if = "Option::is_none")]
    pub fault: Option<ObjectFault>,
    /// `None` if no hint changes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub added_rewrites: Option<AddedRewrites>,
    /// `None` unless the safety net covers the Service.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub safety_net: Option<Box<NetReport>>,
    /// Whether the measured load is above the threshold, but every pod is known to have headroom.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub uneven: bool,
    /// `None` unless a command has asked `recommend`, and that has an action or a reason for no hints.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub recommended: Option<Box<Recommended>>,
    /// What the Service counts by in totals.
    #[serde(default, skip_serializing_if = "Size::is_unknown")]
    pub size: Size,
    /// For readers of the JSON.
    #[serde(default, skip_serializing_if = "Labels::is_empty")]
    pub labels: Labels,
    /// Whether the pods were short of CPU when the row was built.
    #[serde(skip)]
    pub(crate) pressure: Option<Pressure>,
    /// Whether the decided hints are a problem at any load.
    #[serde(skip)]
    pub(crate) has_hint_problem: bool,
    /// The cause of `problem`.
    #[serde(skip)]
    pub(crate) trouble: Option<Trouble>,
    /// The traffic in zone with the decided hints, once all of their gain counts.
    #[serde(skip)]
    pub(crate) planned_in_zone: Option<f64>,
    /// Whether any gain depends on the unknown share of a zone without pods.
    #[serde(skip)]
    pub(crate) has_unknown_share: bool,
}

impl Deref for ServiceRow {
    type Target = RowDetails;

    fn deref(&self) -> &RowDetails {
        &self.details
    }
}

/// The part of a row that Services can share. Most Services are small, so many have equal figures.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RowDetails {
    /// `IPv4`, `IPv6` or `FQDN`.
    pub address_type: Keyword,
    /// The source of the opt-in, such as `topology-mode`.
    pub opt_in: Option<Keyword>,
    /// `Auto`, `Overlap` or `PreferZone`.
    pub heuristic: Option<Keyword>,
    /// The heuristic, or else `PreferSameZone`, `PreferSameNode` or `Disabled`.
    pub requested: Option<Keyword>,
    /// Only `Active` applies the decision.
    pub mode: Mode,
    /// The decision once the slices stop changing.
    pub decision: Verdict,
    /// The reason for any decision other than `Hints`.
    pub reason: Option<Keyword>,
    /// How the totals count this row.
    pub category: Category,
    /// The number of ready endpoints. Duplicates count once.
    pub ready_endpoints: usize,
    /// If the Service had no hints.
    pub without_hints: QualityReport,
    /// With the stored hints. Includes ignored slices, because kube-proxy reads them.
    pub now: QualityReport,
    /// The traffic in zone that the stored hints plan beyond `now`, and that does not count yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub uncounted_in_zone: Option<f64>,
    /// With the decided hints, even if mode `Observe` does not write them.
    pub after: QualityReport,
    /// Whether the decided hints differ from the stored hints.
    pub changes: bool,
    /// Whether the controller needs to write a slice. Always false unless the mode is `Active`.
    pub drifted: bool,
    /// Whether the verdict is any other than `Healthy` and `NotMeasured`.
    pub problem: bool,
    /// The reason or the remedies in a few words; may be empty.
    pub why: String,
    /// `None` unless moving pods would gain.
    pub placement: Option<Box<Placement>>,
    /// The facts that speak against the figures.
    pub doubts: Box<[DoubtReport]>,
}

// No figure is NaN.
impl Eq for RowDetails {}

impl RowDetails {
    /// Whether the Service is opted in, and its decided hints keep less traffic in zone than its stored ones. Installing or
    /// activating zonewise then raises its cost.
    pub fn loses_by_decision(&self) -> bool {
        let Some((now, after)) = self.now.in_zone_share.zip(self.after.in_zone_share) else {
            return false;
        };
        self.opt_in.is_some() && self.changes && now - after >= MIN_CHANGE
    }
}

impl Hash for RowDetails {
    fn hash<H: Hasher>(&self, state: &mut H) {
        // Hashing only some fields is valid, because equal rows still get equal hashes.
        (self.ready_endpoints, self.now, self.after, &self.why).hash(state);
    }
}

impl ServiceRow {
    /// Builds the row from the decision, the figures of the stored and of the decided hints, and the advice.
    pub(crate) fn new(
        run: &DryRun<'_>,
        (now, after): (&ServiceFigures, &ServiceFigures),
        net: Option<NetReport>,
        advice: &Advice<'_>,
        measured: Option<MeasuredReport>,
        recommended: Option<&Recommended>,
    ) -> Self {
        let Decision {
            reason,
            params,
            mode,
            ..
        } = &run.overall;
        let heuristic = params.as_ref().map(|params| params.heuristic.as_str());
        let requested = match reason {
            Some(Reason::LeftToKubernetes) => Some("PreferSameZone"),
            Some(Reason::PreferSameNode) => Some("PreferSameNode"),
            Some(Reason::OptedOut) => Some("Disabled"),
            _ => heuristic,
        };

        let category = Category::of(run, after.ready);
        let drifted = run.needs_write && *mode == Mode::Active;
        let is_overloaded = measured.as_ref().is_some_and(|it| it.overloaded);
        let has_hint_problem = has_hint_problem(run, advice, category);
        let pressure = run.cpu.pods.and_then(|it| it.pressure);
        let is_faulty = drifted || has_hint_problem;
        let trouble = Trouble::of(run, after, net.as_ref(), measured.as_ref(), is_faulty);
        let lacks_hints = matches!(category, Category::NotOptedIn | Category::Stripped);
        let (mut now_effect, mut after_effect) = match advice.takeover() {
            Some((own, planned)) => (now.report(Some(own)), after.report(Some(planned))),
            None => (now.effect(run), after.effect(run)),
        };
        // The decided hints lack the safe start, from which the load may allow only a few steps.
        let mut forecast = recommended.and_then(|it| it.forecast);
        forecast.take_if(|it| after_effect.in_zone_share < Some(it.in_zone + MIN_CHANGE));
        if forecast.is_some() {
            after_effect = after.report(forecast);
        }
        let recommended = recommended
            .filter(|it| lacks_hints || it.has_action() || it.is_warning || forecast.is_some());
        let without_hints = now.report_without_hints();
        let counting = Counting::new(run, without_hints);
        let uncounted_in_zone = counting.take_uncounted(&mut now_effect);
        let uncounted_after = counting.take_uncounted(&mut after_effect).unwrap_or(0.0);
        let mut placement = advice.placement().map(Box::new);
        if let Some(placement) = &mut placement {
            counting.take_uncounted(&mut placement.result);
        }
        let details = RowDetails {
            address_type: run.address_type.as_str().into(),
            opt_in: run.opt_in_source().map(|source| source.as_str().into()),
            heuristic: heuristic.map(Into::into),
            requested: requested.map(Into::into),
            mode: *mode,
            decision: run.overall.verdict(),
            reason: reason.as_ref().map(|reason| reason.as_str().into()),
            category,
            ready_endpoints: after.ready,
            without_hints,
            now: now_effect,
            uncounted_in_zone,
            after: after_effect,
            changes: run.before != run.after,
            drifted,
            problem: trouble.is_some(),
            why: String::new(),
            placement,
            doubts: advice.caveats(),
        };
        let mut row = Self {
            measured: measured.map(Arc::new),
            fault: ObjectFault::of(run, category),
            added_rewrites: AddedRewrites::of(run),
            safety_net: net.map(Box::new),
            uneven: is_overloaded && run.cpu.pods.is_some_and(has_headroom),
            recommended: recommended.cloned().map(Box::new),
            pressure,
            has_hint_problem,
            trouble,
            planned_in_zone: after_effect.in_zone_share.map(|it| it + uncounted_after),
            has_unknown_share: has_unknown_share(run, now),
            ..Self::of(run.service, details)
        };
        let why = why(run, &row, advice, dead_pods(run, after));
        let details = Arc::make_mut(&mut row.details);
        details.why = why;

        // The decision and its figures would rest on what the files lack.
        if let Some(gap) = run.gap {
            details.decision = Verdict::Kept;
            details.reason = Some(ReasonName::IncompleteInput.as_str().into());
            details.why = gaps::brief(gap).into();
            if trouble == Some(Trouble::Overload) {
                details.why.insert_str(0, "a pod is overloaded; ");
            }
            details.without_hints = QualityReport::default();
            details.now = QualityReport::default();
            details.uncounted_in_zone = None;
            details.after = QualityReport::default();
            row.planned_in_zone = None;
        }
        row.labels = Labels {
            preview: row.is_preview(),
            lacks_ceiling: category == Category::LeftToKubernetes
                && !drifted
                && (has_hint_problem || is_overloaded),
            loses_by_decision: row.loses_by_decision(),
        };
        row
    }

    /// The only row of a Service whose decision panicked.
    pub fn panicked(service: &str, mode: Mode) -> Self {
        let details = RowDetails {
            address_type: "IPv4".into(),
            opt_in: None,
            heuristic: None,
            requested: None,
            mode,
            decision: Verdict::Kept,
            reason: Some(ReasonName::Panic.as_str().into()),
            category: Category::Kept,
            ready_endpoints: 0,
            without_hints: QualityReport::default(),
            now: QualityReport::default(),
            uncounted_in_zone: None,
            after: QualityReport::default(),
            changes: false,
            drifted: false,
            problem: true,
            why: "deciding panicked".to_owned(),
            placement: None,
            doubts: Box::default(),
        };
        Self {
            has_hint_problem: true,
            trouble: Some(Trouble::FaultyHints),
            ..Self::of(service, details)
        }
    }

    fn of(service: &str, details: RowDetails) -> Self {
        let (namespace, name) = split(service);
        Self {
            namespace: namespace.into(),
            name: name.into(),
            details: Arc::new(details),
            measured: None,
            traffic: None,
            fault: None,
            added_rewrites: None,
            safety_net: None,
            uneven: false,
            recommended: None,
            labels: Labels::default(),
            pressure: None,
            has_hint_problem: false,
            trouble: None,
            planned_in_zone: None,
            has_unknown_share: false,
            size: Size::default(),
        }
    }

    /// Whether the hints of Kubernetes overload a pod or a region, as measured or as planned.
    pub fn lacks_ceiling(&self) -> bool {
        self.labels.lacks_ceiling
    }

    /// Whether the stored or the decided hints are a problem at any load.
    pub fn has_faulty_hints(&self) -> bool {
        self.drifted || self.has_hint_problem
    }

    /// The one of a Service's `rows` that stands for it: that of the first address type with the
    /// most endpoints.
    pub(crate) fn main<'a>(rows: impl IntoIterator<Item = &'a Self>) -> Option<&'a Self> {
        let rows = rows.into_iter();
        rows.min_by_key(|row| (Reverse(row.ready_endpoints), &row.address_type))
    }

    /// `namespace/name`.
    pub fn key(&self) -> String {
        format!("{}/{}", self.namespace, self.name)
    }

    /// The busiest measured load above the mean, if it is known.
    pub fn measured_overload(&self) -> Option<f64> {
        self.measured.as_ref()?.worst_overload
    }

    /// Under the safety net, the fullest pod's share of its CPU capacity. Lists show it in place of
    /// the loads above the average.
    pub(crate) fn fullest(&self) -> Option<f64> {
        self.safety_net.as_ref()?.fullest
    }

    /// Whether the measured load exceeds the ceiling by more than the margin.
    pub fn is_overloaded(&self) -> bool {
        self.measured.as_ref().is_some_and(|it| it.overloaded)
    }

    /// Whether its stored hints keep more traffic in zone than no hints do, counted or not.
    pub(crate) fn gains_by_stored_hints(&self) -> bool {
        let uncounted = self.uncounted_in_zone.unwrap_or(0.0);
        let shares = self.now.in_zone_share.zip(self.without_hints.in_zone_share);
        shares.is_some_and(|(now, unhinted)| now + uncounted - unhinted >= MIN_CHANGE)
    }

    /// The reason, unless there is none or this version does not know it.
    pub fn reason_name(&self) -> Option<ReasonName> {
        self.reason.as_ref()?.parse().ok()
    }

    /// Whether the Service's traffic may bypass kube-proxy. Bytes that are
    /// measured for the Service itself lift this caveat.
    pub fn may_bypass_hints(&self) -> bool {
        self.doubts.iter().any(DoubtReport::is_about_bypass)
    }

    /// Whether `next` gives the advice the same inputs as the row's own measurement. The rest of the
    /// row then stays as it is. The caller checks that `next` comes with no failing zone.
    pub(crate) fn has_same_inputs(&self, next: Option<&MeasuredReport>) -> bool {
        let unmeasured = MeasuredReport::default();
        let old = self.measured.as_deref().unwrap_or(&unmeasured);
        let new = next.unwrap_or(&unmeasured);

        // In these states, advice reads figures that a row does not keep, such as the overload of each zone.
        let had_failing_zone = self.caveat(FAILING_ZONE).is_some();
        if old.overloaded || new.overloaded || had_failing_zone {
            return false;
        }
        // Under the hints of Kubernetes, a measured load replaces the planned one as the sign of a problem.
        if self.category == Category::LeftToKubernetes
            && old.worst_overload.is_some() != new.worst_overload.is_some()
        {
            return false;
        }
        // Advice trusts a demand less if it comes from one sample.
        if old.weights.is_some() && old.one_sample != new.one_sample {
            return false;
        }
        old.weights == new.weights
    }

    /// The caveat with this `code`, if the row has it.
    pub(crate) fn caveat(&self, code: &str) -> Option<&DoubtReport> {
        self.doubts.iter().find(|it| it.kind == code)
    }

    /// Whether the in-zone share is known both with the stored and with the decided hints.
    pub(crate) fn has_in_zone_shares(&self) -> bool {
        self.now.in_zone_share.is_some() && self.after.in_zone_share.is_some()
    }

    /// Whether the row has a share of traffic across zones that a price can apply to.
    pub(crate) fn can_have_cost(&self) -> bool {
        self.category != Category::Ineligible && self.has_in_zone_shares()
    }

    /// The result with the advised move of pods, or else with the decided hints.
    pub fn possible(&self) -> QualityReport {
        match &self.placement {
            Some(placement) => placement.result,
            None => self.after,
        }
    }

    /// Whether the category says what zonewise would do, because the mode keeps it from writing.
    pub fn is_preview(&self) -> bool {
        self.mode != Mode::Active && matches!(self.category, Category::Hinted | Category::Stripped)
    }
}

/// The state, the problem and the advice, each in a few words.
fn why(run: &DryRun<'_>, row: &ServiceRow, advice: &Advice<'_>, dead_pods: usize) -> String {
    let net = row.safety_net.as_ref().map(|net| net.brief());
    let mut parts = Vec::from_iter(net.as_deref());
    if !run.is_settled {
        parts.push("hints do not settle");
    } else if run.needs_write {
        parts.push(match run.overall.mode {
            Mode::Active => "drifted",
            Mode::Observe | Mode::Off => "mode Observe",
        });
    }

    let recommended = row.recommended.as_deref();
    let mut brief = advice.brief();
    // Advice on pods would distract from hints that could fill one.
    if recommended.is_some_and(|it| it.is_warning) {
        brief = None;
    }
    let action = recommended.map(Recommended::brief);
    let reason = run.overall.reason.as_ref().map(brief_reason);
    match row.category {
        Category::LeftToKubernetes if net.is_some() => {}
        Category::NoReadyEndpoint if row.fault.is_some() || run.is_down() => {}
        Category::LeftToKubernetes | Category::NoReadyEndpoint | Category::Excluded => {
            parts.push(row.category.label());
        }
        // The finding or the advice below takes the place of the reason.
        Category::Stripped if advice.is_futile() => {}
        Category::Skipped => parts.extend(reason.as_deref()),
        _ if brief.is_some() => {}
        Category::NotOptedIn if action.is_some() => {}
        _ => parts.extend(reason.as_deref()),
    }

    parts.extend(row.fault.map(ObjectFault::brief));
    let dead = count(dead_pods, "dead pod");
    if dead_pods > 0 {
        parts.push(&dead);
    }

    match row.trouble {
        Some(Trouble::Flapping) => parts.push(Trouble::FLAPPING),
        Some(Trouble::NoReadyPod) => parts.push(Trouble::NO_READY_POD),
        _ => {}
    }

    if row.loses_by_decision() {
        parts.push("less stays in zone");
    }
    parts.extend(row.pressure.map(Pressure::brief));
    if row.uneven {
        parts.push("uneven");
    } else if row.is_overloaded() {
        parts.push("overloaded");
    } else if row.trouble == Some(Trouble::Overload) && row.pressure.is_none() {
        parts.push("a pod is nearly full");
    } else if advice.has_overloaded_region() {
        parts.push("a region is overloaded");
    } else if advice.needs_ceiling() {
        parts.push("planned overload");
    }

    let finding = advice.brief_finding();
    // The reason of a skip comes from the same facts as the finding.
    let is_skipped = row.category == Category::Skipped;
    if !is_skipped && recommended.is_none_or(|it| Some(&*it.reason) != finding) {
        parts.extend(finding);
    }
    parts.extend(brief.as_deref());
    parts.extend(action.as_deref());
    let uncounted = format!("{} more not yet counted", share(row.uncounted_in_zone));
    if row.uncounted_in_zone.is_some() {
        parts.push(&uncounted);
    }
    if parts.is_empty() && run.has_raised_threshold() {
        parts.push("threshold raised for spare CPU");
    } else if parts.is_empty()
        && run
            .learned_weights()
            .is_some_and(|it| !it.tuning().is_start)
    {
        parts.push("weights learned from load");
    }
    parts.join("; ")
}

/// The reason in a few words. A rare reason keeps its name.
fn brief_reason(reason: &Reason) -> String {
    let words = match reason {
        Reason::InRegion { reason, .. } => return brief_reason(reason),
        Reason::InvalidAnnotation { key, .. } => return format!("invalid annotation {key}"),
        Reason::Skipped(skip) => return format!("skipped: {}", skip.brief()),
        Reason::InsufficientNodeInfo { .. } | Reason::NodesReadyInOneZoneOnly { .. } => {
            "nodes allow no hints"
        }
        Reason::Shortfall(_) | Reason::NoOverlap { .. } | Reason::PortBelowMinimum { .. } => {
            "too few endpoints"
        }
        Reason::NoZoneSpecified(_) | Reason::NoBetterThanNone { zoneless: Some(_) } => {
            "endpoints lack a zone"
        }
        Reason::NoBetterThanNone { .. } => "hints would not help",
        Reason::ZoneNotNamed { .. } => "can't name every zone",
        Reason::NotOptedIn => "not opted in",
        Reason::OptedOut => "opted out",
        Reason::OtherHeuristic { .. } => "unknown topology-mode",
        Reason::InternalTrafficPolicyLocal => "traffic stays on its node",
        Reason::Headless => "no cluster IP",
        Reason::ReservedService => "system Service, always left alone",
        Reason::ModeOff => "mode Off",
        Reason::UnreadableObject { .. } => ObjectFault::MalformedObject.brief(),
        _ => reason.as_str(),
    };
    words.to_owned()
}
