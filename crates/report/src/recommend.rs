//! The way from a cluster as it is to the saving: one plan, its action for each Service, and the
//! totals. Only this module proposes settings.
//!
//! | file | job |
//! |---|---|
//! | `plan.rs` | the Namespaces to annotate, and the limit on rewrites |
//! | `effect.rs` | what that annotation does to a Service |
//! | `choice.rs` | the rules that choose the action for one Service |
//! | `choice/opt_in.rs` | those among them that give Overlap |
//! | `choice/same_zone.rs` | those that give `PreferSameZone` |
//! | `choice/refusal.rs` | the wording of objections |
//! | `choice/no_action.rs` | the verdict of `explain`, for a Service that no action would help |
//! | `choice/steps.rs` | how far the load loop will narrow a spread |
//! | `verdict.rs` | their result |
//! | `guess.rs` | the refusals that an annotation overrules |
//! | `overlap.rs` | the plan under Overlap, and its safe start |
//! | `change.rs` | the field and the annotations of an action, and its undo |
//! | `threads.rs` | what the statement of several threads would add |
//! | `threshold.rs` | what a higher threshold would add |
//! | `namespaces.rs` | the annotation's part of the plan, and what it has reached |
//! | `work.rs` | what more work would add to a Service |
//! | `savings.rs` | the past, present and possible savings of each Namespace |
//! | `comparison.rs` | the cost and the risks of the plan, beside those of `PreferSameZone` |
//! | `rank.rs` | the order of the Services |
//! | `totals.rs` | the traffic in zone and the cost of all |

mod change;
mod choice;
mod comparison;
mod effect;
mod guess;
mod namespaces;
mod overlap;
mod plan;
mod rank;
mod savings;
mod threads;
mod threshold;
mod totals;
mod verdict;
mod work;

use std::sync::Arc;

use serde::Serialize;
use zonewise_hints::cluster::facts::data_plane::IgnoringNodes;
use zonewise_hints::cluster::metadata::annotations::FOLLOWS_HINTS;
use zonewise_hints::cluster::split;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::decide::pipeline::safe_start::would_start;
use zonewise_hints::decide::{Snapshot, Verdict};
use zonewise_hints::picks::Sizes;
use zonewise_hints::planner::keep::Quality;
use zonewise_hints::planner::reason::Skip;
use zonewise_hints::words::Keyword;

pub use self::change::{ChangeCommands, ServiceChange, ServiceSettings};
use self::choice::choose;
pub use self::comparison::{Comparison, Outcome};
use self::effect::Effect;
pub use self::namespaces::{InheritedOverlap, NamespaceOptIn, SkippedService};
use self::plan::Plan;
pub use self::plan::{WhyNoAnnotation, WithoutAnnotation};
pub use self::savings::{
    Gain, GainKind, Gains, NamespaceGains, SavingHistory, SavingReport, ServiceHistory,
};
use self::threads::threads_gain;
use self::threshold::threshold_gain;
pub use self::totals::StepTotals;
use self::verdict::Choice;
pub use self::verdict::{ProtocolGain, Steps, ThreadsGain, ThresholdGain, WhyNoAction};
use super::advice::findings::KAFKA;
use super::cost::{Credit, kubernetes_in_zone};
use super::input::filter::Filter;
use super::input::recommended::{Action, Recommended, RecommendedActions};
use super::input::survey::Survey;
use super::lists::bypassed::bypass_caveat;
use super::lists::weights::sizes;
use super::preview::PeakLoad;

/// A caveat names a Service that the totals leave out if its pods use this part of all CPU.
const LARGE: f64 = 0.05;

/// What to do with the selected Services.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Recommendation {
    /// For all of them.
    pub totals: StepTotals,
    /// The plan beside the other choices.
    pub comparison: Comparison,
    /// The annotation that applies most actions. `None` if it suits no Namespace.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub namespace_opt_in: Option<NamespaceOptIn>,
    /// The other selected Namespaces.
    pub without_annotation: Vec<WithoutAnnotation>,
    /// `None` unless a Namespace or the default mode selects Overlap.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub inherited_overlap: Option<InheritedOverlap>,
    /// What zonewise has saved, and what work beyond this plan would add.
    pub savings: SavingReport,
    /// The largest first.
    pub services: Vec<ServiceAction>,
}

