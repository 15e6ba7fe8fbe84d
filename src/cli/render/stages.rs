//! Writes one figure at each stage: now, with the advice, and with pending hints.

use zonewise_core::report::Stages;

/// As in `44% now, 82% possible; 71% with pending hints; 35% without hints`. Leaves out a stage that reads like an earlier one.
/// `possible_label` names the stage with every gain. `None` if the present figure is unknown.
pub(super) fn stages(
    figures: Stages,
    possible_label: &str,
    format: fn(f64) -> String,
) -> Option<String> {
    let now = format(figures.now?);
    let mut text = format!("{now} now");
    let mut shown = vec![now];
    // Without a gain, the possible figure equals the decided one, and is shown only as that.
    let decided = figures.after.map(format);
    let mut possible = figures.possible.map(format);
    if possible == decided {
        possible = None;
    }

    for (figure, separator, when) in [
        (possible, ",", possible_label),
        (decided, ";", "with pending hints"),
        (figures.without_hints.map(format), ";", "without hints"),
    ] {
        if let Some(figure) = figure
            && !shown.contains(&figure)
        {
            text = format!("{text}{separator} {figure} {when}");
            shown.push(figure);
        }
    }
    Some(text)
}

#[cfg(test)]
mod tests {
    use zonewise_core::words::share;

    use super::*;

    fn of([without_hints, now, after, possible]: [f64; 4]) -> Stages {
        Stages {
            without_hints: Some(without_hints),
            now: Some(now),
            after: Some(after),
            with_overlap: None,
            possible: Some(possible),
        }
    }

    #[test]
    fn a_stage_that_reads_like_an_earlier_one_is_left_out() {
        for (figures, expected) in [
            ([0.331, 0.332, 0.333, 0.334], "33% now"),
            ([0.33, 0.33, 0.33, 0.9], "33% now, 90% possible"),
            ([0.33, 0.9, 0.9, 0.9], "90% now; 33% without hints"),
            ([0.33, 0.9, 0.33, 0.33], "90% now; 33% with pending hints"),
            ([0.3, 0.9, 0.3, 0.9], "90% now; 30% with pending hints"),
            (
                [0.4, 0.4, 0.7, 0.8],
                "40% now, 80% possible; 70% with pending hints",
            ),
        ] {
            assert_eq!(
                stages(of(figures), "possible", |it| share(Some(it))).unwrap(),
                expected
            );
        }
    }
}
