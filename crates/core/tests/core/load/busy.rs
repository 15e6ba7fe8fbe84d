//! Tests the help for pods that are short of CPU. An even load is 1, and the limit is 1.6 unless a test says otherwise.

use std::ops::Range;
use std::sync::Arc;

use serde_json::json;
use zonewise_hints::cluster::metadata::tuning::TUNING;
use zonewise_hints::cluster::usage::pod_metrics::{PodSample, Usages};
use zonewise_hints::cluster::usage::pod_resources::PodResources;
use zonewise_hints::cluster::usage::samples::{Sample, Samples};
use zonewise_hints::cluster::usage::utilization::Pressure;
use zonewise_hints::settings::Settings;
use zonewise_load::{ChangeCause, NamespaceLoad, SpreadWait, Stance, Tracker, ZoneWatch};

use super::world::{EVEN, NINE, SIX, World, annotations};
use super::{MINUTE, Scene};
use crate::builders::node;

const SKEWED: &[f64] = &[1.8, 0.6, 0.6];
const MOVED: &[f64] = &[0.6, 0.6, 1.8];

/// Pods at 62 % of their limit.
fn loaded(pods: &str) -> World {
    let mut world = World::new(pods);
    world.idle = 0.0;
    world.limit = Some(1.6);
    world.play(6, EVEN);
    world
}

/// No pod fills up, and half of the traffic stays in its zone after ten windows, or thirteen with pools. Without hints, a
/// third does.
fn assert_returns(world: &mut World, demand: &[f64], case: &str) {
    let mut in_zone = Vec::new();
    // After a calm hour, the next move is no relapse.
    for _ in 0..75 {
        world.play(1, demand);
        assert!(world.overload() < 0.6, "{case}: {}", world.overload());
        in_zone.push(world.in_zone());
    }
    let windows = if world.connection_minutes > 1 { 13 } else { 10 };
    let is_back = in_zone[windows - 1..].iter().all(|it| *it > 0.499);
    assert!(is_back, "{case}: {in_zone:.2?}");
}

#[test]
fn busy_pods_get_all_others_between_two_windows_and_keep_their_hints() {
    let mut world = loaded(SIX);
    assert!(world.tracker.needs_glances());
    assert_eq!(world.glance(SKEWED), 1);
    assert_eq!(world.tracker.last_cause(), Some(ChangeCause::Busy));
    assert!(world.overload() < 1e-9 && world.has_hints());
}

#[test]
fn a_service_that_stays_loaded_returns_to_its_zones_without_filling_a_pod() {
    for pods in [SIX, NINE, "a a a a b b b c c c c c"] {
        for connection_minutes in [1, 2] {
            let mut world = loaded(pods);
            world.connection_minutes = connection_minutes;
            for demand in [SKEWED, MOVED] {
                world.play(1, demand);
                assert_returns(&mut world, demand, &format!("{pods}, {connection_minutes}"));
            }
        }
    }
}

#[test]
fn a_move_during_the_spread_is_learned_before_a_step_fills_a_pod() {
    for pods in [SIX, NINE] {
        for windows in 1..=4 {
            for moved in [MOVED, &[0.6, 1.8, 0.6]] {
                let mut world = loaded(pods);
                world.play(windows, SKEWED);
                assert_returns(&mut world, moved, &format!("{pods}, {windows}, {moved:?}"));
            }
        }
    }
}

#[test]
fn the_return_waits_ten_windows_if_the_same_pods_are_busy_again_but_not_after_a_move() {
    let mut world = loaded(SIX);
    let mut windows_of_spread = |demand| {
        world.play(1, demand);
        let spreads = (0..20).map(|_| {
            world.play(1, EVEN);
            world.spread()
        });
        spreads.filter(|spread| *spread > 0).count()
    };
    let [first, moved, again] = [SKEWED, MOVED, MOVED].map(&mut windows_of_spread);
    // Without a relapse, the first step waits for three samples.
    assert_eq!([moved, again], [first, first + 7]);
}

