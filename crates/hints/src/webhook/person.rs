//! Distinguishes people from programs, because only people read warnings.

use std::borrow::Cow;

use super::json::{Reader, Result};

/// `userInfo` of a request.
#[derive(Debug, Default)]
pub struct User<'a> {
    /// The authenticated username.
    pub name: Cow<'a, str>,
    /// Whether the user's groups identify a service account or a node.
    pub in_system_group: bool,
}

/// The username prefix of service accounts, nodes and control plane components.
const SYSTEM_PREFIX: &str = "system:";

/// The only `system:` name that people use: the administrator of k3s and OpenShift.
const ADMINISTRATOR: &str = "system:admin";

/// Groups whose members are programs, whatever their names.
const SYSTEM_GROUPS: [&str; 2] = ["system:serviceaccounts", "system:nodes"];

impl User<'_> {
    /// Whether the user appears to be a person: a named user other than a system user, service account or node.
    /// Members of `system:masters` can be people.
    pub fn is_person(&self) -> bool {
        let is_system = self.name.starts_with(SYSTEM_PREFIX) && self.name != ADMINISTRATOR;
        !self.name.is_empty() && !is_system && !self.in_system_group
    }
}

/// Reads `userInfo.groups` and returns whether they identify a service account or a node.
///
/// # Errors
/// If the JSON is invalid.
pub fn read_groups(reader: &mut Reader<'_>) -> Result<bool> {
    if reader.peek()? != b'[' {
        reader.skip()?;
        return Ok(false);
    }

    let mut is_system = false;
    reader.list(|reader| {
        if reader.peek()? != b'"' {
            return reader.skip();
        }
        let group = reader.string()?;
        is_system |= group.is_some_and(|group| SYSTEM_GROUPS.contains(&&*group));
        Ok(())
    })?;
    Ok(is_system)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::webhook::review;

    fn is_person(user: &serde_json::Value) -> bool {
        let body = json!({"request": {"uid": "1", "userInfo": user}}).to_string();
        review::parse(body.as_bytes()).unwrap().user.is_person()
    }

    fn named(name: &str, groups: &[&str]) -> bool {
        is_person(&json!({"username": name, "groups": groups, "uid": "7", "extra": {"a": ["b"]}}))
    }

    #[test]
    fn users_with_non_system_names_are_people() {
        assert!(named("jane@example.com", &["system:authenticated"]));
        assert!(named(
            "kubernetes-admin",
            &["system:masters", "system:authenticated"]
        ));
        assert!(named("oidc:system:jane", &[]));
        assert!(named("kube:admin", &["system:cluster-admins"]));
        assert!(named("system:admin", &["system:masters"]));
    }

    #[test]
    fn system_users_are_not_people() {
        for name in [
            "system:serviceaccount:kube-system:endpointslice-controller",
            "system:serviceaccount:shop:deployer",
            "system:kube-controller-manager",
            "system:kube-scheduler",
            "system:apiserver",
            "system:node:node-a",
            "system:admin2",
            "system:anonymous",
        ] {
            assert!(!named(name, &["system:masters"]), "{name}");
        }
        assert!(!named("deployer", &["x", "system:serviceaccounts"]));
        assert!(!named("kubelet-7", &["system:nodes"]));
    }

    #[test]
    fn a_user_without_a_name_is_not_a_person() {
        for user in [json!(null), json!({}), json!({"username": ""})] {
            assert!(!is_person(&user), "{user}");
        }
        assert!(is_person(&json!({"username": "jane", "groups": null})));
        assert!(is_person(&json!({"username": "jane", "groups": [7, "x"]})));
    }
}
