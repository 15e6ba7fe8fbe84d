//! The structs behind the JSON keys, and how [`Advice`] fills them. They have no rules of their own.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zonewise_hints::decide::input::traffic::label;
use zonewise_hints::planner::counts::ratio;
use zonewise_hints::planner::keep::Quality;
use zonewise_hints::words;
use zonewise_hints::words::{Keyword, share};

use super::Advice;
use super::demand::{Clients, MIN_COVERAGE};
use super::findings::{self, Severity};
use super::remedy::TradeOff;
use super::steps::{LEARNING, Step, WEIGHTS_FROM_LOAD};
use super::suggestion::{CONSTRAINT, Change, Kind, MAX_LISTED_ZONES, Pods, Suggestion};
use crate::trials::figures::QualityReport;

/// A change that would give a Service hints, or better hints, and its expected result.
#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all_fields = "camelCase")]
pub enum RemedyReport {
    /// More ready endpoints.
    Endpoints {
        /// The total to add.
        endpoints: u32,
        /// The number to add in each zone.
        zones: BTreeMap<Arc<str>, u32>,
        /// The breakdown by port; empty unless ports differ.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        behind: Vec<EndpointsBehind>,
        /// The expected result; unknown if ports differ.
        #[serde(flatten)]
        result: QualityReport,
    },
    /// Another overload threshold.
    Threshold {
        /// The lowest sufficient threshold.
        threshold: f64,
        /// The fraction of traffic that would stay in its zone.
        in_zone_share: f64,
        /// The busiest endpoint's expected load above the average.
        worst_overload: f64,
        /// The shell command that makes the change.
        command: String,
    },
    /// A switch to the Overlap heuristic.
    Overlap {
        /// The fraction of traffic that would stay in its zone.
        in_zone_share: f64,
        /// The busiest endpoint's expected load above the average.
        worst_overload: f64,
        /// The shell command that makes the change.
        command: String,
    },
}

/// The ready endpoints to add behind one set of ports.
#[derive(Debug, Serialize, Deserialize)]
pub struct EndpointsBehind {
    /// The ports of the slice that needs the endpoints.
    pub ports: Vec<String>,
    /// The number to add in each zone.
    pub zones: BTreeMap<Arc<str>, u32>,
}

/// The result of planning at one threshold.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TradeOffReport {
    /// A threshold that gives this result, usually the lowest full percent.
    pub threshold: f64,
    /// The fraction of traffic that stays in its zone.
    pub in_zone_share: f64,
    /// The busiest endpoint's load above the average.
    pub worst_overload: f64,
    /// Whether this is the result at the Service's current threshold.
    pub current: bool,
    /// The shell command that sets this threshold.
    pub command: String,
}

/// What the Overlap heuristic would give a Service.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Gain {
    /// Unknown if Overlap would set no hints, or if a caveat withholds the advice.
    #[serde(flatten)]
    pub overlap: QualityReport,
    /// The rise of the in-zone share from now, times the ready endpoints. With 10 endpoints, a rise from 40% to 90% scores 5.
    /// 0 without a `command`.
    pub score: f64,
    /// The shell command that selects Overlap. `None` if the Service opts out or would not gain. To gain, it must
    /// keep more traffic in its zone than with the decided hints, and no less than now.
    pub command: Option<String>,
}

/// Values by their keys. `None` removes the annotation.
pub type AnnotationValues = BTreeMap<String, Option<String>>;

/// A change of annotations.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PatchStep {
    /// The annotations to set or remove.
    pub annotations: AnnotationValues,
    /// The planned result; unknown if the step answers a measurement.
    #[serde(flatten)]
    pub result: QualityReport,
}

/// A step against a measured overload, or one that lets the weights follow the load.
#[derive(Debug, Serialize, Deserialize)]
pub struct LoadRemedy {
    /// `Decision`, `Learning`, `WeightsFromLoad`, `Callers`, `Pods`, `ZoneWeights` or `Overlap`.
    pub kind: Keyword,
    /// Whether `result` holds only if the measured load is the demand of the zones, and follows the
    /// hints.
    pub conditional: bool,
    /// The step, as sentences.
    pub message: String,
    /// The shell commands, in order; empty if the step needs none.
    pub commands: Vec<String>,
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
    /// Whether the result also needs Overlap. The Service's [`Gain`] has the command, unless only moved pods allow hints.
    pub needs_overlap: bool,
    /// The in-zone share that this adds to the Service's [`Gain`], or else to today's, times the ready endpoints.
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
    /// With Overlap and the present weights. Unknown unless that beats the decision by the weights.
    pub with_overlap: QualityReport,
    /// What the figures leave out, as sentences; may be empty.
    pub message: String,
    /// The step that fits the weights to the demand, if that ends an overload or keeps more traffic in its zone.
    pub remedy: Option<LoadRemedy>,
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
    /// Whether the Service has no gain, remedies or trade-offs because of this caveat.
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