#[test]
fn a_rollout_does_not_let_the_return_pass_the_step_before_which_it_stopped() {
    let mut world = loaded(SIX);
    world.limit = Some(1.35);
    world.play(10, SKEWED);
    let spread = world.spread();
    world.rename_pods(1);
    for _ in 0..10 {
        world.play(1, SKEWED);
        assert_eq!(world.spread(), spread);
    }
}

#[test]
fn a_zone_with_faster_pods_does_not_cause_a_pause_that_fills_the_others() {
    let mut world = loaded(SIX);
    world.bias = vec![1.0, 1.0, 1.0, 1.0, 0.65, 0.65];
    for _ in 0..40 {
        world.play(1, SKEWED);
        assert!(world.overload() < 0.6, "{}", world.overload());
        assert!(!matches!(world.stance(), Some(Stance::Paused { .. })));
    }
}

#[test]
fn while_the_samples_of_a_zone_have_just_ended_only_the_others_help() {
    let mut world = loaded(SIX);
    world.silent = Some('c');
    let demand = [1.8, 0.6, 0.0];
    assert_eq!(world.glance(&demand), 1);
    assert!(world.received('c') < 1e-9);
    assert!((world.received('a') - 0.5).abs() < 1e-9);
    let tuning = world.stored_annotation(TUNING);
    assert_eq!(tuning.as_deref(), Some("spread=100,except=c"));

    // Its nodes stay Ready, so only its metrics are missing.
    world.play(3, &demand);
    world.limit = Some(0.95);
    world.connection_minutes = 1000;
    world.bias = vec![1.2, 1.2, 0.6, 0.6];
    world.play(1, &demand);
    assert!(world.received('c') > 0.33);
}

#[test]
fn a_container_at_its_limit_counts_although_the_pod_always_runs_above_its_request() {
    let mut usages = Usages::default();
    let mut revision = None;
    for (pod, cores) in ["1", "1", "300m", "300m", "300m", "300m"]
        .into_iter()
        .enumerate()
    {
        let containers =
            ["app", "proxy"].map(|name| json!({"name": name, "usage": {"cpu": cores}}));
        let metrics = json!({
            "metadata": {"name": format!("web-{pod}"), "labels": {"controller-revision-hash": "one"}},
            "timestamp": crate::now().to_string(), "window": "15s", "containers": containers,
        });
        let metrics = serde_json::from_str(&metrics.to_string()).unwrap();
        let usage = PodSample::read::<Box<str>>(&metrics).unwrap();
        revision = usage.sample.revision;
        usages.add(usage);
    }
    let mut samples = Samples::from(usages);
    let containers = json!([
        {"name": "app", "resources": {"requests": {"cpu": "10m"}}},
        {"name": "proxy", "resources": {"limits": {"cpu": "1"}}},
    ]);
    let resources = PodResources::read(&json!({"spec": {"containers": containers}}));
    samples.set_resources(revision.unwrap(), Arc::new(resources));

    let mut scene = Scene::new(SIX);
    for pod in 0..6 {
        scene.slices[0]["endpoints"][pod]["targetRef"]["name"] = format!("web-{pod}").into();
    }
    let (cluster, settings) = (scene.cluster(), Settings::default());
    let load = NamespaceLoad::new(&cluster, &settings, &samples);
    let mut tracker = Tracker::default();
    tracker.observe(&load, &"shop/web".into(), crate::now());
    assert_eq!(tracker.last_cause(), Some(ChangeCause::Busy));
}

#[test]
fn a_hot_service_keeps_its_spread_until_its_load_falls() {
    let mut world = loaded(SIX);
    world.limit = Some(1.25);
    world.play(2, SKEWED);
    // At 80 %, all clients in one zone would take five pods to 96 %.
    assert_eq!(world.play(180, SKEWED), 0);
    let spread = world.tracker.spread().unwrap();
    assert_eq!((spread.percent, spread.wait), (100, SpreadWait::NoRoom));
    assert_eq!(spread.since, crate::now() + 7 * MINUTE);

    // The same clients at night.
    world.play(10, &[0.6, 0.2, 0.2]);
    assert_eq!(world.spread(), 0);
}

