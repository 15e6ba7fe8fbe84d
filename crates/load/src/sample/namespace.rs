//! Measures the Services of one namespace. Samples come by namespace.

use std::collections::BTreeSet;
use std::hash::BuildHasher as _;
use std::sync::Arc;

use jiff::Timestamp;
use zonewise_hints::cluster::facts::data_plane::Platform;
use zonewise_hints::cluster::metadata::need::Need;
use zonewise_hints::cluster::metadata::pick::Pick;
use zonewise_hints::cluster::metadata::tuning::Tuning;
use zonewise_hints::cluster::metadata::weights::StoredWeights;
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::records::slice::{EndpointRecord, Location};
use zonewise_hints::cluster::split;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::cluster::store::routed::routed_endpoints;
use zonewise_hints::cluster::usage::samples::{Sample, Samples};
use zonewise_hints::decide::input::same_zone::is_hinted_elsewhere;
use zonewise_hints::decide::pipeline::safe_start::would_start;
use zonewise_hints::decide::policy::effective::params_for;
use zonewise_hints::decide::policy::headroom::{
    Headroom, MAX_RAISED, NET_TARGET, cached_ready_pods,
};
use zonewise_hints::decide::policy::{
    Net, PlanParams, Policy, configured_threshold, uses_confirmed,
};
use zonewise_hints::decide::{Snapshot, Verdict, decide_all};
use zonewise_hints::planner::allocation::Threshold;
use zonewise_hints::planner::capacity::Zone;
use zonewise_hints::planner::counts::fractions;
use zonewise_hints::settings::Settings;

use super::measurement::{
    self, Counted, MARGIN, Measurement, PodLoads, measure_routing, planned_overloads,
};
use super::pods::{PodHistory, is_small_change};
use super::routing::{Routing, has_twin_zones};
use super::sampling::{Moment, current_samples, is_current, without_canaries};
use super::shares::{NEAR, learned_weights, normalize};
use super::silence::Silence;
use crate::state::failing::{FailingZone, ZoneWatch};

/// The samples of a namespace, ready to measure its Services.
#[derive(Debug)]
pub struct NamespaceLoad<'a> {
    pub(crate) cluster: &'a Cluster,
    pub(super) settings: &'a Settings,
    pub samples: &'a Samples,
    zones: Option<&'a ZoneWatch>,
    platform: Platform,
}

/// A Service as it is in the cache.
pub struct CachedService<'a> {
    load: &'a NamespaceLoad<'a>,
    name: &'a str,
    pub now: Timestamp,
    pub snapshot: Snapshot<'a>,
    pub stored: Option<StoredWeights>,
    params: Option<PlanParams>,
    /// The parameters if no weights were stored.
    starting_params: Option<PlanParams>,
    /// Each zone's share of the weights that the Service is planned with.
    pub present: Vec<f64>,
    /// Each zone's share of the weights that apply without the loop. Under the safety net, those are its share of the pods,
    /// which Kubernetes' hints suit.
    pub starting: Vec<f64>,
    routings: Result<Vec<Routing>, Silence>,
    /// Set if the Service is under the safety net.
    pub net: Option<Net>,
    /// Whether the net may replace the Overlap of its Namespace, or has.
    pub allows_handover: bool,
    /// Whether its hints are those of the first step from equal hints.
    pub is_at_first_step: bool,
    /// Whether the statement of several threads applies. The leader lifts one that looks false.
    pub states_threads: bool,
}

impl<'a> NamespaceLoad<'a> {
    pub fn new(cluster: &'a Cluster, settings: &'a Settings, samples: &'a Samples) -> Self {
        Self {
            cluster,
            settings,
            samples,
            zones: None,
            platform: Platform::default(),
        }
    }

    /// Keeps new weights from sending more traffic into the zones that fail.
    #[must_use]
    pub fn avoiding(self, zones: &'a ZoneWatch) -> Self {
        let zones = Some(zones);
        Self { zones, ..self }
    }

