//! Pure planning logic: no I/O, no async, no clock, no Kubernetes crate.
//!
//! Each file implements one rule and is named after it:
//!
//! | file | rule |
//! |---|---|
//! | `quantity` | parses CPU quantities such as `3920m` |
//! | `capacity` | each zone's capacity, and the nodes that lack a zone or CPU |
//! | [`regions`] | the region of each zone, and the load of each region |
//! | [`allocation`] | how many endpoints a zone needs under the overload threshold |
//! | `floor` | how many endpoints a zone keeps under learned weights or a spread |
//! | `auto` | the Auto heuristic: how many endpoints serve each zone |
//! | `plan` | assigns one zone hint to each endpoint |
//! | [`heuristic`] | the list of heuristics |
//! | [`keep`] | when a fresh plan replaces the current hints |
//! | `evaluation` | loads, the in-zone share, and whether the load ceiling holds |
//! | `counts` | per-zone counts and ratios |
//! | `ranking` | the zone with the greatest value, while endpoints move |
//! | `overlap` | the Overlap heuristic: endpoints may serve several zones |
//! | `prefer_zone` | the PreferZone heuristic: endpoints serve their own zone |
//! | `kube_proxy` | how kube-proxy uses hints |
//! | [`reason`] | why a slice gets no hints |
//! | `zoneless` | messages about ready endpoints without a known zone |
//! | `zone_set` | the zones that one endpoint is hinted for |
//! | `zone_weights` | user-defined zone weights |
//! | `decimal` | parses decimals into millionths |
//! | `entries` | splits the lists in annotations |
//!
//! Zones are indexed in name order, so breaking a tie by index breaks it by name.
//!
//! | term | meaning |
//! |---|---|
//! | counted node | a Ready node outside the control plane that does not run Windows and matches `--capacity-node-selector` |
//! | capacity | the allocatable CPU of a zone's counted nodes; with `--capacity nodes`, their number |
//! | overload | how far an endpoint's load exceeds the average |
//! | guarantee | no ready endpoint exceeds the ceiling if zones send traffic in proportion to their weights |
//! | minimum | how many endpoints a zone needs to meet the ceiling, if each serves only that zone |
//! | floor | how many endpoints serve a zone at least under learned weights or a spread. It bounds the overload after a move of the clients |
//! | foreign hint | any hint but the endpoint's own zone alone |
//! | part | the load that one zone puts on each endpoint that serves it |
//! | shared zone | a zone that uses all endpoints of its region |

pub mod allocation;
pub mod auto;
pub mod capacity;
mod ceiling;
pub mod counts;
pub mod decimal;
pub mod entries;
pub mod evaluation;
pub mod floor;
pub mod heuristic;
pub mod keep;
pub mod kube_proxy;
pub mod overlap;
pub mod plan;
pub(crate) mod prefer_zone;
pub mod quantity;
mod ranking;
pub mod reason;
pub mod regions;
pub mod zone_set;
pub mod zone_weights;
pub(crate) mod zoneless;

#[cfg(test)]
mod tests;
