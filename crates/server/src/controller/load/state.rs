//! What the loop does about one Service, as the status API, the metrics and Events report it.

use std::fmt;
use std::sync::Arc;

use jiff::Timestamp;
use zonewise_load::Hold;
use zonewise_report::HoldReport;

/// What is reported about a Service whose weights follow its load.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct LoopStatus {
    pub is_learned: bool,
    pub reason: Option<HoldReason>,
}

/// Why the weights of a Service stay. It displays as a lowercase clause.
///
/// [`Hold`] is released and exhaustive, so it can't take the other variants.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum HoldReason {
    /// The state of the cluster or of a zone keeps the weights.
    Cluster(Hold),
    /// The load did not follow the hints for long, so the starting weights apply until this time.
    Paused(Timestamp),
    /// The pods of this zone seem to do no work, so they serve no other zone until this time at most.
    Unlent(Arc<str>, Timestamp),
    /// The load does not follow the hints.
    Suspect,
    /// The Service is overloaded, but too little for the loop to act.
    WithinTolerance,
    /// The Service is overloaded, but its pods have headroom, and other weights could fill one.
    NoSafeWeights,
    /// The Service is overloaded, but its mode allows no writes.
    ModeObserve,
    /// The Service is overloaded, but the safety net can't tell how full its pods are.
    UnknownCapacity,
}

impl fmt::Display for HoldReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // One Service can't tell these causes apart, so the message names no zone.
        const CAUSE: &str = "the load does not follow the hints, as with long-lived connections, or pods whose CPU is not traffic \
                             or that do no work";
        match self {
            Self::Cluster(hold) => hold.fmt(f),
            Self::Paused(until) => write!(
                f,
                "{CAUSE}; other hints can't help, so the starting weights apply until {until:.0}"
            ),
            Self::Unlent(zone, until) => write!(
                f,
                "the pods in {zone} seem to do no work; they serve no other zone until they do, or until {until:.0}"
            ),
            Self::Suspect => f.write_str(CAUSE),
            Self::WithinTolerance => {
                f.write_str("the lasting overload is within what the loop tolerates")
            }
            Self::NoSafeWeights => f.write_str(
                "other weights could fill a pod, as when the busier pods are only slower; pods that become busy still get help",
            ),
            Self::UnknownCapacity => {
                f.write_str("the safety net does not know the pods' CPU capacity")
            }
            Self::ModeObserve => f.write_str("mode Observe changes nothing"),
        }
    }
}

impl HoldReason {
    /// The name used in JSON, metrics and Events.
    pub(super) fn as_str(&self) -> &'static str {
        match self {
            Self::Cluster(hold) => hold.as_str(),
            Self::Paused(_) | Self::Unlent(..) => "Paused",
            Self::Suspect => "Suspect",
            Self::WithinTolerance => "WithinTolerance",
            Self::NoSafeWeights => "NoSafeWeights",
            Self::UnknownCapacity => "UnknownCapacity",
            Self::ModeObserve => "ModeObserve",
        }
    }

    /// A hold or a pause applies whatever the load is. The other reasons only explain why an overload stays.
    pub(super) fn is_hold_or_pause(&self) -> bool {
        matches!(self, Self::Cluster(_) | Self::Paused(_) | Self::Unlent(..))
    }

    pub(super) fn report(&self) -> HoldReport {
        HoldReport {
            reason: self.as_str().into(),
            message: self.to_string(),
        }
    }
}
