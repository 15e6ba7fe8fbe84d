//! Commands take their settings from the installation.

mod agreement;
mod net_state;
mod unread;

use std::process::Output;

use serde_json::{Value, json};

use crate::api_server::Fault;
use crate::api_server::fixed::FixedServer;
use crate::binary::{stderr, stdout};
use crate::builders::Build as _;
use crate::isolate::{service, with_sample};
use crate::program::zonewise;

const DEPLOYMENTS: &str = "/apis/apps/v1/namespaces/zonewise/deployments";
const EVERYWHERE: &str = "/apis/apps/v1/deployments";
const PODS: &str = "/api/v1/namespaces/zonewise/pods";
const SERVICES: &str = "/api/v1/services";
const SLICES: &str = "/apis/discovery.k8s.io/v1/endpointslices";

/// In mode Off, with a default mode. The recorded selectors exclude the Service `even`.
fn deployment(namespace: &str, name: &str, more: &[&str]) -> Value {
    let excluded =
        json!({"key": "kubernetes.io/service-name", "operator": "NotIn", "values": ["even"]});
    let selectors = json!({"objectSelector": {"matchExpressions": [excluded]}});
    let args = [
        &["serve", "--mode=Off", "--prometheus-url=http://127.0.0.1:1"],
        more,
    ]
    .concat();
    json!({
        "metadata": {"namespace": namespace, "name": name,
            "annotations": {"zonewise.dev/webhook-selectors": selectors.to_string()}},
        "spec": {"selector": {}, "template": {"spec": {"containers": [{"name": "zonewise", "args": args,
            "env": [{"name": "ZONEWISE_DEFAULT_MODE", "value": "Overlap"}]}]}}},
    })
}

fn installed(deployments: &[Value]) -> FixedServer {
    FixedServer::new().with_list(DEPLOYMENTS, deployments)
}

/// A word of `line` that starts with `ZONEWISE_` is a variable.
async fn run(server: FixedServer, line: &str) -> Output {
    let server = with_sample(server.with_list(PODS, &[])).start();
    let mut command = zonewise();
    command.env("KUBECONFIG", "no/such/file");
    for word in line.split(' ') {
        match word
            .split_once('=')
            .filter(|_| word.starts_with("ZONEWISE_"))
        {
            Some((name, value)) => command.env(name, value),
            None => command.arg(word),
        };
    }
    command.arg(format!("--server=127.0.0.1:{}", server.port()));
    let output = tokio::task::spawn_blocking(move || command.output().unwrap());
    output.await.unwrap()
}

#[track_caller]
fn record(output: &Output, name: &str) -> Value {
    let report: Value =
        serde_json::from_str(stdout(output)).unwrap_or_else(|_| panic!("{}", stderr(output)));
    let mut services = report["services"].as_array().unwrap().iter();
    services.find(|it| it["name"] == name).unwrap().clone()
}

#[tokio::test]
async fn the_list_says_if_no_installation_writes_the_planned_hints() {
    for (deployments, is_absent) in [
        (vec![], true),
        (vec![deployment("zonewise", "z", &[])], false),
    ] {
        let server = installed(&deployments).with_list(EVERYWHERE, &deployments);
        let output = run(server, "explain -A --default-mode=Overlap").await;
        let list = stdout(&output);
        assert!(list.contains("drifted"), "{list}");
        assert_eq!(list.contains("is not installed"), is_absent, "{list}");
    }
}

#[tokio::test]
async fn explain_takes_the_settings_and_selectors_but_not_the_mode() {
    let more = ["--overload-threshold", "0.5", "--excluded-node-labels=a,b"];
    let server = || installed(&[deployment("zonewise", "z", &more)]);
    let output = run(server(), "explain -A -ojson").await;
    let plain = record(&output, "plain");
    assert_eq!(
        json!([plain["optIn"], plain["mode"], plain["threshold"]]),
        json!(["default-mode", "Active", 0.5])
    );
    assert_eq!(record(&output, "even")["category"], "Excluded");
    assert!(stderr(&output).starts_with("Settings from Deployment zonewise/z.\n"));
    assert!(!stderr(&output).contains("127.0.0.1:1/"));
    for own in ["--default-mode=Auto", "ZONEWISE_DEFAULT_MODE=Auto"] {
        let plain = record(
            &run(server(), &format!("explain -A -ojson {own}")).await,
            "plain",
        );
        assert_eq!(
            json!([plain["heuristic"], plain["threshold"]]),
            json!(["Auto", 0.5])
        );
    }
    let output = run(server(), "explain -A -ojson --file=examples/cluster.yaml").await;
    assert_eq!(record(&output, "blog")["category"], "NotOptedIn");
    assert_eq!(stderr(&output), "");
}

