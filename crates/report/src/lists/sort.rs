//! The orders of a list of Services.

use std::cmp::Ordering;

use serde::Deserialize;
use strum::{EnumString, IntoStaticStr, VariantNames};
use zonewise_hints::words::in_percent;

use crate::records::category::Category;
use crate::records::row::ServiceRow;
use crate::trials::figures::QualityReport;

/// The order of a list. Unknown figures come last, and names break ties. Where a cell has an arrow,
/// the figure after it counts.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize, EnumString, IntoStaticStr, VariantNames,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum Sort {
    /// By harm: measured overloads, the highest first, then other problems, then the rest by [`Category`].
    #[default]
    Problems,
    /// By namespace, name and address type.
    Name,
    /// Lowest in-zone share first.
    InZone,
    /// Highest planned load first. A row that shows its pods' CPU has no such figure.
    Busiest,
    /// The most ready endpoints come first.
    Endpoints,
    /// Highest measured load first: overloads without headroom, then shares of the CPU capacity,
    /// then loads above the average.
    Overload,
}

impl Sort {
    /// A total order.
    pub fn compare(self, a: &ServiceRow, b: &ServiceRow) -> Ordering {
        let ascending = |figure: fn(&ServiceRow) -> Option<f64>| {
            // Adding zero turns -0 into 0. `in_percent` rounds off the tiny errors of figures that were read from JSON.
            let key = |row| figure(row).map_or(f64::INFINITY, in_percent) + 0.0;
            key(a).total_cmp(&key(b))
        };
        // Negating a figure sorts it in descending order, with the unknown ones still last.
        let order = match self {
            Self::Problems => {
                // A Service that hints can't help comes after those that have them.
                let rank = |row: &ServiceRow| {
                    (
                        !row.problem,
                        !row.problem && row.category == Category::Stripped,
                        row.category,
                    )
                };
                let by_overload = ascending(|row| match row.measured_overload() {
                    Some(overload) if is_marked(row) => Some(-overload),
                    _ => None,
                });
                by_overload.then(rank(a).cmp(&rank(b)))
            }
            Self::Name => Ordering::Equal,
            Self::InZone => ascending(|row| shown(row).in_zone_share),
            Self::Busiest => ascending(|row| match row.fullest() {
                Some(_) => None,
                None => Some(-shown(row).worst_overload?),
            }),
            Self::Endpoints => b.ready_endpoints.cmp(&a.ready_endpoints),
            // Under the safety net, a pod far above the average may have headroom, and an average one may not.
            Self::Overload => (is_marked(b).cmp(&is_marked(a)))
                .then_with(|| ascending(|row| Some(-row.fullest()?)))
                .then_with(|| ascending(|row| Some(-row.measured_overload()?))),
        };
        order.then_with(|| {
            (&a.namespace, &a.name, &a.address_type).cmp(&(&b.namespace, &b.name, &b.address_type))
        })
    }
}

/// The planned figures that a list emphasizes.
fn shown(row: &ServiceRow) -> QualityReport {
    if row.changes { row.after } else { row.now }
}

/// Whether a list marks the measured load as an overload.
fn is_marked(row: &ServiceRow) -> bool {
    row.is_overloaded() && !row.uneven
}
