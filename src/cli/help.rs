//! What `-h` shows, and the groups of `--help`. The flags themselves are declared beside their commands.

use std::ffi::OsString;

use clap::{Arg, Command};

/// A long flag, and what it does in a few words.
type Brief = (&'static str, &'static str);

const CONTEXT: Brief = ("context", "Context of the kubeconfig");
const FILE: Brief = ("file", "Read these files or folders, not a cluster");
const JSON: Brief = ("output", "table or json");
const INSTALLED: Brief = ("zonewise-namespace", "Where zonewise runs");
const DRY_RUN: Brief = ("dry-run", "Show what would happen; change nothing");
const YES: Brief = ("yes", "Skip the confirmation prompt");

// The flags that most users of a command need. `-h` shows no other.
const SERVE: &[Brief] = &[
    ("mode", "Active, Observe or Off"),
    ("safety-net", "Protect PreferSameZone Services"),
    ("overload-threshold", "Allowed overload of a pod"),
    ("tls-cert-file", "Certificate chain of the webhook, PEM"),
    ("tls-private-key-file", "Its private key, PEM"),
    (
        "certificate-secret",
        "Or manage a certificate in this Secret",
    ),
    ("from-files", "Read these files, not a cluster"),
    CONTEXT,
    ("log-level", "From error to trace"),
];
const DEMO: &[Brief] = &[
    ("once", "Exit after the report"),
    ("port", "Port of the status page"),
    ("file", "Use these files or folders, not the sample cluster"),
];
const RECOMMEND: &[Brief] = &[
    ("namespace", "Cover only this namespace"),
    ("selector", "Cover only Services with these labels"),
    ("prometheus-url", "Add the week's peak, bytes and dollars"),
    ("bytes-from", "kubelets: add dollars without Prometheus"),
    FILE,
    CONTEXT,
    ("output", "table, json, kustomize or kubectl"),
];
const EXPLAIN: &[Brief] = &[
    ("namespace", "Show only this namespace"),
    ("all-namespaces", "Show all namespaces"),
    ("safety-net", "Preview the safety net"),
    ("problems", "Show only the Services with a problem"),
    (
        "prometheus-url",
        "Add bytes and dollars from this Prometheus",
    ),
    ("bytes-from", "kubelets: add them without Prometheus"),
    ("live", "Ask a running replica"),
    FILE,
    CONTEXT,
    ("output", "table, wide, json, ..."),
];
const DASHBOARD: &[Brief] = &[
    ("no-open", "Only print the address"),
    ("port", "Local port; 8081 if it is free"),
    INSTALLED,
    CONTEXT,
];
const CHECK: &[Brief] = &[
    ("pre", "Check whether zonewise can be installed"),
    ("wait", "Retry until no check fails, for at most this long"),
    ("namespace", "Where zonewise runs"),
    CONTEXT,
    JSON,
];
const ISOLATE: &[Brief] = &[
    ("for", "How long the isolation lasts"),
    ("end", "End the isolation of the zone, or of all zones"),
    DRY_RUN,
    YES,
    CONTEXT,
    JSON,
];
const STRIP: &[Brief] = &[
    ("namespace", "Namespace of the Services"),
    ("all-namespaces", "Strip Services in all namespaces"),
    DRY_RUN,
    YES,
    CONTEXT,
];
const SIMULATE: &[Brief] = &[
    ("heuristic", "zonewise's heuristics to compare"),
    ("seed", "Seed of the first generated trace"),
    ("seeds", "Number of traces to generate"),
    ("events", "Number of events per trace"),
    ("trace", "Replay these files instead"),
    (
        "demand",
        "Play a scenario of true traffic instead, such as day",
    ),
    ("svg", "Write a chart of one trace to this file"),
    JSON,
];
const GENERATE: &[Brief] = &[
    ("dir", "Output directory"),
    ("dns", "DNS names or IP addresses of the server"),
    ("lifetime", "Lifetime of both certificates"),
];
const VERSION: &[Brief] = &[
    ("client", "Only this client; needs no cluster"),
    INSTALLED,
    CONTEXT,
    JSON,
];

fn common_flags(command: &str) -> &'static [Brief] {
    match command {
        "serve" => SERVE,
        "demo" => DEMO,
        "recommend" => RECOMMEND,
        "explain" => EXPLAIN,
        "dashboard" => DASHBOARD,
        "check" => CHECK,
        "isolate" => ISOLATE,
        "strip" => STRIP,
        "simulate" => SIMULATE,
        "generate" => GENERATE,
        "version" => VERSION,
        _ => &[],
    }
}

