//! The facts of one Service and of the nodes, without any advice.

pub(super) mod capacity;
pub(super) mod isolation;
pub(super) mod measured;
pub(super) mod node_notes;
pub(super) mod notes;
pub(super) mod slices;
pub(super) mod unfit_nodes;
pub mod weights;
