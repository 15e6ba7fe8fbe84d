//! The controller's metrics.

use std::sync::atomic::AtomicU64;

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;
use strum::VariantNames as _;

use super::work_queue::WriteOutcome;
use crate::telemetry::{AddMetric as _, Labels};

#[derive(Debug, Clone)]
pub(crate) struct ControllerMetrics {
    pub(crate) leader: Gauge,
    /// By `result`.
    pub(crate) patches: Family<Labels<1>, Counter>,
    pub(crate) drifted: Gauge,
    pub(crate) parked: Gauge,
    /// By `decision` and `reason`.
    pub(crate) services: Family<Labels<2>, Gauge>,
    pub(crate) bypassed: Counter,
    pub(crate) breaches: Counter,
    pub(crate) breach_seconds: Counter<f64, AtomicU64>,
    pub(crate) longest_breach: Gauge<f64, AtomicU64>,
    pub(crate) failing_urgent_repairs: Gauge,
    pub(crate) learned: Counter,
    pub(crate) panicked: Counter,
    /// One sample per batch of evaluated Services.
    pub(crate) replanning: Histogram,
}

impl ControllerMetrics {
    pub(crate) fn register(registry: &mut Registry) -> Self {
        let patches: Family<Labels<1>, Counter> = registry.add(
            "zonewise_drift_patches",
            "Patches that resubmit a slice or remove its hints: stored, unchanged, gone, conflict or failed",
        );
        // Each series starts at 0, so that `increase` in Prometheus sees the first count.
        for &result in WriteOutcome::VARIANTS {
            drop(patches.get_or_create(&[("result", result)]));
        }
        // A millisecond to about 4 seconds.
        let replanning = Histogram::new(exponential_buckets(1e-3, 2.0, 13));
        registry.register(
            "zonewise_replanning_duration_seconds",
            "Time to evaluate the Services that were due together",
            replanning.clone(),
        );
        let panicked: Counter = registry.add(
            "zonewise_evaluation_panics",
            "Evaluations of a Service in which deciding panicked",
        );
        Self {
            leader: registry.add("zonewise_leader", "1 if this replica leads"),
            patches,
            drifted: registry.add(
                "zonewise_slices_drifted",
                "Slices that differ from a fresh decision and wait to be written",
            ),
            parked: registry.add(
                "zonewise_slices_parked",
                "Drifted slices that are not retried until something changes",
            ),
            services: registry.add(
                "zonewise_services",
                "Services by decision, counted once per address type",
            ),
            bypassed: registry.add(
                "zonewise_bypassed_writes",
                "Slices that were written without the hints that the webhook would have given",
            ),
            breaches: registry.add(
                "zonewise_breaches",
                "Times that a Service's stored hints exceeded the ceiling, left a zone or a node without a backend, or ignored an isolation",
            ),
            breach_seconds: registry.add(
                "zonewise_breach_seconds",
                "Time that Services spent in a breach, summed over Services",
            ),
            longest_breach: registry.add(
                "zonewise_longest_breach_seconds",
                "Age of the oldest breach that is not repaired yet; 0 without one",
            ),
            failing_urgent_repairs: registry.add(
                "zonewise_failing_urgent_repairs",
                "Services with a breach or another urgent repair, whose last two patches failed or changed nothing",
            ),
            learned: registry.add(
                "zonewise_load_weight_changes",
                "Times that measured load changed the stored weights of a Service",
            ),
            panicked,
            replanning,
        }
    }

    pub(crate) fn count_patch(&self, outcome: WriteOutcome) {
        let result = outcome.into();
        self.patches.get_or_create(&[("result", result)]).inc();
    }

    /// Moves a Service from the series `before` to the series `now`.
    pub(crate) fn move_services(&self, before: &[Labels<2>], now: &[Labels<2>]) {
        if before != now {
            for labels in before {
                self.services.get_or_create(labels).dec();
            }
            for labels in now {
                self.services.get_or_create(labels).inc();
            }
        }
    }
}
