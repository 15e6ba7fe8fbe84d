//! The pods that an isolation would fill. It stops the zone from lending, and also from borrowing.
//!
//! Example: six pods use 60 % of their CPU, and zone c has one of them and a third of the traffic.
//! Once it is isolated, that pod gets twice the average load, and needs 120 %.

use serde::Serialize;
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::usage::utilization::BUSY;
use zonewise_load::MARGIN;

use crate::input::survey::{Depth, Survey};
use crate::outages::dependence::Dependence;
use crate::trials::dry_run::DryRun;

/// The busiest pods of a Service on one side of an isolation.
#[derive(Debug, Serialize)]
pub struct FilledPods {
    /// `namespace/name`.
    pub service: String,
    /// Whether they run in the isolated zone.
    pub inside: bool,
    /// The share of its CPU capacity that such a pod would need; `None` if the CPU is unknown.
    pub fullest: Option<f64>,
}

impl Survey<'_> {
    /// The pods that an isolation of `zone` would leave above the average load, unless they are
    /// known to have headroom for that. The cluster must not assume that isolation yet.
    pub fn filled_pods(&self, service: &str, zone: &str) -> Vec<FilledPods> {
        if !self.is_opted_in(service) {
            return Vec::new();
        }
        let all = self.by_address_type(service, |run| self.filled_in_run(run, zone));
        // The address types of a Service share its pods.
        let mut all = all.into_iter().flatten();
        all.find(|it| !it.is_empty()).unwrap_or_default()
    }

    fn filled_in_run(&self, run: &DryRun<'_>, zone: &str) -> Option<Vec<FilledPods>> {
        let zone = run.snapshot.capacity().zone_number(NameHash::of(zone))?;
        let mut weights = run.weights();
        let mut mean = None;
        if let Some(pods) = run.cpu.pods {
            let mut measured = self.analyze(run, Depth::Decisions).measured_weights();
            weights = measured.pop().unwrap_or(weights);
            mean = pods.mean_fullness();
        }
        let [now, after] = Dependence::around_isolation(run, zone, &weights)?;
        // The pods inside can't borrow, so their load counts even if it does not rise.
        let mut overloads = vec![(true, after.overload_inside?)];
        if after.overload_outside? > now.overload_outside? + MARGIN {
            overloads.push((false, after.overload_outside?));
        }
        // The mean can't show headroom if it is from before a loss, or leaves out isolated pods.
        let is_lower_bound =
            self.loads.are_outdated(run.service) || !run.snapshot.capacity().isolation.is_empty();
        let mut filled = Vec::new();
        for (inside, overload) in overloads {
            let mut fullest = mean.map(|mean| mean * (1.0 + overload));
            if is_lower_bound && fullest.is_some_and(|share| share <= BUSY) {
                fullest = None;
            }
            if overload > MARGIN && fullest.is_none_or(|share| share > BUSY) {
                let service = run.service.to_owned();
                filled.push(FilledPods {
                    service,
                    inside,
                    fullest,
                });
            }
        }
        Some(filled)
    }
}
