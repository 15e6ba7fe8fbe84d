//! RBAC matches the docs and covers only enabled features.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::documented;
use super::helm::{Helm, Objects, Release, text};
use super::pods::render;
use super::tools::text_of;
use super::values::{LEAST_PERMISSIONS, certificates, merged};

/// `group/resource/name: verb` for each verb of each rule.
fn granted<'a>(roles: impl IntoIterator<Item = &'a Value>) -> BTreeSet<String> {
    roles
        .into_iter()
        .flat_map(|role| role["rules"].as_array().expect("a role has rules"))
        .flat_map(verbs)
        .collect()
}

fn verbs(rule: &Value) -> Vec<String> {
    let texts = |field: &str| -> Vec<String> {
        let values = rule[field].as_array().map_or_default(Vec::as_slice);
        values
            .iter()
            .map(|value| value.as_str().expect("rules hold text").to_owned())
            .collect()
    };
    let names = if rule["resourceNames"].is_null() {
        vec!["*".to_owned()]
    } else {
        texts("resourceNames")
    };
    let mut granted = Vec::new();
    for group in texts("apiGroups") {
        for resource in texts("resources") {
            for name in &names {
                granted.extend(
                    texts("verbs")
                        .iter()
                        .map(|verb| format!("{group}/{resource}/{name}: {verb}")),
                );
            }
        }
    }
    granted
}

fn rendered(values: &Value) -> Objects {
    Helm::four().objects(&Release::usual(), values)
}

fn roles(objects: &Objects) -> BTreeSet<String> {
    let kinds = ["ClusterRole", "Role"];
    granted(kinds.into_iter().flat_map(|kind| objects.all(kind)))
}

/// Asserts that the objects of each kind grant exactly the rules of these sections.
fn assert_grant(objects: &[&Value], headings: &[&str]) {
    for kind in ["ClusterRole", "Role"] {
        let of_kind = objects.iter().copied().filter(|it| it["kind"] == kind);
        let expected = granted([&documented::role(kind, headings)]);
        assert_eq!(granted(of_kind), expected, "{kind} of {headings:?}");
    }
}

#[test]
fn each_part_of_the_replicas_adds_its_documented_rules() {
    let parts = [
        "The webhook",
        "The controller",
        "Measured load",
        "Pods' CPU capacity",
        "Self-managed certificates",
    ];
    let off = json!({"controller": {"enabled": false}});
    for (values, count) in [
        (merged(&certificates("provided"), &off), 1),
        (
            merged(&certificates("provided"), &json!({"measureLoad": false})),
            2,
        ),
        (
            merged(
                &certificates("provided"),
                &json!({"readPodResources": false}),
            ),
            3,
        ),
        (certificates("cert-manager"), 4),
        (json!({}), 5),
    ] {
        let objects = rendered(&values);
        let roles = [objects.all("ClusterRole"), objects.all("Role")].concat();
        assert_grant(&roles, &parts[..count]);
    }
}

#[test]
fn the_least_permissions_are_those_of_the_webhook_and_only_read() {
    let link = format!("](../{LEAST_PERMISSIONS})");
    assert!(text_of("docs/security.md").contains(&link));
    let values: Value = serde_saphyr::from_str(&text_of(LEAST_PERMISSIONS)).expect("it is YAML");
    // With `auto`, only a rendering against a cluster would show the Job's roles.
    assert_eq!(values["cleanup"]["enabled"], false);

    let objects = rendered(&values);
    assert_grant(&objects.0.iter().collect::<Vec<_>>(), &["The webhook"]);
    for rule in roles(&objects) {
        let (_, verb) = rule.split_once(": ").expect("it ends with a verb");
        assert!(["get", "list", "watch"].contains(&verb), "{rule}");
    }
    assert_eq!(objects.all("ValidatingWebhookConfiguration").len(), 0);
}

#[test]
fn helm_test_roles_match_the_security_docs() {
    let objects = render(&Helm::four(), &Release::usual(), "v1/Pod", &json!({}));
    assert_grant(&objects.hooks(), &["Check and the helm test"]);
}

#[test]
fn the_viewer_role_matches_the_security_docs_and_is_not_bound() {
    let usual = rendered(&json!({}));
    let mut added = rendered(&json!({"rbac": {"viewerRole": true}}));
    added.0.retain(|object| !usual.0.contains(object));
    assert_eq!(added.0.len(), 1);
    assert_eq!(added.the("Role")["metadata"]["name"], "zonewise-viewer");
    assert_grant(&[added.the("Role")], &["The viewer role"]);
}

#[test]
fn cleanup_roles_match_the_security_docs_even_in_mode_off() {
    let values = json!({"mode": "Off", "cleanup": {"enabled": true}});
    let objects = render(&Helm::four(), &Release::usual(), "v1/Pod", &values);
    assert_grant(&objects.hooks(), &["The cleanup Job"]);
}

