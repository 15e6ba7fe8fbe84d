//! Each Kubernetes setting beside `zonewise.dev/heuristic`, with several kinds of plans.

use futures::future::join_all;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::{Node, Pod, Service};
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::ResourceExt as _;
use kube::api::{Api, DeleteParams, ListParams, Patch, PatchParams};
use serde_json::{Value, json};
use zonewise_files::Objects;
use zonewise_hints::cluster::records::rewrites::rewritten;
use zonewise_hints::cluster::store::StoreRules;

use super::controller::{Controller, Updates, key, selecting, start_env};
use crate::support::namespace::TestNamespace;
use crate::support::objects::{mode, pod, service, traffic};
use crate::support::slices;
use crate::support::wait::eventually;

const NODES: [&str; 3] = ["node-a", "node-b", "node-c"];

/// Pods that one Service of each setting selects.
struct App {
    name: &'static str,
    pods: [usize; 3],
    /// Each port number has these pods, and its own slice.
    ports: &'static [u16],
}

const APPS: [App; 4] = [
    App::new("even", [2, 2, 2], &[8080]),
    App::new("split", [1, 1, 1], &[8080, 9090]),
    // Each endpoint serves one zone, as with Kubernetes' Auto, but one is lent to zone c.
    App::new("lending", [2, 1, 0], &[8080]),
    // Kubernetes' Auto sets no hints for four endpoints.
    App::new("sharing", [2, 1, 1], &[8080]),
];

const SETTINGS: [&str; 3] = ["alone", "auto", "close"];

fn names() -> impl Iterator<Item = String> {
    APPS.iter().flat_map(App::services)
}

impl App {
    const fn new(name: &'static str, pods: [usize; 3], ports: &'static [u16]) -> Self {
        Self { name, pods, ports }
    }

    fn services(&self) -> [String; 3] {
        SETTINGS.map(|setting| format!("{}-{setting}", self.name))
    }

    fn size(&self) -> usize {
        self.pods.iter().sum::<usize>() * self.ports.len()
    }

    async fn create(&self, ns: &TestNamespace<'_>) {
        let nodes: Vec<_> = NODES.into_iter().zip(self.pods).collect();
        for port in self.ports {
            ns.pods_listening_on(*port, self.name, &nodes).await;
        }
        let settings = [json!({}), mode("Auto"), traffic("PreferClose")];
        for (name, setting) in self.services().iter().zip(settings) {
            ns.service(&service(name, &[key(), selecting(self.name), setting]))
                .await;
        }
        self.until_ready(ns, self.size()).await;
        for name in self.services() {
            let is_hinted = |all: &[_]| slices::unhinted(all).err().ok_or("no hints".to_owned());
            ns.resubmit_until(&name, "hinted", is_hinted).await;
        }
    }

    async fn until_ready(&self, ns: &TestNamespace<'_>, count: usize) {
        for name in self.services() {
            ns.slices_with_ready(&name, count).await;
        }
    }

    async fn pods(&self, ns: &TestNamespace<'_>) -> Vec<Pod> {
        let of_app = ListParams::default().labels(&format!("app={}", self.name));
        ns.api::<Pod>().list(&of_app).await.unwrap().items
    }

    async fn set_one_ready(&self, ns: &TestNamespace<'_>, is_ready: bool) {
        let status = if is_ready { "True" } else { "False" };
        let patch = Patch::Strategic(
            json!({"status": {"conditions": [{"type": "Ready", "status": status}]}}),
        );
        let name = self.pods(ns).await[0].name_any();
        let pods = ns.api::<Pod>();
        pods.patch_status(&name, &PatchParams::default(), &patch)
            .await
            .unwrap();
        self.until_ready(ns, self.size() - usize::from(!is_ready))
            .await;
    }

    /// Replaces the pods one by one, each on its node, as a Deployment with `maxSurge: 1` does.
    async fn roll_out(&self, ns: &TestNamespace<'_>) {
        for old in self.pods(ns).await {
            let spec = old.spec.as_ref().unwrap();
            let port = spec.containers[0].ports.as_ref().unwrap()[0].container_port;
            let node = spec.node_name.as_ref().unwrap();
            ns.create(&pod(self.name, node, port.try_into().unwrap()))
                .await;
            self.until_ready(ns, self.size() + 1).await;
            ns.api::<Pod>()
                .delete(&old.name_any(), &DeleteParams::default())
                .await
                .unwrap();
            self.until_ready(ns, self.size()).await;
        }
    }
}

/// The rewrites that the rule predicts for the stored objects.
async fn predicted(ns: &TestNamespace<'_>) -> Updates {
    fn values<K: serde::Serialize>(list: impl IntoIterator<Item = K>) -> Vec<Value> {
        list.into_iter().map(|object| json!(object)).collect()
    }
    let all = &ListParams::default();
    let objects = Objects {
        nodes: values(
            Api::<Node>::all(ns.env.client.clone())
                .list(all)
                .await
                .unwrap(),
        ),
        namespaces: Vec::new(),
        services: values(ns.api::<Service>().list(all).await.unwrap()),
        slices: values(ns.api::<EndpointSlice>().list(all).await.unwrap()),
    };
    let cluster = objects
        .load(StoreRules::default(), Timestamp::now())
        .cluster();
    let count = |name: String| {
        let state = cluster.service(&format!("shop/{name}")).unwrap();
        let service = state.service.as_ref().unwrap();
        (
            name,
            rewritten(service, &state.slices, &cluster.kubernetes_capacity()).len(),
        )
    };
    names().map(count).filter(|(_, count)| *count > 0).collect()
}

