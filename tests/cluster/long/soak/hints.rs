//! Checks the stored hints after the churn. Loads come from the stored objects, without zonewise's code.

use std::collections::BTreeMap;

use futures::{StreamExt as _, stream};
use k8s_openapi::api::core::v1::{Node, Service};
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::ResourceExt as _;
use kube::api::{Api, ListParams, Patch, PatchParams};
use serde_json::json;

use super::churn::CALLERS;
use crate::certificates::env::CertEnv;
use crate::support::env::say;
use crate::support::loads::Loads;
use crate::support::objects::{SERVICE_NAME, TOPOLOGY_MODE, ZONES};
use crate::support::slices;

const WEIGHTS: &str = "zonewise.dev/weights";

const CONCURRENT_DRY_RUNS: usize = 16;

/// Numbers of Services.
#[derive(Default)]
pub struct HintCounts {
    pub hinted: u32,
    /// These have stored weights that neither callers nor a confirmation of the capacity could explain.
    pub learned: u32,
    /// Includes Services with incomplete hints.
    pub above_ceiling: u32,
    /// A resubmit would change the hints, or they outlived the opt-in.
    pub drifted: u32,
}

pub async fn inspect(env: &CertEnv) -> HintCounts {
    say("checking the hints of every Service");
    let all = ListParams::default();
    let nodes = Api::<Node>::all(env.client.clone())
        .list(&all)
        .await
        .expect("nodes are listed");
    // All nodes have the same CPU.
    let capacity = per_zone(
        nodes
            .iter()
            .map(|node| &node.labels()["topology.kubernetes.io/zone"]),
    );
    let mut by_service: BTreeMap<String, Vec<EndpointSlice>> = BTreeMap::new();
    for slice in env
        .api::<EndpointSlice>()
        .list(&all)
        .await
        .expect("slices are listed")
    {
        by_service
            .entry(slice.labels()[SERVICE_NAME].clone())
            .or_default()
            .push(slice);
    }
    let dry_runs = stream::iter(&by_service)
        .map(async |(name, stored)| (name, would_change(env, stored).await));
    let changes: BTreeMap<&String, bool> = dry_runs
        .buffer_unordered(CONCURRENT_DRY_RUNS)
        .collect()
        .await;
    let mut counts = HintCounts::default();
    for service in env
        .api::<Service>()
        .list(&all)
        .await
        .expect("Services are listed")
    {
        let Some(stored) = by_service.get(&service.name_any()) else {
            continue;
        };
        let annotations = service.annotations();
        let caller = annotations
            .get(CALLERS)
            .and_then(|name| by_service.get(name));
        let of_caller = caller.map(|it| per_zone(slices::endpoints(it).flat_map(|it| &it.zone)));
        let mode = annotations.get(TOPOLOGY_MODE);
        let learns = mode.is_some_and(|mode| mode == "zonewise.dev/Overlap");
        let own = if learns {
            stored_weights(stored)
        } else {
            of_caller
        };
        let weights = own.unwrap_or(capacity);
        if own.is_some() && !annotations.contains_key(CALLERS) && !are_confirmed(weights) {
            counts.learned += 1;
        }
        let is_hinted = slices::unhinted(stored).is_err();
        let is_above = is_hinted && !meets_ceiling(stored, weights);
        let is_leftover = is_hinted && mode.is_none();
        let has_drifted = is_leftover || changes[&service.name_any()];
        if is_above || has_drifted {
            say(&format!(
                "wrong hints for weights {weights:?} and {annotations:?}:\n{}",
                slices::describe(stored)
            ));
        }
        counts.hinted += u32::from(is_hinted);
        counts.above_ceiling += u32::from(is_above);
        counts.drifted += u32::from(has_drifted);
    }
    counts
}