#[test]
fn a_service_whose_bursts_recur_tries_to_return_ever_more_rarely() {
    let mut world = loaded(SIX);
    let windows_of_spread = |world: &mut World| {
        world.play(1, SKEWED);
        let mut windows = 0;
        while world.spread() > 0 {
            world.play(1, EVEN);
            windows += 1;
        }
        windows
    };
    let waits = [(); 5].map(|()| windows_of_spread(&mut world));
    assert_eq!(waits.map(|it| it - waits[0]), [0, 7, 17, 37, 77]);

    // A calm hour resets the wait.
    world.play(61, EVEN);
    assert_eq!(windows_of_spread(&mut world), waits[0]);
}

#[test]
fn without_samples_a_spread_stays_also_under_a_new_leader() {
    let mut world = loaded(SIX);
    world.play(1, SKEWED);
    assert_eq!(world.spread(), 100);
    world.change_leader();
    world.is_sampled = false;
    assert_eq!(world.play(300, SKEWED), 0);
    let spread = world.tracker.spread().unwrap();
    assert_eq!(
        (spread.percent, spread.wait),
        (100, SpreadWait::Metrics { is_start: false })
    );
}

#[test]
fn a_steady_load_that_is_exactly_as_planned_changes_nothing() {
    let mut world = loaded(SIX);
    world.play(10, SKEWED);
    assert_eq!(world.play(60, SKEWED), 0);
}

#[test]
fn pods_just_above_the_mark_get_help_only_if_that_lasts() {
    // The pods of zone a are at 92 %.
    let warm = [1.48, 0.76, 0.76];
    let mut world = loaded(SIX);
    for _ in 0..5 {
        assert_eq!(world.glance(&warm) + world.glance(EVEN), 0);
    }
    assert_eq!(world.glance(&warm), 0);
    assert_eq!(world.glance(&warm), 1);
}

#[test]
fn under_a_set_threshold_a_quiet_service_behaves_as_one_without_a_capacity() {
    let [mut quiet, mut unknown] = [Some(5.0), None].map(|limit| {
        let mut world = World::new(SIX);
        world.limit = limit;
        world.set_default_threshold();
        world
    });
    // One thread would be full at this load.
    annotations(&mut quiet.scene.services[0])["zonewise.dev/cpu-capacity"] = "5".into();
    for demand in [[EVEN; 20], [SKEWED; 20], [MOVED; 20]].concat() {
        assert_eq!(quiet.play(1, demand), unknown.play(1, demand));
        assert_eq!(
            (quiet.stored(), quiet.spread()),
            (unknown.stored(), unknown.spread())
        );
        assert!(!quiet.tracker.needs_glances());
    }
}

#[test]
fn pods_that_always_run_above_a_tiny_request_cause_no_spread() {
    let mut world = World::new(SIX);
    world.request = Some(0.1);
    // The average pod is above the guess of one core too.
    assert_eq!(world.play(3, &[2.7, 0.9, 0.9]), 0);
    assert!(!world.tracker.needs_glances());
    assert_eq!(world.tracker.lasting_pressure(), None);

    world.request = Some(1.3);
    assert_eq!(world.play(1, SKEWED) + world.glance(SKEWED), 1);
    assert_eq!(world.spread(), 100);
}

#[test]
fn the_annotation_replaces_the_limit_and_a_load_query_has_no_capacity() {
    let spread = |capacity: &str, is_cpu| {
        let mut world = loaded(SIX);
        world.is_cpu = is_cpu;
        world.limit = Some(10.0);
        annotations(&mut world.scene.services[0])["zonewise.dev/cpu-capacity"] = capacity.into();
        world.play(1, SKEWED);
        world.spread()
    };
    assert_eq!(spread("1600m", true), 100);
    assert_eq!(
        [
            spread("1600m", false),
            spread("4", true),
            spread("much", true)
        ],
        [0; 3]
    );
}

