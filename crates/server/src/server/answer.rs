//! Answers an admission request: inline for a small body, on a blocking thread for a large one.

use std::panic::AssertUnwindSafe;

use axum::body::Bytes;
use axum::extract::Request;
use tokio::time::{Instant, timeout_at};
use zonewise_hints::webhook::answer::{Answer, ValidationNotice};
use zonewise_hints::webhook::decision_log::DecisionLogEntry;
use zonewise_hints::webhook::{mutate, validate};

use super::app::App;
use super::budget::{LARGE, Reservation};
use super::request::RequestError;
use crate::telemetry::Labels;

/// Its name is the value of the `webhook` label in metrics.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub(super) enum WebhookKind {
    Mutate,
    Validate,
}

/// Reads a review and answers it before `deadline`.
pub(super) async fn answer(
    app: &App,
    webhook: WebhookKind,
    request: Request,
    deadline: Instant,
) -> Result<Bytes, RequestError> {
    let (body, memory) = app.bodies.read(request, deadline).await?;
    let start = Instant::now();
    let output = if body.len() > LARGE {
        review_large(app.clone(), webhook, body, memory, deadline).await
    } else {
        review(app, webhook, body, memory, deadline)
    }?;
    app.metrics.count_admission(&output.labels, start.elapsed());
    if let Some(decided) = output.decided {
        decided.log();
    }
    if let Some(notice) = output.notice {
        notice.log();
    }
    Ok(output.answer)
}

/// A response body, plus the metric labels and log entries to record. Memory for the body is already reserved.
struct ReviewOutput {
    labels: Labels<4>,
    decided: Option<DecisionLogEntry>,
    notice: Option<ValidationNotice>,
    answer: Bytes,
}

/// Reviews on a blocking thread. The largest bodies take 100 ms or more, and the runtime has only one worker per CPU.
async fn review_large(
    app: App,
    webhook: WebhookKind,
    body: Bytes,
    memory: Reservation,
    deadline: Instant,
) -> Result<ReviewOutput, RequestError> {
    let permit = app.bodies.permits.clone().acquire_owned();
    let permit = timeout_at(deadline, permit)
        .await
        .map_err(|_| RequestError::Overdue)?;
    let work = tokio::task::spawn_blocking(move || {
        let output = review(&app, webhook, body, memory, deadline);
        drop(permit);
        output
    });
    timeout_at(deadline, work)
        .await
        .map_err(|_| RequestError::Overdue)?
        .map_err(|_| RequestError::Panicked)?
}

/// Answers the review in `body`. The response keeps its memory reserved until it is sent.
fn review(
    app: &App,
    webhook: WebhookKind,
    body: Bytes,
    mut memory: Reservation,
    deadline: Instant,
) -> Result<ReviewOutput, RequestError> {
    // The deadline can pass while a large body waits for its thread, and nobody would read the answer.
    if Instant::now() >= deadline {
        return Err(RequestError::Overdue);
    }
    let answer = answer_or_allow(app, webhook, &body)?;
    // The request is freed first, because the response takes over its reservation.
    drop(body);
    memory.resize(answer.body.len())?;
    Ok(ReviewOutput {
        labels: [
            ("webhook", webhook.into()),
            ("operation", answer.operation.as_str()),
            ("decision", answer.decision),
            ("reason", answer.reason),
        ],
        decided: answer.log_entry,
        notice: answer.notice,
        answer: Bytes::from_owner(ReservedBody {
            answer: answer.body,
            _memory: memory,
        }),
    })
}

/// Keeps a response's memory reserved while the connection holds any part of the response.
struct ReservedBody {
    answer: Vec<u8>,
    _memory: Reservation,
}

impl AsRef<[u8]> for ReservedBody {
    fn as_ref(&self) -> &[u8] {
        &self.answer
    }
}

