//! Folders as other tools write them.

use std::os::unix::fs::symlink;

use serde_json::{Value, json};

use super::{assert_clean, read, report};
use crate::builders::Build as _;
use crate::cluster::{ZONES, balanced, service};
use crate::dumps::{Folder, documents, gzip, list, must_gather, objects, without, yaml};

fn velero() -> Folder {
    let folder = Folder::with("in/metadata/version", "1.1.0");
    for object in objects() {
        let name = object["metadata"]["name"].as_str().unwrap();
        for version in ["", "v1-preferredversion/"] {
            folder.add(
                &format!("in/resources/kind/{version}{name}.json"),
                object.to_string(),
            );
        }
    }
    let beta = balanced().with("/apiVersion", "discovery.k8s.io/v1beta1");
    folder.add("in/resources/kind/v1beta1/web.json", beta.to_string());
    folder
}

fn support_bundle() -> Folder {
    let items = without(&objects(), &["kind", "apiVersion"]);
    let folder = Folder::with(
        "in/analysis.json",
        r#"[{"name": "a", "severity": "debug"}]"#,
    );
    let add = |name: &str, value: Value| {
        folder.add(&format!("in/cluster-resources/{name}"), value.to_string())
    };
    add("nodes.json", json!(items[..3]));
    add(
        "services/shop.json",
        json!({"metadata": {}, "items": items[3..4]}),
    );
    add(
        "endpointslices/shop.json",
        list("EndpointSliceList", &items[4..]),
    );
    add("services/other-errors.json", json!(["forbidden"]));
    add("groups.json", Value::Null);
    add(
        "resources.json",
        json!([{"kind": "APIResourceList", "resources": []}]),
    );
    folder
}

fn repository() -> Folder {
    let all = objects();
    let folder = Folder::with("in/kustomization.yaml", "resources: [rest.yaml]\n");
    folder.add("in/Chart.yaml", "apiVersion: v1\nname: shop\n");
    folder.add("in/patch.yaml", "- {op: remove, path: /spec}\n");
    folder.add("in/._rest.yaml", [0, 5, 22, 7]);
    folder.add("in/SLICES.YAML", yaml(&all[4]));
    folder.add("in/rest.yaml.gz", gzip(documents(&all[..4])));
    folder
}

#[test]
fn the_folders_of_other_tools_are_read_and_the_rest_is_counted() {
    for (name, folder, skipped) in [
        ("must-gather", must_gather(), 3),
        ("Velero", velero(), 1),
        ("support bundle", support_bundle(), 4),
        ("repository", repository(), 4),
    ] {
        let input = read(&folder, &["in"]);
        assert_clean(&input, name);
        assert_eq!(input.skipped.files.len(), skipped, "{name}");
    }
}

#[test]
fn slices_beside_a_folder_do_not_hide_its_services() {
    let folder = Folder::with("slices.json", balanced().to_string());
    folder.add(
        "in/nodes.yaml",
        crate::cluster::nodes(&ZONES.map(|zone| (zone, 4))),
    );
    folder.add("in/shop/services.yaml", service("web", "Auto"));
    let report = report(&read(&folder, &["in", "slices.json"]));
    assert_eq!(report["services"][0]["decision"], "Hints");
}

#[test]
fn a_grant_in_a_file_of_its_own_counts() {
    let grant = json!({
        "apiVersion": "gateway.networking.k8s.io/v1beta1", "kind": "ReferenceGrant",
        "metadata": {"name": "edge", "namespace": "shop"},
        "spec": {"from": [{"kind": "HTTPRoute", "namespace": "edge"}], "to": [{"kind": "Service"}]},
    });
    let folder = Folder::with("in/cluster.yaml", documents(&objects()));
    folder.add("in/grant.yaml", yaml(&grant));
    let input = read(&folder, &["in"]);
    let of_files = read(&folder, &["in/cluster.yaml", "in/grant.yaml"]);
    assert!(input.proxied.knows_grants && input.skipped.files.is_empty());
    assert_eq!(input.proxied, of_files.proxied);
}

#[test]
fn links_to_folders_are_not_followed() {
    let folder = Folder::with("outside.yaml", documents(&objects()));
    let inside = folder.add("in/a/readme", "").with_file_name("");
    for (target, name) in [
        ("..", "up"),
        ("loop.yaml", "loop.yaml"),
        ("../../outside.yaml", "a.yaml"),
    ] {
        symlink(target, inside.join(name)).unwrap();
    }
    let input = read(&folder, &["in"]);
    assert_clean(&input, "links");
    assert_eq!(input.skipped.files.len(), 3);
}
