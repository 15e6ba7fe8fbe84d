//! The page of `zonewise dashboard` in Chromium, with real replicas and a metrics API.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use jiff::Timestamp;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use kube::api::{DeleteParams, ListParams};
use serde_json::{Value, json};
use tokio::task::block_in_place;
use zonewise_hints::cluster::metadata::annotations::CPU_CAPACITY;

use crate::controller::env::{ControllerEnv, node_name};
use crate::support::command::start;
use crate::support::metrics_api::MetricsApi;
use crate::support::objects::{self, ZONES};
use crate::support::port_forward::replica_pod;
use crate::support::wait::eventually;

/// A process that answers in lines.
struct Talker {
    child: Child,
    output: BufReader<ChildStdout>,
}

impl Talker {
    fn new(mut child: Child) -> Self {
        let output = BufReader::new(child.stdout.take().expect("a pipe"));
        Self { child, output }
    }

    /// `None` once the process has ended.
    fn line(&mut self) -> Option<String> {
        let line = block_in_place(|| (&mut self.output).lines().next())?;
        Some(line.expect("text"))
    }
}

/// Killed on drop.
struct Dashboard(Talker);

impl Drop for Dashboard {
    fn drop(&mut self) {
        let _ = self.0.child.kill();
        let _ = self.0.child.wait();
    }
}

/// `tests/page/reader.js`.
struct Browser(Mutex<Talker>);

impl Browser {
    fn start() -> Self {
        let mut node = Command::new("node");
        node.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/page/reader.js"));
        let child = node.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
        Self(Mutex::new(Talker::new(child.expect("Node.js starts"))))
    }

    fn ask(&self, line: &str) -> String {
        let mut reader = self.0.lock().unwrap();
        writeln!(reader.child.stdin.as_mut().unwrap(), "{line}").unwrap();
        reader.line().expect("the browser runs")
    }

    async fn shows(&self, css: &str, expected: &str) {
        eventually(&format!("{css} has {expected}"), async || {
            if self.ask(css).contains(expected) {
                return Ok(());
            }
            Err(self.ask("body"))
        })
        .await;
    }
}

impl Drop for Browser {
    /// Waiting closes the input, and the script then quits the browser.
    fn drop(&mut self) {
        let reader = self.0.get_mut();
        let reader = reader.unwrap_or_else(std::sync::PoisonError::into_inner);
        let _ = reader.child.wait();
    }
}

/// Reports that each of the pods uses so many `millicores`.
async fn report_cpu(
    env: &ControllerEnv,
    pods: Vec<String>,
    millicores: Arc<AtomicUsize>,
) -> MetricsApi {
    let items = move || {
        let cpu = format!("{}m", millicores.load(Ordering::SeqCst));
        let item = |name: &String| {
            json!({
                "metadata": {"name": name, "namespace": "default"},
                "timestamp": Timestamp::now().to_string(), "window": "250ms",
                "containers": [{"name": "main", "usage": {"cpu": cpu}}],
            })
        };
        std::future::ready(pods.iter().map(item).collect::<Value>().to_string())
    };
    MetricsApi::serve(&env.client, "v1", "default", items).await
}

pub async fn the_page_follows_the_metrics_and_a_change_of_leader() {
    let mut env = ControllerEnv::start([1; 3]).await;
    let replicas = ["z-1", "z-2"].map(|name| {
        let replica = env.replica(name).with("--load-window", "1s");
        let replica = replica.without("--traffic-distribution");
        (name, replica.with_argument("--safety-net"))
    });
    // The first replica leads before the second starts.
    for (name, replica) in &replicas {
        env.launch(replica).await;
        env.leader(&[&replicas[0].1]).await;
        let pod = ["default", name, &node_name(ZONES[0], 0)];
        replica_pod(&env.client, pod, replica.status_port).await;
    }

    let same_zone = json!({
        "metadata": {"annotations": {CPU_CAPACITY: "500m"}},
        "spec": {"trafficDistribution": "PreferSameZone"},
    });
    env.create_services(&[objects::service("web", &[same_zone])])
        .await;
    env.pods("web", [2; 3], 1).await;
    env.has_ready("web", 6).await;
    let of_web = ListParams::default().labels("app=web");
    let pods = env.api::<Pod>().list(&of_web).await.unwrap();
    let pods: Vec<String> = pods.iter().map(Pod::name_any).collect();
    let millicores = Arc::new(AtomicUsize::new(120));
    let _metrics = report_cpu(&env, pods.clone(), millicores.clone()).await;

    let kubeconfig = format!("--kubeconfig={}", env.plane().kubeconfig().display());
    let arguments = [
        "dashboard",
        "--no-open",
        "--port=0",
        "-ndefault",
        &kubeconfig,
    ];
    let (_dashboard, url) = eventually("dashboard prints its address", async || {
        let mut dashboard = Dashboard(Talker::new(start(&arguments)));
        let url = dashboard.0.line().ok_or("it has ended")?;
        Ok((dashboard, url))
    })
    .await;

    // An open list follows the metrics.
    let browser = Browser::start();
    browser.ask(&format!("{url}#/?search=web"));
    browser.shows("header", "Leader z-1 Live").await;
    browser.shows("td.measured", "24% CPU").await;
    millicores.store(150, Ordering::SeqCst);
    browser.shows("td.measured", "30% CPU").await;
    millicores.store(495, Ordering::SeqCst);
    browser.shows("td.measured", "99% CPU").await;
    browser.shows("td.why", "Problem").await;

    // So does an open view, also with the next leader.
    browser.ask(&format!("{url}#/services/default/web"));
    browser.shows(".verdict", "short of CPU").await;
    millicores.store(200, Ordering::SeqCst);
    let pod = &pods[0];
    browser.shows(".group", &format!("{pod} 200m 40%")).await;

    replicas[0].1.stop().await;
    let at_once = DeleteParams::default().grace_period(0);
    env.api::<Pod>().delete("z-1", &at_once).await.unwrap();
    millicores.store(100, Ordering::SeqCst);
    browser.shows("header", "Leader z-2 Live").await;
    browser.shows(".group", &format!("{pod} 100m 20%")).await;
    browser.shows(".verdict", "All is well.").await;

    replicas[1].1.kill();
    browser.shows("header", "Offline").await;
}
