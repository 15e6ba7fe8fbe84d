//! The output of `recommend` under the tools that teams use: two versions of Kustomize, with and
//! without charts, and the manual's recipes for Helm.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use serde_json::{Value, json};
use zonewise_hints::cluster::metadata::annotations::HEURISTIC;
use zonewise_test_support::builders::{Build as _, service};
use zonewise_test_support::dumps::{Folder, documents};
use zonewise_test_support::program::binary;
use zonewise_test_support::workloads::{SAFETY_NET, Workload, dump, nodes};

use super::outputs::{build, in_shop, manifest, quiet, settings, zonewise};
use crate::chart::helm::{Helm, output_of, text};
use crate::chart::tools::{text_of, tool};
use crate::support::plane::{self, Plane};
use crate::support::wait::eventually;

/// Builds a kustomization with Kustomize 5.7, and with the 5.8 of the control plane's kubectl.
pub(super) fn kustomize(folder: &Folder, path: &str, flags: &[&str]) -> [Vec<Value>; 2] {
    let mut older = Command::new(tool(
        "ZONEWISE_KUSTOMIZE",
        "kustomize",
        "v5.7.",
        "kustomize",
    ));
    older.arg("build");
    let mut newer = Command::new(plane::program());
    newer.args(["kubectl", "kustomize"]);
    [older, newer].map(|mut command| {
        command.args(flags);
        let built = command.arg(folder.0.path().join(path)).output();
        serde_saphyr::from_multiple(&output_of(&built.unwrap()).unwrap()).unwrap()
    })
}

/// The file for these Services of the namespace `shop`. Each gets the field and the net.
fn file_for(names: &[&str]) -> String {
    let workloads: Vec<_> = names
        .iter()
        .map(|it| quiet(&format!("shop/{it}")))
        .collect();
    zonewise(&workloads, "recommend -n shop -o kustomize")
}

fn add_chart(folder: &Folder, path: &str, templates: &[Value]) {
    let chart = "{apiVersion: v2, name: app, version: 1.0.0}";
    folder.add(&format!("{path}/Chart.yaml"), chart);
    folder.add(&format!("{path}/values.yaml"), "{}");
    folder.add(&format!("{path}/templates/all.yaml"), documents(templates));
}

#[test]
fn the_file_changes_nothing_but_its_settings() {
    let ports =
        json!([{"name": "dns", "port": 53, "protocol": "UDP"}, {"name": "tcp", "port": 53}]);
    let manifests = [
        manifest("dns").with("/spec/ports", ports),
        manifest("null").with("/metadata/annotations", Value::Null),
        manifest("own")
            .annotated("team", "on")
            .annotated("port", "080"),
    ];
    let ours = json!({
        "metadata": {"annotations": {SAFETY_NET: "true"}},
        "spec": {"trafficDistribution": "PreferClose"},
    });
    let file = file_for(&["dns", "null", "own"]);
    for overlay in [in_shop(), json!({})] {
        let before = build(&manifests, &overlay, "");
        let expected: Vec<_> = before.into_iter().map(|it| it.merged(&ours)).collect();
        assert_eq!(build(&manifests, &overlay, &file), expected);
    }
}

#[test]
fn the_namespace_of_a_base_does_not_count() {
    let base = [service("web").in_namespace("base")];
    let file = file_for(&["web"]);
    for (namespace, expected) in [("shop", "web=true +"), ("blog", "web=")] {
        let overlay = json!({"namespace": namespace});
        assert_eq!(settings(&build(&base, &overlay, &file)), [expected]);
    }
}

#[test]
fn a_target_matches_only_whole_names() {
    let manifests = [
        manifest("web"),
        manifest("web-admin"),
        manifest("old-web"),
        service("api").in_namespace("shop-2"),
        service("api").in_namespace("no-default"),
    ];
    let built = build(&manifests, &json!({}), &file_for(&["api", "web"]));
    assert_eq!(
        settings(&built),
        ["api=", "api=", "old-web=", "web-admin=", "web=true +"]
    );
}

