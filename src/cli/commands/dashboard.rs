//! `zonewise dashboard`.

use std::io::{self, Write as _};
use std::sync::Arc;

use arc_swap::ArcSwapOption;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::{Response, StatusCode, Uri, header};
use axum::response::IntoResponse;
use axum::routing::get;
use serde::Deserialize;
use zonewise_client::status_api::summary::ReplicaIdentity;
use zonewise_server::status::response::HttpError;
use zonewise_server::{page, status};

use crate::cli::flags::connect::ClusterArgs;
use crate::cli::flags::replicas::ReplicaArgs;
use crate::cli::support::{Failure, Signals, warn};
use crate::replicas::{Installation, ReplicaError, ReplicaPod, other_version};

/// Open the status page of an installation in the browser
///
/// Serves the page on 127.0.0.1 until Ctrl-C, and reads its data from the leader through a port-forward. Switches to
/// another replica if that one stops or loses the Lease. To see the page without a cluster, run `zonewise demo`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  zonewise dashboard
  zonewise dashboard -n platform --no-open --port 9000

Exit status:
  0  stopped by Ctrl-C
  2  no replica answers, the port is in use, or the arguments are wrong")]
#[command(mut_arg("zonewise_namespace", |arg| arg.short('n')))]
pub(in crate::cli) struct DashboardArgs {
    /// Only print the address; do not open the browser
    #[arg(long)]
    no_open: bool,
    /// Local port; 0 picks a free one [default: 8081 if it is free]
    #[arg(long)]
    port: Option<u16>,
    #[command(flatten)]
    replicas: ReplicaArgs,
    #[command(flatten)]
    cluster: ClusterArgs,
}

pub(super) fn run(args: &DashboardArgs) -> Result<(), Failure> {
    crate::cli::support::block_on(serve(args))
}

async fn serve(args: &DashboardArgs) -> Result<(), Failure> {
    let listener = status::bind_loopback(args.port)
        .map_err(|error| Failure::usage(format!("{error}; pass another --port")))?;
    let url = format!("http://{}/", listener.local_addr()?);
    let upstream = Upstream {
        client: args.cluster.connect().await?.client,
        installation: args.replicas.installation(),
        pod: ArcSwapOption::empty(),
    };
    // If no replica answers, the command fails here, before it opens a browser.
    let pod = upstream.select_pod().await?;
    if let Some((problem, advice)) = other_version(&pod.name, &pod.identity().await?) {
        warn(&format!("{problem}; {advice}"));
    }

    let router = page::routes().route("/api/v1/{*path}", get(forward));
    let router = status::guard::protect(router.with_state(Arc::new(upstream)));
    let mut signals = Signals::new()?;
    tokio::spawn(axum::serve(listener, router).into_future());

    writeln!(io::stdout(), "{url}").or_else(crate::cli::support::ignore_closed_pipe)?;
    if !args.no_open && open::that_detached(&url).is_err() {
        anstream::eprintln!("Can't start a browser. Open this address yourself.");
    }
    anstream::eprintln!("Press Ctrl-C to exit.");
    signals.next().await;
    Ok(())
}

/// Drops the pod's headers, so that a pod can't run a script in the user's browser.
async fn forward(
    State(upstream): State<Arc<Upstream>>,
    uri: Uri,
) -> Result<impl IntoResponse, HttpError> {
    let response = upstream.get(&uri.to_string()).await;
    let response =
        response.map_err(|error| HttpError(StatusCode::BAD_GATEWAY, error.to_string()))?;
    let json = [(header::CONTENT_TYPE, "application/json")];
    Ok((response.status(), json, response.into_body()))
}

/// The replica that the page reads.
struct Upstream {
    client: kube::Client,
    installation: Installation,
    pod: ArcSwapOption<ReplicaPod>,
}

impl Upstream {
    /// Asks the replica that answered last. If it fails or has lost the Lease, asks the current leader.
    async fn get(&self, path: &str) -> Result<Response<Bytes>, ReplicaError> {
        if let Some(pod) = self.pod.load_full()
            && let Ok(response) = pod.get(path).await
            && !names_another_leader(response.body())
        {
            return Ok(response);
        }
        self.select_pod().await?.get(path).await
    }

    async fn select_pod(&self) -> Result<Arc<ReplicaPod>, ReplicaError> {
        // A failure clears the stored pod, so that the next request searches again.
        let pod = self.installation.leader(&self.client).await.map(Arc::new);
        self.pod.store(pod.as_ref().ok().cloned());
        pod
    }
}

/// Whether the response says that another replica leads. Only the summary, which the page polls, names the leader.
fn names_another_leader(body: &[u8]) -> bool {
    #[derive(Deserialize)]
    struct Roles {
        replica: ReplicaIdentity,
        leader: Option<String>,
    }
    let Ok(roles) = serde_json::from_slice::<Roles>(body) else {
        return false;
    };
    roles.leader.is_some() && !roles.replica.leader
}
