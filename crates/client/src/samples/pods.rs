//! Reads the CPU requests and limits of pods for the leader: one pod of each template, by name.
//! It neither lists nor watches pods.
//!
//! A pod can be resized while its template stays the same. So a pod that stands out is read too.
//!
//! A pod's answer has its environment values. Only the CPU figures are kept, and nothing of it is logged.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::{StreamExt as _, stream};
use kube::Client;
use kube::api::GetParams;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;
use tokio::time::{Instant, timeout_at};
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::usage::pod_resources::PodResources;
use zonewise_hints::cluster::usage::samples::{Revision, Samples};

use super::refusals::{Refusals, Turn};
use super::source::{Cause, SourceError};
use super::wanted_pods::WantedPods;
use crate::api::{ApiError, call};

/// The pods that are not read within this time wait for the next call, so that the samples stay fresh.
const BUDGET: Duration = Duration::from_secs(2);

const CONCURRENT_READS: usize = 4;

/// The figures of pods that may be short of CPU are read again after this time, because a pod can
/// be resized, and its template stays the same.
const RECENT: Duration = Duration::from_mins(10);

/// A pod that stands out is read again after this time.
const RECHECK: Duration = Duration::from_mins(2);

/// Of the pods that stand out, at most so many are read for a Service at once, and so many for all Services in each
/// [`BUDGET`] of time.
const SINGLE_READS_FOR_SERVICE: usize = 4;
const SINGLE_READS: usize = 20;

/// All other figures are read again after this time. An old one can make a full pod look quiet.
const REFRESH: Duration = Duration::from_hours(1);

/// The figures of a namespace that nobody has asked about for this long are dropped.
const UNUSED: Duration = Duration::from_hours(2);

const UNSAFE_IN_NAMES: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.');

/// The figures of each template or single pod, and when they were read.
type Figures = BTreeMap<Revision, (Arc<PodResources>, Instant)>;

/// A template, and the name of the pod to read for it.
type Due = (Revision, Box<str>);

/// What is known about the pods of one namespace.
#[derive(Clone)]
struct Known {
    /// The figures of each template, and when they were read.
    templates: Vec<(Revision, Arc<PodResources>, Instant)>,
    used_at: Instant,
}

pub(super) struct PodReader {
    client: Client,
    namespaces: Mutex<BTreeMap<NameHash, Known>>,
    refusals: Mutex<Refusals>,
    /// When the present period for single reads began, and how many it has left.
    single_reads: Mutex<(Instant, usize)>,
}

impl PodReader {
    pub(super) fn new(client: Client, window: Duration) -> Self {
        Self {
            client,
            namespaces: Mutex::default(),
            refusals: Mutex::new(Refusals::new(window)),
            single_reads: Mutex::new((Instant::now(), SINGLE_READS)),
        }
    }

    /// Adds the figures of the `wanted` pods to `samples`, and reads those that it does not know. After an error, the
    /// figures that are known still apply.
    pub(super) async fn complete(
        &self,
        namespace: &str,
        wanted: &WantedPods,
        samples: &mut Samples,
    ) -> Result<(), SourceError> {
        let key = NameHash::of(namespace);
        let known = lock(&self.namespaces).get(&key).cloned();
        let mut templates = Figures::new();
        for (template, resources, read_at) in known.into_iter().flat_map(|it| it.templates) {
            if wanted.by_template.contains_key(&template) || read_at.elapsed() < RECENT {
                samples.set_resources(template, resources.clone());
                templates.insert(template, (resources, read_at));
            }
        }

        let mut due = Vec::new();
        for (template, pod) in &wanted.by_template {
            let lifetime = if wanted.recent.contains(template) {
                RECENT
            } else {
                REFRESH
            };
            let known = templates.get(template);
            if known.is_none_or(|(_, read_at)| read_at.elapsed() > lifetime) {
                due.push((*template, pod.clone()));
            }
        }
        due.extend(self.standing_out(wanted, samples, &templates));
        let result = self.read_all(namespace, due, &mut templates).await;

        let mut kept = Vec::with_capacity(templates.len());
        for (template, (resources, read_at)) in templates {
            samples.set_resources(template, resources.clone());
            kept.push((template, resources, read_at));
        }
        // A read without samples says nothing about which templates are gone.
        if !wanted.by_template.is_empty() {
            self.remember(key, kept);
        }
        result
    }

