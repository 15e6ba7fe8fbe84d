//! The flags of `serve` that decide what an isolation does. They come from the installation where possible.

use crate::check::data_plane::Detection;
use crate::cli::decisions::DecisionArgs;
use crate::cli::values;
use crate::isolate::preview::Rules;
use crate::survey::Context;
use zonewise_core::cluster::store::ClusterOptions;

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Installation")]
pub(super) struct InstalledArgs {
    /// Name of the Lease. It shows that zonewise runs, if the namespace has none of its pods
    #[arg(long, default_value = "zonewise", value_name = "NAME")]
    pub lease_name: String,
    /// The MutatingWebhookConfiguration, for its selectors
    #[arg(long, value_name = "NAME")]
    pub webhook_configuration: Option<String>,
    /// Whether zonewise runs its controller. Without it, a slice follows only at its next write
    #[arg(long, default_value_t = true, action = clap::ArgAction::Set, value_name = "BOOL")]
    pub controller: bool,
    /// Slices that the controller resubmits per second
    #[arg(long, value_parser = values::qps, value_name = "NUMBER")]
    drift_qps: Option<f64>,
    #[command(flatten)]
    pub decisions: DecisionArgs,
}

impl InstalledArgs {
    pub(super) fn rules(&self, options: ClusterOptions, detection: &Detection) -> Rules {
        Rules {
            context: Context::assumed(self.decisions.settings(), detection.data_plane()),
            options,
            qps: self.drift_qps,
        }
    }
}
