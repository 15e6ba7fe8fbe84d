//! The effective policy of a Service: applies the rules of this folder in their order.

use super::eligibility::{check_eligible, plan_params};
use super::headroom::{Headroom, cached_ready_pods};
use super::invalid;
use super::net::{self, Cover, CoverGap, Net};
use super::net_switch::NetSwitch;
use super::opt_in::{OptIn, OptInSource, read_under};
use super::own_distribution;
use super::params::PlanParams;
use super::pick;
use super::precedence::{Owner, invalid_annotation, invalid_mode, mode};
use super::relief;
use super::weights::with_current_weights;
use crate::cluster::metadata::annotations::HEURISTIC;
use crate::cluster::metadata::pick::Pick;
use crate::cluster::records::namespace::NamespaceRecord;
use crate::cluster::records::service::ServiceRecord;
use crate::decide::input::snapshot::Snapshot;
use crate::decide::verdict::NoPlan;
use crate::planner::allocation::Threshold;
use crate::planner::floor::EVEN;
use crate::planner::heuristic::Heuristic;
use crate::planner::reason::{Reason, Skip};
use crate::settings::{Mode, Settings, WeightsFrom};

/// The effective policy of a Service.
#[derive(Debug)]
pub struct Policy {
    /// Controls whether decisions are applied. An invalid annotation counts as unset.
    pub mode: Mode,
    /// True for `default/kubernetes` and zonewise's own Service. Their slices are never changed.
    pub is_reserved: bool,
    /// The setting that opts the Service in; `None` if zonewise never hints the Service. An unknown `zonewise.dev/`
    /// heuristic counts as an opt-in, because the Service keeps its hints.
    pub source: Option<OptInSource>,
    pub(in crate::decide) params: Result<PlanParams, NoPlan>,
    /// `zonewise.dev/spread` in percent, if the plan follows it; otherwise 0.
    pub spread: u8,
    /// Set if the weights follow the load.
    pub(crate) headroom: Option<Headroom>,
    /// Set if the safety net protects the Service.
    pub net: Option<Net>,
    /// Set if the safety net covers the Service.
    pub cover: Option<Cover>,
    /// Whether the safety net covers the Service, which then has no opt-in.
    pub(crate) is_covered: bool,
    /// Whether the net may replace the Overlap of the Namespace. [`Self::net`] says whether it has.
    pub allows_handover: bool,
    /// The invalid annotation that an even load overrides, so that no decision names it.
    pub overridden: Option<Reason>,
    /// Set if the Service inherits Overlap, and can be skipped.
    pub pick: Option<Pick>,
}

impl Policy {
    /// Resolves the policy of the Service `name` (`namespace/name`). It ignores the switch of the
    /// safety net.
    pub fn resolve(
        name: &str,
        service: &ServiceRecord,
        namespace: Option<&NamespaceRecord>,
        settings: &Settings,
    ) -> Self {
        NetSwitch::Unset.policy(name, service, namespace, settings)
    }

    /// An invalid `zonewise.dev/mode` may be a misspelt `Off` or `Observe`, so the hints stay. But
    /// kept hints would end the protection of the safety net, which goes on in the inherited mode.
    fn with_invalid_mode(
        mut self,
        name: &str,
        service: &ServiceRecord,
        namespace: Option<&NamespaceRecord>,
        settings: &Settings,
    ) -> Self {
        let keeps_hints = matches!(&self.params, Err(no_plan) if !no_plan.strips());
        if !keeps_hints
            && !self.is_covered
            && let Some(error) = invalid_mode(service, namespace, settings)
        {
            self.params = Err(invalid_annotation(name, error.owner, &error.invalid));
        }
        self
    }

    /// Like [`Self::resolve`], but also applies a skip, the safety net, the spread, and what is stored or
    /// the weights of the callers. It checks that the zones in `zone-weights` exist.
    /// An unknown Service is treated as one without annotations.
    pub fn of(snapshot: &Snapshot<'_>, name: &str, settings: &Settings) -> Self {
        let unknown = ServiceRecord::default();
        let service = snapshot.record().unwrap_or(&unknown);
        let policy = NetSwitch::of(snapshot)
            .policy(name, service, snapshot.namespace(), settings)
            .with_own_distribution(snapshot, service, settings)
            .with_invalid_mode(name, service, snapshot.namespace(), settings);
        let params = policy.params.as_ref().ok();
        let pick = params.and_then(|params| pick::of(snapshot, name, params, policy.mode));
        let mut policy = policy.with_plan_rules(snapshot, name, settings);
        // An invalid annotation comes before a skip, so that its owner hears of it.
        if policy.params.is_ok() {
            policy.pick = pick;
        }
        match policy.pick {
            Some(Pick::Skipped(skip)) => policy.skipped(skip, snapshot),
            Some(Pick::Placed) | None => policy,
        }
    }

