//! Prints the table of `--gains`. It ends with the command that writes the patch.

use std::io::{self, IsTerminal as _, Write as _};

use zonewise_hints::settings::Mode;
use zonewise_report::{Filter, Report, ServiceRow};

use super::ExplainArgs;
use super::fail_on::Basis;
use super::rewrites::{Budget, Forecast};
use super::services::cut;
use super::show::{explain_absent, print_mode};
use crate::cli::flags::repeat::unused_file;
use crate::cli::render;
use crate::cli::support::{Failure, ignore_closed_pipe};

/// With more Services, the totals and the warnings come first, and a terminal shows only this many.
const SHORT_LIST: usize = 20;

const PATCH_FILE: &str = "hints.yaml";

impl ExplainArgs {
    /// `report` has the Services that gain, and `selected` also those that do not.
    pub(super) fn show_gains(
        &self,
        mut report: Report<ServiceRow>,
        selected: &[ServiceRow],
        filter: &Filter,
        mode: Mode,
        basis: &Basis,
    ) -> Result<(), Failure> {
        let out = &mut anstream::stdout();
        let forecast = Forecast::new(selected, basis.rewrites);
        let is_long = report.totals.services > SHORT_LIST;
        cut(&mut report.services, self.services.limit, |row| row);

        let mut summary = Vec::new();
        render::gain_totals(&mut summary, &report, basis.uneven.len(), basis.savings())?;
        print_mode(&mut summary, mode)?;
        render::losses(&mut summary, selected.iter())?;
        let warn = |report: &Report<ServiceRow>| {
            let commands = report.services.iter();
            let commands = commands.filter(|row| row.overlap_command().is_some());
            forecast.warn(commands, selected.iter());
            self.cluster.warn_about_commands();
        };

        if is_long {
            out.write_all(&summary).or_else(ignore_closed_pipe)?;
            warn(&report);
            self.print_long_table(&mut report)
                .or_else(ignore_closed_pipe)?;
        } else {
            render::gains(out, &report, render::Moves::All).or_else(ignore_closed_pipe)?;
            writeln!(out).or_else(ignore_closed_pipe)?;
            out.write_all(&summary).or_else(ignore_closed_pipe)?;
            warn(&report);
        }
        let printed = self.print_bytes(out, &report.totals, basis);
        printed.or_else(ignore_closed_pipe)?;
        let mut others = selected.to_vec();
        others.retain(|row| !filter.keeps(row));
        explain_absent(&others, &report.capacity, false)?;
        self.point_to_recommend(out, &[])
            .or_else(ignore_closed_pipe)?;
        self.print_patch_command(&forecast.budget(selected, basis.bytes.as_ref()), selected)
            .or_else(ignore_closed_pipe)
    }

    fn print_long_table(&self, report: &mut Report<ServiceRow>) -> io::Result<()> {
        let out = &mut anstream::stdout();
        let is_cut = self.services.limit.is_none() && io::stdout().is_terminal();
        if is_cut {
            cut(&mut report.services, Some(SHORT_LIST), |row| row);
        }
        writeln!(out)?;
        render::gains(out, report, render::Moves::Large)?;
        if is_cut {
            render::wrapped(out, render::DIM, "--limit shows more, and a pipe gets all.")?;
        }
        Ok(())
    }

    fn print_patch_command(&self, budget: &Budget, selected: &[ServiceRow]) -> io::Result<()> {
        if budget.steps == 0 {
            return Ok(());
        }
        let out = &mut anstream::stdout();
        writeln!(out)?;
        if budget.fitting == 0 {
            return render::wrapped(out, render::YELLOW, &budget.sentences());
        }

        let is_uncertain =
            |row: &ServiceRow| row.overlap_command().is_some() && row.has_uncertain_gain();
        if selected.iter().any(is_uncertain) {
            let text = "A patch leaves out the Services whose own traffic may not follow hints, whose connections stay open, or \
                        whose pods would be busy.";
            render::wrapped(out, render::DIM, text)?;
        }
        let file = unused_file(PATCH_FILE);
        if file != PATCH_FILE {
            let text = format!(
                "{PATCH_FILE} exists, so the patch goes to {file}. Compare the two before you replace it."
            );
            render::wrapped(out, render::YELLOW, &text)?;
        }
        render::wrapped(out, render::BOLD, &budget.sentences())?;
        let limit = budget.fitting.to_string();
        let mut arguments = Vec::new();
        if budget.fitting < budget.steps {
            arguments.extend(["--limit", &limit]);
        }
        arguments.extend(["-o", "patch"]);
        let command = self.invocation.command("explain", &[], &arguments);
        let command = format!("{command} > {file}");
        render::command(out, "  ", &command, render::list_width())
    }
}
