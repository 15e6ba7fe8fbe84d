//! Gives a pod that is at its start, or has no counters, the average rate of its older peers.
//!
//! The peers of a serving pod are the ready pods of its smallest Service. Those of any other pod
//! are the others of its workload. Without older peers, a pod keeps its own rate. Older peers also
//! show how much of what a young pod has received is a download. They may just be quieter, so a
//! minority corrects nothing, and a large correction gets a warning.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::split;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::cluster::usage::byte_rates::{Flow, PodFlows};
use zonewise_hints::words::{for_log, short_list};
use zonewise_report::ServingPods;

use super::summary::PodRate;
use crate::downloads::{self, Download};
use crate::samples::source::{Cause, SourceError};
use crate::service_pods;
use crate::workload::Workload;

/// Before this many seconds, a pod's start outweighs its usual traffic: it fills its caches, and
/// waits for clients.
const SETTLED: f64 = 600.0;

/// After this many seconds, a pod that still lacks counters will get none.
const STARTED: f64 = 120.0;

/// A pod that may have downloaded is judged by peers of at least this multiple of its age.
const MUCH_OLDER: f64 = 2.0;

/// A pod's own rate, or that of its peers.
#[derive(Clone, Copy)]
struct Rate {
    flow: Flow,
    /// What `flow` would be if older peers had taken out no download.
    uncorrected: Flow,
    /// The time that it covers.
    seconds: f64,
    /// The bytes a second in `flow` that may be a download.
    download: Option<f64>,
}

impl Rate {
    fn of(pod: &PodRate<'_>) -> Option<Self> {
        Some(Self::new(pod.flow?, pod.flow?, pod.seconds))
    }

    fn new(flow: Flow, uncorrected: Flow, seconds: f64) -> Self {
        Self {
            flow,
            uncorrected,
            seconds,
            download: downloads::possible(flow, seconds),
        }
    }

    fn is_settled(&self) -> bool {
        self.seconds >= SETTLED
    }
}

/// Also warns of the young pods that have no older peers, and of clients without counters.
pub(super) fn flows(
    cluster: &Cluster,
    serving: &ServingPods,
    mut pods: Vec<PodRate<'_>>,
) -> (PodFlows, Vec<SourceError>) {
    // A pod can be listed beside an older one of the same name. The younger replaces it.
    pods.sort_by(|one, other| other.seconds.total_cmp(&one.seconds));
    let mut own = HashMap::new();
    let mut with_counters = HashSet::new();
    let mut with_service = BTreeSet::new();
    let mut others = BTreeMap::<_, Vec<&PodRate<'_>>>::new();
    for pod in &pods {
        let id = PodId::of(&pod.name);
        let workload = (&*pod.namespace, Workload::of(&pod.name));
        if !serving.contains(&pod.namespace, id) {
            others.entry(workload).or_default().push(pod);
            continue;
        }
        with_service.insert(workload);
        if pod.has_counters {
            with_counters.insert((&*pod.namespace, id));
        }
        if let Some(rate) = Rate::of(pod) {
            own.insert((&*pod.namespace, id), rate);
        }
    }

    let services = service_pods::all(cluster, serving);
    let mut tally = Tally::default();
    for (service, pods) in &services {
        let namespace = split(service).0;
        let rates = pods.iter().map(|it| own.get(&(namespace, *it)).copied());
        tally.add_service(service, pods, rates.collect());
    }
    for ((namespace, workload), pods) in others {
        if !with_service.contains(&(namespace, workload)) && is_uncounted_client(workload, &pods) {
            tally
                .uncounted_clients
                .push(format!("{namespace}/{}", workload.name()));
        }
        tally.add_workload(namespace, workload, &pods);
    }

    let warnings = tally.warnings(cluster);
    let mut flows = tally.flows;
    let gaps = &mut flows.gaps;
    gaps.without_counters = service_pods::without_counters(&services, |namespace, pod| {
        with_counters.contains(&(namespace, pod))
    });
    gaps.without_counters.extend(tally.uncounted_clients);
    (flows, warnings)
}

/// With the runtime's statistics, pods on the host network have no counters either. Most of those
/// belong to a DaemonSet, or are static pods, whose names end with that of their node.
fn is_uncounted_client(workload: Workload<'_>, pods: &[&PodRate<'_>]) -> bool {
    matches!(workload, Workload::Deployment(_) | Workload::StatefulSet(_))
        && pods.iter().any(|it| it.seconds >= STARTED)
        && !pods
            .iter()
            .any(|it| it.has_counters || it.name.ends_with(&format!("-{}", it.node)))
}

