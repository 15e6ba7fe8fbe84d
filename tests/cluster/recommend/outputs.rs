//! The files and the script of `recommend`, through the real Kustomize and kubectl.

use std::process::Command;

use serde_json::{Value, json};
use zonewise_test_support::builders::{Build as _, service};
use zonewise_test_support::dumps::{Folder, documents};
use zonewise_test_support::workloads::{SAFETY_NET, SPREAD, TOPOLOGY_MODE, Workload, dump, nodes};

use super::tools::kustomize;
use crate::chart::helm::output_of;
use crate::support::plane::{self, Plane};

/// Overlap skips a gRPC Service, so a quiet one gets `PreferSameZone`.
pub(super) fn quiet(key: &str) -> Workload {
    let grpc = json!({"spec": {"ports": [{"name": "grpc", "port": 80}]}});
    Workload::new(key, [2; 3], 100).merged(&grpc)
}

fn loaded(key: &str) -> Workload {
    Workload::new(key, [2; 3], 450)
}

pub(super) fn zonewise(workloads: &[Workload], arguments: &str) -> String {
    let folder = Folder::with("a", dump(&nodes([8; 3]), workloads));
    output_of(&folder.run(&format!("{arguments} -f a"))).unwrap()
}

/// Builds an `overlay` of a base with the `manifests`, and with `file` as its transformer.
pub(super) fn build(manifests: &[Value], overlay: &Value, file: &str) -> Vec<Value> {
    let folder = Folder::with("base/all.yaml", documents(manifests));
    folder.add("base/kustomization.yaml", "resources: [all.yaml]");
    let lists = json!({"resources": ["../base"], "transformers": ["hints.yaml"]});
    folder.add(
        "overlay/kustomization.yaml",
        lists.merged(overlay).to_string(),
    );
    folder.add("overlay/hints.yaml", file);
    let [older, newer] = kustomize(&folder, "overlay", &[]);
    assert_eq!(older, newer);
    newer
}

pub(super) fn manifest(name: &str) -> Value {
    service(name).without("/metadata/namespace")
}

/// `name=annotations` for each object. A field shows as `+`.
pub(super) fn settings(built: &[Value]) -> Vec<String> {
    let describe = |object: &Value| {
        let annotations = object["metadata"]["annotations"].as_object();
        let values = annotations
            .into_iter()
            .flatten()
            .map(|(_, it)| it.as_str().unwrap());
        let mut values: Vec<_> = values.collect();
        if object["spec"]["trafficDistribution"].is_string() {
            values.push("+");
        }
        format!(
            "{}={}",
            object["metadata"]["name"].as_str().unwrap(),
            values.join(" ")
        )
    };
    let mut all: Vec<_> = built.iter().map(describe).collect();
    all.sort();
    all
}

pub(super) fn in_shop() -> Value {
    json!({"namespace": "shop"})
}

#[test]
fn the_file_applies_after_the_namespace_and_skips_what_the_kustomization_lacks() {
    let workloads = [
        quiet("shop/web"),
        loaded("shop/api"),
        quiet("shop/elsewhere"),
    ];
    let file = zonewise(&workloads, "recommend -o kustomize");
    let manifests = [
        manifest("web"),
        manifest("web-admin"),
        service("api").in_namespace("base"),
    ];
    assert_eq!(
        settings(&build(&manifests, &in_shop(), &file)),
        ["api=zonewise.dev/Overlap", "web-admin=", "web=true +"]
    );
    // The heading says that a Service without a namespace needs `-n`.
    assert_eq!(
        settings(&build(&[manifest("web")], &json!({}), &file)),
        ["web="]
    );
}

#[test]
fn a_file_for_one_namespace_does_not_match_the_namespace_of_a_base() {
    // One pod gets no action.
    let workloads = [quiet("dev/web"), Workload::new("shop/web", [1, 0, 0], 100)];
    let base = [service("web").in_namespace("dev")];
    for (selection, expected) in [("-A", "web=true +"), ("-n shop", "web=")] {
        let file = zonewise(&workloads, &format!("recommend -o kustomize {selection}"));
        assert_eq!(settings(&build(&base, &in_shop(), &file)), [expected]);
    }
}

#[test]
fn the_file_works_in_the_overlay_that_adds_a_prefix() {
    let file = zonewise(&[quiet("shop/eu-web")], "recommend -o kustomize");
    let overlay = json!({"namespace": "shop", "namePrefix": "eu-"});
    assert_eq!(
        settings(&build(&[manifest("web")], &overlay, &file)),
        ["eu-web=true +"]
    );
}

