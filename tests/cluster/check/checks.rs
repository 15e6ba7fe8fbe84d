//! Tests of `zonewise check`.

use std::io::{BufRead as _, BufReader, Lines};
use std::process::{Child, ChildStderr};

use k8s_openapi::api::admissionregistration::v1::MutatingWebhookConfiguration;
use k8s_openapi::api::apps::v1::DaemonSet;
use k8s_openapi::api::core::v1::Service;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::api::{Api, DeleteParams, PostParams};
use serde_json::{Value, json};
use zonewise_test_support::kubeconfig;

use crate::support::command::{check, check_as, check_until, run, start, wait};
use crate::support::documented;
use crate::support::endpoint;
use crate::support::env::TestEnv;
use crate::support::namespace::TestNamespace;
use crate::support::namespaced::create_namespace;
use crate::support::objects::{self, from_json};
use crate::support::port::Port;
use crate::support::program::folder;
use crate::support::replica::Certificates;
use crate::support::wait::eventually;
use crate::support::webhook::Registration;

const VERSION: &str = env!("CARGO_PKG_VERSION");

const NAMES: [&str; 21] = [
    "api-server",
    "webhook-configuration",
    "webhook-rules",
    "failure-policy",
    "webhook-scope",
    "webhook-service",
    "ca-bundle",
    "served-certificate",
    "probe",
    "validating-webhook",
    "other-webhooks",
    "replicas",
    "nodes",
    "services",
    "drift",
    "rewrites",
    "fallback",
    "safety-net",
    "versions",
    "data-plane",
    "lease",
];

/// Deletes the webhook configuration, if it exists.
pub async fn delete_webhook(env: &TestEnv) {
    let api: Api<MutatingWebhookConfiguration> = Api::all(env.client.clone());
    match api.delete("zonewise", &DeleteParams::default()).await {
        Err(kube::Error::Api(status)) if status.code == 404 => {}
        deleted => drop(deleted.expect("the configuration is deleted")),
    }
}

/// Adds what the test environment lacks: kube-proxy's DaemonSet and the chart's timeout.
async fn make_healthy(env: &TestEnv) {
    let spec = objects::deployment("kube-proxy", 1).spec;
    let kube_proxy = from_json(json!({"metadata": {"name": "kube-proxy"}, "spec": spec}));
    let api: Api<DaemonSet> = Api::default_namespaced(env.client.clone());
    match api.create(&PostParams::default(), &kube_proxy).await {
        // An earlier test has created it.
        Err(kube::Error::Api(status)) if status.code == 409 => {}
        created => drop(created.expect("a DaemonSet")),
    }
    env.change_webhook(json!({"timeoutSeconds": 1})).await;
}

pub async fn check_passes_on_a_healthy_installation(env: &TestEnv) {
    make_healthy(env).await;
    // Wait for the first leader election.
    let report = check_until(env, "lease", "ok", &[]).await;
    assert_eq!(report.output.code, Some(0), "{report:#?}");
    assert_eq!(report.output.err, "");
    let names: Vec<&str> = report.with_status("ok");
    assert_eq!(names, NAMES, "{:#}", report.json);
    assert_eq!(report.json["schemaVersion"], 1);
    assert_eq!(report.json["version"], VERSION);
    assert_eq!(report.json["status"], "ok");
    let probe = report.line("probe");
    assert_eq!(probe["docs"], "docs/troubleshooting.md#check-probe");
    assert_eq!(probe["advice"], Value::Null);
    // A holder identity is the replica's name, `_` and a unique suffix.
    let (leader, _) = report.message("lease").split_once('_').expect("a holder");
    report.assert(
        "probe",
        "ok",
        &format!("was answered by {leader}, version {VERSION}, "),
    );
    report.assert("api-server", "ok", " at https://127.0.0.1:");
    report.assert("api-server", "ok", "zonewise needs 1.30 or newer");
    report.assert("nodes", "ok", "3 zones: zone-a (2 nodes, 33%)");
    report.assert("served-certificate", "ok", "is trusted, valid until");

    let kubeconfig = env.kubeconfig().display().to_string();
    let table = run(&["check", "--kubeconfig", &kubeconfig, "--node-grace", "0s"]).await;
    assert_eq!(table.code, Some(0), "{table:?}");
    assert!(
        table
            .out
            .contains("ok       probe\n         a dry run in default was"),
        "{}",
        table.out
    );
    assert!(
        table.out.ends_with("21 ok, 0 warnings, 0 failures\n"),
        "{}",
        table.out
    );
    assert!(!table.out.contains('\u{1b}'), "colour is for terminals");
    each_line_is_documented(&NAMES);
}

