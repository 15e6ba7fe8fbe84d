//! Prints the totals of a list. They lead with the share in zone, the measured overloads and the
//! dollars.

use std::collections::BTreeSet;
use std::io::{self, Write};

use zonewise_hints::picks::{Weighing, WeightBasis};
use zonewise_hints::words;
use zonewise_hints::words::share;
use zonewise_load::MARGIN;
use zonewise_report::{
    Category, LOCAL_SHARE, MeasuredTotals, Savings, ServiceRow, Stages, Totals, bypass_caveat,
};

use super::stages::stages;
use super::{BOLD, Indent, PLAIN, RED, YELLOW, lines, measured, paragraph, traffic, wrapped};

/// Prints an empty line, the [`headline`], and what the figures cover.
pub(in crate::cli) fn totals(
    out: &mut impl Write,
    totals: &Totals,
    uneven: usize,
    savings: Savings,
    width: usize,
) -> io::Result<()> {
    if totals.services == 0 {
        return Ok(());
    }
    writeln!(out)?;
    headline(out, totals, uneven, savings, width)?;
    lines(out, PLAIN, &counts(totals), width)
}

/// Prints those of the three figures that are known.
fn headline(
    out: &mut impl Write,
    totals: &Totals,
    uneven: usize,
    savings: Savings,
    width: usize,
) -> io::Result<()> {
    if let Some(figures) = in_zone(totals) {
        let mut label = "Traffic in zone, by bytes".to_owned();
        if let Some(weights) = stand_in(totals.basis) {
            let local = local_services(totals.local_services, totals.services);
            lines(out, BOLD, &local, width)?;
            label = format!("In zone, {weights}");
        }
        lines(out, BOLD, &format!("{label}: {figures}"), width)?;
        uncounted(out, totals.uncounted_in_zone, Indent::NONE)?;
        unweighed(out, totals.basis)?;
    }
    if let Some(measured) = totals.measured {
        let style = if measured.overloaded > uneven {
            RED
        } else {
            BOLD
        };
        lines(out, style, &overloads(measured, uneven), width)?;
    }
    if let Some(traffic) = &totals.traffic
        && let Some(text) = traffic::money(traffic, savings)
    {
        lines(out, BOLD, &text, width)?;
    }
    Ok(())
}

/// What stands in for the bytes, if they are unknown. Such a total can be far from the share of the
/// traffic, so no report calls it that.
pub(in crate::cli) fn stand_in(basis: WeightBasis) -> Option<&'static str> {
    match basis.weighed_by {
        Weighing::Bytes => None,
        Weighing::Cpu => Some("weighed by CPU"),
        Weighing::Pods => Some("weighed by pods"),
    }
}

/// The line that leads the totals without bytes.
pub(in crate::cli) fn local_services(local: usize, all: usize) -> String {
    let least = share(Some(LOCAL_SHARE));
    format!("Local Services (at least {least} in zone): {local} of {all}")
}

/// Names the `rows` whose hints the totals leave out, because their traffic may bypass them.
pub(in crate::cli) fn bypassed<'a>(
    out: &mut impl Write,
    rows: impl Iterator<Item = &'a ServiceRow>,
) -> io::Result<()> {
    let mut names = BTreeSet::new();
    for row in rows.filter(|row| bypass_caveat(row).is_some()) {
        let [now, after, unhinted] =
            [row.now, row.after, row.without_hints].map(|it| share(it.in_zone_share));
        if now != unhinted || after != unhinted {
            names.insert(row.key());
        }
    }
    if names.is_empty() {
        return Ok(());
    }
    let names = words::short_list(&Vec::from_iter(names));
    let text =
        format!("The traffic of {names} may bypass hints, so the totals count it as without them.");
    wrapped(out, YELLOW, &text)
}

/// The figures of the share in zone.
fn in_zone(totals: &Totals) -> Option<String> {
    let format = |fraction| share(Some(fraction));
    let shares = Stages {
        without_hints: totals.without_hints.in_zone_share,
        now: totals.now.in_zone_share,
        after: totals.after.in_zone_share,
        ..Stages::default()
    };
    stages(shares, format)
}

/// What ends the wait of a gain that is planned, but not yet counted.
pub(in crate::cli) const WHEN_COUNTED: &str =
    "It counts once half of a Service's pods have been replaced.";