#[test]
fn a_root_over_several_overlays_changes_only_the_namespace_of_the_file() {
    let namespaces = ["shop", "blog", "sho", "shoe", "shop-2", "d", "defaults"];
    let folder = Folder::with("base/all.yaml", documents(&[manifest("web")]));
    folder.add("base/kustomization.yaml", "resources: [all.yaml]");
    let root = json!({"resources": namespaces, "transformers": ["hints.yaml"]});
    folder.add("kustomization.yaml", root.to_string());
    for prefix in ["", "eu-"] {
        for namespace in namespaces {
            let overlay =
                json!({"namespace": namespace, "namePrefix": prefix, "resources": ["../base"]});
            folder.add(
                &format!("{namespace}/kustomization.yaml"),
                overlay.to_string(),
            );
        }
        folder.add("hints.yaml", file_for(&[&format!("{prefix}web")]));
        for mut built in kustomize(&folder, ".", &[]) {
            built.retain(|it| !it["metadata"]["annotations"].is_null());
            assert_eq!(settings(&built), [format!("{prefix}web=true +")]);
            assert_eq!(built[0]["metadata"]["namespace"], "shop");
        }
    }
}

#[test]
fn the_file_for_default_changes_no_namesake_in_another_overlay() {
    let folder = Folder::with("base/all.yaml", documents(&[manifest("web")]));
    folder.add("base/kustomization.yaml", "resources: [all.yaml]");
    let root = json!({"resources": ["default", "blog"], "transformers": ["hints.yaml"]});
    folder.add("kustomization.yaml", root.to_string());
    for namespace in ["default", "blog"] {
        let overlay = json!({"namespace": namespace, "resources": ["../base"]});
        let path = format!("{namespace}/kustomization.yaml");
        folder.add(&path, overlay.to_string());
    }
    let file = zonewise(&[quiet("default/web")], "recommend -n default -o kustomize");
    folder.add("hints.yaml", file);
    for mut built in kustomize(&folder, ".", &[]) {
        built.retain(|it| !it["metadata"]["annotations"].is_null());
        assert_eq!(settings(&built), ["web=true +"]);
        assert_eq!(built[0]["metadata"]["namespace"], "default");
    }
}

#[test]
#[ignore = "needs helm 3: make ci"]
fn the_services_of_a_chart_get_their_changes_in_the_overlay_and_in_a_root() {
    // Kustomize 5.7 can't run Helm 4.
    let helm = text(Helm::three().program());
    let flags = ["--enable-helm", "--helm-command", &helm];
    let templates = [
        manifest("web"),
        service("named").in_namespace("{{ .Release.Namespace }}"),
    ];
    let operations = json!([{"op": "add", "path": "/spec/type", "value": "NodePort"}]);
    let patch = json!({"target": {"name": "web"}, "patch": operations.to_string()});
    for (place, prefix, patches) in [
        ("shop", "", json!([])),
        ("shop", "", json!([patch])),
        ("shop", "eu-", json!([])),
        (".", "eu-", json!([])),
    ] {
        let folder = Folder::new();
        add_chart(&folder, "shop/charts/app", &templates);
        let overlay = json!({
            "namespace": "shop", "namePrefix": prefix, "patches": patches,
            "helmCharts": [{"name": "app", "releaseName": "app"}],
        });
        for (path, mut kustomization) in [("shop", overlay), (".", json!({"resources": ["shop"]}))]
        {
            if path == place {
                kustomization["transformers"] = json!(["hints.yaml"]);
            }
            folder.add(
                &format!("{path}/kustomization.yaml"),
                kustomization.to_string(),
            );
        }
        let [named, web] = ["named", "web"].map(|it| format!("{prefix}{it}"));
        folder.add(&format!("{place}/hints.yaml"), file_for(&[&named, &web]));
        for built in kustomize(&folder, ".", &flags) {
            assert_eq!(
                settings(&built),
                [&named, &web].map(|it| format!("{it}=true +"))
            );
        }
    }
}

/// A shell in a folder of its own, with kubectl, Helm 4 and zonewise. zonewise reads a dump,
/// because the Services have no pods.
struct Terminal {
    plane: Arc<Plane>,
    folder: Folder,
    namespace: &'static str,
}

