//! What pods use: samples of their CPU and bytes, and how full they are. Start at `samples.rs`.

pub mod byte_rates;
mod counter_gaps;
pub mod pod_metrics;
pub mod pod_resources;
pub mod pod_signs;
pub mod probes;
pub mod samples;
pub mod sampling;
pub mod threads;
pub mod utilization;
