//! The tables of flags, from clap's definition.

use std::collections::BTreeMap;

use clap::{Arg, Command};

use super::plain;

/// The flags that select a cluster and a user. The same commands have all of them, so they get a table of their own.
const CONNECTION: [&str; 8] = [
    "as",
    "as-group",
    "cluster",
    "context",
    "kubeconfig",
    "server",
    "token",
    "user",
];

/// The commands that plan hints for a cluster. The flags that all of them have also get a table of their own.
const DECIDING: &str = "serve, explain, check, isolate";

/// Commands share a row if their flags are equal in all of this.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Flag {
    name: String,
    meaning: String,
    value: String,
    default: String,
}

/// A command, and its definition of a flag.
type Use<'a> = (String, &'a Arg);

impl Flag {
    fn of(name: &str, arg: &Arg) -> Self {
        let help = arg.get_help().map_or_default(ToString::to_string);
        // Some help texts describe a default that clap does not know.
        let (help, described) = help.split_once(" [default: ").unwrap_or((&help, ""));
        let defaults = arg.get_default_values().iter();
        let defaults: Vec<_> = defaults.map(|it| it.to_string_lossy()).collect();
        let default = match defaults.join(",") {
            text if text.is_empty() => plain(described.trim_end_matches(']')),
            text => format!("`{text}`"),
        };
        Self {
            name: name.to_owned(),
            meaning: plain(help.split(". ").next().unwrap_or_default()),
            value: value(arg),
            default,
        }
    }

    fn row(self, uses: &[Use]) -> [String; 5] {
        let commands: Vec<_> = uses.iter().map(|(command, _)| &**command).collect();
        let short = of_some(uses, |arg| Some(format!("-{}", arg.get_short()?)));
        // `get_env` would name the variable of an alias if that is set.
        let variable = format!("ZONEWISE_{}", self.name.replace('-', "_").to_uppercase());
        let variable = of_some(uses, |arg| {
            (arg.get_env().is_some() && !arg.is_hide_env_set()).then(|| variable.clone())
        });
        let short = short.map_or_default(|it| format!(", {it}"));
        [
            format!("`--{}{}`{short}", self.name, self.value),
            commands.join(", "),
            variable.unwrap_or_default(),
            self.default,
            self.meaning,
        ]
    }
}

/// What follows the flag, such as ` FILE` or ` [true|false]`.
fn value(arg: &Arg) -> String {
    if !arg.get_action().takes_values() {
        return String::new();
    }
    let choices = arg.get_possible_values();
    let choices = choices.iter().filter(|choice| !choice.is_hide_set());
    let mut names: Vec<_> = choices
        .map(clap::builder::PossibleValue::get_name)
        .collect();
    if names.is_empty() {
        let placeholders = arg.get_value_names().unwrap_or_default();
        names.extend(placeholders.iter().map(clap::builder::Str::as_str));
    }
    match arg.get_num_args().map(|range| range.min_values()) {
        Some(0) if arg.is_require_equals_set() => format!("[={}]", names.join("|")),
        Some(0) => format!(" [{}]", names.join("|")),
        _ => format!(" {}", names.join("|")),
    }
}

/// A property of a flag, followed by the commands that have it, unless all do.
fn of_some(uses: &[Use], property: impl Fn(&Arg) -> Option<String>) -> Option<String> {
    let text = uses.iter().find_map(|(_, arg)| property(arg))?;
    let having = uses.iter().filter(|(_, arg)| property(arg).is_some());
    let commands: Vec<_> = having.map(|(command, _)| &**command).collect();
    Some(if commands.len() == uses.len() {
        format!("`{text}`")
    } else {
        format!("`{text}` ({})", commands.join(", "))
    })
}

fn collect<'a>(path: &str, command: &'a Command, flags: &mut BTreeMap<Flag, Vec<Use<'a>>>) {
    for arg in command.get_arguments().filter(|arg| !arg.is_hide_set()) {
        if let Some(name) = arg.get_long() {
            let uses = flags.entry(Flag::of(name, arg)).or_default();
            uses.push((path.trim().to_owned(), arg));
        }
    }
    for command in command.get_subcommands().filter(|it| !it.is_hide_set()) {
        collect(&format!("{path} {}", command.get_name()), command, flags);
    }
}

/// The rows of the flags whose names are wanted.
fn rows(is_wanted: impl Fn(&str) -> bool) -> Vec<[String; 5]> {
    let command = zonewise::cli::command();
    let mut flags = BTreeMap::new();
    collect("", &command, &mut flags);
    flags.retain(|flag, _| is_wanted(&flag.name));
    let rows = flags.into_iter().map(|(flag, uses)| flag.row(&uses));
    rows.collect()
}

pub(super) fn table() -> String {
    let mut rows = rows(|name| !CONNECTION.contains(&name));
    rows.retain(|[_, commands, ..]| !commands.starts_with(DECIDING));
    let header = ["flag", "commands", "variable", "default", "meaning"];
    super::table(header, rows.into_iter())
}

/// The commands that plan hints, and the table of their common flags.
pub(super) fn decisions() -> String {
    let mut shortened = Vec::new();
    for [flag, commands, variable, default, meaning] in rows(|name| !CONNECTION.contains(&name)) {
        let Some(others) = commands.strip_prefix(DECIDING) else {
            continue;
        };
        let others = others.trim_start_matches(", ").to_owned();
        let variable = if others == "simulate" {
            variable.replace(&format!(" ({DECIDING})"), "")
        } else {
            variable
        };
        shortened.push([flag, others, variable, default, meaning]);
    }
    let header = ["flag", "also", "variable", "default", "meaning"];
    let table = super::table(header, shortened.into_iter());
    format!("These apply to {DECIDING}. simulate reads no variables.\n\n{table}")
}

/// The commands that connect to a cluster, and the table of their flags.
pub(super) fn connection() -> String {
    let rows = rows(|name| CONNECTION.contains(&name));
    assert_eq!(rows.len(), CONNECTION.len(), "each flag has one row");
    let connecting = rows[0][1].clone();
    let mut shortened = Vec::new();
    for [flag, commands, variable, default, meaning] in rows {
        assert_eq!(commands, connecting, "the commands of {flag}");
        assert_eq!(default, "", "the default of {flag}");
        let variable = variable.strip_suffix(" (serve)");
        let variable = variable.expect("only serve reads it").to_owned();
        shortened.push([flag, variable, meaning]);
    }
    let table = super::table(["flag", "variable", "meaning"], shortened.into_iter());
    format!("They apply to {connecting}. Only serve reads their variables.\n\n{table}")
}
