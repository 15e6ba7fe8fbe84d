//! Which servers are trusted, client certificates, and what rustls can't do although kubectl can.
//!
//! kube 5.0 refuses an X.509 v1 client certificate, which kubectl accepts. So kube only verifies
//! the server, and this module loads the client certificate.

use std::error::Error;
use std::sync::Arc;

use hyper::Uri;
use hyper_rustls::{FixedServerNameResolver, HttpsConnector, HttpsConnectorBuilder};
use kube::client::ConfigExt as _;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{AlertDescription, CertificateError, ClientConfig, InconsistentKeys, RootCertStore};
use rustls_pki_types::pem::PemObject as _;
use rustls_pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use zonewise_hints::words::with_causes;

use super::kubeconfig::is_set;
use super::target::Target;

/// The remedy for what rustls can't do. With it, kubectl does the TLS handshake.
const WAY_AROUND: &str = "run kubectl proxy and pass --server http://127.0.0.1:8001";
const SUPPORTED_KEYS: &str =
    "zonewise supports RSA keys of 2,048 to 4,096 bits, P-256, P-384 and Ed25519, but not P-521";

/// Why the TLS settings can't be used.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    #[error("the certificate authority has no certificate in PEM format")]
    NoAuthority,
    #[error("{}", with_causes(.0))]
    Verifier(#[source] Box<kube::Error>),
    #[error("tls-server-name {0:?} is not a host name")]
    ServerName(String),
    #[error("the client certificate is not in PEM format")]
    CertificateFormat,
    /// The parser's error may quote the key.
    #[error("the client key is not an unencrypted key in PEM format")]
    KeyFormat,
    #[error("the client key can't be used: {SUPPORTED_KEYS}; use another key, or {WAY_AROUND}")]
    UnsupportedKey(#[source] rustls::Error),
    #[error("the client key does not belong to the client certificate")]
    KeyMismatch,
}

/// How a server's certificate is verified. kube builds the verifier.
#[derive(Clone)]
pub(super) struct Trust(kube::Config);

impl Trust {
    /// Trusts the CAs in this PEM text, or else those of the machine.
    pub(super) fn new(authority: Option<&[u8]>) -> Result<Self, TlsError> {
        let mut config = kube::Config::new(Uri::default());
        if let Some(pem) = authority {
            // One certificate that rustls can't parse must not make the other CAs unusable.
            let is_usable =
                |der: &CertificateDer<'_>| RootCertStore::empty().add(der.clone()).is_ok();
            let roots = CertificateDer::pem_slice_iter(pem)
                .flatten()
                .filter(is_usable);
            let roots: Vec<_> = roots.map(|der| der.to_vec()).collect();
            if roots.is_empty() {
                return Err(TlsError::NoAuthority);
            }
            config.root_cert = Some(roots);
        }
        Ok(Self(config))
    }

    /// Trusts nothing, for plain HTTP. A machine need not have any CAs.
    pub(super) fn none() -> Self {
        let mut config = kube::Config::new(Uri::default());
        config.root_cert = Some(Vec::new());
        Self(config)
    }

    /// Verifies the API server as the kubeconfig's cluster says.
    pub(super) fn of(target: &Target) -> Result<Self, TlsError> {
        let cluster = &target.cluster;
        let Self(mut config) = if cluster.insecure_skip_tls_verify {
            Self::none()
        } else {
            Self::new(target.authority.as_deref())?
        };
        config.accept_invalid_certs = cluster.insecure_skip_tls_verify;
        if !cluster.tls_server_name.is_empty() {
            config.tls_server_name = Some(cluster.tls_server_name.clone());
        }
        // kube reads this file again every minute, so a replica survives the rotation of the cluster's CA.
        if is_set(&cluster.certificate_authority) {
            config.root_cert_file = Some(cluster.certificate_authority.clone());
        }
        Ok(Self(config))
    }

    /// Wraps the connections of `connector` to `https` addresses in TLS.
    pub(super) fn wrap<C>(
        &self,
        tls: ClientConfig,
        connector: C,
    ) -> Result<HttpsConnector<C>, TlsError> {
        let mut builder = HttpsConnectorBuilder::new()
            .with_tls_config(tls)
            .https_or_http();
        if let Some(name) = &self.0.tls_server_name {
            let name = ServerName::try_from(name.clone())
                .map_err(|_| TlsError::ServerName(name.clone()))?;
            builder = builder.with_server_name_resolver(FixedServerNameResolver::new(name));
        }
        Ok(builder.enable_http1().wrap_connector(connector))
    }

    pub(super) fn config(
        &self,
        identity: Option<Arc<CertifiedKey>>,
    ) -> Result<ClientConfig, TlsError> {
        let mut tls = self
            .0
            .rustls_client_config()
            .map_err(|error| TlsError::Verifier(error.into()))?;
        if let Some(identity) = identity {
            tls.client_auth_cert_resolver = Arc::new(SingleCertAndKey::from(identity));
        }
        Ok(tls)
    }
}

/// Reads a client certificate and its key from PEM.
pub(super) fn identity(chain: &[u8], key: &[u8]) -> Result<Arc<CertifiedKey>, TlsError> {
    let chain: Vec<_> = CertificateDer::pem_slice_iter(chain).flatten().collect();
    if chain.is_empty() {
        return Err(TlsError::CertificateFormat);
    }
    let key = PrivateKeyDer::from_pem_slice(key).map_err(|_| TlsError::KeyFormat)?;
    let key =
        rustls::crypto::ring::sign::any_supported_type(&key).map_err(TlsError::UnsupportedKey)?;
    let identity = CertifiedKey::new(chain, key);
    // Other errors only mean that rustls can't parse the certificate, as with X.509 v1. It can still present it.
    match identity.keys_match() {
        Err(rustls::Error::InconsistentKeys(InconsistentKeys::KeyMismatch)) => {
            Err(TlsError::KeyMismatch)
        }
        _ => Ok(Arc::new(identity)),
    }
}

/// The TLS failure among the causes of `error`.
pub(super) fn failure<'a>(error: &'a (dyn Error + 'static)) -> Option<&'a rustls::Error> {
    // `io::Error::source` skips the error that it wraps.
    let causes = std::iter::successors(Some(error), |&cause| {
        match cause.downcast_ref::<std::io::Error>() {
            Some(io) => io.get_ref().map(|inner| inner as _),
            None => cause.source(),
        }
    });
    causes.into_iter().find_map(<dyn Error>::downcast_ref)
}

/// Whether the server presents a CA certificate as its own.
pub(super) fn is_ca_as_server(failure: &rustls::Error) -> bool {
    matches!(failure, rustls::Error::InvalidCertificate(CertificateError::Other(other))
        if other.0.downcast_ref() == Some(&webpki::Error::CaUsedAsEndEntity))
}

/// The cause and the remedy, if `error` is a TLS failure that a retry can't fix.
pub(super) fn explain(error: &(dyn Error + 'static)) -> Option<String> {
    let tls = failure(error)?;
    if is_ca_as_server(tls) {
        return Some(format!(
            "the server's certificate is a CA certificate, which zonewise's TLS library refuses; give the server a certificate \
             with CA:FALSE, or {WAY_AROUND}"
        ));
    }
    Some(match tls {
        rustls::Error::AlertReceived(AlertDescription::HandshakeFailure)
        | rustls::Error::InvalidCertificate(
            CertificateError::UnsupportedSignatureAlgorithmContext { .. }
            | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. },
        ) => format!(
            "the TLS handshake failed ({tls}), probably because of the key of the server or of its CA: {SUPPORTED_KEYS}; {WAY_AROUND}"
        ),
        rustls::Error::InvalidCertificate(_) => format!(
            "{tls}; check the kubeconfig's server, certificate-authority and tls-server-name"
        ),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use rustls::client::WebPkiServerVerifier;
    use rustls::client::danger::ServerCertVerifier as _;
    use rustls_pki_types::UnixTime;

    use super::*;
    use crate::certs;

    /// Fails if zonewise and rustls depend on different versions of `webpki`.
    #[test]
    fn a_ca_certificate_is_told_apart_from_other_untrusted_ones() {
        let bundle = certs::generate(&["a.test".to_owned()], time::Duration::DAY).unwrap();
        let der = |pem: &str| CertificateDer::from_pem_slice(pem.as_bytes()).unwrap();
        let mut roots = RootCertStore::empty();
        roots.add(der(&bundle.ca)).unwrap();
        let verifier = WebPkiServerVerifier::builder_with_provider(roots.into(), certs::provider());
        let verifier = verifier.build().unwrap();
        let name = "b.test".try_into().unwrap();
        let refusal = |pem| {
            let result = verifier.verify_server_cert(&der(pem), &[], &name, &[], UnixTime::now());
            result.unwrap_err()
        };
        assert!(is_ca_as_server(&refusal(&bundle.ca)));
        assert!(!is_ca_as_server(&refusal(&bundle.certificate)));
    }
}
