//! `zonewise strip`.

pub(super) mod cleanup;
mod guard;
mod handover;
mod leftovers;

use std::io::Write as _;
use std::time::Duration;

use indicatif::ProgressBar;
use kube::Client;
use tokio::time::{MissedTickBehavior, interval};

use super::connect::ClusterArgs;
use super::decisions::OptInArgs;
use super::installed::Learned;
use super::replicas::ReplicaArgs;
use super::{Failure, Signals, interaction, values, warn};
use crate::strip::candidate::Candidate;
use crate::strip::opt_ins::{Claim, InstalledClaim, OptIns};
use crate::strip::rehearsal::{Obstacle, rehearse};
use crate::strip::selection::{Selection, StripPlan};
use crate::strip::write::{self, StripError, StripOutcome};
use zonewise_client::api::ApiError;
use zonewise_client::docs::doc_link;
use zonewise_client::removal::Removal;
use zonewise_core::words;

/// Remove the hints of Services that opted in to zonewise
///
/// Run this after you turn off or uninstall zonewise: stored hints stay in effect until the slice is written again.
///
/// A slice does not record who set its hints. strip removes all hints of a slice if its Service is opted in at the time
/// of the write, by an annotation, --traffic-distribution or --default-mode. It skips Services that name another
/// implementation, opt out, or never opted in.
///
/// It also keeps hints that Kubernetes would write again: the Service opts in only by trafficDistribution, the
/// EndpointSlice controller manages the slice, and each ready endpoint is hinted for its own zone.
///
/// Kubernetes then writes its own hints for Services with topology-mode: Auto or a trafficDistribution. strip names them,
/// with the commands that end this. It also removes zonewise.dev/weights from the slices.
///
/// The installation's settings and selectors apply, even in mode Off. A flag or a variable wins. At the end, strip names
/// the slices that still have hints which Kubernetes did not ask for.
#[derive(Debug, clap::Args)]
#[command(after_help = concat!("Examples:
  zonewise strip -A --dry-run
  zonewise strip -n shop web api
  zonewise strip -A -l team=shop
  zonewise strip -A --yes --qps 10

Set mode: Off first, or uninstall zonewise: a webhook that is still Active would restore the hints, so strip refuses to run.

Exit status:
  0  all such hints were removed, or would be with --dry-run; leftovers may remain
  1  strip found a webhook that restores hints, was stopped, or failed for some slices
  2  the arguments are wrong, a Service does not exist, there is no terminal for the prompt, or the cluster can't be read

The steps and the permissions: ", doc_link!("upgrading.md#strip")))]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub(super) struct StripArgs {
    /// Strip only the slices of these Services
    names: Vec<String>,
    /// Namespace of the Services; defaults to the namespace of the kubeconfig context
    #[arg(short, long, value_name = "NAMESPACE")]
    namespace: Option<String>,
    /// Label selector for slices, in kubectl syntax. It also reaches annotated Services that the webhook's objectSelector excludes
    #[arg(short = 'l', long, value_name = "SELECTOR")]
    selector: Option<String>,
    /// Label selector for Namespaces, with -A. It also reaches annotated Services that the webhook's namespaceSelector excludes
    #[arg(long, requires = "all_namespaces", value_name = "SELECTOR")]
    namespace_selector: Option<String>,
    /// Strip Services in all namespaces
    #[arg(short = 'A', long)]
    all_namespaces: bool,
    /// Also remove all other hints that Kubernetes did not ask for, even those of another controller
    #[arg(long)]
    leftovers: bool,
    /// Show what would be stripped, using server-side dry runs
    #[arg(long)]
    dry_run: bool,
    /// Skip the confirmation prompt
    #[arg(short, long)]
    yes: bool,
    /// Slices per second; each write reaches kube-proxy on every node
    #[arg(long, alias = "pace", env = "ZONEWISE_PACE", hide_env = true, default_value = "50", value_parser = values::qps, value_name = "NUMBER")]
    qps: f64,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    replicas: ReplicaArgs,
    #[command(flatten)]
    opt_in: OptInArgs,
}

pub(super) fn run(args: &StripArgs, matches: &clap::ArgMatches) -> Result<(), Failure> {
    guard::check_variables(args, matches)?;
    if !args.dry_run && !args.yes {
        interaction::require_terminal("what would be stripped")?;
    }
    super::block_on(strip(args, true))
}