    /// Gives a Service with `PreferSameZone` the safety net in place of its Namespace's Overlap.
    fn with_own_distribution(
        mut self,
        snapshot: &Snapshot<'_>,
        service: &ServiceRecord,
        settings: &Settings,
    ) -> Self {
        let Ok(params) = &self.params else {
            return self;
        };
        self.allows_handover =
            !self.is_reserved && own_distribution::allows_net(snapshot, service, params, settings);
        if self.allows_handover && own_distribution::has_net(snapshot) {
            self.params = Ok(net::params(service, snapshot.namespace(), settings));
            self.source = Some(OptInSource::TrafficDistribution);
            self.is_covered = true;
        }
        self
    }

    /// Applies all that [`Self::of`] names but a skip.
    fn with_plan_rules(mut self, snapshot: &Snapshot<'_>, name: &str, settings: &Settings) -> Self {
        if let Ok(params) = &mut self.params {
            relief::apply(params, snapshot);
        }
        let policy = self
            .with_net(snapshot, settings)
            .with_headroom(snapshot, settings);
        let params = policy
            .params
            .and_then(|params| with_current_weights(params, snapshot, name, settings));
        let mut policy = Self { params, ..policy };
        let spread = snapshot.fixed_spread();
        let invalid = policy.invalid_annotation(snapshot, name, settings);
        if spread == EVEN
            || (invalid.is_some() && invalid::forbids_keeping(snapshot, name, settings))
        {
            policy.overridden = invalid;
            return policy.evened(snapshot, name, settings);
        }
        if let Some(reason) = invalid {
            policy.params = Err(NoPlan::kept(reason));
        }
        policy.with_spread(spread)
    }

    /// A skipped Service has no hints, which meets any spread. But the switches for an incident
    /// reach it: an isolation and a spread of 100 % give it even hints.
    fn skipped(mut self, skip: Skip, snapshot: &Snapshot<'_>) -> Self {
        self.headroom = None;
        let is_incident =
            snapshot.fixed_spread() == EVEN || !snapshot.capacity().isolation.is_empty();
        if is_incident && let Ok(params) = &mut self.params {
            params.weights_from = WeightsFrom::Capacity;
            params.zone_weights = None;
            params.callers = None;
            return self.with_spread(EVEN);
        }
        self.params = Err(NoPlan::strip(Reason::Skipped(skip)));
        self.spread = 0;
        self
    }

    /// The invalid annotation that keeps an opted-in Service from its plan.
    fn invalid_annotation(
        &self,
        snapshot: &Snapshot<'_>,
        name: &str,
        settings: &Settings,
    ) -> Option<Reason> {
        match &self.params {
            // Kept hints would end the protection of the safety net, so it ignores a mistyped value.
            Ok(_) if self.net.is_some() => None,
            Ok(params) => {
                let error = invalid::check_cpu_annotations(params, snapshot).err()?;
                Some(invalid_annotation(name, error.owner, &error.invalid).reason)
            }
            // An invalid `zonewise.dev/mode` may be a misspelt `Off`, so nothing overrides it.
            Err(_) if has_invalid_mode(snapshot, settings) => None,
            Err(no_plan) => match no_plan.reason {
                Reason::InvalidAnnotation { .. } => Some(no_plan.reason.clone()),
                _ => None,
            },
        }
    }

    /// Finds out whether the safety net can protect a Service that it covers.
    fn with_net(mut self, snapshot: &Snapshot<'_>, settings: &Settings) -> Self {
        if !self.is_covered {
            return self;
        }
        let Ok(params) = &self.params else {
            self.cover = Some(Cover::Unprotected(CoverGap::NoDecision));
            return self;
        };
        if let Some(gap) = CoverGap::of(snapshot, settings) {
            self.cover = Some(Cover::Unprotected(gap));
            self.source = None;
            self.params = Err(NoPlan::untouched(Reason::LeftToKubernetes));
            return self;
        }
        self.cover = Some(Cover::Protected);
        self.net = Some(Net::of(snapshot, params));
        self
    }

    /// Raises the threshold as far as what the load loop has stored allows for the cached pods.
    fn with_headroom(mut self, snapshot: &Snapshot<'_>, settings: &Settings) -> Self {
        let Ok(params) = &mut self.params else {
            return self;
        };
        if !params.learns() {
            return self;
        }
        let tuning = snapshot.tuning();
        let headroom = Headroom::new(snapshot, params.threshold, self.net.is_some(), tuning.spare);
        self.headroom = Some(headroom);
        params.threshold = match tuning.need {
            Some(need) => headroom.threshold(need, cached_ready_pods(snapshot, settings)),
            None if self.net == Some(Net::Unmeasured) => Threshold::MAX,
            None => headroom.without_need(tuning.threshold),
        };
        self
    }

