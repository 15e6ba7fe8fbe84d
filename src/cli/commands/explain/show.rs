//! Prints the result of `explain` in the requested format, and then checks `--fail-on`.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};

use serde::Serialize;
use zonewise_client::status_api::timeline::TimelineReport;
use zonewise_hints::settings::Mode;
use zonewise_hints::words;
use zonewise_load::Health;
use zonewise_report::{
    CapacityReport, Category, Depth, Filter, NetPreview, Report, ServiceReport, ServiceRow, Sort,
    Survey, Totals, uneven_services,
};

use super::fail_on::{self, Basis};
use super::rewrites::warn_of_limit;
use super::services::cut;
use super::{ExplainArgs, ExplainOutput, events, long_form, timeline};
use crate::cli::flags::connect::warn_about_commands;
use crate::cli::reading::view::bytes::ByteStatus;
use crate::cli::reading::view::input::InputReport;
use crate::cli::render;
use crate::cli::support::{Failure, ignore_closed_pipe};

impl ExplainArgs {
    /// Whether the output needs only a row for each Service, and not its full record.
    pub(super) fn is_list(&self) -> bool {
        matches!(self.output, ExplainOutput::Table) && !self.services.selection.has_names()
    }

    pub(super) fn is_text(&self) -> bool {
        matches!(self.output, ExplainOutput::Table | ExplainOutput::Wide)
    }

    /// Builds and prints the report that the output needs: full records or rows.
    pub(super) fn show(
        &self,
        survey: &Survey<'_>,
        filter: &Filter,
        if_empty: &str,
        mut basis: Basis,
    ) -> Result<(), Failure> {
        if !self.is_list() {
            let (report, rest) = self.records(survey, filter);
            basis.set_facts(report.services.iter().map(|it| &it.row).chain(&rest));
            return self.show_full(&report, &rest, if_empty, basis);
        }
        let report = survey.list(filter, self.sort(), Depth::Remedies);
        self.show_list(report, filter, if_empty, survey.settings.mode, basis)
    }

    /// Builds full records only for the Services that are printed. Also returns the rows of those that `--limit` cuts.
    fn records(
        &self,
        survey: &Survey<'_>,
        filter: &Filter,
    ) -> (Report<ServiceReport>, Vec<ServiceRow>) {
        let full = |filter: &Filter| {
            let keeps_stored = matches!(self.output, ExplainOutput::Slices);
            survey.record_list(filter, self.sort(), Depth::Remedies, keeps_stored)
        };
        if self.services.limit.is_none() {
            return (full(filter), Vec::new());
        }

        let mut list = survey.list(filter, self.sort(), Depth::Remedies);
        let rest = cut(&mut list.services, self.services.limit, |row| row);
        if rest.is_empty() {
            return (full(filter), rest);
        }
        // The slices without a Service have the empty name.
        let name = |row: &ServiceRow| row.key().trim_matches('/').to_owned();
        let mut report = full(&Filter {
            names: list.services.iter().map(name).collect(),
            ..filter.clone()
        });
        report.totals = list.totals;
        (report, rest)
    }

