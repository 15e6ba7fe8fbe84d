//! Builds valid clusters with the Service `shop/web`.

use std::path::Path;
use std::sync::{Arc, LazyLock};

use jiff::Timestamp;
use serde_json::{Value, json};
use zonewise_files::Objects;
use zonewise_hints::cluster::records::slice::{Manager, TRIGGER_TIME};
use zonewise_hints::cluster::store::{Cluster, StoreRules, Writer};
use zonewise_hints::planner::heuristic::Heuristic;

use super::choices::Choices;
use crate::builders::{self, Build as _, MANAGED_BY, hints, service, slice};
use crate::dice::Dice;
use crate::geography::Geography;
use crate::text_of;

/// The most endpoints that [`crate::loads`] can divide traffic over.
pub const MAX_ENDPOINTS: usize = 40;

/// The cluster of `examples/cluster.yaml`.
pub static EXAMPLE: LazyLock<Arc<Cluster>> = LazyLock::new(|| {
    let (mut objects, text) = (Objects::default(), text_of("examples/cluster.yaml"));
    objects
        .add_text(Path::new("example"), &text)
        .expect("the example is valid");
    load(&objects).cluster()
});

pub fn load(objects: &Objects) -> Writer {
    objects.load(
        StoreRules::default(),
        const { Timestamp::constant(1_767_225_600, 0) },
    )
}

pub struct ChosenCluster {
    pub objects: Objects,
    pub geography: Geography,
    /// The number of slices of `shop/web`. They come before the slices of its callers.
    pub slices: usize,
}

impl ChosenCluster {
    pub fn new(choices: &mut Choices<'_>) -> Self {
        let (zones, slices) = (2 + choices.below(9), 1 + choices.below(4));
        let mode = choices.pick(&Heuristic::ALL).annotation();
        let seed = choices.one_in(2).then(|| choices.below(1 << 16) as u64);
        let mut objects = Objects {
            nodes: (0..zones).map(|zone| node(choices, zone)).collect(),
            namespaces: Vec::new(),
            services: vec![service("web").mode(mode).list_item()],
            slices: Vec::new(),
        };
        for number in 0..slices {
            let mut slice = empty_slice(choices, number);
            let hosts = 0..choices.below(MAX_ENDPOINTS / slices + 1);
            slice["endpoints"] = hosts
                .map(|host| endpoint(choices, zones, number, host))
                .collect();
            objects.slices.push(slice);
        }
        let geography = match seed {
            Some(seed) => Geography::random(&mut objects, &mut Dice(seed)),
            None => Geography::of(&objects.nodes),
        };
        Self {
            objects,
            geography,
            slices,
        }
    }

    /// The next version of a slice, as its controller would send it.
    pub fn changed_slice(&self, choices: &mut Choices<'_>, number: usize) -> Value {
        let mut slice = self.objects.slices[number].clone();
        let endpoints = slice["endpoints"].as_array_mut().expect("a list");
        for _ in 0..choices.below(4) {
            let (index, host) = (choices.below(endpoints.len()), choices.below(64));
            match choices.below(4) {
                0 => endpoints.insert(
                    index,
                    endpoint(choices, self.geography.zones.len(), number, host),
                ),
                1 if !endpoints.is_empty() => drop(endpoints.swap_remove(index)),
                2 if !endpoints.is_empty() => endpoints[index]["conditions"] = conditions(choices),
                _ => endpoints.iter_mut().for_each(|it| remove(it, "hints")),
            }
        }
        endpoints.truncate(MAX_ENDPOINTS / self.slices);
        if choices.one_in(4) {
            slice["metadata"]["annotations"] = json!({TRIGGER_TIME: choices.pick(&["1", "2"])});
        }
        slice
    }
}

/// Removes a member, if `value` is an object.
pub fn remove(value: &mut Value, key: &str) {
    value
        .as_object_mut()
        .and_then(|members| members.remove(key));
}

/// The items of a list. Any other value has none.
pub fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn node(choices: &mut Choices<'_>, zone: usize) -> Value {
    let cpu = (1 + choices.below(16)) * choices.pick(&[1000, 1000, 1001, 1, 500_000]);
    let (name, zone) = (format!("node-{zone}"), format!("zone-{zone}"));
    builders::node(name, zone, format!("{cpu}m"))
}

fn empty_slice(choices: &mut Choices<'_>, number: usize) -> Value {
    let (http, other, grpc) = (("http", 80), ("http", 81), ("grpc", 90));
    let ports = choices
        .pick::<&[_]>(&[&[http], &[http, grpc], &[grpc], &[other], &[]])
        .to_vec();
    let ports: Value = ports
        .iter()
        .map(|(name, port)| json!({"name": name, "port": port}))
        .collect();
    let manager = choices.pick(&[
        Manager::EndpointSliceController,
        Manager::EndpointSliceMirroringController,
    ]);
    slice(format!("web-{number}"), "web", [])
        .list_item()
        .labelled(MANAGED_BY, manager.as_str())
        .with("/ports", ports)
}

fn endpoint(choices: &mut Choices<'_>, zones: usize, slice: usize, host: usize) -> Value {
    let zone = (host + choices.below(zones)) % zones;
    let mut endpoint =
        builders::endpoint(format!("10.0.{slice}.{host}")).in_zone(format!("zone-{zone}"));
    let hint = |choices: &mut Choices<'_>| format!("zone-{}", choices.below(zones + 1));
    loop {
        match choices.below(16) {
            // The first slice may have the same address.
            1 => endpoint["addresses"][0] = format!("10.0.0.{host}").into(),
            2 => endpoint["conditions"] = conditions(choices),
            3 => endpoint["zone"] = json!(choices.pick(&[None, Some("no-nodes")])),
            4 => endpoint["nodeName"] = format!("node-{zone}").into(),
            5 => endpoint["hints"] = hints(choices.list(4, hint)),
            _ => return endpoint,
        }
    }
}

fn conditions(choices: &mut Choices<'_>) -> Value {
    json!({"ready": choices.one_in(2), "terminating": choices.one_in(2)})
}
