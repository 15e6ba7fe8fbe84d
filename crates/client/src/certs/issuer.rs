//! The rules of Go's `crypto/x509` for issuers of server certificates. API servers apply these rules to root CAs too;
//! rustls does not.

use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::{GeneralName, GeneralSubtree, ParsedExtension, X509Extension};
use x509_parser::x509::X509Version;

/// Why an API server would reject this certificate as an issuer. The text refers to the certificate as "it".
pub(crate) fn issuer_error(certificate: &X509Certificate<'_>) -> Option<&'static str> {
    // Go's `CheckSignatureFrom`: certificates before version 3 have no CA flag.
    if certificate.version() == X509Version::V3 && !certificate.is_ca() {
        return Some("it is not a CA");
    }
    if !may_sign_certificates(certificate) {
        return Some("its key usage lacks keyCertSign");
    }
    if !is_for_servers(certificate) {
        return Some("its extended key usage lacks serverAuth");
    }
    let mut extensions = certificate.extensions().iter();
    if extensions.any(|extension| extension.critical && !is_known(extension)) {
        return Some("it has a critical extension that API servers do not know");
    }
    None
}

/// As in Go, a certificate that lists no key usage may do anything.
fn may_sign_certificates(certificate: &X509Certificate<'_>) -> bool {
    match certificate.key_usage() {
        Ok(None) => true,
        Ok(Some(usage)) => usage.value.flags == 0 || usage.value.key_cert_sign(),
        Err(_) => false,
    }
}

/// Go's `checkChainForKeyUsage`: an issuer's usages restrict the leaf. Without the extension, any usage is allowed.
fn is_for_servers(certificate: &X509Certificate<'_>) -> bool {
    match certificate.extended_key_usage() {
        Ok(None) => true,
        Ok(Some(usage)) => usage.value.any || usage.value.server_auth,
        Err(_) => false,
    }
}

/// Whether Go's `processExtensions` knows this extension. An unknown critical extension makes a certificate invalid.
fn is_known(extension: &X509Extension<'_>) -> bool {
    match extension.parsed_extension() {
        // Go knows this extension only if it knows each kind of name in it.
        ParsedExtension::NameConstraints(names) => {
            let both = [&names.permitted_subtrees, &names.excluded_subtrees];
            both.into_iter().flatten().flatten().all(is_known_tree)
        }
        ParsedExtension::AuthorityInfoAccess(_)
        | ParsedExtension::AuthorityKeyIdentifier(_)
        | ParsedExtension::BasicConstraints(_)
        | ParsedExtension::CertificatePolicies(_)
        | ParsedExtension::CRLDistributionPoints(_)
        | ParsedExtension::ExtendedKeyUsage(_)
        | ParsedExtension::InhibitAnyPolicy(_)
        | ParsedExtension::KeyUsage(_)
        | ParsedExtension::PolicyConstraints(_)
        | ParsedExtension::PolicyMappings(_)
        | ParsedExtension::SubjectAlternativeName(_)
        | ParsedExtension::SubjectKeyIdentifier(_) => true,
        _ => false,
    }
}

fn is_known_tree(tree: &GeneralSubtree<'_>) -> bool {
    matches!(
        tree.base,
        GeneralName::DNSName(_)
            | GeneralName::IPAddress(_)
            | GeneralName::RFC822Name(_)
            | GeneralName::URI(_)
    )
}

#[cfg(test)]
mod tests {
    use rcgen::{
        BasicConstraints, CertificateParams, CustomExtension, ExtendedKeyUsagePurpose as Extended,
        IsCa, KeyPair, KeyUsagePurpose as Usage,
    };

    use crate::certs::read::Certificate;

    fn issuer_error(change: impl FnOnce(&mut CertificateParams)) -> Option<&'static str> {
        let mut ca = CertificateParams::default();
        ca.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        change(&mut ca);
        let made = ca.self_signed(&KeyPair::generate().unwrap()).unwrap();
        Certificate::read(made.der()).unwrap().issuer_error
    }

    #[test]
    fn an_issuer_must_be_a_ca_that_may_sign_server_certificates() {
        assert_eq!(issuer_error(|_| {}), None);
        assert_eq!(
            issuer_error(|ca| ca.is_ca = IsCa::NoCa),
            Some("it is not a CA")
        );
        let usage = |usage: &[Usage]| issuer_error(|ca| ca.key_usages = usage.to_vec());
        assert_eq!(usage(&[Usage::CrlSign, Usage::KeyCertSign]), None);
        assert_eq!(
            usage(&[Usage::DigitalSignature]),
            Some("its key usage lacks keyCertSign")
        );
        let extended =
            |uses: &[Extended]| issuer_error(|ca| ca.extended_key_usages = uses.to_vec());
        assert_eq!(
            extended(&[Extended::ClientAuth, Extended::ServerAuth]),
            None
        );
        assert_eq!(extended(&[Extended::Any]), None);
        assert_eq!(
            extended(&[Extended::ClientAuth]),
            Some("its extended key usage lacks serverAuth")
        );
    }

    #[test]
    fn an_unknown_extension_is_rejected_only_if_critical() {
        let with = |critical| {
            let mut own = CustomExtension::from_oid_content(&[1, 2, 3, 4], vec![5, 0]);
            own.set_criticality(critical);
            issuer_error(|ca| ca.custom_extensions = vec![own])
        };
        assert_eq!(with(false), None);
        assert_eq!(
            with(true),
            Some("it has a critical extension that API servers do not know")
        );
    }
}
