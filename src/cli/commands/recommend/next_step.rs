//! The end of the report: the state of earlier changes, and what to do next.

use std::io::{self, Write};

use zonewise_client::docs::doc_link;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::policy::Cover;
use zonewise_hints::words;
use zonewise_load::Health;
use zonewise_report::{WhyNoAction, WhyNoAnnotation};

use super::{Answer, caveats, namespaces, risk_of_applying};
use crate::cli::flags::repeat::unused_file;
use crate::cli::render;

/// Sentences, and the lines that the user pastes.
struct Step {
    text: String,
    commands: Vec<String>,
    /// What the user must fill in first.
    note: Option<String>,
}

impl Answer {
    pub(super) fn print_next_step(&self, out: &mut impl Write, in_full: bool) -> io::Result<()> {
        writeln!(out)?;
        let faults = caveats::of_installation(self);
        for fault in &faults {
            render::wrapped(out, render::RED, &format!("Mend this first: {fault}"))?;
        }
        if let Some(inherited) = &self.recommendation.inherited_overlap {
            render::wrapped(
                out,
                render::PLAIN,
                &namespaces::progress(inherited, in_full),
            )?;
        }
        if faults.is_empty() {
            render::wrapped(out, render::PLAIN, &self.state())?;
        }
        if self.count(WhyNoAction::UnsafeSettings) > 0 {
            let text = "Before you go on, fix each Service that says \"set a spread first\".";
            render::wrapped(out, render::BOLD, text)?;
        }
        let unprotected = self
            .recommendation
            .names(|it| it.why_no_action == Some(WhyNoAction::Unprotected));
        if !unprotected.is_empty() {
            let names = words::short_list(&unprotected);
            let text = format!("The safety net can't protect {names}. The full reason says why.");
            render::wrapped(out, render::BOLD, &text)?;
        }
        let mut declined = self
            .recommendation
            .without_annotation
            .iter()
            .collect::<Vec<_>>();
        if !in_full {
            declined.retain(|it| it.reason != WhyNoAnnotation::HasSetting);
        }
        let declined = namespaces::why_not_annotated(&declined);
        render::wrapped(out, render::PLAIN, &declined)?;
        self.install(out)?;

        let steps = self.steps();
        if steps.is_empty() {
            return Ok(());
        }
        if let Some(risk) = risk_of_applying(self.input.as_ref(), &self.view.surveyor.peaks) {
            let text = format!("zonewise writes no script yet: {risk}.");
            return render::wrapped(out, render::PLAIN, &text);
        }
        for step in steps {
            if let Some(note) = &step.note {
                render::wrapped(out, render::YELLOW, note)?;
            }
            render::wrapped(out, render::PLAIN, &step.text)?;
            for line in &step.commands {
                render::command(out, "  ", line, render::width())?;
            }
        }
        Ok(())
    }

    /// The annotation for whole Namespaces, if it suits any. The script is for what it can't reach.
    fn steps(&self) -> Vec<Step> {
        let Some(opt_in) = &self.recommendation.namespace_opt_in else {
            return Vec::from_iter(self.apply());
        };
        let changed = self.recommendation.changed();
        let (inherited, own): (Vec<_>, Vec<_>) = changed.partition(|it| it.by_annotation);
        let mut steps = vec![Step {
            text: format!(
                "One annotation changes {}, and covers later ones:",
                words::count(inherited.len(), "Service")
            ),
            commands: vec![namespaces::command(opt_in, &self.invocation)],
            note: self.invocation.cluster_note(),
        }];
        if !own.is_empty()
            && let Some(script) = self.apply()
        {
            let text = format!(
                "Then change {}, with -o kustomize, -o values or this script:",
                words::count(own.len(), "more Service")
            );
            steps.push(Step { text, ..script });
        }
        steps
    }

