//! Reports whether the webhook configurations trust the serving certificate. The certificate may be self-managed or
//! loaded from files. Writes nothing.

use std::sync::Arc;
use std::time::Duration;

use kube::Client;
use rustls_pki_types::CertificateDer;
use time::OffsetDateTime;
use tokio::time::sleep;

use super::metrics::CertificateMetrics;
use super::state::{ConfigurationCache, ConfigurationRead};
use crate::change_log::ChangeLog;
use crate::current_certificate::CurrentCertificate;
use zonewise_client::webhook_configuration::{ConfigurationName, Trust, worst};

const INTERVAL: Duration = Duration::from_secs(5);

/// Checks periodically that the webhook configurations trust a certificate that was loaded from files. Runs until the
/// process exits.
pub(crate) async fn run(
    client: Client,
    mut cache: ConfigurationCache,
    current: Arc<CurrentCertificate>,
    metrics: CertificateMetrics,
) {
    let mut log = ChangeLog::default();
    loop {
        cache.refresh(&client).await;
        if let Some(serving) = current.get() {
            let now = OffsetDateTime::now_utc();
            let trust = check(cache.known(), serving.chain(), Issuer::External, now);
            report(trust, &metrics, &mut log);
        }
        sleep(INTERVAL).await;
    }
}

/// The CA that signed the serving certificate.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Issuer {
    /// zonewise's own CA. The API server trusts it only through a CA bundle.
    Own,
    /// Any other CA. It may be a system CA of the API server's host.
    External,
}

/// Whether all `configurations` trust `chain`.
pub(super) fn check<'a>(
    configurations: impl Iterator<Item = (&'a ConfigurationName, &'a ConfigurationRead)>,
    chain: &[CertificateDer<'_>],
    issuer: Issuer,
    now: OffsetDateTime,
) -> Trust {
    worst(configurations.map(|(name, read)| match read {
        Ok(configuration) if issuer == Issuer::External && configuration.uses_host_cas() => {
            Trust::Unknown("it uses the system CAs of the API server's host".to_owned())
        }
        read => name.trust(read, chain, now),
    }))
}

/// Updates the metric, and logs when trust is lost or restored.
pub(super) fn report(trust: Trust, metrics: &CertificateMetrics, log: &mut ChangeLog) {
    metrics.set_trusted(&trust);
    let problem = match trust {
        Trust::Trusted | Trust::Unknown(_) => None,
        Trust::Distrusted(why) => Some(format!("is not trusted: {why}")),
    };
    log.report("the serving certificate", problem);
}

#[cfg(test)]
mod tests {
    use base64::Engine as _;
    use base64::engine::general_purpose::STANDARD;
    use serde_json::json;

    use super::*;
    use zonewise_client::api::ApiError;
    use zonewise_client::certs::{self, read};
    use zonewise_client::webhook_configuration::Kind;

    #[test]
    fn during_an_outage_trust_uses_the_last_configuration_and_the_current_time() {
        let day = time::Duration::DAY;
        let made = certs::generate(&["127.0.0.1".to_owned()], day).unwrap();
        let chain = read::certificates(made.certificate.as_bytes()).0;
        let chain = [chain[0].der.clone()];
        let mut cache = ConfigurationCache::new(vec![ConfigurationName {
            kind: Kind::Mutating,
            name: "zonewise".to_owned(),
        }]);
        let now = OffsetDateTime::now_utc();
        let trust =
            |cache: &ConfigurationCache, now| check(cache.known(), &chain, Issuer::External, now);
        assert!(matches!(trust(&cache, now), Trust::Unknown(_)));
        let client =
            json!({"url": "https://127.0.0.1:1/mutate", "caBundle": STANDARD.encode(&made.ca)});
        let webhook = json!({"name": "a.zonewise.dev", "clientConfig": client});
        cache.record(vec![Ok(serde_json::from_value(
            json!({"metadata": {}, "webhooks": [webhook]}),
        )
        .unwrap())]);
        assert_eq!(trust(&cache, now), Trust::Trusted);
        cache.record(vec![Err(ApiError::Transport("scripted".to_owned()))]);
        assert_eq!(trust(&cache, now), Trust::Trusted);
        let expired = trust(&cache, now + day * 2);
        assert!(matches!(expired, Trust::Distrusted(_)), "{expired:?}");
    }
}
