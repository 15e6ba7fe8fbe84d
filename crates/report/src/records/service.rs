//! The full record of a Service.

use std::sync::Arc;

use serde::{Deserialize, Serialize, Serializer};
use serde_json::Value;
use zonewise_hints::planner::reason::Reason;
use zonewise_load::Fit;

use super::category::Category;
use super::diagnosis::{Condition, Diagnosis};
use super::row::ServiceRow;
use super::spread::SpreadReport;
use super::trouble::Trouble;
use crate::advice::Advice;
use crate::advice::output::{DemandReport, LoadRemedy, PlacementStep, RemedyReport};
use crate::facts::measured::{Measured, MeasuredDetails};
use crate::facts::slices::SliceReport;
use crate::facts::weights::{CallerReport, WeightsReport};
use crate::facts::{node_notes, notes, unfit_nodes};
use crate::input::survey::{Depth, Survey};
use crate::outages::outage::OutageReport;
use crate::safety_net::{Evidence, NetReport};
use crate::trials::dry_run::DryRun;
use crate::trials::figures::{PortsReport, ServiceFigures, ZoneReport};
use crate::trials::regions::RegionalReport;
use crate::trials::routing::{PortGroupReport, port_groups};
use crate::trials::{gaps, summary};

/// A Service's endpoints of one address type.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ServiceReport {
    /// The fields that a list shows.
    #[serde(flatten, serialize_with = "without_keys_of_lists")]
    pub row: ServiceRow,
    /// Whether all is well; `None` for slices without a Service.
    pub verdict: Option<Diagnosis>,
    /// The verdict on the load alone. Only the state `Problem` has it, because that can hide it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub load_verdict: Option<Diagnosis>,
    /// The overload threshold, as a fraction.
    pub threshold: f64,
    /// Where the zones' shares come from.
    pub weights: WeightsReport,
    /// The reason, or a summary of the hints, as text.
    pub message: String,
    /// A shorter `message`. It omits loads and advice, because other fields have them.
    pub cause: String,
    /// Whether ports have different endpoints, for example because one slice lacks a port. Like kube-proxy, the report
    /// then treats each port separately.
    pub ports_differ: bool,
    /// The busiest endpoint's load above the average after the decision, on the worst port.
    pub worst_overload: Option<f64>,
    /// The fraction of traffic that stays in its zone after the decision, on the worst port.
    pub in_zone_share: Option<f64>,
    /// The lowest threshold at which Auto has a plan; `None` if ports differ or the cluster has several regions.
    pub least_threshold: Option<f64>,
    /// The pods to add for hints, or against an overload. Each remedy is verified by planning it.
    pub remedies: Vec<RemedyReport>,
    /// Steps that follow from a measurement. If the weights do not explain a measured overload, the Service has no other
    /// remedies.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub load_remedies: Vec<LoadRemedy>,
    /// The zones that the measured bytes come from; absent unless they are known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub demand: Option<DemandReport>,
    /// The ways to move pods. If that costs availability or is no gain, the row has no `placement`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub placement_steps: Vec<PlacementStep>,
    /// What happens to the hints if zonewise is down; `None` if the Service does not exist.
    pub if_down: Option<OutageReport>,
    /// The caveats and other findings, as sentences.
    pub notes: Vec<String>,
    /// The figures by region; absent if the cluster is one region, or if ports differ.
    #[serde(flatten)]
    pub regional: Option<RegionalReport>,
    /// The zones with capacity; empty if ports differ.
    pub zones: Vec<ZoneReport>,
    /// One entry for each group of ports with the same endpoints; empty unless ports differ.
    pub ports: Vec<PortsReport>,
    /// The traffic before and after the decision, for each group of ports with the same endpoints.
    pub port_groups: Vec<PortGroupReport>,
    /// Sorted by name, which is also the decision order.
    pub slices: Vec<SliceReport>,
    /// The index of each slice in [`Objects::slices`](zonewise_files::Objects::slices). Empty without source objects, and after
    /// `Input::load`, which keeps the slices out of that list. [`Self::stored`] still has the slices then.
    #[serde(skip)]
    pub input_indexes: Vec<usize>,
    /// The slices as they would be stored; empty without the source objects.
    #[serde(skip)]
    pub stored: Vec<Value>,
    /// `None` unless the Service is opted in.
    pub spread: Option<SpreadReport>,
}

