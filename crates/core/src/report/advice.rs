//! The advice for one Service. Rows, full records, totals and metrics all read this one result.
//!
//! [`Advice::new`] collects the known `demand`s, lets `propose` find changes, and has the `judge` try each under all
//! demands. The `findings` then name facts and withhold suggestions. `output` maps the result to the released structs.

mod demand;
mod findings;
mod judge;
pub(super) mod output;
mod propose;
mod suggestion;

use std::sync::Arc;

use self::demand::{Clients, Demand, MIN_COVERAGE, Source};
use self::findings::{Finding, RULES, Severity};
use self::judge::Judge;
use self::propose::may_have_remedy;
use self::suggestion::{Kind, Suggestion};
use super::Depth;
use super::dry_run::DryRun;
use super::figures::ServiceFigures;
use super::measured::Measured;
use crate::advice::remedy::{self, TradeOff};
use crate::cluster::byte_rates::ServiceRate;
use crate::cluster::store::Bypass;
use crate::planner::keep::Quality;
use crate::planner::reason::Reason;

/// What is known about a Service beyond the cache.
#[derive(Default)]
pub(super) struct Measurements<'a> {
    pub load: Option<Measured>,
    /// The bytes by the zones of the clients.
    pub clients: Option<&'a ServiceRate>,
    /// Whether bytes are measured for the Service itself, and not for its pods.
    pub has_own_bytes: bool,
}

pub(super) struct Advice<'a> {
    run: &'a DryRun<'a>,
    ready: usize,
    /// The planned result of the decided hints.
    current: Option<Quality>,
    is_overloaded: bool,
    /// The zone whose load fell in many Services. The load then shows no demand.
    failing_zone: Option<Arc<str>>,
    /// Whether the only measurement, if any, is one sample. Idle CPU, a CPU limit and a canary all distort that.
    is_weak: bool,
    bypass: Option<Bypass>,
    clients: Option<Clients>,
    /// The measured demands, the most telling first, and then the guesses from the nodes.
    demands: Vec<Demand>,
    judge: Option<Judge<'a>>,
    /// The recommended opt-in if it gives hints, whatever its verdict.
    overlap: Option<Suggestion>,
    suggestions: Vec<Suggestion>,
    /// For each rejected change, the demand that speaks against it and the result there.
    objections: Vec<(Kind, Source, Quality)>,
    findings: Vec<Finding>,
}

impl<'a> Advice<'a> {
    /// The part that a row shows. [`Self::complete`] adds the rest of a full record.
    pub fn new(
        run: &'a DryRun<'a>,
        (now, after): (&ServiceFigures, &ServiceFigures),
        measurements: &Measurements<'_>,
        depth: Depth,
    ) -> Self {
        let load = measurements.load.as_ref();
        let mut advice = Self {
            run,
            ready: after.ready,
            current: after.quality(),
            is_overloaded: load.is_some_and(|it| it.report.overloaded),
            failing_zone: load.and_then(|it| it.failing_zone.clone()),
            is_weak: true,
            bypass: None,
            clients: measurements.clients.map(|rate| Clients::new(run, rate)),
            demands: Vec::new(),
            judge: None,
            overlap: None,
            suggestions: Vec::new(),
            objections: Vec::new(),
            findings: Vec::new(),
        };
        if run.gap.is_some() || after.ready == 0 {
            return advice;
        }
        let plans = depth >= Depth::Remedies;
        advice.bypass = (!measurements.has_own_bytes)
            .then(|| run.cluster.bypass(run.service))
            .flatten();
        if plans {
            advice.collect_demands(load, now);
            advice.judge = advice
                .current
                .and_then(|it| Judge::new(run, it, &advice.demands));
            advice.propose();
        }
        if run.overall.params.is_some()
            || run.may_opt_in()
            || run.overall.reason == Some(Reason::PreferSameNode)
        {
            // Whether a row is a problem, and how its bytes count, must not wait for its gain.
            advice.find(|it| {
                matches!(it, Severity::Futile | Severity::Bypass) || (plans && it != Severity::Note)
            });
        }
        advice
    }

    fn collect_demands(&mut self, load: Option<&Measured>, now: &ServiceFigures) {
        let fit = load
            .and_then(|it| it.fit.as_ref())
            .filter(|_| self.failing_zone.is_none());
        let is_one_sample = load.is_some_and(|it| it.report.one_sample);
        let mut demands = fit.map_or_else(Vec::new, |fit| {
            Demand::of_load(self.run, fit, now, is_one_sample)
        });
        let clients = self
            .clients
            .as_ref()
            .filter(|it| it.coverage >= MIN_COVERAGE);
        let bytes = clients.and_then(|it| it.demand.clone());
        self.is_weak = bytes.is_none() && (demands.is_empty() || is_one_sample);
        // Bytes cover a longer time than the load does, but an overload needs an answer now.
        let place = if self.is_overloaded { demands.len() } else { 0 };
        demands.splice(place..place, bytes);
        demands.extend(Demand::of_nodes(self.run, self.is_weak));
        self.demands = demands;
    }