    /// Keeps the safety net from helping where this `platform` would reset connections.
    #[must_use]
    pub fn on(self, platform: Platform) -> Self {
        Self { platform, ..self }
    }

    /// Measures the Service `namespace/name` from one sample, under its stored hints, whichever program wrote them.
    ///
    /// # Errors
    /// A [`Silence`] says why the samples can't be used.
    pub fn measure(&self, name: &str, moment: Moment) -> Measurement {
        let service = self.service(name, moment.now);
        // Terminating pods distort a sample. The loop corrects that in later windows, but here there are none.
        let terminating = service.endpoints().filter(|it| it.terminating).count();
        let running = service
            .endpoints()
            .filter(|it| it.is_ready() || it.terminating);
        if !is_small_change(terminating, running.count()) && service.routings.is_ok() {
            return Err(Silence::Rollout);
        }
        let history = PodHistory::default();
        Ok(service.pod_loads(moment.steady_since, &history)?.fit)
    }

    pub fn service(&'a self, name: &'a str, now: Timestamp) -> CachedService<'a> {
        let mut snapshot = Snapshot::take(self.cluster, Some(name));
        let stored = snapshot.service().and_then(|state| state.stored_weights());
        let params = params_for(&snapshot, name, self.settings);
        let policy = Policy::of(&snapshot, name, self.settings);
        let mut starting_params = match stored {
            // The stored value is also the Service's place, which does not end with its weights.
            Some(_) if policy.pick == Some(Pick::Placed) => {
                params_for(&snapshot.placed().with_stored(None), name, self.settings)
            }
            Some(_) => params_for(&snapshot.with_stored(None), name, self.settings),
            None => params.clone(),
        };
        // Overlap can stand in for another heuristic, which the stored value alone shows.
        if let (Some(starting), Some(params)) = (&mut starting_params, &params) {
            starting.heuristic = params.heuristic;
        }
        if policy.has_one_ceiling(self.settings) {
            snapshot = snapshot.across_regions();
        }
        let net = policy.net;
        let mut starting = shares(&snapshot, starting_params.as_ref());
        if net.is_some()
            && let Some(pods) = shares_of_pods(&snapshot)
        {
            starting = pods;
        }
        CachedService {
            load: self,
            net,
            allows_handover: policy.allows_handover,
            is_at_first_step: policy.is_at_first_step(&snapshot),
            states_threads: snapshot.states_threads(),
            name,
            now,
            stored,
            present: shares(&snapshot, params.as_ref()),
            starting,
            params,
            starting_params,
            routings: Routing::all(&snapshot),
            snapshot,
        }
    }
}

/// Each zone's share of the weights in `params`. Capacity applies if there are none, or all are zero.
fn shares(snapshot: &Snapshot<'_>, params: Option<&PlanParams>) -> Vec<f64> {
    let capacity = snapshot.capacity();
    let own = params.map(|params| params.zones(capacity).weights);
    match &own {
        Some(own) if own.iter().any(|weight| *weight > 0) => fractions(own),
        _ => fractions(&capacity.weights),
    }
}

/// Each zone's share of the ready endpoints; `None` without any.
fn shares_of_pods(snapshot: &Snapshot<'_>) -> Option<Vec<f64>> {
    let mut pods = vec![0.0; snapshot.capacity().weights.len()];
    for endpoint in routed_endpoints(snapshot.service()?) {
        if endpoint.is_ready()
            && let Some(zone) = snapshot.zone_of(endpoint).counted()
        {
            pods[usize::from(zone)] += 1.0;
        }
    }
    if !pods.iter().any(|count| *count > 0.0) {
        return None;
    }
    Some(normalize(pods.into_iter()))
}

