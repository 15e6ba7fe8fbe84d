//! Reads a serving certificate and its private key.

use std::sync::Arc;

use rustls::sign::CertifiedKey;
use rustls_pki_types::pem::PemObject as _;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};

use super::read::Certificate;
use super::{CertificateError, provider};

/// A certificate chain with its private key.
#[derive(Debug, Clone)]
pub struct ServingCertificate {
    key: Arc<CertifiedKey>,
    /// The leaf's expiry, in Unix seconds.
    not_after: i64,
}

/// Reads a certificate chain in PEM, leaf first.
pub fn chain(pem: &[u8]) -> Result<Vec<CertificateDer<'static>>, CertificateError> {
    let chain = CertificateDer::pem_slice_iter(pem).collect::<Result<Vec<_>, _>>()?;
    if chain.is_empty() {
        return Err(CertificateError::NoCertificate);
    }
    Ok(chain)
}

/// Reads a private key in PEM.
pub fn private_key(pem: &[u8]) -> Result<PrivateKeyDer<'static>, CertificateError> {
    PrivateKeyDer::from_pem_slice(pem).map_err(CertificateError::NoKey)
}

impl ServingCertificate {
    /// The chain, leaf first.
    pub fn chain(&self) -> &[CertificateDer<'static>] {
        &self.key.cert
    }

    /// The chain and the key, for a TLS handshake.
    pub fn certified_key(&self) -> Arc<CertifiedKey> {
        self.key.clone()
    }

    /// The leaf's expiry, in Unix seconds.
    pub fn not_after(&self) -> i64 {
        self.not_after
    }

    /// # Errors
    /// If the chain is empty, the leaf is malformed, or the key is unusable or does not match the leaf.
    pub fn new(
        chain: Vec<CertificateDer<'static>>,
        key: PrivateKeyDer<'static>,
    ) -> Result<Self, CertificateError> {
        let leaf = chain.first().ok_or(CertificateError::EmptyChain)?;
        let not_after = Certificate::read(leaf)?.validity.until.unix_timestamp();
        let key = CertifiedKey::from_der(chain, key, &provider())?;
        Ok(Self {
            key: Arc::new(key),
            not_after,
        })
    }
}