    pub(crate) fn is_blocker(&self) -> bool {
        findings::severity(&self.kind) == Some(Severity::Blocker)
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
        use findings::{BOTH_POLICIES_LOCAL, ISTIO_MESH, KUMA_MESH};
        [BOTH_POLICIES_LOCAL, ISTIO_MESH, KUMA_MESH].contains(&&*self.kind)
    }

    /// Whether something other than CPU may limit the pods.
    pub(crate) fn is_about_device(&self) -> bool {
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

    /// Whether it only explains why the remedy with a higher threshold is not advised.
    pub fn is_about_threshold(&self) -> bool {
        self.kind == findings::UNMEASURED_THRESHOLD
    }
}

impl Advice<'_> {
    /// The listed switch to Overlap. Without one, the result has no command and a score of 0.
    pub fn gain(&self) -> Gain {
        let Some(listed) = self.listed_gain() else {
            return Gain {
                overlap: self.with_overlap().into(),
                ..Gain::default()
            };
        };
        Gain {
            overlap: Some(listed.result()).into(),
            score: self.score(listed.planned.now, listed.result()),
            command: listed.change.command(self.run),
        }
    }

    /// The result with Overlap, even if that is no gain.
    fn with_overlap(&self) -> Option<Quality> {
        let proposer = self.trusted_proposer()?;
        // The Service already gets hints from Overlap, so no switch to it was tried.
        if proposer.uses_overlap() && self.run.overall.reason.is_none() {
            return Some(proposer.decided);
        }
        let overlap = self.overlap.as_ref().filter(|it| !it.is_rejected());
        overlap.map(Suggestion::result)
    }

    fn score(&self, from: Quality, to: Quality) -> f64 {
        (to.in_zone - from.in_zone).max(0.0) * ratio(self.ready as u64, 1)
    }

    /// The gain. Without one, and if the Service `has_problem`, the change of annotations that answers it.
    pub fn patch_step(&self, has_problem: bool) -> Option<PatchStep> {
        let has_problem = has_problem || self.lends_a_pod();
        let (change, result) = match self.suggestion(Kind::Overlap) {
            Some(overlap) if has_problem || self.listed_gain().is_some() => {
                (&overlap.change, Some(overlap.result()))
            }
            _ => {
                // A patch has only planned figures. The result of this step assumes the measured load, so it is left out.
                let step = self.steps.iter().find(|it| it.kind == WEIGHTS_FROM_LOAD)?;
                (&step.change, None)
            }
        };

        let mut annotations = AnnotationValues::new();
        for (key, value) in change.annotations(self.run) {
            annotations.insert(key.to_owned(), value);
        }
        if annotations.is_empty() {
            return None;
        }
        Some(PatchStep {
            annotations,
            result: result.into(),
        })
    }

