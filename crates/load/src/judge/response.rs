//! Checks that the load follows the hints.
//!
//! It does not if connections outlive the hints, if traffic bypasses them, if pods are Ready but do
//! no work, or if their CPU is mostly not traffic. One Service can't tell these causes apart.
//!
//! | check | applies | compares | the load follows if it shows | otherwise |
//! |---|---|---|---|---|
//! | `zones` | always, and alone under the safety net | a zone's pods with others that serve the same clients | 70 % of their CPU | lag |
//! | `effect` | to the first weights that an overload brings | each pod with itself before (`step`) | 35 % of the planned move, or half of the move under the sampled demand | lag |
//! | `effect` | to the first step from equal hints | the pods that serve all zones with the others, each by its cost | 40 % of the planned gap | wait |
//! | `effect` | to each later step of a spread | each pod with itself before (`step`) | 40 % of the move under the estimated or the sampled demand | wait |
//!
//! A *lag* needs evidence that the load has not followed, and pauses the loop if it lasts (`lag`).
//! A *wait* lasts until there is evidence that the load has followed, and keeps the hints.

pub(crate) mod effect;
pub(crate) mod lag;
pub(crate) mod step;
pub(crate) mod zones;

/// Noise would decide a check whose plan is less than this fraction of the average load.
const LEAST_PLAN: f64 = 0.1;
