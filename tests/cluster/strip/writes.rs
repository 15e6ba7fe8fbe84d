//! Tests of `zonewise strip`.

use std::io::Write as _;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::process::{Child, Command, Stdio};

use k8s_openapi::api::admissionregistration::v1::ValidatingWebhookConfiguration;
use k8s_openapi::api::core::v1::Service;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::ResourceExt as _;
use kube::api::{Api, DeleteParams, Patch, PatchParams, PostParams};
use serde_json::{Value, json};
use zonewise_hints::cluster::metadata::annotations::{TOPOLOGY_AWARE_HINTS, TOPOLOGY_MODE};
use zonewise_hints::cluster::metadata::weights::WEIGHTS;

use crate::check::checks::delete_webhook;
use crate::support::command::{CommandOutput, run, start, wait};
use crate::support::endpoint::{With as _, ready, uneven};
use crate::support::env::TestEnv;
use crate::support::namespace::TestNamespace;
use crate::support::objects::{self, from_json, mode, no_selector, service, traffic};
use crate::support::plane;
use crate::support::program::zonewise;
use crate::support::slices::{self, name_of, version_of};
use crate::support::wait::eventually;
use crate::support::webhook::Registration;

async fn strip(ns: &TestNamespace<'_>, more: &[&str]) -> CommandOutput {
    let kubeconfig = ns.env.kubeconfig().display().to_string();
    let arguments = ["strip", "--kubeconfig", &kubeconfig, "-n", &ns.namespace];
    let opt_in = ["--traffic-distribution", "Overlap"];
    run(&[&arguments[..], &opt_in, more].concat()).await
}

/// Returns the name and resourceVersion of each slice, to detect writes.
async fn stored(ns: &TestNamespace<'_>, service: &str) -> Vec<(String, String)> {
    let slices = ns.slices(service).await;
    let of = |slice: &EndpointSlice| (name_of(slice).to_owned(), version_of(slice).to_owned());
    slices.iter().map(of).collect()
}

/// Deletes the webhook configuration and waits until the API server stops calling zonewise.
async fn without_webhook(ns: &TestNamespace<'_>, service: &str) {
    delete_webhook(ns.env).await;
    wait_until_unhinted(ns, service).await;
}

async fn wait_until_unhinted(ns: &TestNamespace<'_>, service: &str) {
    let probe = objects::slice("probe", service, &uneven(), &[]);
    eventually("zonewise hints nothing any more", async || {
        slices::unhinted(&[ns.dry_run(&probe).await])
    })
    .await;
}

pub async fn strip_while_active(env: &TestEnv) {
    let ns = TestNamespace::begin(env, "strip-active").await;
    ns.auto_by_hand("web").await;
    let hinted = ns.write("web-1", "web", &uneven()).await;
    slices::assert_hinted(&[hinted], [3, 3, 3]);
    let before = stored(&ns, "web").await;
    for arguments in [&["--yes"][..], &["--yes", "web"]] {
        let output = strip(&ns, arguments).await;
        assert_eq!((output.code, &*output.out), (Some(1), ""), "{output:?}");
        let prefix = "error: the hints of strip-active/web-1 come back";
        assert!(
            output.err.starts_with(prefix) && output.err.contains("set mode: Off first"),
            "{output:?}"
        );
    }
    let output = strip(&ns, &["--dry-run"]).await;
    let preview = "strip-active/web-1 would lose 9 hints\n1 slice would be stripped\n";
    assert_eq!(
        (output.code, &*output.out),
        (Some(0), preview),
        "{output:?}"
    );
    assert!(output.err.contains("still writes hints"), "{output:?}");
    let output = strip(&ns, &[]).await;
    assert_eq!(output.code, Some(2), "{output:?}");
    assert!(
        output
            .err
            .contains("confirmation needs a terminal: pass --yes"),
        "{output:?}"
    );
    assert_eq!(stored(&ns, "web").await, before);
}