    pub(super) fn show_list(
        &self,
        mut report: Report<ServiceRow>,
        filter: &Filter,
        if_empty: &str,
        mode: Mode,
        mut basis: Basis,
    ) -> Result<(), Failure> {
        basis.set_facts(report.services.iter());
        basis.add_rows(report.services.iter(), &report.totals);
        let rest = cut(&mut report.services, self.services.limit, |row| row);

        let listed = report.services.iter().chain(&rest);
        let print = |out: &mut _| {
            if report.services.is_empty() {
                print_empty(out, &report, if_empty)?;
            } else {
                let uneven = basis.uneven.len();
                render::list(out, &report, &basis.nets, uneven, basis.savings())?;
            }
            if basis.health == Health::NotInstalled && report.totals.drifted > 0 {
                let note = "zonewise is not installed, so nothing writes the planned hints.";
                render::wrapped(out, render::YELLOW, note)?;
            }
            print_mode(out, mode)?;
            print_guess(out, &report.capacity)?;
            render::bypassed(out, listed.clone())?;
            render::losses(out, listed.clone())?;
            self.print_bytes(out, &report.totals, &basis)
        };
        print(&mut anstream::stdout().lock()).or_else(ignore_closed_pipe)?;
        warn_of_limit(basis.stored_rewrites, listed.clone());
        // Scripts take an empty standard output to mean that no Service is listed.
        let is_plain_list = !report.services.is_empty() && !filter.problems && !self.needed_help;
        // `recommend` needs the Nodes.
        if is_plain_list && !report.capacity.is_guessed() {
            let printed = self.point_to_recommend(&mut anstream::stdout(), &[]);
            printed.or_else(ignore_closed_pipe)?;
        }
        fail_on::check(&self.fail_on, listed, &basis)
    }

    /// Ends a text with where its bytes come from. Without bytes, `-o wide` says how to get them.
    pub(super) fn print_bytes(
        &self,
        out: &mut impl Write,
        totals: &Totals,
        basis: &Basis,
    ) -> io::Result<()> {
        const HOW: &str = "With --prometheus-url, zonewise also shows bytes and dollars a month.";
        let is_wide = matches!(self.output, ExplainOutput::Wide);
        match &basis.bytes {
            Some(bytes) => bytes.print(out, totals),
            None if is_wide && totals.now.in_zone_share.is_some() => {
                render::wrapped(out, render::DIM, HOW)
            }
            None => Ok(()),
        }
    }

    /// Prints full records. Checks `--fail-on` for them, and for the `rest` that `--limit` has cut.
    pub(super) fn show_full(
        &self,
        report: &Report<ServiceReport>,
        rest: &[ServiceRow],
        if_empty: &str,
        mut basis: Basis,
    ) -> Result<(), Failure> {
        let shown = report.services.iter().map(|record| &record.row);
        let rows = shown.chain(rest);
        basis.add_rows(rows.clone(), &report.totals);

        if self.is_text() {
            let printed = self.print_text(report, rest, if_empty, &basis);
            printed.or_else(ignore_closed_pipe)?;
            let mut verdicts = report.services.iter().flat_map(|it| &it.verdict);
            if verdicts.any(|it| it.command.is_some()) {
                warn_about_commands();
            }
        } else {
            print_data(report, self.output, &basis).or_else(ignore_closed_pipe)?;
        }
        warn_of_limit(basis.stored_rewrites, rows.clone());
        fail_on::check(&self.fail_on, rows, &basis)
    }

    /// Prints the outputs for people.
    fn print_text(
        &self,
        report: &Report<ServiceReport>,
        rest: &[ServiceRow],
        if_empty: &str,
        basis: &Basis,
    ) -> io::Result<()> {
        let out = &mut anstream::stdout().lock();
        let is_wide = matches!(self.output, ExplainOutput::Wide);
        let shown = report.services.iter().map(|record| &record.row);
        let rows = shown.chain(rest);
        if report.services.is_empty() {
            print_empty(out, report, if_empty)?;
        } else if is_wide {
            let uneven = uneven_services(rows.clone());
            long_form::wide(out, report, uneven.len(), basis.savings())?;
        } else {
            long_form::details(out, report)?;
        }
        print_guess(out, &report.capacity)?;
        if is_wide {
            render::bypassed(out, rows)?;
        }
        for (service, timeline) in &basis.timelines {
            timeline::timeline(out, service, timeline)?;
        }
        events::print(out, &basis.events)?;
        self.print_bytes(out, &report.totals, basis)?;
        if basis.bytes.as_ref().is_some_and(ByteStatus::has_bytes) {
            render::without_bytes(out, &report.services)?;
        }
        let pending = report.services.iter().filter(|it| may_get_action(it));
        let pending: BTreeSet<String> = pending.map(|it| it.row.key()).collect();
        if report.capacity.is_guessed() || pending.is_empty() {
            return Ok(());
        }
        let mut named = Vec::new();
        if self.services.selection.has_names() {
            named.extend(pending.iter().map(String::as_str));
        }
        self.point_to_recommend(out, &named)
    }

