//! Turns bytes a second into dollars a month.

use zonewise_hints::cluster::records::provider::Provider;
use zonewise_hints::cluster::store::Cluster;

const BYTES_PER_GB: f64 = 1e9;

/// Dollars for a GB that crosses zones: what the sender and the receiver pay together.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Price(pub(crate) f64);

impl Default for Price {
    fn default() -> Self {
        Self(0.02)
    }
}

impl std::fmt::Display for Price {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.fmt(f)
    }
}

impl Price {
    /// An average month has 365 × 24 / 12 = 730 hours.
    pub(crate) const SECONDS_PER_MONTH: f64 = 730.0 * 3600.0;

    /// The highest price. It is thousands of times what clouds charge.
    pub const MAX: f64 = 100.0;

    /// `None` unless `per_gb` is between 0 and [`Self::MAX`].
    pub fn new(per_gb: f64) -> Option<Self> {
        if !(0.0..=Self::MAX).contains(&per_gb) {
            return None;
        }
        // Adding zero turns -0 into 0.
        Some(Self(per_gb + 0.0))
    }

    /// The list price of the cloud that runs the most nodes of `cluster`, and its name. `None` if that cloud is unknown.
    ///
    /// docs/recommend.md#the-price has the sources.
    pub fn listed(cluster: &Cluster) -> Option<(Self, &'static str)> {
        match cluster.provider()? {
            // The sender and the receiver each pay $0.01.
            Provider::Aws => Some((Self(0.02), "AWS")),
            // Only the sender pays.
            Provider::Google => Some((Self(0.01), "Google Cloud")),
            Provider::Azure => Some((Self(0.0), "Azure")),
            Provider::Other => None,
        }
    }

    /// Dollars for 10⁹ bytes.
    pub fn per_gb(self) -> f64 {
        self.0
    }

    /// The dollars for 730 hours in which these bytes cross zones.
    pub fn monthly(self, bytes_per_second: f64) -> f64 {
        bytes_per_second * Self::SECONDS_PER_MONTH / BYTES_PER_GB * self.0
    }
}
