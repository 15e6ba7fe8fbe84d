//! The commands that end the report: install, apply, and verify.

use std::collections::BTreeSet;
use std::io::{self, Write};

use super::Answer;
use crate::cli::render;
use crate::cli::repeat::unused_file;
use crate::cli::shell_line;
use zonewise_core::internal::{Action, Health, ServiceAction, WhyNoAction};
use zonewise_core::settings::Mode;

impl Answer {
    pub(super) fn print_next_steps(&self, out: &mut impl Write) -> io::Result<()> {
        writeln!(out)?;
        let is_unsafe = self.has_reason(WhyNoAction::UnsafeSettings);
        let waits = is_unsafe || self.has_reason(WhyNoAction::Waits);
        let has_changes = self.recommendation.has_changes();
        if !has_changes && !waits {
            let mut text = "No Service gets an action.".to_owned();
            if self.filter.names.is_empty() {
                text.push_str(" To see why for one Service, name it.");
            }
            render::wrapped(out, render::PLAIN, &text)?;
            // Hints that are right at present do not last without zonewise.
            return self.report_outage(out);
        }

        if let Some(note) = self.invocation.note() {
            render::wrapped(out, render::YELLOW, &note)?;
        }
        if is_unsafe {
            let text = "Before you go on, fix each Service that says \"set a spread first\".";
            render::wrapped(out, render::BOLD, text)?;
        }
        self.install(out)?;
        if has_changes {
            self.apply(out)?;
        }
        let mut text = "After six minutes, verify".to_owned();
        if self.view.files().is_some() {
            text.push_str(" with new files");
        }
        let mut changed = self.recommendation.changed();
        if changed.any(|it| it.action == Action::Overlap && !it.needs_safe_start) {
            text.push_str(". That also gives any second step");
        }
        step(out, &format!("{text}:"), &[self.recommend(&[])])
    }

    /// Prints what zonewise needs before it can act, if anything.
    fn install(&self, out: &mut impl Write) -> io::Result<()> {
        let namespace = &*self.view.own_namespace;
        let installation = self.view.surveyor.installation;
        let condition = match installation.health {
            Health::NotInstalled => "Install zonewise",
            Health::Assumed => "If zonewise is missing, install it",
            Health::NoReplica | Health::NoWebhook => return self.report_outage(out),
            _ => {
                let mut values = Vec::new();
                if installation.mode.is_some_and(|it| it != Mode::Active) {
                    values.push("mode=Active");
                }
                if self.view.installed.is_some_and(|it| it.lacks_metrics_role) {
                    values.push("measureLoad=true");
                }
                if values.is_empty() {
                    return Ok(());
                }
                let values = values.join(" and ");
                let text = format!("First upgrade zonewise's chart with {values}.");
                return step(out, &text, &[]);
            }
        };

        let image = "image.registry=registry.example.com,image.repository=zonewise";
        let mut values = format!("--set {image}");
        let mut pre = vec!["--pre"];
        // One value then replaces an annotation on each Service, which tools such as Terraform
        // would delete. Whoever selects some Services wants the others left alone.
        if self.covers_cluster() {
            values.push_str(" --set safetyNet.enabled=true");
            pre.push("--safety-net");
        }
        let mut helm = vec!["helm", "install", "zonewise", "charts/zonewise"];
        helm.extend(["-n", namespace, "--create-namespace", "--wait"]);
        let flags = self.invocation.helm_flags();
        match &flags {
            Some(flags) => helm.extend(flags.iter().map(String::as_str)),
            None => helm.extend(["--kube-context", "CONTEXT_OF_THIS_CLUSTER"]),
        }
        let commands = [
            self.check(&pre),
            "make image IMAGE=registry.example.com/zonewise IMAGE_ARGS=--push".to_owned(),
            format!("{} {values}", shell_line(&helm)),
        ];
        let text = format!("{condition} from its checkout, with your own registry:");
        step(out, &text, &commands)
    }

    /// Prints nothing unless zonewise is installed, but down.
    fn report_outage(&self, out: &mut impl Write) -> io::Result<()> {
        let health = self.view.surveyor.installation.health;
        if !matches!(health, Health::NoReplica | Health::NoWebhook) {
            return Ok(());
        }
        let text = "zonewise can't change hints. First find out why:";
        step(out, text, &[self.check(&[])])
    }

    fn check(&self, flags: &[&str]) -> String {
        let arguments = [flags, &["--namespace", &self.view.own_namespace]].concat();
        self.invocation.in_same_cluster("check", &arguments)
    }

    fn covers_cluster(&self) -> bool {
        let filter = &self.filter;
        filter.namespace.is_none() && filter.names.is_empty() && filter.selector.is_none()
    }

    fn apply(&self, out: &mut impl Write) -> io::Result<()> {
        // An earlier script has the undo of its changes, so it must stay.
        let script = unused_file("recommended.sh");
        let write = self.recommend(&["-o", "kubectl"]);
        let commands = [format!("{write} > {script}"), format!("sh -e {script}")];
        let text = "Apply the changes. The script also has their undo:";
        step(out, text, &commands)?;

        // A kustomization has one namespace, so the command is for that of the largest change.
        let changed: Vec<_> = self.recommendation.changed().collect();
        let namespaces: BTreeSet<&str> = changed.iter().map(|it| &*it.namespace).collect();
        let namespace = &*changed[0].namespace;
        let mut arguments = vec!["-n", namespace];
        if !self.filter.names.is_empty() {
            let is_inside = |it: &&&ServiceAction| *it.namespace == *namespace;
            arguments.extend(changed.iter().filter(is_inside).map(|it| &*it.name));
        }
        arguments.extend(["-o", "kustomize"]);
        let selection = ["namespace", "all_namespaces"];
        let write = self.invocation.command("recommend", &selection, &arguments);
        // The shell empties its target before zonewise runs, and an empty file undoes everything.
        let file = shell_line(&[&format!("{namespace}-hints.yaml")]);
        let command = format!("{write} > hints.tmp && mv hints.tmp {file}");
        let text = match namespaces.len() {
            1 => "Or write a file for the Kustomize overlay, and follow its heading:".to_owned(),
            count => format!(
                "Or write a Kustomize file for each of the {count} namespaces, and follow its heading:"
            ),
        };
        step(out, &text, &[command])
    }

    /// This command again, with the same Services.
    fn recommend(&self, flags: &[&str]) -> String {
        let mut arguments = flags.to_vec();
        arguments.extend(self.filter.names.iter().map(String::as_str));
        self.invocation.command("recommend", &[], &arguments)
    }
}

fn step(out: &mut impl Write, text: &str, commands: &[String]) -> io::Result<()> {
    render::wrapped(out, render::PLAIN, text)?;
    for command in commands {
        render::command(out, "  ", command, render::width())?;
    }
    Ok(())
}
