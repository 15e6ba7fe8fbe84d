//! Validates the hints of a slice after mutation.

use super::{Fault, SkipReason, check_applies};
use crate::cluster::metadata::weights::StoredWeights;
use crate::cluster::parse::loose::{Loose, Text};
use crate::cluster::parse::wire::EndpointSlice;
use crate::cluster::records::slice::{self, AddressType, SliceRecord};
use crate::cluster::store::Cluster;
use crate::decide::Snapshot;
use crate::decide::pipeline::validation::{HintFault, validate_hints};
use crate::decide::policy::Policy;
use crate::decide::policy::effective::params_for;
use crate::planner::reason::ReasonName;
use crate::settings::Settings;
use crate::webhook::review::{Operation, Request};
use crate::webhook::stranger::{MISSING_UID, knows_slice};
use crate::words;

/// Validates a slice if its Service is opted in.
pub(super) fn faults(
    request: &Request<'_>,
    object: &EndpointSlice<Text<'_>>,
    cluster: &Cluster,
    settings: &Settings,
) -> Result<Vec<Fault>, SkipReason> {
    let not_opted_in = SkipReason(ReasonName::NotOptedIn.as_str());
    let service = slice::service_in(request.namespace(), object).ok_or(not_opted_in)?;
    let cached = Snapshot::take(cluster, Some(&service));
    if !knows_slice(request, cached.service().map(|it| &**it)) {
        return Err(SkipReason(MISSING_UID));
    }
    check_applies(&cached, &service, settings)?;
    // The cache can lag behind the API server, so either version of the slice may have newer weights.
    let snapshot = cached
        .with_weights(StoredWeights::read(object))
        .with_weights(request.stored().and_then(StoredWeights::read));
    if params_for(&snapshot, &service, settings).is_none() {
        return Err(not_opted_in);
    }
    let policy = Policy::of(&snapshot, &service, settings);
    let slice = SliceRecord::read(object);
    if slice.address_type == AddressType::Other {
        return Err(SkipReason(ReasonName::UnsupportedAddressType.as_str()));
    }

    // Deny only edits to the hints of otherwise unchanged endpoints. A create may restore a backup, and a user who
    // changes endpoints can't know which hints they need.
    let is_new = request.operation() == Operation::Update
        && request.object.changes_only_hints_of(&request.old_object);

    let mut faults = Vec::new();
    for fault in validate_hints(&snapshot, &slice, &policy, settings) {
        faults.push(Fault {
            reason: (&fault).into(),
            sentence: sentence(&fault, object),
            is_new,
        });
    }
    if let Some(sentence) = hinted_for_nodes(object) {
        faults.push(Fault {
            reason: "NodeHints",
            sentence,
            is_new,
        });
    }
    Ok(faults)
}

/// Reports node hints, because kube-proxy prefers them to zone hints.
fn hinted_for_nodes(object: &EndpointSlice<Text<'_>>) -> Option<String> {
    let endpoint = object
        .endpoints()
        .find(|endpoint| endpoint.has_node_hints())?;
    let address = endpoint.address().unwrap_or_default();
    Some(format!(
        "endpoint {address} is hinted for nodes: they send it all their traffic, so its load has no ceiling"
    ))
}

fn sentence(fault: &HintFault, object: &EndpointSlice<Text<'_>>) -> String {
    match fault {
        HintFault::Partial { unhinted, ready } => {
            let verb = if *unhinted == 1 { "has" } else { "have" };
            let ready = words::count(*ready, "ready endpoint");
            format!("{unhinted} of {ready} {verb} no zone hint, so kube-proxy ignores all hints")
        }
        HintFault::ZoneWithoutCapacity { endpoint, hint } => {
            let (address, zone) = address_and_zone(object, *endpoint, *hint);
            format!("endpoint {address} is hinted for zone {zone}, which has no counted nodes")
        }
        HintFault::NotReadyAlone { endpoint, hint } => {
            let (address, zone) = address_and_zone(object, *endpoint, *hint);
            format!(
                "endpoint {address} is not ready and hinted for zone {zone}, which no ready endpoint serves: Cilium up to \
                 1.20.1 would have no usable endpoint there"
            )
        }
        HintFault::Overloaded(overloaded) => overloaded.message(),
    }
}

/// `endpoint` is an index into the slice, and `hint` is an index into that endpoint's zone hints.
fn address_and_zone<'o>(
    object: &'o EndpointSlice<Text<'_>>,
    endpoint: usize,
    hint: usize,
) -> (&'o str, &'o str) {
    let endpoint = object.endpoints.items().get(endpoint).and_then(Loose::get);
    let address = endpoint.and_then(|endpoint| endpoint.address());
    let zone = endpoint.and_then(|endpoint| endpoint.zone_hints().nth(hint));
    (address.unwrap_or_default(), zone.unwrap_or_default())
}
