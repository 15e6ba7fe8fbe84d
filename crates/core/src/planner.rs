//! Pure planning logic: no I/O, no async, no clock, no Kubernetes crate.
//!
//! Each file holds one rule and has the rule's name from the documentation:
//!
//! | file | rule |
//! |---|---|
//! | [`quantity`] | how much CPU a text such as `3920m` is |
//! | [`capacity`] | each zone's share of CPU, and which nodes keep it from being known |
//! | [`allocation`] | how many endpoints a zone needs under the overload threshold |
//! | [`auto`] | heuristic Auto: which zone gives endpoints to which |
//! | [`plan`] | from endpoints with zones to endpoints with hints |
//! | [`heuristic`] | which ways to plan there are |
//! | [`keep`] | plans that keep hints, and when they give way to fresh ones |
//! | [`evaluation`] | what hints do to traffic, and whether the guarantee holds |
//! | [`counts`] | counts by zone, fractions |
//! | [`overlap`] | heuristic Overlap: endpoints that serve several zones |
//! | [`prefer_zone`] | heuristic PreferZone: own zones alone |
//! | [`kube_proxy`] | what kube-proxy in a zone does with the hints |
//! | [`reason`] | why there are no hints, in a word and in a sentence |
//! | [`zoneless`] | ready endpoints of no known zone, why, and what to do |
//! | [`zone_set`] | the zones that one endpoint is hinted for |
//! | [`zone_weights`] | weights that a person gives zones |
//! | [`decimal`] | decimals as whole millionths |
//!
//! Zones are indexed in name order, so breaking a tie by index breaks it by name.

pub mod allocation;
pub mod auto;
pub mod capacity;
mod ceiling;
pub mod counts;
pub mod decimal;
pub mod evaluation;
pub mod heuristic;
pub mod keep;
pub mod kube_proxy;
pub mod overlap;
pub mod plan;
pub mod prefer_zone;
pub mod quantity;
pub mod reason;
pub mod zone_set;
pub mod zone_weights;
pub mod zoneless;
