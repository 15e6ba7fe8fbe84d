//! Checks the Overlap heuristic against an integer model of kube-proxy and against a brute-force search.

use zonewise_files::Objects;
use zonewise_hints::planner::allocation::Threshold;
use zonewise_hints::planner::auto::Origin;
use zonewise_hints::planner::evaluation::Evaluation;
use zonewise_hints::planner::keep::KeepRules;
use zonewise_hints::planner::overlap::{OverlapEndpoint, Plan, PlanError};
use zonewise_hints::planner::zone_set::ZoneSet;
use zonewise_hints::planner::{overlap, plan};

use super::cluster::{Node, NodeState, World, endpoint, http_slice};
use super::remedies::{THRESHOLD, TOPOLOGY_MODE, report_under};
use crate::decisions::annotate;
use crate::dice::Dice;
use crate::for_all::{cases, is_often, scaled};
use crate::geography::{Geography, Target, set_region};
use crate::loads::Loads;
use crate::regions::own_ceilings;

/// A Service with fewer than six endpoints per zone.
#[derive(Debug, Clone)]
struct Service {
    weights: Vec<u64>,
    threshold: u32,
    endpoints: Vec<OverlapEndpoint>,
}

impl Service {
    fn random(dice: &mut Dice) -> Self {
        // Three zones are the most common case; eight zones take the most work.
        let zones = [2, 2, 3, 3, 3, 3, 3, 4, 4, 5, 6, 7, 8][dice.below(13)];
        let mut weights = weights(dice, zones);
        if dice.below(8) == 0 {
            let weightless = dice.below(zones);
            weights[weightless] = 0;
        }
        let threshold = match dice.below(32) {
            0 => 0,
            1..=8 => dice.below(1_000_000) as u32,
            _ => 200_000,
        };
        let mut service = Self::new(&weights, &[]);
        service.threshold = threshold;
        for zone in 0..zones {
            for _ in 0..dice.below(6) {
                service.add(Origin::Zone(zone as u16), dice.below(3) as u32);
            }
        }
        if dice.below(8) == 0 {
            service.add(Origin::Uncounted, 0);
        }
        dice.shuffle(&mut service.endpoints);
        service
    }

    /// `counts[zone]` unhinted endpoints per zone, with Kubernetes' threshold.
    fn new(weights: &[u64], counts: &[usize]) -> Self {
        let mut service = Self {
            weights: weights.into(),
            threshold: 200_000,
            endpoints: Vec::new(),
        };
        for (zone, &count) in counts.iter().enumerate() {
            for _ in 0..count {
                service.add(Origin::Zone(zone as u16), 0);
            }
        }
        service
    }

    fn add(&mut self, origin: Origin, slice: u32) {
        self.endpoints.push(OverlapEndpoint {
            origin,
            hints: ZoneSet::EMPTY,
            fixed: false,
            slice,
        });
    }

    fn plan(&self) -> Result<Plan, PlanError> {
        let threshold = Threshold::from_millionths(self.threshold);
        overlap::plan(
            &self.weights,
            threshold,
            KeepRules::default(),
            &self.endpoints,
        )
    }

    /// Plans without the current hints of the free endpoints.
    fn fresh(&self) -> Option<Plan> {
        let mut service = self.clone();
        for endpoint in service
            .endpoints
            .iter_mut()
            .filter(|endpoint| !endpoint.fixed)
        {
            endpoint.hints = ZoneSet::EMPTY;
        }
        service.plan().ok()
    }

    fn in_zone_without_hints(&self) -> f64 {
        self.loads(&vec![ZoneSet::EMPTY; self.endpoints.len()])
            .in_zone()
    }

    fn loads(&self, hints: &[ZoneSet]) -> Loads {
        let endpoints = self.endpoints.iter().zip(hints);
        let endpoints = endpoints.map(|(endpoint, hints)| (home(endpoint), bits(*hints)));
        Loads::of(&self.weights, &endpoints.collect::<Vec<_>>())
    }

