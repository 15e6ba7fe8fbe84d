//! The steps that follow from a measurement.
//!
//! One sample can come from few clients, failing pods, one busy connection or background CPU. More pods
//! are not right for each of those causes, so they need an overload that lasts, or bytes by client
//! zone.

use jiff::Timestamp;
use zonewise_hints::decide::policy::PlanParams;
use zonewise_hints::planner::counts::fractions;
use zonewise_hints::planner::keep::Quality;
use zonewise_load::{TOLERANCE, is_overload, learnable, learned_weights};

use super::demand::AssumedDemand;
use super::lending::would_lend;
use super::output::LoadRemedy;
use super::placement::more_for_own_zones;
use super::propose::Proposer;
use super::suggestion::{Pods, in_zones};

impl LoadRemedy {
    /// `kind` is the name in JSON. The `result` is that under the measured demand.
    pub(super) fn new(kind: &'static str, message: String, result: Option<Quality>) -> Self {
        Self {
            kind: kind.into(),
            conditional: false,
            message,
            result: result.into(),
        }
    }
}

impl Proposer<'_> {
    /// The load loop's own answer to an overload. `None` if the weights do not follow the load.
    pub fn follow_load(&self, load: &AssumedDemand, is_one_sample: bool) -> Option<LoadRemedy> {
        let params = self.run.overall.params.as_ref();
        if !params.is_some_and(PlanParams::learns) {
            return None;
        }
        // The loop learns only weights that have a plan. With very few pods, all of those can leave the overload.
        let result = self.learned_result(load);
        if result.is_some_and(|it| self.is_beyond_tolerance(it)) {
            return None;
        }

        let mut message = "The weights follow the load. The leader corrects them if the overload lasts, unless they \
                           are held or paused."
            .to_owned();
        if is_one_sample {
            message += " To see whether it lasts, run zonewise explain --live.";
        }
        message += " That helps only if uneven clients cause the overload.";
        Some(LoadRemedy {
            // The result holds only if the load follows the hints.
            conditional: true,
            ..LoadRemedy::new("Learning", message, result)
        })
    }

    /// Whether the overload is so high that the loop would not leave it alone.
    fn is_beyond_tolerance(&self, result: Quality) -> bool {
        is_overload(result.worst_overload - TOLERANCE, self.run.threshold())
    }

    /// The result once the loop has learned `load`, if that is the true demand. `None` if the loop may not act.
    fn learned_result(&self, load: &AssumedDemand) -> Option<Quality> {
        let trial = &self.trial;
        // The loop keeps the starting weights if they overload no pod.
        let at_first = load.outcome(self.run, &self.settle(trial)?.slices)?;
        if !is_overload(at_first.worst_overload, self.run.threshold()) {
            return Some(at_first);
        }
        // The loop acts on an estimate that discounts background CPU, so it may correct an overload near its tolerance or leave it.
        if !self.is_beyond_tolerance(at_first) {
            return None;
        }

        // The trial stores the weights that the loop would. Fixed weights would plan without the floor, and promise too
        // much traffic in zone.
        let capacity = self.run.snapshot.capacity();
        for shares in learnable(&load.shares, &fractions(&self.run.weights()), capacity) {
            let learned = learned_weights(&shares, capacity, None, Timestamp::UNIX_EPOCH);
            let snapshot = self.run.snapshot.with_stored(learned);
            let hints = self.settle(&trial.in_snapshot(&snapshot))?;
            if hints.has_hints {
                return load.outcome(self.run, &hints.slices);
            }
        }
        // No learned weights have a plan, so the starting ones stay.
        Some(at_first)
    }

    /// The pods to add so that each zone can serve its own `demand`. `None` if the hints would lend them to other zones.
    pub fn add_pods(&self, demand: &AssumedDemand) -> Option<LoadRemedy> {
        let pods = self.pods()?;
        let capacity = self.run.snapshot.capacity();

        // A zone whose share rounds to no weight needs no first pod. But if it has a pod, the hints of Kubernetes keep
        // even its tiny share there, so that share counts.
        let rounded = demand.weights();
        let mut weights = demand.millionths();
        for (number, zone) in capacity.capacity.zones.iter().enumerate() {
            if rounded.of(&zone.name) == 0 && pods[number] == 0 {
                weights[number] = 0;
            }
        }
        let more = more_for_own_zones(&weights, &pods, capacity.regions(), self.run.threshold())?;
        let added = in_zones(self.run, more.iter().copied());
        let change = Pods::Add(vec![more]);
        if self.needs_cordoned_zone(&change) {
            return None;
        }

        let hints = self.settle(&change.apply(&self.trial))?;
        if would_lend(self.run, &hints) {
            return None;
        }
        let result = demand.outcome(self.run, &hints.slices)?;
        // The planner keeps its hints within `--keep-in-zone` of a fresh plan, so that much traffic may still leave its zone.
        let stays_in_zone = result.in_zone >= 1.0 - self.run.settings.keep.in_zone;
        if !stays_in_zone || is_overload(result.worst_overload, self.run.threshold()) {
            return None;
        }
        let message = format!("To keep the measured traffic in its zone, add {added}.");
        Some(LoadRemedy::new("Pods", message, Some(result)))
    }
}
