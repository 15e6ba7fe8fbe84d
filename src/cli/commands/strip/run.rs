//! The writes of `strip`, and their progress.

use std::time::Duration;

use indicatif::ProgressBar;
use kube::Client;
use tokio::time::{MissedTickBehavior, interval};
use zonewise_client::removal::Removal;
use zonewise_hints::words;

use super::{StripArgs, kept_suffix, print, restored};
use crate::cli::render::interaction;
use crate::cli::support::{Failure, Signals};
use crate::strip::opt_ins::OptIns;
use crate::strip::selection::StripPlan;
use crate::strip::write::{self, StripError, StripOutcome};

/// Strips the slices one at a time and counts the results.
pub(super) struct StripRun<'a> {
    client: &'a Client,
    services: &'a OptIns,
    plan: &'a StripPlan,
    dry_run: bool,
    pause: Duration,
    bar: ProgressBar,
    done: usize,
    /// Slices that no longer needed stripping when the run reached them.
    skipped: usize,
    /// One error message for each slice that could not be stripped.
    failed: Vec<String>,
}

impl<'a> StripRun<'a> {
    pub(super) fn new(
        args: &StripArgs,
        client: &'a Client,
        services: &'a OptIns,
        plan: &'a StripPlan,
    ) -> Self {
        Self {
            client,
            services,
            plan,
            dry_run: args.dry_run,
            pause: Duration::from_secs_f64(1.0 / args.qps),
            bar: interaction::progress(plan.candidates.len()),
            done: 0,
            skipped: 0,
            failed: Vec::new(),
        }
    }

    pub(super) async fn run(mut self, signals: &mut Signals) -> Result<(), Failure> {
        let mut ticks = interval(self.pause);
        // After a slow write, the default would catch up in a burst and exceed --qps.
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let plan = self.plan;
        for candidate in &plan.candidates {
            tokio::select! {
                // A signal takes precedence over a tick that is due, so that no write follows Ctrl-C.
                biased;
                () = signals.next() => return Err(self.stopped()),
                _ = ticks.tick() => {}
            }
            let outcome = write::strip(self.client, self.services, candidate, self.dry_run).await;
            self.record(&candidate.full_name(), outcome)?;
        }
        self.finish()
    }

    /// Counts the outcome for one slice. A failed write does not end the run, but restored hints do.
    fn record(
        &mut self,
        name: &str,
        outcome: Result<StripOutcome, StripError>,
    ) -> Result<(), Failure> {
        self.bar.inc(1);
        match outcome {
            // The webhook would restore the hints of the remaining slices too.
            Ok(StripOutcome::Restored(_)) if !self.dry_run => {
                self.print_failures();
                let why = restored(name);
                let progress = self.progress();
                Err(Failure::failed(format!("stopped, {progress}: {why}")))
            }
            // A dry run shows what happens once zonewise is stopped.
            Ok(StripOutcome::Stripped(removal) | StripOutcome::Restored(removal)) => {
                self.done += 1;
                let verb = if self.dry_run { "would lose" } else { "lost" };
                let line = format!("{name} {verb} {}", describe(&removal));
                self.bar.suspend(|| print(&line))
            }
            Ok(StripOutcome::Skipped) => {
                self.skipped += 1;
                Ok(())
            }
            Err(why) => {
                self.failed.push(format!("{name}: {why}"));
                Ok(())
            }
        }
    }

    fn progress(&self) -> String {
        let done = self.done + self.skipped;
        let failed = self.failed.len();
        let left = self.plan.candidates.len() - done - failed;
        let failed = match failed {
            0 => String::new(),
            failed => format!(", {failed} failed"),
        };
        let done = words::count(done, "slice");
        format!("{done} done{failed}, {left} left")
    }

    fn print_failures(&self) {
        self.bar.finish_and_clear();
        for problem in &self.failed {
            anstream::eprintln!("not stripped: {}", words::printable(problem));
        }
    }

    fn stopped(&self) -> Failure {
        self.print_failures();
        Failure::failed(format!(
            "stopped: {}; run it again to continue",
            self.progress()
        ))
    }

    /// Prints the summary, and fails if any slice could not be stripped.
    fn finish(self) -> Result<(), Failure> {
        self.print_failures();
        let verb = if self.dry_run {
            "would be stripped"
        } else {
            "stripped"
        };
        let slices = words::count(self.done, "slice");
        let skipped = match self.skipped {
            0 => String::new(),
            slices => format!(
                "; {} no longer needed stripping",
                words::count(slices, "slice")
            ),
        };
        print(&format!(
            "{slices} {verb}{skipped}{}",
            kept_suffix(self.plan)
        ))?;
        match self.failed.len() {
            0 => Ok(()),
            failed => Err(Failure::failed(format!(
                "{} could not be stripped; fix the errors above and run it again",
                words::count(failed, "slice")
            ))),
        }
    }
}

fn describe(removal: &Removal) -> String {
    let hints = words::count(removal.hinted, "hint");
    match (removal.hinted, removal.weights) {
        (0, _) => "its weights".to_owned(),
        (_, true) => format!("{hints} and its weights"),
        (_, false) => hints,
    }
}
