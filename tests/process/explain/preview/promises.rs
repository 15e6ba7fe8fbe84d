//! The preview promises only what hints can do, and says what its figures hide.

use super::*;

/// Each makes it doubtful that hints move the traffic of `objects`.
pub(super) fn doubted(objects: impl Fn(&str) -> Vec<Value>) -> Vec<Vec<Value>> {
    let ingress = json!({
        "apiVersion": "networking.k8s.io/v1",
        "kind": "Ingress",
        "metadata": {"name": "site", "namespace": "shop"},
        "spec": {"defaultBackend": {"service": {"name": "site"}}},
    });
    let both_local = json!({
        "externalTrafficPolicy": "Local", "internalTrafficPolicy": "Local", "externalIPs": ["192.0.2.1"],
    });
    vec![
        [objects("site"), vec![ingress]].concat(),
        annotated(
            "alb.ingress.kubernetes.io/target-type",
            "ip",
            objects("api"),
        ),
        with_spec(&json!({"externalTrafficPolicy": "Local"}), objects("edge")),
        with_spec(
            &json!({"ports": [{"name": "redis", "port": 80}]}),
            objects("rpc"),
        ),
        with_spec(&json!({"sessionAffinity": "ClientIP"}), objects("sticky")),
        with_spec(&both_local, objects("local")),
    ]
}

/// Puts the pods with these numbers on the node of their zone.
fn sharing_a_node(pods: &[usize], mut objects: Vec<Value>) -> Vec<Value> {
    for pod in pods {
        let endpoint = &mut objects.last_mut().unwrap()["endpoints"][pod];
        endpoint["nodeName"] = format!("node-{}", endpoint["zone"].as_str().unwrap()).into();
    }
    objects
}

#[test]
fn a_rescue_that_may_not_reach_the_clients_is_marked_and_counted_apart() {
    let mut all = doubted(|name| workload(name, HEALTHY));
    for objects in &all {
        let preview = preview(objects.clone());
        assert_eq!(preview["services"][0]["doubted"], true, "{preview}");
        assert_eq!(preview["caveats"].as_array().unwrap().len(), 1, "{preview}");
    }
    all.push(workload("web", HEALTHY));
    let answer = text(&dump(&all), "--safety-net --limit 7 -f a");
    assert!(
        answer.starts_with("7 of 7") && answer.contains("6 of them"),
        "{answer}"
    );
    assert_eq!(answer.matches("%?").count(), 6, "{answer}");
}

#[test]
fn a_field_without_effect_is_named() {
    for spec in [
        json!({"clusterIP": "None"}),
        json!({"internalTrafficPolicy": "Local"}),
    ] {
        let objects = with_spec(&spec, workload("web", HEALTHY));
        assert_eq!(
            preview(objects.clone())["withoutEffect"][0]["service"],
            "shop/web"
        );
        let answer = text(&dump(&[objects]), "--safety-net -f a");
        assert!(
            answer.starts_with("PreferSameZone does nothing on shop/web"),
            "{answer}"
        );
    }
}

#[test]
fn a_steady_sidecar_does_not_flatten_the_shares() {
    // The second one is fuller than the average app.
    for limit in ["2", "500m"] {
        let web = workload("web", [&[200, 200], &[200, 200], &[540, 540]]);
        let found = figures(&preview(with_sidecar("200m", limit, web)));
        assert!(found.starts_with("54 108 "), "{found}");
    }
}

#[test]
fn the_fullest_sidecar_is_named_unless_it_is_seen_to_be_steady() {
    let with_proxy = |loads| preview(with_sidecar("60m", "100m", workload("web", loads)));
    let even = with_proxy(QUIET);
    assert!(figures(&even).starts_with("60 120 "), "{even}");
    assert!(even["caveats"].to_string().contains("proxy"), "{even}");

    let uneven = with_proxy([&[200, 200], &[200, 200], &[540, 540]]);
    assert!(figures(&uneven).starts_with("60 108 "), "{uneven}");
    assert_eq!(uneven["services"][0]["risk"], "NeedsNet");
    assert_eq!(uneven["caveats"], json!([]));
}

