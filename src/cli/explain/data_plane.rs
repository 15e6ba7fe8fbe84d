//! Warns if the data plane ignores hints or could not be read.

use std::collections::BTreeSet;

use super::{ExplainArgs, ExplainOutput};
use crate::check::data_plane::Detection;
use crate::check::report::Finding;
use crate::check::versions::{self, Version};
use crate::cli::warn;
use zonewise_core::internal::{IgnoringNodes, Requirement, has_unseen_opt_in};
use zonewise_core::report::ServiceRow;

const UNKNOWN: &str = "the data plane is unknown, so it may ignore hints";

impl ExplainArgs {
    fn asks_for_net(&self) -> bool {
        self.decisions.cluster_options().safety_net
    }

    /// Whether the user asks which Services to change.
    fn wants_steps(&self) -> bool {
        self.services.has_gains()
            || matches!(self.output, ExplainOutput::Patch)
            || self.asks_for_net()
    }

    /// Whether the output can advise a change. The long form has the remedies of each Service.
    fn may_advise(&self) -> bool {
        self.wants_steps() || (self.is_text() && !self.is_list())
    }
}

impl Detection {
    /// Whether a node refuses connections if no hint names its zone.
    pub(super) fn refuses_unnamed_zones(&self) -> bool {
        self.0.as_ref().is_ok_and(|it| it.refuses_unnamed_zones)
    }

    /// The value of `trafficDistribution` that keeps traffic in its zone, if there is one. No API
    /// server is older than the oldest `kubelet`. All that know the field accept its older name.
    pub(super) fn same_zone_field(&self, kubelet: Option<Version>) -> Option<&'static str> {
        // A guess has advice if it found no data plane that it knows.
        let is_kube_proxy = self.0.as_ref().is_ok_and(|guess| {
            !guess.is_replacement && guess.unread.is_none() && guess.finding.advice.is_none()
        });
        match kubelet {
            Some(version) if version < versions::TRAFFIC_DISTRIBUTION => None,
            Some(version) if version >= versions::PREFER_SAME && is_kube_proxy => {
                Some("PreferSameZone")
            }
            _ => Some("PreferClose"),
        }
    }

    /// It reads the `rows` only if the data plane needs a setting on each Service. The risks of a
    /// data plane that follows hints are printed only beside advice.
    pub(super) fn announce(&self, rows: impl Iterator<Item = ServiceRow>, args: &ExplainArgs) {
        if let Some(error) = self.unread()
            && (args.wants_steps() || self.has_failed())
        {
            warn(&format!("{UNKNOWN}: {error}"));
        }
        let Ok(guess) = &self.0 else {
            return;
        };
        let mut findings = Vec::new();
        if guess.ignoring != IgnoringNodes::None {
            findings.push(guess.finding.clone());
        } else if let Some(advice) = &guess.finding.advice {
            if guess.is_replacement && args.may_advise() {
                warn(&format!("{}. Fix: {advice}", guess.finding.message));
            } else if args.asks_for_net() {
                let cause = if args.files.is_empty() {
                    "no DaemonSet shows it. zonewise check says more"
                } else {
                    "no DaemonSet shows it. The files should include all DaemonSets"
                };
                warn(&format!("{UNKNOWN}: {cause}"));
            }
        }
        if let Some(needs) = &guess.needs {
            let missed = rows.filter(has_unseen_opt_in);
            let names: BTreeSet<String> = missed.map(|row| row.key()).collect();
            if !names.is_empty() {
                let mut finding = needs.unmet_by(names.into_iter().collect());
                if needs.requirement == Requirement::Auto {
                    finding =
                        finding.noting("with Auto, hints can overload pods while zonewise is down");
                }
                findings.push(finding);
            }
        }

        let Some(finding) = findings.into_iter().reduce(Finding::and) else {
            return;
        };
        let effect = match guess.ignoring {
            IgnoringNodes::None => "The hints of these Services save nothing",
            IgnoringNodes::Some | IgnoringNodes::Unknown => "No share or gain below is firm",
            IgnoringNodes::All => "Hints save nothing, and no gain below is firm",
        };
        let advice = finding.advice.unwrap_or_default();
        warn(&format!("{}. {effect}. Fix: {advice}", finding.message));
    }
}
