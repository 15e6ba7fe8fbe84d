//! Prints the leader's timeline of a Service: the present spread, the highest CPU, and the loop's changes.

use std::io::{self, Write};

use zonewise_client::status_api::timeline::{PresentSpread, TimelineReport};
use zonewise_hints::words::share;

use crate::cli::render::{BOLD, DIM, Indent, PLAIN, YELLOW, paragraph, wrapped};

pub(super) fn timeline(
    out: &mut impl Write,
    service: &str,
    timeline: &TimelineReport,
) -> io::Result<()> {
    writeln!(out)?;
    let heading = format!("Timeline of {service}, since {}", timeline.since.0);
    wrapped(out, BOLD, &heading)?;
    if let Some(spread) = &timeline.spread {
        paragraph(out, YELLOW, Indent::BLOCK, &about_spread(spread))?;
    }
    if let Some(peak) = about_peak(timeline) {
        paragraph(out, PLAIN, Indent::BLOCK, &peak)?;
    }
    if let Some(time) = &timeline.needed_help {
        let text = format!("It last had busy pods or a rescue at {}.", time.0);
        paragraph(out, PLAIN, Indent::BLOCK, &text)?;
    }
    if timeline.changes.is_empty() {
        paragraph(
            out,
            DIM,
            Indent::BLOCK,
            "This leader has changed nothing since then.",
        )?;
    }
    for change in timeline.changes.iter().rev() {
        let style = if change.help { YELLOW } else { PLAIN };
        let text = format!("{}: {}", change.time.0, change.message);
        paragraph(out, style, Indent::BULLET, &text)?;
    }
    paragraph(
        out,
        DIM,
        Indent::BLOCK,
        "This leader knows nothing of earlier times.",
    )
}

fn about_spread(spread: &PresentSpread) -> String {
    let pods = if spread.share < 1.0 {
        format!("at least {} of the pods", share(Some(spread.share)))
    } else {
        "all pods".to_owned()
    };
    let since = spread.since.0;
    let state = if spread.starting {
        format!("The Service has been starting since {since}, and each zone uses {pods}")
    } else {
        format!("The traffic has been spread since {since}, and each zone uses {pods}")
    };
    match &spread.why {
        Some(why) => format!("{state}: {why}."),
        None => format!("{state}."),
    }
}

/// Names the last point with the highest CPU. `None` if the pods' capacity is unknown.
fn about_peak(timeline: &TimelineReport) -> Option<String> {
    let points = timeline.points.iter();
    let known = points.filter_map(|point| Some((point.peak_cpu?, point)));
    let (peak, point) = known.max_by(|(one, _), (other, _)| one.total_cmp(other))?;
    let step = jiff::SignedDuration::from_secs(timeline.step_seconds.into());
    let sentence = format!(
        "The busiest pod peaked at {} of its CPU capacity, in the {step:#} after {}.",
        share(Some(peak)),
        point.time.0
    );
    let mean = share(point.mean_cpu);
    Some(format!(
        "{sentence} In the same sample, the average pod used {mean}."
    ))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_new_leader_says_since_when_it_knows() {
        let report = json!({"since": "2026-01-05T12:00:00Z", "stepSeconds": 60, "points": [],
            "sameSample": true, "changes": []});
        let mut out = Vec::new();
        timeline(
            &mut out,
            "shop/web",
            &serde_json::from_value(report).unwrap(),
        )
        .unwrap();
        let text = String::from_utf8(out).unwrap();
        assert_eq!(
            anstream::adapter::strip_str(&text).to_string(),
            "\nTimeline of shop/web, since 2026-01-05T12:00:00Z\n  \
             This leader has changed nothing since then.\n  \
             This leader knows nothing of earlier times.\n"
        );
    }
}
