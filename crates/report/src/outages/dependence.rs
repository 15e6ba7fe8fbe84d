//! Which zones use the endpoints of one zone, and the load on either side.

use std::sync::Arc;

use serde::Serialize;
use zonewise_hints::planner::counts::{fractions, ratio};
use zonewise_hints::planner::kube_proxy::{RoutedEndpoint, TrafficMode};
use zonewise_hints::settings::Mode;

use crate::trials::dry_run::DryRun;
use crate::trials::figures::ServiceFigures;

/// The traffic under one set of hints. Each figure is that of the worst port.
#[derive(Debug, Clone, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Dependence {
    /// The other zones that use the zone's endpoints, sorted by name.
    pub borrowers: Vec<Borrower>,
    /// The load of the busiest endpoint in another zone, above the average of all the Service's endpoints.
    pub overload_outside: Option<f64>,
    /// The same for the endpoints in the zone.
    pub overload_inside: Option<f64>,
}

/// A zone that uses the endpoints of another.
#[derive(Debug, Clone, Serialize)]
pub struct Borrower {
    /// The zone of the clients.
    pub zone: Arc<str>,
    /// The fraction of their connections that goes to the other zone.
    pub share: f64,
}

impl Dependence {
    /// With the stored hints, and with those of an isolation of `zone`, if the zones send by
    /// `weights`. `None` if zonewise would not write the hints.
    pub(crate) fn around_isolation(
        run: &DryRun<'_>,
        zone: u16,
        weights: &[u64],
    ) -> Option<[Self; 2]> {
        if run.overall.mode != Mode::Active || run.gap.is_some() || run.has_ignored_hints() {
            return None;
        }
        let number = Some(usize::from(zone));
        run.with_isolation(zone, |isolated| {
            isolated.overall.params.as_ref()?;
            let both = [ServiceFigures::now(run), ServiceFigures::after(isolated)];
            Some(both.map(|mut figures| {
                figures.weights = weights.to_vec();
                Self::of(run, &figures, number, |it| it.zone == number)
            }))
        })
    }

    /// Whether other zones use the pods of `zone`, and a new isolation would reduce that.
    pub(crate) fn falls_by_isolation(run: &DryRun<'_>, zone: u16) -> bool {
        let Some([now, after]) = Self::around_isolation(run, zone, &run.weights()) else {
            return false;
        };
        !run.snapshot.capacity().is_isolated(zone) && after.borrowers.len() < now.borrowers.len()
    }

    /// `zone` is `None` if the zone has no capacity.
    pub(crate) fn of(
        run: &DryRun<'_>,
        figures: &ServiceFigures,
        zone: Option<usize>,
        is_inside: impl Fn(&RoutedEndpoint) -> bool,
    ) -> Self {
        let mut result = Self::default();
        let weights = fractions(&figures.weights);
        // For each zone, the largest fraction of its connections that one port sends into `zone`.
        let mut shares = vec![0.0_f64; figures.weights.len()];
        let is_proxied = figures.proxied && !run.has_ignored_hints();
        for port in figures.ports.iter().filter(|it| !it.endpoints.is_empty()) {
            // These are the modes of the nodes that no node hint names.
            let modes = &port.traffic.modes_elsewhere;
            let follows_hints =
                |from: usize| is_proxied && modes[from] == TrafficMode::PreferSameZone;
            for (from, share) in shares.iter_mut().enumerate() {
                let endpoints = port.endpoints.iter();
                let used = endpoints.filter(|it| !follows_hints(from) || it.hints.contains(&from));
                let inside = used.clone().filter(|it| is_inside(it));
                *share = share.max(ratio(inside.count() as u64, used.count() as u64));
            }

            // Under this demand, a load of 1 is the average.
            let endpoints = ratio(port.endpoints.len() as u64, 1);
            let demand: Vec<f64> = weights.iter().map(|it| it * endpoints).collect();
            for (endpoint, load) in port
                .endpoints
                .iter()
                .zip(port.loads(&demand, &follows_hints))
            {
                let worst = if is_inside(endpoint) {
                    &mut result.overload_inside
                } else {
                    &mut result.overload_outside
                };
                *worst = Some(worst.unwrap_or(f64::MIN).max(load - 1.0));
            }
        }

        let all = figures.capacity.capacity.zones.iter().zip(shares);
        for (number, (from, share)) in all.enumerate() {
            if share > 0.0 && Some(number) != zone {
                let zone = from.name.clone();
                result.borrowers.push(Borrower { zone, share });
            }
        }
        result
    }
}
