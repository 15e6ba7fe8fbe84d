//! Each pod's bytes a second, from the counters that the kubelet's cAdvisor exports.
//!
//! A first query finds the newest sample and checks its labels. The others ask for that sample's time: two for the
//! pods' recent rates and ages, and one for each window that a workload needs.
//!
//! Pods that have ended still count. Their bytes go to the ready pods of the same workload, in proportion to those pods'
//! recent bytes. A pod's name shows its workload: `web-7d4b9c8f6d-x2k9p`, `web-x2k9p` or `web-0`.
//!
//! | case | result |
//! |---|---|
//! | a series is scraped twice | it counts once |
//! | several interfaces | those named like `eth0`, `net1` or `ens5` add up; tunnels and bridges don't |
//! | a workload or the data is younger than the window | the average covers the last 12h, 6h, 2h or 30m, whichever fits, or else the running pods' lives |
//! | a pod has mostly received, in an average of under 12h | the time after its start shows whether that was a download; see `starts.rs` |
//! | one direction stays at zero on a node | the other stands for both. The label `node`, or else `instance`, tells the node; see `zero_counters.rs` |
//! | a pod is on the host network, or lacks series | it has no bytes; nothing is extrapolated |
//! | Prometheus drops the node's own interfaces, by which zonewise recognizes a pod on the host network | zonewise looks for an endpoint with its node's address, or at `kube_pod_info`. Without either, the node's bytes count for the pod, and costs can be too high |

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jiff::Timestamp;
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::cluster::usage::byte_rates::{Flow, PodFlows};
use zonewise_hints::words::short_list;
use zonewise_report::ServingPods;

use super::average::{ByPod, Workloads, each};
use super::counters::{self, IN, POD_SERIES, RECEIVED, WAY};
use super::problem::Problem;
use super::query::{Matchers, Query, range};
use super::starts::Suspect;
use super::{Labels, Prometheus, starts};
use crate::downloads::{self, Download};
use crate::samples::source::{Cause, SourceError};
use crate::service_pods;
use crate::zero_counters::{ZeroCounters, is_one_way};

/// The labels that usually name the cluster in a shared store.
pub(super) const CLUSTER_LABELS: [&str; 5] = [
    "cluster",
    "cluster_id",
    "cluster_name",
    "k8s_cluster_name",
    "kubernetes_cluster",
];

const POD_LABELS: [&str; 2] = ["namespace", "pod"];

/// The bytes of the pods that serve in `cluster`, and warnings.
pub(super) async fn read(
    prometheus: &Prometheus,
    matchers: &Matchers,
    window: Duration,
    cluster: &Cluster,
) -> Result<(PodFlows, Vec<SourceError>), SourceError> {
    let reader = Reader {
        prometheus,
        matchers,
        window,
    };
    let (time, mut warnings) = reader.newest_sample().await?;
    let recent = reader
        .flows(&counters::recent(), time, &mut warnings)
        .await?;
    if recent.is_empty() {
        // The counters exist, so perhaps all of them belong to pods on the host network.
        let query = format!("topk(1,{})", counters::node_series());
        return Err(reader.why_empty(&query, Some(time)).await);
    }
    let ages = reader
        .by_pod(
            &counters::ages(window),
            time,
            &mut warnings,
            |age, _, seconds| *age = seconds,
        )
        .await?;
    let serving = ServingPods::of(cluster);
    let mut workloads = Workloads::new(&recent, &ages, &serving);

    // The longest window comes first. Each later query leaves out the pods that ran at the start of the one before.
    let mut averages = Vec::new();
    let mut longer = None;
    for window in workloads.settle_windows() {
        let query = counters::average(window, longer);
        let rates = reader.flows(&query, time, &mut warnings).await?;
        averages.push((window, rates));
        longer = Some(window);
    }
    for (window, rates) in &averages {
        workloads.add(*window, rates);
    }
    let mut flows = workloads.flows();
    let services = service_pods::all(cluster, &serving);
    let without_counters = service_pods::without_counters(&services, |namespace, pod| {
        flows
            .serving
            .get(namespace)
            .is_some_and(|it| it.contains_key(&pod))
    });
    flows.gaps.without_counters = without_counters;
    if each(&recent).any(|it| is_one_way(it.value)) {
        let nodes = reader
            .by_pod(&counters::nodes(), time, &mut warnings, set_node)
            .await?;
        warnings.extend(mend_zero_counters(&mut flows, &recent, &nodes, &serving));
    }
    let suspects = starts::suspects(&workloads, &flows, &recent, &ages);
    if downloads::are_large(suspects.iter().map(|it| &it.download), cluster, &flows) {
        let left = reader
            .take_out_downloads(&mut flows, suspects, time, &mut warnings)
            .await?;
        warnings.extend(downloads::warning(&left, cluster, &flows));
    }
    Ok((flows, warnings))
}

