//! Traffic that may bypass hints, pods that CPU does not limit, and what an annotation overrules.

use zonewise_hints::cluster::facts::signs::routes::ROUTES;
use zonewise_test_support::documented;
use zonewise_test_support::dumps::list;

use super::installed::{ask_json, serving_objects};
use super::*;
use crate::builders::service;

pub(super) fn ingress(service: &str) -> Value {
    json!({
        "apiVersion": "networking.k8s.io/v1", "kind": "Ingress",
        "metadata": {"name": service, "namespace": "shop"},
        "spec": {"defaultBackend": {"service": {"name": service}}},
    })
}

/// Another Service for the pods of `workload`, with its slices.
fn twin(workload: &Workload, name: &str, spec: &Value) -> Vec<Value> {
    let twin = service(name).in_namespace("shop");
    let mut objects = vec![twin.merged(&json!({"spec": spec}))];
    let labels = json!({"kubernetes.io/service-name": name});
    for object in workload.objects() {
        if object["kind"] == "EndpointSlice" {
            objects.push(object.merged(&json!({"metadata": {"name": name, "labels": labels}})));
        }
    }
    objects
}

fn headless() -> Value {
    json!({"clusterIP": "None"})
}

/// The objects of the `workload`, with this merge `patch` on those of one `kind`.
fn patched(workload: &Workload, kind: &str, patch: &Value) -> Vec<Value> {
    let mut objects = workload.objects();
    for object in objects.iter_mut().filter(|it| it["kind"] == kind) {
        *object = object.clone().merged(patch);
    }
    objects
}

fn with_resource(name: &str) -> Value {
    let limits = json!({"cpu": "1", name: "1"});
    let mut container = json!({"name": "app", "resources": {"limits": limits}});
    container["readinessProbe"] = json!({"httpGet": {"port": 8080}});
    json!({"spec": {"containers": [container]}})
}

fn with_sidecar(name: &str) -> Value {
    let containers = ["app", name].map(|it| json!({"name": it, "usage": {"cpu": "100m"}}));
    json!({"containers": containers})
}

fn with_label(key: &str, value: &str) -> Value {
    json!({"metadata": {"labels": {key: value}}})
}

fn entry<'a>(report: &'a Value, name: &str) -> &'a Value {
    let mut services = report["services"].as_array().unwrap().iter();
    services.find(|it| it["name"] == name).unwrap()
}

/// The objects of `web`, once for each guess that speaks against its hints.
fn guessed(web: &Workload) -> Vec<(&'static str, Vec<Value>)> {
    let beside = |others: Vec<Value>| [web.objects(), others].concat();
    let port = |name: &str| json!({"ports": [{"name": name, "port": 8080}]});
    let gate = json!([{"conditionType": "target-health.elbv2.k8s.aws/web"}]);
    let gateway = json!({
        "apiVersion": "networking.istio.io/v1", "kind": "VirtualService",
        "metadata": {"name": "web", "namespace": "shop"},
        "spec": {
            "hosts": ["example.com"], "gateways": ["edge"],
            "http": [{"route": [{"destination": {"host": "web"}}]}],
        },
    });
    let nginx = json!({
        "apiVersion": "k8s.nginx.org/v1", "kind": "VirtualServer",
        "metadata": {"name": "front", "namespace": "shop"},
        "spec": {"upstreams": [{"name": "one", "service": "web"}]},
    });
    vec![
        ("VirtualServer", beside(vec![nginx])),
        ("Ingress", beside(vec![ingress("web")])),
        ("VirtualService", beside(vec![gateway])),
        (
            "gate",
            patched(web, "Pod", &json!({"spec": {"readinessGates": gate}})),
        ),
        ("headless twin", beside(twin(web, "ring", &headless()))),
        (
            "metrics",
            patched(web, "EndpointSlice", &port("http-metrics")),
        ),
        ("admin", patched(web, "EndpointSlice", &port("admin"))),
        ("mgmt", patched(web, "EndpointSlice", &port("http-mgmt"))),
    ]
}

