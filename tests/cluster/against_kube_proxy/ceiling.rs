//! Uses kube-proxy's own code to check that no endpoint exceeds the ceiling. The random Services include endpoints that
//! are not ready or have no known zone. A second test adds regions, weights, uneven ports and duplicates.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde_json::{Value, json};
use zonewise_files::{Objects, typed_slice};
use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::cluster::store::StoreRules;
use zonewise_hints::decide::input::stored::StoredHints;
use zonewise_hints::decide::{Snapshot, decide};
use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_hints::settings::Settings;
use zonewise_report::{Filter, Report, ServiceReport};

use crate::support::builders::{self, Build as _, hints, node, service};
use crate::support::dice::Dice;
use crate::support::for_all::cases;
use crate::support::geography::{Geography, SOURCES, Target};
use crate::support::kube_proxy::{KubeProxy, Node, Selection};
use crate::support::tally::Tally;

const ZONES: [&str; 6] = ["zone-a", "zone-b", "zone-c", "zone-d", "zone-e", "zone-f"];
const MODES: [&str; 3] = ["zonewise.dev/Overlap", "Auto", "zonewise.dev/PreferZone"];

/// One node in each zone, and a Service.
struct Case {
    nodes: Vec<Node>,
    /// The number of slices of the Service. Its callers' slices follow them.
    slices: usize,
    objects: Objects,
}

impl Case {
    fn random(dice: &mut Dice, max_zones: usize) -> Self {
        let zones = &ZONES[..2 + dice.below(max_zones - 1)];
        let equal = dice.below(2) == 0;
        let cpu = zones.iter().map(|_| {
            if equal {
                4000
            } else {
                1000 + dice.below(8000) as u64
            }
        });
        let cpu: Vec<u64> = cpu.collect();
        let name = |zone: &str| format!("node-{zone}");
        let node = |(zone, cpu): (&&str, &u64)| node(name(zone), zone, format!("{cpu}m"));
        let mode = if dice.below(3) == 0 {
            MODES[dice.below(3)]
        } else {
            MODES[0]
        };
        let mut slices: Vec<Value> = (0..=dice.below(2)).map(slice).collect();
        for number in 0..=dice.below(14) {
            let index = dice.below(slices.len());
            let endpoint = endpoint(dice, zones, number);
            slices[index]["endpoints"]
                .as_array_mut()
                .expect("a list")
                .push(endpoint);
        }
        Self {
            nodes: zones
                .iter()
                .map(|zone| Node::new(&name(zone), zone))
                .collect(),
            slices: slices.len(),
            objects: Objects {
                namespaces: Vec::new(),
                nodes: zones.iter().zip(&cpu).map(node).collect(),
                services: vec![service("web").mode(mode)],
                slices,
            },
        }
    }

    fn slices(&self) -> &[Value] {
        &self.objects.slices[..self.slices]
    }

    /// Gives some slices other ports, and copies some endpoints to a new slice. A duplicate is the same pod, or a
    /// terminating pod in any zone, so kube-proxy's choice does not depend on the order of a map.
    fn vary_slices(&mut self, dice: &mut Dice) {
        if dice.one_in(3) {
            let mut duplicates: Vec<Value> =
                self.slices().iter().flat_map(endpoints).cloned().collect();
            duplicates.retain(|_| dice.one_in(3));
            for duplicate in &mut duplicates {
                if dice.one_in(3) {
                    duplicate["conditions"] =
                        json!({"ready": false, "serving": false, "terminating": true});
                    duplicate["zone"] = dice.pick(&ZONES[..self.nodes.len()]).into();
                }
            }
            self.objects.slices.push(slice(self.slices));
            self.objects.slices[self.slices]["endpoints"] = duplicates.into();
            self.slices += 1;
        }
        for slice in &mut self.objects.slices {
            let grpc = json!({"name": "grpc", "protocol": "TCP", "port": 90});
            let ports = slice["ports"].as_array_mut().expect("a list");
            match dice.below(10) {
                0 => ports[0]["port"] = 8080.into(),
                1 => ports[0] = grpc,
                2 => ports.push(grpc),
                _ => {}
            }
        }
    }

