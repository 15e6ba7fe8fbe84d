//! How much of their CPU capacity the pods of each Service use.

use crate::cluster::parse::name_hash::NameHash;

/// A container is nearly full at this share of its capacity.
pub const BUSY: f64 = 0.9;

/// Where a pod's CPU capacity comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Basis {
    /// `zonewise.dev/cpu-capacity`.
    Annotation,
    /// The limit of the pod or of a container.
    Limit,
    /// The request. A pod can use more than that.
    Request,
    /// A guess: 1.25 requests and at least one core without a limit, or the core of one thread.
    Assumed,
    /// The allocatable CPU of the pod's node, which is less than the limit.
    Node,
}

impl Basis {
    /// What a share is a share of, as in "90% of its CPU limit".
    pub fn noun(self) -> &'static str {
        match self {
            Self::Annotation => "CPU capacity",
            Self::Limit => "CPU limit",
            Self::Request => "CPU request",
            Self::Assumed => "assumed CPU capacity",
            Self::Node => "node's CPU",
        }
    }

    /// Whether a container may be able to use more than this capacity.
    pub fn is_guess(self) -> bool {
        matches!(self, Self::Request | Self::Assumed)
    }

    /// The capacity, as a multiple of this figure. A request is no limit: nodes usually have some CPU to spare.
    pub fn capacity_factor(self) -> f64 {
        match self {
            Self::Annotation | Self::Limit | Self::Assumed | Self::Node => 1.0,
            Self::Request => 1.25,
        }
    }
}

/// Whether pods are short of CPU.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pressure {
    /// Some pods are busy while others have headroom.
    Busy,
    /// No pod has headroom, so hints can't help.
    Full,
}

impl Pressure {
    /// In a few words, for a row.
    pub fn brief(self) -> &'static str {
        match self {
            Self::Busy => "pods are busy",
            Self::Full => "all pods are nearly full",
        }
    }
}

/// What one reading shows about the pods of a Service. Shares are fractions of the figure that `basis` names, for the container
/// that limits the pods most.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Utilization {
    /// The share of the busiest pod.
    pub busiest: f64,
    /// The mean share, in the region where it is highest.
    pub mean: f64,
    /// Where the capacity of the busiest pod comes from.
    pub basis: Basis,
    /// Whether that capacity is only the guess that the pod has one thread.
    pub assumes_one_thread: bool,
    /// Whether the container with the most CPU uses about one core, and may have only one thread.
    pub is_at_one_core: bool,
    /// Whether the figures lack over a fifth of the ready pods, or all of some zone.
    pub lacks_many_pods: bool,
    /// `None` if pods have headroom and none is busy.
    pub pressure: Option<Pressure>,
    /// The container behind these shares, if it uses less CPU than the rest of its pod.
    pub sidecar: Option<NameHash>,
    /// The seconds that the average sample covers.
    pub sample_seconds: f64,
}

impl Utilization {
    /// The mean as a share of the capacity. `None` if the pods run above a request or a guess, which then says nothing.
    pub fn mean_fullness(&self) -> Option<f64> {
        if self.basis.is_guess() && self.mean > 1.0 {
            return None;
        }
        Some(self.mean / self.basis.capacity_factor())
    }
}
