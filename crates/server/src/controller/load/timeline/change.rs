//! A change by the loop, and the sentences that the log, the Event and the timeline have for it.

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use zonewise_client::status_api::timeline::ChangeReport;
use zonewise_hints::cluster::metadata::tuning::Tuning;
use zonewise_hints::cluster::usage::utilization::Basis;
use zonewise_hints::decide::repair::priority::Priority;
use zonewise_hints::planner::entries::rounded_weights;
use zonewise_hints::planner::floor::EVEN;
use zonewise_hints::planner::zone_weights::ZoneWeights;
use zonewise_hints::words;
use zonewise_load::{Change, ChangeCause};

use super::{Percent, time};

#[derive(Debug, Clone)]
pub(crate) struct LoopChange {
    second: u32,
    cause: ChangeCause,
    weights: Weights,
    /// In percent, before and after the change. A whole [`Tuning`] would take more room.
    spreads: [u8; 2],
    thresholds: [u8; 2],
    /// The pod that led to the change, and its CPU.
    pod: Option<Box<str>>,
    cpu: Percent,
    basis: Basis,
    /// Whether the pods of one zone serve no other after the change.
    has_unlent_zone: bool,
    /// Whether the Service is still starting after the change.
    pub(super) is_start: bool,
    relieves_a_pod: bool,
}

/// What happens to the zone weights. Their figures would double the size of a change, so only the log and the Event have them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Weights {
    /// No zone's share moves by a whole point.
    Same,
    Learned,
    Starting,
}

impl LoopChange {
    /// A change of the tuning alone. `tunings` are those before and after it.
    pub(crate) fn new(time: Timestamp, cause: ChangeCause, tunings: [Tuning; 2]) -> Self {
        Self {
            second: time.as_second().try_into().unwrap_or_default(),
            cause,
            weights: Weights::Same,
            spreads: tunings.map(|it| it.spread),
            thresholds: tunings.map(Tuning::raised),
            pod: None,
            cpu: Percent::UNKNOWN,
            basis: Basis::Annotation,
            has_unlent_zone: false,
            is_start: tunings[1].is_start,
            relieves_a_pod: cause.relieves_a_pod(tunings[0], tunings[1]),
        }
    }

    pub(crate) fn set_weights(&mut self, change: &Change, is_learned: bool) {
        self.weights = if look_alike(&change.before, &change.weights) {
            Weights::Same
        } else if is_learned {
            Weights::Learned
        } else {
            Weights::Starting
        };
    }

    /// Names the busiest pod, if the change is a response to it. The steps of a return are not.
    pub(crate) fn set_trigger(&mut self, pod: &str, cpu: f64, basis: Basis) {
        if !self.is_help() && !self.follows_overload() {
            return;
        }
        self.pod = Some(pod.into());
        self.cpu = Percent::of(Some(cpu));
        self.basis = basis;
    }

    pub(crate) fn note_unlent_zone(&mut self) {
        self.has_unlent_zone = true;
    }

    pub(crate) fn is_help(&self) -> bool {
        self.cause.is_help()
    }

    /// How urgent the write of this change is.
    pub(crate) fn priority(&self) -> Priority {
        if self.is_help() {
            Priority::Help
        } else if self.relieves_a_pod {
            Priority::Relief
        } else {
            Priority::Drift
        }
    }

    /// Whether a person would see a difference in the weights, the spread or the threshold.
    pub(crate) fn is_noticeable(&self) -> bool {
        self.weights != Weights::Same
            || self.spreads[0] != self.spreads[1]
            || self.thresholds[0] != self.thresholds[1]
    }

    fn follows_overload(&self) -> bool {
        self.cause == ChangeCause::Overload
    }

    pub(super) fn time(&self) -> Time {
        time(self.second.into())
    }

    /// The spread after the change, as a fraction.
    pub(super) fn spread(&self) -> f64 {
        f64::from(self.spreads[1]) / 100.0
    }

    pub(super) fn report(&self) -> ChangeReport {
        let weights = match self.weights {
            Weights::Same => None,
            Weights::Learned => Some("the zone weights changed".to_owned()),
            Weights::Starting => {
                Some("the zone weights returned to their starting values".to_owned())
            }
        };
        ChangeReport {
            time: self.time(),
            cause: self.cause.as_str().into(),
            help: self.is_help(),
            pod: self.pod.as_deref().map(str::to_owned),
            cpu: self.cpu.fraction(),
            spread: self.spread(),
            message: self.sentences(weights) + ".",
        }
    }

    /// For the log and the Event, with the figures of the `change`.
    pub(crate) fn describe(&self, change: &Change) -> String {
        let before = rounded_weights(change.before.entries());
        let weights = rounded_weights(change.weights.entries());
        let weights = match self.weights {
            Weights::Same => None,
            Weights::Learned => Some(format!(
                "the zone weights changed from {before} to {weights}"
            )),
            Weights::Starting => Some(format!(
                "the zone weights returned from {before} to the starting weights {weights}"
            )),
        };
        let message = self.sentences(weights);
        if !self.follows_overload() {
            return message;
        }
        let overload = words::busiest(Some(change.overload));
        format!("{message}. Busiest pod before, by the estimated demand: {overload}")
    }

    /// Says what changes and why, without a final period. `weights` is the clause about them.
    fn sentences(&self, weights: Option<String>) -> String {
        let mut changes = Vec::from_iter(weights);
        let [old, new] = self.spreads;
        if self.has_unlent_zone {
            changes.push(
                "one zone keeps its pods to itself, while the others share all of theirs"
                    .to_owned(),
            );
        } else if new > 0 && (new != old || self.cause == ChangeCause::LendAgain) {
            let pods = words::at_least_of_pods(new);
            changes.push(format!("each zone now uses {pods}"));
        } else if new != old {
            changes.push("each zone prefers its own pods".to_owned());
        }
        let [old, new] = self.thresholds;
        if new > 0 && new != old {
            changes.push(format!(
                "a pod may get up to {new}% more traffic than the average"
            ));
        } else if new != old && self.spreads[1] < EVEN {
            changes.push("the threshold is back at its configured value".to_owned());
        }
        if changes.is_empty() {
            changes.push("the plan was renewed with about the same zone weights".to_owned());
        }

        let message = format!("Because {}, {}", self.cause, changes.join(", and "));
        let Some(pod) = &self.pod else {
            return message;
        };
        let cpu = words::share(self.cpu.fraction());
        format!(
            "{message}. Pod {pod} used {cpu} of its {}",
            self.basis.noun()
        )
    }
}

/// Compares weights in percent. Even an unchanged demand gives other figures, because a decimal marks stored weights as
/// learned: 50 and 50 become 49.99 and 50.
fn look_alike(one: &ZoneWeights, other: &ZoneWeights) -> bool {
    /// A percentage point, in the millionths of a weight.
    const POINT: u64 = 1_000_000;
    let mut zones = one.names().chain(other.names());
    zones.all(|zone| one.of(zone).abs_diff(other.of(zone)) < POINT)
}