    /// Tries the changes that give hints or keep more traffic in its zone, and keeps those that no demand objects to.
    fn propose(&mut self) {
        let Some(judge) = &self.judge else { return };
        self.overlap = judge.overlap();
        if !judge.takes_advice() {
            return;
        }
        let mut tried = Vec::new();
        if !self.is_overloaded {
            tried.extend(judge.pods_or_threshold());
        }
        // A Service that has hints needs a gain. For another, the hints or the ceiling are one.
        let needs_hints = self.run.overall.reason.is_some();
        let overlap = self.overlap.clone();
        tried.extend(overlap.filter(|it| needs_hints || it.helps || it.objection.is_some()));
        let is_rejected = |it: &Suggestion| it.kind == Kind::Overlap && it.objection.is_some();
        let pinned = self.pinned_by_bytes(judge, tried.iter().any(is_rejected));
        if let Some(pinned) = pinned
            .as_ref()
            .filter(|it| it.helps && it.planned.has_hints)
            && let Some(overlap) = tried.iter_mut().find(|it| is_rejected(it))
        {
            *overlap = Suggestion {
                kind: Kind::Overlap,
                ..pinned.clone()
            };
        }
        self.accept(tried);
        self.suggestions.extend(pinned);
        let listed = self.listed().filter(|it| it.is_by_measurement);
        // Pods that are placed by the weights do not fit a gain that replaces the weights.
        if let (Some(judge), Some(start), None) = (&self.judge, self.before_moving(), listed) {
            let mut moves = judge.moves(start, self.listed().map(|it| &it.change));
            let best = moves.iter().position(|it| it.objection.is_none());
            moves.truncate(best.map_or(1, |index| index + 1));
            self.accept(moves);
        }
    }

    fn accept(&mut self, tried: Vec<Suggestion>) {
        for suggestion in tried {
            match suggestion.objection {
                Some((source, result)) => self.objections.push((suggestion.kind, source, result)),
                None => self.suggestions.push(suggestion),
            }
        }
    }

    /// The weights of the clients' bytes, if they beat the decided hints or the opt-in. They would end learning.
    fn pinned_by_bytes(&self, judge: &Judge<'_>, is_overlap_rejected: bool) -> Option<Suggestion> {
        let bytes = self.measured().filter(|it| it.source == Source::Bytes)?;
        let is_needed = !judge.learns() && (bytes.differs || is_overlap_rejected);
        let pinned = is_needed.then(|| judge.pinned(bytes))??;
        let overlap = self
            .overlap
            .as_ref()
            .filter(|it| it.helps || is_overlap_rejected);
        let mut others = bytes
            .decided
            .into_iter()
            .chain(overlap.and_then(|it| it.measured));
        let result = pinned.measured?;
        others.any(|it| judge.is_gain(it, result)).then_some(pinned)
    }

    fn find(&mut self, is_wanted: impl Fn(Severity) -> bool) {
        for rule in RULES.iter().filter(|it| is_wanted(it.severity)) {
            let Some(sentence) = (rule.find)(self) else {
                continue;
            };
            self.suggestions.retain(|it| !(rule.withholds)(it));
            let withholds_all = rule.severity == Severity::Blocks
                || (rule.severity == Severity::Objects && !self.has_advice());
            if withholds_all {
                self.suggestions.retain(|it| it.kind != Kind::Threshold);
            }
            self.findings.push(Finding {
                rule,
                sentence,
                withholds_all,
            });
        }
    }

    /// Adds the steps and the notes that only a full record has.
    pub fn complete(&mut self) {
        if let Some(judge) = &self.judge {
            let moved = self.of(&[Kind::Move]).next().zip(self.before_moving());
            let mut steps = Vec::from_iter(moved.and_then(|(it, start)| judge.spread(it, start)));
            let has_load = self.demand_of(Source::Load).is_some();
            match self.measured() {
                Some(demand) if self.is_overloaded => steps.extend(judge.against_overload(demand)),
                Some(demand) if judge.takes_advice() => {
                    steps.extend(judge.for_hot_zones(demand, has_load));
                }
                _ => {}
            }
            let overlap = self
                .overlap
                .as_ref()
                .filter(|it| it.holds && !self.is_overloaded);
            steps.extend(
                overlap
                    .filter(|_| judge.wants_to_learn())
                    .map(|it| Suggestion {
                        kind: Kind::StartLearning,
                        ..it.clone()
                    }),
            );
            steps.retain(|step| !self.findings.iter().any(|it| (it.rule.withholds)(step)));
            self.suggestions.extend(steps);
        }
        self.find(|it| it == Severity::Note);
    }

    fn of(&self, kinds: &'static [Kind]) -> impl Iterator<Item = &Suggestion> {
        self.suggestions
            .iter()
            .filter(|it| kinds.contains(&it.kind))
    }

    fn demand_of(&self, source: Source) -> Option<&Demand> {
        self.demands.iter().find(|it| it.source == source)
    }

