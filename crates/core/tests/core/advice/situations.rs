//! Situations in which plausible advice does harm.

use serde_json::{Value, json};
use zonewise_hints::settings::WeightsFrom;
use zonewise_load::Hold;
use zonewise_report::{Category, Filter, ServiceReport, Sort};

use super::scene::{Scene, Seen};
use super::{assert_names, doubts, figures, load_steps, report};
use crate::decisions::annotate;

const EVEN: [u32; 3] = [8; 3];

fn targets(service: &ServiceReport) -> Vec<u32> {
    let zones = service.row.placement.iter().flat_map(|it| &it.zones);
    zones.map(|zone| zone.target).collect()
}

/// Adds a copy of the first Service and its slice in `other` to `scene`.
fn add_service(scene: &mut Scene, name: &str, other: &Scene) {
    let (mut service, mut slice) = (
        other.objects.services[0].clone(),
        other.objects.slices[0].clone(),
    );
    service["metadata"]["name"] = name.into();
    slice["metadata"]["name"] = name.into();
    slice["metadata"]["labels"]["kubernetes.io/service-name"] = name.into();
    scene.objects.services.push(service);
    scene.objects.slices.push(slice);
}

fn order(scene: &Scene, sort: Sort) -> Vec<Box<str>> {
    let list = scene.with_reporter(|it| it.list(&Filter::default(), sort));
    list.services.into_iter().map(|row| row.name).collect()
}

#[test]
fn an_installation_whose_loop_is_off_is_told_to_turn_it_on() {
    let mut hot = Scene::new(&EVEN, &[2, 2, 2], "Overlap").under(&[3, 1, 1], Seen::OneSample);
    hot.settings.own_service = Some("tools/zonewise".into());
    assert_eq!(doubts(&hot.record()), ["LoopOff"]);
    assert_names(&hot.record().notes[0], &["weightsFrom=auto"]);

    hot.settings.weights_from = WeightsFrom::Load;
    let learning = hot.record();
    assert_eq!(doubts(&learning), [] as [&str; 0]);
    assert_eq!(load_steps(&learning), ["Learning"]);
    assert_names(&learning.load_remedies[0].message, &["explain --live"]);
}

#[test]
fn a_pod_at_its_cpu_limit_does_not_lower_the_weight_of_its_zone() {
    let mut scene = Scene::new(&EVEN, &[1, 4, 4], "PreferSameZone").under(&[1; 3], Seen::OneSample);
    scene.cpu_limit = 1.875;
    let service = scene.record();
    assert!(service.row.is_overloaded());
    assert!(service.row.placement.is_none() && service.load_remedies.is_empty());
    assert_eq!(figures(service.placement_steps[0].result), "100% even");
}

#[test]
fn a_sample_that_agrees_with_the_plan_leaves_its_advice() {
    let scene = Scene::new(&EVEN, &[0, 2, 1], "PreferSameZone");
    let (planned, measured) = (
        scene.record(),
        scene.under(&[34, 35, 31], Seen::OneSample).record(),
    );
    assert!(measured.row.is_overloaded());
    assert_eq!([&measured, &planned].map(targets), [[1, 1, 1]; 2]);
}

#[test]
fn a_sample_that_agrees_with_the_plan_leaves_its_placement() {
    let scene = Scene::new(&EVEN, &[5, 1, 1], "Overlap");
    let planned = scene.record().row.placement.clone();
    let measured = scene.under(&[30, 35, 35], Seen::OneSample).record();
    assert!(planned.is_some() && measured.row.measured.as_ref().unwrap().weights.is_some());
    assert_eq!(measured.row.placement, planned);
}

#[test]
fn bytes_that_differ_from_the_weights_reject_a_move() {
    let mut scene = Scene::new(&EVEN, &[4, 1, 1], "Overlap");
    assert_eq!(targets(&scene.record()), [2, 2, 2]);
    scene.bytes = Some(vec![4, 1, 1]);
    let service = scene.record();
    assert!(service.row.placement.is_none());
    assert_eq!(doubts(&service), ["MeasuredDemand"]);
    assert_names(&service.notes[0], &["busiest +100%"]);
}

