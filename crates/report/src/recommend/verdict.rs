//! The result of the choice for one Service.

use std::cell::OnceCell;
use std::sync::Arc;

use serde::Serialize;
use zonewise_hints::planner::keep::Quality;
use zonewise_hints::words::Keyword;

use super::change::ServiceChange;
use super::effect::Effect;
use crate::advice::findings::RuleId;
use crate::cost::Credit;
use crate::input::recommended::Action;
use crate::input::survey::Survey;
use crate::input::traffic::Price;
use crate::lists::bypassed::bypass_caveat;
use crate::preview::{NoForecast, PeakLoad};
use crate::records::row::ServiceRow;

pub(super) const OPTED_OUT: &str = "opted out";
pub(super) const AGE_LIMIT: &str = "a limit on their age";
pub(super) const MORE_CPU: &str = "more pods or CPU";

/// Why a Service has no action, where a report must say more than its reason.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WhyNoAction {
    /// It has the hints that it should have.
    Done,
    /// It is in its safe start.
    Starts,
    /// Its settings are complete, and zonewise has yet to act.
    Waits,
    /// It has `PreferSameZone`, and the safety net can't protect it.
    Unprotected,
    /// It has no hints yet, and those that its own settings ask for could fill a pod.
    UnsafeSettings,
    /// Its owner would revert the action that it would get.
    OtherOwner,
    /// The headroom of its pods is unknown, or the input lacks objects.
    NoData,
    /// Larger Services have used up the limit on rewrites.
    RewriteLimit,
}

/// An action, with its reason and its result.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct ActionVerdict {
    pub action: Action,
    pub reason: Keyword,
    /// The rule of the caveat that is the reason, if one is.
    pub caveat: Option<RuleId>,
    pub message: String,
    pub remedy: Option<&'static str>,
    pub change: ServiceChange,
    pub added_rewrites: i64,
    pub why_no_action: Option<WhyNoAction>,
    pub load: Option<PeakLoad>,
    pub assumes_one_thread: bool,
    pub needs_safe_start: bool,
    pub lacks_forecast: bool,
    /// The hints at which the steps from an even load end.
    pub forecast: Option<Quality>,
    /// Whether the forecast lets the load loop raise the default threshold.
    pub raises_threshold: bool,
    /// Whether the Service has the action only because its Namespace gets the annotation.
    pub is_incidental: bool,
    /// Whether the first hints of an inherited Overlap would be unsafe.
    pub could_fill_a_pod: bool,
    /// The traffic in zone after the first step and in the end. `None` stands for the decided
    /// hints.
    pub first_step: Option<f64>,
    pub end: Option<f64>,
}

impl ActionVerdict {
    pub(super) fn none(reason: impl Into<Keyword>, message: impl Into<String>) -> Self {
        Self {
            reason: reason.into(),
            message: message.into(),
            ..Self::default()
        }
    }

    pub(super) fn is_opted_out(&self) -> bool {
        &*self.reason == OPTED_OUT
    }

    pub(super) fn held_back(
        why_no_action: WhyNoAction,
        reason: &'static str,
        message: impl Into<String>,
    ) -> Self {
        Self {
            why_no_action: Some(why_no_action),
            ..Self::none(reason, message)
        }
    }

    pub(super) fn act(
        action: Action,
        change: ServiceChange,
        reason: &'static str,
        message: String,
    ) -> Self {
        Self {
            action,
            change,
            ..Self::none(reason, message)
        }
    }

    /// Says so if the `load` that has held the Service back rests on a guess of its capacity.
    pub(super) fn noting_guess(mut self, load: &PeakLoad) -> Self {
        self.assumes_one_thread = load.assumes_one_thread;
        if load.assumes_one_thread {
            self.message.push_str(
                " This assumes that the pods have one thread. If they can use several cores, set \
                 cpu.zonewise.dev/threads=several or zonewise.dev/cpu-capacity.",
            );
        } else if load.is_capacity_assumed {
            self.message.push_str(
                " The pods have no CPU limit, so their capacity is a guess. If they can use more, \
                 set zonewise.dev/cpu-capacity.",
            );
        }
        self
    }
}

/// The verdict on one Service.
pub(super) struct Choice {
    pub service: Arc<str>,
    /// That of the address type with the most ready endpoints.
    pub row: ServiceRow,
    /// Those of all address types.
    pub rows: Vec<ServiceRow>,
    /// Set once a rule has asked for it.
    pub load: OnceCell<Result<PeakLoad, NoForecast>>,
    pub verdict: ActionVerdict,
    pub effect: Effect,
    /// Whether it can't be judged, because an object is missing from the input, or malformed.
    pub lacks_input: bool,
    /// The traffic in zone with the action that only a guess has ruled out.
    pub if_overruled: Option<Steps>,
    /// The part of all CPU that its pods use, as far as they count in no share.
    pub left_out: f64,
    pub threads_gain: Option<ThreadsGain>,
    pub threshold_gain: Option<ThresholdGain>,
    pub credit: Credit,
}

