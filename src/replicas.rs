//! Finds the replicas of an installation, and reads their status API through a port-forward.
//!
//! This needs only `list` on `pods`, and `get` and `create` on `pods/portforward`, in zonewise's namespace.
//!
//! This module is not in `zonewise-client`, because the server never uses it. So a reviewer of the server can skip it.

pub(crate) mod installed;
pub(crate) mod live;

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::time::Duration;

use futures::future::join_all;
use futures::stream::{FuturesUnordered, StreamExt as _};
use http_body_util::{BodyExt as _, Empty, Limited};
use hyper::body::Bytes;
use hyper::client::conn::http1;
use hyper::{Request, Response, StatusCode, header};
use hyper_util::rt::TokioIo;
use k8s_openapi::api::core::v1::{Container, Pod, PodSpec};
use kube::api::ListParams;
use kube::{Api, Client, Resource, ResourceExt as _};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use tokio::io::DuplexStream;
use tower::BoxError;
use zonewise_client::api::{ApiError, call_within, for_each};
use zonewise_client::docs::doc_url;
use zonewise_client::status_api::DEFAULT_ADDRESS;
use zonewise_client::status_api::summary::ReplicaIdentity;
use zonewise_hints::{VERSION, words};

pub(crate) const DEFAULT_SELECTOR: &str = "app.kubernetes.io/name=zonewise";
/// The chart sets this label whatever its name is. An alias or `nameOverride` changes the one above.
const ANY_NAME_SELECTOR: &str = "zonewise.dev/part=server";
const INSTANCE_LABEL: &str = "app.kubernetes.io/instance";
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);
const MAX_BODY_BYTES: usize = 256 << 20;

const PERMISSIONS: &str = concat!(
    "you need get and list on pods, and get and create on pods/portforward: ask for a binding to the chart's Role \
     rbac.viewerRole, see ",
    doc_url!("security.md#permissions")
);

/// Why no replica can be read, and what to do.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ReplicaError {
    #[error("can't {action}: {PERMISSIONS}")]
    Forbidden { action: String, source: ApiError },
    #[error("can't {action}: {source}")]
    Call { action: String, source: ApiError },
    #[error(
        "namespace {namespace} has no pod with {selector}; pass --zonewise-namespace or --zonewise-selector",
        namespace = .0.namespace, selector = .0.selector
    )]
    NoPod(Installation),
    #[error(
        "namespace {namespace} has no ready replica; run kubectl -n {namespace} describe pods -l '{selector}'",
        namespace = .0.namespace, selector = .0.selector
    )]
    NoneReady(Installation),
    #[error(
        "namespace {namespace} has several installations; pass --zonewise-selector {selector},{INSTANCE_LABEL}=RELEASE",
        namespace = .0.namespace, selector = .0.selector
    )]
    Several(Installation),
    #[error(
        "pod {pod} does not answer on port {port}: {}; check its --status-api and --status-bind-address",
        words::with_causes(.source.as_ref())
    )]
    NoAnswer {
        pod: String,
        port: u16,
        source: BoxError,
    },
    #[error("pod {pod} answers {path} with {status}: {text}")]
    Status {
        pod: String,
        path: String,
        status: StatusCode,
        text: String,
    },
    #[error(
        "pod {pod} answers {path} with an unknown format ({source}); use a client of the pod's version"
    )]
    Format {
        pod: String,
        path: String,
        source: serde_json::Error,
    },
}

/// The problem and the advice, if the `replica` in this `pod` has another version than the command.
pub(crate) fn other_version(
    pod: &str,
    replica: &ReplicaIdentity,
) -> Option<(String, &'static str)> {
    if replica.version == VERSION {
        return None;
    }
    let version = words::for_log(&replica.version);
    let problem = format!("pod {pod} runs zonewise {version}, and this command is {VERSION}");
    Some((problem, "use the same version for both"))
}

/// Where the pods of zonewise are.
#[derive(Debug, Clone)]
pub(crate) struct Installation {
    pub namespace: String,
    /// A label selector, in kubectl syntax.
    pub selector: String,
}

