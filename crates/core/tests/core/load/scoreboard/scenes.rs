//! The scenes, and what is right in each. A name has the count of pods, and their mean CPU in percent.

use super::super::world::{Container, Pod, Scrapes, World};
use super::play::APP;
use super::scene::{Scene, scene};
use super::score::Figure::{
    Changes, Harm, InZone, InZoneEnd, InZoneLeast, InZoneLoss, Lent, Over35, OverloadEnd,
    SaysAllFull, SaysBusy, SaysCalm, Spreads, Wait, WeightShift,
};
use crate::builders::node;

const THREE: &[usize] = &[1, 1, 1];
const FIVE: &[usize] = &[2, 2, 1];
const SIX: &[usize] = &[2, 2, 2];
const SEVEN: &[usize] = &[2, 3, 2];
const NINE: &[usize] = &[3, 3, 3];
const TWELVE: &[usize] = &[4, 4, 4];
const THIRTEEN: &[usize] = &[5, 4, 4];
const THIRTY: &[usize] = &[10, 10, 10];
const TWO_ZONES: &[usize] = &[3, 3];
const TWO_UNEVEN_ZONES: &[usize] = &[4, 3];

const TO_A: &[u32] = &[60, 20, 20];
const TO_B: &[u32] = &[20, 60, 20];
const TO_C: &[u32] = &[20, 20, 60];

/// An app that uses a fifth of its limit without traffic.
const WITH_IDLE_CPU: Container = Container { base: 0.2, ..APP };

/// An app with a request and no limit, which can get `most`.
const fn unlimited(request: f64, most: f64) -> Container {
    Container {
        request: Some(request),
        limit: None,
        most,
        ..APP
    }
}

const fn agent(request: f64, limit: f64, base: f64) -> Container {
    Container {
        request: Some(request),
        limit: Some(limit),
        base,
        ..Container::named("agent")
    }
}

/// A scene whose name ends in its pods and their load.
fn sized(name: &str, pods: &[usize], percent: u32) -> Scene {
    let counts: Vec<String> = pods.iter().map(usize::to_string).collect();
    scene(
        format!("{name}/{}@{percent}", counts.join("+")),
        pods,
        f64::from(percent) / 100.0,
    )
}

/// The price of the safe start: no step from equal hints is safe if all clients are in one zone. So
/// the Service may keep no more traffic in its zone than without hints, but no pod may fill.
fn too_hot_to_start(scene: Scene) -> Scene {
    scene.at_least(InZoneLeast, 33.).at_most(Harm, 0.)
}

pub fn all() -> Vec<Scene> {
    cases().into_iter().chain(others()).collect()
}

pub fn others() -> Vec<Scene> {
    let groups = [
        steady(),
        bursts(),
        hot(),
        moves(),
        operations(),
        nodes(),
        failures(),
        odd_pods(),
        quiet(),
        pools(),
        surges(),
    ];
    groups.into_iter().flatten().collect()
}

