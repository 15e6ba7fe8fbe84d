//! Overlap with the webhook's safe start, and the guess that a pod has one thread.

use super::actions::EVEN_WEIGHTS;
use super::installed::{ask_json, installed_with, serving_objects};
use super::*;
use crate::builders::{endpoint, node};

const OVERLAP: &str = "zonewise.dev/Overlap";
const CPU_CAPACITY: &str = "zonewise.dev/cpu-capacity";

fn message(advice: &Value) -> &str {
    advice["message"].as_str().unwrap()
}

/// A cluster with one Service, whose pods have a request and a limit of four cores.
fn with_four_cores(workload: &Workload) -> Folder {
    let mut objects = workload.objects();
    for pod in objects.iter_mut().filter(|it| it["kind"] == "Pod") {
        let resources = json!({"requests": {"cpu": "4"}, "limits": {"cpu": "4"}});
        pod["spec"]["containers"][0]["resources"] = resources;
    }
    objects.extend(on_cilium());
    cluster(&objects, &[])
}

#[test]
fn overlap_is_one_annotation_and_gains_only_if_a_step_is_safe() {
    for (pods, millicores, end) in [
        (TWO_EACH, 450, "100"),
        // The first step would take five of six pods to 89 % and to 91 %.
        (TWO_EACH, 740, "100"),
        (TWO_EACH, 760, "33"),
        // Only two steps are safe here. In the sweep's model, the loop ends at 33 to 39 %.
        ([2, 2, 4], 770, "40"),
        (TWO_EACH, 1000, "33"),
        ([1; 3], 550, "100"),
        ([1; 3], 650, "33"),
        ([40; 3], 800, "100"),
        ([40; 3], 900, "33"),
    ] {
        let advice = advice_for(Workload::new("shop/web", pods, millicores));
        let change = json!({"annotations": {TOPOLOGY_MODE: OVERLAP}});
        assert_eq!(advice["change"], change, "{advice}");
        assert_eq!(steps(&advice["inZone"]), ["33", end, end], "{advice}");
        assert_eq!(message(&advice).contains("no gain"), end == "33");
    }
}

/// The objects of `web`, whose pods changed in the second before their samples ended.
fn just_changed(mut web: Workload) -> Vec<Value> {
    let key = "endpoints.kubernetes.io/last-change-trigger-time";
    web.annotations[key] = json!("2026-01-01T00:59:59Z");
    web.objects()
}

#[test]
fn pods_that_have_just_changed_get_the_safe_start_in_the_last_row_without_a_saving() {
    let large = Workload::new("shop/large", [4; 3], 450);
    let folder = cluster(&just_changed(large), &[quiet("shop/small")]);
    let report = recommend(&folder, "");
    assert_eq!(outcomes(&report), "large=Overlap, small=Overlap");
    let advice = &report["services"][0];
    assert_eq!(
        advice["change"],
        json!({"annotations": {TOPOLOGY_MODE: OVERLAP}})
    );
    assert_eq!(steps(&advice["inZone"]), ["33"; 3]);
    let text = output(&folder, "");
    assert!(text.find("shop/small") < text.find("shop/large"), "{text}");
}

#[test]
fn pods_that_have_just_changed_get_nothing_unless_the_start_is_known_to_be_safe() {
    let web = || just_changed(loaded("shop/web"));
    let without = |kind: &str| {
        let mut objects = web();
        objects.retain(|it| it["kind"] != kind);
        cluster(&objects, &[])
    };
    for folder in [
        without("PodMetrics"),
        without("Pod"),
        cluster(&just_changed(without_start(loaded("shop/web"))), &[]),
    ] {
        assert_eq!(outcomes(&recommend(&folder, "")), "web=not enough data");
    }
}

#[test]
fn a_service_that_is_opted_in_needs_no_spread_and_gets_the_same_forecast() {
    for (millicores, reason, end) in [
        (450, "waits for its hints", "100"),
        (800, "no step is safe", "33"),
    ] {
        let web = Workload::new("shop/web", TWO_EACH, millicores);
        let web = web.annotated(TOPOLOGY_MODE, OVERLAP);
        let advice = advice_for(web.clone());
        assert_eq!(outcome(&advice), reason);
        assert_eq!(steps(&advice["inZone"]), ["33", end, end]);

        let advice = advice_for(web.with_even_hints().storing(EVEN_WEIGHTS, "spread=100"));
        assert_eq!(steps(&advice["inZone"]), ["33", end, end], "{advice}");
    }
}

