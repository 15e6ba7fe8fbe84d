//! `explain`, `check`, `strip` and the status API agree on a Service under the safety net.
//!
//! The pods' CPU follows from a scene's demand and hints, so each figure has a true value. The
//! scripted server has no port-forward, so `check` must do without the replica.

use jiff::Timestamp;
use serde_json::{Value, json};

use super::net_state::{running, with_objects};
use super::{record, run};
use crate::api_server::Fault;
use crate::api_server::fixed::FixedServer;
use crate::api_server::watches::Resource;
use crate::binary::{stderr, stdout};
use crate::builders::Build as _;
use crate::explain::net_state::{objects, with_need};
use crate::load;
use crate::wait::eventually;

/// Each word is a pod with one core: the zones that it serves, its own first.
const EVEN: &str = "a a b b c c";
const BORROWING: &str = "ac ac ac b b c";
const UNHELPED: &str = "a a a b b c";

#[derive(Debug, Clone, Copy, PartialEq)]
enum Twist {
    None,
    IgnoredHints,
    NoMetrics,
    NoCapacity,
    IsolatedC,
}

/// What the end of zonewise does to the Service.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Stop {
    /// No borrowing ends, or the pods have headroom without it.
    Harmless,
    FillsAPod,
    /// A borrowing ends at an unknown load.
    Unknown,
}

#[derive(Debug)]
struct Scene {
    pods: &'static str,
    /// The millicores that the clients of each zone need.
    demand: u32,
    twist: Twist,
}

impl Scene {
    /// The hints and the millicores of each pod.
    fn loads(&self) -> Vec<(&'static str, u32)> {
        let pods = || self.pods.split(' ');
        let serves = |pod: &str, zone| self.twist == Twist::IgnoredHints || pod.contains(zone);
        let mut loads: Vec<_> = pods().map(|pod| (pod, 0)).collect();
        for zone in ['a', 'b', 'c'] {
            let used: u32 = pods().map(|pod| u32::from(serves(pod, zone))).sum();
            for (_, load) in loads.iter_mut().filter(|(pod, _)| serves(pod, zone)) {
                *load = (*load + self.demand / used).min(1000);
            }
        }
        loads
    }

    /// The true share of the fullest pod, if anyone can know it.
    fn fullest(&self) -> Option<f64> {
        if matches!(self.twist, Twist::NoMetrics | Twist::NoCapacity) {
            return None;
        }
        let most = self.loads().into_iter().map(|(_, load)| load).max()?;
        Some(f64::from(most) / 1000.0)
    }

    /// The Service, its slice, three Nodes and the samples.
    fn objects(&self) -> Vec<Value> {
        let mut objects = with_need(objects(self.loads().leak()));
        if self.twist == Twist::NoCapacity {
            objects[0] = objects[0]
                .take()
                .annotated("zonewise.dev/cpu-capacity", Value::Null);
        }
        if self.twist == Twist::NoMetrics {
            objects.truncate(5);
        }
        objects
    }

    fn namespace(&self) -> Value {
        let namespace = json!({"metadata": {"name": "zonewise"}});
        if self.twist != Twist::IsolatedC {
            return namespace;
        }
        namespace.annotated("zonewise.dev/isolate", "c until 2999-01-01T00:00:00Z")
    }

    fn server(&self) -> FixedServer {
        let version = json!({"major": "1", "minor": "34", "gitVersion": "v1.34.1"});
        let mut server = running(1, &[])
            .with("/version", &version)
            .with_list("/api/v1/namespaces", &[self.namespace()]);
        if self.twist == Twist::IgnoredHints {
            let agent = json!({"name": "cilium-agent", "image": "cilium:v1.18.2"});
            let cilium = json!({"metadata": {"namespace": "kube-system", "name": "cilium"},
                "spec": {"selector": {}, "template": {"spec": {"containers": [agent]}}}});
            let config = json!({"metadata": {"name": "cilium-config"},
                "data": {"enable-service-topology": "false", "kube-proxy-replacement": "true"}});
            server = server
                .with_list("/apis/apps/v1/daemonsets", &[cilium])
                .with(
                    "/api/v1/namespaces/kube-system/configmaps/cilium-config",
                    &config,
                );
        }
        with_objects(server, &self.objects())
    }

    /// `states` are those of the replica, `explain` and `check`.
    async fn play(&self, states: [&str; 3], stop: Stop) {
        let explained = record(&run(self.server(), "explain -A -ojson").await, "web");
        let net = &explained["safetyNet"];
        assert_eq!(net["state"], states[1], "{self:?}: {net}");
        assert_eq!(net["fullest"].as_f64(), self.fullest(), "{self:?}");
        if let Some(fullest) = self.fullest() {
            assert_eq!(
                explained["measured"]["overloaded"],
                fullest > 0.9,
                "{self:?}"
            );
        }
        self.assert_check(states[2], stop).await;

        let stripped = run(self.server(), "strip -A --dry-run").await;
        let text = stderr(&stripped);
        let found = match text.split_once("relies on borrowed pods") {
            None => Stop::Harmless,
            Some((_, rest)) if rest.contains("load is unknown") => Stop::Unknown,
            Some(_) => Stop::FillsAPod,
        };
        assert_eq!(found, stop, "{self:?}: {text}");
        self.assert_replica(states[0], stop, &explained["ifDown"])
            .await;
    }

