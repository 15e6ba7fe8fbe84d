//! The version of the chart, and which image its pods may pull.

use std::collections::BTreeSet;
use std::process::Command;

use serde_json::{Value, json};
use tempfile::TempDir;
use zonewise_test_support::released::Interface;

use super::helm::{Helm, Release};
use super::refusals::{refused, refused_by_schema};
use super::tools::{chart_with_values, text_of};
use super::values::{at, merged};

each_helm!(
    no_pod_pulls_from_the_default_address,
    reused_values_do_not_pull_from_it_either,
    other_images_keep_their_pull_policy,
    a_published_chart_pulls_its_image_by_digest,
    a_repository_with_a_host_is_the_whole_name,
    a_tag_of_digits_keeps_its_digits,
    a_tag_may_end_with_a_digest,
);

const VERSION: &str = env!("CARGO_PKG_VERSION");
const DIGEST: &str = "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";

/// The image and the pull policy, which the replicas, the test pod and the cleanup Job must share.
fn image_and_policy(helm: &Helm, release: &Release, values: &Value) -> [String; 2] {
    let values = merged(values, &at("cleanup.enabled", json!(true)));
    let text = helm.template(release, &values).expect("the chart renders");
    let objects: Vec<Value> = serde_saphyr::from_multiple(&text).expect("it is YAML");
    let mut found = Vec::new();
    for object in &objects {
        let pod = object.pointer("/spec/template").unwrap_or(object);
        for container in pod["spec"]["containers"].as_array().into_iter().flatten() {
            let field = |key: &str| container[key].as_str().expect("it is set").to_owned();
            found.push([field("image"), field("imagePullPolicy")]);
        }
    }
    assert_eq!(found.len(), 3, "{found:?}");
    assert_eq!(BTreeSet::from_iter(&found).len(), 1, "{found:?}");
    found.remove(0)
}

#[test]
fn the_crates_the_chart_and_the_changelog_have_one_version() {
    let chart: Value = serde_saphyr::from_str(&text_of("charts/zonewise/Chart.yaml")).unwrap();
    assert_eq!(chart["version"], VERSION);
    assert_eq!(chart["appVersion"], VERSION);

    let manifest = text_of("Cargo.toml");
    for line in manifest.lines().filter(|it| it.starts_with("zonewise-")) {
        // The support crate of the tests is not published.
        let is_dependency = line.contains("path =") && !line.contains("tests/support");
        assert!(
            !is_dependency || line.contains(&format!("{VERSION}\"")),
            "{line}"
        );
    }

    let examples = text_of("examples/README.md");
    assert!(examples.contains(&format!("docker-image zonewise:{VERSION}\n")));

    let changelog = text_of("CHANGELOG.md");
    let mut headings = changelog.lines().filter_map(|it| it.strip_prefix("## "));
    assert_eq!(headings.find(|it| *it != "Unreleased"), Some(VERSION));
}

fn no_pod_pulls_from_the_default_address(helm: &Helm) {
    let default = image_and_policy(helm, &Release::usual(), &json!({}));
    assert_eq!(
        default,
        [&format!("ghcr.io/zonewise/zonewise:{VERSION}"), "Never"]
    );
    for values in [
        json!({"image": {"pullPolicy": "Always", "tag": "latest"}}),
        json!({"image": {"registry": "", "repository": "ghcr.io/zonewise/zonewise"}}),
        json!({"image": {"repository": "ghcr.io/zonewise/zonewise"}}),
        json!({"image": {"repository": "ghcr.io:443/zonewise/other"}}),
        json!({"image": {"registry": null}}),
        json!({"image": {"registry": "GHCR.io:443"}}),
        json!({"image": {"registry": ""}}),
        json!({"image": {"registry": "docker.io"}}),
        json!({"image": {"repository": "docker.io/zonewise/zonewise"}}),
        json!({"image": {"repository": "index.docker.io/zonewise/zonewise"}}),
        json!({"global": {"imageRegistry": "ghcr.io/"}}),
        json!({"image": {"registry": "mirror.example"}, "global": {"imageRegistry": "ghcr.io"}}),
    ] {
        let [_, policy] = image_and_policy(helm, &Release::usual(), &values);
        assert_eq!(policy, "Never", "{values}");
    }
}

fn reused_values_do_not_pull_from_it_either(helm: &Helm) {
    let folder = TempDir::new().unwrap();
    let release = Release {
        chart: chart_with_values(folder.path(), &Interface::last().path("values.yaml")),
        ..Release::usual()
    };
    let [_, policy] = image_and_policy(helm, &release, &json!({}));
    assert_eq!(policy, "Never");
}

