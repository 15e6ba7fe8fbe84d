//! Applies decisions to the slices of one Service in memory, until they stop changing.

use std::sync::Arc;

use jiff::Timestamp;
use zonewise_files::Problem;
use zonewise_hints::cluster::facts::data_plane::{DataPlane, IgnoringNodes};
use zonewise_hints::cluster::facts::opt_in_change::OptInChange;
use zonewise_hints::cluster::metadata::weights::StoredWeights;
use zonewise_hints::cluster::records::rewrites::rewritten;
use zonewise_hints::cluster::records::service::ServiceRecord;
use zonewise_hints::cluster::records::slice::{AddressType, EndpointRecord, SliceRecord};
use zonewise_hints::cluster::records::slices::Slices;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::decide::input::same_zone::{is_hinted_elsewhere, with_kubernetes_hints};
use zonewise_hints::decide::input::siblings::is_ignored;
use zonewise_hints::decide::pipeline::slice::decide_stored;
use zonewise_hints::decide::policy::{
    Net, OptInSource, PlanParams, Policy, configured_threshold, uses_confirmed,
};
use zonewise_hints::decide::repair::drift::SliceWrite;
use zonewise_hints::decide::{Action, Decision, Snapshot, Verdict};
use zonewise_hints::planner::allocation::Threshold;
use zonewise_hints::planner::heuristic::Heuristic;
use zonewise_hints::planner::reason::{Reason, Skip};
use zonewise_hints::settings::{Mode, Settings};
use zonewise_hints::trials::{Replay, Step, Trial, without_hints};
use zonewise_load::{Health, NetInstallation, ServiceCpu};

use crate::input::survey::{Loads, Survey};

/// The slices of one Service and address type. Each decision sees the earlier results, as consecutive writes would.
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct DryRun<'a> {
    pub cluster: &'a Cluster,
    pub snapshot: &'a Snapshot<'a>,
    pub settings: &'a Settings,
    pub survey: &'a Survey<'a>,
    /// Its requirement is what remains for the annotations of this Service.
    pub data_plane: DataPlane,
    pub cpu: ServiceCpu,
    /// The policy under the stored slices.
    pub policy: Policy,
    /// `namespace/name`; empty for slices without a Service.
    pub service: &'a str,
    pub address_type: AddressType,
    /// The decision that represents the Service. A Service without slices counts as one empty slice.
    pub overall: Decision,
    /// The weights and the threshold for all figures. They are set even without an opt-in, so that the figures before
    /// and after opting in are comparable.
    pub params: Option<PlanParams>,
    /// The stored slices, sorted by name.
    pub before: Vec<Arc<SliceRecord>>,
    /// The slices once they stop changing.
    pub after: Vec<Arc<SliceRecord>>,
    /// False if the slices do not stop changing. `after` is then one of the states that they pass through.
    pub is_settled: bool,
    /// For each slice, the decision that turns `before` into `after`. `None` if Kubernetes writes the hints.
    pub applied: Vec<Option<Decision>>,
    /// Whether the controller would write a slice in mode `Active`.
    pub needs_write: bool,
    /// Whether the webhook's selectors exclude a slice.
    pub is_excluded: bool,
    /// What files lack about the Service, even if the decision does not need it.
    pub missing: Option<Problem>,
    /// Set if files lack what the decision needs. The slices then stay as they are.
    pub gap: Option<Problem>,
    /// Whether files have an object that the Service depends on, but that was skipped. It is set even without an opt-in.
    pub has_skipped_object: bool,
    /// Whether the user may read only the Service's own namespace.
    pub lacks_other_namespaces: bool,
    /// Whether the zones of the slices stand in for the Nodes, which the user may not list.
    pub has_guessed_nodes: bool,
}

