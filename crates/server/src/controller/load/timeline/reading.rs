//! What one read of the samples adds to a timeline.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use zonewise_client::status_api::timeline::PresentSpread;
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::records::slice::{AddressType, SliceRecord};
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::input::traffic::{by_port, quality};
use zonewise_hints::decide::policy::Policy;
use zonewise_hints::decide::policy::effective::params_for;
use zonewise_hints::settings::Settings;
use zonewise_hints::trials::without_hints;
use zonewise_load::Tracker;

use super::time;

/// CPU is a fraction of a pod's capacity.
#[derive(Debug, Default)]
pub(crate) struct Reading {
    pub uid: Option<NameHash>,
    pub time: Timestamp,
    pub window: Duration,
    pub is_glance: bool,
    pub in_zone_share: Option<f64>,
    pub mean_cpu: Option<f64>,
    pub busiest_cpu: Option<f64>,
    /// Whether some or all pods have been busy for longer than new hints need to work.
    pub stays_busy: bool,
    pub spread: Option<PresentSpread>,
}

impl Reading {
    /// The figures of the Service `name`, whose `tracker` has just seen new samples. The caller adds the times.
    pub(crate) fn of(
        name: &str,
        tracker: &Tracker,
        cluster: &Cluster,
        settings: &Settings,
    ) -> Self {
        let snapshot = Snapshot::take(cluster, Some(name));
        let uid = snapshot.service().and_then(|state| state.uid.as_deref());
        let utilization = tracker.utilization();
        Self {
            uid: NameHash::of_present(uid),
            in_zone_share: in_zone_share(&snapshot, name, settings),
            mean_cpu: utilization.map(|it| it.mean),
            busiest_cpu: utilization.map(|it| it.busiest),
            stays_busy: tracker.lasting_pressure().is_some(),
            spread: spread(&snapshot, tracker),
            ..Self::default()
        }
    }
}

/// The spread that the slices store. The tracker may be a change ahead of them, and then only their time is known.
fn spread(snapshot: &Snapshot<'_>, tracker: &Tracker) -> Option<PresentSpread> {
    // Only weights that follow the load have a spread.
    tracker.stance()?;
    let stored = snapshot.service()?.stored_weights()?;
    let percent = stored.tuning().spread;
    if percent == 0 {
        return None;
    }
    let mut since = stored.written_at();
    let mut why = None;
    if let Some(state) = tracker.spread() {
        since = Some(state.since);
        if state.percent == percent {
            why = Some(state.wait.to_string());
        }
    }
    let since = since?;
    Some(PresentSpread {
        share: f64::from(percent) / 100.0,
        since: time(since.as_second()),
        why,
        // A fixed spread of 100 % postpones the start for as long as the user likes.
        starting: stored.tuning().is_start && percent > snapshot.fixed_spread(),
    })
}

/// The share under the stored hints, on the worst port of any address type. It leaves out a gain
/// that does not count yet.
fn in_zone_share(snapshot: &Snapshot<'_>, name: &str, settings: &Settings) -> Option<f64> {
    let capacity = snapshot.capacity();
    let params = params_for(snapshot, name, settings);
    let own_weights = params.map(|params| params.zones(capacity).weights);
    let weights = own_weights.as_deref().unwrap_or(&capacity.weights);

    let share_of = |all: &[Arc<SliceRecord>]| {
        let mut ports = Vec::new();
        for address_type in [AddressType::Ipv4, AddressType::Ipv6] {
            let slices: Vec<&SliceRecord> = all
                .iter()
                .map(|slice| &**slice)
                .filter(|slice| slice.address_type == address_type)
                .collect();
            if !slices.is_empty() {
                ports.extend(by_port(snapshot, &slices, weights));
            }
        }
        Some(quality(&ports)?.in_zone)
    };
    let slices: Vec<_> = snapshot.service()?.slices.iter().cloned().collect();
    let planned = share_of(&slices)?;
    // If all of the gain counts, the Service is spared a second evaluation.
    if !snapshot.tuning().is_start && snapshot.unanswered() == 0 {
        return Some(planned);
    }
    let unhinted = share_of(&without_hints(&slices))?;
    Some(Policy::of(snapshot, name, settings).counted_share(snapshot, planned, unhinted))
}
