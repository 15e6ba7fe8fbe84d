//! Finds the young pods whose bytes may be a download at their start.
//!
//! A pod that has fetched a model of 12 GB half an hour ago seems to receive 7 MB/s, or 17 TB a
//! month. One reading of its counters can't tell it from a client that fetches large answers. The
//! kubelets' reader judges it by older peers, and that of Prometheus by its later rates. The pods
//! that are left get a warning.

use std::collections::BTreeMap;
use std::time::Duration;

use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::cluster::usage::byte_rates::{Flow, PodFlows};
use zonewise_hints::words::{for_log, short_list};
use zonewise_report::served_bytes;

use crate::samples::source::{Cause, SourceError};

/// Over a longer time, a download of 12 GB adds under 0.3 MB/s.
pub(crate) const YOUNG: Duration = Duration::from_hours(12);

/// A pod that has received more bytes is a busy client. A model of 70 billion parameters has 140 GB.
const LARGEST: f64 = 150e9;

/// Downloads matter if the bill is this multiple of that without them. With the estimate's own
/// error, it could then be off by a quarter.
const LARGE: f64 = 1.15;

/// A download adds little to what a pod sends. So two rates are of different work if one sends
/// more than this multiple of the other, as a database's leader and its standby do.
const SAME_WORK: f64 = 3.0;

/// The bytes a second that may be a download, of a `pod` whose rate covers so many `seconds`.
pub(crate) fn possible(pod: Flow, seconds: f64) -> Option<f64> {
    let surplus = pod.received - pod.sent;
    if seconds >= YOUNG.as_secs_f64() || surplus <= 0.0 || surplus * seconds > LARGEST {
        return None;
    }
    Some(surplus)
}

/// The rate of a `pod` without its download, by a `usual` rate that has none. `None` if that rate
/// is of different work.
///
/// Say the pod receives 7 MB/s and sends 0.5, and the usual rate is 0.4 in each direction. Then
/// 0.5 MB/s count as received. The mix says more than the rate, which changes during a day.
pub(crate) fn corrected(pod: Flow, usual: Flow) -> Option<Flow> {
    if pod.sent > SAME_WORK * usual.sent || usual.sent > SAME_WORK * pod.sent {
        return None;
    }
    let mut received = usual.received;
    if pod.sent > usual.sent {
        received *= pod.sent / usual.sent;
    }
    Some(Flow::new(received.min(pod.received), pod.sent))
}

/// A pod that may have downloaded.
pub(crate) struct Download<'a> {
    pub namespace: &'a str,
    /// The name by which users know it: that of its Service or its owner.
    pub workload: &'a str,
    /// `None` if it is behind no Service.
    pub serving: Option<PodId>,
    /// What is [`possible`].
    pub bytes_per_second: f64,
}

impl Download<'_> {
    /// Lowers what the pod receives in `flows`.
    pub(crate) fn take_out(&self, flows: &mut PodFlows, bytes_per_second: f64) {
        let flow = match self.serving {
            Some(pod) => flows
                .serving
                .get_mut(self.namespace)
                .and_then(|it| it.get_mut(&pod)),
            None => Some(&mut flows.rest),
        };
        if let Some(flow) = flow {
            flow.received = (flow.received - bytes_per_second).max(0.0);
        }
    }
}

/// Whether the bill of `flows` would be much lower without the `downloads`.
pub(crate) fn are_large<'a>(
    downloads: impl IntoIterator<Item = &'a Download<'a>>,
    cluster: &Cluster,
    flows: &PodFlows,
) -> bool {
    let mut without = flows.clone();
    for download in downloads {
        download.take_out(&mut without, download.bytes_per_second);
    }
    without != *flows && served_bytes(cluster, flows) > LARGE * served_bytes(cluster, &without)
}

/// Names the workloads of `downloads` that still count in `flows`. `None` unless they are large.
pub(crate) fn warning(
    downloads: &[Download<'_>],
    cluster: &Cluster,
    flows: &PodFlows,
) -> Option<SourceError> {
    if !are_large(downloads, cluster, flows) {
        return None;
    }
    let message = format!(
        "the pods of {} are young and have mostly received, so a download at their start would \
         count as usual traffic",
        names(downloads)
    );
    let remedy = "if they download only once, measure again when they are 12 hours old";
    Some(SourceError::new(Cause::Partial, message, remedy))
}

/// Names the workloads whose `corrections` by older peers have turned the flows `before` into those
/// `after`. `None` unless the bill is much lower for it.
pub(crate) fn correction_warning(
    corrections: &[Download<'_>],
    cluster: &Cluster,
    before: &PodFlows,
    after: &PodFlows,
) -> Option<SourceError> {
    if corrections.is_empty()
        || served_bytes(cluster, before) <= LARGE * served_bytes(cluster, after)
    {
        return None;
    }
    let message = format!(
        "young pods of {} have received much more than their older peers, and the bill leaves \
         that out as a download at their start",
        names(corrections)
    );
    let remedy = "if it is their usual traffic, measure again when they are 12 hours old";
    Some(SourceError::new(Cause::Partial, message, remedy))
}

/// Lists the workloads, those with the largest `downloads` first.
fn names(downloads: &[Download<'_>]) -> String {
    let mut sums = BTreeMap::<String, f64>::new();
    for download in downloads {
        let name = format!("{}/{}", download.namespace, download.workload);
        *sums.entry(name).or_default() += download.bytes_per_second;
    }
    let mut names: Vec<_> = sums.keys().collect();
    names.sort_by(|one, other| sums[*other].total_cmp(&sums[*one]));
    for_log(&short_list(&names))
}
