//! What the operator asks for, and whether that makes sense in this cluster.

use std::time::Duration;

use anyhow::{Result, bail};
use jiff::{RoundMode, Timestamp, TimestampRound, Unit};
use zonewise_hints::cluster::metadata::isolation::Isolation;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::words;

pub(crate) enum Change {
    /// Isolates a zone, or replaces the expiry of its isolation.
    Start {
        zone: String,
        duration: Duration,
        /// Whether other zones may be isolated already.
        is_additional: bool,
    },
    /// Ends the isolation of one zone, or of all.
    End { zone: Option<String> },
}

impl Change {
    /// The annotation's next value, without expired entries.
    pub(crate) fn apply(&self, current: &Isolation, now: Timestamp) -> Isolation {
        let current = current.clone().at(now);
        match self {
            Self::Start { zone, duration, .. } => {
                // The annotation shows whole seconds. Rounding up keeps the isolation from ending early.
                let up = TimestampRound::new().smallest(Unit::Second);
                let until = (now + *duration).round(up.mode(RoundMode::Ceil));
                current.with(zone, until.expect("the duration is limited"))
            }
            Self::End { zone: Some(zone) } => current.without(zone),
            Self::End { zone: None } => Isolation::default(),
        }
    }

    /// `current` has only the entries that are in force.
    pub(crate) fn check(&self, current: &Isolation, cluster: &Cluster) -> Result<()> {
        let other = |zone: &str| current.zones().find(|(other, _)| *other != zone);
        match self {
            Self::Start {
                zone,
                is_additional,
                ..
            } => {
                check_zone(zone, current, cluster)?;
                if !is_additional && let Some((other, until)) = other(zone) {
                    bail!(
                        "{other} is isolated until {until}; end that with zonewise isolate {other} --end, or pass \
                         --add to isolate {zone} too"
                    );
                }
                Ok(())
            }

            // Ending an isolation twice is no error. But if another zone is isolated, the user may have meant that one.
            Self::End { zone: Some(zone) } if current.until(zone).is_none() => match other(zone) {
                Some((other, _)) => bail!("{zone} is not isolated, but {other} is"),
                None => Ok(()),
            },
            Self::End { .. } => Ok(()),
        }
    }
}

/// Fails unless a node is in `zone`, and another zone with capacity is not isolated.
fn check_zone(zone: &str, current: &Isolation, cluster: &Cluster) -> Result<()> {
    let capacity = cluster.capacity();
    let zones: Vec<&str> = capacity
        .capacity
        .zones
        .iter()
        .filter(|zone| zone.nodes > 0)
        .map(|zone| &*zone.name)
        .collect();
    // `zones` has only those with counted nodes. A zone whose nodes are all NotReady can be isolated too.
    if !cluster.has_zone(zone) {
        let advice = match words::nearest(zone, zones.iter().copied()) {
            Some(nearest) => format!("did you mean {nearest}?"),
            None if zones.is_empty() => {
                "no Ready node has the label topology.kubernetes.io/zone".to_owned()
            }
            None => format!("the zones are {}", words::short_list(&zones)),
        };
        bail!("no node is in zone {zone}; {advice}");
    }

    let can_take_over = |other: &&str| *other != zone && current.until(other).is_none();
    if zones.iter().any(can_take_over) {
        return Ok(());
    }
    bail!(
        "{zone} is the only zone that has capacity and is not isolated, so no zone is left to protect"
    )
}
