//! The caveats of one Service, and the advice on its pods. Rows, full records, totals and metrics
//! all read this one result. It proposes no setting: only `recommend` does.
//!
//! Four rules shape it:
//!
//! 1. Every figure counts from now, which is with the stored hints.
//! 2. A gain keeps more traffic in its zone. A change that only ends an overload is no gain.
//! 3. One sample makes no promise.
//! 4. A figure is planned or measured, and is compared only with its like. A suggestion is planned; a step is measured.
//!
//! `Advice::new` collects the known `demand`s, and `propose` tries changes, which the `judge` accepts or rejects. The
//! `findings` then name facts and withhold suggestions. `steps` answer measurements. `output` fills the structs of the JSON.
//!
//! | part | files | meaning |
//! |---|---|---|
//! | demand | `demand.rs` | the zones' shares by the pods' load, by the clients' bytes, and without cordoned zones. With at most one sample, also by other nodes |
//! | suggestion | `suggestion.rs`, `propose.rs` | added or moved pods, and their planned result in a *trial*, which is a copy of the Service (`trials.rs` in `zonewise-hints`) |
//! | search | `remedy.rs`, `placement.rs` | the pods and placements to try. A *placement* is the number of pods in each zone |
//! | verdict | `judge.rs` | a table has the results of a change under each demand. It makes the change a gain, merely safe, or rejected |
//! | overload | `overload.rs` | *planned* if the weights predict it, and otherwise *unexplained* |
//! | step | `steps.rs` | an answer to a measurement, with its result under the measured demand |
//! | finding | `findings.rs`, `findings/` | a code, a severity, a short and a long wording, and whether it withholds the suggestions |

mod demand;
pub(super) mod findings;
pub(super) mod judge;
mod lending;
pub(super) mod output;
mod overload;
mod placement;
mod propose;
mod remedy;
mod steps;
mod suggestion;

use std::sync::Arc;

use zonewise_files::Problem;
use zonewise_hints::cluster::facts::signs::ServiceSigns;
use zonewise_hints::cluster::facts::suitability::Objection;
use zonewise_hints::cluster::store::Bypass;
use zonewise_hints::cluster::usage::pod_signs::PodSign;
use zonewise_hints::planner::keep::Quality;
use zonewise_hints::planner::reason::Reason;
use zonewise_hints::planner::regions::RegionLoad;
use zonewise_hints::words::count;
use zonewise_load::{Fit, is_overload, would_be_nearly_busy};

use self::demand::{AssumedDemand, Clients, MIN_COVERAGE};
use self::findings::{DATA_PLANE, Finding, RULES, Severity};
use self::judge::{ChangeVerdict, Source};
use self::output::{DoubtReport, LoadRemedy};
use self::overload::{Overload, overloaded_region};
use self::propose::Proposer;
use self::suggestion::{Kind, Suggestion};
use super::facts::measured::Measured;
use super::input::survey::{Depth, Survey};
use super::trials::dry_run::DryRun;
use super::trials::figures::ServiceFigures;

pub(super) struct Advice<'a> {
    run: &'a DryRun<'a>,
    /// The number of ready endpoints.
    ready: usize,
    overload: Overload,
    overloaded_region: Option<RegionLoad>,
    /// The zone whose load fell far below that of the others. The load then shows no demand.
    failing_zone: Option<Arc<str>>,
    is_one_sample: bool,
    /// Whether a suggestion was dropped because it would make pods busy.
    withholds_for_busy_pods: bool,
    signs: ServiceSigns,
    objections: Vec<Objection>,
    clients: Option<Clients>,
    /// The demand that the pods' load shows.
    load: Option<AssumedDemand>,
    /// The demands that can reject a suggestion: the measured ones, and then the guesses from the nodes.
    demands: Vec<AssumedDemand>,
    /// `None` if no change is tried.
    proposer: Option<Proposer<'a>>,
    suggestions: Vec<Suggestion>,
    rejected: Vec<Suggestion>,
    /// The steps that the load and the bytes call for.
    steps: Vec<LoadRemedy>,
    findings: Vec<Finding>,
}

