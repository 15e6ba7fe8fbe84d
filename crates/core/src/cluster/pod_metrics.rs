//! Reads samples of CPU usage from the PodMetrics of `metrics.k8s.io`.

use jiff::{SignedDuration, Timestamp};

use super::loose::WireText;
use super::pod_id::PodId;
use super::samples::{Revision, Sample, Samples};
use super::signs::PodSign;
use super::wire::{Metadata, PodMetrics, Wire as _};
use crate::planner::quantity::parse_cores;

/// Below 5 millicores, probes and runtimes use as much CPU as requests do.
pub const IDLE_CORES: f64 = 0.005;

/// What the PodMetrics of one namespace say, while they are being read.
#[derive(Debug, Default)]
#[doc(hidden)]
#[non_exhaustive]
pub struct Usages {
    pub samples: Vec<Sample>,
    pub signs: Vec<(PodId, PodSign)>,
}

impl From<Usages> for Samples {
    fn from(usages: Usages) -> Self {
        Self::new(usages.samples, IDLE_CORES).with_signs(usages.signs)
    }
}

/// The CPU cores that all containers of the pod use. `None` if a field is absent or invalid: after a counter falls,
/// metrics-server sends no containers and no timestamp.
pub fn sample<T: WireText>(wire: &PodMetrics<T>) -> Option<Sample> {
    let metadata = wire.metadata()?;
    let pod = metadata.name.text()?;
    let to: Timestamp = wire.timestamp.text()?.parse().ok()?;
    let window: SignedDuration = wire.window.text()?.parse().ok()?;

    let containers = wire.containers.items();
    if containers.is_empty() {
        return None;
    }
    let mut cores = 0.0;
    for container in containers {
        let cpu = container.get()?.usage.get()?.cpu.text()?;
        // `parse_cores` reads a negative quantity as zero, which would pass for an idle container.
        if cpu.trim().starts_with('-') {
            return None;
        }
        cores += parse_cores(cpu).ok()?;
    }

    Some(Sample {
        pod: pod.into(),
        load: cores,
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
        sample::<Box<str>>(&serde_json::from_str(&object.to_string()).unwrap())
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

    #[test]
    fn a_clone_set_with_two_templates_is_a_rollout() {
        let revision = |(name, hash): (&str, &str)| {
            let labels = json!({"pod-template-hash": hash, "controller-revision-hash": format!("web-{hash}")});
            read(name, &labels, &json!({})).unwrap().revision.unwrap()
        };
        for (second, is_mixed) in [("2c", true), ("1f", false)] {
            let pods = [("web-abcde", "1f"), ("web-fghij", second)].map(revision);
            assert_eq!(Revision::are_mixed(pods.into_iter()), is_mixed);
        }
    }

    #[test]
    fn only_two_templates_of_one_workload_are_a_rollout() {
        let are_mixed = |label: &str, pods: [(&str, &str); 2]| {
            let read = |(name, hash)| read(name, &json!({label: hash}), &json!({}));
            let revisions = pods.map(|pod| read(pod).unwrap().revision.unwrap());
            Revision::are_mixed(revisions.into_iter())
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
