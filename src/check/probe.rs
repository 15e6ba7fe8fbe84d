//! The probe: a dry run that creates a slice. If the API server calls zonewise, the response has a warning with the
//! probe's nonce.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use k8s_openapi::api::discovery::v1::EndpointSlice;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use kube::Client;
use kube::api::PostParams;
use kube::core::{Request, Resource as _};
use serde_json::{Value, json};
use tokio::time::sleep;
use zonewise_client::api::ApiError;
use zonewise_client::docs::doc_url;
use zonewise_client::finding::{Finding, Outage, Status, failure, ok, warning};
use zonewise_client::probe::{nonce, responder};
use zonewise_client::webhook_configuration::Webhook;
use zonewise_client::webhook_configuration::scope::{NamespaceLabels, selects};
use zonewise_hints::VERSION;
use zonewise_hints::cluster::records::slice::SERVICE_NAME_LABEL;
use zonewise_hints::webhook::probe;
use zonewise_hints::webhook::probe::Responder;

use super::configuration;
use super::served::{TRUST_ADVICE, TlsCheck};
use super::target::{Readyz, pods_advice};

const WRITE_TIMEOUT: Duration = Duration::from_secs(10);

/// Calls can fail briefly after a webhook is registered or a replica stops, so the probe is retried.
const MAX_ATTEMPTS: u32 = 3;
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// The Service name in the probe's slice. The Service does not have to exist.
const SERVICE: &str = "zonewise-check";

pub(super) enum ProbeOutcome {
    /// zonewise's reply, the number of the attempt (from 1), and the attempt's duration.
    Answered(Responder, u32, Duration),
    /// The dry run succeeded but bypassed zonewise.
    Unanswered,
    /// The dry run failed.
    Refused(ApiError),
}

/// Sends the probe. Only a dry run that bypasses zonewise is repeated.
pub(super) async fn send(client: &Client, namespace: &str, webhook: &Webhook) -> ProbeOutcome {
    let nonce = nonce();
    let slice = slice(&nonce, &labels(&nonce, webhook));
    for attempt in 1..=MAX_ATTEMPTS {
        let started = Instant::now();
        match write(client, namespace, &slice, &nonce).await {
            Ok(Some(answered)) => {
                return ProbeOutcome::Answered(answered, attempt, started.elapsed());
            }
            Ok(None) => {}
            Err(error) => return ProbeOutcome::Refused(error),
        }
        if attempt < MAX_ATTEMPTS {
            sleep(RETRY_DELAY).await;
        }
    }
    ProbeOutcome::Unanswered
}

/// Returns the probe's labels, including any that the webhook's objectSelector requires.
fn labels(nonce: &str, webhook: &Webhook) -> BTreeMap<String, String> {
    let mut labels = BTreeMap::new();
    if let Some(selector) = &webhook.scope.object_selector {
        add_required(&mut labels, selector);
    }
    labels.insert(SERVICE_NAME_LABEL.to_owned(), SERVICE.to_owned());
    labels.insert(probe::LABEL.to_owned(), nonce.to_owned());
    labels
}

/// Adds the labels that `selector` requires. `NotIn` and `DoesNotExist` are met without a label.
fn add_required(labels: &mut BTreeMap<String, String>, selector: &LabelSelector) {
    let equal = selector.match_labels.iter().flatten();
    labels.extend(equal.map(|(key, value)| (key.clone(), value.clone())));
    for requirement in selector.match_expressions.iter().flatten() {
        let mut values = requirement.values.iter().flatten();
        let value = match requirement.operator.as_str() {
            "In" => values.next().cloned(),
            "Exists" => Some(String::new()),
            _ => None,
        };
        if let Some(value) = value {
            labels.entry(requirement.key.clone()).or_insert(value);
        }
    }
}

