//! `zonewise check`.

mod cluster;
mod configuration;
mod data_plane;
mod lease;
mod probe;
mod report;
mod served;
mod target;
mod trust;
mod versions;

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::Namespace;
use kube::{Api, Client};
use time::OffsetDateTime;

use self::cluster::ClusterState;
use self::configuration::OwnWebhook;
use self::probe::{Clues, ProbeOutcome};
use self::report::{CheckReport, NamedFinding, Status, failure, not_checked};
use self::served::{Handshakes, TlsCheck};
use self::target::Target;
use self::trust::CaBundle;
use self::versions::Version;
use super::Failure;
use super::connect::ClusterArgs;
use super::decisions::DecisionArgs;
use super::render::{self, Output};
use crate::api::{ApiError, call};
use crate::webhook_configuration::{Kind, WebhookConfiguration};
use zonewise_core::words;

/// Check whether an installation works, and report what is wrong
///
/// Checks the API server, the webhook configuration and its CA, nodes, Services, other webhooks, versions, the data
/// plane and the Lease. Sends a dry run to test whether writes reach zonewise. Each result is ok, a warning or a
/// failure. Warnings and failures include advice and a link to the documentation.
///
/// The command changes nothing in the cluster. If it lacks a permission, it prints a warning and continues.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  zonewise check --namespace zonewise
  zonewise check --namespace zonewise -o json | jq '.checks[] | select(.status != \"ok\")'
  zonewise check --context staging --webhook-configuration zonewise-edge

Exit status:
  0  no failure; there may be warnings
  1  at least one failure
  2  the arguments are wrong, or no cluster is configured

docs/check.md describes each check, the JSON and the permissions.")]
pub(super) struct CheckArgs {
    /// Namespace of zonewise, used for the dry run and the Lease; defaults to the namespace of the service account or
    /// kubeconfig context
    #[arg(short, long, value_name = "NAMESPACE")]
    namespace: Option<String>,
    /// Name of the MutatingWebhookConfiguration; defaults to the one with a webhook named *.zonewise.dev
    #[arg(long, value_name = "NAME")]
    webhook_configuration: Option<String>,
    /// Name of the Lease
    #[arg(long, default_value = "zonewise", value_name = "NAME")]
    lease_name: String,
    #[command(flatten)]
    cluster: ClusterArgs,
    /// Output format
    #[arg(short, long, value_enum, default_value_t)]
    output: Output,
    #[command(flatten)]
    decisions: DecisionArgs,
}

pub(super) fn run(args: &CheckArgs) -> Result<(), Failure> {
    let runtime = tokio::runtime::Runtime::new().map_err(Failure::failed)?;
    let report = CheckReport::new(runtime.block_on(check(args))?);
    let printed = match args.output {
        Output::Table => report.table(&mut anstream::stdout().lock()),
        Output::Json => render::json(&report),
    };
    printed.or_else(super::ignore_closed_pipe)?;
    match report.count(Status::Failure) {
        0 => Ok(()),
        failures => Err(Failure::failed(format!(
            "{} failed",
            words::count(failures, "check")
        ))),
    }
}

async fn check(args: &CheckArgs) -> Result<Vec<NamedFinding>, Failure> {
    let connected = args.cluster.connect().await?;
    let (client, server) = (&connected.client, &connected.config.cluster_url);
    let namespace = args.namespace.as_deref().unwrap_or(&connected.namespace);
    let version = match call(client.apiserver_version()).await {
        Ok(info) => info.git_version,
        Err(error) => {
            let unreachable = failure(
                format!("{server} can't be queried: {error}"),
                "check that the cluster is up and that --kubeconfig and --context select it; all other checks were skipped",
            );
            return Ok(vec![("api-server", unreachable)]);
        }
    };
    let mut checks = vec![("api-server", versions::api_server(&version, server))];
    let (ours, all) = configuration::find(client, args.webhook_configuration.as_deref()).await;
    let scope = ours.as_ref().ok().map(|ours| ours.webhook().scope.clone());
    match ours {
        Ok(ours) => checks.extend(webhook(client, namespace, &ours, all).await),
        Err(missing) => checks.push(("webhook-configuration", missing)),
    }
    let cluster = ClusterState::read(client, &args.decisions).await;
    let [services, drift] = cluster.services_and_drift(scope.as_ref());
    let opted_in = cluster.without_annotation;
    let ignored = args.decisions.settings().ignored_slice_managers;
    checks.extend([
        ("nodes", cluster.nodes()),
        ("services", services),
        ("drift", drift),
        (
            "versions",
            versions::skew(Version::read(&version), &cluster.kubelets, opted_in),
        ),
        ("data-plane", data_plane::check(client, &ignored).await),
        (
            "lease",
            lease::check(client, namespace, &args.lease_name).await,
        ),
    ]);
    Ok(checks)
}

/// Checks the webhook configurations, and whether the API server reaches zonewise.
async fn webhook(
    client: &Client,
    namespace: &str,
    ours: &OwnWebhook,
    all: Result<Vec<WebhookConfiguration>, ApiError>,
) -> Vec<NamedFinding> {
    let (webhook, now) = (ours.webhook(), OffsetDateTime::now_utc());
    let mut handshakes = Handshakes::default();
    let target = Target(webhook);
    let (service, has_endpoints) = target.check(client).await;
    let bundle = CaBundle::of(webhook, now);
    let outcome = probe::send(client, namespace, webhook).await;
    let served = TlsCheck::check(&mut handshakes, &bundle, webhook, now).await;
    let clues = Clues {
        webhook,
        namespace_labels: labels_of(client, namespace).await,
        has_endpoints,
        bundle_is_broken: bundle.is_broken(),
        served: &served,
        readyz: match &outcome {
            ProbeOutcome::Unanswered => target.readyz(client).await,
            _ => None,
        },
    };
    let probe = outcome.finding(namespace, &clues);
    let validating = configuration::list(client, Kind::Validating).await;
    let validating = configuration::validating(&validating, &mut handshakes, now).await;
    let others = all.map_or_else(
        |error| not_checked(&error, "list mutatingwebhookconfigurations"),
        |all| configuration::others(&all, ours),
    );
    vec![
        ("webhook-configuration", ours.finding()),
        ("webhook-rules", configuration::rules(webhook)),
        ("failure-policy", configuration::failure_policy(webhook)),
        ("webhook-scope", configuration::scope(webhook)),
        ("webhook-service", service),
        ("ca-bundle", bundle.finding),
        ("served-certificate", served.finding(outcome.was_answered())),
        ("probe", probe),
        ("validating-webhook", validating),
        ("other-webhooks", others),
    ]
}

async fn labels_of(client: &Client, namespace: &str) -> Option<BTreeMap<String, String>> {
    let namespaces: Api<Namespace> = Api::all(client.clone());
    let namespace = call(namespaces.get(namespace)).await.ok()?;
    namespace.metadata.labels
}