impl Terminal {
    async fn open(namespace: &'static str, workloads: &[Workload]) -> Self {
        let folder = Folder::with("dump.json", dump(&nodes([8; 3]), workloads));
        let add_program = |name: &str, program: &Path, arguments: &str| {
            let script = format!("#!/bin/sh\nexec '{}' {arguments}\n", program.display());
            let path = folder.add(&format!("bin/{name}"), script);
            std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o755)).unwrap();
        };
        add_program("kubectl", &plane::program(), r#"kubectl "$@""#);
        add_program("helm", Helm::four().program(), r#""$@""#);
        add_program("zonewise", binary().as_ref(), r#""$@" -f dump.json"#);
        let terminal = Self {
            plane: Plane::shared().await,
            folder,
            namespace,
        };
        terminal.run("kubectl create namespace shop").unwrap();
        terminal
    }

    /// Runs commands that are written for the namespace `shop`.
    fn run(&self, commands: &str) -> Result<String, String> {
        let commands = commands.replace("shop", self.namespace);
        let mut shell = zonewise_test_support::program::unconfigured(Command::new("sh"));
        shell.args(["-ec", &format!("PATH=$PWD/bin:$PATH\n{commands}")]);
        shell.current_dir(&self.folder.0);
        shell.env("HOME", self.folder.0.path());
        shell.env("KUBECONFIG", self.plane.kubeconfig());
        output_of(&shell.output().unwrap())
    }

    /// The Services by their names, without Helm's annotations.
    fn services(&self) -> Vec<Value> {
        let list = self.run("kubectl -n shop get services -o json").unwrap();
        let mut list: Value = serde_json::from_str(&list).unwrap();
        let mut items: Vec<Value> = serde_json::from_value(list["items"].take()).unwrap();
        for item in &mut items {
            let metadata = item["metadata"].as_object_mut().unwrap();
            metadata.remove("resourceVersion");
            if let Some(Value::Object(annotations)) = metadata.get_mut("annotations") {
                annotations.retain(|key, _| !key.starts_with("meta.helm.sh/"));
            }
        }
        items
    }
}

/// The shell blocks of a section of the manual's page on `recommend`.
fn recipes<const N: usize>(heading: &str) -> [String; N] {
    let page = text_of("docs/recommend.md");
    let (_, rest) = page.split_once(&format!("# {heading}\n")).unwrap();
    let section = rest.split("\n##").next().unwrap();
    let blocks = section.split("```sh\n").skip(1);
    let blocks = blocks.map(|it| it.split_once("```").unwrap().0.to_owned());
    blocks.collect::<Vec<_>>().try_into().unwrap()
}

/// What an API server needs in a Service.
fn creatable(service: Value) -> Value {
    service.merged(&json!({"spec": {"clusterIP": null, "ports": [{"port": 80}]}}))
}

pub async fn the_undo_skips_a_service_that_is_gone_and_restores_the_rest() {
    let too_small_for_auto = |key| Workload::new(key, [2, 2, 1], 450);
    let workloads = [
        quiet("undone/api"),
        too_small_for_auto("undone/replaced").annotated(HEURISTIC, "Auto"),
        too_small_for_auto("undone/spelled").annotated(HEURISTIC, "Auto\n"),
        quiet("undone/web"),
    ];
    let terminal = Terminal::open("undone", &workloads).await;
    let manifests = workloads.map(|it| creatable(it.service));
    terminal.folder.add("all.yaml", documents(&manifests));
    terminal.run("kubectl create -f all.yaml").unwrap();
    let before = terminal.services();

    let [apply] = recipes("With kubectl");
    let [undo] = recipes("Undo");
    terminal.run(&apply).unwrap();
    for (changed, original) in terminal.services().iter().zip(&before) {
        assert_ne!(changed, original);
    }
    // A second run must not erase the undo.
    let refusal = terminal.run(&apply).unwrap_err();
    assert!(refusal.contains("recommended.sh"), "{refusal}");
    // Only a Service that is gone may be skipped.
    let as_stranger = undo.replace("| sh", "| sed 's/kubectl/& --as nobody/g' | sh");
    let refusal = terminal.run(&as_stranger).unwrap_err();
    assert!(refusal.contains("Forbidden"), "{refusal}");

    terminal.run("kubectl -n shop delete service api").unwrap();
    terminal.run(&undo).unwrap();
    assert_eq!(terminal.services(), before[1..]);
}

pub async fn the_recipes_for_helm_work_and_can_be_undone() {
    let terminal = Terminal::open("charted", &[quiet("charted/web")]).await;
    let web = creatable(manifest("web"));
    let write_chart = |service: Value| add_chart(&terminal.folder, "chart", &[service]);
    let after = |commands: &str| {
        terminal.run(commands).unwrap();
        settings(&terminal.services()).join(", ")
    };
    let [script] = recipes("With kubectl");
    let [undo_script] = recipes("Undo");
    let [force] = recipes("With Helm");
    let upgrade = force.replace(" --force-conflicts", "");
    write_chart(web.clone());
    assert_eq!(after("helm install web ./chart -n shop"), "web=");

    assert_eq!(after(&script), "web=true +");
    write_chart(web.clone().labelled("version", "2"));
    assert_eq!(after(&upgrade), "web=true +");
    assert_eq!(after("helm rollback web -n shop"), "web=true +");
    assert_eq!(after(&undo_script), "web=");

    terminal.run("rm recommended.sh").unwrap();
    terminal.run(&script).unwrap();
    write_chart(web.distribution("PreferSameZone"));
    let refusal = terminal.run(&upgrade).unwrap_err();
    assert!(refusal.contains("conflict"), "{refusal}");
    terminal.run(&force).unwrap();
    let field = &terminal.services()[0]["spec"]["trafficDistribution"];
    assert_eq!(field, "PreferSameZone");
}

pub async fn the_dump_of_the_manual_adds_the_routes_that_the_cluster_has() {
    let terminal = Terminal::open("routed", &[quiet("routed/web")]).await;
    let page = text_of("docs/cli.md");
    let lines: Vec<_> = page
        .lines()
        .skip_while(|it| !it.starts_with("kubectl api-resources"))
        .take(3)
        .collect();
    let command = lines.join("\n").replace("cluster.json", "dump.json");
    let (filter, _) = lines[1].split_once(" kinds.txt").unwrap();
    for (_, group, plural) in zonewise_hints::cluster::facts::signs::routes::ROUTES {
        let found = terminal.run(&format!("echo {plural}.{group} | {filter}"));
        // The first command of the dump has the Ingresses.
        assert_eq!(found.is_ok(), plural != "ingresses", "{plural}.{group}");
    }
    let action = || {
        let report = terminal.run("zonewise recommend -o json").unwrap();
        serde_json::from_str::<Value>(&report).unwrap()["services"][0]["action"].take()
    };
    terminal.run(&command).unwrap();
    assert_eq!(action(), "PreferSameZone");

    let schema = json!({"type": "object", "x-kubernetes-preserve-unknown-fields": true});
    let definition = json!({
        "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
        "metadata": {"name": "targetgroupbindings.eks.amazonaws.com"},
        "spec": {
            "group": "eks.amazonaws.com", "scope": "Namespaced",
            "names": {"plural": "targetgroupbindings", "kind": "TargetGroupBinding"},
            "versions": [{"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": schema}}],
        },
    });
    let binding = json!({
        "apiVersion": "eks.amazonaws.com/v1", "kind": "TargetGroupBinding",
        "metadata": {"name": "web", "namespace": "routed"}, "spec": {"serviceRef": {"name": "web"}},
    });
    terminal.folder.add("kind.json", definition.to_string());
    terminal.folder.add("binding.json", binding.to_string());
    terminal.run("kubectl create -f kind.json").unwrap();
    eventually("the kind is served", async || {
        terminal.run("kubectl create -f binding.json")
    })
    .await;
    terminal.run(&command).unwrap();
    terminal.run("kubectl delete -f kind.json").unwrap();
    assert_eq!(action(), "None");
}
