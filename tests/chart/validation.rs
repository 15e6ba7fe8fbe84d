//! The ValidatingWebhookConfiguration.

use serde_json::{Value, json};

use super::helm::{Helm, Objects, Release};
use super::values::{CA, base64, certificates, merged};

const KIND: &str = "ValidatingWebhookConfiguration";

/// Indexes into `webhooks`.
const SERVICES: usize = 0;
const NAMESPACES: usize = 1;
const SLICES: usize = 2;

fn conditions(webhook: &Value) -> Vec<Value> {
    let conditions = webhook["matchConditions"].as_array();
    conditions.expect("there are conditions").clone()
}

fn rendered(mode: &str, values: &Value) -> Objects {
    let validation = json!({"validation": {"mode": mode}});
    Helm::four().objects(&Release::usual(), &merged(&validation, values))
}

/// The ClusterRole's rule for the validating configuration.
fn rule(objects: &Objects) -> Option<Value> {
    let rules = objects.the("ClusterRole")["rules"].as_array();
    let mut rules = rules.into_iter().flatten();
    let ours = |rule: &&Value| rule["resources"] == json!(["validatingwebhookconfigurations"]);
    rules.find(ours).cloned()
}

#[test]
fn off_has_no_configuration_and_no_permission() {
    let objects = rendered("off", &json!({}));
    assert_eq!(objects.all(KIND), [] as [&Value; 0]);
    assert_eq!(objects.flag("--validation"), Some("off"));
    assert_eq!(objects.flag("--validating-webhook-configuration"), None);
    assert_eq!(rule(&objects), None);
    let switched_off = rendered("enforce", &json!({"mode": "Off"}));
    assert_eq!(switched_off.all(KIND), [] as [&Value; 0]);
}

#[test]
fn on_has_a_webhook_each_for_services_namespaces_and_slices() {
    for mode in ["warn", "enforce"] {
        let objects = rendered(mode, &json!({}));
        assert_eq!(objects.flag("--validation"), Some(mode));
        let flag = objects.flag("--validating-webhook-configuration");
        assert_eq!(flag, Some("zonewise"));
        let configuration = objects.the(KIND);
        assert_eq!(configuration["metadata"]["name"], "zonewise");
        let webhooks = configuration["webhooks"]
            .as_array()
            .expect("there are webhooks");
        let rule = |field: &str| -> Vec<&Value> {
            let webhooks = webhooks.iter();
            webhooks
                .map(|webhook| &webhook["rules"][0][field])
                .collect()
        };
        assert_eq!(
            rule("resources"),
            [
                &json!(["services"]),
                &json!(["namespaces"]),
                &json!(["endpointslices"])
            ]
        );
        assert_eq!(rule("scope"), ["Namespaced", "Cluster", "Namespaced"]);
        for webhook in webhooks {
            assert_eq!(webhook["failurePolicy"], "Ignore");
            assert_eq!(webhook["sideEffects"], "None");
            assert_eq!(webhook["timeoutSeconds"], 1);
            assert_eq!(
                webhook["rules"][0]["operations"],
                json!(["CREATE", "UPDATE"])
            );
            let service = &webhook["clientConfig"]["service"];
            assert_eq!(service["path"], "/validate");
            assert_eq!(webhook["clientConfig"]["caBundle"], Value::Null);
        }
    }
}

#[test]
fn validating_and_mutating_webhooks_select_the_same_slices() {
    let objects = rendered(
        "warn",
        &json!({"webhook": {
            "namespaceSelector": {"matchLabels": {"a": "b"}},
            "objectSelector": {"matchLabels": {"c": "d"}},
        }}),
    );
    let of = |kind: &str, index: usize| objects.the(kind)["webhooks"][index].clone();
    let (mutating, validating) = (of("MutatingWebhookConfiguration", 0), of(KIND, SLICES));
    for selector in ["namespaceSelector", "objectSelector"] {
        assert_eq!(mutating[selector], validating[selector], "{selector}");
        assert!(mutating[selector].is_object());
    }
    let (mutating, validating) = (conditions(&mutating), conditions(&validating));
    assert_eq!(validating[3..], mutating[..]);
    let namespaces = of(KIND, NAMESPACES);
    assert_eq!(
        namespaces["namespaceSelector"],
        json!({"matchLabels": {"a": "b"}})
    );
    assert_eq!(
        namespaces["objectSelector"],
        Value::Null,
        "Namespaces have no labels of slices"
    );
}

#[test]
fn conditions_send_annotated_objects_and_hinted_slices_that_people_write() {
    let objects = rendered("warn", &json!({}));
    let of = |index: usize| conditions(&objects.the(KIND)["webhooks"][index]);
    let condition = |name: &str, expression: &str| json!({"name": name, "expression": expression});
    let common = [
        condition(
            "is-by-a-person",
            "!request.userInfo.username.startsWith('system:') || request.userInfo.username == 'system:admin'",
        ),
        condition(
            "is-not-being-deleted",
            "!has(object.metadata.deletionTimestamp)",
        ),
    ];
    let annotated = condition(
        "has-a-topology-annotation",
        "[object, oldObject].exists(it, it != null && \
         (it.metadata.?annotations.orValue({}).exists(key, key.contains('zonewise') || \
         key in ['service.kubernetes.io/topology-mode', 'service.kubernetes.io/topology-aware-hints']) || \
         it.metadata.?labels.orValue({}).exists(key, key.contains('zonewise.dev/') || \
         key in ['service.kubernetes.io/topology-mode', 'service.kubernetes.io/topology-aware-hints'])))",
    );
    let annotated = [&common[..], &[annotated]].concat();
    assert_eq!(of(SERVICES), annotated);
    assert_eq!(of(NAMESPACES), annotated);
    let hinted = condition(
        "has-hints",
        "[object, oldObject].exists(slice, slice != null && slice.?endpoints.orValue(null) != null && \
         slice.endpoints.exists(endpoint, has(endpoint.hints)))",
    );
    assert_eq!(of(SLICES)[..3], [&common[..], &[hinted]].concat());
}

#[test]
fn the_ca_bundle_follows_the_certificate_mode() {
    let own = rendered("warn", &json!({}));
    let verbs = |objects: &Objects| rule(objects).map(|rule| rule["verbs"].clone());
    assert_eq!(verbs(&own), Some(json!(["get", "patch"])));
    let provided = rendered("warn", &certificates("provided"));
    assert_eq!(verbs(&provided), Some(json!(["get"])));
    for index in [SERVICES, NAMESPACES, SLICES] {
        let client = &provided.the(KIND)["webhooks"][index]["clientConfig"];
        assert_eq!(client["caBundle"], json!(base64(CA)));
    }
    let manager = rendered("warn", &certificates("cert-manager"));
    let annotations = &manager.the(KIND)["metadata"]["annotations"];
    assert_eq!(
        annotations["cert-manager.io/inject-ca-from"],
        "zonewise/zonewise-cert-manager"
    );
    let no_leader = json!({"controller": {"enabled": false}});
    let no_leader = rendered("warn", &merged(&certificates("provided"), &no_leader));
    assert_eq!(rule(&no_leader), None);
    assert_eq!(no_leader.flag("--validating-webhook-configuration"), None);
}
