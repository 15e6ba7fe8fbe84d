//! The settings that a cache is created with.

use crate::cluster::metadata::annotations::CpuTarget;
use crate::cluster::records::node::NodeRules;

/// The settings of a [`Cluster`](super::Cluster). Every decision and report has the cluster at hand, and can read them.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "independent settings")]
pub struct ClusterOptions {
    /// How capacity is computed.
    pub store: StoreRules,
    /// The default of `zonewise.dev/target-cpu-utilization`.
    pub cpu_target: CpuTarget,
    /// Whether somebody has set the default threshold, so that only a CPU target raises it.
    pub is_threshold_set: bool,
    /// Whether the load loop reads a query instead of CPU, or does not run. The safety net then protects nothing.
    pub lacks_cpu_samples: bool,
    /// Whether the flags turn off all that needs the pods' CPU, so that the leader may not read it.
    pub lacks_metrics_role: bool,
    /// Whether the safety net covers the Services with `PreferSameZone`. The annotation
    /// `zonewise.dev/safety-net` overrides it.
    pub safety_net: bool,
    /// Whether a Service's first hints have a spread of 100 %, if its weights follow its load. Only
    /// a leader that measures the load narrows that spread.
    pub safe_start: bool,
    /// Whether a leader picks the Services of an inherited Overlap, so that new ones wait for it.
    pub leader_picks: bool,
}

impl ClusterOptions {
    /// All options but `store` have their defaults.
    pub fn new(store: StoreRules) -> Self {
        Self {
            store,
            ..Self::default()
        }
    }
}

/// Settings for computing capacity.
#[derive(Debug, Clone, PartialEq)]
pub struct StoreRules {
    /// Which nodes count.
    pub nodes: NodeRules,
    /// Capacity freezes while more than this fraction of the nodes is NotReady. During a freeze, recently failed nodes
    /// keep counting.
    pub freeze_not_ready: f64,
    /// zonewise's own Namespace, the only one whose annotation can isolate a zone.
    pub own_namespace: Option<String>,
}

impl Default for StoreRules {
    fn default() -> Self {
        Self {
            nodes: NodeRules::default(),
            freeze_not_ready: 0.55,
            own_namespace: None,
        }
    }
}