#[test]
fn more_pods_are_the_remedy_only_if_the_load_is_even() {
    let message = |millicores: [u32; 6]| {
        let mut web = Workload::new("shop/web", TWO_EACH, 0).annotated(TOPOLOGY_MODE, OVERLAP);
        for (pod, millicores) in web.pods.iter_mut().zip(millicores) {
            pod.1 = millicores;
        }
        let advice = advice_for(web);
        advice["message"].as_str().unwrap().to_owned()
    };
    // Of twelve lasting connections, one pod has three and another has one.
    for pinned in [
        [850, 570, 570, 570, 570, 290],
        [930, 650, 650, 650, 650, 370],
        [1000, 700, 700, 700, 700, 350],
    ] {
        let message = message(pinned);
        assert!(!message.contains("add pods"), "{message}");
        assert!(message.contains("keep their connections"), "{message}");
    }
    assert!(message([850, 800, 800, 800, 800, 750]).contains("add pods"));
}

#[test]
fn a_service_without_a_safe_start_gets_no_overlap_and_is_told_why() {
    for (key, value) in [
        ("zone-weights", "zone-a=1,zone-b=1,zone-c=1"),
        ("callers", "shop/front"),
        ("weights-from", "capacity"),
    ] {
        // In the second, even the plan without any start would fill no pod.
        for web in [
            loaded("shop/web"),
            Workload::new("shop/web", [5, 5, 1], 150),
        ] {
            let web = web.annotated(&format!("zonewise.dev/{key}"), value);
            let report = recommend(&cluster(&[], &[web, quiet("shop/front")]), "web");
            assert_eq!(outcomes(&report), "web=no safe start", "{report}");
            let advice = &report["services"][0];
            assert!(message(advice).contains(key), "{advice}");
            assert_eq!(steps(&advice["inZone"]), ["33"; 3]);
            assert!(
                !report["caveats"].to_string().contains("0.4.0 or newer"),
                "{report}"
            );
        }
    }
}

#[tokio::test]
async fn a_start_is_safe_in_regions_unless_it_must_keep_all_clients_in_a_small_one() {
    let nodes = nodes(EQUAL_ZONES).into_iter().zip(["east", "east", "west"]);
    let nodes = nodes.map(|(node, region)| node.labelled("topology.kubernetes.io/region", region));
    let nodes: Vec<_> = nodes.collect();
    let settled = loaded("shop/web").objects();
    let mut changed = loaded("shop/web");
    let key = "endpoints.kubernetes.io/last-change-trigger-time";
    changed.annotations[key] = json!(jiff::Timestamp::now());
    let changed = changed.objects();
    for (objects, limit, expected) in [
        (&settled, "--region-overload=0", "web=Overlap"),
        (&settled, "--region-overload=1", "web=no safe start"),
        (&changed, "--region-overload=0", "web=Overlap"),
        (&changed, "--region-overload=1", "web=not enough data"),
    ] {
        let server = serving_objects(&[&objects[..], &nodes].concat());
        let flags = ["--weights-from=load", "--safe-start=true", limit];
        let advice = ask_json(installed_with(server, &flags, 1)).await;
        assert_eq!(outcomes(&advice), expected, "{limit}");
    }
}

#[test]
fn the_forecast_in_two_regions_follows_the_steps_that_join_them() {
    let zone = |number: usize| format!("rack-{}", number % 4);
    let mut objects = Workload::new("shop/web", [4, 4, 0], 600).objects();
    let endpoints = (0..8).map(|number| {
        let endpoint = endpoint(format!("10.1.0.{}", number + 1));
        endpoint
            .in_zone(zone(number))
            .of_pod(format!("web-p{number}"))
    });
    objects.last_mut().unwrap()["endpoints"] = endpoints.collect();
    objects.extend((0..4).map(|it| {
        let region = format!("region-{}", it % 2);
        node(format!("node-{it}"), zone(it), 8).labelled("topology.kubernetes.io/region", region)
    }));
    let report = recommend(&Folder::with("a", dump(&objects, &[])), "");
    assert_eq!(outcomes(&report), "web=Overlap");
    let message = message(&report["services"][0]);
    assert!(!message.contains("expect no gain"), "{message}");
}

