//! The certificate that the webhook serves, which can be replaced at run time.

use std::sync::Arc;

use arc_swap::ArcSwapOption;
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;

use crate::telemetry::Metrics;
use zonewise_client::certs::serving::ServingCertificate;

/// Provides the certificate for new connections. Handshakes fail while there is none.
#[derive(Debug)]
pub(crate) struct CurrentCertificate {
    current: ArcSwapOption<ServingCertificate>,
    /// Has the gauges of expiry, and counts failed reloads.
    pub metrics: Metrics,
}

impl CurrentCertificate {
    pub(crate) fn none(metrics: Metrics) -> Arc<Self> {
        Arc::new(Self {
            current: ArcSwapOption::empty(),
            metrics,
        })
    }

    pub(crate) fn new(certificate: &ServingCertificate, metrics: Metrics) -> Arc<Self> {
        let current = Self::none(metrics);
        current.replace(certificate);
        current
    }

    pub(crate) fn get(&self) -> Option<Arc<ServingCertificate>> {
        self.current.load_full()
    }

    /// Affects only new connections.
    pub(crate) fn replace(&self, certificate: &ServingCertificate) {
        self.current.store(Some(Arc::new(certificate.clone())));
        self.metrics
            .set_certificate_expiration("serving", certificate.not_after());
    }
}

impl ResolvesServerCert for CurrentCertificate {
    fn resolve(&self, _: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(self.current.load().as_ref()?.certified_key())
    }
}