/// A record has its message and its slices in place of these two summaries.
fn without_keys_of_lists<S: Serializer>(row: &ServiceRow, json: S) -> Result<S::Ok, S::Error> {
    let row = ServiceRow {
        fault: None,
        added_rewrites: None,
        ..row.clone()
    };
    row.serialize(json)
}

const NO_PORT: &str = "Endpoints are ready, but their EndpointSlices have no port number, so kube-proxy sends them no traffic. Check \
                       that the Service's targetPort names a port of its pods, or set ports[].port in slices that you write.";

const UNPLANNED: &str = "zonewise does not plan these hints, so they have no ceiling. The zones' loads hold only if each zone \
                         sends traffic in proportion to its capacity.";

const BEYOND_FORECAST: &str = "The hints and zones above are those after the last step of a safe start. The planned share in \
                               zone counts only the steps that the present load allows.";

impl ServiceReport {
    /// Where the zones' shares come from, as sentences.
    pub fn weights_sentences(&self) -> Vec<String> {
        let provisional = match &self.spread {
            Some(it) if it.starting => "Shares are provisional until the start has ended.",
            Some(it) if it.first_step => "Shares are provisional until the first step has ended.",
            _ => return self.weights.sentences(),
        };
        // A caller that does not count can be the cause of the start.
        let callers = self.weights.callers.iter().map(CallerReport::sentence);
        std::iter::once(provisional.into()).chain(callers).collect()
    }
}

/// What a row and a full record share.
pub(crate) struct ServiceAnalysis<'a> {
    pub row: ServiceRow,
    now: ServiceFigures,
    after: ServiceFigures,
    pub advice: Advice<'a>,
    fit: Option<Fit>,
}

impl Survey<'_> {
    /// Combines the dry run with what the source objects, the bytes and the load show about the
    /// Service.
    pub(crate) fn analyze<'r>(&self, run: &'r DryRun<'r>, depth: Depth) -> ServiceAnalysis<'r> {
        let now = ServiceFigures::now(run);
        let after = ServiceFigures::after(run);
        let load = self.loads.load(run.service);
        let evidence = Evidence::of(&run.cpu, load.as_ref(), self.observer, run.service);
        let load = load.map(|load| Measured::new(run, load));
        let advice = Advice::new(self, run, (&now, &after), load.as_ref(), depth);
        let (measured, fit) = match load {
            Some(load) => (Some(load.report), load.fit),
            None => (None, None),
        };
        let net = NetReport::of(run, now.ready, evidence, advice.mesh());
        let recommended = self.recommended.and_then(|it| it.get(run.service));
        let mut row = ServiceRow::new(run, (&now, &after), net, &advice, measured, recommended);
        row.size.cores = (self.cores)(run.service);
        ServiceAnalysis {
            row: row.with_traffic(self.traffic),
            now,
            after,
            advice,
            fit,
        }
    }
}