impl<'a> Advice<'a> {
    /// Builds the part of the advice that a row shows. [`Self::complete`] adds the rest of a full record.
    pub fn new(
        survey: &Survey<'_>,
        run: &'a DryRun<'a>,
        (now, after): (&ServiceFigures, &ServiceFigures),
        load: Option<&Measured>,
        depth: Depth,
    ) -> Self {
        let signs = survey.signs(run.service, run.before.iter());
        let clients = survey.traffic.and_then(|it| it.clients(run.service));
        let mut advice = Self {
            run,
            ready: after.ready,
            overload: Overload::None,
            overloaded_region: None,
            failing_zone: load.and_then(|it| it.failing_zone.clone()),
            is_one_sample: load.is_some_and(|it| it.report.one_sample),
            withholds_for_busy_pods: false,
            objections: survey.objections_by(run.service, &signs),
            signs,
            clients: clients.map(|rate| Clients::new(run, rate)),
            load: None,
            demands: Vec::new(),
            proposer: None,
            suggestions: Vec::new(),
            rejected: Vec::new(),
            steps: Vec::new(),
            findings: Vec::new(),
        };
        // With incomplete files or without a ready endpoint, there are no figures to base advice on.
        let lacks_slice = matches!(
            run.missing,
            Some(Problem::OtherVersion | Problem::Malformed)
        );
        if run.gap.is_some() || lacks_slice || after.ready == 0 {
            return advice;
        }

        advice.overload = Overload::of(run, now, after, load);
        advice.overloaded_region = overloaded_region(run, after);

        let tries_changes = depth >= Depth::Remedies;
        // Guessed zones show no place for a pod.
        if tries_changes && !run.has_guessed_nodes {
            advice.collect_demands(load);
            advice.collect_suggestions(now, after);
        }

        // A Service that can't use hints gets no caveats. One that opts out gets them only while it
        // has hints, because the totals count those.
        let is_opted_in = run.overall.params.is_some();
        let has_hints = run.is_proxied() && run.before.iter().any(|it| it.has_zone_hints());
        if is_opted_in
            || has_hints
            || run.may_opt_in()
            || run.overall.reason == Some(Reason::PreferSameNode)
        {
            advice.add_findings(|severity| match severity {
                // These decide whether a row is a problem and how its bytes count, so even `Depth::Decisions` needs them.
                Severity::Futile | Severity::Risk | Severity::Bypass => true,
                Severity::Note => false,
                _ => tries_changes,
            });
        }
        advice
    }

    /// Tries the changes, and sorts them into accepted and rejected ones.
    fn collect_suggestions(&mut self, now: &ServiceFigures, after: &ServiceFigures) {
        let Some(decided) = after.quality() else {
            return;
        };
        // Stored node hints have no figures, so the decided hints stand in for them.
        let now = now.quality().unwrap_or(decided);
        self.proposer = Proposer::new(self.run, now, decided, &self.demands);

        for suggestion in self.propose() {
            if suggestion.is_rejected() {
                self.rejected.push(suggestion);
            } else if self.takes_spare_cpu(&suggestion) {
                self.withholds_for_busy_pods = true;
            } else {
                self.suggestions.push(suggestion);
            }
        }
    }

    /// Whether the suggestion takes pods from a zone, and would so make pods busy.
    fn takes_spare_cpu(&self, suggestion: &Suggestion) -> bool {
        let overload = suggestion.worst_overload;
        let pods = self.run.cpu.pods;
        suggestion.kind != Kind::Endpoints
            && pods.is_some_and(|it| would_be_nearly_busy(&it, overload))
    }

    /// Collects the demands that a suggestion must hold under. The measured ones come first, so a rejection names them first.
    fn collect_demands(&mut self, load: Option<&Measured>) {
        self.load = self.demand_of_load(load.and_then(|it| it.fit.as_ref()));
        self.demands.extend(self.bytes().cloned());
        // A load that agrees with the plan is too noisy to speak against it.
        if self.overload != Overload::Planned
            && let Some(load) = &self.load
            && load.differs
        {
            self.demands.push(load.clone());
        }
        let guesses =
            AssumedDemand::of_nodes(self.run, self.is_weakly_measured(), self.uses_node_ports());
        self.demands.extend(guesses);
    }

