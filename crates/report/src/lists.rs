//! Lists of Services: their order, their totals, and the whole report.

pub(crate) mod bypassed;
pub(super) mod document;
pub(super) mod list;
pub(crate) mod net_totals;
pub(super) mod sort;
pub(crate) mod weights;