    /// Asserts the invariants of every plan.
    fn check(&self, plan: &Plan) {
        let dump = || format!("{self:?}\n{plan:?}");
        assert_eq!(plan.hints.len(), self.endpoints.len());
        for (endpoint, &hints) in self.endpoints.iter().zip(&plan.hints) {
            if endpoint.fixed {
                assert_eq!(hints, endpoint.hints, "{}", dump());
                continue;
            }
            assert!(!hints.is_empty(), "{}", dump());
            let weighs = |&zone: &u16| self.weights[usize::from(zone)] > 0;
            assert!(hints.zones().iter().all(weighs), "{}", dump());
        }
        let loads = self.loads(&plan.hints);
        assert!(loads.meets(self.threshold), "{}", dump());
        assert!(loads.in_zone() > self.in_zone_without_hints(), "{}", dump());
        assert!((loads.in_zone() - plan.in_zone).abs() < 1e-9, "{}", dump());
        assert!(
            (loads.worst_overload() - plan.worst_overload).abs() < 1e-9,
            "{}",
            dump()
        );
    }

    fn adopt(&mut self, plan: &Plan) {
        for (endpoint, &hints) in self.endpoints.iter_mut().zip(&plan.hints) {
            endpoint.hints = hints;
        }
    }
}

fn home(endpoint: &OverlapEndpoint) -> Option<usize> {
    match endpoint.origin {
        Origin::Zone(zone) => Some(usize::from(zone)),
        Origin::Uncounted => None,
    }
}

fn bits(hints: ZoneSet) -> u32 {
    hints.zones().iter().map(|zone| 1 << zone).sum()
}

fn zone_set(bits: u32) -> ZoneSet {
    let mut set = ZoneSet::EMPTY;
    for zone in (0..16).filter(|zone| bits & (1 << zone) != 0) {
        assert!(set.insert(zone));
    }
    set
}

/// Random weights: all equal, small integers, or millicores.
fn weights(dice: &mut Dice, zones: usize) -> Vec<u64> {
    let kind = dice.below(3);
    let weight = |_| match kind {
        0 => 1,
        1 => 1 + dice.below(4) as u64,
        _ => 1000 + dice.below(64_000) as u64,
    };
    (0..zones).map(weight).collect()
}

#[test]
fn no_endpoint_is_above_the_ceiling_and_more_traffic_stays_in_its_zone_than_without_hints() {
    let mut dice = Dice(1);
    let (mut planned, mut refused, mut ended) = (0, 0, 0);
    for _ in cases(100_000) {
        let service = Service::random(&mut dice);
        match service.plan() {
            Ok(plan) => {
                service.check(&plan);
                planned += 1;
            }
            Err(PlanError::NoBetterThanNone) => refused += 1,
            // With a threshold near zero, loads must be almost exactly equal.
            Err(PlanError::SearchEnded) if service.threshold < 20_000 => ended += 1,
            Err(error) => panic!("{error:?} of {service:?}"),
        }
    }
    println!("{planned} {refused} {ended}");
    assert!(
        is_often(planned, 70_000) && is_often(refused, 3000) && ended < scaled(2000).max(10),
        "{planned}, {refused}, {ended}"
    );
}

#[test]
fn planning_is_idempotent() {
    let mut dice = Dice(2);
    for _ in cases(10_000) {
        let mut service = Service::random(&mut dice);
        let Ok(plan) = service.plan() else { continue };
        service.adopt(&plan);
        assert_eq!(
            service.plan().map(|again| again.hints),
            Ok(plan.hints),
            "{service:?}"
        );
    }
}

/// Endpoints come and go, one or two at a time, as in rollouts.
#[test]
fn under_churn_every_plan_meets_the_threshold_and_few_hints_change() {
    let mut dice = Dice(3);
    let (mut changed, mut hinted, mut plans) = (0, 0, 0);
    for _ in cases(400) {
        let mut service = Service::random(&mut dice);
        for _ in 0..20 {
            if dice.below(2) == 0 && service.endpoints.len() > 2 {
                let gone = dice.below(service.endpoints.len());
                service.endpoints.remove(gone);
            } else if service.endpoints.len() < 40 {
                let zone = dice.below(service.weights.len()) as u16;
                service.add(Origin::Zone(zone), dice.below(3) as u32);
            }
            let Ok(plan) = service.plan() else {
                // Without a plan, the Service is stripped.
                service
                    .endpoints
                    .iter_mut()
                    .for_each(|endpoint| endpoint.hints = ZoneSet::EMPTY);
                continue;
            };
            service.check(&plan);
            let before = service.endpoints.iter().map(|endpoint| endpoint.hints);
            let before: Vec<ZoneSet> = before.collect();
            hinted += before.iter().filter(|hints| !hints.is_empty()).count();
            changed += before
                .iter()
                .zip(&plan.hints)
                .filter(|(before, now)| !before.is_empty() && before != now)
                .count();
            plans += 1;
            service.adopt(&plan);
            assert_eq!(
                service.plan().map(|again| again.hints),
                Ok(plan.hints),
                "{service:?}"
            );
        }
    }
    println!("{changed} of {hinted} hints changed in {plans} plans");
    assert!(
        is_often(plans, 5000) && changed * 5 < hinted,
        "{changed} of {hinted} in {plans}"
    );
}

