//! Prints the result of `explain` in the requested format, and then checks `--fail-on`.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};

use serde::Serialize;

use super::fail_on::{self, Basis};
use super::patch::PatchFile;
use super::rewrites::{Budget, Forecast};
use super::{ExplainArgs, ExplainOutput};
use crate::cli::view::bytes::ByteStatus;
use crate::cli::view::input::InputReport;
use crate::cli::{Failure, ignore_closed_pipe, render};
use zonewise_client::status_api::timeline::TimelineReport;
use zonewise_core::internal::{FullRow, NetPreview, NetReports, Survey, command_totals};
use zonewise_core::report::{
    CapacityReport, Depth, Filter, FullRecord, Report, Savings, ServicePatch, ServiceReport,
    ServiceRow, Sort, Totals,
};
use zonewise_core::settings::Mode;
use zonewise_core::words;

impl ExplainArgs {
    /// Whether the output needs only a row for each Service, and not its full record.
    pub(super) fn is_list(&self) -> bool {
        match self.output {
            ExplainOutput::Table => !self.services.selection.has_names(),
            ExplainOutput::Patch => true,
            _ => false,
        }
    }

    pub(super) fn is_text(&self) -> bool {
        matches!(self.output, ExplainOutput::Table | ExplainOutput::Wide)
    }

    /// Whether a list replaces the long form. If `--gains` finds nothing, the output says why, and that needs the rows of
    /// the Services that do not gain.
    pub(super) fn needs_causes(&self, filter: &Filter, records: &[FullRecord]) -> bool {
        filter.gains && self.is_text() && !records.iter().any(|record| filter.keeps(&record.row))
    }

    /// Builds and prints the report that the output needs: patches, full records or rows.
    pub(super) fn show(
        &self,
        survey: &Survey<'_>,
        filter: &Filter,
        if_empty: &str,
        basis: Basis,
    ) -> Result<(), Failure> {
        if let ExplainOutput::Patch = self.output {
            let report = survey.patch_list(&with_all_gains(filter), self.sort());
            return self.show_patch(&report, filter, if_empty, basis);
        }
        if !self.is_list() {
            let (report, rest) = self.records(survey, filter);
            if !self.needs_causes(filter, &report.services) {
                // Full records lack the facts that the budget needs.
                let mut selected = Vec::new();
                if filter.gains {
                    selected = survey
                        .list(&with_all_gains(filter), Sort::Name, Depth::Remedies)
                        .services;
                }
                return self.show_full(report, &rest, &selected, if_empty, basis);
            }
        }
        let report = survey.list(&with_all_gains(filter), self.sort(), Depth::Remedies);
        self.show_list(report, filter, if_empty, survey.settings.mode, basis)
    }

