//! Reads bytes from Prometheus or the kubelets. If that fails, the command says why and works
//! without them.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::io::{self, Write};
use std::sync::Arc;

use serde::Serialize;
use zonewise_client::kubelets::Kubelets;
use zonewise_client::pricing::{self, price_for};
use zonewise_client::prometheus::traffic::{Rates, Reading};
use zonewise_client::samples::source::{Cause, SourceError};
use zonewise_client::status_api::traffic::{TrafficState, TrafficSummary};
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::settings::Settings;
use zonewise_hints::words;
use zonewise_report::{
    Price, Savings, ServiceRow, Stages, Totals, TrafficTable, TrafficTotals, bypass_caveat,
    is_much_more, kubernetes_in_zone,
};

use crate::cli::flags::connect::{ApiConnection, ClusterArgs};
use crate::cli::flags::prometheus::{PrometheusArgs, Sources};
use crate::cli::render;
use crate::cli::support::{Failure, warn};

pub(in crate::cli) fn sources(
    args: &PrometheusArgs,
    connection: Option<&ApiConnection>,
) -> Result<Option<Sources>, Failure> {
    let sources = args.sources(connection.map(|connection| &connection.client))?;
    if let Some(sources) = &sources {
        for warning in &sources.warnings {
            warn(warning);
        }
    }
    Ok(sources)
}

/// Connects to a cluster only if the address is a Service. The inner error does not end the command.
pub(in crate::cli) async fn sources_for_files(
    args: &PrometheusArgs,
    cluster: &ClusterArgs,
) -> Result<Result<Option<Sources>, SourceError>, Failure> {
    if !args.needs_api_server() {
        return sources(args, None).map(Ok);
    }
    match cluster.connect().await {
        Ok(connection) => sources(args, Some(&connection)).map(Ok),
        Err(failure) => Ok(Err(SourceError::new(
            Cause::Absent,
            format!("--prometheus-url names a Service, which needs a cluster: {failure}"),
            "connect to the cluster, or pass a URL",
        ))),
    }
}

/// How the query for bytes went: the top-level key `traffic`.
#[derive(Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(in crate::cli) struct ByteStatus {
    state: TrafficState,
    /// The failure, or else the first warning.
    problem: Option<SourceError>,
    warnings: Vec<SourceError>,
    price_source: Option<String>,
    /// The savings of the listed Services.
    #[serde(flatten)]
    pub savings: Option<Savings>,
    /// The listed Services whose cost may be far above its estimate, by `namespace/name`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    upper_monthly_cost: BTreeMap<String, Stages>,
    /// The totals with those.
    #[serde(skip)]
    upper_totals: Option<TrafficTotals>,
    /// The workloads of which no pod has counters.
    #[serde(skip)]
    pub without_counters: BTreeSet<String>,
    #[serde(skip)]
    baseline: Baseline,
    #[serde(skip)]
    is_from_kubelets: bool,
    /// A replica sends none.
    #[serde(skip)]
    pub table: Option<Arc<TrafficTable>>,
}

/// The data from which the saving against Kubernetes' own hints is computed.
#[derive(Default)]
enum Baseline {
    #[default]
    Unknown,
    /// The in-zone share of each Service that Kubernetes would hint.
    Shares(HashMap<Arc<str>, f64>),
    /// A replica reports only the sum over all of its Services with a cost.
    Sum { services: usize, savings: Savings },
}

impl ByteStatus {
    /// A replica keeps only its first warning.
    pub(in crate::cli) fn of_replica(summary: &TrafficSummary, totals: &Totals) -> Self {
        // In the state Partial, the problem is a warning. Otherwise it is the failure.
        let mut warnings = Vec::new();
        if summary.state == TrafficState::Partial {
            warnings.extend(summary.problem.clone());
        }
        let baseline = match totals.traffic {
            Some(all) => Baseline::Sum {
                services: all.services,
                savings: summary.savings,
            },
            None => Baseline::Unknown,
        };
        Self {
            state: summary.state,
            problem: summary.problem.clone(),
            warnings,
            price_source: summary.price_source.clone(),
            baseline,
            ..Self::default()
        }
    }