#[test]
fn hints_stay_while_they_meet_the_threshold_unless_a_fresh_plan_is_better_by_the_margin() {
    let mut dice = Dice(4);
    let (mut stayed, mut replaced) = (0, 0);
    for _ in cases(20_000) {
        let mut service = Service::random(&mut dice);
        let zones = service.weights.len();
        for endpoint in &mut service.endpoints {
            endpoint.hints = match home(endpoint) {
                Some(home) if dice.below(4) > 0 => ZoneSet::one(home as u16),
                _ => ZoneSet::one(dice.below(zones) as u16),
            };
        }
        if service.weights.contains(&0) || service.endpoints.is_empty() {
            continue;
        }
        let now: Vec<ZoneSet> = service
            .endpoints
            .iter()
            .map(|endpoint| endpoint.hints)
            .collect();
        let loads = service.loads(&now);
        if !loads.meets(service.threshold)
            || loads.in_zone() <= service.in_zone_without_hints() + 1e-9
        {
            continue;
        }
        let plan = service.plan();
        let plan = plan.unwrap_or_else(|error| panic!("{error:?} of {service:?}"));
        service.check(&plan);
        let fresh = service.fresh();
        // They also change if the fresh plan lets a zone without endpoints use all endpoints, and they do not.
        let is_empty = |zone: &usize| service.endpoints.iter().all(|it| home(it) != Some(*zone));
        let is_shared = |hints: &[ZoneSet], zone: usize| {
            let naming = hints.iter().filter(|it| it.contains(zone as u16)).count();
            naming == 0 || naming == hints.len()
        };
        let better = fresh.is_some_and(|fresh| {
            let mut empty = (0..zones).filter(is_empty);
            empty.any(|zone| is_shared(&fresh.hints, zone) && !is_shared(&now, zone))
                || fresh.in_zone > loads.in_zone() + 0.05 + 1e-9
                || fresh.worst_overload < loads.worst_overload() - 0.1 - 1e-9
        });
        assert_eq!(plan.hints != now, better, "{service:?}\n{plan:?}");
        *(if better { &mut replaced } else { &mut stayed }) += 1;
    }
    assert!(
        is_often(stayed, 500) && is_often(replaced, 500),
        "{stayed}, {replaced}"
    );
}

/// Tries all possible hints and returns the best result. Feasible for about five endpoints.
fn brute_force(service: &Service) -> Option<Loads> {
    let names = 1..1_u32 << service.weights.len();
    let mut endpoints: Vec<(Option<usize>, u32)> = service
        .endpoints
        .iter()
        .map(|e| (home(e), bits(e.hints)))
        .collect();
    let mut best: Option<Loads> = None;
    try_hints(&mut endpoints, service, 0, names, &mut |endpoints| {
        let loads = Loads::of(&service.weights, endpoints);
        if loads.meets(service.threshold)
            && best
                .as_ref()
                .is_none_or(|best| loads.in_zone > best.in_zone)
        {
            best = Some(loads);
        }
    });
    best
}

fn try_hints(
    endpoints: &mut Vec<(Option<usize>, u32)>,
    service: &Service,
    next: usize,
    names: std::ops::Range<u32>,
    visit: &mut impl FnMut(&[(Option<usize>, u32)]),
) {
    let Some(endpoint) = service.endpoints.get(next) else {
        return visit(endpoints);
    };
    if endpoint.fixed {
        return try_hints(endpoints, service, next + 1, names, visit);
    }
    for hints in names.clone() {
        // Adjacent endpoints of one zone are interchangeable, so skip permutations of their hints.
        let alike = next > 0
            && !service.endpoints[next - 1].fixed
            && service.endpoints[next - 1].origin == endpoint.origin;
        if alike && hints < endpoints[next - 1].1 {
            continue;
        }
        endpoints[next].1 = hints;
        try_hints(endpoints, service, next + 1, names.clone(), visit);
    }
}

