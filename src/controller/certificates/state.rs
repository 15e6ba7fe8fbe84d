//! State that a replica keeps between reconciliations: the webhook configurations, how long each CA has been trusted,
//! the last good bundle, and recent bundle writes.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use kube::Client;
use time::OffsetDateTime;
use tokio::time::Instant;

use super::contents::Contents;
use crate::api::ApiError;
use crate::certs::read::Certificate;
use crate::controller::agenda::Repetition;
use crate::webhook_configuration::{ConfigurationName, WebhookConfiguration};

// === Webhook configurations ===

/// What a webhook configuration was seen as.
pub(crate) type Seen = Result<WebhookConfiguration, ApiError>;

/// The webhook configurations that call zonewise, as last read.
#[derive(Debug)]
pub(crate) struct SeenConfigurations {
    names: Vec<ConfigurationName>,
    now: Vec<Seen>,
    last: Vec<Seen>,
}

impl SeenConfigurations {
    /// Not looked at yet.
    #[must_use]
    pub(crate) fn new(names: Vec<ConfigurationName>) -> Self {
        let unseen = || ApiError::Unanswered("not looked at yet".to_owned());
        let unseen: Vec<Seen> = names.iter().map(|_| Err(unseen())).collect();
        Self {
            now: unseen.clone(),
            last: unseen,
            names,
        }
    }

    /// Looks at all of them.
    pub(crate) async fn look(&mut self, client: &Client) {
        let looks = self.names.iter().map(|name| name.get(client));
        let seen = join_all(looks).await;
        self.note(seen);
    }

    /// Takes in what they were seen as.
    pub(super) fn note(&mut self, seen: Vec<Seen>) {
        for (last, seen) in self.last.iter_mut().zip(&seen) {
            if matches!(seen, Ok(_) | Err(ApiError::NotFound(_))) {
                last.clone_from(seen);
            }
        }
        self.now = seen;
    }

    /// Each as it was seen at the last look, if it could be.
    pub(crate) fn now(&self) -> impl Iterator<Item = (&ConfigurationName, &Seen)> {
        self.names.iter().zip(&self.now)
    }

    /// Each as it was seen at the last look at which it could be.
    pub(crate) fn last(&self) -> impl Iterator<Item = (&ConfigurationName, &Seen)> {
        self.names.iter().zip(&self.last)
    }

    /// Whether any configuration trusts `ca` or could not be read.
    #[must_use]
    pub(crate) fn may_trust_ca(&self, ca: &Certificate) -> bool {
        self.now().any(|(_, seen)| match seen {
            Ok(configuration) => configuration.trusts_ca(ca),
            Err(_) => true,
        })
    }
}

// === How long CAs have been trusted ===

/// For each CA's public key, the time since which this replica has continuously seen it in all webhook configurations.
/// Uses the monotonic clock.
#[derive(Debug, Default)]
pub(crate) struct Overlap(Vec<(Vec<u8>, Instant)>);

impl Overlap {
    /// Notes that the CAs with these public keys, and no others, were in every bundle at this moment.
    pub(crate) fn note<'k>(&mut self, trusted: impl IntoIterator<Item = &'k [u8]>, at: Instant) {
        let since = |key: &[u8]| self.0.iter().find(|(known, _)| known == key);
        let noted = trusted.into_iter().map(|key| {
            let since = since(key).map_or(at, |(_, since)| *since);
            (key.to_vec(), since)
        });
        self.0 = noted.collect();
    }

    /// Whether the CA with this public key has been there for so long.
    #[must_use]
    pub(crate) fn is_over(&self, key: &[u8], overlap: Duration, at: Instant) -> bool {
        let mut known = self.0.iter();
        known.any(|(known, since)| known == key && at.duration_since(*since) >= overlap)
    }
}

// === The last good bundle ===

/// The last good CA bundle. If the Secret is restored from a backup or replaced, it may lack the CA of the certificate
/// that replicas still serve. This copy keeps that CA trusted.
#[derive(Debug, Clone, Default)]
pub(crate) struct Remembered {
    signing: Option<Certificate>,
    bundle: Vec<Certificate>,
}

impl Remembered {
    /// Takes in what the Secret holds, unless that has been put in place of what it should hold. Where no webhook
    /// configuration trusts the CA that signed last, which `is_trusted` tells, there is nothing to be saved.
    pub(crate) fn note(
        &mut self,
        contents: &Contents,
        now: OffsetDateTime,
        is_trusted: impl Fn(&Certificate) -> bool,
    ) {
        let Some(signing) = &contents.signing else {
            return;
        };
        let counts = self.signing.as_ref().is_some_and(is_trusted);
        if !(counts && self.is_missing_in(&contents.bundle, now)) {
            self.signing = Some(signing.certificate.clone());
            self.bundle.clone_from(&contents.bundle);
        }
    }

