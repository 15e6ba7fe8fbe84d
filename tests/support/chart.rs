//! Renders the Helm chart, with the values that the tests try.

pub mod helm;
pub mod switches;
pub mod tools;
pub mod values;