    /// Stores the slices of the report, and checks that no slice would change again or waits for its siblings.
    fn converge(&mut self) -> ServiceReport {
        let now = "2026-01-01T00:00:00Z".parse().expect("a time");
        let cluster = self.objects.load(StoreRules::default(), now).cluster();
        let (name, settings) = (Some("shop/web"), Settings::default());
        let read =
            |slice: &Value| Arc::new(SliceRecord::read(&typed_slice(slice).expect("a slice")));
        let web = Filter {
            names: vec!["shop/web".into()],
            ..Filter::default()
        };
        let report = Report::new(&cluster, &settings, &self.objects, &web);
        let service = report.services.into_iter().next();
        let mut service = service.expect("it is reported");
        self.objects.slices = std::mem::take(&mut service.stored);
        let records: Vec<_> = self.slices().iter().map(read).collect();
        let snapshot = Snapshot::take(&cluster, name).with_slices(records.clone());
        let differs = |slice: &Arc<SliceRecord>| {
            decide(&snapshot, name, slice, &StoredHints::AsSent, &settings).differs(slice)
        };
        let waits = service.row.reason.as_deref() == Some("SiblingsOutOfStep");
        assert!(
            !waits && !records.iter().any(differs),
            "the slices do not converge: {}",
            json!(self.slices())
        );
        service
    }

    /// The ready endpoints behind each port, by address and port number.
    fn ports(&self) -> BTreeMap<&str, BTreeMap<(&str, i64), &Value>> {
        let mut ports: BTreeMap<_, BTreeMap<_, _>> = BTreeMap::new();
        for slice in self.slices() {
            for endpoint in endpoints(slice).filter(|endpoint| is_ready(endpoint)) {
                let address = endpoint["addresses"][0].as_str().expect("an address");
                for port in slice["ports"].as_array().expect("a list") {
                    let number = port["port"].as_i64().expect("a number");
                    let behind = ports.entry(port["name"].as_str().expect("a name"));
                    behind.or_default().insert((address, number), endpoint);
                }
            }
        }
        ports
    }

    /// Checks what kube-proxy does on each port with hints. Returns the features of the Service if it is hinted.
    fn check(&mut self, geography: &Geography, kube_proxy: &mut KubeProxy) -> Vec<&'static str> {
        let service = self.converge();
        let selections = kube_proxy.uses(&self.nodes, self.slices());
        let dump = || {
            format!(
                "{:?}, {geography}: {}",
                service.row.heuristic,
                json!(self.slices())
            )
        };
        let (mut busiest, mut all_targets) = (0.0_f64, Vec::new());
        for (port, ready) in self.ports() {
            if ready.values().any(|endpoint| endpoint["hints"].is_null()) {
                assert_ne!(service.row.decision.as_str(), "Hints", "{}", dump());
                continue;
            }
            let targets = ready.iter().map(|(key, endpoint)| {
                geography.target(endpoint, |zone| uses(&selections, zone, port, *key))
            });
            let targets: Vec<Target> = targets.collect();
            let mut behind = selections.iter().filter(|selection| selection.port == port);
            let is_served = |selection: &Selection| {
                let used = selection.cluster.as_deref().unwrap_or_default();
                !used.is_empty()
                    && used
                        .iter()
                        .all(|e| ready.contains_key(&(&e.address, e.port)))
            };
            assert!(behind.all(is_served), "{port}: {}", dump());
            let in_cluster = geography.loads_in_cluster(&targets);
            assert!(in_cluster.meets(200_000), "{port}: {}", dump());
            busiest = busiest.max(geography.loads(&targets).worst_overload());
            all_targets.extend(targets);
        }
        if service.row.decision.as_str() != "Hints" {
            return Vec::new();
        }
        let reported = service.worst_overload.expect("it is known");
        assert!(
            (reported - busiest).abs() < 1e-9,
            "{reported} is not {busiest}: {}",
            dump()
        );
        let all = || self.slices().iter().flat_map(endpoints);
        let addresses: BTreeSet<_> = all().map(|e| e["addresses"][0].as_str()).collect();
        let features = [
            ("zoneless", all_targets.iter().any(|t| t.zone.is_none())),
            ("not ready", !all().all(is_ready)),
            ("several slices", self.slices > 1),
            ("ports differ", service.ports_differ),
            ("duplicates", addresses.len() < all().count()),
            ("empty region", geography.unserved(&all_targets) > 0),
            ("weightless zone", geography.weights.contains(&0)),
        ];
        let features = features
            .into_iter()
            .filter_map(|(name, has)| has.then_some(name));
        let mut heuristics = Heuristic::ALL.map(Heuristic::as_str).into_iter();
        features
            .chain(["hinted", geography.source])
            .chain(heuristics.find(|name| service.row.heuristic.as_deref() == Some(name)))
            .collect()
    }
}

