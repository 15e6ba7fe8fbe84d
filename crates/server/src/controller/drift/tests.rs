mod breaches;
mod bypasses;
mod events;
mod order;
mod switched_off;
mod weights;

use std::convert::Infallible;
use std::sync::{Mutex, MutexGuard, PoisonError};

use http_body_util::{BodyExt as _, Full};
use hyper::body::Bytes;
use hyper::{Method, Request, Response};
use jiff::Timestamp;
use kube::client::Body;
use prometheus_client::registry::Registry;
use serde_json::{Value, json};
use zonewise_files::Objects;
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::parse::wire::{EndpointSlice, Node, Service};
use zonewise_hints::cluster::records::slice::{MANAGED_BY_LABEL, Manager};
use zonewise_hints::cluster::store::{StoreRules, Writer};
use zonewise_hints::decide::Decision;
use zonewise_hints::planner::reason::Reason;
use zonewise_hints::settings::Mode;

use super::*;
use crate::builders::{self, Build as _, endpoint, hints};
use crate::controller::evaluation;
use crate::controller::lease::{Elector, LeaseSettings};

/// A fake API server with one Lease. It records Events and patches, and applies patches to stored slices.
#[derive(Clone)]
struct ApiServer {
    stored: Arc<Mutex<FakeStorage>>,
}

#[derive(Default)]
struct FakeStorage {
    calls: usize,
    lease: Option<Value>,
    lease_version: u64,
    patched: Vec<String>,
    slices: Vec<Value>,
    events: Vec<(String, String)>,
    configuration: Option<Value>,
    /// A webhook undoes this many of the next changes to the endpoints of a slice.
    undone: u32,
}

impl ApiServer {
    fn new() -> Self {
        Self {
            stored: Arc::default(),
        }
    }

    fn stored(&self) -> MutexGuard<'_, FakeStorage> {
        self.stored.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn set_lease(&self, spec: &Value) {
        self.stored().write(json!({"metadata": {}, "spec": spec}));
    }

    fn client(&self) -> Client {
        let server = self.clone();
        let service = tower::service_fn(move |request: Request<Body>| {
            let server = server.clone();
            async move { Ok::<_, Infallible>(server.answer(request).await) }
        });
        Client::new(service, "default")
    }

    async fn answer(&self, request: Request<Body>) -> Response<Full<Bytes>> {
        let (head, body) = request.into_parts();
        let body = body.collect().await.expect("a complete body").to_bytes();
        let body: Value = serde_json::from_slice(&body).unwrap_or_default();
        let path = head.uri.path();
        let name = path.rsplit('/').next().unwrap_or_default().to_owned();
        self.stored().calls += 1;
        let (code, answer) = if path.contains("/leases") {
            self.stored().lease(&head.method, body)
        } else if path.contains("/mutatingwebhookconfigurations/") {
            let configuration = self.stored().configuration.clone();
            configuration.map_or_else(|| (404, error_status(404, "NotFound")), |it| (200, it))
        } else if head.method == Method::PATCH {
            self.stored().patched.push(name.clone());
            self.stored().patch(&name, &body)
        } else if path.ends_with("/endpointslices") {
            let query = head.uri.query().unwrap_or_default();
            let selects = |slice: &&Value| {
                query.ends_with(&format!("fieldSelector=metadata.name%3D{}", name_of(slice)))
            };
            let items: Vec<Value> = self
                .stored()
                .slices
                .iter()
                .filter(selects)
                .cloned()
                .collect();
            (200, json!({"metadata": {}, "items": items}))
        } else if head.method == Method::POST {
            let about = text(&body["regarding"]["name"]);
            self.stored().events.push((about, text(&body["reason"])));
            (201, body)
        } else {
            panic!("unexpected request: {} {path}", head.method);
        };
        let answer = Response::builder()
            .status(code)
            .body(Full::from(answer.to_string()));
        answer.expect("the status is valid")
    }
}

