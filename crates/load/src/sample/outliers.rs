//! Keeps an outlier from moving the weights. Pods with the same hints get the same traffic, so a pod far above all its
//! peers has a cause of its own, such as leadership or one gRPC connection.
//!
//! New hints would not move such a connection to another pod. So the estimate ignores a pod that uses over 1.5 times the
//! CPU of each of its peers.

use super::routing::{Routing, mean};

/// An outlier is above this multiple of each of its peers.
const OUTLIER: f64 = 1.5;

/// The loads of some peers, with an outlier replaced by the mean of the others. So 100, 120 and 400 count as 100, 120 and
/// 110. Two busy pods are no outliers: 100, 400 and 400 stay as they are.
pub fn replace(loads: &[Option<f64>]) -> Vec<Option<f64>> {
    let mut typical = loads.to_vec();
    let Some((outlier, others)) = find(loads) else {
        return typical;
    };
    for load in typical.iter_mut().flatten() {
        if *load >= outlier {
            *load = mean(others.iter().copied());
        }
    }
    typical
}

/// The same for all pods, in the order of `routing.pods`.
pub(crate) fn replace_all(routing: &Routing, loads: &[Option<f64>]) -> Vec<Option<f64>> {
    routing.by_peers(loads).flat_map(replace).collect()
}

/// Whether one of two peers is busy and the other does next to nothing. Nothing then shows which is typical, and
/// believing the idle one would erase its zone's demand.
pub(crate) fn is_ambiguous(loads: &[Option<f64>], service_mean: f64) -> bool {
    let Some((outlier, others)) = find(loads) else {
        return false;
    };
    others.len() == 1 && outlier > service_mean && others[0] < service_mean / 10.0
}

/// The load of the outlier, and those of the other pods.
fn find(loads: &[Option<f64>]) -> Option<(f64, Vec<f64>)> {
    let mut others: Vec<f64> = loads.iter().flatten().copied().collect();
    others.sort_unstable_by(f64::total_cmp);
    let highest = others.pop()?;
    if highest > OUTLIER * others.last()? {
        return Some((highest, others));
    }
    None
}