    fn measured(&self) -> Option<&Demand> {
        self.demands.first().filter(|it| it.source.is_measured())
    }

    fn has(&self, severity: Severity) -> bool {
        self.findings.iter().any(|it| it.rule.severity == severity)
    }

    /// A higher threshold allows more load than the plan knows of, so it needs more than a plan and more than one sample.
    fn is_advised(&self, suggestion: &Suggestion) -> bool {
        suggestion.kind != Kind::Threshold || !self.is_weak
    }

    fn has_advice(&self) -> bool {
        let mut all = self.of(&[Kind::Endpoints, Kind::Threshold, Kind::Overlap, Kind::Move]);
        all.any(|it| self.is_advised(it))
    }

    fn is_withheld(&self) -> bool {
        self.findings.iter().any(|it| it.withholds_all)
    }

    /// The changes that give hints, or better hints. An overloaded Service has its steps instead.
    fn for_hints(&self) -> impl Iterator<Item = &Suggestion> {
        let all = self.of(&[Kind::Endpoints, Kind::Threshold, Kind::Overlap]);
        all.filter(|_| !self.is_overloaded)
    }

    /// The command that a list of gains shows.
    fn listed(&self) -> Option<&Suggestion> {
        self.of(&[Kind::Overlap]).find(|it| it.helps)
    }

    /// The placement that a list of gains shows. One that costs availability is no gain.
    fn listed_move(&self) -> Option<&Suggestion> {
        self.of(&[Kind::Move]).find(|it| !it.change.concentrates())
    }

    fn before_moving(&self) -> Option<Quality> {
        self.listed().map(|it| it.outcome).or(self.current)
    }

    /// The result with Overlap, even if that is no gain.
    fn with_overlap(&self) -> Option<Quality> {
        let judge = self
            .judge
            .as_ref()
            .filter(|_| !self.is_withheld() && !self.is_overloaded)?;
        if judge.uses_overlap() {
            return self.current.filter(|_| self.run.overall.reason.is_none());
        }
        let overlap = self.overlap.as_ref().filter(|it| it.objection.is_none());
        overlap.map(|it| it.outcome)
    }

    /// The planned result at each threshold, and the present one. Empty if no threshold could help.
    fn thresholds(&self) -> (Vec<TradeOff>, Option<TradeOff>) {
        let (reason, threshold) = (self.run.overall.reason.as_ref(), self.run.threshold());
        let may_help = reason.is_none_or(|it| may_have_remedy(it) && !self.is_futile());
        let judge = self.judge.as_ref();
        let Some(judge) = judge.filter(|_| may_help && !self.is_withheld() && !self.is_overloaded)
        else {
            return (Vec::new(), None);
        };
        let current = reason
            .is_none()
            .then(|| TradeOff::current(&judge.trial, judge.current, threshold));
        (
            remedy::trade_offs(&judge.trial, current, threshold),
            current,
        )
    }

    /// Whether hints can't help the Service.
    pub fn is_futile(&self) -> bool {
        self.has(Severity::Futile)
    }

    /// Whether the general advice in the message of a reason could mislead.
    pub fn overrules_reason(&self) -> bool {
        let mut remedies = self.for_hints();
        self.is_overloaded
            || self.is_withheld()
            || self.is_futile()
            || !self.objections.is_empty()
            || remedies.any(|it| it.is_by_measurement)
    }

    /// The most important finding in a few words.
    pub fn brief_finding(&self) -> Option<&'static str> {
        let shown = self
            .findings
            .iter()
            .filter(|it| it.rule.severity != Severity::Caveat);
        Some(shown.min_by_key(|it| !it.withholds_all)?.rule.summary)
    }

    /// The advice in a few words. `needs_hints` if the Service is opted in and gets none.
    pub fn brief(&self, needs_hints: bool) -> Option<String> {
        let advised: Vec<_> = self.for_hints().filter(|it| self.is_advised(it)).collect();
        let moved = self.listed_move().filter(|_| !self.is_overloaded);
        // Moving pods gives more than Overlap alone. If it needs Overlap, that comes first.
        if let Some(moved) = moved.filter(|it| it.change.opt_in.is_none() || advised.is_empty()) {
            return Some(moved.brief(false));
        }
        Some(match advised[..] {
            [only] if needs_hints => format!("needs {}", only.brief(true)),
            [first, .., last] if needs_hints => {
                format!("needs {}, or {}", first.brief(true), last.brief(true))
            }
            _ => advised.last()?.brief(false),
        })
    }
}

impl output::DoubtReport {
    pub(super) fn is_about_failing_zone(&self) -> bool {
        self.kind == findings::FAILING_ZONE
    }

    pub(super) fn is_about_bypass(&self) -> bool {
        findings::severity(&self.kind) == Some(Severity::Bypass)
    }

    /// Whether it only explains why the remedy with a higher threshold is not advised.
    pub fn is_about_threshold(&self) -> bool {
        findings::severity(&self.kind) == Some(Severity::Caveat)
    }
}
