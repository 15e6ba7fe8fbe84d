//! `helm uninstall` with the cleanup Job. The test acts as the Job's controller and kubelet.

use std::process::Stdio;

use jiff::Timestamp;
use k8s_openapi::api::batch::v1::Job;
use k8s_openapi::api::core::v1::Service;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::api::{Api, Patch, PatchParams, PostParams};
use serde_json::{Value, json};

use super::emergency::run;
use super::env::{InstallEnv, json_of};
use super::permissions::{Account, are_used_and_suffice};
use super::pods::run_hook;
use crate::chart::helm::{Helm, Release, output_of};
use crate::chart::remains::remains;
use crate::support::endpoint::uneven;
use crate::support::objects::{SERVICE_NAME, from_json, mode, no_selector, service, slice};
use crate::support::slices;
use crate::support::wait::eventually;

const JOB: &str = "zonewise-cleanup";

/// The selectors include only the namespace `shop`, without the Service `excluded`.
pub fn values() -> Value {
    json!({"cleanup": {"timeout": "4m"}, "webhook": {
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "shop"}},
        "objectSelector": {"matchExpressions": [
            {"key": SERVICE_NAME, "operator": "NotIn", "values": ["excluded", "other"]},
            {"key": SERVICE_NAME, "operator": "Exists"},
            {"key": "skip", "operator": "DoesNotExist"},
        ]},
    }})
}

/// Creates an opted-in Service and a slice of the same name with a hint.
async fn create_hinted(env: &InstallEnv, namespace: &str, name: &str) -> Api<EndpointSlice> {
    let parameters = PostParams::default();
    let services = Api::<Service>::namespaced(env.client.clone(), namespace);
    let service = service(name, &[mode("Auto"), no_selector()]);
    services
        .create(&parameters, &service)
        .await
        .expect("the Service is created");
    let mut hinted = json_of(&slice(name, name, &uneven(), &[]));
    hinted["endpoints"][0]["hints"] = json!({"forZones": [{"name": "zone-a"}]});
    let api = Api::<EndpointSlice>::namespaced(env.client.clone(), namespace);
    api.create(&parameters, &from_json(hinted))
        .await
        .expect("the slice is created");
    api
}

async fn has_hints(api: &Api<EndpointSlice>, name: &str) -> bool {
    let stored = api.get(name).await.expect("the slice exists");
    slices::unhinted(&[stored]).is_err()
}

/// Installs a release in the namespace of the same name. No replica runs.
fn install(env: &InstallEnv, name: &str, values: &str) {
    let line =
        format!("install {name} charts/zonewise -n {name} --create-namespace --set {values}");
    env.helm(&line.split(' ').collect::<Vec<_>>());
}

pub async fn the_job_waits_for_the_replicas_and_spares_observed_services() {
    for program in [Helm::three(), Helm::four()] {
        let mut env = InstallEnv::start().await;
        env.helm = program;
        let observed = create_hinted(&env, "default", "observed").await;
        let active = create_hinted(&env, "shop", "active").await;
        let annotate = "kubectl annotate namespace shop zonewise.dev/mode=Active";
        run(&env, &[annotate]).await;
        install(&env, "zonewise", "mode=Observe,cleanup.timeout=40s");
        // No Deployment owns this pod, so it stays, like a replica on a dead node.
        let stuck = "kubectl -n zonewise run stuck --image=registry.example/none \
             --labels=app.kubernetes.io/name=zonewise,app.kubernetes.io/instance=zonewise \
             --overrides='{\"spec\": {\"serviceAccountName\": \"zonewise\"}}'";
        run(&env, &[stuck]).await;

        let (log, _) = uninstall(&env).await;
        assert!(
            log.lines()
                .any(|it| it.starts_with("some replicas have not ended")),
            "{log}"
        );
        assert!(has_hints(&observed, "observed").await, "{log}");
        assert!(!has_hints(&active, "active").await, "{log}");
    }
}

pub async fn the_job_does_nothing_while_any_zonewise_is_installed() {
    let env = InstallEnv::start().await;
    let api = create_hinted(&env, "shop", "web").await;
    // In mode Off, only the Deployment shows the installation.
    install(&env, "zonewise", "mode=Off");
    let cleanup = "kubectl config view --raw > own && export KUBECONFIG=own && \
         kubectl config set-context --current --namespace zonewise && \
         zonewise cleanup --deployment zonewise --replica-selector a=b --timeout 1m -A --yes";
    let log = run(&env, &[cleanup]).await;
    assert!(log.contains("skipped: Deployment zonewise "), "{log}");

    install(&env, "second", "mode=Active");
    let (log, _) = uninstall_and_log(&env).await;
    let skipped = "cleanup skipped: MutatingWebhookConfiguration second.second-zonewise ";
    assert!(log.starts_with(skipped), "{log}");
    assert!(has_hints(&api, "web").await, "{log}");
}