impl<'a> CachedService<'a> {
    /// Measures by the routing that explains the samples best: the clients of a dual-stack Service
    /// mostly use one address type. A sample must begin at `since` or later.
    pub fn pod_loads(
        &self,
        since: Option<Timestamp>,
        history: &PodHistory,
    ) -> Result<PodLoads<'_>, Silence> {
        let routings = self.routings.as_ref().map_err(Clone::clone)?;
        let moment = Moment {
            now: self.now,
            steady_since: since,
        };
        let capacity = self.snapshot.capacity();
        let counted = match self.net {
            Some(_) => Counted::All,
            None => Counted::Typical,
        };
        let samples = self.samples();
        let results = routings.iter().map(|routing| {
            let mut current = current_samples(routing, samples, moment, history)?;
            if counted == Counted::Typical {
                current = without_canaries(routing, &current);
            }
            measure_routing(routing, capacity, &self.present, &current, samples, counted)
        });
        let error = |result: &Result<PodLoads<'_>, Silence>| match result {
            Ok(pod_loads) => pod_loads.error,
            Err(_) => f64::INFINITY,
        };
        let best = results.min_by(|one, other| error(one).total_cmp(&error(other)));
        best.unwrap_or(Err(Silence::NoEndpoints))
    }

    /// The sample of a pod, unless it is stale or impossible.
    pub fn current_sample(&self, pod: PodId) -> Option<&'a Sample> {
        let sample = self.load.samples.possible(pod);
        sample.filter(|sample| is_current(sample, self.now))
    }

    /// Differs if the starting weights come from other annotations. `None` unless the loop may
    /// store weights.
    pub(crate) fn config_hash(&self) -> Option<u64> {
        let params = self.starting_params.as_ref()?;
        // Any value of the leader would replace the start that the webhook is about to store.
        if !params.learns() || self.awaits_start() {
            return None;
        }
        Some(self.hash_of(params))
    }

    /// The same for a Service whose busy pods would make Overlap stand in for its heuristic.
    pub(crate) fn config_hash_for_relief(&self) -> Option<u64> {
        let params = self.starting_params.as_ref()?;
        params.allows_relief().then(|| self.hash_of(params))
    }

    /// Whether the loop follows the rules of the safety net. Auto and PreferZone share them,
    /// because they too only need help for a while.
    pub(crate) fn has_net_rules(&self) -> bool {
        let is_relieved = |it: &PlanParams| it.stands_in || it.allows_relief();
        self.net.is_some() || self.params.as_ref().is_some_and(is_relieved)
    }

    /// Whether the data plane would reset open connections when help ends.
    pub(crate) fn would_reset(&self) -> bool {
        let state = self.snapshot.service();
        state.is_some_and(|it| self.load.platform.resets(it).is_some())
    }

    fn hash_of(&self, params: &PlanParams) -> u64 {
        // With callers, the weights are their counts. Those change as pods move, while the annotations stay the same.
        let fixed_weights = match &params.zone_weights {
            Some((_, weights)) if !self.has_callers() => Some(weights),
            _ => None,
        };
        let config = (&params.callers, fixed_weights);
        foldhash::quality::FixedState::default().hash_one(config)
    }

    fn awaits_start(&self) -> bool {
        // The first two conditions only spare a plan.
        self.net.is_none()
            && self
                .params
                .as_ref()
                .is_some_and(|it| it.zone_weights.is_none())
            && would_start(&self.snapshot, self.name, self.load.settings)
    }

    /// Whether the weights follow the load.
    pub(crate) fn learns(&self) -> bool {
        self.params.as_ref().is_some_and(PlanParams::learns)
    }

    pub(crate) fn namespace(&self) -> &str {
        split(self.name).0
    }

    pub(crate) fn zones(&self) -> &[Zone] {
        &self.snapshot.capacity().capacity.zones
    }

    /// The zone with this name, if it fails.
    pub(crate) fn failing(&self, zone: &str) -> Option<&'a FailingZone> {
        let all = self.load.zones?.failing();
        all.iter().find(|failing| *failing.zone == *zone)
    }

    pub(crate) fn zone_number(&self, name: &str) -> Option<usize> {
        self.zones().iter().position(|zone| *zone.name == *name)
    }

    /// Whether the zone's learned share is clearly above its starting share, so that it probably uses the pods of others.
    pub(crate) fn has_borrowed(&self, zone: usize) -> bool {
        if self.net.is_some() && self.keeps_to_own_zones() {
            return false;
        }
        self.is_learned() && self.present[zone] > (1.0 + NEAR) * self.starting[zone]
    }

    pub fn samples(&self) -> &'a Samples {
        self.load.samples
    }

    /// Whether an idle pod may be a spare replica that does not listen.
    pub(crate) fn may_have_spares(&self) -> bool {
        let state = self.snapshot.service();
        state.is_none_or(|it| self.samples().may_have_spares(it))
    }

    /// The endpoints that have a port, ready or not.
    pub fn endpoints(&self) -> impl Iterator<Item = &EndpointRecord> {
        let state = self.snapshot.service().into_iter();
        state.flat_map(|state| routed_endpoints(state))
    }

    pub(crate) fn has_endpoint_in(&self, zone: &str) -> bool {
        let zone = NameHash::of(zone);
        self.endpoints().any(|endpoint| match endpoint.location() {
            Location::Zone(own) => own == zone,
            Location::Node(node) => self.load.cluster.zone_of_node(node) == Some(zone),
            Location::Unknown => false,
        })
    }

    /// Whether kube-proxy follows no hints.
    pub(crate) fn lacks_hints(&self) -> bool {
        self.routings == Err(Silence::NoHints)
    }

    /// Whether kube-proxy has each pod serve just its own zone, as under Kubernetes' hints. Unlike
    /// `removal::has_kubernetes_hints`, this does not ask who manages the slices.
    pub(crate) fn keeps_to_own_zones(&self) -> bool {
        !self.lacks_hints() && !self.endpoints().any(is_hinted_elsewhere)
    }

    /// Whether the safety net has replaced Kubernetes' hints of its own accord, by what it has measured.
    pub(crate) fn is_helped(&self) -> bool {
        let is_asked_for =
            self.fixed_spread() > 0 || !self.snapshot.capacity().isolation.is_empty();
        self.net == Some(Net::Measured) && !self.keeps_to_own_zones() && !is_asked_for
    }

    /// Whether all ready pods run in the same zone.
    pub(crate) fn is_in_one_zone(&self) -> bool {
        let shares = shares_of_pods(&self.snapshot).unwrap_or_default();
        shares.iter().filter(|share| **share > 0.0).count() == 1
    }

    /// Whether help has given two zones the same pods, so that no sample tells their demand apart.
    pub(crate) fn hides_demand(&self) -> bool {
        if self.keeps_to_own_zones() {
            return false;
        }
        let Ok(routings) = &self.routings else {
            return true;
        };
        routings.iter().all(|it| it.peers().count() == 1) || has_twin_zones(&self.snapshot)
    }

    /// The pods to which Overlap's hints give more than the average traffic. Slow pods can have
    /// passed for demand, so the starting weights decide for a pod that is near the average. Weights
    /// can also understate a demand, which then shows in all of the pod's peers.
    pub(crate) fn burdened_pods(&self) -> BTreeSet<PodId> {
        let mut burdened = BTreeSet::new();
        if self.net.is_some() || !self.learns() {
            return burdened;
        }
        for routing in self.routings.iter().flatten() {
            let load_of = |id| Some(self.current_sample(id?)?.load);
            let loads: Vec<_> = routing.pods.iter().map(|pod| load_of(pod.id)).collect();
            let measured = measurement::overloads(routing, &loads, 0.0);
            for (pods, measured) in routing.peers().zip(routing.by_peers(&measured)) {
                if pods.len() > 1 && measured.iter().flatten().all(|it| *it > MARGIN) {
                    burdened.extend(pods.iter().filter_map(|pod| pod.id));
                }
            }
            let present = planned_overloads(routing, &self.present);
            let starting = planned_overloads(routing, &self.starting);
            for ((pod, present), starting) in routing.pods.iter().zip(present).zip(starting) {
                if present > Some(MARGIN) || (present > Some(-MARGIN) && starting > Some(MARGIN)) {
                    burdened.extend(pod.id);
                }
            }
        }
        burdened
    }

    pub(crate) fn ready_pods(&self) -> usize {
        cached_ready_pods(&self.snapshot, self.load.settings)
    }

    /// The threshold that the present pods would have with this need.
    pub(crate) fn threshold_for(&self, need: Need) -> Threshold {
        self.threshold_with(Some(need), self.tuning().spare)
    }

    /// The same with another `spare` percentage.
    pub(crate) fn threshold_with(&self, need: Option<Need>, spare: u8) -> Threshold {
        let configured = self.configured_threshold();
        let headroom = Headroom::new(&self.snapshot, configured, self.net.is_some(), spare);
        need.map_or(configured, |it| headroom.threshold(it, self.ready_pods()))
    }

    /// The stored tuning with another need, and with the threshold to which a target raises.
    pub(crate) fn tuning_with(&self, need: Option<Need>) -> Tuning {
        let mut tuning = Tuning {
            need,
            threshold: 0,
            ..self.tuning()
        };
        if need.is_none() || self.net.is_some() {
            tuning.spare = 0;
        }
        let raised = self.threshold_with(need, 0).min(MAX_RAISED);
        if raised > self.configured_threshold() {
            tuning.threshold = (raised.millionths() / 10_000)
                .try_into()
                .expect("it is at most 200");
        }
        tuning
    }

    /// Whether this `tuning` raises the threshold.
    pub(crate) fn is_raised_by(&self, tuning: Tuning) -> bool {
        self.is_raised_to_target(tuning)
            || self.threshold_with(tuning.need, tuning.spare) > self.configured_threshold()
    }

    /// The same, if a CPU target or the safety net is the cause.
    pub(crate) fn is_raised_to_target(&self, tuning: Tuning) -> bool {
        tuning.threshold > 0
            || (tuning.need.is_some() && self.net.is_some())
            || self.threshold_with(tuning.need, 0) > self.configured_threshold()
    }

    /// The Service's CPU target, or else the share of the capacity that the need counts with.
    pub(crate) fn target_share(&self) -> f64 {
        self.snapshot.cpu_target().unwrap_or(NET_TARGET)
    }

    /// A CPU target is a share of the pods' request, and not of their capacity.
    pub(crate) fn has_cpu_target(&self) -> bool {
        self.snapshot.cpu_target().is_some()
    }

    /// Whether the loop has stored a wider spread than the user asks for.
    pub(crate) fn has_own_spread(&self) -> bool {
        self.tuning().spread > self.fixed_spread()
    }

    /// `zonewise.dev/spread` in percent, or 0.
    pub(crate) fn fixed_spread(&self) -> u8 {
        self.snapshot.fixed_spread()
    }

    /// What is stored beside the weights.
    pub fn tuning(&self) -> Tuning {
        self.snapshot.tuning()
    }

    pub(crate) fn configured_threshold(&self) -> Threshold {
        configured_threshold(&self.snapshot, self.load.settings)
    }

    /// The threshold in force, which the loop may have raised.
    pub(crate) fn threshold(&self) -> Threshold {
        match &self.params {
            Some(params) => params.threshold,
            None => self.load.settings.threshold,
        }
    }

    /// Whether callers or `zone-weights` say where the clients are.
    pub(crate) fn has_given_weights(&self) -> bool {
        let params = self.starting_params.as_ref();
        params.is_some_and(|it| it.zone_weights.is_some() || it.callers.is_some())
    }

    pub(crate) fn has_callers(&self) -> bool {
        self.params
            .as_ref()
            .is_some_and(|params| params.callers.is_some())
    }

    /// Whether the Service is planned with learned weights.
    pub(crate) fn is_learned(&self) -> bool {
        match (&self.params, &self.stored) {
            (Some(params), Some(stored)) => params.has_learned(stored),
            _ => false,
        }
    }

    /// Whether a return to the starting weights has no weights to remove.
    pub(crate) fn has_starting_weights(&self) -> bool {
        !self.is_learned() && self.net != Some(Net::Inherited)
    }

    /// Whether the Service is planned with an earlier capacity, which its load has confirmed.
    pub(crate) fn is_confirmed(&self) -> bool {
        let params = self.params.as_ref();
        params.is_some_and(|params| uses_confirmed(params, &self.snapshot))
    }

    /// Whether the Service is planned with the present capacity.
    pub(crate) fn follows_nodes(&self) -> bool {
        let params = self.params.as_ref();
        params.is_some_and(|it| it.zone_weights.is_none() && it.callers.is_none())
            && !self.is_learned()
    }

    /// The present shares, if they are learned.
    pub(crate) fn learned_shares(&self) -> Option<&[f64]> {
        if self.is_learned() {
            return Some(&self.present);
        }
        None
    }

    /// What to store for these shares, or for the starting weights. Those have no floor, and so no spread. The safety
    /// net starts from Kubernetes' hints, and so from nothing.
    pub(crate) fn to_store(&self, shares: Option<&[f64]>, tuning: Tuning) -> Option<StoredWeights> {
        let Some(shares) = shares else {
            if self.net.is_some() {
                let nothing = self.starting_value()?.with_tuning(Tuning::default());
                return Some(nothing.by_net());
            }
            let weights = match &self.stored {
                Some(stored) if self.is_confirmed() => {
                    StoredWeights::after(Some(stored), self.now, &stored.zones().collect())?
                }
                _ => self.starting_value()?,
            };
            return Some(weights.with_tuning(tuning.without_spread()));
        };
        let capacity = self.snapshot.capacity();
        let weights = learned_weights(shares, capacity, self.stored.as_ref(), self.now)?;
        match self.net {
            Some(_) => Some(weights.with_tuning(tuning).by_net()),
            None => Some(weights.with_tuning(tuning)),
        }
    }

    /// What to store for the starting weights, without a confirmation.
    pub(crate) fn starting_value(&self) -> Option<StoredWeights> {
        let stored = self.stored.as_ref();
        let params = self.starting_params.as_ref()?;
        // Given weights are stored, so that the nodes' guess does not replace them once they are
        // removed. For the capacity, the value is a time without weights.
        match &params.zone_weights {
            Some((_, weights)) if self.has_callers() => {
                StoredWeights::after(stored, self.now, weights)
            }
            Some(_) if self.net.is_none() => {
                let weights = params.zones(self.snapshot.capacity()).weights;
                StoredWeights::confirmed(stored, self.now, self.zones(), &weights)
            }
            _ => StoredWeights::after(stored, self.now, &std::iter::empty().collect()),
        }
    }

    /// The Service with the hints that it would get from these weights, and whether zonewise would set any.
    pub(crate) fn planned_with(&self, stored: StoredWeights) -> (Snapshot<'a>, bool) {
        let snapshot = self.snapshot.with_stored(Some(stored));
        let decisions = decide_all(&snapshot, Some(self.name), self.load.settings);
        let slices = snapshot.slices();
        // The safety net stores only the true demand. If that allows no hints, the even load without them is its help, unless
        // the traffic would leave its region.
        let needs_no_hints = self.net.is_some() && snapshot.capacity().regions().is_none();
        let has_plan = needs_no_hints || decisions.iter().any(|it| it.verdict() == Verdict::Hints);
        let mut planned = Vec::new();
        for (slice, decision) in slices.zip(decisions) {
            planned.push(Arc::new(decision.apply(slice)));
        }
        (snapshot.with_slices(planned), has_plan)
    }
}
