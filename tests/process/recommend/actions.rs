//! Which Service gets which action.

use super::*;
use crate::prometheus_server::{FUTURE, HOUR, Prometheus, Series, cadvisor};

pub(super) const EVEN_WEIGHTS: &str = "zone-a=33.3,zone-b=33.3,zone-c=33.3";

fn namespace(key: &str, value: &str) -> Value {
    let namespace = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop"}});
    namespace.annotated(key, value)
}

/// With Overlap, and hints that keep all traffic in zone.
fn with_overlap(mut workload: Workload) -> Workload {
    workload.hint_own_zones();
    workload.annotated(TOPOLOGY_MODE, "zonewise.dev/Overlap")
}

#[test]
fn a_candidate_gets_the_field_and_the_net_unless_that_is_on() {
    let advice = recommend(&cluster(&on_cilium(), &[quiet("shop/web")]), "")["services"][0].take();
    assert_eq!(outcome(&advice), "PreferSameZone");
    let change = json!({"trafficDistribution": "PreferClose", "annotations": {SAFETY_NET: "true"}});
    assert_eq!(advice["change"], change);

    let others = [on_cilium(), vec![namespace(SAFETY_NET, "true")]].concat();
    let pilot = cluster(&others, &[quiet("shop/web")]);
    let change = &recommend(&pilot, "")["services"][0]["change"];
    assert_eq!(*change, json!({"trafficDistribution": "PreferClose"}));
}

#[test]
fn auto_that_lends_a_pod_gets_overlap_only_behind_a_node_port() {
    let node_port = json!({"spec": {"type": "NodePort", "ports": [{"nodePort": 30000}]}});
    // Auto gives a pod of zone-a to zone-c. Overlap would keep no more in zone.
    let auto = Workload::new("shop/web", [5, 4, 3], 450).annotated(TOPOLOGY_MODE, "Auto");
    let with_hints = |mut web: Workload| {
        let decided = cluster(&[], std::slice::from_ref(&web)).run("explain -o slices -f a");
        web.take_hints(&serde_saphyr::from_multiple(stdout(&decided)).unwrap());
        let mut pods = web.pods.iter().zip(&web.hints);
        assert!(pods.any(|((zone, _), hints)| hints.len() == 1 && hints[0] != *zone));
        web
    };
    let inside = advice_for(with_hints(auto.clone()));
    assert_eq!(inside["action"], "None", "{inside}");
    let exposed = advice_for(with_hints(auto).merged(&node_port));
    assert_eq!(outcome(&exposed), "Overlap", "{exposed}");
    assert_eq!(exposed["reason"], "Auto can lose external traffic");
}

#[test]
fn the_cpu_of_unready_pods_counts_as_traffic() {
    // Six ready pods at 30 % would need 90 % in one zone. With three more, they would need 135 %.
    let web = Workload::new("shop/web", TWO_EACH, 300);
    let annotated = web.clone().annotated("zonewise.dev/cpu-capacity", "1");
    // The busiest pod rules this Service out, and a higher average must not hide that pod.
    let mut uneven = Workload::new("shop/web", TWO_EACH, 250);
    uneven.pods[0].1 = 340;
    for (mut workload, container, millicores, action) in [
        (web.clone(), "app", 0, "PreferSameZone"),
        (web.clone(), "app", 300, "Overlap"),
        (web, "renamed", 300, "Overlap"),
        (annotated, "app", 300, "Overlap"),
        (uneven, "app", 20, "Overlap"),
    ] {
        workload.pods.extend([("zone-a", millicores); 3]);
        let mut objects = workload.objects();
        let samples = objects.iter_mut().filter(|it| it["kind"] == "PodMetrics");
        for sample in samples.skip(6) {
            sample["containers"][0]["name"] = json!(container);
        }
        let slice = objects.last_mut().unwrap();
        for index in 6..9 {
            slice["endpoints"][index]["conditions"]["ready"] = json!(false);
        }
        objects.extend(on_cilium());
        let advice = &recommend(&cluster(&objects, &[]), "")["services"][0];
        assert_eq!(outcome(advice), action, "{advice}");
    }
}