impl FakeStorage {
    /// Applies a JSON patch or a merge patch to a stored slice. Any other slice gets a stub response.
    fn patch(&mut self, name: &str, patch: &Value) -> (u16, Value) {
        let slice = self.slices.iter_mut().find(|slice| name_of(slice) == name);
        let Some(slice) = slice else {
            let metadata = json!({"name": name, "namespace": "shop", "resourceVersion": "2"});
            return (200, json!({"metadata": metadata}));
        };
        let before = slice.clone();
        if patch.is_array() {
            let patch: json_patch::Patch =
                serde_json::from_value(patch.clone()).expect("it is a JSON patch");
            if json_patch::patch(slice, &patch).is_err() {
                return (422, error_status(422, "Invalid"));
            }
        } else {
            json_patch::merge(slice, patch);
        }
        if self.undone > 0 {
            self.undone -= 1;
            slice["endpoints"] = before["endpoints"].clone();
            if *slice == before {
                return (200, before);
            }
        }
        let version: u64 = text(&slice["metadata"]["resourceVersion"]).parse().unwrap();
        slice["metadata"]["resourceVersion"] = (version + 1).to_string().into();
        (200, slice.clone())
    }

    fn lease(&mut self, method: &Method, sent: Value) -> (u16, Value) {
        let version = |lease: &Value| text(&lease["metadata"]["resourceVersion"]);
        match (method.as_str(), &self.lease) {
            ("GET", Some(lease)) => (200, lease.clone()),
            ("PUT", Some(lease)) if version(lease) == version(&sent) => (200, self.write(sent)),
            ("POST", None) => (201, self.write(sent)),
            (_, None) => (404, error_status(404, "NotFound")),
            _ => (409, error_status(409, "Conflict")),
        }
    }

    fn write(&mut self, mut lease: Value) -> Value {
        self.lease_version += 1;
        lease["metadata"]["resourceVersion"] = self.lease_version.to_string().into();
        self.lease = Some(lease.clone());
        lease
    }
}

