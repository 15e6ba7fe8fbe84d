//! The chart's manifest, applied with kubectl, which takes hooks for ordinary objects.

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::batch::v1::Job;
use kube::ResourceExt as _;
use kube::api::ListParams;
use serde_json::json;

use super::cleanup::uninstall;
use super::emergency::run;
use super::env::{InstallEnv, NAMESPACE, json_of};
use super::hints::{are_hinted, create_services, write};
use super::lifecycle::chart_with;
use super::pods::{roll_out, run_hook};
use crate::chart::create_namespace;
use crate::chart::helm::Helm;
use crate::chart::tools::text_of;
use crate::support::slices;

/// On a busy machine, a healthy replica can overrun the chart's timeout of 1 s.
const VALUES: &str = "image.repository=registry.example.com/zonewise,cleanup.enabled=true,webhook.timeoutSeconds=10,\
     tolerations[0].key=pool,tolerations[0].operator=Exists";

/// Starts a cluster, and puts the chart where the manual has it.
async fn start() -> InstallEnv {
    let env = InstallEnv::start().await;
    create_namespace(&env.client, NAMESPACE, json!({})).await;
    let link = format!(
        "ln -s {} charts/zonewise",
        chart_with(&env, "0.1.0", &env.url())
    );
    run(&env, &["mkdir charts", &link]).await;
    env
}

/// A helm command that takes the chart, such as `install`.
fn helm(command: &str) -> String {
    format!("helm {command} zonewise charts/zonewise -n zonewise --set '{VALUES}'")
}

async fn apply(env: &InstallEnv, helm_flags: &str, kubectl_flags: &str) {
    let template = helm("template");
    let line = format!("{template} {helm_flags} | kubectl apply {kubectl_flags} -f -");
    run(env, &[line]).await;
}

/// Expects one Job that is not among the `finished` ones. Runs its container, which must change nothing.
async fn the_new_job_does_nothing(env: &InstallEnv, finished: &mut Vec<String>) {
    let jobs = env.own::<Job>().list(&ListParams::default()).await;
    let mut jobs = jobs.expect("Jobs are listed").items;
    jobs.retain(|job| !finished.contains(&job.name_any()));
    assert_eq!(jobs.len(), 1);
    finished.push(jobs[0].name_any());
    let log = run_hook(env, &json_of(&jobs[0])["spec"]["template"]["spec"]).await;
    let log = log.expect("the exit status is 0");
    assert!(log.starts_with("cleanup skipped: "), "{log}");

    let deployment = env.own::<Deployment>().get("zonewise").await;
    let deployment = json_of(&deployment.expect("there is a Deployment"));
    assert_eq!(deployment["spec"]["replicas"], 2);
    let configuration = env.configurations().get("zonewise").await;
    configuration.expect("the webhook configuration stays");
}

pub async fn applying_the_manifest_twice_leaves_zonewise_hinting() {
    let mut env = start().await;
    let mut finished = Vec::new();
    apply(&env, "--set overloadThreshold=0.2", "").await;
    roll_out(&mut env).await;
    create_services(&env).await;
    are_hinted(&env, "by-hand", [3, 3, 3]).await;
    the_new_job_does_nothing(&env, &mut finished).await;

    // The threshold changes the test's Pod, and the label also changes the Job.
    let changed = "--set overloadThreshold=0.25,podLabels.team=net,shutdownDelaySeconds=1";
    apply(&env, changed, "").await;
    apply(&env, changed, "").await;
    roll_out(&mut env).await;
    the_new_job_does_nothing(&env, &mut finished).await;
    env.pods.ended().await;
    slices::assert_hinted(&[write(&env, 1).await], [3, 3, 3]);
}

pub async fn the_job_does_nothing_after_a_move_from_helm_to_manifests() {
    let env = start().await;
    let mut finished = Vec::new();
    run(&env, &[helm("install")]).await;

    // The label conflicts with Helm's objects, so kubectl creates only the hooks.
    let template = helm("template");
    let newer = r"--set 'commonLabels.helm\.sh/chart=zonewise-9'";
    let conflicting = format!("! {template} {newer} | kubectl apply --server-side -f -");
    run(&env, &[conflicting]).await;
    the_new_job_does_nothing(&env, &mut finished).await;

    let marked = r"--set 'commonAnnotations.meta\.helm\.sh/release-name=zonewise'";
    let server_side = "--server-side --force-conflicts --field-manager";
    for (helm_flags, kubectl_flags) in [
        (marked, String::new()),
        (
            "--set podLabels.by=flux",
            format!("{server_side}=kustomize-controller"),
        ),
        (
            "--set podLabels.by=argo",
            format!("{server_side}=argocd-controller"),
        ),
        (
            "--set podLabels.by=fleet",
            format!("{server_side}=fleetagent"),
        ),
        ("--api-versions v1/Pod", String::new()),
    ] {
        apply(&env, helm_flags, &kubectl_flags).await;
        the_new_job_does_nothing(&env, &mut finished).await;
    }
}

pub async fn helm_uninstalls_what_kubectl_has_applied() {
    for program in [Helm::three(), Helm::four()] {
        let mut env = start().await;
        env.helm = program;
        // The version is for a Helm 3 that assumes Kubernetes 1.20.
        apply(&env, "--no-hooks --kube-version 1.30.0", "").await;
        let reapply = "helm -n zonewise get manifest zonewise | kubectl apply -f -";
        run(&env, &[helm("install --take-ownership").as_str(), reapply]).await;
        uninstall(&env).await;
    }
}

pub async fn the_manual_applies_no_hook_and_removes_everything() {
    let mut env = start().await;
    let page = text_of("docs/operations.md").replace("\\\n", " ");
    let block = |begins: &str| -> Vec<String> {
        let lines = page.lines().skip_while(|line| !line.starts_with(begins));
        let lines = lines.take_while(|line| *line != "```");
        lines.map(str::to_owned).collect()
    };
    run(&env, &["kubectl delete namespace zonewise"]).await;
    run(&env, &block("kubectl create namespace ")).await;
    let hooks = "kubectl -n zonewise get jobs,pods,serviceaccounts,roles -o yaml";
    assert!(!run(&env, &[hooks]).await.contains("helm.sh/hook"));
    roll_out(&mut env).await;
    create_services(&env).await;
    are_hinted(&env, "by-hand", [3, 3, 3]).await;

    run(&env, &block("kubectl delete mutating")).await;
    let hinted = env.slices("by-hand").await;
    assert_eq!(slices::unhinted(&hinted), Ok(()));
    let left =
        "kubectl get -A -o name deployments,services,clusterroles,validatingwebhookconfigurations";
    assert!(!run(&env, &[left]).await.contains("zonewise"));
}
