//! Reads from the stored hints which zone borrows pods, whoever wrote them.
//!
//! The figure comes from the last measurement before the help. Example: a zone's two pods used 60 %
//! of their CPU. The one that is left would have needed 120 %.
//!
//! The figure takes all CPU use for traffic. It is too low in a surge, because the sample includes
//! the time before. It is too high for traffic that ignores hints, and can be wrong if a zone has
//! no pods.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zonewise_hints::cluster::records::slice::{EndpointRecord, SliceRecord};
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::input::same_zone::is_hinted_elsewhere;
use zonewise_hints::decide::input::traffic::by_port;
use zonewise_hints::decide::pipeline::safety_net::is_split_by_isolation;
use zonewise_hints::decide::policy::Policy;
use zonewise_hints::planner::counts::fractions;
use zonewise_hints::settings::Settings;
use zonewise_hints::words::{count, share, short_list};

use super::pods::Pods;
use crate::state::net_reading::{NetReading, Scale};

/// A figure is withdrawn once newer samples differ from it by more than this fraction.
const TOLERANCE: f64 = 0.1;

/// Why a zone borrows.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum BorrowingCause {
    FixedSpread,
    Isolation,
    /// By the newest measurement, every pod would be under the target without the help.
    Precaution,
    /// By that measurement, a pod would be beyond the target.
    Shortage,
    #[default]
    Unmeasured,
}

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
    /// False if a fixed spread or an isolation asks for the hints, or if the pods have headroom without them.
    pub rescue: bool,
    /// When the rescue began, in RFC 3339. `None` unless a replica saw that.
    pub since: Option<String>,
    /// All but the time, as sentences.
    pub message: String,
    /// The figure of the message before it is rounded, where 1 is 100 %.
    #[serde(skip)]
    pub would_need: Option<f64>,
    #[serde(skip)]
    pub(super) cause: BorrowingCause,
}

impl Borrowing {
    /// `None` unless the safety net protects the Service `namespace/name`, and a zone borrows.
    pub fn of(
        snapshot: &Snapshot<'_>,
        name: &str,
        settings: &Settings,
        reading: &NetReading,
    ) -> Option<Self> {
        let all = &snapshot.service()?.slices;
        let is_lent = |it: &EndpointRecord| it.is_ready() && is_hinted_elsewhere(it);
        let first = all.iter().find(|it| it.endpoints.iter().any(is_lent))?;
        let policy = Policy::of(snapshot, name, settings);
        policy.net?;
        let has_fixed_spread = policy.spread > 0;
        let capacity = snapshot.capacity();
        let weights = policy.params()?.zones(capacity).weights;

        let mut slices: Vec<&SliceRecord> = all.iter().map(Arc::as_ref).collect();
        slices.retain(|slice| slice.address_type == first.address_type);
        let ports = by_port(snapshot, &slices, &weights);
        let zones = &capacity.capacity.zones;
        let mut by_port = ports.iter().map(|port| Pods::new(port, zones));
        let pods = by_port.find(|pods| pods.borrowers().next().is_some())?;

        let newest = reading.newest.as_ref().filter(|it| pods.are_covered_by(it));
        let loads = if let Some(demand) = newest {
            pods.measured_without_help(demand)
        } else {
            pods.without_help(&fractions(&weights))
        };
        let zone = pods
            .borrowers()
            .max_by(|one, other| loads[*one].total_cmp(&loads[*other]))?;
        let cause = match newest {
            _ if has_fixed_spread => BorrowingCause::FixedSpread,
            _ if is_split_by_isolation(snapshot, &slices) => BorrowingCause::Isolation,
            Some(demand) if loads.iter().all(|load| *load < demand.target) => {
                BorrowingCause::Precaution
            }
            Some(_) => BorrowingCause::Shortage,
            None => BorrowingCause::Unmeasured,
        };

        let name_of = |zone: usize| zones[zone].name.clone();
        let lenders: BTreeSet<usize> = pods.lent_to(zone).collect();
        let mut borrowing = Self {
            zone: name_of(zone),
            pods: pods.by_zone[zone],
            borrowed: pods.lent_to(zone).count(),
            from: lenders.into_iter().map(name_of).collect(),
            rescue: matches!(cause, BorrowingCause::Shortage | BorrowingCause::Unmeasured),
            since: None,
            message: String::new(),
            would_need: None,
            cause,
        };

        let mut sentences = vec![borrowing.about_pods(pods.count())];
        match cause {
            BorrowingCause::FixedSpread => sentences.push("zonewise.dev/spread is set.".into()),
            BorrowingCause::Isolation => sentences.push("A zone is isolated.".into()),
            BorrowingCause::Precaution => {
                let text = "At the measured load, the pods would have headroom without borrowing.";
                sentences.push(text.into());
            }
            BorrowingCause::Shortage => {
                borrowing.would_need = would_need(&pods, zone, reading);
                sentences.extend(borrowing.about_need(reading));
            }
            BorrowingCause::Unmeasured => {}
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

    fn about_need(&self, reading: &NetReading) -> Option<String> {
        let demand = reading.before_help.as_ref()?;
        let subject = match (&reading.sidecar, self.pods) {
            (Some(name), _) if demand.scale == Scale::Capacity => {
                format!("The container {name} there")
            }
            (_, 1) => "Its pod".to_owned(),
            _ => "Each of its pods".to_owned(),
        };
        let whole = match demand.scale {
            Scale::Capacity => "the CPU that it can use",
            Scale::OneCore => "one core",
            Scale::Target => "its CPU target",
        };
        let more = if demand.is_lower_bound {
            ", or more"
        } else {
            ""
        };
        // Steps of five points claim no more precision than one sample has.
        let figure = share(Some((self.would_need? * 20.0).round() / 20.0));
        Some(format!(
            "{subject} would have needed about {figure} of {whole}{more}."
        ))
    }
}

/// What a pod of `zone` would have needed without the help. `None` if the measurement from before
/// the help does not explain it, or no longer fits the traffic.
fn would_need(pods: &Pods<'_>, zone: usize, reading: &NetReading) -> Option<f64> {
    let before = reading.before_help.as_ref()?;
    let newest = reading.newest.as_ref()?;
    if !pods.are_covered_by(before) {
        return None;
    }
    let load = pods.measured_without_help(before)[zone];
    let difference = (pods.measured_without_help(newest)[zone] - load).abs();
    if load < before.target || before.scale != newest.scale || difference > TOLERANCE * load {
        return None;
    }
    Some(load)
}