    async fn assert_check(&self, state: &str, stop: Stop) {
        let output = run(self.server(), "check -n zonewise -ojson").await;
        let report: Value = serde_json::from_str(stdout(&output)).unwrap();
        let check = |name: &str| {
            let mut all = report["checks"].as_array().unwrap().iter();
            let check = all.find(|it| it["name"] == name).unwrap();
            (check["status"] == "ok", check["message"].as_str().unwrap())
        };
        let (_, counts) = check("safety-net");
        let count = format!("1 {}", state.to_lowercase());
        assert!(counts.contains(&count), "{self:?}: {counts}");
        assert!(check("services").1.starts_with("0 of 1 Service opted in"));
        let found = match check("fallback") {
            (true, _) => Stop::Harmless,
            (false, text) if text.contains("unknown") => Stop::Unknown,
            (false, _) => Stop::FillsAPod,
        };
        assert_eq!(found, stop, "{self:?}: {:?}", check("fallback"));
    }

    async fn assert_replica(&self, state: &str, stop: Stop, if_down: &Value) {
        let api = load::cluster();
        let objects = self.objects();
        api.objects.put(Resource::Namespaces, self.namespace());
        api.objects.put(Resource::Services, objects[0].clone());
        api.objects
            .put(Resource::EndpointSlices, objects[1].clone());
        api.calls().pod = Some(Fault::status(403, "Forbidden"));
        if self.twist != Twist::NoMetrics {
            api.set_metrics(move |_| {
                let now = json!({"timestamp": Timestamp::now().to_string(), "window": "100ms"});
                let items = objects[5..].iter().map(|it| it.clone().merged(&now));
                Fault::Answer(200, json!({"items": items.collect::<Vec<_>>()}).to_string())
            });
        }
        // The leader must not change the scene.
        let flags = [
            ("--own-service", "zonewise/zonewise"),
            ("--drift-debounce", "10m"),
        ];
        let serve = load::start(&api, &flags).await;
        // A replica learns of the data plane from the command that asks.
        let ignoring = if self.twist == Twist::IgnoredHints {
            "All"
        } else {
            "None"
        };
        let get = |detail| {
            let path = format!("/api/v1/services?detail={detail}&ignoringNodes={ignoring}");
            serve.status().get(&path).json()["services"][0].take()
        };
        let percent = |it: &Value| it["worstOverload"].as_f64().map(|it| (it * 100.0).round());
        let expected = (json!(state), self.fullest(), stop, percent(if_down));
        eventually("the replica agrees", async || {
            let net = &get("full")["safetyNet"];
            let fallback = get("fallbacks");
            let stop = match fallback["makesPodsBusy"].as_bool() {
                Some(true) => Stop::FillsAPod,
                None if fallback["borrows"] == true => Stop::Unknown,
                _ => Stop::Harmless,
            };
            let found = (
                net["state"].clone(),
                net["fullest"].as_f64(),
                stop,
                percent(&fallback),
            );
            if found == expected {
                return Ok(());
            }
            Err(format!("{self:?}: {found:?} is not {expected:?}: {net}"))
        })
        .await;
        let history = serve.status().get("/api/v1/services/shop/web").json();
        assert_eq!(history["history"][0]["safetyNet"], true);
    }
}

fn scene(pods: &'static str, demand: u32, twist: Twist) -> Scene {
    Scene {
        pods,
        demand,
        twist,
    }
}

#[tokio::test]
async fn on_a_service_with_even_pods() {
    // `check` takes samples only of a Service that borrows.
    let states = ["Watching", "Watching", "Unknown"];
    scene(EVEN, 1200, Twist::None)
        .play(states, Stop::Harmless)
        .await;
}

#[tokio::test]
async fn on_a_borrowing() {
    // Without it, the only pod of zone c gets the whole demand of that zone.
    for (demand, stop) in [(1200, Stop::FillsAPod), (600, Stop::Harmless)] {
        scene(BORROWING, demand, Twist::None)
            .play(["Borrowing"; 3], stop)
            .await;
    }
}

#[tokio::test]
async fn on_a_borrowing_that_the_slices_lack() {
    scene(UNHELPED, 960, Twist::None)
        .play(["Unknown"; 3], Stop::FillsAPod)
        .await;
}

#[tokio::test]
async fn on_a_data_plane_that_ignores_hints() {
    for pods in [EVEN, BORROWING] {
        scene(pods, 1200, Twist::IgnoredHints)
            .play(["Unprotected"; 3], Stop::Harmless)
            .await;
    }
}

#[tokio::test]
async fn without_the_cpu_of_the_pods() {
    // A command that can't read the CPU does not know whether the leader can. It sees the hints.
    for twist in [Twist::NoMetrics, Twist::NoCapacity] {
        let states = ["Unprotected", "Unknown", "Unknown"];
        scene(EVEN, 1200, twist).play(states, Stop::Harmless).await;
        let states = ["Unprotected", "Borrowing", "Borrowing"];
        scene(BORROWING, 1200, twist)
            .play(states, Stop::Unknown)
            .await;
    }
}

#[tokio::test]
async fn on_a_full_pod_in_an_isolated_zone() {
    scene("ab ab ab ba b c", 960, Twist::IsolatedC)
        .play(["Borrowing"; 3], Stop::FillsAPod)
        .await;
}
