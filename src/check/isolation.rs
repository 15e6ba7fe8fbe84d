//! Reports the isolated zones.

use zonewise_client::finding::{Finding, warning};
use zonewise_hints::cluster::metadata::annotations::ISOLATE;
use zonewise_report::CapacityReport;

/// `None` if the annotation is absent or has expired.
pub(super) fn check(capacity: &CapacityReport) -> Option<Finding> {
    let isolated = capacity.isolated_zones.iter().map(|zone| {
        let name = &zone.name;
        warning(
            zone.message(),
            format!("when the zone is healthy, run zonewise isolate {name} --end"),
        )
    });
    let invalid = capacity.invalid_isolation.iter().map(|problem| {
        warning(
            problem,
            format!("replace {ISOLATE} with zonewise isolate ZONE, or remove it with zonewise isolate --end"),
        )
    });
    isolated.chain(invalid).reduce(Finding::and)
}
