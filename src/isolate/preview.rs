//! A copy of the cluster, on which a change is tried before it is made and followed afterwards.

use std::collections::BTreeSet;
use std::sync::Arc;

use anyhow::Result;
use jiff::Timestamp;
use kube::Client;
use serde::Serialize;
use zonewise_client::api::ApiError;
use zonewise_client::docs::doc_link;
use zonewise_client::pace::writes_per_second;
use zonewise_files::Input;
use zonewise_hints::cluster::metadata::isolation::Isolation;
use zonewise_hints::cluster::store::{Cluster, Resource, Writer};
use zonewise_hints::decide::repair::priority::Priority;
use zonewise_report::{CapacityReport, Exposure, FilledPods, Reservation, SourceObjects, Survey};

use super::change::Change;
use crate::survey::Surveyor;
use crate::survey::metrics::Purpose;

/// What a change would do.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Preview {
    /// The zone that the figures refer to.
    pub zone: String,
    /// The number of slices that change.
    pub writes: usize,
    /// How long these writes take at the leader's rate limit.
    pub write_seconds: f64,
    /// The Services that use the zone from outside, or whose slices change. Those that run only in the zone come first,
    /// then those with the highest load outside it.
    pub services: Vec<Exposure>,
    /// If the zone is cordoned or empty: the Services that have no pod there, but reserve pods for its clients.
    pub reservations: Vec<Reservation>,
    /// The pods that would or may run short of CPU, the fullest first.
    pub filled_pods: Vec<FilledPods>,
}

/// The order of [`Preview::services`].
fn by_harm(a: &Exposure, b: &Exposure) -> std::cmp::Ordering {
    let load = |exposure: &Exposure| exposure.after.overload_outside.unwrap_or(f64::MIN);
    let confined_first = b.is_confined().cmp(&a.is_confined());
    let highest_load_first = load(b).total_cmp(&load(a));
    confined_first.then(highest_load_first)
}

pub(crate) struct ClusterCopy<'a> {
    writer: Writer,
    pub surveyor: Surveyor,
    /// The value of `--drift-qps`.
    qps: Option<f64>,
    files: Option<SourceObjects<'a>>,
}

impl<'a> ClusterCopy<'a> {
    pub(crate) fn new(writer: Writer, surveyor: Surveyor, qps: Option<f64>) -> Self {
        Self {
            writer,
            surveyor,
            qps,
            files: None,
        }
    }

    /// Takes what the files that have filled this copy say besides.
    pub(crate) fn use_files(&mut self, input: &'a Input) {
        self.surveyor.measure_files(input.sampling.as_ref());
        self.files = Some(SourceObjects::of_files(input));
    }

    /// Also samples the Services whose pods the `change` may fill.
    pub(crate) async fn list(&mut self, client: &Client, change: &Change) -> Result<()> {
        for resource in Resource::ALL {
            self.relist(client, resource).await?;
        }
        let filled = self.filled_pods(change).into_iter();
        let names = filled.map(|it| it.service).collect();
        self.surveyor
            .measure_in_haste(client, names, Purpose::Report)
            .await;
        Ok(())
    }

    pub(crate) async fn relist(&mut self, client: &Client, resource: Resource) -> Result<()> {
        let listed = self.surveyor.list(client, &mut self.writer, resource, None);
        listed.await.map_err(|error| {
            let plural = resource.as_str();
            let message = match &error {
                ApiError::Forbidden(_) => format!(
                    "isolate needs permission to list {plural} in the whole cluster: {error}; see {}",
                    doc_link!("security.md#isolating-a-zone")
                ),
                error => format!("can't list {plural}: {error}"),
            };
            anyhow::Error::new(error).context(message)
        })
    }

    pub(crate) fn cluster(&self) -> Arc<Cluster> {
        self.writer.cluster()
    }

    /// Checks the change, and applies it to this copy. `current` has the isolations that are in force.
    pub(crate) fn try_out(&mut self, change: &Change, current: &Isolation) -> Result<Preview> {
        let cluster = self.cluster();
        let now = Timestamp::now();
        change.check(current, &cluster)?;
        let filled_pods = self.filled_pods(change);
        // `cluster` shares the writer's state, so from here on it decides as if the change were made.
        self.writer
            .assume_isolation(change.apply(current, now), now);

        let (zone, priority) = match change {
            Change::Start { zone, .. } => (zone.as_str(), Priority::Isolation),
            Change::End { zone: Some(zone) } => (zone.as_str(), Priority::Drift),
            // If all isolations end, the figures refer to the first zone.
            Change::End { zone: None } => {
                let first = current.zones().next().map(|(zone, _)| zone);
                (first.unwrap_or_default(), Priority::Drift)
            }
        };
        let names = cluster.service_names();
        let survey = self.survey();
        let all = names.iter().flat_map(|name| survey.exposures(name, zone));
        let all: Vec<_> = all.collect();

        let cordoned = CapacityReport::new(&cluster.capacity()).cordoned_zones;
        let is_cordoned = cordoned.iter().any(|name| **name == *zone);
        let is_empty = all.iter().all(|exposure| exposure.ready_inside == 0);
        let mut reservations = Vec::new();
        // After a zonal shift, the zone is cordoned or has no endpoints, but hints still reserve pods elsewhere for its clients.
        if (is_cordoned || is_empty) && matches!(change, Change::Start { .. }) {
            for name in &names {
                reservations.extend(survey.reservations(name, zone));
            }
        }

        let is_affected = |exposure: &Exposure| {
            // Other Services may have drifted for reasons of their own, so a start concerns only those with pods in the
            // zone. An end can concern any Service, whose pods may have left the zone since.
            let is_concerned = match change {
                Change::Start { .. } => exposure.ready_inside > 0,
                Change::End { .. } => !current.is_empty(),
            };
            is_concerned && (exposure.writes > 0 || !exposure.now.borrowers.is_empty())
        };
        let mut services: Vec<_> = all.into_iter().filter(is_affected).collect();
        services.sort_by(by_harm);

        let writes: usize = services.iter().map(|exposure| exposure.writes).sum();
        let qps = writes_per_second(self.qps, &cluster.capacity(), priority);
        #[expect(clippy::cast_precision_loss)]
        let write_seconds = (writes as f64 / qps).ceil();
        Ok(Preview {
            zone: zone.to_owned(),
            writes,
            write_seconds,
            services,
            reservations,
            filled_pods,
        })
    }

    /// Counts the slices of `pending` that still differ from the decision, and removes the Services that have none.
    pub(crate) fn count_outdated(&self, pending: &mut BTreeSet<String>, zone: &str) -> usize {
        let mut total = 0;
        pending.retain(|service| {
            let exposures = self.survey().exposures(service, zone);
            let writes: usize = exposures.iter().map(|exposure| exposure.writes).sum();
            total += writes;
            writes > 0
        });
        total
    }

    fn filled_pods(&self, change: &Change) -> Vec<FilledPods> {
        let mut all = Vec::new();
        if let Change::Start { zone, .. } = change {
            for name in self.cluster().service_names() {
                all.extend(self.survey().filled_pods(&name, zone));
            }
        }
        let share = |pods: &FilledPods| pods.fullest.unwrap_or_default();
        all.sort_by(|a, b| share(b).total_cmp(&share(a)));
        all
    }

    fn survey(&self) -> Survey<'_> {
        self.surveyor.survey(self.files.as_ref())
    }
}
