//! The plan: one annotation for each Namespace that it suits, and then a setting of their own for
//! the Services that it can't reach.
//!
//! A Namespace gets the annotation if that helps one of its Services, and leaves none worse off.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::Serialize;
use zonewise_hints::cluster::facts::rewrite_limit::fits_rewrite_limit;
use zonewise_hints::cluster::metadata::pick::Pick;
use zonewise_hints::cluster::records::service::ServiceRecord;
use zonewise_hints::cluster::split;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::pipeline::safe_start::would_start;
use zonewise_hints::decide::policy::headroom::DEFAULT_LIMIT;
use zonewise_hints::decide::policy::{NetSwitch, Policy};
use zonewise_hints::picks::{Picks, Sizes, overlap_gain};
use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_hints::planner::reason::Skip;
use zonewise_hints::settings::Mode;
use zonewise_hints::trials::MIN_CHANGE;

use super::choice::choose;
use super::effect::Effect;
use super::overlap::raised_threshold;
use super::rank;
use super::verdict::Choice;
use crate::input::filter::Filter;
use crate::input::survey::{Depth, Survey};
use crate::lists::weights::sizes;
use crate::records::build::rewrites_when_decided;

/// A Namespace for which the plan has no annotation.
#[derive(Debug, Serialize)]
pub struct WithoutAnnotation {
    pub namespace: String,
    pub reason: WhyNoAnnotation,
    /// The Service that stands in the way, as `namespace/name`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub service: Option<Arc<str>>,
}

/// Why the plan does not annotate a Namespace.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub enum WhyNoAnnotation {
    /// It would give hints to a Service that `zonewise.dev/safety-net` excludes.
    ExcludedService,
    /// It would replace a Service's hints, although zonewise's would not suit it.
    UnsuitedService,
    /// It would give a Service first hints that could fill a pod.
    NoSafeStart,
    /// A Service would keep less traffic in zone.
    LessInZone,
    /// The limit on rewrites has no room for its Services.
    RewriteLimit,
    /// The data plane would not follow the hints.
    DataPlane,
    /// It would help no Service, and skip one because nothing shows its protocol.
    UnknownProtocol,
    /// The load of the Services that it would hint is unknown, or the input lacks objects.
    NoData,
    /// It would help no Service.
    NoGain,
    /// Names or a selector cover only some Services.
    PartialSelection,
    /// The Namespace selects a heuristic already, or opts out.
    HasSetting,
    /// The installation's default mode applies.
    DefaultMode,
    /// The Namespace's mode is not `Active`.
    NotActive,
}

/// After so many rounds, all Services that wait for a place are tried at once.
const ROUNDS_IN_TURN: usize = 2;

pub(super) struct Plan {
    /// The cluster with the annotations, and with the picks that follow.
    pub cluster: Cluster,
    pub annotated: BTreeSet<String>,
    /// Sorted.
    pub without_annotation: Vec<WithoutAnnotation>,
    /// The largest first.
    pub choices: Vec<Choice>,
    pub sizes: Sizes,
}

impl Plan {
    /// For the Services of the `filter`.
    pub(super) fn new(survey: &Survey<'_>, filter: &Filter) -> Self {
        let mut names = filter.services(survey.cluster);
        names.retain(|name| {
            survey
                .cluster
                .service(name)
                .is_some_and(|it| it.service.is_some())
        });
        let namespaces: BTreeSet<&str> = names.iter().map(|it| split(it).0).collect();
        let mut annotated = BTreeSet::new();
        let mut without_annotation = Vec::new();
        for namespace in namespaces.into_iter().map(str::to_owned) {
            if let Some(reason) = obstacle_in_settings(survey, filter, &namespace) {
                without_annotation.push(WithoutAnnotation::new(&namespace, reason, None));
            } else {
                annotated.insert(namespace);
            }
        }

        let stored_rewrites = survey.cluster.all_rewrites().slices;

        // 1. A Namespace that drops out leaves its places to the others, so they are picked again.
        let mut choices: BTreeMap<Arc<str>, Choice> = BTreeMap::new();
        let mut rounds = 0;
        let cluster = loop {
            let cluster = with_annotations(survey, &annotated);
            for name in &names {
                let effect = Effect::of(survey, &cluster, name);
                if choices.get(name).is_none_or(|it| it.effect != effect) {
                    let choice = choose(survey, &cluster, name, effect);
                    choices.extend(choice.map(|it| (name.clone(), it)));
                }
            }
            let declined = declined(survey, &cluster, &annotated, &choices, stored_rewrites);
            if declined.is_empty() {
                break cluster;
            }
            decline(&mut annotated, &mut without_annotation, declined);
            rounds += 1;
            // Each round can only try as many Services as there are places.
            if rounds == ROUNDS_IN_TURN {
                let harmed = harmed_once_placed(survey, &cluster, &annotated, &choices);
                decline(&mut annotated, &mut without_annotation, harmed);
            }
        };
        without_annotation.sort_by(|one, other| one.namespace.cmp(&other.namespace));

        // 2. Put the largest first, because those get the rewrites that the limit still allows.
        let mut choices: Vec<Choice> = choices.into_values().collect();
        let sizes = sizes(choices.iter().map(|it| &it.row));
        rank::sort(survey, &sizes, &mut choices);
        limit_rewrites(survey, &cluster, &mut choices, stored_rewrites);
        Self {
            cluster,
            annotated,
            without_annotation,
            choices,
            sizes,
        }
    }

