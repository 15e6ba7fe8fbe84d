//! The leader's part in an inherited Overlap: it gives places to Services, and takes them away.
//!
//! `Picks` in `zonewise-hints` has the rules. This module decides when to apply them, reads what
//! they need, and hands the result to the drift controller. It writes only to give or take a place,
//! so a Service that never gets one costs no write.
//!
//! It also reads while Services have only the safety net or opt-ins of their own, because reports
//! must claim neither help nor a saving for traffic that bypasses their hints.

mod clocks;
mod full_pods;
mod reading;

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use kube::Client;
use tokio::time::{Instant, sleep};
use zonewise_client::samples::metrics_api::MetricsApi;
use zonewise_client::status_api::summary::PickingSummary;
use zonewise_client::webhook_configuration::scope;
use zonewise_hints::cluster::metadata::pick::Pick;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::policy::{Policy, stored_pick};
use zonewise_hints::picks::{Picks, ServicePick};
use zonewise_hints::planner::reason::{Reason, Skip};
use zonewise_hints::settings::{Mode, Settings};
use zonewise_report::TrafficTable;

use self::clocks::Clocks;
use self::full_pods::{FullPodSkips, has_full_pod};
use self::reading::{Reads, Subject, Subjects};
use super::data_plane::{DataPlaneReader, REFRESH_WINDOWS};
use super::lease::Leadership;
use super::load::proposals::{Proposal, Proposals};
use super::state::{ControllerState, Picking};
use crate::change_log::ChangeLog;

/// How often the picker looks for new Services, unless the window is shorter.
const TICK: Duration = Duration::from_secs(3);

/// While new Services keep coming, they wait for up to so many ticks. The largest of a batch then
/// get the places, and an Ingress of the same batch is known.
const BATCH_TICKS: u32 = 10;

/// Each pick lists all routes, so a window has at most so many.
const PICKS_IN_WINDOW: u32 = 2;

pub(crate) struct Picker {
    pub cluster: Arc<Cluster>,
    pub decisions: Arc<Settings>,
    pub window: Duration,
    pub leadership: Leadership,
    pub proposals: Arc<Proposals>,
    pub state: Arc<ControllerState>,
    pub client: Client,
    pub data_plane: Arc<DataPlaneReader>,
    pub metrics: MetricsApi,
    /// Whether the load loop reads the metrics API for every opt-in. If not, the installation may
    /// lack that API or its permission on purpose.
    pub measures_all_cpu: bool,
    /// The newest measured bytes.
    pub traffic: Box<dyn Fn() -> Option<Arc<TrafficTable>> + Send + Sync>,
}

/// What a leader remembers.
#[derive(Default)]
struct Term {
    reads: Reads,
    clocks: Clocks,
    full_pods: FullPodSkips,
    log: ChangeLog,
    read_at: Option<Instant>,
    /// Whether a Service inherited Overlap at the last read.
    has_picked: bool,
}

impl Picker {
    /// Runs until the process exits. The cluster cache must have synced.
    pub(crate) async fn run(self) {
        let mut leadership = self.leadership.clone();
        loop {
            tokio::select! {
                biased;
                () = leadership.changed() => {}
                () = self.run_term() => {}
            }
            self.state.set_picking(&self.cluster, Picking::default());
        }
    }

    /// Picks once in each window, and soon after new Services come.
    async fn run_term(&self) {
        let mut term = Term::default();
        let mut known = BTreeSet::new();
        let mut looked_at: Option<Instant> = None;
        // `None` if no Service has come since the last picks.
        let mut batch_ticks = None;
        loop {
            sleep(TICK.min(self.window)).await;
            if !self.leadership.is_leader() {
                continue;
            }
            let waiting = self.waiting();
            let has_news = !waiting.is_subset(&known);
            known = waiting;
            if has_news {
                let ticks = batch_ticks.get_or_insert(0);
                *ticks += 1;
                if *ticks < BATCH_TICKS {
                    continue;
                }
            }
            let pause = match batch_ticks {
                Some(_) if term.has_picked => self.window / PICKS_IN_WINDOW,
                Some(_) => Duration::ZERO,
                None => self.window,
            };
            if looked_at.is_some_and(|at| at.elapsed() < pause) {
                continue;
            }
            batch_ticks = None;
            looked_at = Some(Instant::now());
            self.refresh(&mut term, &known).await;
        }
    }

    /// The policies of all Services that are not switched off, sorted by name.
    fn policies(&self) -> impl Iterator<Item = (Arc<str>, Policy)> {
        let all = self.cluster.service_names().into_iter().map(|name| {
            let snapshot = Snapshot::take(&self.cluster, Some(&name));
            let policy = Policy::of(&snapshot, &name, &self.decisions);
            (name, policy)
        });
        all.filter(|(_, policy)| policy.mode != Mode::Off)
    }

    /// The Services that only the leader keeps from a place, and that have enough pods to gain.
    fn waiting(&self) -> BTreeSet<Arc<str>> {
        let mut waiting = BTreeSet::new();
        if !Picks::may_exist(&self.cluster, &self.decisions) {
            return waiting;
        }
        for (name, policy) in self.policies() {
            if policy.pick == Some(Pick::Skipped(Skip::Waiting))
                && let Some(state) = self.cluster.service(&name)
                && state.ready_endpoints() > 1
            {
                waiting.insert(name);
            }
        }
        waiting
    }

