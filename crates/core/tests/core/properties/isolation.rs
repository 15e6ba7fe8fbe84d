//! An isolation starts and ends on random Services with ports, regions and several slices. Backends and load are checked
//! after every write, in random order.

use std::sync::Arc;

use jiff::SignedDuration;
use proptest::prelude::*;
use proptest::test_runner::TestCaseResult;
use serde_json::Value;
use zonewise_files::typed_slice;
use zonewise_hints::cluster::metadata::isolation::Isolation;
use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::cluster::store::{Cluster, StoreRules};
use zonewise_hints::decide::pipeline::slice::decide_stored;
use zonewise_hints::decide::repair::breach::Breach;
use zonewise_hints::decide::repair::rounds::Rounds;
use zonewise_hints::decide::{Snapshot, Verdict, decide_all};
use zonewise_hints::patch::patch;
use zonewise_hints::settings::Settings;

use super::checks::HINTED_FAMILIES;
use super::cluster::{SERVICE, World};
use super::consumers::{Seen, check_backends, with_auto};
use super::model::{self, Position};
use super::regions::cases;
use super::remedies::{records, settle};
use crate::decisions::annotate;
use crate::dice::Dice;
use crate::for_all::for_all;
use crate::geography::Geography;
use crate::now;
use crate::tally::Tally;

const ISOLATED: &str = "zone-b";

/// The slices at one moment.
type State = Vec<Value>;

struct Service {
    world: World,
    geography: Geography,
    says_auto: bool,
    /// Whether it has a load balancer and uses Overlap.
    keeps_own_zones: bool,
}

fn names(endpoint: &Value, zone: &str) -> bool {
    let mut hints = endpoint["hints"]["forZones"]
        .as_array()
        .into_iter()
        .flatten();
    hints.any(|hint| hint["name"] == zone)
}

/// The endpoints that kube-proxy in `zone` uses.
fn used<'v>(port: &[&'v Value], zone: &str) -> Vec<&'v Value> {
    let is_followed = port.iter().all(|it| it["hints"]["forZones"][0].is_object());
    let named: Vec<&Value> = port.iter().copied().filter(|it| names(it, zone)).collect();
    if is_followed && !named.is_empty() {
        named
    } else {
        port.to_vec()
    }
}

fn read(state: &State) -> Vec<Arc<SliceRecord>> {
    let read = |slice| Arc::new(SliceRecord::read(&typed_slice(slice).expect("a slice")));
    state.iter().map(read).collect()
}

/// Writes the slices until they rest. Returns `start`, and the state after each write that changed something.
fn converge(cluster: &Cluster, start: State, dice: &mut Dice) -> Result<Vec<State>, TestCaseError> {
    let (cached, settings) = (Snapshot::take(cluster, Some(SERVICE)), Settings::default());
    let (mut order, mut state): (Vec<usize>, _) = ((0..start.len()).collect(), start.clone());
    let (mut states, mut rounds) = (vec![start], Rounds::default());
    while rounds.needs_another()? {
        dice.shuffle(&mut order);
        for &index in &order {
            let slices = read(&state);
            let snapshot = cached.with_slices(slices.clone());
            let decision = decide_stored(&snapshot, Some(SERVICE), &slices[index], &settings);
            let typed = typed_slice(&state[index]).expect("a slice");
            if let Some(patch) = patch(&decision, &typed, None, None).finish() {
                let patch: json_patch::Patch = serde_json::from_slice(&patch).expect("a patch");
                json_patch::patch(&mut state[index], &patch).expect("the patch fits");
                states.push(state.clone());
                rounds.note_change();
            }
        }
    }
    let snapshot = cached.with_slices(read(&state));
    prop_assert_eq!(Breach::find(&snapshot, SERVICE, &settings), None);
    let decisions = decide_all(&snapshot, Some(SERVICE), &settings);
    let slices = snapshot.service().expect("it exists").slices.iter();
    for (decision, slice) in decisions.iter().zip(slices) {
        prop_assert!(!decision.differs(slice), "{} drifts", slice.name);
        prop_assert!(decision.verdict() != Verdict::Kept);
    }
    Ok(states)
}

