//! Prints a recommendation for people: the changes, the reasons for the other Services, the caveats
//! and the totals.

use std::collections::BTreeSet;
use std::io::{self, Write};

use zonewise_client::docs::doc_url;
use zonewise_hints::words;
use zonewise_report::{
    Action, Recommendation, ServiceAction, StepTotals, Steps, Weighing, WhyNoAction, is_much_more,
};

use crate::cli::reading::view::bytes::ByteStatus;
use crate::cli::render::{self, Cell, Column, Indent, Overflow, Table};

const COST: &str = "COST/MO";
const SHARE: &str = "SHARE";

/// Prints a row for each change, and then one for each reason of the other Services.
pub(in crate::cli) fn print_rows(
    out: &mut impl Write,
    recommendation: &Recommendation,
) -> io::Result<()> {
    // Where traffic between zones is free, the shares of the bytes say more.
    let cost = recommendation.totals.monthly_cost;
    let has_dollars = cost.is_some_and(|it| it.now > 0.0 || it.end > 0.0);

    // The sort is stable, so of equal gains, the largest Service comes first.
    let mut changed: Vec<_> = recommendation.changed().collect();
    changed.sort_by(|one, other| {
        let by_forecast = one.lacks_forecast.cmp(&other.lacks_forecast);
        by_forecast.then(other.gain().total_cmp(&one.gain()))
    });
    let groups = Group::all(recommendation);
    if !changed.is_empty() {
        let title = format!("Change {}:", words::count(changed.len(), "Service"));
        render::wrapped(out, render::BOLD, &title)?;
        print_changes(out, &changed, has_dollars)?;
    }
    if groups.is_empty() {
        return Ok(());
    }
    if !changed.is_empty() {
        writeln!(out)?;
    }
    let others = words::count(recommendation.services.len() - changed.len(), "Service");
    let title = format!("No change for {others}. To read a reason in full, name a Service.");
    render::wrapped(out, render::BOLD, &title)?;
    print_groups(out, &groups, has_dollars)
}

/// Prints a paragraph for each Service.
pub(super) fn print_in_full(
    out: &mut impl Write,
    recommendation: &Recommendation,
) -> io::Result<()> {
    for (index, service) in recommendation.services.iter().enumerate() {
        if index > 0 {
            writeln!(out)?;
        }
        let action = match service.action {
            Action::None => "no change".to_owned(),
            action => action.to_string(),
        };
        let title = format!("{}: {action} ({})", service.key(), service.reason);
        render::wrapped(out, render::BOLD, &title)?;
        render::paragraph(out, render::PLAIN, Indent::all("  "), &service.message)?;
    }
    Ok(())
}

fn print_changes(
    out: &mut impl Write,
    changed: &[&ServiceAction],
    has_dollars: bool,
) -> io::Result<()> {
    let names = Column::left("NAMESPACE/NAME").overflow(Overflow::OwnLine);
    let mut table = Table::of(changed).with(names, |it| it.key());
    if has_dollars {
        table = table
            .with(Column::right(COST), |it| {
                dollars(it.monthly_cost.map(|cost| cost.now))
            })
            .with(Column::right("SAVES/MO"), |it| dollars(saving(it)));
    } else {
        table = table.with(Column::right(SHARE), |it| words::share(Some(it.share)));
    }
    table
        .with(Column::left("IN ZONE"), |it| in_zone(it))
        .with(Column::left("ACTION").overflow(Overflow::Wrap), |it| {
            action(it)
        })
        .print(out, render::width())?;

    let actions: BTreeSet<Action> = changed.iter().map(|it| it.action).collect();
    let legend: Vec<_> = actions.into_iter().map(meaning).collect();
    render::wrapped(out, render::DIM, &legend.join(" "))
}

fn saving(service: &ServiceAction) -> Option<f64> {
    if service.lacks_forecast {
        return None;
    }
    let cost = service.monthly_cost?;
    Some(cost.now - cost.end)
}

fn meaning(action: Action) -> &'static str {
    match action {
        Action::PreferSameZone => "PreferSameZone keeps traffic in its zone, with the safety net.",
        Action::Overlap => "Overlap keeps as much in zone as the pods' headroom allows.",
        Action::SafetyNet => "SafetyNet lets a zone borrow pods before its own are full.",
        Action::None => "",
    }
}