    /// The move of pods that a list of gains shows, if there is one.
    pub fn placement(&self) -> Option<Placement> {
        let moved = self.listed_move()?;
        let Some(Pods::Move { from, to }) = &moved.change.pods else {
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

        // The scores of a row add up, so this one counts from where the gain ends.
        let start = match self.listed_gain() {
            Some(gain) => gain.result(),
            None => moved.planned.now,
        };
        Some(Placement {
            zones: zones.into(),
            result: Some(moved.result()).into(),
            needs_overlap: moved.change.opt_in.is_some(),
            score: self.score(start, moved.result()),
            summary: moved.summary().into(),
        })
    }

    pub fn caveats(&self) -> Box<[DoubtReport]> {
        let caveats = self.findings.iter();
        let caveats = caveats.filter(|it| it.rule.severity != Severity::Note);
        let caveats = caveats.map(|it| DoubtReport {
            kind: it.rule.code.into(),
            summary: it.rule.summary.into(),
            withholds_advice: it.withholds_all,
            rule: Some(it.id),
        });
        caveats.collect()
    }

    pub fn notes(&self) -> Vec<String> {
        self.findings.iter().map(|it| it.sentence.clone()).collect()
    }

    pub fn remedies(&self) -> Vec<RemedyReport> {
        self.for_hints().filter_map(|it| self.remedy(it)).collect()
    }

    /// The reported form of a suggestion that moves no pods. `None` if it neither adds pods nor changes an annotation.
    fn remedy(&self, suggestion: &Suggestion) -> Option<RemedyReport> {
        let change = &suggestion.change;
        if let Some(Pods::Add(more)) = &change.pods {
            return Some(self.endpoints(more, suggestion));
        }

        let in_zone_share = suggestion.result().in_zone;
        let worst_overload = suggestion.result().worst_overload;
        let command = change.command(self.run)?;
        Some(match change.threshold {
            Some(threshold) => RemedyReport::Threshold {
                threshold: threshold.as_fraction(),
                in_zone_share,
                worst_overload,
                command,
            },
            None => RemedyReport::Overlap {
                in_zone_share,
                worst_overload,
                command,
            },
        })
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
        RemedyReport::Endpoints {
            result: result.into(),
            endpoints: more.iter().flatten().sum(),
            zones: in_zones(more),
            behind,
        }
    }

    /// The planned result at each threshold, with the command that sets it.
    pub fn trade_offs(&self) -> Vec<TradeOffReport> {
        let (points, current) = self.thresholds();
        let report = |point: TradeOff| {
            Some(TradeOffReport {
                threshold: point.threshold.as_fraction(),
                in_zone_share: point.quality.in_zone,
                worst_overload: point.quality.worst_overload,
                current: Some(point) == current,
                command: Change::threshold(point.threshold).command(self.run)?,
            })
        };
        points.into_iter().filter_map(report).collect()
    }

    /// The suggestions that move pods. Only the even spread has YAML, because the scheduler knows no weights.
    pub fn placement_steps(&self) -> Vec<PlacementStep> {
        let mut steps = Vec::new();
        for (kind, snippet) in [(Kind::Move, None), (Kind::Spread, Some(CONSTRAINT))] {
            if let Some(suggestion) = self.suggestion(kind) {
                let mut message = suggestion.instructions(self.run);
                // No remedy has the opt-in, because it gives hints only once the pods have moved.
                if self.lacks_pods_for_opt_in()
                    && let Some(annotations) = self.run.overlap_in_words()
                {
                    message = format!("{message} To opt in, set {annotations}.");
                }
                steps.push(PlacementStep {
                    kind: <&str>::from(kind).into(),
                    message,
                    snippet: snippet.map(str::to_owned),
                    result: Some(suggestion.result()).into(),
                });
            }
        }
        steps
    }

    pub fn load_remedies(&self) -> Vec<LoadRemedy> {
        self.steps.iter().map(|it| self.load_remedy(it)).collect()
    }

    fn load_remedy(&self, step: &Step) -> LoadRemedy {
        let mut commands = Vec::from_iter(step.change.command(self.run));
        commands.extend(step.upgrade.clone());
        LoadRemedy {
            kind: step.kind.into(),
            conditional: [LEARNING, WEIGHTS_FROM_LOAD].contains(&step.kind),
            message: step.message.clone(),
            commands,
            result: step.result.into(),
        }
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
        let overlap = self.overlap.as_ref();
        let overlap = overlap.filter(|it| it.planned.beats_decision());
        Some(DemandReport {
            zones: zones.collect(),
            coverage: clients.coverage,
            unknown_zones: clients.unknown_zones.clone(),
            now: demand.and_then(|it| it.now).into(),
            after: outcome(&run.as_seen(&run.after)).into(),
            with_overlap: overlap.and_then(|it| outcome(&it.hints.slices)).into(),
            message: left_out(clients),
            remedy: self.step_by_bytes.as_ref().map(|it| self.load_remedy(it)),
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
        sentences.push(format!("Advice on weights needs {needed}."));
    }
    if !clients.unknown_zones.is_empty() {
        sentences.push(format!(
            "No counted node is in {}; the query's zones must be values of topology.kubernetes.io/zone.",
            words::for_log(&words::short_list(&clients.unknown_zones))
        ));
    }
    sentences.join(" ")
}
