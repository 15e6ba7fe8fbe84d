//! Tries the loss of a pod and of a node in each zone, with and without the safety net.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::decide::input::dead_pods::DeadPods;
use zonewise_hints::decide::input::same_zone::with_kubernetes_hints;
use zonewise_hints::decide::policy::headroom::NET_TARGET;
use zonewise_hints::decide::{Snapshot, decide_all};
use zonewise_hints::planner::counts::ROUNDING;
use zonewise_hints::settings::Settings;
use zonewise_load::{Silence, pods};

use super::demand::{Container, Demand, Routes};
use super::history::{Peaks, Week};
use super::outlook::{Outlook, Protection};
use super::{FULL, LossForecast, NoForecast, Risk};

/// A covered Service, after the load loop has seen its sample.
pub(super) struct Losses<'a> {
    pub name: &'a Arc<str>,
    pub snapshot: Snapshot<'a>,
    pub settings: &'a Settings,
    pub demand: &'a Demand,
}

/// The loss of one pod in a zone. The figures are those of the fullest pod.
struct Loss {
    zone: Arc<str>,
    /// Under Kubernetes' hints.
    routes: Routes,
    alone: f64,
    /// Under the hints that zonewise decides.
    helped: f64,
    lends_for_thread: bool,
}

impl Losses<'_> {
    pub(super) fn forecast(
        &self,
        outlook: &Outlook,
        week: Option<&Week>,
    ) -> Result<LossForecast, NoForecast> {
        let unprotected = match &outlook.protection {
            Protection::Possible => None,
            Protection::Prevented(why) => Some(why.clone()),
            Protection::IgnoredHints => return Err(NoForecast::Routing),
        };
        let is_protected = unprotected.is_none();
        let zones = ZonePods::all(&self.snapshot);
        let dead = dead_pods(&self.snapshot);
        let losses = self.lose_a_pod_in_each(&zones, &dead, is_protected)?;
        // Of equal losses, the last one is named.
        let mut worst = losses.first().ok_or(Silence::UncountedZone)?;
        for loss in &losses {
            if loss.alone > worst.alone - ROUNDING {
                worst = loss;
            }
        }
        let helped = losses.iter().map(|it| it.helped).fold(0.0, f64::max);

        // The figures so far take pods with the same hints for equal. But a loss relieves no pod,
        // and no hints move what one pod does on top of its peers.
        let demand = self.demand;
        let if_pod_lost = demand.fullest.max(worst.alone);
        let mut with_net = helped;
        if demand.has_hot_pod || helped > worst.alone - ROUNDING {
            with_net = with_net.max(demand.fullest);
        }
        let at_peak = |peaks| self.at_peak(&losses, peaks).max(if_pod_lost);
        let borrows_now = is_protected && differs_from_fallback(&self.decided(&self.snapshot));
        let lends_now = borrows_now && self.fills_only_a_thread(|it| it.most_cores);
        Ok(LossForecast {
            service: self.name.clone(),
            pods: ZonePods::counts(&zones),
            fullest_now: demand.fullest,
            if_pod_lost,
            if_pod_lost_at_peak: week.map(|it| at_peak(&it.usual)),
            if_pod_lost_at_highest_peak: week.map(|it| at_peak(&it.highest)),
            if_node_lost: self
                .if_node_lost(&zones, &dead)
                .map(|it| it.max(if_pod_lost)),
            lost_in: worst.zone.clone(),
            with_net,
            risk: risk(if_pod_lost, is_protected, helped, with_net),
            has_traffic_caveat: !outlook.traffic_caveats.is_empty(),
            borrows_now,
            borrows_already: differs_from_fallback(&self.snapshot),
            capacity_assumed: demand.is_capacity_assumed,
            unprotected,
            lends_for_thread: lends_now || losses.iter().any(|it| it.lends_for_thread),
        })
    }

    fn lose_a_pod_in_each(
        &self,
        zones: &[ZonePods],
        dead: &BTreeSet<PodId>,
        is_protected: bool,
    ) -> Result<Vec<Loss>, Silence> {
        let mut losses = Vec::new();
        for zone in zones {
            // The loss of a pod that counts as dead would change no forecast.
            let Some(&pod) = zone.pods.iter().max_by_key(|pod| !dead.contains(pod)) else {
                continue;
            };
            let sent = without_pods(&self.snapshot, &[pod]);
            let routes = Routes::of(&sent, self.settings)?;
            let stored = if is_protected {
                self.decided(&sent)
            } else {
                sent
            };
            losses.push(Loss {
                zone: zone.name.clone(),
                alone: routes.fullest(self.demand),
                helped: Routes::of(&stored, self.settings)?.fullest(self.demand),
                lends_for_thread: differs_from_fallback(&stored)
                    && self.fills_only_a_thread(|it| routes.cores(it)),
                routes,
            });
        }
        Ok(losses)
    }

    /// The worst of the `losses` under Kubernetes' hints, once the traffic has grown to the `peaks`.
    fn at_peak(&self, losses: &[Loss], peaks: &Peaks) -> f64 {
        self.demand.highest(|container| {
            let peak = peaks.cores(container);
            let cores = losses
                .iter()
                .map(|it| it.routes.cores_at_peak(container, peak));
            cores.fold(peak, f64::max) / container.capacity
        })
    }

    /// The worst loss of a node with several pods. `None` if that leaves no pod.
    fn if_node_lost(&self, zones: &[ZonePods], dead: &BTreeSet<PodId>) -> Option<f64> {
        let alive = |pods: &[PodId]| pods.iter().filter(|pod| !dead.contains(pod)).count();
        let mut worst: f64 = 0.0;
        for zone in zones {
            if let Some(pods) = zone.by_node.values().max_by_key(|pods| alive(pods))
                && pods.len() > 1
            {
                let routes = Routes::of(&without_pods(&self.snapshot, pods), self.settings).ok()?;
                worst = worst.max(routes.fullest(self.demand));
            }
        }
        Some(worst)
    }

    /// Whether these `cores` leave headroom, except by the rule for one thread.
    fn fills_only_a_thread(&self, cores: impl Fn(&Container) -> f64) -> bool {
        let shown = self.demand.highest(|it| cores(it) / it.capacity);
        let counted = self.demand.highest(|it| cores(it) / it.counted_capacity);
        shown < NET_TARGET && counted > shown + ROUNDING
    }

    /// The Service with the hints that zonewise gives it, and else with those of Kubernetes.
    fn decided<'a>(&self, snapshot: &Snapshot<'a>) -> Snapshot<'a> {
        let decisions = decide_all(snapshot, Some(self.name), self.settings);
        let mut planned = Vec::new();
        for (slice, decision) in snapshot.slices().zip(decisions) {
            planned.push(Arc::new(decision.apply(&with_kubernetes_hints(slice))));
        }
        snapshot.with_slices(planned)
    }
}

