//! Reads the version and the arguments of a data plane from its DaemonSet.

use k8s_openapi::api::apps::v1::DaemonSet;
use k8s_openapi::api::core::v1::Container;
use kube::ResourceExt as _;

use crate::image::image_tag;

pub(super) const UNVERSIONED: &str = "may ignore zone hints: its image tag has no version";

/// A DaemonSet and its main container.
pub(super) struct Agent {
    pub name: String,
    pub namespace: String,
    pub container: Container,
}

impl Agent {
    pub(super) fn of(daemon_set: DaemonSet) -> Self {
        let name = daemon_set.name_any();
        let pod = daemon_set.spec.and_then(|spec| spec.template.spec);
        let containers = pod.into_iter().flat_map(|pod| pod.containers);
        // The main container has the DaemonSet's name, or else a name that starts with it, such as `cilium-agent`.
        // Otherwise it is the first.
        let main = containers
            .min_by_key(|container| (container.name != name, !container.name.starts_with(&name)));
        Self {
            container: main.unwrap_or_default(),
            namespace: daemon_set.metadata.namespace.unwrap_or_default(),
            name,
        }
    }

    /// Major, minor and patch version in the tag of the image.
    pub(super) fn version(&self) -> Option<[u32; 3]> {
        let tag = image_tag(self.container.image.as_deref()?)?;
        let mut parts = tag.trim_start_matches('v').split(['.', '-', '_']);
        let mut number = || parts.next()?.parse().ok();
        Some([number()?, number()?, number()?])
    }

    pub(super) fn has_argument(&self, argument: &str) -> bool {
        let lists = self.container.command.iter().chain(&self.container.args);
        lists.flatten().any(|given| given == argument)
    }
}
