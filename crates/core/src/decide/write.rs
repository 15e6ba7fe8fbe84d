//! Step 3: decides what one slice gets, and checks that this single write is safe. Start at
//! `slice.rs`. The webhook enters through `safe_start.rs`.

pub(super) mod decision;
pub(crate) mod kept;
mod project;
pub(crate) mod safe_start;
pub(crate) mod safety_net;
#[doc(hidden)]
pub mod service;
pub(crate) mod slice;
mod steps;
pub(super) mod usable_zones;
#[doc(hidden)]
pub mod validation;
#[doc(hidden)]
pub mod weights;