/// Creates Services with each kind of opt-in while zonewise is Active.
async fn services(ns: &TestNamespace<'_>) {
    ns.auto_by_hand("web").await;
    ns.auto_by_hand("api").await;
    ns.write("web-1", "web", &uneven()).await;
    ns.write("web-2", "web", &[]).await;
    ns.write("api-1", "api", &uneven()).await;
    ns.service(&service("near", &[traffic("PreferSameZone")]))
        .await;
    ns.pods("near", &[("node-a", 2), ("node-b", 2), ("node-c", 2)])
        .await;
    ns.slices_with_ready("near", 6).await;
    let vendor = service("vendor", &[mode("example.com/theirs"), no_selector()]);
    ns.service(&vendor).await;
    let theirs = ready("10.9.0.1", "zone-a").hinted("zone-b");
    ns.write("vendor-1", "vendor", &[theirs]).await;
    let own = ns.slices("near").await;
    slices::assert_hinted(&own, [2, 2, 2]);
}

pub async fn strip_in_mode_off(env: &TestEnv) {
    let ns = TestNamespace::begin(env, "strip-off").await;
    let off = env.another_replica("off").with("--mode", "Off");
    let off = off.with("--controller", "false");
    off.start().await;
    services(&ns).await;
    Registration::everywhere("zonewise")
        .register(&env.client, off.webhook_port, &env.ca())
        .await;
    wait_until_unhinted(&ns, "web").await;

    let all = ["web", "api", "near", "vendor"];
    let versions = async || {
        let mut versions = Vec::new();
        for service in all {
            versions.extend(stored(&ns, service).await);
        }
        versions
    };
    let before = versions().await;
    let output = strip(&ns, &["--dry-run"]).await;
    assert_eq!(output.code, Some(0), "{output:?}");
    assert_eq!(
        output.out,
        "strip-off/api-1 would lose 9 hints\nstrip-off/web-1 would lose 9 hints\n\
         2 slices would be stripped; 1 slice left to Kubernetes\n"
    );
    assert_eq!(versions().await, before, "a dry run stores nothing");

    let output = strip(&ns, &["--yes", "web"]).await;
    assert_eq!(output.code, Some(0), "{output:?}");
    assert_eq!(
        output.out,
        "strip-off/web-1 lost 9 hints\n1 slice stripped\n"
    );
    assert_eq!(output.err, "");
    slices::assert_unhinted(&ns.slices("web").await);
    slices::assert_hinted(&ns.slices("api").await, [3, 3, 3]);

    let output = strip(&ns, &["--yes"]).await;
    assert_eq!(output.code, Some(0), "{output:?}");
    slices::assert_unhinted(&ns.slices("api").await);
    let after = versions().await;
    let untouched = |name: &str| {
        let of = |all: &[(String, String)]| all.iter().find(|(n, _)| n.starts_with(name)).cloned();
        assert_eq!(of(&after), of(&before), "{name} was written");
    };
    for name in ["near-", "vendor-1", "web-2"] {
        untouched(name);
    }

    let output = strip(&ns, &["--yes"]).await;
    assert_eq!(output.code, Some(0));
    assert!(
        output
            .out
            .starts_with("no opted-in Service has hints; 1 slice left"),
        "{output:?}"
    );
    let leftover = "1 slice:\n  strip-off/vendor-1\n";
    assert!(output.err.contains(leftover), "{output:?}");
    let output = strip(&ns, &["--yes", "nothing"]).await;
    assert_eq!(output.code, Some(2));
    assert!(
        output.err.contains("Service nothing") && output.err.contains("strip-off"),
        "{output:?}"
    );
    ns.delete_pods().await;
}

