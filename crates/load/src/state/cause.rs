//! The reasons for which the loop changes what a Service is planned with.

use std::fmt;

use strum::IntoStaticStr;
use zonewise_hints::cluster::metadata::tuning::Tuning;

/// Why the weights, the spread or the threshold change. It displays as a lowercase clause.
#[derive(Debug, Clone, Copy, PartialEq, Eq, IntoStaticStr)]
pub enum ChangeCause {
    /// By the estimate, the hints overload a pod.
    Overload,
    /// The estimate would keep more traffic in its zone.
    Locality,
    /// The estimate is near the starting weights.
    NearStart,
    /// The loop pauses.
    Pause,
    /// Pods of a failing zone serve other zones.
    FailingZone,
    /// The starting weights come from other annotations, or the callers moved during a hold.
    NewStart,
    /// The learned weights have no plan.
    NoPlan,
    /// Pods are busy.
    Busy,
    /// The spread narrows.
    Calm,
    /// The threshold rises.
    SpareCpu,
    /// The threshold falls.
    NoSpareCpu,
    /// The threshold falls or the spread changes, for lack of samples.
    Unmeasured,
    /// Several pods of one zone have lost readiness under load.
    Unready,
    /// The pods of one zone keep losing and regaining readiness.
    Flapping,
    /// A spread stops lending the pods of one zone, because they do no work.
    #[strum(serialize = "IdlePods")]
    Collapse,
    /// The reason not to lend them has ended.
    LendAgain,
    /// `zonewise.dev/spread` is wider than the loop's spread.
    FixedSpread,
    /// The load agrees with the weights by capacity, so they stay when nodes come and go.
    Confirmed,
    /// No weights end an overload, so the traffic is spread.
    TooFewPods,
    /// The need is stored, under the safety net with the demand, and no hint changes.
    Measured,
    /// Reports begin to count the gain of the hints, and no hint changes.
    Counted,
    /// The spread of a safe start narrows.
    Start,
    /// A safe start begins, because the hints may never have carried traffic.
    NoTraffic,
    /// The weights end, because the Service has no endpoints.
    NoPods,
    /// A safe start begins, because `zone-weights` were removed.
    NoZoneWeights,
    /// The safety net takes a Service with `PreferSameZone` over from its Namespace's Overlap.
    ToNet,
    /// Overlap takes it back, because the pods' CPU capacity is unknown.
    ToOverlap,
}

impl ChangeCause {
    /// The name used in JSON.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// Whether the change only records what the load shows.
    pub fn is_bookkeeping(self) -> bool {
        matches!(
            self,
            Self::Confirmed | Self::Measured | Self::Counted | Self::NoPods
        )
    }

    /// Whether the change spreads the traffic for pods that are overloaded.
    pub fn is_help(self) -> bool {
        matches!(self, Self::Busy | Self::Unready | Self::Flapping)
    }

    /// Whether a change with this cause and these tunings takes load off a pod. The others can wait, because they only keep
    /// more traffic in its zone, or record what already applies.
    pub fn relieves_a_pod(self, before: Tuning, after: Tuning) -> bool {
        match self {
            Self::Busy
            | Self::Unready
            | Self::Flapping
            | Self::Overload
            | Self::TooFewPods
            | Self::NewStart
            | Self::NoSpareCpu
            | Self::FailingZone
            | Self::Collapse
            | Self::LendAgain => true,
            Self::SpareCpu => false,
            _ => after.raised() < before.raised(),
        }
    }
}

impl fmt::Display for ChangeCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Overload => "a pod was overloaded",
            Self::Locality => "other weights keep more traffic in its zone",
            Self::NearStart => "the demand is near the starting weights",
            Self::Pause => "the load does not follow the hints",
            Self::FailingZone => "a zone seems to fail",
            Self::NewStart => "the callers or the zone-weights changed",
            Self::NoPlan => "the learned weights allowed no hints",
            Self::Busy => "pods were busy while others had headroom",
            Self::Calm => "the load has been steady",
            Self::SpareCpu => "the pods have had CPU to spare",
            Self::NoSpareCpu => "the pods lack the spare CPU for so uneven a load",
            Self::Unmeasured => "the load is not measured",
            Self::Unready => "several pods of one zone lost readiness under load",
            Self::Flapping => "the pods of one zone kept losing and regaining readiness",
            Self::Collapse => "the pods of one zone do no work",
            Self::LendAgain => "the pods that were not lent may work again",
            Self::FixedSpread => "zonewise.dev/spread asks for it",
            Self::TooFewPods => "no weights could end an overload with so few pods",
            Self::Measured => "the traffic was measured against the pods' CPU",
            Self::Counted => "half of the pods have been replaced since the hints narrowed",
            Self::Start => "the load of the starting Service was measured",
            Self::NoTraffic => "the pods are idle, so nothing shows where the clients are",
            Self::NoZoneWeights => "the zone-weights were removed, so the load must first show where the clients are",
            Self::ToNet => "the Service has PreferSameZone, so the safety net replaces the Overlap of its Namespace",
            Self::ToOverlap => "the pods' CPU capacity is unknown, so the Overlap of the Namespace replaces the safety net",
            Self::NoPods => "the Service has no pods",
            Self::Confirmed => "the load agrees with the nodes' capacity",
        })
    }
}
