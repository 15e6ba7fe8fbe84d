//! Parses X.509 certificates.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject as _;
use time::OffsetDateTime;
use tower::BoxError;
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::GeneralName;

use super::{CertificateError, Validity, issuer};

/// The fields of a certificate that zonewise uses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Certificate {
    pub der: CertificateDer<'static>,
    pub validity: Validity,
    /// Why an API server would reject this certificate as an [`issuer`].
    pub issuer_error: Option<&'static str>,
    /// The SubjectPublicKeyInfo, in DER.
    pub public_key: Vec<u8>,
    pub common_name: Option<String>,
    /// Subject alternative names: DNS names in lower case, IP addresses, email addresses and URIs.
    pub names: BTreeSet<String>,
}

impl Certificate {
    /// # Errors
    /// If `der` is not an X.509 certificate.
    pub fn read(der: &CertificateDer<'static>) -> Result<Self, CertificateError> {
        let (_, parsed) = x509_parser::parse_x509_certificate(der)?;
        let validity = parsed.validity();
        let validity = Validity {
            from: validity.not_before.to_datetime(),
            until: validity.not_after.to_datetime(),
        };
        let common_name = parsed.subject().iter_common_name().next();
        let common_name = common_name.and_then(|name| name.as_str().ok());
        Ok(Self {
            validity,
            issuer_error: issuer::issuer_error(&parsed),
            public_key: parsed.public_key().raw.to_vec(),
            common_name: common_name.map(str::to_owned),
            names: names(&parsed),
            der: der.clone(),
        })
    }

    pub fn is_expired(&self, now: OffsetDateTime) -> bool {
        self.validity.until <= now
    }
}

fn names(certificate: &X509Certificate<'_>) -> BTreeSet<String> {
    let Ok(Some(extension)) = certificate.subject_alternative_name() else {
        return BTreeSet::new();
    };
    let names = &extension.value.general_names;
    names.iter().filter_map(name).collect()
}

fn name(name: &GeneralName<'_>) -> Option<String> {
    match name {
        GeneralName::DNSName(name) => Some(name.to_ascii_lowercase()),
        GeneralName::RFC822Name(name) | GeneralName::URI(name) => Some((*name).to_owned()),
        GeneralName::IPAddress(bytes) => address(bytes).map(|address| address.to_string()),
        _ => None,
    }
}

fn address(bytes: &[u8]) -> Option<IpAddr> {
    if let Ok(v4) = <[u8; 4]>::try_from(bytes) {
        return Some(IpAddr::from(v4));
    }
    let v6 = <[u8; 16]>::try_from(bytes).ok()?;
    Some(IpAddr::from(v6))
}

#[derive(Debug, thiserror::Error)]
#[error("{path}: {source}")]
pub struct FileError {
    path: PathBuf,
    source: BoxError,
}

/// Reads a PEM file and returns its bytes and the parsed value.
pub fn file<T, E: Into<BoxError>>(
    path: &Path,
    parse: impl FnOnce(&[u8]) -> Result<T, E>,
) -> Result<(Vec<u8>, T), FileError> {
    let in_file = |source| FileError {
        path: path.to_owned(),
        source,
    };
    let pem = std::fs::read(path).map_err(|error| in_file(error.into()))?;
    let parsed = parse(&pem).map_err(|error| in_file(error.into()))?;
    Ok((pem, parsed))
}

/// Returns the certificates that parse, and whether all of them did.
pub fn certificates(pem: &[u8]) -> (Vec<Certificate>, bool) {
    let mut all_read = true;
    let mut read = Vec::new();
    for der in CertificateDer::pem_slice_iter(pem) {
        match der.map(|der| Certificate::read(&der)) {
            Ok(Ok(certificate)) => read.push(certificate),
            _ => all_read = false,
        }
    }
    (read, all_read)
}
