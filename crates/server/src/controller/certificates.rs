//! Self-managed certificates.
//!
//! One Secret holds a CA and a server certificate. The leader issues and renews both, and writes the CA bundle to the
//! webhook configurations. Every replica serves the Secret's certificate and checks that the configurations trust it.
//! Replicas poll these objects every few seconds ([`rules`]).
//!
//! - [`plan`](mod@plan) decides which certificates to issue. Updates of the Secret carry its resourceVersion, so if
//!   two leaders race, only one write succeeds. The other leader reads the Secret again.
//! - A replica switches to a new certificate once that certificate is trusted. It switches sooner if its current one is
//!   distrusted or about to expire. A missing or corrupt Secret causes no switch.
//! - The last signing CA stays in the bundle if the Secret is restored from a backup or replaced ([`state`]).
//! - The leader only updates configurations: its patch carries a uid and a resourceVersion, so it can't create one. If
//!   another tool keeps reverting the bundle, the leader backs off ([`state`]).
//!
//! Permissions, besides those for the [lease](super::lease): `create` on Secrets in zonewise's namespace, `get` and
//! `update` on this Secret, and `get` and `patch` on the named webhook configurations. With certificates from files,
//! [`trust_monitor`] needs only `get` on the configurations.

pub mod contents;
pub(crate) mod metrics;
pub mod plan;
pub mod rules;
pub(crate) mod secret;
pub mod state;
pub(crate) mod trust_monitor;

use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::Secret;
use kube::Client;
use time::OffsetDateTime;
use tokio::time::{Instant, sleep};
use zonewise_client::api::ApiError;
use zonewise_client::certs;
use zonewise_client::certs::read::Certificate;
use zonewise_client::certs::serving::ServingCertificate;
use zonewise_client::webhook_configuration::{ConfigurationName, Trust, WebhookConfiguration};

use self::contents::{Contents, Data, ServerCertificate};
use self::metrics::CertificateMetrics;
use self::plan::{CaStep, CertificatePlan, RenewalContext, plan};
use self::rules::CertificateRules;
use self::secret::SecretName;
use self::state::{BundleWrites, ConfigurationCache, DesiredBundle, LastGoodBundle, TrustTimes};
use self::trust_monitor::{Issuer, check};
use super::lease::Leadership;
use super::owner::OwnerDeployment;
use crate::change_log::ChangeLog;
use crate::current_certificate::CurrentCertificate;
use crate::telemetry::Readiness;

pub(crate) struct CertificateDeps {
    pub client: Client,
    pub secret: SecretName,
    pub rules: CertificateRules,
    /// The configurations that get the CA bundle.
    pub configurations: Vec<ConfigurationName>,
    /// The owner of the Secret.
    pub owner: Option<OwnerDeployment>,
    pub leadership: Leadership,
    pub current: Arc<CurrentCertificate>,
    /// Becomes ready once the serving certificate is trusted.
    pub readiness: Readiness,
    pub metrics: CertificateMetrics,
}

/// The minimum time between reconciliations.
const MIN_PAUSE: Duration = Duration::from_millis(100);

/// After this many reverts in a row, the leader warns that another tool manages the bundle.
const WARN_AFTER_REVERTS: u32 = 3;

/// How long a new leader leaves unknown CAs in a bundle. Replicas may need such a CA, because the former leader may
/// still write a certificate to the Secret. Adding a CA is never delayed.
const CA_REMOVAL_DELAY: Duration = Duration::from_secs(30);

/// The maximum time between reconciliations until the process is ready.
const PAUSE_BEFORE_READY: Duration = Duration::from_secs(1);

/// Reconciles until the process exits.
pub(crate) async fn run(certificates: CertificateDeps) {
    certificates
        .readiness
        .wait_for(format!("Secret {}", certificates.secret));
    let mut controller = CertificateController::new(certificates);
    loop {
        let wrote = controller.reconcile().await;
        controller.pause(wrote).await;
    }
}

struct CertificateController {
    deps: CertificateDeps,
    cache: ConfigurationCache,
    trust: TrustTimes,
    last_good: LastGoodBundle,
    writes: BundleWrites,
    /// The earliest time to rewrite a CA bundle that another tool reverted.
    next_write: Option<Instant>,
    has_been_trusted: bool,
    /// The current term as leader: its number, and when this controller first saw it.
    term: Option<(u64, Instant)>,
    log: ChangeLog,
}

