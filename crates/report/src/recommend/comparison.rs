//! The choice that a user has: leave the cluster as it is, set `PreferSameZone` on every Service, or
//! follow the plan. Each has its cost, and the Services that its hints put at risk.
//!
//! | the risk | a Service has it under |
//! |---|---|
//! | a pod is full, at once or if another is lost | Kubernetes' own hints, unless the safety net protects it |
//! | clients keep their connections, and one pod could not carry them all | any hints |

use std::sync::Arc;

use serde::Serialize;
use zonewise_hints::cluster::facts::suitability::Objection;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::picks::Sizes;
use zonewise_hints::trials::MIN_CHANGE;
use zonewise_load::Health;

use super::savings::{Gain, cost_of_all_bytes};
use super::verdict::{Choice, Steps};
use crate::input::recommended::Action;
use crate::input::survey::Survey;
use crate::lists::bypassed::bypass_caveat;
use crate::lists::list::is_local;
use crate::preview::assumption::with_field;
use crate::preview::{Filling, UnderSameZone};
use crate::records::category::Category;
use crate::records::connections::ConnectionRisk;
use crate::safety_net::NetState;

/// The key `comparison` of the JSON output.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Comparison {
    /// If no Service had hints.
    pub without_hints: Outcome,
    /// With the stored hints.
    pub today: Outcome,
    /// With that field on every Service, and without zonewise.
    pub prefer_same_zone: Outcome,
    /// At the end of the plan.
    pub plan: Outcome,
    /// The Services whose traffic zonewise now sends across zones, to protect their pods.
    pub protected: Vec<Arc<str>>,
    /// What Kubernetes' own hints would save for those.
    pub protection_cost: Gain,
}

/// The figures of all selected Services under one choice. The largest Service comes first.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Outcome {
    /// The weighted share that stays in zone.
    pub in_zone: f64,
    /// The Services that keep nearly all in zone.
    pub local_services: usize,
    /// The dollars a month for the traffic that crosses zones. `None` without bytes.
    pub monthly_cost: Option<f64>,
    /// The Services in which a pod would be full, and fuller than without hints.
    pub at_risk_at_once: Vec<Arc<str>>,
    /// The same once another pod is lost.
    pub at_risk_if_pod_lost: Vec<Arc<str>>,
    /// The other Services whose clients keep connections that could fill a pod.
    pub at_risk_by_connections: Vec<Arc<str>>,
    /// The Services with hints that show neither a risk nor headroom.
    pub not_judged: Vec<Arc<str>>,
}

/// What hints can do to one Service.
#[derive(Clone, Copy, Default)]
struct Risks {
    filling: Option<Filling>,
    by_connections: bool,
    /// Whether Kubernetes' own hints may fill a pod.
    is_unknown: bool,
    /// The same, although zonewise lends pods. That needs samples, spare CPU and new connections.
    is_unknown_if_protected: bool,
}

/// Which hints a Service has under one choice.
#[derive(Clone, Copy)]
enum Hints {
    None,
    /// zonewise lends pods when one is lost.
    Protected,
    OfKubernetes,
}

impl Comparison {
    /// The `choices` have their credit, and the largest comes first.
    pub(super) fn of(survey: &Survey<'_>, sizes: &Sizes, choices: &[Choice]) -> Self {
        let mut comparison = Self::default();
        for choice in choices {
            let unhinted = choice.row.without_hints.in_zone_share;
            if let (Some(steps), Some(unhinted)) = (choice.in_zone(), unhinted) {
                comparison.add(
                    survey,
                    sizes.share(&choice.service),
                    choice,
                    steps,
                    unhinted,
                );
            }
        }
        comparison
    }

    /// Adds a Service that has this `share` of all traffic.
    fn add(
        &mut self,
        survey: &Survey<'_>,
        share: f64,
        choice: &Choice,
        steps: Steps,
        unhinted: f64,
    ) {
        let name = &choice.service;
        let snapshot = Snapshot::take(survey.cluster, Some(name));
        let same_zone = UnderSameZone::new(&snapshot, &choice.row, survey.settings);
        let objections = survey.objections(name);
        let mut with_field = unhinted;
        if would_follow_the_field(survey, choice, &objections) {
            with_field = same_zone.in_zone().unwrap_or(unhinted);
        }

        let mut risks = Risks::default();
        if with_field - unhinted >= MIN_CHANGE {
            risks = Risks::of(survey, choice, &same_zone, &objections);
        }

        let cost = cost_of_all_bytes(survey, name);
        for (outcome, in_zone, hints) in [
            (&mut self.without_hints, unhinted, Hints::None),
            (&mut self.today, steps.now, hints_today(survey, choice)),
            (&mut self.prefer_same_zone, with_field, Hints::OfKubernetes),
            (
                &mut self.plan,
                steps.end,
                hints_in_plan(choice, steps, unhinted),
            ),
        ] {
            outcome.in_zone += share * in_zone;
            outcome.local_services += usize::from(is_local(in_zone));
            if let Some(cost) = cost {
                *outcome.monthly_cost.get_or_insert_default() += cost * (1.0 - in_zone).max(0.0);
            }
            outcome.add_risk(name, risks, hints);
        }

        let credit = choice.credit;
        if credit.in_zone < 0.0 {
            self.protected.push(name.clone());
            self.protection_cost += Gain {
                in_zone: -share * credit.in_zone,
                dollars: cost.and(credit.monthly_dollars).map(|it| -it),
            };
        }
    }
}