pub async fn strip_removes_weights_and_its_commands_end_the_hints_of_kubernetes(env: &TestEnv) {
    let ns = TestNamespace::begin(env, "strip-handover").await;
    ns.auto_by_hand("web").await;
    ns.write("web-1", "web", &uneven()).await;
    ns.write("web-2", "web", &[]).await;
    // Kubernetes falls back from one annotation to the other, and then to the field.
    let annotations = json!({TOPOLOGY_AWARE_HINTS: "Auto", TOPOLOGY_MODE: "Auto"});
    let annotated = json!({"metadata": {"annotations": annotations}});
    for (name, field) in [("near", json!({})), ("own", traffic("PreferSameZone"))] {
        ns.service(&service(name, &[annotated.clone(), field]))
            .await;
        ns.pods(name, &[("node-a", 2), ("node-b", 2), ("node-c", 2)])
            .await;
        ns.slices_with_ready(name, 6).await;
    }
    without_webhook(&ns, "web").await;
    let weights = json!({"metadata": {"annotations": {WEIGHTS: "2026-01-01T00:00:00Z zone-a=1"}}});
    for name in ["web-1", "web-2"] {
        let patch = Patch::Merge(&weights);
        let patched = ns
            .api::<EndpointSlice>()
            .patch(name, &PatchParams::default(), &patch)
            .await;
        assert!(
            patched
                .expect("it is patched")
                .annotations()
                .contains_key(WEIGHTS)
        );
    }

    let output = strip(&ns, &["--yes"]).await;
    assert_eq!(output.code, Some(0), "{output:?}");
    let by_hand = ns.slices("web").await;
    slices::assert_unhinted(&by_hand);
    for slice in &by_hand {
        assert_eq!(slice.annotations().get(WEIGHTS), None, "{output:?}");
    }
    eventually(
        "Kubernetes hints the Service",
        async || match slices::unhinted(&ns.slices("near").await) {
            Ok(()) => Err("it has no hints".to_owned()),
            Err(_) => Ok(()),
        },
    )
    .await;
    let again = strip(&ns, &["--dry-run", "strip-handover/near"]).await;
    assert!(
        again.out.ends_with("1 slice left to Kubernetes\n"),
        "{again:?}"
    );

    for arguments in output
        .err
        .lines()
        .filter_map(|it| it.strip_prefix("  kubectl "))
    {
        let mut kubectl = Command::new(plane::program());
        kubectl.arg("kubectl").env("KUBECONFIG", env.kubeconfig());
        kubectl.args(shlex::split(arguments).expect("it is a command line"));
        let applied = tokio::task::block_in_place(|| kubectl.output()).expect("kubectl runs");
        assert!(applied.status.success(), "{applied:?}");
    }
    eventually("Kubernetes removes its hints", async || {
        slices::unhinted(&ns.slices("near").await)
    })
    .await;
    // Nothing shows that the owner's field overloads a pod, so it stays.
    let own = ns.api::<Service>().get("own").await.expect("it exists");
    assert_eq!(own.annotations().get(TOPOLOGY_MODE), None);
    let field = own.spec.and_then(|spec| spec.traffic_distribution);
    assert_eq!(field.as_deref(), Some("PreferSameZone"));
    ns.delete_pods().await;
}

/// A strip that has listed the slices and stripped the first. It is blocked, because its standard output is full.
struct BlockedStrip {
    child: Child,
    out: UnixStream,
}

impl BlockedStrip {
    async fn after(ns: &TestNamespace<'_>, first: &str) -> Self {
        let (out, mut full) = UnixStream::pair().expect("a pair of sockets");
        full.set_nonblocking(true).expect("a socket option");
        while full.write(&[0]).is_ok() {}
        full.set_nonblocking(false).expect("a socket option");
        let child = zonewise()
            .args(["strip", "--yes", "-n", &ns.namespace, "--kubeconfig"])
            .arg(ns.env.kubeconfig())
            .stdout(OwnedFd::from(full))
            .stderr(Stdio::piped())
            .spawn()
            .expect("zonewise starts");
        is_stripped(ns, first).await;
        Self { child, out }
    }

