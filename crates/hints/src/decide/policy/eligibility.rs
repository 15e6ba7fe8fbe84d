//! Whether a Service gets a plan and its parameters, and what happens to its hints if not.
//!
//! Without a plan, a slice loses its hints (`Strip`), keeps its stored hints (`Kept`), or stays as
//! it was sent (`Untouched`).

use super::net;
use super::opt_in::OptIn;
use super::params::{PlanParams, merge_params};
use super::precedence::{AnnotationError, invalid_annotation};
use crate::cluster::records::namespace::NamespaceRecord;
use crate::cluster::records::service::{HintsUnused, ServiceRecord};
use crate::cluster::split;
use crate::decide::verdict::NoPlan;
use crate::planner::reason::Reason;
use crate::settings::Settings;

/// Checks for conditions that prevent hints regardless of the opt-in.
pub(super) fn check_eligible(
    name: &str,
    service: &ServiceRecord,
    namespace: Option<&NamespaceRecord>,
) -> Result<(), NoPlan> {
    let malformed = |kind, name: &str, field| {
        let name = name.into();
        NoPlan::kept(Reason::UnreadableObject { kind, name, field })
    };
    if let Some(field) = service.malformed_field {
        return Err(malformed("Service", name, field));
    }
    if let Some(unused) = service.hints_unused {
        return Err(NoPlan::untouched(why_unused(unused)));
    }
    if let Some(field) = namespace.and_then(|namespace| namespace.malformed_field) {
        return Err(malformed("Namespace", split(name).0, field));
    }
    Ok(())
}

fn why_unused(unused: HintsUnused) -> Reason {
    match unused {
        HintsUnused::Headless => Reason::Headless,
        HintsUnused::OtherServiceProxy => Reason::OtherServiceProxy,
        HintsUnused::InternalTrafficPolicyLocal => Reason::InternalTrafficPolicyLocal,
    }
}

/// The parameters of an opted-in Service. For any other, the error says what happens to its hints.
pub(super) fn plan_params(
    name: &str,
    service: &ServiceRecord,
    namespace: Option<&NamespaceRecord>,
    settings: &Settings,
    opt_in: Result<OptIn, AnnotationError>,
) -> Result<PlanParams, NoPlan> {
    let invalid = |error: AnnotationError| invalid_annotation(name, error.owner, &error.invalid);
    let no_plan = match opt_in.map_err(invalid)? {
        OptIn::Heuristic(source, heuristic) => {
            return merge_params(service, namespace, settings, source, heuristic).map_err(invalid);
        }
        OptIn::SafetyNet => return Ok(net::params(service, namespace, settings)),
        // Kubernetes writes its own hints for a `trafficDistribution`. These hints stay.
        OptIn::Disabled if service.traffic_distribution.is_some() => {
            NoPlan::untouched(Reason::OptedOut)
        }
        OptIn::Disabled => NoPlan::strip(Reason::OptedOut),
        OptIn::Other(value) => NoPlan::untouched(Reason::OtherHeuristic { value }),
        OptIn::LeftToKubernetes => NoPlan::untouched(Reason::LeftToKubernetes),
        OptIn::SameNode => NoPlan::untouched(Reason::PreferSameNode),
        OptIn::Unset => NoPlan::untouched(Reason::NotOptedIn),
    };
    Err(no_plan)
}
