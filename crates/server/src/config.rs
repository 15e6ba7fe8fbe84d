//! What the command line sets to start a replica. It needs nothing else of the servers or the controller.

pub use crate::app::Config;
pub use crate::app::certificate::CertificateSource;
pub use crate::app::controller::ControllerConfig;
pub use crate::app::servers::ServerConfig;
pub use crate::app::source::Source;
pub use crate::app::status::StatusApi;
pub use crate::app::status::StatusConfig;
pub use crate::controller::certificates::rules::CertificateRules;
pub use crate::controller::drift::DriftSettings;
pub use crate::controller::load::LoadSettings;
pub use crate::controller::owner::OwnerDeployment;
pub use crate::controller::work_queue::Delays;
pub use crate::server::Limits;
pub use crate::server::clients::ClientCa;
pub use crate::server::connection::Timeouts;
pub use crate::server::descriptors;
pub use crate::server::request::BodyLimits;
pub use crate::server::tls::CertificateFiles;
pub use crate::status::refresh::Refresher;
pub use crate::watch::TIMEOUT_SECONDS as WATCH_TIMEOUT_SECONDS;
