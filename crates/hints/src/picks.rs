//! Picks the Services that an inherited Overlap hints. The leader stores the result, and the
//! commands forecast it.
//!
//! 1. A Service that hints don't suit is skipped, by `cluster/facts/suitability.rs`.
//! 2. The Services that can't be skipped count first toward the limit on rewrites.
//! 3. A Service that has a place keeps it. `places.rs` gives the free places to the others, and
//!    finds those that should change hands.

mod places;
mod sightings;
mod sizes;

use std::sync::Arc;

use self::places::Claim;
pub use self::places::Displacement;
pub use self::sightings::{SeenPods, Sightings, SignSources, ready_cores};
pub use self::sizes::{Sizes, Weighing, WeightBasis};
use crate::cluster::facts::data_plane::{DataPlane, Platform};
use crate::cluster::facts::rewrite_limit::MAX_REWRITES;
use crate::cluster::facts::signs::ServiceSigns;
use crate::cluster::facts::suitability::Suitability;
use crate::cluster::metadata::pick::Pick;
use crate::cluster::records::rewrites::managed;
use crate::cluster::records::slice::{AddressType, SliceRecord};
use crate::cluster::store::{Cluster, ServiceState};
use crate::decide::Snapshot;
use crate::decide::input::traffic::{by_port, quality};
use crate::decide::pipeline::safe_start::would_start;
use crate::decide::policy::Policy;
use crate::planner::floor::EVEN;
use crate::planner::heuristic::Heuristic;
use crate::planner::reason::Skip;
use crate::settings::{Mode, Settings};
use crate::trials::{MIN_CHANGE, Trial, without_hints};

/// Only the largest of the waiting Services are planned, until they could fill so many places.
const CHALLENGERS: usize = 2 * MAX_REWRITES as usize;

/// All that the picks read. Services are named as `namespace/name`.
#[derive(Clone, Copy)]
pub struct PickInput<'a> {
    pub cluster: &'a Cluster,
    pub settings: &'a Settings,
    pub data_plane: DataPlane,
    pub platform: Platform,
    /// Whether the webhook's selectors exclude a slice of a Service.
    pub excludes: &'a dyn Fn(&str, &SliceRecord) -> bool,
    /// What the routes and the pods show of a Service.
    pub signs: &'a dyn Fn(&str, &ServiceState) -> ServiceSigns,
    /// Whether its pods have been read.
    pub is_seen: &'a dyn Fn(&str) -> bool,
    /// The CPU that its ready pods use.
    pub cores: &'a dyn Fn(&str, &ServiceState) -> Option<f64>,
    /// The bytes a second that it serves.
    pub bytes: &'a dyn Fn(&str) -> Option<f64>,
}

/// The Services that can be skipped, sorted by name.
#[derive(Debug, Default)]
pub struct Picks(pub Vec<ServicePick>);

/// What should become of one Service that can be skipped.
#[derive(Debug, Clone)]
pub struct ServicePick {
    /// `namespace/name`.
    pub name: Arc<str>,
    /// What the webhook applies now.
    pub present: Pick,
    /// What it should apply from now on.
    pub wanted: Pick,
    /// Set if the Service should lose its place, provided that the cause lasts.
    pub displacement: Option<Displacement>,
    /// Whether the leader may write its slices.
    pub is_writable: bool,
}

impl Picks {
    /// Whether any Service can inherit Overlap. It visits no Service.
    pub fn may_exist(cluster: &Cluster, settings: &Settings) -> bool {
        settings.default_mode == Some(Heuristic::Overlap) || cluster.has_namespace_opt_in()
    }

    /// What a leader picks, which knows only its `sightings` of the routes and the pods.
    pub fn of_leader(
        cluster: &Cluster,
        settings: &Settings,
        sightings: &Sightings,
        (data_plane, platform): (DataPlane, Platform),
        excludes: &dyn Fn(&str, &SliceRecord) -> bool,
        bytes: &dyn Fn(&str) -> Option<f64>,
    ) -> Self {
        Self::of(&PickInput {
            cluster,
            settings,
            data_plane,
            platform,
            excludes,
            signs: &|name, state| sightings.signs(cluster, name, state.slices.iter()),
            is_seen: &|name| sightings.pods.contains_key(name),
            cores: &|name, _| sightings.pods.get(name)?.cores,
            bytes,
        })
    }

