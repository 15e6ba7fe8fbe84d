//! Gives the sample Service `cart` a past: a burst of one zone's clients, and the return from the spread.
//!
//! Only the demand is made up. The loop's own rules see the CPU that follows from it, and the planner sets the hints.

use jiff::Timestamp;
use serde_json::Value;
use zonewise_files::Objects;
use zonewise_hints::cluster::metadata::weights::StoredWeights;
use zonewise_hints::cluster::store::StoreRules;
use zonewise_hints::settings::Settings;
use zonewise_report::{Filter, Report};
use zonewise_server::status::{Replay, StatusState};

use super::demand::DemoDemand;
use super::sample;

pub(super) const SERVICE: &str = "shop/cart";

const WINDOWS: u32 = 60;
const BURST: std::ops::Range<u32> = 20..22;

/// The gain of the return counts only once the pods have been replaced, which this window does.
const ROLLOUT: u32 = 45;
const OLD_REPLICA_SET: &str = "cart-5c7d94b6f";

/// It matches the samples in `examples/demo.yaml`.
const USUAL_DEMAND: DemoDemand =
    DemoDemand([("zone-a", 0.77), ("zone-b", 0.215), ("zone-c", 0.215)]);
const BURST_DEMAND: DemoDemand = DemoDemand([("zone-a", 0.77), ("zone-b", 0.215), ("zone-c", 0.8)]);

/// Plays the last hour into the timeline of `status`.
pub(super) fn play(sample: &Objects, status: &StatusState) {
    let mut objects = sample.clone();
    let present = sample::slice_of(sample, SERVICE);
    objects.slices = vec![present.clone()];
    for (number, name) in pod_names(&mut objects.slices[0]).enumerate() {
        *name = format!("{OLD_REPLICA_SET}-{number}kx2p").into();
    }

    let mut replay = status.replay(SERVICE);
    let start = Timestamp::now() - Replay::WINDOW * WINDOWS;
    let mut writer = objects.load(StoreRules::default(), start);
    for window in 0..=WINDOWS {
        let now = start + Replay::WINDOW * window;
        if window == ROLLOUT {
            for (number, name) in pod_names(&mut objects.slices[0]).enumerate() {
                name.clone_from(&present["endpoints"][number]["targetRef"]["name"]);
            }
            writer = objects.load(StoreRules::default(), now);
        }
        let demand = if BURST.contains(&window) {
            BURST_DEMAND
        } else {
            USUAL_DEMAND
        };
        let samples = demand.samples(&objects.slices[0], now);
        if let Some(weights) = replay.observe(&writer.cluster(), &samples, now) {
            store(&mut objects, &weights, now);
            writer = objects.load(StoreRules::default(), now);
        }
    }
}

fn pod_names(slice: &mut Value) -> impl Iterator<Item = &mut Value> {
    let endpoints = slice["endpoints"].as_array_mut().into_iter().flatten();
    endpoints.map(|it| &mut it["targetRef"]["name"])
}

/// Writes the weights on the slice, and the hints that the webhook would give it then.
fn store(objects: &mut Objects, weights: &StoredWeights, now: Timestamp) {
    sample::store_weights(&mut objects.slices[0], weights);
    let cluster = objects.load(StoreRules::default(), now).cluster();
    let plan = Report::new(&cluster, &Settings::default(), objects, &Filter::default());
    objects.slices = plan.services.into_iter().flat_map(|it| it.stored).collect();
}
