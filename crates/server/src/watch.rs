//! Lists and watches Nodes, Namespaces, Services and EndpointSlices.
//!
//! Each resource is listed in pages, then watched from the list's resourceVersion. Objects are converted to records as
//! they arrive. Failures are retried with jittered backoff, and the store keeps its contents meanwhile.
//!
//! This module does not use kube's `watcher`, which:
//!
//! - reopens a watch without backoff if it ends immediately;
//! - never recovers if the watch request gets status 410;
//! - skips events that it can't parse;
//! - hides bookmarks, so the metric of the last event could not tell an idle watch from a stale one.
//!
//! The watches run on the main thread. malloc has an arena for each thread, so a task that moves between threads leaves
//! holes in each.

mod gaps;
mod revision;

use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use futures::{FutureExt as _, StreamExt as _};
use jiff::Timestamp;
use kube::api::{ListParams, WatchEvent, WatchParams};
use kube::{Api, Client};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use serde::de::DeserializeOwned;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout};
use zonewise_client::api::{
    ApiError, Backoff, GONE, MAX_SILENCE, PAGE_TIMEOUT, Pager, WireObject, call_within,
};
use zonewise_hints::cluster::parse::wire::Wire;
use zonewise_hints::cluster::store::{Cluster, Resource, Writer};

pub(crate) use self::gaps::WatchGaps;
use crate::telemetry::Labels;

/// The default `timeoutSeconds` of a watch, and the most that fits in [`MAX_SILENCE`].
pub const TIMEOUT_SECONDS: u32 = 120;

/// How long a watch may be silent: slightly longer than its server-side timeout. This bounds how long a broken
/// connection goes unnoticed.
fn max_silence(timeout_seconds: u32) -> Duration {
    MAX_SILENCE * timeout_seconds / TIMEOUT_SECONDS
}

/// Objects per page of a list. The last page leaves holes in the heap, so pages are small.
const PAGE_SIZE: u32 = 50;

/// If a watch ends within this time without a new resourceVersion, the reflector backs off. One that
/// lasts longer counts as working, because a refusal arrives as the first event.
const SHORT_WATCH: Duration = Duration::from_secs(1);

/// Labelled by `resource`.
#[derive(Debug, Default)]
pub(crate) struct WatchMetrics {
    /// Failed lists and watches.
    pub(crate) errors: Family<Labels<1>, Counter>,
    /// The time of the last object or bookmark, in Unix seconds; 0 for never.
    pub(crate) last_event: Family<Labels<1>, Gauge>,
}

/// A change to the store. The task that owns the writer applies it.
type StoreUpdate = Box<dyn FnOnce(&mut Writer, Timestamp) + Send>;

/// State shared by all reflectors.
struct Watches {
    client: Client,
    changes: mpsc::Sender<StoreUpdate>,
    metrics: Arc<WatchMetrics>,
    gaps: Arc<WatchGaps>,
    timeout_seconds: u32,
}

/// The failures at one position: a page of a list, or the resourceVersion of a watch.
#[derive(Default)]
struct Failures {
    backoff: Backoff,
    /// How many of them [the position may have caused](may_be_caused_by_position), or may hide a
    /// restore of etcd.
    suspicious: u32,
}

/// Lists and watches one resource, like client-go's Reflector.
struct Reflector<'a, W: Wire + Clone + Debug> {
    watches: &'a Watches,
    api: Api<WireObject<W>>,
    resource: Resource,
    apply: fn(&mut Writer, &W, Timestamp),
    remove: fn(&mut Writer, &str),
}

