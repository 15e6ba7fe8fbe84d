//! In a script, a file or JSON, a name overrules a guess or an owner, but no fact.
//!
//! A route, a headless twin, a port or a resource claim only suggests that hints can't help. The
//! owner knows better, so a named Service gets the action that it would have without those signs.
//! That action records the decision in an annotation, and later reports drop the guesses.

use zonewise_hints::cluster::store::ServiceState;
use zonewise_hints::words::Keyword;

use super::verdict::{ActionVerdict, Choice, WhyNoAction};
use crate::advice::findings::{KAFKA, STAY_OPEN};
use crate::advice::output::DoubtReport;
use crate::input::recommended::Action;
use crate::preview::outlook::stays_open;
use crate::records::row::ServiceRow;

/// The guesses that speak against hints, as lowercase clauses.
pub(super) fn guesses(row: &ServiceRow, state: &ServiceState) -> Vec<Keyword> {
    let caveats = row.doubts.iter().filter(|it| it.is_guess());
    let mut guesses: Vec<Keyword> = caveats.map(|it| it.summary.clone()).collect();
    if stays_open(state) {
        guesses.push(STAY_OPEN.into());
    }
    guesses
}

impl Choice {
    /// This choice has no action, and `overruled` is the choice without the `guesses`.
    pub(super) fn or_overruled(
        mut self,
        mut overruled: Self,
        guesses: &[Keyword],
        may_overrule: bool,
    ) -> Self {
        if overruled.verdict.action == Action::None {
            // A remedy for the guess would not help, so the other obstacle counts.
            let why = overruled.verdict.why_no_action;
            let is_obstacle = !matches!(why, Some(WhyNoAction::NoData | WhyNoAction::Done));
            // Kafka's remedy needs no hints, only brokers in several zones.
            let is_futile = self.row.doubts.iter().any(DoubtReport::is_futile);
            let has_own_remedy = self.row.caveat(KAFKA).is_some() && !is_futile;
            if is_obstacle && !has_own_remedy {
                self.verdict = overruled.verdict;
            } else if may_overrule && overruled.verdict.reason != self.verdict.reason {
                self.verdict = overruled.verdict;
                self.verdict.overruled = guesses.to_vec();
            }
            return self;
        }
        if !may_overrule {
            self.if_overruled = overruled.in_zone();
            let message = &mut self.verdict.message;
            message.push_str(" zonewise only guesses that hints are useless or unsafe here.");
            // The reason names one guess, but a name would overrule all of them.
            if guesses.len() > 1 {
                *message = format!("{message} Its signs: {}.", guesses.join("; "));
            }
            return self;
        }
        overruled.verdict.change.follow_hints();
        overruled.verdict.overruled = guesses.to_vec();
        overruled
    }

    /// The `owner` would revert an action, unless a name overrules that.
    pub(super) fn respecting(mut self, owner: &'static str, may_overrule: bool) -> Self {
        const REVERTS: &str = "Whatever manages this Service would probably revert a change.";
        if self.if_overruled.is_some() {
            self.verdict.message = format!("{} {REVERTS}", self.verdict.message);
        } else if self.verdict.action != Action::None && may_overrule {
            self.verdict.overruled.push(owner.into());
        } else if self.verdict.action != Action::None {
            self.verdict = ActionVerdict::held_back(WhyNoAction::OtherOwner, owner, REVERTS);
        }
        self
    }
}
