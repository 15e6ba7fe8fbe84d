//! Prints the work that would save more than the plan, the largest saving first.

use std::io::{self, Write};

use zonewise_hints::words;
use zonewise_report::{Gain, GainKind, Recommendation, ServiceAction};

use super::savings::cell;
use crate::cli::render::{self, Column, Overflow, Table};

/// The plan's own changes come first, and the report must fit a screen.
const MAX_BESIDE_CHANGES: usize = 3;

struct Task {
    work: &'static str,
    gain: Gain,
    /// The largest first.
    services: Vec<String>,
}

impl Task {
    /// For work whose gain each Service has as a share of its own traffic, and in dollars.
    fn sum(
        work: &'static str,
        recommendation: &Recommendation,
        gain_of: fn(&ServiceAction) -> Option<Gain>,
    ) -> Self {
        let mut gain = Gain::default();
        let mut services = Vec::new();
        for service in &recommendation.services {
            if let Some(Gain { in_zone, dollars }) = gain_of(service) {
                let in_zone = service.share * in_zone;
                gain += Gain { in_zone, dollars };
                services.push(service.key());
            }
        }
        Self {
            work,
            gain,
            services,
        }
    }

    /// For work that the report on savings has added up.
    fn of_kind(
        work: &'static str,
        recommendation: &Recommendation,
        kind: GainKind,
        gain: Gain,
    ) -> Self {
        let mut services = recommendation.names(|_| true);
        services.retain(|it| recommendation.savings.counts(kind, it));
        Self {
            work,
            gain,
            services,
        }
    }

    fn text(&self, is_wide: bool) -> String {
        let services = match &self.services[..] {
            [largest, others @ ..] if !is_wide && !others.is_empty() => {
                format!("{largest} and {} more", others.len())
            }
            all => all.join(", "),
        };
        format!("{}: {services}", self.work)
    }
}

fn tasks(all: &Recommendation) -> Vec<Task> {
    let total = &all.savings.total;
    let mut tasks = vec![
        Task::of_kind(
            "Limit the age of connections",
            all,
            GainKind::ConnectionAge,
            total.connection_age,
        ),
        Task::of_kind(
            "Configure the data plane",
            all,
            GainKind::DataPlane,
            total.data_plane,
        ),
        Task::of_kind("Add pods", all, GainKind::MorePods, total.more_pods),
        Task::sum("State the protocol, if HTTP/1.1", all, |service| {
            let gain = service.protocol_gain.as_ref()?;
            Some(Gain {
                in_zone: gain.in_zone,
                dollars: gain.monthly_saving,
            })
        }),
        Task::sum("State several threads, if true", all, |service| {
            let gain = service.threads_gain?;
            Some(Gain {
                in_zone: gain.in_zone,
                dollars: gain.monthly_saving,
            })
        }),
        Task::sum("Raise the threshold, if pods bear it", all, |service| {
            let gain = service.threshold_gain?;
            Some(Gain {
                in_zone: gain.in_zone,
                dollars: gain.monthly_saving,
            })
        }),
    ];
    tasks.retain(|it| it.gain.is_any());
    let size = |it: &Task| it.gain.dollars.unwrap_or(it.gain.in_zone);
    tasks.sort_by(|one, other| size(other).total_cmp(&size(one)));
    tasks
}

/// Prints an empty line and the list, or nothing.
pub(super) fn print(
    out: &mut impl Write,
    recommendation: &Recommendation,
    is_wide: bool,
) -> io::Result<()> {
    let mut tasks = tasks(recommendation);
    if !is_wide && recommendation.has_changes() {
        tasks.truncate(MAX_BESIDE_CHANGES);
    }
    let Some(largest) = tasks.first() else {
        return Ok(());
    };
    let unit = match largest.gain.dollars {
        Some(_) => "UP TO/MO",
        None => "IN ZONE",
    };
    let heading = if is_wide {
        "TO DO"
    } else {
        "TO DO (-o wide says how)"
    };
    writeln!(out)?;
    Table::of(&tasks)
        .with(Column::right(unit), |it| {
            format!("+{}", cell(it.gain, largest.gain))
        })
        .with(Column::left(heading).overflow(Overflow::Wrap), |it| {
            words::printable(&it.text(is_wide))
        })
        .print(out, render::width())?;
    if is_wide {
        print_links(out, recommendation)?;
    }
    Ok(())
}

/// The caveats and the lines below the report say how to do the other work.
fn print_links(out: &mut impl Write, recommendation: &Recommendation) -> io::Result<()> {
    let total = &recommendation.savings.total;
    for (gain, how) in [
        (
            total.connection_age,
            "docs/connections.md shows how to limit the age of connections.",
        ),
        (
            total.data_plane,
            "zonewise check names the setting for the data plane.",
        ),
        (
            total.more_pods,
            "zonewise explain NAMESPACE/NAME shows where a Service lacks pods.",
        ),
    ] {
        if gain.is_any() {
            render::wrapped(out, render::DIM, how)?;
        }
    }
    Ok(())
}
