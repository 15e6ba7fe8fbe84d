//! Starts the tasks that keep the serving certificate up to date.

use std::sync::Arc;

use prometheus_client::registry::Registry;

use super::controller::Controller;
use super::error::StartError;
use super::tasks::Tasks;
use crate::controller::certificates::metrics::CertificateMetrics;
use crate::controller::certificates::rules::CertificateRules;
use crate::controller::certificates::secret::SecretName;
use crate::controller::certificates::state::ConfigurationCache;
use crate::controller::certificates::{self, CertificateDeps, trust_monitor};
use crate::current_certificate::CurrentCertificate;
use crate::server::app::App;
use crate::server::tls::{self, CertificateFiles};
use zonewise_client::certs::serving::ServingCertificate;

const TASK: &str = "the certificate task";

pub enum CertificateSource {
    Fixed(ServingCertificate),
    /// Reloaded when the files differ from `contents`, which hold `certificate`.
    Files {
        files: CertificateFiles,
        contents: Vec<u8>,
        certificate: ServingCertificate,
    },
    /// Self-managed certificates. They need the controller.
    Secret {
        name: String,
        rules: CertificateRules,
    },
}

impl CertificateSource {
    /// Starts the tasks that this source needs, and returns the certificate that they keep current.
    pub(super) fn start(
        self,
        controller: Option<Controller>,
        app: &App,
        registry: &mut Registry,
        tasks: &mut Tasks,
    ) -> Result<Arc<CurrentCertificate>, StartError> {
        let metrics = app.metrics.clone();
        match self {
            Self::Fixed(certificate) => Ok(CurrentCertificate::new(&certificate, metrics)),
            Self::Files {
                files,
                contents,
                certificate,
            } => {
                let current = CurrentCertificate::new(&certificate, metrics);
                tasks.spawn(TASK, tls::reload(files, contents, current.clone()));
                // The monitor reads the webhook configurations, so it needs their names and the controller's client.
                if let Some(controller) = controller
                    && !controller.configurations.is_empty()
                {
                    let metrics = CertificateMetrics::register(registry);
                    let cache = ConfigurationCache::new(controller.configurations);
                    let run =
                        trust_monitor::run(controller.client, cache, current.clone(), metrics);
                    tasks.spawn("the trust monitor", run);
                }
                Ok(current)
            }
            Self::Secret { name, rules } => {
                let controller = controller.ok_or(StartError::NoController)?;
                let current = CurrentCertificate::none(metrics);
                let deps = CertificateDeps {
                    client: controller.client,
                    secret: SecretName {
                        namespace: controller.namespace,
                        name,
                    },
                    rules,
                    configurations: controller.configurations,
                    owner: controller.owner,
                    leadership: controller.leadership,
                    current: current.clone(),
                    readiness: app.readiness.clone(),
                    metrics: CertificateMetrics::register_all(registry),
                };
                tasks.spawn(TASK, certificates::run(deps));
                Ok(current)
            }
        }
    }
}