/// Whether kube-proxy in `zone` uses an address and port number for `port`.
fn uses(selections: &[Selection], zone: &str, port: &str, endpoint: (&str, i64)) -> bool {
    let selection = selections.iter().find(|s| s.zone == zone && s.port == port);
    let mut used = selection
        .expect("each zone has a node")
        .cluster
        .iter()
        .flatten();
    used.any(|used| (&*used.address, used.port) == endpoint)
}

fn endpoints(slice: &Value) -> impl Iterator<Item = &Value> {
    slice["endpoints"].as_array().into_iter().flatten()
}

fn is_ready(endpoint: &Value) -> bool {
    endpoint["conditions"]["ready"] == true
}

fn slice(number: usize) -> Value {
    builders::slice(format!("web-{number}"), "web", []).with("/ports/0/port", 80)
}

fn endpoint(dice: &mut Dice, zones: &[&str], number: usize) -> Value {
    let ready = dice.below(4) > 0;
    let terminating = !ready && dice.below(2) == 0;
    let zone = (dice.below(6) > 0).then(|| zones[dice.below(zones.len())]);
    let hints = (dice.below(3) == 0).then(|| hints([zones[dice.below(zones.len())]]));
    builders::endpoint(format!("10.0.0.{}", 1 + number))
        .ready(ready)
        .with("/conditions/serving", ready)
        .terminating(terminating)
        .with_some("/zone", zone)
        .with_some("/hints", hints)
}

#[test]
fn no_endpoint_carries_more_than_the_threshold_allows() {
    let (mut kube_proxy, tally) = (KubeProxy::start(), Tally::default());
    let mut dice = Dice(20_260_101);
    for _ in cases(20_000) {
        let mut case = Case::random(&mut dice, 4);
        let geography = Geography::of(&case.objects.nodes);
        tally.add(case.check(&geography, &mut kube_proxy));
    }
    tally.assert_often(&["hinted"], 8000);
    tally.assert_often(&["zoneless"], 1500);
}

#[test]
fn the_ceiling_holds_across_regions() {
    let (mut kube_proxy, tally) = (KubeProxy::start(), Tally::default());
    let mut dice = Dice(20_260_102);
    for _ in cases(20_000) {
        let mut case = Case::random(&mut dice, ZONES.len());
        case.vary_slices(&mut dice);
        let geography = Geography::random(&mut case.objects, &mut dice);
        let features = case.check(&geography, &mut kube_proxy);
        if geography.has_regions() {
            tally.add(features);
        }
    }
    let features = [
        "zoneless",
        "not ready",
        "several slices",
        "ports differ",
        "duplicates",
        "empty region",
        "weightless zone",
    ];
    tally.assert_often(&["hinted"], 8000);
    tally.assert_often(&[&features[..], &SOURCES].concat(), 800);
    tally.assert_often(&["Auto", "Overlap", "PreferZone"], 150);
}
