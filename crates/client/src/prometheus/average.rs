//! Averages the bytes of each workload, and gives those of replaced pods to their successors.
//!
//! All pods of a workload use one window: the longest at whose start the workload had a pod. Their rates therefore add up to
//! the workload's average, however short each pod's life was.
//!
//! Simpler ways fail: `rate` understates a young workload, a pod's own life prices minutes as a month, and a subquery would
//! hold hundreds of samples for each pod.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::usage::byte_rates::{Flow, PodFlows};
use zonewise_report::ServingPods;

use crate::workload::Workload;

/// Each window takes a query.
const MAX_WINDOWS: usize = 5;

/// A value by namespace and pod name.
pub(super) type ByPod<T> = BTreeMap<Box<str>, BTreeMap<Box<str>, T>>;

pub(super) struct Workloads<'a> {
    /// Those that have serving pods, by namespace.
    serving: BTreeMap<(&'a str, Workload<'a>), Members<'a>>,
    /// The bytes of the pods that no serving pod stands for, such as those of Jobs. It is the largest sum of any window, so
    /// that neither a Job that has ended nor a new client is missing.
    flows: PodFlows,
    /// The workloads on the host network. Their counters are those of their nodes, so they count nowhere.
    on_host: BTreeSet<(&'a str, Workload<'a>)>,
}

#[derive(Default)]
struct Members<'a> {
    /// Zero if the workload is younger than all windows.
    window: Duration,
    /// The pods with current series that serve.
    serving: BTreeMap<&'a str, ServingPod>,
    /// Pods that run and keep their bytes, because they may have another role.
    others: BTreeSet<&'a str>,
    /// The bytes of the pods that serve no more.
    inherited: Flow,
}

struct ServingPod {
    /// Over its last minutes.
    recent: Option<Flow>,
    /// Over the workload's window.
    average: Option<Flow>,
}

/// An entry of [`ByPod`].
pub(super) struct Entry<'a, T> {
    pub namespace: &'a str,
    pub pod: &'a str,
    pub value: T,
}

pub(super) fn each<T: Copy>(values: &ByPod<T>) -> impl Iterator<Item = Entry<'_, T>> {
    values.iter().flat_map(|(namespace, pods)| {
        let pods = pods.iter();
        pods.map(move |(pod, &value)| Entry {
            namespace,
            pod,
            value,
        })
    })
}

impl<'a> Workloads<'a> {
    /// `recent` has the rates of the running pods. `ages` has the seconds of the longest window at whose start a pod ran, or
    /// zero for a younger pod that runs.
    pub(super) fn new(
        recent: &'a ByPod<Flow>,
        ages: &'a ByPod<f64>,
        serving: &ServingPods,
    ) -> Self {
        let mut on_host = BTreeSet::new();
        for pod in each(recent) {
            if serving.is_on_host(pod.namespace, PodId::of(pod.pod)) {
                on_host.insert((pod.namespace, Workload::of(pod.pod)));
            }
        }

        let mut all = BTreeMap::<_, Members<'_>>::new();
        let mut rest = PodFlows::default();
        let mut add_running = |namespace, pod, recent: Option<Flow>| {
            let workload = Workload::of(pod);
            if on_host.contains(&(namespace, workload)) {
                return;
            }
            let members = all.entry((namespace, workload)).or_default();
            if serving.contains(namespace, PodId::of(pod)) {
                // A workload that is younger than all windows keeps this as its average.
                let average = recent;
                members.serving.insert(pod, ServingPod { recent, average });
                return;
            }
            if let Some(recent) = recent {
                rest.add_to_rest(recent);
            }
            if !workload.has_equal_pods() {
                members.others.insert(pod);
            }
        };
        // An age of zero marks a young pod that runs. With only one sample it has no rate, but it can inherit one. This loop
        // comes first, so that the next one can replace `None` with a rate.
        for age in each(ages).filter(|age| age.value == 0.0) {
            add_running(age.namespace, age.pod, None);
        }
        for rate in each(recent) {
            add_running(rate.namespace, rate.pod, Some(rate.value));
        }
        all.retain(|_, members| !members.serving.is_empty());

        // Ended pods count too: a workload is as old as the oldest pod that it had.
        for age in each(ages) {
            if let Some(members) = all.get_mut(&(age.namespace, Workload::of(age.pod))) {
                members.window = members.window.max(Duration::from_secs_f64(age.value));
            }
        }
        Self {
            serving: all,
            flows: rest,
            on_host,
        }
    }

