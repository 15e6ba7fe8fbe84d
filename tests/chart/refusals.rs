//! Values that the chart refuses, and the facts that its errors name.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::helm::{Helm, Release, flags};
use super::values::{CA, at, certificates, merged, variants};

/// Asserts that the chart's own checks refuse `values`, and that one problem names all `facts`: the values at fault,
/// their limits, and the values that help. Spaces separate the facts.
pub fn refused(helm: &Helm, values: &Value, facts: &str) {
    assert_names(&refusal(helm, values), facts);
}

/// Asserts that the schema refuses `values`, and that helm names all `facts`. Each part of a path is a fact, because the
/// notation of paths depends on helm's version.
pub fn refused_by_schema(helm: &Helm, values: &Value, facts: &str) {
    assert_schema_names(&refusal(helm, values), facts);
}

pub fn assert_schema_names(output: &str, facts: &str) {
    assert!(
        !output.contains("templates/"),
        "a template failed: {output}"
    );
    assert_names(output, &facts.replace('.', " "));
}

fn refusal(helm: &Helm, values: &Value) -> String {
    let output = helm.template(&Release::usual(), values);
    output.expect_err(&format!("{values} is refused"))
}

fn assert_names(output: &str, facts: &str) {
    // A template that fails by accident also names a value, as `.Values.NAME`.
    let mut problems = output.lines().filter(|line| !line.contains(".Values."));
    let names_all = |line: &str| facts.split(' ').all(|fact| has_word(line, fact));
    assert!(problems.any(names_all), "no line has {facts:?}: {output}");
}

fn has_word(line: &str, word: &str) -> bool {
    let is_inner = |c: char| c.is_alphanumeric() || "-_".contains(c);
    line.match_indices(word).any(|(at, _)| {
        !line[..at].ends_with(is_inner) && !line[at + word.len()..].starts_with(is_inner)
    })
}

/// Distinguishes a flag or variable that the chart sets from one that it does not know.
const SET_BY_CHART: &str = "chart sets";

each_helm!(
    unknown_names,
    wrong_types,
    values_past_a_limit,
    malformed_values,
    a_webhook_that_fails_closed,
    ports_that_clash,
    certificates_without_a_source_or_with_two,
    inconsistent_lifetimes,
    flags_and_variables_that_other_values_set,
    a_ca_bundle_without_an_injector_or_with_two,
    pods_that_cannot_run,
    monitoring_that_raises_false_alarms,
    short_lifetimes_need_the_expiry_alert_disabled,
    all_errors_are_reported_at_once,
);

fn unknown_names(helm: &Helm) {
    for (path, value) in [
        ("replicas", json!(3)),
        ("image.name", json!("x")),
        ("livenessProbe.httpGet", json!({})),
        ("webhook.objectSelector.hints", json!("enabled")),
    ] {
        refused_by_schema(helm, &at(path, value), path);
    }
}

fn wrong_types(helm: &Helm) {
    only_the_second_is_valid(
        helm,
        &[
            ("replicaCount", json!("2"), json!(2)),
            ("hostNetwork", json!("yes"), json!(true)),
            ("image.tag", json!(1.5), json!("1.5")),
            ("commonLabels.team", json!(7), json!("7")),
            (
                "extraArgs",
                json!("--drift-qps=5"),
                json!(["--drift-qps=5"]),
            ),
        ],
    );
}

fn values_past_a_limit(helm: &Helm) {
    only_the_second_is_valid(
        helm,
        &[
            ("replicaCount", json!(0), json!(1)),
            ("ports.webhook", json!(65536), json!(65535)),
            (
                "fullnameOverride",
                json!("a".repeat(64)),
                json!("a".repeat(63)),
            ),
            ("podDisruptionBudget.maxUnavailable", json!(0), json!(1)),
            (
                "service.ipFamilies",
                json!(["IPv4", "IPv4"]),
                json!(["IPv4"]),
            ),
        ],
    );
}

/// Each case is the path of a value, a value that the schema refuses, and a similar one that the chart accepts.
fn only_the_second_is_valid(helm: &Helm, cases: &[(&str, Value, Value)]) {
    for (path, invalid, valid) in cases {
        refused_by_schema(helm, &at(path, invalid.clone()), path);
        helm.objects(&Release::usual(), &at(path, valid.clone()));
    }
}

