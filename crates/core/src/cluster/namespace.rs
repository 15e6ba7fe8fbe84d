//! The settings that a Namespace passes to its Services.

use super::annotations::Annotations;
use super::wire::{Namespace, Wire as _};

/// The fields of a Namespace that affect decisions.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NamespaceRecord {
    /// The mode, and defaults for the Services in the Namespace.
    pub annotations: Annotations,
    /// Set where a field has an unexpected type: nothing can be decided on its Services then.
    pub odd_field: Option<&'static str>,
}

impl NamespaceRecord {
    /// Reads a Namespace.
    pub fn read(wire: &Namespace<Box<str>>) -> Self {
        Self {
            annotations: Annotations::read(wire.metadata()),
            odd_field: wire.odd_field(),
        }
    }

    /// Whether it says nothing, as most do.
    pub fn is_silent(&self) -> bool {
        *self == Self::default()
    }
}
