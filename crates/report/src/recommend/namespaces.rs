//! The short way: one annotation for each Namespace, and what Namespaces that have it have reached.
//!
//! The annotation is proposed for a Namespace in which it gives a Service a place, unless it would
//! also leave one worse off. That can happen to a Service with topology settings of its own, which
//! nothing skips, and to one that would get no safe start.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::Serialize;
use zonewise_hints::cluster::metadata::pick::Pick;
use zonewise_hints::cluster::records::namespace::NamespaceRecord;
use zonewise_hints::cluster::split;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::pipeline::safe_start::would_start;
use zonewise_hints::decide::policy::{NetSwitch, Policy};
use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_hints::planner::reason::Skip;
use zonewise_hints::settings::Mode;

use super::choice::choose;
use super::verdict::{Choice, Steps, WhyNoAction};
use crate::input::filter::Filter;
use crate::input::recommended::Action;
use crate::input::survey::Survey;
use crate::input::traffic::Price;
use crate::lists::weights::Weights;
use crate::picks::Picks;

/// What the annotation on these Namespaces would do.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct NamespaceOptIn {
    /// Sorted.
    pub namespaces: Vec<String>,
    /// The Services that would get Overlap, as `namespace/name`, the largest first.
    pub hinted: Vec<Arc<str>>,
    /// The largest first.
    pub skipped: Vec<SkippedService>,
    /// The part of all selected traffic that would stay in zone in the end.
    pub in_zone: f64,
    /// The dollars a month for the rest of it. `None` without bytes.
    pub monthly_cost: Option<f64>,
}

/// A Service that an inherited Overlap gives no hints.
#[derive(Debug, Serialize)]
pub struct SkippedService {
    /// `namespace/name`.
    pub service: Arc<str>,
    pub reason: Skip,
}

/// The state of the selected Services that inherit Overlap.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct InheritedOverlap {
    /// How many it hints.
    pub hinted: usize,
    /// How many of those are in their safe start, or before it.
    pub starting: usize,
    /// The largest first.
    pub skipped: Vec<SkippedService>,
    /// The part of all selected traffic that only their present hints keep in zone.
    pub in_zone_gain: f64,
    /// The dollars a month that this saves. `None` without bytes.
    pub monthly_saving: Option<f64>,
}

impl InheritedOverlap {
    /// `None` if no Service of the `choices` inherits Overlap.
    pub(super) fn of(survey: &Survey<'_>, weights: &Weights, choices: &[Choice]) -> Option<Self> {
        let mut state = Self::default();
        for choice in choices {
            let name = &choice.service;
            let snapshot = Snapshot::take(survey.cluster, Some(name));
            let policy = Policy::of(&snapshot, name, survey.settings);
            if policy.mode != Mode::Active {
                continue;
            }
            let pick = policy.pick;
            if let Some(Pick::Skipped(reason)) = pick {
                let service = name.clone();
                state.skipped.push(SkippedService { service, reason });
                continue;
            }
            if !policy.params().is_some_and(|it| it.is_inherited_overlap()) {
                continue;
            }
            state.hinted += 1;
            if snapshot.tuning().is_start || would_start(&snapshot, name, survey.settings) {
                state.starting += 1;
            }
            // Kubernetes would hint this one too, so its saving is not zonewise's.
            if pick.is_none() {
                continue;
            }
            let (Some(in_zone), Some(unhinted)) =
                (choice.in_zone(), choice.row.without_hints.in_zone_share)
            else {
                continue;
            };
            let gain = in_zone.now - unhinted;
            state.in_zone_gain += weights.share(name) * gain;
            if let Some(bytes) = survey.traffic.and_then(|it| it.bytes(name)) {
                let all = Price(bytes.report.price_per_gb).monthly(bytes.served);
                *state.monthly_saving.get_or_insert_default() += all * gain;
            }
        }
        if state.hinted == 0 && state.skipped.is_empty() {
            return None;
        }
        Some(state)
    }
}

impl NamespaceOptIn {
    /// `None` if the annotation suits no Namespace, or if the `filter` selects only a part of one.
    pub(super) fn of(
        survey: &Survey<'_>,
        filter: &Filter,
        weights: &Weights,
        choices: &[Choice],
    ) -> Option<Self> {
        if !filter.names.is_empty() || filter.selector.is_some() || filter.text.is_some() {
            return None;
        }
        let acted_on = choices
            .iter()
            .filter(|it| matches!(it.verdict.action, Action::Overlap | Action::PreferSameZone));
        let mut namespaces: BTreeSet<&str> = acted_on.map(|it| split(&it.service).0).collect();
        namespaces.retain(|it| is_undecided(survey, it));

        // A Namespace that drops out leaves its places to the others, so they are picked again.
        while !namespaces.is_empty() {
            let annotated = namespaces.iter().map(|it| with_overlap(survey, it));
            let cluster = &survey.cluster.assuming_namespaces(annotated);
            let cluster = &Picks::forecast(&Survey { cluster, ..*survey });
            let effects = effects(survey, &Survey { cluster, ..*survey }, &namespaces, choices);

            let count = namespaces.len();
            namespaces.retain(|namespace| {
                let own = effects.range(format!("{namespace}/")..format!("{namespace}0"));
                let own: Vec<&Effect> = own.map(|(_, effect)| effect).collect();
                own.iter().any(|it| matches!(it, Effect::Hinted(_)))
                    && !own.iter().any(|it| matches!(it, Effect::Harmed))
            });
            if namespaces.len() == count {
                return Some(Self::new(survey, &namespaces, &effects, weights, choices));
            }
        }
        None
    }