pub fn each_line_is_documented(names: &[&str]) {
    let sections = include_str!("../../../docs/troubleshooting.md");
    for name in names {
        let anchor = format!("<a id=\"check-{name}\"></a>");
        assert!(
            sections.contains(&anchor),
            "docs/troubleshooting.md has no {anchor}"
        );
    }
}

pub async fn check_names_a_node_without_a_zone(env: &TestEnv) {
    let nowhere = json!({"metadata": {"labels": {"topology.kubernetes.io/zone": null}}});
    let node = objects::node("node-nowhere", "zone-a", 2, &["10.77.0.0/16"], &[nowhere]);
    env.add_node(&node).await;
    let harmless = check(env, &[]).await;
    let ns = TestNamespace::begin(env, "nowhere").await;
    ns.auto_by_hand("web").await;
    ns.write("web-1", "web", &endpoint::uneven()).await;
    let report = check(env, &[]).await;
    let cause = "node-nowhere";
    harmless.assert("nodes", "warning", cause);
    report.assert("nodes", "failure", cause);
    assert!(report.message("nodes").contains("nowhere/web"));
    let advice = report.line("nodes")["advice"].to_string();
    assert!(advice.contains("topology.kubernetes.io/zone"));
    assert_eq!(
        [harmless.output.code, report.output.code],
        [Some(0), Some(1)]
    );
    let (waiting, _progress) = start_waiting(env, "nodes");
    env.remove_added_nodes().await;
    let output = wait(waiting).await;
    assert_eq!(output.code, Some(0), "{output:?}");
    assert!(output.out.contains("ok       nodes\n"), "{output:?}");
    delete_web(&ns, "web-1").await;
}

/// Deletes the Service `web` and its slice. Later tests expect no opted-in Service with endpoints.
async fn delete_web(ns: &TestNamespace<'_>, slice: &str) {
    let now = DeleteParams::default();
    let deleted = ns.api::<EndpointSlice>().delete(slice, &now).await;
    deleted.expect("the slice is deleted");
    let deleted = ns.api::<Service>().delete("web", &now).await;
    deleted.expect("the Service is deleted");
}

/// Starts `check --wait`, and returns once it says that it waits for this check. The rest of its progress needs a reader.
fn start_waiting(env: &TestEnv, name: &str) -> (Child, Lines<BufReader<ChildStderr>>) {
    let kubeconfig = env.kubeconfig().display().to_string();
    let mut waiting = start(&[
        "check",
        "--wait",
        "--node-grace=0s",
        "--kubeconfig",
        &kubeconfig,
    ]);
    let mut progress = BufReader::new(waiting.stderr.take().unwrap()).lines();
    let line = progress.next().unwrap().unwrap();
    assert!(line.starts_with(&format!("waiting for {name}: ")), "{line}");
    (waiting, progress)
}

/// Grants what `check` needs, as documented.
pub async fn grant(env: &TestEnv, user: &str) {
    create_namespace(&env.client, "zonewise", json!({})).await;
    for (kind, namespace) in [("ClusterRole", None), ("Role", Some("zonewise"))] {
        let rules = &documented::role(kind, &["Check and the helm test"])["rules"];
        env.plane()
            .grant(user, namespace, "zonewise-check", rules)
            .await;
    }
}

pub async fn check_names_missing_permissions(env: &TestEnv) {
    make_healthy(env).await;
    let unprivileged = env.kubeconfig_as("unprivileged");
    let report = check_as(&unprivileged, &[]).await;
    assert_eq!(
        (report.output.code, &report.json["status"]),
        (Some(0), &json!("warning"))
    );
    let needs = [
        (
            "webhook-configuration",
            "list mutatingwebhookconfigurations, or to get the one named zonewise",
        ),
        ("nodes", "list nodes"),
        (
            "services",
            "list nodes, namespaces, services and endpointslices in the whole cluster",
        ),
        (
            "drift",
            "list nodes, namespaces, services and endpointslices in the whole cluster",
        ),
        ("data-plane", "list daemonsets.apps"),
        ("lease", "get the Lease zonewise in namespace default"),
    ];
    for (name, needs) in needs {
        report.assert(name, "warning", needs);
    }
    report.assert("api-server", "ok", " at https://127.0.0.1:");

    let checker = env.kubeconfig_as("checker");
    grant(env, "checker").await;
    let report = check_as(&checker, &["--namespace", "zonewise"]).await;
    assert_eq!(report.with_status("failure"), [""; 0], "{:#}", report.json);
    // The Lease of the test is in another namespace.
    assert_eq!(
        report.with_status("warning"),
        ["lease"],
        "{:#}",
        report.json
    );
    report.assert(
        "lease",
        "warning",
        "there is no Lease zonewise in namespace zonewise",
    );

    let report = check_as(&checker, &["--namespace", "default"]).await;
    report.assert(
        "probe",
        "warning",
        "needs permission to create endpointslices in namespace default",
    );
    let report = check(env, &["--namespace", "absent"]).await;
    report.assert("probe", "failure", "there is no namespace absent");
}