    /// What has become of earlier changes. It is empty if there is only something new to say.
    fn state(&self) -> String {
        let services = |why| words::count(self.count(why), "Service");
        let mut sentences = Vec::new();
        if self.count(WhyNoAction::Starts) > 0 {
            sentences.push(format!(
                "zonewise is starting {}. It keeps more traffic in zone step by step, which can \
                 take over ten minutes.",
                services(WhyNoAction::Starts)
            ));
        }
        let needs_mending =
            self.count(WhyNoAction::UnsafeSettings) + self.count(WhyNoAction::Unprotected) > 0;
        if self.recommendation.has_changes() || needs_mending {
            return sentences.join(" ");
        }
        if self.count(WhyNoAction::Waits) > 0 {
            let waiting = services(WhyNoAction::Waits);
            sentences.push(format!("zonewise has yet to finish its work on {waiting}."));
        }
        if self.count(WhyNoAction::Done) > 0 {
            let done = services(WhyNoAction::Done);
            sentences.push(format!("The hints of {done} stay as they are."));
        }
        if self.count(WhyNoAction::NoData) > 0 {
            let unknown = services(WhyNoAction::NoData);
            sentences.push(format!("zonewise needs more data to judge {unknown}."));
        } else if sentences.is_empty() {
            sentences.push("zonewise has no safe change to offer.".to_owned());
        } else {
            sentences.push("zonewise has no further change to offer.".to_owned());
        }
        sentences.join(" ")
    }

    /// Whether the report counts on the safety net for some Service.
    fn relies_on_net(&self) -> bool {
        let surveyor = &self.view.surveyor;
        self.recommendation.services.iter().any(|service| {
            let name = service.key();
            let snapshot = Snapshot::take(&surveyor.cluster, Some(&name));
            Cover::of(&snapshot, &name, &surveyor.settings).is_some()
        })
    }

    /// Prints nothing if zonewise is installed, or if no Service needs it.
    fn install(&self, out: &mut impl Write) -> io::Result<()> {
        use WhyNoAction::{Unprotected, UnsafeSettings, Waits};
        let is_awaited = [Waits, Unprotected, UnsafeSettings].map(|it| self.count(it)) != [0; 3];
        if !self.recommendation.has_changes() && !is_awaited && !self.relies_on_net() {
            return Ok(());
        }
        let mut services = self.recommendation.services.iter();
        let mut version = None;
        if self.recommendation.has_changes() && services.any(|it| it.needs_safe_start) {
            version = caveats::of_version(&self.view);
        }
        let condition = match self.view.surveyor.installation.health {
            Health::NotInstalled => "First install zonewise",
            Health::Assumed => "If zonewise is missing, first install it",
            _ => return render::wrapped(out, render::PLAIN, version.unwrap_or_default()),
        };
        let mut text = format!("{condition}: {}", doc_link!("installation.md"));
        if let Some(version) = version {
            text = format!("{version} {text}");
        }
        render::wrapped(out, render::PLAIN, &text)
    }

    /// `None` without changes.
    fn apply(&self) -> Option<Step> {
        let changed: Vec<_> = self.recommendation.changed().collect();
        if changed.is_empty() {
            return None;
        }
        let mut text = String::new();

        // A file for Kustomize replaces the earlier one, so one for a few names would undo the
        // changes of all other Services.
        let mut names = Vec::new();
        if self.filter.names.is_empty() {
            text.push_str(
                "Apply the changes with -o kustomize, -o values, or a script with their undo:",
            );
        } else {
            text.push_str("Apply the changes with a script that has their undo:");
            names.extend(changed.iter().map(|it| it.key()));
        }
        // An earlier script has the undo of its changes, so it must stay, even if the user repeats
        // this command.
        let script = unused_file("recommended.sh");
        let write = self.script_for(&names);
        let commands = vec![
            format!("(set -C; {write} > {script}) &&"),
            format!("sh -e {script}"),
        ];
        Some(Step {
            text,
            commands,
            note: self.invocation.note(),
        })
    }

    /// This command with `-o kubectl`, for the Services `names`, or else for the same selection.
    fn script_for(&self, names: &[String]) -> String {
        let mut arguments: Vec<&str> = names.iter().map(String::as_str).collect();
        if self.recommendation.namespace_opt_in.is_some() {
            arguments.push("--own-settings");
        }
        arguments.extend(["-o", "kubectl"]);
        self.invocation.command("recommend", &[], &arguments)
    }
}