/// The rate that counts for each of some pods that are peers.
fn by_peers(mut rates: Vec<Option<Rate>>) -> Vec<Option<Rate>> {
    let ages = rates.iter().flatten().map(|it| it.seconds);
    let oldest = ages.fold(0.0, f64::max);
    let settled = rates.iter_mut().flatten().filter(|it| it.is_settled());
    let (doubted, older): (Vec<_>, Vec<_>) =
        settled.partition(|it| it.download.is_some() && MUCH_OLDER * it.seconds <= oldest);

    let is_minority = older.len() < doubted.len();
    if let Some(usual) = average(older.iter().map(|it| it.flow)) {
        for rate in doubted {
            let Some(flow) = downloads::corrected(rate.flow, usual) else {
                continue;
            };
            let corrected = Rate::new(flow, rate.flow, oldest);
            if is_minority {
                // The rate stays. Only what the older peers do not explain is in doubt.
                let excess = rate.flow.received - flow.received;
                let download = excess + corrected.download.unwrap_or_default();
                rate.download = Some(download).filter(|it| *it > 0.0);
            } else {
                *rate = corrected;
            }
        }
    }

    let settled = || rates.iter().flatten().filter(|it| it.is_settled());
    if let Some(usual) = average(settled().map(|it| it.flow))
        && let Some(uncorrected) = average(settled().map(|it| it.uncorrected))
    {
        for rate in &mut rates {
            if !rate.is_some_and(|it| it.is_settled()) {
                *rate = Some(Rate::new(usual, uncorrected, oldest));
            }
        }
    }
    rates
}

/// `None` if there are no `flows`.
fn average(flows: impl Iterator<Item = Flow>) -> Option<Flow> {
    let mut sum = Flow::default();
    let mut count: f64 = 0.0;
    for flow in flows {
        sum += flow;
        count += 1.0;
    }
    if count == 0.0 {
        return None;
    }
    Some(sum * count.recip())
}

#[derive(Default)]
struct Tally<'a> {
    flows: PodFlows,
    downloads: Vec<Download<'a>>,
    /// What `flows` would be without the `corrections`.
    uncorrected: PodFlows,
    /// The downloads that older peers have taken out.
    corrections: Vec<Download<'a>>,
    /// The serving pods that have been added, with their namespaces.
    decided: HashSet<(&'a str, PodId)>,
    /// The Services whose pods have not settled.
    only_young: BTreeSet<&'a str>,
    /// The workloads that have neither a Service nor counters.
    uncounted_clients: Vec<String>,
}

impl<'a> Tally<'a> {
    /// `rates` has the own rate of each of the `pods`.
    fn add_service(&mut self, service: &'a str, pods: &BTreeSet<PodId>, rates: Vec<Option<Rate>>) {
        let (namespace, name) = split(service);
        for (pod, rate) in pods.iter().zip(by_peers(rates)) {
            // The first Service of a pod is its smallest.
            if !self.decided.insert((namespace, *pod)) {
                continue;
            }
            let Some(rate) = rate else { continue };
            let counted = self.flows.serving.entry(namespace.into()).or_default();
            counted.insert(*pod, rate.flow);
            let uncorrected = self
                .uncorrected
                .serving
                .entry(namespace.into())
                .or_default();
            uncorrected.insert(*pod, rate.uncorrected);
            self.add_downloads(namespace, name, Some(*pod), rate);
            if !rate.is_settled() {
                self.only_young.insert(service);
            }
        }
    }

    /// Adds `pods` that serve in no Service.
    fn add_workload(&mut self, namespace: &'a str, workload: Workload<'a>, pods: &[&PodRate<'_>]) {
        let rates = by_peers(pods.iter().map(|it| Rate::of(it)).collect());
        for rate in rates.into_iter().flatten() {
            self.flows.add_to_rest(rate.flow);
            self.uncorrected.add_to_rest(rate.uncorrected);
            self.add_downloads(namespace, workload.name(), None, rate);
        }
    }

    /// Notes what older peers have taken out of a pod's `rate`, and what may still be a download.
    fn add_downloads(
        &mut self,
        namespace: &'a str,
        workload: &'a str,
        serving: Option<PodId>,
        rate: Rate,
    ) {
        let download = |bytes_per_second| Download {
            namespace,
            workload,
            serving,
            bytes_per_second,
        };
        let taken_out = rate.uncorrected.received - rate.flow.received;
        if taken_out > 0.0 {
            self.corrections.push(download(taken_out));
        }

        let matters = match serving {
            // A pod that has not settled gets a warning of its own.
            Some(_) => rate.is_settled(),
            // The estimate sets readers aside, so their downloads add nothing to it.
            None => !rate.flow.only_reads(),
        };
        if matters && let Some(possible) = rate.download {
            self.downloads.push(download(possible));
        }
    }

    fn warnings(&self, cluster: &Cluster) -> Vec<SourceError> {
        let mut warnings =
            Vec::from_iter(downloads::warning(&self.downloads, cluster, &self.flows));
        warnings.extend(downloads::correction_warning(
            &self.corrections,
            cluster,
            &self.uncorrected,
            &self.flows,
        ));
        if !self.only_young.is_empty() {
            let message = format!(
                "all pods of {} are under ten minutes old, so their start counts as usual traffic",
                short_list(&Vec::from_iter(&self.only_young))
            );
            let remedy = "run the command again later";
            warnings.push(SourceError::new(Cause::Partial, message, remedy));
        }
        if !self.uncounted_clients.is_empty() {
            let message = format!(
                "the pods of {} have no counters, so at most half of their calls count",
                for_log(&short_list(&self.uncounted_clients))
            );
            let remedy =
                "if they are busy clients, use --prometheus-url with --traffic-query instead";
            warnings.push(SourceError::new(Cause::Partial, message, remedy));
        }
        warnings
    }
}
