//! `/api/v1/summary`.

use std::sync::Arc;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use serde::{Deserialize, Serialize};
use zonewise_hints::cluster::records::rewrites::Rewrites;
use zonewise_hints::settings::Mode;
use zonewise_hints::words::Keyword;
use zonewise_report::{CapacityReport, NetCounts, Totals};

use super::load::LoadSummary;
use super::traffic::TrafficSummary;

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[expect(clippy::struct_excessive_bools, reason = "independent keys of the API")]
pub struct ReplicaSummary {
    pub generation: i64,
    pub replica: ReplicaIdentity,
    pub leader: Option<Arc<String>>,
    pub controller: bool,
    /// Whether the replica knows the Namespace whose annotation isolates a zone.
    pub can_isolate: bool,
    /// Always true: `services` takes the parameters that describe a data plane.
    pub takes_data_plane: bool,
    pub synced: bool,
    pub mode: Mode,
    pub settings: SettingsReport,
    pub selectors_known: bool,
    pub capacity: CapacityReport,
    pub opted_in_services: usize,
    /// How many of them have a CPU target.
    pub services_with_cpu_target: usize,
    /// Absent if the safety net is off, and no annotation turns it on.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub safety_net: Option<NetCounts>,
    pub totals: Totals,
    /// Those of the overloaded Services in `totals` whose pods all have headroom.
    pub uneven_services: usize,
    /// The Services in which a hint lets a zone use the pods of another, under any heuristic.
    /// Only the page reads this.
    #[serde(skip_deserializing)]
    pub services_with_lent_pods: usize,
    /// Why the replica can't read the cluster or its files. All figures are then those of the last read.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub input_problem: Option<Arc<String>>,
    /// Since when the replica has missed changes of the cluster. Absent for files.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stale_since: Option<Time>,
    pub failing_services: Vec<Arc<str>>,
    /// Absent unless a zone is isolated.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unprotected: Option<Unprotected>,
    pub rewrites: Rewrites,
    /// `None` if the replica can't measure.
    pub load: Option<LoadSummary>,
    /// `None` without a source of bytes.
    pub traffic: Option<TrafficSummary>,
    /// Absent unless this replica leads, and a Service has opted in or inherits Overlap.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub picking: Option<PickingSummary>,
}

/// What keeps the leader from knowing which Services hints suit.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PickingSummary {
    /// What it may not read, and takes for empty.
    pub refused: Vec<String>,
    /// Why the last read failed, as a lowercase clause. No Service then gets a place.
    pub problem: Option<String>,
}

/// The Services for which other zones keep using an isolated zone.
#[derive(Debug, Serialize, Deserialize)]
pub struct Unprotected {
    pub total: usize,
    /// The first ones by name.
    pub services: Vec<Arc<str>>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct ReplicaIdentity {
    pub name: String,
    pub version: String,
    pub leader: bool,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SettingsReport {
    pub overload_threshold: f64,
    pub target_cpu_utilization: Option<f64>,
    pub region_overload: f64,
    pub keep_overload: f64,
    pub keep_in_zone: f64,
    pub traffic_distribution: Option<Keyword>,
    pub default_mode: Option<Keyword>,
    pub ignored_slice_managers: Vec<String>,
    pub callers_across_namespaces: bool,
    pub own_service: Option<String>,
}