    /// Only Overlap can follow a spread, because the other heuristics give each endpoint one zone.
    fn with_spread(mut self, spread: u8) -> Self {
        if let Ok(params) = &self.params
            && params.heuristic == Heuristic::Overlap
        {
            self.spread = spread;
        }
        self
    }

    /// A spread of 100 % is the switch for an incident, so it works for every opted-in Service. Overlap plans in place of
    /// the other heuristics, and the defaults replace annotations that are invalid.
    fn evened(mut self, snapshot: &Snapshot<'_>, name: &str, settings: &Settings) -> Self {
        if self.params.is_err()
            && self.overridden.is_some()
            && let Some(source) = self.source
        {
            let params = invalid::default_params(source, snapshot, settings);
            self.params = with_current_weights(params, snapshot, name, settings);
        }
        if let Ok(params) = &mut self.params {
            // The load loop must not take over a Service that uses Overlap only for now.
            if !params.learns() {
                params.weights_from = WeightsFrom::Capacity;
            }
            params.heuristic = Heuristic::Overlap;
        }
        self.with_spread(EVEN)
    }

    /// The plan parameters, if the policy allows a plan.
    pub fn params(self) -> Option<PlanParams> {
        self.params.ok()
    }

    /// Why the policy allows no plan, if it does not.
    pub fn obstacle(self) -> Option<Reason> {
        Some(self.params.err()?.reason)
    }
}

impl NetSwitch {
    /// Like [`Policy::resolve`], under this switch. A covered Service counts as opted in by its
    /// `trafficDistribution`, even if it has a [`CoverGap`].
    pub fn policy(
        self,
        name: &str,
        service: &ServiceRecord,
        namespace: Option<&NamespaceRecord>,
        settings: &Settings,
    ) -> Policy {
        let opt_in = read_under(self, service, namespace, settings);
        let is_reserved = settings.is_reserved(name);
        let mut source = match &opt_in {
            Ok(OptIn::Heuristic(source, _)) => Some(*source),
            Ok(OptIn::SafetyNet) => Some(OptInSource::TrafficDistribution),
            Ok(_) => None,
            Err(error) => Some(match error.owner {
                Owner::Service if error.invalid.key == HEURISTIC => OptInSource::Heuristic,
                Owner::Service => OptInSource::TopologyMode,
                Owner::Namespace => OptInSource::Namespace,
            }),
        };
        // A Service that can never have zonewise's hints does not count as opted in.
        if service.hints_unused.is_some() || is_reserved {
            source = None;
        }
        let is_covered = source.is_some() && opt_in == Ok(OptIn::SafetyNet);
        let mut cover = None;
        if source.is_some()
            && opt_in.is_err()
            && net::covers_without_typos(self, service, namespace, settings)
        {
            cover = Some(Cover::Unprotected(CoverGap::InvalidHeuristic));
        }

        let params = check_eligible(name, service, namespace)
            .and_then(|()| plan_params(name, service, namespace, settings, opt_in));
        // `with_own_distribution` finds out whether such a Service has the net.
        let may_have_net = params
            .as_ref()
            .is_ok_and(|it| own_distribution::applies(service, it));
        let policy = Policy {
            mode: mode(service, namespace, settings),
            is_reserved,
            source,
            params,
            spread: 0,
            headroom: None,
            net: None,
            cover,
            is_covered,
            allows_handover: false,
            overridden: None,
            pick: None,
        };
        if may_have_net {
            return policy;
        }
        policy.with_invalid_mode(name, service, namespace, settings)
    }
}

impl Cover {
    /// `None` if the safety net does not cover the Service `namespace/name`.
    pub fn of(snapshot: &Snapshot<'_>, name: &str, settings: &Settings) -> Option<Self> {
        Policy::of(snapshot, name, settings).cover
    }
}

/// The plan parameters of the Service `name` (`namespace/name`); `None` if it is unknown or its policy allows no plan.
pub fn params_for(snapshot: &Snapshot<'_>, name: &str, settings: &Settings) -> Option<PlanParams> {
    snapshot.record()?;
    Policy::of(snapshot, name, settings).params()
}

fn has_invalid_mode(snapshot: &Snapshot<'_>, settings: &Settings) -> bool {
    let unknown = ServiceRecord::default();
    let service = snapshot.record().unwrap_or(&unknown);
    invalid_mode(service, snapshot.namespace(), settings).is_some()
}