#[tokio::test]
async fn an_installation_in_another_namespace_counts_unless_one_is_named() {
    let server = || FixedServer::new().with_list(EVERYWHERE, &[deployment("infra", "z", &[])]);
    let output = run(server(), "explain -A -ojson").await;
    assert_eq!(record(&output, "plain")["optIn"], "default-mode");
    let output = run(server(), "explain -A -ojson --zonewise-namespace=zonewise").await;
    assert_eq!(record(&output, "plain")["optIn"], Value::Null);
    let absent = "zonewise is not installed in namespace zonewise";
    assert!(stderr(&output).contains(absent), "{}", stderr(&output));
    let output = run(
        FixedServer::new().with_list(SLICES, &[]),
        "strip -A --yes --zonewise-namespace=zonewise",
    )
    .await;
    assert!(stderr(&output).contains(absent), "{}", stderr(&output));
    let output = run(FixedServer::new(), "explain -A -ojson").await;
    assert!(!stderr(&output).contains("not installed"));
}

#[tokio::test]
async fn a_viewer_finds_an_installation_in_another_namespace_by_its_service() {
    let forbidden = || Fault::status(403, "Forbidden");
    let [own, _] = service("infra/z", None, "a");
    let server = FixedServer::new()
        .with_fault(DEPLOYMENTS, forbidden())
        .with_fault(EVERYWHERE, forbidden())
        .with_list("/api/v1/namespaces", &[])
        .with_list(SERVICES, &[own])
        .with_list(
            "/apis/apps/v1/namespaces/infra/deployments",
            &[deployment("infra", "z", &[])],
        );
    let output = run(server, "explain -A -ojson").await;
    assert!(
        stderr(&output).starts_with("Settings from Deployment infra/z.\n"),
        "{}",
        stderr(&output)
    );
}

#[tokio::test]
async fn the_gate_ignores_an_excluded_service_that_only_the_default_mode_opts_in() {
    for (mode, code) in [(None, 0), (Some("Auto"), 1)] {
        let [even, slice] = service("shop/even", mode, "a b c");
        let server = installed(&[deployment("zonewise", "z", &[])]);
        let server = server
            .with_list(SERVICES, &[even])
            .with_list(SLICES, &[slice]);
        let output = run(server, "explain -A --fail-on=strip,kept,drift").await;
        assert_eq!(output.status.code(), Some(code), "{}", stderr(&output));
    }
}

#[tokio::test]
async fn drift_is_not_checked_without_the_settings_or_the_selectors() {
    let forbidden = || FixedServer::new().with_fault(DEPLOYMENTS, Fault::status(403, "Forbidden"));
    let failing_pods = FixedServer::new().with_fault(PODS, Fault::status(500, "InternalError"));
    let mut unrecorded = deployment("zonewise", "z", &["--webhook-configuration=zonewise"]);
    unrecorded["metadata"]["annotations"] = Value::Null;
    for (server, pods, code) in [
        (installed(&[deployment("zonewise", "z", &[])]), "a b c", 1),
        (forbidden(), "a b c", 2),
        (failing_pods, "a b c", 2),
        (installed(&[unrecorded]), "a b c", 2),
        (forbidden(), "aa bb cc", 0),
    ] {
        let [web, slice] = service("shop/web", Some("Auto"), pods);
        let server = server
            .with_list(SERVICES, &[web])
            .with_list(SLICES, &[slice]);
        let output = run(server, "explain -A --fail-on=drift").await;
        assert_eq!(output.status.code(), Some(code), "{}", stderr(&output));
        assert_eq!(stderr(&output).contains("not checked"), code == 2);
    }
}

#[tokio::test]
async fn the_helm_test_asks_for_no_binding_and_leaves_the_data_plane_to_its_measurement() {
    let pod = " ZONEWISE_TEST_POD=t ZONEWISE_TEST_POD_UID=1 ZONEWISE_TEST_POD_IPS=127.0.0.1 ZONEWISE_TEST_NODE=n";
    for variables in ["", pod] {
        let server = FixedServer::new()
            .with("/version", &crate::check::version())
            .with_list("/apis/apps/v1/daemonsets", &[])
            .with_fault(PODS, Fault::status(403, "Forbidden"));
        let line = format!("check -ojson -nzonewise --own-service=zonewise/z{variables}");
        let output = run(server, &line).await;
        assert!(
            stdout(&output).contains("data-plane"),
            "{}",
            stderr(&output)
        );
        for remark in ["ask for a binding", "unknown whether"] {
            assert_eq!(
                stdout(&output).contains(remark),
                variables.is_empty(),
                "{remark}"
            );
        }
    }
}