    /// Keeps the Services of the `filter`. A part of a Namespace gets only own settings.
    pub(super) fn select(mut self, survey: &Survey<'_>, filter: &Filter) -> Self {
        if !filter.is_partial() {
            return self;
        }
        self.choices
            .retain(|it| filter.selects(survey.cluster, &it.service));
        self.sizes = sizes(self.choices.iter().map(|it| &it.row));
        rank::sort(survey, &self.sizes, &mut self.choices);

        let partial =
            |it: String| WithoutAnnotation::new(&it, WhyNoAnnotation::PartialSelection, None);
        let all = &mut self.without_annotation;
        all.extend(std::mem::take(&mut self.annotated).into_iter().map(partial));
        let selected: BTreeSet<&str> = self.choices.iter().map(|it| split(&it.service).0).collect();
        all.retain(|it| selected.contains(&*it.namespace));
        all.sort_by(|one, other| one.namespace.cmp(&other.namespace));
        self
    }
}

impl WithoutAnnotation {
    fn new(namespace: &str, reason: WhyNoAnnotation, service: Option<&Choice>) -> Self {
        Self {
            namespace: namespace.to_owned(),
            reason,
            service: service.map(|it| it.service.clone()),
        }
    }
}

fn obstacle_in_settings(
    survey: &Survey<'_>,
    filter: &Filter,
    namespace: &str,
) -> Option<WhyNoAnnotation> {
    let record = survey.cluster.namespace(namespace).unwrap_or_default();
    let own = &record.annotations;
    let policy = Policy::resolve(
        "",
        &ServiceRecord::default(),
        Some(&record),
        survey.settings,
    );
    if own.heuristic.is_some() || own.topology_mode.is_some() {
        Some(WhyNoAnnotation::HasSetting)
    } else if survey.settings.default_mode.is_some() {
        Some(WhyNoAnnotation::DefaultMode)
    } else if policy.mode != Mode::Active {
        Some(WhyNoAnnotation::NotActive)
    } else if filter.is_partial() {
        Some(WhyNoAnnotation::PartialSelection)
    } else {
        None
    }
}

/// The cluster once the `namespaces` have the annotation, and the leader has picked.
fn with_annotations(survey: &Survey<'_>, namespaces: &BTreeSet<String>) -> Cluster {
    let annotated = namespaces.iter().map(|namespace| {
        let mut record = survey.cluster.namespace(namespace).unwrap_or_default();
        Arc::make_mut(&mut record).annotations.heuristic = Some(Ok(Heuristic::Overlap));
        (namespace.as_str().into(), record)
    });
    let cluster = survey.cluster.assuming_namespaces(annotated);
    if namespaces.is_empty() {
        return cluster;
    }
    let cluster = &cluster;
    Survey { cluster, ..*survey }.picking(Picks::forecast)
}

