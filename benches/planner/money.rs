//! Times what bytes add to a list of 10,000 Services with 10 pods each. The target for `all` is 2 s.
//!
//! - `map`: maps the pods' rates to Services
//! - `price`: puts bytes and costs on existing rows
//! - `totals`: adds up the rows
//! - `all`: these three in turn
//!
//! In `own`, each Service has its own pods. In `shared`, all Services have the same pods.

use std::cell::LazyCell;
use std::hint::black_box;
use std::sync::Arc;

use criterion::{BenchmarkId, Criterion};
use serde_json::{Value, json};
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::cluster::usage::byte_rates::ByteRates;
use zonewise_hints::planner::counts::ratio;
use zonewise_hints::settings::Settings;
use zonewise_report::{Depth, Filter, Price, Reporter, ServiceRow, Sort, Totals, TrafficTable};

use super::{SERVICES, ServiceEdit, large_cluster};

const PODS: usize = 10;

const SHAPES: [(&str, ServiceEdit); 2] = [
    ("own", |i, service, slice| prepare(i * PODS, service, slice)),
    ("shared", |_, service, slice| prepare(0, service, slice)),
];

/// Removes the opt-in, so that the Service is like most, and names its pods.
fn prepare(first_pod: usize, service: &mut Value, slice: &mut Value) {
    service["metadata"]["annotations"] = json!({});
    for i in 0..PODS {
        slice["endpoints"][i]["targetRef"]["name"] = format!("pod-{}", first_pod + i).into();
    }
}

struct Setup {
    cluster: Arc<Cluster>,
    rates: ByteRates,
    /// Without bytes.
    rows: Vec<ServiceRow>,
}

impl Setup {
    fn new(edit: ServiceEdit) -> Self {
        let (cluster, settings) = (large_cluster(SERVICES, edit), Settings::default());
        let reporter = Reporter::new(&cluster, &settings, Depth::Remedies);
        let rows = reporter.list(&Filter::default(), Sort::Name).services;
        // The prime factor scatters the rates.
        let rate = |pod: usize| ratio(pod as u64 * 7919 % 1_000_003, 1);
        let pods = (0..SERVICES * PODS).map(|pod| (PodId::of(&format!("pod-{pod}")), rate(pod)));
        let rates = ByteRates::Pods([("shop".into(), pods.collect())].into());
        Self {
            cluster,
            rates,
            rows,
        }
    }

    fn map(&self) -> TrafficTable {
        TrafficTable::new(&self.cluster, &self.rates, Price::default())
    }

    fn price(&self, table: &TrafficTable) -> Vec<ServiceRow> {
        let rows = self.rows.iter();
        rows.map(|row| row.with_traffic(Some(table))).collect()
    }
}

pub(super) fn time(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("money");
    group.sample_size(10);
    for (shape, edit) in SHAPES {
        let setup = LazyCell::new(|| Setup::new(edit));
        let table = LazyCell::new(|| setup.map());
        let priced = LazyCell::new(|| setup.price(&table));
        let all = || Totals::of(setup.price(&setup.map()).iter());
        let tasks: [(&str, &dyn Fn()); 4] = [
            ("map", &|| drop(black_box(setup.map()))),
            ("price", &|| drop(black_box(setup.price(&table)))),
            ("totals", &|| drop(black_box(Totals::of(priced.iter())))),
            ("all", &|| drop(black_box(all()))),
        ];
        for (name, task) in tasks {
            group.bench_function(BenchmarkId::new(name, shape), |bencher| {
                let totals = Totals::of(priced.iter()).traffic;
                assert_eq!(totals.map(|it| it.services), Some(SERVICES));
                bencher.iter(task);
            });
        }
    }
    group.finish();
}
