//! The webhook server of the demo, and a client that calls it as the API server does.

use std::io::Write as _;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use axum::http::{Request, header};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use json_patch::Patch;
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject as _;
use serde_json::{Value, json};
use zonewise_client::certs;
use zonewise_client::certs::serving::{self, ServingCertificate};
use zonewise_hints::cluster::store::Writer;
use zonewise_hints::settings::Settings;
use zonewise_hints::words::with_causes;
use zonewise_report::slice_name;
use zonewise_server::app::running::Running;
use zonewise_server::app::{self, StartError};
use zonewise_server::config::{
    BodyLimits, CertificateSource, Config, Limits, ServerConfig, Source, StatusApi, StatusConfig,
    Timeouts,
};
use zonewise_server::status::StatusState;

use crate::cli::support::{Failure, Signals, ignore_closed_pipe, shell_line};

pub(super) struct DemoServer {
    app: Running,
    ca: String,
    client: kube::Client,
}

impl DemoServer {
    /// The status page shows `shown`, on `port` if there is one.
    pub(super) fn start(
        shown: Arc<StatusState>,
        writer: &Writer,
        port: Option<u16>,
    ) -> Result<Self, Failure> {
        let names = ["localhost".to_owned(), Ipv4Addr::LOCALHOST.to_string()];
        let bundle = certs::generate(&names, time::Duration::DAY)?;
        let chain = serving::chain(bundle.certificate.as_bytes())?;
        let key = serving::private_key(bundle.key.as_bytes())?;
        let certificate = ServingCertificate::new(chain, key)?;

        let free_port = (Ipv4Addr::LOCALHOST, 0).into();
        let api = match port {
            Some(port) => StatusApi::At((Ipv4Addr::LOCALHOST, port).into()),
            None => StatusApi::OnLoopback,
        };
        let config = Config {
            source: Source::Cache(writer.cluster()),
            settings: Settings::default(),
            certificate: CertificateSource::Fixed(certificate),
            servers: ServerConfig {
                clients: None,
                webhook_address: free_port,
                metrics_address: free_port,
                limits: LIMITS,
            },
            // These are the defaults of `serve`: 16 MiB for one body, 64 MiB for all, and 10 s for a request.
            bodies: BodyLimits::new(16 << 20, 64 << 20, Duration::from_secs(10)),
            status: StatusConfig {
                api,
                service_metrics: 0,
                traffic: None,
                instead: Some(shown),
            },
        };

        let app = match app::build(config) {
            Err(StartError::StatusAddress(error)) => {
                return Err(Failure::usage(format!("{error}; choose another --port")));
            }
            built => built?,
        };
        Ok(Self {
            client: client_with_ca(&bundle.ca, app.addresses.webhook)?,
            ca: bundle.ca,
            app,
        })
    }

    pub(super) fn webhook_url(&self) -> String {
        let port = self.app.addresses.webhook.port();
        format!("https://localhost:{port}/mutate")
    }

    pub(super) fn metrics_url(&self) -> String {
        format!("http://{}/", self.app.addresses.metrics)
    }

    pub(super) fn page_url(&self) -> String {
        let address = self.app.addresses.status.expect("the status API is on");
        format!("http://{address}/")
    }

    /// Calls the webhook for a write of `slice`, and returns its patch.
    pub(super) async fn patch_for(&self, slice: &Value) -> Result<Patch, Failure> {
        self.send(&review(slice)).await
    }

    /// Sends an AdmissionReview, and returns the patch of the response.
    pub(super) async fn send(&self, review: &Value) -> Result<Patch, Failure> {
        let request = Request::post("/mutate?timeout=1s")
            .header(header::CONTENT_TYPE, "application/json")
            .body(review.to_string().into_bytes())?;
        let answer: Value = self.client.request(request).await.map_err(|error| {
            let why = with_causes(&error);
            Failure::usage(format!("calling the webhook failed: {why}"))
        })?;
        let response = &answer["response"];
        if response["allowed"] != true {
            let name = slice_name(&review["request"]["object"]);
            return Err(Failure::failed(format!("{name}: not allowed: {answer}")));
        }
        let Some(patch) = response["patch"].as_str() else {
            return Ok(Patch::default());
        };
        Ok(serde_json::from_slice(&STANDARD.decode(patch)?)?)
    }

    /// Prints how to send `slice` with curl and the `links`, then waits for Ctrl-C or SIGTERM.
    pub(super) async fn wait_for_exit(
        &self,
        slice: Option<&Value>,
        links: &str,
    ) -> Result<(), Failure> {
        // Install the handlers first: an unhandled signal would leave the files behind.
        let mut signals = Signals::new()?;
        let dir = tempfile::tempdir().map_err(|error| {
            Failure::usage(format!(
                "{error}; set TMPDIR to a folder that you may write to"
            ))
        })?;
        let review = review(slice.unwrap_or(&Value::Null));
        std::fs::write(dir.path().join("ca.crt"), &self.ca)?;
        std::fs::write(dir.path().join("review.json"), review.to_string())?;
        let text = self.instructions(dir.path());
        writeln!(std::io::stdout(), "{text}\n{links}").or_else(ignore_closed_pipe)?;
        signals.next().await;
        Ok(())
    }

    fn instructions(&self, dir: &Path) -> String {
        format!(
            "Try it by hand, or press Ctrl-C to exit. This decodes the base64 patch:
  curl -sS --noproxy localhost -H 'Content-Type: application/json' \\
    --cacert {} --data @{} \\
    {} | jq -r '.response.patch // empty | @base64d'
",
            shell_line(&[&dir.join("ca.crt").to_string_lossy()]),
            shell_line(&[&dir.join("review.json").to_string_lossy()]),
            self.webhook_url(),
        )
    }
}

const LIMITS: Limits = Limits {
    timeouts: Timeouts {
        handshake: Duration::from_secs(10),
        first_request: Duration::from_secs(10),
        request: Duration::from_secs(10),
        idle: Duration::from_secs(150),
        age: Duration::from_mins(5),
    },
    connections: 100,
};

/// Trusts only this CA, as the API server does.
fn client_with_ca(ca: &str, webhook: SocketAddr) -> Result<kube::Client, Failure> {
    let url = format!("https://localhost:{}", webhook.port());
    let mut config = kube::Config::new(url.parse()?);
    let ca = CertificateDer::from_pem_slice(ca.as_bytes())?;
    config.root_cert = Some(vec![ca.to_vec()]);
    Ok(kube::Client::try_from(config)?)
}

/// The AdmissionReview for an update that changes nothing.
fn review(slice: &Value) -> Value {
    json!({
        "apiVersion": "admission.k8s.io/v1",
        "kind": "AdmissionReview",
        "request": {
            "uid": format!("demo-{}", slice_name(slice)),
            "kind": {"group": "discovery.k8s.io", "version": "v1", "kind": "EndpointSlice"},
            "resource": {"group": "discovery.k8s.io", "version": "v1", "resource": "endpointslices"},
            "name": slice_name(slice),
            "namespace": slice.pointer("/metadata/namespace"),
            "operation": "UPDATE",
            "object": slice,
            "oldObject": slice,
            "dryRun": false,
        },
    })
}
