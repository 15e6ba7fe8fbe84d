//! Upgrade, rollback, disable, enable and uninstall.

use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use kube::Client;
use kube::api::Api;
use serde_json::{Value, json};

use super::env::{InstallEnv, SHOP, held};
use super::pods::roll_out;
use super::{cleanup, hints};
use crate::chart::helm::{Release, text};
use crate::chart::remains::remains;
use crate::chart::tools::{chart, text_of};
use crate::support::program::zonewise;
use crate::support::slices;
use crate::support::wait::{eventually, rises_by};

/// A copy of the chart with another version, which calls the webhooks at `url`.
pub fn chart_with(env: &InstallEnv, version: &str, url: &str) -> String {
    let folder = env.dir().join(version);
    let copied = Command::new("cp")
        .arg("-R")
        .arg(chart())
        .arg(&folder)
        .status();
    assert!(copied.is_ok_and(|status| status.success()), "cp -R failed");
    let metadata = text_of("charts/zonewise/Chart.yaml");
    let with = format!("\nversion: {version}\n");
    change(
        &folder.join("Chart.yaml"),
        &metadata,
        &with,
        ("\nversion: ", "\n"),
    );
    for (kind, path) in [("mutating", "/mutate"), ("validating", "/validate")] {
        let template = format!("templates/{kind}webhookconfiguration.yaml");
        let webhook = text_of(format!("charts/zonewise/{template}"));
        let with = format!("\n      url: {}\n", url.replace("/mutate", path));
        let service = ("\n      service:\n", ".Values.service.port }}\n");
        change(&folder.join(template), &webhook, &with, service);
    }
    text(&folder)
}

/// Replaces the text between two markers.
fn change(file: &Path, text: &str, with: &str, (from, to): (&str, &str)) {
    let (before, rest) = text.split_once(from).expect("the text begins");
    let (_, after) = rest.split_once(to).expect("the text ends");
    let changed = format!("{before}{with}{after}");
    std::fs::write(file, changed).expect("a file can be written");
}

fn upgrade(env: &InstallEnv, chart: &str, values: &Value) {
    let values = text(&env.helm.values_file(values));
    env.helm(&[
        "-n",
        "zonewise",
        "upgrade",
        "zonewise",
        chart,
        "--reset-then-reuse-values",
        "--values",
        &values,
    ]);
}

/// Writes a slice repeatedly until stopped. Fails if a write is stored without hints.
struct Writer {
    ended: Arc<AtomicBool>,
    written: Arc<AtomicUsize>,
    task: tokio::task::JoinHandle<()>,
}

impl Writer {
    fn begin(client: Client) -> Self {
        let ended = Arc::new(AtomicBool::new(false));
        let written = Arc::new(AtomicUsize::new(0));
        let flag = ended.clone();
        let counter = written.clone();
        let task = tokio::spawn(async move {
            let slices = Api::namespaced(client, SHOP);
            while !flag.load(Ordering::Relaxed) {
                let round = counter.fetch_add(1, Ordering::Relaxed);
                let stored = hints::write_by(&slices, round).await;
                slices::assert_hinted(&[stored], [3, 3, 3]);
                tokio::time::sleep(std::time::Duration::from_millis(50)).await;
            }
        });
        Self {
            ended,
            written,
            task,
        }
    }

    /// Waits for a few more writes, so that no step passes without any.
    async fn goes_on(&self) {
        let written = || {
            assert!(!self.task.is_finished(), "a write failed or has no hints");
            self.written.load(Ordering::Relaxed)
        };
        rises_by("writes", 7, written).await;
    }

    async fn end(self) {
        self.goes_on().await;
        self.ended.store(true, Ordering::Relaxed);
        self.task.await.expect("every write is hinted");
    }
}

/// Identifies the CA, to detect if it is replaced.
async fn ca(env: &InstallEnv) -> (Option<String>, Vec<u8>, Vec<u8>) {
    let secret = env.secret().await.expect("there is a Secret");
    let keys = ["ca.crt", "ca.key"].map(|key| held(&secret, key));
    let [certificate, key] = keys;
    assert_eq!(env.bundle().await, Some(certificate.clone()));
    (secret.metadata.uid, certificate, key)
}

async fn serving(env: &InstallEnv) -> Vec<u8> {
    held(&env.secret().await.expect("there is a Secret"), "tls.crt")
}

