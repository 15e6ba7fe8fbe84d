//! Builds the application for `serve` and `demo`: the cache, the servers, the controller and the certificate task.

pub(crate) mod certificate;
pub(crate) mod controller;
mod error;
pub mod running;
pub(crate) mod servers;
pub(crate) mod source;
pub(crate) mod status;
mod tasks;

use std::sync::Arc;

use prometheus_client::registry::Registry;
use zonewise_hints::VERSION;
use zonewise_hints::settings::Settings;

use self::certificate::CertificateSource;
pub use self::error::StartError;
use self::running::{Addresses, Running};
use self::servers::ServerConfig;
use self::source::{Source, Upkeep};
use self::status::StatusConfig;
use self::tasks::Tasks;
use crate::server::app::App;
use crate::server::drain;
use crate::server::request::BodyLimits;
use crate::telemetry::{Metrics, Readiness};

pub struct Config {
    pub source: Source,
    pub settings: Settings,
    pub certificate: CertificateSource,
    pub servers: ServerConfig,
    pub bodies: BodyLimits,
    pub status: StatusConfig,
}

/// Binds the ports and starts all tasks. [`Source::Cluster`] needs a `LocalSet`.
pub fn build(config: Config) -> Result<Running, StartError> {
    let mut registry = Registry::default();
    let mut tasks = Tasks::default();
    let (control, drain) = drain::channel();
    let metrics = Metrics::register(&mut registry);

    let (cluster, upkeep) = config.source.start(&mut registry, &mut tasks)?;
    let app = App {
        cluster,
        settings: Arc::new(config.settings),
        metrics,
        readiness: Readiness::default(),
        bodies: config.bodies,
    };

    // The status API binds first, so it must know which ports to leave free.
    let ports = [
        config.servers.webhook_address,
        config.servers.metrics_address,
    ]
    .map(|address| address.port());
    let (status, status_address) = config
        .status
        .start(&app, ports, &mut registry, &mut tasks)?;

    let controller = match upkeep {
        Upkeep::Controller(config, gaps) => {
            status.watch_gaps.get_or_init(|| gaps);
            config.start(&status, &drain, &mut registry, &mut tasks)
        }
        Upkeep::Files(files) => {
            tasks.spawn("the file watch", files.run(status));
            None
        }
        Upkeep::Nothing => None,
    };
    // The certificate task needs the controller's leadership, and the webhook server needs the certificate.
    let certificate = config
        .certificate
        .start(controller, &app, &mut registry, &mut tasks)?;

    // The metrics server takes the registry, so the servers start last.
    let (webhook, metrics) =
        config
            .servers
            .start(&app, certificate, registry, &drain, &mut tasks)?;
    tracing::info!(version = VERSION, %webhook, %metrics, status = status_address.map(tracing::field::display), mode = ?app.settings.mode, "serving");
    Ok(Running {
        addresses: Addresses {
            webhook,
            metrics,
            status: status_address,
        },
        tasks,
        control,
        readiness: app.readiness,
    })
}