/// The faults share a control plane. Each fault of the probe ends before the next begins.
pub async fn check_names_each_fault_of_the_webhook(env: &TestEnv) {
    let repair = async || {
        env.restore_webhook().await;
        check_until(env, "probe", "ok", &[]).await;
    };
    check_explains_selectors(env).await;
    repair().await;
    check_sees_a_service_without_endpoints(env).await;
    repair().await;
    check_sees_another_ca(env).await;
    repair().await;
    check_sees_a_closed_port(env).await;
    repair().await;
    check_refuses_failure_policy_fail(env).await;
    check_sees_no_configuration(env).await;
}

async fn check_explains_selectors(env: &TestEnv) {
    let labels = json!({"matchLabels": {"hints": "please"}});
    env.change_webhook(json!({"objectSelector": labels})).await;
    let report = check(env, &[]).await;
    report.assert("probe", "ok", "was answered by");
    report.assert("webhook-scope", "ok", "hints=please");

    env.change_webhook(json!({"objectSelector": {}, "namespaceSelector": labels}))
        .await;
    let report = check_until(env, "probe", "warning", &[]).await;
    report.assert(
        "probe",
        "warning",
        "namespaceSelector excludes a dry run in default",
    );
    assert_eq!(report.output.code, Some(0));
}

async fn check_refuses_failure_policy_fail(env: &TestEnv) {
    env.change_webhook(json!({"failurePolicy": "Fail", "timeoutSeconds": 5}))
        .await;
    let report = check(env, &[]).await;
    env.change_webhook(json!({"failurePolicy": "Ignore"})).await;
    report.assert(
        "failure-policy",
        "failure",
        "is Fail: while zonewise is down",
    );
    assert_eq!(report.with_status("failure"), ["failure-policy"]);
    assert_eq!(
        (report.output.code, &report.json["status"]),
        (Some(1), &json!("failure"))
    );
    assert_eq!(
        report.output.err,
        format!(
            "error: 1 check failed\n  failure-policy: {}\n",
            report.message("failure-policy")
        )
    );
    let report = check(env, &[]).await;
    report.assert("failure-policy", "warning", "timeoutSeconds");
}

async fn check_sees_a_service_without_endpoints(env: &TestEnv) {
    let services: Api<Service> = Api::default_namespaced(env.client.clone());
    let spec = json!({"spec": {"ports": [{"name": "http", "port": 443}]}});
    let service = objects::service("no-zonewise", &[spec]);
    services
        .create(&PostParams::default(), &service)
        .await
        .expect("a Service");
    let target = json!({"name": "no-zonewise", "namespace": "default", "path": "/mutate"});
    env.change_webhook(json!({"clientConfig": {"url": null, "service": target}}))
        .await;
    // The API server takes a moment to use the changed configuration.
    let report = eventually("the probe goes unanswered", async || {
        let report = check(env, &[]).await;
        let message = report.message("webhook-service").to_owned();
        message.contains("(probe)").then_some(report).ok_or(message)
    })
    .await;
    services
        .delete("no-zonewise", &DeleteParams::default())
        .await
        .expect("it is deleted");
    report.assert(
        "webhook-service",
        "failure",
        "the Service default/no-zonewise has no ready endpoint",
    );
    assert_eq!(report.with_status("failure"), ["webhook-service"]);
    report.assert("webhook-service", "failure", "writes bypass zonewise");
    report.assert("probe", "warning", "no ready endpoint");
    report.assert("served-certificate", "ok", "can't be reached from here");
    let report = check(env, &[]).await;
    report.assert("webhook-service", "failure", "does not exist");
}

