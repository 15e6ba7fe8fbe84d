//! The preview of the safety net: `explain` with `--traffic-distribution` and a CPU target.

use std::io::{self, Write};

use crate::cli::installed::is_given;
use zonewise_core::cluster::store::Cluster;
use zonewise_core::internal::NetPreview;
use zonewise_core::settings::{Settings, WeightsFrom};
use zonewise_core::words;

/// Whether the user asks what the safety net would do, and not what an installation does.
pub(super) fn is_asked(settings: &Settings) -> bool {
    settings.traffic_distribution.is_some()
        && (is_given("traffic_distribution") || is_given("target_cpu_utilization"))
}

/// The `settings` for a cluster without an installation. The safety net needs the load loop, which the chart turns on.
pub(super) fn with_load_loop(mut settings: Settings, cluster: &Cluster) -> Settings {
    let has_target = cluster.options().cpu_target.share().is_some();
    if is_asked(&settings) && has_target && !is_given("weights_from") {
        settings.weights_from = WeightsFrom::Load;
    }
    settings
}

/// Prints the answer, which precedes a report in text. Other formats have no place for it, and get only the warning.
pub(super) fn announce(preview: &NetPreview, is_text: bool) -> io::Result<()> {
    if is_text {
        return print(&mut anstream::stdout(), preview);
    }
    if let Some(warning) = unjudged(preview) {
        crate::cli::warn(&warning);
    }
    Ok(())
}

fn print(out: &mut impl Write, preview: &NetPreview) -> io::Result<()> {
    if preview.services == 0 {
        return Ok(());
    }
    let judged = preview.services - preview.unmeasured.len();
    if judged > 0 {
        let services = words::count(judged, "Service");
        let mut answer = format!(
            "{} of {services} would borrow pods",
            preview.borrowing.len()
        );
        if !preview.borrowing.is_empty() {
            answer = format!("{answer}: {}", words::short_list(&preview.borrowing));
        }
        writeln!(out, "{}.", words::printable(&answer))?;
    }
    if let Some(warning) = unjudged(preview) {
        writeln!(out, "{warning}")?;
    }
    writeln!(out)
}

fn unjudged(preview: &NetPreview) -> Option<String> {
    if preview.unmeasured.is_empty() {
        return None;
    }
    Some(format!(
        "Not judged: {}. Those pods may be overloaded, whatever the report says. The safety net needs the pods' metrics, and \
         either the permission to get pods or zonewise.dev/cpu-capacity. With -f, only the annotation works.",
        words::printable(&words::short_list(&preview.unmeasured))
    ))
}
