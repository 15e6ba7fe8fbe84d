//! What the hints of a Service have reached, and what holds the rest of its traffic.

use zonewise_hints::cluster::metadata::annotations::SPREAD;
use zonewise_hints::planner::counts::ratio;
use zonewise_hints::trials::MIN_CHANGE;
use zonewise_hints::words::{sentence, share};

use super::{Subject, fine};
use crate::facts::weights::WeightsSource;
use crate::recommend::verdict::{ActionVerdict, WhyNoAction};
use crate::trials::figures::ZoneReport;

impl Subject<'_> {
    /// The verdict on a Service that has its planned hints, and no problem.
    pub(super) fn reached(&self) -> ActionVerdict {
        let in_zone = self.row.planned_in_zone;
        let keep = match self.row.uncounted_in_zone {
            Some(_) => "are planned to keep",
            None => "keep",
        };
        let reached = format!("Its hints {keep} {} in zone.", share(in_zone));
        // The planner leaves hints alone that are this near to a better plan.
        let enough = 1.0 - self.survey.settings.keep.in_zone;
        if in_zone.is_none_or(|it| it >= enough) {
            return fine(reached);
        }

        let spread = self.snapshot.fixed_spread();
        if spread > 0 && self.uses_overlap && self.gains_without_spread() {
            let message = format!("{reached} {SPREAD} is {spread}%, which holds the rest.");
            return ActionVerdict::held_back(
                WhyNoAction::Done,
                "its spread holds the rest",
                message,
            );
        }
        let Some(shortage) = self.shortage() else {
            return fine(format!("{reached} Keeping more would overload a pod."));
        };
        let mut message = format!("{reached} {shortage}");
        if let Some(placement) = &self.row.placement {
            message = format!("{message} {}", sentence(&placement.summary));
        }
        ActionVerdict {
            remedy: Some("more pods in that zone"),
            ..ActionVerdict::held_back(WhyNoAction::Done, "a zone borrows pods", message)
        }
    }

    fn gains_without_spread(&self) -> bool {
        let now = self.row.planned_in_zone.unwrap_or(1.0);
        let plan = self.trial.plan(0);
        plan.is_some_and(|it| it.quality.in_zone - now >= MIN_CHANGE)
    }

    /// A sentence about the zone whose share of the traffic most exceeds its share of the pods.
    fn shortage(&self) -> Option<String> {
        let record = self.full_record(self.survey)?;
        let pods = self.row.ready_endpoints;
        let excess = |zone: &ZoneReport| zone.share - ratio(zone.endpoints as u64, pods as u64);
        let zones = record.zones.iter().filter(|zone| excess(zone) > 0.0);
        let zone = zones.max_by(|one, other| excess(one).total_cmp(&excess(other)))?;
        let source = match record.weights.source {
            WeightsSource::Stored if record.weights.learns => "the measured load",
            WeightsSource::Stored | WeightsSource::Callers => "its callers",
            WeightsSource::ZoneWeights => "its zone-weights",
            WeightsSource::Capacity => "the nodes' capacity",
        };
        Some(format!(
            "By {source}, {} sends {} of the traffic, but has only {} of the {pods} pods. So the \
             rest goes to other zones.",
            zone.name,
            share(Some(zone.share)),
            zone.endpoints
        ))
    }
}