    pub fn of(input: &PickInput<'_>) -> Self {
        if !Self::may_exist(input.cluster, input.settings) {
            return Self::default();
        }
        let mut picks = Vec::new();
        let mut contenders = Vec::new();
        let mut room = i64::from(MAX_REWRITES);
        for name in input.cluster.service_names() {
            let snapshot = Snapshot::take(input.cluster, Some(&name));
            let Some(state) = snapshot.service() else {
                continue;
            };
            let policy = Policy::of(&snapshot, &name, input.settings);
            let (Some(present), mode) = (policy.pick, policy.mode) else {
                room -= rewrites_of_other(&snapshot, &name, policy, input.settings);
                continue;
            };
            if mode == Mode::Off {
                continue;
            }

            let is_excluded = state.slices.iter().any(|it| (input.excludes)(&name, it));
            let refusal = input.refusal(&name, state);
            let mut pick = ServicePick {
                name: name.clone(),
                present,
                wanted: refusal.map_or(present, Pick::Skipped),
                displacement: None,
                is_writable: mode == Mode::Active && !is_excluded,
            };
            // A leader that has not read the pods can't tell whether hints suit them. A Service
            // without pods saves nothing, so its place is open to others.
            let is_seen = state.ready_endpoints() == 0 || (input.is_seen)(&name);
            if !pick.is_writable {
                room -= i64::from(input.cluster.rewrites(&name).slices());
            } else if refusal.is_some() {
                // Its place is free only once its hints are gone.
                if present == Pick::Placed {
                    room -= cost(state);
                }
            } else if present != Pick::Placed && state.ready_endpoints() < 2 {
                pick.wanted = Pick::Skipped(Skip::NoGain);
            } else if is_seen {
                contenders.push((picks.len(), state.clone()));
            } else if present == Pick::Placed {
                room -= cost(state);
            }
            picks.push(pick);
        }

        // Neither an isolation nor failing nodes show what a Service usually saves.
        let capacity = input.cluster.capacity();
        if capacity.isolation.is_empty() && !capacity.frozen {
            share_places(input, &mut picks, &contenders, room);
        }
        Self(picks)
    }

    /// The cluster of the `input` once a leader has stored its picks.
    pub fn forecast(input: &PickInput<'_>) -> Cluster {
        let mut options = input.cluster.options().clone();
        options.leader_picks = true;
        let cluster = &input.cluster.with_options(options);
        let picks = Self::of(&PickInput { cluster, ..*input });
        picks.assume(input.cluster, |it| match it.displacement {
            Some(Displacement::Excess) => Some(Pick::Skipped(Skip::RewriteLimit)),
            Some(Displacement::Outranked(_)) | None => Some(it.wanted),
        })
    }

    /// The `cluster` in which each Service that is or should be skipped has its reason. No other
    /// gains or loses a place, because a running leader may weigh the Services differently.
    pub fn with_reasons(&self, cluster: &Cluster) -> Cluster {
        self.assume(cluster, |it| it.wanted.skip().map(Pick::Skipped))
    }

    fn assume(&self, cluster: &Cluster, pick: impl Fn(&ServicePick) -> Option<Pick>) -> Cluster {
        cluster.assuming(self.0.iter().filter_map(|it| {
            let state = cluster.service(&it.name)?.with_pick(pick(it)?);
            Some((it.name.clone(), Arc::new(state)))
        }))
    }
}

