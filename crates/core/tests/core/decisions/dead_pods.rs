//! Dead pods that Kubernetes lists as ready.

use zonewise_hints::cluster::metadata::isolation::Isolation;
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::store::changes::Subscriber;
use zonewise_hints::decide::decide_all;
use zonewise_hints::decide::pipeline::slice::decide_stored;
use zonewise_hints::decide::repair::breach::Breach;
use zonewise_hints::decide::repair::rounds::MAX_ROUNDS;
use zonewise_hints::planner::kube_proxy::TrafficMode;
use zonewise_report::{Filter, Report, ServiceReport, ZoneReport};

use super::*;
use crate::dice::Dice;
use crate::for_all::cases;
use crate::sample::{SERVICE, Sample, Shape};

const OVERLAP: &str = "zonewise.dev/Overlap";
const NOWHERE: &str = "zonewise-nowhere";
const MODES: [&str; 3] = ["Auto", OVERLAP, "zonewise.dev/PreferZone"];

/// Each letter of `nodes` is a node in that zone. Uppercase means NotReady.
fn cluster(mode: &str, nodes: &str) -> Fixture {
    let mut env = Fixture::new(annotated(mode));
    env.objects.nodes.clear();
    for name in nodes.chars() {
        let status = if name.is_uppercase() {
            "Unknown"
        } else {
            "True"
        };
        env.objects
            .nodes
            .push(node(name, name.to_lowercase(), 4).readiness(status));
    }
    env
}

/// A ready pod on each of these nodes, hinted for its own zone.
fn pods_from(name: &str, nodes: &str, first: usize) -> Value {
    let pod = |(index, node): (usize, char)| {
        let pod = endpoint(format!("10.0.0.{}", first + index)).on_node(node);
        let zone = node.to_ascii_lowercase();
        pod.in_zone(zone).with("/hints", builders::hints([zone]))
    };
    builders::slice(name, "web", nodes.chars().enumerate().map(pod))
}

fn pods(nodes: &str) -> Value {
    pods_from("web-1", nodes, 1)
}

/// The slice as Kubernetes writes it under `publishNotReadyAddresses`, once the Nodes with
/// uppercase names are deleted.
fn without_deleted_zones(mut slice: Value) -> Value {
    for pod in slice["endpoints"].as_array_mut().unwrap() {
        if pod["nodeName"] != pod["zone"] {
            *pod = pod.take().without("/zone");
        }
    }
    slice.labelled(builders::MANAGED_BY, "endpointslice-controller.k8s.io")
}

fn rewritten(env: &Fixture, slice: &Value) -> String {
    env.stored_hints(slice, Some(slice))
}

fn breach(mut env: Fixture, slice: Value) -> Option<Breach> {
    let cluster = env.add(slice).writer().cluster();
    let snapshot = Snapshot::take(&cluster, Some("shop/web"));
    Breach::find(&snapshot, "shop/web", &env.settings)
}

#[test]
fn the_hints_stay_when_a_zone_goes_dark() {
    for mode in MODES {
        assert_eq!(
            rewritten(&cluster(mode, "abC"), &pods("aabbCC")),
            "a a b b c c"
        );
        assert_eq!(breach(cluster(mode, "abC"), pods("aabbCC")), None);
    }
}

#[test]
fn a_pod_that_was_lent_before_is_taken_back_urgently() {
    let lent = hinted(pods("abCCCC"), "a b a b c c");
    assert_eq!(rewritten(&cluster(OVERLAP, "abC"), &lent), "a b c c c c");
    let breach = breach(cluster(OVERLAP, "abC"), lent);
    assert!(matches!(breach, Some(Breach::UsesNotReadyNode { .. })));
}

#[test]
fn surviving_clients_get_living_pods_even_on_a_node_that_does_not_count() {
    let mut env = cluster(OVERLAP, "abcC");
    assert_eq!(rewritten(&env, &pods("aabbCC")), "ac ac bc bc c c");
    env.objects.nodes[2]["metadata"]["labels"]["node-role.kubernetes.io/control-plane"] = "".into();
    assert_eq!(rewritten(&env, &pods("aabbCC")), "ac ac bc bc c c");
}

/// Like [`cluster`], but the kubelet of the last node itself reports that it is not ready.
fn with_a_live_kubelet(mode: &str, nodes: &str) -> Fixture {
    let mut env = cluster(mode, nodes);
    let last = env.objects.nodes.pop().unwrap();
    env.objects.nodes.push(last.readiness("False"));
    env
}

