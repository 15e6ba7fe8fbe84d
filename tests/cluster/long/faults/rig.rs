//! Two replicas under a stream of writes, and the measurements of one row. `long/README.md` defines the columns.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use k8s_openapi::api::core::v1::{Node, Service};
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::api::{Api, DeleteParams, ListParams};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::task::JoinSet;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::writes::{SPLIT, SliceWriter, slice};
use crate::certificates::env::{CertEnv, number};
use crate::long::soak::queued;
use crate::support::history::ExcessVersion;
use crate::support::objects::{self, ZONES};
use crate::support::proxy::Proxy;
use crate::support::replica::Replica;
use crate::support::slices::name_of;
use crate::support::wait::{MAX_WAIT, PAUSE, eventually, within};
use crate::support::{http, metrics, webhook};

/// How long a fault lasts, unless its scenario waits for an effect.
pub const FAULT: Duration = Duration::from_secs(10);

/// Longer than the age limit of connections, so that the API server connects again.
pub const RECONNECT: Duration = Duration::from_secs(2);

/// How far a healthy cache may lag at the moment when the API server stores a slice.
const RACE: Duration = Duration::from_millis(250);

/// Covers a fault, the backoff of a watch and a change of leader.
const MAX_STALE: Duration = Duration::from_mins(1);

/// The chart's memory limit.
const MAX_MIB: u64 = 256;

pub struct FaultRow {
    pub cells: Vec<String>,
    pub problems: Vec<String>,
}

impl FaultRow {
    pub const HEADER: &str = "| scenario | fault | versions | failed writes | failed open | \
        above the ceiling: current data | above the ceiling: stale data | recovery | peak memory |\n|---|---|--:|--:|--:|--:|--:|--:|--:|";

    pub fn aborted() -> Self {
        Self {
            cells: Vec::new(),
            problems: vec!["an assertion failed; see above".to_owned()],
        }
    }
}

pub struct Rig<'e> {
    pub env: &'e CertEnv,
    /// The first one leads at the start.
    pub replicas: [Replica; 2],
    pub proxy: Proxy,
    pub writer: SliceWriter,
    /// Whether the fault may make webhook calls fail.
    pub may_fail_open: bool,
    /// Selects the versions for which the fault keeps current data from zonewise. They get their own column.
    pub is_stale: fn(&ExcessVersion) -> bool,
    /// How long a Service may stay above the ceiling.
    pub max_stale: Duration,
    /// When the API server or etcd was down.
    pub outage: Option<Range<Instant>>,
    /// The API server's counter at the start, minus the counts that a restart lost.
    pub failed_open_before: f64,
    is_self_managed: bool,
    peak_kib: Arc<AtomicU64>,
    stream: JoinSet<()>,
    stop: CancellationToken,
    _watch: AbortOnDropHandle<()>,
}

impl<'e> Rig<'e> {
    pub async fn start(env: &'e CertEnv) -> Self {
        Self::with(env, ["a", "b"].map(|name| env.replica(name)), None).await
    }

    /// `ca` is `None` for self-managed certificates.
    pub async fn with(env: &'e CertEnv, replicas: [Replica; 2], ca: Option<&[u8]>) -> Self {
        let replicas = replicas.map(|replica| {
            // One lasting connection would hide faults of the other replica, of certificates and of the listener.
            replica
                .with("--max-connection-age", "1s")
                .with("--shutdown-delay-duration", "5s")
                .with("--service-metrics", "20")
        });
        let proxy = Proxy::probing(&replicas.each_ref(), Duration::from_secs(1));
        match ca {
            Some(ca) => env.register(proxy.port, ca).await,
            None => env.install(proxy.port).await,
        }
        let writer = SliceWriter::new(env).await;
        let mut rig = Self {
            _watch: writer.history.watch(env.api()),
            env,
            replicas,
            proxy,
            writer,
            may_fail_open: false,
            is_stale: |_| false,
            max_stale: MAX_STALE,
            outage: None,
            failed_open_before: 0.0,
            is_self_managed: ca.is_none(),
            peak_kib: Arc::default(),
            stream: JoinSet::new(),
            stop: CancellationToken::new(),
        };
        for zone in ZONES {
            rig.add_node(zone, zone, json!({})).await;
        }
        env.create_slice(&slice("canary", 0, [3; 3])).await;
        for replica in &rig.replicas {
            rig.launch(replica);
            replica.until_ready().await;
            rig.leads(0).await;
        }
        rig.has_backends(2).await;
        env.webhook_is_called().await;
        rig.stream = rig.writer.stream(env, &rig.stop).await;
        sleep(RECONNECT).await;
        rig.failed_open_before = rig.failed_open().await;
        rig
    }

