//! The admission webhooks, from request body to response body.

pub mod answer;
pub mod decision_log;
pub mod json;
pub mod managers;
pub mod mutate;
pub mod person;
pub mod probe;
pub mod review;
pub mod sent;
pub mod trigger_time;
pub mod validate;
pub mod warnings;
mod weights;

/// The URL path of the mutating webhook.
pub const MUTATE_PATH: &str = "/mutate";

/// The URL path of the validating webhook.
pub const VALIDATE_PATH: &str = "/validate";
