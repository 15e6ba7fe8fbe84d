//! Measured load: what the pods' load reveals about each zone's demand, and when that changes the zone weights.
//!
//! While hints are in force, an endpoint's load is the sum of `demand(zone) / endpoints(zone)` over the zones that it
//! serves. zonewise solves this for the demand:
//!
//! 1. `sample` finds the zones that each pod serves, selects the samples that fit, and fits the
//!    demand to them.
//! 2. `judge` compares the pods' CPU with their capacity, counts the pods that the traffic needs,
//!    and checks that the load follows the hints.
//! 3. `learning` carries an estimate from window to window, and decides when it becomes weights, a
//!    spread or a need. `state` names the reasons.
//!
//! [`NamespaceLoad`] runs step 1, and a [`Tracker`] adds the others. `driver` says when it does.
//! `published` has what the reports learn of it, and `rescues` follows each borrowing.
//!
//! Nothing here reads a clock. The rules of the safety net are in `learning/net.rs`.
//!
//! | term | meaning |
//! |---|---|
//! | demand | the zones' true shares of the traffic, as far as load, bytes or nodes show them |
//! | peers | pods with the same hints |
//! | lag | load that has not followed the hints |
//! | tuning | what the loop stores beside the weights: a *spread*, which is a higher floor, or a *need* of pods, which sets the threshold |
//! | unlent zone | a zone whose pods a spread does not lend, because they may do no work |
//! | start | the safe start. The *starting weights* are those that apply without the loop |
//! | glance | a read of the samples between two windows |
//! | `Hold` | why learned weights stay as they are |
//! | `Stance` | the loop's state for a Service |
//! | `Silence` | why a load was not measured |
//!
//! This crate is internal to zonewise, and its API can change in any release. `zonewise-core` is
//! the library.
#![allow(
    clippy::missing_errors_doc,
    rustdoc::private_intra_doc_links,
    reason = "this crate's documentation is for contributors"
)]

mod driver;
mod judge;
mod learning;
mod published;
mod rescues;
mod sample;
mod state;
mod tracker;

pub use self::driver::{Driven, Driver, Due, Glance};
pub use self::judge::busy::LASTING_WINDOWS;
pub use self::judge::fullness::{
    assess, assumes_one_thread, step_overload, would_be_busy, would_be_nearly_busy,
    would_be_nearly_busy_from,
};
pub use self::judge::hold_clock::NOT_READY_WINDOWS;
pub use self::judge::lasting::WINDOWS;
pub use self::judge::need::fits_one_pod;
pub use self::judge::net_meter;
pub use self::judge::overload_limit::{OverloadLimit, fullest, has_headroom};
pub use self::judge::pod_readings::{PodReading, PodReadings};
pub use self::judge::size::{PodCpu, PodSize};
pub use self::judge::slow_samples::SlowSamples;
pub use self::learning::FALL_WINDOWS;
pub use self::learning::change::{Change, TOLERANCE};
pub use self::learning::spread::{FIRST_STEPS, STEPS};
pub use self::published::{ServiceCpu, ServiceLoad, Utilizations};
pub use self::rescues::borrowing::Borrowing;
pub use self::rescues::pods::Pods;
pub use self::rescues::{RescueChange, Rescues, Sighting};
pub use self::sample::measurement::{
    Fit, HotPod, MARGIN, Measurement, PodLoads, ZoneLoad, is_overload,
};
pub use self::sample::namespace::{CachedService, NamespaceLoad};
pub use self::sample::outliers;
pub use self::sample::pods::{PodHistory, is_small_change, pods};
pub use self::sample::recent_change::Timing;
pub use self::sample::routing::{Routing, float, has_twin_zones, mean};
pub use self::sample::sampling::{Moment, windows_per_sample};
pub use self::sample::shares::{learnable, learned_weights, suggested_weights};
pub use self::sample::silence::Silence;
pub use self::state::cause::ChangeCause;
pub use self::state::failing::{FailingZone, ZoneWatch};
pub use self::state::full_pod::{FullPod, ONE_THREAD, UNEVEN, is_far_above_mean};
pub use self::state::hold::{Hold, HoldReport};
pub use self::state::net_reading::Scale;
pub use self::state::replica::{Health, NetInstallation, ReplicaFacts, SampleProblem};
pub use self::state::spread::{SpreadState, SpreadWait};
pub use self::state::stance::Stance;
pub use self::tracker::{Observation, Tracker};
