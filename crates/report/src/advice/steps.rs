//! The steps that follow from a measurement.
//!
//! One sample can come from few clients, failing pods, one busy connection or idle CPU. The load loop and callers are safe
//! for each of those causes. Fixed weights and more pods are not, so they need an overload that lasts, or bytes by client
//! zone.

use jiff::Timestamp;
use zonewise_hints::cluster::metadata::annotations::{Annotations, CALLERS};
use zonewise_hints::decide::policy::PlanParams;
use zonewise_hints::planner::counts::fractions;
use zonewise_hints::planner::keep::Quality;
use zonewise_hints::settings::WeightsFrom;
use zonewise_load::{TOLERANCE, is_overload, learnable, learned_weights};

use super::demand::AssumedDemand;
use super::lending::would_lend;
use super::placement::more_for_own_zones;
use super::propose::Proposer;
use super::suggestion::{Change, Weights, in_zones};
use crate::trials::command::quoted;

// `concat!` takes only literals, so a constant can't be a part of another constant text.
macro_rules! loop_values {
    () => {
        "measureLoad=true,weightsFrom=auto"
    };
}

/// The chart values that turn the load loop on, as `helm --set` takes them.
pub const LOOP_VALUES: &str = loop_values!();

pub(super) const LOOP_IS_OFF: &str = concat!(
    "the load loop is off: set the chart values ",
    loop_values!()
);

/// The kinds of the steps that let the loop work. Their result holds only if the load follows the hints.
pub(super) const LEARNING: &str = "Learning";
pub(super) const WEIGHTS_FROM_LOAD: &str = "WeightsFromLoad";

const CONDITION: &str = "That helps only if uneven clients cause the overload.";

const COST: &str = " Less traffic then stays in its zone.";

pub(super) struct Step {
    /// The name in JSON.
    pub kind: &'static str,
    pub message: String,
    pub change: Change,
    /// A command that changes the installation.
    pub upgrade: Option<String>,
    /// Under the measured demand.
    pub result: Option<Quality>,
}

impl Step {
    pub fn new(kind: &'static str, message: impl Into<String>) -> Self {
        Self {
            kind,
            message: message.into(),
            change: Change::default(),
            upgrade: None,
            result: None,
        }
    }
}

