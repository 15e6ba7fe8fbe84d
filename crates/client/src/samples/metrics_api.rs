//! Reads the pods' CPU usage from `metrics.k8s.io`, which metrics-server provides. It has no watch and no pages.

use std::collections::BTreeMap;
use std::io;
use std::sync::Mutex;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::{AsyncBufRead, FutureExt as _};
use kube::Client;
use kube::api::{ApiResource, DynamicObject, GroupVersionKind, ListParams, Resource as _};
use serde::Deserialize as _;
use serde_json::Value;
use tokio::time::Instant;
use zonewise_hints::cluster::parse::wire::{PodMetrics, Wire as _};
use zonewise_hints::cluster::usage::pod_metrics::{PodSample, Usages};
use zonewise_hints::cluster::usage::pod_signs::PodSign;
use zonewise_hints::cluster::usage::samples::Samples;
use zonewise_hints::words::{for_log, with_causes};

use super::item_stream;
use super::pods::{PodReader, lock};
use super::source::{Cause, SampleSource, SamplesByNamespace, SourceError};
use super::wanted_pods::WantedPods;
use crate::api::ApiError;
use crate::duration::HumanDuration;

/// Twice the pods that Kubernetes supports.
const MAX_PODS: usize = 300_000;

/// The longest name of a pod.
const MAX_NAME_BYTES: usize = 253;

/// Both versions have the same fields. Kubernetes deprecates the older one.
const V1: &str = "v1";
const V1_BETA_1: &str = "v1beta1";

/// How long the older version is asked first once it had to answer. This saves a failed request for each namespace.
const FALLBACK_LASTS: Duration = Duration::from_mins(10);

type Item = PodMetrics<Box<str>>;

pub struct MetricsApi {
    client: Client,
    pods: PodReader,
    timeout: Duration,
    timeout_flag: Option<&'static str>,
    reads_signs: bool,
    fell_back_at: Mutex<Option<Instant>>,
    window: Duration,
    /// When the API server last knew neither version.
    missed_at: Mutex<Option<Instant>>,
}

impl MetricsApi {
    pub fn new(client: Client, timeout: Duration) -> Self {
        let window = Duration::from_mins(1);
        Self {
            pods: PodReader::new(client.clone(), window),
            window,
            missed_at: Mutex::default(),
            client,
            timeout,
            timeout_flag: None,
            reads_signs: false,
            fell_back_at: Mutex::default(),
        }
    }

    /// Also reads what the items show about sidecars and DaemonSets. That is slower, and the load loop has no use for it.
    #[must_use]
    pub fn with_signs(mut self) -> Self {
        self.reads_signs = true;
        self
    }

    /// Sets the leader's window, which is the first wait after the refused read of a pod, and after
    /// a read that finds no metrics API.
    #[must_use]
    pub fn with_window(mut self, window: Duration) -> Self {
        self.pods = PodReader::new(self.client.clone(), window);
        self.window = window;
        self
    }

    /// Names the flag that sets the timeout, for the remedy of a late answer.
    #[must_use]
    pub fn with_timeout_flag(mut self, flag: &'static str) -> Self {
        self.timeout_flag = Some(flag);
        self
    }

    fn late(&self) -> SourceError {
        let mut error = slow(&format!("no answer within {}", HumanDuration(self.timeout)));
        if let Some(flag) = self.timeout_flag {
            error.remedy = format!("raise {flag}, or {}", error.remedy);
        }
        error
    }

    /// Starts the list in the newest version that the server has.
    async fn open(&self, namespace: Option<&str>) -> Result<impl AsyncBufRead + use<>, ApiError> {
        let has_fallen_back =
            lock(&self.fell_back_at).is_some_and(|at| at.elapsed() < FALLBACK_LASTS);
        let (first, second) = if has_fallen_back {
            (V1_BETA_1, V1)
        } else {
            (V1, V1_BETA_1)
        };

        let first_error = match self.request(first, namespace).await {
            Err(error) if matches!(error, ApiError::NotFound(_)) || is_unavailable(&error) => error,
            answer => return answer,
        };
        let answer = match self.request(second, namespace).await {
            // A version that is registered but down says more than one that is missing.
            Err(ApiError::NotFound(_)) => return Err(first_error),
            answer => answer?,
        };
        // The second version has answered, so the next call asks it first.
        *lock(&self.fell_back_at) = if has_fallen_back {
            None
        } else {
            Some(Instant::now())
        };
        Ok(answer)
    }

    async fn request(
        &self,
        version: &str,
        namespace: Option<&str>,
    ) -> Result<impl AsyncBufRead + use<>, ApiError> {
        let kind = GroupVersionKind::gvk(Item::GROUP, version, Item::KIND);
        let resource = ApiResource::from_gvk_with_plural(&kind, Item::PLURAL);
        let url = DynamicObject::url_path(&resource, namespace);
        let request = kube::core::Request::new(url).list(&ListParams::default());
        let request = request.map_err(kube::Error::BuildRequest)?;
        Ok(self.client.request_stream(request).await?)
    }