    /// Adds up the savings of the `rows` that `totals` covers.
    pub(in crate::cli) fn add_rows<'a>(
        &mut self,
        rows: impl Iterator<Item = &'a ServiceRow> + Clone,
        totals: &Totals,
    ) {
        let Some(listed) = totals.traffic else {
            return;
        };
        self.add_upper_estimates(rows.clone());
        let kubernetes_share = |row: &ServiceRow| match &self.baseline {
            Baseline::Shares(shares) => shares.get(&*row.key()).copied(),
            _ => None,
        };
        // A replica does not know the data plane, so its sum also counts the hints that are ignored.
        let is_too_high = rows.clone().any(|row| row.ignored_hints_caveat().is_some());
        // The row of a twin or of a mesh has the costs of its hints, but saves nothing.
        let rows = rows.filter(|row| row.may_bypass_hints() || bypass_caveat(row).is_none());
        self.savings = Some(match self.baseline {
            Baseline::Shares(_) => Savings::of(rows.map(|row| (row, kubernetes_share(row)))),
            // A replica's sum can't be split, so it applies only if the list has all of its Services.
            Baseline::Sum { services, savings } if services == listed.services && !is_too_high => {
                savings
            }
            Baseline::Sum { .. } | Baseline::Unknown => Savings::default(),
        });
    }

    fn add_upper_estimates<'a>(&mut self, rows: impl Iterator<Item = &'a ServiceRow>) {
        let mut all = Vec::new();
        for row in rows {
            let upper = self.table.as_ref().and_then(|it| it.at_upper_estimate(row));
            if let Some(traffic) = upper.as_ref().and_then(|it| it.traffic.as_ref()) {
                self.upper_monthly_cost
                    .insert(row.key(), traffic.monthly_cost);
            }
            all.push(upper.unwrap_or_else(|| row.clone()));
        }
        self.upper_totals = Totals::of(all.iter()).traffic;
    }

    /// Says how the bytes and dollars come about.
    pub(in crate::cli) fn print(&self, out: &mut impl Write, totals: &Totals) -> io::Result<()> {
        let Some(traffic) = &totals.traffic else {
            return Ok(());
        };
        if let Some(estimate) = traffic.monthly_cost.now
            && let Some(upper) = self.upper_totals.and_then(|it| it.monthly_cost.now)
            && is_much_more(upper, estimate)
        {
            let names: Vec<_> = self.upper_monthly_cost.keys().collect();
            let cost = format!("{} now", words::dollars(upper));
            self.print_upper_estimate(out, &cost, &names)?;
        }
        render::traffic_method(
            out,
            traffic,
            self.price_source.as_deref(),
            self.exact_flags(),
        )?;
        render::wrapped(out, render::DIM, self.period().unwrap_or_default())
    }

    /// Prints the `cost` by the upper estimate, which is higher for the Services `names`.
    pub(in crate::cli) fn print_upper_estimate(
        &self,
        out: &mut impl Write,
        cost: &str,
        names: &[impl AsRef<str>],
    ) -> io::Result<()> {
        let mut peers = "Jobs, gateways or other pods behind no Service".to_owned();
        if !self.without_counters.is_empty() {
            let workloads = words::short_list(&Vec::from_iter(&self.without_counters));
            let workloads = words::printable(&workloads);
            peers = format!("pods without counters ({workloads}), or with {peers}");
        }
        let text = format!(
            "The traffic of {} may be with {peers}. If so, a month costs {cost}. Counters can't \
             tell that from traffic with the outside; {} can.",
            words::short_list(names),
            self.exact_flags()
        );
        render::wrapped(out, render::YELLOW, &text)
    }

    /// The flags that would give exact bytes. A query beside the kubelets is an error.
    fn exact_flags(&self) -> &'static str {
        if self.is_from_kubelets {
            return "--prometheus-url with --traffic-query, in place of --bytes-from,";
        }
        "--traffic-query"
    }

    /// Says which time the bytes cover, unless that is the window of Prometheus.
    pub(in crate::cli) fn period(&self) -> Option<&'static str> {
        if !self.is_from_kubelets || !self.has_bytes() {
            return None;
        }
        Some(
            "Each pod counts over its own life, so at the peak, autoscaled pods overstate a month.",
        )
    }

    /// Why the bytes may be wrong, as sentences.
    pub(in crate::cli) fn caveats(&self) -> impl Iterator<Item = String> {
        let warnings = self.warnings.iter();
        let warnings = warnings.map(|it| format!("The bytes may be wrong: {it}."));
        warnings.chain(self.period().map(str::to_owned))
    }

    /// Whether the kubelets were asked, and gave no bytes.
    pub(in crate::cli) fn kubelets_failed(&self) -> bool {
        self.is_from_kubelets && !self.has_bytes()
    }

    /// Whether some Service has bytes.
    pub(in crate::cli) fn has_bytes(&self) -> bool {
        matches!(self.state, TrafficState::Ok | TrafficState::Partial)
    }
}

/// The status is `None` without a source. The `kubelets` take the place of Prometheus.
pub(super) async fn read(
    kubelets: Option<Kubelets<'_>>,
    sources: &Result<Option<Sources>, SourceError>,
    cluster: &Cluster,
    settings: &Settings,
    price: Option<Price>,
) -> Option<ByteStatus> {
    let (price, price_source) = price_for(price, cluster);
    let mut without_counters = BTreeSet::new();
    let (table, warnings) = match (&kubelets, sources) {
        (Some(kubelets), _) => match kubelets.read(cluster).await {
            Ok((flows, warnings)) => {
                without_counters.clone_from(&flows.gaps.without_counters);
                (Ok(TrafficTable::of_pods(cluster, &flows, price)), warnings)
            }
            Err(problem) => (Err(problem), Vec::new()),
        },
        (None, Ok(Some(Sources { traffic, .. }))) => match traffic.read_bytes(cluster).await {
            Ok(Reading { rates, warnings }) => {
                if let Rates::Pods(flows) = &rates {
                    without_counters.clone_from(&flows.gaps.without_counters);
                }
                (pricing::table(traffic, cluster, &rates, price), warnings)
            }
            Err(problem) => (Err(problem), Vec::new()),
        },
        (None, Ok(None)) => return None,
        (None, Err(problem)) => (Err(problem.clone()), Vec::new()),
    };
    for warning in &warnings {
        warn(&format!("the bytes may be wrong: {warning}"));
    }
    let table = match table {
        Ok(table) => Arc::new(table),
        Err(problem) => {
            warn(&format!("no bytes are measured: {problem}"));
            return Some(ByteStatus {
                state: TrafficState::Failing,
                problem: Some(problem),
                warnings,
                is_from_kubelets: kubelets.is_some(),
                ..ByteStatus::default()
            });
        }
    };
    let problem = warnings.first().cloned();
    let state = match problem {
        None => TrafficState::Ok,
        Some(_) => TrafficState::Partial,
    };
    let mut shares = HashMap::new();
    for name in cluster.service_names() {
        if let Some(share) = kubernetes_in_zone(cluster, settings, &name) {
            shares.insert(name, share);
        }
    }
    Some(ByteStatus {
        state,
        problem,
        warnings,
        price_source: Some(price_source),
        without_counters,
        baseline: Baseline::Shares(shares),
        is_from_kubelets: kubelets.is_some(),
        table: Some(table),
        ..ByteStatus::default()
    })
}