#[test]
fn other_demands_leave_an_overload_its_steps() {
    let mut scene = Scene::new(&EVEN, &[3, 3, 3], "Following").under(&[4, 1, 1], Seen::OneSample);
    let mut tainted = scene.clone();
    tainted.objects.nodes[0]["spec"] = json!({"taints": [{"key": "gpu", "effect": "NoSchedule"}]});
    assert_eq!(load_steps(&tainted.record()), load_steps(&scene.record()));
    scene.bytes = Some(vec![1; 3]);
    assert_eq!(load_steps(&scene.record())[0], "Learning");
}

#[test]
fn the_step_for_the_loop_has_a_result_only_if_the_loop_must_act() {
    // The first overload, of 30%, is within the loop's tolerance.
    for (demand, has_result) in [([26, 17, 17], false), ([3, 1, 1], true)] {
        let scene = Scene::new(&EVEN, &[2, 2, 2], "Following").under(&demand, Seen::Window);
        let step = scene.record().load_remedies.remove(0);
        assert!(step.kind == "Learning" && step.conditional);
        assert_eq!(step.result.in_zone_share.is_some(), has_result);
        let (learned, _) = scene.after_the_loop();
        assert!(!learned.record().row.is_overloaded());
    }
}

#[test]
fn bytes_by_client_zone_support_more_pods() {
    let scene = Scene::new(&EVEN, &[2, 2, 2], "PreferSameZone").under(&[3, 1, 1], Seen::Bytes);
    let service = scene.record();
    assert_eq!(load_steps(&service), ["Pods"]);
    assert!(service.row.placement.is_none());
}

#[test]
fn no_pods_are_advised_that_the_floor_would_lend_to_other_zones() {
    let hot = Scene::new(&EVEN, &[3, 3, 3], "Following")
        .under(&[3, 1, 1], Seen::Lasting)
        .record();
    assert!(!load_steps(&hot).contains(&"Pods"));
}

#[test]
fn a_step_says_what_its_pods_wait_for() {
    let mut stateful = Scene::new(&EVEN, &[4, 1, 1], "Overlap");
    for (number, endpoint) in stateful.endpoints().iter_mut().enumerate() {
        endpoint["targetRef"]["name"] = format!("db-{number}").into();
    }
    let message = stateful.record().placement_steps.remove(0).message;
    assert!(message.contains("volumes") && !message.contains("Deployment"));
}

#[test]
fn the_load_of_a_failing_zone_gives_no_advice() {
    for demand in [[4, 4, 1], [1, 1, 1]] {
        let scene = Scene::new(&EVEN, &[3, 3, 3], "Following").under(&demand, Seen::Window);
        let mut failing = scene.clone();
        failing.hold = Some(Hold::ZoneCollapsed {
            zone: "c".into(),
            remaining: 0.25,
        });
        let (before, service) = (scene.record(), failing.record());
        assert_eq!(before.load_remedies.is_empty(), demand == [1; 3]);
        assert!(service.load_remedies.is_empty());
        assert_eq!(doubts(&service), ["FailingZone"]);
        assert_names(&service.notes[0], &["pods in c", "zonewise isolate c"]);
        assert!(
            failing
                .with_reporter(|it| it.remeasured(&before.row))
                .is_none()
        );
        assert!(
            scene
                .with_reporter(|it| it.remeasured(&service.row))
                .is_none()
        );
    }
}

#[test]
fn only_a_strong_measurement_lifts_the_doubt_about_tainted_nodes() {
    let mut scene = Scene::new(&EVEN, &[2, 2, 2], "PreferSameZone");
    scene.objects.nodes[0]["spec"] = json!({"taints": [{"key": "gpu", "effect": "NoSchedule"}]});
    for (seen, is_doubted) in [
        (Seen::Never, true),
        (Seen::OneSample, true),
        (Seen::Window, false),
        (Seen::Bytes, false),
    ] {
        let service = scene.clone().under(&[1; 3], seen).record();
        assert_eq!(
            doubts(&service).contains(&"TaintedNodes"),
            is_doubted,
            "{seen:?}"
        );
    }
}

