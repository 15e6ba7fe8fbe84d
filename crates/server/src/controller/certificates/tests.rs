//! Tests which certificate a replica serves and what it reports, without an API server.

use std::convert::Infallible;
use std::sync::Mutex;

use http_body_util::Full;
use hyper::body::Bytes;
use hyper::{Request, Response};
use kube::client::Body;
use prometheus_client::registry::Registry;
use serde_json::json;

use super::state::ConfigurationRead;
use super::*;
use crate::controller::lease::{Elector, LeaseSettings};
use crate::telemetry::Metrics;
use zonewise_client::webhook_configuration::Kind;

const NAME: &str = "zonewise.zonewise.svc";

struct CertificateReplica {
    controller: CertificateController,
    /// The paths of its API requests.
    requested: Arc<Mutex<Vec<String>>>,
    registry: Registry,
    began: Instant,
}

/// A replica that has not read anything yet.
fn replica() -> CertificateReplica {
    let requested = Arc::new(Mutex::new(Vec::new()));
    let paths = requested.clone();
    let client = Client::new(
        tower::service_fn(move |request: Request<Body>| {
            paths.lock().unwrap().push(request.uri().path().to_owned());
            std::future::ready(Ok::<_, Infallible>(Response::new(Full::<Bytes>::default())))
        }),
        "zonewise",
    );
    let mut registry = Registry::default();
    let serving_metrics = Metrics::register(&mut registry);
    let settings = LeaseSettings::new("zonewise", "zonewise", "z-0");
    let controller = CertificateController::new(CertificateDeps {
        secret: SecretName {
            namespace: "zonewise".to_owned(),
            name: "certificates".to_owned(),
        },
        rules: rules(),
        configurations: vec![ConfigurationName {
            kind: Kind::Mutating,
            name: "zonewise".to_owned(),
        }],
        owner: None,
        leadership: Elector::new(client.clone(), settings).leadership(),
        current: CurrentCertificate::none(serving_metrics),
        readiness: Readiness::default(),
        metrics: CertificateMetrics::register_all(&mut registry),
        client,
    });
    CertificateReplica {
        controller,
        requested,
        registry,
        began: Instant::now(),
    }
}

fn rules() -> CertificateRules {
    let hour = Duration::from_hours(1);
    let day = Duration::from_hours(24);
    CertificateRules::new(vec![NAME.to_owned()], hour, day).unwrap()
}

fn now() -> OffsetDateTime {
    OffsetDateTime::from_unix_timestamp(1_800_000_000).unwrap()
}

/// The contents that a leader issues for an empty Secret.
fn issue() -> Contents {
    let last_good = LastGoodBundle::default();
    let context = RenewalContext {
        now: now(),
        next_is_trusted: false,
        last_good: &last_good,
    };
    let nothing = Contents::default();
    let due = plan(&nothing, &rules(), &context);
    plan::apply(&due, &nothing, &rules(), &context).unwrap()
}

/// A webhook configuration that trusts all CAs of these Secrets.
fn trusting(all: &[&Contents]) -> WebhookConfiguration {
    use base64::Engine as _;
    let bundle: String = all.iter().map(|contents| contents.bundle_pem()).collect();
    let bundle = base64::engine::general_purpose::STANDARD.encode(bundle);
    let service = json!({"name": "zonewise", "namespace": "zonewise"});
    serde_json::from_value(json!({"metadata": {}, "webhooks": [{
        "name": "endpointslices.zonewise.dev",
        "clientConfig": {"caBundle": bundle, "service": service},
    }]}))
    .unwrap()
}

fn outage() -> ConfigurationRead {
    Err(ApiError::Transport("scripted".to_owned()))
}

impl CertificateReplica {
    /// Shows the replica a Secret and a webhook configuration, `after` seconds from the start.
    fn see(&mut self, contents: &Contents, seen: ConfigurationRead, after: u64) {
        self.controller.cache.record(vec![seen]);
        let after = Duration::from_secs(after);
        let now = Moment {
            time: now() + after,
            clock: self.began + after,
        };
        self.controller.record_trust(contents, now);
        self.controller.serve(contents, "is empty", now);
    }

    fn serves(&self, contents: &Contents) -> bool {
        let serving = self.controller.deps.current.get().unwrap();
        serving.chain() == contents.server.as_ref().unwrap().serving.chain()
    }

    fn trusted(&self) -> Option<String> {
        let mut text = String::new();
        prometheus_client::encoding::text::encode(&mut text, &self.registry).unwrap();
        let mut lines = text.lines();
        lines.find_map(|line| {
            Some(
                line.strip_prefix("zonewise_certificate_trusted ")?
                    .to_owned(),
            )
        })
    }
}

/// The certificate lifetime in these tests, in seconds.
const HOUR: u64 = 3600;

#[tokio::test]
async fn the_serving_certificate_stays_until_the_new_one_is_trusted_everywhere() {
    let own = issue();
    let mut other = issue();
    let mut replica = replica();
    replica.see(&own, Ok(trusting(&[&own])), 0);
    assert!(replica.serves(&own));
    for not_trusting in [outage(), Ok(trusting(&[&own]))] {
        replica.see(&other, not_trusting, 5);
        assert!(replica.serves(&own));
    }
    other.add_cas(&own.bundle);
    for (after, switches) in [(10, false), (14, false), (15, true)] {
        replica.see(&other, Ok(trusting(&[&own, &other])), after);
        assert_eq!(
            replica.serves(&other),
            switches,
            "after {after} s: API servers get one interval to see the bundle"
        );
    }
}

