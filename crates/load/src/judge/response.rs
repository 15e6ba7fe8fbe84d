//! Checks that the load follows the hints.
//!
//! It does not if connections outlive the hints, if traffic bypasses them, if pods are Ready but do
//! no work, or if their CPU is mostly not traffic. One Service can't tell these causes apart.
//!
//! | check | applies | compares | the load follows if it shows |
//! |---|---|---|---|
//! | `zones` | always | a zone's pods with others that serve the same clients | 70 % of their CPU |
//! | `first_weights` | to the first weights that an overload brings | each pod with itself before | 35 % of the planned move, or half of the move under the sampled demand |
//!
//! Otherwise the load *lags*, which pauses the loop if it lasts (`lag`).

pub(crate) mod first_weights;
pub(crate) mod lag;
pub(crate) mod zones;