#[test]
fn the_in_zone_share_is_optimal() {
    let mut dice = Dice(5);
    let (mut tried, mut gaps) = (0, Vec::new());
    for (counts, uncounted) in small_services() {
        let zones = counts.len();
        let mut all_weights = vec![vec![1; zones], vec![2, 1, 1], vec![3, 2, 1], vec![5, 4, 1]];
        all_weights.extend((0..scaled(20)).map(|_| weights(&mut dice, zones)));
        for mut weights in all_weights {
            weights.truncate(zones);
            let mut service = Service::new(&weights, &counts);
            (0..uncounted).for_each(|_| service.add(Origin::Uncounted, 0));
            for threshold in [
                200_000,
                [0, 50_000, 333_333, 500_000, 1_000_000][dice.below(5)],
            ] {
                service.threshold = threshold;
                let best = brute_force(&service).expect("the trivial plan always fits");
                let found = service
                    .plan()
                    .map_or(service.in_zone_without_hints(), |plan| plan.in_zone);
                tried += 1;
                if best.in_zone() > found + 1e-9 {
                    gaps.push((best.in_zone() - found, service.clone()));
                }
            }
        }
    }
    for (gap, service) in &gaps {
        println!("{gap:.3} below the best: {service:?}");
    }
    println!("{} of {tried} below the best", gaps.len());
    assert!(is_often(tried, 5000) && gaps.is_empty());
}

/// One to five endpoints in two or three zones, and up to two of them in a zone without capacity.
fn small_services() -> Vec<(Vec<usize>, usize)> {
    let mut services = Vec::new();
    for uncounted in 0..=2 {
        for a in 0..=5 - uncounted {
            for b in 0..=5 - uncounted - a {
                let third = 0..=5 - uncounted - a - b;
                services.push((vec![a, b], uncounted));
                services.extend(third.map(|c| (vec![a, b, c], uncounted)));
            }
        }
    }
    services.retain(|(counts, uncounted)| counts.iter().sum::<usize>() + uncounted > 0);
    services
}

/// With four zones, the search no longer tries every option.
#[test]
fn the_in_zone_share_is_optimal_in_four_zones() {
    let mut dice = Dice(8);
    let mut below = Vec::new();
    for _ in cases(60) {
        let mut service = Service::new(&weights(&mut dice, 4), &[0; 4]);
        for _ in 0..2 + dice.below(4) {
            service.add(Origin::Zone(dice.below(4) as u16), 0);
        }
        service.endpoints.sort_by_key(|endpoint| endpoint.origin);
        let best = brute_force(&service).expect("the trivial plan always fits");
        let best = best.in_zone();
        let found = service
            .plan()
            .map_or(service.in_zone_without_hints(), |plan| plan.in_zone);
        if best > found + 1e-9 {
            below.push((best - found, service));
        }
    }
    assert!(below.is_empty(), "{below:?}");
}

/// Two regions of up to three zones and five endpoints each. Sometimes a third region has no endpoints.
fn small_regions(dice: &mut Dice) -> Vec<Service> {
    let mut weights = weights(dice, 9).into_iter();
    let regions = 0..dice.pick(&[2, 2, 3]);
    let region = |region: usize| {
        let mut counts = vec![0; dice.pick(&[1, 2, 2, 3, 3])];
        let weights: Vec<u64> = weights.by_ref().take(counts.len()).collect();
        for _ in 0..[1 + dice.below(5), dice.below(6), 0][region] {
            counts[dice.below(weights.len())] += 1;
        }
        Service::new(&weights, &counts)
    };
    regions.map(region).collect()
}

