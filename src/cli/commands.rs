//! One module for each subcommand, with the files that only it uses. The demo also prints with those
//! of `recommend`.

mod certs;
mod check;
mod completions;
mod dashboard;
mod demo;
mod explain;
mod isolate;
mod recommend;
mod serve;
mod simulate;
mod strip;
mod version;

use clap::{ArgMatches, Subcommand};

use super::support::Failure;

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    Serve(Box<serve::ServeArgs>),
    Demo(demo::DemoArgs),
    Recommend(Box<recommend::RecommendArgs>),
    Explain(Box<explain::ExplainArgs>),
    Dashboard(dashboard::DashboardArgs),
    Check(check::CheckArgs),
    Isolate(isolate::IsolateArgs),
    Strip(strip::StripArgs),
    #[command(hide = true)]
    Cleanup(strip::cleanup::CleanupArgs),
    Simulate(simulate::SimulateArgs),
    #[command(subcommand)]
    Certs(certs::CertsCommand),
    Completions(completions::CompletionsArgs),
    Version(version::VersionArgs),
}

impl Command {
    /// `matches` are those of the whole command line.
    pub(super) fn run(self, matches: &ArgMatches) -> Result<(), Failure> {
        match self {
            Self::Serve(args) => serve::run(*args),
            Self::Demo(args) => demo::run(&args),
            Self::Recommend(args) => recommend::run(*args, matches),
            Self::Explain(args) => explain::run(*args, matches),
            Self::Dashboard(args) => dashboard::run(&args),
            Self::Check(args) => check::run(&args, matches),
            Self::Isolate(args) => isolate::run(&args),
            Self::Strip(args) => strip::run(&args),
            Self::Cleanup(args) => strip::cleanup::run(&args),
            Self::Simulate(args) => simulate::run(&args),
            Self::Certs(command) => certs::run(&command),
            Self::Completions(args) => completions::run(&args),
            Self::Version(args) => version::run(&args),
        }
    }
}
