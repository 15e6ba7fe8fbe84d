//! What varies by chance in recorded load: the pods' CPU, and the traffic.
//!
//! | statistic | recorded |
//! |---|---|
//! | lasting difference between pods | a deviation of up to 9 % |
//! | noise of a sample | 2.5 to 8.5 %, and 13 % in one test bed |
//! | its correlation after a minute | 0.2 to 0.65 |
//! | rises of over 30 % in a minute, each day | 0 to 4 in seven series, and 15 to 84 in five |
//! | idle CPU | 7 to 19 % of the mean, and 45 % in one small service |
//!
//! The recordings include those of github.com/gocrane/crane, github.com/Azure/AzurePublicDataset
//! and github.com/IntelligentDDS/Nezha. The height and the length of a burst are guesses.

use jiff::SignedDuration;

use super::{World, draw};
use crate::dice::Dice;

/// With the noise of the measurement, this gives a correlation of 0.2 to 0.6 after a minute.
const DRIFT_MEMORY: SignedDuration = SignedDuration::from_mins(2);

const SECONDS_IN_DAY: usize = 86_400;

/// One Service's place in the recorded ranges.
#[derive(Debug, Clone, Copy)]
pub struct Variability {
    pod_variation: f64,
    drift: f64,
    bursts_in_day: usize,
    /// The share of the mean CPU that the pods use without traffic.
    pub idle: f64,
}

impl Variability {
    pub fn draw(dice: &mut Dice) -> Self {
        Self {
            pod_variation: dice.pick(&[0.0, 0.05, 0.09, 0.15]),
            drift: dice.pick(&[0.02, 0.02, 0.04, 0.04, 0.06, 0.08, 0.12]),
            bursts_in_day: dice.pick(&[0, 0, 1, 1, 2, 3, 4, 15, 30, 45, 60, 84]),
            idle: dice.pick(&[0.07, 0.07, 0.1, 0.1, 0.13, 0.16, 0.19, 0.45]),
        }
    }

    pub fn apply(self, world: &mut World) {
        world.pod_variation = self.pod_variation;
        world.drift = self.drift;
        world.bursts_in_day = self.bursts_in_day;
    }
}

/// A number around 0 with a standard deviation of 1.
pub(super) fn deviation(dice: &mut Dice) -> f64 {
    (0..3).map(|_| draw(dice)).sum()
}

impl World {
    /// The traffic of each zone's clients, with that of a burst.
    pub fn present_demand(&self) -> Vec<f64> {
        self.demand
            .iter()
            .map(|it| it * self.burst_factor())
            .collect()
    }

    /// The factor on the traffic of all zones.
    pub fn burst_factor(&self) -> f64 {
        match self.burst {
            Some((factor, end)) if self.now < end => factor,
            _ => 1.0,
        }
    }

    /// Moves each pod's drift by a step of this `length`, and may start a burst.
    pub(super) fn vary(&mut self, length: SignedDuration) {
        if self.drift > 0.0 {
            let kept = (-length.div_duration_f64(DRIFT_MEMORY)).exp();
            let renewed = self.drift * (1.0 - kept * kept).sqrt();
            for pod in &mut self.pods {
                pod.drift = kept * pod.drift + renewed * deviation(&mut self.dice);
            }
        }

        let chances = self.bursts_in_day * usize::try_from(length.as_secs()).unwrap();
        if chances > 0 && self.dice.below(SECONDS_IN_DAY) < chances {
            let factor = self.dice.pick(&[1.3, 1.35, 1.5, 1.8]);
            let minutes = self.dice.pick(&[1, 1, 2, 4]);
            self.burst = Some((factor, self.now + SignedDuration::from_mins(minutes)));
        }
    }
}