    /// Whether a load balancer may send to the nodes, from which its traffic then follows the hints.
    fn uses_node_ports(&self) -> bool {
        let Some(state) = self.run.snapshot.service() else {
            return false;
        };
        let stays_on_node = self
            .run
            .record()
            .is_some_and(|it| it.policies.external_local);
        // A route can show pod targets too.
        let has_route = matches!(
            self.signs.bypass,
            Some(Bypass::PodTargets | Bypass::Route(_))
        );
        let targets_pods = state.facts.has_pod_targets || has_route;
        state.facts.has_node_port && !stays_on_node && !targets_pods
    }

    fn demand_of_load(&self, fit: Option<&Fit>) -> Option<AssumedDemand> {
        // The pods of a failing zone may do little work however much its clients send, so their load shows no demand.
        // Neither does a load that no hint has shaped.
        if self.failing_zone.is_some() || self.run.has_ignored_hints() {
            return None;
        }
        AssumedDemand::of_load(self.run, fit?)
    }

    /// The zones' weights by the pods' load and by the clients' bytes, as far as these are known.
    pub fn measured_weights(&self, fit: Option<&Fit>) -> Vec<Vec<u64>> {
        let load = self.demand_of_load(fit);
        let weights = |demand: &AssumedDemand| {
            // A demand that agrees with the weights is too noisy to speak against them.
            if demand.differs {
                demand.millionths()
            } else {
                self.run.weights()
            }
        };
        load.iter().chain(self.bytes()).map(weights).collect()
    }

    /// The results of Kubernetes' hints and of those that would replace them, if the load shows another demand than the plan
    /// assumes. Own-zone hints show the demand well.
    pub fn takeover(&self) -> Option<(Quality, Quality)> {
        let load = self.load.as_ref()?;
        if !load.differs || !self.run.takes_over() || self.run.has_ignored_hints() {
            return None;
        }
        Some((load.now?, load.decided?))
    }

    /// Whether the stored hints overload a pod under the measured demand, which leaves out outliers.
    pub fn demand_overloads(&self) -> bool {
        let now = self.load.as_ref().and_then(|it| it.now);
        now.is_some_and(|it| is_overload(it.worst_overload, self.run.threshold()))
    }

    /// The demand that the clients' bytes show, if enough of them come from known zones.
    fn bytes(&self) -> Option<&AssumedDemand> {
        let clients = self.clients.as_ref()?;
        if clients.coverage < MIN_COVERAGE {
            return None;
        }
        clients.demand.as_ref()
    }

    /// Whether the only measurement, if any, is one sample. Background CPU, a CPU limit and a canary all distort that.
    fn is_weakly_measured(&self) -> bool {
        self.bytes().is_none() && (self.load.is_none() || self.is_one_sample)
    }

    /// Whether the hints of Kubernetes overload a pod or a region by the weights.
    pub fn needs_ceiling(&self) -> bool {
        let is_planned = self.overload == Overload::Planned && self.run.is_left_to_kubernetes();
        is_planned || self.has_overloaded_region()
    }

    /// Tries the changes that give hints, keep more traffic in its zone, or end a planned overload.
    fn propose(&self) -> Vec<Suggestion> {
        let Some(proposer) = &self.proposer else {
            return Vec::new();
        };
        // All these changes are planned with the weights, which fail to predict an unexplained overload.
        if !proposer.takes_advice() || self.overload == Overload::Unexplained {
            return Vec::new();
        }

        // A rejected placement is kept only so that a finding can explain it: each that ranks above the best accepted
        // one, or the first if all are rejected.
        let mut moves = proposer.moves();
        let best = moves.iter().position(|it| !it.is_rejected());
        moves.truncate(best.unwrap_or(0) + 1);
        let has_safe_move = best.is_some_and(|index| !moves[index].change.concentrates());

        // Other pods keep both locality and the ceiling, so they come before Overlap.
        let mut tried = Vec::from_iter(proposer.pods_for_hints());
        if self.needs_ceiling() && !has_safe_move {
            tried.extend(proposer.pods_for_own_zones());
        }
        tried.extend(moves);
        tried
    }

