//! The structs behind the JSON keys, and how [`Advice`] fills them. They have no rules of their own.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zonewise_hints::decide::input::traffic::label;
use zonewise_hints::planner::counts::ratio;
use zonewise_hints::words;
use zonewise_hints::words::{Keyword, share};

use super::Advice;
use super::demand::{Clients, MIN_COVERAGE};
use super::findings::{self, Severity};
use super::suggestion::{CONSTRAINT, Kind, MAX_LISTED_ZONES, Pods, Suggestion};
use crate::trials::figures::QualityReport;

/// The ready endpoints that would give a Service hints, or end its overload.
#[derive(Debug, Serialize, Deserialize)]
pub struct RemedyReport {
    /// Always `Endpoints`.
    pub kind: Keyword,
    /// The total to add.
    pub endpoints: u32,
    /// The number to add in each zone.
    pub zones: BTreeMap<Arc<str>, u32>,
    /// The breakdown by port; empty unless ports differ.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub behind: Vec<EndpointsBehind>,
    /// The expected result; unknown if ports differ.
    #[serde(flatten)]
    pub result: QualityReport,
}

/// The ready endpoints to add behind one set of ports.
#[derive(Debug, Serialize, Deserialize)]
pub struct EndpointsBehind {
    /// The ports of the slice that needs the endpoints.
    pub ports: Vec<String>,
    /// The number to add in each zone.
    pub zones: BTreeMap<Arc<str>, u32>,
}

/// A step against a measured overload.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct LoadRemedy {
    /// `Decision`, `Learning` or `Pods`.
    pub kind: Keyword,
    /// Whether `result` holds only if the measured load is the demand of the zones, and follows the
    /// hints.
    pub conditional: bool,
    /// The step, as sentences.
    pub message: String,
    /// The result under the measured demand, if that is known.
    #[serde(flatten)]
    pub result: QualityReport,
}

/// What the same number of pods would give if they were placed by the weights.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Placement {
    /// The zones, sorted by name. Of more than six, only those that have or need pods.
    pub zones: Box<[ZonePods]>,
    /// The result with the pods in place.
    #[serde(flatten)]
    pub result: QualityReport,
    /// The in-zone share that this adds to today's, times the ready endpoints.
    pub score: f64,
    /// The same in a few words: `moving pods from 4/1/1 to 2/2/2 per zone would keep 100% in zone`.
    pub summary: Box<str>,
}

/// The ready pods of a Service in one zone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ZonePods {
    /// The value of the zone label.
    pub name: Arc<str>,
    /// How many run there.
    pub pods: u32,
    /// How many should.
    pub target: u32,
}

/// A way to move pods, and its result.
#[derive(Debug, Serialize, Deserialize)]
pub struct PlacementStep {
    /// `Move` or `Spread`.
    pub kind: Keyword,
    /// The step, as sentences.
    pub message: String,
    /// YAML for the `spec` of the pod template.
    pub snippet: Option<String>,
    /// If the scheduler has a choice, the worst result.
    #[serde(flatten)]
    pub result: QualityReport,
}

/// The measured demand of each zone, and what hints do under it.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DemandReport {
    /// The zones with capacity.
    pub zones: Vec<DemandZone>,
    /// The part of the bytes that comes from these zones. All figures assume that the rest is like it.
    pub coverage: f64,
    /// The client zones that have no capacity in this cluster.
    pub unknown_zones: Vec<Box<str>>,
    /// With the stored hints.
    pub now: QualityReport,
    /// With the decided hints.
    pub after: QualityReport,
    /// What the figures leave out, as sentences; may be empty.
    pub message: String,
}

/// The measured and the planned share of one zone.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DemandZone {
    /// The value of the zone label.
    pub name: Arc<str>,
    /// Its share of the bytes from known zones; `None` if there are none.
    pub share: Option<f64>,
    /// Its share of the weights.
    pub planned_share: f64,
}

/// A fact that speaks against the figures of a Service. The notes of its full record have the details.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DoubtReport {
    /// A name such as `TaintedNodes`.
    pub kind: Keyword,
    /// The fact in a few words.
    pub summary: Keyword,
    /// Whether the Service gets no advice because of this caveat.
    pub withholds_advice: bool,
    /// The rule that found it. `None` in a row that was read from JSON.
    #[serde(skip)]
    pub(crate) rule: Option<findings::RuleId>,
}

