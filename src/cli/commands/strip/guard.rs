//! Keeps `strip` from writing more than a script intends.
//!
//! An earlier release read a variable for each flag. A script that sets `ZONEWISE_DRY_RUN=true` expects no write, so
//! `strip` must not ignore that variable silently.

use clap::ArgMatches;
use clap::parser::ValueSource;

use super::StripArgs;
use crate::cli::flags::variables::variable_name;
use crate::cli::support::{Failure, warn};

/// The flags that select the cluster or limit the writes.
const LIMITING_FLAGS: [&str; 5] = ["dry-run", "kubeconfig", "context", "namespace", "selector"];

/// The values that clap reads as false.
const FALSE: [&str; 6] = ["false", "f", "no", "n", "off", "0"];

/// Fails if the variable of a limiting flag is set without the flag. A dry run only warns.
pub(super) fn check_variables(args: &StripArgs, matches: &ArgMatches) -> Result<(), Failure> {
    let matches = match matches.subcommand() {
        Some((_, strip)) => strip,
        None => matches,
    };

    let mut problems = Vec::new();
    for flag in LIMITING_FLAGS {
        let variable = variable_name(flag);
        let value = std::env::var_os(&variable).unwrap_or_default();
        let would_limit = match flag {
            "dry-run" => !FALSE.iter().any(|word| value.eq_ignore_ascii_case(word)),
            // -A overrides a namespace, wherever that comes from.
            "namespace" => !args.all_namespaces,
            _ => true,
        };
        let source = matches.value_source(&flag.replace('-', "_"));
        if would_limit && !value.is_empty() && source != Some(ValueSource::CommandLine) {
            problems.push(format!(
                "{variable} is set, but strip does not read it: pass --{flag}, or unset it"
            ));
        }
    }
    if !args.dry_run && !problems.is_empty() {
        let problems = problems.join("\n");
        return Err(Failure::usage(format!("{problems}\nnothing was changed")));
    }
    for problem in problems {
        warn(&problem);
    }
    Ok(())
}
