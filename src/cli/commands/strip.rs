//! `zonewise strip`.

pub(super) mod cleanup;
mod handover;
mod leftovers;
mod run;

use std::io::Write as _;

use kube::Client;
use zonewise_client::api::ApiError;
use zonewise_client::docs::doc_link;
use zonewise_hints::cluster::split;
use zonewise_hints::settings::Mode;
use zonewise_hints::words;

use self::run::StripRun;
use crate::cli::flags::connect::{ClusterArgs, given_flags};
use crate::cli::flags::decisions::{DecisionArgs, OptInArgs};
use crate::cli::flags::replicas::ReplicaArgs;
use crate::cli::flags::selection::{SelectionArgs, is_name};
use crate::cli::flags::values;
use crate::cli::reading::installed::Discovery;
use crate::cli::render::interaction;
use crate::cli::support::printable_lines;
use crate::cli::support::{Failure, Signals, warn};
use crate::replicas::installed::ScopesError;
use crate::strip::candidate::Candidate;
use crate::strip::opt_ins::{Claim, InstalledClaim, OptIns};
use crate::strip::rehearsal::{RehearsalFailure, rehearse};
use crate::strip::selection::{Selection, StripPlan};

/// Remove the hints of Services that opted in to zonewise
///
/// Run this after you turn off or uninstall zonewise: stored hints stay in effect until the slice is written again.
///
/// A slice does not record who set its hints. strip removes all hints of a slice if its Service is opted in at the time
/// of the write, by an annotation, --traffic-distribution or --default-mode. It skips Services that name another
/// implementation, opt out, or never opted in. A Service under the safety net counts as opted in by its trafficDistribution.
/// That holds while its slices store the net's measurement, even after an uninstall.
///
/// It also keeps hints that Kubernetes would write again: the Service has PreferSameZone but not
/// Auto, the EndpointSlice controller manages the slice, and each ready endpoint is hinted for its
/// own zone. It keeps those of Kubernetes' own Auto too, if it may list the nodes and finds no
/// weights.
///
/// Kubernetes then writes its own hints for Services with topology-mode: Auto or a trafficDistribution. Before it writes,
/// strip names these Services, their predicted load, and the commands that prevent this. A command
/// removes a trafficDistribution only if the Service borrows pods, and a pod would be busy or its
/// load is unknown. strip also removes zonewise.dev/weights from the slices.
///
/// The installation's settings and selectors apply, even in mode Off. A flag or a variable wins. At the end, strip names
/// the slices that still have hints which Kubernetes did not ask for.
///
/// If the selectors are unknown, or the mode of a Namespace or a Service is Off or Observe, strip uses only its own flags. If the webhook
/// has matchConditions, strip ignores the installation's --default-mode. If the cluster's mode was Observe, strip can't
/// tell which Namespaces were Active, so name them with -n.
#[derive(Debug, clap::Args)]
#[command(after_help = concat!("Examples:
  zonewise strip -A --dry-run
  zonewise strip shop/web shop/api
  zonewise strip -A -l team=shop
  zonewise strip -A --yes --qps 10

Set mode: Off first, or uninstall zonewise: a webhook that is still Active would restore the hints, so strip refuses to run.
--dry-run also works before that, and so does --leftovers for Services that are not opted in.

Exit status:
  0  all such hints were removed, or would be with --dry-run; leftovers may remain
  1  strip found a webhook that restores hints, was stopped, or failed for some slices
  2  the arguments are wrong, a Service does not exist, there is no terminal for the prompt, or the cluster can't be read

The steps and the permissions: ", doc_link!("operations.md#strip")))]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub(in crate::cli) struct StripArgs {
    /// Strip only the slices of these Services; NAMESPACE/NAME replaces -n
    #[arg(value_name = "[NAMESPACE/]NAME")]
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
    #[arg(long, default_value = "50", value_parser = values::qps, value_name = "NUMBER")]
    qps: f64,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    replicas: ReplicaArgs,
    #[command(flatten)]
    opt_in: OptInArgs,
}

impl StripArgs {
    /// `default` is the namespace of the kubeconfig context.
    fn selection(&self, default: &str) -> Result<Selection, Failure> {
        // The namespace becomes a part of a URL.
        if let Some(name) = self
            .names
            .iter()
            .find(|it| it.contains('/') && !is_name(it))
        {
            return Err(Failure::usage(format!(
                "{name} is not a valid Service name"
            )));
        }
        let arguments = SelectionArgs::new(
            self.names.clone(),
            self.namespace.clone(),
            self.all_namespaces,
        );
        let mut names = arguments.filter(Some(default.to_owned()), None)?.names;
        let namespace = arguments
            .only_namespace(default)
            .filter(|_| !self.all_namespaces);
        if namespace.is_some() {
            names = names.iter().map(|it| split(it).1.to_owned()).collect();
        }
        Ok(Selection {
            namespace,
            names,
            selector: self.selector.clone(),
            namespace_selector: self.namespace_selector.clone(),
        })
    }
}

pub(super) fn run(args: &StripArgs) -> Result<(), Failure> {
    if !args.dry_run && !args.yes {
        interaction::require_terminal("what would be stripped")?;
    }
    crate::cli::support::block_on(strip(args, Caller::User))
}

