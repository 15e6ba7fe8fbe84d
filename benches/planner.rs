//! Times the planner on the endpoints that `peers addhints` (benches/peers) gives to Kubernetes' topology cache.
//!
//! - `auto`: only the heuristic Auto, from endpoint zones to hints.
//! - `overlap`: only the heuristic Overlap, on unevenly spread endpoints. `fresh` starts without hints; in `kept`, one
//!   endpoint in eight is new. `auto` runs on the same endpoints, and gives up if they are too few.
//! - `decide`: the work of one request: take a snapshot, and plan one slice among its siblings.
//! - `decide_one_slice`: the same with all endpoints in one slice, comparable to one call of `AddHints`.
//! - `evaluate_all`: evaluates many Services of 10 endpoints on 5,000 nodes, as after a capacity change. In
//!   `two_callers`, each Service has two callers and stored weights.
//! - `large`: one Service in slices of 100, in each state of `planner/large.rs`.
//! - `money`: maps, prices and adds up the bytes of 10,000 Services; see `planner/money.rs`.
//! - `status`: responses of the status API for 10,000 Services, without the network. The targets are 20 ms for `summary`
//!   and 100 ms for `list`, which reads all ten pages.

#[path = "planner/large.rs"]
mod large;
#[path = "planner/money.rs"]
mod money;

use std::cell::LazyCell;
use std::collections::HashSet;
use std::hint::black_box;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::http::Request;
use criterion::{BenchmarkId, Criterion, Throughput};
use jiff::Timestamp;
use serde_json::{Value, json};
use tower::ServiceExt as _;
use zonewise_files::{Objects, typed_slice};
use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::cluster::store::{Cluster, StoreRules};
use zonewise_hints::decide::input::stored::StoredHints;
use zonewise_hints::decide::{Action, Decision, Snapshot, decide};
use zonewise_hints::planner::allocation::Threshold;
use zonewise_hints::planner::auto::Origin;
use zonewise_hints::planner::keep::KeepRules;
use zonewise_hints::planner::zone_set::ZoneSet;
use zonewise_hints::planner::{overlap, plan};
use zonewise_hints::settings::Settings;
use zonewise_server::controller::evaluation::evaluate;
use zonewise_server::status::{Indexer, StatusState, router};
use zonewise_test_support::builders::{self, Build as _, hints, node, service, slice};

const SERVICES: usize = 10_000;

const SIZES: [usize; 3] = [12, 100, 1000];

/// (zones, endpoints): the sizes of Overlap's time bounds, plus a small and a large Service.
const OVERLAP_SIZES: [(u64, usize); 5] = [(3, 5), (3, 11), (3, 18), (8, 48), (3, 1000)];

/// A repeating pattern of endpoint zones. Some zones occur twice as often as others.
const UNEVEN: [u16; 11] = [0, 1, 2, 3, 4, 5, 6, 7, 0, 1, 3];

/// The default of the EndpointSlice controller's `--max-endpoints-per-slice`.
const SLICE_SIZE: usize = 100;

const ZONES: [&str; 3] = ["zone-a", "zone-b", "zone-c"];

/// Millicores of each zone, as in peers/cluster.yaml.
const WEIGHTS: [u64; 3] = [8000, 4000, 4000];

/// A repeating pattern of endpoint zones, as in peers/endpoints.go.
const PLACEMENT: [u16; 10] = [1, 2, 1, 0, 1, 2, 1, 0, 1, 2];

/// The Service of peers/cluster.yaml.
const SERVICE: &str = "shop/web";

fn main() {
    let mut criterion = Criterion::default()
        .warm_up_time(Duration::from_secs(1))
        .measurement_time(Duration::from_secs(3))
        .configure_from_args();
    time_auto(&mut criterion);
    time_overlap(&mut criterion);
    time_decisions(&mut criterion);
    time_evaluations(&mut criterion);
    large::time(&mut criterion);
    money::time(&mut criterion);
    time_status(&mut criterion);
    criterion.final_summary();
}

fn zone_of(endpoint: usize) -> u16 {
    PLACEMENT[endpoint % PLACEMENT.len()]
}

fn throughput(endpoints: usize) -> Throughput {
    Throughput::Elements(endpoints as u64)
}

fn time_auto(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("auto");
    for endpoints in SIZES {
        let origins: Vec<Origin> = (0..endpoints).map(|i| Origin::Zone(zone_of(i))).collect();
        group.throughput(throughput(endpoints));
        group.bench_function(BenchmarkId::from_parameter(endpoints), |bencher| {
            bencher.iter(|| {
                plan::auto(
                    black_box(&WEIGHTS),
                    Threshold::KUBERNETES,
                    black_box(&origins),
                )
            });
        });
    }
}