/// Small exact scenes, each with one cause.
#[rustfmt::skip]
pub fn cases() -> Vec<Scene> {
    let case = |name: &str, pods, load| scene(format!("case/{name}"), pods, load).exact();
    let six = |name| case(name, SIX, 0.62);
    let fill_c = |scene: Scene| scene.wait(3).clients(TO_C).watch(7).at_most(Harm, 150.);
    let large = Container { request: Some(1.), limit: Some(2.), ..APP };
    let guaranteed = Container { request: Some(1.), ..APP };
    let proxy = Container { work: 0.05, is_native_sidecar: true, ..Container::named("proxy") };
    let busy_proxy = Container { request: Some(0.1), limit: Some(0.2), work: 0.2, ..proxy };
    let each_minute = Scrapes { delays: [0, 0], ..Scrapes::EACH_MINUTE };
    let slow_start = Container { warm_up: 0.42, warm_up_steps: 18, ..APP };
    // The last zone goes dark with its clients, and Kubernetes is slow to mark its pods.
    let dark_zone = |scene: Scene, zone: &'static str| {
        scene.wait(5).then(move |it| it.cut_off(|node| node.starts_with(zone))).then(|it| *it.demand.last_mut().unwrap() = 0.)
            .watch(0).seconds(40).then(World::mark_dark_nodes).wait(1).then(|it| it.mark_dark_pods(|_| true)).wait(3).at_most(Lent, 0.)
    };
    vec![
        case("autoscaled-steady", SEVEN, 2.67 / 7.).containers(&[unlimited(0.5, 2.)]).watch(15).at_least(InZoneLeast, 90.),
        // Two pods would be at 93 %.
        too_hot_to_start(case("leader-among-three", THREE, 0.62).containers(&[guaranteed]).wait(2)
            .pod(1, |it| it.containers[0].base = 0.23).watch(15)),
        case("burst-ends", TWELVE, 0.71).containers(&[guaranteed]).wait(4).clients(&[160, 532, 160]).wait(1).even_clients().wait(1)
            .watch(20).at_most(Harm, 30.).at_least(InZoneEnd, 90.),
        six("large-node-joins").wait(12).everywhere(|it| it.scene.nodes.push(node("a-2", 'a', 64)))
            .watch(12).at_most(Over35, 0.).at_least(InZoneEnd, 90.),
        six("paused-canary").containers(&[unlimited(0.05, 99.)]).pod(1, |it| it.revision = 1).wait(3).clients(TO_C)
            .watch(25).at_most(OverloadEnd, 35.),
        six("probes-fail-under-load").probes().then(move |it| it.scrapes = each_minute).wait(3).clients(TO_C)
            .watch(15).at_most(Harm, 180.),
        case("slow-samples-with-fixed-spread", SIX, 0.5).then(move |it| it.scrapes = each_minute).annotated("zonewise.dev/spread", "66%")
            .wait(3).clients(&[10, 10, 80]).watch(10).at_most(Harm, 0.),
        fill_c(six("boost-ended").containers(&[large]).wait(2).containers(&[APP]).wait(2)),
        fill_c(six("pods-of-two-sizes").pod(0, move |it| it.containers[0] = large)),
        fill_c(six("resize-deferred").containers(&[Container { pending_limit: Some(2.), ..APP }])),
        fill_c(six("sidecar-spins-everywhere").containers(&[APP, agent(0.02, 0.04, 1.)])).at_most(SaysAllFull, 0.),
        fill_c(six("sidecar-with-large-limit").containers(&[unlimited(0.8, 1.), agent(0.1, 2., 0.01)])),
        fill_c(six("sidecar-without-resources").containers(&[unlimited(0.8, 1.), proxy])),
        fill_c(six("sidecar-fills-with-traffic").containers(&[large, busy_proxy])),
        case("sidecar-spins-once", THREE, 0.3).containers(&[APP, agent(0.02, 0.04, 0.002)]).wait(3)
            .pod(1, |it| it.containers[1].base = 1.).watch(22).at_least(InZoneEnd, 90.),
        case("sidecars-spin-in-one-zone", SIX, 0.7).containers(&[guaranteed, agent(0.02, 0.05, 0.002)]).wait(3)
            .pods_in('b', |it| it.containers[1].base = 1.).watch(22).at_least(InZoneEnd, 90.).at_most(Spreads, 1.)
            .at_least(SaysBusy, 900.),
        case("sidecars-spin-in-the-busiest-zone", SIX, 0.68).containers(&[guaranteed, agent(0.02, 0.05, 0.002)]).clients(&[12, 17, 12]).wait(3)
            .pods_in('b', |it| it.containers[1].base = 1.).watch(22).at_most(Spreads, 1.),
        // The rest of the pod shows no traffic, so only a spread can tell this from sidecars that spin.
        fill_c(six("sidecar-fills-beside-idle-app").containers(&[Container { base: 0.5, work: 0., ..large }, busy_proxy])),
        case("two-pods-warm-up", SIX, 0.55).containers(&[slow_start]).wait(3).pods_in('a', Pod::terminate).watch(8).at_most(Spreads, 0.),
        case("move-after-the-steps-back", SIX, 0.72).containers(&[unlimited(1., 4.)]).wait(3).clients(&[10, 34, 10]).wait(9)
            .clients(&[8, 8, 40]).watch(9).at_least(InZoneEnd, 40.),
        dark_zone(case("dead-zone-is-lent", SIX, 0.37), "c"),
        dark_zone(case("dead-zone-is-lent-by-the-net", SIX, 0.37).then(World::use_safety_net), "c"),
        dark_zone(case("dead-zone-of-two-is-lent", TWO_ZONES, 0.37), "b"),
        case("broken-zone-is-lent", NINE, 0.37).containers(&[guaranteed]).wait(8).pods_in('b', |it| it.is_broken = true)
            .clients(&[1, 0, 1]).watch(14).at_most(Lent, 0.),
    ]
}

