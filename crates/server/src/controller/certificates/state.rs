//! State that a replica keeps between reconciliations: the webhook configurations, how long each CA has been trusted,
//! the last good bundle, and recent bundle writes.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use kube::Client;
use time::OffsetDateTime;
use tokio::time::Instant;

use super::contents::Contents;
use crate::controller::work_queue::RevertBackoff;
use zonewise_client::api::ApiError;
use zonewise_client::certs::read::Certificate;
use zonewise_client::webhook_configuration::{ConfigurationName, WebhookConfiguration};

// === Webhook configurations ===

pub(crate) type ConfigurationRead = Result<WebhookConfiguration, ApiError>;

/// The webhook configurations that call zonewise, as last read.
#[derive(Debug)]
pub(crate) struct ConfigurationCache {
    names: Vec<ConfigurationName>,
    latest: Vec<ConfigurationRead>,
    known: Vec<ConfigurationRead>,
}

impl ConfigurationCache {
    pub(crate) fn new(names: Vec<ConfigurationName>) -> Self {
        let unread = || ApiError::Transport("not read yet".to_owned());
        let unread: Vec<ConfigurationRead> = names.iter().map(|_| Err(unread())).collect();
        Self {
            latest: unread.clone(),
            known: unread,
            names,
        }
    }

    pub(crate) async fn refresh(&mut self, client: &Client) {
        let calls = self.names.iter().map(|name| name.get(client));
        let seen = join_all(calls).await;
        self.record(seen);
    }

    /// Stores one result per configuration, in the order of `names`.
    pub(super) fn record(&mut self, seen: Vec<ConfigurationRead>) {
        for (known, seen) in self.known.iter_mut().zip(&seen) {
            if matches!(seen, Ok(_) | Err(ApiError::NotFound(_))) {
                known.clone_from(seen);
            }
        }
        self.latest = seen;
    }

    /// The results of the latest refresh, including failures.
    pub(crate) fn latest(&self) -> impl Iterator<Item = (&ConfigurationName, &ConfigurationRead)> {
        self.names.iter().zip(&self.latest)
    }

    /// The last conclusive result for each configuration: the object or a 404.
    pub(crate) fn known(&self) -> impl Iterator<Item = (&ConfigurationName, &ConfigurationRead)> {
        self.names.iter().zip(&self.known)
    }

    /// Whether any configuration trusts `ca` or could not be read.
    pub(crate) fn may_trust_ca(&self, ca: &Certificate) -> bool {
        self.latest().any(|(_, seen)| match seen {
            Ok(configuration) => configuration.trusts_ca(ca),
            Err(_) => true,
        })
    }
}

// === How long CAs have been trusted ===

/// When each CA, identified by its public key, was first seen in all webhook configurations. The time resets if a
/// configuration loses the CA.
#[derive(Debug, Default)]
pub(crate) struct TrustTimes(BTreeMap<Vec<u8>, Instant>);

impl TrustTimes {
    /// Records that exactly these public keys were in every bundle at the time `at`.
    pub(crate) fn record<'k>(&mut self, trusted: impl IntoIterator<Item = &'k [u8]>, at: Instant) {
        let earlier = std::mem::take(&mut self.0);
        for key in trusted {
            let since = earlier.get(key).copied().unwrap_or(at);
            self.0.insert(key.to_vec(), since);
        }
    }

    /// Whether the CA with this public key has been trusted for at least `time`, as of `at`.
    pub(crate) fn trusted_for(&self, key: &[u8], time: Duration, at: Instant) -> bool {
        let since = self.0.get(key);
        since.is_some_and(|since| at.duration_since(*since) >= time)
    }
}

// === The last good bundle ===

/// A copy of the Secret's CA bundle. It keeps the serving certificate trusted if the Secret loses that certificate's
/// CA, for example in a restore from a backup.
#[derive(Debug, Clone, Default)]
pub struct LastGoodBundle {
    signing: Option<Certificate>,
    bundle: Vec<Certificate>,
}

impl LastGoodBundle {
    /// Copies the Secret's bundle. If the Secret has lost the last signing CA, the old copy stays for as long as a
    /// webhook configuration trusts that CA.
    pub(crate) fn record(
        &mut self,
        contents: &Contents,
        now: OffsetDateTime,
        is_trusted: impl Fn(&Certificate) -> bool,
    ) {
        let Some(signing) = &contents.signing else {
            return;
        };
        let is_needed = self.signing.as_ref().is_some_and(is_trusted);
        if is_needed && self.is_missing_in(&contents.bundle, now) {
            return;
        }
        self.signing = Some(signing.certificate.clone());
        self.bundle.clone_from(&contents.bundle);
    }

