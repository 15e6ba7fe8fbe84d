//! `-o kubectl`: the changes as a shell script, with their undo in comments.

use std::env;
use std::io::{self, Write};
use std::path::{self, Path};

use zonewise_report::ChangeCommands;

use super::{Answer, caveats};
use crate::cli::flags::repeat::{is_repeatable, zonewise};
use crate::cli::render;
use crate::cli::support::{shell_line, warn};

const KUBECONFIG: &str = "KUBECONFIG";

const HEADING: &str = "\
# Written by zonewise recommend. Run it with sh -e, and keep it for the undo.
# Undo later scripts first. This undoes a whole script:
# undo=$(sed -n 's/^# undo: //p' FILE) && printf '%s\\n' \"$undo\" | sh -e
# Don't mix this script with a file for Kustomize. The script keeps owning its fields, so removing
# the file would undo nothing. Undo the script first.
# An undo ends any borrowing, so first look for Services that borrow:
";

/// What stands before and after each command, so that it reaches the cluster that the script was
/// written for. The undo may run in another shell and folder, and many contexts have one name.
#[derive(Default)]
struct Target {
    variable: String,
    flags: String,
    /// The flag or the variable that has the path of a kubeconfig.
    path_in: Option<&'static str>,
    names_context: bool,
}

impl Target {
    /// `kubeconfig` is the value of that flag. Warns of the values that the user must fill in.
    fn of(answer: &Answer, kubeconfig: Option<&Path>) -> io::Result<Self> {
        let mut target = Self::default();
        let mut invocation = answer.invocation.clone();
        if let Some(file) = kubeconfig {
            invocation.set("kubeconfig", absolute(file)?);
            target.path_in = Some("--kubeconfig");
        }
        if let Some(connection) = answer.view.connection() {
            if !connection.context.is_empty() {
                invocation.set("context", connection.context.clone());
            }
            if kubeconfig.is_none() && !connection.is_of_pod {
                target.variable = variable()?;
                target.path_in = Some(KUBECONFIG);
            }
        }
        // kubectl takes an empty context for the current one.
        target.names_context = invocation.value("context").is_some_and(|it| !it.is_empty());
        for word in invocation.kubectl_flags() {
            target.flags = format!("{} {}", target.flags, shell_line(&[&word]));
        }
        if let Some(note) = invocation.cluster_note() {
            warn(&note);
        }
        Ok(target)
    }

    fn aim(&self, command: &str) -> String {
        format!("{}{command}{}", self.variable, self.flags)
    }
}

/// The assignment that repeats `KUBECONFIG` with absolute paths. If that is not set, it names the
/// default file, because another shell may have another value or home.
fn variable() -> io::Result<String> {
    let list = env::var_os(KUBECONFIG).unwrap_or_default();
    let mut files = Vec::new();
    for file in env::split_paths(&list) {
        if !file.as_os_str().is_empty() {
            files.push(absolute(&file)?);
        }
    }
    if files.is_empty()
        && let Some(home) = env::home_dir()
    {
        files.push(absolute(&home.join(".kube").join("config"))?);
    }
    // A path can't be joined if the current folder has the list's separator in its name.
    let mut value = "FILES".to_owned();
    match env::join_paths(&files) {
        Ok(list) if files.iter().all(|it| is_repeatable(it)) => {
            value = list.to_string_lossy().into_owned();
        }
        _ => warn("the value of KUBECONFIG can't be repeated, so replace FILES in the commands"),
    }
    Ok(format!("{KUBECONFIG}={} ", shell_line(&[&value])))
}

fn absolute(file: &Path) -> io::Result<String> {
    Ok(path::absolute(file)?.to_string_lossy().into_owned())
}

/// `--live` does not search other namespaces, so the command must name the installation.
fn check_for_borrowing(answer: &Answer) -> String {
    let mut words = vec!["-A", "--live"];
    words.extend(["--zonewise-namespace", &answer.view.own_namespace]);
    if let Some(selector) = answer.invocation.value("zonewise_selector") {
        words.extend(["--zonewise-selector", selector]);
    }
    zonewise("explain", &[], &words)
}

pub(super) fn print(
    out: &mut impl Write,
    answer: &Answer,
    kubeconfig: Option<&Path>,
) -> io::Result<()> {
    let recommendation = &answer.recommendation;
    let view = &answer.view;
    if !recommendation.has_changes() {
        return render::comment(out, "There is nothing to change.");
    }
    let target = Target::of(answer, kubeconfig)?;

    out.write_all(HEADING.as_bytes())?;
    render::comment(out, &target.aim(&check_for_borrowing(answer)))?;
    if let Some(setting) = target.path_in {
        let text = format!(
            "On another machine, replace the value of {setting} in each command and each undo."
        );
        render::comment(out, &text)?;
    }
    caveats::comment(out, answer)?;
    if !target.names_context {
        render::comment(
            out,
            "The commands name no context, so check kubectl's current one.",
        )?;
    }
    for service in recommendation.changed() {
        let name = service.key();
        let ChangeCommands { apply, find, undo } =
            service.change.commands(&view.surveyor.cluster, &name);
        let [apply, find, undo] = [apply, find, undo].map(|it| target.aim(&it));
        writeln!(out)?;
        caveats::comment_action(out, service)?;
        writeln!(out, "{apply}")?;
        // The undo skips a Service that is gone. Under `sh -e`, any other error still stops it.
        let undo = format!(r#"found=$({find}); [ -z "$found" ] || {undo}"#);
        render::comment(out, &format!("undo: {undo}"))?;
    }
    Ok(())
}