/// The same for each fact.
fn certain(web: &Workload) -> Vec<(&'static str, Vec<Value>)> {
    let ambient = with_label("istio.io/dataplane-mode", "ambient");
    let consul = with_label("consul.hashicorp.com/connect-inject-status", "injected");
    let target_type = "service.beta.kubernetes.io/aws-load-balancer-nlb-target-type";
    vec![
        (
            "Istio",
            patched(web, "PodMetrics", &with_sidecar("istio-proxy")),
        ),
        (
            "Kuma",
            patched(web, "PodMetrics", &with_sidecar("kuma-sidecar")),
        ),
        (
            "Consul's container",
            patched(web, "PodMetrics", &with_sidecar("consul-dataplane")),
        ),
        (
            "Consul's label in metrics",
            patched(web, "PodMetrics", &consul),
        ),
        ("Consul's label", patched(web, "Pod", &consul)),
        ("ambient metrics", patched(web, "PodMetrics", &ambient)),
        ("ambient pod", patched(web, "Pod", &ambient)),
        (
            "pod targets",
            web.clone().annotated(target_type, "ip").objects(),
        ),
    ]
}

#[test]
fn a_sign_counts_as_no_hints_in_both_commands_whatever_the_service_has() {
    let web = quiet("shop/web").in_same_zone();
    for (sign, objects) in [guessed(&web), certain(&web)].concat() {
        let folder = cluster(&objects, &[]);
        let totals = &recommend(&folder, "")["totals"];
        assert_eq!(steps(&totals["inZone"]), ["33"; 3], "{sign}");
        assert_eq!(steps(&totals["inZoneIfFollowed"]), ["100"; 3], "{sign}");
        let text = in_one_line(&output(&folder, ""));
        assert!(text.matches(" 33% 0 ").count() == 3, "{sign}: {text}");

        let report = folder.report("-f a");
        let percent = |figures: &Value| (100.0 * figures["inZoneShare"].as_f64().unwrap()).round();
        let figures = [&report["totals"]["now"], &entry(&report, "web")["now"]].map(percent);
        assert_eq!(format!("{figures:?}"), "[33.0, 100.0]", "{sign}");
        let list = folder.run("explain -A -f a");
        let list = stdout(&list).replace('\n', " ");
        assert!(list.contains("shop/web may bypass hints"), "{sign}: {list}");
    }
}

#[test]
fn only_the_annotation_overrules_a_guess_and_makes_the_traffic_count() {
    let web = quiet("shop/web");
    for (sign, objects) in guessed(&web) {
        let report = recommend(&cluster(&objects, &[]), "shop/web");
        let advice = entry(&report, "web");
        assert_eq!(advice["action"], "None", "{sign}");
        assert!(
            advice["message"].to_string().contains(FOLLOWS_HINTS),
            "{advice}"
        );
        let followed = steps(&report["totals"]["inZoneIfFollowed"]);
        assert_eq!(followed, ["33", "100", "100"], "{sign}");
    }

    for (sign, objects) in guessed(&web.clone().annotated(FOLLOWS_HINTS, "true")) {
        let report = recommend(&cluster(&objects, &[]), "shop/web");
        assert_eq!(entry(&report, "web")["action"], "Overlap", "{sign}");
        let in_zone = steps(&report["totals"]["inZone"]);
        assert_eq!(in_zone, ["33", "100", "100"], "{sign}");
    }

    let applied = web.in_same_zone().annotated(FOLLOWS_HINTS, "true");
    for (sign, objects) in guessed(&applied) {
        let folder = cluster(&objects, &[]);
        let totals = &recommend(&folder, "")["totals"];
        assert_eq!(steps(&totals["inZone"]), ["100"; 3], "{sign}");
        // A later file replaces the earlier one, so it must repeat the annotation.
        assert!(
            output(&folder, "-o kustomize").contains("follows-hints"),
            "{sign}"
        );
    }
}

