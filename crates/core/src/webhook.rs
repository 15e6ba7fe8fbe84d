//! The admission webhooks, from request body to response body.

pub mod answer;
#[doc(hidden)]
pub mod decision_log;
#[doc(hidden)]
pub mod json;
#[doc(hidden)]
pub mod managers;
pub mod mutate;
#[doc(hidden)]
pub mod person;
#[doc(hidden)]
pub mod probe;
pub mod review;
#[doc(hidden)]
pub mod sent;
#[doc(hidden)]
pub mod trigger_time;
pub mod validate;
#[doc(hidden)]
pub mod warnings;
mod weights;

/// The URL path of the mutating webhook.
pub const MUTATE_PATH: &str = "/mutate";

/// The URL path of the validating webhook.
pub const VALIDATE_PATH: &str = "/validate";
