//! Random Services with regions, callers, ports, duplicates and outdated hints. A seed always gives the same Service.

use std::sync::Arc;

use serde_json::{Value, json};
use zonewise_files::{Objects, typed_slice};
use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::cluster::store::{Cluster, StoreRules};
use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_hints::settings::Settings;

use crate::builders::{self, Build as _, node, slice};
use crate::dice::Dice;
use crate::geography::{Geography, set_region};
use crate::regions::{TWICE, own_ceilings};

pub const SERVICE: &str = "shop/web";

/// The last zone never has a node.
const ZONES: [&str; 5] = ["a", "b", "c", "d", "gone"];

/// How the endpoints are spread over slices.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Shape {
    OneSlice,
    /// Two to four slices with the same ports.
    Slices,
    /// Two to four slices whose ports may differ.
    Ports,
    /// Like `Ports`, and up to three addresses appear twice, with any zone, conditions and hints.
    Duplicates,
}

impl Shape {
    pub const ALL: [Self; 4] = [Self::OneSlice, Self::Slices, Self::Ports, Self::Duplicates];
}

pub struct Sample {
    pub objects: Objects,
    pub geography: Geography,
    pub heuristic: Heuristic,
    pub settings: Settings,
    /// The Service's slices. They come first in `objects`.
    pub slices: Vec<Arc<SliceRecord>>,
}

impl Sample {
    pub fn random(shape: Shape, dice: &mut Dice) -> Self {
        let zones = &ZONES[..dice.pick(&[2, 3, 3, 3, 4])];
        let heuristic = dice.pick(&[&Heuristic::ALL[..], &[Heuristic::Overlap]].concat());
        let mut objects = Objects {
            nodes: nodes(zones, dice),
            services: vec![service(heuristic, dice)],
            slices: slices(shape, zones, dice),
            ..Objects::default()
        };
        let own = objects.slices.len();
        let mut geography = Geography::random(&mut objects, dice);
        if !dice.one_in(3) {
            for node in &mut objects.nodes {
                set_region(node, 0);
            }
            let (weights, source) = (geography.weights, geography.source);
            geography = Geography::of(&objects.nodes);
            (geography.weights, geography.source) = (weights, source);
        }
        let read = |slice| Arc::new(SliceRecord::read(&typed_slice(slice).expect("a slice")));
        let mut settings = Settings::default();
        if objects.nodes.len().is_multiple_of(3) {
            settings = own_ceilings();
        }
        Self {
            slices: objects.slices[..own].iter().map(read).collect(),
            objects,
            geography,
            heuristic,
            settings: Settings {
                traffic_distribution: Some(heuristic),
                ..settings
            },
        }
    }

    /// Whether the cluster's ceiling holds across regions.
    pub fn has_one_ceiling(&self) -> bool {
        self.settings.region_overload != TWICE
    }

    /// Gives the Service a load balancer for every third `seed`.
    pub fn sometimes_expose(&mut self, seed: u32) {
        if seed.is_multiple_of(3) {
            self.objects.services[0]["spec"]["type"] = "LoadBalancer".into();
        }
    }

    /// Whether each endpoint must serve its own zone, if a hint names that.
    pub fn keeps_own_zones(&self) -> bool {
        let is_exposed = self.objects.services[0]["spec"]["type"] == "LoadBalancer";
        is_exposed && self.heuristic == Heuristic::Overlap
    }

    pub fn load(&self) -> Arc<Cluster> {
        let writer = self.objects.load(StoreRules::default(), crate::now());
        writer.cluster()
    }
}

fn nodes(zones: &[&str], dice: &mut Dice) -> Vec<Value> {
    let are_equal = dice.one_in(2);
    let node = |zone: &&str| {
        let cores = if are_equal { 4 } else { 2 + dice.below(7) };
        node(zone, zone, format!("{cores}000m"))
    };
    zones.iter().map(node).collect()
}

fn service(heuristic: Heuristic, dice: &mut Dice) -> Value {
    let service = builders::service("web");
    match dice.below(8) {
        0 => service.distribution("PreferSameZone"),
        1..3 => service
            .mode("Auto")
            .annotated("zonewise.dev/heuristic", heuristic.as_str()),
        _ => service.mode(heuristic.annotation()),
    }
}

fn slices(shape: Shape, zones: &[&str], dice: &mut Dice) -> Vec<Value> {
    let count = match shape {
        Shape::OneSlice => 1,
        _ => 2 + dice.below(3),
    };
    let mut lists = vec![Vec::new(); count];
    let most = dice.pick(&[5, 8, 12, 18]);
    let (pods, style) = (1 + dice.below(most), dice.below(6));
    for pod in 0..pods {
        lists[dice.below(count)].push(endpoint(pod, style, zones, dice));
    }
    if shape == Shape::Duplicates {
        for _ in 0..=dice.below(3) {
            let duplicate = endpoint(dice.below(pods), style, zones, dice);
            lists[dice.below(count)].push(duplicate);
        }
    }
    let ports_differ = shape == Shape::Ports || (shape == Shape::Duplicates && dice.one_in(3));
    let slice = |(number, endpoints): (usize, Vec<Value>)| {
        let [http, grpc, other_http] = [("http", 80), ("grpc", 90), ("http", 8080)]
            .map(|(name, port)| json!({"name": name, "port": port}));
        let ports = match dice.below(8) {
            0 if ports_differ => json!([grpc]),
            1 if ports_differ => json!([other_http]),
            2..5 if ports_differ => json!([http, grpc]),
            _ => json!([http]),
        };
        slice(format!("web-{number}"), "web", endpoints).with("/ports", ports)
    };
    lists.into_iter().enumerate().map(slice).collect()
}

/// `style` selects the hints: none, the own zone, or any one or two zones.
fn endpoint(pod: usize, style: usize, zones: &[&str], dice: &mut Dice) -> Value {
    let zone = match dice.below(60) {
        0 => None,
        1..3 => Some("gone"),
        3..30 => Some(zones[pod % zones.len()]),
        _ => Some(dice.pick(zones)),
    };
    let mut hints = match style {
        0 => Vec::new(),
        1 if dice.one_in(6) => Vec::new(),
        1 | 2 => Vec::from_iter(zone),
        3 if dice.one_in(10) => vec!["gone"],
        4 if dice.one_in(3) => vec![dice.pick(zones), dice.pick(zones)],
        _ => vec![dice.pick(zones)],
    };
    hints.dedup();
    builders::endpoint(format!("10.0.0.{pod}"))
        .with("/zone", zone)
        .hinted(hints)
        .ready(!dice.one_in(7))
        .terminating(dice.one_in(12))
}