/// The group of a flag that several commands share, or of which a command has many.
fn group(command: &str, flag: &str) -> Option<&'static str> {
    Some(match (command, flag) {
        (
            _,
            "kubeconfig" | "context" | "cluster" | "user" | "server" | "token" | "as" | "as-group"
            | "request-timeout" | "metrics-timeout" | "bytes-from",
        ) => "Cluster",
        (_, "file" | "recursive") => "Files",
        (_, "zonewise-namespace" | "zonewise-selector")
        | ("check", "namespace" | "webhook-configuration" | "lease-name") => "Installation",
        (
            "recommend" | "explain" | "strip",
            "namespace" | "all-namespaces" | "selector" | "namespace-selector" | "problems"
            | "sort" | "limit",
        ) => "Selection",
        (
            "simulate",
            "seed" | "seeds" | "events" | "node-changes" | "pods" | "regions" | "trace"
            | "write-trace",
        ) => "Traces",
        _ => return None,
    })
}

/// Sorts the flags of a subcommand into groups, unless their declaration names one.
pub(super) fn with_groups(command: Command) -> Command {
    let name = command.get_name().to_owned();
    command.mut_args(|arg| {
        if arg.get_help_heading().is_none()
            && let Some(flag) = arg.get_long()
            && let Some(group) = group(&name, flag)
        {
            return arg.help_heading(group);
        }
        arg
    })
}

/// Shortens the help, unless the arguments ask for all of it. Both forms parse alike.
///
/// clap can hide a flag from `-h`, but it shows a flag's variable and values in both forms or in neither.
pub(super) fn as_asked(command: Command, arguments: impl Iterator<Item = OsString>) -> Command {
    // `help` is a command, but may also be a value, as in `explain -n help -h`. So the first flag decides, if there is one.
    let mut has_help_command = false;
    for argument in arguments {
        match argument.to_str() {
            Some("-h") => return short(command, "zonewise"),
            Some("--help") => return command,
            Some("help") => has_help_command = true,
            _ => {}
        }
    }
    if has_help_command {
        command
    } else {
        short(command, "zonewise")
    }
}

/// Keeps the common flags and the first examples. `path` is what a user types to run the command.
fn short(command: Command, path: &str) -> Command {
    let examples = first_examples(&command);
    let mut after = format!("For more, run `{path} --help`.");
    if !examples.is_empty() {
        after = format!("Examples:\n{examples}\n\n{after}");
    }
    let common = common_flags(command.get_name());
    command
        .after_help(after)
        .mut_args(|arg| short_flag(arg, common))
        .mut_subcommands(|command| {
            let path = format!("{path} {}", command.get_name());
            short(command, &path)
        })
}

/// The first short lines of the paragraph `Examples:`, with which a command's `after_help` begins.
fn first_examples(command: &Command) -> String {
    const MAX_EXAMPLES: usize = 3;
    const MAX_LENGTH: usize = 72;
    let after_help = command.get_after_help().map_or_default(ToString::to_string);
    let Some(examples) = after_help.strip_prefix("Examples:\n") else {
        return String::new();
    };
    let paragraph = examples.lines().take_while(|line| !line.is_empty());
    let short_lines = paragraph.filter(|line| line.len() <= MAX_LENGTH);
    let first: Vec<&str> = short_lines.take(MAX_EXAMPLES).collect();
    first.join("\n")
}

/// Gives a common flag its brief text and its place in the list. Hides any other flag that a user can do without.
fn short_flag(arg: Arg, common: &[Brief]) -> Arg {
    let position = common
        .iter()
        .position(|(flag, _)| arg.get_long() == Some(flag));
    let Some(position) = position else {
        let is_needed = arg.is_positional() || arg.is_required_set();
        return arg.hide_short_help(!is_needed);
    };
    let (_, text) = common[position];
    let has_values = arg.get_action().takes_values();
    arg.help(text)
        .help_heading(None)
        .display_order(position)
        .hide_env(true)
        .hide_possible_values(has_values)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_common_flag_exists() {
        let root = crate::cli::command();
        let nested = root.get_subcommands().flat_map(Command::get_subcommands);
        for command in root.get_subcommands().chain(nested) {
            let name = command.get_name();
            for (flag, _) in common_flags(name) {
                let mut all = command.get_arguments();
                assert!(all.any(|it| it.get_long() == Some(flag)), "{name} --{flag}");
            }
        }
    }

    #[test]
    fn the_short_form_is_a_valid_definition() {
        short(crate::cli::command(), "zonewise").debug_assert();
    }
}