/// One pod is far above those with the same hints.
fn with_outlier() -> Workload {
    let mut web = with_overlap(Workload::new("shop/web", [4; 3], 300));
    web.hint_own_zones();
    web.pods[0].1 = 950;
    web
}

#[test]
fn a_service_without_an_action_has_its_reason() {
    let web = || loaded("shop/web");
    let with_spec = |spec: Value| web().merged(&json!({"spec": spec}));
    let mut one_hot_pod = with_overlap(Workload::new("shop/web", [1; 3], 300));
    one_hot_pod.pods[0].1 = 950;
    for (workload, reason) in [
        (Workload::new("shop/web", [1, 0, 0], 100), "too few pods"),
        (
            Workload::new("shop/web", [3, 0, 0], 100),
            "too few pods in a zone",
        ),
        (without_start(web()), "no safe start"),
        (
            with_overlap(Workload::new("shop/web", TWO_EACH, 990)),
            "too busy",
        ),
        (one_hot_pod, "its hints overload a pod"),
        (with_outlier(), "a hot pod"),
        (
            with_spec(json!({"ports": [{"name": "grpc"}]})),
            "open connections",
        ),
        (
            with_spec(json!({"sessionAffinity": "ClientIP"})),
            "session affinity",
        ),
        (with_spec(json!({"clusterIP": "None"})), "hints are ignored"),
        (
            with_spec(json!({"trafficDistribution": "PreferSameNode"})),
            "fine as it is",
        ),
        (
            web().in_same_zone().annotated(SAFETY_NET, "true"),
            "fine as it is",
        ),
        (
            quiet("shop/web").annotated(TOPOLOGY_MODE, "zonewise.dev/Overlap"),
            "waits for its hints",
        ),
        (web().annotated(SPREAD, "100%"), "its spread is 100%"),
        (
            web().in_same_zone().annotated(SPREAD, "100%"),
            "its spread has no effect",
        ),
        (
            web()
                .in_same_zone()
                .annotated(SAFETY_NET, "true")
                .annotated(SPREAD, "100%"),
            "its spread is 100%",
        ),
        (
            web().annotated("zonewise.dev/cpu-capacity", "4"),
            "not enough data",
        ),
    ] {
        let folder = cluster(&[], std::slice::from_ref(&workload));
        let advice = recommend(&folder, WITHOUT_NET)["services"][0].take();
        assert_eq!(outcome(&advice), reason, "{}: {advice}", workload.service);
    }
}

#[test]
fn without_samples_or_limits_only_the_net_is_recommended() {
    let workloads = [quiet("shop/plain"), quiet("shop/local").in_same_zone()];
    for kind in ["Pod", "PodMetrics"] {
        let mut objects = nodes(EQUAL_ZONES);
        objects.extend(workloads.iter().flat_map(Workload::objects));
        objects.retain(|it| it["kind"] != kind);
        let report = recommend(&Folder::with("a", dump(&objects, &[])), WITHOUT_NET);
        assert_eq!(outcomes(&report), "local=SafetyNet, plain=not enough data");
    }
}

#[test]
fn every_exclusion_is_respected_on_the_service_and_on_its_namespace() {
    let all = || {
        let local = loaded("shop/local").in_same_zone();
        [quiet("shop/quiet"), loaded("shop/loaded"), local]
    };
    let assert_no_action = |folder: &Folder, case: &str| {
        let totals = &recommend(folder, "")["totals"];
        assert_eq!(totals["actions"], json!({"None": 3}), "{case}");
    };
    for (key, value) in [
        (SAFETY_NET, "false"),
        (SAFETY_NET, "flase"),
        (TOPOLOGY_MODE, "Disabled"),
        (TOPOLOGY_MODE, "example.com/other"),
    ] {
        let annotated = all().map(|it| it.annotated(key, value));
        assert_no_action(&cluster(&[], &annotated), value);
        assert_no_action(&cluster(&[namespace(key, value)], &all()), value);
    }
    for mode in ["Off", "Observe", "Of"] {
        let namespace = namespace("zonewise.dev/mode", mode);
        assert_no_action(&cluster(&[namespace], &all()), mode);
    }
}