impl DoubtReport {
    /// Whether the data plane ignores the hints of this Service.
    pub(crate) fn is_about_ignored_hints(&self) -> bool {
        self.kind == findings::DATA_PLANE || self.kind == findings::UNSEEN_OPT_IN
    }

    /// Whether the data plane may ignore the hints of every Service.
    pub fn is_about_data_plane(&self) -> bool {
        self.kind == findings::DATA_PLANE
    }

    /// Whether hints can't help the Service with its present pods.
    pub(crate) fn is_futile(&self) -> bool {
        findings::severity(&self.kind) == Some(Severity::Futile)
    }

    pub(crate) fn is_about_bypass(&self) -> bool {
        findings::severity(&self.kind) == Some(Severity::Bypass)
    }

    /// Whether the traffic may not follow the safety net's hints, or the net can't see its load.
    pub(crate) fn limits_help(&self) -> bool {
        self.is_about_bypass() || self.leaves_no_client() || self.is_about_device()
    }

    /// Whether a sign on the Service or its pods shows traffic that ignores hints.
    pub(crate) fn is_sign_of_bypass(&self) -> bool {
        let is_of_service = self.is_about_bypass() && !self.is_about_ignored_hints();
        is_of_service || self.leaves_no_client() || self.kind == findings::TWIN
    }

    /// Whether no usual client follows hints.
    fn leaves_no_client(&self) -> bool {
        use findings::{BOTH_POLICIES_LOCAL, CILIUM_MESH, CONSUL_MESH, ISTIO_MESH, KUMA_MESH};
        [
            BOTH_POLICIES_LOCAL,
            CILIUM_MESH,
            CONSUL_MESH,
            ISTIO_MESH,
            KUMA_MESH,
        ]
        .contains(&&*self.kind)
    }

    /// Whether something other than CPU may limit the pods.
    fn is_about_device(&self) -> bool {
        self.kind == findings::ACCELERATOR || self.kind == findings::RESOURCE_CLAIM
    }

    /// Whether the owner of the Service can overrule it.
    pub(crate) fn is_guess(&self) -> bool {
        use findings::{HEADLESS_TWIN, KAFKA, METRICS_PORTS, RESOURCE_CLAIM, ROUTE_BACKEND, TWIN};
        [
            HEADLESS_TWIN,
            KAFKA,
            METRICS_PORTS,
            RESOURCE_CLAIM,
            ROUTE_BACKEND,
            TWIN,
        ]
        .contains(&&*self.kind)
    }
}

