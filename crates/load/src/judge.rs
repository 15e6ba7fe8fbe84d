//! Judges what the samples show: how full the pods are, how many the traffic needs, and whether the
//! load follows the hints. Nothing here changes a weight.

pub(super) mod baseline;
mod bursts;
pub(super) mod busy;
pub(crate) mod flapping;
mod full_pods;
pub(crate) mod fullness;
pub(super) mod hold_clock;
pub(super) mod lasting;
pub(super) mod need;
pub mod net_meter;
pub(crate) mod overload_limit;
pub(super) mod pod_means;
pub(crate) mod pod_readings;
mod pod_shares;
pub(super) mod reading;
pub(super) mod response;
pub(crate) mod size;
pub(crate) mod slow_samples;
pub(super) mod statement_check;
mod threads;
pub(super) mod weakness;
