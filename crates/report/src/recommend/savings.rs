//! For each Namespace: what zonewise saves, what it has saved, and what more work would save.
//!
//! The leader exports each Service's share, and not a sum. So the reader weighs the past by the
//! best figures that it has, even if the installation knows no bytes.
//!
//! Example: Prometheus has 10 days. For 5 of them, hints kept another 60 % of a Service's traffic
//! in zone, which is a mean of 30 %. If all of its bytes would cost $73 a month, they cost $2.40 a
//! day, and the sum is 5 × 60 % × $2.40 = $7.20.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::AddAssign;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zonewise_hints::cluster::split;
use zonewise_hints::picks::{Sizes, WeightBasis};

use super::verdict::Choice;
use super::work::{self, Prospect, Work};
use crate::cost::Credit;
use crate::input::filter::Filter;
use crate::input::survey::Survey;
use crate::input::traffic::Price;
use crate::lists::weights::sizes;
use crate::records::row::ServiceRow;

/// What Prometheus has stored of the leaders' metrics.
#[derive(Debug, Default)]
pub struct SavingHistory {
    /// The time for which it has data. A gap in scraping does not count.
    pub seconds: f64,
    /// By `namespace/name`.
    pub services: BTreeMap<String, ServiceHistory>,
}

/// The figures of one Service, each multiplied by the seconds for which it held.
#[derive(Debug, Default)]
pub struct ServiceHistory {
    /// Its saved share.
    pub share: f64,
    /// Its saved dollars a month. `None` if no leader knew its bytes.
    pub monthly_dollars: Option<f64>,
    /// Its saved share in the times without those dollars.
    pub unpriced_share: f64,
}

/// Traffic that no longer crosses zones. It is negative if more does.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Gain {
    /// As a part of the traffic of the Namespace, or of all in a total.
    pub in_zone: f64,
    /// `None` without bytes, or if traffic between zones is free.
    pub dollars: Option<f64>,
}

/// The figures of a Namespace, or of all. The dollars are for a month, except in `past`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Gains {
    /// The mean share and the sum of the dollars in the history. `None` without a history.
    pub past: Option<Gain>,
    /// With the stored hints.
    pub now: Gain,
    /// What those hints plan on top, and what does not count yet.
    pub uncounted: Gain,
    /// The most that opt-ins would add. A plan has none left, because it includes them.
    #[serde(skip_serializing_if = "is_nothing")]
    pub opt_in: Gain,
    /// The same for a limit on the age of connections.
    pub connection_age: Gain,
    /// The same for a setting that makes the data plane follow hints safely.
    pub data_plane: Gain,
    /// The same for more pods.
    pub more_pods: Gain,
    /// The part of all traffic that these Services have.
    #[serde(skip)]
    weight: f64,
}

/// One of the [`Gains`], named as its key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum GainKind {
    Past,
    Now,
    Uncounted,
    OptIn,
    ConnectionAge,
    DataPlane,
    MorePods,
}

/// The figures of one Namespace.
#[derive(Debug, Serialize)]
pub struct NamespaceGains {
    pub namespace: String,
    #[serde(flatten)]
    pub gains: Gains,
}

/// The savings against the routing that Kubernetes would use.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct SavingReport {
    /// What the shares rest on.
    #[serde(flatten)]
    pub basis: WeightBasis,
    /// The time that `past` covers. `None` without a history.
    pub past_seconds: Option<f64>,
    /// Whether the present bytes price a part of the past, because no leader knew the bytes then.
    pub past_by_present_bytes: bool,
    pub total: Gains,
    /// Those with any figure, the largest first.
    pub namespaces: Vec<NamespaceGains>,
    /// The `namespace/name` of the Services that add to each figure.
    #[serde(skip)]
    services: BTreeMap<GainKind, BTreeSet<Box<str>>>,
}

/// The part of one Service.
struct Entry {
    name: Arc<str>,
    credit: Credit,
    prospect: Option<Prospect>,
}

impl SavingReport {
    /// Whether the Service `namespace/name` adds to the figures of this `kind`.
    pub fn counts(&self, kind: GainKind, service: &str) -> bool {
        let services = self.services.get(&kind);
        services.is_some_and(|it| it.contains(service))
    }

    /// For a replica, which has no plan. Each Service comes with its rows and its credit.
    pub fn of_replica(
        survey: &Survey<'_>,
        services: &[(&[ServiceRow], Credit)],
        history: Option<&SavingHistory>,
    ) -> Self {
        let entries = services.iter().filter_map(|(rows, credit)| {
            let row = ServiceRow::main(*rows)?;
            Some(Entry {
                name: row.key().into(),
                credit: *credit,
                prospect: work::after_loop(survey, row),
            })
        });
        let sizes = sizes(services.iter().flat_map(|(rows, _)| *rows));
        Self::new(survey, &sizes, entries, history, &Filter::default())
    }

    /// For the `choices` of the Services that the `filter` selects.
    pub(super) fn of_plan(
        survey: &Survey<'_>,
        sizes: &Sizes,
        choices: &[Choice],
        history: Option<&SavingHistory>,
        filter: &Filter,
    ) -> Self {
        let entries = choices.iter().map(|choice| Entry {
            name: choice.service.clone(),
            credit: choice.credit,
            prospect: work::after_plan(survey, choice),
        });
        Self::new(survey, sizes, entries, history, filter)
    }

