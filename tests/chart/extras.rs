//! Values that add the user's own fields and objects.

use serde_json::{Value, json};

use super::helm::{Helm, Objects, Release};
use super::refusals::{refused, refused_by_schema};
use super::switches::switches;
use super::values::at;

/// Lints and renders the chart with one switch. Also returns the switch's value.
fn switched(path: &str) -> (Objects, Value) {
    let switch = switches().into_iter().find(|switch| switch.path == path);
    let switch = switch.expect("each value has a switch");
    let [_, values] = switch.values();
    let helm = Helm::four();
    helm.lint(&values).expect("it passes lint");
    (helm.objects(&Release::usual(), &values), switch.value)
}

#[test]
fn values_reach_their_fields_unchanged() {
    let table = "\
        extraContainers Deployment /spec/template/spec/containers
        extraInitContainers Deployment /spec/template/spec/initContainers
        hostAliases Deployment /spec/template/spec/hostAliases
        lifecycle Deployment /spec/template/spec/containers/0/lifecycle
        minReadySeconds Deployment /spec/minReadySeconds
        podDisruptionBudget.minAvailable PodDisruptionBudget /spec/minAvailable
        webhook.matchConditions MutatingWebhookConfiguration /webhooks/0/matchConditions
        webhook.matchConditions ValidatingWebhookConfiguration /webhooks/2/matchConditions
        networkPolicy.ingressFrom NetworkPolicy /spec/ingress/0/from
        prometheusRule.extraRules PrometheusRule /spec/groups/0/rules
        serviceMonitor.targetLabels ServiceMonitor /spec/targetLabels
        serviceMonitor.podTargetLabels ServiceMonitor /spec/podTargetLabels
        serviceMonitor.honorLabels ServiceMonitor /spec/endpoints/0/honorLabels";
    let usual = Helm::four().objects(&Release::usual(), &super::values::everything());
    for line in table.lines() {
        let [path, kind, field] = line.split_whitespace().collect::<Vec<_>>()[..] else {
            panic!("{line} needs three columns");
        };
        let (objects, value) = switched(path);
        let expected = match (usual.the(kind).pointer(field), value) {
            (Some(Value::Array(own)), Value::Array(more)) => [own.clone(), more].concat().into(),
            (_, value) => value,
        };
        assert_eq!(objects.the(kind).pointer(field), Some(&expected), "{path}");
    }
}

#[test]
fn extra_objects_are_templates() {
    let (objects, _) = switched("extraObjects");
    let maps = objects.all("ConfigMap");
    let metadata: Vec<Value> = maps.iter().map(|map| map["metadata"].clone()).collect();
    let expected = ["map", "text"].map(|name| json!({"name": name, "namespace": "zonewise"}));
    assert_eq!(metadata, expected);
}

each_helm!(invalid_extras_are_refused);

fn invalid_extras_are_refused(helm: &Helm) {
    let object = at("extraObjects", json!([{"kind": "Secret", "metadata": {}}]));
    refused_by_schema(helm, &object, "extraObjects.0.apiVersion");
    let peer = at("networkPolicy.ingressFrom", json!([{"from": []}]));
    refused_by_schema(helm, &peer, "networkPolicy.ingressFrom.0.from");
    for (path, value, facts) in [
        (
            "extraContainers",
            json!([{"name": "zonewise", "image": "a"}]),
            "extraContainers zonewise",
        ),
        (
            "lifecycle.preStop.sleep.seconds",
            json!(5),
            "terminationGracePeriodSeconds 31",
        ),
        (
            "podDisruptionBudget.minAvailable",
            json!(2),
            "minAvailable 2 replicaCount",
        ),
        (
            "podDisruptionBudget.minAvailable",
            json!("51%"),
            "minAvailable 51%",
        ),
        (
            "podDisruptionBudget",
            json!({"minAvailable": 1, "maxUnavailable": 2}),
            "podDisruptionBudget.minAvailable maxUnavailable",
        ),
        (
            "podDisruptionBudget.maxUnavailable",
            json!(""),
            "podDisruptionBudget.minAvailable maxUnavailable",
        ),
        (
            "webhook.matchConditions",
            json!([{"name": "has-hints", "expression": "true"}]),
            "webhook.matchConditions has-hints",
        ),
        (
            "prometheusRule.extraRules",
            json!([{"expr": "up"}]),
            "prometheusRule.extraRules[0]",
        ),
        (
            "rbac",
            json!({"create": false, "viewerRole": true}),
            "rbac.viewerRole true rbac.create false",
        ),
        (
            "overloadThreshold",
            json!(10),
            "overloadThreshold 10% 1000%",
        ),
        ("overloadThreshold", json!("2"), "overloadThreshold 2% 200%"),
        ("overloadThreshold", json!(2.0), "overloadThreshold 2% 200%"),
        ("cleanup.timeout", json!(120), "cleanup.timeout \"120\""),
        ("cleanup.timeout", json!("19s"), "cleanup.timeout 20s"),
    ] {
        refused(helm, &at(path, value), facts);
    }
    let values = json!({"cleanup": {"enabled": true}, "rbac": {"create": false}});
    refused(helm, &values, "set cleanup.serviceAccountName to");
}