#[test]
fn pods_that_warm_up_alike_need_no_spread_while_they_are_young() {
    let mut world = loaded("b b c c");
    world.set_pods("b b c c a a");
    world.bias = vec![1.0, 1.0, 1.0, 1.0, 1.6, 1.6];
    // The third sample begins a minute after the leader has first seen the pods.
    assert_eq!(world.play(3, EVEN), 0);
    world.play(1, EVEN);
    assert_eq!(world.spread(), 100);
}

#[test]
fn young_pods_get_help_if_others_of_their_age_have_room() {
    let mut world = loaded(SIX);
    world.rename_pods(1);
    assert_eq!(world.glance(EVEN), 0);
    assert_eq!(world.glance(SKEWED), 1);
}

#[test]
fn one_busy_connection_is_reported_but_causes_no_spread() {
    for (pods, demand) in [(SIX, [1.0; 3]), (SIX, [1.05, 0.98, 0.98]), (NINE, [1.0; 3])] {
        let mut world = loaded(pods);
        world.bias = vec![1.6];
        world.play(4, &demand);
        assert_eq!(
            (world.spread(), world.tracker.lasting_pressure()),
            (0, Some(Pressure::Busy))
        );
    }
}

#[test]
fn a_full_pod_gets_a_spread_if_its_peer_shows_more_than_the_average_traffic() {
    // The pod needs 115 % of its limit, and 98 % under equal hints.
    let mut world = loaded(SIX);
    world.bias = vec![1.6];
    world.play(4, &[1.15, 0.9, 0.9]);
    assert_eq!(world.spread(), 100);
}

#[test]
fn pods_that_are_all_full_are_reported_and_not_spread() {
    let mut world = loaded(SIX);
    assert_eq!(world.play(2, &[2.0; 3]), 0);
    assert_eq!(world.tracker.lasting_pressure(), None);
    assert_eq!(world.play(1, &[2.0; 3]), 0);
    assert_eq!(world.tracker.lasting_pressure(), Some(Pressure::Full));
}

#[test]
fn busy_pods_with_open_connections_keep_what_was_lent_and_are_reported() {
    // In the second case, the loop has paused before the pods become busy.
    for quiet_windows in [0, 30] {
        let mut world = loaded(SIX);
        world.connection_minutes = 10_000;
        world.play(quiet_windows, &[0.6, 0.2, 0.2]);
        let is_paused = matches!(world.stance(), Some(Stance::Paused { .. }));
        assert_eq!(is_paused, quiet_windows > 0);

        assert_eq!(world.play(40, SKEWED), 1);
        assert_eq!(world.spread(), 100);
        assert_eq!(world.tracker.lasting_pressure(), Some(Pressure::Busy));
        world.connection_minutes = 1;
        world.play(1, SKEWED);
        assert_eq!(world.tracker.lasting_pressure(), None);
    }
}

#[test]
fn dead_pods_that_were_lent_in_vain_are_not_lent_again_during_the_pause() {
    let mut world = loaded(SIX);
    world.dead = Some('c');
    let mut lent = 0;
    for _ in 0..100 {
        world.play(1, &[1.5, 1.5, 0.0]);
        lent += usize::from(world.received('c') > 0.0);
    }
    assert!((1..=8).contains(&lent), "{lent}");
}

#[test]
fn an_isolated_zone_gets_no_traffic_while_the_others_help_each_other() {
    let mut world = loaded(SIX);
    world.isolate('c');
    assert_eq!(world.play(5, &[1.8, 0.6, 0.0]), 1);
    assert!(world.received('c') < 1e-9);
    assert!((world.received('a') - 0.5).abs() < 1e-9);
}

