//! Breaches: stored hints that do harm, so that their repair can't wait.
//!
//! A write changes only its own slice, so the webhook can't prevent every breach. Example: three equal zones, and two
//! slices with the hints `a a b c` and `b c`. If the second is deleted, the only endpoint for `b` gets a third of the
//! traffic, which is 33 % above the average.
//!
//! One ready endpoint without a hint makes kube-proxy ignore all hints on its ports. That is a breach only if other zones
//! then use an isolated zone. Its repair is urgent all the same (`priority.rs`).

use std::sync::Arc;

use crate::cluster::records::slice::{AddressType, SliceRecord};
use crate::decide::checks::overloaded::{self, Overloaded};
use crate::decide::checks::{limits, own_zone};
use crate::decide::input::dead_pods::DeadPods;
use crate::decide::input::same_zone::is_hinted_elsewhere;
use crate::decide::input::siblings::{is_ignored, with_siblings};
use crate::decide::input::snapshot::Snapshot;
use crate::decide::merge::groups;
use crate::decide::merge::merged::Merged;
use crate::decide::pipeline::safety_net::keeps_kubernetes_hints;
use crate::decide::pipeline::usable_zones::usable_zones;
use crate::decide::plan::isolation::Isolated;
use crate::decide::policy::{Policy, Terms};
use crate::settings::{Mode, Settings};
use crate::words;

/// The harm that a Service's stored hints do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Breach {
    /// An endpoint's load exceeds the ceiling.
    Overloaded(Overloaded),
    /// The Service says `topology-mode: Auto`, and no hint names a zone with capacity. See
    /// [`names_every_zone`](crate::decide::policy::PlanParams::names_every_zone).
    ZoneNotNamed {
        /// The first such zone.
        zone: Arc<str>,
        /// The affected port, if ports have different endpoints.
        port: Option<Box<str>>,
    },
    /// Another zone uses the endpoints of an isolated zone, although hints can prevent that.
    EntersIsolatedZone {
        /// The isolated zone.
        zone: Arc<str>,
        /// The affected port, if ports have different endpoints.
        port: Option<Box<str>>,
    },
    /// The Service uses Overlap and has node ports, a load balancer or external IPs. An endpoint is hinted only for other
    /// zones, although a hint names its own.
    LosesOwnZone {
        /// The address of the first such endpoint.
        address: Box<str>,
    },
    /// A dead endpoint, as on a NotReady node, serves another zone than its own, or is all that its zone has.
    UsesNotReadyNode {
        /// The address of the first such endpoint.
        address: Box<str>,
    },
}

impl Breach {
    /// Finds the first breach of the Service `name` (`namespace/name`), on any port and address type. It plans only during
    /// an isolation.
    ///
    /// Only an opted-in Service in mode `Active` can have one: zonewise promises nothing for the hints of others.
    pub fn find(snapshot: &Snapshot<'_>, name: &str, settings: &Settings) -> Option<Self> {
        find_in_slices(snapshot, name, settings, |slices, terms| {
            let breach = find_in_plans(snapshot, slices, terms, settings, Self::in_plan);
            if !matches!(breach, Some(Self::EntersIsolatedZone { .. }))
                && slices.iter().any(|slice| slice.has_zone_hints())
                && let Some(dead_pods) = DeadPods::among(snapshot, slices)
                && let Some(address) = dead_pods.in_use()
            {
                let address = address.to_string().into();
                return Some(Self::UsesNotReadyNode { address });
            }
            breach
        })
    }

    /// The first breach among slices that share a plan. Traffic into an isolated zone, on any port, comes before the other kinds.
    fn in_plan(merged: &Merged<'_>) -> Option<Self> {
        let isolated = Isolated::plan(merged);
        if let Some(isolated) = &isolated {
            for port in &merged.ports {
                if let Some(zone) = isolated.entered_zone(port)
                    && Some(zone) != merged.zones.unlent
                {
                    return Some(Self::EntersIsolatedZone {
                        zone: merged.zones.name(zone.into()),
                        port: port.name().map(Into::into),
                    });
                }
            }
        }

        for port in &merged.ports {
            // An isolation outranks the ceiling, so an overload that it needs is no breach.
            if let Some(isolated) = &isolated
                && isolated.allows(merged, port, None)
            {
                continue;
            }
            if let Some(overloaded) = overloaded::find(merged, port, None) {
                return Some(Self::Overloaded(overloaded));
            }
            if merged.rules.requires_names()
                && let Some(zone) = limits::unnamed_zone(merged, port)
            {
                return Some(Self::ZoneNotNamed {
                    zone: merged.zones.name(zone),
                    port: port.name().map(Into::into),
                });
            }
        }
        // The safety net keeps own zones too, but only an exposed Service loses traffic without them.
        if !merged.snapshot.is_exposed() {
            return None;
        }
        let address = own_zone::breach(merged)?.to_string().into();
        Some(Self::LosesOwnZone { address })
    }