#[test]
fn a_node_takes_all_its_pods_with_it() {
    let web = |pods| sharing_a_node(pods, workload("web", [&[500; 3]; 3]));
    // A zone that loses all its pods uses those of the others.
    for (pods, expected) in [(&[6][..], 75), (&[6, 7], 150), (&[6, 7, 8], 75)] {
        let forecast = &preview(web(pods))["services"][0];
        assert_eq!(percent(&forecast["ifNodeLost"]), expected.to_string());
        assert_eq!(forecast["risk"], "None");
        let answer = text(&dump(&[web(pods)]), "--safety-net -f a");
        assert_eq!(
            answer.contains("is lost: shop/web (150%)"),
            expected == 150,
            "{answer}"
        );
    }
    let together = sharing_a_node(&[0, 1], workload("web", [&[100, 100], &[], &[]]));
    assert!(text(&dump(&[together]), "--safety-net -f a").contains("no pod is left"));
}

#[test]
fn a_node_of_dead_pods_does_not_hide_the_loss_of_another() {
    let mut web = sharing_a_node(
        &[0, 1],
        workload("web", [&[200; 6], &[100; 30], &[100; 30]]),
    );
    for pod in 2..5 {
        let endpoint = &mut web.last_mut().unwrap()["endpoints"][pod];
        endpoint["nodeName"] = "broken".into();
        endpoint["conditions"] = json!({"ready": true, "serving": false});
    }
    let forecast = &preview(web)["services"][0];
    let [node, pod] = ["ifNodeLost", "ifPodLost"].map(|key| forecast[key].as_f64().unwrap());
    // Of the zone's three live pods, a lost node leaves one, and a lost pod two.
    assert!((node - 2.0 * pod).abs() < 0.01, "{forecast}");
}

#[test]
fn a_full_pod_makes_the_forecasts_lower_bounds() {
    let caveats = preview(workload("web", ONE_FULL))["caveats"].to_string();
    assert!(caveats.contains("lower bounds"), "{caveats}");
}

#[test]
fn the_annotation_ends_the_lending_for_one_thread() {
    let uneven = || {
        let resources = json!({"requests": {"cpu": "500m"}, "limits": {"cpu": "4"}});
        with_resources(
            &resources,
            workload("web", [&[300, 300], &[300, 300], &[880, 880]]),
        )
    };
    let lending = preview(uneven());
    assert_eq!(lending["services"][0]["borrowsNow"], true);
    assert!(
        lending["caveats"]
            .to_string()
            .contains("zonewise.dev/cpu-capacity")
    );
    let sized = preview(annotated("zonewise.dev/cpu-capacity", "4", uneven()));
    assert_eq!(sized["services"][0]["borrowsNow"], false);
    assert_eq!(sized["caveats"], json!([]));
}

#[test]
fn a_cluster_with_everything_fits_a_screen_of_40_lines() {
    let mut all = doubted(|name| workload(name, HEALTHY));
    for number in 0..12 {
        all.push(workload(&format!("web-{number}"), HEALTHY));
        all.push(unhinted(&format!("plain-{number}"), QUIET));
    }
    let large = json!({"requests": {"cpu": "500m"}, "limits": {"cpu": "4"}});
    all.extend([
        workload("full", ONE_FULL),
        with_resources(&large, workload("thread", HEALTHY)),
        with_spec(&json!({"clusterIP": "None"}), workload("peers", QUIET)),
        sharing_a_node(&[6, 7], workload("crowded", [&[500; 3]; 3])),
    ]);
    let output = dump(&all).run("explain -A --safety-net -f a");
    let answer = stdout(&output);
    println!("{answer}");
    assert!(answer.lines().count() <= 40, "{answer}");
}