fn slice(nonce: &str, labels: &BTreeMap<String, String>) -> Value {
    json!({
        "apiVersion": "discovery.k8s.io/v1",
        "kind": "EndpointSlice",
        "metadata": {"name": format!("{SERVICE}-{nonce}"), "labels": labels},
        "addressType": "IPv4",
        "endpoints": [],
        "ports": [],
    })
}

/// Sends the dry run and returns who has answered it.
async fn write(
    client: &Client,
    namespace: &str,
    slice: &Value,
    nonce: &str,
) -> Result<Option<Responder>, ApiError> {
    let dry_run = PostParams {
        dry_run: true,
        field_manager: Some(SERVICE.to_owned()),
    };
    let path = EndpointSlice::url_path(&(), Some(namespace));
    let request = Request::new(path).create(&dry_run, slice.to_string().into_bytes());
    let request = request.map_err(kube::Error::BuildRequest)?;
    responder(client, request, nonce, WRITE_TIMEOUT).await
}

/// Results of other checks that may explain an unanswered probe.
pub(super) struct Clues<'a> {
    pub webhook: &'a Webhook,
    /// `None` if the namespace can't be read.
    pub namespace_labels: Option<BTreeMap<String, String>>,
    /// Whether the webhook's Service has ready endpoints. `None` for a URL, or if unknown.
    pub has_endpoints: Option<bool>,
    pub bundle_is_broken: bool,
    pub served: &'a TlsCheck,
    /// The result of `/readyz` through the API server's proxy. Only for a webhook behind a Service.
    pub readyz: Option<Readyz>,
}

impl ProbeOutcome {
    pub(super) fn was_answered(&self) -> bool {
        matches!(self, Self::Answered(..))
    }

    pub(super) fn finding(&self, namespace: &str, clues: &Clues<'_>) -> Finding {
        match self {
            Self::Answered(Responder { version, replica }, 1, took) => {
                let took = took.as_millis();
                let other = if version == VERSION {
                    ""
                } else {
                    " (differs from this client)"
                };
                ok(format!(
                    "a dry run in {namespace} was answered by {replica}, version {version}{other}, in {took} ms"
                ))
            }
            Self::Answered(Responder { replica, .. }, attempt, _) => warning(
                format!("only dry run {attempt} was answered, by {replica}"),
                "run the check again; if this persists, some writes bypass zonewise: see \
                 apiserver_admission_webhook_fail_open_count",
            ),
            Self::Unanswered => {
                if let Some(excluded) = exclusion(namespace, clues) {
                    return excluded;
                }
                let (why, advice) = why_unanswered(clues);
                failure(
                    format!("a dry run in {namespace} bypassed zonewise: {why}"),
                    advice,
                )
                .in_outage(Outage::Symptom("writes bypass zonewise"))
            }
            // Admission plugins also reject with 403. Only the API server's text shows that the
            // cause is RBAC.
            Self::Refused(ApiError::Forbidden(why)) if why.contains("cannot create resource") => {
                warning(
                    format!(
                        "not checked: needs permission to create endpointslices in namespace {namespace}"
                    ),
                    concat!(
                        "grant it; the dry run stores nothing: ",
                        doc_url!("security.md#check-and-the-helm-test")
                    ),
                )
            }
            Self::Refused(ApiError::NotFound(_)) => failure(
                format!("there is no namespace {namespace} to send a dry run to"),
                "pass the namespace of zonewise with --namespace",
            ),
            Self::Refused(why) => failure(
                format!("the API server refused a dry run in {namespace}: {why}"),
                "if the error names zonewise's webhook, set failurePolicy: Ignore first; otherwise another admission rule \
                 rejects EndpointSlices there, so pass another --namespace",
            ),
        }
    }
}