#[derive(Debug, Clone, Copy)]
struct Moment {
    /// Wall-clock time, for certificate validity.
    time: OffsetDateTime,
    /// Monotonic time, for durations.
    clock: Instant,
}

impl Moment {
    fn now() -> Self {
        Self {
            time: OffsetDateTime::now_utc(),
            clock: Instant::now(),
        }
    }
}

/// The result of reconciling the Secret.
enum SecretSync {
    UpToDate,
    /// This replica or another client wrote the Secret, so it must be read again.
    Written,
    Failed,
}

impl CertificateController {
    fn new(deps: CertificateDeps) -> Self {
        Self {
            cache: ConfigurationCache::new(deps.configurations.clone()),
            deps,
            trust: TrustTimes::default(),
            last_good: LastGoodBundle::default(),
            writes: BundleWrites::default(),
            next_write: None,
            has_been_trusted: false,
            term: None,
            log: ChangeLog::default(),
        }
    }

    /// Returns whether to reconcile again at once: true after a write or a conflict.
    async fn reconcile(&mut self) -> bool {
        // Read the Secret last, so that it includes any CA that another leader just added to a configuration.
        self.cache.refresh(&self.deps.client).await;
        let secret = self.deps.secret.get(&self.deps.client).await;
        self.log_read_errors(&secret);

        let data = match &secret {
            Ok(Some(secret)) => secret::data(secret),
            Ok(None) | Err(_) => Data::new(),
        };
        let contents = Contents::read(&data);
        let now = Moment::now();
        self.record_trust(&contents, now);

        let problem = match &secret {
            Ok(_) => "has no certificate yet; the leader issues one",
            Err(_) => "can't be read",
        };
        self.serve(&contents, problem, now);

        // `needs_write` sets it again if a bundle still waits for its backoff.
        self.next_write = None;
        // An unreadable Secret is not a missing one, so the leader must not issue new certificates for it.
        let Ok(secret) = secret else {
            return false;
        };
        if !self.deps.leadership.is_leader() {
            return false;
        }
        self.lead(secret.as_ref(), &data, &contents, now.time).await
    }

    /// Waits until the next reconciliation is due, or the leader changes.
    async fn pause(&mut self, wrote: bool) {
        let interval = self.deps.rules.interval();
        let mut pause = if wrote {
            MIN_PAUSE
        } else if self.has_been_trusted {
            interval
        } else {
            interval.min(PAUSE_BEFORE_READY)
        };
        if let Some(next_write) = self.next_write {
            let until_write = (next_write - Instant::now()).max(MIN_PAUSE);
            pause = pause.min(until_write);
        }

        tokio::select! {
            () = self.deps.leadership.changed() => sleep(MIN_PAUSE).await,
            () = sleep(pause) => {}
        }
    }

    /// Logs each change in whether the Secret and the webhook configurations can be read.
    fn log_read_errors(&mut self, secret: &Result<Option<Secret>, ApiError>) {
        let unreadable =
            |failed: &ApiError| format!("can't be read: {}", failed.with_remedy("get it"));
        let problem = secret.as_ref().err().map(unreadable);
        self.log
            .report(&format!("Secret {}", self.deps.secret), problem);

        for (name, seen) in self.cache.latest() {
            let problem = match seen {
                Err(ApiError::NotFound(_)) => Some(
                    "does not exist, so its webhooks are not called; Helm creates it, zonewise does not"
                        .to_owned(),
                ),
                seen => seen.as_ref().err().map(unreadable),
            };
            self.log.report(&name.to_string(), problem);
        }
    }

    /// Records the CAs that are trusted by every existing webhook configuration.
    fn record_trust(&mut self, contents: &Contents, now: Moment) {
        let is_trusted = |ca: &Certificate| {
            self.cache.latest().all(|(_, seen)| match seen {
                Ok(configuration) => configuration.trusts_ca(ca),
                Err(failed) => matches!(failed, ApiError::NotFound(_)),
            })
        };
        let trusted = contents.bundle.iter().filter(|ca| is_trusted(ca));
        let keys = trusted.map(|ca| ca.public_key.as_slice());
        self.trust.record(keys, now.clock);
    }

    // === Every replica ===

