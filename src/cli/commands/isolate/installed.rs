//! The flags of `serve` that decide what an isolation does. They come from the installation where possible.

use zonewise_client::data_plane::Detection;
use zonewise_hints::cluster::store::Writer;

use crate::cli::flags::decisions::DecisionArgs;
use crate::cli::flags::values;
use crate::isolate::preview::ClusterCopy;
use crate::survey::Surveyor;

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
    /// The copy of the cluster in `writer`, which decides as the installation does.
    pub(super) fn copy<'a>(&self, writer: Writer, detection: &Detection) -> ClusterCopy<'a> {
        let settings = self.decisions.settings();
        let surveyor = Surveyor::new(writer.cluster(), settings, detection.data_plane());
        ClusterCopy::new(writer, surveyor, self.drift_qps)
    }
}
