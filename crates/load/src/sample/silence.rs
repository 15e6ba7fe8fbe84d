//! The reasons for which a Service's load can't be measured.
//!
//! The loop skips such a window, and says why. `sampling.rs` and `measurement.rs` apply the limits. If all pods have the
//! same hints, or the load does not follow the hints, the loop reports the load, but can't estimate the zones' shares.

use std::fmt;

use strum::IntoStaticStr;

/// Why a Service's load was not measured. It displays as a lowercase clause.
#[derive(Debug, Clone, PartialEq, Eq, IntoStaticStr)]
pub enum Silence {
    /// No endpoint is ready.
    NoEndpoints,
    /// kube-proxy follows no hints, so every pod gets the same mix of zones.
    NoHints,
    /// Node hints apply.
    NodeHints,
    /// An endpoint is hinted only for zones without counted nodes.
    UncountedZone,
    /// One figure for each pod can't be divided among ports with different endpoints.
    UnevenPorts,
    /// Over one endpoint in 20 is terminating. Only a single sample has this reason.
    Rollout,
    /// Pods or hints changed after the samples began, or over a fifth of the pods are young.
    /// Under the safety net, a single sample also has this reason while new pods lack samples.
    RecentChange,
    /// Over a fifth of the pods have no sample. A sample of only a pod's sidecar counts as none.
    MissingSamples {
        /// The pods without a sample.
        missing: usize,
        /// The ready pods.
        pods: usize,
    },
    /// Too many samples are older than five minutes.
    StaleSamples,
    /// An outlier's peers are idle. The load is measured then, and only reports give this as the reason for a missing demand.
    UnevenPeers,
    /// The pods use less than 5 millicores on average.
    Idle,
}

impl Silence {
    /// The name used in JSON and metrics.
    pub fn as_str(&self) -> &'static str {
        self.into()
    }
}

impl fmt::Display for Silence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoEndpoints => f.write_str("no endpoint is ready"),
            Self::NoHints => f.write_str("without hints, the load says nothing about zones"),
            Self::NodeHints => f.write_str("with node hints, the load says nothing about zones"),
            Self::UncountedZone => f.write_str("some pods serve only zones without counted nodes"),
            Self::UnevenPorts => f.write_str("the ports have different endpoints"),
            Self::Rollout => f.write_str("pods are being replaced or removed"),
            Self::RecentChange => f.write_str("pods or hints changed too recently"),
            Self::MissingSamples { missing, pods } => {
                write!(f, "metrics are missing for {missing} of {pods} ready pods")
            }
            Self::StaleSamples => f.write_str("the pods' metrics are stale"),
            Self::UnevenPeers => f.write_str("pods with the same hints differ too much in load"),
            Self::Idle => f.write_str("the pods are nearly idle"),
        }
    }
}
