//! The Services that can take `PreferSameZone`: their list, the next steps, and their patch.

use std::io::{self, Write};

use serde_json::json;

use super::risks::pods;
use super::{BY_HISTORY, BY_SAMPLE, Platform, unjudged};
use crate::cli::explain::repeat::unused_file;
use crate::cli::explain::{ExplainArgs, ExplainOutput, patch};
use crate::cli::render::{self, Column, Table};
use crate::cli::{shell_line, warn};
use zonewise_core::cluster::split;
use zonewise_core::internal::{
    Candidate, Health, NetPreview, NetSwitch, Survey, traffic_distribution,
};
use zonewise_core::report::Filter;
use zonewise_core::settings::Mode;
use zonewise_core::words;

const ROWS: usize = 3;
const FILE: &str = "same-zone.yaml";

/// Even a server-side apply of partial Services is harmful: kubectl hands it the fields of an earlier
/// client-side apply, and the next one then removes them.
const HEADING: &str = "\
# This file is only for Kustomize. kubectl apply would try to remove the Services' other fields.
# Each Service below must be in the kustomization. Narrow the selection with -n or -l.
# If the manifest of a Service has no namespace, delete that line from its patch.
";

const TOO_OLD: &str = "No Service can take PreferSameZone before Kubernetes 1.31.";
const NONE: &str = "Found no candidate for PreferSameZone.";
const TURN_ON: &str = "run zonewise with safetyNet.enabled=true, in mode Active";
const OPT_IN_WINS: &str =
    "An opt-in of a Service or its Namespace overrides the field and the net.";

pub(in crate::cli::explain) struct Candidates<'a> {
    pub args: &'a ExplainArgs,
    pub survey: &'a Survey<'a>,
    pub preview: &'a NetPreview,
    pub platform: Platform,
}

impl ExplainArgs {
    /// Whether `-o patch` lacks the arguments that ask for annotations.
    pub(in crate::cli::explain) fn wants_candidate_patch(&self) -> bool {
        matches!(self.output, ExplainOutput::Patch) && !self.services.selects_patches()
    }
}

