//! Parses the certificate Secret. Malformed entries count as missing.

use std::collections::BTreeMap;

use rcgen::{KeyPair, PublicKeyData as _};
use time::OffsetDateTime;

use super::rules::CertificateRules;
use zonewise_client::certs::read::{self, Certificate};
use zonewise_client::certs::serving::{self, ServingCertificate};
use zonewise_client::certs::trust;

/// The `data` of a Secret.
pub type Data = BTreeMap<String, Vec<u8>>;

/// The CA bundle for the webhook configurations, newest CA first.
pub const BUNDLE: &str = "ca.crt";
/// The private key of the signing CA.
pub const CA_KEY: &str = "ca.key";
/// The private key of the next CA, which signs once all webhook configurations trust it.
pub const NEXT_CA_KEY: &str = "next-ca.key";
pub const CERTIFICATE: &str = "tls.crt";
/// The private key of the server certificate.
pub const KEY: &str = "tls.key";

/// The usable entries of the Secret.
#[derive(Clone, Default)]
pub struct Contents {
    /// The CAs that may issue server certificates, in bundle order and without duplicates.
    pub bundle: Vec<Certificate>,
    /// The CA that signs new server certificates.
    pub signing: Option<Ca>,
    /// The successor of `signing`, during a rotation.
    pub next: Option<Ca>,
    /// `None` if the certificate is missing or does not match its key.
    pub server: Option<ServerCertificate>,
}

/// A CA whose private key is in the Secret.
#[derive(Clone)]
pub struct Ca {
    pub certificate: Certificate,
    /// PEM.
    pub key: String,
}

/// A server certificate with its key.
#[derive(Clone)]
pub struct ServerCertificate {
    pub serving: ServingCertificate,
    pub leaf: Certificate,
    /// The certificate and the key as stored in the Secret.
    pub pem: [Vec<u8>; 2],
}

impl Ca {
    /// Finds the CA that matches a private key in PEM.
    pub fn find(bundle: &[Certificate], key: &[u8]) -> Option<Self> {
        let key = String::from_utf8(key.to_vec()).ok()?;
        let public_key = KeyPair::from_pem(&key).ok()?.subject_public_key_info();
        let certificate = bundle.iter().find(|ca| ca.public_key == public_key)?;
        Some(Self {
            certificate: certificate.clone(),
            key,
        })
    }

    pub(crate) fn is_valid(&self, now: OffsetDateTime) -> bool {
        self.certificate.validity.contains(now)
    }
}

impl ServerCertificate {
    /// Parses a certificate and its key from PEM.
    pub fn read(certificate: &[u8], key: &[u8]) -> Option<Self> {
        let chain = serving::chain(certificate).ok()?;
        let private_key = serving::private_key(key).ok()?;
        let serving = ServingCertificate::new(chain, private_key).ok()?;
        let leaf = Certificate::read(serving.chain().first()?).ok()?;
        Some(Self {
            serving,
            leaf,
            pem: [certificate.to_vec(), key.to_vec()],
        })
    }

    /// Whether the certificate is valid now for the configured names. It must be signed by `ca` and not outlive it.
    pub fn is_usable(&self, ca: &Ca, rules: &CertificateRules, now: OffsetDateTime) -> bool {
        self.leaf.validity.contains(now)
            && self.leaf.validity.until <= ca.certificate.validity.until
            && self.leaf.names == rules.normalized_names()
            && self.is_from(&ca.certificate, rules, now)
    }

    pub(crate) fn is_from(
        &self,
        ca: &Certificate,
        rules: &CertificateRules,
        now: OffsetDateTime,
    ) -> bool {
        self.check(ca, rules, now).is_ok()
    }

