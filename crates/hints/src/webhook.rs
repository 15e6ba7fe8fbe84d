//! The admission webhooks, from request body to response body.

pub mod answer;
pub mod decision_log;
pub mod json;
mod managers;
pub mod mutate;
mod person;
pub mod probe;
pub mod review;
mod sent;
mod stranger;
mod trigger_time;
pub mod validate;
mod warnings;
mod weights;

/// The URL path of the mutating webhook.
pub const MUTATE_PATH: &str = "/mutate";

/// The URL path of the validating webhook.
pub const VALIDATE_PATH: &str = "/validate";