/// Even clients, and no pod lacks CPU.
#[rustfmt::skip]
fn steady() -> Vec<Scene> {
    let mut scenes = Vec::new();
    let by_request = |pods, percent| sized("steady/request", pods, percent).containers(&[unlimited(1., 4.)]);
    for pods in [THREE, FIVE, SEVEN, THIRTEEN, THIRTY, TWO_UNEVEN_ZONES] {
        scenes.push(by_request(pods, 80));
        scenes.push(sized("steady/limit", pods, 70));
    }
    for percent in [30, 55, 70] {
        scenes.push(by_request(SEVEN, percent));
    }
    for percent in [30, 55] {
        scenes.push(sized("steady/limit", SEVEN, percent));
    }
    for pods in [THREE, SIX, THIRTY, TWO_ZONES] {
        scenes.push(sized("steady/limit", pods, 75));
    }
    scenes = scenes.into_iter().map(|scene| scene.watch(30)).collect();

    let spike = |scene: Scene| {
        scene.pod(1, |it| it.containers[0].base = 0.32).seconds(15).pod(1, |it| it.containers[0].base = APP.base).seconds(230)
    };
    scenes.extend([
        sized("steady/tiny-request", SEVEN, 60).containers(&[unlimited(0.1, 4.)]).watch(30),
        sized("steady/slower-zone", SIX, 63).pods_in('b', |it| it.containers[0].work = 1.3).watch(30),
        sized("steady/leader", THREE, 60).wait(2).pod(1, |it| it.containers[0].base = 0.23).watch(30),
        sized("steady/short-spikes", THREE, 62).watch(3).repeat(6, spike),
        sized("steady/new-leader", SEVEN, 70).watch(10).new_leader().wait(10),
        sized("steady/autoscaled", SEVEN, 75).containers(&[unlimited(1., 4.)]).autoscaler(0.75).watch(10)
            .repeat(5, |it| it.traffic_times(1.1).wait(3)).repeat(5, |it| it.traffic_times(1. / 1.1).wait(3)),
    ]);
    scenes.into_iter().map(|scene| scene.at_most(Spreads, 0.)).collect()
}