    /// Verifies the certificate against `ca`.
    ///
    /// # Errors
    /// If an API server would reject the certificate.
    pub fn check(
        &self,
        ca: &Certificate,
        rules: &CertificateRules,
        now: OffsetDateTime,
    ) -> Result<(), trust::TrustError> {
        let name = rules.names().first();
        // A wildcard is not a server name, so verify a name that it matches.
        let name = name.map(|name| name.replacen('*', "any", 1));
        let cas = std::slice::from_ref(ca);
        trust::verify_chain(self.serving.chain(), cas, &name.unwrap_or_default(), now)
    }
}

impl Contents {
    /// Parses the Secret's data and skips unusable entries.
    pub fn read(data: &Data) -> Self {
        let pem = data.get(BUNDLE).map_or_default(Vec::as_slice);
        let mut bundle: Vec<Certificate> = Vec::new();
        for ca in read::certificates(pem).0 {
            // A certificate that can't issue others is of no use in the bundle.
            if ca.issuer_error.is_none() && !bundle.contains(&ca) {
                bundle.push(ca);
            }
        }

        let ca_with_key = |entry: &str| Ca::find(&bundle, data.get(entry)?);
        let signing = ca_with_key(CA_KEY);
        let mut next = ca_with_key(NEXT_CA_KEY);
        // A CA can't be its own successor.
        if let Some(signing) = &signing {
            next.take_if(|next| next.certificate == signing.certificate);
        }

        let server = match (data.get(CERTIFICATE), data.get(KEY)) {
            (Some(certificate), Some(key)) => ServerCertificate::read(certificate, key),
            _ => None,
        };
        Self {
            bundle,
            signing,
            next,
            server,
        }
    }

    /// Inserts `cas` right after the signing CA and the next CA. Order matters: pruning removes CAs from the end.
    pub(crate) fn add_cas(&mut self, cas: &[Certificate]) {
        let (own, others): (Vec<_>, Vec<_>) = std::mem::take(&mut self.bundle)
            .into_iter()
            .partition(|ca| self.is_own(ca));
        self.bundle = own;
        for ca in cas.iter().cloned().chain(others) {
            if !self.bundle.contains(&ca) {
                self.bundle.push(ca);
            }
        }
    }

    /// Whether `certificate` is the signing CA or the next CA.
    pub(crate) fn is_own(&self, certificate: &Certificate) -> bool {
        let mut own = [&self.signing, &self.next].into_iter().flatten();
        own.any(|ca| ca.certificate == *certificate)
    }

    /// The `caBundle` for the webhook configurations.
    pub fn bundle_pem(&self) -> String {
        pem(&self.bundle)
    }

    /// Returns `data` with zonewise's entries replaced by these contents. Other entries stay.
    pub fn merged_into(&self, data: &Data) -> Data {
        let key = |ca: &Option<Ca>| ca.as_ref().map(|ca| ca.key.clone().into_bytes());
        let [certificate, private_key] = match &self.server {
            Some(server) => server.pem.clone().map(Some),
            None => [None, None],
        };

        let mut data = data.clone();
        for (name, value) in [
            (BUNDLE, Some(self.bundle_pem().into_bytes())),
            (CA_KEY, key(&self.signing)),
            (NEXT_CA_KEY, key(&self.next)),
            (CERTIFICATE, certificate),
            (KEY, private_key),
        ] {
            match value {
                Some(value) => data.insert(name.to_owned(), value),
                None => data.remove(name),
            };
        }
        data
    }
}

/// Encodes certificates as PEM, whose lines have 64 characters (RFC 7468).
fn pem(certificates: &[Certificate]) -> String {
    use base64::Engine as _;
    let mut text = String::new();
    for certificate in certificates {
        let encoded = base64::engine::general_purpose::STANDARD.encode(&certificate.der);
        text.push_str("-----BEGIN CERTIFICATE-----\n");
        for line in encoded.as_bytes().chunks(64) {
            // Base64 is ASCII.
            text.push_str(std::str::from_utf8(line).unwrap_or_default());
            text.push('\n');
        }
        text.push_str("-----END CERTIFICATE-----\n");
    }
    text
}