    /// Starts a replica, and samples its peak memory until it exits.
    pub fn launch(&self, replica: &Replica) {
        replica.begin();
        let (pid, peak) = (replica.pid(), self.peak_kib.clone());
        std::thread::spawn(move || {
            while let Some(kib) = memory_kib(pid, "VmHWM:") {
                peak.fetch_max(kib, Ordering::Relaxed);
                std::thread::sleep(PAUSE);
            }
        });
    }

    /// Adds a Ready node with 4 CPUs, after applying the merge patch `change`.
    pub async fn add_node(&self, name: &str, zone: &str, change: Value) {
        let node = objects::node(name, zone, 4, &[], &[readiness(true), change]);
        self.env.plane().create(&node).await;
    }

    pub async fn stored(&self, slice: &str) -> EndpointSlice {
        let slice = self.env.api::<EndpointSlice>().get(slice).await;
        slice.expect("the slice exists")
    }

    pub fn nodes(&self) -> Api<Node> {
        Api::all(self.env.client.clone())
    }

    pub async fn leads(&self, index: usize) {
        reaches(&self.replicas[index], "zonewise_leader", &[], 1.0).await;
    }

    pub async fn has_backends(&self, count: usize) {
        eventually("the Service follows readiness", async || {
            let ready = self.proxy.ready_backends();
            require(
                ready == count,
                &format!("{ready} replicas are ready, not {count}"),
            )
        })
        .await;
    }

    /// Asserts that a counter is positive in both replicas, and returns the sum.
    pub async fn counted(&self, metric: &str, labels: &[(&str, &str)]) -> f64 {
        let [a, b] = &self.replicas;
        reaches(a, metric, labels, 1.0).await + reaches(b, metric, labels, 1.0).await
    }

    /// The calls that failed open since the start.
    pub async fn failed_open(&self) -> f64 {
        self.env.plane().failed_open().await - self.failed_open_before
    }

    /// Measures the row. Call it at the moment when the fault ends.
    pub async fn finish(mut self, fault: &str) -> FaultRow {
        let ended = Instant::now();
        self.recover().await;
        let recovery = ended.elapsed();
        sleep(RECONNECT).await;
        self.stop.cancel();
        std::mem::take(&mut self.stream).join_all().await;
        // If clients kept reverting the leader's writes, it backs off for up to a minute.
        within(3 * MAX_WAIT, "all slices have valid hints", async || {
            require(queued(&self.replicas) < 0.5, "slices have drifted")?;
            self.has_valid_hints(|_| true).await
        })
        .await;
        let row = self.row(fault, recovery, self.failed_open().await);
        let (env, nodes) = (self.env, self.nodes());
        drop(self);
        delete_all(env.mutating()).await;
        delete_all(env.api::<EndpointSlice>()).await;
        delete_all(env.api::<Service>()).await;
        delete_all(nodes).await;
        row
    }