#[test]
fn the_pods_of_a_live_kubelet_keep_their_share() {
    for mode in MODES {
        let env = with_a_live_kubelet(mode, "abB");
        assert_eq!(rewritten(&env, &pods("aaBB")), "a a b b");
        assert_eq!(breach(env, pods("aaBB")), None);
    }

    let mut env = with_a_live_kubelet(OVERLAP, "abB");
    annotate(&mut env.objects.services[0], "zonewise.dev/spread", "100%");
    assert_eq!(rewritten(&env, &pods("aaBB")), "ab ab ab ab");
}

#[test]
fn a_zone_without_a_counted_node_is_not_lent_even_if_its_kubelets_live() {
    for mode in MODES {
        let env = with_a_live_kubelet(mode, "abC");
        assert_eq!(rewritten(&env, &pods("aabbCC")), "a a b b c c");
    }
}

#[test]
fn the_leader_plans_again_when_such_a_kubelet_falls_silent() {
    let mut writer = with_a_live_kubelet(OVERLAP, "abB").writer();
    let cache = writer.cluster();
    cache.changes().subscribe(Subscriber::Controller, || ());

    let silent = node('B', 'b', 4).readiness("Unknown");
    writer.apply_node(&serde_json::from_value(silent).unwrap(), crate::now());
    writer.update_capacity(crate::now());
    assert!(cache.changes().take(Subscriber::Controller).capacity);
}

#[test]
fn with_two_zones_the_hints_stay_until_the_pods_are_marked() {
    for mode in MODES {
        let env = cluster(mode, "aB");
        assert_eq!(rewritten(&env, &pods("aaB")), "a a b");
        let marked = pods("aaB").with("/endpoints/2/conditions/ready", false);
        assert_eq!(env.verdict(&marked), "Strip NodesReadyInOneZoneOnly");
    }
}

#[test]
fn a_spread_counts_only_the_living_pods() {
    let mut env = cluster(OVERLAP, "abC");
    annotate(&mut env.objects.services[0], "zonewise.dev/spread", "100%");
    assert_eq!(rewritten(&env, &pods("aabbCC")), "ab ab ab ab c c");
}

#[test]
fn nothing_changes_if_no_other_pod_is_ready() {
    assert_eq!(rewritten(&cluster("Auto", "abC"), &pods("CC")), "a b");
}

#[test]
fn nothing_changes_during_a_freeze() {
    let mut env = cluster(OVERLAP, "aBC");
    for node in &mut env.objects.nodes {
        node["status"]["conditions"][0]["lastTransitionTime"] = crate::now().to_string().into();
    }
    assert!(env.writer().cluster().capacity().frozen);
    assert_eq!(rewritten(&env, &pods("aaBBCC")), "a a b b c c");
}

#[test]
fn in_any_slices_the_hints_come_to_rest_and_lend_no_dead_pod() {
    for seed in 0..300 {
        let mut dice = Dice(seed);
        let nodes = ["abC", "abcC", "aB", "abB", "abcBC"][dice.below(5)];
        let names: Vec<char> = nodes.chars().collect();
        let mut env = cluster(MODES[dice.below(3)], nodes);
        for (number, first) in [names[0], names[names.len() - 1]].into_iter().enumerate() {
            let more: String = (0..dice.below(6))
                .map(|_| names[dice.below(names.len())])
                .collect();
            env.add(pods_from(
                &format!("web-{number}"),
                &format!("{first}{more}"),
                10 * number,
            ));
        }
        if dice.one_in(3) {
            let is_ready = |node: &Value| node["status"]["conditions"][0]["status"] == "True";
            env.objects.nodes.retain(is_ready);
            for slice in &mut env.objects.slices {
                *slice = without_deleted_zones(slice.take());
            }
        }
        for index in [0, 1].repeat(3) {
            let hints = rewritten(&env, &env.objects.slices[index]);
            for (pod, hint) in hints.split(' ').enumerate() {
                assert_ne!(hint, "-", "{seed}");
                env.objects.slices[index]["endpoints"][pod]["hints"] = match hint {
                    NOWHERE => builders::hints([NOWHERE]),
                    zones => builders::hints(zones.chars()),
                };
            }
        }

        let mut served = Vec::new();
        for pod in env
            .objects
            .slices
            .iter()
            .flat_map(|it| it["endpoints"].as_array().unwrap())
        {
            let zones = pod["hints"]["forZones"].as_array().unwrap();
            if pod["nodeName"] == pod["zone"] {
                served.extend(zones.iter().map(|zone| zone["name"].as_str().unwrap()));
            } else {
                let own = pod["zone"].as_str().unwrap_or(NOWHERE);
                assert_eq!(*zones, [json!({"name": own})], "{seed}");
            }
        }
        for zone in nodes.matches(char::is_lowercase) {
            assert!(served.contains(&zone), "{seed}");
        }

        let cluster = env.writer().cluster();
        let snapshot = Snapshot::take(&cluster, Some("shop/web"));
        assert_eq!(
            Breach::find(&snapshot, "shop/web", &env.settings),
            None,
            "{seed}"
        );
        let decisions = decide_all(&snapshot, Some("shop/web"), &env.settings);
        for (decision, slice) in decisions
            .iter()
            .zip(snapshot.service().unwrap().slices.iter())
        {
            assert!(!decision.differs(slice), "{seed}");
        }
    }
}

