//! Counts the connections to a Service at rest, and checks them against its hints and the ceiling.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use serde_json::json;

use super::bound::{meets_ceiling, share_tolerance};
use super::counts::{ConnectionCounts, zone_of};
use super::env::{DeployedApp, TrafficEnv};
use super::workload::{BalancedPort, PodState, Variant, Workload};
use crate::support::kube_proxy::{KubeProxy, Node};
use crate::support::objects::ZONES;
use crate::support::wait::eventually;

/// The smallest number of connections in a measurement.
const SAMPLE: u32 = 12_000;
/// Enough connections to use every route.
const STEP: u32 = 1_200;
/// `--keep-in-zone` lets stored hints fall behind a fresh plan by this many points.
const KEEP_IN_ZONE: f64 = 5.0;

/// The pairs of client zone and endpoint that the stored hints allow.
type AllowedRoutes = BTreeSet<(usize, IpAddr)>;

/// Counts connections without checking the ceiling.
pub async fn sample(
    env: &TrafficEnv,
    app: &DeployedApp,
    variant: Variant,
    port: BalancedPort,
) -> ConnectionCounts {
    Meter::start(env, app, variant, port, 0).await.counts
}

/// Asserts that `in_zone` percent of the connections stay in their zone, less [`KEEP_IN_ZONE`], that all stay in their
/// region, and that no endpoint exceeds the ceiling.
pub async fn verify(
    env: &TrafficEnv,
    app: &DeployedApp,
    variant: Variant,
    port: BalancedPort,
    in_zone: u32,
) -> ConnectionCounts {
    let mut meter = Meter::start(env, app, variant, port, in_zone).await;
    let (passes, counts) = (meter.meets_ceiling(), meter.counts);
    assert!(passes, "{variant:?} exceeds the ceiling: {counts:?}");
    assert_eq!(counts.across_regions(app.regions), 0, "{counts:?}");
    counts
}

/// Tests the test. These hints send a quarter of the traffic to one of five endpoints, which is 25 % above the average.
pub async fn reject_wrong_hints(env: &TrafficEnv) -> ConnectionCounts {
    let workload = Workload {
        nodes: [2, 1, 1],
        ..Workload::ready([3, 1, 1])
    };
    let variant = Variant::PreferSameZone;
    let app = env.deploy(&workload, &[variant]).await;
    let mut meter = Meter::start(env, &app, variant, BalancedPort::HTTP, 100).await;
    assert!(
        !meter.meets_ceiling(),
        "wrong hints pass: {:?}",
        meter.counts
    );
    meter.counts
}

/// Waits until the hints are final and each kube-proxy follows them. Returns the Service's address and its routes.
pub async fn at_rest(
    env: &TrafficEnv,
    app: &DeployedApp,
    variant: Variant,
    port: BalancedPort,
    in_zone: u32,
) -> (SocketAddr, AllowedRoutes) {
    let service = variant.service_name(&app.name);
    let address = env.address(&service, port).await;
    let mut kube_proxy = KubeProxy::start();
    let routes = eventually(&format!("{service} is at rest"), async || {
        // Each attempt is expensive.
        tokio::time::sleep(Duration::from_millis(250)).await;
        let routes = allowed_routes(env, app, &service, port, &mut kube_proxy).await?;
        let planned = planned_in_zone(&routes, app.weights);
        if planned + KEEP_IN_ZONE < f64::from(in_zone) {
            return Err(format!("its hints keep {planned:.0} % in zone: {routes:?}"));
        }
        let mut probe = ConnectionCounts::default();
        env.network.connect(address, app.weights, STEP, &mut probe);
        follows(&probe, &routes)?;
        // zonewise may have learned of a sibling slice meanwhile.
        let again = allowed_routes(env, app, &service, port, &mut kube_proxy).await?;
        (again == routes)
            .then_some(routes)
            .ok_or_else(|| "its hints changed".into())
    })
    .await;
    (address, routes)
}

struct Meter<'a> {
    env: &'a TrafficEnv,
    app: &'a DeployedApp,
    address: SocketAddr,
    routes: AllowedRoutes,
    counts: ConnectionCounts,
}

