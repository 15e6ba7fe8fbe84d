//! `zonewise version`.

use std::io::{self, Write};

use serde::Serialize;
use zonewise_client::image::image_tag;
use zonewise_hints::VERSION;

use crate::cli::flags::connect::ClusterArgs;
use crate::cli::flags::replicas::ReplicaArgs;
use crate::cli::render::{self, Column, Output, Table};
use crate::cli::support::Failure;

/// The commit of this build; see `build.rs`.
fn commit() -> Option<&'static str> {
    match option_env!("COMMIT_OF_ZONEWISE") {
        None | Some("") => None,
        Some(commit) => Some(commit),
    }
}

/// Print the versions of this client, the API server and the replicas
///
/// Queries each ready replica through a port-forward. If that fails, shows the tag of its image and says why.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  zonewise version
  zonewise version --client
  zonewise version --zonewise-namespace platform -o json

Exit status:
  0  success, even if zonewise is not installed
  2  the arguments are wrong, or the API server does not answer")]
pub(in crate::cli) struct VersionArgs {
    /// Print only the version of this client; needs no cluster
    #[arg(long)]
    client: bool,
    #[command(flatten)]
    replicas: ReplicaArgs,
    #[command(flatten)]
    cluster: ClusterArgs,
    /// Output format
    #[arg(short, long, value_enum, default_value_t)]
    output: Output,
}

#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
struct VersionReport {
    schema_version: u32,
    client: &'static str,
    client_commit: Option<&'static str>,
    api_server: Option<String>,
    replicas: Vec<ReplicaVersion>,
    /// Why replicas are missing or do not answer.
    notes: Vec<String>,
}

#[derive(Debug, Serialize)]
struct ReplicaVersion {
    name: String,
    image: String,
    version: Option<String>,
    /// `None` if the replica does not answer. The version is then the tag of the image.
    leader: Option<bool>,
}

pub(super) fn run(args: &VersionArgs) -> Result<(), Failure> {
    let mut report = VersionReport {
        schema_version: 1,
        client: VERSION,
        client_commit: commit(),
        ..VersionReport::default()
    };
    let queried = if args.client {
        Ok(())
    } else {
        crate::cli::support::block_on(report.query(args))
    };
    let printed = match args.output {
        Output::Table => report.table(&mut anstream::stdout().lock()),
        Output::Json => render::json(&report),
    };
    printed.or_else(crate::cli::support::ignore_closed_pipe)?;
    // The client's version is printed even if the API server does not answer.
    queried
}

impl VersionReport {
    /// Fails if it can't connect or read the API server's version. A problem with the replicas becomes a note.
    async fn query(&mut self, args: &VersionArgs) -> Result<(), Failure> {
        let connection = args.cluster.connect().await?;
        self.api_server = Some(connection.server_version().await?);
        let installation = args.replicas.installation();
        let replicas = match installation.identify(&connection.client).await {
            Ok(replicas) => replicas,
            Err(error) => {
                self.notes.push(error.to_string());
                return Ok(());
            }
        };
        for (pod, identity) in replicas {
            let (version, leader) = match identity {
                Ok(identity) => (Some(identity.version), Some(identity.leader)),
                Err(error) => {
                    self.notes.push(error.to_string());
                    (image_tag(&pod.image).map(str::to_owned), None)
                }
            };
            self.replicas.push(ReplicaVersion {
                name: pod.name,
                image: pod.image,
                version,
                leader,
            });
        }
        Ok(())
    }

    fn table(&self, out: &mut impl Write) -> io::Result<()> {
        let client = match self.client_commit {
            Some(commit) => format!("{} (commit {commit})", self.client),
            None => self.client.to_owned(),
        };
        let mut rows = vec![("Client:", client)];
        if let Some(version) = &self.api_server {
            rows.push(("API server:", version.clone()));
        }
        for replica in &self.replicas {
            let version = replica.version.as_deref().unwrap_or("unknown");
            let detail = match replica.leader {
                Some(true) => ", leader",
                Some(false) => "",
                None => ", by image tag",
            };
            rows.push(("Replica:", format!("{version} ({}{detail})", replica.name)));
        }
        rows.extend(self.notes.iter().map(|note| ("Note:", note.clone())));
        Table::of(&rows)
            .with(Column::left("").at_least("API server:".len()), |row| row.0)
            .with(Column::left("").gap(1), |row| &row.1)
            .print(out, render::UNLIMITED)
    }
}
