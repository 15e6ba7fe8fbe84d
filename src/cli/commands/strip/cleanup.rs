//! `zonewise cleanup`: the command of the chart's post-delete Job. The image has no shell and no kubectl.

use std::time::Duration;

use kube::Client;
use tokio::time::{Instant, sleep};
use zonewise_client::docs::doc_link;
use zonewise_client::duration::HumanDuration;
use zonewise_hints::settings::Mode;

use super::{Caller, StripArgs, print, strip};
use crate::cli::flags::values;
use crate::cli::support::{Failure, Signals, block_on};
use crate::strip::uninstall::{find_installation, has_replicas};

/// An API server still calls a webhook for a moment after its configuration is deleted, so the first attempt can fail.
const ATTEMPTS: usize = 5;
const RETRY_DELAY: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Remove the hints of an uninstalled zonewise, for the chart's post-delete Job
///
/// Waits until the replicas are gone, and runs zonewise strip. Does nothing while the Deployment or
/// any mutating webhook of zonewise exists.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "The exit status is 0 even if a step fails, because Kubernetes would start a failed Job again while helm uninstall waits."
)]
// One request that hangs must leave time for the other steps.
#[command(mut_arg("request_timeout", |arg| arg.default_value("10s")))]
pub(in crate::cli) struct CleanupArgs {
    /// zonewise's Deployment, in the namespace of the pod or the kubeconfig context
    #[arg(long, value_name = "NAME")]
    deployment: String,
    /// Label selector for the pods of that Deployment
    #[arg(long, value_name = "SELECTOR")]
    replica_selector: String,
    /// Stop after this time
    #[arg(long, value_parser = values::duration, value_name = "DURATION")]
    timeout: Duration,
    /// The installation's mode was Observe, so strip only in Namespaces whose own mode is Active
    #[arg(long)]
    observed: bool,
    #[command(flatten)]
    strip: StripArgs,
}

enum Outcome {
    Removed,
    /// The named object shows that zonewise is installed.
    Skipped(String),
}

pub(in crate::cli) fn run(args: &CleanupArgs) -> Result<(), Failure> {
    if args.strip.dry_run || !args.strip.yes {
        return Err(Failure::usage(
            "cleanup has no prompt and no dry run: pass --yes without --dry-run, or use zonewise strip",
        ));
    }
    match block_on(until_deadline(args)) {
        Ok(Outcome::Removed) => print("cleanup succeeded"),
        Ok(Outcome::Skipped(object)) => print(&format!(
            "cleanup skipped: {object} exists, so a zonewise is still installed\n\
             To remove the hints that it does not manage, run zonewise strip: {}",
            doc_link!("remove.md")
        )),
        Err(why) => print(&format!(
            "cleanup failed: {why}\nHints may remain: run zonewise strip -A after the uninstall"
        )),
    }
}

async fn until_deadline(args: &CleanupArgs) -> Result<Outcome, Failure> {
    let mut signals = Signals::new()?;
    let limit = HumanDuration(args.timeout);
    tokio::select! {
        result = Box::pin(with_retries(args)) => result,
        () = sleep(args.timeout) => Err(Failure::failed(format!("not finished after {limit}"))),
        () = signals.next() => Err(Failure::failed("stopped by a signal")),
    }
}

async fn with_retries(args: &CleanupArgs) -> Result<Outcome, Failure> {
    // A pod on a dead node never ends, so most of the time is kept for the slices.
    let end_of_wait = Instant::now() + args.timeout / 3;
    // The last attempt follows the loop, because its failure is the result and needs no pause.
    for _ in 1..ATTEMPTS {
        match attempt(args, end_of_wait).await {
            Ok(outcome) => return Ok(outcome),
            Err(why) => print(&format!("{why}; retrying"))?,
        }
        sleep(RETRY_DELAY).await;
    }
    attempt(args, end_of_wait).await
}

async fn attempt(args: &CleanupArgs, end_of_wait: Instant) -> Result<Outcome, Failure> {
    let client = args.strip.cluster.connect_to_write().await?.client;
    // Each round looks for an installation again, because a new one can begin during the wait.
    loop {
        let found = find_installation(&client, &args.deployment).await;
        let found = found.map_err(|error| {
            let step = "list mutatingwebhookconfigurations and get deployments";
            Failure::failed(format!("can't {step}: {}", error.with_remedy(step)))
        })?;
        if let Some(object) = found {
            return Ok(Outcome::Skipped(object));
        }
        if are_replicas_gone(args, &client).await? {
            break;
        }
        if Instant::now() >= end_of_wait {
            print("some replicas have not ended, but no webhook calls them; stripping now")?;
            break;
        }
        sleep(POLL_INTERVAL).await;
    }

    let mode = if args.observed {
        Mode::Observe
    } else {
        Mode::Active
    };
    strip(&args.strip, Caller::CleanupJob(mode)).await?;
    Ok(Outcome::Removed)
}

async fn are_replicas_gone(args: &CleanupArgs, client: &Client) -> Result<bool, Failure> {
    match has_replicas(client, &args.replica_selector).await {
        Ok(has_replicas) => Ok(!has_replicas),
        Err(error) => {
            let why = error.with_remedy("list pods");
            Err(Failure::failed(format!("can't list pods: {why}")))
        }
    }
}
