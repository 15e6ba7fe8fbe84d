//! A row as zonewise's own programs see it.

use std::ops::Deref;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::advice::findings::{DATA_PLANE, LENT_POD, UNSEEN_OPT_IN};
use super::advice::output::DoubtReport;
use super::facts::RowFacts;
use super::measured::MeasuredReport;
use super::row::{Category, ServiceRow};
use super::safety_net::{Evidence, ReplicaFacts};
use super::{Depth, Filter, Report, Reporter, Sort};
use crate::decide::policy::Cover;
use crate::decide::{Snapshot, params_for};
use crate::load::judge::overload_limit::OverloadLimit;
use crate::settings::Mode;

/// A [`ServiceRow`] with its facts. It dereferences to that row.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct FullRow {
    /// The released part.
    #[serde(flatten)]
    pub row: ServiceRow,
    /// The rest.
    #[serde(flatten)]
    pub facts: RowFacts,
}

impl Deref for FullRow {
    type Target = ServiceRow;

    fn deref(&self) -> &ServiceRow {
        &self.row
    }
}

impl FullRow {
    /// One row for each address type of the Service `namespace/name`; empty if it is unknown.
    pub fn of_service(reporter: &Reporter<'_>, service: &str) -> Vec<Self> {
        Self::of_replica(reporter, service, ReplicaFacts::default())
    }

    /// Like [`Self::of_service`], in a replica that knows these `facts`.
    pub fn of_replica(reporter: &Reporter<'_>, service: &str, facts: ReplicaFacts) -> Vec<Self> {
        // A row has no trade-offs, so a higher depth would add nothing.
        let depth = reporter.depth.min(Depth::Remedies);
        reporter.by_address_type(service, |run| {
            reporter.analyze_with(run, depth, facts).into_row()
        })
    }

    /// The rows of all matching Services.
    pub fn list(reporter: &Reporter<'_>, filter: &Filter, sort: Sort) -> Report<Self> {
        reporter.report(filter, sort, Self::of_service, |full| &full.row)
    }

    /// How many more slices Kubernetes rewrites once zonewise stores its decision. In mode Off, it never does.
    pub fn pending_rewrites(&self) -> i32 {
        match self.facts.added_rewrites {
            Some(added) if self.mode != Mode::Off => added.by_decision.into(),
            _ => 0,
        }
    }

    /// The doubt that says that Overlap would gain with one more pod.
    pub fn one_more_pod(&self) -> Option<&DoubtReport> {
        self.doubts.iter().find(|it| it.is_about_one_more_pod())
    }

    /// This row with the newest measurement, without planning. `None` if the measurement can change other fields too, so
    /// that [`Self::of_service`] must build the row again.
    pub fn remeasured(&self, reporter: &Reporter<'_>, facts: ReplicaFacts) -> Option<Self> {
        let service = self.key();
        let snapshot = Snapshot::take(reporter.cluster, Some(&service));
        let threshold = params_for(&snapshot, &service, reporter.settings)?.threshold;
        let record = snapshot.service()?.service.as_ref()?;
        if record.hints_unused.is_some() {
            return None;
        }

        // A failing zone withholds all advice, and `has_same_inputs` does not look for a new one.
        let load = (reporter.loads)(&service);
        if load
            .as_ref()
            .is_some_and(|load| load.failing_zone().is_some())
        {
            return None;
        }
        let utilization = reporter.cluster.utilizations().get(&service);
        if self.facts.pressure != utilization.and_then(|it| it.pressure) {
            return None;
        }
        let evidence = Evidence::of(reporter.cluster, &service, load.as_ref(), facts);
        let limit = OverloadLimit::of(
            &snapshot,
            &service,
            reporter.settings,
            threshold,
            utilization,
        );
        let measured = load.map(|load| MeasuredReport::new(&load, limit));
        if !self.has_same_inputs(measured.as_ref()) {
            return None;
        }

        let mut remeasured = self.clone();
        remeasured.row.measured = measured.map(Arc::new);
        if Cover::of(&snapshot, &service, reporter.settings).is_some() {
            let net = remeasured.facts.safety_net.as_mut()?;
            **net = net.remeasured(&snapshot, &service, reporter.settings, evidence)?;
        }
        Some(remeasured)
    }
}

/// Whether a doubt puts the gain after the others, and keeps it out of a patch that does not name the Service.
pub fn has_doubted_gain(row: &ServiceRow) -> bool {
    row.doubts.iter().any(|doubt| {
        // The owner has chosen hints, and the step is what makes the data plane see them.
        if doubt.kind == UNSEEN_OPT_IN && has_unseen_opt_in(row) {
            return false;
        }
        doubt.is_about_bypass() || doubt.is_about_open_connections()
    })
}

/// Whether the Service asks for hints in a way that the data plane does not see.
pub fn has_unseen_opt_in(row: &ServiceRow) -> bool {
    row.category != Category::NotOptedIn && row.doubts.iter().any(|it| it.kind == UNSEEN_OPT_IN)
}

/// The doubt that says that the data plane ignores the hints of this Service.
pub fn ignored_hints_doubt(row: &ServiceRow) -> Option<&DoubtReport> {
    row.doubts.iter().find(|it| it.is_about_ignored_hints())
}

/// Whether the doubt says that the data plane may ignore the hints of every Service.
pub fn is_about_data_plane(doubt: &DoubtReport) -> bool {
    doubt.kind == DATA_PLANE
}

/// Whether Auto hints a pod behind a node port only for other zones, so that some data planes drop external traffic.
pub fn lends_a_pod(row: &ServiceRow) -> bool {
    row.doubts.iter().any(|it| it.kind == LENT_POD)
}