/// What to do with one Service.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct ServiceAction {
    /// The Service's namespace.
    pub namespace: Arc<str>,
    /// The Service's name.
    pub name: Arc<str>,
    /// What to change now.
    pub action: Action,
    /// Whether the annotation of its Namespace does that, so that it needs no `change` of its own.
    pub by_annotation: bool,
    /// Why, in a few words.
    pub reason: Keyword,
    /// Why, as sentences with figures.
    pub message: String,
    /// Its part of the totals, from 0 to 1.
    pub share: f64,
    /// The part of its traffic that stays in zone. `None` if hints don't apply to it.
    pub in_zone: Option<Steps>,
    /// The dollars a month for its traffic that crosses zones. `None` without bytes.
    pub monthly_cost: Option<Steps>,
    /// What the statement of its protocol would add, if it lacks only that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub protocol_gain: Option<ProtocolGain>,
    /// What the statement of several threads would add, if that is much.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub threads_gain: Option<ThreadsGain>,
    /// What a threshold above the default limit would add, if that is much.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub threshold_gain: Option<ThresholdGain>,
    /// What the action sets and removes.
    pub change: ServiceChange,
    /// Always empty. Readers of the JSON may expect the key.
    overruled: [Keyword; 0],
    /// Why it has no action, if the report needs that.
    #[serde(skip)]
    pub why_no_action: Option<WhyNoAction>,
    /// Whether a guess that its pods have one thread has held it back.
    #[serde(skip)]
    pub assumes_one_thread: bool,
    /// Whether only the webhook's safe start keeps its first hints from filling a pod.
    #[serde(skip)]
    pub needs_safe_start: bool,
    /// Whether its forecast lets the load loop raise the default threshold.
    #[serde(skip)]
    pub raises_threshold: bool,
    /// Whether it has opted in, although a port suggests open connections.
    #[serde(skip)]
    pub hints_open_connections: bool,
    /// What could lead to a gain although no action does, in a few words.
    #[serde(skip)]
    pub remedy: Option<&'static str>,
    /// Whether the gain of its action is unknown, because its pods lack a usable sample.
    #[serde(skip)]
    pub lacks_forecast: bool,
    /// Why its traffic counts as without hints, in a few words.
    #[serde(skip)]
    pub bypass: Option<Keyword>,
    /// Whether the totals lack much traffic, because hints don't apply to it.
    #[serde(skip)]
    pub is_large_and_left_out: bool,
    /// Whether its bytes may be far above their estimate.
    #[serde(skip)]
    pub has_upper_estimate: bool,
    /// Whether it has the action only because its Namespace gets the annotation.
    #[serde(skip)]
    is_incidental: bool,
    /// See [`Recommended::forecast`].
    #[serde(skip)]
    forecast: Option<Quality>,
    /// The load that the safety of the action rests on, if there is one.
    #[serde(skip)]
    load: Option<PeakLoad>,
}

impl ServiceAction {
    /// `namespace/name`.
    pub fn key(&self) -> String {
        format!("{}/{}", self.namespace, self.name)
    }

    fn for_reports(self) -> (String, Recommended) {
        let key = self.key();
        let recommended = Recommended {
            action: self.action,
            is_incidental: self.is_incidental,
            forecast: self.forecast,
            reason: self.reason,
            message: self.message,
            in_zone_share: self.in_zone.map(|it| it.end),
            is_warning: self.why_no_action == Some(WhyNoAction::UnsafeSettings),
        };
        (key, recommended)
    }

    /// The part of all traffic that would no longer cross zones in the end.
    pub fn gain(&self) -> f64 {
        let gain = self.in_zone.map_or(0.0, |it| it.end - it.now);
        self.share * gain
    }

    /// Whether the action rests on a guess of the pods' CPU capacity.
    pub fn assumes_capacity(&self) -> bool {
        self.load.is_some_and(|it| it.is_capacity_assumed)
    }

