//! Judges a change by a table of results: one row for the weights, and one for each other demand that is known.
//!
//! Example: three zones have 8 CPUs and three pods each, and zone a also has 32 tainted CPUs. The
//! Service says `PreferSameZone`, and the change moves its pods to 7/1/1. Each cell has the load of
//! the busiest pod.
//!
//! | demand | now | changed |
//! |---|---|---|
//! | the weights | +114 % | +29 % |
//! | without the tainted CPUs | even | +200 % |
//!
//! By the weights, the change lowers an overload. But the second row rejects it.

use zonewise_hints::planner::allocation::Threshold;
use zonewise_hints::planner::counts::ROUNDING;
use zonewise_hints::planner::keep::Quality;
use zonewise_hints::trials::MIN_CHANGE;
use zonewise_load::is_overload;

/// Where the shares of a demand come from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Source {
    /// The pods' load.
    Load,
    /// The clients' bytes.
    Bytes,
    /// The capacity without tainted nodes.
    Untainted,
    /// The capacity with the control plane. Where the Service's own pods run, its clients can run too.
    ControlPlane,
    /// The number of nodes, by which a load balancer spreads its traffic over node ports.
    LoadBalancer,
    /// The weights without the cordoned zones.
    Uncordoned,
}

/// What hints give under one demand.
#[derive(Debug, Clone, Copy)]
pub(super) struct Results {
    /// With the stored hints.
    pub now: Quality,
    /// With the hints that zonewise decides without the change.
    pub decided: Quality,
    /// With the hints that follow from the change.
    pub changed: Quality,
}

impl Results {
    fn beats_decision(self) -> bool {
        self.changed.in_zone - self.decided.in_zone >= MIN_CHANGE
    }

    fn loses_locality(self) -> bool {
        self.changed.in_zone < self.now.in_zone - ROUNDING
    }

    /// Whether the change beats the decided hints, and keeps at least as much in zone as the stored ones. So a change
    /// that only prevents a loss by the decision counts too, although it saves nothing.
    fn is_gain(self) -> bool {
        self.beats_decision() && !self.loses_locality()
    }
}

#[derive(Debug, Clone)]
pub(super) struct Table {
    /// Under the weights. Only these figures are printed as the result of the change.
    pub planned: Results,
    pub others: Vec<(Source, Results)>,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum ChangeVerdict {
    /// It keeps more traffic in its zone under every demand, and overloads no pod.
    Gain,
    /// It overloads no pod, but is no gain. It may still end a problem.
    Safe,
    /// Under this demand, it overloads a pod, loses its gain, or costs locality for nothing, with this result.
    Rejected(Source, Quality),
}

/// Judges the change that `table` describes.
pub(super) fn judge(table: &Table, threshold: Threshold) -> ChangeVerdict {
    let is_gain = table.planned.is_gain();
    for (source, results) in &table.others {
        let loses_gain = is_gain && !results.is_gain();
        // A ceiling is worth a loss of locality only where a pod is overloaded.
        let is_needless = results.decided.in_zone - results.changed.in_zone >= MIN_CHANGE
            && !is_overload(results.decided.worst_overload, threshold);
        if loses_gain || is_needless || is_overload(results.changed.worst_overload, threshold) {
            return ChangeVerdict::Rejected(*source, results.changed);
        }
    }
    if is_gain {
        ChangeVerdict::Gain
    } else {
        ChangeVerdict::Safe
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The in-zone shares now, as decided and after the change, and the overload after it.
    fn results([now, decided, changed]: [f64; 3], worst_overload: f64) -> Results {
        let quality = |in_zone| Quality {
            worst_overload,
            in_zone,
        };
        Results {
            now: quality(now),
            decided: quality(decided),
            changed: quality(changed),
        }
    }

    fn verdict(planned: Results, other: Option<Results>) -> ChangeVerdict {
        let others = Vec::from_iter(other.map(|it| (Source::Bytes, it)));
        let threshold = Threshold::from_millionths(200_000);
        judge(&Table { planned, others }, threshold)
    }

    #[test]
    fn a_gain_beats_the_decision_and_is_not_below_today() {
        for (shares, expected) in [
            ([0.33, 0.33, 0.6], ChangeVerdict::Gain),
            ([0.75, 0.38, 0.75], ChangeVerdict::Gain),
            ([1.0, 0.38, 0.75], ChangeVerdict::Safe),
            ([1.0, 1.0, 0.58], ChangeVerdict::Safe),
            ([0.33, 0.9, 0.9], ChangeVerdict::Safe),
        ] {
            assert_eq!(verdict(results(shares, 0.0), None), expected, "{shares:?}");
        }
    }

    #[test]
    fn a_ceiling_is_rejected_if_another_demand_has_no_overload() {
        let ceiling = results([1.0, 1.0, 0.6], 0.0);
        let expected = ChangeVerdict::Rejected(Source::Bytes, ceiling.changed);
        assert_eq!(verdict(ceiling, Some(ceiling)), expected);
        let mut overloaded = ceiling;
        overloaded.decided.worst_overload = 0.5;
        assert_eq!(verdict(ceiling, Some(overloaded)), ChangeVerdict::Safe);
    }

    #[test]
    fn another_demand_rejects_an_overload_and_a_gain_that_it_does_not_show() {
        let planned = results([0.33, 0.33, 0.6], 0.0);
        let agreeing = results([0.3, 0.3, 0.5], 0.25);
        assert_eq!(verdict(planned, Some(agreeing)), ChangeVerdict::Gain);
        for other in [results([0.3, 0.3, 0.5], 0.26), results([0.3; 3], 0.0)] {
            let expected = ChangeVerdict::Rejected(Source::Bytes, other.changed);
            assert_eq!(verdict(planned, Some(other)), expected);
        }
    }
}
