//! Repeats the flags of this run, for the commands that a report prints.

use std::path::Path;

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches};
use zonewise_hints::words::printable;

use super::connect::CLUSTER_FLAGS;
use crate::cli::support::{plugin, shell_line};

/// A printed command has its own values for these, or none.
const REPLACED: [&str; 4] = ["output", "limit", "sort", "fail_on"];

/// A name that no file has. The shell would empty an existing file, which may be an input or the
/// output for other Services.
pub(in crate::cli) fn unused_file(name: &str) -> String {
    let mut file = name.to_owned();
    while Path::new(&file).exists() {
        file.insert_str(0, "new-");
    }
    file
}

/// The flags that the user has given.
#[derive(Debug, Clone, Default)]
pub(in crate::cli) struct Invocation {
    flags: Vec<GivenFlag>,
}

/// One value of a flag, or a switch.
#[derive(Debug, Clone)]
struct GivenFlag {
    id: String,
    words: Vec<String>,
    value: String,
    /// Whether `value` stands for one that is secret or can't be repeated.
    is_placeholder: bool,
}

impl GivenFlag {
    fn selects_cluster(&self) -> bool {
        CLUSTER_FLAGS.contains(&&*self.id)
    }
}

impl Invocation {
    /// `matches` are those of the whole command line. clap has taken the Services `names` for
    /// files.
    pub(in crate::cli) fn read(matches: &ArgMatches, names: &[String]) -> Self {
        let mut invocation = Self::default();
        let command = crate::cli::command();
        let Some((name, matches)) = matches.subcommand() else {
            return invocation;
        };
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
                let mut values: Vec<_> = values.collect();
                // The first value is always a file.
                if id == "files" {
                    let others = values.split_off(1);
                    values.extend(others.into_iter().filter(|it| !names.contains(it)));
                }
                invocation.add(flag, values);
            }
        }
        invocation
    }

    /// Acts as if the user had passed only this `value` for the `flag`.
    pub(in crate::cli) fn set(&mut self, flag: &'static str, value: String) {
        self.remove(flag);
        self.add(&Arg::new(flag).long(flag), vec![value]);
    }

    /// Acts as if the user had not passed the flag with this `id`.
    pub(in crate::cli) fn remove(&mut self, id: &str) {
        self.flags.retain(|it| it.id != id);
    }

    /// Adds one occurrence of a flag.
    fn add(&mut self, flag: &Arg, mut values: Vec<String>) {
        let Some(long) = flag.get_long() else {
            return;
        };
        let id = flag.get_id().as_str();
        let name = match flag.get_short() {
            Some(short) => format!("-{short}"),
            None => format!("--{long}"),
        };
        // A switch such as `--safety-net` may stand without its value.
        let is_switched_on = flag.is_require_equals_set() && values == ["true"];
        if is_switched_on || !flag.get_action().takes_values() {
            self.flags.push(GivenFlag {
                id: id.to_owned(),
                words: vec![name],
                value: String::new(),
                is_placeholder: false,
            });
            return;
        }

        // A list must stay one value. A line break can't be printed, but that flag may be repeated.
        if flag.get_value_delimiter() == Some(',') {
            values = vec![values.join(",")];
        }
        for mut value in values {
            let is_placeholder = is_secret(flag, &value) || !is_repeatable(&value);
            if is_placeholder {
                value = long.to_uppercase().replace('-', "_");
            }
            let looks_like_flag = value.starts_with('-') && value != "-";
            let words = if looks_like_flag || flag.is_require_equals_set() {
                vec![format!("--{long}={value}")]
            } else {
                vec![name.clone(), value.clone()]
            };
            self.flags.push(GivenFlag {
                id: id.to_owned(),
                words,
                value,
                is_placeholder,
            });
        }
    }

    /// The `subcommand` with those flags of this run that it takes, except the `omitted` ones. The
    /// `arguments` follow.
    pub(in crate::cli) fn command(
        &self,
        subcommand: &str,
        omitted: &[&str],
        arguments: &[&str],
    ) -> String {
        let root = crate::cli::command();
        let known = root.find_subcommand(subcommand).into_iter();
        let known: Vec<_> = known.flat_map(clap::Command::get_arguments).collect();
        let is_repeated = |flag: &GivenFlag| {
            known.iter().any(|it| *it.get_id() == flag.id) && !omitted.contains(&&*flag.id)
        };
        zonewise(subcommand, &self.words(is_repeated), arguments)
    }

    /// Like [`Self::command`], with only the flags that select the cluster.
    pub(in crate::cli) fn in_same_cluster(&self, subcommand: &str, arguments: &[&str]) -> String {
        zonewise(subcommand, &self.kubectl_flags(), arguments)
    }

    /// The flags that select the cluster.
    pub(in crate::cli) fn kubectl_flags(&self) -> Vec<String> {
        self.words(GivenFlag::selects_cluster)
    }

    /// The last value of the flag with this `id`, or its placeholder.
    pub(in crate::cli) fn value(&self, id: &str) -> Option<&str> {
        let flag = self.flags.iter().rfind(|it| it.id == id)?;
        Some(&flag.value)
    }

    fn words(&self, is_wanted: impl Fn(&GivenFlag) -> bool) -> Vec<String> {
        let wanted = self.flags.iter().filter(|it| is_wanted(it));
        wanted.flat_map(|it| it.words.clone()).collect()
    }

    /// What the user must do before a printed command works.
    pub(in crate::cli) fn note(&self) -> Option<String> {
        note(self.flags.iter())
    }

    /// The same for commands that only select the cluster.
    pub(in crate::cli) fn cluster_note(&self) -> Option<String> {
        note(self.flags.iter().filter(|it| it.selects_cluster()))
    }
}

