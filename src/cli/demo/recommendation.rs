//! What `zonewise recommend` says about the sample cluster before zonewise is installed.

use std::io::{self, Write};

use jiff::Timestamp;

use crate::cli::decisions::DecisionArgs;
use crate::cli::{recommend, render};
use crate::survey::{Context, Surveyor};
use zonewise_core::cluster::store::Writer;
use zonewise_core::files::Input;
use zonewise_core::internal::{DataPlane, RecommendInput, Recommendation, Survey};
use zonewise_core::report::{Depth, Filter, SourceObjects};

pub(super) fn show(out: &mut impl Write, input: &Input) -> io::Result<()> {
    let of_chart = DecisionArgs::of_chart();
    let mut writer = Writer::with_options(of_chart.cluster_options());
    input.objects.apply(&mut writer, Timestamp::now());
    let context = Context::assumed(of_chart.settings(), DataPlane::default());
    let mut surveyor = Surveyor::new(writer.cluster(), context);
    let all = Filter::default();
    surveyor.measure(input.sampling.as_ref(), &all);
    let survey = Survey {
        source: Some(&SourceObjects::of_files(input)),
        ..surveyor.survey(Depth::Remedies)
    };
    let facts = RecommendInput {
        sampling: input.sampling.as_ref(),
        history: None,
        field: Some("PreferSameZone"),
        refuses_unnamed_zones: false,
        is_from_files: true,
    };

    let text = "For your own cluster, start with `zonewise recommend`. For the sample, it says:";
    render::wrapped(out, render::BOLD, text)?;
    recommend::report::print(out, &Recommendation::new(&survey, facts, &all), &[], &[])
}
