//! Weighs the Services against each other, and adds up their traffic in zone.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use serde::Serialize;

use super::verdict::{Action, Choice, Steps};
use crate::cluster::pod_id::PodId;
use crate::cluster::routed::routed_endpoints;
use crate::cluster::sampling::Sampling;
use crate::planner::counts::ratio;
use crate::report::traffic::Price;
use crate::report::{Survey, split};

/// What stands for the traffic of a Service.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub enum Weighing {
    /// The bytes from Prometheus.
    Bytes,
    /// The CPU of its pods.
    Cpu,
    /// Its ready pods, because nothing is measured.
    Pods,
}

/// The result for all selected Services.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct StepTotals {
    /// What the shares are shares of.
    pub weighed_by: Weighing,
    /// The part of the traffic that stays in zone. `None` if hints apply to no Service.
    pub in_zone: Option<Steps>,
    /// The dollars a month for the traffic that crosses zones. `None` without bytes.
    pub monthly_cost: Option<Steps>,
    /// Whether the figures of some Services rest on where zonewise has found their clients.
    #[serde(skip)]
    pub knows_some_clients: bool,
    /// The number of Services that have each action.
    pub actions: BTreeMap<Action, usize>,
}

impl StepTotals {
    pub(super) fn of(survey: &Survey<'_>, weights: &Weights, choices: &[Choice]) -> Self {
        let mut totals = Self {
            weighed_by: weights.weighing,
            in_zone: None,
            monthly_cost: None,
            knows_some_clients: false,
            actions: BTreeMap::new(),
        };
        for choice in choices {
            *totals.actions.entry(choice.verdict.action).or_default() += 1;
            let share = weights.share(choice);
            if share <= 0.0 {
                continue;
            }
            let Some(in_zone) = choice.in_zone() else {
                continue;
            };
            let state = survey.cluster.service(&choice.service);
            totals.knows_some_clients |= state.is_some_and(|it| it.stored_weights().is_some());
            let sum = totals.in_zone.get_or_insert_default();
            sum.add(in_zone, |it| share * it);
            if let Some(bytes) = survey.traffic.and_then(|it| it.bytes(&choice.service)) {
                let all = Price(bytes.report.price_per_gb).monthly(bytes.served);
                let sum = totals.monthly_cost.get_or_insert_default();
                sum.add(in_zone, |it| all * (1.0 - it).max(0.0));
            }
        }
        totals
    }
}

/// The traffic of each Service that has a share in zone.
pub(super) struct Weights {
    weighing: Weighing,
    by_service: HashMap<Arc<str>, f64>,
    total: f64,
}

impl Weights {
    /// Takes the best measure that any of the Services has.
    pub(super) fn of(survey: &Survey<'_>, sampling: Option<&Sampling>, choices: &[Choice]) -> Self {
        let counted: Vec<&Choice> = choices.iter().filter(|it| it.in_zone().is_some()).collect();
        let bytes = counted.iter().map(|choice| {
            let bytes = survey.traffic.and_then(|it| it.bytes(&choice.service));
            bytes.map_or(0.0, |it| it.served)
        });
        let by_bytes = Self::new(Weighing::Bytes, &counted, bytes);
        if by_bytes.total > 0.0 {
            return by_bytes;
        }
        let by_cpu = Self::new(Weighing::Cpu, &counted, cores(survey, sampling, &counted));
        if by_cpu.total > 0.0 {
            return by_cpu;
        }
        let pods = counted.iter().map(|it| it.row.ready_endpoints as u64);
        Self::new(Weighing::Pods, &counted, pods.map(|it| ratio(it, 1)))
    }

    fn new(weighing: Weighing, choices: &[&Choice], values: impl IntoIterator<Item = f64>) -> Self {
        let values = Vec::from_iter(values);
        let names = choices.iter().map(|it| it.service.clone());
        Self {
            weighing,
            total: values.iter().sum(),
            by_service: names.zip(values).collect(),
        }
    }

    /// The Service's part of all traffic.
    pub(super) fn share(&self, choice: &Choice) -> f64 {
        match self.by_service.get(&choice.service) {
            Some(weight) if *weight > 0.0 => weight / self.total,
            _ => 0.0,
        }
    }
}

/// The cores of each Service's ready pods. Services that have the same pod divide its CPU evenly.
fn cores(survey: &Survey<'_>, sampling: Option<&Sampling>, choices: &[&Choice]) -> Vec<f64> {
    let mut pods_of = Vec::new();
    let mut services_of: HashMap<(&str, PodId), u64> = HashMap::new();
    for choice in choices {
        let namespace = split(&choice.service).0;
        let state = survey.cluster.service(&choice.service).unwrap_or_default();
        let ready = routed_endpoints(&state).filter(|it| it.ready);
        let pods: BTreeSet<PodId> = ready.filter_map(|it| it.pod).collect();
        for pod in &pods {
            *services_of.entry((namespace, *pod)).or_default() += 1;
        }
        pods_of.push((namespace, pods));
    }

    let part = |namespace: &str, pod: PodId| {
        let samples = sampling?.samples.get(namespace).filter(|it| it.is_cpu())?;
        Some(samples.possible(pod)?.load * ratio(1, services_of[&(namespace, pod)]))
    };
    let sum = |(namespace, pods): &(&str, BTreeSet<PodId>)| {
        pods.iter().filter_map(|pod| part(namespace, *pod)).sum()
    };
    pods_of.iter().map(sum).collect()
}
