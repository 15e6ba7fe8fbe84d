//! Checks the webhook's serving certificate, if the server is reachable from this machine.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::{ClientConfig, DigitallySignedStruct, SignatureScheme};
use rustls_pki_types::{CertificateDer, ServerName, UnixTime};
use time::OffsetDateTime;
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use zonewise_client::certs::read::Certificate;
use zonewise_client::certs::{self, signatures, trust};
use zonewise_client::finding::{Finding, Status, failure, ok, warning};
use zonewise_client::webhook_configuration::{TlsAddress, Webhook};
use zonewise_hints::words::with_causes;

use super::trust::{CaBundle, describe_expiry, expires_soon, validity_failure};

const TIMEOUT: Duration = Duration::from_secs(3);

/// The result of checking a server's certificate.
pub(super) enum TlsCheck {
    /// The finding states whether an API server would accept the certificate.
    Checked(Finding),
    /// The server is unreachable from this machine.
    Unreachable(String),
    /// The bundle has no valid CA to verify the certificate with.
    Skipped,
}

/// Caches handshake results by host and port, so that each server is contacted once.
#[derive(Default)]
pub(super) struct Handshakes(BTreeMap<TlsAddress, ChainResult>);

/// The server's certificate chain, leaf first.
type ChainResult = Result<Vec<CertificateDer<'static>>, ConnectError>;

enum ConnectError {
    Unreachable(String),
    Tls(String),
}

impl Handshakes {
    async fn get(&mut self, address: &TlsAddress) -> &ChainResult {
        if !self.0.contains_key(address) {
            let TlsAddress { host, port } = address;
            let chain = timeout(TIMEOUT, fetch_chain(host, *port)).await;
            let timed_out = || ConnectError::Unreachable(format!("no answer within {TIMEOUT:.0?}"));
            let chain = chain.unwrap_or_else(|_| Err(timed_out()));
            self.0.insert(address.clone(), chain);
        }
        &self.0[address]
    }

    #[cfg(test)]
    pub(super) fn with_chain(address: TlsAddress, chain: Vec<CertificateDer<'static>>) -> Self {
        Self([(address, Ok(chain))].into())
    }
}

impl TlsCheck {
    /// Fetches the server's certificate and verifies it as the API server does: against the CA bundle and the host
    /// name.
    pub(super) async fn check(
        handshakes: &mut Handshakes,
        bundle: &CaBundle,
        webhook: &Webhook,
        now: OffsetDateTime,
    ) -> Self {
        if !bundle.has_valid_ca(now) {
            return Self::Skipped;
        }
        let Some(address) = webhook.address() else {
            return Self::Skipped;
        };
        match handshakes.get(&address).await {
            Ok(chain) => Self::Checked(verify(chain, bundle, &address, now)),
            Err(ConnectError::Unreachable(why)) => Self::Unreachable(why.clone()),
            Err(ConnectError::Tls(why)) => Self::Checked(failure(
                format!(
                    "the TLS handshake with {}:{} fails: {why}",
                    address.host, address.port
                ),
                "check that zonewise listens there, and see the replicas' logs: handshakes fail without a certificate",
            )),
        }
    }

    /// Downgrades a failure to a warning if zonewise answered the probe (a dry-run write). The answer does not prove
    /// that the certificate is trusted: the API server may have reused a connection.
    pub(super) fn finding(&self, was_answered: bool) -> Finding {
        match self {
            Self::Checked(finding) if was_answered && finding.status == Status::Failure => {
                Finding {
                    status: Status::Warning,
                    message: format!(
                        "{}. The probe was answered over an open connection; new ones will fail",
                        finding.message
                    ),
                    ..finding.clone()
                }
            }
            Self::Checked(finding) => finding.clone(),
            Self::Unreachable(why) => ok(format!(
                "not checked: the server can't be reached from here, which is normal ({why})"
            )),
            Self::Skipped => ok("not checked: caBundle has no valid CA to verify it with"),
        }
    }
}

