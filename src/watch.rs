//! Lists and watches Nodes, Namespaces, Services and EndpointSlices.
//!
//! Each resource is listed in pages, then watched from the list's resourceVersion. Objects are converted to records as
//! they arrive. Failures are retried with jittered backoff, and the store keeps its contents meanwhile.
//!
//! This module does not use kube's `watcher`, because that:
//!
//! - reopens a watch without backoff if it ends immediately;
//! - never recovers if the watch request gets status 410;
//! - skips events that it can't parse;
//! - hides bookmarks, so an idle watch can't be distinguished from a dead one.

use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use jiff::Timestamp;
use kube::api::{ListParams, WatchEvent, WatchParams};
use kube::runtime::utils::Backoff as _;
use kube::runtime::watcher::DefaultBackoff;
use kube::{Api, Client};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use serde::de::DeserializeOwned;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout};

use crate::api::{ApiError, PAGE_SIZE, PAGE_TIMEOUT, Watched, call_within};
use crate::telemetry::Labels;
use zonewise_core::cluster::store::{Resource, Writer};
use zonewise_core::cluster::wire::Wire;

/// How long one watch request lives, in seconds, and the longest that it may: [`with_timeouts`] allows for no more.
pub(crate) const WATCH_LIFE_SECONDS: u32 = 120;

/// How long a watch of this life may be silent: its life, after which the API server ends it, and a little. This bounds
/// how long a cut connection goes unnoticed.
fn silence_allowed(life_seconds: u32) -> Duration {
    let life = Duration::from_secs(life_seconds.into());
    life + life / 24
}

/// A watch that ends sooner without progress causes backoff.
const SHORT_WATCH: Duration = Duration::from_secs(1);

/// Sets client timeouts and disables kube's retries, which hide failures and obey any `Retry-After`.
#[must_use]
pub(crate) fn with_timeouts(mut config: kube::Config) -> kube::Config {
    config.connect_timeout = Some(Duration::from_secs(10));
    // Longer than a watch may be silent. Counted from the request, not from when its connection became idle.
    config.read_timeout = Some(silence_allowed(WATCH_LIFE_SECONDS) + Duration::from_secs(10));
    config.reset_reader_on_write = true;
    config.default_retry = false;
    config
}

/// Labelled by `resource`.
#[derive(Debug, Default)]
pub(crate) struct WatchStatus {
    /// Failed lists and watches.
    pub(crate) errors: Family<Labels<1>, Counter>,
    /// The time of the last object or bookmark, in Unix seconds; 0 for never.
    pub(crate) last_event: Family<Labels<1>, Gauge>,
}

/// A change of the store, made by the task that owns its writer.
type Change = Box<dyn FnOnce(&mut Writer, Timestamp) + Send>;

/// The HTTP status for an expired resourceVersion, which requires a relist.
const GONE: u16 = 410;

/// State shared by all reflectors.
struct Watches {
    client: Client,
    changes: mpsc::Sender<Change>,
    status: Arc<WatchStatus>,
    life_seconds: u32,
}

/// One resource, listed and watched for ever.
struct Follower<'a, W: Wire + Clone + Debug> {
    watches: &'a Watches,
    api: Api<Watched<W>>,
    resource: Resource,
    apply: fn(&mut Writer, &W, Timestamp),
    remove: fn(&mut Writer, &str),
}