    pub(super) fn sort(&self) -> Sort {
        match self.services.sort {
            Some(sort) => sort,
            None if self.is_text() => Sort::Problems,
            None => Sort::Name,
        }
    }
}

/// Whether `recommend` has an action for the Service, or may have one with metrics.
fn may_get_action(record: &ServiceReport) -> bool {
    let row = &record.row;
    if let Some(recommended) = &row.recommended {
        return recommended.has_action();
    }
    let may_opt_in = matches!(
        row.category,
        Category::NotOptedIn | Category::Skipped | Category::Stripped | Category::LeftToKubernetes
    );
    may_opt_in && row.safety_net.is_none() && row.ready_endpoints > 1
}

/// A report that is saved to a file lacks the warning on standard error.
fn print_guess(out: &mut impl Write, capacity: &CapacityReport) -> io::Result<()> {
    if !capacity.is_guessed() {
        return Ok(());
    }
    let note = "Without the Nodes, the zones' shares and the planned figures are a guess.";
    render::wrapped(out, render::YELLOW, note)
}

/// Says so if zonewise does not apply its decisions.
fn print_mode(out: &mut impl Write, mode: Mode) -> io::Result<()> {
    let note = match mode {
        Mode::Active => return Ok(()),
        Mode::Observe => {
            "The mode is Observe: zonewise applies its decisions only in Namespaces that set mode Active."
        }
        Mode::Off => "The mode is Off: zonewise leaves every slice alone.",
    };
    render::wrapped(out, render::YELLOW, note)
}

/// Prints the outputs for programs, and nothing for the others.
fn print_data(
    report: &Report<ServiceReport>,
    output: ExplainOutput,
    basis: &Basis,
) -> io::Result<()> {
    #[derive(Serialize)]
    struct Document<'a> {
        #[serde(flatten)]
        report: &'a Report<ServiceReport>,
        #[serde(skip_serializing_if = "Option::is_none")]
        input: Option<&'a InputReport>,
        #[serde(skip_serializing_if = "Option::is_none")]
        traffic: Option<&'a ByteStatus>,
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        timelines: &'a BTreeMap<String, TimelineReport>,
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        events: &'a events::Events,
        #[serde(rename = "safetyNetPreview", skip_serializing_if = "Option::is_none")]
        preview: Option<&'a NetPreview>,
    }
    let document = Document {
        report,
        input: basis.input.as_ref(),
        traffic: basis.bytes.as_ref(),
        timelines: &basis.timelines,
        events: &basis.events,
        preview: basis.preview.as_ref(),
    };
    let out = &mut anstream::stdout().lock();
    match output {
        ExplainOutput::Json => render::json(&document),
        ExplainOutput::Yaml => render::yaml(out, &document),
        ExplainOutput::Slices => {
            for slice in report.services.iter().flat_map(|service| &service.stored) {
                render::yaml(out, slice)?;
            }
            Ok(())
        }
        ExplainOutput::Table | ExplainOutput::Wide => Ok(()),
    }
}

/// Prints `message`. Also prints the zones if they allow no hints, because that may explain the empty list.
fn print_empty<S>(out: &mut impl Write, report: &Report<S>, message: &str) -> io::Result<()> {
    anstream::eprintln!("{}", words::printable(message));
    for zone in &report.capacity.isolated_zones {
        let text = words::printable(&zone.message());
        anstream::eprintln!("{text}; zonewise gives no advice meanwhile");
    }
    if report.capacity.usable {
        return Ok(());
    }
    render::capacity(out, &report.capacity)
}
