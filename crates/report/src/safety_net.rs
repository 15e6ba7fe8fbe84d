//! The state of a Service that the safety net covers. The list, the long form, the page, `check`
//! and the metrics all show this one result.
//!
//! The first state that applies wins:
//!
//! 1. `Unprotected`: an `obstacle` keeps the net from helping.
//! 2. `Borrowing`: the stored hints let a zone use the pods of another.
//! 3. `Unknown`: whoever reports can't tell, the leader has not prepared the help yet, or the
//!    `placement` of the pods keeps it from some of them.
//! 4. `Watching`: a lost pod would get help now.
//!
//! No state waits. The alert does.
//!
//! Among the replicas, only the leader knows the state. A command that finds no metrics just after
//! a change of the pods reports `Unknown`, and only later `Unprotected`. For files and in the
//! preview, the state says what would happen once zonewise runs.

mod obstacle;
pub(crate) mod placement;
pub(crate) mod stop;

use std::borrow::Cow;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;
use zonewise_hints::cluster::facts::data_plane::IgnoringNodes;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::policy::Net;
use zonewise_hints::settings::Settings;
use zonewise_hints::words::{Keyword, share};
use zonewise_load::{
    Borrowing, Health, ReplicaFacts, SampleProblem, ServiceCpu, ServiceLoad, Silence, fullest,
};

pub(super) use self::obstacle::Effect;
use self::obstacle::{NOT_INSTALLED, NetObstacle, RESETS};
use super::input::survey::Observer;
use super::trials::dry_run::DryRun;

/// What the safety net does for a Service. The most urgent state comes first.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, IntoStaticStr,
)]
pub enum NetState {
    /// It would get no help.
    Unprotected,
    /// A zone uses the pods of another.
    Borrowing,
    /// It has Kubernetes' hints, and is quiet or has a stored need.
    Watching,
    /// Help is not certain. It also stands for a state that only a newer replica knows.
    #[serde(other)]
    Unknown,
}

/// The key `safetyNet` of a row or a record.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct NetReport {
    /// By the stored hints.
    pub state: NetState,
    /// Why the Service is unprotected, as a name such as `NoMetrics`.
    pub reason: Option<Keyword>,
    /// The state, as sentences.
    pub message: Cow<'static, str>,
    /// What protects the Service, as a lowercase clause.
    pub remedy: Option<Cow<'static, str>>,
    /// The shell command that applies the remedy, if a known change of the Service does.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub command: Option<Box<str>>,
    /// The fullest pod's share of its CPU capacity.
    pub fullest: Option<f64>,
    /// The container behind that share, if it is a sidecar.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sidecar: Option<Arc<str>>,
    /// An unprotected Service can still have borrowed pods.
    pub borrowing: Option<Box<Borrowing>>,
    /// The reason in words.
    #[serde(skip)]
    cause: Option<Cow<'static, str>>,
    /// What the reason does to the hints.
    #[serde(skip)]
    pub(super) effect: Option<Effect>,
    #[serde(skip)]
    evidence: Evidence,
}

/// The inputs of a state that change without any object.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Evidence {
    facts: ReplicaFacts,
    is_of_replica: bool,
    is_measured: bool,
    is_idle: bool,
    quiet_pods: Option<usize>,
}