impl Outcome {
    /// The number of Services with any risk.
    pub fn at_risk(&self) -> usize {
        self.at_risk_at_once.len()
            + self.at_risk_if_pod_lost.len()
            + self.at_risk_by_connections.len()
    }

    fn add_risk(&mut self, service: &Arc<str>, risks: Risks, hints: Hints) {
        let list = match (hints, risks.filling) {
            (Hints::OfKubernetes, Some(Filling::AtOnce)) => &mut self.at_risk_at_once,
            (Hints::OfKubernetes, Some(Filling::IfPodLost)) => &mut self.at_risk_if_pod_lost,
            (Hints::OfKubernetes | Hints::Protected, _) if risks.by_connections => {
                &mut self.at_risk_by_connections
            }
            (Hints::OfKubernetes, _) if risks.is_unknown => &mut self.not_judged,
            (Hints::Protected, _) if risks.is_unknown_if_protected => &mut self.not_judged,
            _ => return,
        };
        list.push(service.clone());
    }
}

impl Risks {
    fn of(
        survey: &Survey<'_>,
        choice: &Choice,
        same_zone: &UnderSameZone<'_>,
        objections: &[Objection],
    ) -> Self {
        let Some(load) = choice.measure(survey) else {
            return Self {
                is_unknown: true,
                is_unknown_if_protected: true,
                ..Self::default()
            };
        };
        let connections = ConnectionRisk::of(&load.mean_load(), &choice.row, objections);

        // A risk that rests on a guess is neither claimed nor ruled out.
        let fills_one_thread =
            load.assumes_one_thread && same_zone.fills_a_pod(load.mean).is_some();
        let is_unknown_if_protected = load.is_busy() || connections == ConnectionRisk::Unknown;
        Self {
            filling: same_zone.fills_a_pod(load.mean_with_threads),
            by_connections: connections == ConnectionRisk::Known,
            is_unknown: is_unknown_if_protected || fills_one_thread || load.shows_no_peak(),
            is_unknown_if_protected,
        }
    }
}

fn would_follow_the_field(survey: &Survey<'_>, choice: &Choice, objections: &[Objection]) -> bool {
    let state = survey.cluster.service(&choice.service).unwrap_or_default();
    let is_ignored = |it: &Objection| matches!(it, Objection::IgnoredHints(_));
    bypass_caveat(&choice.row).is_none()
        && !objections.iter().any(is_ignored)
        && survey.data_plane.requirement.is_met(&with_field(&state))
}

/// Files don't show whether zonewise runs, unless it has stored something.
fn hints_today(survey: &Survey<'_>, choice: &Choice) -> Hints {
    let row = &choice.row;
    if !row.gains_by_stored_hints() {
        return Hints::None;
    }
    let state = survey.cluster.service(&choice.service).unwrap_or_default();
    let is_running = match survey.observer.facts(&choice.service).installation.health {
        Health::Running => true,
        Health::Assumed | Health::Unknown => state.stored_weights().is_some(),
        _ => false,
    };
    let is_protected = match &row.safety_net {
        Some(net) => is_running && net.state != NetState::Unprotected,
        None => row.category == Category::Hinted,
    };
    if is_protected {
        return Hints::Protected;
    }
    Hints::OfKubernetes
}

/// The plan includes the installation.
fn hints_in_plan(choice: &Choice, steps: Steps, unhinted: f64) -> Hints {
    if steps.end - unhinted < MIN_CHANGE {
        return Hints::None;
    }
    let is_protected = match &choice.row.safety_net {
        Some(net) => net.state != NetState::Unprotected || net.lacks_only_the_installation(),
        None => choice.row.category == Category::Hinted,
    };
    if is_protected || choice.verdict.action != Action::None {
        return Hints::Protected;
    }
    Hints::OfKubernetes
}