#[test]
fn only_the_annotation_overrules_a_port_and_a_claim() {
    let claim = json!({"spec": {"resourceClaims": [{"name": "device"}]}});
    let redis = json!({"spec": {"ports": [{"name": "redis", "port": 80}]}});
    for (kind, patch) in [("Pod", claim), ("Service", redis)] {
        for (value, action) in [("false", "None"), ("true", "Overlap")] {
            let web = quiet("shop/web").annotated(FOLLOWS_HINTS, value);
            let report = recommend(&cluster(&patched(&web, kind, &patch), &[]), "shop/web");
            assert_eq!(report["services"][0]["action"], action, "{patch}");
        }
    }
}

#[test]
fn neither_a_name_nor_the_annotation_overrules_a_fact() {
    for web in [
        quiet("shop/web"),
        quiet("shop/web").annotated(FOLLOWS_HINTS, "true"),
    ] {
        let mut facts = certain(&web);
        facts.push((
            "GPU",
            patched(&web, "Pod", &with_resource("nvidia.com/gpu")),
        ));
        facts.push((
            "headless",
            patched(&web, "Service", &json!({"spec": headless()})),
        ));
        for (fact, mut objects) in facts {
            // A guess beside the fact must not open a way around it.
            objects.push(ingress("web"));
            let report = recommend(&cluster(&objects, &[]), "shop/web");
            assert_eq!(report["services"][0]["action"], "None", "{fact}");
        }
    }
}

#[test]
fn a_twin_keeps_its_action_but_adds_no_gain_until_the_route_is_overruled() {
    let site = quiet("shop/site");
    let overruled = site.clone().in_same_zone().annotated(FOLLOWS_HINTS, "true");
    let gate = json!([{"conditionType": "target-health.elbv2.k8s.aws/site"}]);
    let others = [twin(&site, "preview", &json!({})), vec![ingress("site")]].concat();
    for (site, end) in [(site, "33"), (overruled, "100")] {
        let site = patched(&site, "Pod", &json!({"spec": {"readinessGates": gate}}));
        let folder = cluster(&[site, others.clone()].concat(), &[]);
        let report = recommend(&folder, "");
        assert_eq!(entry(&report, "preview")["action"], "Overlap");
        assert_eq!(steps(&report["totals"]["inZone"])[2], end);
    }
}

#[test]
fn the_signs_of_a_pod_count_without_its_metrics() {
    let web = quiet("shop/web").in_same_zone();
    let sidecar = json!({"name": "kuma-sidecar", "restartPolicy": "Always"});
    for (patch, in_zone) in [
        (with_label("istio.io/dataplane-mode", "ambient"), "33"),
        (json!({"spec": {"initContainers": [sidecar]}}), "33"),
        (with_resource("nvidia.com/gpu"), "100"),
    ] {
        let mut objects = patched(&web, "Pod", &patch);
        objects.retain(|it| it["kind"] != "PodMetrics");
        let report = recommend(&cluster(&objects, &[]), "");
        assert_eq!(report["services"][0]["action"], "None", "{patch}");
        assert_eq!(steps(&report["totals"]["inZone"])[0], in_zone, "{patch}");
    }
}

#[test]
fn a_service_for_metrics_takes_no_share_from_the_other_service_of_its_pods() {
    let web = quiet("shop/web");
    let mut metrics = twin(&web, "metrics", &json!({}));
    metrics[1]["ports"] = json!([{"name": "metrics", "port": 9090}]);
    let report = recommend(&cluster(&metrics, &[web]), "");
    assert_eq!(steps(&report["totals"]["inZone"]), ["33", "100", "100"]);
}

