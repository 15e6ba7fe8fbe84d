//! What a report lacks if the user may read only one namespace of the cluster.

use zonewise_hints::cluster::store::Resource;

#[derive(Debug, Default)]
pub(in crate::cli) struct Refusals {
    /// Where the refused lists were read instead.
    pub namespace: String,
    /// The resources that the user may not list in the whole cluster.
    pub lists: Vec<Resource>,
    /// Whether the user may not even get the Namespace of the selected Services.
    pub lacks_namespace: bool,
}

impl Refusals {
    /// Whether the Services or the slices of other namespaces are missing.
    pub(in crate::cli) fn hides_callers(&self) -> bool {
        self.lists.contains(&Resource::Services) || self.lists.contains(&Resource::EndpointSlices)
    }

    /// Names what the report lacks. Empty if nothing was refused.
    pub(in crate::cli) fn warnings(&self) -> Vec<String> {
        if self.lists.is_empty() {
            return Vec::new();
        }
        let namespace = &self.namespace;
        let mut unknown = Vec::new();
        if self.lists.contains(&Resource::Namespaces) {
            unknown.push("isolated zones");
        }
        if self.hides_callers() {
            unknown.push("the callers and proxies in other namespaces");
        }
        let refused: Vec<&str> = self.lists.iter().map(|it| it.as_str()).collect();
        let mut warnings = vec![format!(
            "you may not list {} in the whole cluster, so this report on namespace {namespace} lacks {}",
            refused.join(", "),
            unknown.join(" and ")
        )];
        if self.lacks_namespace {
            warnings.push(format!(
                "you may not get Namespace {namespace}, so this report ignores its annotations"
            ));
        }
        warnings
    }
}