/// The newest value on the slices, in millionths. `None` if it has only a time.
fn stored_weights(stored: &[EndpointSlice]) -> Option<[u64; 3]> {
    let values = stored.iter().filter_map(|it| it.annotations().get(WEIGHTS));
    let mut weights = [0; 3];
    for item in values.max()?.split_once(' ')?.1.split(',') {
        let (zone, weight) = item.split_once('=').expect("a zone and its weight");
        let (whole, fraction) = weight.split_once('.').unwrap_or((weight, ""));
        assert!(fraction.len() <= 6, "{item} has more than six decimals");
        weights[index(zone)] = format!("{whole}{fraction:0<6}").parse().expect("a number");
    }
    Some(weights)
}

/// Weights by capacity that the load has confirmed add up to less than 1.
fn are_confirmed(millionths: [u64; 3]) -> bool {
    millionths.iter().sum::<u64>() < 1_000_000
}

/// Resubmits the slices in a dry run. The load loop goes on at rest, so a slice may be newer than the list.
async fn would_change(env: &CertEnv, stored: &[EndpointSlice]) -> bool {
    let (params, patch) = (PatchParams::default().dry_run(), Patch::Merge(json!({})));
    let api = env.api::<EndpointSlice>();
    for listed in stored {
        let (name, mut slice) = (slices::name_of(listed), listed.clone());
        loop {
            let fresh = api.patch(name, &params, &patch).await;
            let fresh = fresh.expect("the dry run succeeds");
            if fresh.resource_version() != slice.resource_version() {
                slice = api.get(name).await.expect("the slice is read");
            } else if fresh.endpoints == slice.endpoints {
                break;
            } else {
                return true;
            }
        }
    }
    false
}

/// All endpoints must be ready.
fn meets_ceiling(stored: &[EndpointSlice], weights: [u64; 3]) -> bool {
    let bits = |endpoint| {
        slices::zone_hints(endpoint)
            .into_iter()
            .map(|zone| 1_u32 << index(zone))
            .sum()
    };
    let endpoints: Vec<(_, u32)> = slices::endpoints(stored)
        .map(|it| (None, bits(it)))
        .collect();
    endpoints.iter().all(|(_, hints)| *hints != 0) && Loads::of(&weights, &endpoints).meets(200_000)
}

fn per_zone<'a>(zones: impl Iterator<Item = &'a String>) -> [u64; 3] {
    let mut counts = [0; 3];
    zones.for_each(|zone| counts[index(zone)] += 1);
    counts
}

fn index(zone: &str) -> usize {
    ZONES
        .iter()
        .position(|known| *known == zone)
        .expect("a zone of the cluster")
}

#[test]
fn the_newest_stored_weights_count() {
    let read = |values: [&str; 2]| {
        stored_weights(&values.map(|value| {
            let annotation = json!({"metadata": {"annotations": {WEIGHTS: value}}});
            crate::support::objects::slice("web", "web", &[], &[annotation])
        }))
    };
    let old = "2026-01-01T00:00:00Z zone-b=3";
    let new = "2026-01-01T00:00:01Z zone-a=70.5,zone-c=29.05";
    let confirmed = "2026-01-01T00:00:02Z zone-a=0.2664,zone-b=0.5";
    assert_eq!(read([old, old]), Some([0, 3_000_000, 0]));
    assert_eq!(read([new, old]), Some([70_500_000, 0, 29_050_000]));
    assert_eq!(read([new, confirmed]), Some([266_400, 500_000, 0]));
    assert!(are_confirmed([266_400, 500_000, 0]));
    assert!(!are_confirmed([0, 3_000_000, 0]));
    assert_eq!(read([old, "2026-01-01T00:00:01Z"]), None);
}

#[test]
fn overloading_and_incomplete_hints_are_detected() {
    use crate::support::endpoint::{With as _, ready};
    let endpoints = ZONES.map(|zone| ready("10.0.0.1", zone).hinted(zone));
    let mut stored = [crate::support::objects::slice(
        "web",
        "web",
        &endpoints,
        &[],
    )];
    assert!(meets_ceiling(&stored, [400, 300, 300]));
    assert!(!meets_ceiling(&stored, [401, 300, 299]));
    stored[0].endpoints[2].hints = None;
    assert!(!meets_ceiling(&stored, [1, 1, 100]));
}