/// The clients are even before and after.
#[rustfmt::skip]
fn bursts() -> Vec<Scene> {
    let burst = |scene: Scene, shares, windows| scene.clients(shares).watch(windows).even_clients();
    let once = |scene: Scene, shares, windows| burst(scene.wait(5), shares, windows).wait(20).at_most(InZoneLoss, 5.);
    let mut scenes = Vec::new();
    for (pods, percent) in [(THREE, 62), (SIX, 73), (SEVEN, 65), (NINE, 73), (THIRTY, 70)] {
        scenes.push(once(sized("burst/once", pods, percent), TO_B, 1));
    }
    // After these bursts, a step of the return can leave two zones on the same pods.
    for (pods, percent) in [(FIVE, 58), (SIX, 58), (SIX, 62), (NINE, 62)] {
        scenes.push(once(sized("burst/same-pods", pods, percent), TO_B, 1));
    }
    for pods in [THREE, NINE] {
        scenes.push(once(sized("burst/long", pods, 55), &[12, 76, 12], 4));
    }
    for pods in [SIX, NINE] {
        scenes.push(once(sized("burst/idle-cpu", pods, 48).containers(&[WITH_IDLE_CPU]), &[12, 76, 12], 1));
    }
    scenes.extend([
        once(sized("burst/once", TWO_ZONES, 70), &[80, 20], 1),
        once(sized("burst/pools", SIX, 65).connections(2), TO_B, 2),
        once(sized("burst/probes", SIX, 65).probes(), TO_B, 2),
        burst(sized("burst/new-leader", NINE, 70).wait(5), TO_B, 1).wait(1).new_leader().wait(19).at_most(InZoneLoss, 5.),
        sized("burst/repeated", NINE, 73).wait(5).repeat(2, |it| burst(burst(it, TO_B, 1).wait(29), TO_A, 1).wait(29)),
        sized("burst/frequent", SIX, 62).wait(5).repeat(8, |it| burst(it, TO_B, 1).wait(7)),
        sized("burst/in-turn", SIX, 62).wait(5).repeat(4, |it| burst(burst(it, TO_B, 1).wait(7), TO_A, 1).wait(7)).at_most(Spreads, 6.),
        // Five pods would be at 90 % of one core.
        too_hot_to_start(burst(sized("burst/and-rollout", SIX, 75).containers(&[unlimited(1., 4.)]).watch(4), TO_B, 1)
            .wait(5).rollout().wait(10)),
    ]);
    scenes
}

/// Steady, uneven clients. Only the second hour counts.
#[rustfmt::skip]
fn hot() -> Vec<Scene> {
    let scenes = [
        sized("hot", THREE, 70).clients(TO_A),
        sized("hot", SIX, 64).clients(TO_A),
        sized("hot", SIX, 70).clients(TO_A),
        sized("hot", SIX, 80).clients(TO_A),
        sized("hot", SEVEN, 75).clients(&[50, 30, 20]),
        sized("hot", TWELVE, 78).clients(TO_A),
        sized("hot", TWO_ZONES, 78).clients(&[75, 25]),
        sized("hot/pools", NINE, 75).connections(2).clients(TO_A),
    ];
    scenes.into_iter().map(|scene| scene.wait(60).watch(60).at_most(Spreads, 1.)).collect()
}