/// A command line that calls the program as the user has, directly or through kubectl.
pub(in crate::cli) fn zonewise(subcommand: &str, flags: &[String], arguments: &[&str]) -> String {
    let mut words = Vec::new();
    if plugin::is_plugin() {
        words.push("kubectl");
    }
    words.extend(["zonewise", subcommand]);
    words.extend(flags.iter().map(String::as_str));
    words.extend(arguments);
    shell_line(&words)
}

fn note<'a>(flags: impl Iterator<Item = &'a GivenFlag>) -> Option<String> {
    let placeholders = flags.filter(|it| it.is_placeholder).map(|it| &*it.value);
    let names = placeholders.collect::<Vec<_>>().join(" and ");
    if names.is_empty() {
        return None;
    }
    Some(format!(
        "The commands below leave out values that are secret or can't be repeated: replace {names}."
    ))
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
pub(in crate::cli) fn is_repeatable(value: &str) -> bool {
    let is_pipe = value.starts_with("/dev/fd/") || value.starts_with("/proc/self/fd/");
    !is_pipe && printable(value) == value
}

#[cfg(test)]
mod tests {
    use super::*;

    fn repeated(flags: &[&str]) -> Vec<String> {
        let line = ["zonewise", "explain"].iter().chain(flags);
        let matches = crate::cli::command().get_matches_from(line);
        let arguments = ["--limit", "7", "-o", "json"];
        shlex::split(&Invocation::read(&matches, &[]).command("explain", &[], &arguments)).unwrap()
    }

    #[test]
    fn the_command_keeps_the_selection_and_replaces_the_output() {
        let hostile = "it's $(x).yaml";
        let flags = [
            "-Aotable",
            "--problems",
            "--limit=3",
            "--sort=name",
            "--context=-a",
            "-f",
            "-",
            hostile,
        ];
        let expected = "zonewise explain -A --problems --context=-a -f - -f FILE --limit 7 -o json";
        let expected = expected
            .split(' ')
            .map(|word| word.replace("FILE", hostile));
        assert_eq!(repeated(&flags), expected.collect::<Vec<_>>());
    }

    #[test]
    fn the_command_has_no_secret() {
        let words = repeated(&[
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
