//! The flags `-f` and `-R` of `explain` and `demo`.

use std::path::{Path, PathBuf};

use clap::{Arg, ArgAction, ArgMatches, Command, value_parser};
use jiff::Timestamp;
use zonewise_files::{FolderRules, Input, Retention, Skipped, Warning};
use zonewise_hints::cluster::store::Writer;
use zonewise_hints::words::printable;

use crate::cli::support::Failure;

/// Not derived, because the derive macro can't distinguish `-f a b` from `-f a -f b`. In the first form, `b` may be the
/// name of a Service.
#[derive(Debug)]
pub(in crate::cli) struct FileArgs {
    /// The values of each `-f`.
    groups: Vec<Vec<PathBuf>>,
    recursive: bool,
}

impl clap::Args for FileArgs {
    fn augment_args(command: Command) -> Command {
        let files = Arg::new("files")
            .short('f')
            .long("file")
            .value_name("FILE")
            .num_args(1..)
            .action(ArgAction::Append)
            .value_parser(value_parser!(PathBuf))
            .help(
                "Read Nodes, Namespaces, Services, EndpointSlices, Pods, PodMetrics and routes from these files or folders; - is \
                 standard input. May be repeated",
            );
        let recursive = Arg::new("recursive")
            .short('R')
            .long("recursive")
            .action(ArgAction::SetTrue)
            .requires("files")
            .help("Read subfolders, even if the input has EndpointSlices without them");
        command.args([files, recursive])
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl clap::FromArgMatches for FileArgs {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let groups = matches.get_occurrences("files").into_iter().flatten();
        Ok(Self {
            groups: groups.map(|group| group.cloned().collect()).collect(),
            recursive: matches.get_flag("recursive"),
        })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

impl FileArgs {
    pub(in crate::cli) fn is_empty(&self) -> bool {
        self.groups.is_empty()
    }

    /// Removes and returns the values that `is_name` accepts. The first value of each `-f` is always a file.
    pub(in crate::cli) fn take_names(&mut self, is_name: fn(&str) -> bool) -> Vec<String> {
        let is_name = |path: &mut PathBuf| path.to_str().is_some_and(is_name);
        let mut names = Vec::new();
        for group in &mut self.groups {
            for name in group.extract_if(1.., is_name) {
                names.push(name.display().to_string());
            }
        }
        names
    }

    /// Reads the whole objects, and reports on standard error what it skips.
    pub(in crate::cli) fn read(&self) -> Result<Input, Failure> {
        let input = Input::read(&self.paths(), self.rules(), None)?;
        report_skipped(&input.skipped);
        Ok(input)
    }

    /// Like [`Self::read`], but fills the store of `writer`, and keeps only what `retention` asks for.
    pub(in crate::cli) fn load(
        &self,
        namespace: Option<&str>,
        retention: Retention,
        writer: &mut Writer,
    ) -> Result<Input, Failure> {
        let now = Timestamp::now();
        let input = Input::load(
            &self.paths(),
            self.rules(),
            namespace,
            retention,
            writer,
            now,
        )?;
        report_skipped(&input.skipped);
        Ok(input)
    }

    fn paths(&self) -> Vec<PathBuf> {
        let paths = self.groups.iter().flatten();
        paths.flat_map(|path| split_at_commas(path)).collect()
    }

    fn rules(&self) -> FolderRules {
        FolderRules {
            recursive: self.recursive,
            skip_broken: true,
        }
    }
}

fn report_skipped(skipped: &Skipped) {
    let Some(sentence) = skipped.sentence() else {
        return;
    };
    let advice = if skipped.folders.is_empty() {
        ""
    } else {
        " -R reads subfolders."
    };
    anstream::eprintln!("{}{advice}", printable(&sentence));
}

/// `a.yaml,b.yaml` names two files, unless one file has that name.
fn split_at_commas(path: &Path) -> Vec<PathBuf> {
    match path.to_str() {
        Some(list) if !path.exists() => list.split(',').map(PathBuf::from).collect(),
        _ => vec![path.to_owned()],
    }
}

/// Prints one line for each kind of problem on standard error.
pub(in crate::cli) fn warn(warnings: &[Warning]) {
    for sentence in Warning::sentences(warnings) {
        crate::cli::support::warn(&sentence);
    }
}
