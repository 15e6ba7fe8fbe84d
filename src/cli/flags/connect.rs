//! The flags that select a cluster, as kubectl has them, and the messages for a cluster that can't be read.

use std::path::{Path, PathBuf};
use std::time::Duration;

use zonewise_client::api::{self, ApiError};
pub(in crate::cli) use zonewise_client::connect::ApiConnection;
use zonewise_client::connect::{Selection, advice_for};
use zonewise_client::docs::doc_link;

use super::given::{is_given, is_running};
use super::values;
use crate::cli::support::{Failure, warn};

/// The flags that select a cluster, as kubectl and zonewise name them.
pub(in crate::cli) const CLUSTER_FLAGS: [&str; 8] = [
    "kubeconfig",
    "context",
    "cluster",
    "user",
    "server",
    "token",
    "as",
    "as_group",
];

/// The flags of `serve`. Its own `--request-timeout` concerns the webhook's requests.
#[derive(clap::Args)]
pub(in crate::cli) struct TargetArgs {
    /// Kubeconfig of the cluster; defaults to KUBECONFIG, then ~/.kube/config, then the pod's service account
    #[arg(long, value_name = "FILE")]
    kubeconfig: Option<PathBuf>,
    /// Context of the kubeconfig
    #[arg(long, value_name = "NAME")]
    context: Option<String>,
    /// Cluster of the kubeconfig, in place of the context's
    #[arg(long, value_name = "NAME")]
    cluster: Option<String>,
    /// User of the kubeconfig, in place of the context's
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// Address of the API server, in place of the cluster's
    #[arg(long, short, value_name = "URL", hide_env_values = true)]
    server: Option<String>,
    /// Bearer token for the API server
    #[arg(long, value_name = "TOKEN", hide_env_values = true)]
    token: Option<String>,
    /// User to impersonate
    #[arg(id = "as", long, value_name = "USER")]
    as_user: Option<String>,
    /// Group to impersonate; may be repeated
    #[arg(long, value_name = "GROUP")]
    as_group: Vec<String>,
}

/// Leaves out the values, because one of them may be a token.
impl std::fmt::Debug for TargetArgs {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.debug_struct("TargetArgs").finish_non_exhaustive()
    }
}

impl TargetArgs {
    /// Connects for `serve`, whose tasks have their own time limits and retries.
    pub(in crate::cli) async fn connect(&self) -> Result<ApiConnection, Failure> {
        let connection = self.open(Duration::ZERO).await?;
        if let Some(doubt) = &connection.doubt {
            tracing::warn!(problem = doubt, "using the pod's service account");
        }
        Ok(connection)
    }

    async fn open(&self, timeout: Duration) -> Result<ApiConnection, Failure> {
        let text = |flag: &Option<String>| flag.clone().unwrap_or_default();
        let selection = Selection {
            kubeconfig: self.kubeconfig.clone().unwrap_or_default(),
            context: text(&self.context),
            cluster: text(&self.cluster),
            user: text(&self.user),
            server: text(&self.server),
            token: text(&self.token),
            as_user: text(&self.as_user),
            as_groups: self.as_group.clone(),
        };
        Ok(ApiConnection::open(&selection, timeout).await?)
    }
}

/// The flags of all other commands.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct ClusterArgs {
    #[command(flatten)]
    target: TargetArgs,
    /// How long one request to the API server may take, with its retries; 0 for no limit
    #[arg(long, default_value = "1m", value_parser = request_timeout, value_name = "DURATION")]
    request_timeout: Duration,
}

/// As in kubectl, a bare number counts seconds, and zero means no limit.
fn request_timeout(text: &str) -> anyhow::Result<Duration> {
    let limit = match text.parse::<u32>() {
        Ok(seconds) => Duration::from_secs(seconds.into()),
        Err(_) => values::duration(text)?,
    };
    if limit.is_zero() {
        return Ok(Duration::MAX);
    }
    Ok(limit)
}

impl ClusterArgs {
    pub(in crate::cli) async fn connect(&self) -> Result<ApiConnection, Failure> {
        let connection = self.open().await?;
        if let Some(doubt) = &connection.doubt {
            warn(doubt);
        }
        Ok(connection)
    }

    /// Refuses a cluster that the user may not have meant.
    pub(in crate::cli) async fn connect_to_write(&self) -> Result<ApiConnection, Failure> {
        let connection = self.open().await?;
        match &connection.doubt {
            Some(doubt) => Err(Failure::usage(format!(
                "{doubt}; correct KUBECONFIG, or unset it to write to this cluster"
            ))),
            None => Ok(connection),
        }
    }

    async fn open(&self) -> Result<ApiConnection, Failure> {
        api::set_request_timeout(self.request_timeout);
        self.target.open(self.request_timeout).await
    }

    /// `--request-timeout` if the user has set it, or else `default`.
    pub(in crate::cli) fn request_timeout_or(&self, default: Duration) -> Duration {
        if is_given("request_timeout") {
            return self.request_timeout;
        }
        default
    }

    /// The value of `--kubeconfig`.
    pub(in crate::cli) fn kubeconfig(&self) -> Option<&Path> {
        let file = self.target.kubeconfig.as_deref();
        file.filter(|it| !it.as_os_str().is_empty())
    }
}

/// The given flags that select the cluster, as in `--context and --as`. Their values may be secret.
pub(in crate::cli) fn given_flags() -> String {
    let given = CLUSTER_FLAGS.into_iter().filter(|id| is_given(id));
    let flags = given.map(|id| format!("--{}", id.replace('_', "-")));
    flags.collect::<Vec<_>>().join(" and ")
}

/// Warns that the printed kubectl commands lack these flags, so they may hit another cluster.
pub(in crate::cli) fn warn_about_commands() {
    let flags = given_flags();
    if !flags.is_empty() {
        warn(&format!(
            "add the same {flags} to any kubectl command that you paste"
        ));
    }
}

/// Explains why a list request failed and what to do.
pub(in crate::cli) fn list_failure(
    connection: &ApiConnection,
    plural: &str,
    error: &ApiError,
) -> Failure {
    let server = &connection.server;
    let advice = advice_for(error);
    Failure::usage(match error {
        ApiError::Transport(_) | ApiError::Unreachable(_) => {
            format!("can't list {plural} from {server}: {error}{advice}, or pass files with -f")
        }
        ApiError::Setup(_) | ApiError::Redirect(_) => {
            format!("can't list {plural} from {server}: {error}")
        }
        ApiError::Forbidden(_) => {
            let advice = missing_permission(plural);
            format!("{server} refuses to list {plural}: {error}; {advice}")
        }
        error => format!("{server} refuses to list {plural}: {error}{advice}"),
    })
}

/// What to do if RBAC refuses `explain` or `recommend` a list.
fn missing_permission(plural: &str) -> String {
    let scope = match plural {
        "nodes" => ", which the role view lacks",
        "namespaces" => ", unless -n names one",
        _ => " in the whole cluster, or in the namespace of -n",
    };
    // A replica gives neither a preview nor a recommendation.
    let alternative = if is_given("safety_net") || is_running("recommend") {
        "read a dump with -f"
    } else {
        "use --live"
    };
    format!(
        "this command needs permission to list {plural}{scope}; ask for the role in {}, or {alternative}",
        doc_link!("security.md#the-preview")
    )
}
