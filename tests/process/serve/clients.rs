//! Client certificate authentication.

use std::path::Path;

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose, IsCa,
    KeyPair,
};
use time::{Duration, OffsetDateTime};

use crate::binary::{Serve, Setup, replace};
use crate::client::{Answer, Tls};
use crate::cluster::{balanced, review};

const REJECTED: &str = "zonewise_rejected_requests_total";

/// A client CA.
struct Authority(CertifiedIssuer<'static, KeyPair>);

/// A client's certificate and key, PEM.
struct Identity {
    certificate: String,
    key: String,
}

impl Authority {
    fn new() -> Self {
        let mut ca = CertificateParams::default();
        ca.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        Self(CertifiedIssuer::self_signed(ca, KeyPair::generate().unwrap()).unwrap())
    }

    fn write(&self, file: &Path) {
        replace(file, self.0.pem());
    }

    /// Issues a certificate with this common name.
    fn client(&self, name: &str) -> Identity {
        self.sign(name, &[], |_| {})
    }

    fn sign(
        &self,
        name: &str,
        alternative: &[&str],
        change: impl FnOnce(&mut CertificateParams),
    ) -> Identity {
        let alternative: Vec<_> = alternative.iter().map(ToString::to_string).collect();
        let mut client = CertificateParams::new(alternative).unwrap();
        client.distinguished_name.push(DnType::CommonName, name);
        client.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        change(&mut client);
        let key = KeyPair::generate().unwrap();
        Identity {
            certificate: client.signed_by(&key, &self.0).unwrap().pem(),
            key: key.serialize_pem(),
        }
    }
}

/// Starts a server that requires client certificates from `ca`.
fn serve(ca: &Authority, names: Option<&str>) -> Serve {
    let setup = Setup::new();
    let file = setup.path("clients.crt");
    ca.write(&file);
    let setup = setup.flag("--client-ca-file", file.display().to_string());
    match names {
        Some(names) => setup.flag("--client-subject-names", names),
        None => setup,
    }
    .start()
}

fn admit(serve: &Serve, tls: &Tls) -> Answer {
    let mut connection = tls.connect(serve.webhook).expect("the handshake succeeds");
    assert_eq!(connection.get("/healthz").status, 200);
    assert_eq!(connection.get("/readyz").status, 200);
    let review = review("CREATE", &balanced(), None).to_string();
    connection.post("/mutate", review.as_bytes())
}

fn admit_as(serve: &Serve, identity: &Identity) -> Answer {
    admit(
        serve,
        &serve
            .tls()
            .with_identity(&identity.certificate, &identity.key),
    )
}

fn assert_refused(answer: &Answer, sentence: &str) {
    assert_eq!(answer.status, 403, "{}", answer.text());
    assert!(answer.text().starts_with(sentence), "{}", answer.text());
    assert!(
        answer
            .text()
            .ends_with("docs/operations.md#client-certificates\n"),
        "{}",
        answer.text()
    );
}

#[test]
fn only_clients_signed_by_the_ca_are_served() {
    let (ca, other) = (Authority::new(), Authority::new());
    let serve = serve(&ca, None);
    assert_eq!(admit_as(&serve, &ca.client("kube-apiserver")).status, 200);
    let none = "a client certificate is required, but the client sent none";
    assert_refused(&admit(&serve, &serve.tls()), none);
    let invalid = "the client certificate is not accepted: ";
    assert_refused(&admit_as(&serve, &other.client("kube-apiserver")), invalid);
    let over = ca.sign("kube-apiserver", &[], |client| {
        client.not_after = OffsetDateTime::now_utc() - Duration::MINUTE;
    });
    assert_refused(&admit_as(&serve, &over), invalid);
    let server = ca.sign("kube-apiserver", &[], |client| {
        client.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    });
    assert_refused(&admit_as(&serve, &server), invalid);
    assert_eq!(serve.count(REJECTED, &[("limit", "client-certificate")]), 4);
    assert_eq!(serve.count("zonewise_tls_handshake_errors_total", &[]), 0);
}

#[test]
fn every_version_of_tls_asks_for_the_certificate() {
    let ca = Authority::new();
    let serve = serve(&ca, None);
    let Identity { certificate, key } = ca.client("kube-apiserver");
    for version in rustls::ALL_VERSIONS {
        let trusted = serve.path("certs/ca.crt");
        let tls = || Tls::with_versions(&trusted, &[version]);
        assert_eq!(
            admit(&serve, &tls().with_identity(&certificate, &key)).status,
            200,
            "{version:?}"
        );
        assert_eq!(admit(&serve, &tls()).status, 403, "{version:?}");
    }
}

#[test]
fn a_client_needs_one_of_the_names() {
    let ca = Authority::new();
    let serve = serve(&ca, Some("kube-apiserver,control.example"));
    for (name, alternative) in [
        ("kube-apiserver", &[][..]),
        ("stranger", &["other.example", "control.example"]),
    ] {
        let answer = admit_as(&serve, &ca.sign(name, alternative, |_| {}));
        assert_eq!(answer.status, 200, "{name}");
    }
    let other = ca.sign("kube-apiserver-2", &["other.example"], |_| {});
    let sentence = "the client certificate is for [\"kube-apiserver-2\", \"other.example\"], but none of these names is allowed";
    assert_refused(&admit_as(&serve, &other), sentence);
}

#[test]
fn the_client_ca_is_reloaded_unless_it_is_broken() {
    let (ca, next) = (Authority::new(), Authority::new());
    let serve = serve(&ca, None);
    let file = serve.path("clients.crt");
    replace(&file, "no PEM");
    let refusal = "reloading the client CA failed, keeping the previous one";
    let line = serve.wait_for_log("of the broken file", |line| line["message"] == refusal);
    let error = line["error"].as_str().unwrap();
    assert!(error.starts_with(&file.display().to_string()), "{error}");
    assert_eq!(admit_as(&serve, &ca.client("a")).status, 200);

    next.write(&file);
    let again = "client CA reloaded";
    serve.wait_for_log("of the new file", |line| line["message"] == again);
    assert_eq!(admit_as(&serve, &next.client("a")).status, 200);
    assert_eq!(admit_as(&serve, &ca.client("a")).status, 403);
}
