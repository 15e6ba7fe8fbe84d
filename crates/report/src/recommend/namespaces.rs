//! What the plan's annotation does, and what Namespaces that have it have reached.

use std::sync::Arc;

use serde::Serialize;
use zonewise_hints::cluster::metadata::pick::Pick;
use zonewise_hints::cluster::split;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::pipeline::safe_start::would_start;
use zonewise_hints::decide::policy::Policy;
use zonewise_hints::picks::Sizes;
use zonewise_hints::planner::reason::Skip;
use zonewise_hints::settings::Mode;

use super::effect::Effect;
use super::plan::Plan;
use super::verdict::{Choice, Steps};
use crate::input::recommended::Action;
use crate::input::survey::Survey;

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
    /// The part of all selected traffic that would stay in zone in the end, without the plan's
    /// other changes.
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
    /// The part of all selected traffic that their hints keep in zone beyond Kubernetes' own.
    pub in_zone_gain: f64,
    /// The dollars a month that this saves. `None` without bytes.
    pub monthly_saving: Option<f64>,
}

impl InheritedOverlap {
    /// `None` if no Service of the `choices` inherits Overlap.
    pub(super) fn of(survey: &Survey<'_>, sizes: &Sizes, choices: &[Choice]) -> Option<Self> {
        let mut state = Self::default();
        for choice in choices {
            let name = &choice.service;
            let snapshot = Snapshot::take(survey.cluster, Some(name));
            let policy = Policy::of(&snapshot, name, survey.settings);
            if policy.mode != Mode::Active {
                continue;
            }
            if let Some(Pick::Skipped(reason)) = policy.pick {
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
            state.in_zone_gain += sizes.share(name) * choice.credit.in_zone;
            if let Some(dollars) = choice.credit.monthly_dollars {
                *state.monthly_saving.get_or_insert_default() += dollars;
            }
        }
        if state.hinted == 0 && state.skipped.is_empty() {
            return None;
        }
        Some(state)
    }
}

impl NamespaceOptIn {
    /// `None` if the `plan` annotates no Namespace.
    pub(super) fn of(survey: &Survey<'_>, plan: &Plan) -> Option<Self> {
        if plan.annotated.is_empty() {
            return None;
        }
        let mut opt_in = Self {
            namespaces: plan.annotated.iter().cloned().collect(),
            hinted: Vec::new(),
            skipped: Vec::new(),
            in_zone: 0.0,
            monthly_cost: None,
        };
        for choice in &plan.choices {
            let service = choice.service.clone();
            let has_own_action =
                choice.verdict.action != Action::None && !choice.is_by_annotation();
            let reached = |it: Steps| if has_own_action { it.now } else { it.end };
            opt_in.in_zone += plan.sizes.share(&service) * choice.in_zone().map_or(0.0, reached);
            if let Some(cost) = choice.monthly_cost(survey) {
                *opt_in.monthly_cost.get_or_insert_default() += reached(cost);
            }

            if choice.effect.gives_overlap() {
                opt_in.hinted.push(service);
            } else if plan.annotated.contains(split(&service).0)
                && let Effect::Skipped(reason) = Effect::of(survey, &plan.cluster, &service)
            {
                opt_in.skipped.push(SkippedService { service, reason });
            }
        }
        Some(opt_in)
    }
}