/// Plays three Services, in all of which zone c fails during the `outage`. It gets traffic for one window at most. Its clients move to the
/// other zones, which each send `demand`.
fn assert_failed_zone_is_not_lent(
    pods: &str,
    set_up: impl Fn(&mut World),
    outage: Range<usize>,
    demand: f64,
) -> Vec<World> {
    let mut services: Vec<World> = (0..3)
        .map(|number| World::with_own_pods(pods, number))
        .collect();
    for world in &mut services {
        world.idle = 0.1;
        set_up(world);
    }
    let mut zones = ZoneWatch::default();
    for window in 0..outage.end {
        for world in &mut services {
            if window < outage.start {
                world.window(EVEN, &zones);
                continue;
            }
            world.dead = Some('c');
            world.glance_beside(&[demand, demand, 0.0], &zones);
            world.window(&[demand, demand, 0.0], &zones);
            assert!(
                world.received('c') < 1e-9 || window == outage.start,
                "{window}"
            );
        }
        zones.observe(services.iter().map(|it| &it.tracker), services[0].now);
    }
    services
}

#[test]
fn a_zone_that_fails_in_all_services_is_soon_not_lent_although_the_others_are_busy() {
    let services = assert_failed_zone_is_not_lent(SIX, |world| world.limit = Some(1.6), 6..30, 1.5);
    assert_eq!(services[0].tracker.lasting_pressure(), Some(Pressure::Busy));
}

#[test]
fn a_threshold_that_falls_does_not_go_on_sending_traffic_to_a_zone_that_fails() {
    for (target, demand) in [
        (Some("80%"), 2.5),
        (Some("80%"), 3.0),
        (None, 2.5),
        (None, 3.0),
    ] {
        let raise = |world: &mut World| {
            let annotations = annotations(&mut world.scene.services[0]);
            annotations["zonewise.dev/target-cpu-utilization"] = target.into();
            annotations["zonewise.dev/cpu-capacity"] = "4.5".into();
            world.play(if target.is_some() { 10 } else { 25 * 60 }, EVEN);
            assert!(world.has_kubernetes_hints());
        };
        assert_failed_zone_is_not_lent("a a b b c c c c", raise, 10..25, demand);
    }
}

#[test]
fn a_spread_stays_in_its_region_only_under_a_limit() {
    for (has_limit, expected) in [(true, [30.0, 30.0, 20.0, 20.0]), (false, [25.0; 4])] {
        let mut world = World::new("a a b b c c d d");
        world.scene.nodes.push(node("d", "d", 4));
        for (node, region) in world.scene.nodes.iter_mut().zip(["eu", "eu", "us", "us"]) {
            node["metadata"]["labels"]["topology.kubernetes.io/region"] = region.into();
        }
        if has_limit {
            world.use_own_ceilings();
        }
        world.idle = 0.0;
        world.limit = Some(1.6);
        assert_eq!(world.play(1, &[1.8, 0.6, 0.8, 0.8]), 1);
        let received = ['a', 'b', 'c', 'd'].map(|zone| (world.received(zone) * 100.0).round());
        assert!(received.into_iter().eq(expected), "{received:?}");
    }
}

#[test]
fn with_more_zones_than_a_hint_holds_the_load_still_becomes_even() {
    let mut world = World::new("a a b b c c d d e e f f g g h h i i j j");
    let more = "defghij".chars().map(|zone| node(zone, zone, 4));
    world.scene.nodes.extend(more);
    world.idle = 0.0;
    world.limit = Some(1.6);
    let mut demand = [0.9; 10];
    demand[9] = 1.9;
    assert_eq!(world.play(1, &demand), 1);
    assert!(world.overload() < 1e-9 && world.has_hints());
}

#[test]
fn a_sample_that_no_pod_could_have_is_ignored() {
    for cores in [3.3, 18e9] {
        let scene = Scene::new(SIX);
        let (cluster, settings) = (scene.cluster(), Settings::default());
        let millicores = [1000.0 * cores, 1000.0, 1000.0, 1000.0, 1000.0, 1000.0];
        let mut samples = super::samples(&millicores, crate::now());
        let pod = json!({"spec": {"resources": {"limits": {"cpu": "1600m"}}}});
        let templates: Vec<_> = samples.iter().map(Sample::template).collect();
        for template in templates {
            samples.set_resources(template, Arc::new(PodResources::read(&pod)));
        }
        let load = NamespaceLoad::new(&cluster, &settings, &samples);
        let mut tracker = Tracker::default();
        let observation = tracker.observe(&load, &"shop/web".into(), crate::now());
        assert!(observation.measurement.unwrap().worst_overload < 1e-9);
        assert!(tracker.utilization().unwrap().busiest < 0.63);
    }
}

