//! Prints a recommendation for people: the totals, the largest Services and the caveats.

use std::collections::BTreeMap;
use std::io::{self, Write};

use crate::cli::render::{self, Cell, Column, Indent, Overflow, Table};
use zonewise_client::docs::doc_url;
use zonewise_core::internal::{Action, Recommendation, ServiceAction, Steps, Weighing};
use zonewise_core::words;

/// The table gives up rows, down to the fewest, while the report has more lines.
const SCREEN: usize = 40;
const MOST_ROWS: usize = 10;
const FEWEST_ROWS: usize = 3;

/// `below` is the text that ends the report.
pub(in crate::cli) fn print(
    out: &mut impl Write,
    recommendation: &Recommendation,
    caveats: &[String],
    below: &[u8],
) -> io::Result<()> {
    let mut rows = MOST_ROWS;
    let mut shown_caveats = caveats.len();
    loop {
        let mut text = Vec::new();
        totals(&mut text, recommendation)?;
        table(&mut text, &recommendation.services, rows)?;
        print_caveats(&mut text, caveats, shown_caveats)?;
        text.extend(below);

        let fits = String::from_utf8_lossy(&text).lines().count() <= SCREEN;
        if !fits && rows > FEWEST_ROWS {
            rows -= 1;
        } else if !fits && shown_caveats > 1 {
            // The first caveat stays, because it can be about a pod that would fill.
            shown_caveats -= 1;
        } else {
            return out.write_all(&text);
        }
    }
}

/// Like [`print`], with a paragraph for each Service in place of the table.
pub(super) fn print_named(
    out: &mut impl Write,
    recommendation: &Recommendation,
    caveats: &[String],
    below: &[u8],
) -> io::Result<()> {
    totals(out, recommendation)?;
    for service in &recommendation.services {
        writeln!(out)?;
        let title = format!("{}: {} ({})", service.key(), service.action, service.reason);
        render::wrapped(out, render::BOLD, &title)?;
        render::paragraph(out, render::PLAIN, Indent::all("  "), &service.message)?;
    }
    print_caveats(out, caveats, caveats.len())?;
    out.write_all(below)
}

fn totals(out: &mut impl Write, recommendation: &Recommendation) -> io::Result<()> {
    let totals = &recommendation.totals;
    let Some(in_zone) = totals.in_zone else {
        let text = "Hints apply to none of the selected Services.";
        return render::wrapped(out, render::BOLD, text);
    };
    let when = if recommendation.has_changes() {
        "with these changes"
    } else {
        "in the end"
    };
    let in_zone = now_and_later(in_zone, |it| words::share(Some(it)), "up to", when);
    render::wrapped(out, render::BOLD, &format!("Traffic in zone: {in_zone}."))?;
    if let Some(cost) = totals.monthly_cost {
        let cost = now_and_later(cost, words::dollars, "as little as", when);
        render::wrapped(out, render::BOLD, &format!("Cost a month: {cost}."))?;
    }
    let measure = match totals.weighed_by {
        Weighing::Bytes => "bytes",
        Weighing::Cpu => "CPU",
        Weighing::Pods => "pods",
    };
    let mut text =
        format!("This weighs by {measure}, and assumes clients that are spread like the nodes");
    if totals.knows_some_clients {
        text.push_str(", except where zonewise has measured them");
    }
    text.push('.');
    render::wrapped(out, render::DIM, &text)?;

    if let (Some(in_zone), Some(cost)) = (totals.upper_in_zone, totals.upper_monthly_cost) {
        let in_zone = now_and_later(in_zone, |it| words::share(Some(it)), "up to", when);
        let cost = now_and_later(cost, words::dollars, "as little as", when);
        let figures = format!("The traffic in zone is then {in_zone}, and a month costs {cost}");
        let names = recommendation.names(|it| it.has_upper_estimate);
        render::upper_estimate(out, &figures, &names)?;
    }
    if_followed(out, recommendation)
}

