//! Checks a webhook's CA bundle.

use jiff::{SignedDuration, Timestamp};
use time::OffsetDateTime;
use zonewise_client::certs::Validity;
use zonewise_client::certs::read::{self, Certificate};
use zonewise_client::finding::{Finding, Outage, Status, failure, ok, warning};
use zonewise_client::webhook_configuration::Webhook;
use zonewise_hints::words;

/// How long before expiry the check warns. Capped at a third of the certificate's lifetime, when renewal is due.
const EXPIRY_WARNING: time::Duration = time::Duration::days(14);

pub(super) fn expires_soon(valid: Validity, now: OffsetDateTime) -> bool {
    let third: time::Duration = valid.lifetime() / 3;
    valid.until - now < third.min(EXPIRY_WARNING)
}

pub(super) fn describe_expiry(valid: Validity, now: OffsetDateTime) -> String {
    let until = timestamp(valid.until).strftime("%Y-%m-%d %H:%M UTC");
    format!("until {until}, for {}", humanize(valid.until - now))
}

/// Returns a failure if the certificate has expired or is not valid yet.
pub(super) fn validity_failure(
    certificate: &str,
    valid: Validity,
    now: OffsetDateTime,
    renew: &str,
) -> Option<Finding> {
    if valid.from > now {
        let from = timestamp(valid.from);
        let wait = humanize(valid.from - now);
        return Some(failure(
            format!("{certificate} is not valid before {from}, in {wait}"),
            "compare the clocks of this machine, of the API server and of the machine that issued the certificate",
        ));
    }
    if valid.until <= now {
        let until = timestamp(valid.until);
        let ago = humanize(now - valid.until);
        let message = format!("{certificate} expired {ago} ago, at {until}");
        return Some(failure(message, renew));
    }
    None
}

fn timestamp(time: OffsetDateTime) -> Timestamp {
    Timestamp::from_second(time.unix_timestamp()).unwrap_or_default()
}

fn humanize(duration: time::Duration) -> String {
    format_duration(SignedDuration::from_secs(duration.whole_seconds()))
}

/// Formats a duration in the largest unit that gives a count of at least two: "90 minutes", not "1 hour".
pub(super) fn format_duration(duration: SignedDuration) -> String {
    let seconds = usize::try_from(duration.as_secs()).unwrap_or(0);
    let units = [("day", 86_400), ("hour", 3600), ("minute", 60)];
    let fits = units.into_iter().find(|(_, unit)| seconds >= 2 * unit);
    match fits {
        Some((noun, unit)) => words::count(seconds / unit, noun),
        None => words::count(seconds, "second"),
    }
}

/// The CA bundle of a webhook.
pub(super) struct CaBundle {
    pub finding: Finding,
    pub cas: Vec<Certificate>,
}

const RENEW_ADVICE: &str = "self-managed: check that a replica leads and may patch the webhook configuration; \
                            cert-manager: see its Certificate; otherwise put a new CA into caBundle before the old one expires";

impl CaBundle {
    pub(super) fn of(webhook: &Webhook, now: OffsetDateTime) -> Self {
        let has_service = webhook.client_config.service.is_some();
        Self::read(webhook.ca_bundle(), has_service, now)
    }

    /// Parses and checks a caBundle. If it is empty, the API server uses its host's CAs.
    pub(super) fn read(pem: &[u8], has_service: bool, now: OffsetDateTime) -> Self {
        let (cas, all_read) = read::certificates(pem);
        let finding = if pem.is_empty() && has_service {
            failure(
                "caBundle is empty, so the API server can't trust zonewise's certificate",
                "self-managed: the leader fills it within a minute, see the replicas' logs; cert-manager: see the \
                 annotation cert-manager.io/inject-ca-from and the log of its cainjector; otherwise add the CA",
            )
            .in_outage(Outage::Symptom("caBundle is empty"))
        } else if pem.is_empty() {
            warning(
                "caBundle is empty, so the API server trusts its host's CAs",
                "add the CA of zonewise's certificate, unless it is a public CA",
            )
        } else if cas.is_empty() {
            failure(
                "caBundle has no PEM certificates",
                "set caBundle to the output of base64 -w0 for the CA's PEM file",
            )
        } else {
            check_cas(&cas, all_read, now)
        };
        Self { finding, cas }
    }

