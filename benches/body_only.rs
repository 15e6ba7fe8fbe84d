//! A webhook that only reads the body: an upper bound for zonewise's throughput.
//!
//! It uses axum, axum-server and rustls, and no zonewise code. benches/run.sh starts it. `/patch` also returns a
//! fixed patch of one operation, which shows what any patch costs the API server.

use std::error::Error;
use std::net::SocketAddr;

use axum::Router;
use axum::body::Bytes;
use axum::http::header::CONTENT_TYPE;
use axum::response::IntoResponse;
use axum::routing::post;
use axum_server::accept::NoDelayAcceptor;
use axum_server::tls_rustls::{RustlsAcceptor, RustlsConfig};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let Ok([address, certificate, key]) = <[String; 3]>::try_from(arguments) else {
        // `cargo bench` runs this without an address; there is nothing to time.
        println!("body_only ADDRESS CERTIFICATE KEY serves; benches/run.sh measures it");
        return Ok(());
    };
    zonewise_client::certs::provider()
        .as_ref()
        .clone()
        .install_default()
        .map_err(|_| "there is a crypto provider already")?;
    let tls = RustlsConfig::from_pem_file(certificate, key).await?;
    // The other servers speak only HTTP/1.1.
    let mut config = (*tls.get_inner()).clone();
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    tls.reload_from_config(config.into());
    let patch =
        r#"[{"op":"add","path":"/endpoints/0/hints","value":{"forZones":[{"name":"zone-a"}]}}]"#;
    let patch = format!(
        r#","patchType":"JSONPatch","patch":"{}""#,
        STANDARD.encode(patch)
    );
    let patch = &*patch.leak();
    let app = Router::new()
        .route("/mutate", post(async |body| allow(&body, "")))
        .route("/patch", post(async move |body| allow(&body, patch)));
    axum_server::bind(address.parse::<SocketAddr>()?)
        .acceptor(RustlsAcceptor::new(tls).acceptor(NoDelayAcceptor::new()))
        .serve(app.into_make_service())
        .await?;
    Ok(())
}

/// The API server requires the request's uid in the response. It sends the uid as the request's first field.
fn allow(body: &Bytes, patch: &str) -> impl IntoResponse + use<> {
    let mut words = body
        .split(|byte| *byte == b'"')
        .skip_while(|word| *word != b"uid");
    let uid = String::from_utf8_lossy(words.nth(2).unwrap_or_default());
    let answer = format!(
        r#"{{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview","response":{{"uid":"{uid}","allowed":true{patch}}}}}"#
    );
    ([(CONTENT_TYPE, "application/json")], answer)
}