/// Moves of the clients that fill pods.
#[rustfmt::skip]
fn moves() -> Vec<Scene> {
    let to = |scene: Scene, shares| scene.clients(shares).watch(15).at_most(Harm, 60.).at_most(SaysCalm, 0.);
    let deployment = |name| sized(name, SIX, 60).probes();
    let learned = |scene: Scene| scene.clients(TO_A).wait(25);
    let rolled = |scene: Scene| scene.wait(5).rollout().finish_rollout().seconds(20);
    let without_c = |name| sized(name, NINE, 43).beside_without_c(3).wait(5).all_clients(&[1, 1, 0]);
    let around = |scene: Scene| scene.clients(TO_B).wait(10).clients(TO_C).wait(10).clients(TO_A).wait(10);
    vec![
        to(deployment("move/to-60").wait(5), TO_A),
        to(sized("move/to-60", THREE, 62).wait(5), TO_A),
        to(sized("move/to-60", THIRTY, 70).wait(5), TO_A),
        to(sized("move/idle-cpu", SIX, 48).containers(&[WITH_IDLE_CPU]).wait(5), TO_A),
        to(deployment("move/to-80").wait(5), &[10, 10, 80]),
        to(rolled(deployment("move/after-rollout-to-60")), TO_A),
        to(rolled(deployment("move/after-rollout-to-80")), &[10, 10, 80]),
        to(deployment("move/during-rollout").wait(5).rollout().seconds(20), TO_A),
        to(learned(deployment("move/learned-to-80")), &[10, 10, 80]),
        to(learned(sized("move/learned-to-80-no-probes", SIX, 60)), &[10, 10, 80]),
        to(deployment("move/60-30-10-beside-three").beside(3, 0.5).wait(5), &[60, 30, 10]),
        to(sized("move/60-30-10-no-probes", SIX, 62).beside(3, 0.5).wait(5), &[60, 30, 10]),
        to(sized("move/80-20-beside-three", TWO_ZONES, 65).beside(3, 0.5).wait(5), &[80, 20]),
        to(sized("move/80-20-b-falls-first", TWO_ZONES, 65).beside(3, 0.5).wait(5).b_falls_first(), &[80, 20]),
        to(without_c("move/zone-not-ready").everywhere(|it| it.fail_nodes("c")).wait(1), &[80, 20, 0]),
        to(without_c("move/zone-not-ready-b-falls-first").everywhere(|it| it.fail_nodes("c")).wait(2).b_falls_first(), &[80, 20, 0]),
        to(without_c("move/zone-isolated").everywhere(|it| it.isolate('c')).wait(1), &[80, 20, 0]),
        to(deployment("move/with-canary").pod(1, |it| it.revision = 1).wait(5), TO_C),
        to(sized("move/request", SIX, 80).containers(&[unlimited(1., 1.3)]).wait(5), TO_A),
        // These have no bound of 60 s: a new pod, a new leader or a quiet Service is read late, and open connections stay.
        deployment("move/new-service").starts_in(65).clients(TO_A).watch(15).at_most(Wait, 120.),
        deployment("move/new-leader").wait(5).new_leader().clients(TO_A).watch(15).at_most(Wait, 120.),
        sized("move/from-quiet", SIX, 35).wait(5).traffic_times(1.8).clients(TO_A).watch(15).at_most(Wait, 120.),
        deployment("move/connections-1m").connections(1).wait(5).clients(TO_A).watch(15).at_most(Wait, 60.),
        deployment("move/connections-5m").connections(5).wait(5).clients(TO_A).watch(15).at_most(Wait, 60.),
        sized("move/connections-stay", SIX, 60).connections(1000).wait(5).clients(TO_A).watch(15).at_most(Wait, 60.),
        sized("move/harmless", SIX, 35).wait(5).clients(TO_A).watch(30).at_most(OverloadEnd, 35.),
        sized("move/same-pods", THREE, 35).wait(5).clients(&[47, 20, 33]).wait(60).watch(60).at_most(Over35, 300.),
        sized("move/faster-zone", SIX, 62).pods_in('c', |it| it.containers[0].work = 0.65).wait(5).clients(TO_A).watch(40)
            .at_most(Harm, 60.),
        deployment("move/slow-drift").wait(5).watch(0).clients(&[40, 30, 30]).wait(2).clients(&[46, 27, 27]).wait(2)
            .clients(&[54, 23, 23]).wait(2).clients(TO_A).wait(10).at_most(Harm, 60.),
        sized("move/every-ten-minutes", TWELVE, 70).watch(5).repeat(2, around).at_most(Wait, 120.),
    ]
}