async fn sync_all(ns: &TestNamespace<'_>) {
    let round = ns.env.audit().writes();
    for name in names() {
        ns.nudge_service(&name, round).await;
    }
}

/// Syncs every Service, and compares the updates with the rule. Repeats if a repair by the leader gets in between.
async fn sync_as_predicted(ns: &TestNamespace<'_>, controller: &Controller<'_>) -> Updates {
    eventually("the controller follows the rule", async || {
        let expected = predicted(ns).await;
        let found = controller.updates("shop", sync_all(ns)).await;
        if found == expected {
            return Ok(found);
        }
        Err(format!(
            "{found:?} instead of {expected:?}\n{}",
            ns.report().await
        ))
    })
    .await
}

/// `none`, `own zone`, `lent` or `shared`.
async fn kinds_of_hints(ns: &TestNamespace<'_>) -> Vec<&'static str> {
    let kind = async |name: String| {
        let all = ns.slices(&name).await;
        let hints = || slices::endpoints(&all).map(|it| (it, slices::zone_hints(it)));
        if slices::unhinted(&all).is_ok() {
            "none"
        } else if hints().all(|(it, zones)| zones == it.zone.as_deref().as_slice()) {
            "own zone"
        } else if hints().all(|(_, zones)| zones.len() == 1) {
            "lent"
        } else {
            "shared"
        }
    };
    join_all(names().map(kind)).await
}

fn column(updates: &Updates) -> Vec<usize> {
    names()
        .map(|name| updates.get(&name).copied().unwrap_or(0))
        .collect()
}

pub async fn the_setting_beside_the_key_decides_the_rewrites() {
    let env = start_env().await;
    let controller = Controller::observe(&env).await;
    let ns = TestNamespace::begin(&env, "shop").await;
    join_all(APPS.iter().map(|app| app.create(&ns))).await;

    let at_sync = column(&sync_as_predicted(&ns, &controller).await);
    let planned = kinds_of_hints(&ns).await;
    println!("{planned:?}\n{at_sync:?}");
    assert_eq!(
        at_sync,
        [[1, 0, 0], [2, 0, 0], [1, 0, 1], [1, 1, 1]].concat()
    );
    controller.metric_is(at_sync.iter().sum()).await;

    let restart = async { _ = controller.restart().await };
    let as_at_sync = |updates: &Updates| {
        let mut pairs = column(updates).into_iter().zip(&at_sync);
        pairs.all(|(found, min)| found >= *min)
    };
    let at_restart = column(
        &controller
            .updates_at_least("shop", restart, as_at_sync)
            .await,
    );
    for (index, name) in names().enumerate() {
        // With Auto, the controller also rewrites the Services that it syncs before it has counted the nodes.
        let is_quiet = at_sync[index] == 0 && !name.ends_with("auto");
        let found = at_restart[index];
        assert!(found == 0 || !is_quiet, "{name}: {found}");
    }

    let fail = async { _ = join_all(APPS.iter().map(|app| app.set_one_ready(&ns, false))).await };
    let of_each = |updates: &Updates| !column(updates).contains(&0);
    let at_failure = column(&controller.updates_at_least("shop", fail, of_each).await);
    sync_as_predicted(&ns, &controller).await;
    join_all(APPS.iter().map(|app| app.set_one_ready(&ns, true))).await;

    let roll_out = async { _ = join_all(APPS.iter().map(|app| app.roll_out(&ns))).await };
    let at_rollout = column(&controller.updates("shop", roll_out).await);
    let after_rollout = column(&sync_as_predicted(&ns, &controller).await);

    let before = kinds_of_hints(&ns).await;
    env.replica.kill();
    let expected = [
        ["none", "own zone", "own zone"],
        ["none", "own zone", "own zone"],
        ["none", "lent", "own zone"],
        ["none", "none", "own zone"],
    ];
    sync_all(&ns).await;
    let while_down = eventually("Kubernetes' own hints remain", async || {
        let found = kinds_of_hints(&ns).await;
        if found == expected.concat() {
            return Ok(found);
        }
        Err(format!("{found:?} after {before:?}"))
    })
    .await;

    println!(
        "| Service | hints | sync | restart | a pod fails | rollout | next sync | zonewise is down |"
    );
    let columns = [at_sync, at_restart, at_failure, at_rollout, after_rollout];
    for (row, name) in names().enumerate() {
        let counts = columns.each_ref().map(|it| it[row].to_string()).join(" | ");
        println!(
            "| {name} | {} | {counts} | {} |",
            planned[row], while_down[row]
        );
    }
}
