//! Why the weights of a Service stay.

use std::fmt;
use std::sync::Arc;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;
use zonewise_hints::cluster::store::MeasuredCapacity;
use zonewise_hints::words::{self, Keyword};

/// Why the weights stay. It displays as a lowercase clause.
#[derive(Debug, Clone, PartialEq, IntoStaticStr)]
pub enum Hold {
    /// Capacity is frozen.
    Freeze,
    /// This zone is isolated.
    ZoneIsolated(Arc<str>),
    /// All nodes of this zone are NotReady.
    ZoneNotReady(Arc<str>),
    /// All nodes of this zone are cordoned, and better weights would send it more traffic.
    ZoneCordoned(Arc<str>),
    /// The load of this zone fell in many Services, or below a third in this one, and new weights could send it more traffic.
    ZoneCollapsed {
        /// The zone.
        zone: Arc<str>,
        /// The load of its pods as a fraction of that of other pods, in the median Service that reports it.
        remaining: f64,
    },
    /// The load did not follow the hints for long, so the starting weights apply until this time.
    Paused(Timestamp),
    /// The pods of this zone seem to do no work, so they serve no other zone until this time at most.
    #[strum(serialize = "Paused")]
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

impl Hold {
    /// The hold that the nodes or an isolation can cause. A NotReady zone holds only the Services that have pods there, and
    /// only for a time. A cordon holds only single changes.
    pub fn of_cluster(capacity: &MeasuredCapacity) -> Option<Self> {
        if let Some(hold) = Self::of_all_services(capacity) {
            return Some(hold);
        }
        let not_ready = capacity.facts.not_ready_zones.first()?;
        Some(Self::ZoneNotReady(not_ready.clone()))
    }

    /// The hold that applies to every Service, for as long as its cause does.
    pub(crate) fn of_all_services(capacity: &MeasuredCapacity) -> Option<Self> {
        if capacity.frozen {
            return Some(Self::Freeze);
        }
        let (zone, _) = capacity.isolation.zones().next()?;
        Some(Self::ZoneIsolated(zone.into()))
    }

    /// The name used in JSON and metrics.
    pub fn as_str(&self) -> &'static str {
        self.into()
    }

    /// Whether the state of the cluster or of a zone keeps the weights.
    pub fn is_of_cluster(&self) -> bool {
        matches!(
            self,
            Self::Freeze
                | Self::ZoneIsolated(_)
                | Self::ZoneNotReady(_)
                | Self::ZoneCordoned(_)
                | Self::ZoneCollapsed { .. }
        )
    }

    /// Whether it applies whatever the load is. The other reasons only explain why an overload stays.
    pub fn applies_at_any_load(&self) -> bool {
        self.is_of_cluster() || matches!(self, Self::Paused(_) | Self::Unlent(..))
    }

    pub fn report(&self) -> HoldReport {
        HoldReport {
            reason: self.as_str().into(),
            message: self.to_string(),
        }
    }
}

/// A [`Hold`] as the JSON has it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct HoldReport {
    /// A name such as `ZoneCollapsed`.
    pub reason: Keyword,
    /// A lowercase clause.
    pub message: String,
}

impl fmt::Display for Hold {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const CAUSE: &str =
            "the load does not follow the hints, probably because clients keep their connections";
        match self {
            Self::Paused(until) => write!(
                f,
                "{CAUSE}; other hints can't help, so the starting weights apply until {until:.0}"
            ),
            Self::Unlent(zone, until) => write!(
                f,
                "the pods in {zone} seem to do no work; unless that could fill a pod, they serve no other zone until they work, or until {until:.0}"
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
            Self::Freeze => f.write_str("capacity is frozen"),
            Self::ZoneIsolated(zone) => write!(f, "zone {zone} is isolated"),
            Self::ZoneNotReady(zone) => write!(f, "the nodes of zone {zone} are NotReady"),
            Self::ZoneCordoned(zone) => write!(f, "the nodes of zone {zone} are cordoned"),
            Self::ZoneCollapsed { zone, remaining } => {
                let share = words::share(Some(*remaining));
                write!(
                    f,
                    "the load of the pods in {zone} fell to {share} of that of other pods"
                )
            }
        }
    }
}