impl<'a> DryRun<'a> {
    /// Decides the slices of one address type, and applies the decisions until they stop changing.
    pub fn new(
        survey: &'a Survey<'a>,
        service: &'a str,
        snapshot: &'a Snapshot<'a>,
        (address_type, before): (AddressType, Vec<Arc<SliceRecord>>),
    ) -> Self {
        // This placeholder changes nothing. It stays only for the slices that the webhook's selectors exclude.
        let unchanged = Decision {
            action: Action::Leave,
            ..Decision::bare(Reason::NotSynced)
        };
        let settings = survey.settings;
        let mut data_plane = survey.data_plane;
        if let Some(state) = snapshot.service() {
            data_plane.requirement = data_plane.requirement.for_annotations(state);
        }
        let mut run = Self {
            cluster: snapshot.cluster,
            snapshot,
            settings,
            survey,
            data_plane,
            cpu: survey.loads.cpu(service),
            policy: Policy::of(snapshot, service, settings),
            service,
            address_type,
            applied: vec![Some(unchanged.clone()); before.len()],
            overall: unchanged,
            params: None,
            after: Vec::new(),
            is_settled: false,
            before,
            needs_write: false,
            is_excluded: false,
            missing: None,
            gap: None,
            has_skipped_object: false,
            lacks_other_namespaces: false,
            has_guessed_nodes: false,
        };

        let name = if service.is_empty() {
            None
        } else {
            Some(service)
        };
        let slices = run.before.clone();
        let replay = Replay::run(
            snapshot,
            name,
            slices,
            settings,
            |current, index, slice, decision| run.write(current, index, slice, decision),
        );
        run.after = replay.slices;
        run.is_settled = replay.is_settled;
        run.overall = match replay.overall {
            Some(decision) => decision,
            None => decide_stored(snapshot, name, &SliceRecord::empty(address_type), settings),
        };
        run.params = match &run.overall.params {
            Some(params) => Some(params.clone()),
            None => run.params_after_opt_in(),
        };
        run
    }

    /// Gives `read` the same dry run under an isolation of `zone`.
    pub fn with_isolation<T>(&self, zone: u16, read: impl FnOnce(&DryRun<'_>) -> T) -> T {
        let capacity = self.snapshot.capacity();
        let name = &capacity.capacity.zones[usize::from(zone)].name;
        let isolation = capacity.isolation.clone().with(name, Timestamp::MAX);
        let capacity = Arc::new(capacity.with_isolation(isolation));
        let snapshot = self.snapshot.with_capacity(capacity);
        let survey = Survey {
            data_plane: self.data_plane,
            loads: Loads::Unknown,
            ..*self.survey
        };
        let slices = (self.address_type, self.before.clone());
        read(&DryRun::new(&survey, self.service, &snapshot, slices))
    }

    /// The parameters that the Service would have with Overlap.
    fn params_after_opt_in(&self) -> Option<PlanParams> {
        let trial = Trial::new(self.snapshot, self.service, &[], self.settings)?;
        let trial = trial.with_heuristic(Heuristic::Overlap);
        if let Some(params) = trial.params() {
            return Some(params);
        }
        // An invalid threshold does not affect the weights, so the default can stand in for it.
        trial.with_threshold(self.settings.threshold).params()
    }

    /// What the webhook and the controller would do with the decision for the slice at `index`.
    fn write(
        &mut self,
        current: &Snapshot<'_>,
        index: usize,
        slice: &SliceRecord,
        decision: &Decision,
    ) -> Step {
        if (self.survey.excludes)(self.service, slice) {
            // An ignored slice would not change anyway, so its exclusion is no problem.
            self.is_excluded |= !is_ignored(slice, self.settings);
            return Step::Skip;
        }

        let write = SliceWrite::needed(current, decision, slice, false);
        self.needs_write |= write.is_some();
        // Once the leader has removed stale hints, Kubernetes writes its own.
        if let Some(SliceWrite::Remove(_)) = write {
            self.applied[index] = None;
            return Step::Store(with_kubernetes_hints(slice));
        }

        let differs = decision.differs(slice);
        // A later round that changes nothing must not replace the decision that made the change.
        let was_untouched =
            self.applied[index].as_ref().map(Decision::verdict) == Some(Verdict::Untouched);
        if differs || was_untouched {
            self.applied[index] = Some(decision.clone());
        }
        if differs || decision.verdict() == Verdict::Kept {
            return Step::Store(decision.apply(slice));
        }
        Step::Skip
    }

    /// `None` if the Service does not exist.
    pub fn record(&self) -> Option<&ServiceRecord> {
        self.snapshot.service()?.service.as_deref()
    }

    /// A copy of the Service and its stored slices, to try changes on. `None` if the Service does not exist.
    pub fn trial(&self) -> Option<Trial<'a>> {
        self.trial_in(self.snapshot)
    }