/// Reports whether the bundle trusts `chain` for the host, and whether the leaf expires soon.
fn verify(
    chain: &[CertificateDer<'static>],
    bundle: &CaBundle,
    TlsAddress { host, port }: &TlsAddress,
    now: OffsetDateTime,
) -> Finding {
    let leaf = chain.first().and_then(|leaf| Certificate::read(leaf).ok());
    let valid = leaf.map(|leaf| leaf.validity);
    let trusted = trust::verify_chain(chain, &bundle.cas, host, now);
    match (trusted, valid) {
        (Ok(()), Some(valid)) => {
            let until = describe_expiry(valid, now);
            let message = format!("the certificate of {host}:{port} is trusted, valid {until}");
            if expires_soon(valid, now) {
                return warning(message, RENEW_ADVICE);
            }
            ok(message)
        }
        (Ok(()), None) => ok(format!("the certificate of {host}:{port} is trusted")),
        (Err(why), valid) => {
            // A certificate outside its validity period needs another remedy than one from the wrong CA.
            let subject = format!("the certificate of {host}:{port}");
            if let Some(valid) = valid
                && let Some(invalid) = validity_failure(&subject, valid, now, RENEW_ADVICE)
            {
                return invalid;
            }
            let distrusted = format!("the CA in caBundle does not trust {host}:{port}: {why}");
            failure(distrusted, TRUST_ADVICE)
        }
    }
}

const RENEW_ADVICE: &str = "self-managed: check that a replica leads, and that it may write the Secret (not immutable); \
                            cert-manager: see its Certificate; otherwise put a new certificate into the mounted Secret";

pub(super) const TRUST_ADVICE: &str = "put the serving certificate's CA into caBundle; the certificate needs the \
                                name that the API server calls. The API server's log has details (failed calling webhook)";

/// Returns the server's certificate chain without verifying it.
async fn fetch_chain(host: &str, port: u16) -> ChainResult {
    let stream = TcpStream::connect((host, port)).await;
    let stream = stream.map_err(|error| ConnectError::Unreachable(error.to_string()))?;
    let config = ClientConfig::builder_with_provider(certs::provider())
        .with_safe_default_protocol_versions()
        .map_err(|error| ConnectError::Tls(error.to_string()))?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(AcceptAny))
        .with_no_client_auth();
    let name = ServerName::try_from(host.to_owned());
    let name = name.map_err(|error| ConnectError::Unreachable(error.to_string()))?;
    let connected = TlsConnector::from(Arc::new(config)).connect(name, stream);
    match connected.await {
        Ok(stream) => {
            let chain = stream.get_ref().1.peer_certificates();
            Ok(chain.unwrap_or_default().to_vec())
        }
        Err(error) => {
            // Only an error of rustls shows a fault of the server. Any other may lie in the network between it and this machine.
            let is_tls_error =
                matches!(error.get_ref(), Some(cause) if cause.is::<rustls::Error>());
            let message = with_causes(&error);
            Err(if is_tls_error {
                ConnectError::Tls(message)
            } else {
                ConnectError::Unreachable(message)
            })
        }
    }
}

/// Accepts any certificate, so that the caller can verify it afterwards. No data is sent over the connection.
#[derive(Debug)]
struct AcceptAny;

impl ServerCertVerifier for AcceptAny {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        Ok(ServerCertVerified::assertion())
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

#[cfg(test)]
mod tests {
    use zonewise_client::certs::{Validity, read};

    use super::*;

    const NOW: i64 = 1_800_000_000;
    const DAY: i64 = 86_400;

    fn now() -> OffsetDateTime {
        OffsetDateTime::from_unix_timestamp(NOW).unwrap()
    }

    /// Verifies a leaf against its own CA or another. `from` and `until` are seconds from now.
    fn served(from: i64, until: i64, wrong_ca: bool) -> TlsCheck {
        let at = |seconds| OffsetDateTime::from_unix_timestamp(NOW + seconds).unwrap();
        let [ca, another] = [(); 2].map(|()| {
            let year = Validity::issued_at(now(), time::Duration::days(365));
            certs::make_ca(year).unwrap()
        });
        let signer = certs::Signer::new(&ca.certificate, &ca.key).unwrap();
        let validity = Validity {
            from: at(from),
            until: at(until),
        };
        let leaf = certs::sign_server(&signer, &["a.b.svc".to_owned()], validity);
        let chain = read::certificates(leaf.unwrap().certificate.as_bytes()).0;
        let ca = if wrong_ca { another } else { ca };
        let bundle = CaBundle::read(ca.certificate.as_bytes(), true, now());
        let address = TlsAddress {
            host: "a.b.svc".to_owned(),
            port: 443,
        };
        TlsCheck::Checked(verify(&[chain[0].der.clone()], &bundle, &address, now()))
    }

    #[test]
    fn a_rejected_certificate_is_reported_with_cause_and_advice() {
        let finding = |served: &TlsCheck| {
            let line = served.finding(false);
            (line.status, line.message, line.advice.unwrap_or_default())
        };
        let (status, message, advice) = finding(&served(-9 * DAY, -3 * DAY, false));
        assert_eq!(status, Status::Failure);
        assert_eq!(
            message,
            "the certificate of a.b.svc:443 expired 3 days ago, at 2027-01-12T08:00:00Z"
        );
        assert!(advice.starts_with("self-managed: check that a replica leads, "));
        let (_, message, _) = finding(&served(2 * 3600, DAY, false));
        assert_eq!(
            message,
            "the certificate of a.b.svc:443 is not valid before 2027-01-15T10:00:00Z, in 2 hours"
        );
        let (status, message, advice) = finding(&served(-DAY, DAY, true));
        assert_eq!(status, Status::Failure);
        assert!(message.starts_with("the CA in caBundle does not trust a.b.svc:443: "));
        assert!(advice.starts_with("put the serving certificate's CA"));
        assert_eq!(finding(&served(-DAY, 90 * DAY, false)).0, Status::Ok);
    }

    #[test]
    fn an_untrusted_certificate_is_a_warning_if_the_probe_was_answered() {
        let line = served(-DAY, DAY, true).finding(true);
        assert_eq!(line.status, Status::Warning);
        assert!(
            line.message.ends_with("new ones will fail"),
            "{}",
            line.message
        );
        assert!(line.advice.is_some());
        let good = served(-DAY, 90 * DAY, false).finding(true);
        assert_eq!(good.status, Status::Ok);
    }
}
