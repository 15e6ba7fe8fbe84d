//! Connects to the API server.

use std::io::ErrorKind;
use std::path::PathBuf;

use kube::config::{InferConfigError, KubeConfigOptions, Kubeconfig, KubeconfigError};
use kube::{Client, Config};

use super::Failure;
use crate::api::{ApiError, call};
use crate::watch;
use zonewise_core::words::with_causes;

#[derive(Debug, clap::Args)]
pub(super) struct ClusterArgs {
    /// Kubeconfig of the cluster; defaults to the pod's service account or the default kubeconfig
    #[arg(long, value_name = "FILE")]
    kubeconfig: Option<PathBuf>,
    /// Context of the kubeconfig
    #[arg(long, value_name = "NAME")]
    context: Option<String>,
}

impl ClusterArgs {
    /// Uses `--kubeconfig` and `--context` if set. Otherwise kube infers the configuration.
    pub(super) async fn connect(&self) -> Result<ApiConnection, Failure> {
        let config = watch::with_timeouts(self.configuration().await?);
        let client = Client::try_from(config.clone());
        Ok(ApiConnection {
            client: client.map_err(|error| Failure::usage(with_causes(&error)))?,
            namespace: config.default_namespace.clone(),
            config,
        })
    }

    /// Warns that the printed kubectl commands lack `--kubeconfig` and `--context`, so they may hit another cluster.
    pub(super) fn warn_about_commands(&self) {
        let flags = match (&self.kubeconfig, &self.context) {
            (None, None) => return,
            (Some(_), None) => "--kubeconfig",
            (None, Some(_)) => "--context",
            (Some(_), Some(_)) => "--kubeconfig and --context",
        };
        anstream::eprintln!("warning: add the same {flags} to any kubectl command that you paste");
    }

    async fn configuration(&self) -> Result<Config, Failure> {
        let options = KubeConfigOptions {
            context: self.context.clone(),
            ..KubeConfigOptions::default()
        };
        if let Some(path) = &self.kubeconfig {
            let unusable = |error| unusable(&format!("kubeconfig {}", path.display()), &error);
            let kubeconfig = Kubeconfig::read_from(path).map_err(unusable)?;
            let config = Config::from_custom_kubeconfig(kubeconfig, &options).await;
            return config.map_err(unusable);
        }
        if self.context.is_some() {
            let config = Config::from_kubeconfig(&options).await;
            return config.map_err(|error| unusable("kubeconfig", &error));
        }
        Config::infer().await.map_err(|error| not_found(&error))
    }
}

/// A client and its default namespace.
pub(super) struct ApiConnection {
    pub client: Client,
    pub namespace: String,
    /// For building more clients.
    pub config: Config,
}

fn unusable(source: &str, error: &KubeconfigError) -> Failure {
    match error {
        KubeconfigError::ReadConfig(cause, path) => {
            Failure::usage(format!("kubeconfig {}: {cause}", path.display()))
        }
        error => Failure::usage(format!("{source}: {}", first_line(error))),
    }
}

/// Drops the source excerpt that follows a YAML error.
fn first_line(error: &KubeconfigError) -> String {
    let text = with_causes(error);
    text.lines().next().unwrap_or_default().to_owned()
}

fn not_found(error: &InferConfigError) -> Failure {
    const ADVICE: &str = "pass --kubeconfig FILE, or use files instead of a cluster (explain -f, serve --from-files)";
    let in_pod = std::env::var_os("KUBERNETES_SERVICE_HOST").is_some();
    let kubeconfig = std::error::Error::source(error)
        .and_then(|source| source.downcast_ref::<KubeconfigError>());
    let problem = match kubeconfig {
        Some(KubeconfigError::ReadConfig(cause, path))
            if cause.kind() == ErrorKind::NotFound && !in_pod =>
        {
            format!("there is no kubeconfig {}", path.display())
        }
        Some(error) if !in_pod => format!("the kubeconfig can't be used: {}", first_line(error)),
        _ => with_causes(error),
    };
    Failure::usage(format!("no cluster: {problem}; {ADVICE}"))
}

impl ApiConnection {
    /// The API server's version, such as `v1.37.2`.
    pub(super) async fn server_version(&self) -> Result<String, Failure> {
        let info = call(self.client.apiserver_version()).await;
        info.map(|info| info.git_version).map_err(|error| {
            Failure::usage(format!(
                "{} can't be queried: {error}; check that the cluster is up and that --kubeconfig and --context select it",
                self.config.cluster_url
            ))
        })
    }

    /// Explains why a list request failed and what to do.
    pub(super) fn list_failure(&self, plural: &str, error: &ApiError) -> Failure {
        let server = &self.config.cluster_url;
        Failure::usage(match error {
            ApiError::Transport(problem) => format!(
                "can't list {plural} from {server}: {problem}; check that the cluster is up and that --kubeconfig and \
                 --context are correct, or pass files with -f"
            ),
            ApiError::Forbidden(_) => format!(
                "{server} refuses to list {plural}: {error}; explain needs permission to list nodes, namespaces, services and \
                 endpointslices.discovery.k8s.io in the whole cluster; without it, use --live"
            ),
            error => format!("{server} refuses to list {plural}: {error}"),
        })
    }
}
