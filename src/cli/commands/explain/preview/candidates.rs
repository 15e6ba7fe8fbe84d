//! The Services that can take `PreferSameZone`: their count and their patch.

use std::io::{self, Write};

use serde_json::json;
use zonewise_hints::cluster::split;
use zonewise_hints::decide::policy::NetSwitch;
use zonewise_hints::settings::Mode;
use zonewise_hints::words;
use zonewise_load::Health;
use zonewise_report::{Candidate, Filter, NetPreview, Survey, traffic_distribution};

use super::{BY_HISTORY, BY_SAMPLE, without_forecast};
use crate::cli::commands::explain::{ExplainArgs, ExplainOutput, patch};
use crate::cli::reading::view::View;
use crate::cli::render;
use crate::cli::support::warn;

/// Even a server-side apply of partial Services is harmful: kubectl hands it the fields of an earlier
/// client-side apply, and the next one then removes them.
const HEADING: &str = "\
# This file is only for Kustomize. kubectl apply would try to remove the Services' other fields.
# Each Service below must be in the kustomization. Narrow the selection with -n or -l.
# If the manifest of a Service has no namespace, delete that line from its patch.
# Kustomize can delete one of two ports that have the same number, as for DNS. Review the build, or
# use zonewise recommend -o kustomize.
";

const TOO_OLD: &str = "No Service can take PreferSameZone before Kubernetes 1.31.";
const NONE: &str = "Found no candidate for PreferSameZone.";
const TURN_ON: &str = "run zonewise with safetyNet.enabled=true, in mode Active";
const OPT_IN_WINS: &str =
    "Overlap on a Service or its Namespace overrides trafficDistribution and the net.";

pub(in crate::cli::commands::explain) struct Candidates<'a> {
    pub args: &'a ExplainArgs,
    pub survey: &'a Survey<'a>,
    pub preview: &'a NetPreview,
    pub view: &'a View,
}

impl ExplainArgs {
    /// Whether `-o patch` lacks the arguments that ask for annotations.
    pub(in crate::cli::commands::explain) fn wants_candidate_patch(&self) -> bool {
        matches!(self.output, ExplainOutput::Patch) && !self.services.selects_patches()
    }
}

