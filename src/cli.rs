//! The command line: one file for each subcommand.

mod certificates;
mod certs;
mod check;
mod completions;
mod connect;
mod controller;
mod decisions;
mod demo;
mod explain;
mod render;
mod serve;
mod simulate;
mod strip;
mod values;

use std::process::ExitCode;

use clap::{CommandFactory as _, FromArgMatches as _, Parser, Subcommand};
#[cfg(unix)]
use tokio::signal::unix::{Signal as Interrupt, Signal as Terminate, SignalKind, signal};
#[cfg(windows)]
use tokio::signal::windows::{CtrlBreak as Terminate, CtrlC as Interrupt, ctrl_break, ctrl_c};

use zonewise_core::words;

/// Keeps Kubernetes traffic in its zone without overloading any endpoint.
///
/// zonewise is an admission webhook for EndpointSlices. It sets a complete set of topology hints, in proportion to each
/// zone's CPU or to a Service's callers, or strips all hints and says why. Hints keep regions apart.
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
  zonewise explain -A
  zonewise serve --help

Exit status:
  0  success
  1  the command failed
  2  invalid arguments, no such Service, or an unreadable file or cluster"
)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Serve(Box<serve::ServeArgs>),
    Demo(demo::DemoArgs),
    Explain(explain::ExplainArgs),
    Check(check::CheckArgs),
    Strip(strip::StripArgs),
    Simulate(simulate::SimulateArgs),
    #[command(subcommand)]
    Certs(certs::CertsCommand),
    Completions(completions::CompletionsArgs),
}

/// The error message and exit status of a command.
#[derive(Debug, thiserror::Error)]
enum Failure {
    /// Invalid arguments or unreadable input: exit status 2.
    #[error("{0}")]
    Usage(String),
    /// The command ran and failed: exit status 1.
    #[error("{0}")]
    Failed(String),
}

impl Failure {
    #[expect(clippy::needless_pass_by_value, reason = "fits map_err")]
    fn usage(problem: impl ToString) -> Self {
        Self::Usage(problem.to_string())
    }

    #[expect(clippy::needless_pass_by_value, reason = "fits map_err")]
    fn failed(problem: impl ToString) -> Self {
        Self::Failed(problem.to_string())
    }
}

/// A reader such as `head` may close the pipe early.
fn ignore_closed_pipe(error: std::io::Error) -> Result<(), Failure> {
    if error.kind() == std::io::ErrorKind::BrokenPipe {
        Ok(())
    } else {
        Err(Failure::failed(error))
    }
}

fn variable_name(flag: &str) -> String {
    format!("ZONEWISE_{}", flag.replace('-', "_").to_uppercase())
}

/// A hidden flag that refuses any value, also from the environment, and names its replacement.
fn renamed_flag((old, new): (&'static str, &str)) -> clap::Arg {
    let message = format!("this flag was renamed to --{new} ({})", variable_name(new));
    let flag = clap::Arg::new(old).long(old).env(variable_name(old));
    let refuse = move |_: &str| Err::<(), _>(message.clone());
    flag.hide(true).value_name("VALUE").value_parser(refuse)
}

/// The command line, with an environment variable `ZONEWISE_SOME_FLAG` for each visible `--some-flag`.
fn command() -> clap::Command {
    fn with_variables(command: clap::Command) -> clap::Command {
        let command = command.mut_args(|arg| match arg.get_long() {
            Some(long) if !arg.is_hide_set() => {
                let variable = variable_name(long);
                arg.env(variable)
            }
            _ => arg,
        });
        command.mut_subcommands(with_variables)
    }
    with_variables(Cli::command())
}

/// Parses the arguments and runs the subcommand.
#[must_use]
pub fn main() -> ExitCode {
    let cli = Cli::from_arg_matches(&command().get_matches()).unwrap_or_else(|error| error.exit());
    // kube's connections also use the default provider.
    let _ = rustls::crypto::ring::default_provider().install_default();
    let result = match cli.command {
        Command::Serve(args) => serve::run(*args),
        Command::Demo(args) => demo::run(&args),
        Command::Explain(args) => explain::run(&args),
        Command::Check(args) => check::run(&args),
        Command::Strip(args) => strip::run(&args),
        Command::Simulate(args) => simulate::run(&args),
        Command::Certs(command) => certs::run(&command),
        Command::Completions(args) => completions::run(&args),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            let failure_text = failure.to_string();
            let lines: Vec<String> = failure_text.split('\n').map(words::printable).collect();
            anstream::eprintln!(
                "{}error:{} {}",
                render::RED.render(),
                render::RED.render_reset(),
                lines.join("\n")
            );
            match failure {
                Failure::Usage(_) => ExitCode::from(2),
                Failure::Failed(_) => ExitCode::FAILURE,
            }
        }
    }
}

/// Ctrl-C, and SIGTERM or on Windows Ctrl-Break.
struct Signals {
    terminate: Terminate,
    interrupt: Interrupt,
}

impl Signals {
    #[cfg(windows)]
    fn new() -> std::io::Result<Self> {
        Ok(Self {
            terminate: ctrl_break()?,
            interrupt: ctrl_c()?,
        })
    }

    #[cfg(unix)]
    fn new() -> std::io::Result<Self> {
        Ok(Self {
            terminate: signal(SignalKind::terminate())?,
            interrupt: signal(SignalKind::interrupt())?,
        })
    }

    async fn next(&mut self) {
        tokio::select! {
            _ = self.terminate.recv() => {}
            _ = self.interrupt.recv() => {}
        }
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
    fn each_flag_has_an_environment_variable() {
        check_flags(&command());
    }

    fn check_flags(command: &clap::Command) {
        let flags = command
            .get_arguments()
            .filter(|a| a.get_long().is_some() && !a.is_hide_set());
        for flag in flags.filter(|a| !["help", "version"].contains(&a.get_id().as_str())) {
            let long = flag.get_long().unwrap();
            let expected = format!("ZONEWISE_{}", long.replace('-', "_").to_uppercase());
            let variable = flag.get_env().and_then(|e| e.to_str());
            assert_eq!(
                variable,
                Some(&*expected),
                "{} --{long}",
                command.get_name()
            );
        }
        command.get_subcommands().for_each(check_flags);
    }
}
