//! Repeats the flags of this run, for the commands that patch or preview the same Services.

use std::path::Path;

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches};

use crate::cli::{plugin, shell_line};
use zonewise_core::words::printable;

/// The patch has its own values for these.
const REPLACED: [&str; 3] = ["output", "limit", "sort"];

pub(super) const PATCH_FILE: &str = "hints.yaml";

/// A name for the patch that no file has. The shell would empty an existing file, which may be an input or the patch of other
/// Services.
pub(super) fn unused_file(name: &str) -> String {
    let mut file = name.to_owned();
    while Path::new(&file).exists() {
        file.insert_str(0, "new-");
    }
    file
}

/// The program and the flags that the user has given.
#[derive(Debug, Default)]
pub(super) struct Invocation {
    words: Vec<String>,
    /// The placeholders that stand for values that are secret or can't be repeated.
    placeholders: Vec<String>,
}

impl Invocation {
    /// `matches` are those of the whole command line.
    pub(super) fn read(matches: &ArgMatches) -> Self {
        let mut invocation = Self::default();
        let command = crate::cli::command();
        let Some((name, matches)) = matches.subcommand() else {
            return invocation;
        };
        if plugin::is_plugin() {
            invocation.words.push("kubectl".to_owned());
        }
        invocation
            .words
            .extend(["zonewise".to_owned(), name.to_owned()]);

        let subcommand = command.find_subcommand(name).into_iter();
        for flag in subcommand.flat_map(clap::Command::get_arguments) {
            let id = flag.get_id().as_str();
            // A variable also applies to the next command.
            let is_given = matches.value_source(id) == Some(ValueSource::CommandLine);
            if !is_given || REPLACED.contains(&id) {
                continue;
            }
            for values in matches.get_raw_occurrences(id).into_iter().flatten() {
                let values = values.map(|value| value.to_string_lossy().into_owned());
                invocation.add(flag, values.collect());
            }
        }
        invocation
    }

    /// Adds one occurrence of a flag.
    fn add(&mut self, flag: &Arg, mut values: Vec<String>) {
        let Some(long) = flag.get_long() else {
            return;
        };
        let name = match flag.get_short() {
            Some(short) => format!("-{short}"),
            None => format!("--{long}"),
        };
        // A switch such as `--safety-net` may stand without its value.
        let is_switched_on = flag.is_require_equals_set() && values == ["true"];
        if is_switched_on || !flag.get_action().takes_values() {
            self.words.push(name);
            return;
        }

        // A list must stay one value. A line break can't be printed, but that flag may be repeated.
        if flag.get_value_delimiter() == Some(',') {
            values = vec![values.join(",")];
        }
        for mut value in values {
            if is_secret(flag, &value) || !is_repeatable(&value) {
                value = long.to_uppercase().replace('-', "_");
                self.placeholders.push(value.clone());
            }
            let looks_like_flag = value.starts_with('-') && value != "-";
            if looks_like_flag || flag.is_require_equals_set() {
                self.words.push(format!("--{long}={value}"));
            } else {
                self.words.extend([name.clone(), value]);
            }
        }
    }

    /// The command that writes the patch to `file`, with at most `limit` steps.
    pub(super) fn patch_command(&self, limit: Option<usize>, file: &str) -> String {
        let words: Vec<&str> = self.words.iter().map(String::as_str).collect();
        let limit = limit.map(|limit| format!(" --limit {limit}"));
        let limit = limit.unwrap_or_default();
        format!("{}{limit} -o patch > {file}", shell_line(&words))
    }

    /// The command that previews the safety net. `names` are the Services of this run.
    pub(super) fn preview_command(&self, names: &[String]) -> String {
        let mut words: Vec<&str> = Vec::new();
        for word in &self.words {
            // clap counts a Service that follows a file as another file.
            if words.last() == Some(&"-f") && names.contains(word) {
                words.pop();
            } else if !word.starts_with("--safety-net") && word != "--gains" {
                words.push(word);
            }
        }
        words.push("--safety-net");
        words.extend(names.iter().map(String::as_str));
        shell_line(&words)
    }

    /// What the user must do before the command works.
    pub(super) fn note(&self) -> Option<String> {
        if self.placeholders.is_empty() {
            return None;
        }
        let names = self.placeholders.join(" and ");
        Some(format!(
            "The command below leaves out values that are secret or can't be repeated: replace {names}."
        ))
    }
}

/// Whether the value may hold a credential. People save and share the output.
fn is_secret(flag: &Arg, value: &str) -> bool {
    if !flag.is_hide_env_values_set() {
        return false;
    }
    match flag.get_long() {
        Some("server" | "prometheus-url") => value.contains(['@', '?']),
        Some("prometheus-header") => !value.to_lowercase().starts_with("x-scope-orgid:"),
        _ => true,
    }
}

/// The output escapes control characters, and the file of a shell's `<(...)` ends with this process.
fn is_repeatable(value: &str) -> bool {
    let is_pipe = value.starts_with("/dev/fd/") || value.starts_with("/proc/self/fd/");
    !is_pipe && printable(value) == value
}

#[cfg(test)]
mod tests {
    use super::*;

    fn patch_command(flags: &[&str]) -> Vec<String> {
        let line = ["zonewise", "explain"].iter().chain(flags);
        let matches = crate::cli::command().get_matches_from(line);
        shlex::split(&Invocation::read(&matches).patch_command(Some(7), PATCH_FILE)).unwrap()
    }

    #[test]
    fn the_command_keeps_the_selection_and_replaces_the_output() {
        let hostile = "it's $(x).yaml";
        let flags = [
            "-Aotable",
            "--gains",
            "--limit=3",
            "--sort=name",
            "--context=-a",
            "-f",
            "-",
            hostile,
        ];
        let expected =
            "zonewise explain -A --gains --context=-a -f - -f FILE --limit 7 -o patch > hints.yaml";
        let expected = expected
            .split(' ')
            .map(|word| word.replace("FILE", hostile));
        assert_eq!(patch_command(&flags), expected.collect::<Vec<_>>());
    }

    #[test]
    fn the_command_has_no_secret() {
        let words = patch_command(&[
            "--token=hush",
            "--prometheus-url=https://me:hush@example.com",
            "--prometheus-header=Authorization: hush",
            "--prometheus-header=X-Scope-OrgID: shop",
        ]);
        let line = words.join(" ");
        assert!(!line.contains("hush"), "{line}");
        assert!(
            line.contains("--token TOKEN") && line.contains("X-Scope-OrgID: shop"),
            "{line}"
        );
    }
}
