//! What happens to a Service if zonewise is down, stopped or removed. The API server then stores slices as their
//! controller writes them, so the Service gets its [`Fallback`].

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::json;
use zonewise_hints::cluster::facts::opt_in_change::set_mode;
use zonewise_hints::cluster::records::service::{ServiceRecord, TrafficDistribution};
use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::cluster::usage::utilization::BUSY;
use zonewise_hints::decide::Verdict;
use zonewise_hints::decide::input::fallback::{Fallback, are_hints_of_auto};
use zonewise_hints::decide::input::same_zone::lends;
use zonewise_hints::decide::input::traffic::{by_port, quality};
use zonewise_hints::decide::pipeline::safety_net::is_split_by_isolation;
use zonewise_hints::words::{Keyword, busiest, looks_even};
use zonewise_load::{MARGIN, Pods, Scale, fullest, is_overload, would_be_nearly_busy};

use crate::trials::dry_run::DryRun;
use crate::trials::{command, regions};

/// The routing of a Service while zonewise is down.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct OutageReport {
    /// `Unaffected`, `OtherManager`, `KubernetesAuto`, `SameZone`, `SameNode` or `NoHints`.
    pub fallback: Keyword,
    /// For `KubernetesAuto` and `SameZone`, the busiest endpoint's load above the average, under the worst known demand.
    /// `None` if the load would only look even because no demand is known.
    pub worst_overload: Option<f64>,
    /// The same as a sentence.
    pub message: String,
}

/// Who decides the hints of a Service while zonewise is down.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Successor {
    Unaffected,
    OtherManager,
    Kubernetes(Fallback),
    NoHints,
}

impl Successor {
    /// `None` if the Service does not exist.
    fn of(run: &DryRun<'_>) -> Option<Self> {
        let service = run.record()?;
        // A Service whose hints are kept may be opted in, although its decision has no parameters.
        if run.overall.params.is_none() && run.overall.verdict() != Verdict::Kept {
            return Some(Self::Unaffected);
        }
        if !run.before.is_empty() && run.before.iter().all(|slice| slice.manager.is_foreign()) {
            return Some(Self::OtherManager);
        }
        Some(Fallback::of(service).map_or(Self::NoHints, Self::Kubernetes))
    }
}

/// What `check` and `strip` need to know about the fallback of an opted-in Service.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[expect(clippy::struct_excessive_bools, reason = "independent keys")]
pub struct ServiceFallback {
    /// `namespace/name`.
    pub service: String,
    /// The highest [`OutageReport::worst_overload`] of its address types.
    pub worst_overload: Option<f64>,
    /// Whether that counts as an overload.
    pub overloads: bool,
    /// Whether Kubernetes would write hints whose load is unknown.
    pub is_unknown: bool,
    /// The rewrites that `topology-mode: Auto` would avoid. 0 if Kubernetes' Auto could overload a pod.
    pub avoidable_rewrites: u32,
    /// Whether the fallback is the Service's `trafficDistribution`, which its owner chose.
    pub is_own_choice: bool,
    /// For a Service with that field, whether the field would make a pod busy. `None` if unknown.
    pub makes_pods_busy: Option<bool>,
    /// For a Service with that field, whether a zone uses the pods of another, or should by the
    /// stored measurement.
    pub borrows: bool,
    /// Whether the stored hints are those of Kubernetes' Auto. Only a command knows this.
    #[serde(skip)]
    pub has_auto_hints: bool,
}

impl ServiceFallback {
    /// Whether the Service borrows pods, and is not known to have headroom without them.
    pub fn relies_on_borrowing(&self) -> bool {
        self.borrows && self.makes_pods_busy != Some(false)
    }

    /// `measured` has the zones' weights by each measurement. `is_outdated` if the samples do not
    /// describe the present pods and hints.
    pub(crate) fn of(run: &DryRun<'_>, measured: &[Vec<u64>], is_outdated: bool) -> Self {
        let report = OutageReport::of(run, measured);
        let worst_overload = report.as_ref().and_then(|it| it.worst_overload);
        let has_hints = matches!(Successor::of(run), Some(Successor::Kubernetes(_)));
        let mut avoidable_rewrites = run.cluster.rewrites(run.service).avoidable();
        if avoidable_rewrites > 0
            && let Some(Load::Busiest(load)) = Load::of(Fallback::Auto, run, measured)
            && (is_overload(load, run.threshold()) || is_guess(run, measured))
        {
            avoidable_rewrites = 0;
        }
        let field = effective_field(run);
        let is_auto = run.record().and_then(Fallback::of) == Some(Fallback::Auto);
        let mut makes_pods_busy = None;
        // The traffic of single nodes is unknown, so node hints have no figure.
        if field == Some(TrafficDistribution::SameZone) && has_known_routing(run) {
            makes_pods_busy = own_zones_make_pods_busy(run, measured);
        }
        // Samples from before the loss of a pod understate what the others need. Without hints, all
        // samples count as outdated, because they show no demand. But they still show the mean.
        if is_outdated && makes_pods_busy == Some(false) && !is_unhinted_across_zones(&run.before) {
            makes_pods_busy = None;
        }
        Self {
            is_own_choice: field.is_some() && !is_auto,
            borrows: field.is_some() && borrows(run),
            has_auto_hints: has_auto_hints(run),
            makes_pods_busy,
            service: run.service.to_owned(),
            worst_overload,
            overloads: worst_overload.is_some_and(|load| is_overload(load, run.threshold())),
            is_unknown: has_hints && worst_overload.is_none() && run.is_proxied(),
            avoidable_rewrites,
        }
    }

