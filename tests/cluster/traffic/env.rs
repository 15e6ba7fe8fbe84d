//! A control plane with zonewise, and a kube-proxy in the network namespace of each zone.

use std::cell::Cell;
use std::fs::File;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::process::{Child, Command};
use std::sync::Arc;

use k8s_openapi::api::admissionregistration::v1::MutatingWebhookConfiguration;
use k8s_openapi::api::core::v1::Service;
use kube::api::{Api, DeleteParams, Patch, PatchParams};
use serde_json::json;
use tempfile::TempDir;

use super::counts::{ONE_REGION, RegionNames};
use super::kubelet::{Kubelet, RunningPod};
use super::netns::Netns;
use super::network::{Network, node_address};
use super::workload::{BalancedPort, PodGroup, Variant, WITHOUT_ZONEWISE, Workload, caller_name};
use crate::controller::env::{ControllerEnv, node_name};
use crate::support::objects::{self, ZONES};
use crate::support::plane;
use crate::support::plane::Plane;
use crate::support::program::{folder, unconfigured};
use crate::support::proxy::Proxy;
use crate::support::replica::Replica;
use crate::support::unmanaged;
use crate::support::wait::eventually;

/// Field order matters: fields are dropped from top to bottom.
pub struct TrafficEnv {
    proxies: Vec<NodeProxy>,
    pub kubelet: Kubelet,
    pub network: Arc<Network>,
    pub leader: Replica,
    pub cluster: ControllerEnv,
    nodes: Cell<[u32; 3]>,
    deployed: Cell<u32>,
}

/// The pods of a [`Workload`], and the traffic that each zone sends to them.
pub struct DeployedApp {
    pub name: String,
    pub pods: Vec<RunningPod>,
    pub weights: [u32; 3],
    pub regions: RegionNames,
}

impl TrafficEnv {
    /// Starts one node per zone, and zonewise. `modes` has the `--proxy-mode` of each node.
    pub async fn start(modes: [&str; 3]) -> Self {
        let mut env = Self::without_zonewise(Plane::start().await, modes).await;
        env.install(&[]).await;
        env
    }

    /// Like [`Self::start`], but leaves zonewise to [`Self::install`].
    pub async fn without_zonewise(plane: Plane, modes: [&str; 3]) -> Self {
        let network = Arc::new(Network::create());
        let cluster = ControllerEnv::on(plane.into(), [0; 3]).await;
        let mut env = Self {
            proxies: Vec::new(),
            kubelet: Kubelet::new(&cluster.client, network.clone()),
            network,
            leader: replica(&cluster, "z-1"),
            cluster,
            nodes: Cell::default(),
            deployed: Cell::default(),
        };
        env.set_nodes([1; 3], ONE_REGION).await;
        for ((zone, namespace), mode) in ZONES.iter().zip(&env.network.zones).zip(modes) {
            // kube-proxy can miss a zone label that exists when it starts; see docs/data-planes.md.
            let node = node_name(zone, 0);
            env.cluster.label_zone(&node, None).await;
            let proxy = NodeProxy::start(&env.cluster, namespace, &node, mode);
            proxy.watches_its_node().await;
            env.cluster.label_zone(&node, Some(zone)).await;
            env.proxies.push(proxy);
        }
        env
    }

    /// Starts zonewise with these extra flags, and waits until it leads.
    pub async fn install(&mut self, flags: &[(&str, &str)]) {
        let with = |replica: Replica, &(flag, value): &(&str, &str)| replica.with(flag, value);
        self.leader = flags.iter().fold(replica(&self.cluster, "z-1"), with);
        self.cluster.launch(&self.leader).await;
        self.exclude_baselines().await;
        self.cluster.leader(&[&self.leader]).await;
    }

    async fn exclude_baselines(&self) {
        let selector =
            json!({"matchExpressions": [{"key": WITHOUT_ZONEWISE, "operator": "DoesNotExist"}]});
        let webhook = json!({"name": crate::support::webhook::NAME, "objectSelector": selector});
        let patch = Patch::Strategic(json!({"webhooks": [webhook]}));
        let api: Api<MutatingWebhookConfiguration> = Api::all(self.cluster.client.clone());
        let patched = api.patch("zonewise", &PatchParams::default(), &patch).await;
        patched.expect("the webhook configuration is patched");
    }