    /// Lets it continue, and waits for its end.
    async fn finish(self) -> CommandOutput {
        let out = tokio::task::spawn_blocking(move || std::io::read_to_string(self.out));
        let out = out.await.expect("no panic").expect("text");
        CommandOutput {
            out: out.trim_start_matches('\0').to_owned(),
            ..wait(self.child).await
        }
    }
}

async fn is_stripped(ns: &TestNamespace<'_>, name: &str) {
    eventually(&format!("{name} is stripped"), async || {
        let slice: EndpointSlice = ns.api().get(name).await.expect("it is there");
        slices::unhinted(&[slice])
    })
    .await;
}

pub async fn strip_with_concurrent_writes(env: &TestEnv) {
    let ns = TestNamespace::begin(env, "strip-beside").await;
    ns.auto_by_hand("web").await;
    for name in ["web-1", "web-2"] {
        ns.write(name, "web", &uneven()).await;
    }
    without_webhook(&ns, "web").await;
    let mark = env.audit().writes();
    let blocked = BlockedStrip::after(&ns, "web-1").await;
    // Change the second slice after strip has listed it.
    let mut endpoints = serde_json::to_value(&ns.slices("web").await[1].endpoints).unwrap();
    endpoints.as_array_mut().unwrap().remove(0);
    let patch: Value = json!({"metadata": {"labels": {"touched": "yes"}}, "endpoints": endpoints});
    let touched: EndpointSlice = ns.patch("web-2", &patch).await;
    assert_eq!(slices::ready_count(&[touched]), 8);
    let output = blocked.finish().await;
    assert_eq!(output.code, Some(0), "{output:?}");
    let all = ns.slices("web").await;
    slices::assert_unhinted(&all);
    assert_eq!(slices::ready_count(&all), 17, "the other write is kept");
    assert!(
        output.out.contains("strip-beside/web-2 lost 8 hints\n"),
        "{output:?}"
    );
    let writes = env.audit().writes_from(mark);
    let conflicts = writes
        .iter()
        .filter(|w| w.slice() == "strip-beside/web-2" && w.code() == 422);
    assert_eq!(
        conflicts.count(),
        1,
        "the first patch has a stale resourceVersion"
    );

    let before = ns.write("web-3", "web", &hinted_by_hand("10.9.3.1")).await;
    ns.write("web-0", "web", &hinted_by_hand("10.9.3.2")).await;
    // The signal arrives in the pause of 1,000 s after the first slice.
    let kubeconfig = format!("--kubeconfig={}", env.kubeconfig().display());
    let child = start(&[
        "strip",
        &kubeconfig,
        "-n",
        &ns.namespace,
        "--yes",
        "--qps=0.001",
    ]);
    is_stripped(&ns, "web-0").await;
    let kill = Command::new("kill")
        .args(["-INT", &child.id().to_string()])
        .status();
    assert!(
        kill.is_ok_and(|status| status.success()),
        "kill -INT failed"
    );
    let output = wait(child).await;
    assert_eq!(output.code, Some(1), "{output:?}");
    assert_eq!(
        output.err,
        "error: stopped: 1 slice done, 1 left; run it again to continue\n"
    );
    let after: EndpointSlice = ns.api().get("web-3").await.expect("it is there");
    assert_eq!(version_of(&after), version_of(&before));
}

fn hinted_by_hand(address: &str) -> Vec<k8s_openapi::api::discovery::v1::Endpoint> {
    vec![ready(address, "zone-a").hinted("zone-a")]
}

