//! Writes one figure at each stage: now, with pending hints, and without hints.

use zonewise_report::Stages;

/// As in `44% now; 71% with pending hints; 35% without hints`. Leaves out a stage that reads like
/// an earlier one. `None` if the present figure is unknown.
pub(super) fn stages(figures: Stages, format: fn(f64) -> String) -> Option<String> {
    let now = format(figures.now?);
    let mut text = format!("{now} now");
    let mut shown = vec![now];
    for (figure, when) in [
        (figures.after.map(format), "with pending hints"),
        (figures.without_hints.map(format), "without hints"),
    ] {
        if let Some(figure) = figure
            && !shown.contains(&figure)
        {
            text = format!("{text}; {figure} {when}");
            shown.push(figure);
        }
    }
    Some(text)
}

#[cfg(test)]
mod tests {
    use zonewise_hints::words::share;

    use super::*;

    #[test]
    fn a_stage_that_reads_like_an_earlier_one_is_left_out() {
        for ([without_hints, now, after], expected) in [
            ([0.331, 0.332, 0.333], "33% now"),
            ([0.33, 0.9, 0.9], "90% now; 33% without hints"),
            ([0.33, 0.9, 0.33], "90% now; 33% with pending hints"),
            ([0.4, 0.4, 0.7], "40% now; 70% with pending hints"),
        ] {
            let figures = Stages {
                without_hints: Some(without_hints),
                now: Some(now),
                after: Some(after),
                possible: Some(1.0),
            };
            assert_eq!(stages(figures, |it| share(Some(it))).unwrap(), expected);
        }
    }
}
