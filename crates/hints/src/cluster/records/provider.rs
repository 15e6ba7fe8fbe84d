//! Which cloud runs the nodes, from their `spec.providerID`. It sets the default price, and no decision reads it.

/// Whoever runs a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Provider {
    Azure,
    Google,
    Aws,
    /// One whose prices zonewise does not know.
    Other,
}

impl Provider {
    /// Reads an ID such as `aws:///eu-west-1a/i-0123`. `None` if it is empty.
    pub(super) fn of(id: &str) -> Option<Self> {
        match id.split_once("://") {
            Some(("aws", _)) => Some(Self::Aws),
            Some(("gce", _)) => Some(Self::Google),
            Some(("azure", _)) => Some(Self::Azure),
            _ if id.is_empty() => None,
            _ => Some(Self::Other),
        }
    }

    /// The provider of the most nodes. On a tie, it is the one with the higher price.
    pub(in crate::cluster) fn of_most(nodes: impl Iterator<Item = Self>) -> Option<Self> {
        let mut all: Vec<Self> = nodes.collect();
        all.sort_unstable();
        // Of equal maximums, `max_by_key` returns the last, which is the later variant.
        let most = all.chunk_by(PartialEq::eq).max_by_key(|same| same.len())?;
        Some(most[0])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_scheme_of_the_id_names_the_provider() {
        assert_eq!(Provider::of("gce://p/z/n"), Some(Provider::Google));
        assert_eq!(Provider::of("awsome://n"), Some(Provider::Other));
        assert_eq!(Provider::of(""), None);
    }
}