    /// Applies the wanted rules in their order, and drops the suggestions if one withholds them.
    fn add_findings(&mut self, is_wanted: impl Fn(Severity) -> bool) {
        let rules = RULES.iter().enumerate();
        for (index, rule) in rules.filter(|(_, rule)| is_wanted(rule.severity)) {
            let Some(sentence) = (rule.find)(self) else {
                continue;
            };
            if rule.withholds {
                self.suggestions.clear();
            }
            self.findings.push(Finding {
                id: findings::RuleId(index),
                rule,
                sentence,
            });
        }
    }

    /// Adds what only a full record shows. `overload_lasts` if the leader has seen the measured overload last.
    pub fn complete(&mut self, overload_lasts: bool) {
        // 1. Offer a topology spread constraint as another way to move the pods.
        self.suggestions.extend(self.spread_constraint());

        // 2. Say what to do about the measurements, unless hints can't help or a caveat speaks against all advice.
        //    The safety net answers them itself.
        if !self.is_blocked() && self.run.net().is_none() {
            self.answer_measurements(overload_lasts);
        }

        // 3. Add the notes. They come last, because some of them describe the advice.
        self.add_findings(|severity| severity == Severity::Note);
    }

    /// The even spread that can replace the advised move of pods, unless it would make pods busy.
    fn spread_constraint(&self) -> Option<Suggestion> {
        let moved = self.suggestion(Kind::Move)?;
        let spread = self.proposer.as_ref()?.spread(moved)?;
        if self.takes_spare_cpu(&spread) {
            return None;
        }
        Some(spread)
    }

    /// Adds the steps that the pods' load calls for, and then those that the clients' bytes call for.
    fn answer_measurements(&mut self, overload_lasts: bool) {
        let Some(proposer) = &self.proposer else {
            return;
        };
        self.steps = self.steps_by_load(proposer, overload_lasts);

        // The bytes may be older than a lasting overload that the weights do not predict, so only the load answers that.
        if overload_lasts && self.overload == Overload::Unexplained {
            return;
        }
        if proposer.takes_advice() {
            self.steps.extend(self.pods_by_bytes(proposer));
        }
    }

    /// The steps that the pods' load calls for. Any one of them is enough.
    fn steps_by_load(&self, proposer: &Proposer<'_>, lasts: bool) -> Vec<LoadRemedy> {
        match (self.overload, &self.load) {
            (Overload::Planned, _)
                if !is_overload(proposer.decided.worst_overload, self.run.threshold()) =>
            {
                // The stored hints overload a pod by the weights, while the decided ones do not.
                let message = "The stored hints are outdated. The pending ones keep the ceiling, once they are written.";
                vec![LoadRemedy::new("Decision", message.into(), None)]
            }
            (Overload::Unexplained, Some(load)) => {
                let mut steps = Vec::from_iter(proposer.follow_load(load, self.is_one_sample));
                // One sample can come from failing pods or one busy connection, so more pods wait until the
                // overload lasts.
                if lasts && !findings::is_daemon_set(self) {
                    steps.extend(proposer.add_pods(load));
                }
                steps
            }
            _ => Vec::new(),
        }
    }

    fn pods_by_bytes(&self, proposer: &Proposer<'_>) -> Option<LoadRemedy> {
        let bytes = self.bytes()?;
        if !bytes.differs || findings::is_daemon_set(self) {
            return None;
        }
        proposer.add_pods(bytes)
    }

    /// Whether the pods' load or the clients' bytes show a demand.
    fn has_measured_demand(&self) -> bool {
        self.load.is_some() || self.bytes().is_some()
    }

    fn suggestion(&self, kind: Kind) -> Option<&Suggestion> {
        self.suggestions.iter().find(|it| it.kind == kind)
    }