/// One node for each zone, and one slice. Zones and endpoints are in the order of `regions`.
fn objects_of(regions: &[Service], threshold: u32) -> Objects {
    let (mut nodes, mut labels, mut endpoints) = (Vec::new(), Vec::new(), Vec::new());
    for (region, service) in regions.iter().enumerate() {
        let name = |zone: usize| format!("zone-{region}-{zone}");
        for (zone, &millicores) in service.weights.iter().enumerate() {
            labels.push(region);
            nodes.push(Node {
                name: name(zone),
                zone: Some(name(zone)),
                millicores,
                state: NodeState::Ready,
            });
        }
        for zone in service.endpoints.iter().filter_map(home) {
            endpoints.push(endpoint(endpoints.len(), &name(zone)));
        }
    }
    let slices = vec![http_slice(1, endpoints)];
    let mut objects = World { nodes, slices }.objects();
    for (node, region) in objects.nodes.iter_mut().zip(labels) {
        set_region(node, region);
    }
    let service = &mut objects.services[0];
    annotate(service, TOPOLOGY_MODE, "zonewise.dev/Overlap");
    annotate(
        service,
        THRESHOLD,
        &format!("{:.6}", f64::from(threshold) / 1e6),
    );
    objects
}

/// The most traffic that can stay in its zone. Starts from an even spread and tries all hints of one region at a time,
/// because they do not affect the loads in other regions.
fn brute_force_regions(
    geography: &Geography,
    regions: &[Service],
    targets: &[Target],
    threshold: u32,
) -> u128 {
    let first_zone =
        |region: usize| -> usize { regions[..region].iter().map(|r| r.weights.len()).sum() };
    let names = |region: usize| 1..1_u32 << regions[region].weights.len();
    let mut best = targets.to_vec();
    for target in &mut best {
        target.serves = (names(target.region).end - 1) << first_zone(target.region);
    }
    let mut in_zone = geography.loads(&best).in_zone;
    for (region, service) in regions.iter().enumerate() {
        let mut tried = best.clone();
        let mut hints = vec![(None, 0); service.endpoints.len()];
        try_hints(&mut hints, service, 0, names(region), &mut |hints| {
            let own = tried.iter_mut().filter(|target| target.region == region);
            for (target, (_, zones)) in own.zip(hints) {
                target.serves = zones << first_zone(region);
            }
            let loads = geography.loads(&tried);
            if loads.in_zone > in_zone
                && loads.meets(threshold)
                && geography.keeps_regions_apart(&tried)
            {
                in_zone = loads.in_zone;
                best.clone_from(&tried);
            }
        });
    }
    in_zone
}

#[test]
fn the_in_zone_share_is_optimal_in_two_regions() {
    let mut dice = Dice(10);
    let (mut hinted, mut unserved, mut overloaded) = (0, 0, 0);
    for _ in cases(3000) {
        let regions = small_regions(&mut dice);
        let threshold = dice.pick(&[200_000, 200_000, 200_000, 0, 50_000, 500_000]);
        let objects = objects_of(&regions, threshold);
        let geography = Geography::of(&objects.nodes);
        let service = &report_under(&own_ceilings(), &objects).services[0];
        let mut targets = Vec::new();
        for (index, decided) in service.slices[0].endpoints.iter().enumerate() {
            let serves = |zone: &str| decided.hints.iter().any(|hint| hint == zone);
            targets.push(geography.target(&objects.slices[0]["endpoints"][index], serves));
        }
        let dump = format!("{geography}, {threshold}: {targets:?}: {}", service.message);
        if geography.overloads_a_region(&targets) {
            assert_eq!(
                service.row.reason.as_deref(),
                Some("RegionOverloaded"),
                "{dump}"
            );
            overloaded += 1;
            continue;
        }
        let loads = geography.loads(&targets);
        let best = brute_force_regions(&geography, &regions, &targets, threshold);
        assert!(loads.meets(threshold), "{dump}");
        assert!(geography.keeps_regions_apart(&targets), "{dump}");
        assert_eq!(loads.in_zone, best, "{dump}");
        let bare: Vec<_> = targets.iter().map(|target| (target.zone, 0)).collect();
        let gains = best > Loads::of(&geography.weights, &bare).in_zone;
        assert_eq!(
            service.row.reason.as_deref(),
            (!gains).then_some("NoBetterThanNone"),
            "{dump}"
        );
        hinted += u32::from(gains);
        unserved += u32::from(gains && geography.unserved(&targets) > 0);
    }
    println!("{hinted} {unserved} {overloaded}");
    assert!(
        is_often(hinted, 2000) && is_often(unserved, 500) && is_often(overloaded, 100),
        "{hinted}, {unserved}, {overloaded}"
    );
}