impl<W> Reflector<'_, W>
where
    W: Wire + Clone + Debug + DeserializeOwned + Send + Sync + 'static,
{
    async fn run(self) {
        let mut backoff = Backoff::default();
        loop {
            if let Some(version) = self.list().await {
                self.follow(version).await;
            }
            backoff.wait().await;
        }
    }

    /// Applies a full list and returns its resourceVersion, or `None` if the list must start again.
    async fn list(&self) -> Option<String> {
        let mut pager = Pager::new(ListParams::default(), PAGE_SIZE);
        let mut failures = Failures::default();
        loop {
            match self.list_page(&mut pager).await {
                Ok(Some(version)) => return Some(version),
                // The next page is a new position, so the earlier failures no longer count.
                Ok(None) => failures = Failures::default(),
                Err(error) => {
                    let may_repeat = self.back_off("list", &error, &mut failures).await;
                    if !may_repeat {
                        return None;
                    }
                }
            }
        }
    }

    /// Watches from `version` until a new list is needed.
    async fn follow(&self, mut version: String) {
        let mut failures = Failures::default();
        loop {
            let before = version.clone();
            let started = Instant::now();
            self.watches.gaps.open(self.resource, Timestamp::now());
            // The check runs beside each watch, so that a slow list delays no event.
            let result = tokio::select! {
                result = self.watch(&mut version) => result,
                revision = revision::if_behind(&self.api, &before) => {
                    tracing::warn!(
                        resource = self.resource.as_str(),
                        revision,
                        cached = before,
                        "the API server is behind the cache, as after a restore of etcd; listing again"
                    );
                    return;
                }
            };
            let advanced = version != before;
            // Failures at an earlier position no longer count as suspicious. The backoff resets only if the watch ends without an
            // error.
            if advanced {
                failures.suspicious = 0;
            }
            match result {
                Ok(()) if advanced || started.elapsed() >= SHORT_WATCH => {
                    self.watches.gaps.close(self.resource);
                    failures = Failures::default();
                }
                // A watch that ends at once without progress would otherwise be reopened in a tight loop.
                Ok(()) => failures.backoff.wait().await,
                Err(error) => {
                    // etcd may be restored during an outage. By the next try, the new revision can
                    // have passed the cached one, and nothing would show the restore.
                    if matches!(error, ApiError::Unreachable(_)) {
                        failures.suspicious += 1;
                    }
                    let may_repeat = self.back_off("watch", &error, &mut failures).await;
                    if !may_repeat {
                        return;
                    }
                }
            }
        }
    }

    /// Reports a failure, and waits until the request is due again. Returns false at once if a new list is needed instead.
    async fn back_off(&self, call: &str, error: &ApiError, failures: &mut Failures) -> bool {
        self.report_failure(call, error);
        if may_be_caused_by_position(error) {
            failures.suspicious += 1;
        }
        // Status 410 means that the resourceVersion or the continue token has expired.
        let has_expired = matches!(error, ApiError::Status(GONE, _));
        if has_expired || failures.suspicious >= MAX_FAILURES_AT_POSITION {
            return false;
        }

        let retry_after = match error {
            ApiError::Busy { retry_after, .. } => retry_after.unwrap_or_default(),
            _ => Duration::ZERO,
        };
        failures.backoff.wait_at_least(retry_after).await;
        true
    }

    /// Applies one page. After the last page, returns the list's resourceVersion.
    async fn list_page(&self, pager: &mut Pager) -> Result<Option<String>, ApiError> {
        let resource = self.resource;
        let page = pager.next(&self.api).await?;
        // The writer tracks which objects the list has, so that `finish` can remove the others.
        if page.is_first {
            self.send(move |writer, _| writer.begin(resource)).await;
        }
        for object in page.list.items {
            self.apply(object.wire).await;
        }
        if !page.is_last {
            return Ok(None);
        }

        self.send(move |writer, now| {
            writer.finish(resource, now);
            tracing::info!(resource = resource.as_str(), "list synced");
        })
        .await;
        match page.list.metadata.resource_version {
            Some(version) if !version.is_empty() => Ok(Some(version)),
            _ => Err(ApiError::Transport(
                "a list without a resourceVersion".into(),
            )),
        }
    }

    /// Applies events and advances `version` until the watch ends.
    async fn watch(&self, version: &mut String) -> Result<(), ApiError> {
        let parameters = WatchParams::default().timeout(self.watches.timeout_seconds);
        let watch = call_within(PAGE_TIMEOUT, self.api.watch(&parameters, version)).await?;
        let mut events = std::pin::pin!(watch);
        let silence = max_silence(self.watches.timeout_seconds);
        let mut has_lasted = std::pin::pin!(sleep(SHORT_WATCH).fuse());
        let gaps = &self.watches.gaps;
        loop {
            let next = tokio::select! {
                next = timeout(silence, events.next()) => next,
                () = &mut has_lasted => {
                    gaps.close(self.resource);
                    continue;
                }
            };
            let event = match next {
                Ok(Some(event)) => event?,
                Ok(None) => return Ok(()),
                Err(_) => {
                    // The connection may have broken right after the last event.
                    gaps.open(self.resource, Timestamp::now() - silence);
                    return Err(ApiError::timeout(silence));
                }
            };
            match event {
                WatchEvent::Added(object) | WatchEvent::Modified(object) => {
                    advance(version, object.metadata.resource_version);
                    self.apply(object.wire).await;
                }
                WatchEvent::Deleted(object) => {
                    advance(version, object.metadata.resource_version);
                    let remove = self.remove;
                    let name = object.wire.full_name();
                    self.send(move |writer, _| remove(writer, &name)).await;
                }
                WatchEvent::Bookmark(bookmark) => {
                    advance(version, Some(bookmark.metadata.resource_version));
                    self.record_event();
                }
                WatchEvent::Error(status) => {
                    return Err(ApiError::of_status(
                        status.code,
                        &status.reason,
                        &status.message,
                    ));
                }
            }
        }
    }

    async fn apply(&self, object: W) {
        let apply = self.apply;
        self.send(move |writer, now| apply(writer, &object, now))
            .await;
    }

    /// Waits if the writer falls behind.
    async fn send(&self, change: impl FnOnce(&mut Writer, Timestamp) + Send + 'static) {
        self.record_event();
        // The receiver is dropped only when the process exits.
        let _ = self.watches.changes.send(Box::new(change)).await;
    }

    fn record_event(&self) {
        let last = &self.watches.metrics.last_event;
        last.get_or_create(&[("resource", self.resource.as_str())])
            .set(Timestamp::now().as_second());
    }

    fn report_failure(&self, call: &str, error: &ApiError) {
        self.watches.gaps.open(self.resource, Timestamp::now());
        let resource = self.resource.as_str();
        let errors = &self.watches.metrics.errors;
        errors.get_or_create(&[("resource", resource)]).inc();
        let error = format!("can't {call}: {error}");
        tracing::warn!(
            resource,
            error,
            "watch failed; retrying, and using the cached state meanwhile"
        );
    }
}