fn set_node(node: &mut Option<Box<str>>, labels: &Labels<'_>, _: f64) {
    let names = [labels.get("node"), labels.get("instance")];
    let name = names.into_iter().find(|it| !it.is_empty());
    // If two jobs name a node differently, all of its pods must get the same name.
    *node = node.take().max(name.map(Box::from));
}

/// Judges by the `recent` rates, because the averages include bytes of pods on other nodes.
fn mend_zero_counters(
    flows: &mut PodFlows,
    recent: &ByPod<Flow>,
    nodes: &ByPod<Option<Box<str>>>,
    serving: &ServingPods,
) -> Option<SourceError> {
    let mut by_id = BTreeMap::new();
    for (namespace, pods) in nodes {
        for (pod, node) in pods {
            by_id.insert((&**namespace, PodId::of(pod)), node.as_deref());
        }
    }
    let node_of = |namespace: &str, pod| by_id.get(&(namespace, pod)).copied().flatten();

    let pods = each(recent).filter(|it| !serving.is_on_host(it.namespace, PodId::of(it.pod)));
    let pods = pods.map(|it| (node_of(it.namespace, PodId::of(it.pod)), it.value));
    let zeros = ZeroCounters::find(pods);
    for (namespace, pods) in &mut flows.serving {
        for (pod, flow) in pods {
            *flow = zeros.mend(node_of(namespace, *pod), *flow);
        }
    }
    flows.gaps.lacks_a_direction = zeros.are_found();
    zeros.warning()
}

struct Reader<'a> {
    prometheus: &'a Prometheus,
    matchers: &'a Matchers,
    window: Duration,
}

/// What the newest series of each cluster shows.
#[derive(Default)]
pub(super) struct SeriesSurvey {
    /// In seconds since 1970.
    time: f64,
    clusters: BTreeMap<&'static str, BTreeSet<String>>,
    /// A label that Prometheus renamed, because the scraped target has one of the same name.
    renamed: Option<&'static str>,
}

impl SeriesSurvey {
    pub(super) fn add(&mut self, labels: &Labels<'_>, time: f64) {
        self.time = self.time.max(time);
        for name in CLUSTER_LABELS {
            let cluster = labels.get(name);
            if !cluster.is_empty() {
                self.clusters
                    .entry(name)
                    .or_default()
                    .insert(cluster.into());
            }
        }
        let is_renamed = |name: &&str| {
            let original = labels.get(&format!("exported_{name}"));
            !original.is_empty() && original != labels.get(name)
        };
        if self.renamed.is_none() {
            self.renamed = POD_LABELS.into_iter().find(is_renamed);
        }
    }

    /// Counts the series without any of the [`CLUSTER_LABELS`] as a cluster of their own.
    pub(super) fn add_unnamed_cluster(&mut self) {
        for names in self.clusters.values_mut() {
            names.insert("no value".into());
        }
    }

    pub(super) fn several_clusters(&self) -> Option<SourceError> {
        let (label, values) = self.clusters.iter().find(|(_, values)| values.len() > 1)?;
        let values = Vec::from_iter(values);
        Some(SourceError::new(
            Cause::Partial,
            format!(
                "Prometheus has several clusters ({label}: {}), whose pods and Services may have the same names",
                short_list(&values)
            ),
            &format!("select one with --prometheus-match {label}=NAME"),
        ))
    }
}

