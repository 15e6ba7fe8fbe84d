//! `zonewise cleanup`: the command of the chart's pre-delete Job. The image has no shell and no kubectl.

use std::time::Duration;

use tokio::time::sleep;
use zonewise_client::api::ApiError;
use zonewise_client::docs::doc_link;
use zonewise_client::duration::HumanDuration;

use super::{StripArgs, print, strip};
use crate::cli::flags::values;
use crate::cli::support::{Failure, Signals, block_on};
use crate::strip::helm_hook;
use crate::strip::switch_off::switch_off;

/// An API server still calls a webhook for a moment after its configuration is deleted, so the first attempt can fail.
const ATTEMPTS: usize = 5;
const RETRY_DELAY: Duration = Duration::from_secs(5);

/// Switch zonewise off and remove its hints, for the chart's pre-delete Job
///
/// Deletes both webhook configurations, scales the Deployment to 0, and runs zonewise strip.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "The exit status is 0 even if a step fails, because a failed Job would stop helm uninstall."
)]
// One request that hangs must leave time for the other steps.
#[command(mut_arg("request_timeout", |arg| arg.default_value("10s")))]
pub(in crate::cli) struct CleanupArgs {
    /// Name of the mutating and the validating webhook configuration
    #[arg(long, value_name = "NAME")]
    webhook_configuration: String,
    /// zonewise's Deployment, in the namespace of the pod or the kubeconfig context
    #[arg(long, value_name = "NAME")]
    deployment: String,
    /// Stop after this time
    #[arg(long, value_parser = values::duration, value_name = "DURATION")]
    timeout: Duration,
    /// Do nothing unless Helm created this Job. Other tools also start a hook at an install
    #[arg(long, value_name = "JOB")]
    helm_hook: Option<String>,
    #[command(flatten)]
    strip: StripArgs,
}

enum Outcome {
    Removed,
    /// The Job may have been started by an install.
    Skipped,
}

pub(in crate::cli) fn run(args: &CleanupArgs) -> Result<(), Failure> {
    if args.strip.dry_run || !args.strip.yes {
        return Err(Failure::usage(
            "cleanup has no prompt and no dry run: pass --yes without --dry-run, or use zonewise strip",
        ));
    }
    match block_on(until_deadline(args)) {
        Ok(Outcome::Removed) => print("cleanup succeeded"),
        Ok(Outcome::Skipped) => print(concat!(
            "cleanup skipped: Helm did not create this Job, so this may be an install\n",
            "If you are removing zonewise, run zonewise strip -A afterwards: ",
            doc_link!("upgrading.md#remove")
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
    // The last attempt follows the loop, because its failure is the result and needs no pause.
    for _ in 1..ATTEMPTS {
        match attempt(args).await {
            Ok(outcome) => return Ok(outcome),
            Err(why) => print(&format!("{why}; retrying"))?,
        }
        sleep(RETRY_DELAY).await;
    }
    attempt(args).await
}

/// Runs every step, even after a failure.
async fn attempt(args: &CleanupArgs) -> Result<Outcome, Failure> {
    let client = args.strip.cluster.connect_to_write().await?.client;
    if let Some(job) = &args.helm_hook {
        let is_created_by_helm = helm_hook::is_created_by_helm(client.clone(), job).await;
        let is_created_by_helm = is_created_by_helm.map_err(|error| {
            let step = format!("get Job {job}");
            Failure::failed(format!("can't {step}: {}", error.with_remedy(&step)))
        })?;
        if !is_created_by_helm {
            return Ok(Outcome::Skipped);
        }
    }

    let mut results = Vec::new();
    let record = |step: &str, result| results.push(log_step(step, result));
    switch_off(
        client,
        &args.webhook_configuration,
        &args.deployment,
        record,
    )
    .await;
    results.push(strip(&args.strip, false).await);
    for result in results {
        result?;
    }
    Ok(Outcome::Removed)
}

fn log_step(step: &str, result: Result<(), ApiError>) -> Result<(), Failure> {
    match result {
        Ok(()) => print(&format!("{step}: done")),
        // This is no failure: mode Off has no webhook configurations.
        Err(ApiError::NotFound(_)) => print(&format!("{step}: not found")),
        Err(error) => {
            print(&format!("{step}: {}", error.with_remedy(step)))?;
            Err(Failure::failed(format!("can't {step}")))
        }
    }
}