    fn new(
        survey: &Survey<'_>,
        sizes: &Sizes,
        entries: impl Iterator<Item = Entry>,
        history: Option<&SavingHistory>,
        filter: &Filter,
    ) -> Self {
        let mut report = Self {
            basis: sizes.basis,
            past_seconds: history.map(|it| it.seconds),
            ..Self::default()
        };
        let empty = Gains {
            past: history.map(|_| Gain::default()),
            ..Gains::default()
        };
        let mut namespaces: BTreeMap<String, Gains> = BTreeMap::new();
        report.total = empty;
        let mut add = |service: &str, mut gains: Gains| {
            let namespace = namespaces.entry(split(service).0.to_owned());
            namespace.or_insert(empty).add(&gains);
            report.total.add(&gains);
            for (kind, _) in gains.all().filter(|(_, gain)| gain.is_any()) {
                report
                    .services
                    .entry(kind)
                    .or_default()
                    .insert(service.into());
            }
        };

        for entry in entries {
            add(&entry.name, entry.gains(survey, sizes.share(&entry.name)));
        }
        // A deleted Service has no share any more, but its dollars still count.
        if let Some(history) = history {
            for (name, past) in &history.services {
                if !filter.selects(survey.cluster, name) {
                    continue;
                }
                let mut dollars = past.monthly_dollars;
                if past.unpriced_share != 0.0
                    && let Some(all) = cost_of_all_bytes(survey, name)
                {
                    *dollars.get_or_insert_default() += all * past.unpriced_share;
                    report.past_by_present_bytes = true;
                }
                let past = Some(Gain {
                    in_zone: sizes.share(name) * past.share / history.seconds,
                    dollars: dollars.map(|it| it / Price::SECONDS_PER_MONTH),
                });
                add(name, Gains { past, ..empty });
            }
        }

        namespaces.retain(|_, gains| gains.has_any());
        let mut namespaces = Vec::from_iter(namespaces);
        namespaces.sort_by(|(_, one), (_, other)| other.weight.total_cmp(&one.weight));
        for (namespace, gains) in namespaces {
            let gains = gains.of_own_traffic();
            report.namespaces.push(NamespaceGains { namespace, gains });
        }
        report
    }
}

/// The dollars a month if all bytes of the Service crossed zones. `None` if they are free.
pub(super) fn cost_of_all_bytes(survey: &Survey<'_>, service: &str) -> Option<f64> {
    let bytes = survey.traffic?.bytes(service)?;
    let price = Price(bytes.report.price_per_gb);
    if price.per_gb() == 0.0 {
        return None;
    }
    Some(price.monthly(bytes.served))
}

impl Entry {
    /// As parts of all traffic, of which the Service has this `weight`.
    fn gains(&self, survey: &Survey<'_>, weight: f64) -> Gains {
        let all = cost_of_all_bytes(survey, &self.name);
        let mut gains = Gains {
            now: Gain {
                in_zone: weight * self.credit.in_zone,
                dollars: all.and(self.credit.monthly_dollars),
            },
            uncounted: Gain {
                in_zone: weight * self.credit.uncounted,
                dollars: all.map(|it| it * self.credit.uncounted),
            },
            weight,
            ..Gains::default()
        };
        if let Some((work, share)) = self.prospect {
            let gain = match work {
                Work::OptIn => &mut gains.opt_in,
                Work::ConnectionAge => &mut gains.connection_age,
                Work::DataPlane => &mut gains.data_plane,
                Work::MorePods => &mut gains.more_pods,
            };
            gain.in_zone = weight * share;
            gain.dollars = all.map(|it| it * share);
        }
        gains
    }
}

impl Gain {
    /// Whether it is neither zero nor a rounding error.
    pub fn is_any(self) -> bool {
        self.in_zone.abs() > 1e-9 || self.dollars.is_some_and(|it| it.abs() > 1e-9)
    }
}

impl AddAssign for Gain {
    /// The sum has dollars if either part has some.
    fn add_assign(&mut self, other: Self) {
        self.in_zone += other.in_zone;
        if let Some(dollars) = other.dollars {
            *self.dollars.get_or_insert_default() += dollars;
        }
    }
}

fn is_nothing(gain: &Gain) -> bool {
    !gain.is_any()
}

impl Gains {
    fn all(&mut self) -> impl Iterator<Item = (GainKind, &mut Gain)> {
        let always = [
            (GainKind::Now, &mut self.now),
            (GainKind::Uncounted, &mut self.uncounted),
            (GainKind::OptIn, &mut self.opt_in),
            (GainKind::ConnectionAge, &mut self.connection_age),
            (GainKind::DataPlane, &mut self.data_plane),
            (GainKind::MorePods, &mut self.more_pods),
        ];
        let past = self.past.as_mut().map(|it| (GainKind::Past, it));
        always.into_iter().chain(past)
    }

    fn add(&mut self, other: &Self) {
        self.weight += other.weight;
        for ((_, sum), (_, part)) in self.all().zip({ *other }.all()) {
            *sum += *part;
        }
    }

    fn has_any(mut self) -> bool {
        self.all().any(|(_, gain)| gain.is_any())
    }

    /// Turns the parts of all traffic into parts of the traffic of these Services.
    fn of_own_traffic(mut self) -> Self {
        let weight = self.weight;
        if weight > 0.0 {
            for (_, gain) in self.all() {
                gain.in_zone /= weight;
            }
        }
        self
    }
}