fn other_images_keep_their_pull_policy(helm: &Helm) {
    for values in [
        at("image.registry", json!("mirror.example")),
        at("image.repository", json!("zonewise-fork/zonewise")),
        json!({"image": {"registry": "", "repository": "zonewise"}}),
        at("image.digest", json!(DIGEST)),
        at("global.imageRegistry", json!("mirror.example")),
    ] {
        let [_, policy] = image_and_policy(helm, &Release::usual(), &values);
        assert_eq!(policy, "IfNotPresent", "{values}");
    }
}

fn a_repository_with_a_host_is_the_whole_name(helm: &Helm) {
    for (registry, global, repository, prefix) in [
        ("ghcr.io", "", "registry.example.com/platform/zonewise", ""),
        ("ghcr.io", "", "localhost/zonewise", ""),
        ("ghcr.io", "", "registry:5000/zonewise", ""),
        ("", "", "mirror.example.net:5000/infra/zonewise", ""),
        ("ghcr.io", "", "team/zone.wise", "ghcr.io/"),
        ("ghcr.io", "", "zone.wise", "ghcr.io/"),
        ("own.example", "", "quay.io/a/zonewise", "own.example/"),
        ("ghcr.io", "all.example", "quay.io/zonewise", "all.example/"),
        ("ghcr.io", "all.example/", "team/zonewise", "all.example/"),
        ("own.example", "", "own.example/z", ""),
        ("own.example:5000", "", "own.example:5000/z", ""),
        ("ghcr.io", "all.example", "all.example/z", ""),
        ("own.example", "", "own.example.net/z", "own.example/"),
    ] {
        let values = json!({"image": {"registry": registry, "repository": repository}, "global": {"imageRegistry": global}});
        assert_eq!(
            image_and_policy(helm, &Release::usual(), &values),
            [&format!("{prefix}{repository}:{VERSION}"), "IfNotPresent"]
        );
    }
    let two_hosts =
        json!({"image": {"registry": "own.example", "repository": "other.example:5000/zonewise"}});
    refused(
        helm,
        &two_hosts,
        "image.repository image.registry own.example",
    );
    let with_tag = at("image.repository", json!("own.example:5000/zonewise:1"));
    refused(helm, &with_tag, "image.repository image.tag");
}

fn a_tag_of_digits_keeps_its_digits(helm: &Helm) {
    for tag in [0, 7, 20_260_101, 20_260_101_120_000_u64] {
        let [image, _] = image_and_policy(helm, &Release::usual(), &at("image.tag", json!(tag)));
        assert_eq!(image, format!("ghcr.io/zonewise/zonewise:{tag}"));
    }
    // YAML reads the commit 1234e56 as this number.
    refused_by_schema(helm, &at("image.tag", json!(1234e56)), "image.tag");
}

fn a_tag_may_end_with_a_digest(helm: &Helm) {
    let pinned = at("image.tag", json!(format!("{VERSION}@{DIGEST}")));
    let other = DIGEST.replace('0', "f");
    let with_both = merged(&pinned, &at("image.digest", json!(other)));
    for (values, digest) in [(pinned, DIGEST), (with_both, &other)] {
        let image = format!("ghcr.io/zonewise/zonewise:{VERSION}@{digest}");
        let found = image_and_policy(helm, &Release::usual(), &values);
        assert_eq!(found, [&image, "IfNotPresent"]);
    }
    refused(helm, &at("image.tag", json!("1@sha256:01")), "image.tag");
}

fn a_published_chart_pulls_its_image_by_digest(helm: &Helm) {
    let folder = TempDir::new().unwrap();
    let package = |image: &str| {
        let mut script = Command::new(".ci/package-chart");
        script.env("HELM", helm.program());
        script.arg(image).arg(folder.path()).output().unwrap()
    };
    let without_digest = package("registry.example/team/zonewise:1.0.0");
    assert_eq!(without_digest.status.code(), Some(2));

    let published = format!("registry.example/team/zonewise:{VERSION}@{DIGEST}");
    let output = package(&published);
    assert!(output.status.success(), "{output:?}");
    let release = Release {
        chart: folder.path().join(format!("zonewise-{VERSION}.tgz")),
        ..Release::usual()
    };
    let default = image_and_policy(helm, &release, &json!({}));
    assert_eq!(default, [&published, "IfNotPresent"]);

    // An image that the user has built has another digest.
    let own = at("image.registry", json!("own.example"));
    let [image, _] = image_and_policy(helm, &release, &own);
    assert_eq!(image, format!("own.example/zonewise/zonewise:{VERSION}"));
    let preloaded = at("image.pullPolicy", json!("Never"));
    let [image, _] = image_and_policy(helm, &release, &preloaded);
    assert_eq!(image, format!("ghcr.io/zonewise/zonewise:{VERSION}"));
    let other_tag = at("image.tag", json!("latest"));
    let [_, policy] = image_and_policy(helm, &release, &other_tag);
    assert_eq!(policy, "Never");
}
