//! A Service that no action would help shows the verdict of `explain`.

use zonewise_hints::planner::reason::ReasonName;
use zonewise_hints::words::share;

use super::{FEW_PODS, Subject, UNPROTECTED, fine};
use crate::advice::findings::INVALID_ANNOTATION;
use crate::recommend::verdict::{AGE_LIMIT, ActionVerdict, MORE_CPU, WhyNoAction};
use crate::records::category::Category;
use crate::records::diagnosis::{Condition, Diagnosis};
use crate::records::trouble::Trouble;
use crate::safety_net::NetState;

impl Subject<'_> {
    /// Whether the pods have a problem that must end before any advice holds.
    pub(super) fn must_recover_first(&self) -> bool {
        match self.row.trouble {
            Some(Trouble::NoReadyPod | Trouble::Flapping) => true,
            Some(Trouble::DeadPods(_)) => self.row.category == Category::Hinted,
            _ => self.uses_overlap && self.row.pressure.is_some(),
        }
    }

    pub(super) fn by_verdict(&self) -> ActionVerdict {
        let Some(diagnosis) = self.diagnosis() else {
            return ActionVerdict::none("no hints are safe", self.full_reason());
        };
        let message = self.with_details(&diagnosis);
        let net = self.row.safety_net.as_deref();
        if net.is_some_and(|it| it.state == NetState::Unprotected) {
            return ActionVerdict::held_back(WhyNoAction::Unprotected, UNPROTECTED, message);
        }
        match diagnosis.state {
            Condition::ShortOfCpu => ActionVerdict {
                remedy: Some(MORE_CPU),
                ..ActionVerdict::none("too busy", message)
            },
            Condition::HintsOverload => ActionVerdict::none("its hints overload a pod", message),
            Condition::HotPod => ActionVerdict::none("a hot pod", message),
            Condition::Problem => self.by_trouble(message),
            _ if net.is_some_and(|it| it.borrowing.is_some()) => {
                ActionVerdict::held_back(WhyNoAction::Done, "it borrows pods", message)
            }
            _ if self.row.changes => waits(message),
            _ if self.row.ready_endpoints == 0 => ActionVerdict::none(FEW_PODS, message),
            _ if net.is_none() && self.row.category != Category::Hinted => {
                ActionVerdict::none("no hints are safe", message)
            }
            Condition::NotMeasured => {
                ActionVerdict::held_back(WhyNoAction::Done, "its headroom is unknown", message)
            }
            Condition::Healthy => self.by_connections().unwrap_or_else(|| fine(message)),
        }
    }

    /// `None` unless its hints could let open connections fill a pod at the peak of its load.
    pub(super) fn by_connections(&self) -> Option<ActionVerdict> {
        let load = self.measure().ok()?.mean_load();
        let message = load.warning(self.row, &self.objections)?;
        Some(ActionVerdict {
            remedy: Some(AGE_LIMIT),
            ..ActionVerdict::held_back(WhyNoAction::Done, "hints on open connections", message)
        })
    }

    fn diagnosis(&self) -> Option<Diagnosis> {
        let mut all = self.runs.iter().zip(self.analyses);
        let (run, analysis) = all.find(|(_, it)| it.row.address_type == self.row.address_type)?;
        analysis.diagnosis(run)
    }

    /// The sentences of the `diagnosis`, and then its command, or what the row says about the hints.
    fn with_details(&self, diagnosis: &Diagnosis) -> String {
        if let Some(command) = &diagnosis.command {
            return format!("{} {command}", diagnosis.message);
        }
        let mut sentences = vec![diagnosis.message.clone()];
        if self.row.category == Category::Hinted && !self.row.changes {
            let keep = match self.row.uncounted_in_zone {
                Some(_) => "are planned to keep",
                None => "keep",
            };
            let in_zone = share(self.row.planned_in_zone);
            sentences.push(format!("Its hints {keep} {in_zone} in zone."));
        }
        match self.row.safety_net.as_deref() {
            Some(net) if net.state == NetState::Unprotected => {
                sentences.push(net.message_with_remedy());
            }
            Some(net) => sentences.push(format!("The safety net covers it. {}", net.message)),
            None if self.row.why.is_empty() => {}
            None => sentences.push(format!("In short: {}.", self.row.why)),
        }
        sentences.join(" ")
    }

    fn by_trouble(&self, message: String) -> ActionVerdict {
        let reason = match self.row.trouble {
            Some(Trouble::NoReadyPod) => Trouble::NO_READY_POD,
            Some(Trouble::Overload) => "a pod is overloaded",
            Some(Trouble::Flapping) => Trouble::FLAPPING,
            Some(Trouble::DeadPods(_)) => "dead pods",
            _ if self.row.changes || self.row.category == Category::Excluded => {
                return waits(message);
            }
            _ if self.row.category == Category::Hinted => "its hints do not suffice",
            _ if self.row.reason_name() == Some(ReasonName::InvalidAnnotation) => {
                INVALID_ANNOTATION
            }
            _ if self.row.category == Category::Kept => "no decision is possible",
            _ => "no hints are safe",
        };
        ActionVerdict::none(reason, message)
    }
}

fn waits(message: String) -> ActionVerdict {
    ActionVerdict::held_back(WhyNoAction::Waits, "waits for its hints", message)
}
