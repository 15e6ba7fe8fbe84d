//! The reasons for which a Service's load can't be measured.
//!
//! The loop skips a window, and says why, if:
//!
//! - kube-proxy follows no zone hints, or the Service's ports have different pods;
//! - a pod serves only zones without capacity;
//! - a workload runs two versions of its pods, which may need different CPU for a request;
//! - a sample began before new weights changed the hints;
//! - over a fifth of the pods have no sample from the last five minutes. A sample of only a pod's sidecar counts as none;
//!   or
//! - the pods use less than 5 millicores on average.
//!
//! It reports the load, but can't estimate the shares, if:
//!
//! - all pods have the same hints;
//! - one pod is busy, and the others with its hints are idle; or
//! - the load does not follow the hints.

use std::fmt;
use std::sync::Arc;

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
    /// Never returned: shared pods are measured like others.
    #[doc(hidden)]
    SharedPods(Arc<str>),
    /// A workload runs two templates. For a single sample, a terminating endpoint is enough.
    Rollout,
    /// New weights changed the hints after a sample began. For a single sample, any change of pods or hints counts.
    RecentChange,
    /// Too many pods have no sample.
    MissingSamples {
        /// The pods without a sample.
        missing: usize,
        /// The ready pods.
        pods: usize,
    },
    /// Too many samples are old.
    StaleSamples,
    /// An outlier's peers are idle. The load is measured then, and only reports give this as the reason for a missing demand.
    UnevenPeers,
    /// The pods do too little work.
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
            Self::SharedPods(other) => write!(f, "the pods also serve {other}"),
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