impl ServiceAnalysis<'_> {
    pub fn measured_weights(&self) -> Vec<Vec<u64>> {
        self.advice.measured_weights(self.fit.as_ref())
    }

    /// `None` for slices without a Service.
    pub fn diagnosis(&self, run: &DryRun<'_>) -> Option<Diagnosis> {
        self.diagnosis_of(run, &self.row)
    }

    fn diagnosis_of(&self, run: &DryRun<'_>, row: &ServiceRow) -> Option<Diagnosis> {
        let has_outlier = self.fit.as_ref().is_some_and(|it| it.hottest.is_outlier);
        Diagnosis::of(run, row, &self.now, &self.advice, has_outlier)
    }

    /// `lasts` if the leader has seen the overload last.
    pub fn into_report(mut self, run: &DryRun<'_>, lasts: bool) -> ServiceReport {
        self.advice.complete(lasts);
        if let Some(measured) = &mut self.row.measured
            && let Some(fit) = &self.fit
        {
            let is_doubtful = measured.overloaded && !lasts;
            let details = MeasuredDetails::new(fit, &self.now, is_doubtful);
            Arc::make_mut(measured).details = Some(details.into());
        }

        let after = &self.after;
        // If all ports have the same endpoints, their figures are those of the Service.
        let (least_threshold, regional, zones, ports) = match <[_; 1]>::try_from(after.ports()) {
            Ok([all]) => (all.least_threshold, all.regional, all.zones, Vec::new()),
            Err(ports) => (None, None, Vec::new(), ports),
        };
        let (message, cause) = match (run.gap, &run.overall.reason) {
            (Some(gap), _) => (gaps::message(gap, run), gaps::message(gap, run)),
            _ if self.row.category == Category::NoReadyEndpoint && run.lacks_ports() => {
                (NO_PORT.to_owned(), NO_PORT.to_owned())
            }
            (None, None) => {
                let summarize = |ending| {
                    summary::summarize(&after.ports, &after.weights, &after.capacity, ending)
                };
                match summary::as_kubernetes(&run.overall, run.after.iter().map(Arc::as_ref)) {
                    Some(sentence) => (sentence.clone(), sentence),
                    None => (summarize(summary::loads), summarize(|_| String::new())),
                }
            }
            (None, Some(reason)) => self.describe(run, reason),
        };

        let advice = &self.advice;
        let demand = if self.row.can_have_cost() {
            advice.demand()
        } else {
            None
        };
        let mut notes = advice.notes();
        notes.extend(notes::dead_pods(run, after));
        notes.extend(notes::without_ports(run));
        let recommended = self.row.recommended.as_ref();
        if recommended.is_some_and(|it| it.forecast.is_some()) {
            notes.push(BEYOND_FORECAST.to_owned());
        }
        // Beside a share of the pods' CPU capacity, a load above the average would read as a full pod.
        let net = self.row.safety_net.as_ref();
        let shows_capacity = net.is_some_and(|it| it.fullest.is_some());
        if after.hides_load() && !run.has_ignored_hints() && !shows_capacity {
            notes.push(UNPLANNED.to_owned());
        }
        let ports_differ = after.ports.len() > 1;
        let spread = SpreadReport::of(run, &self.row, ports_differ);
        let mut if_down = OutageReport::of(run, &self.measured_weights());
        if shows_capacity {
            if let Some(if_down) = &mut if_down {
                if_down.omit_relative_load(run);
            }
        } else if let Some(spread) = &spread {
            notes.extend(spread.sentences(&self.row));
        }
        let slices = run
            .after
            .iter()
            .map(|slice| SliceReport::cached(slice, &after.capacity));
        let verdict = self.diagnosis(run);
        ServiceReport {
            load_verdict: self.load_verdict(run, verdict.as_ref()),
            verdict,
            threshold: run.threshold().as_fraction(),
            weights: WeightsReport::new(run),
            message,
            cause,
            ports_differ,
            worst_overload: self.row.after.worst_overload,
            in_zone_share: self.row.after.in_zone_share,
            least_threshold,
            load_remedies: advice.load_remedies(),
            demand,
            placement_steps: advice.placement_steps(),
            remedies: advice.remedies(),
            if_down,
            spread,
            notes,
            row: self.row,
            regional,
            zones,
            ports,
            port_groups: port_groups(&self.now, after),
            slices: slices.collect(),
            input_indexes: Vec::new(),
            stored: Vec::new(),
        }
    }

    /// The verdict that the Service would have if only its load could be a problem.
    fn load_verdict(&self, run: &DryRun<'_>, verdict: Option<&Diagnosis>) -> Option<Diagnosis> {
        if verdict?.state != Condition::Problem {
            return None;
        }
        let row = ServiceRow {
            trouble: self.row.trouble.filter(|it| *it == Trouble::Overload),
            ..self.row.clone()
        };
        self.diagnosis_of(run, &row)
    }

    /// Returns the message and the cause.
    ///
    /// The cause has the reason's remedy too, unless another part of the record repeats it.
    fn describe(&self, run: &DryRun<'_>, reason: &Reason) -> (String, String) {
        let mut message = reason.message();
        let mut cause = reason.cause();
        match reason {
            Reason::InsufficientNodeInfo { .. } => {
                let capacity = &self.after.capacity;
                message = node_notes::too_few_zones(run.cluster, capacity)
                    .or_else(|| unfit_nodes::message(capacity))
                    .unwrap_or(message);
                cause.clone_from(&message);
            }
            Reason::Shortfall(_) => {
                if self.advice.remedies().is_empty() {
                    message.clone_from(&cause);
                }
            }
            Reason::OwnZonesOverloaded { .. }
            | Reason::ZoneWithoutEndpoints { .. }
            | Reason::NotOptedIn
            | Reason::LeftToKubernetes => {}
            _ => cause.clone_from(&message),
        }

        match self.advice.about_region() {
            Some(region) => (format!("{region} {message}"), format!("{region} {cause}")),
            None => (message, cause),
        }
    }
}