    /// Combines two address types of one Service.
    pub(crate) fn or_worse(mut self, other: &Self) -> Self {
        if other.worst_overload > self.worst_overload {
            self.worst_overload = other.worst_overload;
        }
        self.borrows |= other.borrows;
        self.has_auto_hints &= other.has_auto_hints;
        self.overloads |= other.overloads;
        self.is_unknown |= other.is_unknown;
        self.makes_pods_busy = self.makes_pods_busy.max(other.makes_pods_busy);
        self.avoidable_rewrites = self.avoidable_rewrites.min(other.avoidable_rewrites);
        self
    }
}

impl OutageReport {
    /// `None` if the Service does not exist. `measured` has the zones' weights by each measurement.
    pub(crate) fn of(run: &DryRun<'_>, measured: &[Vec<u64>]) -> Option<Self> {
        use Successor::{Kubernetes, NoHints, OtherManager, Unaffected};
        let successor = Successor::of(run)?;
        let (keyword, effect) = match successor {
            Unaffected => ("Unaffected", "nothing changes"),
            OtherManager => ("OtherManager", "hints stay until their slice is rewritten"),
            Kubernetes(Fallback::Auto) => ("KubernetesAuto", "Kubernetes' Auto, without a ceiling"),
            Kubernetes(Fallback::SameZone) => ("SameZone", "own-zone hints, without a ceiling"),
            Kubernetes(Fallback::SameNode) => ("SameNode", "own-node hints, without a ceiling"),
            NoHints => ("NoHints", "Kubernetes removes the hints at its next sync"),
        };
        let mut report = Self {
            fallback: keyword.into(),
            worst_overload: None,
            message: format!("If zonewise is down: {effect}."),
        };
        // The traffic of single nodes is unknown, so node hints have no figure.
        if let Kubernetes(fallback @ (Fallback::Auto | Fallback::SameZone)) = successor
            && has_known_routing(run)
        {
            report.add_load(fallback, run, measured);
        }
        Some(report)
    }

    /// For a Service under the safety net. The JSON keeps the figure.
    pub(crate) fn omit_relative_load(&mut self, run: &DryRun<'_>) {
        if Successor::of(run) == Some(Successor::Kubernetes(Fallback::SameZone)) {
            self.message =
                "If zonewise is down: own-zone hints, so no zone can borrow pods.".into();
        }
    }

    fn add_load(&mut self, fallback: Fallback, run: &DryRun<'_>, measured: &[Vec<u64>]) {
        let sentence = match Load::of(fallback, run, measured) {
            None => return,
            Some(Load::WithoutHints) => {
                self.worst_overload = Some(0.0);
                "For the present endpoints, it sets no hints.".to_owned()
            }
            Some(Load::Busiest(load)) if is_guess(run, measured) && looks_even(load) => {
                "The load then depends on where the clients run, which is not known.".to_owned()
            }
            Some(Load::Busiest(load)) => {
                self.worst_overload = Some(load);
                format!("Result: busiest {}.", busiest(Some(load)))
            }
        };
        self.message = format!("{} {sentence}", self.message);
    }
}

fn has_auto_hints(run: &DryRun<'_>) -> bool {
    let slices: Vec<&SliceRecord> = run.before.iter().map(|slice| &**slice).collect();
    run.record().and_then(Fallback::of) == Some(Fallback::Auto)
        && are_hints_of_auto(run.snapshot, &slices)
}

fn borrows(run: &DryRun<'_>) -> bool {
    let is_measured = run.before.iter().any(|slice| slice.weights.is_some());
    // A webhook that can't be reached leaves the decided hints out, and is a likely cause of a stop.
    let should_borrow = is_measured && run.after.iter().any(|it| lends(it));
    let is_lent = should_borrow || run.before.iter().any(|it| lends(it));
    let gets_no_hints =
        is_unhinted_across_zones(&run.before) && is_unhinted_across_zones(&run.after);
    !run.has_ignored_hints() && (is_lent || gets_no_hints)
}

/// Without hints, each zone uses the pods of all zones.
fn is_unhinted_across_zones(slices: &[Arc<SliceRecord>]) -> bool {
    let endpoints = slices.iter().flat_map(|slice| &slice.endpoints);
    let ready = endpoints.filter(|it| it.is_ready());
    let mut zones = ready.filter_map(|it| it.zone);
    let first = zones.next();
    zones.any(|zone| Some(zone) != first) && !slices.iter().any(|it| it.has_zone_hints())
}

/// The Service's `trafficDistribution`, unless Kubernetes writes none of its slices.
fn effective_field(run: &DryRun<'_>) -> Option<TrafficDistribution> {
    if Successor::of(run) == Some(Successor::OtherManager) {
        return None;
    }
    run.record()?.traffic_distribution
}

