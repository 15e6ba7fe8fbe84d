//! The state of a Service that the safety net covers. The list, the long form, the page, `check`
//! and the metrics all show this one result.
//!
//! The first state that applies wins:
//!
//! 1. `Unprotected`: an `obstacle` keeps the net from helping.
//! 2. `Borrowing`: the stored hints let a zone use the pods of another (`borrowing`).
//! 3. `Unknown`: whoever reports lacks the samples to tell, as a follower does.
//! 4. `Watching`.
//!
//! No state waits. The alert does.

pub(crate) mod borrowing;
mod obstacle;
pub(super) mod pods;
pub(crate) mod rescues;

use std::borrow::Cow;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

use self::borrowing::Borrowing;
use self::obstacle::Obstacle;
use super::Keyword;
use super::dry_run::DryRun;
use super::measured::ServiceLoad;
use crate::cluster::utilization::Utilization;
use crate::decide::policy::Cover;
use crate::load::Silence;
use crate::load::overload_limit::fullest;
use crate::words::share;

/// What the safety net does for a Service. The most urgent state comes first.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, IntoStaticStr,
)]
pub enum NetState {
    /// It would get no help.
    Unprotected,
    /// A zone uses the pods of another.
    Borrowing,
    /// It has Kubernetes' hints, and is measured or quiet.
    Watching,
    /// The samples are not at hand. It also stands for a state that only a newer replica knows.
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
    /// The fullest pod's share of its CPU capacity.
    pub fullest: Option<f64>,
    /// An unprotected Service can still have borrowed pods.
    pub borrowing: Option<Box<Borrowing>>,
    #[serde(skip)]
    evidence: Evidence,
}

/// What only a running replica knows about a Service.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ReplicaFacts {
    /// What the leader could not read in its last window.
    pub lack: Option<Lack>,
    /// When the replica saw the present rescue begin.
    pub borrowing_since: Option<Timestamp>,
}

/// Why samples can't show how many pods each zone needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, IntoStaticStr)]
pub enum Lack {
    /// The samples are missing or stale.
    NoMetrics,
    /// zonewise may not get pods.
    NoPermission,
    /// Reading pods fails otherwise.
    UnreadPods,
    /// The ports have different endpoints.
    UnevenPorts,
    /// Pods run in a zone without counted nodes.
    UncountedZone,
}

/// The inputs of a state that change without any object.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Evidence {
    facts: ReplicaFacts,
    is_measured: bool,
}

impl Evidence {
    pub(super) fn of(
        load: Option<&ServiceLoad>,
        utilization: Option<Utilization>,
        mut facts: ReplicaFacts,
    ) -> Self {
        let mut is_measured = utilization.is_some();
        if let Some(load) = load {
            match load.measurement {
                // The leader can tell new pods from a source that fails, and `facts` has its answer.
                Err(Silence::MissingSamples { .. } | Silence::StaleSamples) => {
                    if load.is_one_sample {
                        facts.lack = Some(Lack::NoMetrics);
                    }
                }
                Err(Silence::UnevenPorts) => facts.lack = Some(Lack::UnevenPorts),
                Err(Silence::UncountedZone) => facts.lack = Some(Lack::UncountedZone),
                Err(Silence::Idle) => is_measured = true,
                // A command that can't read pods does not know whether the leader can.
                Ok(_) => is_measured |= !load.is_one_sample,
                Err(_) => {}
            }
        }
        Self { facts, is_measured }
    }
}

impl NetReport {
    /// `None` unless the safety net covers the Service, which has so many `ready` pods.
    pub(super) fn of(
        run: &DryRun<'_>,
        ready: usize,
        evidence: Evidence,
        is_in_mesh: impl FnOnce() -> bool,
    ) -> Option<Self> {
        let cover = Cover::of(run.snapshot, run.service, run.settings)?;
        let utilization = run.cluster.utilizations().get(run.service);
        let mut borrowing = Borrowing::of(run.snapshot, run.service, run.settings);
        if let Some(borrowing) = &mut borrowing {
            let since = evidence.facts.borrowing_since;
            borrowing.since = since.map(|time| format!("{time:.0}"));
        }
        let mut report = Self {
            state: NetState::Watching,
            reason: None,
            message: watching(run),
            remedy: None,
            fullest: utilization.and_then(fullest),
            borrowing: borrowing.map(Box::new),
            evidence,
        };

        if run.gap.is_some() {
            report.state = NetState::Unknown;
            report.message = "The input lacks objects that the Service depends on.".into();
        } else if ready < 2 {
            report.message = "With fewer than two ready pods, there is none to lend.".into();
            report.borrowing = None;
        } else if let Some(obstacle) = Obstacle::of(run, cover, is_in_mesh(), evidence.facts.lack) {
            report.state = NetState::Unprotected;
            report.reason = Some(obstacle.name.into());
            report.message = match &report.borrowing {
                Some(it) => format!(
                    "Full pods get no further help: {}. {}",
                    obstacle.cause, it.message
                )
                .into(),
                None => format!("Full pods get no help: {}.", obstacle.cause).into(),
            };
            report.remedy = Some(obstacle.remedy.into());
        } else if let Some(borrowing) = &report.borrowing {
            report.state = NetState::Borrowing;
            report.message = borrowing.message.clone().into();
        } else if !evidence.is_measured {
            report.state = NetState::Unknown;
            report.message = "This report lacks the pods' CPU or their limits. The leader knows \
                              the state after its first window: zonewise explain --live."
                .into();
        }
        Some(report)
    }

    /// This report with the newest figure. `None` if its state may have changed.
    pub(super) fn remeasured(
        &self,
        evidence: Evidence,
        utilization: Option<Utilization>,
    ) -> Option<Self> {
        if evidence != self.evidence {
            return None;
        }
        Some(Self {
            fullest: utilization.and_then(fullest),
            ..self.clone()
        })
    }

    /// The state in a few words, for a row.
    pub(super) fn brief(&self) -> String {
        match (self.state, &self.reason, &self.borrowing) {
            (_, Some(reason), Some(it)) => {
                format!("unprotected ({reason}), {} is borrowing", it.zone)
            }
            (_, Some(reason), None) => format!("unprotected ({reason})"),
            (NetState::Borrowing, _, Some(borrowing)) => format!("{} is borrowing", borrowing.zone),
            (NetState::Watching, ..) => "watching".into(),
            _ => "protection unknown".into(),
        }
    }
}

fn watching(run: &DryRun<'_>) -> Cow<'static, str> {
    match run.snapshot.cpu_target(run.service) {
        None => "Kubernetes' hints stay until the pods of a zone run short of CPU.".into(),
        Some(target) => format!(
            "Kubernetes' hints stay until the pods of a zone exceed the CPU target of {}.",
            share(Some(target))
        )
        .into(),
    }
}
