//! Optional client authentication by certificate (`--client-ca-file`).
//!
//! The handshake accepts any certificate, or none; it only proves that the client holds the certificate's key. The
//! server verifies the certificate afterwards, once per connection. If verification fails, requests get an HTTP error
//! with a message. That is easier to debug than a failed handshake. The health paths need no certificate.

use std::path::PathBuf;
use std::sync::Arc;

use arc_swap::ArcSwap;
use axum::http::Extensions;
use rustls::client::danger::HandshakeSignatureValid;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::server::{VerifierBuilderError, WebPkiClientVerifier};
use rustls::{DigitallySignedStruct, DistinguishedName, RootCertStore, SignatureScheme};
use rustls_pki_types::{CertificateDer, UnixTime};
use zonewise_client::certs::read::{self, Certificate, FileError};
use zonewise_client::certs::{CertificateError, provider, signatures};
use zonewise_client::docs::doc_link;
use zonewise_hints::words::for_log;

use crate::file_watch;

const MANUAL: &str = doc_link!("operations.md#client-certificates");

/// Why a client is refused.
#[derive(Debug, Clone, thiserror::Error)]
pub(super) enum ClientError {
    #[error(
        "a client certificate is required, but the client sent none; see --client-ca-file in {MANUAL}"
    )]
    NoCertificate,
    #[error("the client certificate is not accepted: {0}; see --client-ca-file in {MANUAL}")]
    Untrusted(#[source] Arc<CertificateError>),
    #[error(
        "the client certificate is for {}, but none of these names is allowed; see --client-subject-names in {MANUAL}",
        for_log(&format!("{names:?}"))
    )]
    WrongName { names: Vec<String> },
}

/// Why a file has no usable CA.
#[derive(Debug, thiserror::Error)]
enum CaError {
    #[error("no PEM certificates, or a malformed one")]
    Malformed,
    #[error(transparent)]
    Root(#[from] rustls::Error),
    #[error(transparent)]
    Verifier(#[from] VerifierBuilderError),
}

/// The result of authenticating a connection's client, attached to each request as an extension.
#[derive(Debug, Clone)]
pub(crate) struct ClientAuth(pub(super) Result<(), ClientError>);

/// Fails if the client failed authentication. Always succeeds if authentication is off.
pub(super) fn admit(extensions: &Extensions) -> Result<(), ClientError> {
    match extensions.get::<ClientAuth>() {
        Some(ClientAuth(admitted)) => admitted.clone(),
        None => Ok(()),
    }
}

/// The CA and the subject names that client certificates must match.
#[derive(Debug)]
pub struct ClientCa {
    file: PathBuf,
    /// The file's contents at startup.
    contents: Vec<u8>,
    /// An empty list allows any name.
    names: Vec<String>,
    verifier: ArcSwap<Arc<dyn ClientCertVerifier>>,
}

impl ClientCa {
    /// Reads one or more CAs from a PEM file.
    ///
    /// # Errors
    /// If the file is unreadable or invalid. The message names the file.
    pub fn read(file: PathBuf, names: Vec<String>) -> Result<Arc<Self>, FileError> {
        let (contents, verifier) = read::file(&file, verifier)?;
        Ok(Arc::new(Self {
            file,
            contents,
            names,
            verifier: ArcSwap::from_pointee(verifier),
        }))
    }

    /// Verifies a client's certificate chain, leaf first.
    pub(crate) fn authenticate(&self, chain: Option<&[CertificateDer<'static>]>) -> ClientAuth {
        ClientAuth(self.check(chain.unwrap_or_default()))
    }

    /// Verifies `chain` against the CA. If names are set, one must be the leaf's common name or a subject alternative name.
    fn check(&self, chain: &[CertificateDer<'static>]) -> Result<(), ClientError> {
        let (leaf, rest) = chain.split_first().ok_or(ClientError::NoCertificate)?;
        let verifier = self.verifier.load();
        let untrusted = |error: CertificateError| ClientError::Untrusted(error.into());
        verifier
            .verify_client_cert(leaf, rest, UnixTime::now())
            .map_err(|error| untrusted(CertificateError::Tls(error)))?;
        let leaf = Certificate::read(leaf).map_err(untrusted)?;

        let is_named = |name: &String| self.names.contains(name);
        // DNS names are case-insensitive.
        let is_named_as_dns = |name: &String| {
            self.names
                .iter()
                .any(|allowed| allowed.eq_ignore_ascii_case(name))
        };
        if self.names.is_empty()
            || leaf.common_name.as_ref().is_some_and(is_named)
            || leaf.names.iter().any(is_named_as_dns)
        {
            return Ok(());
        }
        let names = leaf.common_name.into_iter().chain(leaf.names).collect();
        Err(ClientError::WrongName { names })
    }

    /// Reloads the file whenever it changes. Open connections are not authenticated again.
    pub(crate) async fn reload(self: Arc<Self>) {
        let file = self.file.clone();
        let read = move || read::file(&file, verifier);
        let apply = |read| match read {
            Ok(verifier) => {
                self.verifier.store(Arc::new(verifier));
                tracing::info!(file = %self.file.display(), "client CA reloaded");
            }
            Err(error) => tracing::warn!(
                %error,
                "reloading the client CA failed, keeping the previous one"
            ),
        };
        let files = std::slice::from_ref(&self.file);
        file_watch::reload(files, self.contents.clone(), read, apply).await;
    }
}

fn verifier(pem: &[u8]) -> Result<Arc<dyn ClientCertVerifier>, CaError> {
    let mut roots = RootCertStore::empty();
    let (certificates, all_read) = read::certificates(pem);
    for certificate in certificates {
        roots.add(certificate.der)?;
    }
    if roots.is_empty() || !all_read {
        return Err(CaError::Malformed);
    }
    let verifier = WebPkiClientVerifier::builder_with_provider(roots.into(), provider());
    Ok(verifier.build()?)
}

impl ClientCertVerifier for ClientCa {
    fn client_auth_mandatory(&self) -> bool {
        false
    }

    /// Names no CA, because the CA may be reloaded at any time. Clients then send any certificate they have.
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    /// Accepts any certificate. [`ClientCa::authenticate`] verifies it after the handshake.
    fn verify_client_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: UnixTime,
    ) -> Result<ClientCertVerified, rustls::Error> {
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        signatures::verify_tls12(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        signatures::verify_tls13(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        signatures::schemes()
    }
}