    /// Returns the windows to read, longest first, and gives each workload the longest of them that it covers.
    ///
    /// If there are too many, it keeps the longest ones and the shortest. With workloads of 14d, 7d, 3d, 1d, 6h and 30m,
    /// it drops 6h, and that workload uses 30m.
    pub(super) fn settle_windows(&mut self) -> Vec<Duration> {
        let windows = self.serving.values().map(|members| members.window);
        let windows: BTreeSet<_> = windows.filter(|window| !window.is_zero()).collect();
        let mut windows: Vec<_> = windows.into_iter().rev().collect();
        if windows.len() > MAX_WINDOWS {
            windows.drain(MAX_WINDOWS - 1..windows.len() - 1);
        }
        for members in self.serving.values_mut() {
            let fitting = windows.iter().find(|window| **window <= members.window);
            members.window = fitting.copied().unwrap_or_default();
        }
        windows
    }

    /// `rates` are each pod's bytes within `window`, divided by all of it.
    pub(super) fn add(&mut self, window: Duration, rates: &'a ByPod<Flow>) {
        // For the workloads that use this window, its rates replace the recent ones.
        for members in self.serving.values_mut() {
            if members.window == window {
                for pod in members.serving.values_mut() {
                    pod.average = None;
                }
            }
        }

        let mut rest = PodFlows::default();
        for Entry {
            namespace,
            pod,
            value: rate,
        } in each(rates)
        {
            if self.is_on_host(namespace, pod) {
                continue;
            }
            match self.serving.get_mut(&(namespace, Workload::of(pod))) {
                Some(members) if members.others.contains(pod) => rest.add_to_rest(rate),
                // This workload gets its rates from the query for its own window.
                Some(members) if members.window != window => {}
                Some(members) => match members.serving.get_mut(pod) {
                    Some(own) => own.average = Some(rate),
                    None => members.inherited += rate,
                },
                None => rest.add_to_rest(rate),
            }
        }
        let larger = |a: Flow, b: Flow| Flow::new(a.received.max(b.received), a.sent.max(b.sent));
        self.flows.rest_readers = larger(self.flows.rest_readers, rest.rest_readers);
        self.flows.rest = larger(self.flows.rest, rest.rest);
    }

    /// The time that the average of a serving pod covers. It is zero for a pod's own life.
    pub(super) fn window_of(&self, namespace: &'a str, pod: &'a str) -> Option<Duration> {
        let members = self.serving.get(&(namespace, Workload::of(pod)))?;
        if !members.serving.contains_key(pod) {
            return None;
        }
        Some(members.window)
    }

    pub(super) fn is_on_host(&self, namespace: &'a str, pod: &'a str) -> bool {
        self.on_host.contains(&(namespace, Workload::of(pod)))
    }

    pub(super) fn flows(&self) -> PodFlows {
        let mut flows = self.flows.clone();
        for ((namespace, _), members) in &self.serving {
            let pods = flows.serving.entry((*namespace).into()).or_default();
            pods.extend(members.flows());
        }
        flows
    }
}

impl Members<'_> {
    /// The pods inherit in proportion to their recent bytes, so the idle pods of a blue-green rollout get nothing. A pod
    /// that is too new to have a rate counts as an average one.
    ///
    /// Example: three pods have recent rates of 30, 10 and none. The mean is 20, so their weights are 1.5, 0.5 and 1. Of
    /// 60 inherited bytes a second, they get 30, 10 and 20.
    #[expect(clippy::cast_precision_loss, reason = "it counts pods")]
    fn flows(&self) -> impl Iterator<Item = (PodId, Flow)> {
        let recent = self.serving.values().filter_map(|pod| pod.recent);
        let mean = recent.clone().map(Flow::both).sum::<f64>() / recent.count() as f64;
        self.serving.iter().filter_map(move |(name, pod)| {
            let weight = match pod.recent {
                Some(recent) if mean > 0.0 => recent.both() / mean,
                _ => 1.0,
            };
            let mut flow = self.inherited * (weight / self.serving.len() as f64);
            match pod.average {
                Some(average) => flow += average,
                None if flow.both() > 0.0 => {}
                // Nothing is known about this pod, which differs from a rate of zero.
                None => return None,
            }
            Some((PodId::of(name), flow))
        })
    }
}
