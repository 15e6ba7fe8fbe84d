//! Two replicas that lead at once.

use std::time::{Duration, Instant};

use futures::future::join;
use time::OffsetDateTime;
use zonewise_client::certs::{self, Validity};

use super::aging;
use super::env::{CertEnv, number};
use super::rotation::{Size, certificates_rotate, renewing};
use crate::support::env::say;
use crate::support::proxy::Proxy;
use crate::support::wait::{MAX_WAIT, within};

/// How long a replica must lead before it removes CAs from a webhook configuration.
const BEFORE_REMOVAL: Duration = Duration::from_secs(30);

/// The second rotation removes the first CA, after both have led for long enough to remove CAs.
const SIZE: Size = Size {
    time: Duration::ZERO,
    lifetimes: aging::LIFETIMES,
    min: [2, 3],
    is_aged: true,
};

/// Each replica has a Lease of its own, so both renew one Secret and write the same CA bundles.
pub async fn two_leaders_keep_certificates_trusted(env: &CertEnv) {
    env.permit_lease("second").await;
    let first = renewing(env, "a", &SIZE);
    let second = renewing(env, "b", &SIZE).with("--lease-name", "second");
    let both = [&first, &second];
    let proxy = Proxy::over(&both);
    let validity = Validity::issued_at(OffsetDateTime::now_utc(), time::Duration::HOUR);
    let foreign = certs::make_ca(validity).expect("a CA").certificate;
    env.install(proxy.port).await;
    env.register(proxy.port, foreign.as_bytes()).await;
    let began = Instant::now();
    for replica in both {
        replica.start().await;
    }
    let removed = within(
        BEFORE_REMOVAL + MAX_WAIT,
        "the foreign CA is removed",
        async || {
            let [bundle, _] = env.bundles().await?;
            let is_there = String::from_utf8_lossy(&bundle).contains(foreign.trim_end());
            (!is_there)
                .then(|| began.elapsed())
                .ok_or_else(|| "it is still there".to_owned())
        },
    );
    let (removed, ()) = join(removed, certificates_rotate(env, &both, &SIZE)).await;
    say(&format!("  a foreign CA was removed after {removed:.1?}"));
    assert!(removed >= BEFORE_REMOVAL);
    for replica in both {
        assert!(number(replica, "zonewise_leader", &[]) > 0.5, "it leads");
    }
}
