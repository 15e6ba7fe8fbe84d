//! Reads the version and the arguments of a data plane from its DaemonSet.

use k8s_openapi::api::apps::v1::DaemonSet;
use k8s_openapi::api::core::v1::Container;
use kube::ResourceExt as _;
use serde_json::Value;

use crate::image::image_tag;

pub(super) const UNVERSIONED: &str = "may ignore zone hints: its image tag has no version";

/// A DaemonSet and its main container.
pub(super) struct Agent {
    pub name: String,
    pub namespace: String,
    pub container: Container,
    pub is_managed_by_aks: bool,
    /// Whether its controller has found no node to run it on.
    pub has_no_pods: bool,
}

impl Agent {
    /// `None` if the API server would refuse the object.
    pub(super) fn of(daemon_set: Value) -> Option<Self> {
        let daemon_set: DaemonSet = serde_json::from_value(daemon_set).ok()?;
        let name = daemon_set.name_any();
        let manager = daemon_set.labels().get("kubernetes.azure.com/managedby");
        let is_managed_by_aks = manager.is_some_and(|manager| manager == "aks");
        let status = daemon_set.status.unwrap_or_default();

        let pod = daemon_set.spec.and_then(|spec| spec.template.spec);
        let containers = pod.into_iter().flat_map(|pod| pod.containers);
        // The main container is Cilium's agent, or has the DaemonSet's name, or else a name that starts with it. Otherwise it is
        // the first.
        let main = containers.min_by_key(|container| {
            let own = &container.name;
            (own != "cilium-agent", *own != name, !own.starts_with(&name))
        });
        Some(Self {
            container: main.unwrap_or_default(),
            namespace: daemon_set.metadata.namespace.unwrap_or_default(),
            name,
            is_managed_by_aks,
            has_no_pods: status.observed_generation.is_some()
                && status.desired_number_scheduled == 0,
        })
    }

    pub(super) fn tag(&self) -> Option<&str> {
        image_tag(self.container.image.as_deref()?)
    }

    /// Major, minor and patch version in the tag of the image.
    pub(super) fn version(&self) -> Option<[u32; 3]> {
        let tag = self.tag()?;
        let mut parts = tag.trim_start_matches('v').split(['.', '-', '_']);
        let mut number = || parts.next()?.parse().ok();
        Some([number()?, number()?, number()?])
    }

    pub(super) fn has_argument(&self, argument: &str) -> bool {
        let lists = self.container.command.iter().chain(&self.container.args);
        lists.flatten().any(|given| given == argument)
    }
}