fn time_overlap(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("overlap");
    for (zones, endpoints) in OVERLAP_SIZES {
        let weights: Vec<u64> = (0..zones).map(|zone| 4000 + 1000 * (zone % 3)).collect();
        let zone_of =
            |i: usize| Origin::Zone(UNEVEN[i % UNEVEN.len()] % u16::try_from(zones).unwrap_or(1));
        let origins: Vec<Origin> = (0..endpoints).map(zone_of).collect();
        let fresh: Vec<overlap::OverlapEndpoint> =
            origins.iter().map(|&origin| bare(origin)).collect();
        let kept = mostly_hinted(&weights, &fresh);
        let size = format!("{zones}x{endpoints}");
        group.throughput(throughput(endpoints));
        for (name, endpoints) in [("fresh", &fresh), ("kept", &kept)] {
            group.bench_function(BenchmarkId::new(name, &size), |bencher| {
                bencher.iter(|| plan_overlap(black_box(&weights), black_box(endpoints)));
            });
        }
        group.bench_function(BenchmarkId::new("auto", &size), |bencher| {
            bencher.iter(|| {
                plan::auto(
                    black_box(&weights),
                    Threshold::KUBERNETES,
                    black_box(&origins),
                )
            });
        });
    }
}

fn bare(origin: Origin) -> overlap::OverlapEndpoint {
    overlap::OverlapEndpoint {
        origin,
        hints: ZoneSet::EMPTY,
        fixed: false,
        slice: 0,
    }
}

/// The endpoints with their planned hints; every eighth stays without hints.
fn mostly_hinted(
    weights: &[u64],
    endpoints: &[overlap::OverlapEndpoint],
) -> Vec<overlap::OverlapEndpoint> {
    let plan = plan_overlap(weights, endpoints).expect("there is a plan");
    let mut hinted = endpoints.to_vec();
    for (i, (endpoint, hints)) in hinted.iter_mut().zip(plan.hints).enumerate() {
        if i % 8 > 0 {
            endpoint.hints = hints;
        }
    }
    hinted
}

fn plan_overlap(
    weights: &[u64],
    endpoints: &[overlap::OverlapEndpoint],
) -> Result<overlap::Plan, overlap::PlanError> {
    overlap::plan(
        weights,
        Threshold::KUBERNETES,
        KeepRules::default(),
        endpoints,
    )
}

fn time_decisions(criterion: &mut Criterion) {
    for (name, slice_size) in [("decide", SLICE_SIZE), ("decide_one_slice", usize::MAX)] {
        let mut group = criterion.benchmark_group(name);
        for endpoints in SIZES {
            let setup = Setup::new(endpoints, slice_size);
            let slice = &setup.slices[0];
            group.throughput(throughput(slice.endpoints.len()));
            group.bench_function(BenchmarkId::from_parameter(endpoints), |bencher| {
                bencher.iter(|| setup.decide(black_box(slice)));
            });
        }
        group.finish();
    }
}

fn time_evaluations(criterion: &mut Criterion) {
    for services in [SERVICES, 10 * SERVICES] {
        time_all(
            criterion,
            BenchmarkId::from_parameter(services),
            services,
            |_, _, _| (),
        );
    }
    let id = BenchmarkId::new("two_callers", SERVICES);
    time_all(criterion, id, SERVICES, |i, service, slice| {
        let callers = format!(
            "web-{}, web-{}=3",
            (i + 1) % SERVICES,
            (i + 5000) % SERVICES
        );
        service["metadata"]["annotations"]["zonewise.dev/callers"] = callers.into();
        let weights = "2026-01-01T00:00:00Z zone-a=8,zone-b=20,zone-c=12";
        slice["metadata"]["annotations"] = json!({"zonewise.dev/weights": weights});
    });
}

fn time_all(criterion: &mut Criterion, id: BenchmarkId, services: usize, edit: ServiceEdit) {
    let cluster = LazyCell::new(|| large_cluster(services, edit));
    let (settings, none) = (Settings::default(), HashSet::new());
    let mut group = criterion.benchmark_group("evaluate_all");
    group.throughput(throughput(services)).sample_size(10);
    group.bench_function(id, |bencher| {
        let names = cluster.service_names();
        assert_eq!(names.len(), services);
        bencher.iter(|| {
            for name in &names {
                black_box(evaluate(&cluster, &settings, name, &none).expect("nothing panics"));
            }
        });
    });
}

fn time_status(criterion: &mut Criterion) {
    let router = LazyCell::new(|| {
        // Mix the categories, so that the list needs sorting.
        let cluster = large_cluster(SERVICES, |i, service, _| {
            if i % 2 == 0 {
                service["metadata"]["annotations"] = json!({});
            }
        });
        let state = StatusState::new(cluster, Arc::default());
        let mut indexer = Indexer::new(state.clone());
        while indexer.step() {}
        router(state)
    });
    let get = |path: &String| {
        let request = Request::get(path)
            .header("host", "localhost")
            .body(Body::empty());
        let response = router.clone().oneshot(request.expect("the path is valid"));
        let Ok(response) = futures::executor::block_on(response);
        assert_eq!(black_box(response).status(), 200);
    };
    let page = |offset| format!("/api/v1/services?limit=1000&offset={offset}");
    let mut group = criterion.benchmark_group("status");
    group.sample_size(20);
    for (name, paths) in [
        ("summary", vec!["/api/v1/summary".to_owned()]),
        ("page", vec![page(0)]),
        ("list", (0..SERVICES).step_by(1000).map(page).collect()),
    ] {
        group.bench_function(BenchmarkId::new(name, SERVICES), |bencher| {
            LazyCell::force(&router);
            bencher.iter(|| paths.iter().for_each(get));
        });
    }
    group.finish();
}