impl Candidates<'_> {
    /// Prints the largest candidates. If the preview `is_alone`, the next steps follow.
    pub(super) fn print(&self, out: &mut impl Write, is_alone: bool) -> io::Result<()> {
        let all = &self.preview.candidates;
        if !all.is_empty() {
            self.print_list(out)?;
        }
        if !is_alone && all.is_empty() {
            return Ok(());
        }
        if !is_alone {
            let text = "An opt-in, as the report below may advise, overrides the net. For the steps \
                        to PreferSameZone, pass --safety-net with only -A, -n or -l.";
            return render::wrapped(out, render::PLAIN, text);
        }
        for text in self.notes() {
            render::wrapped(out, render::YELLOW, &text)?;
        }
        // While the room is unknown, the opt-in is not the next step.
        if all.is_empty() && !self.preview.candidates_not_judged.is_empty() {
            return Ok(());
        }
        if all.is_empty() {
            let text = format!("{} For the opt-in, see explain --gains.", self.why_none());
            return render::wrapped(out, render::PLAIN, &text);
        }

        let start = if all.iter().all(|it| self.is_net_on(it)) {
            "Patch".to_owned()
        } else {
            format!("First {TURN_ON}. Then patch")
        };
        let text = format!(
            "{start} one, or write all patches for Kustomize. For other Services, see explain --gains."
        );
        render::wrapped(out, render::PLAIN, &text)?;
        let invocation = &self.args.invocation;
        if let Some(note) = invocation.note() {
            render::wrapped(out, render::YELLOW, &note)?;
        }
        let file = unused_file(FILE);
        let for_all = invocation.patch_command(self.args.services.limit(), &file);
        for command in [self.kubectl_patch(&all[0]), for_all] {
            render::command(out, "  ", &command, render::list_width())?;
        }
        self.args.cluster.warn_about_commands();
        Ok(())
    }

    fn kubectl_patch(&self, candidate: &Candidate) -> String {
        let (namespace, name) = split(&candidate.service);
        let service = format!("svc/{name}");
        let patch = json!({"spec": {"trafficDistribution": self.platform.field}}).to_string();
        shell_line(&["kubectl", "-n", namespace, "patch", &service, "-p", &patch])
    }

    fn print_list(&self, out: &mut impl Write) -> io::Result<()> {
        let all = &self.preview.candidates;
        let shown = self.largest(ROWS);
        let count = words::count(all.len(), "Service");
        let end = if shown.len() < all.len() {
            ". The largest:"
        } else {
            ":"
        };
        let text = format!("{count} can take PreferSameZone, wherever the clients are{end}");
        render::wrapped(out, render::BOLD, &text)?;
        Table::of(shown)
            .with(Column::left("NAMESPACE/NAME"), |row| &*row.service)
            .with(Column::left("PODS"), |row| {
                let mark = if row.capacity_assumed { "*" } else { "" };
                format!("{}{mark}", pods(&row.pods))
            })
            .with(Column::left("IN ZONE"), in_zone)
            .print(out, render::list_width())
    }

    /// Standard output is the patch file, so all explanations go to standard error.
    pub(in crate::cli::explain) fn print_patch(&self, filter: &Filter) -> io::Result<()> {
        let chosen = self.largest(usize::MAX);
        self.explain_patch(chosen);

        let mut entries = Vec::new();
        for candidate in chosen {
            let comment = format!("in zone {}", in_zone(candidate));
            entries.push((&candidate.service, comment, self.platform.field));
        }
        // The file replaces an earlier one, so it must not drop the field where that has set it.
        let cluster = self.survey.cluster;
        let mut selected = cluster.service_names();
        selected.retain(|name| filter.selects(cluster, name));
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
        warnings.extend(self.unseen_routes());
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

    /// As many as `--limit` says, or else `default`.
    fn largest(&self, default: usize) -> &[Candidate] {
        let all = &self.preview.candidates;
        &all[..self.args.services.limit().unwrap_or(default).min(all.len())]
    }

    /// Names the Services whose room is unknown, guessed, or gone at the peak.
    fn notes(&self) -> Vec<String> {
        let preview = self.preview;
        let is_from_files = !self.args.files.is_empty();
        let mut notes = unjudged(
            "Room unknown",
            &preview.candidates_not_judged,
            is_from_files,
        );
        let guessed = preview.candidates.iter().filter(|it| it.capacity_assumed);
        let guessed: Vec<&str> = guessed.map(|it| &*it.service).collect();
        if !guessed.is_empty() {
            let names = words::short_list(&guessed);
            notes.push(format!("* No CPU limit, so the room is a guess: {names}."));
        }
        if !preview.no_room_at_peak.is_empty() {
            let names = words::short_list(&preview.no_room_at_peak);
            notes.push(format!("Room now, but not at the week's peak: {names}."));
        }
        notes
    }

    pub(super) fn unseen_routes(&self) -> Option<String> {
        if !self.platform.lacks_routes {
            return None;
        }
        let cause = if self.args.files.is_empty() {
            "You may not list all"
        } else {
            "The files have no"
        };
        Some(format!(
            "{cause} Ingresses or routes. Hints may not help their backends."
        ))
    }

    fn why_none(&self) -> &'static str {
        match self.platform.field {
            Some(_) => NONE,
            None => TOO_OLD,
        }
    }

    /// By the installation's own settings, whatever the flags of this run say.
    fn is_net_on(&self, candidate: &Candidate) -> bool {
        let installation = self.platform.installation;
        if installation.health != Health::Running {
            return false;
        }
        let cluster = self.survey.cluster;
        let name = &candidate.service;
        let Some(service) = cluster.service(name).and_then(|it| it.service.clone()) else {
            return false;
        };
        let mut settings = self.survey.settings.clone();
        settings.mode = installation.mode.unwrap_or(Mode::Active);
        let namespace = cluster.namespace(split(name).0);
        let switch = NetSwitch::cached(cluster, name, self.platform.has_net_flag);
        let policy = switch.policy(name, &service, namespace.as_deref(), &settings);
        switch == NetSwitch::On && policy.mode == Mode::Active
    }
}

fn in_zone(candidate: &Candidate) -> String {
    let now = words::share(Some(candidate.gain.in_zone_now));
    let after = words::share(Some(candidate.gain.in_zone_after));
    format!("{now} → {after}")
}