fn has_known_routing(run: &DryRun<'_>) -> bool {
    run.is_proxied() && run.gap.is_none() && !run.has_ignored_hints()
}

/// A measurement replaces the weights here, because those may only be a guess by the nodes.
fn own_zones_make_pods_busy(run: &DryRun<'_>, measured: &[Vec<u64>]) -> Option<bool> {
    if !measured.is_empty() {
        return is_busy_under(run, measured);
    }
    let weights = run.weights();
    if !is_guess(run, measured) {
        return is_busy_under(run, &[weights]);
    }
    // Quiet pods have headroom wherever the clients run: 2/2/2 pods at 15 % would reach 45 %.
    let zones = 0..weights.len();
    let only_from = |sender| zones.clone().map(|it| u64::from(it == sender)).collect();
    let extremes: Vec<Vec<u64>> = zones.clone().map(only_from).collect();
    is_busy_under(run, &extremes).filter(|is_busy| !is_busy)
}

/// Whether own-zone hints make a pod busy under any of the `demands`.
fn is_busy_under(run: &DryRun<'_>, demands: &[Vec<u64>]) -> Option<bool> {
    let pods = run.cpu.pods.filter(|it| it.mean_fullness().is_some())?;
    // The mean leaves out isolated pods, so it can't show that all pods have headroom.
    let slices: Vec<&SliceRecord> = run.before.iter().map(|slice| &**slice).collect();
    let mut otherwise = Some(false);
    if is_split_by_isolation(run.snapshot, &slices) {
        otherwise = (fullest(pods)? > BUSY).then_some(true);
    }
    match Load::under(Fallback::SameZone, run, demands)? {
        Load::Busiest(load) if would_be_nearly_busy(&pods, load) => Some(true),
        Load::Busiest(load) if load > MARGIN && is_busy_without_help(run) => Some(true),
        _ => otherwise,
    }
}

/// The safety net's own measurement also sees a pod that one thread limits.
fn is_busy_without_help(run: &DryRun<'_>) -> bool {
    let newest = run.cpu.net.newest.as_ref();
    let Some(demand) = newest.filter(|it| it.scale != Scale::Target) else {
        return false;
    };
    let slices: Vec<&SliceRecord> = run.before.iter().map(|slice| &**slice).collect();
    let zones = &run.snapshot.capacity().capacity.zones;
    by_port(run.snapshot, &slices, &run.weights())
        .iter()
        .any(|port| {
            let loads = Pods::new(port, zones).measured_without_help(demand);
            loads.iter().any(|load| *load > BUSY - MARGIN)
        })
}

/// Whether nothing but the nodes' CPU suggests the demand. Weights that the load has confirmed are more than that.
fn is_guess(run: &DryRun<'_>, measured: &[Vec<u64>]) -> bool {
    measured.is_empty()
        && run
            .params
            .as_ref()
            .is_none_or(|it| it.zone_weights.is_none())
}

/// The load of a Service's endpoints under a fallback.
enum Load {
    WithoutHints,
    /// The busiest endpoint above the average, under the worst demand.
    Busiest(f64),
}

impl Load {
    /// By the weights or by a measurement, whichever is worse.
    fn of(fallback: Fallback, run: &DryRun<'_>, measured: &[Vec<u64>]) -> Option<Self> {
        Self::under(fallback, run, &[measured, &[run.weights()]].concat())
    }

    /// `None` if no endpoint gets traffic.
    fn under(fallback: Fallback, run: &DryRun<'_>, demands: &[Vec<u64>]) -> Option<Self> {
        let slices: Vec<&SliceRecord> = run.before.iter().map(|slice| &**slice).collect();
        let mut worst = 0.0_f64;
        for weights in demands {
            let Some(ports) = fallback.traffic(run.snapshot, &slices, weights) else {
                return Some(Self::WithoutHints);
            };
            worst = worst.max(quality(&ports)?.worst_overload);
            // Each region has its own average, so the pods of an overloaded region can look even.
            if let Some(region) = regions::overloaded(run, weights, &ports) {
                worst = worst.max(region.average().unwrap_or_default() - 1.0);
            }
        }
        Some(Self::Busiest(worst))
    }
}

/// The command after which Kubernetes writes no hints for the Service `namespace/name`; `None` if
/// it writes none already. It only removes settings.
///
/// It is a single write, because Kubernetes would act on a `trafficDistribution` as soon as `Auto`
/// is gone.
pub fn fallback_removal(name: &str, service: &ServiceRecord) -> Option<String> {
    let fallback = Fallback::of(service)?;
    let mut patch = json!({});
    if service.traffic_distribution.is_some() {
        patch["spec"] = json!({"trafficDistribution": null});
    }
    if fallback == Fallback::Auto
        && let Some((key, _)) = service.annotations.topology_mode
    {
        let annotations = BTreeMap::from_iter(set_mode(key, None));
        patch["metadata"] = json!({"annotations": annotations});
    }
    Some(command::patch(name, &patch))
}
