//! The annotation for a whole Namespace: what it would do, and what it has reached.

use super::installed::{ask_json, installed_with, serving};
use super::resets::cilium;
use super::*;

const ANNOTATE: &str =
    "kubectl annotate --field-manager=zonewise namespace shop zonewise.dev/heuristic=Overlap";

pub(super) fn opted_in(name: &str) -> Value {
    let namespace = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}});
    namespace.annotated("zonewise.dev/heuristic", "Overlap")
}

fn with_spec(key: &str, spec: &Value) -> Workload {
    loaded(key).merged(&json!({"spec": spec}))
}

pub(super) fn grpc(key: &str) -> Workload {
    with_spec(key, &json!({"ports": [{"name": "grpc", "port": 9000}]}))
}

/// One Service that hints suit, and one for each rule, named after its skip.
fn one_for_each_rule() -> (Vec<Value>, Vec<Workload>) {
    let ingress = json!({
        "apiVersion": "networking.k8s.io/v1", "kind": "Ingress",
        "metadata": {"name": "site", "namespace": "shop"},
        "spec": {"defaultBackend": {"service": {"name": "routebackend"}}},
    });
    let owner = json!({"metadata": {"ownerReferences": [{"kind": "Operator", "name": "it"}]}});
    let workloads = vec![
        loaded("shop/web"),
        grpc("shop/openconnections"),
        loaded("shop/routebackend"),
        loaded("shop/owned").merged(&owner),
        with_spec(
            "shop/sessionaffinity",
            &json!({"sessionAffinity": "ClientIP"}),
        ),
        with_spec("shop/bypass", &json!({"externalTrafficPolicy": "Local"})),
        Workload::new("shop/nogain", [1, 0, 0], 450),
    ];
    (vec![ingress], workloads)
}

/// Checks that each of the `skipped` Services has the name of its reason, and counts them.
fn count_true_to_name(skipped: &Value) -> usize {
    let skipped = skipped.as_array().unwrap();
    for it in skipped {
        let reason = it["reason"].as_str().unwrap().to_lowercase();
        assert_eq!(it["service"], format!("shop/{reason}"));
    }
    skipped.len()
}

#[test]
fn the_next_step_is_the_annotation_and_it_skips_what_gets_no_action() {
    let (routes, workloads) = one_for_each_rule();
    let folder = cluster(&routes, &workloads);
    let report = recommend(&folder, "");
    let opt_in = &report["namespaceOptIn"];
    assert_eq!(opt_in["namespaces"], json!(["shop"]));
    assert_eq!(opt_in["hinted"], json!(["shop/web"]));
    assert_eq!(count_true_to_name(&opt_in["skipped"]), 6);
    assert_eq!(
        report["totals"]["actions"],
        json!({"None": 6, "Overlap": 1})
    );
    assert_eq!(opt_in["inZone"], report["totals"]["inZone"]["end"]);

    let text = in_one_line(&output(&folder, "").replace("\\\n", ""));
    assert!(text.ends_with(ANNOTATE), "{text}");
}

#[test]
fn once_the_namespace_has_it_nothing_is_left_to_do_and_explain_gives_each_reason() {
    let (mut others, workloads) = one_for_each_rule();
    others.push(opted_in("shop"));
    let folder = cluster(&others, &workloads);
    let report = recommend(&folder, "--fail-on actions");
    assert_eq!(report["namespaceOptIn"], Value::Null);
    let state = &report["inheritedOverlap"];
    assert_eq!([&state["hinted"], &state["starting"]], [1, 1]);
    assert_eq!(count_true_to_name(&state["skipped"]), 6);

    let explained = folder.run("explain -f a shop/routebackend -o json --fail-on strip");
    assert!(explained.status.success(), "{}", stderr(&explained));
    let explained: Value = serde_json::from_str(stdout(&explained)).unwrap();
    let record = &explained["services"][0];
    assert_eq!([&record["category"], &record["reason"]], ["Skipped"; 2]);
    assert!(
        record["message"].to_string().contains("Ingress"),
        "{record}"
    );
}

#[test]
fn the_signs_of_a_service_decide_whether_the_annotation_skips_it() {
    let port = |name: &str| json!({"spec": {"ports": [{"name": name, "port": 9901}]}});
    let owner = |version: &str| {
        let owner = json!({"apiVersion": version, "kind": "Service", "name": "dev"});
        json!({"metadata": {"ownerReferences": [owner]}})
    };
    let with_load = |first, others| {
        let mut workload = Workload::new("shop/it", TWO_EACH, others);
        workload.pods[0].1 = first;
        workload
    };
    let it = || loaded("shop/it");
    for (workload, reason) in [
        (it().merged(&port("forwarder")), Some("OpenConnections")),
        (
            it().annotated("service.cloud.tencent.com/direct-access", "true"),
            Some("Bypass"),
        ),
        (
            it().annotated("service.beta.kubernetes.io/backend-type", "eni"),
            Some("Bypass"),
        ),
        (it().merged(&owner("serving.knative.dev/v1")), Some("Owned")),
        (it().merged(&owner("v1")), None),
        (with_load(60, 2), Some("IdlePods")),
        (with_load(220, 150), None),
    ] {
        let report = recommend(&cluster(&[], &[loaded("shop/web"), workload]), "");
        let opt_in = &report["namespaceOptIn"];
        assert_eq!(opt_in["namespaces"], json!(["shop"]), "{report}");
        assert_eq!(opt_in["skipped"][0]["reason"].as_str(), reason, "{report}");
    }
}

