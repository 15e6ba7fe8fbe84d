//! Prints a recommendation for people: one table with the changes and the reasons for the other
//! Services, the caveats and the total.

use std::collections::BTreeSet;
use std::io::{self, Write};

use zonewise_client::docs::doc_url;
use zonewise_hints::picks::Weighing;
use zonewise_hints::words;
use zonewise_report::{
    Action, GainKind, Recommendation, ServiceAction, StepTotals, Steps, WhyNoAction, is_much_more,
};

use crate::cli::reading::view::bytes::ByteStatus;
use crate::cli::render::{self, Cell, Column, Indent, Overflow, Table};

/// The rows of the table, unless it is wide. The whole report must fit a screen.
const MAX_ROWS: usize = 6;

/// Of those, the rows for changes, if there are as many reasons as would fill the others.
const MAX_CHANGES: usize = 4;

/// The most rows for the Services that stay as they are.
const MAX_REASONS: usize = 4;

/// One Service that changes, or all that stay as they are for one reason.
struct Row {
    name: String,
    share: String,
    cost: String,
    saving: String,
    in_zone: String,
    action: Cell,
}

/// Prints a row for each change, and then one for each reason of the other Services.
pub(in crate::cli) fn print_rows(
    out: &mut impl Write,
    recommendation: &Recommendation,
    is_wide: bool,
) -> io::Result<()> {
    // The sort is stable, so of equal gains, the largest Service comes first.
    let mut changed: Vec<_> = recommendation.changed().collect();
    changed.sort_by(|one, other| {
        let by_forecast = one.lacks_forecast.cmp(&other.lacks_forecast);
        by_forecast.then(other.gain().total_cmp(&one.gain()))
    });
    let title = format!(
        "Change {} of {}. To read a reason in full, name a Service.",
        changed.len(),
        words::count(recommendation.services.len(), "Service")
    );
    render::wrapped(out, render::BOLD, &title)?;

    let mut reasons = Group::by_reason(recommendation);
    let mut limit = usize::MAX;
    if !is_wide {
        limit = MAX_CHANGES.max(MAX_ROWS.saturating_sub(reasons.len()));
    }
    let actions: BTreeSet<Action> = changed.iter().map(|it| it.action).collect();
    let hidden = overflow(&mut changed, limit);
    let has_annotation = recommendation.namespace_opt_in.is_some();
    let mut rows: Vec<Row> = changed
        .iter()
        .map(|it| Row::of_change(it, has_annotation))
        .collect();
    if !hidden.is_empty() {
        let name = format!("{} more", hidden.len());
        rows.push(Group(hidden).row(name, "see -o wide".into()));
    }

    if !is_wide {
        limit = (MAX_ROWS - rows.len()).min(MAX_REASONS);
    }
    let others = overflow(&mut reasons, limit).into_iter();
    let others: Vec<_> = others.flat_map(|it| it.0).collect();
    for group in &reasons {
        // The list of things to do has this remedy, with its saving.
        let savings = &recommendation.savings;
        let is_to_do = savings.counts(GainKind::ConnectionAge, &group.0[0].key());
        rows.push(group.unchanged(is_wide || !is_to_do));
    }
    if !others.is_empty() {
        let name = format!("{} others", others.len());
        rows.push(Group(others).row(name, "none; see -o wide".into()));
    }

    let names = Column::left("NAMESPACE/NAME").overflow(Overflow::OwnLine);
    let mut table = Table::of(&rows).with(names, |it| it.name.clone());
    // Where traffic between zones is free, the shares of the bytes say more.
    let cost = recommendation.totals.monthly_cost;
    if cost.is_some_and(|it| it.now > 0.0 || it.end > 0.0) {
        table = table
            .with(Column::right("COST/MO"), |it| it.cost.clone())
            .with(Column::right("SAVES/MO"), |it| it.saving.clone());
    } else {
        table = table.with(Column::right("SHARE"), |it| it.share.clone());
    }
    table
        .with(Column::left("IN ZONE"), |it| it.in_zone.clone())
        .with(Column::left("ACTION").overflow(Overflow::Wrap), |it| {
            it.action.clone()
        })
        .print(out, render::width())?;

    if !is_wide {
        return Ok(());
    }
    let legend: Vec<_> = actions.into_iter().map(meaning).collect();
    render::wrapped(out, render::DIM, &legend.join(" "))
}

/// Takes the items that must share the last of so many `rows`.
fn overflow<T>(items: &mut Vec<T>, rows: usize) -> Vec<T> {
    if items.len() <= rows {
        return Vec::new();
    }
    items.split_off(rows - 1)
}