impl Installation {
    /// Returns the leader as soon as it answers. If no leader answers, returns another replica that did.
    pub(crate) async fn leader(&self, client: &Client) -> Result<ReplicaPod, ReplicaError> {
        let query = |pod: ReplicaPod| async move { (pod.identity().await, pod) };
        let pods = self.ready(client).await?.into_iter();
        let mut answers: FuturesUnordered<_> = pods.map(query).collect();
        let mut others = Vec::new();
        while let Some((identity, pod)) = answers.next().await {
            match identity {
                Ok(identity) if identity.leader => return Ok(pod),
                other => others.push(other.map(|_| pod)),
            }
        }
        // Replicas that answered come first. The list is not empty, because `ready` returns at least one.
        others.sort_by_key(Result::is_err);
        others.swap_remove(0)
    }

    /// Queries all ready replicas. Returns at least one: the leader first, and replicas that do not answer last.
    pub(crate) async fn identify(
        &self,
        client: &Client,
    ) -> Result<Vec<(ReplicaPod, Result<ReplicaIdentity, ReplicaError>)>, ReplicaError> {
        let pods = self.ready(client).await?;
        let identities = join_all(pods.iter().map(ReplicaPod::identity)).await;
        let mut all: Vec<_> = pods.into_iter().zip(identities).collect();
        all.sort_by_key(|(_, identity)| match identity {
            Ok(identity) if identity.leader => 0,
            Ok(_) => 1,
            Err(_) => 2,
        });
        Ok(all)
    }

    /// Includes the pods that are not ready.
    pub(crate) async fn pods(&self, client: &Client) -> Result<Vec<Pod>, ReplicaError> {
        let namespace = &self.namespace;
        let listed = self.list(Api::namespaced(client.clone(), namespace)).await;
        listed.map_err(|error| refused(format!("list pods in namespace {namespace}"), error))
    }

    /// The objects that the selector matches. If the default matches none, those of a chart with another name.
    pub(crate) async fn list<K>(&self, api: Api<K>) -> Result<Vec<K>, ApiError>
    where
        K: Resource + Clone + Debug + DeserializeOwned,
    {
        let mut all = Vec::new();
        let selected = ListParams::default().labels(&self.selector);
        for_each(&api, selected, |object| all.push(object)).await?;
        if all.is_empty() && self.selector == DEFAULT_SELECTOR {
            let selected = ListParams::default().labels(ANY_NAME_SELECTOR);
            for_each(&api, selected, |object| all.push(object)).await?;
        }
        Ok(all)
    }

    /// Returns at least one replica.
    pub(crate) async fn ready(&self, client: &Client) -> Result<Vec<ReplicaPod>, ReplicaError> {
        let api: Api<Pod> = Api::namespaced(client.clone(), &self.namespace);
        let pods = self.pods(client).await?;

        // Helm sets this label to the name of the release, so each value is one installation.
        let releases: BTreeSet<_> = pods
            .iter()
            .map(|pod| pod.labels().get(INSTANCE_LABEL))
            .collect();
        let ready = pods
            .iter()
            .filter_map(|pod| ReplicaPod::if_ready(&api, pod));
        let ready: Vec<_> = ready.collect();
        match releases.len() {
            0 => Err(ReplicaError::NoPod(self.clone())),
            1 if ready.is_empty() => Err(ReplicaError::NoneReady(self.clone())),
            1 => Ok(ready),
            _ => Err(ReplicaError::Several(self.clone())),
        }
    }
}

fn refused(action: String, source: ApiError) -> ReplicaError {
    match source {
        ApiError::Forbidden(_) => ReplicaError::Forbidden { action, source },
        _ => ReplicaError::Call { action, source },
    }
}

/// The container that runs zonewise. A sidecar may come first, so the name that the chart gives the
/// container wins.
fn container_of(spec: &PodSpec) -> Option<&Container> {
    let containers = &spec.containers;
    let named = containers
        .iter()
        .find(|container| container.name == "zonewise");
    named.or(containers.first())
}