impl Reader<'_> {
    fn query(&self, template: &str) -> Query {
        Query::own(template, self.matchers)
    }

    /// Its time in seconds since 1970, and warnings.
    async fn newest_sample(&self) -> Result<(f64, Vec<SourceError>), SourceError> {
        let (survey, mut warnings) = match self.survey(None).await? {
            Some(found) => found,
            None => self.survey_of_the_past().await?,
        };
        // With a renamed label, the bytes would be assigned to the scraped target instead of the pods.
        if let Some(label) = survey.renamed {
            return Err(SourceError::new(
                Cause::Failed,
                format!(
                    "the pods' counters have the label exported_{label}, so their label {label} names the scraped target"
                ),
                "set honor_labels in the job that scrapes cAdvisor, or pass --traffic-query",
            ));
        }
        warnings.extend(survey.several_clusters());
        Ok((survey.time, warnings))
    }

    /// Reads the newest series of each cluster at `time`, or now. `None` if there is none.
    async fn survey(
        &self,
        time: Option<f64>,
    ) -> Result<Option<(SeriesSurvey, Vec<SourceError>)>, SourceError> {
        let clusters = CLUSTER_LABELS.join(",");
        let query = self.query(&format!(
            "topk by({clusters})(1,timestamp({RECEIVED}{POD_SERIES}))"
        ));
        let mut survey = SeriesSurvey::default();
        let add = |labels: &Labels<'_>, time| survey.add(labels, time);
        let warnings = self
            .prometheus
            .query_at(&query, time, &POD_LABELS, add)
            .await?;
        Ok(warnings.map(|warnings| (survey, warnings)))
    }

    /// Without current samples, uses the last ones within the window. Without those, finds out why.
    async fn survey_of_the_past(&self) -> Result<(SeriesSurvey, Vec<SourceError>), SourceError> {
        // An instant query sees a sample for five minutes, so steps of four minutes miss none.
        let window = range(self.window);
        let query = self.query(&format!(
            "max_over_time(max(timestamp({RECEIVED}{POD_SERIES}))[{window}:4m])"
        ));
        let mut last = None;
        self.prometheus
            .query_at(&query, None, &[], |_, time| last = Some(time))
            .await?;
        if let Some(time) = last
            && let Some((survey, mut warnings)) = self.survey(last).await?
        {
            let time = Timestamp::UNIX_EPOCH.checked_add(Duration::from_secs_f64(time));
            warnings.push(SourceError::new(
                Cause::Stale,
                format!(
                    "the pods' counters in Prometheus end at {:.0}",
                    time.unwrap_or(Timestamp::MAX)
                ),
                "check that it still scrapes the kubelets",
            ));
            return Ok((survey, warnings));
        }

        // Any series but that of the root cgroup shows whether the pods have only other interfaces.
        let query = format!(r#"topk(1,{RECEIVED}{{id!="/",$matchers}})"#);
        Err(self.why_empty(&query, None).await)
    }

    /// Explains an empty answer. `excluded` is a query for a series that zonewise leaves out because of its interface.
    async fn why_empty(&self, excluded: &str, time: Option<f64>) -> SourceError {
        let query = self.query(excluded);
        let mut problem = Problem::Empty;
        let note = |labels: &Labels<'_>, _| {
            problem = Problem::Interface(labels.get("interface").into());
        };
        let found = self
            .prometheus
            .query_at(&query, time, &POD_LABELS, note)
            .await;
        match found {
            Ok(_) => self.prometheus.explain(&problem, &query),
            Err(error) => error,
        }
    }

    /// Returns the downloads that no later rate can confirm or rule out.
    async fn take_out_downloads<'a>(
        &self,
        flows: &mut PodFlows,
        mut suspects: Vec<Suspect<'a>>,
        time: f64,
        warnings: &mut Vec<SourceError>,
    ) -> Result<Vec<Download<'a>>, SourceError> {
        let mut left = Vec::new();
        for window in starts::windows(&suspects) {
            if suspects.is_empty() {
                break;
            }
            let rates = self
                .flows(&counters::after_start(window), time, warnings)
                .await?;
            for suspect in std::mem::take(&mut suspects) {
                let Some(usual) = suspect.rate_in(&rates) else {
                    suspects.push(suspect);
                    continue;
                };
                if !suspect.correct(flows, window, usual) {
                    left.push(suspect.download);
                }
            }
        }
        left.extend(suspects.into_iter().map(|it| it.download));
        Ok(left)
    }

    /// The pods that have a rate in both directions.
    async fn flows(
        &self,
        template: &str,
        time: f64,
        warnings: &mut Vec<SourceError>,
    ) -> Result<ByPod<Flow>, SourceError> {
        let set = |[received, sent]: &mut [Option<f64>; 2], labels: &Labels<'_>, rate| {
            if labels.get(WAY) == IN {
                *received = Some(rate);
            } else {
                *sent = Some(rate);
            }
        };
        let mut flows = ByPod::new();
        for (namespace, pods) in self.by_pod(template, time, warnings, set).await? {
            let complete = pods
                .into_iter()
                .filter_map(|(pod, [received, sent])| Some((pod, Flow::new(received?, sent?))));
            flows.insert(namespace, complete.collect());
        }
        flows.retain(|_, pods| !pods.is_empty());
        Ok(flows)
    }

    /// Calls `set` with each series of a pod. Adds to `warnings` those that it lacks.
    async fn by_pod<T: Default + Send>(
        &self,
        template: &str,
        time: f64,
        warnings: &mut Vec<SourceError>,
        set: fn(&mut T, &Labels<'_>, f64),
    ) -> Result<ByPod<T>, SourceError> {
        let query = self.query(template);
        let mut pods = ByPod::<T>::new();
        let add = |labels: &Labels<'_>, value| {
            let namespace = pods.entry(labels.get("namespace").into()).or_default();
            let pod = namespace.entry(labels.get("pod").into()).or_default();
            set(pod, labels, value);
        };
        let found = self
            .prometheus
            .query_at(&query, Some(time), &POD_LABELS, add)
            .await?;
        for warning in found.into_iter().flatten() {
            if !warnings.contains(&warning) {
                warnings.push(warning);
            }
        }
        Ok(pods)
    }
}
