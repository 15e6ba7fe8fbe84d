//! What happens to a Service if zonewise or a zone is down.

pub(super) mod dependence;
pub(super) mod outage;
