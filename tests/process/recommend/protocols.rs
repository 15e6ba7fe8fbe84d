//! A Service gets Overlap only if it shows HTTP/1.1. The reports give the line that states it.

use super::report::paste;
use super::*;

const UNKNOWN: &str = "unknown protocol";

/// A Service with the port `http`, whose pods have no probe.
fn silent(workload: Workload) -> Workload {
    let ports = json!([{"name": "http", "port": 80}]);
    let workload = workload.merged(&json!({"spec": {"ports": ports}}));
    workload.without_probe()
}

fn shop(key: &str, value: &str) -> Value {
    json!({"kind": "Namespace", "metadata": {"name": "shop"}}).annotated(key, value)
}

#[test]
fn the_printed_line_leads_to_overlap_and_to_the_promised_gain() {
    let web = silent(loaded("shop/web"));
    let folder = cluster(&[], std::slice::from_ref(&web));
    let report = recommend(&folder, "");
    assert_eq!(outcomes(&report), format!("web={UNKNOWN}"));
    assert_eq!(report["withoutAnnotation"][0]["reason"], "UnknownProtocol");
    let gain = &report["services"][0]["protocolGain"];

    let text = output(&folder, "");
    let lines = text.lines().skip_while(|it| !it.contains("kubectl patch"));
    let lines: Vec<&str> = lines.take_while(|it| it.starts_with(' ')).collect();
    assert!(paste(&folder, &lines.join("\n")).status.success(), "{text}");
    let call = std::fs::read_to_string(folder.0.path().join("calls")).unwrap();
    let patch: Value = serde_json::from_str(call.split_once(" -p ").unwrap().1).unwrap();
    assert_eq!(patch["spec"]["ports"][0]["port"], 80);

    let mut web = web;
    let port = &mut web.service["spec"]["ports"][0];
    json_patch::merge(port, &patch["spec"]["ports"][0]);
    let advice = advice_for(web);
    assert_eq!(advice["action"], "Overlap");
    let in_zone = |key: &str| advice["inZone"][key].as_f64().unwrap();
    let promised = gain["inZone"].as_f64().unwrap();
    assert!((in_zone("end") - in_zone("now") - promised).abs() < 1e-9);
}

#[test]
fn a_script_or_a_file_has_the_line_only_as_a_comment() {
    let web = silent(loaded("shop/web"));
    for workloads in [vec![web.clone()], vec![web, loaded("shop/cart")]] {
        for format in ["kubectl", "kustomize"] {
            let text = output(&cluster(&[], &workloads), &format!("-o {format}"));
            let lines: Vec<&str> = text
                .lines()
                .filter(|it| it.contains("appProtocol"))
                .collect();
            assert!(lines.len() == 1 && lines[0].starts_with('#'), "{text}");
        }
    }
}

#[test]
fn the_line_is_the_annotation_where_a_patch_could_do_harm() {
    for ports in [
        json!([{"name": "http", "port": 443}]),
        json!([{"name": "http", "port": 80, "appProtocol": "tcp"}]),
        json!([{"name": "http", "port": 80}, {"name": "udp", "port": 80, "protocol": "UDP"}]),
    ] {
        let web = silent(loaded("shop/web")).merged(&json!({"spec": {"ports": ports}}));
        let command = advice_for(web)["protocolGain"]["command"].to_string();
        assert!(
            command.contains(&format!("{FOLLOWS_HINTS}=true")),
            "{ports}"
        );
    }
}

#[test]
fn no_line_is_offered_if_it_would_not_be_enough() {
    let sticky = json!({"spec": {"sessionAffinity": "ClientIP"}});
    let lone = Workload::new("shop/web", [1, 0, 0], 450);
    let mut grpc = silent(loaded("shop/web"));
    grpc.probe = json!({"grpc": {"port": 8080}});
    for web in [
        silent(loaded("shop/web").merged(&sticky)),
        silent(lone),
        grpc,
    ] {
        let advice = advice_for(web);
        assert_eq!(advice["action"], "None");
        assert_eq!(advice["protocolGain"], Value::Null, "{advice}");
    }
}