#[test]
fn similar_names_stay_apart_and_a_knative_service_stays_as_it_is() {
    let file = zonewise(
        &[quiet("a-b/c"), quiet("a/b-c"), quiet("no/1")],
        "recommend -o kustomize",
    );
    let knative = json!({
        "apiVersion": "serving.knative.dev/v1", "kind": "Service",
        "metadata": {"name": "c", "namespace": "a-b"},
    });
    let manifests = [
        service("c").in_namespace("a-b"),
        service("b-c").in_namespace("a"),
        service("1").in_namespace("no"),
        knative,
    ];
    assert_eq!(
        settings(&build(&manifests, &json!({}), &file)),
        ["1=true +", "b-c=true +", "c=", "c=true +"]
    );
}

#[test]
fn a_later_file_keeps_the_settings_and_leaves_a_spread_to_its_owner() {
    let done = quiet("shop/web")
        .in_same_zone()
        .annotated(SAFETY_NET, "true");
    let opted_in = |key| loaded(key).annotated(TOPOLOGY_MODE, "zonewise.dev/Overlap");
    let workloads = [
        done,
        opted_in("shop/api"),
        opted_in("shop/own").annotated(SPREAD, "100%"),
    ];
    let manifests = [
        manifest("web"),
        manifest("api"),
        manifest("own").annotated(SPREAD, "90%"),
    ];
    let file = zonewise(&workloads, "recommend -o kustomize");
    assert_eq!(
        settings(&build(&manifests, &in_shop(), &file)),
        [
            "api=zonewise.dev/Overlap",
            "own=zonewise.dev/Overlap 90%",
            "web=true +",
        ]
    );
}

/// Runs a script in which `kubectl` reaches the control plane.
fn run_script(plane: &Plane, script: &str) -> Result<String, String> {
    let script = format!("kubectl() {{ \"$0\" kubectl \"$@\"; }}\n{script}");
    let mut shell = Command::new("sh");
    shell.args(["-ec", &script]).arg(plane::program());
    output_of(
        &shell
            .env("KUBECONFIG", plane.kubeconfig())
            .output()
            .unwrap(),
    )
}

pub async fn the_script_and_its_undo_work() {
    let plane = Plane::shared().await;
    let run = |script: &str| run_script(&plane, script);
    let names = ["api", "local", "web"];
    run("kubectl create namespace advised").unwrap();
    for name in names {
        let spec = json!({"clusterIP": null, "selector": {"app": name}, "ports": [{"port": 80}]});
        let service = service(name)
            .in_namespace("advised")
            .merged(&json!({"spec": spec}));
        run(&format!("echo '{service}' | kubectl apply -f -")).unwrap();
    }
    let services = || {
        let list = run("kubectl -n advised get services -o json --show-managed-fields").unwrap();
        let mut list: Value = serde_json::from_str(&list).unwrap();
        let mut items: Vec<Value> = serde_json::from_value(list["items"].take()).unwrap();
        for item in &mut items {
            let annotations = item["metadata"]["annotations"].as_object_mut().unwrap();
            annotations.remove("kubectl.kubernetes.io/last-applied-configuration");
        }
        items
    };
    let undo = |script: &str| {
        let commands = script.lines().filter_map(|it| it.strip_prefix("# undo: "));
        run(&commands.collect::<Vec<_>>().join("\n")).unwrap();
    };

    let workloads = [
        loaded("advised/api"),
        loaded("advised/local").in_same_zone(),
        quiet("advised/web"),
    ];
    let script = zonewise(&workloads, "recommend -o kubectl --safety-net=false");
    run(&script).unwrap();
    let changed = ["api=zonewise.dev/Overlap", "local=true", "web=true +"];
    assert_eq!(settings(&services()), changed);
    // Flux removes the fields of kubectl's own managers.
    for service in services() {
        let mut managers = service["metadata"]["managedFields"]
            .as_array()
            .unwrap()
            .iter();
        assert!(managers.any(|it| it["manager"] == "zonewise"), "{service}");
    }

    undo(&script);
    assert_eq!(settings(&services()), ["api=", "local=", "web="]);
}

pub async fn the_line_that_states_a_protocol_changes_only_that() {
    let plane = Plane::shared().await;
    let run = |script: &str| run_script(&plane, script).unwrap();
    let mut ports = json!([
        {"name": "metrics", "port": 9090, "protocol": "TCP", "targetPort": 9090},
        {"name": "http", "port": 80, "protocol": "TCP", "targetPort": 8080},
    ]);
    let web = loaded("stated/web").without_probe();
    let web = web.merged(&json!({"spec": {"ports": ports}}));
    let service = web.service.clone().without("/spec/clusterIP");
    run("kubectl create namespace stated");
    run(&format!("echo '{service}' | kubectl apply -f -"));

    let report: Value = serde_json::from_str(&zonewise(&[web], "recommend -o json")).unwrap();
    let command = &report["services"][0]["protocolGain"]["command"];
    run(command.as_str().unwrap());
    let stored = run("kubectl -n stated get service web -o json");
    let stored: Value = serde_json::from_str(&stored).unwrap();
    ports[1]["appProtocol"] = "http".into();
    assert_eq!(stored["spec"]["ports"], ports);
}