#[tokio::test]
async fn switching_to_an_older_certificate_remembers_the_newer_ca() {
    let older = issue();
    let mut newer = issue();
    let mut replica = replica();
    newer.add_cas(&older.bundle);
    replica.see(&newer, Ok(trusting(&[&newer])), 0);
    for after in [5, 10] {
        replica.see(&older, Ok(trusting(&[&newer])), after);
    }
    assert!(replica.serves(&older), "trusted for one interval");
    let last_good = &replica.controller.last_good;
    let time = now() + Duration::from_secs(10);
    assert!(last_good.is_missing_in(&older.bundle, time));
    let all = last_good.added_to(&older, time);
    assert!(all.bundle.contains(&newer.bundle[0]));
    // The configuration drops the newer CA, so the replica can forget it.
    replica.see(&older, Ok(trusting(&[&older])), 15);
    let last_good = &replica.controller.last_good;
    assert!(!last_good.is_missing_in(&older.bundle, time));
}

#[tokio::test]
async fn a_distrusted_certificate_is_replaced_at_once() {
    let own = issue();
    let other = issue();
    let mut replica = replica();
    replica.see(&own, Ok(trusting(&[&own])), 0);
    replica.see(&other, Ok(trusting(&[&other])), 5);
    assert!(replica.serves(&other));
}

#[tokio::test]
async fn an_expiring_certificate_is_replaced_even_if_trust_is_unknown() {
    let own = issue();
    let other = issue();
    let mut replica = replica();
    replica.see(&own, Ok(trusting(&[&own])), 2 * HOUR / 3);
    let renewed = Contents {
        server: renewed(&other, 2 * HOUR / 3),
        ..other
    };
    replica.see(&renewed, outage(), HOUR - 11);
    assert!(replica.serves(&own));
    replica.see(&renewed, Ok(trusting(&[&own])), HOUR - 2);
    assert!(replica.serves(&own), "the other is known to be distrusted");
    replica.see(&renewed, outage(), HOUR - 1);
    assert!(replica.serves(&renewed));
}

/// A new certificate from the same CA, issued `after` seconds from the start.
fn renewed(contents: &Contents, after: u64) -> Option<ServerCertificate> {
    let context = RenewalContext {
        now: now() + Duration::from_secs(after),
        next_is_trusted: false,
        last_good: &LastGoodBundle::default(),
    };
    let due = plan(contents, &rules(), &context);
    let after = plan::apply(&due, contents, &rules(), &context);
    after.unwrap().server
}

#[tokio::test]
async fn an_expired_certificate_is_distrusted_during_an_api_server_outage() {
    let own = issue();
    let mut replica = replica();
    replica.see(&own, Ok(trusting(&[&own])), 0);
    assert_eq!(replica.trusted().as_deref(), Some("1"));
    let nothing = Contents::default();
    replica.see(&nothing, outage(), HOUR - 1);
    assert_eq!(
        replica.trusted().as_deref(),
        Some("1"),
        "nothing says otherwise"
    );
    replica.see(&nothing, outage(), HOUR + 1);
    assert_eq!(replica.trusted().as_deref(), Some("0"));
}

/// Otherwise a leader could remove a CA that another leader added between the two reads.
#[tokio::test]
async fn the_secret_is_read_after_the_webhook_configurations() {
    let mut replica = replica();
    replica.controller.reconcile().await;
    let requested = replica.requested.lock().unwrap();
    let kinds = requested.iter().filter_map(|path| path.rsplit('/').nth(1));
    let kinds: Vec<_> = kinds.collect();
    assert_eq!(kinds, ["mutatingwebhookconfigurations", "secrets"]);
}

#[test]
fn a_failed_secret_write_names_the_matching_remedy() {
    let problem = || "scripted".to_owned();
    let immutable = write_error(&ApiError::Invalid(problem()), true);
    assert!(immutable.contains("so delete it"), "{immutable}");
    let refused = write_error(&ApiError::Forbidden(problem()), true);
    assert!(refused.ends_with("needs permission to create secrets, and to update this one"));
    assert_eq!(
        write_error(&ApiError::Status(500, problem()), false),
        "scripted (500)"
    );
}

#[tokio::test]
async fn a_secret_that_no_deployment_can_own_is_written_once() {
    let contents = issue();
    let mut replica = replica();
    // The fake API server sends empty responses, so this Deployment can't be read.
    replica.controller.deps.owner = Some(OwnerDeployment {
        namespace: "zonewise".to_owned(),
        name: "zonewise".to_owned(),
    });
    let data = contents.merged_into(&Data::new());
    let secret = replica.controller.deps.secret.empty();
    let kept = replica
        .controller
        .sync_secret(Some(&secret), &data, &contents, now());
    assert!(matches!(kept.await, SecretSync::UpToDate));
}
