//! The states of the cluster that keep weights from changing.

use std::fmt;
use std::sync::Arc;

use strum::IntoStaticStr;
use zonewise_hints::cluster::store::MeasuredCapacity;
use zonewise_hints::words;

/// Why the weights stay, whatever the load is. It displays as a lowercase clause.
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
    /// The load of this zone fell in many Services, or to idle in this one, and new weights could send it more traffic.
    ZoneCollapsed {
        /// The zone.
        zone: Arc<str>,
        /// The load of its pods as a fraction of that of other pods, in the median Service that reports it.
        remaining: f64,
    },
    /// Never returned: Services that share pods learn one by one.
    SharedPods(Arc<str>),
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
}

impl fmt::Display for Hold {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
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
            Self::SharedPods(other) => write!(f, "the pods also serve {other}"),
        }
    }
}
