//! Reads the CPU requests and limits of pods for a command: one pod of each template, by name.
//!
//! The leader leaves what it can't read quickly to its next window. A command has no second
//! chance, so it reads on after a failure, and for as long as the server answers.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;

use futures::{StreamExt as _, stream};
use kube::Client;
use zonewise_hints::cluster::split;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::cluster::usage::pod_resources::PodResources;
use zonewise_hints::cluster::usage::samples::Revision;

use super::pods::read_pod;
use super::source::SamplesByNamespace;
use super::wanted_pods::WantedPods;
use crate::api::{ApiError, Progress};

/// At 40 ms a call, 5,000 templates take 13 s. Each read needs a connection of its own.
const CONCURRENT_READS: usize = 16;

/// After so many calls in a row that timed out or were turned away, the server counts as gone.
/// Each may have taken a minute, with its retries.
const MAX_UNANSWERED: usize = CONCURRENT_READS;

/// Adds the figures for the pods of `services` to `all`. Returns each Service that lacks some,
/// with the cause. Shows progress on a terminal.
pub async fn add_resources<'a>(
    client: &Client,
    cluster: &Cluster,
    services: &[&'a str],
    all: &mut SamplesByNamespace,
) -> BTreeMap<&'a str, ApiError> {
    let templates = templates_of(cluster, services, all);
    let reader = &Reader::default();
    let reads = stream::iter(&templates).map(|(&(namespace, revision), template)| async move {
        let mut result = reader.read(client, namespace, &template.pod).await;
        if let Err(ApiError::NotFound(_) | ApiError::Status(..)) = result
            && let Some(spare) = &template.spare
        {
            result = reader.read(client, namespace, spare).await;
        }
        (namespace, revision, template, result)
    });
    let mut reads = reads.buffer_unordered(CONCURRENT_READS);

    let mut unread = BTreeMap::new();
    let mut progress = Progress::start();
    for done in 0..templates.len() {
        let message = format!("reading pods: {done} of {}", templates.len());
        let next = progress.during(reads.next(), &message).await;
        let (namespace, revision, template, result) = next.expect("each template has a read");
        match result {
            Ok(resources) => {
                let samples = all.get_mut(namespace).expect("a sample has named the pod");
                samples.set_resources(revision, resources.into());
            }
            Err(error) => {
                for service in &template.services {
                    unread.insert(*service, error.clone());
                }
            }
        }
    }
    unread.retain(|name, _| {
        cluster
            .service(name)
            .is_none_or(|it| it.cpu_capacity().is_none())
    });
    unread
}

struct Template<'a> {
    /// The pod that stands for the others.
    pod: Box<str>,
    /// Another pod to try. In a large cluster, some pod has always just ended.
    spare: Option<Box<str>>,
    /// Several Services can select the same pods.
    services: Vec<&'a str>,
}

/// The key has the namespace and the revision.
fn templates_of<'a>(
    cluster: &Cluster,
    services: &[&'a str],
    all: &SamplesByNamespace,
) -> BTreeMap<(&'a str, Revision), Template<'a>> {
    let mut templates = BTreeMap::new();
    for &service in services {
        let (namespace, _) = split(service);
        let Some(samples) = all.get(namespace) else {
            continue;
        };
        let mut wanted = WantedPods::default();
        // Even if an annotation gives the capacity, only the pod shows an accelerator.
        wanted.add_pods(
            &cluster.service(service).unwrap_or_default(),
            samples,
            false,
        );
        for (revision, pod) in wanted.by_template {
            let pods = wanted.by_service.iter().flatten();
            let mut with_sample = pods.filter_map(|pod| samples.of(*pod));
            let spare = with_sample.find(|it| it.template() == revision && it.pod != pod);
            let template = templates.entry((namespace, revision)).or_insert(Template {
                pod,
                spare: spare.map(|it| it.pod.clone()),
                services: Vec::new(),
            });
            template.services.push(service);
        }
    }
    templates
}

/// Spares the calls that would only fail like earlier ones.
#[derive(Default)]
struct Reader {
    /// A user may have the permission in only some namespaces.
    refusals: RefCell<BTreeMap<Box<str>, ApiError>>,
    unanswered_in_a_row: Cell<usize>,
    /// The error with which the server counted as gone.
    outage: RefCell<Option<ApiError>>,
}

impl Reader {
    async fn read(
        &self,
        client: &Client,
        namespace: &str,
        pod: &str,
    ) -> Result<PodResources, ApiError> {
        if let Some(error) = self.refusals.borrow().get(namespace) {
            return Err(error.clone());
        }
        if let Some(error) = self.outage.borrow().as_ref() {
            return Err(error.clone());
        }

        let result = read_pod(client, namespace, pod).await;
        match &result {
            Err(error) if error.is_refusal() => {
                let mut refusals = self.refusals.borrow_mut();
                refusals.insert(namespace.into(), error.clone());
            }
            // Such errors come at once, and may end as quickly, as when one API server restarts.
            Ok(_) | Err(ApiError::NotFound(_) | ApiError::Status(..)) => {
                self.unanswered_in_a_row.set(0);
            }
            Err(error) => {
                self.unanswered_in_a_row.update(|count| count + 1);
                if self.unanswered_in_a_row.get() == MAX_UNANSWERED {
                    self.outage.replace(Some(error.clone()));
                }
            }
        }
        result
    }
}