#[test]
fn disabled_features_have_no_permissions() {
    let all = roles(&rendered(&json!({})));
    let without = |values: Value| -> BTreeSet<String> {
        let left = roles(&rendered(&values));
        assert!(left.is_subset(&all), "{values}");
        all.difference(&left).cloned().collect()
    };
    let set = |items: &[&str]| -> BTreeSet<String> {
        items.iter().map(|item| (*item).to_owned()).collect()
    };
    let configurations = |verb: &str| {
        ["mutating", "validating"].map(|kind| {
            let resource = format!("{kind}webhookconfigurations");
            format!("admissionregistration.k8s.io/{resource}/zonewise: {verb}")
        })
    };
    let bundles = configurations("patch");
    let secrets = [
        "/secrets/*: create",
        "/secrets/zonewise-certificates: get",
        "/secrets/zonewise-certificates: update",
    ];

    // A Namespace can override Observe with Active.
    assert_eq!(without(json!({"mode": "Observe"})), set(&[]));
    assert_eq!(without(json!({"mode": "Off"})), all);
    assert_eq!(
        without(json!({"validation": {"mode": "off"}})),
        set(&[&configurations("get")[1], &bundles[1]])
    );
    let provided = set(&[secrets[0], secrets[1], secrets[2], &bundles[0], &bundles[1]]);
    assert_eq!(without(certificates("provided")), provided);
    let off = json!({"controller": {"enabled": false}});
    let no_leader = merged(&certificates("provided"), &off);
    let objects = rendered(&no_leader);
    assert!(objects.all("Role").is_empty() && objects.all("RoleBinding").is_empty());
}

#[test]
fn on_openshift_each_role_that_patches_slices_gets_the_documented_rule() {
    const PATCH: &str = "discovery.k8s.io/endpointslices/*: patch";
    let rule = granted([&documented::role("ClusterRole", &["On OpenShift"])]);
    let (helm, chart) = (Helm::four(), text(&Release::usual().chart));
    let cleanup = json!({"cleanup": {"enabled": true}});
    let no_controller = merged(
        &certificates("provided"),
        &json!({"controller": {"enabled": false}}),
    );
    let (openshift, other) = ("security.openshift.io/v1", "example.com/v1");
    for (api, values, expected) in [
        (openshift, json!({}), 2),
        (openshift, json!({"rbac": {"openShift": null}}), 2),
        (openshift, json!({"rbac": {"openShift": false}}), 0),
        (openshift, no_controller, 1),
        (openshift, json!({"mode": "Off"}), 1),
        (other, json!({}), 0),
        (other, json!({"rbac": {"openShift": true}}), 2),
    ] {
        let file = text(&helm.values_file(&cleanup));
        let more = text(&helm.values_file(&values));
        let arguments = [
            "template",
            "zonewise",
            &chart,
            "--namespace=zonewise",
            "--kube-version=1.30.0",
            "--api-versions",
            api,
            "-f",
            &file,
            "-f",
            &more,
        ];
        let objects = Objects::parse(&helm.run(&arguments).expect("the chart renders"));
        let roles = objects.0.iter().filter(|it| it["kind"] == "ClusterRole");
        let with_rule: Vec<_> = roles
            .map(|role| granted([role]))
            .filter(|it| it.is_superset(&rule))
            .collect();
        assert_eq!(with_rule.len(), expected, "{api} {values}");
        assert!(
            with_rule.iter().all(|role| role.contains(PATCH)),
            "{api} {values}"
        );
    }
}

#[test]
fn without_rbac_there_are_no_roles_and_no_helm_test() {
    let objects = rendered(&json!({"rbac": {"create": false}}));
    for kind in ["ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding"] {
        assert!(objects.all(kind).is_empty(), "{kind}");
    }
    assert_eq!(objects.hooks(), Vec::<&Value>::new());
}

#[test]
fn the_helm_test_can_use_an_existing_service_account() {
    for create in [true, false] {
        let objects = rendered(
            &json!({"rbac": {"create": create}, "helmTest": {"serviceAccountName": "checker"}}),
        );
        let hooks = objects.hooks();
        let kinds: Vec<&Value> = hooks.iter().map(|hook| &hook["kind"]).collect();
        assert_eq!(kinds, ["Pod"]);
        assert_eq!(hooks[0]["spec"]["serviceAccountName"], "checker");
    }
}

#[test]
fn secrets_are_never_listed_and_only_one_is_read() {
    let secrets: Vec<String> = roles(&rendered(&json!({})))
        .into_iter()
        .filter(|rule| rule.starts_with("/secrets/"))
        .collect();
    assert_eq!(
        secrets,
        [
            "/secrets/*: create",
            "/secrets/zonewise-certificates: get",
            "/secrets/zonewise-certificates: update"
        ]
    );
}
