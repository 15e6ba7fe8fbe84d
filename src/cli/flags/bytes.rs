//! The flag that takes the bytes from another source than Prometheus.

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct BytesArgs {
    /// Read the pods' bytes from the kubelets, in place of Prometheus. It needs a cluster, and
    /// permission to get nodes/proxy, which also allows commands in any pod
    #[arg(long, value_enum, value_name = "SOURCE")]
    #[arg(conflicts_with_all = ["files", "traffic_query", "prometheus_window"])]
    pub bytes_from: Option<ByteSource>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(in crate::cli) enum ByteSource {
    /// Each pod's average over its own life
    Kubelets,
}
