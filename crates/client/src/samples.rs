//! Sources of samples of the pods' load. `explain` and the leader's loop know only [`SampleSource`](source::SampleSource).

mod item_stream;
pub mod metrics_api;
mod pods;
pub mod pods_once;
mod refusals;
pub mod source;
pub mod wanted_pods;