/// The cleanup Job has all settings as flags, so it does not set `reads_installation`.
async fn strip(args: &StripArgs, reads_installation: bool) -> Result<(), Failure> {
    let connected = args.cluster.connect_to_write().await?;
    let client = connected.client;
    let namespace = args.namespace.clone().unwrap_or(connected.namespace);
    let scope = Selection {
        namespace: Some(namespace).filter(|_| !args.all_namespaces),
        names: args.names.clone(),
        selector: args.selector.clone(),
        namespace_selector: args.namespace_selector.clone(),
    };
    let unreadable = |error: ApiError| unreadable(&error, &scope);
    let services = opt_ins(args, &client, &scope, reads_installation).await;
    let services = services.map_err(unreadable)?;
    refuse_unknown(&scope, &services)?;
    let plan = StripPlan::list(&client, &scope, &services);
    let plan = plan.await.map_err(unreadable)?;
    let report = |slices: &[String]| {
        let ignored = &services.settings().ignored_slice_managers;
        leftovers::report(args, &scope, ignored, slices);
    };
    if plan.candidates.is_empty() {
        let text = if plan.leftovers.is_empty() {
            "no slice has hints that zonewise may have set"
        } else {
            "no opted-in Service has hints"
        };
        print(&format!("{text}{}", kept_suffix(&plan)))?;
        handover::report(args, &plan);
        report(&plan.leftovers);
        return Ok(());
    }
    let rehearsed = refuse_if_restored(&client, &services, &plan).await;
    rehearsed.inspect_err(|_| report(&plan.leftovers))?;
    if !args.dry_run && !args.yes {
        confirm(&plan, args)?;
    }
    // Install the handlers after the prompt, so that Ctrl-C can abort it.
    let mut signals = Signals::new()?;
    let run = StripRun::new(args, &client, &services, &plan);
    let result = run.run(&mut signals).await;
    if result.is_ok() {
        handover::report(args, &plan);
    }
    if args.dry_run || result.is_err() {
        report(&plan.leftovers);
        return result;
    }
    // Slices may have got hints since they were listed.
    tokio::select! {
        after = StripPlan::list(&client, &scope, &services) => match after {
            Ok(after) => report(&[after.leftovers, after.unasked].concat()),
            Err(error) => warn(&format!("can't count the hints that remain: {error}")),
        },
        () = signals.next() => {}
    }
    Ok(())
}

/// Lists the Services, and says where the settings for their opt-ins come from.
async fn opt_ins(
    args: &StripArgs,
    client: &Client,
    scope: &Selection,
    reads_installation: bool,
) -> Result<OptIns, ApiError> {
    let mut claim = Claim {
        settings: args.opt_in.settings(),
        installed: None,
        leftovers: args.leftovers,
    };
    let mut learned = None;
    if reads_installation {
        let search = args.replicas.search(args.opt_in.own_service());
        let learned = learned.insert(Learned::from(client, &search).await);
        claim.installed = installed_claim(args, client, learned).await;
    }
    let services = OptIns::list(client, scope.namespace.as_deref(), claim).await?;
    if let Some(learned) = &learned {
        learned.announce();
        learned.warn_if_absent(&args.replicas.zonewise_namespace);
    }
    Ok(services)
}

/// Without the selectors, or with match conditions, the installation's `--default-mode` could claim the hints of other
/// controllers. `learned` then gets a problem.
async fn installed_claim(
    args: &StripArgs,
    client: &Client,
    learned: &mut Learned<OptInArgs>,
) -> Option<InstalledClaim> {
    let (installed, opt_in) = learned.found.as_ref()?;
    match installed.scopes(client, None).await {
        Ok(scopes) => {
            let (mut settings, own) = (opt_in.settings(), args.opt_in.settings().default_mode);
            if installed.has_conditions() && settings.default_mode != own {
                settings.default_mode = own;
                let problem = format!(
                    "strip ignores the default mode of {}, because it can't evaluate webhook.matchConditions",
                    installed.origin
                );
                let all: Vec<_> = learned
                    .problem
                    .take()
                    .into_iter()
                    .chain([problem])
                    .collect();
                learned.problem = Some(all.join("; "));
            }
            Some(InstalledClaim {
                settings,
                scopes,
                has_selector: args.selector.is_some(),
                has_namespace_selector: args.namespace_selector.is_some(),
            })
        }
        Err(why) => {
            let origin = &installed.origin;
            learned.problem = Some(format!(
                "strip uses only its own flags, because the selectors of {origin} are unknown: {why}"
            ));
            learned.found = None;
            None
        }
    }
}

fn unreadable(error: &ApiError, scope: &Selection) -> Failure {
    let ApiError::Forbidden(_) = error else {
        return Failure::usage(format!("the cluster can't be read: {error}"));
    };
    let location = scope.namespace.as_ref();
    let location = location.map_or("every namespace".to_owned(), |n| format!("namespace {n}"));
    Failure::usage(format!(
        "the cluster can't be read: {error}; strip needs permission to list and get services, and to list and patch \
         endpointslices, in {location}"
    ))
}

