//! The demands that fit a sample. The more pods two zones share, the less the load says about how
//! their demand is split.
//!
//! Example: zones a and b use the same four pods, and zone c has two of its own. All six have the
//! same load. Zone c then sends a third, but zone a may send anything from nothing to two thirds.
//!
//! A pod's load is linear in the demand, under the present hints and under any others. So the
//! demand that is worst for a pod is the solution of a small linear program.

use zonewise_hints::planner::counts::ROUNDING;

use super::estimator::total_load;
use super::measurement::PodLoads;
use super::routing::float;

/// All demands that explain the load about as well as an estimate does.
///
/// The variables are what each zone gains over the estimate, followed by what each loses. The
/// estimate itself is then the origin, from which the simplex method can begin.
pub(crate) struct FittingDemands<'a> {
    estimate: &'a [f64],
    /// Each has a coefficient for every variable, and then the limit of their sum.
    constraints: Vec<Vec<f64>>,
}

impl<'a> FittingDemands<'a> {
    /// `estimate` has each zone's share. Without `pod_loads`, every demand fits. Each load may be
    /// off by the fraction `chance` of the average.
    pub(crate) fn new(estimate: &'a [f64], pod_loads: Option<&PodLoads<'_>>, chance: f64) -> Self {
        let zones = estimate.len();
        let mut demands = Self {
            estimate,
            constraints: Vec::new(),
        };
        // The shares add up to 1, and no zone loses more than it has.
        demands.limit_change(&vec![1.0; zones], 0.0, 0.0);
        for (zone, share) in estimate.iter().enumerate() {
            let mut constraint = vec![0.0; 2 * zones];
            constraint[zones + zone] = 1.0;
            constraint.push(*share);
            demands.constraints.push(constraint);
        }
        if let Some(pod_loads) = pod_loads {
            demands.limit_to(pod_loads, chance);
        }
        demands
    }

    /// Keeps the load of each group of peers between its sample and what the estimate predicts.
    fn limit_to(&mut self, PodLoads { routing, peers, .. }: &PodLoads<'_>, chance: f64) {
        let total = total_load(routing, peers);
        let chance = chance / float(routing.pods.len());
        let mut loads_by_zone = Vec::new();
        for zone in 0..self.estimate.len() {
            let mut demand = vec![0.0; self.estimate.len()];
            demand[zone] = 1.0;
            loads_by_zone.push(routing.loads(&demand));
        }
        let predicted = routing.loads(self.estimate);

        // Peers have the same load under every demand, so the first stands for all.
        let mut first = 0;
        for (pods, group) in routing.peers().zip(peers) {
            let parts: Vec<f64> = loads_by_zone.iter().map(|loads| loads[first]).collect();
            let missing = group.load / total - predicted[first];
            let fall = chance + (-missing).max(0.0);
            let rise = chance + missing.max(0.0);
            self.limit_change(&parts, fall, rise);
            first += pods.len();
        }
    }

    /// Limits how far the load of a pod that gets these `parts` of each zone's traffic can change.
    fn limit_change(&mut self, parts: &[f64], fall: f64, rise: f64) {
        self.constraints.push(row(parts, -1.0, fall));
        self.constraints.push(row(parts, 1.0, rise));
    }

    /// The demand with the highest load for a pod that gets these `parts` of each zone's traffic.
    pub(crate) fn worst_for(&self, parts: &[f64]) -> Vec<f64> {
        let changes = maximize(row(parts, 1.0, 0.0), self.constraints.clone());
        let (gains, losses) = changes.split_at(self.estimate.len());
        let zones = self.estimate.iter().zip(gains).zip(losses);
        let shares = zones.map(|((share, gain), loss)| (share + gain - loss).max(0.0));
        shares.collect()
    }
}

/// The coefficients of the gains and the losses in a pod's load, times `sign`, and then `limit`.
fn row(parts: &[f64], sign: f64, limit: f64) -> Vec<f64> {
    let gains = parts.iter().map(|part| sign * part);
    let losses = parts.iter().map(|part| -sign * part);
    gains.chain(losses).chain([limit]).collect()
}