    /// Whether the API server can't trust any certificate with this bundle.
    pub(super) fn is_broken(&self) -> bool {
        self.finding.status == Status::Failure
    }

    pub(super) fn has_valid_ca(&self, now: OffsetDateTime) -> bool {
        self.cas.iter().any(|ca| ca.validity.contains(now))
    }
}

/// Reports on the usable CA that expires last. During a rotation, the bundle holds both the old and the new CA.
fn check_cas(cas: &[Certificate], all_read: bool, now: OffsetDateTime) -> Finding {
    let current: Vec<&Certificate> = cas.iter().filter(|ca| ca.validity.contains(now)).collect();
    let Some(first) = current.first() else {
        let last = cas
            .iter()
            .map(|ca| ca.validity)
            .max_by_key(|valid| valid.until);
        let last = last.expect("the bundle has a certificate");
        let problem = validity_failure("the CA in caBundle", last, now, RENEW_ADVICE);
        return problem.expect("no CA is valid now");
    };

    let issuers = current.iter().filter(|ca| ca.issuer_error.is_none());
    let Some(best) = issuers
        .map(|ca| ca.validity)
        .max_by_key(|valid| valid.until)
    else {
        let objection = first.issuer_error.unwrap_or_default();
        let no_issuer = failure(
            format!(
                "the certificate in caBundle can't issue server certificates and verifies only itself: {objection}"
            ),
            "add the serving certificate's CA; it needs basicConstraints CA, and keyCertSign and serverAuth if it lists \
             usages; self-managed: see the replicas' logs",
        );
        // A certificate with subject alternative names may be the serving certificate itself.
        let has_names = current.iter().any(|ca| !ca.names.is_empty());
        let status = if has_names {
            Status::Warning
        } else {
            Status::Failure
        };
        return Finding {
            status,
            ..no_issuer
        };
    };

    let certificates = words::count(cas.len(), "certificate");
    let message = format!("{certificates}, valid {}", describe_expiry(best, now));
    if expires_soon(best, now) {
        warning(message, RENEW_ADVICE)
    } else if !all_read {
        warning(
            format!("{message}; the API server ignores a block that is not a certificate"),
            "correct that block of caBundle, or remove it",
        )
    } else {
        ok(message)
    }
}

#[cfg(test)]
mod tests {
    use rcgen::{
        BasicConstraints, CertificateParams, ExtendedKeyUsagePurpose, IsCa, KeyPair, SanType,
    };

    use super::*;

    const NOW: i64 = 1_800_000_000;
    const DAY: i64 = 86_400;

    fn certificate(from: i64, until: i64) -> String {
        changed(from, until, |_| {})
    }

    fn changed(from: i64, until: i64, change: impl FnOnce(&mut CertificateParams)) -> String {
        let mut certificate = CertificateParams::default();
        certificate.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        change(&mut certificate);
        let at = |seconds| OffsetDateTime::from_unix_timestamp(seconds).unwrap();
        certificate.not_before = at(NOW + from);
        certificate.not_after = at(NOW + until);
        let key = KeyPair::generate().unwrap();
        certificate.self_signed(&key).unwrap().pem()
    }

    fn now() -> OffsetDateTime {
        OffsetDateTime::from_unix_timestamp(NOW).unwrap()
    }

    fn check(pem: &str) -> (Status, String) {
        let line = CaBundle::read(pem.as_bytes(), true, now()).finding;
        (line.status, line.message)
    }

