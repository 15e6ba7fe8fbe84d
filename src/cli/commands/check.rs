//! `zonewise check`.

use std::io::{self, Write};
use std::time::Duration;

use kube::Client;
use zonewise_client::docs::doc_link;
use zonewise_client::finding::{Outage, Status};
use zonewise_client::webhook_configuration::scope::Scope;
use zonewise_hints::words;
use zonewise_load::Health;

use crate::check::connections::TestPod;
use crate::check::report::{
    CheckReport, Line, NamedFinding, failed_names, failures, inconclusive_lines,
};
use crate::check::{self, Options, Rules};
use crate::cli::flags::connect::ClusterArgs;
use crate::cli::flags::decisions::DecisionArgs;
use crate::cli::flags::given::is_given;
use crate::cli::flags::repeat::Invocation;
use crate::cli::flags::values;
use crate::cli::reading::installed::Discovery;
use crate::cli::render::{self, Cell, Column, Indent, Output, Table};
use crate::cli::support::Failure;
use crate::replicas::installed::Search;
use crate::replicas::{DEFAULT_SELECTOR, Installation};

/// Check whether an installation works, and report what is wrong
///
/// Checks the API server, the webhook configuration and its CA, nodes, Services, other webhooks, versions, the data
/// plane and the Lease. Sends a dry run to test whether writes reach zonewise. Each result is ok, a warning or a
/// failure. Warnings and failures include advice and a link to the documentation.
///
/// The command changes nothing in the cluster, except under `helm test`, where it measures the data plane through a
/// temporary Service. If it lacks a permission, it prints a warning and continues.
#[derive(Debug, clap::Args)]
#[command(after_help = concat!("Examples:
  zonewise check --pre --namespace zonewise
  zonewise check --namespace zonewise --wait 2m
  zonewise check --namespace zonewise -o json | jq '.checks[] | select(.status != \"ok\")'
  zonewise check --context staging --webhook-configuration zonewise-edge

Exit status:
  0  no failure; there may be warnings
  1  at least one failure
  2  the arguments are wrong, a read fails, or --wait or the drift check can't see the installation

The checks: ", doc_link!("troubleshooting.md#checks")))]
pub(in crate::cli) struct CheckArgs {
    /// Check whether zonewise can be installed on this cluster, and what it would change. As
    /// in the chart, the safety net is on unless --safety-net or --traffic-distribution says
    /// otherwise
    #[arg(long, conflicts_with_all = ["webhook_configuration", "lease_name"])]
    pre: bool,
    /// Retry until no check fails and the rollout of zonewise is complete, for at most this long; 5m without a value
    #[arg(long, num_args = 0..=1, default_missing_value = "5m", value_parser = values::duration, value_name = "DURATION")]
    wait: Option<Duration>,
    /// Namespace of zonewise, used for the dry run, the Lease and the replicas; without it, the command searches for the
    /// installation, and sends the dry run to the namespace of the service account or kubeconfig context
    #[arg(short, long, value_name = "NAMESPACE")]
    namespace: Option<String>,
    /// Name of the MutatingWebhookConfiguration; defaults to the one with a webhook named *.zonewise.dev
    #[arg(long, value_name = "NAME")]
    webhook_configuration: Option<String>,
    /// Name of the Lease
    #[arg(long, default_value = "zonewise", value_name = "NAME")]
    lease_name: String,
    /// Label selector for the pods of zonewise
    #[arg(long, default_value = DEFAULT_SELECTOR, value_name = "SELECTOR")]
    zonewise_selector: String,
    #[command(flatten)]
    cluster: ClusterArgs,
    /// Output format
    #[arg(short, long, value_enum, default_value_t)]
    output: Output,
    #[command(flatten)]
    decisions: DecisionArgs,
}

pub(super) fn run(args: &CheckArgs, matches: &clap::ArgMatches) -> Result<(), Failure> {
    let mut checks = crate::cli::support::block_on(run_checks(args))?;
    if let Output::Table = args.output {
        checks.retain(|(_, finding)| finding.outage != Some(Outage::Reported));
    }
    let failed: Vec<String> = match args.output {
        // The table has the messages already. JSON may go to a program, so the error repeats them for people.
        Output::Table => failed_names(&checks),
        Output::Json => failures(&checks).collect(),
    };
    let inconclusive: Vec<String> = inconclusive_lines(&checks).collect();
    let report = CheckReport::new(checks);
    let recommend = Invocation::read(matches, &[]).in_same_cluster("recommend", &[]);
    let printed = match args.output {
        Output::Table => table(&report, &recommend, &mut anstream::stdout().lock()),
        Output::Json => render::json(&report),
    };
    printed.or_else(crate::cli::support::ignore_closed_pipe)?;
    if !failed.is_empty() {
        let count = words::count(failed.len(), "check");
        let lines = failed.join("\n  ");
        return Err(Failure::failed(format!("{count} failed\n  {lines}")));
    }
    if !inconclusive.is_empty() {
        let count = words::count(inconclusive.len(), "check");
        let lines = inconclusive.join("\n  ");
        return Err(Failure::usage(format!("{count} could not run\n  {lines}")));
    }
    Ok(())
}

