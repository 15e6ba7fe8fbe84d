//! Turns the samples of a namespace into each pod's load and each zone's demand. Samples enter in
//! `namespace.rs`.

pub(super) mod estimator;
pub(super) mod fitting;
pub(crate) mod measurement;
pub(crate) mod namespace;
pub mod outliers;
pub mod pods;
pub(crate) mod recent_change;
pub(crate) mod routing;
pub(crate) mod sampling;
pub(super) mod shares;
pub(crate) mod silence;
pub(super) mod zone_means;
