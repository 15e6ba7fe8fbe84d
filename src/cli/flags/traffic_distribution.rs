//! `--traffic-distribution`, and the two hidden flags that it replaces.

use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{ArgMatches, Args, Command, Error, FromArgMatches};
use zonewise_hints::planner::heuristic::Heuristic;

use super::values;
use crate::replicas::installed;

/// The heuristic that the three flags select.
#[derive(Debug)]
pub(in crate::cli) struct TrafficDistribution(pub Option<Heuristic>);

#[derive(Args)]
struct Flags {
    /// zonewise's heuristic for Services that only set trafficDistribution to PreferSameZone or PreferClose: Auto, Overlap or
    /// PreferZone. None leaves them to Kubernetes
    #[arg(long, default_value = "None", value_parser = values::optional_heuristic, value_name = "HEURISTIC")]
    traffic_distribution: values::OptionalHeuristic,
    #[arg(long, env = "ZONEWISE_HONOR_TRAFFIC_DISTRIBUTION", hide = true, default_value_t = true, action = clap::ArgAction::Set, value_name = "BOOL")]
    honor_traffic_distribution: bool,
    #[arg(long, env = "ZONEWISE_DEFAULT_HEURISTIC", hide = true, default_value = "Overlap", value_parser = values::heuristic, value_name = "HEURISTIC")]
    default_heuristic: Heuristic,
}

/// Adds `--traffic-distribution` to the flags of an installation that has only the former ones.
pub(in crate::cli) fn translate_former(flags: &mut installed::Flags) {
    let honor = flags.get("honor-traffic-distribution").cloned().flatten();
    let heuristic = flags.get("default-heuristic").cloned().flatten();
    // A former flag that is not set has its default: `true` for the first, and Overlap for the second.
    let value = match (honor.as_deref(), heuristic.as_deref()) {
        (None, None) => return,
        (Some("false"), _) => "None",
        (_, heuristic) => heuristic.unwrap_or("Overlap"),
    };
    let current = flags.entry("traffic-distribution".to_owned());
    current.or_insert_with(|| Some(value.to_owned()));
}

impl FromArgMatches for TrafficDistribution {
    /// A flag overrides a variable, and a variable overrides a default. On a tie, `--traffic-distribution` applies.
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, Error> {
        // Sources are ordered: a default, then a variable, then the command line.
        let source = |id| matches.value_source(id);
        let current = source("traffic_distribution");
        let former = source("honor_traffic_distribution").max(source("default_heuristic"));
        if former == Some(ValueSource::CommandLine) && current == Some(ValueSource::CommandLine) {
            return Err(Error::raw(
                ErrorKind::ArgumentConflict,
                "--traffic-distribution replaces --honor-traffic-distribution and --default-heuristic: remove them\n",
            ));
        }
        let flags = Flags::from_arg_matches(matches)?;
        let heuristic = if current >= former {
            flags.traffic_distribution
        } else if flags.honor_traffic_distribution {
            Some(flags.default_heuristic)
        } else {
            None
        };
        Ok(Self(heuristic))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

impl Args for TrafficDistribution {
    fn augment_args(command: Command) -> Command {
        Flags::augment_args(command)
    }

    fn augment_args_for_update(command: Command) -> Command {
        Flags::augment_args_for_update(command)
    }
}