    /// Whether `bundle` lacks the last signing CA before it expires. A rotation does not cause this: the previous CA
    /// stays in the bundle much longer than a replica needs to see the new one.
    #[must_use]
    pub(crate) fn is_missing_in(&self, bundle: &[Certificate], now: OffsetDateTime) -> bool {
        let signing = self.signing.as_ref();
        signing.is_some_and(|ca| !ca.has_ended(now) && !bundle.contains(ca))
    }

    /// Its CAs.
    #[must_use]
    pub(crate) fn bundle(&self) -> &[Certificate] {
        &self.bundle
    }

    /// Returns `contents`, plus the remembered CAs if the last signing CA is missing.
    #[must_use]
    pub(crate) fn added_to(&self, contents: &Contents, now: OffsetDateTime) -> Contents {
        let mut all = contents.clone();
        if self.is_missing_in(&all.bundle, now) {
            all.trust_too(&self.bundle);
        }
        all
    }
}

// === Bundles that were written ===

/// The CA bundle that a webhook configuration should have.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Wanted {
    /// The configuration's uid: one that was made anew has not been tried.
    pub uid: String,
    /// The bundle.
    pub bundle: Vec<u8>,
}

/// The last bundle written to each webhook configuration, by name.
#[derive(Debug, Default)]
pub(crate) struct Puts(BTreeMap<String, (Wanted, Repetition)>);

impl Puts {
    /// Notes that a bundle was put in.
    pub(crate) fn note(&mut self, name: &str, what: Wanted, now: Instant) {
        let before = self.0.get(name).filter(|(before, _)| *before == what);
        let put = Repetition::after(before.map(|(_, put)| put), now);
        self.0.insert(name.to_owned(), (what, put));
    }

    /// The last time that this bundle was put in, unless that is long ago.
    pub(crate) fn last(
        &mut self,
        name: &str,
        what: &Wanted,
        now: Instant,
    ) -> Option<&mut Repetition> {
        let (before, put) = self.0.get_mut(name)?;
        (before == what && put.counts(now)).then_some(put)
    }

    /// Whether this replica has not had to write the bundle recently.
    #[must_use]
    pub(crate) fn has_stayed(&self, name: &str, now: Instant) -> bool {
        let put = self.0.get(name);
        put.is_none_or(|(_, put)| !put.counts(now))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn it_counts_from_when_a_ca_was_first_seen_everywhere_and_anew_after_a_break() {
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let mut overlap = Overlap::default();
        let is_over = |overlap: &Overlap, key: &[u8], seconds| {
            overlap.is_over(key, Duration::from_secs(10), at(seconds))
        };
        overlap.note(Some(&b"next"[..]), at(0));
        overlap.note([&b"next"[..], b"other"], at(9));
        assert!(!is_over(&overlap, b"next", 9) && is_over(&overlap, b"next", 10));
        assert!(!is_over(&overlap, b"other", 10) && is_over(&overlap, b"other", 19));
        overlap.note(Some(&b"other"[..]), at(11));
        overlap.note([&b"next"[..], b"other"], at(12));
        assert!(!is_over(&overlap, b"next", 21) && is_over(&overlap, b"next", 22));
        assert!(is_over(&overlap, b"other", 19));
    }

    const NAME: &str = "MutatingWebhookConfiguration zonewise";

    fn wanted(uid: &str, bundle: &[u8]) -> Wanted {
        Wanted {
            uid: uid.to_owned(),
            bundle: bundle.to_vec(),
        }
    }

    /// When a bundle that is missing may be put in.
    fn due(puts: &mut Puts, what: &Wanted, now: Instant) -> Instant {
        puts.last(NAME, what, now).map_or(now, |put| {
            put.is_undone = true;
            put.again_at()
        })
    }

    #[tokio::test]
    async fn what_is_taken_out_again_and_again_is_put_in_less_and_less_often_until_it_stays() {
        let mut puts = Puts::default();
        let (mut now, what) = (Instant::now(), wanted("u", b"a"));
        let mut waited = Vec::new();
        for _ in 0..9 {
            let at = due(&mut puts, &what, now);
            waited.push((at - now).as_secs());
            now = at;
            puts.note(NAME, what.clone(), now);
        }
        assert_eq!(waited, [0, 1, 2, 4, 8, 16, 32, 60, 60]);
        for untried in [wanted("u", b"b"), wanted("v", b"a")] {
            assert_eq!(due(&mut puts, &untried, now), now);
        }
        assert!(!puts.has_stayed(NAME, now + Duration::from_mins(1)));
        let later = now + Duration::from_mins(2);
        assert!(puts.has_stayed(NAME, later));
        assert_eq!(due(&mut puts, &what, later), later);
    }
}
