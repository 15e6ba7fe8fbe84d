//! In a script, a file or JSON, a name overrules a guess, but no fact.
//!
//! A route, a headless twin, a port or a resource claim only suggests that hints can't help. The
//! owner knows better, so a named Service gets the action that it would have without those signs.
//! That action records the decision in an annotation, and later reports drop the guesses.

use super::verdict::{Action, Choice, WhyNoAction};
use crate::cluster::store::ServiceState;
use crate::report::advice::findings::STAY_OPEN;
use crate::report::preview::outlook::stays_open;
use crate::report::records::row::ServiceRow;
use crate::words::Keyword;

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
            if may_overrule || is_obstacle {
                self.verdict = overruled.verdict;
            }
            return self;
        }
        if !may_overrule {
            self.if_overruled = overruled.in_zone();
            self.verdict.message += " zonewise only guesses that hints can't help.";
            return self;
        }
        let verdict = &mut overruled.verdict;
        verdict.change.follow_hints();
        verdict.message = format!(
            "{} Caveat: {}. Naming the Service has overruled that, so apply the change only if \
             you know better.",
            verdict.message,
            guesses.join("; ")
        );
        verdict.overrules_guess = true;
        overruled
    }
}
