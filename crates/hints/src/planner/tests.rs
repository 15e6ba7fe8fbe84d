//! Compares the planner with what Kubernetes' own code gives.

mod auto_vectors;
mod quantity_vectors;
