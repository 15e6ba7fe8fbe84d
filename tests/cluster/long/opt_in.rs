//! What 600 opted-in Services cost the others. Kubernetes' controller and zonewise have their default rates.

mod bystanders;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use k8s_openapi::api::core::v1::Service;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::ResourceExt as _;
use kube::api::ListParams;
use rustix::process::Signal;
use serde_json::{Value, json};
use tokio::time::sleep;
use zonewise_hints::cluster::metadata::annotations::{CPU_CAPACITY, HEURISTIC, WEIGHTS_FROM};
use zonewise_hints::cluster::metadata::tuning::TUNING;
use zonewise_test_support::dumps::Folder;
use zonewise_test_support::workloads::{Workload, dump, nodes};

use self::bystanders::{Bystanders, POLL};
use crate::chart::helm::output_of;
use crate::controller::env::{ControllerEnv, metric_is, names, node_name, number};
use crate::controller::timeline::report_cpu;
use crate::support::env::say;
use crate::support::namespaced::{Namespaced, create_all, create_namespace};
use crate::support::objects::{self, TOPOLOGY_MODE, ZONES};
use crate::support::plane::Plane;
use crate::support::replica::Replica;
use crate::support::slices;
use crate::support::wait::{eventually, within};

const SERVICES: usize = 600;
const NODES: usize = 10;

/// client-go doubles its wait before each new list or watch, and starts over after this time. If
/// the API server restarts again sooner, Kubernetes' controller resumes later, whatever the hints.
const BACKOFF_RESET: Duration = Duration::from_mins(2);

#[test]
#[ignore = "takes 7 minutes: make release-check"]
fn a_whole_cluster_opts_in_and_delays_nobody() {
    crate::run_within(Duration::from_mins(20), async {
        let mut env = ControllerEnv::on(Arc::new(Plane::start().await), [NODES; 3]).await;
        let leader = env.replica("z-1").without("--drift-qps");
        let leader = leader.with("--load-window", "1s");
        env.launch(&leader).await;
        let bystanders = Bystanders::create(&env).await;
        let shop = Shop::create(&env).await;

        let plain_restart = bystanders.longest_wait(restart_api_server(&env, 0)).await;
        let restarted = Instant::now();
        let advised = apply_advice(&shop).await;
        shop.until_hinted(advised).await;
        sleep(BACKOFF_RESET.saturating_sub(restarted.elapsed())).await;
        let advised_restart = restart_api_server(&env, advised);
        let advised_restart = bystanders.longest_wait(advised_restart).await;
        say(&format!(
            "longest wait after a restart of the API server: {plain_restart:.1?} without hints, {advised_restart:.1?} with \
             the {advised} advised Services"
        ));
        shop.set_mode(None).await;
        shop.until_hinted(0).await;

        let spike = Arc::new(AtomicBool::new(false));
        env.services(&["web".to_owned()], [4; 3], 1).await;
        let _metrics = report_cpu(&env, spike.clone()).await;
        let annotations = json!({HEURISTIC: "Overlap", WEIGHTS_FROM: "load", CPU_CAPACITY: "200m"});
        env.patch_service("web", &json!({"metadata": {"annotations": annotations}}))
            .await;
        let measured = [("result", "Measured")];
        metric_is(&leader, "zonewise_load_services", &measured, 1.0).await;

        let mut helps = Vec::new();
        let opt_in = bystanders.longest_wait(async {
            shop.set_mode(Some("zonewise.dev/Overlap")).await;
            helps.push(time_help(&env, &leader, &spike).await);
            shop.until_hinted(SERVICES).await;
        });
        let opt_in = opt_in.await;
        metric_is(&leader, "zonewise_load_spread_services", &[], 0.0).await;

        // Two pods in the larger zone would each carry 24% above the average, so every Service has a breach.
        let join = bystanders.longest_wait(async {
            env.add_nodes([4, 0, 0], NODES).await;
            helps.push(time_help(&env, &leader, &spike).await);
            until_repaired_without_failure(&leader).await;
        });
        let join = join.await;
        assert!(number(&leader, "zonewise_breaches_total", &[]) >= 600.0);
        say(&format!(
            "longest wait: {opt_in:.1?} while {SERVICES} Services opt in, {join:.1?} while nodes join; help is stored \
             after {helps:.2?}"
        ));

        assert!(advised > 0);
        assert!(advised_restart <= plain_restart + Duration::from_secs(10));
        assert!(opt_in.max(join) <= Duration::from_secs(3));
        assert!(helps.iter().all(|help| *help <= Duration::from_secs(2)));
    });
}

/// The many Services. They select the same six pods, which costs Kubernetes' controller as many requests.
struct Shop(Namespaced);

