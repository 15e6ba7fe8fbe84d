//! Reads an installation's flags and selectors. Its Deployment has them even in mode Off, without pods and webhooks.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::{Container, Namespace, Pod, PodSpec, Service};
use kube::api::{ListParams, ObjectMeta};
use kube::{Api, Client, Resource, ResourceExt as _};
use serde::Deserialize;
use zonewise_client::api::{ApiError, call};
use zonewise_client::webhook_configuration::scope::Scope;
use zonewise_client::webhook_configuration::{self, Kind};
use zonewise_hints::cluster::split;
use zonewise_hints::words;

use super::{INSTANCE_LABEL, Installation, container_of};

/// The chart's annotation on the Deployment: a [`Recorded`], as JSON.
const SELECTORS: &str = "zonewise.dev/webhook-selectors";

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Recorded {
    /// The webhook's `namespaceSelector` and `objectSelector`.
    #[serde(flatten)]
    selectors: Scope,
    /// Whether the user has added `matchConditions` to those of the chart.
    #[serde(default)]
    has_conditions: bool,
}

/// The values of flags, by their names without dashes. `None` if the value comes from another object.
pub(crate) type Flags = BTreeMap<String, Option<String>>;

/// Where to look for an installation.
pub(crate) struct Search {
    pub installation: Installation,
    /// Whether to look in other namespaces if that of `installation` has none.
    pub is_anywhere: bool,
    /// The value of `--own-service`. The chart gives its Deployment that name, and lets the replicas get it.
    pub own_service: Option<String>,
}

/// Why a search has no result.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SearchError {
    /// The expected namespace has no installation, and the search of the others failed.
    #[error(transparent)]
    Elsewhere(Box<Self>),
    #[error("can't list deployments in all namespaces: {0}; pass --zonewise-namespace")]
    ListAll(#[source] ApiError),
    #[error("can't list deployments in namespace {namespace}: {source}")]
    List { namespace: String, source: ApiError },
    #[error(
        "you need permission to list deployments.apps in namespace {0}, which the chart's rbac.viewerRole grants"
    )]
    Forbidden(String),
    #[error("found no Deployment, and can't list its pods or its Service instead: {0}")]
    Instead(#[source] ApiError),
    #[error("there are several installations ({}); pass {flag}", words::short_list(.names))]
    Several { names: Vec<String>, flag: String },
}

impl SearchError {
    /// Whether the API server failed to answer, so that another search may succeed.
    pub(crate) fn is_failed_read(&self) -> bool {
        match self {
            Self::Elsewhere(error) => error.is_failed_read(),
            Self::ListAll(_) | Self::Instead(_) | Self::List { .. } => true,
            Self::Forbidden(_) | Self::Several { .. } => false,
        }
    }
}

/// Why a webhook's selectors are unknown.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ScopesError {
    #[error("it has no --webhook-configuration")]
    Unnamed,
    #[error("there is no MutatingWebhookConfiguration {0}")]
    NotFound(String),
    #[error("you need permission to get the MutatingWebhookConfiguration {0}")]
    Forbidden(String),
    #[error("can't get the MutatingWebhookConfiguration {name}: {source}")]
    Get { name: String, source: ApiError },
}

pub(crate) struct Installed {
    /// The object that was read, such as `Deployment zonewise/zonewise`.
    pub origin: String,
    pub namespace: String,
    pub flags: Flags,
    /// `None` if a pod was read.
    pub deployment: Option<Box<Deployment>>,
    recorded: Option<Recorded>,
}

impl Search {
    /// `None` if nothing is installed.
    pub(crate) async fn run(&self, client: &Client) -> Result<Option<Installed>, SearchError> {
        // This comes first, because it needs no permission to list. If it fails, the search below applies.
        if let Some((namespace, name)) = self.own_service.as_deref().map(split) {
            let deployments = Api::<Deployment>::namespaced(client.clone(), namespace);
            if let Ok(deployment) = call(deployments.get(name)).await {
                return Ok(Some(Installed::of_deployment(&deployment)));
            }
        }
        let expected = &self.installation.namespace;
        match self.in_namespace(client, expected).await {
            Ok(None) if self.is_anywhere => {
                let found = self.anywhere(client).await;
                found.map_err(|error| SearchError::Elsewhere(error.into()))
            }
            found => found,
        }
    }

