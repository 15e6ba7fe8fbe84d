//! The flags that select an installation.

use super::given::is_given;
use crate::replicas::installed::Search;
use crate::replicas::{DEFAULT_SELECTOR, Installation};

/// Flags that select an installation.
#[derive(Debug, Clone, clap::Args)]
pub(in crate::cli) struct ReplicaArgs {
    /// Namespace that zonewise is installed in
    #[arg(long, default_value = "zonewise", value_name = "NAMESPACE")]
    pub zonewise_namespace: String,
    /// Label selector for the pods of zonewise
    #[arg(
        long,
        default_value = DEFAULT_SELECTOR,
        value_name = "SELECTOR"
    )]
    pub zonewise_selector: String,
}

impl ReplicaArgs {
    /// Without `--zonewise-namespace`, an installation in any namespace will do.
    pub(in crate::cli) fn search(&self, own_service: Option<&str>) -> Search {
        Search {
            installation: self.installation(),
            is_anywhere: !is_given("zonewise_namespace"),
            own_service: own_service.map(str::to_owned),
        }
    }

    pub(in crate::cli) fn installation(&self) -> Installation {
        Installation {
            namespace: self.zonewise_namespace.clone(),
            selector: self.zonewise_selector.clone(),
        }
    }
}