async fn run_checks(args: &CheckArgs) -> Result<Vec<NamedFinding>, Failure> {
    let connected = args.cluster.connect().await?;
    let namespace = args.namespace.as_ref().unwrap_or(&connected.namespace);
    let search = Search {
        installation: Installation {
            namespace: namespace.clone(),
            selector: args.zonewise_selector.clone(),
        },
        is_anywhere: args.namespace.is_none(),
        own_service: args.decisions.own_service().map(str::to_owned),
    };
    let options = Options {
        pre: args.pre,
        wait: args.wait,
        search: &search,
        webhook_configuration: args.webhook_configuration.clone(),
        lease_name: args.lease_name.clone(),
        is_lease_name_given: is_given("lease_name"),
        test_pod: args
            .decisions
            .own_service()
            .and_then(TestPod::from_variables),
    };
    let rules = async |scope: Option<&Scope>| rules(args, &connected.client, &search, scope).await;
    let waiting = |problem: &str| anstream::eprintln!("waiting for {}", words::printable(problem));
    Ok(check::run(&connected, options, rules, waiting).await?)
}

/// `--pre` previews the flags that the user plans to install with, so it reads no installation.
async fn rules(args: &CheckArgs, client: &Client, search: &Search, scope: Option<&Scope>) -> Rules {
    let discovery = if args.pre {
        Discovery::absent()
    } else {
        Discovery::run(client, search).await
    };

    let mut origin = match discovery.installed() {
        Some(installed) => format!("the settings of {}", installed.origin),
        None => "this command's flags".to_owned(),
    };
    if let Some(problem) = &discovery.problem {
        origin = format!("{origin} ({problem})");
    }
    let scopes = match scope {
        Some(scope) => vec![scope.clone()],
        None => discovery.scopes_or_warn(client, None).await,
    };

    let decisions = discovery.args_or(&args.decisions);
    let settings = decisions.settings();
    let options = discovery.options(decisions, &search.installation.namespace);
    // The pod of `helm test` may list webhook configurations, but not get one.
    let mut installation = if scope.is_some() {
        discovery.net_installation_by_deployment()
    } else {
        discovery.net_installation(client).await
    };
    // The webhook may lead to a replica outside the cluster.
    if discovery.is_absent() && scope.is_some() {
        installation.health = Health::Unknown;
    }
    Rules {
        installation,
        settings,
        is_installed: discovery.installed().is_some(),
        lacks_settings: discovery.lacks_settings(&scopes),
        options,
        scopes,
        origin,
    }
}

/// `recommend` is that command for the same cluster.
fn table(report: &CheckReport, recommend: &str, out: &mut impl Write) -> io::Result<()> {
    // The text starts below the check's name: after the width of "warning" and the gap between the columns.
    const MESSAGE: Indent = Indent::all("         ");
    const ADVICE: Indent = Indent {
        first: "         → ",
        rest: "           ",
    };
    let status = |line: &Line| {
        let style = match line.finding.status {
            Status::Ok => render::GREEN,
            Status::Warning => render::YELLOW,
            Status::Failure => render::RED,
        };
        Cell::styled(style, line.finding.status.to_string())
    };
    Table::of(&report.checks)
        .with(Column::left("").at_least("warning".len()), status)
        .with(Column::left(""), |line| {
            Cell::styled(render::BOLD, line.name)
        })
        .print_with(out, render::UNLIMITED, |out, line| {
            render::paragraph(out, render::PLAIN, MESSAGE, &line.finding.message)?;
            let Some(advice) = &line.finding.advice else {
                return Ok(());
            };
            render::paragraph(out, render::CYAN, ADVICE, advice)?;
            render::paragraph(out, render::DIM, Indent::all(ADVICE.rest), &line.docs)
        })?;
    let ok = report.count(Status::Ok);
    let warnings = words::count(report.count(Status::Warning), "warning");
    let failures = words::count(report.count(Status::Failure), "failure");
    writeln!(out)?;
    render::point_to_recommend(out, recommend, render::width())?;
    writeln!(out, "{ok} ok, {warnings}, {failures}")
}