/// Returns a warning, not a failure, if the webhook's selectors may exclude the probe.
fn exclusion(namespace: &str, clues: &Clues<'_>) -> Option<Finding> {
    let webhook = clues.webhook;
    let scope = &webhook.scope;
    let labels = NamespaceLabels {
        name: namespace,
        all: clues.namespace_labels.as_ref(),
    };
    let in_namespace = selects(scope.namespace_selector.as_ref(), &labels);
    // Any value can stand for the nonce, because no selector can name a random value.
    let own_labels = self::labels("nonce", webhook);
    let (excludes, advice) = if in_namespace != Some(true) {
        let advice = "pass a --namespace that matches the selector and in which you can create endpointslices";
        let may = if in_namespace.is_none() {
            "may exclude"
        } else {
            "excludes"
        };
        (format!("namespaceSelector {may}"), advice)
    } else if selects(scope.object_selector.as_ref(), &own_labels) != Some(true) {
        let advice = "write a slice of an opted-in Service and see whether it gets hints";
        ("objectSelector excludes".to_owned(), advice)
    } else {
        return None;
    };
    let only = configuration::selectors(webhook).join(", and ");
    let message = format!(
        "not checked: the webhook's {excludes} a dry run in {namespace} (it matches only {only})"
    );
    Some(warning(message, advice))
}

const FIREWALL_ADVICE: &str = concat!(
    "allow traffic from the control plane to the pods' webhook port (firewall, NetworkPolicy, security \
     group; hostNetwork where the control plane can't reach pods): ",
    doc_url!("operations.md#clusters")
);

const TRUST_OR_CLUSTER_IP: &str = "put the serving certificate's CA into caBundle, and check that the control plane \
                                   reaches cluster IPs (it runs kube-proxy, or --enable-aggregator-routing is set); the \
                                   API server's log has the cause (failed calling webhook)";

/// Returns the most likely cause of an unanswered probe, and advice. The most certain clues come first.
fn why_unanswered(clues: &Clues<'_>) -> (String, String) {
    let row = |why: &str, advice: &str| (why.to_owned(), advice.to_owned());
    let guess = |why: &str| (why.to_owned(), guesses(clues));
    // Only a webhook with a Service has clues about its pods.
    let service = clues.webhook.client_config.service.as_ref();
    let about_pods = pods_advice(service.map_or("", |service| &service.namespace));
    if clues.has_endpoints == Some(false) {
        return row("its Service has no ready endpoint", &about_pods);
    }
    if clues.bundle_is_broken {
        return row(
            "the API server can't trust any certificate, see ca-bundle",
            TRUST_ADVICE,
        );
    }
    if let TlsCheck::Checked(served) = clues.served
        && served.status == Status::Failure
    {
        return row(
            &served.message,
            served.advice.as_deref().unwrap_or_default(),
        );
    }
    match (&clues.readyz, clues.served) {
        (Some(Readyz::Ready), _) => row(
            "the API server reaches a pod's /readyz, so most likely it does not trust the certificate",
            TRUST_OR_CLUSTER_IP,
        ),
        (Some(Readyz::NotReady(why)), _) => {
            row(&format!("no replica is ready ({why})"), &about_pods)
        }
        (Some(Readyz::NotReached(why)), _) => row(
            &format!("the API server does not reach its /readyz either ({why})"),
            FIREWALL_ADVICE,
        ),
        (Some(Readyz::Forbidden), _) => {
            guess("further diagnosis needs permission to get services/proxy")
        }
        (None, TlsCheck::Unreachable(why)) => {
            guess(&format!("it can't be reached from here either ({why})"))
        }
        _ => guess("the API server does not say why"),
    }
}

