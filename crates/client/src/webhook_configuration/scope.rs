//! Matches slices against a webhook's rules and selectors. Match conditions are not evaluated.

use std::collections::{BTreeMap, HashSet};

use k8s_openapi::api::admissionregistration::v1::RuleWithOperations;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use serde::Deserialize;
use zonewise_hints::cluster::parse::selector::HashedLabels;
use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::cluster::records::slices::Slices;
use zonewise_hints::cluster::store::Cluster;

/// Kubernetes sets this label to the name of each namespace.
const NAMESPACE_NAME: &str = "kubernetes.io/metadata.name";

/// The fields of a webhook that select the requests it receives.
#[derive(Debug, Clone, Default, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Scope {
    pub rules: Option<Vec<RuleWithOperations>>,
    pub namespace_selector: Option<LabelSelector>,
    pub object_selector: Option<LabelSelector>,
}

/// An object's labels, which may be only partly known.
pub trait LabelSet {
    /// Whether the label `key` exists and, if `values` is given, has one of them. `None` if unknown.
    fn has(&self, key: &str, values: Option<&[String]>) -> Option<bool>;
}

impl LabelSet for BTreeMap<String, String> {
    fn has(&self, key: &str, values: Option<&[String]>) -> Option<bool> {
        let value = self.get(key);
        Some(value.is_some_and(|value| values.is_none_or(|values| values.contains(value))))
    }
}

impl LabelSet for HashedLabels {
    fn has(&self, key: &str, values: Option<&[String]>) -> Option<bool> {
        Some(HashedLabels::has(self, key, values))
    }
}

#[derive(Debug)]
pub struct NamespaceLabels<'a, L = HashedLabels> {
    /// The value of [`NAMESPACE_NAME`].
    pub name: &'a str,
    /// `None` if only the name is known.
    pub all: Option<&'a L>,
}

impl<L: LabelSet> LabelSet for NamespaceLabels<'_, L> {
    fn has(&self, key: &str, values: Option<&[String]>) -> Option<bool> {
        match self.all {
            Some(all) => all.has(key, values),
            None if key == NAMESPACE_NAME => {
                let is_named = |values: &[String]| values.iter().any(|value| value == self.name);
                Some(values.is_none_or(is_named))
            }
            None => None,
        }
    }
}

/// Whether `all` contains `*` or one of `wanted`.
fn includes(all: Option<&Vec<String>>, wanted: &[&str]) -> bool {
    let mut all = all.into_iter().flatten();
    all.any(|one| one == "*" || wanted.contains(&one.as_str()))
}

fn covers(rule: &RuleWithOperations, operation: &str) -> bool {
    let scope = rule.scope.as_deref().unwrap_or("*");
    includes(rule.api_groups.as_ref(), &["discovery.k8s.io"])
        && includes(rule.api_versions.as_ref(), &["v1"])
        && includes(rule.resources.as_ref(), &["endpointslices", "*/*"])
        && includes(rule.operations.as_ref(), &[operation])
        && scope != "Cluster"
}

/// Whether a selector matches the labels, with apimachinery's semantics. `None` if unknown.
pub fn selects(selector: Option<&LabelSelector>, labels: &impl LabelSet) -> Option<bool> {
    let Some(selector) = selector else {
        return Some(true);
    };
    let equal = selector.match_labels.iter().flatten();
    let equal = equal.map(|(key, value)| labels.has(key, Some(std::slice::from_ref(value))));
    let expressions = selector.match_expressions.iter().flatten();
    let expressions = expressions.map(|wanted| {
        let values = wanted.values.as_deref().unwrap_or_default();
        match wanted.operator.as_str() {
            "In" => labels.has(&wanted.key, Some(values)),
            "NotIn" => labels.has(&wanted.key, Some(values)).map(|has| !has),
            "Exists" => labels.has(&wanted.key, None),
            "DoesNotExist" => labels.has(&wanted.key, None).map(|has| !has),
            _ => None,
        }
    });

    // One requirement that fails decides the result, even if others are unknown.
    let mut is_known = true;
    for holds in equal.chain(expressions) {
        match holds {
            Some(false) => return Some(false),
            Some(true) => {}
            None => is_known = false,
        }
    }
    if is_known { Some(true) } else { None }
}

impl Scope {
    /// These selectors, with a rule that covers every write of a slice.
    #[must_use]
    pub fn for_every_write(self) -> Self {
        let all = || Some(vec!["*".to_owned()]);
        let rule = RuleWithOperations {
            api_groups: all(),
            api_versions: all(),
            operations: all(),
            resources: all(),
            scope: None,
        };
        Self {
            rules: Some(vec![rule]),
            ..self
        }
    }

    /// Whether some rule covers this operation, `CREATE` or `UPDATE`, on EndpointSlices.
    pub fn covers(&self, operation: &str) -> bool {
        let mut rules = self.rules.iter().flatten();
        rules.any(|rule| covers(rule, operation))
    }

    /// Whether the scope might exclude some slices.
    pub(crate) fn is_narrow(&self) -> bool {
        let selectors = [&self.namespace_selector, &self.object_selector];
        let mut selectors = selectors.into_iter().flatten();
        !self.covers("UPDATE") || selectors.any(|selector| *selector != LabelSelector::default())
    }