/// Kubernetes replaces or adds pods.
#[rustfmt::skip]
fn operations() -> Vec<Scene> {
    let learned = |name, pods, percent| sized(name, pods, percent).probes().clients(TO_B).wait(30).watch(0);
    let rollouts = |scene: Scene| scene.repeat(3, |it| it.rollout().seconds(485)).at_most(WeightShift, 10.).at_most(Harm, 15.);
    let warming = |warm_up| [Container { warm_up, ..APP }];
    let lose_pod = |scene: Scene| scene.probes().wait(5).everywhere(|it| it.drain("c-0")).watch(15).at_most(Harm, 0.);
    vec![
        rollouts(learned("rollout/learned", SIX, 60)),
        rollouts(learned("rollout/learned", SIX, 35)),
        rollouts(learned("rollout/learned", TWELVE, 60)),
        rollouts(learned("rollout/learned-pools", SIX, 50).connections(1)),
        rollouts(learned("rollout/learned-uneven", SIX, 60).then(|it| it.workload.counts_old_pods = true)),
        rollouts(learned("rollout/learned-warm-up", SIX, 50).containers(&warming(0.25))),
        rollouts(sized("rollout/even", SIX, 60).probes().watch(5)).at_most(Spreads, 0.),
        sized("rollout/all-warm-up", SIX, 55).containers(&warming(0.3)).watch(5).rollout().wait(10).at_most(Spreads, 0.),
        sized("rollout/new-service-warms-up", SIX, 60).containers(&warming(0.33)).starts_in(20).watch(10).at_most(Spreads, 0.),
        learned("drain/learned", SIX, 60).everywhere(|it| it.drain("b-0")).wait(10).at_most(Harm, 5.),
        sized("drain/even", NINE, 55).probes().watch(5).everywhere(|it| it.drain("b-0")).wait(10).at_most(Spreads, 0.),
        // The clients are even. A lost pod returns in another zone, or not at all.
        lose_pod(sized("lost-pod/returns-elsewhere", SIX, 60).everywhere(|it| it.cordon("c-1"))),
        lose_pod(sized("lost-pod/returns-elsewhere", NINE, 70).everywhere(|it| it.cordon("c-1"))),
        lose_pod(sized("lost-pod/stays-pending", SIX, 60).then(|it| it.workload.start_up = usize::MAX)),
        sized("autoscaler/surge", SIX, 60).containers(&[Container { request: Some(1.), ..APP }]).probes().autoscaler(0.6).wait(5)
            .then(|it| it.demand[0] *= 2.).watch(10).then(|it| it.demand[0] /= 2.).wait(20).at_most(Harm, 60.),
    ]
}

#[rustfmt::skip]
fn nodes() -> Vec<Scene> {
    let joins = |scene: Scene| scene.wait(15).everywhere(|it| it.scene.nodes.push(node("a-2", 'a', 64)));
    let node_fails = |name| sized(name, TWELVE, 55).probes().wait(5).everywhere(|it| it.fail_nodes("c-0"));
    vec![
        joins(sized("node/joins", SIX, 62)).watch(20).at_most(Over35, 0.).at_least(InZoneEnd, 90.),
        joins(sized("node/joins", NINE, 30)).watch(20).at_most(Over35, 0.).at_least(InZoneEnd, 90.),
        joins(sized("node/joins", TWO_ZONES, 62)).watch(20).at_most(Over35, 0.).at_least(InZoneEnd, 90.),
        joins(sized("node/joins-new-leader", SIX, 62)).new_leader().watch(20).at_most(Over35, 0.).at_least(InZoneEnd, 90.),
        joins(sized("node/clients-follow", SIX, 62)).clients(&[5, 1, 1]).watch(20).at_most(Harm, 60.),
        joins(sized("node/clients-follow-slowly", SIX, 62)).clients(&[2, 1, 1]).watch(3).clients(&[3, 1, 1]).wait(3)
            .clients(&[5, 1, 1]).wait(14).at_most(Wait, 120.),
        node_fails("node/not-ready-clients-stay").watch(15).at_most(Wait, 120.),
        node_fails("node/not-ready-with-its-clients").then(|it| it.demand[2] /= 2.).watch(15).at_most(Spreads, 0.),
    ]
}