/// Changes the Service with this number, and its slice.
type ServiceEdit = fn(usize, &mut Value, &mut Value);

fn large_cluster(services: usize, edit: ServiceEdit) -> Arc<Cluster> {
    let node = |i: usize| node(format!("node-{i}"), ZONES[i % 3], 4).list_item();
    let service = |i: usize| {
        let service = service(format!("web-{i}")).mode("Auto").list_item();
        service.with("/spec/ports", json!([{"port": 80}]))
    };
    let slice = |i: usize| {
        let endpoints = (0..10).map(|number| endpoint(number, None));
        slice(format!("web-{i}-x"), format!("web-{i}"), endpoints).list_item()
    };
    let nodes = Objects {
        nodes: (0..5000).map(node).collect(),
        ..Objects::default()
    };
    let mut writer = nodes.load(StoreRules::default(), Timestamp::now());
    for i in 0..services {
        let (mut service, mut slice) = (service(i), slice(i));
        edit(i, &mut service, &mut slice);
        writer.apply_service(&serde_json::from_value(service).expect("it is an object"));
        writer.apply_slice(&typed_slice(&slice).expect("it is an object"));
    }
    writer.cluster()
}

/// A Service in a cluster.
///
/// The stored slices have their planned hints, which is the usual state. `slices` have none, as in the Go peer.
struct Setup {
    slices: Vec<SliceRecord>,
    cluster: Arc<Cluster>,
    settings: Settings,
}

impl Setup {
    fn new(endpoints: usize, slice_size: usize) -> Self {
        let bare = slices(endpoints, slice_size, |_| None);
        let mut setup = Self {
            slices: bare
                .iter()
                .map(|json| SliceRecord::read(&typed_slice(json).expect("it is an object")))
                .collect(),
            cluster: cluster_with(bare),
            settings: Settings::default(),
        };
        let hints = setup.decide_all();
        let hinted = |zone| hints.iter().filter(|&&hint| hint == zone).count();
        let quarter = endpoints / 4;
        assert_eq!([0, 1, 2].map(hinted), [2 * quarter, quarter, quarter]);
        setup.cluster = cluster_with(slices(endpoints, slice_size, |i| Some(ZONES[hints[i]])));
        assert_eq!(setup.decide_all(), hints, "the plan is stable");
        setup
    }

    fn decide(&self, slice: &SliceRecord) -> Decision {
        let snapshot = Snapshot::take(&self.cluster, Some(SERVICE));
        decide(
            &snapshot,
            Some(SERVICE),
            slice,
            &StoredHints::AsSent,
            &self.settings,
        )
    }

    /// The hinted zone of each endpoint.
    fn decide_all(&self) -> Vec<usize> {
        self.slices
            .iter()
            .map(|slice| self.decide(slice))
            .flat_map(|decision| match decision.action {
                Action::Hint(hints) => hints,
                other => panic!("{other:?}: {:?}", decision.reason),
            })
            .map(|hint| {
                usize::from(
                    hint.only()
                        .expect("Auto hints every ready endpoint for one zone"),
                )
            })
            .collect()
    }
}

/// The nodes and the Service of the peer's cluster, with these slices.
fn objects_with(slices: Vec<Value>) -> Objects {
    let mut objects = Objects::default();
    objects
        .add_text(
            Path::new("peers/cluster.yaml"),
            include_str!("peers/cluster.yaml"),
        )
        .expect("the peer's cluster can be read");
    objects.slices = slices;
    objects
}

fn cluster_with(slices: Vec<Value>) -> Arc<Cluster> {
    load(&objects_with(slices))
}

fn load(objects: &Objects) -> Arc<Cluster> {
    let writer = objects.load(StoreRules::default(), Timestamp::now());
    writer.cluster()
}

fn slices(
    endpoints: usize,
    slice_size: usize,
    hint: impl Fn(usize) -> Option<&'static str>,
) -> Vec<Value> {
    let all: Vec<Value> = (0..endpoints).map(|i| endpoint(i, hint(i))).collect();
    let slice = |(number, endpoints): (usize, &[Value])| {
        slice(format!("web-{number}"), "web", endpoints.to_vec()).list_item()
    };
    all.chunks(slice_size).enumerate().map(slice).collect()
}

fn endpoint(number: usize, hint: Option<&str>) -> Value {
    let pod = json!({"kind": "Pod", "uid": format!("uid-{number}")});
    builders::endpoint(format!("10.244.{}.{}", number / 250, number % 250 + 2))
        .in_zone(ZONES[usize::from(zone_of(number))])
        .running()
        .with("/targetRef", pod)
        .with_some("/hints", hint.map(|zone| hints([zone])))
}
