//! The ways to plan hints.

use strum::IntoStaticStr;

/// A way to plan hints.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, IntoStaticStr)]
pub enum Heuristic {
    /// Each endpoint serves one zone; zones get endpoints in proportion to CPU.
    Auto,
    /// Endpoints may serve several zones if Auto has no plan, or if Auto keeps less traffic in its zone.
    Overlap,
    /// Each endpoint serves its own zone, if that overloads no endpoint.
    PreferZone,
}

impl Heuristic {
    /// All heuristics.
    pub const ALL: [Self; 3] = [Self::Auto, Self::Overlap, Self::PreferZone];

    /// The name used in JSON, flags and messages.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// Whether the guarantee is checked by counting each zone's endpoints, as Kubernetes does, instead of comparing
    /// loads. Counting allows only one zone in each hint. With several regions, only loads can be compared.
    pub(crate) fn counts_endpoints(self, has_regions: bool) -> bool {
        match self {
            Self::Auto => !has_regions,
            Self::Overlap | Self::PreferZone => false,
        }
    }

    /// The value of the topology annotation that selects this heuristic.
    pub fn annotation(self) -> &'static str {
        match self {
            Self::Auto => "Auto",
            Self::Overlap => "zonewise.dev/Overlap",
            Self::PreferZone => "zonewise.dev/PreferZone",
        }
    }
}