#[test]
fn files_without_the_namespace_get_a_caveat() {
    for (others, has_caveat) in [(vec![], true), (vec![namespace("team", "a")], false)] {
        let caveats = recommend(&cluster(&others, &[quiet("shop/web")]), "")["caveats"].to_string();
        assert_eq!(caveats.contains("lack Namespaces"), has_caveat, "{caveats}");
    }
}

#[test]
fn a_service_with_another_owner_is_left_out_unless_it_is_annotated() {
    let owned_by = |is_controller: bool| {
        let owner = json!({"kind": "Collector", "name": "logs", "controller": is_controller});
        json!({"metadata": {"ownerReferences": [owner]}})
    };
    let workloads = [
        quiet("kube-system/dns"),
        quiet("shop/logs").merged(&owned_by(true)),
        quiet("shop/web").merged(&owned_by(false)),
    ];
    let folder = cluster(&[], &workloads);
    assert_eq!(
        outcomes(&recommend(&folder, "")),
        "dns=in kube-system, logs=a controller owns it, web=a controller owns it"
    );
    let annotated = workloads.map(|it| it.annotated(FOLLOWS_HINTS, "true"));
    assert_eq!(
        outcomes(&recommend(&cluster(&[], &annotated), "")),
        "dns=Overlap, logs=Overlap, web=Overlap"
    );
}

#[test]
fn a_users_own_spread_is_never_removed_or_lowered() {
    let opt_in = json!({"annotations": {TOPOLOGY_MODE: "zonewise.dev/Overlap"}});
    for spread in ["20%", "66%"] {
        let web = loaded("shop/web").annotated(SPREAD, spread);
        assert_eq!(advice_for(web.clone())["change"], opt_in);

        let opted_in = web.annotated(TOPOLOGY_MODE, "zonewise.dev/Overlap");
        let opted_in = opted_in.storing(EVEN_WEIGHTS, "spread=66");
        assert_eq!(advice_for(opted_in.clone())["action"], "None");
        let file = output(&cluster(&[], &[opted_in]), "-o kustomize");
        assert!(!file.contains("zonewise.dev~1spread"), "{file}");
    }
}

/// A Service under the net whose 90 pods are nearly busy, with the hints that zonewise decides for
/// it.
fn borrowing(weights: &str) -> Workload {
    let web = Workload::new("shop/web", [30; 3], 550).in_same_zone();
    let web = web.annotated(SAFETY_NET, "true");
    let mut web = web.storing(weights, "spread=0,need=74");
    let decided = cluster(&[], std::slice::from_ref(&web)).run("explain -o slices -f a");
    web.take_hints(&serde_saphyr::from_multiple(stdout(&decided)).unwrap());
    assert!(web.hints.iter().any(|zones| zones.len() > 1));
    web
}

#[test]
fn a_service_that_borrows_stays_under_the_net() {
    for weights in [
        "zone-a=50.0,zone-b=25.0,zone-c=25.0",
        "zone-a=60.0,zone-b=20.0,zone-c=20.0",
    ] {
        let advice = advice_for(borrowing(weights));
        assert_eq!(outcome(&advice), "it borrows pods", "{advice}");
        let [now, _, end] = steps(&advice["inZone"]);
        assert_eq!(now, end);
    }
}