#[test]
fn hints_also_come_to_rest_with_regions_ports_and_duplicates() {
    for seed in cases(4000) {
        let dice = &mut Dice(seed.into());
        let mut sample = Sample::random(dice.pick(&Shape::ALL), dice);
        sample.sometimes_expose(seed);
        let node = dice.below(sample.objects.nodes.len());
        sample.objects.nodes[node]["status"]["conditions"][0]["status"] = "Unknown".into();
        let cluster = sample.load();
        let report = Report::new(
            &cluster,
            &sample.settings,
            &sample.objects,
            &Filter::default(),
        );
        assert!(report.services.iter().any(|it| it.row.key() == SERVICE));

        let mut snapshot = Snapshot::take(&cluster, Some(SERVICE));
        for _ in 0..MAX_ROUNDS {
            for index in 0..sample.slices.len() {
                let slice = &mut sample.slices[index];
                *slice = decide_stored(&snapshot, Some(SERVICE), slice, &sample.settings)
                    .apply(slice)
                    .into();
                snapshot = snapshot.with_slices(sample.slices.clone());
            }
        }
        let decisions = decide_all(&snapshot, Some(SERVICE), &sample.settings);
        for (decision, slice) in decisions.iter().zip(&sample.slices) {
            assert!(!decision.differs(slice), "{seed}");
        }
    }
}

#[test]
fn the_pods_of_a_zone_without_nodes_are_not_lent() {
    for mode in MODES {
        let lent = hinted(pods("aabbcc"), "a a b b a b");
        let mut env = cluster(mode, "ab");
        env.add(lent.clone());
        assert_eq!(rewritten(&env, &lent), "a a b b c c");
        let breach = breach(cluster(mode, "ab"), lent);
        assert!(matches!(breach, Some(Breach::UsesNotReadyNode { .. })));
    }
}

#[test]
fn the_deletion_of_a_zones_last_node_changes_no_hint() {
    let mut env = cluster(OVERLAP, "abc");
    let mut writer = env.add(pods("aabbcc")).writer();
    writer.remove_node("c");
    writer.update_capacity(crate::now());
    let cache = writer.cluster();
    let snapshot = Snapshot::take(&cache, Some("shop/web"));
    let stored = snapshot.service().unwrap().slices.get("web-1").unwrap();
    let decision = decide_stored(&snapshot, Some("shop/web"), stored, &env.settings);
    assert_eq!(decision.verdict(), Verdict::Hints);
    assert!(!decision.differs(stored));
}

#[test]
fn a_pod_whose_node_may_still_run_is_planned_as_usual() {
    let on_a_new_node = pods("aab").with("/endpoints/2/nodeName", "new");
    let on_a_relabelled_node = pods("aab").with("/endpoints/2/zone", "old");
    let outside = pods("aac").without("/endpoints/2/nodeName");
    for slice in [on_a_new_node, on_a_relabelled_node, outside] {
        let mut env = cluster(OVERLAP, "ab");
        annotate(&mut env.objects.services[0], "zonewise.dev/spread", "100%");
        env.add(slice.clone());
        assert_eq!(rewritten(&env, &slice), "ab ab ab");
    }
}