    /// Whether `bundle` lacks the last signing CA, unless that CA expired. Rotation does not cause this: replicas see
    /// the new CA long before the old one is removed.
    pub(crate) fn is_missing_in(&self, bundle: &[Certificate], now: OffsetDateTime) -> bool {
        let signing = self.signing.as_ref();
        signing.is_some_and(|ca| !ca.is_expired(now) && !bundle.contains(ca))
    }

    pub(crate) fn bundle(&self) -> &[Certificate] {
        &self.bundle
    }

    /// Returns `contents`, plus the remembered CAs if the last signing CA is missing.
    pub(crate) fn added_to(&self, contents: &Contents, now: OffsetDateTime) -> Contents {
        let mut all = contents.clone();
        if self.is_missing_in(&all.bundle, now) {
            all.add_cas(&self.bundle);
        }
        all
    }
}

// === Bundles that were written ===

/// The CA bundle that a webhook configuration should have.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DesiredBundle {
    /// The configuration's uid, so that a recreated configuration starts without backoff.
    pub uid: String,
    pub bundle: Vec<u8>,
}

/// The last bundle written to each webhook configuration, by name.
#[derive(Debug, Default)]
pub(crate) struct BundleWrites(BTreeMap<String, (DesiredBundle, RevertBackoff)>);

impl BundleWrites {
    pub(crate) fn record(&mut self, name: &str, desired: DesiredBundle, now: Instant) {
        // Another bundle starts without backoff.
        let previous = match self.0.get(name) {
            Some((bundle, write)) if *bundle == desired => Some(write),
            _ => None,
        };
        let write = RevertBackoff::after(previous, now);
        self.0.insert(name.to_owned(), (desired, write));
    }

    /// The backoff, if this replica wrote the same bundle recently.
    pub(crate) fn backoff(
        &mut self,
        name: &str,
        desired: &DesiredBundle,
        now: Instant,
    ) -> Option<&mut RevertBackoff> {
        let (before, write) = self.0.get_mut(name)?;
        if before == desired && write.is_recent(now) {
            Some(write)
        } else {
            None
        }
    }

    /// True unless this replica recently wrote the configuration's bundle.
    pub(crate) fn is_stable(&self, name: &str, now: Instant) -> bool {
        let write = self.0.get(name);
        write.is_none_or(|(_, write)| !write.is_recent(now))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn trust_time_starts_when_a_ca_appears_and_restarts_after_a_gap() {
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let mut times = TrustTimes::default();
        let trusted_for = |times: &TrustTimes, key: &[u8], seconds| {
            times.trusted_for(key, Duration::from_secs(10), at(seconds))
        };
        times.record(Some(&b"next"[..]), at(0));
        times.record([&b"next"[..], b"other"], at(9));
        assert!(!trusted_for(&times, b"next", 9) && trusted_for(&times, b"next", 10));
        assert!(!trusted_for(&times, b"other", 10) && trusted_for(&times, b"other", 19));
        times.record(Some(&b"other"[..]), at(11));
        times.record([&b"next"[..], b"other"], at(12));
        assert!(!trusted_for(&times, b"next", 21) && trusted_for(&times, b"next", 22));
        assert!(trusted_for(&times, b"other", 19));
    }

    const NAME: &str = "MutatingWebhookConfiguration zonewise";

    fn bundle(uid: &str, bundle: &[u8]) -> DesiredBundle {
        DesiredBundle {
            uid: uid.to_owned(),
            bundle: bundle.to_vec(),
        }
    }

    /// The earliest time to rewrite a reverted bundle.
    fn due(writes: &mut BundleWrites, desired: &DesiredBundle, now: Instant) -> Instant {
        writes.backoff(NAME, desired, now).map_or(now, |write| {
            write.is_reverted = true;
            write.retry_at()
        })
    }

    #[tokio::test]
    async fn a_reverted_bundle_is_rewritten_with_backoff_until_it_stays() {
        let mut writes = BundleWrites::default();
        let mut now = Instant::now();
        let desired = bundle("u", b"a");
        let mut waited = Vec::new();
        for _ in 0..9 {
            let at = due(&mut writes, &desired, now);
            waited.push((at - now).as_secs());
            now = at;
            writes.record(NAME, desired.clone(), now);
        }
        assert_eq!(waited, [0, 1, 2, 4, 8, 16, 32, 60, 60]);
        for untried in [bundle("u", b"b"), bundle("v", b"a")] {
            assert_eq!(due(&mut writes, &untried, now), now);
        }
        assert!(!writes.is_stable(NAME, now + Duration::from_mins(1)));
        let later = now + Duration::from_mins(2);
        assert!(writes.is_stable(NAME, later));
        assert_eq!(due(&mut writes, &desired, later), later);
    }
}