/// The outcome and the net's state, if pods changed so many `seconds` before the samples, and the
/// pods in zone-c have none.
fn after_new_pods(mut web: Workload, seconds: i64) -> (String, Value) {
    let sampled_at: jiff::Timestamp = "2026-01-01T01:00:00Z".parse().unwrap();
    let changed_at = sampled_at - jiff::SignedDuration::from_secs(seconds);
    web.annotations["endpoints.kubernetes.io/last-change-trigger-time"] =
        json!(changed_at.to_string());
    let old_pods = web
        .pods
        .iter()
        .filter(|(zone, _)| *zone != "zone-c")
        .count();
    let (mut samples, others): (Vec<_>, Vec<_>) = web
        .objects()
        .into_iter()
        .partition(|it| it["kind"] == "PodMetrics");
    samples.truncate(old_pods);

    let folder = cluster(&[samples, others].concat(), &[]);
    let state = folder.report("-f a")["services"][0]["safetyNet"]["state"].take();
    let advice = &recommend(&folder, "")["services"][0];
    (outcome(advice).to_owned(), state)
}

#[test]
fn pods_without_samples_are_an_obstacle_to_the_net_only_once_they_are_not_new() {
    let covered = quiet("shop/web")
        .in_same_zone()
        .annotated(SAFETY_NET, "true");
    let rescued = borrowing("zone-a=50.0,zone-b=25.0,zone-c=25.0");
    for (web, expected) in [
        (covered, "its headroom is unknown"),
        (rescued, "it borrows pods"),
    ] {
        for seconds in [0, 140] {
            let (outcome, state) = after_new_pods(web.clone(), seconds);
            assert_eq!(outcome, expected);
            assert_ne!(state, "Unprotected");
        }
        assert_eq!(after_new_pods(web, 160).0, "the net can't protect it");
    }
}

#[test]
fn new_pods_hide_no_lasting_obstacle_to_the_net() {
    let web = quiet("shop/web")
        .in_same_zone()
        .annotated(SAFETY_NET, "true");
    let (outcome, _) = after_new_pods(without_start(web), 0);
    assert_eq!(outcome, "the net can't protect it");
}

#[test]
fn a_service_with_full_pods_is_too_busy_unless_others_have_headroom() {
    let mut web = borrowing("zone-a=50.0,zone-b=25.0,zone-c=25.0");
    for (zone, millicores) in &mut web.pods {
        *millicores = if *zone == "zone-c" { 100 } else { 1000 };
    }
    assert_eq!(outcome(&advice_for(web)), "its hints overload a pod");

    let full = Workload::new("shop/web", TWO_EACH, 950).in_same_zone();
    assert_eq!(
        outcome(&advice_for(full.annotated(SAFETY_NET, "true"))),
        "too busy"
    );
}

#[test]
fn a_full_pod_needs_more_pods_only_if_the_others_are_full_too() {
    let kinds: [fn(Workload) -> Workload; 2] = [
        |web| web.in_same_zone().annotated(SAFETY_NET, "true"),
        with_overlap,
    ];
    for kind in kinds {
        for (others, verdict) in [(300, "Hints overload a pod"), (970, "All pods are short")] {
            let mut web = Workload::new("shop/web", [1; 3], others);
            web.pods[0].1 = 990;
            let advice = advice_for(kind(web));
            let message = advice["message"].as_str().unwrap();
            assert!(message.starts_with(verdict), "{advice}");
        }
    }
}

#[test]
fn an_uneven_load_is_fine_while_every_pod_has_headroom() {
    let with_busiest = |millicores| {
        let mut web = quiet("shop/web").annotated(TOPOLOGY_MODE, "zonewise.dev/Overlap");
        web.hint_own_zones();
        web.pods[0].1 = millicores;
        web.pods[1].1 = millicores;
        web
    };
    // The first two lie on either side of the threshold.
    for (millicores, is_uneven, reason) in [
        (140, false, "fine as it is"),
        (150, true, "fine as it is"),
        (950, false, "its hints overload a pod"),
    ] {
        let folder = cluster(&[], &[with_busiest(millicores)]);
        let record = &folder.report("-f a")["services"][0];
        assert_eq!(record["uneven"] == true, is_uneven, "{record}");
        let advice = &recommend(&folder, "")["services"][0];
        assert_eq!(outcome(advice), reason, "{advice}");
        let message = advice["message"].as_str().unwrap();
        assert_eq!(message.contains("uneven"), is_uneven, "{message}");
    }
}

