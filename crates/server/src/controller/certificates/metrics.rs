//! Certificate metrics.

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

use crate::telemetry::{AddMetric as _, Labels};
use zonewise_client::webhook_configuration::Trust;

#[derive(Debug, Clone, Default)]
pub(crate) struct CertificateMetrics {
    renewals: Family<Labels<2>, Counter>,
    bundles: Family<Labels<1>, Counter>,
    reverts: Counter,
    /// Absent while trust is unknown, so that an alert on 0 does not fire.
    trusted: Family<Labels<0>, Gauge>,
}

impl CertificateMetrics {
    /// Registers only the trust gauge, for certificates from files.
    pub(crate) fn register(registry: &mut Registry) -> Self {
        Self {
            trusted: registry.add(
                "zonewise_certificate_trusted",
                "1 if the webhook configurations trust the serving certificate; absent if unknown",
            ),
            ..Self::default()
        }
    }

    /// Registers all metrics, for self-managed certificates.
    pub(crate) fn register_all(registry: &mut Registry) -> Self {
        let metrics = Self {
            renewals: registry.add(
                "zonewise_certificate_renewals",
                "Renewals of self-managed certificates: renewed or failed. A CA counts when it is created and when \
                 it starts to sign",
            ),
            bundles: registry.add(
                "zonewise_ca_bundle_writes",
                "Writes of the CA bundle to webhook configurations: stored, conflict or failed",
            ),
            reverts: registry.add(
                "zonewise_ca_bundle_undone",
                "CA bundle writes that were reverted within two minutes",
            ),
            ..Self::register(registry)
        };
        // Each series starts at 0, so that `increase` in Prometheus sees the first count.
        for usage in ["serving", "ca"] {
            for result in ["renewed", "failed"] {
                let labels = [("usage", usage), ("result", result)];
                drop(metrics.renewals.get_or_create(&labels));
            }
        }
        for result in ["stored", "conflict", "failed"] {
            drop(metrics.bundles.get_or_create(&[("result", result)]));
        }
        metrics
    }

    pub(crate) fn count_renewal(&self, usage: &'static str, result: &'static str) {
        let labels = [("usage", usage), ("result", result)];
        self.renewals.get_or_create(&labels).inc();
    }

    pub(crate) fn count_bundle(&self, result: &'static str) {
        self.bundles.get_or_create(&[("result", result)]).inc();
    }

    pub(crate) fn count_revert(&self) {
        self.reverts.inc();
    }

    pub(crate) fn set_trusted(&self, trust: &Trust) {
        if let Trust::Unknown(_) = trust {
            self.trusted.clear();
            return;
        }
        let is_trusted = *trust == Trust::Trusted;
        self.trusted.get_or_create(&[]).set(is_trusted.into());
    }
}