impl<W> Follower<'_, W>
where
    W: Wire + Clone + Debug + DeserializeOwned + Send + Sync + 'static,
{
    async fn run(self) {
        let mut pauses = DefaultBackoff::default();
        // The version to watch from; nothing when a list is needed.
        let mut version = None;
        let mut failures_at_version = 0;
        loop {
            let before = version.clone();
            let call = if version.is_none() { "list" } else { "watch" };
            let started = Instant::now();
            let result = match &mut version {
                None => self.list().await.map(|listed| version = Some(listed)),
                Some(version) => self.watch(version).await,
            };
            let went_on = version != before;
            match result {
                Ok(()) if went_on || started.elapsed() >= SHORT_WATCH => {
                    pauses.reset();
                    failures_at_version = 0;
                    continue;
                }
                Ok(()) => {}
                Err(error) => {
                    self.failed(call, &error);
                    failures_at_version = if went_on { 1 } else { failures_at_version + 1 };
                    if matches!(error, ApiError::Status(GONE, _))
                        || failures_at_version >= MOST_FAILURES_AT_VERSION
                    {
                        version = None;
                        failures_at_version = 0;
                    }
                }
            }
            tokio::time::sleep(pauses.next().unwrap_or(LONGEST_PAUSE)).await;
        }
    }

    /// Applies a full list, page by page, and returns its resourceVersion.
    async fn list(&self) -> Result<String, ApiError> {
        let mut page = ListParams::default().limit(PAGE_SIZE);
        let mut begun = false;
        loop {
            let list = call_within(PAGE_TIMEOUT, self.api.list(&page)).await?;
            if !std::mem::replace(&mut begun, true) {
                let resource = self.resource;
                self.send(move |writer, _| writer.begin(resource)).await;
            }
            for object in list.items {
                self.apply(object.wire).await;
            }
            if let Some(token) = list.metadata.continue_.filter(|token| !token.is_empty()) {
                page = page.continue_token(&token);
            } else {
                let resource = self.resource;
                self.send(move |writer, now| {
                    writer.finish(resource, now);
                    tracing::info!(resource = resource.word(), "list taken in");
                })
                .await;
                let version = list
                    .metadata
                    .resource_version
                    .filter(|version| !version.is_empty());
                return version.ok_or_else(|| {
                    ApiError::Unanswered("a list without a resourceVersion".into())
                });
            }
        }
    }

    /// Applies events and advances `version` until the watch ends.
    async fn watch(&self, version: &mut String) -> Result<(), ApiError> {
        let parameters = WatchParams::default().timeout(self.watches.life_seconds);
        let watch = call_within(PAGE_TIMEOUT, self.api.watch(&parameters, version)).await?;
        let mut events = std::pin::pin!(watch);
        loop {
            let silence = silence_allowed(self.watches.life_seconds);
            let event = timeout(silence, events.next()).await;
            let Some(event) = event.map_err(|_| ApiError::timeout(silence))? else {
                return Ok(());
            };
            let event = event?;
            match event {
                WatchEvent::Added(object) | WatchEvent::Modified(object) => {
                    advance(version, object.metadata.resource_version);
                    self.apply(object.wire).await;
                }
                WatchEvent::Deleted(object) => {
                    advance(version, object.metadata.resource_version);
                    let (remove, name) = (self.remove, object.wire.full_name());
                    self.send(move |writer, _| remove(writer, &name)).await;
                }
                WatchEvent::Bookmark(bookmark) => {
                    advance(version, Some(bookmark.metadata.resource_version));
                    self.heard();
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
        self.heard();
        // The writer ends with the process alone.
        let _ = self.watches.changes.send(Box::new(change)).await;
    }

    fn heard(&self) {
        let last = &self.watches.status.last_event;
        last.get_or_create(&[("resource", self.resource.word())])
            .set(Timestamp::now().as_second());
    }

    fn failed(&self, call: &str, error: &ApiError) {
        let (resource, errors) = (self.resource.word(), &self.watches.status.errors);
        errors.get_or_create(&[("resource", resource)]).inc();
        let error = format!("can't {call}: {error}");
        tracing::warn!(
            resource,
            error,
            "watch failed; trying again, with what is known so far"
        );
    }
}

/// So many failures to watch from one version, and it may be the version.
const MOST_FAILURES_AT_VERSION: u32 = 3;

/// Between tries, should the pauses ever run out.
const LONGEST_PAUSE: Duration = Duration::from_secs(30);

fn advance(version: &mut String, next: Option<String>) {
    if let Some(next) = next.filter(|next| !next.is_empty()) {
        *version = next;
    }
}

/// Watches until the process ends, each watch for so many seconds, of which there may be [`WATCH_LIFE_SECONDS`].
pub(crate) async fn run(
    client: Client,
    writer: Writer,
    status: Arc<WatchStatus>,
    life_seconds: u32,
) {
    let (changes, receiver) = mpsc::channel(PAGE_SIZE as usize);
    let watches = Watches {
        client,
        changes,
        status,
        life_seconds,
    };
    tokio::select! {
        () = watches.follow(Resource::Nodes, Writer::apply_node, Writer::remove_node) => {}
        () = watches.follow(
            Resource::Namespaces,
            |writer, namespace, _| writer.apply_namespace(namespace),
            Writer::remove_namespace,
        ) => {}
        () = watches.follow(
            Resource::Services,
            |writer, service, _| writer.apply_service(service),
            Writer::remove_service,
        ) => {}
        () = watches.follow(
            Resource::EndpointSlices,
            |writer, slice, _| writer.apply_slice(slice),
            Writer::remove_slice,
        ) => {}
        () = write(writer, receiver) => {}
    }
}

impl Watches {
    async fn follow<W>(
        &self,
        resource: Resource,
        apply: fn(&mut Writer, &W, Timestamp),
        remove: fn(&mut Writer, &str),
    ) where
        W: Wire + Clone + Debug + DeserializeOwned + Send + Sync + 'static,
    {
        let follower = Follower {
            watches: self,
            api: Api::all(self.client.clone()),
            resource,
            apply,
            remove,
        };
        follower.run().await;
    }
}

async fn write(mut writer: Writer, mut changes: mpsc::Receiver<Change>) {
    loop {
        let now = Timestamp::now();
        let wake = writer
            .settle(now)
            .and_then(|at| Duration::try_from(at.duration_since(now)).ok());
        tokio::select! {
            change = changes.recv() => {
                let Some(change) = change else { return };
                change(&mut writer, Timestamp::now());
                // What has already come is taken in before capacity is measured again.
                for _ in 0..MOST_AT_ONCE {
                    let Ok(change) = changes.try_recv() else { break };
                    change(&mut writer, Timestamp::now());
                }
            }
            () = tokio::time::sleep(wake.unwrap_or_default()), if wake.is_some() => {}
        }
    }
}

/// Bounds how long a flood of changes keeps new capacity from being seen.
const MOST_AT_ONCE: usize = 1000;