impl Shop {
    async fn create(env: &ControllerEnv) -> Self {
        let ns = create_namespace(&env.client, "shop", json!({})).await;
        ns.create(&objects::service("first", &[])).await;
        for zone in ZONES {
            for node in 0..2 {
                let pod = objects::pod("first", &node_name(zone, node), 8080);
                ns.create(&pod).await;
            }
        }
        let shop = Self(ns);
        shop.until_count("the pods are ready", 1, is_complete).await;

        let selector = [json!({"spec": {"selector": {"app": "first"}}})];
        let others = names(SERVICES - 1).into_iter();
        let others: Vec<Service> = others.map(|it| objects::service(&it, &selector)).collect();
        create_all(&shop.0.api(), &others).await;
        shop.until_count("each Service has its slice", SERVICES, is_complete)
            .await;
        shop
    }

    async fn set_mode(&self, mode: Option<&str>) {
        let patch = json!({"metadata": {"annotations": {TOPOLOGY_MODE: mode}}});
        self.0.patch::<Service>("first", &patch).await;
        for name in names(SERVICES - 1) {
            self.0.patch::<Service>(&name, &patch).await;
        }
    }

    async fn slices(&self) -> Vec<EndpointSlice> {
        let api = self.0.api::<EndpointSlice>();
        api.list(&ListParams::default()).await.unwrap().items
    }

    async fn until_hinted(&self, count: usize) {
        let has_hints = |slice: &[EndpointSlice]| slices::unhinted(slice).is_err();
        self.until_count("so many slices have hints", count, has_hints)
            .await;
    }

    async fn until_count(&self, what: &str, count: usize, is: impl Fn(&[EndpointSlice]) -> bool) {
        within(crate::limit(), what, async || {
            // Each list is large, and more of them would slow the machine.
            sleep(Duration::from_secs(3)).await;
            let found = self.slices().await.chunks(1).filter(|it| is(it)).count();
            if found == count {
                return Ok(());
            }
            Err(format!("{found} of {count}"))
        })
        .await;
    }
}

fn is_complete(slice: &[EndpointSlice]) -> bool {
    slices::ready_count(slice) == 6
}

/// Opts in the Services to which `recommend` gives Overlap, and returns their number. The command
/// reads a dump of the shop, because the real pods have no metrics.
async fn apply_advice(shop: &Shop) -> usize {
    let busy = |name: &String| Workload::new(&format!("shop/{name}"), [2; 3], 450);
    let workloads: Vec<_> = names(SERVICES - 1).iter().map(busy).collect();
    let folder = Folder::with("dump.json", dump(&nodes([8; 3]), &workloads));
    let report = output_of(&folder.run("recommend -o json -f dump.json")).unwrap();
    let report: Value = serde_json::from_str(&report).unwrap();

    let services = report["services"].as_array().unwrap().iter();
    let advised: Vec<_> = services.filter(|it| it["action"] == "Overlap").collect();
    for service in &advised {
        let patch = json!({"metadata": {"annotations": service["change"]["annotations"]}});
        let name = service["name"].as_str().unwrap();
        shop.0.patch::<Service>(name, &patch).await;
    }
    advised.len()
}

/// Ends when the controller has had time to list all objects again, and has sent at least `rewrites` updates.
async fn restart_api_server(env: &ControllerEnv, rewrites: usize) {
    let mark = env.audit().writes();
    env.plane()
        .restart("kube-apiserver", Signal::KILL, Duration::ZERO);
    sleep(Duration::from_secs(40)).await;
    eventually("the controller rewrites the hinted slices", async || {
        let writes = env.audit().writes_from(mark).into_iter();
        let sent = writes.filter(|it| it.slice().starts_with("shop/")).count();
        if sent >= rewrites {
            return Ok(());
        }
        Err(format!("{sent} of {rewrites}"))
    })
    .await;
}

/// Fills the pods of one zone while hundreds of repairs wait. Returns the time from that sample to the stored spread.
async fn time_help(env: &ControllerEnv, leader: &Replica, spike: &AtomicBool) -> Duration {
    eventually("hundreds of repairs wait", async || {
        let waiting = number(leader, "zonewise_slices_drifted", &[]);
        if waiting >= 300.0 {
            return Ok(());
        }
        Err(format!("{waiting} wait"))
    })
    .await;

    spike.store(true, Ordering::SeqCst);
    while spike.load(Ordering::SeqCst) {
        sleep(POLL).await;
    }
    let began = Instant::now();
    loop {
        let stored = env.slices("web").await;
        let tuning = stored[0].annotations().get(TUNING);
        if tuning.is_some_and(|tuning| tuning.contains("spread=100")) {
            return began.elapsed();
        }
        assert!(began.elapsed() < Duration::from_mins(2), "no help");
        sleep(POLL).await;
    }
}

/// A failing repair would let `ZonewiseBreachLasts` fire after a minute.
async fn until_repaired_without_failure(leader: &Replica) {
    within(crate::limit(), "all breaches are repaired", async || {
        assert!(number(leader, "zonewise_failing_urgent_repairs", &[]) < 0.5);
        let waiting = number(leader, "zonewise_slices_drifted", &[]);
        if waiting < 0.5 {
            return Ok(());
        }
        Err(format!("{waiting} wait"))
    })
    .await;
}
