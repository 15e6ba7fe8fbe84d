//! What `zonewise recommend` says about the sample cluster before zonewise is installed.

use std::io::{self, Write};

use jiff::Timestamp;
use zonewise_files::Input;
use zonewise_hints::cluster::facts::data_plane::DataPlane;
use zonewise_hints::cluster::store::Writer;
use zonewise_report::{Filter, Recommendation, SourceObjects, Survey};

use crate::cli::commands::recommend;
use crate::cli::flags::decisions::DecisionArgs;
use crate::cli::render;
use crate::survey::Surveyor;

/// Calls `ask` with the survey that `recommend` would have for the files.
pub(super) fn ask<T>(input: &Input, ask: fn(&Survey<'_>, &Filter) -> T) -> T {
    let of_chart = DecisionArgs::of_chart();
    let mut writer = Writer::with_options(of_chart.cluster_options());
    input.objects.apply(&mut writer, Timestamp::now());
    let mut surveyor = Surveyor::new(writer.cluster(), of_chart.settings(), DataPlane::default());
    surveyor.platform.field = Some("PreferSameZone");
    surveyor.platform.is_from_files = true;
    surveyor.measure_files(input.sampling.as_ref());
    let source = SourceObjects::of_files(input);
    ask(&surveyor.survey(Some(&source)), &Filter::default())
}

pub(super) fn show(out: &mut impl Write, input: &Input) -> io::Result<()> {
    let recommendation = ask(input, Recommendation::new);
    let text = "For your own cluster, start with `zonewise recommend`. For the sample before the \
                installation, and before the pod is lost, it says:";
    render::wrapped(out, render::BOLD, text)?;
    recommend::comparison::print(out, &recommendation, false)?;
    writeln!(out)?;
    recommend::report::print_rows(out, &recommendation, false)
}