/// Gives out the `room` for rewrites. Each of the `contenders` has its index in `picks`.
fn share_places(
    input: &PickInput<'_>,
    picks: &mut [ServicePick],
    contenders: &[(usize, Arc<ServiceState>)],
    room: i64,
) {
    let name = |index: usize| &*picks[index].name;
    // A Service without pods has no CPU, and must not make the others count by their pods.
    let awake = || contenders.iter().filter(|it| it.1.ready_endpoints() > 0);
    let with_pods =
        awake().map(|(index, state)| (name(*index).to_owned(), state.ready_endpoints()));
    let cores = || {
        let all = awake();
        all.map(|(index, state)| (input.cores)(name(*index), state))
            .collect()
    };
    let sizes = Sizes::of(&with_pods.collect::<Vec<_>>(), input.bytes, cores);
    let mut by_size: Vec<_> = contenders
        .iter()
        .map(|(index, state)| (sizes.share(name(*index)), *index, state))
        .collect();
    by_size.sort_by(|one, other| other.0.total_cmp(&one.0));

    let mut holders = Vec::new();
    let mut challengers = Vec::new();
    for (size, index, state) in by_size {
        let pick = &mut picks[index];
        let is_placed = pick.present == Pick::Placed;
        if !is_placed {
            pick.wanted = Pick::Skipped(Skip::RewriteLimit);
            if challengers.len() >= CHALLENGERS && cost(state) > 0 {
                continue;
            }
        }
        let gain = overlap_gain(input.cluster, &pick.name, input.settings).unwrap_or(0.0);
        let claim = Claim {
            index,
            saving: size * gain,
            cost: cost(state),
        };
        if is_placed {
            holders.push(claim);
        } else if gain >= MIN_CHANGE {
            challengers.push(claim);
        } else {
            pick.wanted = Pick::Skipped(Skip::NoGain);
        }
    }

    let outcome = places::share(holders, challengers, room);
    for index in outcome.admitted {
        picks[index].wanted = Pick::Placed;
    }
    for (index, displacement) in outcome.displaced {
        picks[index].displacement = Some(displacement);
    }
}

/// The slices that Kubernetes rewrites once a Service without topology settings has hints.
fn cost(state: &ServiceState) -> i64 {
    i64::try_from(managed(&state.slices).count()).unwrap_or(i64::MAX)
}

/// The rewrites of a Service that can't be skipped. Hints that it is about to get count too.
fn rewrites_of_other(
    snapshot: &Snapshot<'_>,
    name: &str,
    policy: Policy,
    settings: &Settings,
) -> i64 {
    let is_active = policy.mode == Mode::Active;
    if let Some(state) = snapshot.service()
        && is_active
        && policy.params().is_some()
        && would_start(snapshot, name, settings)
    {
        return cost(state);
    }
    snapshot.cluster.rewrites(name).slices().into()
}

/// How much more of its traffic Overlap would keep in zone than no hints do. It ignores stored
/// weights, because a Service without a place has none to compare.
pub fn overlap_gain(cluster: &Cluster, name: &str, settings: &Settings) -> Option<f64> {
    let state = cluster.service(name)?;
    let mut snapshot = Snapshot::take(cluster, Some(name)).with_stored(None);
    // An even load is the switch for an incident, which should cost no Service its place.
    if snapshot.fixed_spread() == EVEN {
        snapshot = snapshot.without_fixed_spread();
    }
    let gain_of = |address_type: AddressType| {
        let own = state
            .slices
            .iter()
            .filter(|it| it.address_type == address_type);
        let own = without_hints(&own.cloned().collect::<Vec<_>>());
        let slices: Vec<&SliceRecord> = own.iter().map(Arc::as_ref).collect();
        let trial = Trial::new(&snapshot, name, &slices, settings)?;
        let trial = trial.with_heuristic(Heuristic::Overlap).joined();
        let weights = trial.weights(&trial.params()?);
        let unhinted = quality(&by_port(&snapshot, &slices, &weights))?;
        Some(trial.quality()?.in_zone - unhinted.in_zone)
    };
    gain_of(AddressType::Ipv4).or_else(|| gain_of(AddressType::Ipv6))
}

impl PickInput<'_> {
    /// Why hints don't suit the Service.
    fn refusal(&self, name: &str, state: &ServiceState) -> Option<Skip> {
        let suitability = Suitability {
            cluster: self.cluster,
            name,
            state,
            signs: &(self.signs)(name, state),
            data_plane: self.data_plane,
            platform: self.platform,
        };
        // The webhook sees no signs, and would ignore a place that only they allow.
        let in_cache = || Suitability::skip_by_cache(self.cluster, name, state);
        suitability.skip().or_else(in_cache)
    }
}