fn dollars(amount: Option<f64>) -> String {
    match amount {
        None => "-".to_owned(),
        Some(_) => render::amount(amount).unwrap_or_else(|| "$0".to_owned()),
    }
}

/// From now to the end.
fn in_zone(service: &ServiceAction) -> String {
    let steps = service.in_zone;
    render::change(steps.map(|it| it.now), steps.map(|it| it.end), words::share)
}

/// The action, and why it adds no saving.
fn action(service: &ServiceAction) -> Cell {
    if let (Some(bypass), Some(remedy)) = (&service.bypass, service.remedy) {
        let text = format!("{}; {bypass}; could help: {remedy}", service.action);
        return Cell::styled(render::CYAN, text);
    }
    let remark = if service.bypass.is_some() {
        "; may bypass hints"
    } else if service.lacks_forecast {
        "; gain unknown, as pods just changed"
    } else if service.action == Action::Overlap
        && service.in_zone.is_some_and(|it| it.end <= it.now)
    {
        "; gains at a lower load"
    } else {
        ""
    };
    Cell::styled(render::CYAN, format!("{}{remark}", service.action))
}

/// The Services that have no action for one reason.
struct Group<'a> {
    reason: &'a str,
    largest: &'a ServiceAction,
    /// What could help every one of them.
    remedy: Option<&'static str>,
    services: usize,
    share: f64,
    monthly_cost: Option<Steps>,
}

impl<'a> Group<'a> {
    /// Those with the most traffic between zones come first.
    fn all(recommendation: &'a Recommendation) -> Vec<Self> {
        let mut groups: Vec<Self> = Vec::new();
        for service in &recommendation.services {
            if service.action != Action::None {
                continue;
            }
            // The right hints lower no bill if the traffic bypasses them.
            let reason: &str = match &service.bypass {
                Some(bypass) if service.why_no_action == Some(WhyNoAction::Done) => bypass,
                _ => &service.reason,
            };
            match groups.iter_mut().find(|it| it.reason == reason) {
                Some(group) => group.add(service),
                None => groups.push(Self::of(reason, service)),
            }
        }
        groups.sort_by(|one, other| {
            let cost = |it: &Self| it.monthly_cost.map_or(0.0, |cost| cost.now);
            let by_cost = cost(other).total_cmp(&cost(one));
            by_cost.then(other.share.total_cmp(&one.share))
        });
        groups
    }

    fn of(reason: &'a str, largest: &'a ServiceAction) -> Self {
        Self {
            reason,
            largest,
            remedy: largest.remedy,
            services: 1,
            share: largest.share,
            monthly_cost: largest.monthly_cost,
        }
    }

    fn add(&mut self, service: &ServiceAction) {
        self.services += 1;
        if service.remedy != self.remedy {
            self.remedy = None;
        }
        self.share += service.share;
        if let Some(cost) = service.monthly_cost {
            self.monthly_cost.get_or_insert_default().add(cost, |it| it);
        }
    }

    /// Its cost falls without an action while zonewise is at work on an earlier one.
    fn cost(&self) -> String {
        let cost = self.monthly_cost;
        render::change(cost.map(|it| it.now), cost.map(|it| it.end), dollars)
    }

    /// A Service to which hints do not apply has no share.
    fn share(&self) -> String {
        if self.largest.in_zone.is_none() {
            return words::share(None);
        }
        words::share(Some(self.share))
    }

    fn reason_and_remedy(&self) -> String {
        match self.remedy {
            Some(remedy) => format!("{}; could help: {remedy}", self.reason),
            None => self.reason.to_owned(),
        }
    }
}