#[test]
fn a_quiet_service_gets_prefer_same_zone_if_one_pod_could_carry_it() {
    for (millicores, expected) in [(130, "PreferSameZone"), (140, UNKNOWN)] {
        let web = silent(Workload::new("shop/web", TWO_EACH, millicores));
        assert_eq!(outcome(&advice_for(web)), expected);
    }
}

#[test]
fn follows_hints_stands_in_on_the_service_or_on_its_namespace() {
    let web = silent(loaded("shop/web"));
    let own = web.clone().annotated(FOLLOWS_HINTS, "true");
    assert_eq!(advice_for(own)["action"], "Overlap");

    let grpc = json!({"spec": {"ports": [{"name": "grpc", "port": 80}]}});
    let workloads = [loaded("shop/api").merged(&grpc), web];
    let report = recommend(&cluster(&[shop(FOLLOWS_HINTS, "true")], &workloads), "");
    assert_eq!(outcomes(&report), "api=open connections, web=Overlap");
}

#[test]
fn a_follows_hints_that_is_no_boolean_is_named() {
    let web = loaded("shop/web");
    for (on_namespace, on_service) in [("yes", "true"), ("false", "1")] {
        let web = web.clone().annotated(FOLLOWS_HINTS, on_service);
        let folder = cluster(&[shop(FOLLOWS_HINTS, on_namespace)], &[web]);
        let caveats = recommend(&folder, "")["caveats"].to_string();
        assert_eq!(
            caveats.matches("expected true or false").count(),
            1,
            "{caveats}"
        );
    }
}

#[test]
fn explain_gives_the_line_for_a_skipped_service() {
    let shop = shop("zonewise.dev/heuristic", "Overlap");
    let folder = cluster(&[shop], &[silent(loaded("shop/web"))]);
    let output = folder.run("explain -f a shop/web -o json");
    let record = &serde_json::from_str::<Value>(stdout(&output)).unwrap()["services"][0];
    let verdict = &record["verdict"];
    assert!(
        verdict["command"].to_string().contains("appProtocol"),
        "{record}"
    );
}

#[test]
fn reports_warn_of_the_open_connections_of_an_own_opt_in_during_its_start() {
    let grpc = json!({"spec": {"ports": [{"name": "grpc", "port": 80}]}});
    let web = loaded("shop/web")
        .merged(&grpc)
        .annotated(TOPOLOGY_MODE, "zonewise.dev/Overlap");
    let web = web.with_even_hints().storing("", "spread=100,cause=start");
    let folder = cluster(&[], &[web]);
    let caveats = recommend(&folder, "")["caveats"].to_string();
    assert!(
        caveats.contains("suggest open connections: shop/web."),
        "{caveats}"
    );

    let output = folder.run("explain -f a shop/web --weights-from load -o json");
    let record = &serde_json::from_str::<Value>(stdout(&output)).unwrap()["services"][0];
    let mut caveats = record["doubts"].as_array().unwrap().iter();
    assert!(
        caveats.any(|it| it["kind"] == "OpenConnections"),
        "{record}"
    );
}

#[test]
fn a_service_whose_pod_stayed_full_gets_no_action() {
    let shop = shop("zonewise.dev/heuristic", "Overlap");
    let web = quiet("shop/web").storing("", "spread=0,skip=FullPod");
    let report = recommend(&cluster(&[shop], &[web]), "");
    assert_eq!(outcomes(&report), "web=a pod stayed full");
}

#[test]
fn a_sidecar_hides_no_spare_replica_and_a_pod_that_listens_is_none() {
    let outcome_with = |web: Workload| {
        let mut objects = web.objects();
        for metrics in objects.iter_mut().filter(|it| it["kind"] == "PodMetrics") {
            let agent = json!({"name": "agent", "usage": {"cpu": "25m"}});
            metrics["containers"].as_array_mut().unwrap().push(agent);
        }
        outcome(&recommend(&cluster(&objects, &[]), "")["services"][0]).to_owned()
    };
    let mut web = Workload::new("shop/web", [1, 1, 1], 3);
    web.pods[0].1 = 120;
    assert_eq!(outcome_with(web.clone()), "some pods are idle");
    let overruled = web.clone().annotated(FOLLOWS_HINTS, "true");
    assert_eq!(outcome_with(overruled), "Overlap");
    web.probe = json!({"httpGet": {"port": 8080}});
    assert_eq!(outcome_with(web), "Overlap");
}
