//! Chooses the action for one Service. The first rule that applies wins:
//!
//! 1. An exclusion, an opt-out or an accelerator allows no action. An opted-in Service also gets
//!    none if its first hints could fill a pod, because zonewise writes those once it is installed.
//! 2. A Service under the safety net, or with Overlap, stays as it is, and shows its verdict.
//! 3. A Service with `PreferSameZone` alone gets `SafetyNet`.
//! 4. A Service that would gain gets `Overlap`, if the webhook would give it a safe start and the
//!    limit on rewrites has room.
//! 5. A candidate gets `PreferSameZone` if rule 4 gives it nothing, or if the data plane needs a
//!    setting on the Service anyway.
//!
//! Whatever these rules say, a Service that the plan's annotation changes has that as its action.
//! No rule gives an action if the data plane is known to reset the Service's connections.
//! With over eight zones to plan as one, only rule 5 gives an action. No action takes a Service
//! back, so whoever follows the actions twice has nothing left to do.

mod no_action;
mod opt_in;
mod refusal;
mod same_zone;
mod steps;

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use zonewise_hints::cluster::facts::suitability::{Objection, other_owner};
use zonewise_hints::cluster::metadata::annotations::{SPREAD, TopologyMode};
use zonewise_hints::cluster::records::service::ServiceRecord;
use zonewise_hints::cluster::store::{Cluster, ServiceState};
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::policy::{NetSwitch, Policy};
use zonewise_hints::planner::floor::EVEN;
use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_hints::planner::reason::ReasonName;
use zonewise_hints::planner::zone_set::ZoneSet;
use zonewise_hints::settings::Mode;
use zonewise_hints::words::{sentence, share};
use zonewise_load::Silence;

use super::change::ServiceChange;
use super::effect::Effect;
use super::guess::guesses;
use super::overlap::OverlapTrial;
use super::verdict::{ActionVerdict, Choice, OPTED_OUT, WhyNoAction};
use crate::advice::findings::INVALID_ANNOTATION;
use crate::advice::output::DoubtReport;
use crate::cost::Credit;
use crate::input::recommended::Action;
use crate::input::survey::{Depth, Survey};
use crate::preview::outlook::{Protection, outlook};
use crate::preview::{FULL, NoForecast, PeakLoad};
use crate::records::category::Category;
use crate::records::facts::ObjectFault;
use crate::records::row::ServiceRow;
use crate::records::service::{ServiceAnalysis, ServiceReport};
use crate::trials::dry_run::DryRun;
use crate::trials::gaps::missing_input;

const FEW_PODS: &str = "too few pods";
const IGNORED: &str = "hints are ignored";
const NO_DATA: &str = "not enough data";
const UNPROTECTED: &str = "the net can't protect it";

/// For the Service `namespace/name`, on which the annotations of the `planned` cluster have this
/// `effect`. `None` if only its slices exist.
pub(super) fn choose(
    survey: &Survey<'_>,
    planned: &Cluster,
    name: &Arc<str>,
    effect: Effect,
) -> Option<Choice> {
    let state = survey.cluster.service(name)?;
    let judge = |survey: &Survey<'_>| judge(survey, planned, name, effect);
    let mut choice = judge(survey)?;
    let is_by_rules = effect == Effect::Placed && choice.verdict.action == Action::Overlap;
    if effect.gives_overlap() && !is_by_rules {
        choice.verdict = inherited(survey, planned, &choice)?;
        return Some(choice);
    }

    if effect == Effect::Net && choice.verdict.action == Action::None {
        choice.verdict = inherited_net(survey, planned, &choice).unwrap_or(choice.verdict);
    }

    if choice.verdict.action == Action::None {
        let guesses = guesses(&choice.row, &state, &survey.objections(name));
        if !guesses.is_empty() {
            let overruled = survey.assuming(name, ServiceState::following_hints, judge);
            choice = choice.noting_guesses(overruled.flatten()?, &guesses);
        }
    }
    if let Some(owner) = other_owner(name, &state)
        && !choice.is_by_annotation()
    {
        choice = choice.respecting(owner.brief());
    }
    Some(choice)
}