#[test]
fn the_in_zone_share_is_at_least_as_high_as_with_auto() {
    let mut dice = Dice(9);
    let (mut tried, mut better) = (0, 0);
    for _ in cases(10_000) {
        let service = Service::random(&mut dice);
        let threshold = Threshold::from_millionths(service.threshold);
        let origins: Vec<Origin> = service
            .endpoints
            .iter()
            .map(|endpoint| endpoint.origin)
            .collect();
        if service.weights.contains(&0) {
            continue;
        }
        let Ok(auto) = plan::auto(&service.weights, threshold, &origins) else {
            continue;
        };
        let auto: Vec<ZoneSet> = auto.into_iter().map(ZoneSet::one).collect();
        let auto = service.loads(&auto).in_zone();
        let overlap = service
            .plan()
            .map_or(service.in_zone_without_hints(), |plan| plan.in_zone);
        assert!(
            overlap > auto - 1e-9,
            "{overlap} and not {auto}: {service:?}"
        );
        tried += 1;
        better += usize::from(overlap > auto + 1e-9);
    }
    assert!(
        is_often(tried, 1000) && is_often(better, 100),
        "{tried}, {better}"
    );
}

#[test]
fn known_services_reach_their_optimal_in_zone_share() {
    let in_zone = |weights: &[u64], counts: &[usize]| {
        let service = Service::new(weights, counts);
        let plan = service.plan().unwrap();
        service.check(&plan);
        (plan.in_zone * 1000.0).round() as u32
    };
    let equal = |counts: &[usize]| in_zone(&vec![1; counts.len()], counts);
    assert_eq!(equal(&[4, 4, 3]), 698);
    assert_eq!(equal(&[2, 2, 1]), 733);
    assert_eq!(equal(&[1, 1, 0]), 667);
    assert_eq!(equal(&[2, 1, 0]), 667);
    assert_eq!(equal(&[3, 3, 1]), 833);
    assert_eq!(equal(&[2, 1, 1]), 611);
    assert_eq!(equal(&[4, 1, 0]), 500);
    for balanced in [[2, 2, 3], [3, 2, 2], [5, 5, 4]] {
        assert_eq!(equal(&balanced), 1000);
    }
    // The loads are exactly at the ceiling; a float comparison would reject them.
    assert_eq!(equal(&[2, 1, 1, 1, 1]), 1000);
    assert_eq!(in_zone(&[6, 4], &[1, 1]), 1000);
}

#[test]
fn a_zone_served_by_all_endpoints_needs_no_hint() {
    let hints = |counts: &[usize]| Service::new(&[1, 1, 1], counts).plan().unwrap().hints;
    assert_eq!(hints(&[1, 1, 0]), [ZoneSet::one(0), ZoneSet::one(1)]);
}

#[test]
fn planning_fails_without_a_gain_or_with_too_many_zones() {
    let error = |service: &Service| service.plan().unwrap_err();
    assert_eq!(
        error(&Service::new(&[1, 1, 1], &[1, 0, 0])),
        PlanError::NoBetterThanNone
    );
    assert_eq!(
        error(&Service::new(&[1, 1], &[0, 0])),
        PlanError::NoBetterThanNone
    );
    assert_eq!(
        error(&Service::new(&[0, 0], &[1, 1])),
        PlanError::NoBetterThanNone
    );
    assert_eq!(
        error(&Service::new(&[1; 9], &[2; 9])),
        PlanError::TooManyZones { zones: 9 }
    );
    let mut weightless = vec![1; 9];
    weightless[4] = 0;
    assert!(Service::new(&weightless, &[2; 9]).plan().is_ok());
}

#[test]
fn foreign_hints_gather_in_few_slices() {
    // Two of the first zone's four endpoints serve the third zone. The slices determine which.
    let mut service = Service::new(&[1, 1, 1], &[4, 2, 0]);
    for (endpoint, slice) in service.endpoints.iter_mut().zip([0, 1, 2, 1, 0, 2]) {
        endpoint.slice = slice;
    }
    let plan = service.plan().unwrap();
    service.check(&plan);
    let foreign = service.endpoints.iter().zip(&plan.hints);
    let foreign =
        foreign.filter(|(endpoint, hints)| home(endpoint) != hints.only().map(usize::from));
    let slices: std::collections::BTreeSet<u32> =
        foreign.map(|(endpoint, _)| endpoint.slice).collect();
    assert_eq!(slices.len(), 1, "{plan:?}");
}