    /// Serves the Secret's certificate and reports whether it is trusted. `problem` explains a missing certificate.
    fn serve(&mut self, contents: &Contents, problem: &str, now: Moment) {
        if let Some(server) = &contents.server
            && server.leaf.validity.contains(now.time)
        {
            self.switch_to(server, contents, now);
        }

        if let Some(ca) = &contents.signing {
            let until = ca.certificate.validity.until.unix_timestamp();
            let metrics = &self.deps.current.metrics;
            metrics.set_certificate_expiration("ca", until);
        }

        let cache = &self.cache;
        self.last_good
            .record(contents, now.time, |ca| cache.may_trust_ca(ca));
        // Use the last known configurations, so that expiry is detected even while the API server is down.
        let trust = match self.deps.current.get() {
            Some(serving) => check(self.cache.known(), serving.chain(), Issuer::Own, now.time),
            None => Trust::Distrusted(format!("Secret {} {problem}", self.deps.secret)),
        };
        self.report_trust(trust);
    }

    /// Switches to the Secret's certificate, unless the current one is safer.
    fn switch_to(&mut self, offered: &ServerCertificate, contents: &Contents, now: Moment) {
        if let Some(serving) = self.deps.current.get()
            && self.should_keep(&serving, offered, contents, now)
        {
            return;
        }

        let offered = &offered.serving;
        self.deps.current.replace(offered);
        let until = jiff::Timestamp::from_second(offered.not_after()).unwrap_or_default();
        tracing::info!(secret = %self.deps.secret, %until, "serving the certificate from the Secret");
    }

    /// Whether to keep `serving`. A working certificate stays until `offered` has been trusted for one polling
    /// interval, so that every API server has seen the new bundle.
    fn should_keep(
        &self,
        serving: &ServingCertificate,
        offered: &ServerCertificate,
        contents: &Contents,
        now: Moment,
    ) -> bool {
        if serving.chain() == offered.serving.chain() {
            return true;
        }

        let trust = |certificate: &ServingCertificate| {
            check(
                self.cache.latest(),
                certificate.chain(),
                Issuer::Own,
                now.time,
            )
        };
        // API servers already reject the current certificate, so a switch can do no harm.
        if matches!(trust(serving), Trust::Distrusted(_)) {
            return false;
        }
        let offered_trust = trust(&offered.serving);
        if matches!(offered_trust, Trust::Distrusted(_)) {
            return true;
        }

        // The current certificate may expire before a later reconciliation can confirm that the new one is trusted.
        let interval = self.deps.rules.interval();
        let soon = now.time + interval * 2;
        if serving.not_after() <= soon.unix_timestamp() {
            return false;
        }

        let has_propagated = |ca: &Certificate| {
            self.trust.trusted_for(&ca.public_key, interval, now.clock)
                && offered.is_from(ca, &self.deps.rules, now.time)
        };
        offered_trust != Trust::Trusted || !contents.bundle.iter().any(has_propagated)
    }

    /// Until the certificate is first trusted, problems appear in `/readyz` and not in the log.
    fn report_trust(&mut self, trust: Trust) {
        if self.has_been_trusted {
            trust_monitor::report(trust, &self.deps.metrics, &mut self.log);
            return;
        }
        self.deps.metrics.set_trusted(&trust);
        if let Trust::Distrusted(why) | Trust::Unknown(why) = trust {
            let what = format!("the API server to trust the certificate: {why}");
            self.deps.readiness.wait_for(what);
            return;
        }
        self.has_been_trusted = true;
        self.deps.readiness.stop_waiting();
        tracing::info!("the webhook configurations trust the serving certificate");
    }

    // === The leader ===

    /// Updates the Secret, or else the CA bundles. Returns whether to reconcile again at once.
    async fn lead(
        &mut self,
        secret: Option<&Secret>,
        data: &Data,
        contents: &Contents,
        now: OffsetDateTime,
    ) -> bool {
        self.log_replaced(contents, now);
        match self.sync_secret(secret, data, contents, now).await {
            // Bundles are written only from a Secret that was read back, never from one that may have lost a race.
            SecretSync::Written => true,
            // Without a signing CA there is no useful bundle to write.
            SecretSync::Failed if contents.signing.is_none() => false,
            SecretSync::UpToDate | SecretSync::Failed => {
                let trusted = self.last_good.added_to(contents, now);
                self.sync_bundles(&trusted, now).await
            }
        }
    }

    fn log_replaced(&mut self, contents: &Contents, now: OffsetDateTime) {
        let is_missing = self.last_good.is_missing_in(&contents.bundle, now);
        let mut problem = None;
        if is_missing && contents.signing.is_some() {
            let text = "was replaced: it lacks the serving certificate's CA; that CA stays trusted";
            problem = Some(text.to_owned());
        }
        let subject = format!("the bundle of Secret {}", self.deps.secret);
        self.log.report(&subject, problem);
    }

