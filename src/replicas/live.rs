//! Reads the summary and the Services from a running replica.

use std::time::{Duration, Instant};

use hyper::StatusCode;
use kube::Client;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, PercentEncode, utf8_percent_encode};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use zonewise_client::status_api::list::{Detail, MAX_LIMIT, ServicePage};
use zonewise_client::status_api::summary::ReplicaSummary;
use zonewise_client::status_api::timeline::TimelineReport;
use zonewise_hints::cluster::facts::data_plane::DataPlane;
use zonewise_hints::cluster::parse::selector::Selector;
use zonewise_hints::words;
use zonewise_report::Filter;

use super::{Installation, ReplicaError, ReplicaPod, other_version};

/// How long to wait for a new replica to evaluate every Service. Its pod is Ready a few seconds before that.
const MAX_SYNC_WAIT: Duration = Duration::from_secs(30);

pub(crate) struct LiveReplica {
    pub pod: ReplicaPod,
    pub summary: ReplicaSummary,
    /// Whether [`Self::services`] reads only the Services that needed help.
    pub only_needed_help: bool,
    /// What [`Self::services`] tells the replica.
    pub data_plane: DataPlane,
}

impl LiveReplica {
    /// Prefers the leader.
    pub(crate) async fn find(
        installation: &Installation,
        client: &Client,
    ) -> Result<Self, ReplicaError> {
        let pod = installation.leader(client).await?;
        let began = Instant::now();
        loop {
            let summary: ReplicaSummary = pod.json("/api/v1/summary").await?;
            if summary.synced || began.elapsed() > MAX_SYNC_WAIT {
                return Ok(Self {
                    pod,
                    summary,
                    only_needed_help: false,
                    data_plane: DataPlane::default(),
                });
            }
            tokio::time::sleep(Duration::from_millis(500)).await;
        }
    }

    /// Reads all pages, sorted by name. With a data plane, the caller must apply `filter.problems`.
    pub(crate) async fn services<S: DeserializeOwned>(
        &self,
        filter: &Filter,
        detail: Detail,
    ) -> Result<Vec<S>, ReplicaError> {
        let selector = filter.selector.as_ref().map_or("", Selector::as_str);
        let data_plane = self.data_plane_query();
        let mut path = format!(
            "/api/v1/services?sort=name&limit={MAX_LIMIT}&detail={detail}&problems={}&namespace={}&names={}&labelSelector={}{data_plane}",
            filter.problems && data_plane.is_empty(),
            encode(filter.namespace.as_deref().unwrap_or_default()),
            encode(&filter.names.join(",")),
            encode(selector),
        );
        if self.only_needed_help {
            path.push_str("&neededHelp=true");
        }

        let mut services = Vec::new();
        // An empty cursor asks for the first page.
        let mut next = Some(String::new());
        while let Some(after) = next {
            let page: ServicePage<S> = self
                .pod
                .json(&format!("{path}&after={}", encode(&after)))
                .await?;
            services.extend(page.services);
            next = page.next;
        }
        Ok(services)
    }

    /// Empty for the default, under which the replica answers from its index.
    fn data_plane_query(&self) -> String {
        if self.data_plane == DataPlane::default() {
            return String::new();
        }
        let DataPlane {
            ignoring,
            requirement,
            drops_lent_pods,
        } = self.data_plane;
        format!(
            "&ignoringNodes={ignoring}&requirement={requirement}&dropsLentPods={drops_lent_pods}"
        )
    }

    /// `None` if the replica does not measure the Service `namespace/name`.
    pub(crate) async fn timeline(
        &self,
        service: &str,
    ) -> Result<Option<TimelineReport>, ReplicaError> {
        #[derive(Deserialize)]
        struct Record {
            timeline: Option<TimelineReport>,
        }
        let path = format!("/api/v1/services/{}", encode(service));
        match self.pod.json::<Record>(&path).await {
            Ok(record) => Ok(record.timeline),
            // The Service has just been deleted.
            Err(ReplicaError::Status { status, .. }) if status == StatusCode::NOT_FOUND => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Says since when the replica's data is old, if it is.
    pub(crate) fn staleness(&self) -> Option<String> {
        let since = self.summary.stale_since.as_ref()?.0;
        let pod = &self.pod.name;
        Some(format!(
            "pod {pod} can't watch the cluster, so its data is from {since:.0}"
        ))
    }

    /// The replica's own problems, each with advice.
    pub(crate) fn warnings(&self) -> Vec<(String, &'static str)> {
        let pod = &self.pod.name;
        let failing = &self.summary.failing_services;
        let mut warnings = Vec::from_iter(other_version(pod, &self.summary.replica));
        if let Some(problem) = self.staleness() {
            warnings.push((problem, "see its log"));
        }
        if !self.summary.selectors_known {
            warnings.push((
                format!("pod {pod} has not read the webhook's selectors, so it assumes that they exclude no Service"),
                "check that its --webhook-configuration exists, and that it may get it",
            ));
        }
        if !failing.is_empty() {
            warnings.push((
                format!(
                    "pod {pod} fails to rewrite the slices of {}",
                    words::short_list(failing)
                ),
                "see its log, and the probe of zonewise check",
            ));
        }
        warnings
    }
}

/// Percent-encodes a query parameter, or the `namespace/name` in a path.
fn encode(text: &str) -> PercentEncode<'_> {
    const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'/');
    utf8_percent_encode(text, ESCAPED)
}
