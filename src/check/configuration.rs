//! Checks of zonewise's webhook configurations, and of other webhooks that can interfere.

use k8s_openapi::api::admissionregistration::v1::RuleWithOperations;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use kube::Client;
use kube::api::ListParams;
use kube::core::Selector;
use time::OffsetDateTime;
use zonewise_client::api::{ApiError, call, for_each};
use zonewise_client::docs::doc_url;
use zonewise_client::finding::{
    Finding, Outage, failed_optional_read, failure, not_checked, ok, warning,
};
use zonewise_client::webhook_configuration::{self, DOMAIN, Kind, Webhook, WebhookConfiguration};
use zonewise_hints::webhook::VALIDATE_PATH;
use zonewise_hints::words;

use super::served::{Handshakes, TlsCheck};
use super::trust::CaBundle;

pub(super) const REAPPLY_ADVICE: &str = concat!(
    "reapply the webhook configuration from the chart or ",
    doc_url!("operations.md#your-own-manifests")
);

/// zonewise's mutating webhook.
pub(super) struct OwnWebhook {
    configuration: WebhookConfiguration,
    /// Index of the webhook in the configuration.
    index: usize,
}

impl OwnWebhook {
    /// Selects the webhook that most likely belongs to zonewise.
    fn of(configuration: WebhookConfiguration) -> Result<Self, Finding> {
        let webhooks = configuration.webhooks.iter();
        let likelihood =
            |webhook: &Webhook| (covers_slices(webhook), webhook.name.ends_with(DOMAIN));
        // On a tie, `max_by_key` returns the last element. In reverse order, that is the first webhook.
        let likeliest = webhooks
            .enumerate()
            .rev()
            .max_by_key(|(_, webhook)| likelihood(webhook));
        let Some((index, _)) = likeliest else {
            let message = format!("{} has no webhooks", configuration.name());
            return Err(failure(message, REAPPLY_ADVICE));
        };
        Ok(Self {
            configuration,
            index,
        })
    }

    pub(super) fn webhook(&self) -> &Webhook {
        &self.configuration.webhooks[self.index]
    }

    pub(super) fn finding(&self) -> Finding {
        let name = self.configuration.name();
        let webhook = &self.webhook().name;
        ok(format!("{name} has the webhook {webhook}"))
    }
}

/// Lists mutating or validating webhook configurations, in the order in which the API server calls them.
pub(super) async fn list(
    client: &Client,
    kind: Kind,
) -> Result<Vec<WebhookConfiguration>, ApiError> {
    let mut all = Vec::new();
    let configurations = webhook_configuration::api(client, kind);
    for_each(&configurations, ListParams::default(), |one| all.push(one)).await?;
    all.sort_by(|a, b| a.name().cmp(b.name()));
    Ok(all)
}

/// Finds zonewise's webhook: in the configuration `name` if given, otherwise by the webhook's name. Also returns all
/// mutating configurations.
pub(super) async fn find(
    client: &Client,
    name: Option<&str>,
) -> (
    Result<OwnWebhook, Finding>,
    Result<Vec<WebhookConfiguration>, ApiError>,
) {
    let kind = Kind::Mutating;
    let all = list(client, kind).await;
    let found = if let Ok(all) = &all {
        pick(all, name)
    } else {
        // A user who can't list configurations may still have permission to get this one.
        let name = name.unwrap_or("zonewise");
        let one = call(webhook_configuration::api(client, kind).get(name)).await;
        let unlisted = all
            .as_ref()
            .err()
            .and_then(|error| failed_optional_read(error, "the webhook configurations"));
        one.map_err(|error| match (error, unlisted) {
            // The configuration may have another name, which only the list would have shown.
            (_, Some(unlisted)) => unlisted,
            (ApiError::NotFound(_), None) => missing(name, &[]),
            (error, None) => {
                let needs = format!("list {}, or to get the one named {name}", kind.plural());
                not_checked(&error, &needs)
            }
        })
    };
    (found.and_then(OwnWebhook::of), all)
}