impl<'a> Meter<'a> {
    /// Opens the first connections, once the Service is at rest.
    async fn start(
        env: &'a TrafficEnv,
        app: &'a DeployedApp,
        variant: Variant,
        port: BalancedPort,
        in_zone: u32,
    ) -> Self {
        let (address, routes) = at_rest(env, app, variant, port, in_zone).await;
        let planned = planned_in_zone(&routes, app.weights);
        let mut meter = Self {
            env,
            app,
            address,
            routes,
            counts: ConnectionCounts {
                expected: usable_pods(app, port),
                ..ConnectionCounts::default()
            },
        };
        meter.connect(SAMPLE);
        let counted = meter.counts.percent_in_zone();
        assert!(
            (counted - planned).abs() <= share_tolerance(SAMPLE),
            "{variant:?} keeps {counted:.1} % in zone instead of {planned:.1} %"
        );
        meter
    }

    fn connect(&mut self, total: u32) {
        let network = &self.env.network;
        network.connect(self.address, self.app.weights, total, &mut self.counts);
        assert_eq!(follows(&self.counts, &self.routes), Ok(()));
    }

    /// Opens connections until the sequential test has a result.
    fn meets_ceiling(&mut self) -> bool {
        loop {
            match meets_ceiling(self.counts.loads(self.app.regions).into_values()) {
                Some(result) => return result,
                None => self.connect(STEP),
            }
        }
    }
}

/// Checks that no connection failed, and that the connections took exactly these routes.
fn follows(counts: &ConnectionCounts, routes: &AllowedRoutes) -> Result<(), String> {
    if counts.failed == 0 && counts.answers.keys().eq(routes) {
        return Ok(());
    }
    Err(format!("the hints allow {routes:?}, but found {counts:?}"))
}

/// Fails while the slices are outdated.
async fn allowed_routes(
    env: &TrafficEnv,
    app: &DeployedApp,
    service: &str,
    port: BalancedPort,
    kube_proxy: &mut KubeProxy,
) -> Result<AllowedRoutes, String> {
    let mut slices = env.cluster.slices(service).await;
    slices.retain(|slice| slice.address_type == port.address_type());
    if slices.is_empty() {
        return Err("it has no slice".into());
    }
    env.cluster.has_no_drift(&slices).await?;
    let slices: Vec<_> = slices.iter().map(|slice| json!(slice)).collect();
    let mut routes = AllowedRoutes::new();
    for (index, zone) in ZONES.into_iter().enumerate() {
        let selections = kube_proxy.uses(&[Node::new("client", zone)], &slices);
        let of_port = selections.into_iter().filter(|used| used.port == port.name);
        let endpoints = of_port.flat_map(|used| used.cluster.unwrap_or_default());
        routes.extend(endpoints.map(|used| (index, used.address.parse().expect("an address"))));
    }
    let used: BTreeSet<IpAddr> = routes.iter().map(|(_, pod)| *pod).collect();
    if used != usable_pods(app, port) {
        return Err(format!("kube-proxy would use {used:?}"));
    }
    routes.retain(|(zone, _)| app.weights[*zone] > 0);
    Ok(routes)
}

/// The ready pods with this port, or the terminating ones if none is ready.
fn usable_pods(app: &DeployedApp, port: BalancedPort) -> BTreeSet<IpAddr> {
    let has_ready = app.pods.iter().any(|pod| pod.state == PodState::Ready);
    let state = if has_ready {
        PodState::Ready
    } else {
        PodState::Terminating
    };
    let pods = app.pods.iter().filter(|pod| pod.state == state);
    let pods = pods.filter(|pod| pod.ports.iter().any(|(name, _)| *name == port.name));
    pods.map(|pod| pod.addresses[port.family]).collect()
}

/// The percentage of connections that stay in their zone.
fn planned_in_zone(routes: &AllowedRoutes, weights: [u32; 3]) -> f64 {
    let local = routes.iter().filter(|(zone, pod)| *zone == zone_of(*pod));
    let shares = local.map(|(zone, _)| route_share(routes, weights, *zone));
    100.0 * shares.sum::<f64>()
}

/// The share of all connections that takes one route of `zone`. A zone uses its routes evenly.
#[expect(clippy::cast_precision_loss, reason = "a zone has few routes")]
fn route_share(routes: &AllowedRoutes, weights: [u32; 3], zone: usize) -> f64 {
    let routes = routes.iter().filter(|(from, _)| *from == zone).count() as f64;
    f64::from(weights[zone]) / f64::from(weights.iter().sum::<u32>()) / routes
}