impl Row {
    fn of_change(service: &ServiceAction, has_annotation: bool) -> Self {
        let mut text = service.action.to_string();
        if has_annotation && !service.by_annotation {
            text.push_str(" (own setting)");
        }
        text.push_str(&remark(service));
        let mut row = Group(vec![service]).row(service.key(), Cell::styled(render::CYAN, text));
        if service.lacks_forecast {
            row.saving = dollars(None);
        }
        row
    }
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

fn meaning(action: Action) -> &'static str {
    match action {
        Action::PreferSameZone => "PreferSameZone keeps traffic in its zone, with the safety net.",
        Action::Overlap => "Overlap keeps as much in zone as the pods' headroom allows.",
        Action::SafetyNet => "SafetyNet lets a zone borrow pods before its own are full.",
        Action::None => "",
    }
}

pub(super) fn dollars(amount: Option<f64>) -> String {
    match amount {
        None => "-".to_owned(),
        Some(_) => render::amount(amount).unwrap_or_else(|| "$0".to_owned()),
    }
}

/// Why an action adds no saving, after a semicolon. It is empty if it does.
fn remark(service: &ServiceAction) -> String {
    let gains_nothing = service
        .in_zone
        .is_some_and(|it| it.end <= it.now && it.end < 1.0);
    match (&service.bypass, service.remedy) {
        (Some(bypass), Some(remedy)) => format!("; {bypass}; could help: {remedy}"),
        (Some(_), None) => "; may bypass hints".into(),
        _ if service.lacks_forecast => "; gain unknown without a steady sample".into(),
        _ if service.in_zone.is_some_and(|it| it.end < it.now) => "; evens its load".into(),
        _ if service.action == Action::Overlap && gains_nothing => "; gains at a lower load".into(),
        _ => String::new(),
    }
}

/// The Services of one row, the largest first.
struct Group<'a>(Vec<&'a ServiceAction>);

impl<'a> Group<'a> {
    /// The Services without an action. Those with the most traffic between zones come first.
    fn by_reason(recommendation: &'a Recommendation) -> Vec<Self> {
        let services = recommendation.services.iter();
        let unchanged = services.filter(|it| it.action == Action::None);
        let groups = render::groups(unchanged.map(|it| (reason(it), it)));
        let mut groups: Vec<Self> = groups.into_iter().map(|(_, all)| Self(all)).collect();
        groups.sort_by(|one, other| {
            let cost = |it: &Self| it.monthly_cost().map_or(0.0, |cost| cost.now);
            let by_cost = cost(other).total_cmp(&cost(one));
            by_cost.then(other.share().total_cmp(&one.share()))
        });
        groups
    }

    fn share(&self) -> f64 {
        self.0.iter().map(|it| it.share).sum()
    }

    fn monthly_cost(&self) -> Option<Steps> {
        let mut sum = None::<Steps>;
        for cost in self.0.iter().filter_map(|it| it.monthly_cost) {
            sum.get_or_insert_default().add(cost, |it| it);
        }
        sum
    }

    /// `None` if hints apply to none of the Services.
    fn in_zone(&self) -> Option<Steps> {
        let total = self.share();
        if total <= 0.0 {
            return self.0[0].in_zone;
        }
        let mut mean = Steps::default();
        for service in &self.0 {
            mean.add(service.in_zone.unwrap_or_default(), |it| {
                it * service.share / total
            });
        }
        Some(mean)
    }

    fn row(&self, name: String, action: Cell) -> Row {
        let (in_zone, cost) = (self.in_zone(), self.monthly_cost());
        Row {
            name,
            share: words::share(in_zone.map(|_| self.share())),
            cost: dollars(cost.map(|it| it.now)),
            saving: dollars(cost.map(|it| it.now - it.end)),
            in_zone: render::change(
                in_zone.map(|it| it.now),
                in_zone.map(|it| it.end),
                words::share,
            ),
            action,
        }
    }

    /// Such a row saves something while zonewise is at work on an earlier change.
    fn unchanged(&self, shows_remedy: bool) -> Row {
        let largest = self.0[0];
        let name = match self.0.len() {
            1 => largest.key(),
            services => format!("{services}, such as {}", largest.key()),
        };
        let mut text = format!("none: {}", reason(largest));
        if shows_remedy
            && let Some(remedy) = largest.remedy
            && self.0.iter().all(|it| it.remedy == Some(remedy))
        {
            text = format!("{text}; could help: {remedy}");
        }
        self.row(name, text.into())
    }
}

