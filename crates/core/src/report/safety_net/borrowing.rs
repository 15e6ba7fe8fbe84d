//! Reads from the stored hints which zone borrows pods, whoever wrote them.
//!
//! The estimate comes from what the load loop has stored, because samples show only the load with
//! the help. Example: the traffic needs 4.5 pods at 80 % of their CPU, which is 3.6 full pods. A
//! zone that sends a third of it and has one pod would have needed 120 % of that pod.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::cluster::need::RESERVE;
use crate::cluster::slice::{EndpointRecord, SliceRecord};
use crate::decide::Snapshot;
use crate::decide::policy::{Net, Policy};
use crate::decide::removal::is_hinted_elsewhere;
use crate::decide::safety_net::is_split_by_isolation;
use crate::decide::traffic::by_port;
use crate::planner::counts::ratio;
use crate::planner::kube_proxy::RoutedEndpoint;
use crate::settings::Settings;
use crate::words::{count, share, short_list};

/// Of the zones that borrow, the one whose own pods would be fullest without that.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Borrowing {
    /// The zone's name.
    pub zone: Arc<str>,
    /// Its own ready pods.
    pub pods: usize,
    /// The pods of other zones that serve it.
    pub borrowed: usize,
    /// The zones of those pods.
    pub from: Vec<Arc<str>>,
    /// False if a fixed spread or an isolation asks for the hints.
    pub rescue: bool,
    /// When the rescue began, in RFC 3339. `None` unless a replica saw that.
    pub since: Option<String>,
    /// All but the time, as sentences.
    pub message: String,
}

impl Borrowing {
    /// `None` unless the safety net protects the Service `namespace/name`, and a zone borrows.
    pub fn of(snapshot: &Snapshot<'_>, name: &str, settings: &Settings) -> Option<Self> {
        let all = &snapshot.service()?.slices;
        let is_lent = |it: &EndpointRecord| it.ready && is_hinted_elsewhere(it);
        let first = all.iter().find(|it| it.endpoints.iter().any(is_lent))?;
        let policy = Policy::of(snapshot, name, settings);
        let net = policy.net?;
        let mark = policy.headroom?.mark;
        let has_fixed_spread = policy.spread > 0;
        let capacity = snapshot.capacity();
        let weights = policy.params()?.zones(capacity).weights;

        let mut slices: Vec<&SliceRecord> = all.iter().map(Arc::as_ref).collect();
        slices.retain(|slice| slice.address_type == first.address_type);
        let ports = by_port(snapshot, &slices, &weights);
        let (pods, zone) = ports.iter().find_map(|port| {
            let pods = Pods::new(&port.endpoints, &weights);
            let zone = pods.neediest_borrower()?;
            Some((pods, zone))
        })?;

        let name_of = |zone: usize| capacity.capacity.zones[zone].name.clone();
        let lenders: BTreeSet<usize> = pods.lent_to(zone).collect();
        let mut borrowing = Self {
            zone: name_of(zone),
            pods: pods.by_zone[zone],
            borrowed: pods.lent_to(zone).count(),
            from: lenders.into_iter().map(name_of).collect(),
            rescue: !has_fixed_spread && !is_split_by_isolation(snapshot, &slices),
            since: None,
            message: String::new(),
        };

        let mut sentences = vec![borrowing.about_pods(pods.endpoints.len())];
        if has_fixed_spread {
            sentences.push("zonewise.dev/spread is set.".into());
        } else if !borrowing.rescue {
            sentences.push("A zone is isolated.".into());
        } else if net == Net::Measured
            && let Some(need) = snapshot.tuning().need
        {
            let of_mark = need.pods() / RESERVE * pods.share_without_help(zone);
            let has_target = snapshot.cpu_target(name).is_some();
            sentences.extend(borrowing.estimate(of_mark, mark, has_target));
        }
        let others: Vec<_> = pods
            .borrowers()
            .filter(|it| *it != zone)
            .map(name_of)
            .collect();
        if !others.is_empty() {
            sentences.push(format!("Pods are also lent to {}.", short_list(&others)));
        }
        borrowing.message = sentences.join(" ");
        Some(borrowing)
    }

    fn about_pods(&self, all: usize) -> String {
        format!(
            "{} has {} of {}, and borrows {} from {}.",
            self.zone,
            self.pods,
            count(all, "pod"),
            self.borrowed,
            short_list(&self.from)
        )
    }

    /// `None` if the stored need does not explain the help, as during a spread for busy pods.
    fn estimate(&self, of_mark: f64, mark: f64, has_target: bool) -> Option<String> {
        if of_mark <= 1.0 {
            return None;
        }
        let pod = if self.pods == 1 {
            "Its pod"
        } else {
            "Each of its pods"
        };
        // A need counts a pod as one core until it has shown threads, so this can't say "limit".
        let (figure, whole) = if has_target {
            (of_mark, "its CPU target")
        } else {
            (of_mark * mark, "the CPU that it can use")
        };
        // Steps of five points claim no more precision than the need has.
        let figure = share(Some((figure * 20.0).round() / 20.0));
        Some(format!(
            "{pod} would have needed about {figure} of {whole}."
        ))
    }
}

/// The ready pods behind one port, and the zones' demand.
struct Pods<'a> {
    endpoints: &'a [RoutedEndpoint],
    weights: &'a [u64],
    by_zone: Vec<usize>,
}

impl<'a> Pods<'a> {
    fn new(endpoints: &'a [RoutedEndpoint], weights: &'a [u64]) -> Self {
        let mut by_zone = vec![0; weights.len()];
        for zone in endpoints.iter().filter_map(|pod| pod.zone) {
            by_zone[zone] += 1;
        }
        Self {
            endpoints,
            weights,
            by_zone,
        }
    }

    /// The zone of each pod that serves `zone` from elsewhere.
    fn lent_to(&self, zone: usize) -> impl Iterator<Item = usize> {
        let serving = self
            .endpoints
            .iter()
            .filter(move |pod| pod.hints.contains(&zone));
        serving
            .filter_map(|pod| pod.zone)
            .filter(move |own| *own != zone)
    }

    fn borrowers(&self) -> impl Iterator<Item = usize> {
        (0..self.weights.len()).filter(|zone| self.lent_to(*zone).next().is_some())
    }

    fn neediest_borrower(&self) -> Option<usize> {
        let shares = self
            .borrowers()
            .map(|zone| (zone, self.share_without_help(zone)));
        let (zone, _) = shares.max_by(|(_, one), (_, other)| one.total_cmp(other))?;
        Some(zone)
    }

    /// The share of all traffic that a pod of `zone` gets under Kubernetes' hints; 0 without one.
    fn share_without_help(&self, zone: usize) -> f64 {
        if self.by_zone[zone] == 0 {
            return 0.0;
        }
        let total = self.weights.iter().sum();
        let each = |weight, pods: usize| ratio(weight, total) * ratio(1, pods as u64);
        let mut received = each(self.weights[zone], self.by_zone[zone]);
        // A zone without pods uses all of them.
        for (weight, pods) in self.weights.iter().zip(&self.by_zone) {
            if *pods == 0 {
                received += each(*weight, self.endpoints.len());
            }
        }
        received
    }
}