#[tokio::test]
async fn an_installation_that_cannot_be_used_is_named_with_its_remedy() {
    let forbidden = FixedServer::new().with_fault(DEPLOYMENTS, Fault::status(403, "Forbidden"));
    let apart = ["a", "b"].map(|namespace| deployment(namespace, "z", &[]));
    for (server, part) in [
        (forbidden, "list deployments.apps in namespace zonewise"),
        (
            FixedServer::new().with_fault(EVERYWHERE, Fault::status(500, "InternalError")),
            "can't list deployments in all namespaces",
        ),
        (
            installed(&["a", "b"].map(|name| deployment("zonewise", name, &[]))),
            "--zonewise-selector",
        ),
        (
            FixedServer::new().with_list(EVERYWHERE, &apart),
            "--zonewise-namespace",
        ),
        (
            installed(&[deployment("zonewise", "z", &["--capacity=gpus"])]),
            "gpus",
        ),
    ] {
        let output = run(server, "explain -A -ojson").await;
        assert_eq!(record(&output, "plain")["optIn"], Value::Null);
        assert!(stderr(&output).contains(part), "{}", stderr(&output));
    }
}

#[tokio::test]
async fn strip_claims_nothing_more_if_the_selectors_are_unknown() {
    let mut older = deployment("zonewise", "z", &["--webhook-configuration=zonewise"]);
    older["metadata"]["annotations"] = Value::Null;
    let [_, slice] = service("shop/plain", None, "aa bb");
    let server = installed(&[older]).with_list(SLICES, &[slice]);
    let output = run(server, "strip -A --yes").await;
    let text = stderr(&output);
    assert!(output.status.success(), "{text}");
    assert!(
        text.contains("selectors of Deployment zonewise/z are unknown"),
        "{text}"
    );
    assert!(text.contains("1 slice:\n  shop/plain\n"), "{text}");
    assert!(
        text.ends_with("\n  zonewise strip --leftovers -A\n"),
        "{text}"
    );
}

/// Standard error of a `strip` that must leave the hints of `shop/plain`, which has no annotation.
async fn strip_leaves_plain(server: FixedServer) -> String {
    let [_, slice] = service("shop/plain", None, "aa bb");
    let output = run(server.with_list(SLICES, &[slice]), "strip -A --yes").await;
    let text = stderr(&output);
    assert!(output.status.success(), "{text}");
    assert!(text.contains("1 slice:\n  shop/plain\n"), "{text}");
    text.to_owned()
}

#[tokio::test]
async fn strip_does_not_apply_the_default_mode_in_a_namespace_that_is_not_active() {
    for mode in ["Off", "Observe"] {
        let shop =
            json!({"metadata": {"name": "shop", "annotations": {"zonewise.dev/mode": mode}}});
        let server = installed(&[deployment("zonewise", "z", &[])]);
        strip_leaves_plain(server.with_list("/api/v1/namespaces", &[shop])).await;
    }
}

#[tokio::test]
async fn strip_does_not_apply_the_default_mode_if_the_webhook_has_conditions() {
    let mut narrowed = deployment("zonewise", "z", &[]);
    narrowed["metadata"]["annotations"]["zonewise.dev/webhook-selectors"] =
        r#"{"hasConditions":true}"#.into();
    let text = strip_leaves_plain(installed(&[narrowed])).await;
    assert!(text.contains("webhook.matchConditions"), "{text}");
}

#[tokio::test]
async fn strip_names_the_leftovers_although_a_slice_fails() {
    let mut slices = [
        ("shop/even", "aa"),
        ("shop/borrows", "aa"),
        ("shop/plain", "aa"),
    ]
    .map(|(name, endpoints)| {
        let [_, slice] = service(name, None, endpoints);
        slice
    });
    for slice in &mut slices {
        slice["metadata"]["resourceVersion"] = "1".into();
    }
    let path =
        |name: &str| format!("/apis/discovery.k8s.io/v1/namespaces/shop/endpointslices/{name}");
    let [even, mut stripped] = service("shop/even", Some("Auto"), "a");
    stripped["endpoints"][0]["hints"] = Value::Null;
    let [borrows, _] = service("shop/borrows", Some("Auto"), "a");
    // If every slice fails, strip stops after its dry runs.
    for slices in [&slices[..], &slices[1..]] {
        let server = FixedServer::new()
            .with_list(SLICES, slices)
            .with("/api/v1/namespaces/shop/services/even", &even)
            .with("/api/v1/namespaces/shop/services/borrows", &borrows)
            .with(&path("even"), &stripped)
            .with_fault(&path("borrows"), Fault::status(403, "Forbidden"));
        let output = run(server, "strip -A --yes").await;
        let text = stderr(&output);
        assert_eq!(output.status.code(), Some(1), "{text}");
        assert!(text.contains("shop/borrows: "), "{text}");
        assert!(text.contains("1 slice:\n  shop/plain\n"), "{text}");
    }
}