/// After this many failures at one resourceVersion or continue token, the list starts again.
const MAX_FAILURES_AT_POSITION: u32 = 3;

/// A server that is down, overloaded or refuses the user has not looked at the position, and a new list would only add
/// to its load. Status 504 is no such case: it is also the answer to a resourceVersion that is too new. `follow` also
/// counts an unreachable server, because of restores.
fn may_be_caused_by_position(error: &ApiError) -> bool {
    !matches!(
        error,
        ApiError::Unreachable(_)
            | ApiError::Setup(_)
            | ApiError::Redirect(_)
            | ApiError::Forbidden(_)
            | ApiError::Status(401 | 503, _)
            | ApiError::Busy {
                code: 429 | 503,
                ..
            }
    )
}

fn advance(version: &mut String, next: Option<String>) {
    if let Some(next) = next
        && !next.is_empty()
    {
        *version = next;
    }
}

/// Runs until the process exits. `timeout_seconds` must not exceed [`TIMEOUT_SECONDS`].
pub(crate) async fn run(
    client: Client,
    writer: Writer,
    metrics: Arc<WatchMetrics>,
    gaps: Arc<WatchGaps>,
    timeout_seconds: u32,
) {
    let (changes, receiver) = mpsc::channel(PAGE_SIZE as usize);
    let watches = Watches {
        client,
        changes,
        metrics,
        gaps,
        timeout_seconds,
    };
    tokio::select! {
        () = watches.reflect(Resource::Nodes, Writer::apply_node, Writer::remove_node) => {}
        () = watches.reflect(
            Resource::Namespaces,
            |writer, namespace, _| writer.apply_namespace(namespace),
            Writer::remove_namespace,
        ) => {}
        () = watches.reflect(
            Resource::Services,
            |writer, service, _| writer.apply_service(service),
            Writer::remove_service,
        ) => {}
        () = watches.reflect(
            Resource::EndpointSlices,
            |writer, slice, _| writer.apply_slice(slice),
            Writer::remove_slice,
        ) => {}
        () = write(writer, receiver) => {}
    }
}

impl Watches {
    async fn reflect<W>(
        &self,
        resource: Resource,
        apply: fn(&mut Writer, &W, Timestamp),
        remove: fn(&mut Writer, &str),
    ) where
        W: Wire + Clone + Debug + DeserializeOwned + Send + Sync + 'static,
    {
        let reflector = Reflector {
            watches: self,
            api: Api::all(self.client.clone()),
            resource,
            apply,
            remove,
        };
        reflector.run().await;
    }
}

/// Applies the reflectors' changes to the store. It also wakes when the capacity must be measured again without a change.
async fn write(mut writer: Writer, mut changes: mpsc::Receiver<StoreUpdate>) {
    loop {
        let now = Timestamp::now();
        let wake = writer
            .update_capacity(now)
            .and_then(|at| Duration::try_from(at.duration_since(now)).ok());
        tokio::select! {
            change = changes.recv() => {
                let Some(change) = change else { return };
                change(&mut writer, Timestamp::now());
                // Apply queued changes before capacity is measured again.
                for _ in 0..MAX_BATCH {
                    let Ok(change) = changes.try_recv() else { break };
                    change(&mut writer, Timestamp::now());
                }
            }
            () = sleep(wake.unwrap_or_default()), if wake.is_some() => {}
        }
    }
}

/// Bounds how long a flood of changes can delay a capacity update.
const MAX_BATCH: usize = 1000;

/// Waits until every resource has been listed.
pub(crate) async fn wait_for_sync(cluster: &Cluster) {
    while !cluster.all_synced() {
        sleep(Duration::from_millis(100)).await;
    }
}
