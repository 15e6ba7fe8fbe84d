//! The settings that a Namespace passes to its Services.

use crate::cluster::metadata::annotations::Annotations;
use crate::cluster::parse::wire::{Namespace, Wire as _};

/// The fields of a Namespace that affect decisions.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NamespaceRecord {
    /// The mode (Active, Observe or Off) and the default settings for the Namespace's Services.
    pub annotations: Annotations,
    /// The path of the first malformed field. If set, no decision is possible for any Service in the Namespace.
    pub malformed_field: Option<&'static str>,
}

impl NamespaceRecord {
    /// Reads a Namespace.
    pub fn read(wire: &Namespace<Box<str>>) -> Self {
        Self {
            annotations: Annotations::read(wire.metadata()),
            malformed_field: wire.malformed_field(),
        }
    }

    /// Whether the Namespace has no settings and no malformed field, which is the common case.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}