#[derive(Clone, Copy)]
enum Caller {
    User,
    /// The installation is gone, so the Job has all settings as flags. This was the cluster's mode.
    CleanupJob(Mode),
}

async fn strip(args: &StripArgs, caller: Caller) -> Result<(), Failure> {
    let connected = args.cluster.connect_to_write().await?;
    let client = connected.client;
    let scope = args.selection(&connected.namespace)?;
    // 1. Find the slices to strip.
    let unreadable = |error: ApiError| unreadable(&error, &scope);
    let services = opt_ins(args, &client, &scope, caller).await;
    let (services, decisions, discovery) = services.map_err(unreadable)?;
    refuse_unknown(&scope, &services)?;
    let plan = StripPlan::list(&client, &scope, &services);
    let mut plan = plan.await.map_err(unreadable)?;
    // Only the leftovers can belong to an opt-in that strip could not read.
    let mut completeness = Ok(());
    if !plan.leftovers.is_empty() {
        completeness = discovery.check_read("the hints that remain may be its own");
        if services.lacks_namespaces {
            warn("strip ignores the annotations of Namespaces, because you may not read them");
        }
    }
    let report = |slices: &[String]| {
        let ignored = &services.settings().ignored_slice_managers;
        leftovers::report(args, &scope, ignored, slices);
    };
    let fallbacks = match &decisions {
        Some(decisions) => {
            let options = discovery.options(decisions, &args.replicas.zonewise_namespace);
            handover::predict(&client, &scope, &plan, &services, decisions, options).await
        }
        None => handover::Fallbacks::new(),
    };
    plan.leave_to_auto(|service| fallbacks.get(service).is_some_and(|it| it.has_auto_hints));
    handover::report(caller, &plan, &services, &fallbacks);
    leftovers::report_spreads(&plan, &services);
    if plan.candidates.is_empty() {
        let text = if plan.leftovers.is_empty() {
            "no slice has hints that zonewise may have set"
        } else {
            "no opted-in Service has hints"
        };
        print(&format!("{text}{}", kept_suffix(&plan)))?;
        report(&plan.leftovers);
        return completeness;
    }
    // 2. Test with dry runs that the hints would stay away, and ask the user.
    if let Err(failure) = refuse_if_restored(args, &client, &services, &plan).await {
        report(&plan.leftovers);
        return Err(failure);
    }
    if !args.dry_run && !args.yes {
        confirm(&plan, args)?;
    }
    // 3. Strip. The handlers are installed after the prompt, so that Ctrl-C can abort it.
    let mut signals = Signals::new()?;
    let run = StripRun::new(args, &client, &services, &plan);
    let result = run.run(&mut signals).await;
    if args.dry_run || result.is_err() {
        report(&plan.leftovers);
        return result.and(completeness);
    }
    // 4. Name the hints that remain. This needs a new list, because slices may have got hints since the first one.
    tokio::select! {
        after = StripPlan::list(&client, &scope, &services) => match after {
            // `unasked` has the slices with hints that strip would remove now and that Kubernetes does not ask for.
            Ok(after) => report(&[after.leftovers, after.unasked].concat()),
            Err(error) => warn(&format!("can't count the hints that remain: {error}")),
        },
        () = signals.next() => {}
    }
    completeness
}

/// Lists the Services, and says where the settings for their opt-ins come from. Also returns the flags by which to predict
/// their load. The cleanup Job has none, and may not list the nodes.
async fn opt_ins(
    args: &StripArgs,
    client: &Client,
    scope: &Selection,
    caller: Caller,
) -> Result<(OptIns, Option<DecisionArgs>, Discovery<OptInArgs>), ApiError> {
    let mut claim = Claim {
        flags: args.opt_in.flags(),
        installed: None,
        leftovers: args.leftovers,
        spares_observed: false,
    };
    let namespace = scope.namespace.as_deref();
    if let Caller::CleanupJob(mode) = caller {
        claim.flags.settings.mode = mode;
        claim.spares_observed = true;
        let services = OptIns::list(client, namespace, claim).await?;
        return Ok((services, None, Discovery::absent()));
    }

    let search = args.replicas.search(args.opt_in.own_service());
    let mut discovery = Discovery::run(client, &search).await;
    let decisions = discovery.other_args();
    claim.installed = installed_claim(args, client, &mut discovery).await;
    let services = OptIns::list(client, namespace, claim).await?;
    discovery.announce();
    discovery.warn_if_absent(&args.replicas.zonewise_namespace);
    Ok((services, decisions, discovery))
}