fn malformed_values(helm: &Helm) {
    for mode in [json!("active"), json!(true)] {
        refused_by_schema(helm, &at("mode", mode), "mode Active Observe Off");
    }
    refused_by_schema(
        helm,
        &at("certificates.mode", json!("manual")),
        "certificates.mode self-managed cert-manager provided",
    );
    for grace in [json!("60"), json!(60)] {
        refused(
            helm,
            &json!({"nodeGrace": grace}),
            "nodeGrace \"60\" 60s 90m 1h30m",
        );
    }
    refused(
        helm,
        &json!({"fullnameOverride": "1st"}),
        "fullnameOverride \"1st\"",
    );
    refused(
        helm,
        &json!({"extraArgs": ["drift-qps=5"]}),
        "extraArgs \"drift-qps=5\" --flag=value",
    );
    refused(
        helm,
        &json!({"certificates": {"provided": {"caBundle": "LS0tLS1CRUdJTg=="}}}),
        "certificates.provided.caBundle \"LS0tLS1CRUdJTg==\"",
    );
    refused(
        helm,
        &json!({"podDisruptionBudget": {"maxUnavailable": "0%"}}),
        "podDisruptionBudget.maxUnavailable \"0%\"",
    );
}

fn a_webhook_that_fails_closed(helm: &Helm) {
    refused(
        helm,
        &at("webhook.failurePolicy", json!("Fail")),
        "webhook.failurePolicy Fail Ignore",
    );
}

fn ports_that_clash(helm: &Helm) {
    refused(
        helm,
        &at("ports.status", json!(8080)),
        "ports.status 8080 ports.webhook ports.metrics",
    );
    refused(
        helm,
        &at("ports.metrics", json!(8443)),
        "ports.webhook ports.metrics 8443",
    );
    refused(
        helm,
        &at("service.metricsPort", json!(443)),
        "service.port service.metricsPort 443",
    );
    refused(
        helm,
        &json!({"hostNetwork": true, "ports": {"webhook": 443}}),
        "ports.webhook ports.metrics 1024 hostNetwork",
    );
    let on_host = json!({"hostNetwork": true, "statusApi": {"onHostNetwork": true}});
    for (path, port, holder) in [
        ("ports.webhook", 10250, "kubelet"),
        ("ports.metrics", 10250, "kubelet"),
        ("ports.status", 10248, "kubelet"),
        ("ports.metrics", 10249, "kube-proxy"),
        ("ports.webhook", 10256, "kube-proxy"),
    ] {
        let values = merged(&on_host, &at(path, json!(port)));
        refused(
            helm,
            &values,
            &format!("{path} {port} hostNetwork {holder}"),
        );
        helm.objects(&Release::usual(), &merged(&values, &json!({"mode": "Off"})));
    }
}

fn certificates_without_a_source_or_with_two(helm: &Helm) {
    refused(
        helm,
        &at("certificates.mode", json!("provided")),
        "certificates.mode provided certificates.provided.secretName",
    );
    refused(
        helm,
        &json!({"certificates": {"mode": "provided", "provided": {"secretName": "mine"}}}),
        "certificates.provided.caBundle webhook.annotations",
    );
    refused(
        helm,
        &at("certificates.provided.caBundle", json!(CA)),
        "certificates.provided certificates.mode self-managed certificates.mode=provided",
    );
    refused(
        helm,
        &at("controller.enabled", json!(false)),
        "controller.enabled false certificates.mode self-managed",
    );
    refused(
        helm,
        &json!({"weightsFrom": "load", "controller": {"enabled": false}}),
        "weightsFrom is load, but controller.enabled is false",
    );
    refused(
        helm,
        &at("certificates.certManager.issuerRef.name", json!("corp")),
        "certificates.certManager.issuerRef certificates.mode self-managed",
    );
    refused(
        helm,
        &merged(
            &certificates("cert-manager"),
            &at(
                "certificates.certManager.issuerRef.kind",
                json!("ClusterIssuer"),
            ),
        ),
        "certificates.certManager.issuerRef certificates.certManager.issuerRef.name",
    );
    refused(
        helm,
        &at(
            "clientAuthentication.subjectNames",
            json!(["kube-apiserver"]),
        ),
        "clientAuthentication.subjectNames clientAuthentication.caConfigMap",
    );
}

fn inconsistent_lifetimes(helm: &Helm) {
    refused(
        helm,
        &at("certificates.selfManaged.caLifetime", json!("4000h")),
        "certificates.selfManaged.caLifetime 4000h certificates.selfManaged.certificateLifetime 2160h",
    );
    refused(
        helm,
        &at("certificates.certManager.renewBefore", json!("2160h")),
        "certificates.certManager.renewBefore 2160h certificates.certManager.duration",
    );
    refused(
        helm,
        &at("certificates.certManager.caDuration", json!("3000h")),
        "certificates.certManager.caDuration 3000h certificates.certManager.duration 2160h",
    );
    let century = json!({"certificates": {"selfManaged": {"certificateLifetime": "876000h", "caLifetime": "876000h"}}});
    refused(
        helm,
        &century,
        "certificates.selfManaged.certificateLifetime 438000h",
    );
    refused(
        helm,
        &at("certificates.selfManaged.caLifetime", json!("365d")),
        "certificates.selfManaged.caLifetime \"365d\" 1h 876000h",
    );
}