    /// Whether the action rests on one sample, and not on the week's peak.
    pub fn lacks_history(&self) -> bool {
        self.load.is_some_and(|it| !it.has_history)
    }

    /// Whether the action takes unready pods for idle, because they have no sample.
    pub fn lacks_unready_sample(&self) -> bool {
        self.load.is_some_and(|it| it.lacks_unready_sample)
    }

    /// Whether the action assumes that a recent change of the pods was small.
    pub fn assumes_small_change(&self) -> bool {
        self.load.is_some_and(|it| it.assumes_small_change)
    }
}

impl Recommendation {
    /// The Services that have an action.
    pub fn changed(&self) -> impl Iterator<Item = &ServiceAction> {
        self.services.iter().filter(|it| it.action != Action::None)
    }

    /// The `namespace/name` of the Services that pass the `test`, the largest first.
    pub fn names(&self, test: fn(&ServiceAction) -> bool) -> Vec<String> {
        let services = self.services.iter().filter(|it| test(it));
        services.map(ServiceAction::key).collect()
    }

    /// Withdraws the actions that the annotation applies.
    pub fn keep_own_settings(&mut self) {
        for service in self.services.iter_mut().filter(|it| it.by_annotation) {
            service.action = Action::None;
            service.change = ServiceChange::default();
            service.message =
                "Annotate its Namespace as the plan says, or omit --own-settings.".into();
        }
    }

    /// Whether any Service has an action.
    pub fn has_changes(&self) -> bool {
        self.changed().next().is_some()
    }

    /// The Services whose load [`Self::new`] needs. A name only selects a Service, so its action
    /// is the one that it has in the plan for its Namespace.
    pub fn scope(cluster: &Cluster, filter: &Filter) -> Filter {
        filter.widened(cluster)
    }

    /// The actions for other reports.
    pub fn for_reports(survey: &Survey<'_>, filter: &Filter) -> RecommendedActions {
        let survey = &with_known_data_plane(survey);
        let actions = Plan::new(survey, filter).into_actions(survey).into_iter();
        actions.map(ServiceAction::for_reports).collect()
    }

    /// The same for only those Services whose safe start is still to come. It needs no plan.
    pub fn forecasts(survey: &Survey<'_>, filter: &Filter) -> RecommendedActions {
        let survey = &with_known_data_plane(survey);
        let mut all = RecommendedActions::new();
        for name in filter.services(survey.cluster) {
            let snapshot = Snapshot::take(survey.cluster, Some(&name));
            if would_start(&snapshot, &name, survey.settings)
                && let Some(choice) = choose(survey, survey.cluster, &name, Effect::None)
                && choice.verdict.action == Action::None
            {
                let sizes = sizes([&choice.row].into_iter());
                all.extend([choice.finish(survey, &sizes, false).for_reports()]);
            }
        }
        all
    }

    /// For the Services of the `filter`.
    pub fn new(survey: &Survey<'_>, filter: &Filter) -> Self {
        Self::with_history(survey, filter, None)
    }

    /// The same with the sum of what zonewise has saved in the `history`.
    pub fn with_history(
        survey: &Survey<'_>,
        filter: &Filter,
        history: Option<&SavingHistory>,
    ) -> Self {
        let survey = &with_known_data_plane(survey);
        let scope = Self::scope(survey.cluster, filter);
        let mut plan = Plan::new(survey, &scope).select(survey, filter);
        for choice in &mut plan.choices {
            choice.credit = credit(survey, choice);
            // Find out what only the guess of one thread withholds.
            choice.threads_gain = threads_gain(survey, &plan.cluster, choice);
            choice.threshold_gain = threshold_gain(survey, choice);
        }

        Self {
            totals: StepTotals::of(survey, &plan.sizes, &plan.choices),
            comparison: Comparison::of(survey, &plan.sizes, &plan.choices),
            namespace_opt_in: NamespaceOptIn::of(survey, &plan),
            without_annotation: std::mem::take(&mut plan.without_annotation),
            inherited_overlap: InheritedOverlap::of(survey, &plan.sizes, &plan.choices),
            savings: SavingReport::of_plan(survey, &plan.sizes, &plan.choices, history, filter),
            services: plan.into_actions(survey),
        }
    }
}

