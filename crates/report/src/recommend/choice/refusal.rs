//! Words why new hints would not help a Service, or why no plan for it can be trusted.

use zonewise_hints::cluster::facts::suitability::Objection;
use zonewise_hints::decide::policy::headroom::NET_TARGET;
use zonewise_hints::planner::reason::{Reason, Skip};
use zonewise_hints::words::{sentence, share};
use zonewise_load::fits_one_pod;

use super::{IGNORED, Subject};
use crate::advice::findings::{KAFKA, code_of};
use crate::advice::output::DoubtReport;
use crate::preview::outlook::keeps_only_grpc;
use crate::recommend::verdict::{AGE_LIMIT, ActionVerdict};

impl Subject<'_> {
    /// The verdict on a Service that may not get Overlap.
    pub(super) fn refusal(&self) -> Option<ActionVerdict> {
        if let Some(verdict) = self.too_many_zones(false) {
            return Some(verdict);
        }
        if let Some(blocker) = self.row.doubts.iter().find(|it| it.withholds_advice) {
            return Some(self.by_caveat(blocker));
        }
        self.objections.iter().find_map(|it| self.by_objection(it))
    }

    /// The verdict on a Service whose CPU may not show its headroom.
    pub(super) fn limited_by_device(&self) -> Option<ActionVerdict> {
        let mut all = self.objections.iter();
        let device =
            all.find(|it| matches!(it, Objection::Accelerator | Objection::ResourceClaim))?;
        let message = self.in_full(self.caveat_of(device)?);
        Some(ActionVerdict::none("CPU may not be its limit", message))
    }

    /// Each action makes pods stop serving a zone: at once, in steps, or when a borrowing ends.
    pub(super) fn resets(&self) -> Option<ActionVerdict> {
        let remedy = self.objections.iter().find_map(|it| match it {
            Objection::Resets(remedy) => Some(remedy),
            _ => None,
        })?;
        let message = format!(
            "The data plane resets a zone's open TCP connections to a pod that stops serving that \
             zone, so new hints would break requests. To end the resets, {remedy}."
        );
        Some(ActionVerdict::none(
            "hints would reset connections",
            message,
        ))
    }

    fn by_objection(&self, objection: &Objection) -> Option<ActionVerdict> {
        objection.skip()?;
        match objection {
            // These withdraw any action, so the report can say whether there would be one.
            Objection::Owner(_) | Objection::Resets(_) => None,
            // The opt-in is what makes the data plane see the hints that the owner has asked for.
            Objection::UnseenOptIn if self.row.has_unseen_opt_in() => None,
            Objection::UnseenOptIn | Objection::IgnoredHints(_) => {
                let caveat = self.caveat_of(objection)?;
                let message = format!("{} {}", sentence(&caveat.summary), self.in_full(caveat));
                Some(ActionVerdict::none(IGNORED, message))
            }
            Objection::OpenConnections => match self.row.caveat(KAFKA) {
                Some(kafka) => Some(self.by_caveat(kafka)),
                None => Some(self.open_connections()),
            },
            Objection::SessionAffinity => Some(ActionVerdict::none(
                "session affinity",
                "New hints would move clients that rely on keeping their pod.",
            )),
            Objection::Machines => Some(ActionVerdict::none(
                Skip::Machines.brief(),
                "Its endpoints are not pods, so zonewise can't measure whether hints overload them.",
            )),
            Objection::Standby => Some(ActionVerdict::none(
                Skip::Standby.brief(),
                "Some of its pods work while others are idle. If only an elected pod listens, \
                 hints would cut zones off from it. If clients keep their connections, first limit \
                 their age, as in docs/connections.md.",
            )),
            Objection::FullPod => Some(ActionVerdict::none(
                Skip::FullPod.brief(),
                Reason::Skipped(Skip::FullPod).message(),
            )),
            Objection::UnknownProtocol => Some(ActionVerdict::none(
                Skip::UnknownProtocol.brief(),
                "Nothing that was read shows HTTP/1.1. Its connections may stay \
                 open, and hints can't move those away from a full pod.",
            )),
            Objection::RefusedZone => Some(ActionVerdict::none(
                "a zone has no pod",
                "The data plane can refuse the clients in a zone without pods, once the Service \
                 has hints.",
            )),
            _ => Some(self.by_caveat(self.caveat_of(objection)?)),
        }
    }

    fn caveat_of(&self, objection: &Objection) -> Option<&DoubtReport> {
        self.row.caveat(code_of(objection)?)
    }

    fn by_caveat(&self, caveat: &DoubtReport) -> ActionVerdict {
        ActionVerdict {
            caveat: caveat.rule,
            ..ActionVerdict::none(caveat.summary.clone(), self.in_full(caveat))
        }
    }

    fn open_connections(&self) -> ActionVerdict {
        let mut message = String::from(
            "A port suggests connections that stay open, as with gRPC or a database. Hints can't \
             move those away from a full pod, so first limit their age to about a minute, as in \
             docs/connections.md.",
        );
        if let Some(obstacle) = self.obstacle_to_grpc() {
            message = format!("{message} {obstacle}");
        }
        ActionVerdict {
            remedy: Some(AGE_LIMIT),
            ..ActionVerdict::none("open connections", message)
        }
    }

    /// Why the exception for a small gRPC Service does not apply, as a sentence.
    fn obstacle_to_grpc(&self) -> Option<String> {
        if self.survey.platform.broken_connections.affect(self.state) {
            let risk = "The data plane may also break open connections when hints change. \
                        zonewise also assumes this if it may not list DaemonSets.";
            return Some(risk.into());
        }
        if !keeps_only_grpc(self.state) {
            return None;
        }
        let state = match self.measure() {
            Ok(load) if load.is_idle => "Its pods are idle, so that is unknown".to_owned(),
            // Another rule is in the way.
            Ok(load) if fits_one_pod(self.in_one_pod(&load) / NET_TARGET) => return None,
            Ok(load) => format!("It would be at {}", share(Some(self.in_one_pod(&load)))),
            Err(why) => {
                let cause = why.cause(self.survey.platform.is_from_files);
                format!("That is unknown, because {cause}")
            }
        };
        let target = share(Some(NET_TARGET));
        Some(format!(
            "For gRPC, it can be enough that one pod would stay under {target} with all of the \
             traffic. {state}."
        ))
    }
}