fn flags_and_variables_that_other_values_set(helm: &Helm) {
    for flag in [
        "--mode=Off",
        "--tls-cert-file=x",
        "--webhook-bind-address=x",
        "--certificate-secret=x",
        "--kubeconfig=x",
    ] {
        let (name, _) = flag.split_once('=').expect("a flag has a value");
        refused(
            helm,
            &json!({"extraArgs": [flag]}),
            &format!("extraArgs {name} {SET_BY_CHART}"),
        );
    }
    refused(
        helm,
        &json!({"extraArgs": ["--drift-qps=1", "--drift-qps=2"]}),
        "extraArgs --drift-qps",
    );
    refused(helm, &json!({"extraArgs": ["--foo=1"]}), "extraArgs --foo");
    refused(
        helm,
        &json!({"extraArgs": ["--node-grace=1s"]}),
        "extraArgs --node-grace nodeGrace",
    );
    for name in ["ZONEWISE_KEEP_OVERLOAD", "ZONEWISE_KEEP_IN_ZONE"] {
        let flag = name
            .replace("ZONEWISE", "-")
            .replace('_', "-")
            .to_lowercase();
        refused(
            helm,
            &json!({"extraEnv": [{"name": name, "value": "0"}]}),
            &format!("extraEnv {name} {flag} extraArgs"),
        );
    }
    for name in [
        "ZONEWISE_MODE",
        "ZONEWISE_REPLICA_NAME",
        "ZONEWISE_TLS_CERT_FILE",
    ] {
        let values = json!({"extraEnv": [{"name": name, "value": "x"}]});
        refused(helm, &values, &format!("extraEnv {name} {SET_BY_CHART}"));
    }
    refused(
        helm,
        &json!({"extraVolumes": [{"name": "certificates", "emptyDir": {}}]}),
        "extraVolumes certificates",
    );
}

#[test]
fn every_flag_that_the_chart_ever_sets() {
    let client = json!({"clientAuthentication": {"caConfigMap": "ca", "subjectNames": ["a"]}});
    let rendered = variants().into_iter().flat_map(|variant| {
        let objects = Helm::four().objects(&Release::usual(), &merged(&variant, &client));
        let set = flags(objects.container()).into_iter();
        set.map(|(flag, _)| flag).collect::<Vec<_>>()
    });
    let mut flags: BTreeSet<String> = rendered.collect();
    assert!(flags.len() > 20, "{flags:?}");
    let sometimes = [
        "--replica-name",
        "--validating-webhook-configuration",
        "--capacity-node-selector",
    ];
    flags.extend(sometimes.map(str::to_owned));
    let arguments: Vec<String> = flags.iter().map(|flag| format!("{flag}=x")).collect();
    for values in [json!({}), certificates("provided")] {
        let values = merged(&values, &json!({"extraArgs": arguments}));
        let output = Helm::four().template(&Release::usual(), &values);
        let output = output.expect_err("it is refused");
        for flag in &flags {
            assert_names(&output, &format!("extraArgs {flag} {SET_BY_CHART}"));
        }
    }
}

fn a_ca_bundle_without_an_injector_or_with_two(helm: &Helm) {
    let annotated =
        |key: &str, rest: Value| merged(&rest, &json!({"webhook": {"annotations": {key: "x"}}}));
    let without_bundle =
        json!({"certificates": {"mode": "provided", "provided": {"secretName": "mine"}}});
    for key in ["admissions.enforcer/disabled", "example.com/owner"] {
        refused(
            helm,
            &annotated(key, without_bundle.clone()),
            "certificates.provided.caBundle webhook.annotations",
        );
    }
    for key in [
        "cert-manager.io/inject-ca-from",
        "cert-manager.io/inject-ca-from-secret",
        "cert-manager.io/inject-apiserver-ca",
        "service.beta.openshift.io/inject-cabundle",
    ] {
        helm.objects(&Release::usual(), &annotated(key, without_bundle.clone()));
        refused(
            helm,
            &annotated(key, certificates("provided")),
            &format!("certificates.provided.caBundle webhook.annotations {key}"),
        );
        refused(
            helm,
            &annotated(key, json!({})),
            &format!("webhook.annotations {key} certificates.mode self-managed"),
        );
        refused(
            helm,
            &json!({"commonAnnotations": {key: "true"}}),
            &format!("commonAnnotations {key} certificates.mode self-managed"),
        );
        refused(
            helm,
            &annotated(key, certificates("cert-manager")),
            &format!("webhook.annotations {key} certificates.mode cert-manager"),
        );
    }
}

