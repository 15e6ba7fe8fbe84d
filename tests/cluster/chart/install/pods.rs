//! Replaces the kubelet: runs a process for each pod.

use std::path::Path;
use std::sync::Arc;

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::Pod;
use kube::api::ListParams;
use serde_json::Value;
use tokio::runtime::Handle;
use tokio::task::JoinHandle;

use super::env::{InstallEnv, json_of};
use crate::chart::helm::{output_of, variables};
use crate::support::program::zonewise;
use crate::support::replica::Replica;
use crate::support::wait::eventually;

/// Running and terminating processes.
#[derive(Default)]
pub struct Pods {
    running: Vec<Arc<Replica>>,
    ending: Vec<JoinHandle<()>>,
    container: Value,
}

impl Pods {
    pub fn running(&self) -> &[Arc<Replica>] {
        &self.running
    }

    /// Terminates all processes, as if their pods were deleted.
    pub fn end(&mut self) {
        self.container = Value::Null;
        for replica in self.running.drain(..) {
            let runtime = Handle::current();
            self.ending.push(tokio::task::spawn_blocking(move || {
                let status = runtime.block_on(replica.stop());
                assert!(status.success(), "{status}: {}", replica.end_of_log());
            }));
        }
    }

    /// Waits until the terminating processes have exited.
    pub async fn ended(&mut self) {
        for ending in self.ending.drain(..) {
            ending.await.expect("it ends well");
        }
    }
}

/// Performs a rolling update if the Deployment's pods changed: old processes stop once the new ones are ready.
pub async fn roll_out(env: &mut InstallEnv) {
    let deployment = env.own::<Deployment>().get("zonewise").await;
    let deployment = json_of(&deployment.expect("there is a Deployment"));
    let container = &deployment["spec"]["template"]["spec"]["containers"][0];
    if env.pods.container == *container {
        return;
    }
    let begun = begin(env, &deployment["spec"]["replicas"], container).await;
    for replica in &begun {
        replica.until_ready().await;
        env.proxy.add(replica);
    }
    env.pods.end();
    env.pods.running = begun;
    env.pods.container = container.clone();
}

/// Starts a process for each pod with this container. Does not wait for readiness.
pub async fn begin(env: &InstallEnv, count: &Value, container: &Value) -> Vec<Arc<Replica>> {
    let pods = eventually("the Deployment's pods are there", async || {
        let pods = pods_with(env, container).await;
        let enough = pods.len() as u64 == count.as_u64().expect("a number of replicas");
        enough.then_some(pods).ok_or_else(|| format!("not {count}"))
    })
    .await;
    let kubeconfig = env.kubeconfig_of("zonewise").await;
    let begin = |pod: &Value| {
        let replica = replica_of(pod, env.dir(), &kubeconfig);
        replica.begin();
        Arc::new(replica)
    };
    pods.iter().map(begin).collect()
}

/// Records the running processes and their container.
pub fn are_running(env: &mut InstallEnv, running: Vec<Arc<Replica>>, container: &Value) {
    for replica in &running {
        env.proxy.add(replica);
    }
    env.pods.running = running;
    env.pods.container = container.clone();
}

async fn pods_with(env: &InstallEnv, container: &Value) -> Vec<Value> {
    let ours = ListParams::default().labels("app.kubernetes.io/name=zonewise");
    let pods = env.own::<Pod>().list(&ours).await;
    let pods = pods.expect("pods are listed").items;
    let pods = pods.iter().map(json_of);
    pods.filter(|pod| {
        pod["metadata"]["deletionTimestamp"].is_null() && pod["spec"]["containers"][0] == *container
    })
    .collect()
}

fn replica_of(pod: &Value, dir: &Path, kubeconfig: &Path) -> Replica {
    let container = &pod["spec"]["containers"][0];
    let name = pod["metadata"]["name"].as_str().expect("a pod has a name");
    let [serve, arguments @ ..] = &texts(&container["args"])[..] else {
        panic!("{container} has no arguments");
    };
    assert_eq!(serve, "serve");
    let mut replica = Replica::bare(name, dir)
        .with("--certificate-names", "127.0.0.1")
        .with("--kubeconfig", &kubeconfig.to_string_lossy());
    // The process listens on its own loopback ports.
    for argument in arguments.iter().filter(|it| !it.contains("-bind-address=")) {
        replica = replica.with_argument(argument);
    }
    for variable in container["env"].as_array().into_iter().flatten() {
        let (key, value) = value_of(variable, name);
        replica = replica.with_variable(&key, &value);
    }
    replica
}

/// Runs the container of a hook's pod to its end, as the pod's ServiceAccount.
pub async fn run_hook(env: &InstallEnv, spec: &Value) -> Result<String, String> {
    let account = spec["serviceAccountName"]
        .as_str()
        .expect("it has an account");
    let container = &spec["containers"][0];
    let mut command = zonewise();
    command
        .args(texts(&container["args"]))
        .envs(variables(container));
    command.env("KUBECONFIG", env.kubeconfig_of(account).await);
    let output = tokio::task::block_in_place(|| command.output());
    let output = output.expect("zonewise runs");
    // A pod's log has both streams.
    output_of(&output).map(|out| format!("{}{out}", String::from_utf8_lossy(&output.stderr)))
}

fn value_of(variable: &Value, pod: &str) -> (String, String) {
    let name = variable["name"].as_str().expect("it has a name").to_owned();
    if let Some(value) = variable["value"].as_str() {
        return (name, value.to_owned());
    }
    let field = &variable["valueFrom"]["fieldRef"]["fieldPath"];
    assert_eq!(field, "metadata.name", "{variable}");
    (name, pod.to_owned())
}

/// The strings of a JSON array.
fn texts(list: &Value) -> Vec<String> {
    let texts = list.as_array().expect("a list").iter();
    let text = |value: &Value| value.as_str().expect("a text").to_owned();
    texts.map(text).collect()
}
