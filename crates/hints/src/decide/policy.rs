//! What a Service asks for: whether it is opted in, how its hints are planned, and whether
//! decisions are applied. Start at `effective.rs`.
//!
//! Precedence: Service annotations, then Namespace annotations, then the settings.

pub mod effective;
mod eligibility;
pub mod headroom;
mod invalid;
pub mod net;
pub(crate) mod net_switch;
mod opt_in;
mod own_distribution;
mod params;
pub(crate) mod pick;
mod precedence;
pub(in crate::decide) mod relief;
mod terms;
mod weights;

pub use self::effective::Policy;
pub use self::net::{Cover, CoverGap, Net};
pub use self::net_switch::NetSwitch;
pub use self::opt_in::OptInSource;
pub use self::params::PlanParams;
pub use self::pick::stored_pick;
pub use self::precedence::{Owner, configured_threshold};
pub(super) use self::terms::Terms;
pub use self::weights::uses_confirmed;