    /// Builds full records only for the Services that are printed. Also returns the rows of those that `--limit` cuts.
    fn records(
        &self,
        survey: &Survey<'_>,
        filter: &Filter,
    ) -> (Report<FullRecord>, Vec<ServiceRow>) {
        let full = |filter: &Filter| {
            let keeps_stored = matches!(self.output, ExplainOutput::Slices);
            // The slices alone need no trade-offs.
            let depth = if keeps_stored {
                Depth::Remedies
            } else {
                Depth::TradeOffs
            };
            survey.full_record_list(filter, self.sort(), depth, keeps_stored)
        };
        if self.services.limit().is_none() {
            return (full(filter), Vec::new());
        }

        let list = survey.list(filter, self.sort(), Depth::Remedies);
        let mut list = list.map(|all| all.into_iter().map(|full| full.row).collect());
        let rest = self.services.cut(&mut list.services, |row| row);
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

    /// `report` has the rows of [`with_all_gains`].
    pub(super) fn show_list(
        &self,
        report: Report<FullRow>,
        filter: &Filter,
        if_empty: &str,
        mode: Mode,
        mut basis: Basis,
    ) -> Result<(), Failure> {
        let mut selected = Vec::new();
        let mut report = report.map(|all| {
            selected = all;
            let kept = selected.iter().filter(|row| filter.keeps(row));
            basis.set_facts(kept.clone());
            kept.map(|full| full.row.clone()).collect()
        });
        // The totals cover the Services that pass the filter, including those that --limit cuts.
        report.totals = command_totals(report.services.iter());
        basis.add_rows(report.services.iter(), &report.totals);
        // `--fail-on` conflicts with `--gains`, so nothing is left to check.
        if filter.gains && !report.services.is_empty() {
            return self.show_gains(report, &selected, filter, mode, &basis);
        }
        let rest = self.services.cut(&mut report.services, |row| row);

        print_list(
            &report,
            &basis.nets,
            basis.uneven.len(),
            basis.savings(),
            if_empty,
            mode,
        )
        .or_else(ignore_closed_pipe)?;
        let listed = report.services.iter().chain(&rest);
        render::if_followed(&mut anstream::stdout(), listed).or_else(ignore_closed_pipe)?;
        let rows = selected.iter().map(|full| &full.row);
        render::losses(&mut anstream::stdout(), rows.clone()).or_else(ignore_closed_pipe)?;
        self.show_bytes(&report.totals, basis.bytes.as_ref())?;
        Forecast::new(&selected, basis.rewrites).warn(std::iter::empty(), rows);
        let mut others = selected;
        others.retain(|row| !filter.keeps(row));
        explain_absent(&others, &report.capacity, filter.gains)?;
        // Scripts take an empty standard output to mean that no Service is listed.
        if !report.services.is_empty() && !filter.problems && !self.needed_help {
            let printed = self.point_to_recommend(&mut anstream::stdout());
            printed.or_else(ignore_closed_pipe)?;
        } else if filter.gains {
            let printed = self.point_to_recommend(&mut anstream::stderr());
            printed.or_else(ignore_closed_pipe)?;
        }
        fail_on::check(&self.fail_on, report.services.iter().chain(&rest), &basis)
    }

    /// `report` has the rows of [`with_all_gains`].
    pub(super) fn show_patch(
        &self,
        report: &Report<ServicePatch>,
        filter: &Filter,
        if_empty: &str,
        mut basis: Basis,
    ) -> Result<(), Failure> {
        let are_named = !filter.names.is_empty();
        let file = PatchFile::new(&report.services, are_named, self.services.limit());
        let printed = file.print(&mut io::stdout().lock());
        printed.or_else(ignore_closed_pipe)?;

        // Standard output is the patch file, so all explanations go to standard error.
        let rows: Vec<FullRow> = report.services.iter().map(FullRow::from).collect();
        let has_no_gain = !file.has_steps() && !rows.iter().any(|row| row.would_gain());
        // For a named Service without `--gains`, `if_empty` would wrongly say that nothing matches.
        if has_no_gain && (filter.gains || rows.is_empty()) {
            anstream::eprintln!("{}", words::printable(if_empty));
        }
        explain_absent(&rows, &report.capacity, has_no_gain)?;
        let printed = file.print_notes(&mut anstream::stderr());
        printed.or_else(ignore_closed_pipe)?;
        let forecast = Forecast::new(&rows, basis.rewrites);
        let rows = rows.iter().map(|full| &full.row);
        forecast.warn(file.changed(), rows.clone());
        basis.add_rows(rows.clone(), &report.totals);
        fail_on::check(&self.fail_on, rows, &basis)
    }

    /// Ends a text with where its bytes come from. Without bytes, `-o wide` says how to get them.
    pub(super) fn show_bytes(
        &self,
        totals: &Totals,
        bytes: Option<&ByteStatus>,
    ) -> Result<(), Failure> {
        if !self.is_text() {
            return Ok(());
        }
        let out = &mut anstream::stdout();
        let is_wide = matches!(self.output, ExplainOutput::Wide);
        let printed = match bytes {
            Some(bytes) => bytes.print(out, totals),
            None if is_wide && totals.now.in_zone_share.is_some() => render::how_to_get_bytes(out),
            None => Ok(()),
        };
        printed.or_else(ignore_closed_pipe)
    }

    /// Prints full records. Checks `--fail-on` for them, and for the `rest` that `--limit` has cut. With `--gains`,
    /// `selected` has the rows of [`with_all_gains`].
    pub(super) fn show_full(
        &self,
        report: Report<FullRecord>,
        rest: &[ServiceRow],
        selected: &[FullRow],
        if_empty: &str,
        mut basis: Basis,
    ) -> Result<(), Failure> {
        let shown = report.services.iter().map(|record| &record.row);
        let rows: Vec<ServiceRow> = shown.chain(rest).cloned().collect();
        basis.add_rows(rows.iter(), &report.totals);

        let forecast = Forecast::new(selected, basis.rewrites);
        let mut budget = None;
        if self.services.has_gains() {
            budget = Some(forecast.budget(selected, basis.bytes.as_ref()));
        }
        print_data(&report, self.output, &basis, budget).or_else(ignore_closed_pipe)?;
        print_text(&report, self.output, if_empty, &basis).or_else(ignore_closed_pipe)?;
        if matches!(self.output, ExplainOutput::Wide) {
            render::if_followed(&mut anstream::stdout(), rows.iter())
                .or_else(ignore_closed_pipe)?;
        }
        let report = Report::from(report);
        let is_text = self.is_text();
        if is_text {
            for (service, timeline) in &basis.timelines {
                render::timeline(&mut anstream::stdout(), service, timeline)
                    .or_else(ignore_closed_pipe)?;
            }
        }
        self.show_bytes(&report.totals, basis.bytes.as_ref())?;
        if is_text && basis.bytes.as_ref().is_some_and(ByteStatus::has_bytes) {
            render::without_bytes(&mut anstream::stdout(), &report.services)
                .or_else(ignore_closed_pipe)?;
        }
        if is_text && report.services.iter().any(has_remedy) {
            self.cluster.warn_about_commands();
        }
        let shown = report.services.iter().map(|record| &record.row);
        forecast.warn(
            shown.filter(|row| row.overlap_command().is_some()),
            rows.iter(),
        );
        fail_on::check(&self.fail_on, rows.iter(), &basis)
    }

    pub(super) fn sort(&self) -> Sort {
        match self.services.sort() {
            Some(sort) => sort,
            None if self.is_text() => Sort::Problems,
            None => Sort::Name,
        }
    }
}

fn has_remedy(record: &ServiceReport) -> bool {
    let by_demand = record
        .demand
        .as_ref()
        .is_some_and(|demand| demand.remedy.is_some());
    by_demand || !record.remedies.is_empty() || !record.load_remedies.is_empty()
}

/// Says on standard error why these Services are not among the gains. Unless there is no gain at all, it names only those
/// whose advice a caveat withholds.
pub(super) fn explain_absent(
    rows: &[FullRow],
    capacity: &CapacityReport,
    has_no_gain: bool,
) -> Result<(), Failure> {
    let out = &mut anstream::stderr();
    if has_no_gain {
        render::no_gains(out, rows, capacity).or_else(ignore_closed_pipe)?;
    }
    render::withheld(out, rows).or_else(ignore_closed_pipe)
}

/// Also selects the Services that do not gain, so that a list can say why.
pub(super) fn with_all_gains(filter: &Filter) -> Filter {
    Filter {
        gains: false,
        ..filter.clone()
    }
}

fn print_list(
    report: &Report<ServiceRow>,
    nets: &NetReports,
    uneven: usize,
    savings: Savings,
    if_empty: &str,
    mode: Mode,
) -> io::Result<()> {
    let out = &mut anstream::stdout().lock();
    if report.services.is_empty() {
        print_empty(out, report, if_empty)?;
    } else {
        render::list(out, report, nets, uneven, savings)?;
    }
    print_mode(out, mode)
}

/// Says so if zonewise does not apply its decisions.
pub(super) fn print_mode(out: &mut impl Write, mode: Mode) -> io::Result<()> {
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
    report: &Report<FullRecord>,
    output: ExplainOutput,
    basis: &Basis,
    budget: Option<Budget>,
) -> io::Result<()> {
    #[derive(Serialize)]
    struct Document<'a> {
        #[serde(flatten)]
        report: &'a Report<FullRecord>,
        #[serde(skip_serializing_if = "Option::is_none")]
        input: Option<&'a InputReport>,
        #[serde(skip_serializing_if = "Option::is_none")]
        traffic: Option<&'a ByteStatus>,
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        timelines: &'a BTreeMap<String, TimelineReport>,
        #[serde(skip_serializing_if = "Option::is_none")]
        budget: Option<Budget>,
        #[serde(rename = "safetyNetPreview", skip_serializing_if = "Option::is_none")]
        preview: Option<&'a NetPreview>,
    }
    let document = Document {
        report,
        input: basis.input.as_ref(),
        traffic: basis.bytes.as_ref(),
        timelines: &basis.timelines,
        budget,
        preview: basis.preview.as_ref(),
    };
    let out = &mut anstream::stdout().lock();
    match output {
        ExplainOutput::Json => render::json(&document),
        ExplainOutput::Yaml => print_yaml(out, &document),
        ExplainOutput::Slices => {
            for slice in report.services.iter().flat_map(|service| &service.stored) {
                print_yaml(out, slice)?;
            }
            Ok(())
        }
        ExplainOutput::Table | ExplainOutput::Patch | ExplainOutput::Wide => Ok(()),
    }
}

/// Prints the outputs for people, and nothing for the others.
fn print_text(
    report: &Report<FullRecord>,
    output: ExplainOutput,
    if_empty: &str,
    basis: &Basis,
) -> io::Result<()> {
    let out = &mut anstream::stdout().lock();
    match output {
        ExplainOutput::Json | ExplainOutput::Yaml | ExplainOutput::Slices => Ok(()),
        _ if report.services.is_empty() => print_empty(out, report, if_empty),
        ExplainOutput::Table | ExplainOutput::Patch => render::details(out, report),
        ExplainOutput::Wide => {
            let uneven = report.services.iter().filter(|it| it.uneven);
            let uneven: BTreeSet<_> = uneven.map(|it| it.row.key()).collect();
            render::wide(out, report, uneven.len(), basis.savings())
        }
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

fn print_yaml(out: &mut impl Write, value: &impl Serialize) -> io::Result<()> {
    let text = serde_saphyr::to_string(value).map_err(io::Error::other)?;
    writeln!(out, "---\n{}", text.trim_end())
}
