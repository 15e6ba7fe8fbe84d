//! Compares the planned load of the sample's Services under zonewise's hints and under `PreferSameZone`.

use std::io::{self, Write};

use crate::cli::render::{self, Column, Table};
use zonewise_core::planner::kube_proxy::{RoutedEndpoint, Traffic};
use zonewise_core::report::weights::WeightsSource;
use zonewise_core::report::{Category, ServiceReport, ZoneReport};
use zonewise_core::words;

pub(super) fn show(out: &mut impl Write, services: &[ServiceReport]) -> io::Result<()> {
    let hinted = services.iter();
    let hinted = hinted.filter(|service| service.row.category == Category::Hinted);
    let hinted: Vec<&ServiceReport> = hinted.collect();

    writeln!(out)?;
    let text = "After these commands, the busiest pod's planned load above the average:";
    render::wrapped(out, render::BOLD, text)?;
    Table::of(&hinted)
        .with(Column::left("NAMESPACE/NAME"), |service| service.row.key())
        .with(Column::left("PODS"), |service| {
            by_zone(service, |zone| zone.endpoints.to_string())
        })
        .with(Column::left("PreferSameZone"), |service| {
            words::busiest(in_own_zones(&service.zones))
        })
        .with(Column::left("zonewise"), |service| {
            words::busiest(service.worst_overload)
        })
        .with(Column::left("CLIENTS"), |service| clients(service))
        .print(out, render::width())
}

/// As in `2/2/1`.
fn by_zone(service: &ServiceReport, figure: fn(&ZoneReport) -> String) -> String {
    let figures: Vec<String> = service.zones.iter().map(figure).collect();
    figures.join("/")
}

fn clients(service: &ServiceReport) -> String {
    if !service.weights.learns || service.weights.source != WeightsSource::Stored {
        return "even".to_owned();
    }
    let shares = by_zone(service, |zone| format!("{:.0}", 100.0 * zone.share));
    format!("{shares}%, learned from load")
}

/// The worst overload if each pod serves its own zone.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
fn in_own_zones(zones: &[ZoneReport]) -> Option<f64> {
    let mut weights = Vec::new();
    let mut endpoints = Vec::new();
    for (number, zone) in zones.iter().enumerate() {
        weights.push((zone.share * 1e6).round() as u64);
        for _ in 0..zone.endpoints {
            endpoints.push(RoutedEndpoint {
                zone: Some(number),
                hinted: true,
                hints: vec![number],
                ..RoutedEndpoint::default()
            });
        }
    }
    Traffic::follow(&weights, None, &endpoints).worst_overload
}