/// The configuration `name`, or else the only one with a webhook named `*.zonewise.dev`.
fn pick(all: &[WebhookConfiguration], name: Option<&str>) -> Result<WebhookConfiguration, Finding> {
    let candidates: Vec<_> = all.iter().filter(|one| has_zonewise_webhook(one)).collect();
    let names: Vec<&str> = candidates.iter().map(|one| one.name()).collect();
    if let Some(name) = name {
        let found = all.iter().find(|one| one.name() == name);
        return found.cloned().ok_or_else(|| missing(name, &names));
    }
    match candidates[..] {
        [one] => Ok(one.clone()),
        [] => Err(missing("with a webhook named *.zonewise.dev", &names)),
        _ => Err(failure(
            format!(
                "several configurations match: {}",
                words::short_list(&names)
            ),
            "pass --webhook-configuration NAME to check one; if two installations hint the same slices, remove one or \
             separate them with namespace selectors",
        )),
    }
}

/// Whether a webhook of the configuration is named `*.zonewise.dev`.
pub(super) fn has_zonewise_webhook(configuration: &WebhookConfiguration) -> bool {
    let mut webhooks = configuration.webhooks.iter();
    webhooks.any(|webhook| webhook.name.ends_with(DOMAIN))
}

/// The failure for a configuration that does not exist. `others` are those that have a webhook of zonewise.
fn missing(name: &str, others: &[&str]) -> Finding {
    let detail = if others.is_empty() {
        "so the API server never calls zonewise, and no slice gets new hints".to_owned()
    } else {
        format!("though there is {}", words::short_list(others))
    };
    let finding = failure(
        format!("there is no MutatingWebhookConfiguration {name}, {detail}"),
        concat!(
            "install the chart in a mode other than Off, pass --webhook-configuration NAME, or apply the configuration from ",
            doc_url!("operations.md#your-own-manifests")
        ),
    );
    if !others.is_empty() {
        return finding;
    }
    finding.in_outage(Outage::NoWebhook)
}

/// Whether the rule covers more than CREATE and UPDATE of slices.
fn covers_more(rule: &RuleWithOperations) -> bool {
    let allowed: [(_, &[&str]); 3] = [
        (&rule.api_groups, &["discovery.k8s.io"]),
        (&rule.resources, &["endpointslices"]),
        (&rule.operations, &["CREATE", "UPDATE"]),
    ];
    allowed.into_iter().any(|(all, allowed)| {
        let mut all = all.iter().flatten();
        all.any(|one| !allowed.contains(&one.as_str()))
    })
}

pub(super) fn covers_slices(webhook: &Webhook) -> bool {
    webhook.scope.covers("CREATE") || webhook.scope.covers("UPDATE")
}

/// Returns the names of the webhook's match conditions.
pub(super) fn conditions(webhook: &Webhook) -> Vec<&str> {
    let conditions = webhook.match_conditions.iter().flatten();
    conditions.map(|one| one.name.as_str()).collect()
}

/// Formats the webhook's non-empty selectors in kubectl syntax.
pub(super) fn selectors(webhook: &Webhook) -> Vec<String> {
    let scope = &webhook.scope;
    let selectors = [
        ("namespaces", &scope.namespace_selector),
        ("slices", &scope.object_selector),
    ];
    let mut texts = Vec::new();
    for (what, selector) in selectors {
        if let Some(selector) = selector
            && *selector != LabelSelector::default()
        {
            let text = match Selector::try_from(selector.clone()) {
                Ok(selector) => selector.to_string(),
                Err(error) => error.to_string(),
            };
            texts.push(format!("{what} with {text}"));
        }
    }
    texts
}

