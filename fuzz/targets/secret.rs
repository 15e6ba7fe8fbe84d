//! The Secret and CA bundles: one write repairs any Secret, a trusted certificate stays trusted, and the writes end.
#![cfg_attr(fuzzing, no_main)]

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, GeneralSubtree, IsCa,
    Issuer, KeyPair, KeyUsagePurpose, NameConstraints,
};
use rustls::RootCertStore;
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::ServerCertVerifier as _;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::sign::CertifiedKey;
use time::OffsetDateTime;
use zonewise_client::certs::provider;
use zonewise_server::controller::certificates::contents::{
    BUNDLE, CA_KEY, CERTIFICATE, Contents, Data, KEY, NEXT_CA_KEY,
};
use zonewise_server::controller::certificates::plan::{RenewalContext, apply, plan};
use zonewise_server::controller::certificates::rules::CertificateRules;
use zonewise_server::controller::certificates::state::LastGoodBundle;
use zonewise_test_support::fuzz::choices::Choices;

const NAME: &str = "zonewise.zonewise.svc";
const NOW: Duration = Duration::from_hours(500_000);
const ENTRIES: [&str; 6] = [BUNDLE, CA_KEY, NEXT_CA_KEY, CERTIFICATE, KEY, "foreign"];

/// Promoting a CA that expires soon, creating its successor, and promoting that.
const MAX_WRITES: usize = 3;

zonewise_fuzz::target!(check);

fn check(data: &[u8]) {
    let mut secret: Data = match &mut Choices::of(data) {
        Some(choices) => chosen_secret(choices),
        None => ENTRIES.map(|name| (name.to_owned(), data.to_vec())).into(),
    };
    let rules = CertificateRules::new(
        vec![NAME.to_owned()],
        Duration::from_hours(30),
        Duration::from_hours(90),
    );
    let rules = rules.expect("the lifetimes are valid");
    let context = RenewalContext {
        now: in_hours(0),
        next_is_trusted: true,
        last_good: &LastGoodBundle::default(),
    };
    for writes in 0..=MAX_WRITES {
        let contents = Contents::read(&secret);
        let repaired = apply(
            &plan(&contents, &rules, &context),
            &contents,
            &rules,
            &context,
        );
        let repaired = repaired
            .expect("any Secret can be repaired")
            .merged_into(&secret);
        verify(&repaired, &repaired[BUNDLE]).expect("the new certificate is trusted");
        assert_eq!(repaired.get("foreign"), secret.get("foreign"));
        if repaired == secret {
            return;
        }
        if writes > 0 {
            verify(&secret, &repaired[BUNDLE]).expect("the previous certificate stays trusted");
        }
        secret = repaired;
    }
    panic!("the Secret keeps changing");
}

/// Checks with rustls alone that the Secret's certificate matches its key, and that `bundle` trusts it.
fn verify(secret: &Data, bundle: &[u8]) -> Result<(), Box<dyn std::error::Error>> {
    let parse = |pem| CertificateDer::pem_slice_iter(pem).collect::<Result<Vec<_>, _>>();
    let (chain, mut roots) = (parse(&secret[CERTIFICATE])?, RootCertStore::empty());
    roots.add_parsable_certificates(parse(bundle)?);
    let verifier = WebPkiServerVerifier::builder_with_provider(roots.into(), provider()).build()?;
    verifier.verify_server_cert(
        &chain[0],
        &chain[1..],
        &NAME.try_into()?,
        &[],
        UnixTime::since_unix_epoch(NOW),
    )?;
    CertifiedKey::from_der(
        chain,
        PrivateKeyDer::from_pem_slice(&secret[KEY])?,
        &provider(),
    )?;
    Ok(())
}

fn in_hours(hours: i64) -> OffsetDateTime {
    OffsetDateTime::UNIX_EPOCH + NOW + time::Duration::hours(hours)
}

/// Ed25519 signatures are deterministic, so an input always gives the same Secret.
fn key(number: usize) -> KeyPair {
    const PKCS8: &[u8] = b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";
    KeyPair::try_from([PKCS8, format!("{number:032}").as_bytes()].concat())
        .expect("any 32 bytes are a key")
}

fn chosen_secret(choices: &mut Choices<'_>) -> Data {
    let (mut bundle, mut issuers) = (Vec::new(), Vec::new());
    for _ in 0..=choices.below(7) {
        let number = choices.below(4);
        let (mut params, key) = (
            params(choices, IsCa::Ca(BasicConstraints::Constrained(0))),
            key(number),
        );
        params
            .distinguished_name
            .push(DnType::CommonName, format!("CA {number}"));
        bundle.extend(pem(
            choices,
            "CERTIFICATE",
            params.self_signed(&key).expect("it is valid").der(),
        ));
        issuers.push(Issuer::new(params, key));
    }
    let server =
        params(choices, IsCa::NoCa).signed_by(&key(0), &issuers[choices.below(issuers.len())]);
    let server = pem(choices, "CERTIFICATE", server.expect("it is valid").der());
    let [ca_key, next_key, key] = [(); 3].map(|()| {
        let key = key(choices.below(4));
        pem(choices, "PRIVATE KEY", key.serialized_der())
    });
    let entries = ENTRIES.map(str::to_owned).into_iter().zip([
        bundle,
        ca_key,
        next_key,
        server,
        key,
        vec![0],
    ]);
    entries.filter(|_| !choices.one_in(8)).collect()
}

fn params(choices: &mut Choices<'_>, is_ca: IsCa) -> CertificateParams {
    let mut params = CertificateParams::new([NAME.to_owned()]).expect("the name is valid");
    params.is_ca = is_ca;
    params.not_before = in_hours(choices.pick(&[-1, 0, 1, -600_000]));
    params.not_after = in_hours(choices.pick(&[30, 90, 10, 1, 0, -1, 60_000_000]));
    match choices.below(8) {
        1 => params.is_ca = IsCa::ExplicitNoCa,
        2 => {
            params.key_usages =
                vec![choices.pick(&[KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign])];
        }
        3 => params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth],
        4 => {
            let mut trees = || {
                choices.list(2, |choices| {
                    GeneralSubtree::DnsName(choices.pick(&["svc", "org"]).into())
                })
            };
            params.name_constraints = Some(NameConstraints {
                permitted_subtrees: trees(),
                excluded_subtrees: trees(),
            });
        }
        _ => {}
    }
    params
}

/// Corrupts the DER, the PEM, both or neither. A corrupt CA may still work, because no client checks its signature.
fn pem(choices: &mut Choices<'_>, label: &str, der: &[u8]) -> Vec<u8> {
    let mut corrupt = |mut data: Vec<u8>| {
        while choices.one_in(4) {
            let start = choices.below(data.len());
            for (byte, mask) in data[start..].iter_mut().zip(choices.bytes()) {
                *byte ^= mask;
            }
        }
        data
    };
    let encoded = BASE64.encode(corrupt(der.to_vec()));
    corrupt(format!("-----BEGIN {label}-----\n{encoded}\n-----END {label}-----\n").into_bytes())
}
