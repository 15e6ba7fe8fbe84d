//! `explain --gains -o patch`, applied by the real `kubectl kustomize`.

use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};

use crate::chart::helm::output_of;
use crate::chart::tools::text_of;
use crate::support::plane;
use crate::support::program::{folder, zonewise};

fn explain(dir: &Path, arguments: &str) -> String {
    let mut command = zonewise();
    command.arg("explain").args(arguments.split(' '));
    output_of(&command.current_dir(dir).output().unwrap()).unwrap()
}

fn services(dir: &Path, arguments: &str) -> Vec<Value> {
    let report: Value = serde_json::from_str(&explain(dir, arguments)).unwrap();
    report["services"].as_array().unwrap().clone()
}

fn kustomize(dir: &Path) -> Result<String, String> {
    let mut kubectl = Command::new(plane::program());
    let built = kubectl.args(["kubectl", "kustomize"]).arg(dir).output();
    output_of(&built.unwrap())
}

#[test]
fn a_manifest_without_a_namespace_needs_a_patch_without_one() {
    let folder = folder();
    let dir = folder.path();
    let write = |name: &str, text: &str| std::fs::write(dir.join(name), text).unwrap();
    write("cluster.yaml", &text_of("examples/cluster.yaml"));
    let patch = explain(dir, "shop/blog -o patch -f cluster.yaml");
    let name = patch.lines().find_map(|line| line.strip_prefix("  name: "));
    let service = format!(
        "{{apiVersion: v1, kind: Service, metadata: {{name: {}}}}}",
        name.unwrap()
    );
    write("service.yaml", &service);
    let kustomization = json!({"namespace": "shop", "resources": ["service.yaml"], "patches": [{"path": "hints.yaml"}]});
    write("kustomization.yaml", &kustomization.to_string());
    write("hints.yaml", &patch);
    assert!(kustomize(dir).unwrap_err().contains("no matches"));
    assert!(patch.contains("delete that line"));
    write("hints.yaml", &patch.replace("  namespace: \"shop\"\n", ""));
    assert!(kustomize(dir).unwrap().contains("zonewise.dev/"));
}

#[test]
fn kustomize_applies_the_patch_and_each_service_gets_its_gain() {
    let folder = folder();
    let dir = folder.path();
    let write = |name: &str, text: &str| std::fs::write(dir.join(name), text).unwrap();
    write("cluster.yaml", &text_of("examples/cluster.yaml"));
    let patch = explain(dir, "-A --gains -o patch -f cluster.yaml");
    write("hints.yaml", &patch);
    let kustomization = json!({"resources": ["cluster.yaml"], "patches": [{"path": "hints.yaml"}]});
    write("kustomization.yaml", &kustomization.to_string());
    write("built.yaml", &kustomize(dir).unwrap());

    let before = services(dir, "-A -o json -f cluster.yaml");
    let after = services(dir, "-A -o json -f built.yaml");
    assert_eq!(before.len(), after.len());
    let mut patched = 0;
    for (before, after) in before.iter().zip(&after) {
        let name = [&before["namespace"], &before["name"]].map(|it| it.as_str().unwrap());
        if !patch.contains(&format!("# {}: in zone", name.join("/"))) {
            assert_eq!(after["after"], before["after"], "{name:?}");
        } else if before["gain"]["command"].is_string() {
            patched += 1;
            assert_eq!(after["heuristic"], "Overlap", "{name:?}");
            let share = |it: &Value| it["inZoneShare"].as_f64().unwrap();
            let difference = share(&after["after"]) - share(&before["gain"]);
            assert!(difference.abs() < 1e-9, "{name:?}: {difference}");
        }
    }
    assert!(patched >= 2, "{patch}");
}

#[test]
fn a_file_that_is_written_again_keeps_its_services_and_is_never_empty() {
    let folder = folder();
    let dir = folder.path();
    let write = |name: &str, text: &str| std::fs::write(dir.join(name), text).unwrap();
    let sample = text_of("examples/demo.yaml");
    let (objects, _metrics) = sample.split_once("---\napiVersion: metrics").unwrap();
    write("cluster.yaml", objects);
    let kustomization = json!({"resources": ["cluster.yaml"], "patches": [{"path": "hints.yaml"}]});
    write("kustomization.yaml", &kustomization.to_string());
    write("built.yaml", objects);
    // Each round reads what the last one has built, and its patch applies to the original manifests. With the default
    // mode, nothing gains.
    for (selection, opted_in) in [
        ("--default-mode Overlap", "cart"),
        ("shop/web", "cart web"),
        ("-A", "cart search web"),
        ("-A", "cart search web"),
    ] {
        let patch = explain(dir, &format!("--gains -o patch {selection} -f built.yaml"));
        write("hints.yaml", &patch);
        write("built.yaml", &kustomize(dir).unwrap());
        let all = services(dir, "-o json -f built.yaml");
        let found = all.iter().filter(|it| it["heuristic"] == "Overlap");
        let names: Vec<&str> = found.map(|it| it["name"].as_str().unwrap()).collect();
        assert_eq!(names.join(" "), opted_in, "{patch}");
    }
}
