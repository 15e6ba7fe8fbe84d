//! Reads samples of CPU usage from the PodMetrics of `metrics.k8s.io`.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};

use super::pod_signs::PodSign;
use super::samples::{ContainerNames, Revision, Sample, Samples};
use crate::cluster::parse::loose::{Loose, WireText};
use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::parse::pod_id::PodId;
use crate::cluster::parse::wire::{Metadata, PodMetrics, Resources};
use crate::planner::quantity::parse_cores;

/// Below 5 millicores, probes and runtimes use as much CPU as requests do.
pub const IDLE_CORES: f64 = 0.005;

/// What the PodMetrics of one namespace say, while they are being read.
#[derive(Debug, Default)]
pub struct Usages {
    pub samples: Vec<Sample>,
    pub signs: Vec<(PodId, PodSign)>,
    /// The containers of each of the first `samples`.
    containers: Vec<Containers>,
    names: ContainerNames,
}

/// The cores that each container of a pod uses.
type Containers = Vec<(NameHash, f64)>;

/// What one PodMetrics says.
#[derive(Debug)]
pub struct PodSample {
    /// The CPU of all containers.
    pub sample: Sample,
    containers: Containers,
    names: ContainerNames,
}

impl PodSample {
    /// `None` if a field is absent or invalid: after a counter falls, metrics-server 0.8 sends no containers and no
    /// timestamp.
    pub fn read<T: WireText>(wire: &PodMetrics<T>) -> Option<Self> {
        let mut containers = Vec::new();
        let mut names = ContainerNames::new();
        let mut listed = Vec::new();
        for container in wire.containers.items() {
            let container = container.get()?;
            listed.push((container.name.text().unwrap_or_default(), &container.usage));
        }
        // Some adapters repeat the sum of the pod as a container without a name.
        if listed.iter().any(|(name, _)| !name.is_empty()) {
            listed.retain(|(name, _)| !name.is_empty());
        }
        for &(name, usage) in &listed {
            let hash = NameHash::of(name);
            containers.push((hash, cores(usage)?));
            if listed.len() > 1 {
                names.insert(hash, name.into());
            }
        }
        Some(Self {
            sample: sum(wire, &containers)?,
            containers,
            names,
        })
    }
}

impl Usages {
    /// Adds the sample of a pod.
    pub fn add(&mut self, usage: PodSample) {
        self.containers.resize(self.samples.len(), Vec::new());
        self.samples.push(usage.sample);
        self.containers.push(usage.containers);
        self.names.extend(usage.names);
    }

    /// The container that uses the most CPU in each revision, among those that at least half of its pods report.
    fn main_containers(&self) -> BTreeMap<Revision, NameHash> {
        let mut pods: BTreeMap<Revision, usize> = BTreeMap::new();
        // For each container: how many pods report it, and its cores in all of them.
        let mut totals: BTreeMap<(Revision, NameHash), (usize, f64)> = BTreeMap::new();
        for (sample, containers) in self.samples.iter().zip(&self.containers) {
            let Some(revision) = sample.revision else {
                continue;
            };
            *pods.entry(revision).or_default() += 1;
            for (name, cores) in containers {
                let (reports, total) = totals.entry((revision, *name)).or_default();
                *reports += 1;
                *total += cores;
            }
        }

        let mut common: Vec<_> = totals.into_iter().collect();
        common.retain(|((revision, _), (reports, _))| 2 * reports >= pods[revision]);
        // The map keeps the last item of each revision.
        common.sort_by(|(_, (_, one)), (_, (_, other))| one.total_cmp(other));
        common.into_iter().map(|(container, _)| container).collect()
    }
}

impl From<Usages> for Samples {
    /// Leaves out a pod that lacks its main container. metrics-server 0.9 omits a container whose counter fell, so a pod
    /// with a sidecar would look idle.
    fn from(mut usages: Usages) -> Self {
        let main = usages.main_containers();
        usages.containers.resize(usages.samples.len(), Vec::new());

        let mut samples = Vec::with_capacity(usages.samples.len());
        let mut by_container = Vec::new();
        for (sample, containers) in usages.samples.into_iter().zip(usages.containers) {
            if let Some(main) = sample.revision.and_then(|revision| main.get(&revision))
                && containers.iter().all(|(name, _)| name != main)
            {
                continue;
            }
            let pod = PodId::of(&sample.pod);
            by_container.extend(containers.iter().map(|(name, cores)| (pod, *name, *cores)));
            samples.push(sample);
        }
        Self::new(samples, IDLE_CORES)
            .with_signs(usages.signs)
            .with_containers(by_container, usages.names)
    }
}

