//! Points from a plain report to the preview, where that has more to say.

use std::io::{self, Write};

use super::ExplainArgs;
use super::preview::Platform;
use crate::cli::render;
use zonewise_core::decide::Snapshot;
use zonewise_core::decide::policy::OptInSource;
use zonewise_core::internal::{Cover, FullRow, NetSwitch, Survey, may_be_candidate};
use zonewise_core::report::{Category, Depth, Filter};
use zonewise_core::settings::Mode;
use zonewise_core::words;

#[derive(Default)]
pub(super) enum Offer {
    #[default]
    None,
    /// The command, in one line.
    Brief {
        note: Option<String>,
        command: String,
    },
    /// Why the report is not enough, a note on the command, and the command.
    Urgent {
        text: String,
        note: Option<String>,
        command: String,
    },
}

impl Offer {
    pub(super) fn print(&self, out: &mut impl Write) -> io::Result<()> {
        match self {
            Self::None => Ok(()),
            Self::Brief { note, command } => {
                if let Some(note) = note {
                    render::wrapped(out, render::DIM, note)?;
                }
                let command = words::printable(command);
                writeln!(out, "Is PreferSameZone safe here? Preview it: {command}")
            }
            Self::Urgent {
                text,
                note,
                command,
            } => {
                writeln!(out)?;
                render::wrapped(out, render::PLAIN, text)?;
                if let Some(note) = note {
                    render::wrapped(out, render::DIM, note)?;
                }
                render::command(out, "  ", command, render::list_width())
            }
        }
    }
}

impl ExplainArgs {
    pub(super) fn offer_net(
        &self,
        survey: &Survey<'_>,
        filter: &Filter,
        platform: Platform,
        has_samples: bool,
    ) -> Offer {
        if !self.is_text() {
            return Offer::None;
        }
        // Reports don't adopt the installation's mode.
        let mut settings = survey.settings.clone();
        if platform.installation.mode == Some(Mode::Observe) {
            settings.mode = Mode::Observe;
        }
        let decider = Survey {
            depth: Depth::Decisions,
            traffic: None,
            ..*survey
        };
        let is_overloaded = |row: &FullRow| {
            row.category == Category::LeftToKubernetes && row.is_overloaded() && !row.facts.uneven
        };

        let cluster = survey.cluster;
        let known = cluster.service_names();
        let mut overloaded = Vec::new();
        let mut has_observed = false;
        let mut has_subject = false;
        for name in known.iter().filter(|name| filter.selects(cluster, name)) {
            let snapshot = Snapshot::take(cluster, Some(name));
            let Some(service) = snapshot.service().and_then(|it| it.service.as_deref()) else {
                continue;
            };
            let under_net = NetSwitch::cached(cluster, name, true).policy(
                name,
                service,
                snapshot.namespace(),
                &settings,
            );
            has_subject |= under_net.source == Some(OptInSource::TrafficDistribution)
                || (platform.field.is_some() && may_be_candidate(cluster, name, &settings));
            if Cover::of(&snapshot, name, &settings).is_some() {
                has_observed |= under_net.mode == Mode::Observe;
            } else if under_net.source.is_some()
                && decider.full_rows(name).iter().any(is_overloaded)
            {
                overloaded.push(name);
            }
        }

        let note = self.invocation.note();
        let command = self.invocation.preview_command(self.services.names());
        let text = if !filter.gains && !overloaded.is_empty() {
            format!(
                "Overloaded under PreferSameZone: {}. The safety net lets a zone borrow pods before its own are \
                 full. Preview it:",
                words::short_list(&overloaded)
            )
        } else if !filter.gains && has_observed {
            "Mode Observe stores no measurement, so this report does not show what the safety net would do. Preview it:"
                .to_owned()
        } else if has_subject && has_samples && self.is_list() && !filter.problems {
            return Offer::Brief { note, command };
        } else {
            return Offer::None;
        };
        Offer::Urgent {
            text,
            note,
            command,
        }
    }
}