    /// Writes the Secret if its data or its owner must change.
    async fn sync_secret(
        &mut self,
        secret: Option<&Secret>,
        data: &Data,
        contents: &Contents,
        now: OffsetDateTime,
    ) -> SecretSync {
        let context = RenewalContext {
            now,
            next_is_trusted: self.next_is_trusted(contents),
            last_good: &self.last_good,
        };
        let due = plan(contents, &self.deps.rules, &context);
        let after = match plan::apply(&due, contents, &self.deps.rules, &context) {
            Ok(after) => {
                self.log.report("a certificate", None);
                after
            }
            Err(problem) => {
                self.count(&due, "failed");
                let problem = format!("can't be issued: {problem}");
                self.log.report("a certificate", Some(problem));
                return SecretSync::Failed;
            }
        };

        let desired = after.merged_into(data);
        let client = &self.deps.client;
        let mut updated = match secret {
            Some(secret) => secret.clone(),
            None => self.deps.secret.empty(),
        };
        if let Some(owner) = &self.deps.owner
            && !owner.owns(&updated.metadata)
        {
            owner
                .add_to(&mut updated.metadata, client, &mut self.log)
                .await;
        }
        // The metadata differs if the owner was just added.
        if desired == *data && secret.is_some_and(|secret| secret.metadata == updated.metadata) {
            return SecretSync::UpToDate;
        }

        let written = self.deps.secret.put(client, updated, &desired).await;
        let is_immutable = secret.is_some_and(|secret| secret.immutable == Some(true));
        self.on_secret_write(written, is_immutable, &due, &after)
    }

    fn next_is_trusted(&self, contents: &Contents) -> bool {
        let Some(next) = &contents.next else {
            return false;
        };
        let key = &next.certificate.public_key;
        self.trust
            .trusted_for(key, self.deps.rules.overlap(), Instant::now())
    }

    /// Counts and logs the result of writing the Secret. `after` is what the write was meant to store.
    fn on_secret_write(
        &mut self,
        written: Result<(), ApiError>,
        is_immutable: bool,
        due: &CertificatePlan,
        after: &Contents,
    ) -> SecretSync {
        let subject = format!("writing Secret {}", self.deps.secret);
        match written {
            Ok(()) => {
                self.count(due, "renewed");
                self.log.report(&subject, None);
                log_step(due, after, &self.deps.secret);
                SecretSync::Written
            }
            // Another client wrote first. The next reconciliation plans again.
            Err(ApiError::Conflict(_)) => SecretSync::Written,
            // `put` reports a deleted Secret as a conflict, so here the creation failed, as in a deleted namespace.
            Err(ApiError::NotFound(_)) => SecretSync::Failed,
            Err(failed) => {
                self.count(due, "failed");
                let why = write_error(&failed, is_immutable);
                self.log.report(&subject, Some(format!("fails: {why}")));
                SecretSync::Failed
            }
        }
    }

    fn count(&self, due: &CertificatePlan, result: &'static str) {
        if due.ca != CaStep::Keep {
            self.deps.metrics.count_renewal("ca", result);
        }
        if due.server.is_some() {
            self.deps.metrics.count_renewal("serving", result);
        }
    }

    /// Writes the bundle to each configuration that lacks it. Returns whether any configuration changed.
    async fn sync_bundles(&mut self, trusted: &Contents, now: OffsetDateTime) -> bool {
        let may_remove_cas = self.has_led_for(CA_REMOVAL_DELAY);
        let mut readable = Vec::new();
        for (name, read) in self.cache.latest() {
            if let Ok(configuration) = read {
                readable.push((name.clone(), configuration.clone()));
            }
        }

        let mut wrote = false;
        for (name, configuration) in readable {
            let mut trusted = trusted.clone();
            // The former leader may have just added a CA that this replica has not seen in the Secret.
            if !may_remove_cas {
                let mut others = configuration.cas();
                others.retain(|ca| !ca.is_expired(now) && !trusted.bundle.contains(ca));
                trusted.bundle.extend(others);
            }

            let desired = DesiredBundle {
                uid: configuration.metadata.uid.clone().unwrap_or_default(),
                bundle: trusted.bundle_pem().into_bytes(),
            };
            if !self.needs_write(&name, &configuration, &desired, Instant::now()) {
                continue;
            }

            let client = &self.deps.client;
            let put = name
                .set_ca_bundle(client, &configuration, &desired.bundle)
                .await;
            wrote |= self.on_bundle_write(&name, desired, put);
        }
        wrote
    }