#[tokio::test]
async fn before_an_upgrade_the_report_names_a_service_that_will_lose_its_hints() {
    let (routes, _) = one_for_each_rule();
    let mut workloads = [loaded("shop/web"), loaded("shop/routebackend")];
    workloads.iter_mut().for_each(Workload::hint_own_zones);
    let ingresses = "/apis/networking.k8s.io/v1/ingresses";
    let server = serving(&workloads).with_list(ingresses, &routes);
    let report = ask_json(installed_with(server, &["--default-mode=Overlap"], 1)).await;
    let state = &report["inheritedOverlap"];
    assert_eq!(state["hinted"], 1);
    assert_eq!(count_true_to_name(&state["skipped"]), 1);
}

#[test]
fn the_saving_is_what_the_present_hints_keep_in_zone() {
    let mut web = loaded("shop/web").storing("zone-a=33.33,zone-b=33.33,zone-c=33.33", "spread=0");
    web.hint_own_zones();
    let folder = cluster(&[opted_in("shop")], &[web, grpc("shop/orders")]);
    // Half of the traffic has gone from a third in zone to all.
    let gain = recommend(&folder, "")["inheritedOverlap"]["inZoneGain"].as_f64();
    assert!((gain.unwrap() - 1.0 / 3.0).abs() < 1e-6, "{gain:?}");
}

#[test]
fn a_namespace_in_which_a_service_would_be_worse_off_gets_the_script() {
    let weighted = loaded("shop/other").annotated("zonewise.dev/weights-from", "capacity");
    let excluded = loaded("shop/other").annotated(SAFETY_NET, "false");
    let auto = grpc("shop/other").annotated(TOPOLOGY_MODE, "Auto");
    let uneven = Workload::new("shop/other", [4, 1, 1], 100).in_same_zone();
    let with_ceiling = uneven.annotated("zonewise.dev/overload-threshold", "20%");
    for (harmed, reason) in [
        (auto, "UnsuitedService"),
        (with_ceiling, "LessInZone"),
        (weighted, "NoSafeStart"),
        (excluded, "ExcludedService"),
    ] {
        let folder = cluster(&[], &[loaded("shop/web"), harmed, loaded("blog/web")]);
        let report = recommend(&folder, "");
        assert_eq!(report["namespaceOptIn"]["namespaces"], json!(["blog"]));
        let why = json!({"namespace": "shop", "reason": reason, "service": "shop/other"});
        assert_eq!(report["withoutAnnotation"], json!([why]));
        let text = in_one_line(&output(&folder, ""));
        assert!(
            text.contains("No annotation for shop") && text.contains("-o kubectl"),
            "{text}"
        );
    }
}

#[test]
fn a_part_of_a_namespace_gets_the_script() {
    let folder = cluster(&[], &[loaded("shop/web"), loaded("shop/api")]);
    assert_eq!(
        recommend(&folder, "shop/web")["namespaceOptIn"],
        Value::Null
    );
    assert_ne!(recommend(&folder, "-n shop")["namespaceOptIn"], Value::Null);
}

#[test]
fn cilium_needs_the_annotation_on_each_service() {
    let mut others = cilium(&["kube-proxy-replacement"]);
    let before = recommend(&cluster(&others, &[loaded("shop/web")]), "");
    assert_eq!(before["namespaceOptIn"], Value::Null);
    assert_eq!(outcomes(&before), "web=Overlap");

    others.push(opted_in("shop"));
    let after = recommend(&cluster(&others, &[loaded("shop/web")]), "");
    assert_eq!(
        after["inheritedOverlap"]["skipped"][0]["reason"],
        "DataPlane"
    );
    assert_eq!(outcomes(&after), "web=Overlap");
}

#[test]
fn the_largest_savings_get_the_places_that_the_others_leave() {
    let sized = |number: u32| Workload::new(&format!("shop/s{number}"), TWO_EACH, 200 + number);
    let mut workloads: Vec<Workload> = (0..202).map(sized).collect();
    let own = Workload::new("blog/own", TWO_EACH, 10);
    workloads.push(own.annotated("zonewise.dev/heuristic", "Overlap"));
    let report = recommend(&cluster(&[opted_in("shop")], &workloads), "");
    let skipped =
        [2, 1, 0].map(|it| json!({"service": format!("shop/s{it}"), "reason": "RewriteLimit"}));
    assert_eq!(report["inheritedOverlap"]["skipped"], json!(skipped));
    assert_eq!(
        report["totals"]["actions"],
        json!({"None": 200, "PreferSameZone": 3})
    );
}