/// Checks that the rules cover writes of slices, and nothing else.
pub(super) fn rules(webhook: &Webhook) -> Finding {
    let mut missing = vec!["CREATE", "UPDATE"];
    missing.retain(|operation| !webhook.scope.covers(operation));
    if !missing.is_empty() {
        let missing = missing.join(" and ");
        let message = format!("no rule covers {missing} of endpointslices in discovery.k8s.io/v1");
        return failure(message, REAPPLY_ADVICE);
    }
    if !webhook.admission_review_versions.iter().any(|v| v == "v1") {
        let message = "admissionReviewVersions lacks v1, the only version that zonewise supports";
        return failure(message, REAPPLY_ADVICE);
    }
    if webhook.scope.rules.iter().flatten().any(covers_more) {
        let message = "the rules cover more than CREATE and UPDATE of endpointslices, which only slows other writes";
        return warning(message, REAPPLY_ADVICE);
    }
    ok("CREATE and UPDATE of endpointslices")
}

/// Checks that an unavailable or slow webhook can't block writes.
pub(super) fn failure_policy(webhook: &Webhook) -> Finding {
    let name = &webhook.name;

    // An unset policy or timeout has Kubernetes' default: `Fail`, and 10 seconds.
    let policy = webhook.failure_policy.as_deref().unwrap_or("Fail");
    if policy != "Ignore" {
        return failure(
            format!(
                "failurePolicy of {name} is {policy}: while zonewise is down no slice can be written"
            ),
            "set failurePolicy: Ignore; an unavailable webhook must not block writes",
        );
    }
    let side_effects = webhook.side_effects.as_deref().unwrap_or("Unknown");
    if !matches!(side_effects, "None" | "NoneOnDryRun") {
        return failure(
            format!("sideEffects of {name} is {side_effects}, so dry runs are refused"),
            "set sideEffects: None",
        );
    }
    let timeout = webhook.timeout_seconds.unwrap_or(10);
    // One second is the shortest timeout that Kubernetes allows.
    if timeout > 1 {
        return warning(
            format!(
                "timeoutSeconds of {name} is {timeout}: each write waits that long if zonewise hangs"
            ),
            "set timeoutSeconds: 1; Ignore does not cover latency",
        );
    }
    ok("failurePolicy Ignore, timeoutSeconds 1")
}

/// Reports the selectors and match conditions that limit the webhook's scope.
pub(super) fn scope(webhook: &Webhook) -> Finding {
    let mut conditions = webhook.match_conditions.iter().flatten();
    if !conditions.any(|one| one.expression.contains("kubernetes.io/service-name")) {
        return warning(
            "no match condition tests kubernetes.io/service-name, so the API server needlessly calls zonewise for slices \
             without a Service and for default/kubernetes",
            concat!(
                "add the matchConditions from the chart or ",
                doc_url!("operations.md#your-own-manifests")
            ),
        );
    }
    let selectors = selectors(webhook).join(", and ");
    let conditions = words::count(self::conditions(webhook).len(), "match condition");
    ok(if selectors.is_empty() {
        format!("all namespaces and slices, with {conditions}")
    } else {
        format!("only {selectors}, with {conditions}; other slices get no hints")
    })
}

/// Checks whether other mutating webhooks could change hints after zonewise.
pub(super) fn others(all: &[WebhookConfiguration], ours: &OwnWebhook) -> Finding {
    let mine = (ours.configuration.name(), ours.index);
    let is_reinvoked =
        |webhook: &Webhook| webhook.reinvocation_policy.as_deref() == Some("IfNeeded");
    let mut before = Vec::new();
    let mut after = Vec::new();
    for configuration in all {
        let name = configuration.name();
        for (index, webhook) in configuration.webhooks.iter().enumerate() {
            if (name, index) == mine || !covers_slices(webhook) {
                continue;
            }
            // The API server calls webhooks in the order of their configurations' names.
            // A webhook with `IfNeeded` may be called again after zonewise, wherever it stands in that order.
            let is_after = (name, index) > mine || is_reinvoked(webhook);
            let list = if is_after { &mut after } else { &mut before };
            list.push(format!("{} of {name}", webhook.name));
        }
    }

    // With `IfNeeded`, the API server calls zonewise again if a later webhook changes the slice.
    if !after.is_empty() && !is_reinvoked(ours.webhook()) {
        return warning(
            format!(
                "these webhooks can change hints after zonewise: {}",
                words::short_list(&after)
            ),
            "exclude EndpointSlices in their rules or selectors, or set reinvocationPolicy: IfNeeded on \
             zonewise's webhook",
        );
    }
    before.append(&mut after);
    if before.is_empty() {
        return ok("no other webhook mutates EndpointSlices");
    }
    ok(format!(
        "zonewise runs after {}",
        words::short_list(&before)
    ))
}