    /// Adds and deletes nodes, because Kubernetes ignores a change of a node's CPU. Waits until all nodes are Ready.
    pub async fn set_nodes(&self, counts: [u32; 3], regions: RegionNames) {
        let before = self.nodes.replace(counts);
        let mut added = Vec::new();
        for (index, zone) in ZONES.into_iter().enumerate() {
            let (old, new) = (before[index] as usize, counts[index] as usize);
            let changes = [
                json!({"metadata": {"labels": {"topology.kubernetes.io/region": regions[index]}}}),
                json!({"status": {
                    "addresses": [{"type": "InternalIP", "address": node_address(index)}],
                }}),
                unmanaged::ready(),
            ];
            self.cluster.delete_nodes(zone, new..old).await;
            for number in 0..old.min(new) {
                self.cluster
                    .patch_node(&node_name(zone, number), &changes[0])
                    .await;
            }
            added.extend(
                (old..new)
                    .map(|number| objects::node(&node_name(zone, number), zone, 4, &[], &changes)),
            );
        }
        self.cluster.plane().create_nodes(&added).await;
        self.cluster.plane().until_nodes_are_ready(|_| true).await;
    }

    /// Creates the Services last, so that their hints do not depend on the order in which pods start.
    pub async fn deploy(&self, workload: &Workload, variants: &[Variant]) -> DeployedApp {
        let name = format!("app-{}", self.deployed.replace(self.deployed.get() + 1));
        let mut pods = Vec::new();
        for group in &workload.pods {
            pods.extend(self.kubelet.start(&name, *group).await);
        }
        self.set_nodes(workload.nodes, workload.regions).await;
        if let Some(per_zone) = workload.callers {
            let caller = caller_name(&name);
            let started = self.kubelet.start(&caller, PodGroup::ready(per_zone)).await;
            self.cluster
                .create_services(&[objects::service(&caller, &[])])
                .await;
            self.cluster.has_ready(&caller, started.len()).await;
        }
        for variant in variants {
            self.cluster
                .create_services(&[workload.service(&name, *variant)])
                .await;
        }
        DeployedApp {
            name,
            pods,
            weights: workload.clients(),
            regions: workload.regions,
        }
    }

    /// Deletes the Services, so that they cause no writes in later scenarios.
    pub async fn delete_services(&self, app: &DeployedApp, variants: &[Variant]) {
        for variant in variants {
            let name = variant.service_name(&app.name);
            let deleted = self
                .services()
                .delete(&name, &DeleteParams::default())
                .await;
            deleted.expect("the Service is deleted");
        }
    }

    /// The cluster IP and port that clients connect to.
    pub async fn address(&self, service: &str, port: BalancedPort) -> SocketAddr {
        let service = self
            .services()
            .get(service)
            .await
            .expect("the Service exists");
        let addresses = service.spec.and_then(|spec| spec.cluster_ips);
        let address = addresses.expect("cluster IPs")[port.family].parse();
        SocketAddr::new(address.expect("an IP address"), port.number())
    }

    fn services(&self) -> Api<Service> {
        Api::default_namespaced(self.cluster.client.clone())
    }
}

/// A replica that knows the webhook's selectors; not yet started.
pub fn replica(cluster: &ControllerEnv, name: &str) -> Replica {
    let replica = cluster.replica(name).without("--traffic-distribution");
    replica.with("--webhook-configuration", "zonewise")
}

/// A kube-proxy process.
struct NodeProxy {
    child: Child,
    dir: TempDir,
    /// Makes the API server reachable on the namespace's loopback.
    _api_server: Proxy,
}

impl NodeProxy {
    fn start(cluster: &ControllerEnv, namespace: &Netns, node: &str, mode: &str) -> Self {
        let port = cluster.plane().port;
        let listener = namespace.enter(|| TcpListener::bind((Ipv4Addr::LOCALHOST, port)));
        let listener = listener.expect("the port is free");
        let dir = folder();
        let mut command = unconfigured(Command::new(plane::program()));
        command
            .args(["node-proxy", "--proxy-mode", mode, "--kubeconfig"])
            .arg(cluster.plane().kubeconfig())
            .args(["--hostname-override", node])
            // The defaults of these flags would affect the host.
            .args(["--conntrack-max-per-core=0", "--oom-score-adj=0"])
            .stderr(File::create(dir.path().join("log")).expect("the log can be written"));
        Self {
            child: namespace
                .enter(|| command.spawn())
                .expect("kube-proxy starts"),
            dir,
            _api_server: Proxy::between(listener, port),
        }
    }

    async fn watches_its_node(&self) {
        eventually("kube-proxy watches its node", async || {
            let watches = self.log().contains("Starting node config controller");
            watches.then_some(()).ok_or_else(|| "see its log".into())
        })
        .await;
    }

    fn log(&self) -> String {
        std::fs::read_to_string(self.dir.path().join("log")).unwrap_or_default()
    }
}

impl Drop for NodeProxy {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        if std::thread::panicking() {
            eprintln!("the log of a kube-proxy:\n{}", self.log());
        }
    }
}