    /// Whether the current term has lasted for `duration`, counted from the first call in that term.
    fn has_led_for(&mut self, duration: Duration) -> bool {
        let Some(current) = self.deps.leadership.term() else {
            self.term = None;
            return false;
        };
        let since = match self.term {
            Some((known, since)) if known == current => since,
            _ => Instant::now(),
        };
        self.term = Some((current, since));
        since.elapsed() >= duration
    }

    /// Whether the configuration lacks the bundle and the backoff allows a write.
    fn needs_write(
        &mut self,
        name: &ConfigurationName,
        configuration: &WebhookConfiguration,
        desired: &DesiredBundle,
        now: Instant,
    ) -> bool {
        let name = name.to_string();
        let subject = format!("the CA bundle in {name}");
        if configuration.has_bundle(&desired.bundle) {
            // Another tool may still revert a recent write, so the warning ends only once the bundle has lasted.
            if self.writes.is_stable(&name, now) {
                self.log.report(&subject, None);
            }
            return false;
        }

        let Some(backoff) = self.writes.backoff(&name, desired, now) else {
            return true;
        };
        // This replica wrote the same bundle recently, so something has reverted it. That counts once for each write.
        if !backoff.is_reverted {
            backoff.is_reverted = true;
            self.deps.metrics.count_revert();
        }
        if backoff.times >= WARN_AFTER_REVERTS {
            let problem = "is reverted after each write, retrying with backoff: find the responsible \
                           tool in managedFields, and make it ignore webhooks[].clientConfig.caBundle";
            self.log.report(&subject, Some(problem.to_owned()));
        }

        let due = backoff.retry_at();
        if due <= now {
            return true;
        }
        if self.next_write.is_none_or(|next| due < next) {
            self.next_write = Some(due);
        }
        false
    }

    /// Returns whether the configuration changed, by this write or by another client's.
    fn on_bundle_write(
        &mut self,
        name: &ConfigurationName,
        desired: DesiredBundle,
        put: Result<(), ApiError>,
    ) -> bool {
        let subject = format!("the CA bundle of {name}");
        match put {
            Ok(()) => {
                self.deps.metrics.count_bundle("stored");
                self.writes
                    .record(&name.to_string(), desired, Instant::now());
                self.log.report(&subject, None);
                tracing::info!(configuration = %name, "CA bundle written");
                true
            }
            // Another client changed or deleted the configuration after it was read.
            Err(ApiError::Conflict(_) | ApiError::NotFound(_)) => {
                self.deps.metrics.count_bundle("conflict");
                true
            }
            Err(failed) => {
                self.deps.metrics.count_bundle("failed");
                let problem = failed.with_remedy("patch it");
                self.log
                    .report(&subject, Some(format!("can't be written: {problem}")));
                false
            }
        }
    }
}

/// Why the Secret can't be written, and what to do.
fn write_error(failed: &ApiError, is_immutable: bool) -> String {
    match failed {
        ApiError::Invalid(problem) if is_immutable => format!(
            "{problem}; it is immutable, so delete it: zonewise recreates it, and replicas keep serving"
        ),
        failed => failed.with_remedy("create secrets, and to update this one"),
    }
}

/// Logs a write of the Secret, with the reasons in `due` and the CAs in `after`.
fn log_step(due: &CertificatePlan, after: &Contents, secret: &SecretName) {
    let fingerprint = |ca: &Option<contents::Ca>| match ca {
        Some(ca) => certs::fingerprint(&ca.certificate.public_key),
        None => String::new(),
    };
    let what = match due.ca {
        CaStep::Keep => "the CAs are unchanged",
        CaStep::Bootstrap => "a new CA signs, because the Secret had no CA that API servers accept",
        CaStep::CreateNext => "the next CA is created; it signs once all configurations trust it",
        CaStep::PromoteNext => "the next CA signs from now on",
    };
    tracing::info!(
        %secret,
        ca = fingerprint(&after.signing),
        next_ca = fingerprint(&after.next),
        renewal_reason = due.server.unwrap_or_default(),
        "certificates written: {what}"
    );
}

#[cfg(test)]
mod tests;