pub async fn strip_of_services_that_change(env: &TestEnv) {
    let ns = TestNamespace::begin(env, "strip-changes").await;
    for name in ["a", "b", "c"] {
        ns.auto_by_hand(name).await;
        ns.write(&format!("{name}-1"), name, &uneven()).await;
    }
    without_webhook(&ns, "a").await;
    let before = stored(&ns, "b").await;
    let blocked = BlockedStrip::after(&ns, "a-1").await;
    let opts_out =
        json!({"metadata": {"annotations": {"service.kubernetes.io/topology-mode": "Disabled"}}});
    let _: Service = ns.patch("b", &opts_out).await;
    let output = blocked.finish().await;
    assert_eq!(output.code, Some(0), "{output:?}");
    assert_eq!(
        output.out,
        "strip-changes/a-1 lost 9 hints\nstrip-changes/c-1 lost 9 hints\n\
         2 slices stripped; 1 slice no longer needed stripping\n"
    );
    assert_eq!(stored(&ns, "b").await, before);
}

/// Makes the API server reject updates of slices with the label `refused`.
async fn refuse(
    ns: &TestNamespace<'_>,
    slice: &EndpointSlice,
) -> Api<ValidatingWebhookConfiguration> {
    let api: Api<ValidatingWebhookConfiguration> = Api::all(ns.env.client.clone());
    let configuration = from_json(json!({
        "metadata": {"name": "refuses"},
        "webhooks": [{
            "name": "refuses.example.com",
            "admissionReviewVersions": ["v1"],
            "clientConfig": {"url": "https://127.0.0.1:1/"},
            "failurePolicy": "Fail",
            "sideEffects": "None",
            "objectSelector": {"matchLabels": {"refused": "yes"}},
            "rules": [{"apiGroups": ["discovery.k8s.io"], "apiVersions": ["v1"], "operations": ["UPDATE"],
                       "resources": ["endpointslices"]}],
        }],
    }));
    let created = api.create(&PostParams::default(), &configuration).await;
    created.expect("it is created");
    let slices: Api<EndpointSlice> = ns.api();
    let dry = PostParams {
        dry_run: true,
        ..PostParams::default()
    };
    eventually("a write is refused", async || {
        match slices.replace(name_of(slice), &dry, slice).await {
            Ok(_) => Err("it is not".to_owned()),
            Err(_) => Ok(()),
        }
    })
    .await;
    api
}

pub async fn strip_with_rejected_writes(env: &TestEnv) {
    let ns = TestNamespace::begin(env, "strip-refused").await;
    ns.auto_by_hand("web").await;
    for name in ["web-1", "web-2", "web-3"] {
        ns.write(name, "web", &uneven()).await;
    }
    without_webhook(&ns, "web").await;
    let label = |name: &str| json!({"metadata": {"labels": {name: "yes"}}});
    let refused: EndpointSlice = ns.patch("web-1", &label("refused")).await;
    let _: EndpointSlice = ns.patch("web-2", &label("team")).await;
    let policies = refuse(&ns, &refused).await;

    let output = strip(&ns, &["--yes", "-l", "team=yes"]).await;
    assert_eq!(output.code, Some(0), "{output:?}");
    assert_eq!(
        output.out,
        "strip-refused/web-2 lost 9 hints\n1 slice stripped\n"
    );
    let output = strip(&ns, &["--yes"]).await;
    assert_eq!(output.code, Some(1), "{output:?}");
    assert_eq!(
        output.out,
        "strip-refused/web-3 lost 9 hints\n1 slice stripped\n"
    );
    assert!(
        output
            .err
            .starts_with("not stripped: strip-refused/web-1: ")
            && output
                .err
                .contains("error: 1 slice could not be stripped; fix the errors above"),
        "{output:?}"
    );
    let output = strip(&ns, &["--yes"]).await;
    assert_eq!(output.code, Some(1), "{output:?}");
    assert!(
        output.err.starts_with(
            "error: no slice can be stripped, as dry runs show: strip-refused/web-1: "
        ),
        "{output:?}"
    );
    let output = strip(&ns, &["--yes", "-l", "team in"]).await;
    assert_eq!(output.code, Some(2), "{output:?}");
    assert!(!output.err.contains("permission"), "{output:?}");
    let deleted = policies.delete("refuses", &DeleteParams::default()).await;
    deleted.expect("it is deleted");
}