fn cores(usage: &Loose<Resources>) -> Option<f64> {
    let cpu = usage.get()?.cpu.text()?;
    // `parse_cores` reads a negative quantity as zero, which would pass for an idle container.
    if cpu.trim().starts_with('-') {
        return None;
    }
    parse_cores(cpu).ok()
}

/// The sample of a pod, given the cores of each of its containers.
fn sum<T: WireText>(wire: &PodMetrics<T>, containers: &[(NameHash, f64)]) -> Option<Sample> {
    if containers.is_empty() {
        return None;
    }
    let metadata = wire.metadata.get()?;
    let pod = metadata.name.text()?;
    let to: Timestamp = wire.timestamp.text()?.parse().ok()?;
    let window: SignedDuration = wire.window.text()?.parse().ok()?;
    Some(Sample {
        pod: pod.into(),
        load: containers.iter().map(|(_, cores)| cores).sum(),
        from: to.checked_sub(window.unsigned_abs()).ok()?,
        to,
        revision: revision(pod, metadata),
    })
}

/// PodMetrics have the pod's labels but not its owner, so the workload's name comes from the pod's: `web-HASH-x7k2p`
/// for a Deployment or an Argo Rollout, `db-0` for a StatefulSet, `web-x7k2p` for a DaemonSet or a CloneSet.
fn revision<T: WireText>(pod: &str, metadata: &Metadata<T>) -> Option<Revision> {
    let labels = ["pod-template-hash", "rollouts-pod-template-hash"];
    let hash = labels.into_iter().find_map(|key| metadata.label(key));
    if let Some(hash) = hash
        && let Some(workload) = before_hash(pod, hash)
    {
        return Some(Revision::new(workload, hash));
    }
    // The pods of a CloneSet have both labels, and no hash in their names.
    let template = metadata.label("controller-revision-hash").or(hash)?;
    let (workload, _) = pod.rsplit_once('-')?;
    Some(Revision::new(workload, template))
}