    #[test]
    fn a_bundle_that_trusts_nothing_is_a_failure() {
        let failure = |pem: &str, wanted: &str| {
            let (status, message) = check(pem);
            assert_eq!(status, Status::Failure, "{message}");
            assert!(message.contains(wanted), "{message}");
        };
        failure("", "is empty");
        failure("garbage", "has no PEM certificates");
        failure(BROKEN, "has no PEM certificates");
        failure(&certificate(-9 * DAY, -3 * DAY), "expired 3 days ago");
        failure(&certificate(2 * 3600, DAY), "not valid before");
    }

    const BROKEN: &str = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";

    #[test]
    fn a_malformed_block_does_not_invalidate_the_bundle() {
        let good = certificate(-DAY, 90 * DAY);
        for pem in [good.clone() + BROKEN, BROKEN.to_owned() + &good] {
            let (status, message) = check(&pem);
            assert_eq!(status, Status::Warning, "{message}");
            assert!(
                message.starts_with("1 certificate, valid until ")
                    && message.ends_with("a block that is not a certificate"),
                "{message}"
            );
        }
    }

    #[test]
    fn a_non_issuer_verifies_only_itself() {
        let (status, message) = check(&changed(-DAY, DAY, |ca| {
            ca.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        }));
        assert_eq!(status, Status::Failure);
        assert_eq!(
            message,
            "the certificate in caBundle can't issue server certificates and verifies only itself: its extended key usage \
             lacks serverAuth"
        );
        let leaf = changed(-DAY, DAY, |leaf| {
            leaf.is_ca = IsCa::NoCa;
            leaf.subject_alt_names = vec![SanType::DnsName("a.b.svc".try_into().unwrap())];
        });
        assert_eq!(check(&leaf).0, Status::Warning, "it may be the leaf");
        let beside_a_ca = leaf + &certificate(-100 * DAY, 90 * DAY);
        assert_eq!(check(&beside_a_ca).0, Status::Ok);
    }

    #[test]
    fn a_bundle_of_expired_cas_has_no_valid_ca() {
        let usable = |pem: String| CaBundle::read(pem.as_bytes(), true, now()).has_valid_ca(now());
        let expired = certificate(-9 * DAY, -DAY);
        assert!(!usable(expired.clone()));
        assert!(usable(expired + &certificate(-DAY, DAY)));
    }

    #[test]
    fn a_ca_that_expires_soon_is_a_warning() {
        let status = |from, until| check(&certificate(from, until)).0;
        assert_eq!(status(-100 * DAY, 15 * DAY), Status::Ok);
        assert_eq!(status(-100 * DAY, 13 * DAY), Status::Warning);
        // A one-hour certificate is backdated by an hour, and renewed after 40 minutes.
        let made_ago = |seconds: i64| status(-seconds - 3600, 3600 - seconds);
        assert_eq!(made_ago(2300), Status::Ok);
        assert_eq!(made_ago(2500), Status::Warning);
    }

    #[test]
    fn the_best_ca_determines_the_result() {
        let both = certificate(-100 * DAY, -DAY) + &certificate(-DAY, 90 * DAY);
        let (status, message) = check(&both);
        assert_eq!(status, Status::Ok, "{message}");
        assert!(
            message.starts_with("2 certificates, valid until "),
            "{message}"
        );
        assert!(message.ends_with("for 90 days"), "{message}");
    }

    #[test]
    fn an_empty_bundle_for_a_url_is_only_a_warning() {
        let line = CaBundle::read(b"", false, now()).finding;
        assert_eq!(line.status, Status::Warning);
    }

    #[test]
    fn durations_use_the_largest_unit_that_fits_twice() {
        let texts = [1, 119, 120, 7199, 7200, 2 * DAY]
            .map(|s| format_duration(SignedDuration::from_secs(s)));
        let wanted = [
            "1 second",
            "119 seconds",
            "2 minutes",
            "119 minutes",
            "2 hours",
            "2 days",
        ];
        assert_eq!(texts, wanted);
    }
}