/// Catches a panic and allows the write unchanged. Unwinding is safe because it leaves no shared state half updated.
fn answer_or_allow(app: &App, webhook: WebhookKind, body: &[u8]) -> Result<Answer, RequestError> {
    let answer = std::panic::catch_unwind(AssertUnwindSafe(|| match webhook {
        WebhookKind::Mutate => mutate::mutate(body, &app.cluster, &app.settings),
        WebhookKind::Validate => validate::validate(body, &app.cluster, &app.settings),
    }));
    if let Ok(answer) = answer {
        return Ok(answer?);
    }

    // The fallback parses the request again to find its uid, so it can panic too.
    let allowed = std::panic::catch_unwind(|| match webhook {
        WebhookKind::Mutate => mutate::allow_untouched(body),
        WebhookKind::Validate => validate::allow_unvalidated(body),
    });
    match allowed {
        Ok(Some(answer)) => Ok(answer),
        Ok(None) | Err(_) => Err(RequestError::Panicked),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::Ordering;
    use std::time::Duration;

    use axum::body::Body;
    use axum::http::header;
    use futures::FutureExt as _;
    use jiff::Timestamp;
    use prometheus_client::registry::Registry;
    use serde_json::json;
    use zonewise_files::Objects;
    use zonewise_hints::cluster::store::StoreRules;
    use zonewise_hints::settings::{Settings, Validation};

    use super::*;
    use crate::builders::{Build as _, endpoint, node, service, slice};
    use crate::server::request::BodyLimits;
    use crate::telemetry::{Metrics, Readiness};

    fn app(in_flight: usize) -> App {
        let objects = Objects {
            nodes: ["a", "b"].map(|zone| node(zone, zone, 4)).into(),
            services: vec![service("web").mode("Auto")],
            ..Objects::default()
        };
        let writer = objects.load(StoreRules::default(), Timestamp::UNIX_EPOCH);
        App {
            cluster: writer.cluster(),
            settings: Arc::new(Settings::default()),
            metrics: Metrics::register(&mut Registry::default()),
            readiness: Readiness::default(),
            bodies: BodyLimits::new(in_flight, in_flight, Duration::from_hours(1)),
        }
    }

    /// A review of a slice of `shop/web`, padded with spaces to `length`. The response is longer than the unpadded
    /// request.
    fn review(length: usize) -> Request {
        let zone = |i: usize| if i.is_multiple_of(2) { "a" } else { "b" };
        let endpoints = (0..20).map(|i| endpoint(i).in_zone(zone(i)));
        let slice = slice("web-1", "web", endpoints);
        let kind = json!({"group": "discovery.k8s.io", "version": "v1", "kind": "EndpointSlice"});
        let review = json!({"request": {
            "uid": "1", "kind": kind, "operation": "CREATE", "namespace": "shop", "object": slice,
        }});
        let mut body = review.to_string().into_bytes();
        body.resize(length.max(body.len()), b' ');
        Request::builder()
            .header(header::CONTENT_LENGTH, body.len())
            .body(Body::from(body))
            .unwrap()
    }

    fn far() -> Instant {
        Instant::now() + Duration::from_hours(1)
    }

    #[tokio::test]
    async fn only_large_bodies_wait_for_a_permit() {
        let app = app(64 << 20);
        let permits = app.bodies.permits.available_permits();
        let processors = std::thread::available_parallelism().unwrap().get();
        assert_eq!(permits, processors.div_ceil(2));
        let all = u32::try_from(permits).unwrap();
        let taken = app.bodies.permits.acquire_many(all).await.unwrap();
        let mut large = Box::pin(answer(&app, WebhookKind::Mutate, review(LARGE + 1), far()));
        assert!((&mut large).now_or_never().is_none());
        let small = answer(&app, WebhookKind::Mutate, review(LARGE), far())
            .await
            .unwrap();
        assert!((&mut large).now_or_never().is_none());
        drop(taken);
        assert_eq!(large.await.unwrap(), small);
        assert_eq!(app.bodies.permits.available_permits(), permits);
    }

    #[tokio::test(start_paused = true)]
    async fn a_large_body_waits_no_longer_than_its_client() {
        let app = app(64 << 20);
        let all = u32::try_from(app.bodies.permits.available_permits()).unwrap();
        let taken = app.bodies.permits.acquire_many(all).await.unwrap();
        let soon = Instant::now() + Duration::from_millis(20);
        let refused = answer(&app, WebhookKind::Mutate, review(LARGE + 1), soon)
            .await
            .unwrap_err();
        assert_eq!(
            (refused.status().as_u16(), refused.limit()),
            (504, "deadline")
        );
        drop(taken);
        assert!(
            answer(&app, WebhookKind::Mutate, review(LARGE + 1), far())
                .await
                .is_ok()
        );
    }

    #[tokio::test]
    async fn a_decision_is_not_logged_if_its_response_exceeds_the_budget() {
        let logged = |app: &App| {
            let state = app.cluster.service("shop/web").unwrap();
            state.last_logged[0].load(Ordering::Relaxed)
        };
        let small = app(2048);
        let refused = answer(&small, WebhookKind::Mutate, review(0), far())
            .await
            .unwrap_err();
        assert_eq!(
            (refused.status().as_u16(), refused.limit()),
            (503, "in-flight-bytes")
        );
        assert_eq!(logged(&small), 0);
        let large = app(4096);
        answer(&large, WebhookKind::Mutate, review(0), far())
            .await
            .unwrap();
        assert_ne!(logged(&large), 0);
    }

    #[tokio::test]
    async fn a_panic_in_validation_allows_the_write() {
        let mut app = app(64 << 20);
        app.settings = Arc::new(Settings {
            validation: Validation::Enforce,
            panic_on_service: Some("shop/web".to_owned()),
            ..Settings::default()
        });
        let review = json!({"request": {
            "uid": "1", "kind": {"group": "", "version": "v1", "kind": "Service"}, "operation": "CREATE",
            "namespace": "shop", "userInfo": {"username": "jane"},
            "object": service("web").annotated("zonewise.dev/nothing", ""),
        }})
        .to_string();
        let request = Request::builder()
            .header(header::CONTENT_LENGTH, review.len())
            .body(Body::from(review))
            .unwrap();
        let answer = answer(&app, WebhookKind::Validate, request, far()).await;
        let answer: serde_json::Value = serde_json::from_slice(&answer.unwrap()).unwrap();
        assert_eq!(answer["response"], json!({"uid": "1", "allowed": true}));
        let labels = [
            ("webhook", "validate"),
            ("operation", "CREATE"),
            ("decision", "Allowed"),
            ("reason", "Panic"),
        ];
        let counted = app.metrics.admission_requests.get_or_create(&labels).get();
        assert_eq!(counted, 1);
    }
}