impl Advice<'_> {
    /// The move of pods that a row shows, if there is one.
    pub fn placement(&self) -> Option<Placement> {
        let moved = self.listed_move()?;
        let Pods::Move { from, to } = &moved.change else {
            return None;
        };
        let mut zones = Vec::new();
        let all_zones = &self.run.snapshot.capacity().capacity.zones;
        for (zone, (&pods, &target)) in all_zones.iter().zip(from.iter().zip(to)) {
            // A summary such as 0/0/2 needs every zone.
            if from.len() <= MAX_LISTED_ZONES || pods + target > 0 {
                zones.push(ZonePods {
                    name: zone.name.clone(),
                    pods,
                    target,
                });
            }
        }

        let rise = moved.result().in_zone - moved.planned.now.in_zone;
        Some(Placement {
            zones: zones.into(),
            result: Some(moved.result()).into(),
            score: rise.max(0.0) * ratio(self.ready as u64, 1),
            summary: moved.summary().into(),
        })
    }

    pub fn caveats(&self) -> Box<[DoubtReport]> {
        let caveats = self.findings.iter();
        let caveats = caveats.filter(|it| it.rule.severity != Severity::Note);
        let caveats = caveats.map(|it| DoubtReport {
            kind: it.rule.code.into(),
            summary: it.rule.summary.into(),
            withholds_advice: it.rule.severity == Severity::Blocker,
            rule: Some(it.id),
        });
        caveats.collect()
    }

    pub fn notes(&self) -> Vec<String> {
        self.findings.iter().map(|it| it.sentence.clone()).collect()
    }

    pub fn remedies(&self) -> Vec<RemedyReport> {
        let mut remedies = Vec::new();
        for suggestion in &self.suggestions {
            if let Pods::Add(more) = &suggestion.change {
                remedies.push(self.endpoints(more, suggestion));
            }
        }
        remedies
    }

    /// `more` has the pods to add in each zone, for each port set.
    fn endpoints(&self, more: &[Vec<u32>], suggestion: &Suggestion) -> RemedyReport {
        let all_zones = &self.run.snapshot.capacity().capacity.zones;
        let in_zones = |sets: &[Vec<u32>]| -> BTreeMap<Arc<str>, u32> {
            let sum = |zone: usize| sets.iter().map(|more| more[zone]).sum();
            let zones = all_zones.iter().enumerate();
            let sums = zones.map(|(index, zone)| (zone.name.clone(), sum(index)));
            sums.filter(|(_, more)| *more > 0).collect()
        };

        let mut behind = Vec::new();
        // With one port set, a breakdown by ports would only repeat `zones`.
        if more.len() > 1
            && let Some(proposer) = &self.proposer
        {
            for (slice, more) in proposer.trial.port_sets().zip(more.chunks(1)) {
                let zones = in_zones(more);
                if !zones.is_empty() {
                    let ports = slice.ports.iter().map(label).collect();
                    behind.push(EndpointsBehind { ports, zones });
                }
            }
        }

        let result = if more.len() == 1 {
            Some(suggestion.result())
        } else {
            None
        };
        RemedyReport {
            kind: <&str>::from(Kind::Endpoints).into(),
            result: result.into(),
            endpoints: more.iter().flatten().sum(),
            zones: in_zones(more),
            behind,
        }
    }

    /// The suggestions that move pods. Only the even spread has YAML, because the scheduler knows no weights.
    pub fn placement_steps(&self) -> Vec<PlacementStep> {
        let mut steps = Vec::new();
        for (kind, snippet) in [(Kind::Move, None), (Kind::Spread, Some(CONSTRAINT))] {
            if let Some(suggestion) = self.suggestion(kind) {
                steps.push(PlacementStep {
                    kind: <&str>::from(kind).into(),
                    message: suggestion.instructions(self.run),
                    snippet: snippet.map(str::to_owned),
                    result: Some(suggestion.result()).into(),
                });
            }
        }
        steps
    }

    pub fn load_remedies(&self) -> Vec<LoadRemedy> {
        self.steps.clone()
    }

    /// `None` without client zones.
    pub fn demand(&self) -> Option<DemandReport> {
        let run = self.run;
        let clients = self.clients.as_ref()?;
        let demand = clients.demand.as_ref();

        let weights = run.weights();
        let zones = run.snapshot.capacity().capacity.zones.iter().enumerate();
        let zones = zones.map(|(index, zone)| DemandZone {
            name: zone.name.clone(),
            share: demand.map(|demand| demand.shares[index]),
            planned_share: ratio(weights[index], weights.iter().sum()),
        });
        let outcome = |slices: &[_]| demand?.outcome(run, slices);
        Some(DemandReport {
            zones: zones.collect(),
            coverage: clients.coverage,
            unknown_zones: clients.unknown_zones.clone(),
            now: demand.and_then(|it| it.now).into(),
            after: outcome(&run.as_seen(&run.after)).into(),
            message: left_out(clients),
        })
    }
}

/// Sentences about the bytes that the figures of a demand leave out.
fn left_out(clients: &Clients) -> String {
    let mut sentences = Vec::new();
    if !words::looks_complete(clients.coverage) {
        let covered = share(Some(clients.coverage));
        sentences.push(format!("{covered} of the bytes come from a known zone."));
    }
    if clients.coverage < MIN_COVERAGE {
        let needed = share(Some(MIN_COVERAGE));
        sentences.push(format!("Advice by these bytes needs {needed}."));
    }
    if !clients.unknown_zones.is_empty() {
        sentences.push(format!(
            "No counted node is in {}; the query's zones must be values of topology.kubernetes.io/zone.",
            words::for_log(&words::short_list(&clients.unknown_zones))
        ));
    }
    sentences.join(" ")
}