#[test]
fn a_pod_can_leave_the_ambient_mode_of_its_namespace() {
    let mode = "istio.io/dataplane-mode";
    let namespace = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop"}});
    let namespace = namespace.merged(&with_label(mode, "ambient"));
    for (value, action) in [("none", "Overlap"), ("other", "None")] {
        let mut objects = patched(&quiet("shop/web"), "PodMetrics", &with_label(mode, value));
        objects.push(namespace.clone());
        let report = recommend(&cluster(&objects, &[]), "");
        assert_eq!(report["services"][0]["action"], action);
    }
}

#[test]
fn an_accelerator_rules_out_every_action_and_is_a_caveat_of_the_preview() {
    let gpu = with_resource("nvidia.com/gpu");
    for web in [
        quiet("shop/web"),
        loaded("shop/web"),
        quiet("shop/web").in_same_zone(),
    ] {
        let folder = cluster(&patched(&web, "Pod", &gpu), &[]);
        assert_eq!(
            outcomes(&recommend(&folder, "")),
            "web=CPU may not be its limit"
        );
        let preview = &folder.report("--safety-net -f a")["safetyNetPreview"];
        assert_eq!(preview["candidates"], json!([]));
        let has_caveat = preview["caveats"].to_string().contains("accelerator");
        assert_eq!(has_caveat, !web.hints.is_empty(), "{preview}");
    }
    let ordinary = with_resource("vpc.amazonaws.com/pod-eni");
    let folder = cluster(&patched(&quiet("shop/web"), "Pod", &ordinary), &[]);
    assert_eq!(outcomes(&recommend(&folder, "")), "web=Overlap");
}

#[tokio::test]
async fn an_annotated_capacity_hides_no_accelerator_in_a_cluster() {
    let web = quiet("shop/web").annotated("zonewise.dev/cpu-capacity", "1");
    let server = serving_objects(&patched(&web, "Pod", &with_resource("google.com/tpu")));
    assert_eq!(
        outcomes(&ask_json(server).await),
        "web=CPU may not be its limit"
    );
}

#[test]
fn only_a_large_headless_service_with_pods_of_its_own_is_named_as_left_out() {
    let web = loaded("shop/web");
    let without_ip = |it: Workload| it.merged(&json!({"spec": headless()}));
    let workloads = [
        web.clone(),
        without_ip(loaded("shop/broker")),
        without_ip(Workload::new("shop/tiny", TWO_EACH, 10)),
    ];
    let folder = cluster(&twin(&web, "ring", &headless()), &workloads);
    let caveats = recommend(&folder, "")["caveats"].to_string();
    assert!(caveats.contains("use hints: shop/broker."), "{caveats}");
    let text = output(&folder, "").replace('\n', " ");
    assert!(text.contains("use hints: shop/broker."), "{text}");
}

#[test]
fn an_unready_pod_without_a_sample_is_a_caveat() {
    for has_sample in [true, false] {
        let mut objects = Workload::new("shop/web", [3, 2, 2], 100).objects();
        objects.retain(|it| has_sample || it["metadata"]["name"] != "web-p0");
        objects.last_mut().unwrap()["endpoints"][0]["conditions"] = json!({"ready": false});
        let items = [nodes(EQUAL_ZONES), on_cilium(), objects].concat();
        let report = recommend(&Folder::with("a", list("List", &items).to_string()), "");
        assert_eq!(outcomes(&report), "web=PreferSameZone");
        let caveats = report["caveats"].to_string();
        assert_eq!(
            caveats.contains("may be higher: shop/web"),
            !has_sample,
            "{caveats}"
        );
    }
}

#[test]
fn the_role_of_the_manual_lists_every_kind_of_route() {
    let role = documented::role("ClusterRole", &["The preview"]);
    let has = |list: &Value, item: &str| list.as_array().unwrap().contains(&json!(item));
    for (_, group, plural) in ROUTES {
        let mut rules = role["rules"].as_array().unwrap().iter();
        let is_listed =
            rules.any(|it| has(&it["apiGroups"], group) && has(&it["resources"], plural));
        assert!(is_listed, "{plural}.{group}");
    }
}