/// `helped` is like `with_net`, without what one pod does on top of its peers.
fn risk(if_pod_lost: f64, is_protected: bool, helped: f64, with_net: f64) -> Risk {
    if if_pod_lost < FULL {
        Risk::None
    } else if !is_protected {
        Risk::Unprotected
    } else if helped >= FULL {
        Risk::NeedsPods
    } else if with_net >= FULL {
        Risk::HotPod
    } else {
        Risk::NeedsNet
    }
}

/// The ready pods of one zone.
#[derive(Default)]
pub(super) struct ZonePods {
    name: Arc<str>,
    pods: Vec<PodId>,
    by_node: BTreeMap<NameHash, Vec<PodId>>,
}

impl ZonePods {
    pub(super) fn all(snapshot: &Snapshot<'_>) -> Vec<Self> {
        let zones = snapshot.capacity().capacity.zones.iter();
        let zones = zones.map(|zone| Self {
            name: zone.name.clone(),
            ..Self::default()
        });
        let mut zones: Vec<Self> = zones.collect();
        for (pod, endpoint) in pods(snapshot) {
            if endpoint.is_ready()
                && let Some(zone) = snapshot.zone_of(endpoint).counted()
            {
                let zone = &mut zones[usize::from(zone)];
                zone.pods.push(pod);
                if let Some(node) = endpoint.node {
                    zone.by_node.entry(node).or_default().push(pod);
                }
            }
        }
        zones
    }

    pub(super) fn any_pod(&self) -> Option<PodId> {
        self.pods.first().copied()
    }

    pub(super) fn counts(zones: &[Self]) -> BTreeMap<Arc<str>, usize> {
        let counts = zones.iter().map(|it| (it.name.clone(), it.pods.len()));
        counts.collect()
    }
}

fn dead_pods(snapshot: &Snapshot<'_>) -> BTreeSet<PodId> {
    let slices: Vec<&SliceRecord> = snapshot.slices().map(Arc::as_ref).collect();
    match DeadPods::among(snapshot, &slices) {
        Some(pods) => pods.dead().filter_map(|it| it.pod).collect(),
        None => BTreeSet::new(),
    }
}

/// The Service as Kubernetes writes it once the `lost` pods are gone.
fn without_pods<'a>(snapshot: &Snapshot<'a>, lost: &[PodId]) -> Snapshot<'a> {
    let mut sent = Vec::new();
    for slice in snapshot.slices() {
        let mut slice = with_kubernetes_hints(slice);
        let all = slice.endpoints.iter();
        let others = all.filter(|it| it.pod.is_none_or(|pod| !lost.contains(&pod)));
        slice.endpoints = others.cloned().collect();
        sent.push(Arc::new(slice));
    }
    snapshot.with_slices(sent)
}

/// Whether a ready endpoint has another hint than Kubernetes would give it, or lacks that one.
fn differs_from_fallback(snapshot: &Snapshot<'_>) -> bool {
    snapshot.slices().any(|slice| {
        let own = with_kubernetes_hints(slice);
        let mut endpoints = own.endpoints.iter().zip(&slice.endpoints);
        endpoints.any(|(own, planned)| own.is_ready() && own.hints != planned.hints)
    })
}