/// Those of the `annotated` Namespaces that the annotation does not suit.
fn declined(
    survey: &Survey<'_>,
    planned: &Cluster,
    annotated: &BTreeSet<String>,
    choices: &BTreeMap<Arc<str>, Choice>,
    stored_rewrites: u32,
) -> Vec<WithoutAnnotation> {
    // The leader can't skip these Services, so nothing else keeps them within the limit.
    let is_taken_over = |it: &&Choice| it.effect == Effect::TakenOver;
    let taken_over = choices.values().filter(is_taken_over);
    let added = taken_over.map(|it| it.verdict.added_rewrites).sum();
    let has_room = fits_rewrite_limit(stored_rewrites.into(), added);

    let all: Vec<&Choice> = choices.values().collect();
    let mut declined = Vec::new();
    let mut futile = Vec::new();
    for own in all.chunk_by(|one, other| split(&one.service).0 == split(&other.service).0) {
        let (namespace, _) = split(&own[0].service);
        if !annotated.contains(namespace) {
            continue;
        }
        let adds_rewrites = |it: &&Choice| is_taken_over(it) && it.verdict.added_rewrites > 0;
        let obstacle = own
            .iter()
            .find_map(|it| Some((harm(survey, planned, it)?, Some(*it))));
        if let Some((reason, service)) = obstacle {
            declined.push(WithoutAnnotation::new(namespace, reason, service));
        } else if !has_room && own.iter().any(adds_rewrites) {
            let reason = WhyNoAnnotation::RewriteLimit;
            declined.push(WithoutAnnotation::new(namespace, reason, None));
        } else if let Some(reason) = why_futile(own) {
            futile.push(WithoutAnnotation::new(namespace, reason, None));
        }
    }
    // The places of the declined Namespaces may be of use to the others.
    if declined.is_empty() {
        futile
    } else {
        declined
    }
}

fn decline(
    annotated: &mut BTreeSet<String>,
    without_annotation: &mut Vec<WithoutAnnotation>,
    declined: Vec<WithoutAnnotation>,
) {
    for it in declined {
        if annotated.remove(&it.namespace) {
            without_annotation.push(it);
        }
    }
}

/// The `annotated` Namespaces with a Service that waits for a place, and that one would harm.
fn harmed_once_placed(
    survey: &Survey<'_>,
    planned: &Cluster,
    annotated: &BTreeSet<String>,
    choices: &BTreeMap<Arc<str>, Choice>,
) -> Vec<WithoutAnnotation> {
    // These have a gain to lose, and the waiting Service may never get a place.
    let placed = choices.values().filter(|it| it.effect == Effect::Placed);
    let with_place: BTreeSet<&str> = placed.map(|it| split(&it.service).0).collect();

    let mut harmed = Vec::new();
    for (name, choice) in choices {
        let (namespace, _) = split(name);
        if choice.effect != Effect::Skipped(Skip::RewriteLimit)
            || !annotated.contains(namespace)
            || with_place.contains(namespace)
            || overlap_gain(planned, name, survey.settings) < Some(MIN_CHANGE)
        {
            continue;
        }
        let state = planned.service(name).unwrap_or_default();
        let placed = planned.assuming([(name.clone(), Arc::new(state.with_pick(Pick::Placed)))]);
        if let Some(choice) = choose(survey, &placed, name, Effect::Placed)
            && let Some(reason) = harm(survey, &placed, &choice)
        {
            harmed.push(WithoutAnnotation::new(namespace, reason, Some(&choice)));
        }
    }
    harmed
}

/// How the annotation would leave the Service of the `choice` worse off.
fn harm(survey: &Survey<'_>, planned: &Cluster, choice: &Choice) -> Option<WhyNoAnnotation> {
    let name = &choice.service;
    if !choice.effect.gives_overlap() {
        return None;
    }
    let snapshot = Snapshot::take(planned, Some(name));
    if NetSwitch::of(&snapshot) == NetSwitch::Excluded {
        return Some(WhyNoAnnotation::ExcludedService);
    }
    if choice.lacks_input {
        return Some(WhyNoAnnotation::NoData);
    }
    // Left-over hints can be even. Without a start, Overlap may follow them only where the
    // Service's own action would be Overlap too.
    let has_only_leftovers = choice.effect == Effect::Placed && choice.verdict.is_incidental;
    let has_hints = snapshot.slices().any(|it| it.has_zone_hints());
    let is_safe = (has_hints && !has_only_leftovers)
        || choice.row.ready_endpoints == 0
        || would_start(&snapshot, name, survey.settings);
    if !is_safe || choice.verdict.could_fill_a_pod {
        return Some(WhyNoAnnotation::NoSafeStart);
    }
    if choice.effect == Effect::Placed {
        return None;
    }

    if survey.objections(name).iter().any(|it| it.skip().is_some()) {
        return Some(WhyNoAnnotation::UnsuitedService);
    }
    let decided = choice.row.after.in_zone_share?;
    let is_at_risk = choice.row.pressure.is_some() || choice.row.lends_a_pod();
    let would_be_evened = has_hints && is_too_uneven(survey, &snapshot, choice);
    let loses = would_be_evened || decided - choice.in_zone()?.end >= MIN_CHANGE;
    if loses && !is_at_risk {
        return Some(WhyNoAnnotation::LessInZone);
    }
    None
}