    async fn anywhere(&self, client: &Client) -> Result<Option<Installed>, SearchError> {
        match self.installation.list(Api::all(client.clone())).await {
            Ok(all) if !all.is_empty() => self.only_deployment(&all).map(Some),
            Ok(_) | Err(ApiError::NotFound(_)) => Ok(None),
            // A user of `explain` may list all Services, and zonewise's own shows where it is installed.
            Err(error) if error.is_refusal() => {
                let services = self
                    .installation
                    .list(Api::<Service>::all(client.clone()))
                    .await;
                let services = or_none_if_refused(services).map_err(SearchError::Instead)?;
                let namespaces: BTreeSet<_> =
                    services.iter().filter_map(Service::namespace).collect();
                match namespaces.first() {
                    None => Ok(None),
                    Some(only) if namespaces.len() == 1 => self.in_namespace(client, only).await,
                    Some(_) => Err(self.several(&services)),
                }
            }
            Err(error) => Err(SearchError::ListAll(error)),
        }
    }

    /// Pods stand in for a Deployment that does not exist or can't be listed.
    async fn in_namespace(
        &self,
        client: &Client,
        namespace: &str,
    ) -> Result<Option<Installed>, SearchError> {
        let deployments = Api::namespaced(client.clone(), namespace);
        let refusal = match self.installation.list(deployments).await {
            Ok(all) if !all.is_empty() => return self.only_deployment(&all).map(Some),
            Ok(_) | Err(ApiError::NotFound(_)) => None,
            Err(error) if error.is_refusal() => Some(SearchError::Forbidden(namespace.to_owned())),
            Err(source) => {
                let namespace = namespace.to_owned();
                return Err(SearchError::List { namespace, source });
            }
        };

        let pods = Api::namespaced(client.clone(), namespace);
        let pods = self.installation.list(pods).await;
        let pods = or_none_if_refused(pods).map_err(SearchError::Instead)?;
        if let Some(installed) = self.newest_pod(&pods)? {
            return Ok(Some(installed));
        }

        // RBAC also refuses a list in a namespace that does not exist. Then nothing is installed there.
        match refusal {
            Some(refusal) if may_exist(client, namespace).await => Err(refusal),
            _ => Ok(None),
        }
    }

    fn only_deployment(&self, all: &[Deployment]) -> Result<Installed, SearchError> {
        match all {
            [only] => Ok(Installed::of_deployment(only)),
            _ => Err(self.several(all)),
        }
    }

    /// During a rollout, the newest pod has the current flags. Fails if the pods belong to several releases.
    fn newest_pod(&self, all: &[Pod]) -> Result<Option<Installed>, SearchError> {
        let releases = all.iter().map(|pod| pod.labels().get(INSTANCE_LABEL));
        if releases.collect::<BTreeSet<_>>().len() > 1 {
            return Err(self.several(all));
        }
        let newest = all
            .iter()
            .max_by_key(|pod| &pod.metadata.creation_timestamp);
        Ok(newest.map(|pod| Installed::new("pod", &pod.metadata, pod.spec.as_ref())))
    }

    /// The error for several installations. It names the flag that can tell them apart.
    fn several(&self, all: &[impl Resource]) -> SearchError {
        let names: Vec<_> = all.iter().map(|object| full_name(object.meta())).collect();
        let Installation {
            namespace,
            selector,
        } = &self.installation;
        let is_in_namespace = all
            .iter()
            .all(|object| object.meta().namespace.as_ref() == Some(namespace));
        let flag = if is_in_namespace {
            format!("--zonewise-selector {selector},{INSTANCE_LABEL}=RELEASE")
        } else {
            "--zonewise-namespace".to_owned()
        };
        SearchError::Several { names, flag }
    }
}

/// For a list whose permission is optional. Any other failure does not show that nothing is installed.
fn or_none_if_refused<K>(listed: Result<Vec<K>, ApiError>) -> Result<Vec<K>, ApiError> {
    match listed {
        Err(ApiError::NotFound(_)) => Ok(Vec::new()),
        Err(error) if error.is_refusal() => Ok(Vec::new()),
        other => other,
    }
}

/// Lists the Namespace, because a user of `explain` may lack the permission to get it.
async fn may_exist(client: &Client, namespace: &str) -> bool {
    let named = ListParams::default().fields(&format!("metadata.name={namespace}"));
    let listed = call(Api::<Namespace>::all(client.clone()).list(&named)).await;
    !listed.is_ok_and(|list| list.items.is_empty())
}

fn full_name(metadata: &ObjectMeta) -> String {
    let namespace = metadata.namespace.as_deref().unwrap_or_default();
    let name = metadata.name.as_deref().unwrap_or_default();
    format!("{namespace}/{name}")
}

impl Installed {
    fn of_deployment(deployment: &Deployment) -> Self {
        let spec = deployment.spec.as_ref();
        let spec = spec.and_then(|spec| spec.template.spec.as_ref());
        Self {
            deployment: Some(deployment.clone().into()),
            ..Self::new("Deployment", &deployment.metadata, spec)
        }
    }

