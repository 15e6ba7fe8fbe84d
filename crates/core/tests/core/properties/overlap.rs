//! Checks the Overlap heuristic against an integer model of kube-proxy and against a brute-force search.

use zonewise_core::planner::allocation::Threshold;
use zonewise_core::planner::auto::Origin;
use zonewise_core::planner::evaluation::Evaluation;
use zonewise_core::planner::keep::KeepRules;
use zonewise_core::planner::overlap::{self, OverlapEndpoint, Plan, PlanError};
use zonewise_core::planner::plan;
use zonewise_core::planner::zone_set::ZoneSet;

use crate::dice::Dice;
use crate::for_all::{cases, is_often, scaled};

/// The least common multiple of 1 to 40, so that a zone's traffic divides evenly over up to 40 endpoints.
const PARTS: u128 = 5_342_931_457_063_200;

/// The traffic that results from hints, in integers. The total is `PARTS · total weight`.
struct Loads {
    /// The highest load, times the number of endpoints.
    max: u128,
    in_zone: u128,
    all: u128,
}

impl Loads {
    /// An endpoint is a pair of its zone, if any, and its hints as a bit set.
    fn of(weights: &[u64], endpoints: &[(Option<usize>, u32)]) -> Self {
        let count = endpoints.len() as u128;
        let mut loads = vec![0; endpoints.len()];
        let mut in_zone = 0;
        for (zone, &weight) in weights.iter().enumerate() {
            let is_named_by = |&&(_, hints): &&(Option<usize>, u32)| hints & (1 << zone) != 0;
            let named = endpoints.iter().filter(is_named_by).count() as u128;
            let users = if named == 0 { count } else { named };
            let part = PARTS / users * u128::from(weight);
            for (load, endpoint) in loads.iter_mut().zip(endpoints) {
                if named == 0 || is_named_by(&endpoint) {
                    *load += part;
                    in_zone += if endpoint.0 == Some(zone) { part } else { 0 };
                }
            }
        }
        Self {
            max: loads.into_iter().max().unwrap_or(0) * count,
            in_zone,
            all: PARTS * u128::from(weights.iter().sum::<u64>()),
        }
    }

    /// Whether the most loaded endpoint is within the threshold, in millionths of the average.
    fn meets(&self, threshold: u32) -> bool {
        self.max * 1_000_000 <= self.all * (1_000_000 + u128::from(threshold))
    }

    fn in_zone(&self) -> f64 {
        self.in_zone as f64 / self.all as f64
    }

    fn worst_overload(&self) -> f64 {
        self.max as f64 / self.all as f64 - 1.0
    }
}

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
        let better = fresh.is_some_and(|fresh| {
            fresh.in_zone > loads.in_zone() + 0.05 + 1e-9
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
    // One of the first zone's three endpoints serves the third zone. The slices determine which one.
    let mut service = Service::new(&[1, 1, 1], &[3, 3, 0]);
    for (endpoint, slice) in service.endpoints.iter_mut().zip([0, 1, 0, 1, 1, 2]) {
        endpoint.slice = slice;
    }
    service.threshold = 500_000;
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
            .div_ceil(loads.all)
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
            usize::from(loads.max * 1_000_000 == loads.all * (1_000_000 + u128::from(nearest)));
    }
    assert!(is_often(on_the_edge, 100), "{on_the_edge}");
}

fn evaluate<'a>(service: &'a Service, hints: &[ZoneSet]) -> Evaluation<'a> {
    let origins = service.endpoints.iter().map(|endpoint| endpoint.origin);
    Evaluation::of(&service.weights, origins.zip(hints.iter().copied()))
}
