//! Weighs the Services against each other.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use serde::Serialize;
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::store::routed::routed_endpoints;
use zonewise_hints::cluster::usage::sampling::Sampling;
use zonewise_hints::planner::counts::ratio;

use super::verdict::Choice;
use crate::advice::findings::METRICS_PORTS;
use crate::input::survey::Survey;

/// What stands for the traffic of a Service.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub enum Weighing {
    /// The measured bytes.
    Bytes,
    /// The CPU of its pods.
    Cpu,
    /// Its ready pods, because nothing is measured.
    #[default]
    Pods,
}

/// The traffic of each Service that has a share in zone.
pub(super) struct Weights {
    pub weighing: Weighing,
    by_service: HashMap<Arc<str>, f64>,
    total: f64,
}

impl Weights {
    /// Takes the best measure that any of the Services has.
    pub(super) fn of(survey: &Survey<'_>, choices: &[Choice]) -> Self {
        let counted: Vec<&Choice> = choices.iter().filter(|it| it.in_zone().is_some()).collect();
        let bytes = counted.iter().map(|choice| {
            let bytes = survey.traffic.and_then(|it| it.bytes(&choice.service));
            bytes.map_or(0.0, |it| it.served)
        });
        let by_bytes = Self::new(Weighing::Bytes, &counted, bytes);
        if by_bytes.total > 0.0 {
            return by_bytes;
        }
        let by_cpu = Self::new(Weighing::Cpu, &counted, cores(survey, &counted));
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

    /// Puts the largest first, and finds out how much the totals lack of those without a share.
    pub(super) fn rank(&self, survey: &Survey<'_>, choices: &mut [Choice]) {
        let counted = choices.iter().filter(|it| self.share(it) > 0.0);
        let counted: BTreeSet<Pod> = counted.flat_map(|it| ready_pods(survey, it)).collect();
        let size = |pods: &BTreeSet<Pod>| match survey.sampling {
            Some(_) => pods
                .iter()
                .filter_map(|pod| cores_of(survey.sampling, pod))
                .sum(),
            None => ratio(pods.len() as u64, 1),
        };
        let counted_size = size(&counted);
        for choice in choices.iter_mut() {
            // The pods of a headless twin count through their other Service.
            let own = size(&(&ready_pods(survey, choice) - &counted));
            if own > 0.0 {
                choice.left_out = own / (own + counted_size);
            }
        }

        // An upper estimate counts, so that a low one hides no Service.
        let rank = |choice: &Choice| {
            if self.weighing == Weighing::Bytes
                && let Some(bytes) = survey.traffic.and_then(|it| it.bytes(&choice.service))
                && let Some(upper) = bytes.upper_for_rank()
            {
                return upper / self.total;
            }
            self.share(choice)
        };
        choices.sort_by(|one, other| {
            let order = rank(other).total_cmp(&rank(one));
            order.then(other.left_out.total_cmp(&one.left_out))
        });
    }
}

impl Choice {
    /// The upper estimate of the bytes that have a cost, if that is much higher.
    pub(super) fn upper_bytes(&self, survey: &Survey<'_>) -> Option<f64> {
        survey.traffic?.bytes(&self.service)?.upper
    }
}

/// A pod with its namespace.
type Pod = (Arc<str>, PodId);

fn ready_pods(survey: &Survey<'_>, choice: &Choice) -> BTreeSet<Pod> {
    let state = survey.cluster.service(&choice.service).unwrap_or_default();
    let mut endpoints: Vec<_> = routed_endpoints(&state).collect();
    // A headless Service needs no port.
    if endpoints.is_empty() {
        endpoints.extend(state.slices.iter().flat_map(|it| &it.endpoints));
    }
    let pods = endpoints
        .iter()
        .filter(|it| it.is_ready())
        .filter_map(|it| it.pod);
    pods.map(|pod| (choice.row.namespace.clone(), pod))
        .collect()
}

fn cores_of(sampling: Option<&Sampling>, (namespace, pod): &Pod) -> Option<f64> {
    let samples = sampling?
        .samples
        .get(&**namespace)
        .filter(|it| it.is_cpu())?;
    Some(samples.possible(*pod)?.load)
}

/// The cores of each Service's ready pods. Services that have the same pod divide its CPU evenly,
/// but one with only metrics ports takes no part from the others.
fn cores(survey: &Survey<'_>, choices: &[&Choice]) -> Vec<f64> {
    let is_for_metrics = |choice: &Choice| choice.row.caveat(METRICS_PORTS).is_some();
    let others = choices.iter().filter(|it| !is_for_metrics(it));
    let served: BTreeSet<Pod> = others.flat_map(|it| ready_pods(survey, it)).collect();
    let mut pods_of = Vec::new();
    for choice in choices {
        let mut pods = ready_pods(survey, choice);
        if is_for_metrics(choice) {
            pods.retain(|pod| !served.contains(pod));
        }
        pods_of.push(pods);
    }
    let mut services_of: HashMap<&Pod, u64> = HashMap::new();
    for pod in pods_of.iter().flatten() {
        *services_of.entry(pod).or_default() += 1;
    }
    let part = |pod: &Pod| Some(cores_of(survey.sampling, pod)? * ratio(1, services_of[pod]));
    let sum = |pods: &BTreeSet<Pod>| pods.iter().filter_map(part).sum();
    pods_of.iter().map(sum).collect()
}
