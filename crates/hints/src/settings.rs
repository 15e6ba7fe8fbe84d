//! The settings that affect decisions.

use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

use crate::planner::allocation::Threshold;
use crate::planner::heuristic::Heuristic;
use crate::planner::keep::KeepRules;
use crate::planner::regions::RegionLimit;

/// The field manager of zonewise's writes.
pub const FIELD_MANAGER: &str = "zonewise";

/// What zonewise does with its decisions.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, Hash, IntoStaticStr, Serialize, Deserialize,
)]
pub enum Mode {
    /// Decide and patch.
    #[default]
    Active,
    /// Decide and report, but patch nothing.
    Observe,
    /// Leave every slice alone.
    Off,
}

impl Mode {
    /// All modes.
    pub const ALL: [Self; 3] = [Self::Active, Self::Observe, Self::Off];

    /// The name used in flags, annotations and messages.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// How `/validate` handles invalid annotations and hints.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Validation {
    /// They are not checked.
    #[default]
    Off,
    /// The client gets a warning.
    Warn,
    /// A write that introduces an error is rejected.
    Enforce,
}

/// Whether measured load replaces the zone weights.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub enum WeightsFrom {
    /// It does not: the weights come from capacity, unless `zone-weights` or `callers` are set.
    #[default]
    Capacity,
    /// The leader changes the weights after a lasting overload. This needs Overlap.
    Load,
}

impl WeightsFrom {
    /// Reads a flag or an annotation: `load`, or `capacity` or its synonym `cpu`.
    pub fn parse(text: &str) -> Option<Self> {
        match &*text.trim().to_ascii_lowercase() {
            "load" => Some(Self::Load),
            "capacity" | "cpu" => Some(Self::Capacity),
            _ => None,
        }
    }
}

/// Process-wide settings for decisions.
#[derive(Debug, Clone, Default)]
pub struct Settings {
    /// Whether decisions are applied.
    pub mode: Mode,
    /// How `/validate` handles invalid annotations and hints.
    pub validation: Validation,
    /// The overload threshold.
    pub threshold: Threshold,
    /// How far a region's average load may exceed the cluster's.
    pub region_overload: RegionLimit,
    /// When a fresh plan replaces valid hints.
    pub keep: KeepRules,
    /// The heuristic for Services that only set `trafficDistribution: PreferSameZone`. `None` leaves them to
    /// Kubernetes.
    pub traffic_distribution: Option<Heuristic>,
    /// The heuristic for Services that have not opted in. `None` gives them no hints.
    pub default_mode: Option<Heuristic>,
    /// The default of `zonewise.dev/weights-from`.
    pub weights_from: WeightsFrom,
    /// Values of `endpointslice.kubernetes.io/managed-by`: slices with one of them are neither hinted nor counted.
    pub ignored_slice_managers: Vec<String>,
    /// Whether to ignore a Service's callers in other Namespaces.
    pub callers_in_namespace_only: bool,
    /// zonewise's own Service, as `namespace/name`: its slices are left alone.
    pub own_service: Option<String>,
    /// This replica's name, reported to `zonewise check`.
    pub replica: String,
    /// The Service, as `namespace/name`, that triggers [`Self::inject_panic`].
    pub panic_on_service: Option<String>,
}

impl Settings {
    /// Injects a panic, to test that a release build survives one.
    ///
    /// # Panics
    /// If `--panic-on-service` names `service`.
    pub fn inject_panic(&self, service: &str) {
        let matches = self.panic_on_service.as_deref() == Some(service);
        assert!(!matches, "requested by --panic-on-service");
    }

    /// The Namespace of [`Self::own_service`].
    pub fn own_namespace(&self) -> Option<&str> {
        Some(self.own_service.as_deref()?.split_once('/')?.0)
    }

    /// Whether `service` (`namespace/name`) belongs to the API server or to zonewise. zonewise never changes their
    /// slices: the API server must be able to write its own slice even when everything else is down.
    pub fn is_reserved(&self, service: &str) -> bool {
        service == "default/kubernetes" || self.own_service.as_deref() == Some(service)
    }
}