fn pods_that_cannot_run(helm: &Helm) {
    refused(
        helm,
        &json!({"dnsPolicy": "None"}),
        "dnsPolicy None dnsConfig.nameservers",
    );
    let volume = json!({"name": "scratch", "emptyDir": {}});
    refused(
        helm,
        &json!({"extraVolumes": [volume, volume]}),
        "extraVolumes scratch",
    );
    refused(
        helm,
        &json!({"global": {"imagePullSecrets": "mine"}}),
        "global.imagePullSecrets \"mine\"",
    );
    for percent in ["00%", "200%"] {
        refused(
            helm,
            &at("strategy.rollingUpdate.maxUnavailable", json!(percent)),
            &format!("strategy.rollingUpdate.maxUnavailable \"{percent}\""),
        );
    }
    refused(
        helm,
        &at("podDisruptionBudget.maxUnavailable", json!("300%")),
        "podDisruptionBudget.maxUnavailable \"300%\"",
    );
    refused(
        helm,
        &at("shutdownDelaySeconds", json!(20)),
        "terminationGracePeriodSeconds 30 shutdownDelaySeconds 20 10",
    );
    refused(
        helm,
        &at("strategy.rollingUpdate.maxSurge", json!(0)),
        "strategy.rollingUpdate.maxUnavailable strategy.rollingUpdate.maxSurge 0",
    );
    refused(
        helm,
        &json!({"hostNetwork": true, "strategy": {"rollingUpdate": {"maxUnavailable": 0}}}),
        "strategy.rollingUpdate.maxUnavailable hostNetwork maxSurge 0",
    );
    refused(
        helm,
        &json!({"hostNetwork": true, "networkPolicy": {"enabled": true}}),
        "networkPolicy.enabled hostNetwork",
    );
    refused(
        helm,
        &at("service.ipFamilies", json!(["IPv4", "IPv6"])),
        "service.ipFamilies service.ipFamilyPolicy",
    );
    refused(
        helm,
        &at("serviceAccount.create", json!(false)),
        "serviceAccount.create false serviceAccount.name",
    );
}

fn monitoring_that_raises_false_alarms(helm: &Helm) {
    refused(
        helm,
        &at("serviceMonitor.scrapeTimeout", json!("1m")),
        "serviceMonitor.scrapeTimeout 1m serviceMonitor.interval 30s",
    );
    refused(
        helm,
        &json!({"prometheusRule": {"enabled": true, "disabled": ["ZonewiseGone"]}}),
        "prometheusRule.disabled ZonewiseGone ZonewiseDown",
    );
    refused(
        helm,
        &json!({"prometheusRule": {"enabled": true}, "certificates": {"selfManaged": {"certificateLifetime": "24h"}}}),
        "prometheusRule.certificateExpiryHours 168",
    );
    refused(
        helm,
        &merged(
            &certificates("cert-manager"),
            &json!({"prometheusRule": {"enabled": true}, "certificates": {"certManager": {"renewBefore": "24h"}}}),
        ),
        "prometheusRule.certificateExpiryHours 168 certificates.certManager.renewBefore 24h",
    );
}

fn short_lifetimes_need_the_expiry_alert_disabled(helm: &Helm) {
    let short = json!({"prometheusRule": {"enabled": true}, "certificates": {"selfManaged": {"certificateLifetime": "3h"}}});
    let earliest = merged(
        &short,
        &json!({"prometheusRule": {"certificateExpiryHours": 1}}),
    );
    refused(helm, &earliest, "prometheusRule.certificateExpiryHours 1");
    let disabled = json!({"prometheusRule": {"disabled": ["ZonewiseCertificateExpiresSoon"]}});
    for short in [
        short,
        merged(
            &certificates("cert-manager"),
            &json!({"prometheusRule": {"enabled": true}, "certificates": {"certManager": {"renewBefore": "1h"}}}),
        ),
    ] {
        let objects = helm.objects(&Release::usual(), &merged(&short, &disabled));
        let rules = objects.the("PrometheusRule").to_string();
        assert!(!rules.contains("ExpiresSoon") && rules.contains("ZonewiseDown"));
    }
}

fn all_errors_are_reported_at_once(helm: &Helm) {
    let values = json!({"ports": {"metrics": 8443}, "serviceAccount": {"create": false}});
    refused(helm, &values, "ports.webhook ports.metrics 8443");
    refused(helm, &values, "serviceAccount.create false");
    let values = json!({"nodeGrace": "60", "log": {"level": "loud"}});
    refused(helm, &values, "nodeGrace \"60\"");
    refused(helm, &values, "log.level \"loud\"");
}
