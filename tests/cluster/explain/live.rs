//! `explain --live` and `check`, as a user who may only port-forward.

use std::path::Path;

use k8s_openapi::api::core::v1::Namespace;
use kube::api::{Api, Patch, PatchParams};
use serde_json::{Value, json};

use crate::support::command::{CommandOutput, check_as, run};
use crate::support::endpoint::spread;
use crate::support::env::{ENV_LABEL, TestEnv};
use crate::support::namespace::TestNamespace;
use crate::support::objects::{no_selector, service};
use crate::support::port::Port;
use crate::support::wait::eventually;

const LIVE: &str = "--live --zonewise-namespace=live";

async fn explain(kubeconfig: &Path, source: &str, arguments: &str) -> CommandOutput {
    let mut all = vec![
        "explain",
        "-nlive",
        "--kubeconfig",
        kubeconfig.to_str().unwrap(),
    ];
    all.extend(source.split(' ').chain(arguments.split_whitespace()));
    run(&all).await
}

async fn assert_same(env: &TestEnv, viewer: &Path, arguments: &str, code: i32, part: &str) {
    eventually(
        &format!("explain {arguments} is the same with --live"),
        async || {
            let live = explain(viewer, LIVE, arguments).await;
            let own = explain(env.kubeconfig(), "--overload-threshold=0.3", arguments).await;
            // Without --live, explain also says that this cluster has no metrics API.
            let [live_text, own_text] = [&live, &own].map(|it| {
                let errors = it.err.split_inclusive('\n');
                let errors = errors.filter(|line| !line.contains("metrics.k8s.io"));
                // A viewer may not read the DaemonSets.
                let errors = errors.filter(|line| !line.contains("data plane is unknown"));
                // Nor the Events, which come last.
                let report = it.out.split("\nEvents of ").next().unwrap();
                // The printed commands repeat the flags, which differ.
                let lines = report.split_inclusive('\n');
                let lines = lines.filter(|line| !line.contains("zonewise recommend"));
                lines.chain(errors).collect::<String>()
            });
            let is_same =
                live_text == own_text && live.code == Some(code) && live_text.contains(part);
            is_same
                .then_some(())
                .ok_or_else(|| format!("{:?}\n{live_text}\n{own_text}", live.code))
        },
    )
    .await;
}

pub async fn a_viewer_gets_the_answers_of_a_replica() {
    let env = TestEnv::shared().await;
    let ns = TestNamespace::begin(&env, "live").await;
    ns.auto_by_hand("web").await;
    ns.auto_by_hand("few").await;
    let labels = json!({"metadata": {"labels": {"team": "a"}}});
    ns.create(&service("blog", &[no_selector(), labels])).await;
    for (name, zones) in [("web", [2, 2, 2]), ("few", [1, 1, 0]), ("blog", [1, 1, 1])] {
        ns.write(name, name, &spread("10.9.0", zones)).await;
    }
    let replica = env
        .another_replica("live")
        .with("--controller", "false")
        .with("--webhook-configuration", &env.name)
        .with("--overload-threshold", "0.3");
    replica.start().await;
    ns.replica_pod("z", replica.status_port).await;
    let viewer = ns.viewer().await;
    for (arguments, code, part) in [
        (
            "--sort=name",
            0,
            "3 Services: 1 hinted, 1 left without hints",
        ),
        ("web few", 0, "threshold 30%"),
        ("blog", 0, "live/blog: No problem is known"),
        ("-owide -lteam=a,!tier", 0, "1 Service: 1 not opted in"),
        ("--problems --fail-on=strip", 1, "matches live/few"),
        ("blogg", 2, "blog?"),
    ] {
        assert_same(&env, &viewer, arguments, code, part).await;
    }
    let refused = explain(&viewer, "-A", "").await;
    assert_eq!(refused.code, Some(2));
    assert!(refused.err.contains("use --live"), "{refused:?}");
    // Together, these commands open more connections than the replica allows at once.
    for _ in 0..10 {
        let output = explain(&viewer, LIVE, "web").await;
        assert_eq!(output.code, Some(0), "{output:?}");
    }

    let report = check_as(&viewer, &["-nlive"]).await;
    report.assert("replicas", "ok", "pod z answers");
    report.assert("nodes", "ok", "3 zones");
    assert!(report.message("services").contains("without hints"));
    let report = check_as(&viewer, &["-ndefault"]).await;
    report.assert("replicas", "ok", "without asking a replica");
    report.assert("nodes", "warning", "not checked");

    let unlabel = Patch::Merge(json!({"metadata": {"labels": {ENV_LABEL: null}}}));
    let namespaces = Api::<Namespace>::all(env.client.clone());
    namespaces
        .patch("live", &PatchParams::default(), &unlabel)
        .await
        .unwrap();
    eventually("the namespaceSelector excludes the Service", async || {
        let output = explain(&viewer, LIVE, "web -ojson").await;
        let report: Value = serde_json::from_str(&output.out).map_err(|_| output.err)?;
        (report["services"][0]["category"] == "Excluded")
            .then_some(())
            .ok_or(output.out)
    })
    .await;
    let excluded = explain(&viewer, LIVE, "web --fail-on=strip").await;
    assert_eq!(excluded.code, Some(1), "{excluded:?}");
}

/// A page of rows ends at its limit. A page of full records ends earlier, and exceeds the buffers of a port-forward.
pub async fn a_viewer_gets_all_pages() {
    let env = TestEnv::shared().await;
    let ns = TestNamespace::begin(&env, "pages").await;
    let namespace = [json!({"metadata": {"namespace": "live"}})];
    let services: Vec<_> = (0..1001)
        .map(|i| service(&format!("web-{i}"), &namespace))
        .collect();
    let file = env.dir().join("pages.json");
    std::fs::write(
        &file,
        json!({"apiVersion": "v1", "kind": "List", "items": services}).to_string(),
    )
    .unwrap();
    let files = format!("examples/cluster.yaml,{}", file.display());
    let closed = Port::reserve();
    let prometheus = format!("http://127.0.0.1:{}", closed.number());
    let replica = env
        .another_replica("pages")
        .with("--prometheus-url", &prometheus)
        .without("--kubeconfig")
        .with("--from-files", &files);
    replica.start().await;
    ns.replica_pod("z", replica.status_port).await;
    let viewer = ns.viewer().await;
    // The long form names each Service in its verdict too.
    for (format, mentions) in [("-otable", 1), ("-owide", 2)] {
        let output = eventually("the replica answers", async || {
            let output = explain(&viewer, "--live --zonewise-namespace=pages", format).await;
            if output.code == Some(0) {
                Ok(output)
            } else {
                Err(output.err)
            }
        })
        .await;
        assert_eq!(output.out.matches("live/web-").count(), 1001 * mentions);
        assert!(output.out.contains("1001 Services"));
        assert!(output.err.contains("has not read the webhook's selectors"));
        let problem = closed.number().to_string();
        assert!(
            output.err.contains(&problem),
            "Prometheus is down: {}",
            output.err
        );
        assert!(!output.out.contains("--prometheus-url"));
    }
}
