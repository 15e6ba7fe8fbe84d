//! Reports whether the webhook configurations trust a certificate that is loaded from files. Writes nothing.

use std::sync::Arc;
use std::time::Duration;

use kube::Client;
use rustls_pki_types::CertificateDer;
use time::OffsetDateTime;
use tokio::time::sleep;

use super::metrics::CertificateMetrics;
use super::state::SeenConfigurations;
use crate::certs::serving::CurrentCertificate;
use crate::change_log::ChangeLog;
use crate::webhook_configuration::{ConfigurationName, Trust, worst};

const INTERVAL: Duration = Duration::from_secs(5);

/// What it works with.
pub(crate) struct Watching {
    /// The API server.
    pub client: Client,
    /// What is looked at.
    pub configurations: Vec<ConfigurationName>,
    /// What is served.
    pub current: Arc<CurrentCertificate>,
    /// Where it is told.
    pub metrics: CertificateMetrics,
}

/// Looks until the process ends.
pub(crate) async fn run(watching: Watching) {
    let mut looks = SeenConfigurations::new(watching.configurations.clone());
    let mut log = ChangeLog::default();
    loop {
        looks.look(&watching.client).await;
        if let Some(serving) = watching.current.get() {
            let trust = judge(&looks, serving.chain(), OffsetDateTime::now_utc());
            watching.tell(trust, &mut log);
        }
        sleep(INTERVAL).await;
    }
}

/// Whether a chain is trusted by what was last seen.
fn judge(looks: &SeenConfigurations, chain: &[CertificateDer<'_>], now: OffsetDateTime) -> Trust {
    worst(looks.last().map(|(name, seen)| match seen {
        Ok(configuration) if configuration.uses_host_cas() => {
            Trust::Unknown("it goes by the CAs of the API server's host".to_owned())
        }
        seen => name.trust(seen, chain, now),
    }))
}

impl Watching {
    fn tell(&self, trust: Trust, log: &mut ChangeLog) {
        let (trusted, state) = match trust {
            Trust::Trusted => (Some(true), Ok(())),
            Trust::Unknown(_) => (None, Ok(())),
            Trust::Distrusted(why) => (Some(false), Err(format!("is not trusted: {why}"))),
        };
        self.metrics.set_trusted(trusted);
        log.note("the certificate that is served", state);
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
    fn while_the_api_server_is_away_trust_goes_by_what_was_last_seen_and_by_the_clock() {
        let day = time::Duration::DAY;
        let made = certs::generate(&["127.0.0.1".to_owned()], day).unwrap();
        let chain = read::certificates(made.certificate.as_bytes()).0;
        let chain = [chain[0].der.clone()];
        let mut looks = SeenConfigurations::new(vec![ConfigurationName {
            kind: Kind::Mutating,
            name: "zonewise".to_owned(),
        }]);
        let now = OffsetDateTime::now_utc();
        assert!(matches!(judge(&looks, &chain, now), Trust::Unknown(_)));
        let client =
            json!({"url": "https://127.0.0.1:1/mutate", "caBundle": STANDARD.encode(&made.ca)});
        let webhook = json!({"name": "a.zonewise.dev", "clientConfig": client});
        looks.note(vec![Ok(serde_json::from_value(
            json!({"metadata": {}, "webhooks": [webhook]}),
        )
        .unwrap())]);
        assert_eq!(judge(&looks, &chain, now), Trust::Trusted);
        looks.note(vec![Err(ApiError::Unanswered("scripted".to_owned()))]);
        assert_eq!(judge(&looks, &chain, now), Trust::Trusted);
        let over = judge(&looks, &chain, now + day * 2);
        assert!(matches!(over, Trust::Distrusted(_)), "{over:?}");
    }
}