    async fn list(&self, namespace: Option<&str>) -> Result<SamplesByNamespace, SourceError> {
        // A missing API is missing in every namespace. The next window can begin a little early.
        if lock(&self.missed_at).is_some_and(|at| at.elapsed() < self.window * 9 / 10) {
            return Err(not_installed());
        }
        let body = self.open(namespace).await;
        if let Err(ApiError::NotFound(_)) = body {
            *lock(&self.missed_at) = Some(Instant::now());
        }
        let body = body.map_err(|error| refused(&error))?;
        let found = if self.reads_signs {
            item_stream::fold(body, Found::default(), Found::add_with_signs).await
        } else {
            item_stream::fold(body, Found::default(), Found::add).await
        };
        let found = found.map_err(|error| unreadable(&error))?.by_namespace;
        Ok(found
            .into_iter()
            .map(|(namespace, usages)| (namespace, usages.into()))
            .collect())
    }
}

impl SampleSource for MetricsApi {
    fn read<'a>(
        &'a self,
        namespace: Option<&'a str>,
    ) -> BoxFuture<'a, Result<SamplesByNamespace, SourceError>> {
        let list = tokio::time::timeout(self.timeout, self.list(namespace));
        list.map(move |answer| answer.map_err(|_| self.late())?)
            .boxed()
    }

    fn add_resources<'a>(
        &'a self,
        namespace: &'a str,
        wanted: &'a WantedPods,
        samples: &'a mut Samples,
    ) -> BoxFuture<'a, Result<(), SourceError>> {
        self.pods.complete(namespace, wanted, samples).boxed()
    }

    fn pod_client(&self) -> Result<&Client, SourceError> {
        Ok(&self.client)
    }

    fn reads_by_namespace(&self) -> bool {
        true
    }

    /// A repeated sample has the same timestamp.
    fn min_interval(&self) -> Duration {
        Duration::ZERO
    }

    fn gap_remedy(&self) -> &'static str {
        "see the log of metrics-server for kubelets that it can't scrape"
    }
}

#[derive(Default)]
struct Found {
    by_namespace: BTreeMap<Box<str>, Usages>,
    pods: usize,
}

impl Found {
    /// Keeps the item's sample. The limits on the number of pods and on names bound the memory that an answer can take.
    #[expect(clippy::needless_pass_by_value, reason = "the parser gives it away")]
    fn add(&mut self, item: Item) -> io::Result<()> {
        self.pods += 1;
        if self.pods > MAX_PODS {
            return Err(io::Error::other(format!(
                "the list has more than {MAX_PODS} pods"
            )));
        }
        if let Some(metadata) = item.metadata()
            && let Some(namespace) = metadata.namespace.text()
            && let Some(pod) = PodSample::read(&item)
            && namespace.len().max(pod.sample.pod.len()) <= MAX_NAME_BYTES
        {
            let usages = self.by_namespace.entry(namespace.into()).or_default();
            usages.add(pod);
        }
        Ok(())
    }

    #[expect(clippy::needless_pass_by_value, reason = "the parser gives it away")]
    fn add_with_signs(&mut self, item: Value) -> io::Result<()> {
        self.add(Item::deserialize(&item)?)?;
        let namespace = item["metadata"]["namespace"].as_str().unwrap_or_default();
        if let Some(usages) = self.by_namespace.get_mut(namespace) {
            usages.signs.extend(PodSign::read(&item));
        }
        Ok(())
    }
}

const SEE_API_SERVICE: &str = "check what serves the APIService of metrics.k8s.io";

/// The API server answers with 503 for an APIService whose backend is down.
fn is_unavailable(error: &ApiError) -> bool {
    matches!(
        error,
        ApiError::Status(503, _) | ApiError::Busy { code: 503, .. }
    )
}

/// The error of a cluster that has no metrics API. One whose API is down has the same [`Cause`].
pub fn not_installed() -> SourceError {
    SourceError::new(
        Cause::Absent,
        "the cluster has no metrics API (metrics.k8s.io)",
        "install metrics-server",
    )
}

/// Explains why the list could not be started.
fn refused(error: &ApiError) -> SourceError {
    match error {
        ApiError::NotFound(_) => not_installed(),
        error if is_unavailable(error) => SourceError::new(
            Cause::Absent,
            format!("the metrics API is unavailable: {error}"),
            "check that metrics-server is running",
        ),
        ApiError::Forbidden(_) => SourceError::new(
            Cause::Forbidden,
            "reading the metrics API is forbidden",
            "grant list on pods.metrics.k8s.io",
        ),
        ApiError::Status(504, _) | ApiError::Busy { .. } => slow(&error.to_string()),
        _ => {
            let message = format!("reading the metrics API failed: {error}");
            SourceError::new(Cause::Failed, message, SEE_API_SERVICE)
        }
    }
}

fn slow(symptom: &str) -> SourceError {
    SourceError::new(
        Cause::Slow,
        format!("the metrics API is slow: {symptom}"),
        "check that metrics-server has enough CPU and memory",
    )
}

fn unreadable(error: &(dyn std::error::Error + 'static)) -> SourceError {
    let error = for_log(&with_causes(error));
    let message = format!("the answer of the metrics API can't be read: {error}");
    SourceError::new(Cause::Failed, message, SEE_API_SERVICE)
}
