//! The names of reasons in JSON, metrics and logs.
//!
//! # Add a reason
//!
//! 1. Add the variant in `planner/reason.rs`, its name here, its cause and remedy in `wording.rs`, and a test in
//!    `tests.rs`.
//! 2. Return it from a module under `decide/`.
//! 3. Add it to `brief_reason` in `records/row.rs` of `zonewise-report`. If `explain` should search for remedies, also add it to
//!    `may_have_remedy` in `advice/propose.rs`.
//! 4. Let the random reviews in `crates/core/tests/core/golden/` reach it, or exempt it in `check_coverage`. Then write the golden
//!    answers again (`crates/core/tests/golden/README.md`).
//! 5. Give it an entry in `docs/troubleshooting.md`, with the reason as its anchor.

use strum::{EnumString, IntoStaticStr, VariantArray};

use super::Reason;
use crate::planner::allocation::ShortfallKind;

/// A reason without its data. Reports carry it as text, which [`str::parse`] reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, EnumString, IntoStaticStr, VariantArray)]
#[expect(
    missing_docs,
    reason = "`Reason` and `ShortfallKind` document the variants"
)]
pub enum ReasonName {
    InsufficientNodeInfo,
    NodesReadyInOneZoneOnly,
    RegionOverloaded,
    ZoneWithoutEndpoints,
    ZoneNotNamed,
    NoZoneSpecified,
    PortBelowMinimum,
    TooManyPorts,
    DuplicatesDisagree,
    SiblingsOutOfStep,
    OptedOut,
    NotOptedIn,
    Skipped,
    OtherHeuristic,
    LeftToKubernetes,
    PreferSameNode,
    InternalTrafficPolicyLocal,
    Headless,
    OtherServiceProxy,
    UnsupportedAddressType,
    UnknownService,
    ReservedService,
    IgnoredManager,
    ModeOff,
    InvalidAnnotation,
    TooManyZones,
    NoBetterThanNone,
    NoOverlap,
    OwnZonesOverloaded,
    PortOverloaded,
    WeighedZonesWithoutCapacity,
    NotSynced,
    UnreadableObject,
    InsufficientNumberOfEndpoints,
    MinAllocationExceedsOverloadThreshold,
    /// Deciding panicked, so there is no [`Reason`].
    Panic,
    /// Files lack what a decision needs, so there is no [`Reason`].
    IncompleteInput,
}

impl ReasonName {
    /// The name as text.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// The names that a [`Reason`] can have.
    pub(super) fn of_decisions() -> impl Iterator<Item = Self> {
        let all = Self::VARIANTS.iter().copied();
        all.filter(|name| !matches!(name, Self::Panic | Self::IncompleteInput))
    }
}

impl Reason {
    /// The reason without its data or region.
    pub fn name(&self) -> ReasonName {
        match self {
            Self::InRegion { reason, .. } => reason.name(),
            Self::Shortfall(shortfall) => match shortfall.kind {
                ShortfallKind::Endpoints => ReasonName::InsufficientNumberOfEndpoints,
                ShortfallKind::Minima { .. } => ReasonName::MinAllocationExceedsOverloadThreshold,
            },
            Self::InsufficientNodeInfo { .. } => ReasonName::InsufficientNodeInfo,
            Self::NodesReadyInOneZoneOnly { .. } => ReasonName::NodesReadyInOneZoneOnly,
            Self::RegionOverloaded { .. } => ReasonName::RegionOverloaded,
            Self::ZoneWithoutEndpoints { .. } => ReasonName::ZoneWithoutEndpoints,
            Self::ZoneNotNamed { .. } => ReasonName::ZoneNotNamed,
            Self::NoZoneSpecified(_) => ReasonName::NoZoneSpecified,
            Self::PortBelowMinimum { .. } => ReasonName::PortBelowMinimum,
            Self::TooManyPorts => ReasonName::TooManyPorts,
            Self::DuplicatesDisagree { .. } => ReasonName::DuplicatesDisagree,
            Self::SiblingsOutOfStep { .. } => ReasonName::SiblingsOutOfStep,
            Self::OptedOut => ReasonName::OptedOut,
            Self::NotOptedIn => ReasonName::NotOptedIn,
            Self::Skipped(_) => ReasonName::Skipped,
            Self::OtherHeuristic { .. } => ReasonName::OtherHeuristic,
            Self::LeftToKubernetes => ReasonName::LeftToKubernetes,
            Self::PreferSameNode => ReasonName::PreferSameNode,
            Self::InternalTrafficPolicyLocal => ReasonName::InternalTrafficPolicyLocal,
            Self::Headless => ReasonName::Headless,
            Self::OtherServiceProxy => ReasonName::OtherServiceProxy,
            Self::UnsupportedAddressType => ReasonName::UnsupportedAddressType,
            Self::UnknownService { .. } => ReasonName::UnknownService,
            Self::ReservedService => ReasonName::ReservedService,
            Self::IgnoredManager { .. } => ReasonName::IgnoredManager,
            Self::ModeOff => ReasonName::ModeOff,
            Self::InvalidAnnotation { .. } => ReasonName::InvalidAnnotation,
            Self::TooManyZones { .. } => ReasonName::TooManyZones,
            Self::NoBetterThanNone { .. } => ReasonName::NoBetterThanNone,
            Self::NoOverlap { .. } => ReasonName::NoOverlap,
            Self::OwnZonesOverloaded { .. } => ReasonName::OwnZonesOverloaded,
            Self::PortOverloaded { .. } => ReasonName::PortOverloaded,
            Self::WeighedZonesWithoutCapacity => ReasonName::WeighedZonesWithoutCapacity,
            Self::NotSynced => ReasonName::NotSynced,
            Self::UnreadableObject { .. } => ReasonName::UnreadableObject,
        }
    }
}