/// This cluster has no metrics API, so a start ends only if the weights follow the nodes.
pub async fn ends_the_start(env: &mut InstallEnv) {
    hints::is_starting(env, "near", 9).await;
    let chart = chart_with(env, "0.0.1", &env.url());
    upgrade(env, &chart, &json!({"weightsFrom": "capacity"}));
    roll_out(env).await;
    env.pods.ended().await;
    hints::all_are_hinted(env, [3, 3, 3]).await;
}

/// No write bypasses the webhook, and the certificates stay the same.
pub async fn upgrades_and_rolls_back(env: &mut InstallEnv) {
    // On a busy machine, a healthy replica can overrun the chart's timeout of 1 s.
    let patient = json!({"webhook": {"timeoutSeconds": 10}});
    upgrade(env, &chart_with(env, "0.1.0", &env.url()), &patient);
    let (first_ca, first_certificate) = (ca(env).await, serving(env).await);
    let failed_before = env.plane().failed_open().await;
    let writer = Writer::begin(env.client.clone());

    let newer = chart_with(env, "99.0.0", &env.url());
    let values = json!({"certificates": {"selfManaged": {"certificateLifetime": "24h"}}, "shutdownDelaySeconds": 3});
    upgrade(env, &newer, &values);
    assert_eq!(ca(env).await, first_ca);
    roll_out(env).await;
    writer.goes_on().await;
    eventually("the certificate is renewed, for a day", async || {
        let renewed = serving(env).await != first_certificate;
        renewed.then_some(()).ok_or_else(|| "it is not".to_owned())
    })
    .await;
    assert_eq!(ca(env).await, first_ca);

    let newest = chart_with(env, "99.1.0", &env.url());
    upgrade(
        env,
        &newest,
        &json!({"webhook": {"timeoutSeconds": 11}, "nodeGrace": "30s"}),
    );
    roll_out(env).await;
    writer.goes_on().await;
    assert_eq!(env.webhook().await.timeout_seconds, Some(11));
    assert_eq!(ca(env).await, first_ca);

    env.helm(&["-n", "zonewise", "rollback", "zonewise", "4"]);
    roll_out(env).await;
    assert_eq!(env.webhook().await.timeout_seconds, Some(10));
    env.pods.ended().await;
    assert_eq!(ca(env).await, first_ca);

    writer.end().await;
    assert_eq!(
        env.plane().failed_open().await.to_string(),
        failed_before.to_string()
    );
}

/// Disables the release, strips the hints, then enables it and waits for the hints to return.
pub async fn is_off_and_on_again(env: &mut InstallEnv) {
    let before = ca(env).await;
    let chart = chart_with(env, "0.2.1", &env.url());
    upgrade(env, &chart, &json!({"mode": "Off"}));
    env.pods.end();
    env.pods.ended().await;
    assert!(
        env.configurations()
            .get_opt("zonewise")
            .await
            .expect("an answer")
            .is_none()
    );
    strip(env).await;
    upgrade(env, &chart, &json!({"mode": "Active"}));
    roll_out(env).await;
    assert_eq!(ca(env).await, before);
    hints::all_are_hinted(env, [4, 4, 4]).await;
}

async fn strip(env: &InstallEnv) {
    let kubeconfig = text(env.kubeconfig());
    let mut command = zonewise();
    command.args(["strip", "-A", "--yes", "--kubeconfig", &kubeconfig]);
    let output = tokio::task::block_in_place(|| command.output()).expect("zonewise runs");
    let text = crate::chart::helm::output_of(&output).unwrap_or_else(|said| panic!("{said}"));
    assert!(text.contains("shop/by-hand-1 lost 9 hints\n"), "{text}");
    assert_eq!(slices::unhinted(&env.slices("by-hand").await), Ok(()));
}

/// The garbage collector deletes the Secret and the Lease with the Deployment. The Job stays until its TTL ends, and
/// Helm does not delete the test's pod.
pub async fn is_uninstalled(env: &mut InstallEnv) {
    upgrade(
        env,
        &chart_with(env, "0.2.2", &env.url()),
        &cleanup::values(),
    );
    cleanup::uninstalls(env).await;
    env.pods.end();
    env.pods.ended().await;
    let release = Release::usual();
    eventually("only the finished hooks are left", async || {
        let remains = remains(&env.client, &release).await;
        remains
            .iter()
            .eq(["Job zonewise-cleanup", "Pod zonewise-check"])
            .then_some(())
            .ok_or_else(|| format!("{remains:?}"))
    })
    .await;
}
