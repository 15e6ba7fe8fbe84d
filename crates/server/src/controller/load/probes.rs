//! Tests in each window whether the API server calls the webhook. The safety net changes no hint
//! until a pod is lost, so no other write shows a broken path in time.
//!
//! The leader can't evaluate the webhook's match conditions, which may exclude a slice. So it keeps
//! to a Service whose probe is answered, and otherwise goes on to the next Namespace.

use std::sync::Arc;

use tokio::time::{Instant, sleep_until};
use zonewise_client::api::ApiError;
use zonewise_client::webhook_configuration::scope;
use zonewise_hints::cluster::split;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::input::siblings::is_ignored;
use zonewise_hints::decide::policy::{Cover, Policy};
use zonewise_hints::settings::Mode;

use super::LoadLoop;
use crate::change_log::ChangeLog;
use crate::controller::calls;
use crate::controller::work_queue::SliceName;

/// The unanswered probes in a row that change the state. One call can fail when a replica stops.
const MISSES: u32 = 2;

/// What a leader remembers of its probes.
#[derive(Default)]
struct Probes {
    turn: usize,
    /// The Service of the last probe, if that was answered.
    answered: Option<Arc<str>>,
    /// The probes that passed the webhook's turn without an answer, since the last answer.
    misses: u32,
    log: ChangeLog,
}

impl LoadLoop {
    /// Runs until the term ends.
    pub(super) async fn run_probes(&self) {
        let mut probes = Probes::default();
        loop {
            let end = Instant::now() + self.window();
            if self.leadership.is_leader() {
                self.probe(&mut probes).await;
            }
            // The first round of a term also drops the result of the term before.
            if self.loads.set_unreachable(probes.misses >= MISSES) {
                self.loads.mark_all_outdated(&self.cluster);
            }
            sleep_until(end).await;
        }
    }

    async fn probe(&self, probes: &mut Probes) {
        const SUBJECT: &str = "testing the path from the API server to the webhook";
        let proven = probes
            .answered
            .take()
            .and_then(|it| self.slice_to_probe(it));
        let Some(slice) = proven.or_else(|| self.slice_of_turn(probes.turn)) else {
            probes.misses = 0;
            return;
        };
        probes.turn += 1;
        match calls::probe(&self.client, &slice).await {
            // A replica of any version proves the path.
            Ok(Some(_)) => {
                probes.misses = 0;
                probes.answered = Some(slice.service);
                probes.log.report(SUBJECT, None);
            }
            Ok(None) => {
                probes.misses = probes.misses.saturating_add(1);
                if probes.misses >= MISSES {
                    let problem =
                        "gets no answer, so the safety net can't help; run zonewise check";
                    probes.log.report(SUBJECT, Some(problem.to_owned()));
                }
            }
            // The slice has just been deleted or changed.
            Err(ApiError::NotFound(_) | ApiError::Conflict(_)) => {}
            // A dry run that fails before the webhook's turn says nothing about the webhook.
            Err(error) => {
                let why = error.with_remedy("patch endpointslices.discovery.k8s.io");
                probes.log.report(SUBJECT, Some(format!("fails: {why}")));
            }
        }
    }

    /// Successive turns take the first Service of each Namespace, then the second, and so on.
    fn slice_of_turn(&self, turn: usize) -> Option<SliceName> {
        let names = self.cluster.service_names().into_iter();
        let slices: Vec<_> = names.filter_map(|it| self.slice_to_probe(it)).collect();
        let namespaces: Vec<_> = slices
            .chunk_by(|one, other| split(&one.service).0 == split(&other.service).0)
            .collect();
        let namespace = namespaces[turn.checked_rem(namespaces.len())?];
        Some(namespace[turn / namespaces.len() % namespace.len()].clone())
    }

    /// `None` unless the settings let the safety net change the hints of the Service.
    fn slice_to_probe(&self, service: Arc<str>) -> Option<SliceName> {
        let snapshot = Snapshot::take(&self.cluster, Some(&service));
        if Cover::of(&snapshot, &service, &self.decisions) != Some(Cover::Protected)
            || Policy::of(&snapshot, &service, &self.decisions).mode != Mode::Active
        {
            return None;
        }
        let scopes = self.scopes.load();
        let slice = snapshot.service()?.slices.iter().find(|slice| {
            !is_ignored(slice, &self.decisions)
                && !scope::is_excluded(&scopes, &self.cluster, &service, slice)
        })?;
        let slice = slice.name.clone();
        Some(SliceName { service, slice })
    }
}