fn error_status(code: u16, reason: &str) -> Value {
    json!({"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Failure",
        "message": "scripted", "reason": reason, "code": code})
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

fn name_of(object: &Value) -> &str {
    object["metadata"]["name"].as_str().unwrap_or_default()
}

/// The hinted zone of each endpoint.
fn hints_of(slice: &Value) -> Vec<Value> {
    let endpoints = slice["endpoints"].as_array().into_iter().flatten();
    let zone = |endpoint: &Value| endpoint["hints"]["forZones"][0]["name"].clone();
    endpoints.map(zone).collect()
}

const TOPOLOGY_MODE: &str = "service.kubernetes.io/topology-mode";

const ZONES: [&str; 3] = ["zone-a", "zone-b", "zone-c"];

fn node(zone: &str) -> Value {
    builders::node(format!("node-{zone}"), zone, 4)
}

/// A Service in the namespace `shop`.
fn service(name: &str, opts_in: bool) -> Value {
    builders::service(name)
        .with("/metadata/uid", format!("uid-of-{name}"))
        .annotated(TOPOLOGY_MODE, opts_in.then_some("Auto"))
}

/// The Service's only slice, with one endpoint in each of the first `endpoints` zones.
fn slice(service: &str, endpoints: usize, hinted: bool) -> Value {
    let endpoint = |(zone, host)| {
        let endpoint = endpoint(format!("10.0.0.{host}")).in_zone(zone);
        endpoint.with("/hints", hinted.then(|| hints([zone])))
    };
    let endpoints = ZONES.iter().zip(0..endpoints).map(endpoint);
    builders::slice(format!("{service}-1"), service, endpoints)
        .with("/metadata/resourceVersion", "1")
}

/// A cluster with one node in each of three zones.
fn cluster(services: Vec<Value>, slices: Vec<Value>) -> Writer {
    let objects = Objects {
        namespaces: Vec::new(),
        nodes: ZONES.map(node).into(),
        services,
        slices,
    };
    objects.load(StoreRules::default(), Timestamp::now())
}

/// A replica that runs only the drift controller and the election.
struct DriftReplica {
    writer: Writer,
    server: ApiServer,
    leadership: Leadership,
    metrics: ControllerMetrics,
    running: JoinSet<()>,
}

fn deps(
    cluster: Arc<Cluster>,
    server: &ApiServer,
    decisions: Settings,
    debounce: Duration,
) -> (DriftDeps, Elector) {
    let lease = LeaseSettings::new("zonewise", "zonewise", "z-0");
    let elector = Elector::new(server.client(), lease);
    let mut registry = Registry::default();
    let events = Events::new(server.client(), "z-0", Duration::ZERO, &mut registry);
    let deps = DriftDeps {
        cluster,
        decisions: Arc::new(decisions),
        settings: DriftSettings {
            delays: Delays {
                debounce,
                quiet_period: Duration::ZERO,
                max_quiet_wait: Duration::ZERO,
            },
            qps: Some(1000.0),
            callers_settle: Duration::from_millis(200),
            resync_period: Duration::from_hours(1),
            webhook_configuration: Some("zonewise".to_owned()),
        },
        client: server.client(),
        leadership: elector.leadership(),
        proposals: Arc::default(),
        events: Arc::new(events),
        metrics: ControllerMetrics::register(&mut registry),
        state: Arc::default(),
    };
    (deps, elector)
}

impl DriftReplica {
    fn start(writer: Writer, server: &ApiServer) -> Self {
        Self::start_with(writer, server, Settings::default(), Duration::ZERO)
    }

    fn start_with(
        writer: Writer,
        server: &ApiServer,
        decisions: Settings,
        debounce: Duration,
    ) -> Self {
        let parts = deps(writer.cluster(), server, decisions, debounce);
        Self::start_from(writer, server, parts)
    }

    fn start_from(
        writer: Writer,
        server: &ApiServer,
        (deps, elector): (DriftDeps, Elector),
    ) -> Self {
        let leadership = deps.leadership.clone();
        let metrics = deps.metrics.clone();
        let mut running = JoinSet::new();
        running.spawn(elector.run(std::future::pending()));
        running.spawn(run(deps));
        Self {
            writer,
            server: server.clone(),
            leadership,
            metrics,
            running,
        }
    }

    fn apply_service(&mut self, service: &Value) {
        let service: Service<Box<str>> = serde_json::from_value(service.clone()).unwrap();
        self.writer.apply_service(&service);
    }

    fn apply_slice(&mut self, slice: &Value) {
        let slice: EndpointSlice<Box<str>> = serde_json::from_value(slice.clone()).unwrap();
        self.writer.apply_slice(&slice);
    }

    fn fail_node(&mut self, zone: &str) {
        let mut node = node(zone);
        node["status"]["conditions"][0]["status"] = "Unknown".into();
        let node: Node<Box<str>> = serde_json::from_value(node).unwrap();
        self.writer.apply_node(&node, Timestamp::now());
        self.writer.update_capacity(Timestamp::now());
    }

    fn services(&self, decision: &'static str, reason: &'static str) -> i64 {
        let labels = [("decision", decision), ("reason", reason)];
        self.metrics.services.get_or_create(&labels).get()
    }

    async fn await_patch(&self, slice: &str) {
        until("it is patched", || {
            self.server
                .stored()
                .patched
                .iter()
                .any(|patched| patched == slice)
        })
        .await;
    }

    /// Waits for this Event and returns all Events so far.
    async fn await_event(&self, about: &str, reason: &str) -> Vec<(String, String)> {
        let posted = (about.to_owned(), reason.to_owned());
        until("it is posted", || {
            self.server.stored().events.contains(&posted)
        })
        .await;
        self.server.stored().events.clone()
    }
}

/// Waits until `holds` returns true. The tests run on tokio's paused clock, which advances only while every task waits.
/// So each sleep is also a barrier: all work that was due before it has been done.
async fn until(what: &str, holds: impl Fn() -> bool) {
    // This covers a takeover of the Lease, but none of the hour-long delays that tests use to hold work back.
    let deadline = Instant::now() + Duration::from_secs(30);
    while !holds() {
        assert!(Instant::now() < deadline, "timed out: {what}");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_panic_in_a_decision_affects_only_its_service() {
    let settings = Settings {
        panic_on_service: Some("shop/api".to_owned()),
        ..Settings::default()
    };
    let services = ["api", "web"];
    let writer = cluster(
        services.map(|name| service(name, true)).into(),
        services.map(|name| slice(name, 3, false)).into(),
    );
    let mut replica = DriftReplica::start_with(writer, &ApiServer::new(), settings, Duration::ZERO);
    replica.await_patch("web-1").await;
    assert_eq!(replica.services("Kept", "Panic"), 1);
    assert_eq!(replica.services("Hints", ""), 1);
    assert!(replica.metrics.panicked.get() > 0);
    assert!(replica.running.try_join_next().is_none());
    let patched = replica.server.stored().patched.clone();
    assert!(!patched.contains(&"api-1".to_owned()), "{patched:?}");
}

#[tokio::test(start_paused = true)]
async fn hints_are_removed_once_when_the_opt_in_is_withdrawn() {
    let names = ["never", "other", "web"];
    let writer = cluster(
        names.map(|name| service(name, name != "never")).into(),
        names.map(|name| slice(name, 3, true)).into(),
    );
    let server = ApiServer::new();
    server.stored().slices = names.map(|name| slice(name, 3, true)).into();
    let mut replica = DriftReplica::start(writer, &server);
    until("all are evaluated", || replica.services("Hints", "") == 2).await;
    let mut other = service("other", true);
    other["metadata"]["annotations"][TOPOLOGY_MODE] = "example.com/mine".into();
    replica.apply_service(&other);
    until("it is handed over", || {
        replica.services("Untouched", "OtherHeuristic") == 1
    })
    .await;
    replica.apply_service(&service("other", false));
    replica.apply_service(&service("web", false));
    replica.await_patch("web-1").await;
    until("its hints are gone", || {
        hints_of(&server.stored().slices[2]) == [Value::Null, Value::Null, Value::Null]
    })
    .await;
    // Hints that a user adds afterwards are intentional and stay.
    let mut again = slice("web", 3, true);
    again["metadata"]["resourceVersion"] = "3".into();
    replica.apply_slice(&again);
    replica.apply_service(&service("last", true));
    replica.apply_slice(&slice("last", 3, false));
    replica.await_patch("last-1").await;
    let patched = replica.server.stored().patched.clone();
    assert_eq!(patched, ["web-1", "last-1"]);
}

#[tokio::test(start_paused = true)]
async fn only_a_removal_clears_a_leftover_slice() {
    let writer = cluster(vec![service("web", false)], vec![slice("web", 3, true)]);
    let server = ApiServer::new();
    let settings = Settings::default();
    let (deps, _) = deps(writer.cluster(), &server, settings, Duration::ZERO);
    let mut controller = DriftController::new(deps);
    let name = SliceName {
        service: "shop/web".into(),
        slice: "web-1".into(),
    };
    let leftovers = HashSet::from([name.slice.clone()]);
    controller.leftovers.insert(name.service.clone(), leftovers);
    let mut ends = |write: SliceWrite| {
        let outcome = Ok(WriteOutcome::Stored(NameHash::of("2")));
        controller.on_task(Ok(TaskResult::SliceWrite(
            name.clone(),
            Box::new(write),
            outcome,
        )));
        controller.leftovers[&name.service].is_empty()
    };
    // This resubmission was in flight when the opt-in was withdrawn.
    assert!(!ends(SliceWrite::Resubmit));
    assert!(ends(SliceWrite::Remove(Decision::bare(Reason::NotOptedIn))));
}

#[tokio::test(start_paused = true)]
async fn a_slice_that_was_reordered_meanwhile_loses_all_its_hints_and_no_others() {
    let mut web = service("web", true);
    web["metadata"]["annotations"][TOPOLOGY_MODE] = "zonewise.dev/Overlap".into();
    let mut stored = slice("web", 3, true);
    let server = ApiServer::new();
    let writer = cluster(vec![web], vec![stored.clone()]);
    let mut replica = DriftReplica::start(writer, &server);
    until("it is evaluated", || replica.services("Hints", "") == 1).await;
    stored["metadata"]["resourceVersion"] = "7".into();
    stored["endpoints"].as_array_mut().unwrap().rotate_right(1);
    stored["endpoints"][0]["hints"] = Value::Null;
    server.stored().slices = vec![stored.clone()];
    replica.apply_service(&service("web", false));
    let conflicts = || {
        let labels = [("result", "conflict")];
        replica.metrics.patches.get_or_create(&labels).get()
    };
    until("the other version is seen", || conflicts() > 0).await;
    assert_eq!(server.stored().slices[0], stored);
    assert_eq!(server.stored().patched, Vec::<String>::new());
    replica.apply_slice(&stored);
    replica.await_patch("web-1").await;
    until("its hints are gone", || {
        hints_of(&server.stored().slices[0]) == [Value::Null, Value::Null, Value::Null]
    })
    .await;
}

/// A slice that Kubernetes' controller manages, with the first endpoint hinted for this zone.
fn managed(zone: &str) -> Value {
    let mut slice = slice("web", 3, true);
    slice["metadata"]["labels"][MANAGED_BY_LABEL] = Manager::CONTROLLER.into();
    slice["endpoints"][0]["hints"]["forZones"][0]["name"] = zone.into();
    slice
}

#[tokio::test(start_paused = true)]
async fn a_new_leader_removes_the_hints_of_an_opt_in_that_is_gone() {
    let mut web = service("web", false);
    web["spec"]["trafficDistribution"] = "PreferClose".into();
    let server = ApiServer::new();
    server.stored().slices = vec![managed("zone-b")];
    let writer = cluster(vec![web], vec![managed("zone-b")]);
    let replica = DriftReplica::start(writer, &server);
    replica.await_patch("web-1").await;
    until("its hints are gone", || {
        hints_of(&server.stored().slices[0]) == [Value::Null, Value::Null, Value::Null]
    })
    .await;
    assert_eq!(replica.services("Untouched", "LeftToKubernetes"), 1);
}

#[test]
fn a_service_left_to_kubernetes_loses_only_hints_that_kubernetes_never_writes() {
    let is_removed = |service: &Value, slice: Value| {
        let writer = cluster(vec![service.clone()], vec![slice]);
        let settings = Settings::default();
        let leftovers = HashSet::new();
        let evaluation = evaluation::evaluate(&writer.cluster(), &settings, "shop/web", &leftovers);
        let evaluation = evaluation.unwrap();
        match evaluation.drifted.first().map(|slice| &slice.write) {
            Some(SliceWrite::Weights(_)) => panic!("the Service has no callers"),
            None => false,
            Some(SliceWrite::Remove(_)) => true,
            Some(SliceWrite::Resubmit) => panic!("nothing is planned"),
        }
    };
    let distributed = |value: &str, mode: Option<&str>| {
        let mut web = service("web", false);
        web["spec"]["trafficDistribution"] = value.into();
        web["metadata"]["annotations"][TOPOLOGY_MODE] = mode.into();
        web
    };
    let near = distributed("PreferSameZone", None);
    assert!(is_removed(&near, managed("zone-b")));
    assert!(!is_removed(&near, managed("zone-a")));
    let mut unready = managed("zone-a");
    unready["endpoints"][0]["conditions"] = json!({"ready": false});
    assert!(!is_removed(&near, unready));
    let mut by_hand = managed("zone-b");
    by_hand["metadata"]["labels"][MANAGED_BY_LABEL] = "by-hand".into();
    assert!(!is_removed(&near, by_hand));
    let disabled = distributed("PreferSameZone", Some("Disabled"));
    assert!(is_removed(&disabled, managed("zone-b")));
    for theirs in [
        distributed("PreferSameNode", None),
        distributed("PreferSameZone", Some("example.com/mine")),
    ] {
        assert!(!is_removed(&theirs, managed("zone-b")));
    }
}

#[tokio::test(start_paused = true)]
async fn a_former_leader_still_evaluates_pending_services() {
    let server = ApiServer::new();
    let writer = cluster(vec![service("web", false)], vec![slice("web", 3, false)]);
    let hour = Duration::from_hours(1);
    let mut replica = DriftReplica::start_with(writer, &server, Settings::default(), hour);
    until("it leads", || replica.metrics.leader.get() == 1).await;
    until("it is evaluated", || {
        replica.services("Untouched", "NotOptedIn") == 1
    })
    .await;
    replica.apply_service(&service("web", true));
    server.set_lease(&json!({"holderIdentity": "another", "leaseDurationSeconds": 600}));
    until("it follows", || replica.metrics.leader.get() == 0).await;
    until("it is evaluated", || replica.services("Hints", "") == 1).await;
}

#[tokio::test(start_paused = true)]
async fn hints_from_before_a_freeze_are_reconciled_with_the_frozen_capacity() {
    let server = ApiServer::new();
    let writer = cluster(vec![service("web", true)], vec![slice("web", 3, true)]);
    let mut replica = DriftReplica::start(writer, &server);
    replica.fail_node("zone-c");
    replica.await_patch("web-1").await;
    let mut followed = slice("web", 3, true);
    followed["metadata"]["resourceVersion"] = "2".into();
    followed["endpoints"][2]["hints"] = json!({"forZones": [{"name": "zone-a"}]});
    replica.apply_slice(&followed);
    server.stored().patched.clear();
    replica.fail_node("zone-b");
    assert!(replica.writer.cluster().capacity().frozen);
    replica.await_patch("web-1").await;
}

/// A webhook configuration that selects slices with the label `hints`, except in the namespace `bare`.
fn narrow_configuration() -> Value {
    let elsewhere =
        json!({"key": "kubernetes.io/metadata.name", "operator": "NotIn", "values": ["bare"]});
    json!({"metadata": {"resourceVersion": "1"}, "webhooks": [{
        "name": "endpointslices.zonewise.dev",
        "clientConfig": {},
        "rules": [{"apiGroups": ["discovery.k8s.io"], "apiVersions": ["v1"], "operations": ["CREATE", "UPDATE"],
            "resources": ["endpointslices"]}],
        "objectSelector": {"matchLabels": {"hints": "please"}},
        "namespaceSelector": {"matchExpressions": [elsewhere]},
    }]})
}

#[tokio::test(start_paused = true)]
async fn slices_out_of_scope_are_neither_resubmitted_nor_counted() {
    let server = ApiServer::new();
    server.stored().configuration = Some(narrow_configuration());
    let with = |changes: Value, mut object: Value| {
        json_patch::merge(&mut object, &json!({"metadata": changes}));
        object
    };
    let labelled = json!({"labels": {"hints": "please"}});
    let elsewhere = json!({"namespace": "bare"});
    let writer = cluster(
        vec![
            service("web", true),
            service("api", true),
            with(elsewhere.clone(), service("other", true)),
        ],
        vec![
            slice("web", 3, false),
            with(labelled.clone(), slice("api", 3, false)),
            with(elsewhere, with(labelled, slice("other", 3, false))),
        ],
    );
    let mut replica = DriftReplica::start(writer, &server);
    replica.await_patch("api-1").await;
    let mut again = slice("web", 3, false);
    again["metadata"]["resourceVersion"] = "3".into();
    replica.apply_slice(&again);
    // Writes go in the order of the changes, so this one comes after any of `web-1`.
    replica.apply_service(&service("later", true));
    let labelled = json!({"labels": {"hints": "please"}});
    replica.apply_slice(&with(labelled, slice("later", 3, false)));
    replica.await_patch("later-1").await;
    let mut patched = server.stored().patched.clone();
    patched.retain(|slice| slice != "api-1" && slice != "later-1");
    assert_eq!(patched, [""; 0]);
    until("two wait", || replica.metrics.drifted.get() == 2).await;
    assert_eq!(replica.metrics.bypassed.get(), 1, "only `later-1` counts");
}

#[tokio::test(start_paused = true)]
async fn weights_are_stored_even_if_the_hints_fit_but_not_in_observe_mode() {
    let mut web = service("web", true);
    web["metadata"]["annotations"]["zonewise.dev/callers"] = "web".into();
    let [observing, active] = [Mode::Observe, Mode::Active].map(|mode| {
        let writer = cluster(vec![web.clone()], vec![slice("web", 3, true)]);
        let settings = Settings {
            mode,
            ..Settings::default()
        };
        DriftReplica::start_with(writer, &ApiServer::new(), settings, Duration::ZERO)
    });
    until("it leads", || observing.metrics.leader.get() == 1).await;
    active.await_patch("web-1").await;
    assert_eq!(observing.services("Hints", ""), 1);
    assert_eq!(observing.metrics.drifted.get(), 0);
    assert_eq!(observing.server.stored().patched, Vec::<String>::new());
}

#[tokio::test(start_paused = true)]
async fn weights_are_stored_during_a_freeze_even_after_a_foreign_write() {
    let mut web = service("web", true);
    web["metadata"]["annotations"]["zonewise.dev/callers"] = "web".into();
    let writer = cluster(
        vec![web, service("api", true)],
        vec![slice("api", 3, false)],
    );
    let mut replica = DriftReplica::start(writer, &ApiServer::new());
    replica.fail_node("zone-b");
    replica.fail_node("zone-c");
    assert!(replica.writer.cluster().capacity().frozen);
    // Wait for the pending resync first. A late resync would store the weights, so the test could not fail.
    replica.await_patch("api-1").await;
    replica.apply_slice(&slice("web", 3, true));
    replica.await_patch("web-1").await;
}

#[test]
fn callers_give_a_service_that_learns_only_its_starting_weights() {
    let mut web = service("web", true);
    for (key, value) in [
        ("zonewise.dev/callers", "web"),
        ("zonewise.dev/heuristic", "Overlap"),
        ("zonewise.dev/weights-from", "load"),
    ] {
        web["metadata"]["annotations"][key] = value.into();
    }
    let counts_callers = |stored: Value| {
        let mut slice = slice("web", 3, true);
        slice["metadata"]["annotations"] = json!({"zonewise.dev/weights": stored});
        let cluster = cluster(vec![web.clone()], vec![slice]).cluster();
        let settings = Settings::default();
        let leftovers = HashSet::new();
        let evaluation = evaluation::evaluate(&cluster, &settings, "shop/web", &leftovers);
        evaluation.unwrap().callers.is_some()
    };
    assert!(counts_callers(Value::Null));
    let stored = |weights: &str| format!("2026-01-01T00:00:00Z {weights}").into();
    assert!(counts_callers(stored("zone-a=2,zone-b=1,zone-c=1")));
    assert!(counts_callers(stored("zone-a=50,zone-b=25,zone-c=25")));
    assert!(!counts_callers(stored("zone-a=49.99,zone-b=25,zone-c=25")));
}