/// Prints the traffic `in_zone` that does not count yet, if there is any.
pub(in crate::cli) fn uncounted(
    out: &mut impl Write,
    in_zone: Option<f64>,
    indent: Indent,
) -> io::Result<()> {
    if in_zone.is_none() {
        return Ok(());
    }
    let more = share(in_zone);
    let text = format!("Another {more} in zone is planned, not yet counted. {WHEN_COUNTED}");
    paragraph(out, PLAIN, indent, &text)
}

/// Says so if the traffic in zone leaves out Services.
pub(in crate::cli) fn unweighed(out: &mut impl Write, basis: WeightBasis) -> io::Result<()> {
    if basis.unweighed == 0 {
        return Ok(());
    }
    let figure = match basis.weighed_by {
        Weighing::Bytes => "bytes",
        Weighing::Cpu | Weighing::Pods => "CPU samples",
    };
    let services = words::count(basis.unweighed, "Service");
    let text = format!("That share leaves out {services} without {figure}.");
    wrapped(out, YELLOW, &text)
}

/// The totals count the `uneven` Services as overloaded, although their pods have headroom.
fn overloads(measured: MeasuredTotals, uneven: usize) -> String {
    let all = words::count(measured.services, "Service");
    let source = measured::source(measured.one_sample);
    match measured.overloaded.saturating_sub(uneven) {
        0 if uneven > 0 => {
            format!("Measured overloads: none of {all}, in {source}; {uneven} uneven")
        }
        some if uneven > 0 => {
            format!("Measured overloads: {some} of {all}, in {source}; {uneven} more uneven")
        }
        0 => format!("Measured overloads: none of {all}, in {source}"),
        // Under the safety net, pods that are all nearly full are overloaded too.
        some if measured.worst_overload < MARGIN => {
            format!("Measured overloads: {some} of {all}, in {source}")
        }
        some => format!(
            "Measured overloads: {some} of {all}, up to {} above average, in {source}",
            share(Some(measured.worst_overload))
        ),
    }
}

/// The number of Services in each category, and how many have drifted.
fn counts(totals: &Totals) -> String {
    // The hinted Services come first. The sort is stable, so the other categories keep their order.
    let mut categories: Vec<_> = totals.categories.iter().collect();
    categories.sort_by_key(|(category, _)| **category != Category::Hinted);

    let mut parts = Vec::new();
    for (category, count) in categories {
        let label = category.label();
        let previews = totals.previews.get(category).copied().unwrap_or(0);
        let applied = count.saturating_sub(previews);
        if applied > 0 {
            parts.push(format!("{applied} {label}"));
        }
        if previews > 0 {
            parts.push(format!("{previews} would be {label}"));
        }
    }
    let counts = parts.join(", ");
    let drifted = match totals.drifted {
        0 => String::new(),
        drifted => format!("; {drifted} drifted"),
    };
    let services = words::count(totals.services, "Service");
    format!("{services}: {counts}{drifted}")
}

#[cfg(test)]
mod tests {
    use zonewise_report::TrafficTotals;

    use super::*;

    fn always(figure: f64) -> Stages {
        Stages {
            without_hints: Some(figure),
            now: Some(figure),
            after: Some(figure),
            possible: Some(figure),
        }
    }

    #[test]
    fn the_headline_has_no_saving_of_zero() {
        let totals = Totals {
            measured: Some(MeasuredTotals {
                services: 2,
                ..MeasuredTotals::default()
            }),
            traffic: Some(TrafficTotals {
                price_per_gb: 0.02,
                monthly_cost: always(0.0),
                monthly_saving_from_now: Some(0.0),
                monthly_saved: Some(0.0),
                monthly_saving: Some(0.001),
                placement_saving: Some(0.0),
                ..TrafficTotals::default()
            }),
            ..Totals::default()
        };
        let mut out = Vec::new();
        headline(&mut out, &totals, 0, Savings::default(), 80).unwrap();
        let text = String::from_utf8(out).unwrap();
        assert_eq!(
            anstream::adapter::strip_str(&text).to_string(),
            "Measured overloads: none of 2 Services, in the last window\n\
             Cost a month: $0 now\n"
        );
    }
}
