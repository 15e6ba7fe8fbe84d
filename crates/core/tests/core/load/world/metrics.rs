//! What the leader learns about the pods: their samples, and their resources.

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::usage::pod_metrics::{PodSample, Usages};
use zonewise_hints::cluster::usage::pod_resources::PodResources;
use zonewise_hints::cluster::usage::samples::{Revision, Samples};

use super::pod::Usage;
use super::{Pod, TICK, World, float};

/// The resources of each template, and when they were read.
pub(super) type KnownResources = BTreeMap<Revision, (Arc<PodResources>, Timestamp)>;

/// When the source has which sample. All counts are steps.
#[derive(Debug, Clone, Copy)]
pub struct Scrapes {
    pub step: SignedDuration,
    /// From the end of one sample to that of the next.
    pub interval: usize,
    pub length: usize,
    /// A new pod has no sample until one covers so much.
    pub least_length: usize,
    /// From the end of a sample until it can be read. Nodes take turns.
    pub delays: [usize; 2],
}

impl Scrapes {
    /// With `--metric-resolution=15s`. A sample is 10 to 25 s old when it is read.
    pub const METRICS_SERVER: Self = Self {
        step: TICK,
        interval: 3,
        length: 3,
        least_length: 2,
        delays: [2, 3],
    };

    /// With `--metric-resolution=60s`.
    pub const EACH_MINUTE: Self = Self {
        interval: 12,
        length: 12,
        ..Self::METRICS_SERVER
    };

    /// From the end of one sample to that of the next.
    pub fn seconds(self) -> u64 {
        self.step.unsigned_abs().as_secs() * self.interval as u64
    }
}

impl World {
    /// The steps that the pod's present sample covers, and how many have passed since.
    pub(super) fn scraped<'a>(&self, pod: &'a Pod) -> Option<(&'a [Usage], usize)> {
        if pod.is_silent || !self.is_sampled {
            return None;
        }
        // Each node has its own rhythm.
        let node = pod.node.as_deref().unwrap_or_default();
        let phase: usize = node.bytes().map(usize::from).sum();
        let delay = self.scrapes.delays[phase % 2];
        let age = delay + (self.splits.len() + phase) % self.scrapes.interval;

        let end = pod.usages.len().checked_sub(age)?;
        let usages = &pod.usages[end.saturating_sub(self.scrapes.length)..end];
        if usages.len() < self.scrapes.least_length {
            return None;
        }
        Some((usages, age))
    }

    /// Whether a pod was full for the whole of its present sample. A terminating pod gets no traffic, so it needs no help.
    pub fn has_full_sample(&self) -> bool {
        let staying = self.pods.iter().filter(|pod| !pod.is_terminating());
        let mut samples = staying.filter_map(|pod| self.scraped(pod));
        samples.any(|(usages, _)| usages.iter().all(|usage| usage.is_full))
    }

    /// The cores of each container in the pod's present sample, and the steps since its end.
    fn sampled_cores(&self, pod: &Pod) -> Option<(Vec<f64>, usize)> {
        let (usages, age) = self.scraped(pod)?;
        let mean = |container: usize| {
            let total: f64 = usages.iter().map(|usage| usage.cores[container]).sum();
            total / float(usages.len())
        };
        Some(((0..pod.containers.len()).map(mean).collect(), age))
    }

    fn pod_sample(&self, pod: &Pod) -> Option<PodSample> {
        let (cores, age) = self.sampled_cores(pod)?;
        let steps = |count: usize| self.scrapes.step * i32::try_from(count).unwrap();
        let mut containers = Vec::new();
        for (container, cores) in pod.containers.iter().zip(cores) {
            let name = container.name;
            containers.push(format!(
                r#"{{"name":"{name}","usage":{{"cpu":"{cores:.9}"}}}}"#
            ));
        }
        let metrics = format!(
            r#"{{"metadata":{{"name":"{}"}},"timestamp":"{}","window":"{}s","containers":[{}]}}"#,
            pod.name,
            self.now - steps(age),
            steps(self.scrapes.length).as_secs(),
            containers.join(","),
        );
        let mut usage =
            PodSample::read::<Box<str>>(&serde_json::from_str(&metrics).unwrap()).unwrap();
        let workload = if pod.number < self.small_pods {
            "small"
        } else {
            "web"
        };
        usage.sample.revision = Some(Revision::new(workload, &pod.revision.to_string()));
        Some(usage)
    }

    /// One read of the source.
    pub(super) fn samples(&mut self) -> Samples {
        let mut usages = Usages::default();
        for usage in self.pods.iter().filter_map(|pod| self.pod_sample(pod)) {
            usages.add(usage);
        }
        if !self.is_cpu {
            return Samples::new(usages.samples, 0.0);
        }
        let mut samples = Samples::from(usages);
        if self.can_read_pods {
            self.add_resources(&mut samples);
        }
        samples
    }

    /// Does what `zonewise_client`'s reader of pods does: the first pod with a sample stands for its template, and pods that
    /// stand out are read too.
    fn add_resources(&mut self, samples: &mut Samples) {
        let minutes = if self.tracker.needs_glances() { 10 } else { 60 };
        let lifetime = SignedDuration::from_mins(minutes);
        for pod in &self.pods {
            let Some(sample) = samples.of(PodId::of(&pod.name)) else {
                continue;
            };
            let template = sample.template();
            let known = self.known_resources.get(&template);
            if known.is_none_or(|(_, read_at)| self.now.duration_since(*read_at) > lifetime) {
                let resources = Arc::new(PodResources::read(&pod.object(self.probed_port)));
                self.known_resources.insert(template, (resources, self.now));
            }
        }
        self.share_resources(samples);

        let pods: Vec<PodId> = self.pods.iter().map(|pod| PodId::of(&pod.name)).collect();
        let mut due = samples.standing_out(&pods);
        due.retain(|sample| {
            let known = self.known_resources.get(&sample.own_template());
            known.is_none_or(|(_, read_at)| {
                self.now.duration_since(*read_at) > SignedDuration::from_mins(2)
            })
        });
        for sample in due.into_iter().take(4) {
            let pod = self.pods.iter().find(|pod| *pod.name == *sample.pod);
            let resources = Arc::new(PodResources::read(&pod.unwrap().object(self.probed_port)));
            self.known_resources
                .insert(sample.own_template(), (resources, self.now));
        }
        self.share_resources(samples);
    }

    fn share_resources(&self, samples: &mut Samples) {
        for (template, (resources, _)) in &self.known_resources {
            samples.set_resources(*template, resources.clone());
        }
    }
}
