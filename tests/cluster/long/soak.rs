//! `make soak`: two replicas under constant churn must leak nothing and leave correct hints. See docs/performance.md.

mod churn;
mod hints;
mod histories;
mod load;
mod report;
mod usage;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::time::sleep;

use self::churn::Churn;
use self::load::PodLoad;
use self::report::SoakReport;
use self::usage::HeapProbe;
use crate::certificates::env::{CertEnv, number};
use crate::support::env::say;
use crate::support::plane::ClientLimits;
use crate::support::plane::Plane;
use crate::support::proxy::Proxy;
use crate::support::replica::Replica;

/// Exceeds the 90 s after which clients close idle connections.
const REST: Duration = Duration::from_secs(95);

#[test]
#[ignore = "takes an hour: make soak"]
fn churn_leaves_nothing_behind() {
    let minutes = std::env::var("SOAK_MINUTES").map_or(Ok(60), |text| text.parse());
    let Ok(minutes @ 3..=1440) = minutes else {
        panic!("set SOAK_MINUTES to a whole number from 3 to 1440");
    };
    let limit = Duration::from_mins(u64::from(minutes) + 30);
    crate::run_within(limit, Box::pin(soak(minutes)));
}

async fn soak(minutes: u32) {
    let folder = empty_results_folder();
    let probe = HeapProbe::build();
    let no_audit_log = vec!["--audit-log-path=".to_owned()];
    let plane = Arc::new(Plane::start_with(ClientLimits::NoControllers, no_audit_log).await);
    let env = CertEnv::on(plane.clone(), "soak").await;
    let churn = Churn::fill(&env).await;
    let load = PodLoad::serve(&env).await;
    let replicas = Arc::new(["a", "b"].map(|name| probe.attach(replica(&env, name))));
    let proxy = Proxy::over(&replicas.each_ref());
    env.install(proxy.port).await;
    for replica in replicas.iter() {
        replica.start().await;
    }
    env.webhook_is_called().await;
    histories::fill(&env, &replicas).await;
    churn.opt_in_all().await;
    rest(&replicas).await;
    let descriptors = replicas.each_ref().map(usage::descriptors);
    let mut report = SoakReport::new(minutes, &replicas);
    let metrics_before = plane.metrics().await;

    let time = Duration::from_mins(minutes.into());
    let (watched, csv) = (replicas.clone(), folder.join("samples.csv"));
    let recorder = tokio::task::spawn_blocking(move || usage::record(&watched, &probe, time, &csv));
    let samples = async { recorder.await.expect("both replicas run to the end") };
    let busy = load.busy_during(churn.run(time, &replicas));
    let ((rates, windows), samples) = tokio::join!(busy, samples);
    report.churn(&rates, &replicas);
    report.load(windows, &samples, &replicas);
    rest(&replicas).await;

    report.histories(histories::full_percent(&churn.names(), &env, &replicas));
    report.memory(&samples);
    report.descriptors(descriptors, replicas.each_ref().map(usage::descriptors));
    // A dry run that fails open shows no drift, so count failed calls afterwards.
    let hints = hints::inspect(&env).await;
    report.writes(&churn, &replicas, [&metrics_before, &plane.metrics().await]);
    report.hints(&hints, queued(&replicas));
    for (replica, name) in replicas.iter().zip(["a.log", "b.log"]) {
        std::fs::write(folder.join(name), replica.log_lines().join("\n"))
            .expect("the log is saved");
    }
    report.finish(&folder.join("results.md"));
}

fn empty_results_folder() -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).with_file_name("soak");
    let _ = std::fs::remove_dir_all(&folder);
    std::fs::create_dir_all(&folder).expect("the target folder is writable");
    folder
}

/// Renews its certificate every 2 minutes and its CA every 6. Short connections spread the reviews over both replicas.
/// The controller's waits are shorter too, because the cluster changes faster.
fn replica(env: &CertEnv, name: &str) -> Replica {
    env.replica(name)
        .with("--certificate-lifetime", "3m")
        .with("--ca-lifetime", "9m")
        .with("--max-connection-age", "30s")
        .with("--service-metrics", "500")
        .with("--measure-load", "true")
        .with("--weights-from", "load")
        .with("--load-window", &format!("{}s", load::WINDOW.as_secs()))
        .with("--callers-settle", "6s")
        .with("--drift-qps", "50")
}

/// Waits until no slice has been queued for [`REST`]. It gives up after a while, so that the report shows the drift.
async fn rest(replicas: &[Replica; 2]) {
    say("waiting until the replicas are idle");
    let (began, mut idle_since) = (Instant::now(), Instant::now());
    while idle_since.elapsed() < REST && began.elapsed() < 3 * REST {
        sleep(Duration::from_secs(2)).await;
        if queued(replicas) > 0.0 {
            idle_since = Instant::now();
        }
    }
}

/// The drifted slices that the replicas report.
pub fn queued(replicas: &[Replica; 2]) -> f64 {
    let count =
        |it| number(it, "zonewise_slices_drifted", &[]) + number(it, "zonewise_slices_parked", &[]);
    replicas.iter().map(count).sum()
}