impl Proposer<'_> {
    pub fn learns(&self) -> bool {
        let params = self.run.overall.params.as_ref();
        params.is_some_and(PlanParams::learns)
    }

    fn namespace_annotations(&self) -> Option<&Annotations> {
        Some(&self.run.snapshot.namespace()?.annotations)
    }

    /// Whether the Service or its Namespace has `zonewise.dev/weights-from: load`.
    fn asks_for_load(&self) -> bool {
        let own = self.run.record().map(|it| &it.annotations);
        let mut all = own.into_iter().chain(self.namespace_annotations());
        all.any(|it| it.weights_from == Some(Ok(WeightsFrom::Load)))
    }

    /// Overlap for a Service that asks for weights that follow the load, which its heuristic can't do.
    pub fn start_learning(&self) -> Option<Step> {
        let params = self.run.overall.params.as_ref()?;
        if params.weights_from != WeightsFrom::Load || params.learns() || !self.asks_for_load() {
            return None;
        }
        let message = "Only with Overlap do the weights follow the load. Use Overlap.";
        Some(Step {
            change: self.overlap()?.change,
            ..Step::new("Overlap", message)
        })
    }

    /// Overlap with the load loop. `None` if the Namespace chooses other weights, or if Overlap gives no hints or none
    /// that end the overload.
    pub fn follow_load(&self, load: &AssumedDemand, is_one_sample: bool) -> Option<Step> {
        if self.learns() {
            let mut message = "The weights follow the load. The leader corrects them if the overload lasts, unless they \
                               are held or paused."
                .to_owned();
            if is_one_sample {
                message += " To see whether it lasts, run zonewise explain --live.";
            }
            return self.if_it_helps(Step {
                result: self.learned_result(&Change::default(), load),
                ..Step::new(LEARNING, format!("{message} {CONDITION}"))
            });
        }

        // The step removes only the Service's own choice of weights, so a choice of the Namespace would still apply.
        let asks_for_load = self.asks_for_load();
        let chooses_weights =
            |it: &Annotations| it.zone_weights.is_some() || it.weights_from.is_some();
        if !asks_for_load && self.namespace_annotations().is_some_and(chooses_weights) {
            return None;
        }
        let found = self.with_overlap(&Change::weights(Weights::FromLoad))?;
        if !found.hints.has_hints {
            return None;
        }

        let start = match found.change.opt_in {
            Some(_) => "Use Overlap, and let",
            None => "Let",
        };
        let message = format!("{start} the load loop correct the weights. {CONDITION}");
        let mut step = Step::new(WEIGHTS_FROM_LOAD, message);
        if found.planned.loses_locality() {
            step.message += COST;
        }
        step.result = self.learned_result(&found.change, load);
        step.change = found.change;
        // Without an annotation that asks for load, the weights follow it only if that is the installation's default.
        if !asks_for_load && self.run.settings.weights_from != WeightsFrom::Load {
            self.add_upgrade(&mut step);
        }
        self.if_it_helps(step)
    }

    /// The loop learns only weights that have a plan. With very few pods, all of those can leave the overload.
    fn if_it_helps(&self, step: Step) -> Option<Step> {
        if step.result.is_some_and(|it| self.is_beyond_tolerance(it)) {
            return None;
        }
        Some(step)
    }

    /// Whether the overload is so high that the loop would not leave it alone.
    fn is_beyond_tolerance(&self, result: Quality) -> bool {
        is_overload(result.worst_overload - TOLERANCE, self.run.threshold())
    }

    /// Adds how to turn the loop on. Without an installation, the settings do not show whether it will be.
    fn add_upgrade(&self, step: &mut Step) {
        // Only an installation has a namespace of its own. Without one, the upgrade is shown only if the step has no other
        // command.
        let namespace = self.run.settings.own_namespace();
        if namespace.is_some() {
            step.message += " The loop of this installation is off. Turn it on, with your release's name and the chart version that you installed.";
        } else if step.change.command(self.run).is_none() {
            step.message += " A new installation runs the loop, and zonewise explain --live shows what it measures. If it is \
                             off, as after --reuse-values, turn it on.";
        } else {
            return;
        }
        let namespace = quoted(namespace.unwrap_or("zonewise"));
        step.upgrade = Some(format!(
            "helm upgrade zonewise charts/zonewise --namespace {namespace} --wait --reuse-values --set {LOOP_VALUES}"
        ));
    }

    /// The result once the loop has learned `load`, if that is the true demand. `None` if the loop may not act.
    fn learned_result(&self, change: &Change, load: &AssumedDemand) -> Option<Quality> {
        let trial = change.apply(&self.trial);
        // The loop keeps the starting weights if they overload no pod.
        let at_first = load.outcome(self.run, &self.settle(&trial)?.slices)?;
        if !is_overload(at_first.worst_overload, self.run.threshold()) {
            return Some(at_first);
        }
        // The loop acts on an estimate that discounts idle CPU, so it may correct an overload near its tolerance or leave it.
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

    /// zonewise does not know the callers, so this step has no command and no figure.
    pub fn list_callers(&self, load: &AssumedDemand) -> Option<Step> {
        let own = &self.run.record()?.annotations;
        // Callers can't help if the weights already match the load. An owner who has chosen callers or weights does not need this
        // advice.
        if !load.differs || own.callers.is_some() || own.zone_weights.is_some() {
            return None;
        }
        let opt_in = if self.uses_overlap() {
            ""
        } else {
            "use Overlap and "
        };
        let message = format!(
            "If the clients are pods behind Services, {opt_in}list those Services in {CALLERS}. The weights then move \
             with their pods."
        );
        Some(Step::new("Callers", message))
    }

    /// The pods to add so that each zone can serve its own `demand`. `None` if the hints would lend them to other zones.
    pub fn add_pods(&self, demand: &AssumedDemand) -> Option<Step> {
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
        let change = Change::more_pods(vec![more]);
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
        Some(Step {
            result: Some(result),
            ..Step::new("Pods", message)
        })
    }

    /// Overlap with the weights of `demand`, if they end an overload or keep more traffic in its zone. They must do no harm
    /// under any of the `measured` demands.
    pub fn fix_weights(&self, demand: &AssumedDemand, measured: &[&AssumedDemand]) -> Option<Step> {
        let threshold = self.run.threshold();
        let found = self.with_overlap(&Change::weights(Weights::Fixed(demand.weights())))?;
        let slices = &found.hints.slices;
        for other in measured {
            let result = other.outcome(self.run, slices)?;
            if is_overload(result.worst_overload, threshold)
                || other.burdens_idle_pods(self.run, slices)
            {
                return None;
            }
        }

        let results = demand.results(self.run, slices)?;
        if !results.beats_decision() && !is_overload(results.decided.worst_overload, threshold) {
            return None;
        }

        let mut message = match found.change.opt_in {
            Some(_) => "Use Overlap, and set the measured weights.".to_owned(),
            None => "Set the measured weights.".to_owned(),
        };
        if !found.hints.has_hints {
            message += " They allow no hints, so every zone would use all pods.";
        }
        if results.loses_locality() {
            message += COST;
        }
        message += " These weights do not follow the load, so a pod can be overloaded when the clients move.";
        Some(Step {
            change: found.change,
            result: Some(results.changed),
            ..Step::new("ZoneWeights", message)
        })
    }
}