pub async fn a_job_that_never_starts_does_not_keep_the_release() {
    let mut env = InstallEnv::start().await;
    // The second round also shows that the first one's Job is no obstacle.
    for program in [Helm::three(), Helm::four()] {
        env.helm = program;
        install(&env, "zonewise", "mode=Active");
        let uninstall = "! helm -n zonewise uninstall zonewise --timeout 10s 2>&1";
        let said = run(&env, &[uninstall]).await;
        assert!(said.contains("uninstallation completed with 1 e"), "{said}");
        eventually("only the Job is left", async || {
            let remains = remains(&env.client, &Release::usual()).await;
            if remains.iter().eq(["Job zonewise-cleanup"]) {
                return Ok(());
            }
            Err(format!("{remains:?}"))
        })
        .await;
    }
}

pub async fn a_release_without_an_account_for_the_job_has_none() {
    let env = InstallEnv::start().await;
    for (values, has_job) in [
        ("rbac.create=false", false),
        ("rbac.create=false,cleanup.serviceAccountName=own", true),
        ("cleanup.enabled=false", false),
    ] {
        install(&env, "zonewise", values);
        let hooks = env.helm(&["-n", "zonewise", "get", "hooks", "zonewise"]);
        assert_eq!(hooks.contains("kind: Job"), has_job, "{values}");
        env.helm(&["-n", "zonewise", "uninstall", "zonewise", "--no-hooks"]);
    }
}

/// Uninstalls while the replicas still serve. The Job strips only what the webhook's selectors include.
pub async fn uninstalls(env: &InstallEnv) {
    let mut excluded = Vec::new();
    for (namespace, name) in [("shop", "excluded"), ("default", "elsewhere")] {
        excluded.push((create_hinted(env, namespace, name).await, name));
    }
    let (log, account) = uninstall(env).await;
    // Only a request that succeeds counts as a use, and the Deployment is gone when the Job asks.
    are_used_and_suffice(env, &account, &[], &["apps/deployments/zonewise: get"]);
    assert!(log.contains("shop/by-hand-1 lost 9 hints\n"), "{log}");
    assert_eq!(slices::unhinted(&env.slices("by-hand").await), Ok(()));
    for (api, name) in excluded {
        assert!(has_hints(&api, name).await, "{name}: {log}");
    }
}

/// Runs `helm uninstall`, and expects its Job to succeed. Returns the Job's log and its permissions.
pub async fn uninstall(env: &InstallEnv) -> (String, Account) {
    let (log, account) = uninstall_and_log(env).await;
    assert!(log.ends_with("cleanup succeeded\n"), "{log}");
    (log, account)
}

async fn uninstall_and_log(env: &InstallEnv) -> (String, Account) {
    let mut helm = env.helm_command(&["-n", "zonewise", "uninstall", "zonewise"]);
    let helm = helm.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
    let helm = helm.expect("helm runs");
    let result = run_job(env).await;
    let output = tokio::task::block_in_place(|| helm.wait_with_output());
    output_of(&output.expect("helm ends")).expect("helm uninstalls");
    result
}

/// Waits for the Job, runs its container, and marks it complete. Returns its log and its permissions.
async fn run_job(env: &InstallEnv) -> (String, Account) {
    let jobs = env.own::<Job>();
    let job = eventually("helm creates the Job", async || {
        jobs.get(JOB).await.map_err(|error| error.to_string())
    })
    .await;
    let account = Account::read(env, "zonewise.cleanup").await;
    let log = run_hook(env, &json_of(&job)["spec"]["template"]["spec"]).await;
    let log = log.expect("the exit status is 0");
    let now = Timestamp::now().to_string();
    let conditions =
        ["SuccessCriteriaMet", "Complete"].map(|it| json!({"type": it, "status": "True"}));
    let status = json!({"startTime": now, "completionTime": now, "conditions": conditions});
    let complete = Patch::Merge(json!({"status": status}));
    jobs.patch_status(JOB, &PatchParams::default(), &complete)
        .await
        .expect("the Job is complete");
    (log, account)
}