#[test]
fn a_ready_pod_that_does_not_serve_is_not_lent() {
    let mut env = cluster(OVERLAP, "ab");
    annotate(&mut env.objects.services[0], "zonewise.dev/spread", "100%");
    let serving = pods("abb").with("/endpoints/2/targetRef/name", "web-2");
    let failing = serving
        .clone()
        .with("/endpoints/2/conditions/serving", false);
    assert_eq!(rewritten(&env, &failing), "ab ab b");

    // The cache must store the change, and the pod must keep its samples.
    let [before, after] =
        [serving, failing].map(|it| SliceRecord::read(&typed_slice(&it).unwrap()));
    assert_ne!(before, after);
    assert_eq!(before.endpoints[2].pod, after.endpoints[2].pod);

    let only_pod = pods("b").with("/endpoints/0/conditions/serving", false);
    assert_eq!(rewritten(&env, &only_pod), rewritten(&env, &pods("b")));
}

#[test]
fn the_pods_of_a_deleted_node_are_not_lent_after_kubernetes_drops_their_zone() {
    let lent = hinted(without_deleted_zones(pods("aabbCC")), "a a b b b c");
    let failing = lent
        .clone()
        .with("/endpoints/4/conditions/serving", false)
        .with("/endpoints/5/conditions/serving", false);
    for mode in MODES {
        for slice in [&lent, &failing] {
            let hints = rewritten(&cluster(mode, "ab"), slice);
            assert_eq!(hints, format!("a a b b {NOWHERE} {NOWHERE}"));
            let breach = breach(cluster(mode, "ab"), slice.clone());
            assert!(matches!(breach, Some(Breach::UsesNotReadyNode { .. })));
        }
    }
}

#[test]
fn a_dead_pod_on_a_node_without_a_zone_label_is_not_lent() {
    let mut env = cluster(OVERLAP, "abC");
    env.objects.nodes[2]["metadata"]["labels"] = json!({});
    let slice = pods("abC").without("/endpoints/2/zone");
    assert_eq!(rewritten(&env, &slice), format!("a b {NOWHERE}"));
}

#[test]
fn a_serving_pod_without_a_zone_lives_unless_kubernetes_has_lost_its_node() {
    let mut env = cluster(OVERLAP, "ab");
    annotate(&mut env.objects.services[0], "zonewise.dev/spread", "100%");
    let of_another_cluster = pods("abC").without("/endpoints/2/zone");
    assert_eq!(rewritten(&env, &of_another_cluster), "ab ab ab");

    let unlabelled = node('C', 'c', 4).with("/metadata/labels", json!({}));
    let unlabelled = unlabelled.labelled("node-role.kubernetes.io/control-plane", "");
    env.objects.nodes.push(unlabelled);
    let slice = without_deleted_zones(pods("abC"));
    assert_eq!(rewritten(&env, &slice), "ab ab ab");
}

#[test]
fn an_isolation_leaves_a_pod_without_a_zone_unused() {
    let mut env = cluster(OVERLAP, "ab");
    let mut writer = env.add(without_deleted_zones(pods("abbbC"))).writer();
    let until = crate::now() + jiff::SignedDuration::from_hours(1);
    writer.assume_isolation(Isolation::default().with("b", until), crate::now());
    let cache = writer.cluster();
    let snapshot = Snapshot::take(&cache, Some("shop/web"));
    let stored = snapshot.service().unwrap().slices.get("web-1").unwrap();
    let decision = decide_stored(&snapshot, Some("shop/web"), stored, &env.settings);
    let written = decision.apply(stored);
    for (pod, zone) in written.endpoints.iter().zip(["a", "b", "b", "b", NOWHERE]) {
        assert_eq!(pod.hints.zones(), [NameHash::of(zone)]);
    }
    let snapshot = snapshot.with_slices(vec![written.into()]);
    assert_eq!(Breach::find(&snapshot, "shop/web", &env.settings), None);
}

#[test]
fn a_pod_that_comes_back_loses_the_reserved_name() {
    let stored = hinted(pods("abc"), &format!("a b {NOWHERE}"));
    assert_eq!(rewritten(&cluster(OVERLAP, "abc"), &stored), "a b c");
}

/// Zones a, b and c, with a Service whose hints Kubernetes writes.
fn left_to_kubernetes() -> Fixture {
    let mut env = cluster(OVERLAP, "abc");
    env.objects.services[0] = service("web").with("/spec/trafficDistribution", "PreferSameZone");
    env
}