/// Pods stay Ready, but do no work.
#[rustfmt::skip]
fn failures() -> Vec<Scene> {
    let break_c = |scene: Scene| scene.pods_in('c', |it| it.is_broken = true);
    let cluster = |name| sized(name, SIX, 62).beside(3, 0.62).wait(5);
    let leave = |scene: Scene| scene.all_clients(&[1, 1, 0]);
    vec![
        break_c(sized("broken/clients-stay", SIX, 62).wait(5)).watch(60).at_most(Lent, 900.),
        break_c(sized("broken/others-busy", SIX, 62).wait(5)).clients(&[1, 1, 0]).watch(60).at_most(Lent, 900.),
        break_c(sized("broken/others-stay-busy", SIX, 85).wait(5)).clients(&[1, 1, 0]).watch(60).at_most(Lent, 900.),
        break_c(sized("broken/others-full", SIX, 70).wait(5)).clients(&[70, 20, 10]).watch(60).at_most(Lent, 900.),
        break_c(sized("broken/after-spread", SIX, 70).wait(5).clients(&[80, 10, 10]).wait(2)).watch(60).at_most(Lent, 900.),
        sized("broken/one-pod-crashes", NINE, 55).probes().watch(5)
            .repeat(5, |it| it.pod(0, |it| it.is_ready = false).wait(2)).at_most(Spreads, 0.),
        cluster("zone-dies/clients-stay").zone_c_dies(true).watch(30).at_most(Lent, 300.),
        cluster("zone-dies/clients-stay-no-samples").zone_c_dies(false).watch(30).at_most(Lent, 300.),
        leave(cluster("zone-dies/clients-leave").zone_c_dies(true)).watch(30).at_most(Lent, 300.),
        leave(cluster("zone-dies/clients-leave-no-samples").zone_c_dies(false)).watch(30).at_most(Lent, 300.),
        leave(cluster("zone-dies/then-not-ready").zone_c_dies(false)).watch(0).seconds(50).everywhere(|it| it.fail_nodes("c"))
            .wait(29).at_most(Lent, 0.),
    ]
}

/// The CPU of some pods does not stand for their traffic.
#[rustfmt::skip]
fn odd_pods() -> Vec<Scene> {
    let mostly_idle = [Container { base: 0.45, work: 0.1, ..APP }];
    let costly = |pod: &mut Pod| {
        pod.revision = 1;
        pod.containers[0].work = 1.45;
    };
    let scenes = [
        sized("odd/hot-connection", NINE, 50).wait(5).pod(0, |it| it.containers[0].base = 0.45).watch(40),
        sized("odd/hot-connection", SIX, 40).wait(5).pod(0, |it| it.containers[0].base = 0.55).watch(40),
        sized("odd/costly-canary", SIX, 40).pod(0, costly).pod(2, |it| it.containers[0].work = 0.9).clients(&[38, 31, 31]).watch(40),
    ];
    let mut scenes = Vec::from(scenes.map(|scene| scene.at_least(InZone, 90.)));
    // The pods of zone a are at 80 %, and a fifth more would take them to 96 %.
    let slow_zone = sized("odd/mostly-idle-slow-zone", SIX, 50).containers(&mostly_idle).pods_in('a', |it| it.containers[0].base = 0.75);
    scenes.push(too_hot_to_start(slow_zone.watch(150)).at_most(Changes, 0.));
    scenes
}