    /// One sentence, without its full stop.
    pub fn message(&self) -> String {
        match self {
            Self::Overloaded(overloaded) => overloaded.message(),
            Self::EntersIsolatedZone { zone, port } => format!(
                "other zones use the endpoints{} in zone {zone}, which is isolated",
                words::behind_port(port.as_deref())
            ),
            Self::UsesNotReadyNode { address } => {
                format!(
                    "endpoint {address} fails its probes or has no Ready node, and clients depend on it"
                )
            }
            Self::LosesOwnZone { address } => format!(
                "endpoint {address} is hinted only for other zones, so Calico with eBPF has no backend on its node"
            ),
            Self::ZoneNotNamed { zone, port } => format!(
                "no endpoint{} is hinted for zone {zone}, so ingress-nginx has no backend there",
                words::behind_port(port.as_deref())
            ),
        }
    }
}

/// The first finding of `judge` in the stored hints of the Service `name`, if zonewise is responsible for them.
pub(super) fn find_in_stored<T>(
    snapshot: &Snapshot<'_>,
    name: &str,
    settings: &Settings,
    judge: impl Fn(&Merged<'_>) -> Option<T>,
) -> Option<T> {
    find_in_slices(snapshot, name, settings, |slices, terms| {
        find_in_plans(snapshot, slices, terms, settings, &judge)
    })
}

/// Like [`find_in_stored`]. `judge` gets the slices of each address type, and their terms.
fn find_in_slices<T>(
    snapshot: &Snapshot<'_>,
    name: &str,
    settings: &Settings,
    judge: impl Fn(&[&SliceRecord], &Terms<'_>) -> Option<T>,
) -> Option<T> {
    let state = snapshot.service().filter(|state| state.service.is_some())?;
    let policy = Policy::of(snapshot, name, settings);
    let params = policy.params.as_ref().ok()?;
    if policy.mode != Mode::Active || policy.is_reserved || !snapshot.is_synced() {
        return None;
    }

    // Slices without hints do no harm, except that they let traffic into an isolated zone.
    let is_isolating = !snapshot.capacity().isolation.is_empty();
    let mut address_types = [AddressType::Ipv4, AddressType::Ipv6].into_iter();
    address_types.find_map(|address_type| {
        let first = state.slices.iter().find(|slice| {
            slice.address_type == address_type
                && !is_ignored(slice, settings)
                && (is_isolating || slice.has_zone_hints())
        })?;
        let slices = with_siblings(state, first, settings);
        let terms = policy.for_slices(params, snapshot, &slices, settings);
        let mut endpoints = slices.iter().flat_map(|slice| &slice.endpoints);
        if keeps_kubernetes_hints(snapshot, &slices, &terms.params, &policy)
            && !endpoints.any(is_hinted_elsewhere)
        {
            return None;
        }
        judge(&slices, &terms)
    })
}

/// The first finding of `judge` among `slices`, as a plan sees them.
fn find_in_plans<T>(
    snapshot: &Snapshot<'_>,
    slices: &[&SliceRecord],
    terms: &Terms<'_>,
    settings: &Settings,
    judge: impl Fn(&Merged<'_>) -> Option<T>,
) -> Option<T> {
    let marked = DeadPods::among(snapshot, slices).map(|pods| pods.marked());
    let slices = match &marked {
        Some(marked) => &Vec::from_iter(marked),
        None => slices,
    };

    let rules = terms.rules;
    let zones = usable_zones(snapshot, slices, terms, settings).ok()?;
    let among =
        |slices: &[&SliceRecord]| judge(&Merged::new(snapshot, &zones, rules, slices).ok()?);
    if snapshot.capacity().isolation.is_empty() {
        return among(slices);
    }
    // An isolation applies to each group of slices that has a plan of its own.
    let groups = groups::split(slices, terms.rules.heuristic).ok()?;
    groups.iter().find_map(|group| among(group))
}