    /// Changes each watched resource, and waits until both replicas see that. No client writes the canary slice, so it
    /// gets hints only if a leader resubmits it and the webhook answers.
    async fn recover(&self) {
        let env = self.env;
        let role = json!({"metadata": {"labels": {"node-role.kubernetes.io/control-plane": ""}}});
        self.add_node("canary", ZONES[0], role).await;
        env.create(&objects::service("canary", &[objects::no_selector()]))
            .await;
        env.patch_namespace(&objects::mode("Auto")).await;
        for replica in &self.replicas {
            replica.until_ready().await;
            reaches(replica, "zonewise_nodes", &[("state", "ControlPlane")], 1.0).await;
            let canary = [("service_name", "canary"), ("hints", "stored")];
            reaches(
                replica,
                "zonewise_service_planned_in_zone_ratio",
                &canary,
                0.99,
            )
            .await;
            eventually("the replica sees the opt-in", async || {
                let (_, row) = http::get(replica.status_port, "/api/v1/services?names=canary")?;
                require(row.contains(r#""heuristic":"Auto""#), &row)
            })
            .await;
        }
        if self.is_self_managed {
            env.is_healthy(&self.replicas.each_ref()).await;
        }
        self.has_backends(2).await;
        eventually("the cluster recovers", async || {
            let leads = |replica: &&Replica| number(replica, "zonewise_leader", &[]) > 0.5;
            require(
                self.replicas.iter().filter(leads).count() == 1,
                "not exactly one leader",
            )?;
            // While its slices keep changing, this Service may rightly lack hints (SiblingsOutOfStep).
            self.has_valid_hints(|name| !name.starts_with(SPLIT)).await
        })
        .await;
    }

    /// Checks that no Service is above the ceiling, and that the selected slices have hints.
    pub async fn has_valid_hints(&self, selects: fn(&str) -> bool) -> Result<(), String> {
        let slices = self
            .env
            .api::<EndpointSlice>()
            .list(&ListParams::default())
            .await;
        for slice in slices.map_err(|error| error.to_string())? {
            self.writer.history.record(&slice);
            let (name, is_hinted) = (
                name_of(&slice),
                slice.endpoints.iter().all(|it| it.hints.is_some()),
            );
            require(is_hinted || !selects(name), &format!("{name} lacks hints"))?;
        }
        let above = self.writer.history.evaluate().above;
        require(
            above.is_empty(),
            &format!("{:?} exceed the ceiling", above.keys()),
        )
    }

    /// The API server's reasons for the last calls that failed open.
    fn failed_calls(&self) -> String {
        let address = format!(":{}/mutate", self.proxy.port);
        let mut calls = self.env.audit().failed_calls();
        calls.retain(|line| line.contains(&address));
        calls.reverse();
        calls.truncate(5);
        format!("calls failed open:\n{}", calls.join("\n"))
    }

    fn row(&self, fault: &str, recovery: Duration, failed_open: f64) -> FaultRow {
        let failures = self.writer.failures.lock().expect("no thread panicked");
        let (in_outage, failed): (Vec<_>, Vec<_>) = failures.iter().partition(|write| {
            let overlaps =
                |it: &Range<_>| write.during.start < it.end && it.start < write.during.end;
            self.outage.as_ref().is_some_and(overlaps) && !write.error.contains(webhook::NAME)
        });
        let report = self.writer.history.evaluate();
        let (stale, above): (Vec<_>, Vec<_>) = report.excesses.into_iter().partition(|excess| {
            (self.is_stale)(excess) || excess.lag.is_some_and(|lag| lag < RACE)
        });
        let mib = self.peak_kib.load(Ordering::Relaxed).div_ceil(1024);
        let panic = self
            .replicas
            .iter()
            .flat_map(Replica::log_lines)
            .find(|line| line.contains("panic"));
        let problems = [
            failed
                .first()
                .map(|write| format!("a write failed: {}", write.error)),
            above.first().map(|it| format!("above the ceiling: {it:?}")),
            (failed_open > 0.0 && !self.may_fail_open).then(|| self.failed_calls()),
            (failed_open < 0.0).then(|| "the API server's counter was reset".to_owned()),
            (report.longest > self.max_stale)
                .then(|| format!("stale hints lasted over {:?}", self.max_stale)),
            (mib > MAX_MIB).then(|| "memory exceeded the chart's limit".to_owned()),
            panic,
        ];
        let in_outage = self
            .outage
            .as_ref()
            .map(|_| format!(" ({} in the outage)", in_outage.len()));
        let longest = (!report.longest.is_zero())
            .then(|| format!(" ({:.1} s)", report.longest.as_secs_f64()));
        FaultRow {
            cells: vec![
                fault.to_owned(),
                report.versions.to_string(),
                format!("{}{}", failed.len(), in_outage.unwrap_or_default()),
                // The sum of no samples is -0.
                failed_open.abs().to_string(),
                above.len().to_string(),
                format!("{}{}", stale.len(), longest.unwrap_or_default()),
                format!("{:.1} s", recovery.as_secs_f64()),
                format!("{mib} MiB"),
            ],
            problems: problems.into_iter().flatten().collect(),
        }
    }
}

/// For [`Rig::is_stale`], if a replica's cache of slices lags.
pub fn fits_older_cache(excess: &ExcessVersion) -> bool {
    excess.lag.is_some_and(|lag| lag < MAX_STALE)
}

pub fn require(holds: bool, otherwise: &str) -> Result<(), String> {
    holds.then_some(()).ok_or_else(|| otherwise.to_owned())
}

/// Waits until a metric is at least `min`, and returns it.
pub async fn reaches(replica: &Replica, metric: &str, labels: &[(&str, &str)], min: f64) -> f64 {
    within(
        2 * MAX_WAIT,
        &format!("{metric}{labels:?} reaches {min}"),
        async || {
            let value = metrics::sum(&replica.metrics()?, metric, labels);
            (value >= min)
                .then_some(value)
                .ok_or_else(|| format!("it is {value}\n{}", replica.end_of_log()))
        },
    )
    .await
}

/// A merge patch for a Node.
pub fn readiness(is_ready: bool) -> Value {
    json!({"status": {"conditions": [{"type": "Ready", "status": if is_ready { "True" } else { "False" }}]}})
}

/// A field of `/proc/PID/status`, or `None` after the process exits.
pub fn memory_kib(pid: u32, field: &str) -> Option<u64> {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    status
        .split_once(field)?
        .1
        .split_whitespace()
        .next()?
        .parse()
        .ok()
}

pub async fn delete_all<K: Clone + std::fmt::Debug + DeserializeOwned>(api: Api<K>) {
    let deleted = api
        .delete_collection(&DeleteParams::default(), &ListParams::default())
        .await;
    deleted.expect("the objects are deleted");
}
