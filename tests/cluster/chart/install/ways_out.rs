//! Runs the manual's opt-out, emergency stop and removal while the clients send 60/20/20 to 2/2/2 pods. Kubernetes' own hints
//! would put a pod at +80%. kube-proxy's code routes every version of every slice that is stored meanwhile.

use std::pin::pin;

use futures::StreamExt as _;
use k8s_openapi::api::core::v1::Service;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::ResourceExt as _;
use kube::api::{ListParams, Patch, PatchParams, WatchEvent, WatchParams};
use serde_json::{Value, json};
use zonewise_hints::cluster::metadata::annotations::TOPOLOGY_AWARE_HINTS;
use zonewise_hints::cluster::metadata::weights::WEIGHTS;

use super::cleanup::uninstall;
use super::emergency::{commands, install, run};
use super::env::InstallEnv;
use super::hints::{add_pods, is_starting};
use super::pods::roll_out;
use crate::support::builders::Build as _;
use crate::support::kube_proxy::KubeProxy;
use crate::support::objects::{mode, service, traffic};
use crate::support::slices;
use crate::support::wait::eventually;

const DEMAND: [u32; 3] = [3, 1, 1];
const SHARES: &str = "zone-a=60,zone-b=20,zone-c=20";
const CEILING: f64 = 0.2 + 1e-9;

/// The Service whose weights are stored on its slice, as after the load loop has learned them. The others have fixed ones.
const LEARNED: &str = "learned";

/// The Services that Kubernetes would take over, by their setting.
const WITH_AUTO: [&str; 3] = ["auto", "both", LEARNED];
const WITH_FIELD: [&str; 2] = ["both", "web"];