/// Checks zonewise's validating webhooks, and reports the worst finding.
pub(super) async fn validating(
    all: &Result<Vec<WebhookConfiguration>, ApiError>,
    handshakes: &mut Handshakes,
    now: OffsetDateTime,
) -> Finding {
    let all = match all {
        Ok(all) => all,
        Err(error) => return not_checked(error, "list validatingwebhookconfigurations"),
    };
    let webhooks = all.iter().flat_map(|one| &one.webhooks);
    let mut findings = Vec::new();
    for webhook in webhooks.filter(|webhook| webhook.name.ends_with(DOMAIN)) {
        let bundle = CaBundle::of(webhook, now);
        let served = TlsCheck::check(handshakes, &bundle, webhook, now).await;
        // The probe tests only the mutating webhook, so its answer does not count here.
        let mut results = vec![served.finding(false), bundle.finding];
        if let Some(path) = webhook.path()
            && path != VALIDATE_PATH
        {
            let message = format!("the path {path} does not validate reviews");
            results.push(failure(
                message,
                "set the path of its clientConfig to /validate",
            ));
        }
        findings.extend(results.into_iter().map(|one| one.about(&webhook.name)));
        findings.push(failure_policy(webhook));
    }
    // On a tie, `max_by_key` returns the last finding, which is the most informative if all are ok.
    // A problem of its own comes before one that a missing pod explains.
    let rank = |finding: &Finding| (finding.status, finding.outage.is_none());
    let worst = findings.into_iter().max_by_key(rank);
    worst.unwrap_or_else(|| ok("none: validation is off"))
}

#[cfg(test)]
mod tests {
    use base64::Engine as _;
    use serde_json::{Value, json};
    use zonewise_client::certs::{self, Signer, Validity, read};
    use zonewise_client::finding::Status;
    use zonewise_client::webhook_configuration::TlsAddress;

    use super::*;

    fn configuration(name: &str, webhooks: &[Value]) -> WebhookConfiguration {
        let json = json!({"metadata": {"name": name}, "webhooks": webhooks});
        serde_json::from_value(json).unwrap()
    }

    fn webhook(name: &str, changes: &Value) -> Value {
        let mut webhook = json!({
            "name": name,
            "clientConfig": {"url": "https://127.0.0.1:1/mutate"},
            "admissionReviewVersions": ["v1"],
            "failurePolicy": "Ignore",
            "sideEffects": "None",
            "timeoutSeconds": 1,
            "rules": [{"apiGroups": ["discovery.k8s.io"], "apiVersions": ["v1"], "operations": ["CREATE", "UPDATE"],
                "resources": ["endpointslices"]}],
            "matchConditions": [{"name": "a", "expression": "'kubernetes.io/service-name' in object.metadata.labels"}],
        });
        json_patch::merge(&mut webhook, changes);
        webhook
    }

    fn changed(changes: &Value) -> Webhook {
        serde_json::from_value(webhook("endpointslices.zonewise.dev", changes)).unwrap()
    }

    fn rule(changes: &Value) -> Value {
        let mut rule = json!({"apiGroups": ["discovery.k8s.io"], "apiVersions": ["v1"], "operations": ["CREATE", "UPDATE"],
            "resources": ["endpointslices"]});
        json_patch::merge(&mut rule, changes);
        json!({"rules": [rule]})
    }