/// The right hints lower no bill if the traffic bypasses them.
fn reason(service: &ServiceAction) -> &str {
    match &service.bypass {
        Some(bypass) if service.why_no_action == Some(WhyNoAction::Done) => bypass,
        _ => &service.reason,
    }
}

/// For named Services, whose report has no comparison.
pub(super) fn print_totals(
    out: &mut impl Write,
    recommendation: &Recommendation,
) -> io::Result<()> {
    let totals = &recommendation.totals;
    let Some(in_zone) = totals.in_zone else {
        return Ok(());
    };
    writeln!(out)?;
    let changes = changes(recommendation);
    let [now, end] = [in_zone.now, in_zone.end].map(|it| words::share(Some(it)));
    let mut label = "Traffic in zone".to_owned();
    if let Some(weights) = render::stand_in(totals.basis) {
        let local = render::local_services(totals.local_services, recommendation.services.len());
        render::wrapped(out, render::BOLD, &format!("{local} now."))?;
        label = format!("In zone, {weights}");
    }
    let text = if now == end {
        format!("{label}: {now} now.")
    } else if in_zone.end < in_zone.now {
        format!("{label}: {}.", worsening(&now, &end))
    } else {
        // The gain is only a bound, because uneven clients keep less traffic in zone.
        format!("{label}: {now} now, up to {end} with {changes}.")
    };
    render::wrapped(out, render::BOLD, &text)?;
    if let Some(cost) = totals.monthly_cost
        && totals.basis.weighed_by == Weighing::Bytes
    {
        let text = format!("Cost a month: {}.", cost_and_saving(cost, recommendation));
        render::wrapped(out, render::BOLD, &text)?;
    }
    if now != end {
        let text = "Traffic moves only as clients renew their connections.";
        render::wrapped(out, render::DIM, text)?;
    }
    Ok(())
}

/// Prints what the totals leave out, and what they assume.
pub(super) fn print_basis(
    out: &mut impl Write,
    recommendation: &Recommendation,
    bytes: Option<&ByteStatus>,
    in_full: bool,
) -> io::Result<()> {
    let totals = &recommendation.totals;
    if totals.in_zone.is_none() {
        let text =
            "There is no total, because the selected Services can't use hints, or lack data.";
        return render::wrapped(out, render::BOLD, text);
    }
    render::unweighed(out, totals.basis)?;
    if let (Some(cost), Some(upper)) = (totals.monthly_cost, totals.upper_monthly_cost)
        && let Some(bytes) = bytes
        && (is_much_more(upper.now, cost.now)
            || is_much_more(upper.now - upper.end, cost.now - cost.end))
    {
        let names = recommendation.names(|it| it.has_upper_estimate);
        bytes.print_upper_estimate(out, &cost_and_saving(upper, recommendation), &names)?;
    }
    let text = match totals.estimated_at {
        _ if in_full => assumptions(totals),
        Some(price) => {
            format!("The dollars are an estimate, at ${price} a GB. -o wide says what it assumes.")
        }
        None => String::new(),
    };
    render::wrapped(out, render::DIM, &text)
}

fn changes(recommendation: &Recommendation) -> &'static str {
    if recommendation.has_changes() {
        return "these changes";
    }
    "the earlier changes"
}

fn cost_and_saving(cost: Steps, recommendation: &Recommendation) -> String {
    let changes = changes(recommendation);
    // Counters can miss half of the bytes, so dollars from them are no bound.
    let saves = match recommendation.totals.estimated_at {
        Some(_) => format!("{changes} save about"),
        None => format!("{changes} save up to"),
    };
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

fn assumptions(totals: &StepTotals) -> String {
    let basis = match (totals.basis.weighed_by, totals.estimated_at) {
        (Weighing::Bytes, Some(price)) => format!(
            "The bytes are estimated from the pods' counters, at ${price} a GB. A row can be far \
             off. It may have a caller's bytes, which its own change does not save. Pods that have \
             only a headless Service do not count."
        ),
        (Weighing::Bytes, None) => "Each Service counts by its bytes.".to_owned(),
        (Weighing::Cpu | Weighing::Pods, _) => "The share of the bytes can differ much.".to_owned(),
    };
    let mut text = format!("{basis} The clients are taken to be spread like the nodes");
    if totals.knows_some_clients {
        text.push_str(", except where zonewise has measured them");
    }
    text + "."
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
