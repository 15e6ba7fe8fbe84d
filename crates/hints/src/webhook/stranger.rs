//! Tells a *stranger* from a caller that knows the object of its review.
//!
//! Any pod can send a made-up review, and the answer could show it a Service's weights. But only
//! who may read an object knows its UID. So an answer uses what the cache has about a Service or a
//! Namespace only if the review has the UID of the very object that it concerns.
//!
//! Objects from files may lack UIDs, and then have nothing to compare.

use serde::Deserialize;

use super::review::Request;
use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::parse::wire::Wire as _;
use crate::cluster::store::{Cluster, ServiceState};

/// The `reason` label in metrics for the review of a stranger.
pub(super) const MISSING_UID: &str = "MissingUid";

#[derive(Deserialize)]
struct Owner {
    uid: Box<str>,
}

/// Whether the review of a slice has the UID of that slice in its old object, or that of the
/// Service as an owner. `state` is that of the Service which the new slice names.
pub(super) fn knows_slice(request: &Request<'_>, state: Option<&ServiceState>) -> bool {
    let Some(state) = state.filter(|it| has_uids(it)) else {
        return true;
    };
    let old = request.stored().and_then(|it| it.metadata());
    if let Some(cached) = old.and_then(|it| state.slices.get(it.name.text()?))
        && cached.uid == NameHash::of_present(old_uid(request))
    {
        return true;
    }
    let list = request.object.owner_references().unwrap_or_default();
    let owners: Vec<Owner> = serde_json::from_str(list).unwrap_or_default();
    owners.iter().any(|it| is_uid_of(state, Some(&it.uid)))
}

/// Whether the review of the Service `namespace/name` has its UID in the old object. No review
/// that creates a Service has it.
pub(super) fn knows_service(request: &Request<'_>, cluster: &Cluster, name: &str) -> bool {
    match cluster.service(name) {
        Some(state) if has_uids(&state) => is_uid_of(&state, old_uid(request)),
        // The answer would still show the annotations of the Namespace.
        _ => !cluster.has_uids(),
    }
}

/// Whether the review of a Namespace has its UID in the old object.
pub(super) fn knows_namespace(request: &Request<'_>, cluster: &Cluster, name: &str) -> bool {
    match cluster.namespace_uid(name) {
        Some(uid) => Some(uid) == NameHash::of_present(old_uid(request)),
        None => !cluster.has_uids(),
    }
}

/// Only slices remain of a Service that was deleted, or that is not cached yet.
fn has_uids(state: &ServiceState) -> bool {
    match &state.uid {
        Some(uid) => !uid.is_empty(),
        None => state.slices.iter().any(|it| it.uid.is_some()),
    }
}

/// The hashes have a secret key, so the time of their comparison gives no part of the UID away.
fn is_uid_of(state: &ServiceState, uid: Option<&str>) -> bool {
    let own = NameHash::of_present(state.uid.as_deref());
    own.is_some() && own == NameHash::of_present(uid)
}

/// The old object of any kind is read as a slice, and has the same metadata.
fn old_uid<'a>(request: &'a Request<'_>) -> Option<&'a str> {
    request.stored()?.metadata()?.uid.text()
}
