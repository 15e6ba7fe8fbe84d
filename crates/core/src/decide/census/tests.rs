use jiff::Timestamp;
use serde_json::json;

use super::*;
use crate::cluster::files::Objects;
use crate::cluster::name_hash::NameHash;
use crate::cluster::slice::{AddressType, HintSet, PortKey};
use crate::cluster::store::{Cluster, StoreRules};
use crate::decide::plan_merged;
use crate::planner::allocation::Threshold;
use crate::settings::Settings;
use dice::Dice;

#[path = "../../../../../tests/support/dice.rs"]
mod dice;

/// The last zone has no nodes.
const ZONES: [&str; 4] = ["a", "b", "c", "d"];

fn cluster() -> Arc<Cluster> {
    let node = |zone| {
        json!({
            "metadata": {"name": zone, "labels": {"topology.kubernetes.io/zone": zone}},
            "status": {"allocatable": {"cpu": "4"}, "conditions": [{"type": "Ready", "status": "True"}]},
        })
    };
    let objects = Objects {
        nodes: ZONES[..3].iter().map(node).collect(),
        ..Objects::default()
    };
    objects
        .load(StoreRules::default(), Timestamp::UNIX_EPOCH)
        .cluster()
}

fn endpoint(dice: &mut Dice, zones: usize) -> EndpointRecord {
    EndpointRecord {
        address: Address::of(&dice.below(1 << 30).to_string()),
        zone: Some(NameHash::of(dice.pick(&ZONES[..zones]))),
        node: None,
        hints: HintSet::Empty,
        ready: !dice.one_in(10),
        terminating: false,
    }
}

fn slice(dice: &mut Dice, size: usize, zones: usize) -> SliceRecord {
    SliceRecord {
        ports: [PortKey {
            name: "".into(),
            protocol: "TCP".into(),
        }]
        .into(),
        port_numbers: [80].into(),
        endpoints: (0..size).map(|_| endpoint(dice, zones)).collect(),
        ..SliceRecord::empty(AddressType::Ipv4)
    }
}

/// Changes the first slice as a client might, sometimes in a way that the census does not cover.
fn changed(dice: &mut Dice, slices: &[SliceRecord]) -> SliceRecord {
    let mut slice = slices[0].clone();
    let record = &mut slice.endpoints[dice.below(slices[0].endpoints.len())];
    match dice.below(40) {
        0 => record.address = slices[dice.below(slices.len())].endpoints[0].address,
        1 => record.zone = None,
        2 => record.terminating = true,
        3 => record.hints = HintSet::of(["a", "b"].into_iter()),
        4 => slice.port_numbers = [81].into(),
        5 => slice.endpoints.iter_mut().for_each(|it| it.ready = false),
        6..12 => record.hints = HintSet::of([dice.pick(&ZONES)].into_iter()),
        12..20 => record.ready = !record.ready,
        20..30 => *record = endpoint(dice, 3),
        _ => {}
    }
    slice
}

/// Writes random slices, and returns how many plans came from a census.
fn replay(dice: &mut Dice, cluster: &Cluster, heuristic: Heuristic, size: usize) -> usize {
    let (settings, capacity, spread) = (
        Settings::default(),
        cluster.capacity(),
        dice.pick(&[1, 2, 3, 3, 3, 4]),
    );
    let threshold = Threshold::from_millionths(dice.pick(&[50_000, 200_000, 1_000_000]));
    let rules = PlanRules {
        heuristic,
        threshold,
        keep: settings.keep,
        region_limit: settings.region_overload,
    };
    let slice = |_| slice(dice, size, spread);
    let (mut slices, mut fast): (Vec<_>, _) = ((0..3).map(slice).collect(), 0);
    let mut zones = Zones::of(&capacity, None);
    for _ in 0..8 {
        dice.shuffle(&mut slices);
        let mut sent = changed(dice, &slices);
        // Both plans share a census, as in an evaluation.
        let snapshot = Snapshot::take(cluster, None);
        let mut plan = |all: [&SliceRecord; 3], stored| {
            if dice.one_in(8) {
                zones.weights = dice
                    .pick(&[[1, 1, 1], [3, 2, 2], [1, 1, 0], [1, 0, 0]])
                    .to_vec()
                    .into();
            }
            let merged = plan_merged(&snapshot, &zones, &all, rules);
            let planner = CensusPlanner {
                snapshot: &snapshot,
                zones: &zones,
                rules,
            };
            if let Some(hints) = planner.plan(&all, Some(stored)) {
                assert_eq!(Ok(hints), merged, "{rules:?} {:?} {all:?}", zones.weights);
                fast += 1;
            }
            merged.unwrap_or_else(|_| vec![ZoneSet::EMPTY; size])
        };
        plan([&slices[1], &slices[0], &slices[2]], &slices[1]);
        let hints = plan([&sent, &slices[1], &slices[2]], &slices[0]);
        // Some writes bypass the webhook.
        if !dice.one_in(6) {
            for (record, zones) in sent.endpoints.iter_mut().zip(hints) {
                record.hints = zones
                    .zones()
                    .iter()
                    .map(|zone| capacity.zone_hash(*zone))
                    .collect();
            }
        }
        slices[0] = sent;
    }
    fast
}

#[test]
fn a_census_gives_the_same_hints_as_merging_all_slices() {
    let (mut dice, cluster) = (Dice(1), cluster());
    for (heuristic, size, histories) in [
        (Heuristic::Auto, 2, 150),
        (Heuristic::Auto, 9, 150),
        (Heuristic::PreferZone, 9, 200),
        (Heuristic::Overlap, 400, 12),
    ] {
        let fast = (0..histories).map(|_| replay(&mut dice, &cluster, heuristic, size));
        let fast: usize = fast.sum();
        assert!(fast > histories, "{heuristic:?}: {fast} plans");
    }
}
