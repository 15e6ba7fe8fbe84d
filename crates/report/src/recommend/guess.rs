//! A guess or an owner keeps a Service from an action, until an annotation overrules that.
//!
//! A route, a headless twin, a port or a resource claim only suggests that hints can't help. Whoever
//! knows better sets `recommend.zonewise.dev/follows-hints`, and all reports then drop the guesses.
//! That annotation overrules no fact, so a refusal offers it only if it would lead to an action.

use zonewise_hints::cluster::facts::suitability::Objection;
use zonewise_hints::cluster::store::ServiceState;
use zonewise_hints::trials::MIN_CHANGE;
use zonewise_hints::words::Keyword;

use super::savings::cost_of_all_bytes;
use super::verdict::{ActionVerdict, Choice, ProtocolGain, WhyNoAction};
use crate::advice::findings::{KAFKA, STAY_OPEN};
use crate::advice::output::DoubtReport;
use crate::input::recommended::Action;
use crate::input::survey::Survey;
use crate::lists::bypassed::bypass_caveat;
use crate::records::row::ServiceRow;

/// The guesses that speak against hints, as lowercase clauses.
pub(super) fn guesses(
    row: &ServiceRow,
    state: &ServiceState,
    objections: &[Objection],
) -> Vec<Keyword> {
    let caveats = row.doubts.iter().filter(|it| it.is_guess());
    let mut guesses: Vec<Keyword> = caveats.map(|it| it.summary.clone()).collect();
    if state.stays_open() {
        guesses.push(STAY_OPEN.into());
    }
    if objections.contains(&Objection::UnknownProtocol) {
        guesses.push("nothing shows HTTP/1.1".into());
    }
    guesses
}

impl Choice {
    /// This choice has no action, and `overruled` is the choice without the `guesses`.
    pub(super) fn noting_guesses(mut self, overruled: Self, guesses: &[Keyword]) -> Self {
        if overruled.verdict.action == Action::None {
            // A remedy for the guess would not help, so the other obstacle counts.
            let why = overruled.verdict.why_no_action;
            let is_obstacle = !matches!(why, Some(WhyNoAction::NoData | WhyNoAction::Done));
            // Kafka's remedy needs no hints, only brokers in several zones.
            let is_futile = self.row.doubts.iter().any(DoubtReport::is_futile);
            let has_own_remedy = self.row.caveat(KAFKA).is_some() && !is_futile;
            if is_obstacle && !has_own_remedy {
                self.verdict = overruled.verdict;
            }
            return self;
        }
        self.if_overruled = overruled.in_zone();
        let message = &mut self.verdict.message;
        message.push_str(" zonewise only guesses that hints are useless or unsafe here.");
        // The reason names one guess, but the annotation would overrule all of them.
        if guesses.len() > 1 {
            *message = format!("{message} Its signs: {}.", guesses.join("; "));
        }
        self
    }

    /// `None` unless the Service would gain from a statement of its protocol alone.
    pub(super) fn protocol_gain(&self, survey: &Survey<'_>) -> Option<ProtocolGain> {
        let steps = self.if_overruled?;
        let in_zone = steps.end - steps.now;
        if in_zone < MIN_CHANGE || bypass_caveat(&self.row).is_some() {
            return None;
        }
        Some(ProtocolGain {
            command: survey.protocol_command(&self.service)?,
            in_zone,
            monthly_saving: cost_of_all_bytes(survey, &self.service).map(|it| it * in_zone),
        })
    }

    /// The `owner` would revert an action.
    pub(super) fn respecting(mut self, owner: &'static str) -> Self {
        const REVERTS: &str = "Whatever manages this Service would probably revert a change.";
        if self.if_overruled.is_some() {
            self.verdict.message = format!("{} {REVERTS}", self.verdict.message);
        } else if self.verdict.action != Action::None {
            self.verdict = ActionVerdict::held_back(WhyNoAction::OtherOwner, owner, REVERTS);
        }
        self
    }
}