impl Evidence {
    pub(super) fn of(
        cpu: &ServiceCpu,
        load: Option<&ServiceLoad>,
        observer: Observer<'_>,
        service: &str,
    ) -> Self {
        let mut facts = observer.facts(service);
        let mut is_measured = cpu.pods.is_some();
        if let Some(load) = load {
            match load.measurement {
                // The leader can tell new pods from a source that fails, and `facts` has its answer.
                Err(Silence::MissingSamples { .. } | Silence::StaleSamples) => {
                    if load.is_one_sample {
                        facts.sample_problem = Some(SampleProblem::NoMetrics);
                    }
                }
                Err(Silence::UnevenPorts) => {
                    facts.sample_problem = Some(SampleProblem::UnevenPorts);
                }
                Err(Silence::UncountedZone) => {
                    facts.sample_problem = Some(SampleProblem::UncountedZone);
                }
                Err(Silence::Idle) => is_measured = true,
                // A command that can't read pods does not know whether the leader can.
                Ok(_) => is_measured |= !load.is_one_sample,
                Err(_) => {}
            }
        }
        Self {
            facts,
            is_of_replica: matches!(observer, Observer::Replica(..)),
            is_measured,
            is_idle: load.is_some_and(|it| it.measurement == Err(Silence::Idle)),
            quiet_pods: cpu.net.quiet_pods,
        }
    }

    /// Why the loss of one of the `ready` pods may get no help, although no obstacle is known.
    fn caveat(self, run: &DryRun<'_>, ready: usize) -> Option<&'static str> {
        if !self.is_measured && self.is_of_replica {
            return Some(
                "This replica lacks the pods' current CPU or their limits. If that lasts, run \
                 zonewise check.",
            );
        }
        if !self.is_measured {
            return Some(
                "This report lacks the pods' current CPU or their limits. If that lasts, zonewise \
                 explain --live has the leader's state and its cause.",
            );
        }
        // Pods that were added since the samples suggest that the traffic has grown.
        let is_quiet = match self.quiet_pods {
            Some(measured) => ready <= measured,
            None => self.is_idle,
        };
        match self.facts.installation.health {
            Health::Assumed => None,
            Health::Unknown => Some(
                "This report can't tell whether zonewise runs. The leader knows the state: \
                 zonewise explain --live.",
            ),
            _ if run.data_plane.ignoring == IgnoringNodes::Unknown => {
                Some("This report can't tell whether the data plane follows hints.")
            }
            _ if run.net() != Some(Net::Measured) && !is_quiet => Some(
                "The leader has not stored the required pod count yet. Until it does, a zone that \
                 loses a pod can't borrow before the next samples.",
            ),
            _ if run.needs_write => Some(
                "The slices lack the hints that the net has decided. If that lasts, run zonewise \
                 check.",
            ),
            _ => None,
        }
    }

    fn borrowing(
        self,
        snapshot: &Snapshot<'_>,
        service: &str,
        settings: &Settings,
        cpu: &ServiceCpu,
    ) -> Option<Box<Borrowing>> {
        let mut borrowing = Borrowing::of(snapshot, service, settings, &cpu.net)?;
        if borrowing.rescue {
            borrowing.since = self.facts.borrowing_since.map(|time| format!("{time:.0}"));
        }
        Some(Box::new(borrowing))
    }
}

impl NetReport {
    /// `None` unless the safety net covers the Service, which has so many `ready` pods.
    pub(super) fn of(
        run: &DryRun<'_>,
        ready: usize,
        evidence: Evidence,
        mesh: Option<&'static str>,
    ) -> Option<Self> {
        // Its owner has taken the Service out, so a missing protection is no fault.
        if run.snapshot.annotations().says_off() {
            return None;
        }
        let cover = run.policy.cover?;
        let mut report = Self {
            state: NetState::Watching,
            reason: None,
            message: watching(run),
            remedy: None,
            command: None,
            fullest: None,
            sidecar: None,
            borrowing: None,
            cause: None,
            effect: None,
            evidence,
        };
        report.read_fullest(&run.cpu);
        let obstacle = if ready < 2 {
            NetObstacle::of_stop(run, evidence.facts.installation)
        } else {
            report.borrowing =
                evidence.borrowing(run.snapshot, run.service, run.settings, &run.cpu);
            NetObstacle::of(run, cover, mesh, evidence.facts)
        };

        if run.gap.is_some() {
            report.state = NetState::Unknown;
            report.message = "The input lacks objects that the Service depends on.".into();
        } else if run.is_down() && obstacle.is_none() {
            report.state = NetState::Unknown;
            report.message = "No pod is ready, so there is none to lend.".into();
        } else if let Some(obstacle) = obstacle {
            report.state = NetState::Unprotected;
            report.reason = Some(obstacle.name.into());
            report.cause = Some(obstacle.cause.into());
            report.effect = Some(obstacle.effect);
            report.message = obstacle
                .message(
                    run,
                    evidence.facts.sample_problem,
                    report.borrowing.as_deref(),
                )
                .into();
            report.remedy = Some(obstacle.remedy.into());
            report.command = obstacle.command(run).map(Into::into);
        } else if ready < 2 && evidence.facts.installation.health != Health::Unknown {
            report.message = "With fewer than two ready pods, there is none to lend.".into();
        } else if let Some(borrowing) = &report.borrowing {
            report.state = NetState::Borrowing;
            report.message = borrowing.message.clone().into();
            if !evidence.is_measured {
                report.message += " The pods' CPU is unknown to this report.";
            }
        } else if let Some(caveat) = placement::caveat(run).or_else(|| evidence.caveat(run, ready))
        {
            report.state = NetState::Unknown;
            report.message = caveat.into();
        }
        Some(report)
    }

