//! Folders as other tools write them.

use super::assert_clean;
use crate::binary::{Setup, replace, stderr};
use crate::cluster::{ZONES, balanced, hinted, service};
use crate::dumps::{Folder, documents, must_gather, objects};
use crate::wait::blocking::eventually;

#[test]
fn the_unrelated_files_of_a_folder_are_counted() {
    let folder = must_gather();
    let report = folder.report("-f in");
    assert_clean(&report, "must-gather");
    assert_eq!(report["input"]["skippedFiles"], 3);
    let demo = folder.run("demo --once -f in");
    let lines = stderr(&demo).lines().count();
    assert_eq!((demo.status.code(), lines), (Some(0), 1));
}

#[test]
fn subfolders_are_read_on_request_and_the_top_level_counts() {
    let folder = Folder::with("in/all.yaml", documents(&objects()));
    folder.add(
        "in/old/a.yaml",
        service("web", "Disabled") + &service("api", "Auto"),
    );
    folder.add("in/.git/a.yaml", service("hidden", "Auto"));
    let top = folder.report("-f in");
    assert_clean(&top, "top level");
    assert_eq!(top["input"]["skippedFolders"], 1);
    let all = folder.report("-R -f in");
    assert_eq!(all["totals"]["services"], 2);
    assert_eq!(all["services"][1]["decision"], "Hints");
    assert_eq!(all["input"]["warnings"].as_array().unwrap().len(), 1);
}

#[test]
fn serve_ignores_subfolders_if_the_top_level_has_nodes_and_services() {
    let nodes = |zones: &[(&str, u32)]| crate::cluster::nodes(zones);
    let folder = Folder::with(
        "in/all.yaml",
        nodes(&ZONES.map(|zone| (zone, 4))) + &service("web", "Auto"),
    );
    folder.add("in/old/nodes.yaml", nodes(&[("zone-d", 40)]));
    folder.add("in/old/broken.yaml", "kind: [\n");
    let path = folder.0.path().join("in").display().to_string();
    let serve = Setup::new().flag("--from-files", path).start();
    assert_eq!(
        serve.create(&balanced()).stored,
        hinted(&balanced(), &ZONES)
    );
}

#[test]
fn a_broken_file_in_a_folder_is_a_warning_except_for_serve() {
    for broken in [
        "kind: [\n",
        "connection refused\n",
        "Error from server (Forbidden): namespaces is forbidden\n",
        "apiVersion: v1\nitems: []\n",
    ] {
        let folder = must_gather();
        folder.add("in/image/broken.yaml", broken);
        let report = folder.report("-f in");
        assert_eq!(report["services"][0]["decision"], "Hints");
        let warning = report["input"]["warnings"][0].as_str().unwrap();
        assert!(warning.contains("broken.yaml:1"), "{warning}");
        assert_eq!(folder.status("explain -f in --fail-on strip"), 2);
        let path = folder.0.path().join("in").display().to_string();
        let refusal = Setup::new().flag("--from-files", path).fail();
        assert!(refusal.0 == Some(2) && refusal.1.contains("broken.yaml:1"));
    }
}

#[test]
fn serve_follows_the_files_in_subfolders() {
    let folder = must_gather();
    let path = folder.0.path().join("in");
    let setup = Setup::new().flag("--from-files", path.display().to_string());
    let serve = setup.start();
    assert_eq!(
        serve.create(&balanced()).stored,
        hinted(&balanced(), &ZONES)
    );
    let services = path.join("image/namespaces/shop/core/services.yaml");
    replace(&services, service("web", "Disabled"));
    eventually("the opt-out applies", || {
        let stored = serve.create(&balanced()).stored;
        (stored == balanced())
            .then_some(())
            .ok_or(stored.to_string())
    });
}

#[test]
fn a_folder_without_objects_says_so_before_it_names_a_file() {
    let folder = Folder::with("in/a.yaml", "Some notes\n");
    folder.add("in/b.json", "{\"name\": \"web\"}");
    let output = folder.run("explain -f in");
    assert_eq!(output.status.code(), Some(2));
    let error = stderr(&output);
    assert!(
        error.starts_with("error: in: no Node, Service or EndpointSlice found"),
        "{error}"
    );
    assert!(error.contains("in/a.yaml:1"), "{error}");
}