    fn demand_of(&self, source: Source) -> Option<&AssumedDemand> {
        self.demands.iter().find(|it| it.source == source)
    }

    fn has(&self, severity: Severity) -> bool {
        self.findings.iter().any(|it| it.rule.severity == severity)
    }

    /// The placement, unless it costs availability.
    fn safe_move(&self) -> Option<&Suggestion> {
        self.suggestion(Kind::Move)
            .filter(|it| !it.change.concentrates())
    }

    /// The placement that a row shows.
    fn listed_move(&self) -> Option<&Suggestion> {
        self.safe_move()
            .filter(|it| it.verdict == ChangeVerdict::Gain)
    }

    /// Whether hints can't help the Service, or a caveat speaks against all advice.
    pub fn is_blocked(&self) -> bool {
        self.has(Severity::Blocker) || self.is_futile()
    }

    /// Whether hints can't help the Service.
    pub fn is_futile(&self) -> bool {
        self.has(Severity::Futile)
    }

    /// The code of the finding about the mesh that ignores the hints, if the pods are in one.
    pub fn mesh(&self) -> Option<&'static str> {
        let mut objections = self.objections.iter();
        let mesh = objections.find(|it| matches!(it, Objection::Mesh(_)))?;
        findings::code_of(mesh)
    }

    pub fn has_standby_pods(&self) -> bool {
        self.signs.has_standby_pods(self.run.snapshot.tuning())
    }

    pub(crate) fn objections(&self) -> &[Objection] {
        &self.objections
    }

    fn objects(&self, objection: &Objection) -> bool {
        self.objections.contains(objection)
    }

    /// The sign that the traffic may not pass kube-proxy.
    fn bypass(&self) -> Option<&Bypass> {
        self.objections.iter().find_map(|it| match it {
            Objection::Bypass(sign) => Some(sign),
            _ => None,
        })
    }

    fn has_sign(&self, sign: PodSign) -> bool {
        self.signs.pods.contains(&sign)
    }

    /// Whether the decided hints lend a pod. Only those of Auto can.
    pub fn lends_a_pod(&self) -> bool {
        lending::lent(self.run, &self.run.after).is_some()
    }

    /// The sentences of the finding behind a `caveat`.
    pub fn sentences_of(&self, caveat: &DoubtReport) -> Option<&str> {
        let mut findings = self.findings.iter();
        let finding = findings.find(|it| Some(it.id) == caveat.rule)?;
        Some(&finding.sentence)
    }

    /// The most important finding in a few words.
    pub fn brief_finding(&self) -> Option<&'static str> {
        // A list names a finding about the whole data plane only once.
        let shown = self.findings.iter().filter(|it| it.rule.code != DATA_PLANE);
        // This is the first finding that withholds all advice, or else the first of all.
        let most_important = shown.min_by_key(|it| it.rule.severity != Severity::Blocker)?;
        Some(most_important.rule.summary)
    }

    /// The advice in a few words.
    pub fn brief(&self) -> Option<String> {
        let more_pods = self.suggestion(Kind::Endpoints);
        // Any way out of an overload is worth naming, even one that keeps less traffic in its zone.
        if self.needs_ceiling() {
            let ways = self.safe_move().into_iter().chain(more_pods);
            let ways: Vec<String> = ways.map(Suggestion::with_share).collect();
            if ways.is_empty() {
                return None;
            }
            return Some(format!("try {}", ways.join(", or ")));
        }
        if let Some(moved) = self.listed_move() {
            return Some(moved.summary());
        }
        Some(format!("needs {}", more_pods?.name()))
    }

    pub fn has_overloaded_region(&self) -> bool {
        self.overloaded_region.is_some()
    }

    /// The sentence about a region that has too few pods.
    pub fn about_region(&self) -> Option<String> {
        let region = self.overloaded_region.as_ref()?;
        Some(format!(
            "Region {} has {}, with {:.1} times the average load of all pods.",
            region.name,
            count(region.endpoints as usize, "ready pod"),
            region.average()?
        ))
    }
}
