//! When the chart renders the policy for the CA bundle, and whom it names. The cluster tests
//! try it.

use serde_json::{Value, json};

use super::helm::{Helm, Objects, Release};
use super::values::{at, certificates, unusual_names, variants};

const POLICY: &str = "ValidatingAdmissionPolicy";
const BINDING: &str = "ValidatingAdmissionPolicyBinding";

fn rendered(values: &Value) -> Objects {
    Helm::four().objects(&Release::usual(), values)
}

fn has_policy(objects: &Objects) -> bool {
    assert_eq!(objects.all(POLICY).len(), objects.all(BINDING).len());
    !objects.all(POLICY).is_empty()
}

fn may_patch_configurations(objects: &Objects) -> bool {
    let all = objects.all("ClusterRole").into_iter();
    let mut rules = all.flat_map(|role| role["rules"].as_array().expect("a role has rules"));
    rules.any(|rule| {
        let verbs = rule["verbs"].as_array().expect("a rule has verbs");
        rule["apiGroups"][0] == "admissionregistration.k8s.io" && verbs.contains(&json!("patch"))
    })
}

#[test]
fn the_policy_comes_with_the_permission_to_patch() {
    assert!(has_policy(&rendered(&json!({}))));
    for values in variants() {
        let objects = rendered(&values);
        let may_patch = may_patch_configurations(&objects);
        assert_eq!(has_policy(&objects), may_patch, "{values}");
    }
}

#[test]
fn the_policy_also_limits_a_permission_that_the_user_grants() {
    let mut values = certificates("cert-manager");
    values["rbac"] = json!({"create": false});
    assert!(!has_policy(&rendered(&values)));
    assert!(has_policy(&rendered(&at("rbac.create", json!(false)))));
}

#[test]
fn a_value_omits_the_policy_and_nothing_else() {
    let mut expected = rendered(&json!({}));
    expected
        .0
        .retain(|it| it["kind"] != POLICY && it["kind"] != BINDING);
    let values = at("certificates.selfManaged.admissionPolicy", json!(false));
    assert_eq!(rendered(&values), expected);
}

#[test]
fn the_policy_names_the_account_and_the_configurations_of_its_release() {
    let own_account = json!({"serviceAccount": {"create": false, "name": "my.account"}});
    let mut releases = unusual_names();
    releases.push((Release::usual(), own_account));
    for (release, values) in releases {
        let objects = Helm::four().objects(&release, &values);
        let (policy, binding) = (objects.the(POLICY), objects.the(BINDING));
        assert_eq!(binding["spec"]["policyName"], policy["metadata"]["name"]);

        let rule = &policy["spec"]["matchConstraints"]["resourceRules"][0];
        for kind in [
            "MutatingWebhookConfiguration",
            "ValidatingWebhookConfiguration",
        ] {
            let name = &objects.the(kind)["metadata"]["name"];
            assert_eq!(rule["resourceNames"], json!([name]), "{kind}");
        }

        let account = &objects.the("ClusterRoleBinding")["subjects"][0];
        let namespace = account["namespace"].as_str().expect("it is text");
        let name = account["name"].as_str().expect("it is text");
        assert_eq!(
            policy["spec"]["matchConditions"][0]["expression"],
            format!("request.userInfo.username == 'system:serviceaccount:{namespace}:{name}'")
        );
    }
}