impl Choice {
    /// The load of its pods, if that is known. The `survey` is the one that it was chosen from.
    pub(super) fn measure(&self, survey: &Survey<'_>) -> Option<&PeakLoad> {
        let measure = || PeakLoad::measure(survey, &self.service);
        self.load.get_or_init(measure).as_ref().ok()
    }

    /// Whether the plan's annotation applies the action.
    pub(super) fn is_by_annotation(&self) -> bool {
        self.effect.gives_overlap()
            || (self.effect == Effect::Net && self.verdict.action == Action::SafetyNet)
    }

    /// `None` if the Service has no share in zone, for example because it is headless.
    pub(super) fn in_zone(&self) -> Option<Steps> {
        let planned = self.planned()?;
        if bypass_caveat(&self.row).is_none() {
            return Some(planned);
        }
        let unhinted = self.row.without_hints.in_zone_share?;
        Some(Steps {
            now: unhinted,
            first_step: unhinted,
            end: unhinted,
        })
    }

    /// The dollars a month for the part of its `bytes` a second that crosses zones.
    pub(super) fn cost_of(&self, bytes: f64, price: Price) -> Option<Steps> {
        let all = price.monthly(bytes);
        let mut cost = Steps::default();
        cost.add(self.in_zone()?, |it| all * (1.0 - it).max(0.0));
        Some(cost)
    }

    /// The same for the estimate of its bytes. `None` if no byte counts, as for a gateway.
    pub(super) fn monthly_cost(&self, survey: &Survey<'_>) -> Option<Steps> {
        let bytes = survey.traffic?.bytes(&self.service)?;
        if bytes.served <= 0.0 {
            return None;
        }
        self.cost_of(bytes.served, Price(bytes.report.price_per_gb))
    }

    /// The other end, for traffic that may bypass hints.
    pub(super) fn in_zone_if_followed(&self) -> Option<Steps> {
        match self.if_overruled {
            Some(steps) if bypass_caveat(&self.row).is_some() => Some(steps),
            _ => self.planned(),
        }
    }

    fn planned(&self) -> Option<Steps> {
        if !self.row.can_have_cost() {
            return None;
        }
        let mut now = self.row.now.in_zone_share?;
        let mut decided = self.row.planned_in_zone?;
        if self.row.ignored_hints_caveat().is_some() {
            now = self.row.without_hints.in_zone_share?;
            decided = now;
        }
        let first_step = self.verdict.first_step.unwrap_or(decided);
        Some(Steps {
            now,
            first_step,
            end: self.verdict.end.unwrap_or(first_step),
        })
    }
}

/// One figure for each step on the way.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Steps {
    /// With the stored hints.
    pub now: f64,
    /// Once zonewise runs, and the actions are applied.
    pub first_step: f64,
    /// Once the load loop has narrowed its spreads too.
    pub end: f64,
}

impl Steps {
    /// Adds a `figure` of each step of the `other`.
    pub fn add(&mut self, other: Self, figure: impl Fn(f64) -> f64) {
        self.now += figure(other.now);
        self.first_step += figure(other.first_step);
        self.end += figure(other.end);
    }
}

/// What the statement that a Service speaks HTTP/1.1 would add to the figures in the end.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ProtocolGain {
    /// The shell command that states it.
    pub command: String,
    /// The part of the Service's traffic that would also stay in zone.
    pub in_zone: f64,
    /// The dollars a month that this would save. `None` without bytes.
    pub monthly_saving: Option<f64>,
}

/// What the statement of several threads would add to the figures in the end.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ThreadsGain {
    /// The part of the traffic that would also stay in zone.
    pub in_zone: f64,
    /// The dollars a month that this would save. `None` without bytes.
    pub monthly_saving: Option<f64>,
}

/// What a threshold above the default limit would add to the figures in the end.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ThresholdGain {
    /// The value for `zonewise.dev/overload-threshold`, as a fraction.
    pub threshold: f64,
    /// The part of the Service's traffic that would also stay in zone.
    pub in_zone: f64,
    /// The dollars a month that this would save. `None` without bytes.
    pub monthly_saving: Option<f64>,
}

impl ThreadsGain {
    /// Adds the `gain` of a Service that has this `share` of all traffic.
    pub(super) fn add(&mut self, gain: Self, share: f64) {
        self.in_zone += share * gain.in_zone;
        if let Some(saving) = gain.monthly_saving {
            *self.monthly_saving.get_or_insert_default() += saving;
        }
    }
}