#[test]
fn an_opt_in_before_the_installation_gets_a_caveat_if_it_could_fill_a_pod() {
    for (mode, spread) in [("zonewise.dev/Overlap", "=66%"), ("Auto", "=100%")] {
        let web = without_start(loaded("shop/web")).annotated(TOPOLOGY_MODE, mode);
        for other_hindrance in [
            json!({"metadata": {"annotations": {SAFETY_NET: "false"}}}),
            json!({"metadata": {"ownerReferences": [{"controller": true}]}}),
            json!({"spec": {"ports": [{"name": "grpc"}]}}),
            json!({"spec": {"sessionAffinity": "ClientIP"}}),
        ] {
            let advice = advice_for(web.clone().merged(&other_hindrance));
            assert_eq!(outcome(&advice), "set a spread first", "{other_hindrance}");
        }
        let report = recommend(&cluster(&[], &[web]), "");
        assert_eq!(outcomes(&report), "web=set a spread first");
        assert_eq!(steps(&report["totals"]["inZone"]), ["33"; 3]);
        assert!(report["caveats"][0].as_str().unwrap().contains("shop/web"));
        assert!(
            report["services"][0]["message"]
                .as_str()
                .unwrap()
                .contains(spread)
        );
    }
}

#[test]
fn explain_names_the_invalid_mode_that_the_net_ignores() {
    let web = quiet("shop/web")
        .in_same_zone()
        .annotated(SAFETY_NET, "true");
    let folder = cluster(&[], &[web.annotated("zonewise.dev/mode", "Of")]);
    let record = &folder.report("shop/web -f a")["services"][0];
    assert!(
        record["notes"].to_string().contains(r#"\"Of\""#),
        "{record}"
    );
}

#[test]
fn a_node_that_keeps_overlap_from_planning_is_named() {
    let node = crate::builders::zoneless_node("node-new", 8);
    let by_load = cluster(std::slice::from_ref(&node), &[loaded("shop/web")]);
    assert_eq!(outcomes(&recommend(&by_load, "")), "web=Overlap");

    let by_nodes = loaded("shop/web").annotated("zonewise.dev/weights-from", "capacity");
    let report = recommend(&cluster(&[node], &[by_nodes]), "");
    assert_eq!(outcomes(&report), "web=the nodes allow no plan");
    assert!(
        report["services"][0]["message"]
            .to_string()
            .contains("node-new"),
        "{report}"
    );
}

#[test]
fn a_later_file_keeps_the_field_of_an_annotated_service_with_another_owner() {
    let dns = quiet("kube-system/dns").in_same_zone();
    let pilot = [namespace(SAFETY_NET, "true").with("/metadata/name", "kube-system")];
    for (value, is_kept) in [("true", true), ("false", false)] {
        let folder = cluster(&pilot, &[dns.clone().annotated(FOLLOWS_HINTS, value)]);
        let file = output(&folder, "-o kustomize");
        assert_eq!(file.contains("PreferSameZone"), is_kept, "{file}");
    }
}

#[test]
fn the_largest_services_get_the_rewrites_that_the_limit_allows() {
    let opted_in = |number| {
        let name = format!("old/web{number}");
        quiet(&name).annotated(TOPOLOGY_MODE, "zonewise.dev/Overlap")
    };
    let mut workloads: Vec<_> = (0..198).map(opted_in).collect();
    for (name, millicores) in [("a", 400), ("b", 500), ("c", 450), ("d", 100)] {
        workloads.push(Workload::new(&format!("shop/{name}"), TWO_EACH, millicores));
    }
    // The Services of other namespaces count too, although their hints are not stored yet.
    assert_eq!(
        outcomes(&recommend(&cluster(&[], &workloads), "-n shop")),
        "b=Overlap, c=Overlap, a=limit on rewrites, d=PreferSameZone"
    );
}

#[test]
fn a_zone_without_pods_stops_all_hints_where_its_clients_would_be_refused() {
    let mut cilium = super::resets::cilium(&["bpf-lb-sock"]);
    let image = "/spec/template/spec/containers/0/image";
    *cilium[0].pointer_mut(image).unwrap() = "quay.io/cilium/cilium:v1.18.0".into();
    let workloads = [
        Workload::new("shop/two", [2, 2, 0], 100),
        quiet("shop/three"),
    ];
    let report = recommend(&cluster(&cilium, &workloads), "");
    assert_eq!(
        outcomes(&report),
        "three=PreferSameZone, two=a zone has no pod"
    );
    assert!(report["caveats"][0].as_str().unwrap().contains("1.18.0"));
    let text = output(&cluster(&cilium, &workloads), "");
    assert!(!text.contains("..."), "a link is cut: {text}");
}

#[test]
fn prometheus_adds_the_weeks_peak_and_weighs_by_bytes() {
    const DAY: i32 = 24 * HOUR;
    let labels = [
        ("namespace", "shop"),
        ("pod", "peaky-p0"),
        ("container", "app"),
    ];
    let cpu = Series::counter("container_cpu_usage_seconds_total", &labels, 0.1);
    let cpu = cpu.scraped_every(120).between(7 * DAY, FUTURE);
    let mut series = vec![cpu.rate_from(2 * DAY, 0.6).rate_from(2 * DAY - HOUR, 0.1)];
    for pod in 0..6 {
        series.extend(cadvisor("shop", &format!("peaky-p{pod}"), 3e6));
        series.extend(cadvisor("shop", &format!("busy-p{pod}"), 1e6));
    }
    let Some(prometheus) = Prometheus::with(&series).start() else {
        return;
    };
    let workloads = [
        quiet("shop/peaky"),
        without_start(Workload::new("shop/busy", TWO_EACH, 900)),
    ];
    let folder = cluster(&on_cilium(), &workloads);
    let by_cpu = recommend(&folder, "");
    assert_eq!(
        outcomes(&by_cpu),
        "busy=no safe start, peaky=PreferSameZone"
    );
    assert_eq!(steps(&by_cpu["totals"]["inZone"]), ["33", "40", "40"]);

    let by_bytes = recommend(&folder, &format!("--prometheus-url {}", prometheus.url()));
    assert_eq!(outcomes(&by_bytes), "peaky=Overlap, busy=no safe start");
    // At the peak of 60 %, the two pods of a zone could not carry all traffic.
    let message = by_bytes["services"][0]["message"].as_str().unwrap();
    assert!(message.contains("180%"), "{message}");
    let totals = &by_bytes["totals"];
    assert_eq!(steps(&totals["inZone"]), ["33", "83", "83"]);
    let explained = folder.report(&format!("-f a --prometheus-url {}", prometheus.url()));
    let costs = explained["services"].as_array().unwrap().iter();
    let cost: f64 = costs
        .map(|it| it["traffic"]["monthlyCost"]["now"].as_f64().unwrap())
        .sum();
    let dollars = |key: &str| totals["monthlyCost"][key].as_f64().unwrap();
    assert!((dollars("now") / cost - 1.0).abs() < 0.01, "{totals}");
    assert!((dollars("end") / cost - 0.25).abs() < 0.01, "{totals}");

    // Half of 18 and of 6 MB/s count, and two thirds of those cross zones.
    let text = output(
        &folder,
        &format!("-o wide --prometheus-url {}", prometheus.url()),
    );
    let text = in_one_line(&text);
    for part in [
        "today $420",
        "this plan $105",
        "shop/peaky $315 $315 33% → 100% Overlap",
        "shop/busy $105 $0 33% none: no safe start",
        // Counters can miss bytes, and can't tell a Service's own from those of its calls.
        "It may have a caller's bytes",
    ] {
        assert!(text.contains(part), "{part} in {text}");
    }
    let list = folder.run(&format!(
        "explain -A -o wide -f a --prometheus-url {}",
        prometheus.url()
    ));
    for forecast in ["ossible", "all advice"] {
        assert!(!stdout(&list).contains(forecast), "{list:?}");
    }
}
