//! Finds out whose hints a slice has, by its Service's opt-in and the webhook's selectors.
//!
//! `strip` *claims* hints as zonewise's by the installation's settings. *Leftovers* are neither
//! claimed nor asked for by Kubernetes.

use std::sync::Arc;

use kube::Client;
use zonewise_client::api::loader::load;
use zonewise_client::api::{ApiError, call, objects};
use zonewise_client::removal::Removal;
use zonewise_client::webhook_configuration::scope::{NamespaceLabels, Scope, selects};
use zonewise_hints::cluster::parse::wire::{Namespace, Service};
use zonewise_hints::cluster::records::service::ServiceRecord;
use zonewise_hints::cluster::split;
use zonewise_hints::cluster::store::{Cluster, Resource, StoreRules, Writer};
use zonewise_hints::decide::input::fallback::Fallback;
use zonewise_hints::decide::policy::{NetSwitch, Policy};
use zonewise_hints::settings::{Mode, Settings};

use super::candidate::Candidate;

/// The flags that say which Services zonewise hints.
#[derive(Default)]
pub(crate) struct OptInFlags {
    pub settings: Settings,
    pub safety_net: bool,
}

/// Whose hints to remove.
#[derive(Default)]
pub(crate) struct Claim {
    /// The command's own flags.
    pub flags: OptInFlags,
    pub installed: Option<InstalledClaim>,
    /// Whether to remove all hints that Kubernetes did not ask for.
    pub leftovers: bool,
    /// Whether the slices of Services in mode Observe stay as they are.
    pub spares_observed: bool,
}

/// The installation's settings apply only to the slices that its webhook got.
pub(crate) struct InstalledClaim {
    pub flags: OptInFlags,
    pub scopes: Vec<Scope>,
    /// Whether `-l` is set. It then reaches slices that the objectSelector excludes.
    pub has_selector: bool,
    /// The same for `--namespace-selector` and the namespaceSelector.
    pub has_namespace_selector: bool,
}

/// What to do with the hints of a slice.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Rule {
    Remove,
    /// The Service is opted in, but Kubernetes would write the same hints.
    LeftToKubernetes,
    /// zonewise has no part in them, and Kubernetes asked for them.
    OfKubernetes,
    /// Neither the settings nor Kubernetes account for them.
    Leftover,
}

pub(crate) struct OptIns {
    pub(super) claim: Claim,
    /// Holds only Namespaces and Services.
    pub cluster: Arc<Cluster>,
    /// Whether the user may not read Namespaces, so that their settings are ignored.
    pub lacks_namespaces: bool,
}

impl OptIns {
    /// Lists the Services of one namespace, or of all.
    pub(crate) async fn list(
        client: &Client,
        namespace: Option<&str>,
        claim: Claim,
    ) -> Result<Self, ApiError> {
        let mut writer = Writer::new(StoreRules::default());
        let lacks_namespaces = match read_namespaces(client, namespace, &mut writer).await {
            Ok(()) | Err(ApiError::NotFound(_)) => false,
            Err(error) if error.is_refusal() => true,
            Err(error) => return Err(error),
        };
        load(client, &mut writer, Resource::Services, namespace, |_| {}).await?;
        Ok(Self {
            claim,
            cluster: writer.cluster(),
            lacks_namespaces,
        })
    }

    pub(crate) fn settings(&self) -> &Settings {
        &self.flags().settings
    }

    fn flags(&self) -> &OptInFlags {
        match &self.claim.installed {
            Some(installed) => &installed.flags,
            None => &self.claim.flags,
        }
    }

    /// The policy of the slice's `service` under these `flags`.
    fn policy(&self, slice: &Candidate, service: &ServiceRecord, flags: &OptInFlags) -> Policy {
        let namespace = self.cluster.namespace(&slice.namespace);
        // The safety net writes only the slices of Kubernetes' controller.
        let mut switch = NetSwitch::Unset;
        if slice.is_of_controller && slice.has_required_pods {
            switch = NetSwitch::On;
        } else if slice.is_of_controller {
            switch = NetSwitch::cached(&self.cluster, &slice.service, flags.safety_net);
        }
        switch.policy(
            &slice.service,
            service,
            namespace.as_deref(),
            &flags.settings,
        )
    }

    fn is_observed(&self, slice: &Candidate) -> bool {
        let mode = match self.listed(&slice.service) {
            Some(service) => self.policy(slice, &service, self.flags()).mode,
            None => self.settings().mode,
        };
        mode == Mode::Observe
    }