    fn new(
        survey: &Survey<'_>,
        namespaces: &BTreeSet<&str>,
        effects: &BTreeMap<String, Effect>,
        weights: &Weights,
        choices: &[Choice],
    ) -> Self {
        let mut opt_in = Self {
            namespaces: namespaces.iter().map(ToString::to_string).collect(),
            hinted: Vec::new(),
            skipped: Vec::new(),
            in_zone: 0.0,
            monthly_cost: None,
        };
        for mut choice in choices {
            let service = choice.service.clone();
            let share = weights.share(&service);
            match effects.get(&*service) {
                Some(Effect::Hinted(after)) => {
                    choice = after;
                    opt_in.hinted.push(service);
                }
                Some(&Effect::Skipped(reason)) => {
                    opt_in.skipped.push(SkippedService { service, reason });
                }
                Some(Effect::Harmed) | None => {}
            }
            // Nobody applies the action of a single Service.
            let has_action = choice.verdict.action != Action::None;
            let reached = |it: Steps| if has_action { it.now } else { it.end };
            opt_in.in_zone += share * choice.in_zone().map_or(0.0, reached);
            if let Some(cost) = choice.monthly_cost(survey) {
                *opt_in.monthly_cost.get_or_insert_default() += reached(cost);
            }
        }
        opt_in
    }
}

/// What the annotation does to a Service that it changes.
enum Effect {
    /// With the verdict on the Service once it has Overlap.
    Hinted(Box<Choice>),
    Skipped(Skip),
    /// It would get hints that don't suit it, or that could fill a pod.
    Harmed,
}

/// Whether the Namespace has no setting that the annotation would overrule, and inherits none.
fn is_undecided(survey: &Survey<'_>, namespace: &str) -> bool {
    let record = survey.cluster.namespace(namespace).unwrap_or_default();
    let own = &record.annotations;
    own.heuristic.is_none() && own.topology_mode.is_none() && survey.settings.default_mode.is_none()
}

fn with_overlap(survey: &Survey<'_>, namespace: &str) -> (Box<str>, Arc<NamespaceRecord>) {
    let mut record = survey.cluster.namespace(namespace).unwrap_or_default();
    Arc::make_mut(&mut record).annotations.heuristic = Some(Ok(Heuristic::Overlap));
    (namespace.into(), record)
}

/// By `namespace/name`, for the Services of the `namespaces` that the annotation changes.
fn effects(
    before: &Survey<'_>,
    after: &Survey<'_>,
    namespaces: &BTreeSet<&str>,
    choices: &[Choice],
) -> BTreeMap<String, Effect> {
    let mut effects = BTreeMap::new();
    for choice in choices {
        if namespaces.contains(split(&choice.service).0)
            && let Some(effect) = effect(before, after, &choice.service)
        {
            effects.insert(choice.service.to_string(), effect);
        }
    }
    effects
}

fn effect(before: &Survey<'_>, after: &Survey<'_>, name: &Arc<str>) -> Option<Effect> {
    let old = Snapshot::take(before.cluster, Some(name));
    let was_under_net = Policy::of(&old, name, before.settings).net.is_some();
    let heuristic = |policy: Policy| Some(policy.params()?.heuristic);
    let old_heuristic = heuristic(Policy::of(&old, name, before.settings));

    let snapshot = Snapshot::take(after.cluster, Some(name));
    let policy = Policy::of(&snapshot, name, after.settings);
    if policy.mode != Mode::Active {
        return None;
    }
    if let Some(Pick::Skipped(skip)) = policy.pick {
        return Some(Effect::Skipped(skip));
    }
    let new_heuristic = heuristic(policy);
    if new_heuristic.is_none() || (new_heuristic == old_heuristic && !was_under_net) {
        return None;
    }

    let state = snapshot.service()?;
    let choice = choose(after, name)?;
    let has_hints = state.slices.iter().any(|it| it.has_zone_hints());
    let lacks_start = !has_hints && !would_start(&snapshot, name, after.settings);
    let is_harmed = after.refusal(name, &snapshot, state).is_some()
        || NetSwitch::of(&snapshot) == NetSwitch::Excluded
        || (lacks_start && choice.row.changes)
        || choice.verdict.why_no_action == Some(WhyNoAction::UnsafeSettings);
    if is_harmed {
        return Some(Effect::Harmed);
    }
    Some(Effect::Hinted(Box::new(choice)))
}
