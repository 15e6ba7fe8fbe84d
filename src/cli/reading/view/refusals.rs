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

    pub(in crate::cli) fn hides_nodes(&self) -> bool {
        self.lists.contains(&Resource::Nodes)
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
        let others = self.lists.iter().filter(|it| **it != Resource::Nodes);
        let refused: Vec<&str> = others.map(|it| it.as_str()).collect();
        let mut warnings = Vec::new();
        if self.hides_nodes() {
            warnings.push(
                "you may not list nodes, so this report takes the zones of this namespace's pods \
                 for all zones, and for equal; failed nodes go unnoticed"
                    .to_owned(),
            );
        }
        if !refused.is_empty() {
            warnings.push(format!(
                "you may not list {} in the whole cluster, so this report on namespace {namespace} lacks {}",
                refused.join(", "),
                unknown.join(" and ")
            ));
        }
        if self.lacks_namespace {
            warnings.push(format!(
                "you may not get Namespace {namespace}, so this report ignores its annotations"
            ));
        }
        warnings
    }
}