/// The action of a Service that inherits Overlap by the plan, with the forecast under that plan.
fn inherited(survey: &Survey<'_>, planned: &Cluster, now: &Choice) -> Option<ActionVerdict> {
    let name = &now.service;
    let annotated = Survey {
        cluster: planned,
        ..*survey
    };
    let then = judge(&annotated, planned, name, Effect::None)?;
    let state = survey.cluster.service(name)?;
    let change = ServiceChange::overlap(survey, &state, state.service.as_deref()?);
    let message = format!(
        "It inherits Overlap once its Namespace has the annotation. Until then: {}",
        now.verdict.message
    );
    let mut verdict = ActionVerdict::act(Action::Overlap, change, "it inherits Overlap", message);

    if now.verdict.action == Action::Overlap {
        verdict.reason.clone_from(&now.verdict.reason);
        verdict.message.clone_from(&now.verdict.message);
    } else {
        verdict.is_incidental = true;
    }

    let rewrites = |it: &Choice| {
        it.row
            .added_rewrites
            .map_or(0, |it| i64::from(it.by_decision))
    };
    verdict.added_rewrites = rewrites(&then) - rewrites(now);
    verdict.needs_safe_start = then.verdict.needs_safe_start;
    verdict.raises_threshold = then.verdict.raises_threshold;
    verdict.could_fill_a_pod = then.verdict.why_no_action == Some(WhyNoAction::UnsafeSettings);
    verdict.lacks_forecast = now.measure(survey).is_none();
    let steps = then.in_zone();
    verdict.first_step = steps.map(|it| it.first_step);
    verdict.end = steps.map(|it| it.end);
    if verdict.lacks_forecast && now.effect == Effect::Placed {
        verdict.first_step = now.row.now.in_zone_share;
        verdict.end = None;
    }
    Some(verdict)
}

/// The action of a Service that the plan's annotation puts under the safety net, although the rules
/// would not. `None` if the net could do nothing for it.
fn inherited_net(survey: &Survey<'_>, planned: &Cluster, now: &Choice) -> Option<ActionVerdict> {
    let annotated = Survey {
        cluster: planned,
        ..*survey
    };
    if outlook(&annotated, &now.service).protection != Protection::Possible {
        return None;
    }
    let message = format!(
        "It gets the safety net once its Namespace has the annotation. Until then: {}",
        now.verdict.message
    );
    let change = ServiceChange::same_zone(None, true);
    Some(ActionVerdict {
        is_incidental: true,
        ..ActionVerdict::act(Action::SafetyNet, change, "it inherits the net", message)
    })
}

fn judge(
    survey: &Survey<'_>,
    planned: &Cluster,
    name: &Arc<str>,
    effect: Effect,
) -> Option<Choice> {
    let snapshot = Snapshot::take(survey.cluster, Some(name));
    let state = snapshot.service()?;
    let runs = survey.dry_runs(&snapshot, name);
    let analyses = runs.iter().map(|run| survey.analyze(run, Depth::Remedies));
    let analyses: Vec<ServiceAnalysis<'_>> = analyses.collect();
    let rows: Vec<ServiceRow> = analyses.iter().map(|it| it.row.clone()).collect();
    let row = ServiceRow::main(&rows)?.clone();
    let policy = Policy::of(&snapshot, name, survey.settings);
    let is_covered = policy.cover.is_some();
    let own_params = policy.params().filter(|it| !it.stands_in);
    let heuristic = own_params.map(|it| it.heuristic);
    let signs = survey.signs(name, state.slices.iter());
    let service = Subject {
        survey,
        planned,
        effect,
        uses_overlap: heuristic == Some(Heuristic::Overlap) && !is_covered,
        objections: survey.objections_by(name, &signs),
        has_standby_pods: signs.has_standby_pods(snapshot.tuning()),
        name,
        snapshot: &snapshot,
        state,
        record: state.service.as_deref()?,
        row: &row,
        runs: &runs,
        analyses: &analyses,
        trial: OverlapTrial::new(&runs),
        load: OnceCell::new(),
    };
    let mut verdict = service.verdict();
    let lacks_input = verdict.why_no_action == Some(WhyNoAction::NoData)
        && (service.is_malformed() || missing_input(&runs).is_some());
    let mut others = rows.iter().filter(|it| it.address_type != row.address_type);
    if verdict.why_no_action == Some(WhyNoAction::Done)
        && let Some(other) = others.find(|it| it.problem)
    {
        let message = format!(
            "Its {} endpoints have a problem: {}.",
            other.address_type, other.why
        );
        verdict = ActionVerdict::none("another address type has a problem", message);
    }
    Some(Choice {
        service: name.clone(),
        verdict,
        effect,
        lacks_input,
        load: service.load,
        row,
        rows,
        if_overruled: None,
        left_out: 0.0,
        threads_gain: None,
        threshold_gain: None,
        credit: Credit::default(),
    })
}