    /// A trial of the Service as another `snapshot` has it.
    pub fn trial_in(&self, snapshot: &'a Snapshot<'a>) -> Option<Trial<'a>> {
        let slices: Vec<&SliceRecord> = self.before.iter().map(|slice| &**slice).collect();
        let mut trial = Trial::new(snapshot, self.service, &slices, self.settings)?;
        trial.requirement = self.data_plane.requirement;
        Some(trial)
    }

    pub fn opt_in(&self, heuristic: Heuristic) -> OptInChange {
        OptInChange {
            heuristic,
            requirement: self.data_plane.requirement,
        }
    }

    /// Whether the data plane misses a setting on the Service, so that even leftover hints have no effect. What it needs
    /// for node hints is not known.
    pub fn hides_hints(&self) -> bool {
        let requirement = self.data_plane.requirement;
        let is_met = self
            .record()
            .is_none_or(|it| requirement.accepts_annotations(it));
        !is_met && self.overall.reason != Some(Reason::PreferSameNode)
    }

    /// Whether the Service asks for zone hints in a way that the data plane does not see.
    pub fn is_unseen(&self) -> bool {
        let is_skipped_for_that = self.overall.reason == Some(Reason::Skipped(Skip::DataPlane));
        let asks = self.overall.params.is_some() || self.is_left_to_kubernetes();
        self.hides_hints() && (asks || is_skipped_for_that)
    }

    /// The setting that opts the Service in, also if an inherited Overlap skips it.
    pub fn opt_in_source(&self) -> Option<OptInSource> {
        if let Some(Reason::Skipped(_)) = self.overall.reason {
            return self.policy.source;
        }
        Some(self.overall.params.as_ref()?.source)
    }

    /// Whether no node follows the hints of the Service.
    pub fn has_ignored_hints(&self) -> bool {
        self.hides_hints() || self.data_plane.ignoring == IgnoringNodes::All
    }

    /// The stored or the decided `slices`, without the hints that the data plane does not see.
    pub fn as_seen(&self, slices: &[Arc<SliceRecord>]) -> Vec<Arc<SliceRecord>> {
        if self.hides_hints() {
            return without_hints(slices);
        }
        slices.to_vec()
    }

    /// The Service's mode in the `installation`. A command decides in mode Active by default.
    pub fn mode_under(&self, installation: NetInstallation) -> Mode {
        if self.overall.mode == Mode::Active
            && let Some(installed @ (Mode::Off | Mode::Observe)) = installation.mode
        {
            // A Namespace can have a mode of its own.
            let mut settings = self.settings.clone();
            settings.mode = installed;
            return Policy::of(self.snapshot, self.service, &settings).mode;
        }
        self.overall.mode
    }

    /// False if zonewise is known not to run, or to apply no decision for the Service.
    pub fn may_be_active(&self) -> bool {
        let installation = self.survey.observer.facts(self.service).installation;
        let may_run = matches!(
            installation.health,
            Health::Assumed | Health::Running | Health::Unknown
        );
        may_run && self.mode_under(installation) == Mode::Active
    }

    /// Whether only an opt-in of the Service's own is missing.
    pub fn may_opt_in(&self) -> bool {
        matches!(
            self.overall.reason,
            Some(Reason::NotOptedIn | Reason::LeftToKubernetes | Reason::Skipped(_))
        )
    }

    /// Whether Kubernetes writes hints that keep all traffic in its zone.
    pub fn is_left_to_kubernetes(&self) -> bool {
        self.overall.reason == Some(Reason::LeftToKubernetes)
    }

    pub fn weights(&self) -> Vec<u64> {
        match &self.params {
            Some(params) => params.zones(self.snapshot.capacity()).weights.into_owned(),
            None => self.overall.weights(),
        }
    }

    /// Whether the weights come from the nodes, as they are or as the load has confirmed them.
    pub fn is_by_capacity(&self) -> bool {
        let params = self.params.as_ref();
        params.is_none_or(|it| it.zone_weights.is_none() || uses_confirmed(it, self.snapshot))
    }

    pub fn threshold(&self) -> Threshold {
        let params = self.params.as_ref();
        params.map_or(self.settings.threshold, |params| params.threshold)
    }

    /// `zonewise.dev/spread` in percent, if the plan follows it; otherwise 0.
    pub fn fixed_spread(&self) -> u8 {
        self.policy.spread
    }

    /// `None` unless the Service is under the safety net.
    pub fn net(&self) -> Option<Net> {
        self.policy.net
    }

    /// Whether the hints are those of the load loop's first step from equal hints.
    pub fn is_at_first_step(&self) -> bool {
        self.policy.is_at_first_step(self.snapshot)
    }

    /// Whether `--traffic-distribution` would replace Kubernetes' hints.
    pub fn takes_over(&self) -> bool {
        let source = self.overall.params.as_ref().map(|params| params.source);
        let mut stored = self.before.iter().flat_map(|slice| &slice.endpoints);
        source == Some(OptInSource::TrafficDistribution)
            && self.before != self.after
            && !stored.any(is_hinted_elsewhere)
    }

    /// Counts the slices that Kubernetes' controller would rewrite for a version of the Service.
    /// All counts see the same nodes.
    pub fn rewrite_counter(&self) -> impl Fn(&ServiceRecord, &[Arc<SliceRecord>]) -> usize {
        let capacity = self.cluster.kubernetes_capacity();
        move |service, slices| rewritten(service, &Slices::from(slices.to_vec()), &capacity).len()
    }

    /// The stored weights, if the load loop has learned them and the decision plans with them.
    pub fn learned_weights(&self) -> Option<StoredWeights> {
        let params = self.overall.params.as_ref()?;
        let stored = self.snapshot.service()?.stored_weights();
        stored.filter(|it| params.has_learned(it))
    }

    /// Whether the load loop has raised the threshold.
    pub fn has_raised_threshold(&self) -> bool {
        self.threshold() > configured_threshold(self.snapshot, self.settings)
    }

    /// Whether kube-proxy would use hints for this Service, and the zones allow figures for that.
    pub fn is_proxied(&self) -> bool {
        self.record()
            .is_some_and(|service| service.hints_unused.is_none())
            && !self.snapshot.capacity().weights.is_empty()
            && !self.snapshot.capacity().capacity.has_too_many_zones()
    }

    /// Whether the Service has pods and none is ready. One that is scaled to zero has none.
    pub fn is_down(&self) -> bool {
        let endpoints = || self.before.iter().flat_map(|slice| &slice.endpoints);
        self.is_proxied()
            && self.gap.is_none()
            && endpoints().any(|it| !it.terminating)
            && !endpoints().any(EndpointRecord::is_ready)
    }

    /// Whether the decision is withdrawn, because the user may not list the Nodes that it rests on.
    pub fn lacks_permission_for_nodes(&self) -> bool {
        self.gap == Some(Problem::ForbiddenNodes)
    }

    pub fn lacks_routes(&self) -> bool {
        self.survey.lacks_routes
    }

    /// Of any address type, because that can be the malformed field.
    pub fn has_malformed_slice(&self) -> bool {
        self.snapshot
            .slices()
            .any(|it| it.malformed_field.is_some())
    }

    /// Whether endpoints are ready, but only in slices without a port number. kube-proxy ignores such slices.
    pub fn lacks_ports(&self) -> bool {
        let mut has_ready = false;
        for slice in &self.before {
            if slice.endpoints.iter().any(EndpointRecord::is_ready) {
                // The port of a malformed slice may only be unreadable.
                if !slice.ports.is_empty() || slice.malformed_field.is_some() {
                    return false;
                }
                has_ready = true;
            }
        }
        has_ready && self.is_proxied()
    }
}

#[cfg(test)]
mod tests {
    use zonewise_hints::decide::repair::rounds::Unsettled;

    use super::*;
    use crate::{Depth, Reporter};

    #[test]
    fn hints_that_do_not_settle_are_a_problem_with_a_note() {
        let cluster = Cluster::default();
        let settings = Settings::default();
        let survey = Survey::from(Reporter::new(&cluster, &settings, Depth::Remedies));
        let snapshot = Snapshot::take(&cluster, None);
        for is_settled in [true, false] {
            let mut run = DryRun::new(&survey, "", &snapshot, (AddressType::Ipv4, Vec::new()));
            assert!(run.is_settled);
            run.is_settled = is_settled;
            let report = survey
                .analyze(&run, Depth::Remedies)
                .into_report(&run, false);
            let has_note = report.notes.concat().contains(&Unsettled.to_string());
            assert_eq!([report.row.problem, has_note], [!is_settled; 2]);
        }
    }
}
