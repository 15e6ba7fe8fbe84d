//! Ends a plain report with the command of the preview, where that has the better answer.

use std::io::{self, Write as _};

use super::ExplainArgs;
use crate::cli::render;
use zonewise_core::decide::Snapshot;
use zonewise_core::internal::{Cover, NetSwitch};
use zonewise_core::report::{Category, Depth, Filter, Reporter, ServiceRow};
use zonewise_core::settings::Mode;
use zonewise_core::words;

impl ExplainArgs {
    /// `is_observing` says whether the installation has mode Observe, which reports don't adopt.
    pub(super) fn offer_net(
        &self,
        reporter: &Reporter<'_>,
        filter: &Filter,
        is_observing: bool,
    ) -> io::Result<()> {
        if !self.is_text() || self.services.has_gains() {
            return Ok(());
        }
        let mut settings = reporter.settings.clone();
        if is_observing {
            settings.mode = Mode::Observe;
        }
        let decider = Reporter {
            depth: Depth::Decisions,
            traffic: None,
            ..*reporter
        };
        let is_overloaded =
            |row: &ServiceRow| row.category == Category::LeftToKubernetes && row.is_overloaded();

        let cluster = reporter.cluster;
        let known = cluster.service_names();
        let mut overloaded = Vec::new();
        let mut has_observed = false;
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
            if Cover::of(&snapshot, name, &settings).is_some() {
                has_observed |= under_net.mode == Mode::Observe;
            } else if under_net.source.is_some() && decider.rows(name).iter().any(is_overloaded) {
                overloaded.push(name);
            }
        }

        let text = if !overloaded.is_empty() {
            format!(
                "Overloaded under PreferSameZone: {}. The safety net lets a zone borrow pods before its own are \
                 full. Preview it:",
                words::short_list(&overloaded)
            )
        } else if has_observed {
            "Mode Observe stores no measurement, so this report does not show what the safety net would do. Preview it:"
                .to_owned()
        } else {
            return Ok(());
        };
        let out = &mut anstream::stdout().lock();
        writeln!(out)?;
        render::wrapped(out, render::PLAIN, &text)?;
        if let Some(note) = self.invocation.note() {
            render::wrapped(out, render::DIM, &note)?;
        }
        let command = self.invocation.preview_command(self.services.names());
        render::command(out, "  ", &command, render::list_width())
    }
}