/// The slice, in which the pod with this index fails its probes.
fn failing(slice: Value, index: usize) -> Value {
    let pod = format!("/endpoints/{index}");
    slice
        .with(&format!("{pod}/targetRef/name"), format!("web-{index}"))
        .with(&format!("{pod}/conditions/serving"), false)
}

fn report(env: &Fixture) -> ServiceReport {
    let cluster = env.writer().cluster();
    let mut report = Report::new(&cluster, &env.settings, &env.objects, &Filter::default());
    report.services.remove(0)
}

/// The columns `ready` and `load` of each zone, such as `2 83%`.
fn ready_and_load(zones: &[ZoneReport]) -> Vec<String> {
    let columns = |zone: &ZoneReport| {
        let load = zonewise_hints::words::share(zone.overload.map(|it| 1.0 + it));
        format!("{} {load}", zone.endpoints)
    };
    zones.iter().map(columns).collect()
}

fn about_dead_pods(report: &ServiceReport) -> String {
    let notes = report.notes.iter().filter(|it| it.starts_with("Dead pods"));
    notes.cloned().collect()
}

#[test]
fn a_report_counts_dead_pods_and_the_connections_that_they_take() {
    let report = report(left_to_kubernetes().add(failing(failing(pods("aabbccc"), 5), 6)));
    assert_eq!(ready_and_load(&report.zones), ["2 83%", "2 83%", "3 56%"]);
    let loads = &report.port_groups[0].after.loads;
    assert_eq!((loads[2].count, loads.len()), (1, 3));
    assert!((loads[2].load - 5.0 / 9.0).abs() < 1e-9);
    assert!(report.row.problem);
    let note = about_dead_pods(&report);
    assert!(
        note.contains("2 of 7") && note.ends_with("from c (67%)."),
        "{note}"
    );
}

#[test]
fn a_dead_pod_without_a_node_hint_turns_node_hints_off_in_a_report() {
    let mut slice = failing(pods("abcc"), 3);
    for (index, node) in ["a", "b", "c"].into_iter().enumerate() {
        slice["endpoints"][index]["hints"]["forNodes"] = json!([{"name": node}]);
    }
    let mut env = left_to_kubernetes();
    env.settings.mode = Mode::Off;
    let report = report(env.add(slice));
    for zone in &report.zones {
        assert_eq!(zone.mode, TrafficMode::PreferSameZone);
    }
    assert_eq!(ready_and_load(&report.zones), ["1 100%", "1 100%", "2 50%"]);
}

#[test]
fn a_zone_whose_only_pod_behind_a_port_is_dead_borrows_nothing_in_a_report() {
    let http = json!({"name": "http", "port": 80});
    let admin = json!({"name": "admin", "port": 90});
    let mut env = left_to_kubernetes();
    env.add(pods("abc").with("/ports", json!([http])));
    env.add(failing(pods_from("web-2", "abc", 10), 2).with("/ports", json!([http, admin])));
    let report = report(&env);

    let index = report.ports.iter().position(|it| it.ports == ["admin"]);
    let admin = &report.ports[index.unwrap()];
    assert_eq!(admin.zones[2].mode, TrafficMode::PreferSameZone);
    assert_eq!(ready_and_load(&admin.zones), ["1 67%", "1 67%", "1 -"]);
    let from_c = &report.port_groups[index.unwrap()].after.matrix[2];
    assert_eq!(from_c.to, [0.0, 0.0, 1.0]);
    assert!(about_dead_pods(&report).contains("c (100%)"));
}

#[test]
fn the_pods_of_a_dark_zone_make_no_other_look_overloaded() {
    let report = report(cluster(OVERLAP, "abC").add(pods("aabbCC")));
    assert_eq!(ready_and_load(&report.zones), ["2 100%", "2 100%"]);
    assert_eq!(report.worst_overload, Some(0.0));
    let note = about_dead_pods(&report);
    assert!(note.contains("2 of 6") && !note.contains('%'), "{note}");
}

#[test]
fn a_report_also_counts_the_dead_pod_of_a_zone_that_has_no_other() {
    let report = report(left_to_kubernetes().add(failing(pods("abc"), 2)));
    let note = about_dead_pods(&report);
    assert!(
        note.contains("1 of 3") && note.contains("c (100%)"),
        "{note}"
    );
}
