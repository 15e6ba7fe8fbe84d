//! The adapters that exist only for released programs.

pub(super) mod from_text;
pub(super) mod reporter;
