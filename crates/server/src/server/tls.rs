//! The TLS configuration, and loading and reloading of the serving certificate from files.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use zonewise_client::certs::serving::{self, ServingCertificate};
use zonewise_client::certs::{CertificateError, provider, read};

use super::clients::ClientCa;
use crate::current_certificate::CurrentCertificate;
use crate::file_watch;

#[derive(Debug, thiserror::Error)]
pub enum FilesError {
    #[error(transparent)]
    File(#[from] read::FileError),
    #[error("{} and {} do not match: {source}", .files.certificate.display(), .files.key.display())]
    Mismatch {
        files: Box<CertificateFiles>,
        source: CertificateError,
    },
}

/// The two files of a serving certificate, in PEM.
#[derive(Debug, Clone)]
pub struct CertificateFiles {
    /// The chain, leaf first.
    pub certificate: PathBuf,
    pub key: PathBuf,
}

impl CertificateFiles {
    /// Returns the bytes of both files and the parsed certificate. An error names the file.
    pub fn read(&self) -> Result<(Vec<u8>, ServingCertificate), FilesError> {
        let (mut bytes, chain) = read::file(&self.certificate, serving::chain)?;
        let (key_bytes, key) = read::file(&self.key, serving::private_key)?;
        bytes.extend(key_bytes);

        match ServingCertificate::new(chain, key) {
            Ok(serving) => Ok((bytes, serving)),
            Err(source) => Err(FilesError::Mismatch {
                files: self.clone().into(),
                source,
            }),
        }
    }
}

/// Enables TLS 1.2 and 1.3. Offers only HTTP/1.1, which API servers use for webhooks behind a Service. If `clients` is
/// set, the server requests a client certificate.
///
/// # Errors
/// If the crypto provider does not support these versions.
pub(crate) fn server_config(
    certificate: Arc<CurrentCertificate>,
    clients: Option<Arc<ClientCa>>,
) -> Result<rustls::ServerConfig, rustls::Error> {
    let builder = rustls::ServerConfig::builder_with_provider(provider())
        .with_protocol_versions(&[&rustls::version::TLS13, &rustls::version::TLS12])?;
    let builder = match clients {
        Some(clients) => builder.with_client_cert_verifier(clients),
        None => builder.with_no_client_auth(),
    };
    let mut config = builder.with_cert_resolver(certificate);
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    Ok(config)
}

/// Reloads the certificate whenever the files change. `contents` holds their bytes at startup.
pub(crate) async fn reload(
    files: CertificateFiles,
    contents: Vec<u8>,
    certificate: Arc<CurrentCertificate>,
) {
    /// A failed read is retried once, because the kubelet may swap the volume between the reads of the two files.
    const RETRY_DELAY: Duration = Duration::from_millis(200);
    let paths = [files.certificate.clone(), files.key.clone()];
    let file = files.certificate.display().to_string();
    let read = move || {
        files.read().or_else(|_| {
            std::thread::sleep(RETRY_DELAY);
            files.read()
        })
    };
    let apply = |read| match read {
        Ok(next) => {
            certificate.replace(&next);
            tracing::info!(file, "serving certificate reloaded");
        }
        Err(error) => {
            certificate.metrics.certificate_reload_errors.inc();
            tracing::warn!(
                %error,
                "reloading the serving certificate failed, keeping the previous one"
            );
        }
    };
    file_watch::reload(&paths, contents, read, apply).await;
}