    /// Whether the API server certainly skips the webhook when this slice is updated.
    pub(crate) fn excludes(&self, slice: &impl LabelSet, namespace: &NamespaceLabels<'_>) -> bool {
        !self.covers("UPDATE")
            || selects(self.object_selector.as_ref(), slice) == Some(false)
            || selects(self.namespace_selector.as_ref(), namespace) == Some(false)
    }
}

/// Whether every scope might exclude some slices. False if there are no scopes.
pub fn are_narrow(scopes: &[Scope]) -> bool {
    !scopes.is_empty() && scopes.iter().all(Scope::is_narrow)
}

/// Returns the names of the slices that are [`is_excluded`].
pub fn excluded<'s>(
    scopes: &[Scope],
    cluster: &Cluster,
    service: &str,
    slices: &'s Slices,
) -> HashSet<&'s str> {
    if !are_narrow(scopes) {
        return HashSet::new();
    }
    slices
        .iter()
        .filter(|slice| is_excluded(scopes, cluster, service, slice))
        .map(|slice| &*slice.name)
        .collect()
}

/// Whether there are scopes, and all certainly exclude the slice. `service` is `namespace/name`. If the Namespace is not
/// cached, a namespaceSelector is matched only against the Namespace's name.
pub fn is_excluded(
    scopes: &[Scope],
    cluster: &Cluster,
    service: &str,
    slice: &SliceRecord,
) -> bool {
    let (name, _) = service.split_once('/').unwrap_or_default();
    let labels = cluster.namespace_labels(name);
    let namespace = NamespaceLabels {
        name,
        all: labels.as_ref(),
    };
    !scopes.is_empty()
        && scopes
            .iter()
            .all(|scope| scope.excludes(&slice.labels, &namespace))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use zonewise_hints::cluster::parse::wire::EndpointSlice;

    use super::*;

    fn slice(labels: &Value) -> HashedLabels {
        let slice = json!({"metadata": {"labels": labels}});
        let slice: EndpointSlice<Box<str>> = serde_json::from_value(slice).unwrap();
        SliceRecord::read(&slice).labels
    }

    fn check(selector: &Value, labels: &impl LabelSet) -> Option<bool> {
        let selector: LabelSelector = serde_json::from_value(selector.clone()).unwrap();
        selects(Some(&selector), labels)
    }

    fn expression(key: &str, operator: &str, values: &[&str]) -> Value {
        json!({"matchExpressions": [{"key": key, "operator": operator, "values": values}]})
    }

    #[test]
    fn selectors_are_read_as_kubernetes_reads_them() {
        let labels = json!({"team": "a", "tier": "web"});
        let map: BTreeMap<String, String> = serde_json::from_value(labels.clone()).unwrap();
        let record = slice(&labels);
        for (selector, expected) in [
            (json!({}), true),
            (json!({"matchLabels": {"team": "a"}}), true),
            (json!({"matchLabels": {"team": "b"}}), false),
            (json!({"matchLabels": {"team": "a", "none": "a"}}), false),
            (expression("team", "In", &["b", "a"]), true),
            (expression("none", "In", &["b", "a"]), false),
            (expression("team", "NotIn", &["a"]), false),
            (expression("none", "NotIn", &["a"]), true),
            (expression("team", "Exists", &[]), true),
            (expression("team", "DoesNotExist", &[]), false),
        ] {
            assert_eq!(check(&selector, &map), Some(expected), "{selector}");
            assert_eq!(check(&selector, &record), Some(expected), "{selector}");
        }
    }

    #[test]
    fn a_namespace_matches_by_name_even_if_its_labels_are_unknown() {
        let shop = |all| NamespaceLabels { name: "shop", all };
        let named = |operator, name| expression(NAMESPACE_NAME, operator, &[name]);
        assert_eq!(check(&named("In", "shop"), &shop(None)), Some(true));
        assert_eq!(check(&named("NotIn", "shop"), &shop(None)), Some(false));
        let team = json!({"matchLabels": {"team": "a"}});
        assert_eq!(check(&team, &shop(None)), None);
        let mut both = named("NotIn", "shop");
        both["matchLabels"] = team["matchLabels"].clone();
        assert_eq!(check(&both, &shop(None)), Some(false));
        let known = BTreeMap::from([("team".to_owned(), "b".to_owned())]);
        assert_eq!(check(&team, &shop(Some(&known))), Some(false));
    }

    #[test]
    fn a_slice_is_excluded_only_if_that_is_certain() {
        let scope = |changes: &Value| {
            let mut webhook = json!({"rules": [{"apiGroups": ["discovery.k8s.io"], "apiVersions": ["v1"],
                "operations": ["CREATE", "UPDATE"], "resources": ["endpointslices"]}]});
            json_patch::merge(&mut webhook, changes);
            serde_json::from_value::<Scope>(webhook).unwrap()
        };
        let namespace = NamespaceLabels {
            name: "shop",
            all: None,
        };
        let web = slice(&json!({"app": "web"}));
        let excludes = |changes: &Value| scope(changes).excludes(&web, &namespace);
        assert!(!excludes(&json!({})));
        let app = |team: &str| json!({"matchLabels": {"app": team}});
        assert!(!excludes(&json!({"objectSelector": app("web")})));
        assert!(excludes(&json!({"objectSelector": app("db")})));
        assert!(!excludes(&json!({"namespaceSelector": app("db")})));
        let other = json!({"matchLabels": {NAMESPACE_NAME: "other"}});
        assert!(excludes(&json!({"namespaceSelector": other})));
        assert!(excludes(&json!({"rules": null})));
    }
}
