//! Runs all steps of a decision, and checks that the single write of a slice is safe. Start at
//! `slice.rs`. `steps.rs` runs the three steps, of which `project.rs` is the last. The webhook
//! enters through `safe_start.rs`.

pub(super) mod decision;
mod floor;
mod joined_regions;
pub mod kept;
mod project;
pub mod safe_start;
pub mod safety_net;
pub mod service;
pub mod slice;
mod steps;
pub(super) mod usable_zones;
pub(crate) mod validation;
pub mod weights;