/// The forecast has even clients. Uneven ones can exceed even the raised threshold.
fn is_too_uneven(survey: &Survey<'_>, planned: &Snapshot<'_>, choice: &Choice) -> bool {
    let Some(overload) = choice.row.measured_overload().filter(|_| choice.row.uneven) else {
        return false;
    };
    // Without a safe start, the load loop suspects the busiest pods of being slow.
    let raised = choice.measure(survey).and_then(|load| {
        let weakest = load.counted * (1.0 + overload);
        raised_threshold(planned, survey.settings, weakest, DEFAULT_LIMIT)
    });
    raised.is_none_or(|it| overload > it.as_fraction())
}

/// Why the annotation would help none of the Services of a Namespace.
fn why_futile(choices: &[&Choice]) -> Option<WhyNoAnnotation> {
    let any = |test: &dyn Fn(&Choice) -> bool| choices.iter().any(|it| test(it));
    let is_helped = |it: &Choice| it.is_by_annotation() && !it.verdict.is_incidental;
    let is_placed = |it: &Choice| it.effect == Effect::Placed;
    // Without samples, a safe start would never end.
    if any(&|it| is_placed(it) && it.verdict.lacks_forecast)
        && !any(&|it| is_placed(it) && is_helped(it))
    {
        Some(WhyNoAnnotation::NoData)
    } else if any(&is_helped) {
        None
    } else if any(&|it| it.effect == Effect::Skipped(Skip::RewriteLimit)) {
        Some(WhyNoAnnotation::RewriteLimit)
    } else if any(&|it| it.effect == Effect::Skipped(Skip::DataPlane)) {
        Some(WhyNoAnnotation::DataPlane)
    } else if any(&|it| it.effect == Effect::Skipped(Skip::UnknownProtocol)) {
        Some(WhyNoAnnotation::UnknownProtocol)
    } else if any(&|it| it.lacks_input) {
        Some(WhyNoAnnotation::NoData)
    } else {
        Some(WhyNoAnnotation::NoGain)
    }
}

/// Withdraws the first own opt-in beyond the limit, and all later ones that add rewrites.
fn limit_rewrites(
    survey: &Survey<'_>,
    planned: &Cluster,
    choices: &mut [Choice],
    stored_rewrites: u32,
) {
    let adds_own = |it: &Choice| it.verdict.added_rewrites > 0 && !it.is_by_annotation();
    if !choices.iter().any(adds_own) {
        return;
    }
    let inherited = choices.iter().filter(|it| it.is_by_annotation());
    let mut total: i64 = inherited.map(|it| it.verdict.added_rewrites).sum();
    total += i64::from(decided_rewrites(survey, choices, stored_rewrites));

    let mut is_full = false;
    for choice in choices.iter_mut().filter(|it| adds_own(it)) {
        let added = choice.verdict.added_rewrites;
        is_full |= !fits_rewrite_limit(total, added);
        if !is_full {
            total += added;
            continue;
        }
        let beyond = Effect::Skipped(Skip::RewriteLimit);
        if let Some(other) = choose(survey, planned, &choice.service, beyond) {
            choice.verdict = other.verdict;
            choice.effect = beyond;
        }
    }
}

/// [`rewrites_when_decided`] for the whole cluster, of which the `choices` may be only a part.
fn decided_rewrites(survey: &Survey<'_>, choices: &[Choice], stored: u32) -> u32 {
    let chosen: BTreeMap<&str, &Choice> = choices.iter().map(|it| (&*it.service, it)).collect();
    let mut total = stored;
    for name in survey.cluster.service_names() {
        total = match chosen.get(&*name) {
            Some(choice) => rewrites_when_decided(total, &choice.rows),
            None => rewrites_when_decided(total, &survey.rows(&name, Depth::Decisions)),
        };
    }
    total
}
