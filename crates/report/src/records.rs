//! What is built for one Service: its rows, its full records, its patch and its exposures.

pub(super) mod build;
pub(super) mod category;
mod caveats;
pub(crate) mod connections;
mod counting;
pub(super) mod diagnosis;
pub(super) mod exposure;
pub(crate) mod facts;
pub(crate) mod filled_pods;
pub(super) mod pods;
mod protocol;
pub(super) mod remeasure;
pub(super) mod row;
pub(super) mod service;
pub(super) mod spread;
pub(super) mod stored;
pub(crate) mod trouble;