    fn read_fullest(&mut self, cpu: &ServiceCpu) {
        self.fullest = cpu.pods.and_then(fullest);
        self.sidecar.clone_from(&cpu.net.sidecar);
    }

    /// This report with the newest figure. `None` if its state or its message may have changed.
    pub(super) fn remeasured(
        &self,
        snapshot: &Snapshot<'_>,
        service: &str,
        settings: &Settings,
        cpu: &ServiceCpu,
        evidence: Evidence,
    ) -> Option<Self> {
        if evidence != self.evidence
            || evidence.borrowing(snapshot, service, settings, cpu) != self.borrowing
        {
            return None;
        }
        let mut report = self.clone();
        report.read_fullest(cpu);
        Some(report)
    }

    /// Whether the Service is unprotected, although somebody has asked for the net. Before an
    /// installation, only an annotation does that.
    pub(crate) fn lacks_protection(&self, run: &DryRun<'_>) -> bool {
        let annotations = [run.snapshot.annotations(), run.snapshot.inherited()];
        let is_asked_for = self.evidence.facts.installation.health != Health::NotInstalled
            || annotations.iter().any(|it| it.safety_net.is_some());
        self.state == NetState::Unprotected && is_asked_for
    }

    pub(crate) fn lacks_only_the_installation(&self) -> bool {
        self.reason.as_deref() == Some(NOT_INSTALLED)
    }

    /// Whether the net gives no help because the data plane would reset connections.
    pub fn has_resets(&self) -> bool {
        self.reason.as_deref() == Some(RESETS)
    }

    /// The message of an unprotected Service, followed by its remedy.
    pub(crate) fn message_with_remedy(&self) -> String {
        let remedy = self.remedy.as_deref().unwrap_or_default();
        format!("{} Fix: {remedy}.", self.message)
    }

    /// The state in a few words, for a row.
    pub(super) fn brief(&self) -> String {
        match (self.state, &self.cause, &self.borrowing) {
            (_, Some(cause), Some(it)) => {
                format!("unprotected ({cause}), {} is borrowing", it.zone)
            }
            (_, Some(cause), None) => format!("unprotected ({cause})"),
            (NetState::Borrowing, _, Some(borrowing)) => format!("{} is borrowing", borrowing.zone),
            (NetState::Watching, ..) => "watching".into(),
            _ => "protection unknown".into(),
        }
    }
}

fn watching(run: &DryRun<'_>) -> Cow<'static, str> {
    match run.snapshot.cpu_target() {
        None => "Kubernetes' hints stay until the pods of a zone run short of CPU.".into(),
        Some(target) => format!(
            "Kubernetes' hints stay until the pods of a zone exceed the CPU target of {}.",
            share(Some(target))
        )
        .into(),
    }
}