async fn check_sees_another_ca(env: &TestEnv) {
    let dir = env.dir().join("another-ca");
    std::fs::create_dir(&dir).expect("a folder");
    let other = Certificates::generate(&dir);
    Registration::everywhere("zonewise")
        .register(&env.client, env.proxy.port, &other.ca())
        .await;
    let report = check_until(env, "probe", "failure", &[]).await;
    let address = format!("127.0.0.1:{}", env.proxy.port);
    report.assert("probe", "failure", &address);
    report.assert("served-certificate", "failure", &address);
    report.assert("probe", "failure", "caBundle");
    report.assert("ca-bundle", "ok", "1 certificate");
    assert_eq!(
        report.with_status("failure"),
        ["served-certificate", "probe"]
    );
    assert_eq!(report.output.code, Some(1));
    assert_eq!(
        report.output.err,
        format!(
            "error: 2 checks failed\n  served-certificate: {}\n  probe: {}\n",
            report.message("served-certificate"),
            report.message("probe")
        )
    );
}

async fn check_sees_a_closed_port(env: &TestEnv) {
    let port = Port::reserve();
    Registration::everywhere("zonewise")
        .register(&env.client, port.number(), &env.ca())
        .await;
    let report = check_until(env, "probe", "failure", &[]).await;
    report.assert(
        "probe",
        "failure",
        "it can't be reached from here either (Connection refused",
    );
    assert_eq!(report.with_status("failure"), ["probe"]);
    assert_eq!(report.output.code, Some(1));
}

async fn check_sees_no_configuration(env: &TestEnv) {
    let report = check(env, &["--webhook-configuration", "missing"]).await;
    report.assert("webhook-configuration", "failure", "missing");
    report.assert("webhook-configuration", "failure", "is zonewise");
    delete_webhook(env).await;
    let report = check(env, &[]).await;
    report.assert(
        "webhook-configuration",
        "failure",
        "so the API server never calls zonewise",
    );
    assert_eq!(report.with_status("failure"), ["webhook-configuration"]);
    assert_eq!(report.output.code, Some(1));
    report.assert("nodes", "ok", "3 zones");
}

pub async fn check_before_and_during_an_installation(env: &TestEnv) {
    make_healthy(env).await;
    let ns = TestNamespace::begin(env, "shop").await;
    ns.auto_by_hand("web").await;
    ns.write("web", "web", &endpoint::spread("10.9.0", [1, 1, 1]))
        .await;
    let report = check(env, &["--pre"]).await;
    report.assert("existing-webhooks", "warning", "already installed");
    report.assert("existing-opt-ins", "warning", "1 Service: shop/web");
    delete_webhook(env).await;
    let report = check(env, &["--pre", "--mode", "Observe"]).await;
    assert_eq!(report.output.code, Some(0), "{report:#?}");
    let names = report.with_status("ok");
    assert_eq!(
        names.join(" "),
        "api-server permissions existing-webhooks nodes existing-opt-ins safety-net versions data-plane"
    );
    each_line_is_documented(&names);
    let report = check_as(&env.kubeconfig_as("unprivileged"), &["--pre"]).await;
    report.assert("permissions", "failure", "not create clusterrolebindings, ");
    assert_eq!(report.output.code, Some(1));

    assert_eq!(check(env, &["--wait", "1s"]).await.output.code, Some(1));
    let (waiting, _progress) = start_waiting(env, "webhook-configuration");
    Registration::everywhere("zonewise")
        .register(&env.client, env.proxy.port, &env.ca())
        .await;
    let output = wait(waiting).await;
    assert_eq!(output.code, Some(0), "{output:?}");
    assert!(output.out.contains("ok       probe\n"), "{output:?}");
    delete_web(&ns, "web").await;
}

pub async fn check_without_a_cluster() {
    let (port, dir) = (Port::reserve(), folder());
    let server = format!("https://127.0.0.1:{}", port.number());
    let path = dir.path().join("unreachable.kubeconfig");
    kubeconfig::write(&path, &kubeconfig::unverified(&server));
    let output = run(&["check", "--kubeconfig", path.to_str().unwrap()]).await;
    assert_eq!((output.code, &*output.out), (Some(2), ""));
    assert!(output.err.contains("can't be queried"), "{output:?}");
    assert_eq!(output.err.lines().count(), 1, "{output:?}");

    let missing = run(&["check", "--kubeconfig", "no/such/file"]).await;
    assert_eq!((missing.code, &*missing.out), (Some(2), ""));
    assert!(missing.err.contains("no/such/file"), "{}", missing.err);
    assert_eq!(run(&["check", "--output", "xml"]).await.code, Some(2));
}
