//! Checks whether existing hints load an endpoint above the ceiling.
//!
//! The check is exact, because it guards the guarantee. Reports call a pod overloaded only beyond a margin (`load::is_overload`).

use std::sync::Arc;

use crate::cluster::records::slice::HintSet;
use crate::decide::merge::merged::{Merged, Port};
use crate::planner::allocation::Threshold;
use crate::planner::evaluation::Evaluation;
use crate::planner::kube_proxy::follows_hints;
use crate::planner::reason::{Overload, percent};
use crate::planner::zone_set::ZoneSet;
use crate::words;

/// Describes hints that load an endpoint above the ceiling.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Overloaded {
    /// The affected port, if ports have different endpoints.
    pub port: Option<Box<str>>,
    /// The busiest endpoint's load above the average.
    pub worst_overload: Overload,
    /// The allowed overload.
    pub threshold: Threshold,
    /// A zone with too few endpoints; `None` if several zones together cause the overload.
    pub short: Option<ShortZone>,
}

/// A zone with too few hinted endpoints.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ShortZone {
    /// The zone name.
    pub zone: Arc<str>,
    /// The number of endpoints hinted for the zone.
    pub hinted: u32,
    /// The number of endpoints that the zone needs.
    pub minimum: u32,
    /// The number of ready endpoints in all zones.
    pub endpoints: u32,
}

impl Overloaded {
    /// One sentence, without its full stop.
    pub fn message(&self) -> String {
        let port = words::behind_port(self.port.as_deref());
        let load = format!(
            "an endpoint{port} would carry {} above the average ({} is allowed)",
            self.worst_overload.percent(),
            percent(self.threshold)
        );
        let Some(short) = &self.short else {
            return load;
        };
        let endpoints = words::count(short.endpoints as usize, "endpoint");
        format!(
            "{load}: {} has {} of {endpoints} and needs {}",
            short.zone, short.hinted, short.minimum
        )
    }
}

/// The hint of each endpoint behind `port`, if it has endpoints and kube-proxy follows their hints. Among duplicates,
/// the one in the slice `preferred` counts.
pub(in crate::decide) fn followed_hints<'a>(
    merged: &Merged<'a>,
    port: &Port<'_>,
    preferred: Option<usize>,
) -> Option<Vec<&'a HintSet>> {
    let hint_of = |backend| {
        let mut duplicates = merged.set.usable(backend);
        match duplicates.find(|entry| Some(entry.slice) == preferred) {
            Some(entry) => &entry.record.hints,
            None => merged.stored(backend, None),
        }
    };
    let hints: Vec<&HintSet> = port.backends().map(hint_of).collect();

    let is_followed = follows_hints(hints.iter().map(|hint| **hint != HintSet::Empty));
    if !is_followed || hints.is_empty() {
        return None;
    }
    Some(hints)
}

/// The traffic under the [`followed_hints`] of `port`.
pub(in crate::decide) fn evaluate_followed<'a>(
    merged: &Merged<'a>,
    port: &Port<'_>,
    preferred: Option<usize>,
) -> Option<Evaluation<'a>> {
    let hints = followed_hints(merged, port, preferred)?.into_iter();
    let hints: Vec<ZoneSet> = hints.map(|it| merged.zones.zone_set(it)).collect();
    Some(merged.evaluate(port.members.iter().copied().zip(hints.iter().copied())))
}

/// Checks the [`followed_hints`] of `port`.
pub(in crate::decide) fn find(
    merged: &Merged<'_>,
    port: &Port<'_>,
    preferred: Option<usize>,
) -> Option<Overloaded> {
    let evaluation = evaluate_followed(merged, port, preferred)?;
    let threshold = merged.rules.threshold;
    if evaluation.meets(threshold) {
        return None;
    }

    // Skip zones without hinted endpoints: kube-proxy spreads their traffic over all endpoints.
    let mut short = evaluation.below_minimum(threshold).find(|it| it.hinted > 0);
    // A zone's minimum endpoint count assumes a single region.
    if evaluation.separates_regions() {
        short = None;
    }
    Some(Overloaded {
        port: port.name().map(Into::into),
        worst_overload: Overload::of(evaluation.worst_overload()),
        threshold,
        short: short.map(|short| ShortZone {
            zone: merged.zones.name(short.zone),
            hinted: short.hinted,
            minimum: short.minimum,
            endpoints: evaluation.endpoints(),
        }),
    })
}