/// The simplex method: the values of at least zero that meet all `constraints`, and give the
/// `objective` its highest sum. No limit may be negative.
///
/// The variables have the first numbers, and the slack of each constraint has one of the next.
/// Of several choices, the lowest number wins. That is Bland's rule, which prevents cycles.
fn maximize(mut objective: Vec<f64>, mut constraints: Vec<Vec<f64>>) -> Vec<f64> {
    let limit = objective.len() - 1;
    let mut of_column: Vec<usize> = (0..limit).collect();
    let mut of_row: Vec<usize> = (limit..).take(constraints.len()).collect();

    // Rounding could defeat Bland's rule, so the steps have a bound that no program comes near.
    for _ in 0..limit * constraints.len() {
        // 1. Find a variable that raises the objective.
        let rising = (0..limit).filter(|column| objective[*column] > ROUNDING);
        let Some(column) = rising.min_by_key(|column| of_column[*column]) else {
            break;
        };

        // 2. Find the constraint that stops it first.
        let reach = |row: usize| (constraints[row][limit] / constraints[row][column]).max(0.0);
        let stopping = (0..constraints.len()).filter(|row| constraints[*row][column] > ROUNDING);
        let nearest = stopping.clone().map(reach).fold(f64::INFINITY, f64::min);
        let first = stopping.filter(|row| reach(*row) <= nearest + ROUNDING);
        let Some(row) = first.min_by_key(|row| of_row[*row]) else {
            break;
        };

        // 3. Solve that constraint for the variable, and substitute it everywhere else.
        let mut solved = constraints[row].clone();
        let pivot = std::mem::replace(&mut solved[column], 1.0);
        for value in &mut solved {
            *value /= pivot;
        }
        for other in constraints.iter_mut().chain([&mut objective]) {
            let factor = std::mem::take(&mut other[column]);
            for (value, part) in other.iter_mut().zip(&solved) {
                *value -= factor * part;
            }
        }
        constraints[row] = solved;
        std::mem::swap(&mut of_row[row], &mut of_column[column]);
    }

    let mut values = vec![0.0; limit];
    for (variable, constraint) in of_row.iter().zip(&constraints) {
        if let Some(value) = values.get_mut(*variable) {
            *value = constraint[limit];
        }
    }
    values
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::strategy::{Strategy as _, ValueTree as _};
    use proptest::test_runner::TestRunner;

    use super::*;

    const THIRDS: [f64; 3] = [1.0 / 3.0; 3];

    fn percent(demand: &[f64]) -> Vec<String> {
        let shares = demand.iter().map(|it| format!("{:.0}", 100.0 * it));
        shares.collect()
    }

    fn dot(one: &[f64], other: &[f64]) -> f64 {
        one.iter().zip(other).map(|(one, other)| one * other).sum()
    }

    #[test]
    fn without_a_sample_one_zone_may_send_everything() {
        let worst = FittingDemands::new(&THIRDS, None, 0.0).worst_for(&[0.2, 0.25, 0.0]);
        assert_eq!(percent(&worst), ["0", "100", "0"]);
    }

    #[test]
    fn a_zone_that_uses_all_pods_may_have_lost_its_clients_to_both_others() {
        let mut demands = FittingDemands::new(&THIRDS, None, 0.0);
        demands.limit_change(&[0.25, 0.5, 0.0], 0.0, 0.0);
        demands.limit_change(&[0.25, 0.0, 0.5], 0.0, 0.0);
        let worst = demands.worst_for(&[0.0, 1.0, 0.0]);
        assert_eq!(percent(&worst), ["0", "50", "50"]);
    }

    #[test]
    fn the_worst_demand_fits_and_none_on_a_grid_is_worse() {
        const SLACK: f64 = 0.01;
        let mut runner = TestRunner::deterministic();
        // Few distinct values give many ties, which are the hard case for the simplex method.
        let part = (0..4_u8).prop_map(|it| f64::from(it) / 4.0);
        for _ in 0..300 {
            let pods = vec(vec(part.clone(), 3), 1..5).new_tree(&mut runner);
            let mut pods = pods.unwrap().current();
            let parts = pods.pop().unwrap();
            let mut demands = FittingDemands::new(&THIRDS, None, 0.0);
            for pod in &pods {
                demands.limit_change(pod, SLACK, SLACK);
            }
            let fits = |demand: &[f64]| {
                let change = |pod: &Vec<f64>| (dot(pod, demand) - dot(pod, &THIRDS)).abs();
                pods.iter().all(|pod| change(pod) <= SLACK + ROUNDING)
            };

            let worst = demands.worst_for(&parts);
            assert!(fits(&worst), "{pods:?} {parts:?}");
            assert!((worst.iter().sum::<f64>() - 1.0).abs() < ROUNDING);
            for a in 0..=30_u8 {
                for b in 0..=30 - a {
                    let demand = [a, b, 30 - a - b].map(|it| f64::from(it) / 30.0);
                    let is_worse = dot(&parts, &demand) > dot(&parts, &worst) + ROUNDING;
                    assert!(!(fits(&demand) && is_worse), "{pods:?} {parts:?}");
                }
            }
        }
    }
}