    /// The Services that have opted in, inherit Overlap, or have the safety net.
    fn subjects(&self) -> Subjects {
        let mut subjects = Subjects::default();
        for (name, policy) in self.policies() {
            let has_opt_in = policy.source.is_some() && policy.cover.is_none();
            if policy.pick.is_some() {
                subjects.insert(name, Subject::Inheriting);
            } else if policy.net.is_some() || (has_opt_in && self.measures_all_cpu) {
                subjects.insert(name, Subject::MeasuredOptIn);
            } else if has_opt_in {
                subjects.insert(name, Subject::UnmeasuredOptIn);
            }
        }
        subjects
    }

    /// Reads, picks, and shows the result to the status API.
    async fn refresh(&self, term: &mut Term, waiting: &BTreeSet<Arc<str>>) {
        const SUBJECT: &str = "reading the routes, the data plane and the pods";
        let subjects = self.subjects();
        if subjects.is_empty() {
            *term = Term::default();
            self.state.set_picking(&self.cluster, Picking::default());
            return;
        }

        // Reports alone need no read in each window.
        let is_recent = |at: Instant| at.elapsed() < self.window * REFRESH_WINDOWS;
        let has_inheriting = subjects.values().any(|it| *it == Subject::Inheriting);
        if !has_inheriting && !term.has_picked && term.read_at.is_some_and(is_recent) {
            return;
        }
        term.has_picked = has_inheriting;
        term.read_at = Some(Instant::now());

        let mut summary = PickingSummary::default();
        let read = self.read(&mut term.reads, &subjects, waiting, &mut summary);
        let mut picking = match read.await {
            Some(picking) => self.apply(picking, term),
            None => Picking::clone(&self.state.picking.load()),
        };

        let problem = summary.problem.as_ref().map(|it| format!("fails: {it}"));
        term.log.report(SUBJECT, problem);
        picking.summary = Some(summary);
        self.state.set_picking(&self.cluster, picking);
    }

    /// Proposes the changes that the `picking` calls for, and adds its reasons. Until each
    /// namespace has had its turn, the Services can't be compared, so only a refusal takes effect.
    fn apply(&self, mut picking: Picking, term: &mut Term) -> Picking {
        let released = term.full_pods.released(&self.cluster);
        let picks = || self.picks(&picking, released);
        let Ok(Picks(all)) = catch_unwind(AssertUnwindSafe(picks)) else {
            tracing::warn!("picking Services panicked, which is a bug; all picks stay");
            return picking;
        };
        let is_complete = term.reads.is_complete;
        let mut displaced = BTreeSet::new();
        if is_complete {
            displaced = term.clocks.observe(&all, self.window, Instant::now());
        }
        let full = all.iter().filter_map(|it| self.with_full_pod(it));
        let stayed_full = term.full_pods.lasting(full, self.window, Instant::now());
        for pick in all.iter().filter(|it| it.is_writable) {
            let mut wanted = pick.wanted;
            if stayed_full.contains(&pick.name) {
                wanted = Pick::Skipped(Skip::FullPod);
            } else if displaced.contains(&pick.name) {
                wanted = Pick::Skipped(Skip::RewriteLimit);
            }
            if !is_complete && wanted == Pick::Placed {
                continue;
            }
            if (wanted == Pick::Placed) != (pick.present == Pick::Placed) {
                self.propose(&pick.name, wanted);
            }
        }

        let with_reason = |it: &ServicePick| Some((it.name.clone(), it.wanted.skip()?));
        picking.reasons = all.iter().filter_map(with_reason).collect();
        picking
    }

    /// The name and the spread of a Service that has a place and a full pod.
    fn with_full_pod(&self, pick: &ServicePick) -> Option<(Arc<str>, u8)> {
        let cpu = self.state.loads.cpu.of_service(&pick.name);
        if pick.present != Pick::Placed || !has_full_pod(&cpu) {
            return None;
        }
        let stored = self.cluster.service(&pick.name)?.stored_weights()?;
        Some((pick.name.clone(), stored.tuning().spread))
    }

    /// The `released` Services wait for a place, whatever their slices store.
    fn picks(&self, picking: &Picking, released: Vec<Arc<str>>) -> Picks {
        let waiting = released
            .into_iter()
            .map(|it| (it, Pick::Skipped(Skip::Waiting)));
        // A place that is not stored yet is taken all the same.
        let pending = self.proposals.pending_places().into_iter();
        let assumed = waiting.chain(pending.map(|it| (it, Pick::Placed)));
        let cluster = &self.cluster.assuming(assumed.filter_map(|(name, pick)| {
            let state = self.cluster.service(&name)?.with_pick(pick);
            Some((name, Arc::new(state)))
        }));
        let scopes = self.state.scopes.load_full();
        let traffic = (self.traffic)();
        Picks::of_leader(
            cluster,
            &self.decisions,
            &picking.sightings,
            (picking.data_plane, picking.platform),
            &|service, slice| scope::is_excluded(&scopes, cluster, service, slice),
            &|service| traffic.as_ref()?.served(service),
        )
    }

    fn propose(&self, name: &Arc<str>, pick: Pick) {
        let snapshot = Snapshot::take(&self.cluster, Some(name));
        let now = Timestamp::now();
        let Some(weights) = stored_pick(&snapshot, name, pick, &self.decisions, now) else {
            return;
        };
        let message = match pick {
            Pick::Placed => "The inherited Overlap now hints this Service.".to_owned(),
            Pick::Skipped(skip) => Reason::Skipped(skip).cause(),
        };
        let proposal = Proposal {
            weights,
            cluster_hold: None,
            is_learned: false,
            is_pick: true,
            message,
            change: None,
            event: None,
            is_withdrawn: false,
        };
        self.proposals.add(name.clone(), proposal);
    }
}