#[test]
fn pods_whose_load_collapses_are_not_lent_while_the_others_stay_busy_and_lent_again_once_they_work()
{
    let mut world = loaded(SIX);
    world.idle = 0.05;
    let demand = [2.4, 0.7, 0.3];
    world.dead = Some('c');
    world.play(4, &demand);
    let cause = world.tracker.last_cause().map(ChangeCause::as_str);
    assert_eq!(cause, Some("IdlePods"));
    assert!(world.received('c') < 0.1);
    assert!((world.received('a') - world.received('b')).abs() < 1e-9);

    world.dead = None;
    world.play(1, &demand);
    assert!(world.received('c') > 0.33);
}

#[test]
fn a_zone_is_not_left_with_idle_pods_that_its_clients_would_fill() {
    let mut world = loaded(SIX);
    world.idle = 0.05;
    let demand = [3.6, 0.45, 0.45];
    annotations(&mut world.scene.services[0])["zonewise.dev/cpu-capacity"] = "1600m".into();
    world.play(8, &demand);
    assert!(world.spread() > 0 && world.shares()[0] > 0.7);

    // The load looks the same if the pods are sound, and get no connections.
    world.dead = Some('a');
    for _ in 0..20 {
        world.play(1, &demand);
        assert!(world.lends_to('a'));
    }
    assert!(matches!(world.stance(), Some(Stance::Paused { .. })));
}

#[test]
fn a_fixed_spread_that_is_lowered_or_removed_narrows_in_steps() {
    let mut world = loaded(SIX);
    // No sample under an even load shows that the pods can use more than one core.
    annotations(&mut world.scene.services[0])["zonewise.dev/cpu-capacity"] = "1700m".into();
    let mut spreads_after = |value: Option<&str>| {
        annotations(&mut world.scene.services[0])["zonewise.dev/spread"] = value.into();
        let mut spreads = Vec::new();
        for _ in 0..15 {
            world.play(1, SKEWED);
            assert!(world.overload() < 0.35, "{value:?}: {}", world.overload());
            spreads.push(world.spread());
        }
        spreads.dedup();
        spreads
    };
    assert_eq!(spreads_after(Some("100%")), [100]);
    assert_eq!(spreads_after(Some("60%")), [83, 60]);
    assert_eq!(spreads_after(None), [0]);
}

#[test]
fn a_zone_that_is_not_lent_does_not_cancel_an_isolation() {
    let mut world = World::new("a a b b");
    world.scene.nodes.pop();
    let stored = annotations(&mut world.scene.slices[0]);
    stored["zonewise.dev/weights"] = "2026-01-01T00:00:00Z a=49.99,b=50".into();
    stored[TUNING] = "2026-01-01T00:00:00Z spread=100,except=b".into();
    world.isolate('a');
    world.play(1, &[0.0, 1.0]);
    assert!(world.received('a') < 1e-9);
}

#[test]
fn a_move_that_puts_most_pods_above_their_request_still_counts() {
    let mut world = World::new("a a a b b");
    world.scene.nodes.pop();
    world.idle = 0.0;
    world.request = Some(2.66);
    annotations(&mut world.scene.services[0])["zonewise.dev/overload-threshold"] = "30%".into();
    world.play(2, &[2.0, 2.0]);
    assert_eq!(world.play(1, &[3.9, 0.1]), 1);
    assert_eq!(world.spread(), 100);
}

#[test]
fn pods_that_are_pinned_at_one_core_are_busy_unless_they_have_used_more() {
    for (earlier_cores, spread) in [(0.5, 100), (1.5, 0)] {
        let mut world = World::new(SIX);
        world.idle = 0.0;
        world.limit = Some(4.0);
        world.play(3, &[earlier_cores; 3]);
        world.play(2, &[1.0, 0.6, 0.6]);
        assert_eq!(world.spread(), spread);
    }
}