#[test]
fn a_thousand_endpoints_get_an_optimal_plan() {
    let service = Service::new(&[8000, 4000, 4000], &[200, 400, 400]);
    let plan = service.plan().unwrap();
    let evaluation = evaluate(&service, &plan.hints);
    // 417 must serve the first zone; the others keep all of their traffic.
    assert!(evaluation.meets(Threshold::from_millionths(service.threshold)));
    assert!((evaluation.in_zone() - (0.5 * 200.0 / 417.0 + 0.5)).abs() < 1e-9);
    let near = Service {
        threshold: 0,
        ..service
    };
    assert!(near.plan().map_or(true, |plan| plan.worst_overload < 1e-9));
}

#[test]
fn fixed_endpoints_keep_their_hints_and_the_others_are_planned_around_them() {
    let mut dice = Dice(6);
    let (mut planned, mut refused, mut impossible) = (0, 0, 0);
    for _ in cases(3000) {
        let zones = 2 + dice.below(2);
        let mut service = Service::new(&weights(&mut dice, zones), &vec![0; zones]);
        service.threshold = [200_000, 200_000, 500_000][dice.below(3)];
        for index in 0..2 + dice.below(4) {
            let home = dice.below(zones + 1);
            let origin = if home == zones {
                Origin::Uncounted
            } else {
                Origin::Zone(home as u16)
            };
            service.add(origin, 0);
            // One in eight is hinted only for zones without weight.
            service.endpoints[index].fixed = dice.below(2) == 0;
            if service.endpoints[index].fixed && dice.below(8) > 0 {
                service.endpoints[index].hints = zone_set(1 + dice.below((1 << zones) - 1) as u32);
            }
        }
        let best = brute_force(&service);
        let none = service.in_zone_without_hints();
        let dump = || format!("{service:?}");
        match service.plan() {
            Ok(plan) => {
                service.check(&plan);
                assert!(
                    plan.in_zone > best.unwrap().in_zone() - 1e-9,
                    "{}\n{plan:?}",
                    dump()
                );
                planned += 1;
            }
            Err(PlanError::NoPlan) => {
                assert!(best.is_none(), "{}", dump());
                impossible += 1;
            }
            Err(error) => {
                assert_eq!(error, PlanError::NoBetterThanNone);
                assert!(best.unwrap().in_zone() < none + 1e-9, "{}", dump());
                refused += 1;
            }
        }
    }
    assert!(
        is_often(planned, 500) && is_often(refused, 100) && is_often(impossible, 300),
        "{planned}, {refused}, {impossible}"
    );
}

#[test]
fn the_evaluation_agrees_exactly_with_integer_arithmetic() {
    let mut dice = Dice(7);
    let mut on_the_edge = 0;
    for _ in cases(20_000) {
        let service = Service::random(&mut dice);
        if service.endpoints.is_empty() {
            continue;
        }
        let zones = service.weights.len();
        let hints: Vec<ZoneSet> = service
            .endpoints
            .iter()
            .map(|_| zone_set(1 + dice.below((1 << zones) - 1) as u32))
            .collect();
        let loads = service.loads(&hints);
        // Test the thresholds just above and just below the actual overload.
        let nearest = (loads.max * 1_000_000)
            .div_ceil(loads.average)
            .saturating_sub(1_000_000) as u32;
        for threshold in [nearest, nearest.saturating_sub(1), service.threshold] {
            let evaluation = evaluate(&service, &hints);
            let meets = evaluation.meets(Threshold::from_millionths(threshold));
            assert_eq!(meets, loads.meets(threshold), "{service:?}");
            let in_zone = evaluation.in_zone() - loads.in_zone();
            assert!(in_zone.abs() < 1e-9, "{service:?}");
            let overload = evaluation.worst_overload() - loads.worst_overload();
            assert!(overload.abs() < 1e-9, "{service:?}");
        }
        on_the_edge +=
            usize::from(loads.max * 1_000_000 == loads.average * (1_000_000 + u128::from(nearest)));
    }
    assert!(is_often(on_the_edge, 100), "{on_the_edge}");
}

fn evaluate<'a>(service: &'a Service, hints: &[ZoneSet]) -> Evaluation<'a> {
    let origins = service.endpoints.iter().map(|endpoint| endpoint.origin);
    Evaluation::of(&service.weights, origins.zip(hints.iter().copied()))
}