#[test]
fn only_a_lasting_overload_gets_more_pods() {
    let scene = Scene::new(&EVEN, &[3, 3, 3], "PreferSameZone");
    let all = ["Pods"];
    for (seen, count) in [(Seen::OneSample, 0), (Seen::Window, 0), (Seen::Lasting, 1)] {
        let service = scene.clone().under(&[3, 1, 1], seen).record();
        assert_eq!(load_steps(&service), all[..count], "{seen:?}");
        assert!(service.row.placement.is_none() && service.remedies.is_empty());
    }
}

#[test]
fn a_zone_whose_pods_do_little_work_does_not_rule_out_more_pods() {
    let scene = Scene::new(&EVEN, &[3, 3, 3], "PreferSameZone").under(&[15, 15, 2], Seen::Lasting);
    let service = scene.record();
    assert_eq!(load_steps(&service), ["Pods"]);
    let mut grown = scene.clone();
    grown.change_pods(&service.load_remedies[0].message);
    assert_eq!(grown.endpoints().len(), 15);
    let loads = grown.decided().loads(&scene.demand);
    assert!(loads.meets(200_000) && loads.in_zone() > 0.999);
}

#[test]
fn hints_that_can_not_help_are_no_problem_and_get_no_advice() {
    for setup in ["", "Auto", "Overlap"] {
        for (pods, is_stateful, doubt) in [
            (1, false, "OnePod"),
            (1, true, "OnePod"),
            (3, true, "StatefulSetInOneZone"),
            (2, false, "OneZone"),
        ] {
            let mut scene = Scene::new(&EVEN, &[pods], setup);
            for (number, endpoint) in scene
                .endpoints()
                .iter_mut()
                .enumerate()
                .filter(|_| is_stateful)
            {
                endpoint["targetRef"]["name"] = format!("db-{number}").into();
            }
            let service = scene.record();
            assert_eq!(
                (doubts(&service), service.row.problem),
                (vec![doubt], false),
                "{setup}"
            );
            let moves_pods = !service.remedies.is_empty() || service.row.placement.is_some();
            assert_eq!(
                moves_pods,
                doubt == "OneZone" && !setup.is_empty(),
                "{setup} {doubt}"
            );
        }
    }
    let category = Scene::new(&EVEN, &[1], "Overlap").record().row.category;
    assert_eq!(category, Category::Stripped);
}

#[test]
fn a_placement_that_concentrates_pods_names_the_loss_and_is_no_gain() {
    let service = Scene::new(&[8, 72], &[3, 3], "Overlap").record();
    assert!(service.row.placement.is_none());
    assert_names(
        &service.placement_steps[0].message,
        &["loss of b", "1 of 6 pods"],
    );
}

#[test]
fn a_placement_that_empties_a_zone_is_no_gain() {
    let mut scene = Scene::new(&EVEN, &[4, 4, 4], "Overlap");
    scene.run("kubectl annotate --overwrite --field-manager=zonewise -n shop svc/web zonewise.dev/zone-weights=a=1,b=1");
    let service = scene.decided().record();
    assert!(service.row.placement.is_none());
    assert_names(&service.placement_steps[0].message, &["6 of 12 pods"]);
}

#[test]
fn endpoints_that_are_reserved_for_a_shifted_zone_are_a_warning() {
    for (setup, expected) in [("Auto", &["CordonedZone"][..]), ("Overlap", &[])] {
        let mut scene = Scene::new(&EVEN, &[6, 6, 0], setup);
        scene.objects.nodes[2]["spec"] = json!({"unschedulable": true});
        let service = scene.record();
        assert_eq!(doubts(&service), expected);
        let busiest = format!(
            "busiest +{:.0}%",
            scene.loads(&[1, 1, 0]).worst_overload() * 100.0
        );
        assert_eq!(busiest == "busiest +50%", !expected.is_empty());
        assert!(expected.is_empty() || service.notes[0].contains(&busiest));
        for seen in [Seen::OneSample, Seen::Window, Seen::Bytes] {
            let measured = scene.clone().under(&[1; 3], seen).record();
            assert_eq!(doubts(&measured), expected, "{seen:?}");
        }
    }
}