/// Each Service with its opt-in.
fn opt_ins() -> [(&'static str, Value); 6] {
    let key = |setting: Value| setting.annotated("zonewise.dev/heuristic", "Overlap");
    [
        ("key", key(json!({}))),
        ("recommended", mode("zonewise.dev/Overlap")),
        ("auto", key(mode("Auto"))),
        ("both", key(mode("Auto").distribution("PreferClose"))),
        (LEARNED, key(mode("Auto"))),
        ("web", key(traffic("PreferClose"))),
    ]
}

async fn create(env: &InstallEnv) {
    for node in ["node-a", "node-b", "node-c"] {
        add_pods(env, "web", node, 2).await;
    }
    for (name, _) in opt_ins() {
        let mut change = json!({"spec": {"selector": {"app": "web"}}});
        if name != LEARNED {
            change = change.annotated("zonewise.dev/zone-weights", SHARES);
        }
        env.create(&service(name, &[change])).await;
    }
}

/// Gives each Service its opt-in, and waits until its hints fit the demand. Returns the resourceVersion of that state.
async fn opt_in(env: &InstallEnv, proxy: &mut KubeProxy) -> String {
    let no_mode =
        json!({"metadata": {"annotations": {"service.kubernetes.io/topology-mode": null}}});
    for (name, opt_in) in opt_ins() {
        env.patch::<Service>(name, &no_mode).await;
        env.patch::<Service>(name, &opt_in).await;
    }
    let api = env.api::<EndpointSlice>();
    eventually("zonewise hints every Service by the demand", async || {
        // These weights replace those of the safe start, and end its spread.
        let weights = json!({})
            .annotated(WEIGHTS, format!("{:.0} {SHARES}", jiff::Timestamp::now()))
            .annotated("zonewise.dev/tuning", Value::Null);
        for slice in env.slices(LEARNED).await {
            let stored = slice.annotations().get(WEIGHTS);
            if !stored.is_some_and(|it| it.ends_with(SHARES)) {
                let parameters = PatchParams::default();
                let patched = api
                    .patch(&slice.name_any(), &parameters, &Patch::Merge(&weights))
                    .await;
                patched.expect("the weights are stored");
            }
        }

        let all = api.list(&ListParams::default()).await.expect("slices");
        let mut is_settled = all.items.len() == opt_ins().len();
        for slice in all.items.chunks(1) {
            is_settled = is_settled
                && slices::ready_count(slice) == 6
                && slices::unhinted(slice).is_err()
                && proxy.busiest(DEMAND, slice) <= CEILING;
        }
        if !is_settled {
            return Err(slices::describe(&all.items));
        }
        Ok(all.metadata.resource_version.expect("a list has a version"))
    })
    .await
}

/// Runs the dry run of `strip`, and then the commands that it prints.
async fn remove_fallbacks(env: &InstallEnv, preview: &[String]) {
    let output = run(env, preview).await;
    for name in WITH_FIELD {
        let reason = format!("# shop/{name}: it relies on borrowed pods");
        assert!(output.contains(&reason), "{output}");
    }
    for name in WITH_AUTO {
        let load = format!("# shop/{name}: busiest +80%, overloaded\n");
        assert!(output.contains(&load), "{output}");
    }
    let printed = output.lines().filter(|line| line.starts_with("  kubectl "));
    let printed: Vec<&str> = printed.collect();
    assert_eq!(
        printed.len(),
        WITH_AUTO.len() + WITH_FIELD.len(),
        "{output}"
    );
    run(env, &printed).await;
}

/// Makes the controller sync the Services, and waits until they have no hints. Fails if a version of a slice since `version`
/// overloads a pod.
async fn end_without_harm(env: &InstallEnv, proxy: &mut KubeProxy, names: &[&str], version: &str) {
    // The controller copies a Service's labels to its slices, so the label shows that it has written them.
    let label = json!({}).labelled("synced-after", version);
    let is_last = |slice: &EndpointSlice| {
        slice
            .labels()
            .get("synced-after")
            .is_some_and(|it| it == version)
    };
    for name in names {
        env.patch::<Service>(name, &label).await;
    }

    let api = env.api::<EndpointSlice>();
    let events = api.watch(&WatchParams::default(), version).await;
    let mut events = pin!(events.expect("a watch"));
    let mut waiting = names.to_vec();
    while !waiting.is_empty() {
        let event = events
            .next()
            .await
            .unwrap_or_else(|| panic!("{waiting:?} keep their hints"));
        let WatchEvent::Modified(slice) = event.expect("an event") else {
            continue;
        };
        let stored = [slice];
        let load = proxy.busiest(DEMAND, &stored);
        assert!(load <= CEILING, "{load}\n{}", slices::describe(&stored));
        if is_last(&stored[0]) && slices::unhinted(&stored).is_ok() {
            waiting.retain(|name| stored[0].labels()["kubernetes.io/service-name"] != *name);
        }
    }
}

pub async fn no_documented_way_out_overloads_a_pod() {
    let mut env = InstallEnv::start().await;
    let mut proxy = KubeProxy::start();
    // On a busy machine, a healthy replica can overrun the chart's timeout of 1 s.
    install(
        &env,
        &json!({"shutdownDelaySeconds": 0, "webhook": {"timeoutSeconds": 20}}),
    );
    roll_out(&mut env).await;
    create(&env).await;
    let all = opt_ins().map(|(name, _)| name);

    let version = opt_in(&env, &mut proxy).await;
    let [switch_off] = commands("rollout.md", "Take one Service out");
    let [opt_out] = commands("opt-in.md", "Opt out");
    // Without its first step, the opt-out gets a warning.
    for careless in [
        &*opt_out[1],
        "kubectl -n shop annotate service web zonewise.dev/heuristic-",
    ] {
        let output = run(&env, &[format!("{careless} --dry-run=server")]).await;
        assert!(
            output.contains("remove spec.trafficDistribution"),
            "{output}"
        );
    }
    let careless = format!("{} --dry-run=server", switch_off[0]);
    let output = run(&env, &[careless]).await;
    assert!(output.contains("Warning: zonewise:"), "{output}");
    let deprecated = json!({}).annotated(TOPOLOGY_AWARE_HINTS, "zonewise.dev/Overlap");
    env.patch::<Service>("web", &deprecated).await;
    run(&env, &opt_out).await;
    end_without_harm(&env, &mut proxy, &["web"], &version).await;

    let version = opt_in(&env, &mut proxy).await;
    let [preview, stop, start] = commands("incident.md", "Stop in an emergency");
    remove_fallbacks(&env, &preview).await;
    run(&env, &stop).await;
    env.pods.end();
    env.pods.ended().await;
    end_without_harm(&env, &mut proxy, &all, &version).await;

    run(&env, &start).await;
    roll_out(&mut env).await;
    let version = opt_in(&env, &mut proxy).await;
    let [preview, uninstalling, removal] = commands("remove.md", "Uninstall");
    remove_fallbacks(&env, &preview).await;
    assert_eq!(uninstalling, ["helm -n zonewise uninstall zonewise"]);
    uninstall(&env).await;
    run(&env, &removal).await;
    env.pods.end();
    env.pods.ended().await;
    end_without_harm(&env, &mut proxy, &all, &version).await;

    // This is what the first step has prevented.
    env.patch::<Service>("auto", &mode("Auto")).await;
    eventually("Kubernetes' Auto overloads a pod", async || {
        let load = proxy.busiest(DEMAND, &env.slices("auto").await);
        ((load - 0.8).abs() < 1e-9)
            .then_some(())
            .ok_or(load.to_string())
    })
    .await;
}

pub async fn kubectl_warns_of_unread_keys_and_the_job_gives_no_advice_by_the_load() {
    let mut env = InstallEnv::start().await;
    install(
        &env,
        &json!({"shutdownDelaySeconds": 0, "webhook": {"timeoutSeconds": 20}}),
    );
    roll_out(&mut env).await;
    create(&env).await;
    opt_in(&env, &mut KubeProxy::start()).await;

    for wrong in [
        "label namespace shop zonewise.dev/heuristic",
        "annotate namespace shop zonewise.io/heuristic",
        "annotate namespace shop zonewise/heuristic",
    ] {
        let output = run(&env, &[format!("kubectl {wrong}=Overlap --dry-run=server")]).await;
        assert!(output.contains("Warning: zonewise:"), "{output}");
    }

    let (log, _) = uninstall(&env).await;
    let borrowers = log.lines().find(|it| it.contains("borrowing"));
    assert!(borrowers.is_some_and(|it| it.contains("shop/web")), "{log}");
    assert!(!log.contains(r#""trafficDistribution":"#), "{log}");
}

pub async fn the_leader_withdraws_the_hints_of_a_default_mode_that_has_ended() {
    let mut env = InstallEnv::start().await;
    install(
        &env,
        &json!({"defaultMode": "Overlap", "shutdownDelaySeconds": 0, "webhook": {"timeoutSeconds": 20}}),
    );
    roll_out(&mut env).await;
    for node in ["node-a", "node-b", "node-c"] {
        add_pods(&env, "web", node, 2).await;
    }
    env.create(&service("web", &[])).await;
    let same_pods = json!({"spec": {"selector": {"app": "web"}}});
    env.create(&service("own", &[same_pods, mode("zonewise.dev/Overlap")]))
        .await;
    is_starting(&env, "own", 6).await;
    is_starting(&env, "web", 6).await;

    let undo =
        "helm -n zonewise upgrade zonewise charts/zonewise --reuse-values --set defaultMode=None";
    run(&env, &[undo]).await;
    roll_out(&mut env).await;
    eventually("the hints and the start are gone", async || {
        let web = env.slices("web").await;
        slices::unhinted(&web).and_then(|()| slices::lack_stored_values(&web))
    })
    .await;

    let [strip] = commands("operations.md", "Strip");
    run(&env, &[format!("{} --yes", strip[0])]).await;
    slices::starting(&env.slices("own").await).expect("an opted-in Service keeps its hints");
}
