//! Gives the sample Service `payments` a past, in which two of its pods stay busy.

use jiff::Timestamp;
use zonewise_files::Objects;
use zonewise_hints::cluster::store::Cluster;
use zonewise_server::status::{Replay, StatusState};

use super::demand::DemoDemand;
use super::sample;

const SERVICE: &str = "shop/payments";

const WINDOWS: u32 = 10;

/// It fills the pods' limits as far as the samples in `examples/demo.yaml` do.
const DEMAND: DemoDemand = DemoDemand([("zone-a", 0.472), ("zone-b", 0.466), ("zone-c", 0.474)]);

/// Plays the last minutes into the timeline of `status`.
pub(super) fn play(sample: &Objects, cluster: &Cluster, status: &StatusState) {
    let slice = sample::slice_of(sample, SERVICE);
    let mut replay = status.replay(SERVICE);
    let start = Timestamp::now() - Replay::WINDOW * WINDOWS;
    for window in 0..=WINDOWS {
        let now = start + Replay::WINDOW * window;
        replay.observe(cluster, &DEMAND.samples(&slice, now), now);
    }
}