impl Candidates<'_> {
    /// Counts the candidates. If the preview `is_alone`, it also says what is unknown about them.
    pub(super) fn print(&self, out: &mut impl Write, is_alone: bool) -> io::Result<()> {
        let all = &self.preview.candidates;
        if !all.is_empty() {
            let count = words::count(all.len(), "Service");
            let text = format!("{count} can take PreferSameZone, wherever the clients are.");
            render::wrapped(out, render::BOLD, &text)?;
        }
        if !is_alone {
            return Ok(());
        }
        for text in self.notes() {
            render::wrapped(out, render::YELLOW, &text)?;
        }
        if all.is_empty() && self.preview.candidates_not_judged.is_empty() {
            render::wrapped(out, render::PLAIN, self.why_none())?;
        }
        Ok(())
    }

    /// Standard output is the patch file, so all explanations go to standard error.
    pub(in crate::cli::commands::explain) fn print_patch(&self, filter: &Filter) -> io::Result<()> {
        let all = &self.preview.candidates;
        let limit = self.args.services.limit.unwrap_or(usize::MAX);
        let chosen = &all[..limit.min(all.len())];
        self.explain_patch(chosen);

        let field = self.view.surveyor.platform.field;
        let mut entries = Vec::new();
        for candidate in chosen {
            let now = words::share(Some(candidate.gain.in_zone_now));
            let after = words::share(Some(candidate.gain.in_zone_after));
            let comment = format!("in zone {now} → {after}");
            entries.push((&candidate.service, comment, field));
        }
        // The file replaces an earlier one, so it must not drop the field where that has set it.
        let cluster = self.survey.cluster;
        let selected = filter.services(cluster);
        for name in &selected {
            if let Some(value) = traffic_distribution(cluster, name) {
                entries.push((name, "no change".into(), Some(value)));
            }
        }
        // Kustomize refuses an empty file.
        if entries.is_empty() {
            let Some(name) = selected.first() else {
                return Ok(());
            };
            entries.push((name, "no change".into(), None));
        }

        let out = &mut io::stdout().lock();
        out.write_all(HEADING.as_bytes())?;
        for (service, comment, value) in entries {
            let (namespace, name) = split(service);
            patch::start_document(out, namespace, name, &[format!("{service}: {comment}")])?;
            if let Some(value) = value {
                writeln!(out, "spec:\n  trafficDistribution: {}", json!(value))?;
            }
        }
        Ok(())
    }

    fn explain_patch(&self, chosen: &[Candidate]) {
        let mut warnings = self.notes();
        warnings.extend(super::just_changed(self.preview));
        warnings.extend(super::history::warnings(self.preview));
        warnings.extend(self.view.unseen_routes());
        for text in &warnings {
            warn(text);
        }
        if chosen.is_empty() {
            anstream::eprintln!("{} The patch changes nothing.", self.why_none());
            return;
        }
        let exposed = chosen.iter().filter(|it| !self.is_net_on(it));
        let exposed: Vec<&str> = exposed.map(|it| &*it.service).collect();
        if !exposed.is_empty() {
            warn(&format!(
                "the safety net is not known to be on for {}, so a peak or a lost pod can fill \
                 pods. Before you apply the patch, {TURN_ON}",
                words::short_list(&exposed)
            ));
        }
        let method = if self.preview.has_history {
            BY_HISTORY
        } else {
            BY_SAMPLE
        };
        anstream::eprintln!("{method}\n{OPT_IN_WINS}");
    }

    /// Names the Services whose headroom is unknown, guessed, or gone at the peak.
    fn notes(&self) -> Vec<String> {
        let preview = self.preview;
        let is_from_files = !self.args.files.is_empty();
        let mut notes = without_forecast(
            "Headroom unknown",
            &preview.candidates_not_judged,
            is_from_files,
        );
        let guessed = preview.candidates.iter().filter(|it| it.capacity_assumed);
        let guessed: Vec<&str> = guessed.map(|it| &*it.service).collect();
        if !guessed.is_empty() {
            let names = words::short_list(&guessed);
            notes.push(format!(
                "No CPU limit, so the headroom is a guess: {names}."
            ));
        }
        if !preview.no_headroom_at_peak.is_empty() {
            let names = words::short_list(&preview.no_headroom_at_peak);
            notes.push(format!(
                "Headroom now, but not at the week's peak: {names}."
            ));
        }
        if !preview.no_headroom_in_one_core.is_empty() {
            let names = words::short_list(&preview.no_headroom_in_one_core);
            notes.push(format!(
                "No headroom if the pods have one thread: {names}. If they can use several cores, \
                 set cpu.zonewise.dev/threads=several or zonewise.dev/cpu-capacity."
            ));
        }
        notes
    }

    fn why_none(&self) -> &'static str {
        match self.view.surveyor.platform.field {
            Some(_) => NONE,
            None => TOO_OLD,
        }
    }

    /// By the installation's own settings, whatever the flags of this run say.
    fn is_net_on(&self, candidate: &Candidate) -> bool {
        let Some(installed) = self.view.installed else {
            return false;
        };
        if installed.state.health != Health::Running {
            return false;
        }
        let cluster = self.survey.cluster;
        let name = &candidate.service;
        let Some(service) = cluster.service(name).and_then(|it| it.service.clone()) else {
            return false;
        };
        let mut settings = self.survey.settings.clone();
        settings.mode = installed.state.mode.unwrap_or(Mode::Active);
        let namespace = cluster.namespace(split(name).0);
        let switch = NetSwitch::cached(cluster, name, installed.has_net);
        let policy = switch.policy(name, &service, namespace.as_deref(), &settings);
        switch == NetSwitch::On && policy.mode == Mode::Active
    }
}