fn print_groups(out: &mut impl Write, groups: &[Group<'_>], has_dollars: bool) -> io::Result<()> {
    let names = Column::left("SERVICES").overflow(Overflow::OwnLine);
    let mut table = Table::of(groups).with(names, |it| match it.services {
        1 => it.largest.key(),
        services => format!("{services}, such as {}", it.largest.key()),
    });
    if has_dollars {
        table = table.with(Column::right(COST), Group::cost);
    } else {
        table = table.with(Column::right(SHARE), Group::share);
    }
    let reasons = Column::left("REASON").overflow(Overflow::Wrap);
    table
        .with(reasons, Group::reason_and_remedy)
        .print(out, render::width())
}

pub(in crate::cli) fn print_totals(
    out: &mut impl Write,
    recommendation: &Recommendation,
    bytes: Option<&ByteStatus>,
) -> io::Result<()> {
    writeln!(out)?;
    let totals = &recommendation.totals;
    let Some(in_zone) = totals.in_zone else {
        let text = "Hints apply to none of the selected Services.";
        return render::wrapped(out, render::BOLD, text);
    };
    let changes = if recommendation.has_changes() {
        "these changes"
    } else {
        "the earlier changes"
    };
    let [now, end] = [in_zone.now, in_zone.end].map(|it| words::share(Some(it)));
    let text = if now == end {
        format!("Traffic in zone: {now} now.")
    } else if in_zone.end < in_zone.now {
        format!("Traffic in zone: {}.", worsening(&now, &end))
    } else {
        // The gain is only a bound, because uneven clients keep less traffic in zone.
        format!("Traffic in zone: {now} now, up to {end} with {changes}.")
    };
    render::wrapped(out, render::BOLD, &text)?;
    render::unweighed(out, totals.basis)?;
    // Counters can miss half of the bytes, so dollars from them are no bound.
    let saves = match totals.estimated_at {
        Some(_) => format!("{changes} save about"),
        None => format!("{changes} save up to"),
    };
    if let Some(cost) = totals.monthly_cost
        && totals.basis.weighed_by == Weighing::Bytes
    {
        let text = format!("Cost a month: {}.", cost_and_saving(cost, &saves));
        render::wrapped(out, render::BOLD, &text)?;
    }
    if let (Some(cost), Some(upper)) = (totals.monthly_cost, totals.upper_monthly_cost)
        && let Some(bytes) = bytes
        && (is_much_more(upper.now, cost.now)
            || is_much_more(upper.now - upper.end, cost.now - cost.end))
    {
        let names = recommendation.names(|it| it.has_upper_estimate);
        bytes.print_upper_estimate(out, &cost_and_saving(upper, &saves), &names)?;
    }
    render::wrapped(out, render::DIM, &assumptions(totals, now != end))
}

fn cost_and_saving(cost: Steps, saves: &str) -> String {
    let now = dollars(Some(cost.now));
    match render::amount(Some(cost.now - cost.end)) {
        Some(saving) if cost.end < cost.now => format!("{now} now; {saves} {saving}"),
        Some(_) => worsening(&now, &dollars(Some(cost.end))),
        None => format!("{now} now"),
    }
}

/// Blames no change, because hints that zonewise has yet to write can be the cause.
fn worsening(now: &str, end: &str) -> String {
    format!("{now} now, and {end} once all hints and changes are in place")
}

fn assumptions(totals: &StepTotals, has_forecast: bool) -> String {
    let basis = match (totals.basis.weighed_by, totals.estimated_at) {
        (Weighing::Bytes, Some(price)) => format!(
            "The bytes are estimated from the pods' counters, at ${price} a GB. A row can be far \
             off. It may have a caller's bytes, which its own change does not save. Pods that have \
             only a headless Service do not count."
        ),
        (Weighing::Bytes, None) => "Each Service counts by its bytes.".to_owned(),
        (Weighing::Cpu, _) => "Each Service counts by its CPU use.".to_owned(),
        (Weighing::Pods, _) => "Each Service counts by its number of pods.".to_owned(),
    };
    let mut text = format!("{basis} The clients are taken to be spread like the nodes");
    if totals.knows_some_clients {
        text.push_str(", except where zonewise has measured them");
    }
    text.push('.');
    if has_forecast {
        text.push_str(" Traffic moves only as clients renew their connections.");
    }
    text
}

pub(super) fn print_caveats(out: &mut impl Write, caveats: &[String]) -> io::Result<()> {
    if !caveats.is_empty() {
        writeln!(out)?;
    }
    for caveat in caveats {
        let parts = caveat.split(' ').map(fit_in_line);
        render::wrapped(out, render::YELLOW, &parts.collect::<Vec<_>>().join(" "))?;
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