#[test]
fn a_lone_node_without_a_zone_is_named_first() {
    let mut scene = Scene::new(&[8], &[2], "");
    scene.objects.nodes[0]["metadata"]["labels"] =
        json!({"node-role.kubernetes.io/control-plane": ""});
    for endpoint in scene.endpoints() {
        (endpoint["zone"], endpoint["nodeName"]) = (Value::Null, "a".into());
    }
    let all = report(&scene.objects);
    assert_eq!(doubts(&all.services[0]), ["NoZones"]);
    assert_eq!(all.capacity.message.as_ref(), all.services[0].notes.first());
    assert_names(&all.services[0].notes[0], &["topology.kubernetes.io/zone"]);
}

#[test]
fn traffic_that_may_bypass_hints_is_a_caveat_unless_its_bytes_are_measured() {
    const AWS: &str = "service.beta.kubernetes.io/aws-load-balancer";
    let plain = Scene::new(&EVEN, &[2, 2, 2], "");
    let annotated = |key: &str, value| {
        let mut scene = plain.clone();
        annotate(&mut scene.objects.services[0], key, value);
        scene
    };
    let with_ports = |names: &[&str]| {
        let mut scene = plain.clone();
        let ports = names.iter().map(|name| json!({"name": name, "port": 80}));
        scene.objects.slices[0]["ports"] = ports.collect();
        scene
    };
    let with_headless = |mut other: Scene| {
        let mut scene = plain.clone();
        other.objects.services[0]["spec"]["clusterIP"] = "None".into();
        add_service(&mut scene, "peers", &other);
        scene
    };
    let (mut local, mut strangers) = (plain.clone(), plain.clone());
    local.objects.services[0]["spec"]["externalTrafficPolicy"] = "Local".into();
    strangers.add("a", 2);
    strangers.endpoints().drain(..6);
    let status = |value| annotated("cloud.google.com/neg-status", value);
    for (scene, expected) in [
        (
            annotated(&format!("{AWS}-nlb-target-type"), "ip"),
            Some("PodTargets"),
        ),
        (
            annotated(&format!("{AWS}-nlb-target-type"), "instance"),
            None,
        ),
        (
            annotated(&format!("{AWS}-type"), "nlb-ip"),
            Some("PodTargets"),
        ),
        (
            annotated("alb.ingress.kubernetes.io/target-type", "ip"),
            Some("PodTargets"),
        ),
        (
            annotated("cloud.google.com/neg", r#"{"exposed_ports":{"80":{}}}"#),
            Some("PodTargets"),
        ),
        (
            annotated("cloud.google.com/neg", r#"{"ingress":true}"#),
            None,
        ),
        (
            status(r#"{"network_endpoint_groups":{"80":"k8s1-web"}}"#),
            Some("PodTargets"),
        ),
        (
            status(r#"{"network_endpoint_groups":{"0":"k8s2-web"}}"#),
            None,
        ),
        (local, Some("ExternalPolicyLocal")),
        (
            with_ports(&["metrics", "http-metrics"]),
            Some("MetricsPorts"),
        ),
        (with_ports(&["metrics", "http"]), None),
        (with_headless(plain.clone()), Some("HeadlessTwin")),
        (with_headless(with_ports(&["metrics"])), None),
        (with_headless(strangers), None),
    ] {
        let service = scene.record();
        assert_eq!(doubts(&service), Vec::from_iter(expected));
        assert_eq!(service.row.may_bypass_hints(), expected.is_some());
        assert_eq!(
            doubts(&scene.under(&[1; 3], Seen::Bytes).record()),
            [] as [&str; 0]
        );
    }
}

#[test]
fn a_measured_overload_comes_first_and_a_single_pod_after_the_hinted() {
    let mut scene = Scene::new(&EVEN, &[2, 2, 2], "Overlap").under(&[4, 1, 1], Seen::Window);
    for (name, pods, setup) in [
        ("alone", &[1][..], "Overlap"),
        ("fine", &[1, 1, 1], "PreferSameZone"),
        ("stripped", &[2, 1, 1], "Auto"),
    ] {
        add_service(&mut scene, name, &Scene::new(&EVEN, pods, setup));
    }
    for slice in &mut scene.objects.slices[1..] {
        for endpoint in slice["endpoints"].as_array_mut().unwrap() {
            endpoint["targetRef"].take();
        }
    }
    assert_eq!(
        order(&scene, Sort::Problems).join(" "),
        "web stripped fine alone"
    );
}