    #[test]
    fn rules_must_cover_both_writes_of_slices() {
        let status = |changes: &Value| rules(&changed(changes)).status;
        assert_eq!(status(&json!({})), Status::Ok);
        let only_create = rules(&changed(&rule(&json!({"operations": ["CREATE"]}))));
        assert_eq!(only_create.status, Status::Failure);
        assert!(only_create.message.contains("no rule covers UPDATE"));
        assert_eq!(status(&rule(&json!({"scope": "Cluster"}))), Status::Failure);
        assert_eq!(status(&rule(&json!({"apiGroups": [""]}))), Status::Failure);
        assert_eq!(status(&json!({"rules": null})), Status::Failure);
        assert_eq!(
            status(&json!({"admissionReviewVersions": ["v1beta1"]})),
            Status::Failure
        );
        assert_eq!(
            status(&rule(&json!({"operations": ["*"]}))),
            Status::Warning
        );
        assert_eq!(status(&rule(&json!({"resources": ["*"]}))), Status::Warning);
    }

    #[test]
    fn settings_that_block_or_delay_writes_are_reported() {
        let line = |changes: &Value| failure_policy(&changed(changes));
        assert_eq!(line(&json!({})).status, Status::Ok);
        assert_eq!(
            line(&json!({"failurePolicy": null})).status,
            Status::Failure
        );
        assert_eq!(
            line(&json!({"sideEffects": "Some"})).status,
            Status::Failure
        );
        let slow = line(&json!({"timeoutSeconds": null}));
        assert_eq!(slow.status, Status::Warning);
        assert!(slow.message.contains("is 10"), "{}", slow.message);
    }

    #[test]
    fn selectors_and_match_conditions_are_reported() {
        assert_eq!(
            scope(&changed(&json!({}))).message,
            "all namespaces and slices, with 1 match condition"
        );
        let narrow =
            json!({"objectSelector": {"matchLabels": {"team": "a"}}, "namespaceSelector": {}});
        assert_eq!(
            scope(&changed(&narrow)).message,
            "only slices with team=a, with 1 match condition; other slices get no hints"
        );
        let all = scope(&changed(&json!({"matchConditions": null})));
        assert_eq!(all.status, Status::Warning);
    }

    #[test]
    fn a_later_webhook_is_a_warning() {
        let ours = configuration("m", &[webhook("endpointslices.zonewise.dev", &json!({}))]);
        let other = |name: &str, changes: &Value| configuration(name, &[webhook("x.y", changes)]);
        let check = |other: WebhookConfiguration, ours: WebhookConfiguration| {
            let all = [other, ours.clone()];
            others(&all, &OwnWebhook::of(ours).unwrap())
        };
        let none = others(
            std::slice::from_ref(&ours),
            &OwnWebhook::of(ours.clone()).unwrap(),
        );
        assert_eq!(none.message, "no other webhook mutates EndpointSlices");
        assert_eq!(
            check(other("a", &json!({})), ours.clone()).status,
            Status::Ok
        );
        let after = check(other("z", &json!({})), ours.clone());
        assert_eq!(after.status, Status::Warning);
        assert!(after.message.ends_with("x.y of z"), "{}", after.message);
        let again = json!({"reinvocationPolicy": "IfNeeded"});
        assert_eq!(
            check(other("a", &again), ours.clone()).status,
            Status::Warning
        );
        let pods = rule(&json!({"apiGroups": [""], "resources": ["pods"]}));
        assert_eq!(check(other("z", &pods), ours).message, none.message);
        let reinvoked = configuration("m", &[webhook("endpointslices.zonewise.dev", &again)]);
        assert_eq!(check(other("z", &json!({})), reinvoked).status, Status::Ok);
    }

