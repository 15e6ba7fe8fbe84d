//! Reads a cluster or files, and the settings of an installation.

pub(super) mod installed;
pub(super) mod invalid;
pub(super) mod view;
