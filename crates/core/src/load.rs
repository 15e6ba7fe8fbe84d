//! Measured load: what the pods' load reveals about each zone's demand, and when that changes the zone weights.
//!
//! While hints are in force, an endpoint's load is the sum of `demand(zone) / endpoints(zone)` over the zones that it
//! serves. zonewise solves this for the demand:
//!
//! 1. `routing` finds the zones that each pod serves, and `sampling` selects their current samples.
//! 2. `measurement` reports the samples, and has `estimator` fit the demand to them, without `outliers`.
//! 3. `response` checks that the load follows the hints. `baseline` and `failing` find a zone whose load dropped.
//! 4. `demand` carries an estimate from window to window, `learning` decides when it becomes weights, and `change` which.
//! 5. `lasting` tells an overload that deserves an alert from noise.
//!
//! [`NamespaceLoad`] runs steps 1 and 2, and a [`Tracker`] adds the others for each window. Nothing here reads a clock.

mod baseline;
mod change;
mod demand;
mod estimator;
mod failing;
mod hold;
mod lasting;
mod learning;
mod measurement;
mod namespace;
mod outliers;
mod prediction;
mod response;
mod routing;
mod sampling;
mod shares;
mod silence;
mod tracker;
mod zone_means;

pub use self::change::Change;
pub use self::failing::{FailingZone, ZoneWatch};
pub use self::hold::Hold;
pub use self::lasting::WINDOWS;
pub use self::learning::{Stance, TOLERANCE};
pub(crate) use self::measurement::is_overload;
pub use self::measurement::{Fit, HotPod, MARGIN, Measurement, ZoneLoad};
pub use self::namespace::NamespaceLoad;
pub use self::sampling::Moment;
pub(crate) use self::shares::suggested_weights;
pub use self::silence::Silence;
pub use self::tracker::{Observation, Tracker, respect_holds};