#[test]
fn with_over_eight_zones_only_a_candidate_gets_an_action() {
    let outcome_with = |zones: usize, regions: usize, millicores| {
        let zone = |number: usize| format!("rack-{}", number % zones);
        let mut objects = Workload::new("shop/web", [zones, zones, 0], millicores).objects();
        let endpoints = (0..2 * zones).map(|number| {
            let endpoint = endpoint(format!("10.1.0.{}", number + 1));
            endpoint
                .in_zone(zone(number))
                .of_pod(format!("web-p{number}"))
        });
        objects.last_mut().unwrap()["endpoints"] = endpoints.collect();
        objects.extend((0..zones).map(|it| {
            let region = format!("region-{}", it % regions);
            node(format!("node-{it}"), zone(it), 8)
                .labelled("topology.kubernetes.io/region", region)
        }));
        outcomes(&recommend(&Folder::with("a", dump(&objects, &[])), ""))
    };
    // The safe start would use the pods of all regions.
    assert_eq!(outcome_with(9, 3, 300), "web=over eight zones");

    let outcome_in = |zones, millicores| outcome_with(zones, 1, millicores);
    assert_eq!(outcome_in(8, 300), "web=Overlap");
    assert_eq!(outcome_in(9, 300), "web=over eight zones");
    assert_eq!(outcome_in(9, 100), "web=PreferSameZone");
}

#[test]
fn a_container_has_one_core_until_a_sample_shows_more() {
    let web = |millicores| Workload::new("shop/web", TWO_EACH, millicores);
    for (workload, action, figure, is_guess) in [
        (web(300), "PreferSameZone", "90% of one core", false),
        (web(600), "Overlap", "180% of one core", true),
        (web(1000), "Overlap", "300% of one core", true),
        (web(1300), "PreferSameZone", "98% of a pod's limit", false),
        (
            web(600).annotated(CPU_CAPACITY, "4"),
            "PreferSameZone",
            "45%",
            false,
        ),
    ] {
        let folder = with_four_cores(&workload);
        let report = recommend(&folder, "");
        let advice = &report["services"][0];
        assert_eq!(outcome(advice), action, "{advice}");
        assert!(message(advice).contains(figure), "{advice}");

        let preview = folder.run("explain -A --safety-net -f a");
        for text in [
            message(advice),
            &report["caveats"].to_string(),
            stdout(&preview),
        ] {
            assert_eq!(text.contains(CPU_CAPACITY), is_guess, "{text}");
        }
    }
}

#[test]
fn the_threads_of_one_container_prove_none_in_another() {
    let mut objects = Workload::new("shop/web", TWO_EACH, 550).objects();
    for object in &mut objects {
        if object["kind"] == "Pod" {
            object["spec"]["containers"] = json!([
                {
                    "name": "app",
                    "resources": {"limits": {"cpu": "4"}},
                    "readinessProbe": {"httpGet": {"port": 8080}},
                },
                {"name": "proxy", "resources": {"limits": {"cpu": "8"}}},
            ]);
        } else if object["kind"] == "PodMetrics" {
            let proxy = json!({"name": "proxy", "usage": {"cpu": "1300m"}});
            object["containers"].as_array_mut().unwrap().push(proxy);
        }
    }
    let report = recommend(&cluster(&objects, &[]), "");
    let advice = &report["services"][0];
    assert_eq!(outcome(advice), "Overlap", "{advice}");
    assert!(message(advice).contains("165% of one core"), "{advice}");
}

#[test]
fn the_guess_of_one_thread_is_named_also_if_overlap_is_no_choice() {
    let mut objects = Workload::new("shop/web", [3, 3, 3], 200).objects();
    let zone = |number: usize| format!("zone-{number}");
    let endpoints = objects.last_mut().unwrap()["endpoints"].as_array_mut();
    for (number, endpoint) in endpoints.unwrap().iter_mut().enumerate() {
        endpoint["zone"] = zone(number).into();
    }
    for pod in objects.iter_mut().filter(|it| it["kind"] == "Pod") {
        pod["spec"]["containers"][0]["resources"] = json!({"limits": {"cpu": "4"}});
    }
    objects.extend((0..9).map(|it| node(format!("node-{it}"), zone(it), 8)));
    let report = recommend(&Folder::with("a", dump(&objects, &[])), "");
    let advice = &report["services"][0];
    assert_eq!(advice["action"], "None", "{advice}");
    assert!(message(advice).contains(CPU_CAPACITY), "{advice}");
}

#[test]
fn the_message_quotes_the_busy_pod_that_rules_a_candidate_out() {
    let mut web = Workload::new("shop/web", TWO_EACH, 150);
    web.pods[0].1 = 400;
    let advice = advice_for(web);
    assert_eq!(outcome(&advice), "Overlap");
    assert!(message(&advice).contains("120%"), "{advice}");
}