fn fine(message: impl Into<String>) -> ActionVerdict {
    ActionVerdict::held_back(WhyNoAction::Done, "fine as it is", message)
}

/// One Service, with all that is known about it.
struct Subject<'a> {
    survey: &'a Survey<'a>,
    /// The cluster with the plan's annotations.
    planned: &'a Cluster,
    effect: Effect,
    uses_overlap: bool,
    objections: Vec<Objection>,
    has_standby_pods: bool,
    name: &'a Arc<str>,
    snapshot: &'a Snapshot<'a>,
    state: &'a ServiceState,
    record: &'a ServiceRecord,
    row: &'a ServiceRow,
    /// One for each address type.
    runs: &'a [DryRun<'a>],
    /// One for each of the `runs`.
    analyses: &'a [ServiceAnalysis<'a>],
    trial: OverlapTrial<'a>,
    /// Many rules ask for it.
    load: OnceCell<Result<PeakLoad, NoForecast>>,
}

impl Subject<'_> {
    fn verdict(&self) -> ActionVerdict {
        let verdict = self.by_rules();
        if verdict.action != Action::None
            && let Some(refusal) = self.resets()
        {
            return refusal;
        }
        verdict
    }

    fn by_rules(&self) -> ActionVerdict {
        if self.row.reason_name() == Some(ReasonName::IncompleteInput) {
            return ActionVerdict::held_back(WhyNoAction::NoData, NO_DATA, sentence(&self.row.why));
        }
        if self.is_malformed() {
            let reason = ObjectFault::MalformedObject.brief();
            return ActionVerdict::held_back(WhyNoAction::NoData, reason, self.full_reason());
        }
        if !self.snapshot.capacity().isolation.is_empty() {
            let message = "The load during an isolation says nothing about the usual one.";
            return ActionVerdict::none("a zone is isolated", message);
        }
        if self.row.mode != Mode::Active {
            let message = format!(
                "It or its Namespace has the mode {}.",
                self.row.mode.as_str()
            );
            return ActionVerdict::none(OPTED_OUT, message);
        }
        if self.snapshot.invalid_mode().is_some() {
            let message = "Its mode is invalid, and may be a misspelt Off. Correct it first.";
            return ActionVerdict::none(INVALID_ANNOTATION, message);
        }
        // This comes first, because an exclusion from the safety net does not end an opt-in.
        if let Some(verdict) = self.unsafe_first_hints() {
            return verdict;
        }
        if let Some(verdict) = self.exclusion() {
            return verdict;
        }
        if let Some(missing) = missing_input(self.runs) {
            return ActionVerdict::held_back(WhyNoAction::NoData, NO_DATA, missing);
        }
        if let Some(verdict) = self.limited_by_device() {
            return verdict;
        }
        if self.row.safety_net.is_some() || self.must_recover_first() {
            return self.by_verdict();
        }
        if self.row.reason_name() == Some(ReasonName::LeftToKubernetes) {
            return self.add_net();
        }
        if self.uses_overlap && !self.row.has_unseen_opt_in() {
            return self.with_steps(self.by_verdict());
        }
        if self.row.reason_name() == Some(ReasonName::InvalidAnnotation) {
            return self.by_verdict();
        }
        let overlap = self.opt_in();
        let needs_own_setting = self.objections.contains(&Objection::UnseenOptIn);
        if (overlap.action == Action::Overlap && !needs_own_setting)
            || self.effect == Effect::Placed
        {
            return overlap;
        }
        self.same_zone_or(overlap)
    }

    /// The full record behind the row.
    fn full_record(&self, survey: &Survey<'_>) -> Option<ServiceReport> {
        let mut records = survey
            .records(self.name, Depth::Remedies, false)
            .into_iter();
        records.find(|it| it.row.address_type == self.row.address_type)
    }

    /// The reason for the row's decision, as `explain` gives it.
    fn full_reason(&self) -> String {
        self.full_record(self.survey)
            .map_or_default(|it| it.message)
    }

    fn is_malformed(&self) -> bool {
        self.row.reason_name() == Some(ReasonName::UnreadableObject)
    }

    /// The verdict where a spread would need more zones than a hint can name. Zones can't share pods
    /// there, so the load loop can't move traffic in steps. A spread covers the whole cluster, except
    /// under the safety net and `--region-overload`.
    fn too_many_zones(&self, is_for_net: bool) -> Option<ActionVerdict> {
        let capacity = self.survey.cluster.capacity();
        let keeps_regions = is_for_net || self.survey.settings.region_overload.is_set();
        let regions = capacity.regions().filter(|_| keeps_regions);
        let mut by_region: BTreeMap<Option<u16>, usize> = BTreeMap::new();
        for (zone, weight) in capacity.weights.iter().enumerate() {
            if *weight > 0 {
                let region = regions.map(|it| it.by_zone[zone]);
                *by_region.entry(region).or_default() += 1;
            }
        }
        let zones = by_region.into_values().max()?;
        if zones <= ZoneSet::MAX {
            return None;
        }
        let area = if regions.is_some() {
            "A region"
        } else {
            "The cluster"
        };
        let message = format!(
            "{area} has {zones} zones, and a hint can name only eight. So only Services with \
             enough headroom for PreferSameZone get an action."
        );
        Some(ActionVerdict::none("over eight zones", message))
    }

    fn measure(&self) -> Result<PeakLoad, NoForecast> {
        let measure = || PeakLoad::measure(self.survey, self.name);
        self.load.get_or_init(measure).clone()
    }

    /// The sentences behind a `caveat` of the row.
    fn in_full(&self, caveat: &DoubtReport) -> String {
        let mut analyses = self.analyses.iter();
        let finding = analyses.find_map(|it| it.advice.sentences_of(caveat));
        finding.map_or_else(|| sentence(&caveat.summary), str::to_owned)
    }

    fn lacks_data(&self, why: &NoForecast) -> ActionVerdict {
        let cause = why.cause(self.survey.platform.is_from_files);
        let message = format!("Its headroom is unknown, because {cause}.");
        let remedy = match why {
            NoForecast::Load(Silence::MissingSamples { .. }) => Some("the pods' metrics"),
            NoForecast::Load(Silence::RecentChange | Silence::Rollout) => Some("a later sample"),
            NoForecast::Resources => Some("the pods' limits"),
            _ => None,
        };
        ActionVerdict {
            remedy,
            ..ActionVerdict::held_back(WhyNoAction::NoData, NO_DATA, message)
        }
    }

    /// The spread that the Service has by its own annotation, or 0.
    fn own_spread(&self) -> u8 {
        self.snapshot.annotations().valid_spread()
    }

    /// The verdict on a Service that its owner, or Kubernetes, keeps away from zonewise.
    fn exclusion(&self) -> Option<ActionVerdict> {
        let opted_out = |message| Some(ActionVerdict::none(OPTED_OUT, message));
        match self.row.reason_name() {
            Some(ReasonName::OptedOut) => return opted_out("Its topology-mode is Disabled."),
            Some(ReasonName::OtherHeuristic) => {
                return opted_out("Its topology-mode belongs to another implementation.");
            }
            Some(ReasonName::PreferSameNode) => {
                // zonewise leaves it alone, but Kubernetes gives it zone hints too.
                let risk = self.by_connections();
                return Some(risk.unwrap_or_else(|| fine("It has PreferSameNode.")));
            }
            _ => {}
        }
        if self.record.hints_unused.is_some() {
            let message = format!("kube-proxy uses no hints for it: {}.", self.row.why);
            return Some(ActionVerdict::none(IGNORED, message));
        }
        // A malformed address type looks like an unsupported one.
        if self.row.category == Category::Ineligible
            && !self.runs.iter().any(DryRun::has_malformed_slice)
        {
            return Some(ActionVerdict::none("not eligible", self.full_reason()));
        }
        if self.snapshot.fixed_spread() == EVEN {
            let message = format!("{SPREAD} asks for an even load, on it or on its Namespace.");
            // An even spread misleads most here, because the traffic stays in its zone.
            if self.row.reason_name() == Some(ReasonName::LeftToKubernetes) {
                let message = format!(
                    "{message} Kubernetes sets the Service's hints, and ignores that spread. For an \
                     even load, remove the Service's trafficDistribution."
                );
                return Some(ActionVerdict::none("its spread has no effect", message));
            }
            return Some(ActionVerdict::none("its spread is 100%", message));
        }
        // Such a Service has no action left, so its state says more than an exclusion would.
        if self.uses_overlap {
            return None;
        }

        let inherited = self.snapshot.namespace();
        let inherited = inherited.and_then(|it| it.annotations.topology_mode.as_ref());
        if matches!(inherited, Some((_, TopologyMode::Disabled))) {
            return opted_out("The topology-mode of its Namespace is Disabled.");
        }
        if NetSwitch::of(self.snapshot) == NetSwitch::Excluded {
            return opted_out("zonewise.dev/safety-net excludes it or its Namespace.");
        }
        if self.state.facts.has_distribution && self.record.traffic_distribution.is_none() {
            return opted_out("Its trafficDistribution belongs to another implementation.");
        }
        None
    }

    fn add_net(&self) -> ActionVerdict {
        if let Some(verdict) = self.too_many_zones(true) {
            return verdict;
        }
        let ask = |survey: &Survey<'_>| outlook(survey, self.name);
        let outlook = self
            .survey
            .assuming(self.name, ServiceState::with_safety_net, ask);
        let mut message = String::from(
            "It has PreferSameZone, so a lost pod or a peak can fill the pods of one zone. The \
             safety net lets that zone borrow pods.",
        );
        if let Some(outlook) = outlook {
            match outlook.protection {
                Protection::Possible => {}
                Protection::Prevented(why) => {
                    return ActionVerdict::held_back(WhyNoAction::Unprotected, UNPROTECTED, why);
                }
                Protection::IgnoredHints => {
                    return ActionVerdict::none(
                        IGNORED,
                        "The data plane or a mesh ignores its hints.",
                    );
                }
            }
            if let Some(caveat) = outlook.placement_caveat {
                message = format!("{message} {caveat}");
            }
            if !outlook.traffic_caveats.is_empty() {
                message = format!("{message} Caveat: {}.", outlook.traffic_caveats.join("; "));
            }
        }
        let change = ServiceChange::same_zone(None, true);
        ActionVerdict::act(Action::SafetyNet, change, "it lacks the net", message)
    }

    /// The verdict on a Service that its owner has opted in before zonewise runs, if its first
    /// hints could fill a pod.
    fn unsafe_first_hints(&self) -> Option<ActionVerdict> {
        let has_hints = self.state.slices.iter().any(|it| it.has_zone_hints());
        let stored = self.state.stored_weights();
        if has_hints || !self.row.changes || stored.is_some_and(|it| it.skip().is_none()) {
            return None;
        }
        // The net starts from Kubernetes' own hints, and hints without effect fill no pod.
        if self.row.safety_net.is_some() || self.row.has_unseen_opt_in() {
            return None;
        }
        let load = self.measure().ok()?;
        if self.uses_overlap && self.trial.safe_start(Some(&load)).is_some() {
            return None;
        }
        let fullest = load.mean * self.trial.decided_crowding();
        if fullest < FULL {
            return None;
        }
        let remedy = if self.uses_overlap {
            let safe = self.trial.least_safe_spread(&load);
            format!("set {SPREAD}={}%", safe.unwrap_or(EVEN))
        } else {
            // The other heuristics follow only a spread of 100 %.
            format!(
                "set {SPREAD}={EVEN}%. Or, to get a safe action, remove the topology-mode or the \
                 heuristic that opts it in"
            )
        };
        let message = format!(
            "It is opted in, but has no hints yet. Its first hints could take a pod to {}. Before \
             zonewise writes them, {remedy}.",
            share(Some(fullest)),
        );
        let verdict = ActionVerdict {
            // The totals must not count a gain that is unsafe.
            first_step: self.row.now.in_zone_share,
            ..ActionVerdict::held_back(WhyNoAction::UnsafeSettings, "set a spread first", message)
        };
        Some(verdict.noting_guess(&load))
    }
}