    /// Those of `names` that no listed Service has. One without a namespace can be in any.
    pub(crate) fn unknown<'a>(&self, names: &'a [String]) -> Vec<&'a String> {
        let listed = self.cluster.service_names();
        let is_unknown = |name: &&String| !listed.iter().any(|key| is_named(key, name));
        names.iter().filter(is_unknown).collect()
    }

    /// The Service `namespace/name` when it was listed.
    pub(crate) fn listed(&self, service: &str) -> Option<Arc<ServiceRecord>> {
        self.cluster.service(service)?.service.clone()
    }

    /// `service` is `None` if the slice's Service does not exist.
    pub(super) fn rule(&self, slice: &Candidate, service: Option<&ServiceRecord>) -> Rule {
        // The write that switched the Service off has made Kubernetes sync its slices.
        let is_off = service.is_some_and(|it| it.annotations.says_off());
        if is_off && slice.is_asked_by_kubernetes(service) {
            return Rule::OfKubernetes;
        }
        let source = if let Some(record) = service
            && let Some(flags) = self.flags_for(slice)
        {
            let policy = self.policy(slice, record, flags);
            match policy.mode {
                Mode::Active => policy.source,
                // The installation writes no hints in this Namespace, so only the command's own flags count.
                _ => self.policy(slice, record, &self.claim.flags).source,
            }
        } else {
            None
        };
        let asks_for_own_zones = service.and_then(Fallback::of) == Some(Fallback::SameZone);
        match source {
            Some(_) if asks_for_own_zones && slice.has_kubernetes_hints => Rule::LeftToKubernetes,
            Some(_) => Rule::Remove,
            None if slice.is_asked_by_kubernetes(service) => Rule::OfKubernetes,
            None if self.claim.leftovers => Rule::Remove,
            None => Rule::Leftover,
        }
    }

    /// What to remove from a slice; `None` if it stays as it is.
    pub(super) fn removal(&self, slice: &Candidate, rule: Rule) -> Option<Removal> {
        // Only zonewise writes weights, so they are removed whatever the opt-in is. But outside the webhook's selectors,
        // they may belong to another installation.
        let is_claimed = self.claim.leftovers || self.flags_for(slice).is_some();
        let loses_weights = is_claimed && slice.weights.is_some();
        match &slice.hints {
            Some(hints) if rule == Rule::Remove => {
                let mut removal = hints.clone();
                removal.weights = loses_weights;
                Some(removal)
            }
            _ if loses_weights => slice.weights.clone(),
            _ => None,
        }
    }

    /// The flags that decide whether the slice's Service counts as opted in.
    ///
    /// They are the installation's if its webhook certainly got the slice. They are the command's own if that is unknown,
    /// or if a flag overrides the selector that excludes the slice. Otherwise there are none.
    fn flags_for(&self, slice: &Candidate) -> Option<&OptInFlags> {
        if self.claim.spares_observed && self.is_observed(slice) {
            return None;
        }
        let Some(installed) = &self.claim.installed else {
            return Some(&self.claim.flags);
        };
        let labels = self.cluster.namespace_labels(&slice.namespace);
        let namespace = NamespaceLabels {
            name: &slice.namespace,
            all: labels.as_ref(),
        };
        let mut flags = None;
        for scope in &installed.scopes {
            let by_object = selects(scope.object_selector.as_ref(), &slice.labels);
            let by_namespace = selects(scope.namespace_selector.as_ref(), &namespace);
            if by_object == Some(true) && by_namespace == Some(true) {
                return Some(&installed.flags);
            }
            let object_may_match = by_object != Some(false) || installed.has_selector;
            let namespace_may_match =
                by_namespace != Some(false) || installed.has_namespace_selector;
            if object_may_match && namespace_may_match {
                flags = Some(&self.claim.flags);
            }
        }
        flags
    }
}

/// Whether `name`, with or without a namespace, is that of the `service`, which has one.
pub(super) fn is_named(service: &str, name: &str) -> bool {
    name == service || name == split(service).1
}

/// Reads the Service `namespace/name` again, because its opt-in may have changed since it was listed.
pub(super) async fn fetch(
    client: &Client,
    service: &str,
) -> Result<Option<ServiceRecord>, ApiError> {
    let (namespace, name) = split(service);
    let services = objects::<Service<Box<str>>>(client, Some(namespace));
    match call(services.get(name)).await {
        Ok(read) => Ok(Some(ServiceRecord::read(&read.wire))),
        Err(ApiError::NotFound(_)) => Ok(None),
        Err(error) => Err(error),
    }
}

async fn read_namespaces(
    client: &Client,
    only: Option<&str>,
    writer: &mut Writer,
) -> Result<(), ApiError> {
    let namespaces = objects::<Namespace<Box<str>>>(client, None);
    let Some(name) = only else {
        return load(client, writer, Resource::Namespaces, None, |_| {}).await;
    };
    let namespace = call(namespaces.get(name)).await?;
    writer.apply_namespace(&namespace.wire);
    Ok(())
}
