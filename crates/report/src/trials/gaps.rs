//! Keeps a report from presenting what files lack as a fact about the cluster.
//!
//! The rules take the cache for the whole cluster: without Nodes no zone has capacity, and without slices no endpoint is
//! ready. For files, a decision that rests on such an absence is withdrawn.

use zonewise_files::{Problem, Warning};
use zonewise_hints::cluster::split;
use zonewise_hints::decide::{Action, Verdict};
use zonewise_hints::planner::reason::Reason;

use super::dry_run::DryRun;
use crate::input::known_gaps::Gaps;

/// [`Problem::OtherVersion`] in a few words.
pub(crate) const SKIPPED: &str = "input has a skipped object";

/// What the files lack about the Service of the `runs`, as sentences. A row names that only for a
/// Service with a plan, but the advice to opt in rests on the same objects.
pub(crate) fn missing_input(runs: &[DryRun<'_>]) -> Option<String> {
    runs.iter().find_map(|run| Some(message(run.missing?, run)))
}

impl<'a> Gaps<'a> {
    fn needs_slices(&self, service: &str) -> bool {
        self.selecting.is_some_and(|all| all.contains(service))
    }

    /// Notes what the files lack. Leaves the slices as they are, if the Service is planned and the
    /// plan needs what is missing.
    pub fn withdraw_decision(&self, run: &mut DryRun<'_>) {
        run.has_skipped_object = self.has_skipped_object(run);
        run.missing = self.find(run);
        run.lacks_other_namespaces = self.only_namespace.is_some();
        run.has_guessed_nodes = self.has_guessed_nodes;
        if run.overall.params.is_none() || run.overall.verdict() == Verdict::Kept {
            return;
        }
        run.gap = run.missing;
        if run.gap.is_none() {
            return;
        }
        run.overall.action = Action::Leave;
        run.applied.fill(Some(run.overall.clone()));
        run.after.clone_from(&run.before);
        run.needs_write = false;
        run.is_settled = true;
    }

    /// What the files lack about this Service, the most basic gap first.
    fn find(&self, run: &DryRun<'_>) -> Option<Problem> {
        // If the files have no slices at all, they were left out. Otherwise only a Service with a selector must have one.
        let expects_slices = self.no_slices || self.needs_slices(run.service);
        if self.no_nodes {
            Some(Problem::NoNodes)
        } else if self.has_skipped_object(run) {
            Some(Problem::OtherVersion)
        } else if run.overall.params.is_none() && run.has_malformed_slice() {
            // With an opt-in, the decision itself stops at a malformed slice.
            Some(Problem::Malformed)
        } else if run.before.is_empty() && expects_slices {
            Some(Problem::NoSlices)
        } else if self.has_guessed_nodes && rests_on_nodes(run) {
            Some(Problem::ForbiddenNodes)
        } else if self.lacks_caller(run) {
            match self.only_namespace {
                Some(_) => Some(Problem::ForbiddenCaller),
                None => Some(Problem::NoCallerSlices),
            }
        } else {
            None
        }
    }

    fn has_skipped_object(&self, run: &DryRun<'_>) -> bool {
        let mut warnings = self.affecting(run.service);
        run.record().is_some() && warnings.any(|it| it.problem == Problem::OtherVersion)
    }

    /// The warnings that the Service's record shows as notes.
    pub fn notes(&self, run: &DryRun<'_>) -> Vec<String> {
        let warnings = self.affecting(run.service);
        Warning::sentences(warnings.filter(|it| !is_named_by_decision(it, run)))
    }

    /// The warnings about the Service and its slices, and about the other objects that it depends on.
    fn affecting(&self, service: &str) -> impl Iterator<Item = &'a Warning> {
        let namespace = self.skipped_namespaces.get(split(service).0);
        let others = self.skipped_nodes.iter().chain(namespace).copied();
        self.about(service).chain(others)
    }

    /// Whether the weights would be counted from slices that the files lack. Stored weights need no counts.
    fn lacks_caller(&self, run: &DryRun<'_>) -> bool {
        let Some(callers) = run.overall.callers() else {
            return false;
        };
        let state = run.snapshot.service();
        if state.is_some_and(|it| it.stored_weights().is_some()) {
            return false;
        }

        let has_slices = |caller: &str| {
            let state = run.cluster.service(caller);
            state.is_some_and(|state| state.slices.iter().next().is_some())
        };
        callers.names().any(|caller| {
            self.has(caller, Problem::OtherVersion)
                || self.only_namespace.is_some_and(|it| it != split(caller).0)
                || (self.needs_slices(caller) && !has_slices(caller))
        })
    }
}

/// Stored hints that agree with the decision need no Nodes. Any other result may come from the guess.
fn rests_on_nodes(run: &DryRun<'_>) -> bool {
    let is_skipped = matches!(run.overall.reason, Some(Reason::Skipped(_)));
    run.before != run.after || (run.overall.verdict() == Verdict::Strip && !is_skipped)
}

/// Whether the decision names the same malformed slice as `warning`. It names only the first one.
pub(crate) fn is_named_by_decision(warning: &Warning, run: &DryRun<'_>) -> bool {
    let Some(Reason::UnreadableObject { kind, name, .. }) = &run.overall.reason else {
        return false;
    };
    warning.problem == Problem::Malformed && warning.object() == Some((kind, name))
}

/// The gap in a few words.
pub(crate) fn brief(gap: Problem) -> &'static str {
    match gap {
        Problem::NoNodes | Problem::ForbiddenNodes => "input lacks Nodes",
        Problem::OtherVersion => SKIPPED,
        Problem::NoCallerSlices | Problem::ForbiddenCaller => {
            "input lacks a caller's EndpointSlices"
        }
        _ => "input lacks its EndpointSlices",
    }
}

pub(crate) fn message(gap: Problem, run: &DryRun<'_>) -> String {
    match gap {
        Problem::NoNodes | Problem::ForbiddenNodes => gap.sentence(""),
        Problem::NoSlices | Problem::NoCallerSlices | Problem::ForbiddenCaller => {
            gap.sentence(run.service)
        }
        Problem::OtherVersion => {
            "The decision depends on an object of the input that zonewise can't read.".to_owned()
        }
        _ => "The input has EndpointSlices of this Service that zonewise can't read.".to_owned(),
    }
}
