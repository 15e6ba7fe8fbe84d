//! Issues, parses and verifies X.509 certificates.

pub(crate) mod issuer;
pub mod read;
pub mod serving;
pub mod signatures;
pub mod trust;

use std::net::IpAddr;
use std::sync::Arc;

use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose, PublicKeyData as _,
};
use rustls::crypto::CryptoProvider;
use rustls_pki_types::{CertificateDer, pem};
use time::{Duration, OffsetDateTime};
use x509_parser::error::X509Error;

/// Why a certificate or a key can't be used.
#[derive(Debug, thiserror::Error)]
pub enum CertificateError {
    #[error("there is no certificate")]
    EmptyChain,
    #[error("no PEM certificate found")]
    NoCertificate,
    #[error("no PEM private key found: {0}")]
    NoKey(#[source] pem::Error),
    #[error(transparent)]
    Pem(#[from] pem::Error),
    #[error(transparent)]
    X509(#[from] x509_parser::nom::Err<X509Error>),
    #[error(transparent)]
    Tls(#[from] rustls::Error),
}

/// The crypto provider for all TLS connections.
#[expect(deprecated, reason = "only for its lack of post-quantum key exchange")]
pub fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

/// A CA and a server certificate that it signed, in PEM.
#[derive(Debug, Clone)]
pub struct Bundle {
    /// The CA's certificate: for the `caBundle` of webhook configurations.
    pub ca: String,
    pub certificate: String,
    pub key: String,
}

/// A certificate with its private key, in PEM.
#[derive(Clone)]
pub struct Pair {
    pub certificate: String,
    /// PKCS #8.
    pub key: String,
}

/// A certificate's validity period.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Validity {
    /// Inclusive.
    pub from: OffsetDateTime,
    /// Exclusive.
    pub until: OffsetDateTime,
}

impl Validity {
    /// Certificates are backdated to tolerate clock skew. Renewal depends only on the expiry, so backdating is safe for
    /// short lifetimes too.
    pub const BACKDATE: Duration = Duration::HOUR;

    /// From an hour before `now` until `lifetime` after it.
    pub fn issued_at(now: OffsetDateTime, lifetime: Duration) -> Self {
        Self {
            from: now - Self::BACKDATE,
            until: now.saturating_add(lifetime),
        }
    }

    /// The time from issue to expiry, assuming [`Self::BACKDATE`]. If the certificate was not backdated, the result is
    /// one hour too short.
    pub fn lifetime(&self) -> Duration {
        (self.until - self.from - Self::BACKDATE).max(Duration::ZERO)
    }

    /// The intersection of both periods.
    #[must_use]
    pub fn within(self, other: Self) -> Self {
        Self {
            from: self.from.max(other.from),
            until: self.until.min(other.until),
        }
    }

    pub fn contains(&self, now: OffsetDateTime) -> bool {
        self.from <= now && now < self.until
    }
}

/// Creates a CA and a server certificate for `names` (DNS names or IP addresses), and discards the CA's key.
///
/// Both are valid from an hour ago until `lifetime` from now.
///
/// # Errors
/// If a name is not valid in a certificate.
pub fn generate(names: &[String], lifetime: Duration) -> Result<Bundle, rcgen::Error> {
    let validity = Validity::issued_at(OffsetDateTime::now_utc(), lifetime);
    let ca = make_ca(validity)?;
    let server = sign_server(&Signer::new(&ca.certificate, &ca.key)?, names, validity)?;
    Ok(Bundle {
        ca: ca.certificate,
        certificate: server.certificate,
        key: server.key,
    })
}

/// Creates a self-signed CA. Its name includes the key's fingerprint, so names are unique.
///
/// # Errors
/// If the random number generator fails.
pub fn make_ca(validity: Validity) -> Result<Pair, rcgen::Error> {
    let key = KeyPair::generate()?;
    let mut ca = CertificateParams::default();
    let fingerprint = fingerprint(&key.subject_public_key_info());
    ca.distinguished_name = common_name(&format!("zonewise CA {fingerprint}"));

    // A path length of 0 lets the CA sign server certificates, but no other CA.
    ca.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    ca.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    ca.not_before = validity.from;
    ca.not_after = validity.until;
    Ok(Pair {
        certificate: ca.self_signed(&key)?.pem(),
        key: key.serialize_pem(),
    })
}

/// Eight hex digits that identify a public key in names and messages.
pub fn fingerprint(public_key: &[u8]) -> String {
    hash(public_key)[..8].to_owned()
}

/// The first eight bytes of the SHA-256, hexadecimal.
pub fn hash(data: &[u8]) -> String {
    let digest = ring::digest::digest(&ring::digest::SHA256, data);
    let first = digest.as_ref().first_chunk().expect("SHA-256 has 32 bytes");
    format!("{:016x}", u64::from_be_bytes(*first))
}

/// A CA that can sign.
#[derive(Debug)]
pub struct Signer(Issuer<'static, KeyPair>);

impl Signer {
    /// Parses the CA's certificate and key from PEM.
    ///
    /// # Errors
    /// If the certificate or the key can't be parsed.
    pub fn new(certificate: &str, key: &str) -> Result<Self, rcgen::Error> {
        Issuer::from_ca_cert_pem(certificate, KeyPair::from_pem(key)?).map(Self)
    }

    /// Like [`Self::new`], with the certificate in DER.
    ///
    /// # Errors
    /// If the certificate or the key can't be parsed.
    pub fn from_der(certificate: &CertificateDer<'_>, key: &str) -> Result<Self, rcgen::Error> {
        Issuer::from_ca_cert_der(certificate, KeyPair::from_pem(key)?).map(Self)
    }
}

/// Issues a server certificate for `names` (DNS names or IP addresses).
///
/// # Errors
/// If a name is not valid in a certificate.
pub fn sign_server(
    ca: &Signer,
    names: &[String],
    validity: Validity,
) -> Result<Pair, rcgen::Error> {
    let mut server = CertificateParams::new(names)?;
    server.distinguished_name = common_name("zonewise");
    server.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    server.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    server.use_authority_key_identifier_extension = true;
    server.not_before = validity.from;
    server.not_after = validity.until;
    let key = KeyPair::generate()?;
    Ok(Pair {
        certificate: server.signed_by(&key, &ca.0)?.pem(),
        key: key.serialize_pem(),
    })
}

fn common_name(name: &str) -> DistinguishedName {
    let mut distinguished = DistinguishedName::new();
    distinguished.push(DnType::CommonName, name);
    distinguished
}

/// Whether `name` is an IP address or a DNS name, optionally with a wildcard.
pub fn is_server_name(name: &str) -> bool {
    // RFC 1035 limits a label to 63 bytes, and the text of a name to 253.
    let is_label = |label: &str| {
        !label.is_empty()
            && label.len() <= 63
            && label
                .bytes()
                .all(|b| b.is_ascii_alphanumeric() || b == b'-')
            && !label.starts_with('-')
            && !label.ends_with('-')
    };
    let dns = name.strip_prefix("*.").unwrap_or(name);
    name.parse::<IpAddr>().is_ok() || (dns.len() <= 253 && dns.split('.').all(is_label))
}