    fn new(kind: &str, metadata: &ObjectMeta, spec: Option<&PodSpec>) -> Self {
        let recorded = if let Some(annotations) = &metadata.annotations
            && let Some(json) = annotations.get(SELECTORS)
        {
            serde_json::from_str(json).ok()
        } else {
            None
        };
        Self {
            origin: format!("{kind} {}", full_name(metadata)),
            namespace: metadata.namespace.clone().unwrap_or_default(),
            flags: spec.and_then(container_of).map_or_default(flags_of),
            deployment: None,
            recorded,
        }
    }

    /// `None` if no Deployment was read.
    pub(crate) fn has_ready_replica(&self) -> Option<bool> {
        let status = self.deployment.as_ref()?.status.as_ref();
        Some(status.and_then(|it| it.ready_replicas).unwrap_or(0) > 0)
    }

    pub(crate) fn flag(&self, name: &str) -> Option<&str> {
        self.flags.get(name)?.as_deref()
    }

    /// The selectors of the webhook `configuration`, which defaults to the installation's. If it can't be read, those
    /// that the chart has recorded.
    pub(crate) async fn scopes(
        &self,
        client: &Client,
        configuration: Option<&str>,
    ) -> Result<Vec<Scope>, ScopesError> {
        let problem = match configuration.or(self.flag("webhook-configuration")) {
            Some(name) => match scopes_of(client, name).await {
                Ok(scopes) => return Ok(scopes),
                Err(problem) => problem,
            },
            None => ScopesError::Unnamed,
        };
        let recorded = self.recorded.as_ref().ok_or(problem)?;
        // The chart records no rules, and a scope without rules would exclude every slice.
        Ok(vec![recorded.selectors.clone().for_every_write()])
    }

    /// Whether the webhook may skip slices that its selectors match.
    pub(crate) fn has_conditions(&self) -> bool {
        self.recorded
            .as_ref()
            .is_some_and(|recorded| recorded.has_conditions)
    }
}

/// The selectors of a MutatingWebhookConfiguration.
pub(crate) async fn scopes_of(client: &Client, name: &str) -> Result<Vec<Scope>, ScopesError> {
    let read = call(webhook_configuration::api(client, Kind::Mutating).get(name)).await;
    let name = name.to_owned();
    match read {
        Ok(configuration) => Ok(configuration.scopes()),
        Err(ApiError::NotFound(_)) => Err(ScopesError::NotFound(name)),
        Err(error) if error.is_refusal() => Err(ScopesError::Forbidden(name)),
        Err(source) => Err(ScopesError::Get { name, source }),
    }
}

/// Reads the `ZONEWISE_` variables and then the arguments, so an argument overrides a variable.
fn flags_of(container: &Container) -> Flags {
    let mut flags = Flags::new();
    for variable in container.env.iter().flatten() {
        let Some(name) = variable.name.strip_prefix("ZONEWISE_") else {
            continue;
        };
        let value = match variable.value_from {
            Some(_) => None,
            None => Some(variable.value.clone().unwrap_or_default()),
        };
        flags.insert(name.to_lowercase().replace('_', "-"), value);
    }

    let words = container.command.iter().chain(&container.args).flatten();
    let mut words = words.peekable();
    while let Some(word) = words.next() {
        let Some(flag) = word.strip_prefix("--") else {
            continue;
        };
        let (name, value) = if let Some(pair) = flag.split_once('=') {
            pair
        } else {
            // The value is the next word, unless that is a flag itself.
            let next = words.next_if(|next| !next.starts_with("--"));
            (flag, next.map_or("", String::as_str))
        };
        // The kubelet replaces `$(NAME)` with the value of a variable.
        let value = if value.contains("$(") {
            None
        } else {
            Some(value.to_owned())
        };
        flags.insert(name.to_owned(), value);
    }
    flags
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn arguments_override_variables() {
        let spec = json!({"containers": [{"name": "sidecar", "args": ["--mode=Off"]}, {
            "name": "zonewise",
            "args": ["serve", "--mode=Observe", "--measure-load", "--drift-qps", "7", "--region-label=", "--capacity=$(UNIT)"],
            "env": [
                {"name": "ZONEWISE_MODE", "value": "Active"},
                {"name": "ZONEWISE_KEEP_IN_ZONE", "value": "0.1"},
                {"name": "ZONEWISE_DEFAULT_MODE", "valueFrom": {}},
                {"name": "HOME", "value": "/"},
            ],
        }]});
        let spec = serde_json::from_value(spec).unwrap();
        assert_eq!(
            json!(Installed::new("pod", &ObjectMeta::default(), Some(&spec)).flags),
            json!({"mode": "Observe", "measure-load": "", "drift-qps": "7", "region-label": "", "keep-in-zone": "0.1",
                "capacity": null, "default-mode": null})
        );
    }
}
