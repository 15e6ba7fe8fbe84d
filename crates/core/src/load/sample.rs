//! Turns the samples of a namespace into each pod's load and each zone's demand. Samples enter in
//! `namespace.rs`.

pub(super) mod estimator;
pub(super) mod fitting;
pub(super) mod measurement;
pub(super) mod namespace;
pub(super) mod outliers;
pub(super) mod pods;
pub(super) mod recent_change;
pub(super) mod routing;
pub(super) mod sampling;
pub(super) mod shares;
pub(super) mod silence;
pub(super) mod zone_means;
