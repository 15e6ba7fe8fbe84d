//! Reports whether the webhook configurations trust a certificate that is loaded from files. Writes nothing.

use std::sync::Arc;
use std::time::Duration;

use kube::Client;
use rustls_pki_types::CertificateDer;
use time::OffsetDateTime;
use tokio::time::sleep;

use super::metrics::CertificateMetrics;
use super::state::ConfigurationCache;
use crate::certs::serving::CurrentCertificate;
use crate::change_log::ChangeLog;
use crate::webhook_configuration::{ConfigurationName, Trust, worst};

const INTERVAL: Duration = Duration::from_secs(5);

pub(crate) struct TrustMonitor {
    pub client: Client,
    pub configurations: Vec<ConfigurationName>,
    pub current: Arc<CurrentCertificate>,
    pub metrics: CertificateMetrics,
}

/// Polls the webhook configurations until the process exits.
pub(crate) async fn run(monitor: TrustMonitor) {
    let mut cache = ConfigurationCache::new(monitor.configurations.clone());
    let mut log = ChangeLog::default();
    loop {
        cache.refresh(&monitor.client).await;
        if let Some(serving) = monitor.current.get() {
            let trust = check(&cache, serving.chain(), OffsetDateTime::now_utc());
            monitor.report(trust, &mut log);
        }
        sleep(INTERVAL).await;
    }
}

/// Whether the last known configurations trust `chain`.
fn check(cache: &ConfigurationCache, chain: &[CertificateDer<'_>], now: OffsetDateTime) -> Trust {
    worst(cache.known().map(|(name, seen)| match seen {
        Ok(configuration) if configuration.uses_host_cas() => {
            Trust::Unknown("it uses the system CAs of the API server's host".to_owned())
        }
        seen => name.trust(seen, chain, now),
    }))
}

impl TrustMonitor {
    fn report(&self, trust: Trust, log: &mut ChangeLog) {
        let (trusted, state) = match trust {
            Trust::Trusted => (Some(true), Ok(())),
            Trust::Unknown(_) => (None, Ok(())),
            Trust::Distrusted(why) => (Some(false), Err(format!("is not trusted: {why}"))),
        };
        self.metrics.set_trusted(trusted);
        log.report("the serving certificate", state);
    }
}

#[cfg(test)]
mod tests {
    use base64::Engine as _;
    use base64::engine::general_purpose::STANDARD;
    use serde_json::json;

    use super::*;
    use crate::api::ApiError;
    use crate::certs::{self, read};
    use crate::webhook_configuration::Kind;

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
        assert!(matches!(check(&cache, &chain, now), Trust::Unknown(_)));
        let client =
            json!({"url": "https://127.0.0.1:1/mutate", "caBundle": STANDARD.encode(&made.ca)});
        let webhook = json!({"name": "a.zonewise.dev", "clientConfig": client});
        cache.record(vec![Ok(serde_json::from_value(
            json!({"metadata": {}, "webhooks": [webhook]}),
        )
        .unwrap())]);
        assert_eq!(check(&cache, &chain, now), Trust::Trusted);
        cache.record(vec![Err(ApiError::Transport("scripted".to_owned()))]);
        assert_eq!(check(&cache, &chain, now), Trust::Trusted);
        let expired = check(&cache, &chain, now + day * 2);
        assert!(matches!(expired, Trust::Distrusted(_)), "{expired:?}");
    }
}
