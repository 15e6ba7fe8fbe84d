//! Starts the webhook server and the metrics server.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use prometheus_client::registry::Registry;
use tokio::net::TcpListener;

use super::error::StartError;
use super::tasks::{METRICS_SERVER, Tasks, WEBHOOK_SERVER};
use crate::admin;
use crate::current_certificate::CurrentCertificate;
use crate::server::app::App;
use crate::server::clients::ClientCa;
use crate::server::drain::Drain;
use crate::server::{Limits, Server, bind, routes, tls};

pub struct ServerConfig {
    /// `None` if clients need no certificate.
    pub clients: Option<Arc<ClientCa>>,
    pub webhook_address: SocketAddr,
    pub metrics_address: SocketAddr,
    pub limits: Limits,
}

impl ServerConfig {
    /// Returns the bound addresses of the webhook and of the metrics.
    pub(super) fn start(
        self,
        app: &App,
        certificate: Arc<CurrentCertificate>,
        registry: Registry,
        drain: &Drain,
        tasks: &mut Tasks,
    ) -> Result<(SocketAddr, SocketAddr), StartError> {
        let tls = tls::server_config(certificate, self.clients.clone())?;
        let (webhook_listener, webhook_address) = listen(self.webhook_address)?;
        let (metrics_listener, metrics_address) = listen(self.metrics_address)?;

        let server = |name, listener, router| Server {
            name,
            listener,
            tls: None,
            clients: None,
            router,
            limits: self.limits,
            drain: drain.clone(),
            metrics: app.metrics.clone(),
        };
        let webhook = Server {
            tls: Some(Arc::new(tls)),
            clients: self.clients.clone(),
            ..server("webhook", webhook_listener, routes::webhook(app.clone()))
        };
        let admin = admin::routes(app.clone(), Arc::new(registry));
        let admin = server("metrics", metrics_listener, admin);

        tasks.spawn(METRICS_SERVER, admin.run());
        tasks.spawn(WEBHOOK_SERVER, webhook.run());
        if let Some(clients) = self.clients {
            tasks.spawn("the client CA reloader", clients.reload());
        }
        Ok((webhook_address, metrics_address))
    }
}

fn listen(address: SocketAddr) -> io::Result<(TcpListener, SocketAddr)> {
    let listener = bind(address)?;
    let bound = listener.local_addr()?;
    Ok((listener, bound))
}