/// A ready replica.
#[derive(Debug, Clone)]
pub(crate) struct ReplicaPod {
    pub name: String,
    pub image: String,
    status_port: u16,
    api: Api<Pod>,
}

impl ReplicaPod {
    /// `None` unless the pod is Ready and is not being deleted.
    fn if_ready(api: &Api<Pod>, pod: &Pod) -> Option<Self> {
        let mut conditions = pod.status.as_ref()?.conditions.iter().flatten();
        let is_ready =
            conditions.any(|condition| condition.type_ == "Ready" && condition.status == "True");
        if !is_ready || pod.metadata.deletion_timestamp.is_some() {
            return None;
        }

        let container = container_of(pod.spec.as_ref()?)?;
        let mut ports = container.ports.iter().flatten();
        let port = ports.find(|port| port.name.as_deref() == Some("status"));
        let port = port.and_then(|port| port.container_port.try_into().ok());
        Some(Self {
            name: pod.name_any(),
            image: container.image.clone().unwrap_or_default(),
            status_port: port.unwrap_or(DEFAULT_ADDRESS.port()),
            api: api.clone(),
        })
    }

    pub(crate) async fn identity(&self) -> Result<ReplicaIdentity, ReplicaError> {
        #[derive(Deserialize)]
        struct Identified {
            replica: ReplicaIdentity,
        }
        Ok(self.json::<Identified>("/api/v1/summary").await?.replica)
    }

    /// Gets a path and parses the body. Any status other than 2xx is an error.
    pub(crate) async fn json<T: DeserializeOwned>(&self, path: &str) -> Result<T, ReplicaError> {
        let response = self.get(path).await?;
        let status = response.status();
        let body = response.body();

        let path = path.split('?').next().unwrap_or_default().to_owned();
        let pod = self.name.clone();
        if !status.is_success() {
            let error: serde_json::Value = serde_json::from_slice(body).unwrap_or_default();
            let text = words::for_log(error["error"].as_str().unwrap_or("no message"));
            return Err(ReplicaError::Status {
                pod,
                path,
                status,
                text,
            });
        }
        serde_json::from_slice(body).map_err(|source| ReplicaError::Format { pod, path, source })
    }

    /// Gets a path, which may have a query, through a new port-forward. Returns a response of any status.
    pub(crate) async fn get(&self, path: &str) -> Result<Response<Bytes>, ReplicaError> {
        let name = &self.name;
        let port = self.status_port;
        let opened = call_within(CONNECT_TIMEOUT, self.api.portforward(name, &[port])).await;
        let mut forward =
            opened.map_err(|error| refused(format!("port-forward to pod {name}"), error))?;
        let channels = forward.take_stream(port).zip(forward.take_error(port));
        let (stream, kubelet_error) = channels.expect("this port is forwarded");

        // If the kubelet can't reach the port, the exchange fails too. The kubelet's error says why, so it goes first.
        let source = tokio::select! {
            biased;
            Some(error) = kubelet_error => words::for_log(&error).into(),
            response = exchange(stream, path) => match response {
                Ok(response) => return Ok(response),
                Err(error) => error,
            },
            () = tokio::time::sleep(RESPONSE_TIMEOUT) => ApiError::timeout(RESPONSE_TIMEOUT).into(),
        };
        forward.abort();
        let pod = name.clone();
        Err(ReplicaError::NoAnswer { pod, port, source })
    }
}

/// Sends one request. The connection and its port-forward close when this future ends.
async fn exchange(stream: DuplexStream, path: &str) -> Result<Response<Bytes>, BoxError> {
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
    tokio::spawn(connection);
    // The status API accepts only `localhost` or an IP address as the host.
    let request = Request::get(path).header(header::HOST, "localhost");
    // A replica accepts few connections, and the kubelet may leave this one open after the port-forward ends.
    let request = request.header(header::CONNECTION, "close");
    let request = request.body(Empty::<Bytes>::new())?;
    let (head, body) = sender.send_request(request).await?.into_parts();
    let body = Limited::new(body, MAX_BODY_BYTES).collect().await?;
    Ok(Response::from_parts(head, body.to_bytes()))
}