#[tokio::test]
async fn isolate_refuses_to_guess_between_installations() {
    let apart = ["a", "b"].map(|namespace| deployment(namespace, "z", &[]));
    for line in ["isolate", "isolate --end --yes"] {
        let output = run(FixedServer::new().with_list(EVERYWHERE, &apart), line).await;
        assert_eq!((output.status.code(), stdout(&output)), (Some(2), ""));
        assert!(stderr(&output).contains("pass --zonewise-namespace"));
    }
}

#[tokio::test]
async fn isolate_waits_for_no_slice_in_mode_off() {
    let server = installed(&[deployment("zonewise", "z", &[])]);
    let isolated = json!({"metadata": {"name": "zonewise",
        "annotations": {"zonewise.dev/isolate": "zone-c until 2999-01-01T00:00:00Z"}}});
    let server = server.with("/api/v1/namespaces/zonewise", &isolated);
    let output = run(server, "isolate --end --yes --timeout=1ms").await;
    assert!(output.status.success(), "{}", stderr(&output));
    assert!(stderr(&output).contains("mode Off"), "{}", stderr(&output));
    assert!(
        stdout(&output).contains(" s to write "),
        "{}",
        stdout(&output)
    );
}

#[tokio::test]
async fn the_commands_of_isolate_need_the_same_connection() {
    let [_, slice] = service("shop/even", None, "a a a a a a b b b b b b");
    let output = run(
        FixedServer::new().with_list(SLICES, &[slice]),
        "isolate zone-c --dry-run",
    )
    .await;
    assert!(
        stdout(&output).contains("kubectl annotate"),
        "{}",
        stdout(&output)
    );
    assert!(
        stderr(&output).contains("add the same --server"),
        "{}",
        stderr(&output)
    );
}

#[tokio::test]
async fn isolate_previews_with_the_settings_of_the_installation() {
    for (more, obstacle) in [
        ("--mode=Active", Value::Null),
        ("--mode=Observe", json!("Observe")),
    ] {
        let server = installed(&[deployment("zonewise", "z", &[more])]);
        let output = run(server, "isolate zone-c --dry-run -ojson").await;
        let preview: Value =
            serde_json::from_str(stdout(&output)).unwrap_or_else(|_| panic!("{}", stderr(&output)));
        let mut services = preview["services"].as_array().unwrap().iter();
        let plain = services.find(|it| it["service"] == "shop/plain").unwrap();
        assert_eq!(plain["obstacle"]["reason"], obstacle);
    }
}

#[tokio::test]
async fn commands_take_the_switch_of_the_safety_net_from_the_installation() {
    for (flag, annotation, own_flag, is_covered) in [
        ("--safety-net", None, "", true),
        ("--safety-net=true", None, "", true),
        ("--safety-net=true", None, " --safety-net=false", false),
        ("--safety-net=false", None, "", false),
        ("--safety-net=false", Some("true"), "", true),
    ] {
        let server = || {
            let [mut web, slice] = service("shop/web", None, "aa ab bb");
            if let Some(value) = annotation {
                web = web.annotated("zonewise.dev/safety-net", value);
            }
            installed(&[deployment("zonewise", "z", &[flag])])
                .with_list(SERVICES, &[web.distribution("PreferSameZone")])
                .with_list(SLICES, &[slice.by_controller()])
        };
        let output = run(server(), &format!("explain -A -ojson{own_flag}")).await;
        let web = record(&output, "web");
        assert_eq!(
            web["optIn"] == "trafficDistribution",
            is_covered,
            "{flag}: {web:#}"
        );

        let output = run(server(), &format!("strip -A --dry-run{own_flag}")).await;
        let text = stderr(&output);
        assert_eq!(
            text.contains("kubectl patch -n shop svc/web"),
            is_covered,
            "{flag}: {text}"
        );
    }
}
