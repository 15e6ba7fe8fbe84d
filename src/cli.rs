//! The command line. This file parses it, and runs a command. Each part imports only those above it
//! in this table. A part may also call [`command`], to look up a flag in clap's tree.
//!
//! | part | job |
//! |---|---|
//! | `support` | a command's failure, its runtime and signals |
//! | `render` | the printing |
//! | `flags` | the flags that several commands share |
//! | `reading` | the reading of a cluster or files, and of an installation |
//! | `commands` | one module for each subcommand |
//! | `help` | what `-h` shows |
//!
//! # Add a flag
//!
//! 1. Declare it in `commands/serve.rs` or `flags/controller.rs`. If it affects decisions, use `flags/decisions.rs`, which
//!    `serve`, `explain`, `check` and `isolate` share. Parsers are in `flags/values.rs`. A flag appears in `-h` only if
//!    `help.rs` lists it.
//! 2. If a decision needs it, add a field with the flag's default to `Settings` in `zonewise-hints`.
//!    Set it in `settings` of `DecisionArgs`, or of `PlanArgs` if `simulate` takes the flag. What
//!    the cache needs goes into `StoreRules`.
//! 3. A heuristic gets it through `PlanRules`. Test the decision in
//!    `crates/core/tests/core/decisions/`.
//! 4. If it becomes a value of the chart, add it to `values.yaml`, to `values.schema.json` with `null` allowed, and to
//!    `files/formats.yaml` if it is a string. Pass it in `zonewise.args`, or for a decision in `zonewise.decisionArgs`.
//!    Unless the value has the flag's name, add both to `files/reserved-flags.yaml`. Name it in `arguments.rs` and
//!    `switches.rs` of the chart's tests.
//! 5. Run `make reference chart-files chart-readme`.

mod commands;
mod flags;
mod help;
mod reading;
mod render;
mod support;

use std::process::ExitCode;

use clap::{Args as _, CommandFactory as _, FromArgMatches as _, Parser};

use self::commands::Command;
use self::flags::decisions::with_chart_default;
use self::flags::variables::with_variable;
use self::flags::{decisions, given};
use self::support::{Failure, plugin, printable_lines};

/// Keeps Kubernetes traffic in its zone, and lets a busy zone borrow pods.
///
/// zonewise is an admission webhook for EndpointSlices. It sets a complete set of topology hints, in proportion to each
/// zone's CPU, a Service's callers or its measured load, or strips all hints and says why. Hints keep regions apart.
///
/// Its safety net leaves a Service with trafficDistribution: PreferSameZone alone until a pod would
/// be nearly full, and then lets that pod's zone borrow. `zonewise recommend` shows what one
/// annotation on a Namespace would save, and changes nothing.
///
/// Try `zonewise demo`: it needs no cluster.
#[derive(Debug, Parser)]
#[command(
    name = "zonewise",
    version,
    arg_required_else_help = true,
    max_term_width = 100,
    after_help = "Examples:
  zonewise demo --once
  zonewise recommend
  zonewise explain -A
  zonewise serve --help

Exit status:
  0  success
  1  the command ran and found a failure
  2  the command could not run: invalid arguments, or an unusable file, port or cluster"
)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

/// Builds the command line. Each flag of `serve` has an environment variable.
///
/// The commands that read a cluster also read the variables of their decision flags, so that they
/// agree with `serve`. Their other flags have none, so a stray variable can't select a cluster or
/// confirm a write.
pub fn command() -> clap::Command {
    let decisions = decisions::DecisionArgs::augment_args(clap::Command::new("decisions"));
    Cli::command().mut_subcommands(|command| {
        let name = command.get_name().to_owned();
        help::with_groups(command).mut_args(|arg| {
            let mut decision_flags = decisions.get_arguments();
            let is_decision = decision_flags.any(|flag| flag.get_id() == arg.get_id());
            match (name.as_str(), is_decision) {
                ("serve", _) | ("recommend" | "strip" | "cleanup", true) => with_variable(arg),
                ("check" | "isolate", true) => with_variable(with_chart_default(arg)),
                // With --live, the replica decides by its own settings.
                ("explain", true) => with_variable(with_chart_default(arg)).conflicts_with("live"),
                _ => arg,
            }
        })
    })
}

/// Parses the arguments and runs the subcommand.
pub fn main() -> ExitCode {
    let parser = help::as_asked(command(), std::env::args_os().skip(1));
    let matches = plugin::as_invoked(parser).get_matches();
    let cli = Cli::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    given::remember(&matches);

    // kube's connections also use the default provider.
    // This fails only if a provider is installed already.
    let provider = zonewise_client::certs::provider();
    let _ = provider.as_ref().clone().install_default();

    let Err(failure) = cli.command.run(&matches) else {
        return ExitCode::SUCCESS;
    };

    anstream::eprintln!(
        "{}error:{} {}",
        render::RED.render(),
        render::RED.render_reset(),
        printable_lines(&failure.to_string())
    );
    match failure {
        Failure::Usage(_) => ExitCode::from(2),
        Failure::Failed(_) => ExitCode::FAILURE,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_clap_definition_is_valid() {
        command().debug_assert();
    }

    #[test]
    fn only_serve_and_decisions_have_environment_variables() {
        for command in command().get_subcommands() {
            let name = command.get_name();
            let flags = command.get_arguments();
            for flag in flags.filter(|flag| !flag.is_hide_set() && !flag.is_hide_env_set()) {
                let long = flag.get_long().unwrap_or_default();
                let is_decision = flag.get_help_heading() == Some("Decisions");
                let expected = (name == "serve" || is_decision && name != "simulate")
                    .then(|| format!("ZONEWISE_{}", long.replace('-', "_").to_uppercase()));
                let variable = flag.get_env().and_then(|it| it.to_str());
                assert_eq!(variable, expected.as_deref(), "{name} --{long}");
                // The kubelet sets such variables for each Service whose name starts with zonewise.
                let is_service_link =
                    |it: &str| it.contains("_PORT") || it.ends_with("_SERVICE_HOST");
                assert!(!variable.is_some_and(is_service_link), "{name} --{long}");
            }
        }
    }
}
