//! A lending zone's pods refuse connections but stay Ready, until `zonewise isolate` keeps the other zones away.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use serde_json::json;
use zonewise_hints::cluster::metadata::annotations::ISOLATE;

use super::counts::ConnectionCounts;
use super::env::TrafficEnv;
use super::measure;
use super::workload::{BalancedPort, PodGroup, Variant, Workload};
use crate::controller::env::metric_is;
use crate::controller::isolation::{OWN_SERVICE, isolate};
use crate::support::wait::MAX_WAIT;

/// Only the healthy zones connect.
const HEALTHY: [u32; 3] = [1, 1, 0];
const CONNECTIONS: u32 = 200;
const PAUSE: Duration = Duration::from_millis(100);
/// How long the isolation is observed at least, once no connection fails.
const MIN_OBSERVED: Duration = Duration::from_secs(3);

/// What happened to one Service.
#[derive(Default)]
pub struct Outcome {
    pub in_zone_before: f64,
    /// The percentage of the healthy zones' connections that fail without an isolation.
    pub failing: f64,
    /// From the start of the command to the end of the last round of connections with a failure.
    pub last_failure: Duration,
    /// The connections of the healthy zones from then until shortly before the expiry. None of them failed.
    pub answered: u32,
    pub in_zone_after: f64,
}

/// Observes the isolation for at least `duration`, then lets it expire. Returns one outcome for each of [`Variant::ZONEWISE`].
pub async fn play(modes: [&str; 3], duration: Duration) -> Vec<Outcome> {
    let plane = crate::support::plane::Plane::start().await;
    let env = &mut TrafficEnv::without_zonewise(plane, modes).await;
    env.install(&[OWN_SERVICE]).await;
    let two_slices = [
        PodGroup::ready([1, 2, 2]),
        PodGroup::ready([1, 0, 3]).on(&[("http", 8081)]),
    ];
    let app = env
        .deploy(&Workload::new(&two_slices), &Variant::ZONEWISE)
        .await;
    let (mut services, mut outcomes) = (Vec::new(), Vec::new());
    for variant in Variant::ZONEWISE {
        let before = measure::verify(env, &app, variant, BalancedPort::HTTP, 67).await;
        services.push(
            env.address(&variant.service_name(&app.name), BalancedPort::HTTP)
                .await,
        );
        outcomes.push(Outcome {
            in_zone_before: before.percent_in_zone(),
            ..Outcome::default()
        });
    }
    let sick = || app.pods.iter().filter(|pod| pod.zone == 2);
    sick().for_each(|pod| env.network.set_serving(pod.addresses, false));
    for (service, outcome) in services.iter().zip(&mut outcomes) {
        let failed = connect(env, *service, 10 * CONNECTIONS).failed;
        outcome.failing = f64::from(failed) * 100.0 / f64::from(10 * CONNECTIONS);
        assert!(failed > 0, "no zone borrows from the sick zone");
    }

    let command = isolate(env.cluster.plane().kubeconfig(), "zone-c --yes --for=1h");
    let (output, ()) = tokio::join!(command, observe(env, &services, &mut outcomes, duration));
    assert_eq!(output.code, Some(0), "{output:?}");

    sick().for_each(|pod| env.network.set_serving(pod.addresses, true));
    let until = jiff::Timestamp::now() + Duration::from_secs(1);
    let expiring = json!({"metadata": {"annotations": {ISOLATE: format!("zone-c until {until}")}}});
    env.cluster.patch_namespace(&expiring).await;
    metric_is(&env.leader, "zonewise_zone_isolated", &[], 0.0).await;
    for (variant, outcome) in Variant::ZONEWISE.into_iter().zip(&mut outcomes) {
        #[expect(
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "a percentage"
        )]
        let before = outcome.in_zone_before as u32;
        let after = measure::verify(env, &app, variant, BalancedPort::HTTP, before).await;
        outcome.in_zone_after = after.percent_in_zone();
    }
    outcomes
}

async fn observe(
    env: &TrafficEnv,
    services: &[SocketAddr],
    outcomes: &mut [Outcome],
    duration: Duration,
) {
    let began = Instant::now();
    let end = |outcomes: &[Outcome]| {
        let ends = outcomes.iter().map(|it| it.last_failure + MIN_OBSERVED);
        ends.fold(duration, Duration::max)
    };
    while began.elapsed() < end(outcomes) {
        tokio::time::sleep(PAUSE).await;
        for (service, outcome) in services.iter().zip(&mut *outcomes) {
            let counts = connect(env, *service, CONNECTIONS);
            outcome.answered += counts.answered();
            if counts.failed > 0 {
                assert!(began.elapsed() < MAX_WAIT, "connections still fail");
                (outcome.last_failure, outcome.answered) = (began.elapsed(), 0);
            }
        }
    }
}

fn connect(env: &TrafficEnv, service: SocketAddr, total: u32) -> ConnectionCounts {
    let mut counts = ConnectionCounts::default();
    env.network.connect(service, HEALTHY, total, &mut counts);
    counts
}