/// The advice if no clue shows the cause.
fn guesses(clues: &Clues<'_>) -> String {
    let mut guesses = vec![
        "no server at that address".to_owned(),
        "a firewall between control plane and pods".to_owned(),
        "the wrong CA in caBundle".to_owned(),
    ];
    let conditions = configuration::conditions(clues.webhook).join(", ");
    if !conditions.is_empty() {
        guesses.push(format!(
            "a match condition that excludes the probe ({conditions})"
        ));
    }
    let guesses = guesses.join("; ");
    format!(
        "likely causes, in order: {guesses}. The API server's log has the cause (failed calling webhook)"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn webhook(selectors: Value) -> Webhook {
        let mut webhook = selectors;
        webhook["name"] = "endpointslices.zonewise.dev".into();
        webhook["clientConfig"] = json!({});
        serde_json::from_value(webhook).unwrap()
    }

    #[test]
    fn the_probe_has_the_labels_that_the_selector_requires() {
        let selector = json!({"objectSelector": {
            "matchLabels": {"team": "a"},
            "matchExpressions": [
                {"key": "tier", "operator": "In", "values": ["web", "db"]},
                {"key": "x", "operator": "Exists"},
                {"key": "y", "operator": "DoesNotExist"},
            ],
        }});
        let webhook = webhook(selector);
        let labels = labels("n", &webhook);
        assert_eq!(
            selects(webhook.scope.object_selector.as_ref(), &labels),
            Some(true)
        );
        assert_eq!((&*labels["tier"], &*labels[probe::LABEL]), ("web", "n"));
    }

    fn diagnose<'a>(webhook: &'a Webhook, clues: impl FnOnce(&mut Clues<'a>)) -> Finding {
        let mut all = Clues {
            webhook,
            namespace_labels: None,
            has_endpoints: Some(true),
            bundle_is_broken: false,
            served: &TlsCheck::Skipped,
            readyz: None,
        };
        clues(&mut all);
        ProbeOutcome::Unanswered.finding("zonewise", &all)
    }

    #[test]
    fn an_excluded_probe_is_only_a_warning() {
        let by_object = webhook(
            json!({"objectSelector": {"matchExpressions": [{"key": probe::LABEL, "operator": "DoesNotExist"}]}}),
        );
        let line = diagnose(&by_object, |_| {});
        assert_eq!(line.status, Status::Warning);
        assert!(
            line.message.contains("objectSelector excludes"),
            "{}",
            line.message
        );
        let by_namespace = webhook(json!({"namespaceSelector": {"matchLabels": {"zones": "yes"}}}));
        let line = diagnose(&by_namespace, |_| {});
        assert!(line.message.contains("may exclude"), "{}", line.message);
        let labels = |value: &str| Some([("zones".to_owned(), value.to_owned())].into());
        let line = diagnose(&by_namespace, |clues| clues.namespace_labels = labels("no"));
        assert!(line.message.contains("excludes"), "{}", line.message);
        let line = diagnose(&by_namespace, |clues| {
            clues.namespace_labels = labels("yes");
        });
        assert_eq!(line.status, Status::Failure);
    }

    #[test]
    fn the_most_likely_cause_is_reported() {
        let all = webhook(json!({}));
        let because = |clues: fn(&mut Clues<'_>)| diagnose(&all, clues).message;
        assert!(because(|c| c.has_endpoints = Some(false)).ends_with("no ready endpoint"));
        assert!(because(|c| c.bundle_is_broken = true).contains("see ca-bundle"));
        let expired = TlsCheck::Checked(failure("the certificate expired", "renew it"));
        let line = diagnose(&all, |clues| clues.served = &expired);
        assert!(
            line.message
                .ends_with("bypassed zonewise: the certificate expired")
        );
        assert_eq!(line.advice.as_deref(), Some("renew it"));
        assert!(because(|c| c.readyz = Some(Readyz::Ready)).contains("does not trust"));
        assert!(
            because(|c| c.readyz = Some(Readyz::NotReached("i/o timeout".into())))
                .ends_with("(i/o timeout)")
        );
        let waits = because(|c| c.readyz = Some(Readyz::NotReady("waiting".into())));
        assert!(waits.contains("no replica is ready (waiting"), "{waits}");
        assert!(because(|c| c.readyz = Some(Readyz::Forbidden)).contains("services/proxy"));
        assert!(because(|_| {}).contains("does not say why"));
    }
}