/// The settings and selectors by which the installation opts Services in.
///
/// Its `--default-mode` applies only to the slices that its webhook selects. If those are unknown, strip could remove the
/// hints of other controllers. It then uses its own flags, and `discovery.problem` says why.
async fn installed_claim(
    args: &StripArgs,
    client: &Client,
    discovery: &mut Discovery<OptInArgs>,
) -> Option<InstalledClaim> {
    let (installed, opt_in) = discovery.found.as_ref()?;
    let origin = &installed.origin;
    let scopes = match installed.scopes(client, None).await {
        Ok(scopes) => scopes,
        Err(why) => {
            discovery.problem = Some(format!(
                "strip uses only its own flags, because the selectors of {origin} are unknown: {why}"
            ));
            discovery.has_failed_read = matches!(why, ScopesError::Get { .. });
            discovery.found = None;
            return None;
        }
    };

    let mut flags = opt_in.flags();
    let own_default_mode = args.opt_in.flags().settings.default_mode;
    // A match condition may have kept slices from the webhook, and their hints may be another controller's.
    if installed.has_conditions() && flags.settings.default_mode != own_default_mode {
        flags.settings.default_mode = own_default_mode;
        let problem = format!(
            "strip ignores the default mode of {origin}, because it can't evaluate webhook.matchConditions"
        );
        discovery.problem = Some(match &discovery.problem {
            Some(earlier) => format!("{earlier}; {problem}"),
            None => problem,
        });
    }
    Some(InstalledClaim {
        flags,
        scopes,
        has_selector: args.selector.is_some(),
        has_namespace_selector: args.namespace_selector.is_some(),
    })
}

/// The failure for a list that did not work. If it was forbidden, the message names the permissions.
fn unreadable(error: &ApiError, scope: &Selection) -> Failure {
    if !matches!(error, ApiError::Forbidden(_)) {
        return Failure::usage(format!("the cluster can't be read: {error}"));
    }
    let location = match &scope.namespace {
        Some(namespace) => format!("namespace {namespace}"),
        None => "every namespace".to_owned(),
    };
    let mut message = format!(
        "the cluster can't be read: {error}; strip needs permission to list and get services, and to list and patch \
         endpointslices, in {location}"
    );
    if scope.namespace_selector.is_some() {
        message.push_str("; with --namespace-selector, it also needs to list namespaces");
    }
    Failure::usage(message)
}

fn refuse_unknown(scope: &Selection, services: &OptIns) -> Result<(), Failure> {
    let unknown = services.unknown(&scope.names);
    if unknown.is_empty() {
        return Ok(());
    }
    let location = match &scope.namespace {
        Some(namespace) => format!("namespace {namespace}"),
        None => "any namespace".to_owned(),
    };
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

/// A message suffix that names the flags which select the cluster. Empty if there are none.
fn connection_suffix() -> String {
    let flags = given_flags();
    if flags.is_empty() {
        return String::new();
    }
    format!(", with the same {flags}")
}

fn print(text: &str) -> Result<(), Failure> {
    let text = printable_lines(text);
    writeln!(std::io::stdout(), "{text}").or_else(crate::cli::support::ignore_closed_pipe)
}

/// Fails if a dry run shows that hints would be restored at once. With `--dry-run`, that is only a warning.
async fn refuse_if_restored(
    args: &StripArgs,
    client: &Client,
    services: &OptIns,
    plan: &StripPlan,
) -> Result<(), Failure> {
    match rehearse(client, services, plan).await {
        Ok(()) => Ok(()),
        Err(RehearsalFailure::Restored(_)) if args.dry_run => {
            warn(
                "zonewise still writes hints, so this dry run shows what strip does once zonewise is stopped",
            );
            Ok(())
        }
        Err(RehearsalFailure::Restored(slice)) => Err(Failure::failed(restored(&slice))),
        Err(RehearsalFailure::AllFail(errors)) => Err(Failure::failed(format!(
            "no slice can be stripped, as dry runs show: {}",
            errors.join("; ")
        ))),
    }
}

fn restored(slice: &str) -> String {
    format!(
        "the hints of {slice} come back on each write: the API server probably still calls a zonewise in mode Active; set \
         mode: Off first (in Git, or with helm upgrade … --reuse-values --set mode=Off), or delete the webhook configuration. If you just \
         did, run strip again in a few seconds"
    )
}

/// Prompts for confirmation on the terminal.
fn confirm(plan: &StripPlan, args: &StripArgs) -> Result<(), Failure> {
    let count = plan.candidates.len();
    let names: Vec<String> = plan.candidates.iter().map(Candidate::full_name).collect();
    #[expect(clippy::cast_precision_loss)]
    let seconds = (count as f64 / args.qps).ceil();
    let caution = if args.leftovers {
        "A slice does not record who set its hints, so they may be another controller's."
    } else {
        "Their Services are opted in to zonewise, but a slice does not record who set its hints."
    };
    interaction::confirm(&format!(
        "Strip {} of hints and weights, in about {seconds} s: {}{}?\n{caution}",
        words::count(count, "slice"),
        words::short_list(&names),
        kept_suffix(plan)
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_namespace_selector_needs_the_permission_to_list_namespaces() {
        let forbidden = ApiError::Forbidden("forbidden".to_owned());
        for namespace_selector in [None, Some("team=shop".to_owned())] {
            let scope = Selection {
                namespace_selector,
                ..Selection::default()
            };
            let (Failure::Usage(error) | Failure::Failed(error)) = unreadable(&forbidden, &scope);
            assert_eq!(
                error.to_string().contains("list namespaces"),
                scope.namespace_selector.is_some()
            );
        }
    }
}