/// Prints the other end of the traffic in zone, unless it reads like the first.
fn if_followed(out: &mut impl Write, recommendation: &Recommendation) -> io::Result<()> {
    let totals = &recommendation.totals;
    let figures = |steps| now_and_later(steps, |it| words::share(Some(it)), "up to", "in the end");
    let followed = totals.in_zone_if_followed.map(figures);
    if let Some(text) = &followed
        && followed != totals.in_zone.map(figures)
    {
        let mut services = recommendation.services.iter();
        let purpose = if services.any(|it| it.needs_name) {
            "get its action"
        } else {
            "see why"
        };
        let text = format!(
            "If traffic that may bypass hints follows them: {text}. Name such a Service to \
             {purpose}."
        );
        render::wrapped(out, render::YELLOW, &text)?;
    }
    Ok(())
}

/// The later figure is only a `bound`, because uneven clients keep less traffic in zone.
fn now_and_later(steps: Steps, format: fn(f64) -> String, bound: &str, when: &str) -> String {
    let [now, end] = [steps.now, steps.end].map(format);
    if now == end {
        return format!("{now} now");
    }
    format!("{now} now, {bound} {end} {when}")
}

/// Prints the first `rows` of the Services, and counts the rest by action.
fn table(out: &mut impl Write, services: &[ServiceAction], rows: usize) -> io::Result<()> {
    let (shown, rest) = services.split_at(rows.min(services.len()));
    writeln!(out)?;
    let names = Column::left("NAMESPACE/NAME").overflow(Overflow::Shorten);
    let actions = Column::left("ACTION OR REASON").overflow(Overflow::Wrap);
    Table::of(shown)
        .with(names, ServiceAction::key)
        .with(Column::right("SHARE"), |it| words::share(Some(it.share)))
        .with(Column::left("IN ZONE"), in_zone)
        .with(actions, action_or_reason)
        .print(out, render::width())?;
    if rest.is_empty() {
        return Ok(());
    }

    let mut by_action: BTreeMap<Action, usize> = BTreeMap::new();
    for service in rest {
        *by_action.entry(service.action).or_default() += 1;
    }
    let counts = by_action
        .iter()
        .map(|(action, count)| format!("{count} {action}"));
    let counts = counts.collect::<Vec<_>>().join(", ");
    render::wrapped(
        out,
        render::PLAIN,
        &format!("{} more: {counts}.", rest.len()),
    )
}

fn action_or_reason(service: &ServiceAction) -> Cell {
    let (style, mut text) = match service.action {
        Action::None => (render::DIM, service.reason.to_string()),
        action => (render::CYAN, action.to_string()),
    };
    if service
        .bypass
        .as_ref()
        .is_some_and(|it| *it != service.reason)
    {
        text.push_str("; may bypass hints");
    }
    Cell::styled(style, text)
}

/// From now to the end.
fn in_zone(service: &ServiceAction) -> String {
    let steps = service.in_zone;
    render::change(steps.map(|it| it.now), steps.map(|it| it.end), words::share)
}

fn print_caveats(out: &mut impl Write, caveats: &[String], shown: usize) -> io::Result<()> {
    if !caveats.is_empty() {
        writeln!(out)?;
    }
    for caveat in &caveats[..shown] {
        let parts = caveat.split(' ').map(fit_in_line);
        render::wrapped(out, render::YELLOW, &parts.collect::<Vec<_>>().join(" "))?;
    }
    if shown < caveats.len() {
        let more = words::count(caveats.len() - shown, "more caveat");
        render::wrapped(out, render::YELLOW, &format!("-o json has {more}."))?;
    }
    Ok(())
}

/// A name or a link can be longer than a line. A link to the manual then becomes the page's path in
/// the checkout, because a shortened link would lead nowhere.
fn fit_in_line(word: &str) -> String {
    let width = render::width();
    if word.len() <= width {
        return word.to_owned();
    }
    let repository = doc_url!("").trim_end_matches("docs/");
    words::truncate(&word.replace(repository, ""), width)
}
