//! Shows progress until the slices follow a change.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{anyhow, bail};
use indicatif::ProgressBar;
use kube::Client;
use zonewise_client::duration::HumanDuration;
use zonewise_hints::cluster::store::Resource;
use zonewise_hints::words;

use crate::cli::render::interaction;
use crate::cli::support::{Failure, Signals};
use crate::isolate::preview::{ClusterCopy, Preview};

const MIN_PAUSE: Duration = Duration::from_millis(200);

/// The ratio of pause to list time. It bounds the load on the API server of a large cluster.
const PAUSE_FACTOR: u32 = 3;

/// Fails if no slice follows for `timeout`.
pub(super) async fn follow(
    client: &Client,
    copy: &mut ClusterCopy<'_>,
    preview: &Preview,
    timeout: Duration,
) -> Result<(), Failure> {
    let mut signals = Signals::new()?;
    let bar = interaction::progress(preview.writes);
    let result = tokio::select! {
        result = poll(client, copy, preview, timeout, &bar) => result,
        () = signals.next() => Err(anyhow!("stopped waiting for the slices")),
    };
    bar.finish_and_clear();
    result.map_err(|why| Failure::failed(format!("the annotation is changed, but: {why}")))
}

/// Lists the slices again and again, until those of the preview match their decisions.
async fn poll(
    client: &Client,
    copy: &mut ClusterCopy<'_>,
    preview: &Preview,
    timeout: Duration,
    bar: &ProgressBar,
) -> anyhow::Result<()> {
    let changing = preview
        .services
        .iter()
        .filter(|exposure| exposure.writes > 0);
    let mut pending: BTreeSet<String> = changing.map(|exposure| exposure.service.clone()).collect();
    let mut fewest_left = preview.writes;
    let mut last_progress = Instant::now();
    let mut pause = MIN_PAUSE;
    while !pending.is_empty() {
        if last_progress.elapsed() > timeout {
            bail!(
                "no slice of {} followed for {}; run zonewise check, and zonewise version to see whether the release \
                 can isolate",
                words::short_list(&Vec::from_iter(&pending)),
                HumanDuration(timeout)
            );
        }
        tokio::time::sleep(pause).await;
        let began = Instant::now();
        copy.relist(client, Resource::EndpointSlices).await?;
        let left = copy.count_outdated(&mut pending, &preview.zone);
        // Only a new low counts as progress, so the wait ends even if slices keep changing.
        if left < fewest_left {
            fewest_left = left;
            last_progress = Instant::now();
            bar.set_position((preview.writes - left) as u64);
        }
        pause = MIN_PAUSE.max(began.elapsed() * PAUSE_FACTOR);
    }
    Ok(())
}