/// The part of a pod's name before `-HASH-`. The API server cuts a name at 58 characters before it adds five random ones,
/// so a name of full length may have only the start of that, or nothing.
fn before_hash<'a>(pod: &'a str, hash: &str) -> Option<&'a str> {
    const MAX_BASE: usize = 58;
    const RANDOM: usize = 5;
    let infix = format!("-{hash}-");
    if pod.len() != MAX_BASE + RANDOM {
        let (workload, _) = pod.rsplit_once(&infix)?;
        return Some(workload);
    }

    // Try the longest start first: `-1f-`, `-1f`, `-1`, `-`, and then the empty one, which always fits.
    let base = pod.get(..MAX_BASE)?;
    let mut starts = (0..=infix.len()).rev().filter_map(|end| infix.get(..end));
    starts.find_map(|start| base.strip_suffix(start))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn read(name: &str, labels: &Value, changes: &Value) -> Option<Sample> {
        let mut object = json!({
            "metadata": {"name": name, "labels": labels},
            "timestamp": "2026-01-01T00:01:01Z",
            "window": "1m0.5s",
            "containers": [{"usage": {"cpu": "1400000n"}}, {"usage": {"cpu": "250u"}}],
        });
        json_patch::merge(&mut object, changes);
        let text = object.to_string();
        let read = PodSample::read::<Box<str>>(&serde_json::from_str(&text).unwrap());
        read.map(|it| it.sample)
    }

    #[test]
    fn the_containers_add_up_in_nanocores() {
        let sample = read("web", &json!({}), &json!({})).unwrap();
        assert!((sample.load - 0.001_65).abs() < 1e-12, "{}", sample.load);
        assert_eq!(sample.from.to_string(), "2026-01-01T00:00:00.5Z");
    }

    #[test]
    fn incomplete_metrics_give_no_sample() {
        for changes in [
            json!({"containers": [], "timestamp": null}),
            json!({"containers": []}),
            json!({"containers": [{"usage": {"cpu": "1"}}, {"usage": {}}]}),
            json!({"containers": [{"usage": {"cpu": "much"}}]}),
            json!({"containers": [{"usage": {"cpu": "-300m"}}]}),
            json!({"window": "soon"}),
        ] {
            assert_eq!(read("web", &json!({}), &changes), None, "{changes}");
        }
    }

    /// The pods that keep their sample. Each lists its containers, whose names give their millicores.
    fn sampled(pods: &[&[&str]]) -> Vec<String> {
        let mut usages = Usages::default();
        for (number, names) in pods.iter().enumerate() {
            let container = |name: &&str| json!({"name": name, "usage": {"cpu": name}});
            let item = json!({
                "metadata": {"name": format!("web-1f-{number}"), "labels": {"pod-template-hash": "1f"}},
                "timestamp": "2026-01-01T00:01:00Z",
                "window": "15s",
                "containers": names.iter().map(container).collect::<Vec<_>>(),
            });
            usages
                .add(PodSample::read::<Box<str>>(&serde_json::from_value(item).unwrap()).unwrap());
        }
        let samples = Samples::from(usages);
        let mut pods: Vec<String> = samples.iter().map(|it| it.pod[7..].to_owned()).collect();
        pods.sort();
        pods
    }

    #[test]
    fn a_pod_that_reports_only_its_sidecar_has_no_sample() {
        assert_eq!(sampled(&[&["300m", "5m"], &["5m"]]), ["0"]);
        // Only some pods have a sidecar, or a debug container.
        let injected: [&[&str]; 3] = [&["300m", "5m"], &["300m", "5m"], &["300m"]];
        assert_eq!(sampled(&injected), ["0", "1", "2"]);
        let debugged: [&[&str]; 3] = [&["300m", "4"], &["300m"], &["300m"]];
        assert_eq!(sampled(&debugged), ["0", "1", "2"]);
    }

    fn is_rollout([one, other]: [Revision; 2]) -> bool {
        one.workload() == other.workload() && one != other
    }

    #[test]
    fn a_clone_set_with_two_templates_is_a_rollout() {
        let revision = |(name, hash): (&str, &str)| {
            let labels = json!({"pod-template-hash": hash, "controller-revision-hash": format!("web-{hash}")});
            read(name, &labels, &json!({})).unwrap().revision.unwrap()
        };
        for (second, is_mixed) in [("2c", true), ("1f", false)] {
            let pods = [("web-abcde", "1f"), ("web-fghij", second)].map(revision);
            assert_eq!(is_rollout(pods), is_mixed);
        }
    }

    #[test]
    fn only_two_templates_of_one_workload_are_a_rollout() {
        let are_mixed = |label: &str, pods: [(&str, &str); 2]| {
            let read = |(name, hash)| read(name, &json!({label: hash}), &json!({}));
            let revisions = pods.map(|pod| read(pod).unwrap().revision.unwrap());
            is_rollout(revisions)
        };
        let deployment = |pods: [(&str, &str); 2]| are_mixed("pod-template-hash", pods);
        assert!(deployment([("web-1f-abcde", "1f"), ("web-2c-fghij", "2c")]));
        assert!(!deployment([
            ("web-1f-abcde", "1f"),
            ("web-1f-fghij", "1f")
        ]));
        assert!(!deployment([("web-a-1f-x", "1f"), ("web-b-2c-y", "2c")]));
        let pods = [("web-1f-abcde", "1f"), ("web-2c-fghij", "2c")];
        assert!(are_mixed("rollouts-pod-template-hash", pods));
        for length in 44..64 {
            let hashes = ["5c9f8d7b64", "7d4b9c8f6"];
            let base = |hash| format!("{}-{hash}-", "w".repeat(length));
            let [old, new] = hashes.map(|hash| format!("{:.58}x2kbb", base(hash)));
            assert!(deployment([(&old, hashes[0]), (&new, hashes[1])]), "{old}");
        }
        let pods = [("db-0", "db-1f"), ("db-1", "db-2c")];
        assert!(are_mixed("controller-revision-hash", pods));
    }
}