/// The pods have CPU to spare, so the loop goes by their relative load.
#[rustfmt::skip]
fn quiet() -> Vec<Scene> {
    let break_c = |scene: Scene| scene.wait(5).pods_in('c', |it| it.is_broken = true);
    let mut scenes = vec![
        sized("quiet/even", SEVEN, 20).watch(30).at_most(Changes, 0.),
        sized("quiet/connections-stay", SIX, 35).then(|it| it.pod_variation = 0.3).connections(1000).wait(5).clients(TO_A).watch(150),
        break_c(sized("quiet/broken-zone", SIX, 30)).watch(150).at_most(Lent, 1200.),
        break_c(sized("quiet/broken-zone-clients-leave", SIX, 30)).clients(&[1, 1, 0]).watch(150).at_most(Lent, 1200.),
        sized("quiet/zone-dies", SIX, 30).beside(3, 0.3).wait(10).zone_c_dies(true).all_clients(&[1, 1, 0]).watch(60).at_most(Lent, 0.),
        sized("quiet/metrics-stop", SIX, 35).clients(TO_A).wait(20).then(|it| it.is_sampled = false).even_clients().watch(300)
            .at_most(Harm, 0.).at_most(OverloadEnd, 5.),
        sized("quiet/jump-to-empty-zone", NINE, 45).clients(&[48, 48, 4]).wait(30).clients(TO_C).watch(15).at_most(Harm, 60.),
        sized("quiet/jump-to-empty-zone", THIRTY, 45).clients(&[48, 48, 4]).wait(30).clients(&[25, 25, 50]).watch(15).at_most(Harm, 60.),
        sized("quiet/clients-relax", TWELVE, 30).clients(&[80, 10, 10]).wait(30).clients(&[48, 26, 26]).watch(60).at_most(OverloadEnd, 35.),
        sized("quiet/clients-return", NINE, 30).clients(TO_A).wait(30).even_clients().watch(60).at_least(InZoneEnd, 90.),
    ];
    // Only the first has the spare CPU for all traffic in zone.
    for (pods, percent, overload) in [(SIX, 20, 100.), (NINE, 28, 35.), (TWELVE, 35, 35.)] {
        let uneven = |name| sized(name, pods, percent).clients(TO_A);
        scenes.push(uneven("quiet/uneven").watch(40).at_most(Harm, 0.).at_most(OverloadEnd, overload));
        scenes.push(uneven("quiet/uneven-with-target").cpu_target().watch(40).at_most(Harm, 0.).at_least(InZone, 90.));
    }
    // The mean is where the target just allows a step of the threshold, so chance puts it on both sides.
    for (pods, percent) in [(SIX, 40), (NINE, 45), (SIX, 53), (TWELVE, 59)] {
        scenes.push(sized("quiet/target-at-a-step", pods, percent).clients(TO_A).cpu_target().watch(60).at_most(Wait, 120.));
    }
    scenes
}

/// Connections last for minutes, so the load follows new hints late.
#[rustfmt::skip]
fn pools() -> Vec<Scene> {
    let without_resources = [Container { request: None, limit: None, ..APP }];
    let moved = |name| sized(name, SIX, 30).containers(&without_resources).connections(5).wait(3).clients(TO_A);
    let mut scenes = vec![
        moved("pools/5m-first-move").wait(7).watch(11).at_most(OverloadEnd, 35.),
        moved("pools/5m-second-move").wait(18).clients(&[1, 1, 4]).wait(7).watch(11).at_most(OverloadEnd, 35.),
    ];
    let around = |scene: Scene| scene.clients(TO_B).wait(30).clients(TO_C).wait(30).clients(TO_A).wait(30);
    for minutes in [2, 5] {
        for (pods, percent) in [(SIX, 62), (NINE, 40)] {
            let scene = sized(&format!("pools/{minutes}m-moves"), pods, percent).connections(minutes);
            scenes.push(around(scene.watch(5)).at_most(Wait, 120.));
        }
    }
    scenes
}

/// The traffic of a quiet Service with uneven clients doubles. That is the risk of a CPU target.
#[rustfmt::skip]
fn surges() -> Vec<Scene> {
    let mut scenes = Vec::new();
    for pods in [SIX, TWELVE] {
        for (name, steps) in [("at-once", 1_u8), ("in-2-minutes", 8), ("in-10-minutes", 40)] {
            let factor = 2_f64.powf(1. / f64::from(steps));
            let doubled = |scene: Scene| {
                let quiet = scene.probes().clients(TO_A).wait(40).watch(30);
                quiet.repeat(steps.into(), |it| it.traffic_times(factor).seconds(15)).seconds(900 - 15 * usize::from(steps))
            };
            scenes.push(doubled(sized(&format!("surge/{name}"), pods, 35)).at_most(Harm, 0.));
            let with_target = doubled(sized(&format!("surge/{name}-with-target"), pods, 35).cpu_target());
            // Chance decides how long six pods stay full: about one play in four takes over 60 s.
            if steps == 1 && pods == SIX {
                scenes.push(with_target.median_at_most(Harm, 60.));
            } else {
                scenes.push(with_target.at_most(Harm, 60.));
            }
        }
    }
    scenes
}
