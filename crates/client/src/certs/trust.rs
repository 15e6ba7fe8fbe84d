//! Verifies a server's certificate chain against a CA bundle.

use std::time::Duration;

use jiff::Timestamp;
use rustls::client::danger::ServerCertVerifier as _;
use rustls::client::{VerifierBuilderError, WebPkiServerVerifier};
use rustls::{CertificateError as Invalid, RootCertStore};
use rustls_pki_types::{CertificateDer, InvalidDnsNameError, ServerName, UnixTime};
use time::OffsetDateTime;

use super::provider;
use super::read::Certificate;

/// Why a chain is not trusted. The message does not include the present time, so logs can deduplicate it.
#[derive(Debug, thiserror::Error)]
pub enum TrustError {
    #[error("there is no certificate")]
    EmptyChain,
    #[error("no CA in the bundle is valid now")]
    NoValidCa,
    #[error("its issuer may not sign server certificates: {0}")]
    Issuer(&'static str),
    #[error(transparent)]
    Bundle(#[from] VerifierBuilderError),
    #[error(transparent)]
    Name(#[from] InvalidDnsNameError),
    #[error("{}", describe(.0))]
    Rejected(#[from] rustls::Error),
}

/// Verifies `chain` as an API server would at `now`. The chain starts with the leaf. `name` is a DNS name or an IP
/// address.
///
/// # Errors
/// If the chain is not trusted.
pub fn verify_chain(
    chain: &[CertificateDer<'_>],
    cas: &[Certificate],
    name: &str,
    now: OffsetDateTime,
) -> Result<(), TrustError> {
    let (leaf, intermediates) = chain.split_first().ok_or(TrustError::EmptyChain)?;

    // rustls ignores the validity period of roots.
    let valid_cas: Vec<&Certificate> = cas.iter().filter(|ca| ca.validity.contains(now)).collect();
    if valid_cas.is_empty() {
        return Err(TrustError::NoValidCa);
    }

    // rustls lacks Go's rules for issuers, so it gets only the certificates that meet them.
    let issuer_error = |der: &CertificateDer<'_>| {
        let certificate = Certificate::read(&der.clone().into_owned()).ok()?;
        certificate.issuer_error
    };
    let mut issuers = intermediates.to_vec();
    issuers.retain(|der| issuer_error(der).is_none());
    let mut roots = valid_cas.clone();
    // A leaf that is itself in the bundle needs no issuer.
    roots.retain(|ca| ca.issuer_error.is_none() || ca.der == *leaf);
    let Err(rejection) = verify(leaf, &issuers, &roots, name, now) else {
        return Ok(());
    };

    // Those rules are the cause only if they left no root, or if the chain is trusted without them.
    let ca_errors = valid_cas.iter().filter_map(|ca| ca.issuer_error);
    let mut issuer_errors = intermediates
        .iter()
        .filter_map(issuer_error)
        .chain(ca_errors);
    if let Some(first) = issuer_errors.next()
        && (roots.is_empty() || verify(leaf, intermediates, &valid_cas, name, now).is_ok())
    {
        return Err(TrustError::Issuer(first));
    }
    Err(rejection)
}

/// Verifies with rustls only, without the [issuer](super::issuer) rules.
fn verify(
    leaf: &CertificateDer<'_>,
    intermediates: &[CertificateDer<'_>],
    cas: &[&Certificate],
    name: &str,
    now: OffsetDateTime,
) -> Result<(), TrustError> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(cas.iter().map(|ca| ca.der.clone()));
    let verifier = WebPkiServerVerifier::builder_with_provider(roots.into(), provider());
    let verifier = verifier.build()?;
    let server = ServerName::try_from(name)?;
    let at = u64::try_from(now.unix_timestamp()).unwrap_or(0);
    let at = UnixTime::since_unix_epoch(Duration::from_secs(at));
    verifier.verify_server_cert(leaf, intermediates, &server, &[], at)?;
    Ok(())
}

/// Omits the current time, which rustls includes in validity errors.
fn describe(error: &rustls::Error) -> String {
    let rustls::Error::InvalidCertificate(error) = error else {
        return error.to_string();
    };
    match error {
        Invalid::ExpiredContext { not_after, .. } => {
            format!("a certificate expired at {}", utc(*not_after))
        }
        Invalid::NotValidYetContext { not_before, .. } => {
            format!("a certificate is not valid before {}", utc(*not_before))
        }
        error => error.to_string(),
    }
}

fn utc(time: UnixTime) -> Timestamp {
    let seconds = i64::try_from(time.as_secs()).unwrap_or(i64::MAX);
    Timestamp::from_second(seconds).unwrap_or(Timestamp::MAX)
}

#[cfg(test)]
mod tests {
    use rcgen::{
        BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, GeneralSubtree, IsCa,
        Issuer, KeyPair, KeyUsagePurpose, NameConstraints,
    };

    use super::*;
    use crate::certs::{self, Signer, Validity};

    fn check(
        chain: &[CertificateDer<'_>],
        bundle: &[u8],
        name: &str,
        now: OffsetDateTime,
    ) -> Result<(), TrustError> {
        let (cas, _) = certs::read::certificates(bundle);
        verify_chain(chain, &cas, name, now)
    }

    /// A leaf for `a.b.svc` and its CA, PEM.
    fn leaf_and_ca(
        change_ca: impl FnOnce(&mut CertificateParams),
        change_leaf: impl FnOnce(&mut CertificateParams),
    ) -> (CertificateDer<'static>, String) {
        let [ca_key, key] = [(); 2].map(|()| KeyPair::generate().unwrap());
        let mut ca = CertificateParams::default();
        ca.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        change_ca(&mut ca);
        let bundle = ca.self_signed(&ca_key).unwrap().pem();
        let mut leaf = CertificateParams::new(["a.b.svc".to_owned()]).unwrap();
        leaf.distinguished_name.push(DnType::CommonName, "a leaf");
        change_leaf(&mut leaf);
        let leaf = leaf.signed_by(&key, &Issuer::from_params(&ca, &ca_key));
        (leaf.unwrap().der().clone(), bundle)
    }

    #[test]
    fn an_invalid_root_is_rejected_with_the_reason() {
        type EditParams = fn(&mut CertificateParams);
        let now = OffsetDateTime::now_utc();
        let cases: [(EditParams, &str); 3] = [
            (|ca| ca.is_ca = IsCa::ExplicitNoCa, "it is not a CA"),
            (
                |ca| ca.key_usages = vec![KeyUsagePurpose::DigitalSignature],
                "its key usage lacks keyCertSign",
            ),
            (
                |ca| ca.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth],
                "its extended key usage lacks serverAuth",
            ),
        ];
        let another = leaf_and_ca(|_| {}, |_| {}).1;
        for (change, issuer_error) in cases {
            let (leaf, bundle) = leaf_and_ca(change, |_| {});
            for bundle in [bundle.clone(), another.clone() + &bundle] {
                let chain = std::slice::from_ref(&leaf);
                let why = check(chain, bundle.as_bytes(), "a.b.svc", now)
                    .unwrap_err()
                    .to_string();
                let wanted = format!("its issuer may not sign server certificates: {issuer_error}");
                assert_eq!(why, wanted);
            }
        }
    }

    #[test]
    fn name_constraints_and_key_usages_are_enforced() {
        let now = OffsetDateTime::now_utc();
        let trusts = |(leaf, bundle): (CertificateDer<'static>, String)| {
            check(&[leaf], bundle.as_bytes(), "a.b.svc", now).is_ok()
        };
        let permits = |name: &str| {
            let name = GeneralSubtree::DnsName(name.to_owned());
            NameConstraints {
                permitted_subtrees: vec![name],
                excluded_subtrees: Vec::new(),
            }
        };
        let limited = |name| leaf_and_ca(|ca| ca.name_constraints = Some(permits(name)), |_| {});
        assert!(trusts(limited("svc")) && !trusts(limited("example.com")));
        let for_use = |usage| leaf_and_ca(|_| {}, |leaf| leaf.extended_key_usages = vec![usage]);
        assert!(trusts(for_use(ExtendedKeyUsagePurpose::ServerAuth)));
        assert!(!trusts(for_use(ExtendedKeyUsagePurpose::ClientAuth)));
    }

    #[test]
    fn a_certificate_that_is_in_the_bundle_itself_needs_no_ca() {
        let key = KeyPair::generate().unwrap();
        let own = CertificateParams::new(["a.b.svc".to_owned()]).unwrap();
        let own = own.self_signed(&key).unwrap();
        let now = OffsetDateTime::now_utc();
        let chain = [own.der().clone()];
        check(&chain, own.pem().as_bytes(), "a.b.svc", now).unwrap();
    }

    fn issue() -> (Vec<CertificateDer<'static>>, String, Validity) {
        let now = OffsetDateTime::from_unix_timestamp(1_800_000_000).unwrap();
        let day = Validity::issued_at(now, time::Duration::DAY);
        let hour = Validity::issued_at(now, time::Duration::HOUR);
        let ca = certs::make_ca(day).unwrap();
        let signer = Signer::new(&ca.certificate, &ca.key).unwrap();
        let server = certs::sign_server(&signer, &["a.b.svc".to_owned()], hour).unwrap();
        let chain = crate::certs::read::certificates(server.certificate.as_bytes()).0;
        let chain = chain.into_iter().map(|one| one.der).collect();
        (chain, ca.certificate, hour)
    }

    #[test]
    fn error_messages_do_not_include_the_current_time() {
        let (chain, bundle, valid) = issue();
        let why = |at| {
            check(&chain, bundle.as_bytes(), "a.b.svc", at)
                .unwrap_err()
                .to_string()
        };
        let late = [1, 7].map(|seconds| why(valid.until + time::Duration::seconds(seconds)));
        assert_eq!(late[0], "a certificate expired at 2027-01-15T09:00:00Z");
        assert_eq!(late[1], late[0]);
        assert_eq!(
            why(valid.from - time::Duration::SECOND),
            "no CA in the bundle is valid now"
        );
    }
}