    #[test]
    fn the_configuration_is_found_by_its_webhooks_name() {
        let ours =
            |name: &str| configuration(name, &[webhook("endpointslices.zonewise.dev", &json!({}))]);
        let other = configuration("other", &[webhook("x.y", &json!({}))]);
        let found = |all: &[WebhookConfiguration]| pick(all, None);
        assert_eq!(found(&[other.clone(), ours("a")]).unwrap().name(), "a");
        let several = found(&[ours("a"), ours("b")]).unwrap_err();
        assert!(
            several
                .message
                .ends_with("several configurations match: a, b"),
            "{}",
            several.message
        );
        assert!(found(&[other]).unwrap_err().message.contains("never calls"));
        let by_name = pick(&[ours("a")], Some("zonewise")).unwrap_err();
        assert!(
            by_name.message.ends_with("though there is a"),
            "{}",
            by_name.message
        );
    }

    #[tokio::test]
    async fn disabled_validation_is_ok() {
        let check = async |webhook: Value| {
            let all = Ok(vec![configuration("v", &[webhook])]);
            validating(&all, &mut Handshakes::default(), now())
                .await
                .status
        };
        let fails = json!({"failurePolicy": "Fail"});
        assert_eq!(check(webhook("x.y", &fails)).await, Status::Ok);
        let ours = webhook("validate.zonewise.dev", &fails);
        assert_eq!(check(ours).await, Status::Failure);
    }

    fn now() -> OffsetDateTime {
        OffsetDateTime::from_unix_timestamp(1_800_000_000).unwrap()
    }

    fn ca() -> (Signer, String) {
        let made = certs::make_ca(Validity::issued_at(now(), time::Duration::days(365)));
        let made = made.unwrap();
        let signer = Signer::new(&made.certificate, &made.key).unwrap();
        (signer, made.certificate)
    }

    #[tokio::test]
    async fn bundle_certificate_and_path_of_validating_webhooks_are_checked() {
        let (signer, good) = ca();
        let names = ["zonewise.z.svc".to_owned()];
        let month = Validity::issued_at(now(), time::Duration::days(30));
        let server = certs::sign_server(&signer, &names, month).unwrap();
        let server = read::certificates(server.certificate.as_bytes()).0;
        let mut handshakes = Handshakes::with_chain(
            TlsAddress {
                host: "zonewise.z.svc".to_owned(),
                port: 443,
            },
            vec![server[0].der.clone()],
        );
        let webhook = |name: &str, pem: &str, path: &str| {
            let pem = base64::engine::general_purpose::STANDARD.encode(pem);
            let service = json!({"name": "zonewise", "namespace": "z", "path": path});
            let client = json!({"url": null, "service": service, "caBundle": pem});
            webhook(name, &json!({"clientConfig": client}))
        };
        // The worst finding is reported, even if it is not the last.
        let mut check = async |bundle: &str, path: &str| {
            let both = [
                webhook("hints.zonewise.dev", bundle, path),
                webhook("services.zonewise.dev", &good, "/validate"),
            ];
            let all = Ok(vec![configuration("v", &both)]);
            let line = validating(&all, &mut handshakes, now()).await;
            (line.status, line.message)
        };
        let (status, message) = check(&good, "/validate").await;
        assert_eq!(status, Status::Ok, "{message}");
        let past = Validity {
            from: now() - time::Duration::days(9),
            until: now() - time::Duration::days(3),
        };
        let expired = certs::make_ca(past).unwrap().certificate;
        let foreign = ca().1;
        for (bundle, path, wanted) in [
            ("", "/validate", "caBundle is empty"),
            ("no PEM", "/validate", "caBundle has no PEM certificates"),
            (&expired, "/validate", "the CA in caBundle expired 3 days"),
            (&foreign, "/validate", "the CA in caBundle does not trust"),
            (&good, "/mutate", "the path /mutate does not validate"),
        ] {
            let (status, message) = check(bundle, path).await;
            assert_eq!(status, Status::Failure, "{message}");
            let wanted = format!("hints.zonewise.dev: {wanted}");
            assert!(message.starts_with(&wanted), "{message}");
        }
    }
}
