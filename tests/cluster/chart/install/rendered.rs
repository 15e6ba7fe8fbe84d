//! The chart's manifest, applied with kubectl, which takes hooks for ordinary objects.

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::batch::v1::Job;
use kube::api::ListParams;
use serde_json::json;

use super::emergency::run;
use super::env::{InstallEnv, NAMESPACE, json_of};
use super::hints::{are_hinted, create_services, slices_of, write};
use super::lifecycle::chart_with;
use super::pods::{roll_out, run_hook};
use crate::chart::create_namespace;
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

async fn apply(env: &InstallEnv, more_values: &str, kubectl_flags: &str) {
    let template = format!(
        "helm template zonewise charts/zonewise -n zonewise --set '{VALUES},{more_values}'"
    );
    run(
        env,
        &[format!("{template} | kubectl apply {kubectl_flags} -f -")],
    )
    .await;
}

/// Runs the container of each Job, and expects `count` of them to change nothing.
async fn jobs_do_nothing(env: &InstallEnv, count: usize) {
    let jobs = env.own::<Job>().list(&ListParams::default()).await;
    let jobs = jobs.expect("Jobs are listed").items;
    assert_eq!(jobs.len(), count);
    for job in &jobs {
        let log = run_hook(env, &json_of(job)["spec"]["template"]["spec"]).await;
        let log = log.expect("the exit status is 0");
        assert!(log.starts_with("cleanup skipped: "), "{log}");
    }
    let deployment = env.own::<Deployment>().get("zonewise").await;
    let deployment = json_of(&deployment.expect("there is a Deployment"));
    assert_eq!(deployment["spec"]["replicas"], 2);
    let configuration = env.configurations().get("zonewise").await;
    configuration.expect("the webhook configuration stays");
}

pub async fn applying_the_manifest_twice_leaves_zonewise_hinting() {
    let mut env = start().await;
    apply(&env, "overloadThreshold=0.2", "").await;
    roll_out(&mut env).await;
    create_services(&env).await;
    are_hinted(&env, "by-hand", [3, 3, 3]).await;
    jobs_do_nothing(&env, 1).await;

    // The threshold changes the test's Pod, and the label also changes the Job.
    let changed = "overloadThreshold=0.25,podLabels.team=net,shutdownDelaySeconds=1";
    apply(&env, changed, "").await;
    apply(&env, changed, "").await;
    roll_out(&mut env).await;
    jobs_do_nothing(&env, 2).await;
    env.pods.ended().await;
    slices::assert_hinted(&[write(&env, 1).await], [3, 3, 3]);
}

pub async fn the_job_does_nothing_after_a_move_from_helm_to_manifests() {
    for kubectl_flags in ["", "--server-side --force-conflicts"] {
        let env = start().await;
        let install = format!("helm install zonewise charts/zonewise -n zonewise --set '{VALUES}'");
        run(&env, &[install]).await;
        apply(&env, "mode=Active", kubectl_flags).await;
        jobs_do_nothing(&env, 1).await;
    }
}

/// Argo CD applies the manifest with its tracking annotation, and creates the Job only when the Application is deleted.
pub async fn the_job_removes_what_argo_cd_tracks() {
    let env = start().await;
    let tracked =
        r"service.annotations.argocd\.argoproj\.io/tracking-id=zonewise:/Service:zonewise/zonewise";
    apply(&env, tracked, "").await;
    let jobs = env.own::<Job>().list(&ListParams::default()).await;
    let job = json_of(&jobs.expect("Jobs are listed").items[0]);
    let log = run_hook(&env, &job["spec"]["template"]["spec"]).await;
    let log = log.expect("the exit status is 0");
    assert!(log.ends_with("cleanup succeeded\n"), "{log}");
    let configuration = env.configurations().get_opt("zonewise").await;
    assert_eq!(configuration.expect("the API server answers"), None);
}

pub async fn the_manual_applies_no_hook_and_removes_everything() {
    let mut env = start().await;
    let page = text_of("docs/serving.md").replace("\\\n", " ");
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
    let hinted = slices_of(&env, "by-hand").await;
    assert_eq!(slices::unhinted(&hinted), Ok(()));
    let left =
        "kubectl get -A -o name deployments,services,clusterroles,validatingwebhookconfigurations";
    assert!(!run(&env, &[left]).await.contains("zonewise"));
}