impl Plan {
    fn into_actions(self, survey: &Survey<'_>) -> Vec<ServiceAction> {
        let is_annotated = !self.annotated.is_empty();
        let finish = |choice: Choice| choice.finish(survey, &self.sizes, is_annotated);
        self.choices.into_iter().map(finish).collect()
    }
}

/// The credit of an opted-in Service counts all address types.
fn credit(survey: &Survey<'_>, choice: &Choice) -> Credit {
    let name = &choice.service;
    if !survey.is_opted_in(name) {
        return Credit::of([&choice.row], None);
    }
    let baseline = kubernetes_in_zone(survey.cluster, survey.settings, name);
    Credit::of(&choice.rows, baseline)
}

/// An unknown data plane is a caveat of the whole report, and stops no action.
fn with_known_data_plane<'a>(survey: &Survey<'a>) -> Survey<'a> {
    let mut survey = *survey;
    if survey.data_plane.ignoring == IgnoringNodes::Unknown {
        survey.data_plane.ignoring = IgnoringNodes::None;
    }
    survey
}

impl Choice {
    fn finish(self, survey: &Survey<'_>, sizes: &Sizes, is_annotated: bool) -> ServiceAction {
        let (namespace, name) = split(&self.service);
        let bypass = bypass_caveat(&self.row);
        let is_of_owner = self.verdict.why_no_action == Some(WhyNoAction::OtherOwner);
        let can_be_overruled = self.if_overruled.is_some() || is_of_owner;
        let mut message = self.verdict.message.clone();
        let mut remedy = self.verdict.remedy;
        if let Some(bypass) = bypass {
            let is_reason = bypass.rule.is_some() && self.verdict.caveat == bypass.rule;
            let is_in_row = is_reason
                || self.verdict.action != Action::None
                || self.verdict.why_no_action == Some(WhyNoAction::Done);
            if bypass.kind == KAFKA && is_in_row {
                remedy = Some("fetching from a replica in the same zone (client.rack)");
            }
            if !is_reason {
                let summary = &bypass.summary;
                message = format!("{message} The totals count no gain: {summary}.");
            }
            // The annotation would change only the totals.
            if bypass.is_guess() && !can_be_overruled {
                message =
                    format!("{message} If clients use its cluster IP, set {FOLLOWS_HINTS}=true.");
            }
        }
        if can_be_overruled {
            message = format!(
                "{message} If you know better, annotate the Service with {FOLLOWS_HINTS}=true, and \
                 ask again."
            );
        }
        let bytes = survey.traffic.and_then(|it| it.bytes(&self.service));
        ServiceAction {
            by_annotation: is_annotated && self.is_by_annotation(),
            bypass: bypass.map(|it| it.summary.clone()),
            lacks_forecast: self.verdict.lacks_forecast,
            is_incidental: self.verdict.is_incidental,
            protocol_gain: self.protocol_gain(survey),
            overruled: [],
            remedy,
            is_large_and_left_out: self.in_zone().is_none()
                && self.left_out >= LARGE
                && !self.lacks_input,
            has_upper_estimate: bytes.is_some_and(|it| it.upper.is_some()),
            namespace: namespace.into(),
            name: name.into(),
            share: sizes.share(&self.service),
            in_zone: self.in_zone(),
            monthly_cost: self.monthly_cost(survey),
            threads_gain: self.threads_gain,
            threshold_gain: self.threshold_gain,
            raises_threshold: self.verdict.raises_threshold,
            hints_open_connections: self.row.decision == Verdict::Hints
                && self.row.safety_net.is_none()
                && self.row.caveat(Skip::OpenConnections.as_str()).is_some(),
            action: self.verdict.action,
            reason: self.verdict.reason,
            message,
            change: self.verdict.change,
            why_no_action: self.verdict.why_no_action,
            assumes_one_thread: self.verdict.assumes_one_thread,
            needs_safe_start: self.verdict.needs_safe_start,
            forecast: self
                .verdict
                .forecast
                .filter(|_| self.verdict.action == Action::None && self.verdict.needs_safe_start),
            load: self.verdict.load,
        }
    }
}