fn refuse_unknown(scope: &Selection, services: &OptIns) -> Result<(), Failure> {
    let unknown = services.unknown(&scope.names);
    if unknown.is_empty() {
        return Ok(());
    }
    let location = scope.namespace.as_ref();
    let location = location.map_or("any namespace".to_owned(), |n| format!("namespace {n}"));
    Err(Failure::usage(format!(
        "there is no Service {} in {location}",
        words::short_list(&unknown)
    )))
}

/// A message suffix that counts the slices left to Kubernetes. Empty if there are none.
fn kept_suffix(plan: &StripPlan) -> String {
    match plan.left_to_kubernetes {
        0 => String::new(),
        slices => format!("; {} left to Kubernetes", words::count(slices, "slice")),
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

/// A message suffix that names the flags which select the cluster. Empty if there are none.
fn connection_suffix(args: &StripArgs) -> String {
    match args.cluster.given_flags() {
        flags if flags.is_empty() => flags,
        flags => format!(", with the same {flags}"),
    }
}

fn print(text: &str) -> Result<(), Failure> {
    writeln!(std::io::stdout(), "{text}").or_else(super::ignore_closed_pipe)
}

/// Fails if a dry run shows that hints would be restored at once.
async fn refuse_if_restored(
    client: &Client,
    services: &OptIns,
    plan: &StripPlan,
) -> Result<(), Failure> {
    rehearse(client, services, plan).await.map_err(|obstacle| {
        Failure::failed(match obstacle {
            Obstacle::Restored(slice) => restored(&slice),
            Obstacle::AllFail(errors) => format!(
                "no slice can be stripped, as dry runs show: {}",
                errors.join("; ")
            ),
        })
    })
}

fn restored(slice: &str) -> String {
    format!(
        "the hints of {slice} come back on each write: the API server probably still calls a zonewise in mode Active; set \
         mode: Off first (helm upgrade … --reuse-values --set mode=Off, or --mode Off) and wait until the pods have \
         restarted, or delete the webhook configuration"
    )
}

/// Prompts for confirmation on the terminal.
fn confirm(plan: &StripPlan, args: &StripArgs) -> Result<(), Failure> {
    let count = plan.candidates.len();
    let names: Vec<String> = plan.candidates.iter().map(Candidate::full_name).collect();
    #[expect(clippy::cast_precision_loss)]
    let seconds = (count as f64 / args.qps).ceil();
    let doubt = if args.leftovers {
        "A slice does not record who set its hints, so they may be another controller's."
    } else {
        "Their Services are opted in to zonewise, but a slice does not record who set its hints."
    };
    interaction::confirm(&format!(
        "Strip {} of hints and weights, in about {seconds} s: {}{}?\n{doubt}",
        words::count(count, "slice"),
        words::short_list(&names),
        kept_suffix(plan)
    ))
}

/// Strips the slices one at a time and counts the results.
struct StripRun<'a> {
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
    fn new(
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

    async fn run(mut self, signals: &mut Signals) -> Result<(), Failure> {
        let mut ticks = interval(self.pause);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let plan = self.plan;
        for candidate in &plan.candidates {
            tokio::select! {
                biased;
                () = signals.next() => return Err(self.stopped()),
                _ = ticks.tick() => {}
            }
            let outcome = write::strip(self.client, self.services, candidate, self.dry_run).await;
            self.record(&candidate.full_name(), outcome)?;
        }
        self.finish()
    }

    fn record(
        &mut self,
        name: &str,
        outcome: Result<StripOutcome, StripError>,
    ) -> Result<(), Failure> {
        self.bar.inc(1);
        match outcome {
            Ok(StripOutcome::Stripped(removal)) => {
                self.done += 1;
                let verb = if self.dry_run { "would lose" } else { "lost" };
                let line = format!("{name} {verb} {}", describe(&removal));
                self.bar.suspend(|| print(&line))
            }
            Ok(StripOutcome::Skipped) => {
                self.skipped += 1;
                Ok(())
            }
            Ok(StripOutcome::Restored) => {
                self.print_failures();
                let (why, progress) = (restored(name), self.progress());
                Err(Failure::failed(format!("stopped, {progress}: {why}")))
            }
            Err(why) => {
                self.failed.push(format!("{name}: {why}"));
                Ok(())
            }
        }
    }

    fn progress(&self) -> String {
        let (done, failed) = (self.done + self.skipped, self.failed.len());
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
            anstream::eprintln!("not stripped: {problem}");
        }
    }

    fn stopped(&self) -> Failure {
        self.print_failures();
        Failure::failed(format!(
            "stopped: {}; run it again to continue",
            self.progress()
        ))
    }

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
