//! How zonewise knows the slice of `helm test`.

/// The manager of the slice whose hints `helm test` sets by hand. zonewise leaves that slice alone.
pub const HELM_TEST_MANAGER: &str = "check.zonewise.dev";