impl Service {
    /// The ready endpoints behind each port of each address type.
    fn ports<'v>(&self, state: &'v State) -> Vec<Vec<&'v Value>> {
        let families = HINTED_FAMILIES.into_iter();
        let ports = families.flat_map(|it| model::behind_each_port(&self.world, it).into_values());
        let endpoint = |(slice, index): Position| &state[slice]["endpoints"][index];
        let ports = ports.filter(|port| !port.is_empty());
        ports
            .map(|it| it.into_iter().map(endpoint).collect())
            .collect()
    }

    fn is_inside(&self, endpoint: &Value) -> bool {
        let zone = self.geography.target(endpoint, |_| false).zone;
        zone.is_some_and(|zone| self.geography.zones[zone] == ISOLATED)
    }

    /// The highest load outside and inside the isolated zone, as a multiple of the average, and at least 1.
    fn peaks(&self, port: &[&Value]) -> [f64; 2] {
        let Geography { zones, weights, .. } = &self.geography;
        let mut loads = vec![0.0; port.len()];
        for (zone, weight) in zones.iter().zip(weights) {
            let used = used(port, zone);
            let share = *weight as f64 / weights.iter().sum::<u64>() as f64;
            for (endpoint, load) in port.iter().zip(&mut loads) {
                if used.iter().any(|it| std::ptr::eq(*it, *endpoint)) {
                    *load += share * port.len() as f64 / used.len() as f64;
                }
            }
        }
        let mut peaks = [1.0_f64; 2];
        for (endpoint, load) in port.iter().zip(loads) {
            let peak = &mut peaks[usize::from(self.is_inside(endpoint))];
            *peak = peak.max(load);
        }
        peaks
    }

    /// Each zone has a backend in each state, and no load is more than the threshold above the first and last state.
    fn check_steps(&self, states: &[State]) -> TestCaseResult {
        let ends = [&states[0], &states[states.len() - 1]].map(|state| self.ports(state));
        let ingress_zones = if self.says_auto {
            &self.geography.zones[..]
        } else {
            &[]
        };
        for state in states {
            let is_lent = self.keeps_own_zones && self.lends_an_endpoint(state);
            prop_assert!(!is_lent, "an endpoint is lent: {:?}", state);
            let hinted = state.iter().filter(|it| it["addressType"] != "FQDN");
            let hinted: Vec<Value> = hinted.cloned().collect();
            check_backends(&self.world, &hinted, ingress_zones, &Seen::default())?;
            for (number, port) in self.ports(state).iter().enumerate() {
                let [first, last] = ends.each_ref().map(|ports| self.peaks(&ports[number]));
                for (side, peak) in self.peaks(port).into_iter().enumerate() {
                    let limit = 1.2 * first[side].max(last[side]) + 1e-6;
                    prop_assert!(peak <= limit, "{} > {}: {}", peak, limit, self.geography);
                }
            }
        }
        Ok(())
    }

    /// Whether hints that kube-proxy follows name a zone, but not on each of its own endpoints.
    fn lends_an_endpoint(&self, state: &State) -> bool {
        self.ports(state).iter().any(|port| {
            port.iter().any(|endpoint| {
                let target = self.geography.target(endpoint, |_| false);
                let Some(zone) = target.zone else {
                    return false;
                };
                let used = used(port, &self.geography.zones[zone]);
                !used.contains(endpoint)
            })
        })
    }

    /// No other zone uses the isolated zone. Returns whether any port has endpoints on both sides.
    fn check_isolated(&self, state: &State) -> Result<bool, TestCaseError> {
        let ports = self.ports(state);
        let is_trapped = |port: &Vec<&Value>| port.iter().all(|it| self.is_inside(it));
        if self.says_auto && ports.iter().any(is_trapped) {
            return Ok(false);
        }
        let is_split =
            |port: &&Vec<&Value>| !is_trapped(port) && port.iter().any(|it| self.is_inside(it));
        for port in ports.iter().filter(is_split) {
            for zone in self.geography.zones.iter().filter(|it| *it != ISOLATED) {
                let enters = used(port, zone).into_iter().any(|it| self.is_inside(it));
                prop_assert!(!enters, "{} enters: {:?}", zone, port);
            }
            let stays = used(port, ISOLATED)
                .into_iter()
                .all(|it| self.is_inside(it));
            prop_assert!(stays || ports.len() > 1, "its clients leave: {:?}", port);
        }
        Ok(ports.iter().any(|port| is_split(&port)))
    }
}

#[test]
fn every_write_at_the_start_and_end_of_an_isolation_is_safe() {
    let tally = Tally::default();
    for_all(10_000, cases(&[]), |(world, mode, seed)| {
        let dice = &mut Dice(seed);
        let (mut objects, geography) = with_auto(&world, mode, dice);
        let says_auto = dice.one_in(2);
        if !says_auto {
            let key = "service.kubernetes.io/topology-mode";
            annotate(&mut objects.services[0], key, "zonewise.dev/Overlap");
        }
        if geography.zones.len() < 2 || !geography.zones.iter().any(|zone| zone == ISOLATED) {
            return Ok(());
        }
        let keeps_own_zones = mode == "zonewise.dev/Overlap" && seed.is_multiple_of(2);
        if keeps_own_zones {
            objects.services[0]["spec"]["type"] = "LoadBalancer".into();
        }
        let objects = settle(objects);
        let before = objects.slices[..records(&objects).len()].to_vec();
        let service = Service {
            world,
            geography,
            says_auto,
            keeps_own_zones,
        };
        let mut writer = objects.load(StoreRules::default(), now());
        let expiry = now() + SignedDuration::from_secs(1);
        writer.assume_isolation(Isolation::default().with(ISOLATED, expiry), now());
        let start = converge(&writer.cluster(), before, dice)?;
        service.check_steps(&start)?;
        let isolated = start[start.len() - 1].clone();
        if service.check_isolated(&isolated)? {
            let regions = service.geography.has_regions().then_some("regions");
            let ports = (service.ports(&isolated).len() > 1).then_some("ports");
            let steps = (start.len() > 2).then_some("several writes");
            tally.add([Some(mode), regions, ports, steps].into_iter().flatten());
        }
        writer.update_capacity(expiry);
        service.check_steps(&converge(&writer.cluster(), isolated, dice)?)
    });
    let modes = ["Auto", "zonewise.dev/Overlap", "zonewise.dev/PreferZone"];
    tally.assert_often(
        &[modes, ["regions", "ports", "several writes"]].concat(),
        300,
    );
}
