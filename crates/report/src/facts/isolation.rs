//! The isolations that are in force.

use serde::{Deserialize, Serialize};
use zonewise_hints::cluster::metadata::annotations::ISOLATE;
use zonewise_hints::cluster::metadata::isolation::Isolation;
use zonewise_hints::cluster::store::Cluster;

/// A zone whose endpoints no other zone uses.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct IsolatedZoneReport {
    /// The value of the zone label.
    pub name: String,
    /// The expiry, in RFC 3339.
    pub until: String,
}

impl IsolatedZoneReport {
    /// One report for each zone, sorted by name.
    pub fn all(isolation: &Isolation) -> Vec<Self> {
        let all = isolation.zones().map(|(name, until)| Self {
            name: name.to_owned(),
            until: until.to_string(),
        });
        all.collect()
    }

    /// One sentence, without its full stop.
    pub fn message(&self) -> String {
        format!("{} is isolated until {}", self.name, self.until)
    }
}

/// Why the annotation, or an entry of it, has no effect, as a sentence without its full stop.
pub(crate) fn invalid(cluster: &Cluster) -> Option<String> {
    if let Some(invalid) = cluster.invalid_isolation() {
        return Some(format!(
            "the entry {:?} of {} is invalid: {}",
            invalid.value, invalid.key, invalid.problem
        ));
    }

    let capacity = cluster.capacity();
    let mut isolated = capacity.isolation.zones();
    let (zone, _) = isolated.find(|(zone, _)| !cluster.has_zone(zone))?;
    Some(format!(
        "{ISOLATE} names {zone}, but no node is in that zone"
    ))
}