    /// The pods that stand out and were not read lately, as far as the limits allow.
    fn standing_out(&self, wanted: &WantedPods, samples: &Samples, known: &Figures) -> Vec<Due> {
        let mut due = Vec::new();
        for pods in &wanted.by_service {
            let mut candidates = samples.standing_out(pods);
            candidates.retain(|sample| {
                let own = known.get(&sample.own_template());
                // The first read of a template is due anyway.
                known.contains_key(&sample.template())
                    && own.is_none_or(|(_, read_at)| read_at.elapsed() > RECHECK)
            });
            for sample in candidates.into_iter().take(SINGLE_READS_FOR_SERVICE) {
                due.push((sample.own_template(), sample.pod.clone()));
            }
        }
        // Several Services can have the same pods.
        due.sort_unstable();
        due.dedup();

        let (began, left) = &mut *lock(&self.single_reads);
        if began.elapsed() > BUDGET {
            *began = Instant::now();
            *left = SINGLE_READS;
        }
        due.truncate(*left);
        *left -= due.len();
        due
    }

    fn remember(
        &self,
        namespace: NameHash,
        templates: Vec<(Revision, Arc<PodResources>, Instant)>,
    ) {
        let used_at = Instant::now();
        let mut namespaces = lock(&self.namespaces);
        let before = namespaces.insert(namespace, Known { templates, used_at });
        if before.is_none() {
            namespaces.retain(|_, known| known.used_at.elapsed() < UNUSED);
        }
    }

    /// Stops at the first error, so that a failing API server gets few calls.
    async fn read_all(
        &self,
        namespace: &str,
        due: Vec<Due>,
        templates: &mut Figures,
    ) -> Result<(), SourceError> {
        if due.is_empty() {
            return Ok(());
        }
        let key = NameHash::of(namespace);
        let turn = lock(&self.refusals).turn(key, Instant::now());
        let concurrent_reads = match turn {
            Turn::Read => CONCURRENT_READS,
            Turn::Retry => 1,
            Turn::Wait => return Err(forbidden()),
        };

        let deadline = Instant::now() + BUDGET;
        let reads = stream::iter(due).map(|(template, pod)| async move {
            let result = read_pod(&self.client, namespace, &pod).await;
            (template, result)
        });
        let mut reads = reads.buffer_unordered(concurrent_reads);
        while let Ok(Some((template, result))) = timeout_at(deadline, reads.next()).await {
            match result {
                Ok(resources) => {
                    lock(&self.refusals).record_success(key, Instant::now());
                    templates.insert(template, (resources.into(), Instant::now()));
                }
                // The pod has just ended. The next call picks another.
                Err(ApiError::NotFound(_)) => {}
                Err(ApiError::Forbidden(_)) => {
                    lock(&self.refusals).record_refusal(key, Instant::now());
                    return Err(forbidden());
                }
                Err(error) => {
                    let message = format!("reading a pod failed: {error}");
                    return Err(SourceError::new(
                        Cause::Failed,
                        message,
                        "check the API server",
                    ));
                }
            }
        }
        Ok(())
    }
}

pub(super) async fn read_pod(
    client: &Client,
    namespace: &str,
    pod: &str,
) -> Result<PodResources, ApiError> {
    // The name comes from the metrics API, so it must not be able to name another path.
    let name = utf8_percent_encode(pod, UNSAFE_IN_NAMES).to_string();
    let pods = kube::core::Request::new(format!("/api/v1/namespaces/{namespace}/pods"));
    let request = pods.get(&name, &GetParams::default());
    let request = request.map_err(kube::Error::BuildRequest)?;
    let text = call(client.request_text(request)).await?;
    // kube would log an answer that it can't parse. Such a pod has no figures.
    let pod: Value = serde_json::from_str(&text).unwrap_or_default();
    Ok(PodResources::read(&pod))
}

fn forbidden() -> SourceError {
    SourceError::new(
        Cause::Forbidden,
        "reading pods is forbidden",
        "grant get on pods, as the chart's readPodResources does, and wait up to ten minutes; or set zonewise.dev/cpu-capacity",
    )
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
