//! How the command line names files, Services and the namespace.

use serde_json::json;

use super::assert_clean;
use crate::binary::stderr;
use crate::builders::Build as _;
use crate::cluster::service;
use crate::dumps::{Folder, documents, objects};

fn two_files() -> Folder {
    let all = objects();
    let folder = Folder::with("a.yaml", documents(&all[..3]));
    folder.add("rest/b.yaml", documents(&all[3..]));
    folder
}

#[test]
fn one_flag_takes_several_files() {
    let folder = two_files();
    folder.add("off.yaml", service("web", "Disabled"));
    for arguments in [
        "-f rest a.yaml",
        "-f a.yaml rest/",
        "-f a.yaml ./rest web",
        "-f a.yaml shop/web rest/b.yaml",
        "-f a.yaml,rest",
        "services/web -f a.yaml rest/b.yaml",
        "services/web -n shop -f a.yaml rest/b.yaml",
    ] {
        assert_clean(&folder.report(arguments), arguments);
    }
    let in_order = folder.report("-f a.yaml off.yaml -f rest");
    assert_eq!(in_order["services"][0]["decision"], "Hints");
    assert_eq!(folder.status("demo --once -f a.yaml rest"), 0);
}

#[test]
fn a_valid_name_is_a_service_even_if_a_file_has_that_name() {
    let folder = two_files();
    folder.add("web", "broken: [");
    assert_clean(&folder.report("-f a.yaml -f rest web"), "name");
}

#[test]
fn objects_without_a_namespace_go_into_that_of_the_flag() {
    let all = objects().into_iter();
    let all: Vec<_> = all
        .map(|it| it.with("/metadata/namespace", json!(null)))
        .collect();
    let folder = Folder::with("a", documents(&all));
    assert_clean(&folder.report("-f a -n shop"), "-n");
    for arguments in ["-f a", "-f a -n shop -A"] {
        assert_eq!(
            folder.report(arguments)["services"][0]["namespace"],
            "default"
        );
    }
}

#[test]
fn a_file_without_its_flag_is_pointed_out_before_a_cluster_is_needed() {
    let folder = two_files();
    for name in [
        "a.yaml",
        "rest/b.yaml",
        "rest/",
        "./rest",
        "rest",
        "missing.yaml",
    ] {
        let output = folder.run(&format!("explain {name}"));
        assert_eq!(output.status.code(), Some(2));
        assert!(
            stderr(&output).contains("put -f before it"),
            "{}",
            stderr(&output)
        );
    }
}

#[test]
fn a_limit_cuts_full_records_but_not_their_totals() {
    let folder = Folder::new();
    let example = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/cluster.yaml");
    let all = folder.report(&format!("--sort problems -f {example}"));
    let cut = folder.report(&format!("--sort problems --limit 2 -f {example}"));
    assert_eq!(
        cut["services"],
        json!(all["services"].as_array().unwrap()[..2])
    );
    assert_eq!(cut["totals"], all["totals"]);
}
