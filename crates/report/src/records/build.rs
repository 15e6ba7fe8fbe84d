//! Builds the rows of one Service from a survey.

use zonewise_files::Problem;
use zonewise_hints::settings::Mode;

use super::row::ServiceRow;
use super::service::{ServiceAnalysis, ServiceReport};
use crate::advice::Measurements;
use crate::advice::output::DoubtReport;
use crate::facts::measured::Measured;
use crate::input::survey::{Depth, Survey};
use crate::outages::outage::ServiceFallback;
use crate::safety_net::Evidence;
use crate::trials::dry_run::DryRun;

impl Survey<'_> {
    /// One row for each address type of the Service `namespace/name`; empty if it is unknown.
    pub fn rows(&self, service: &str, depth: Depth) -> Vec<ServiceRow> {
        self.by_address_type(service, |run| self.analyze(run, depth).row)
    }

    /// Like [`Self::rows`], with full records. `lasts` if the measured overload has lasted.
    pub fn records(&self, service: &str, depth: Depth, lasts: bool) -> Vec<ServiceReport> {
        self.by_address_type(service, |run| {
            let mut record = self.analyze(run, depth).into_report(run, lasts);
            if let Some(source) = self.source {
                source.complete(&mut record, run);
            }
            record
        })
    }

    /// The sentences behind a `caveat` of a row of the Service `namespace/name`.
    pub(crate) fn finding(&self, service: &str, caveat: &DoubtReport) -> Option<String> {
        let all = self.by_address_type(service, |run| {
            let analysis = self.analyze(run, Depth::Remedies);
            analysis.advice.sentences_of(caveat).map(str::to_owned)
        });
        all.into_iter().flatten().next()
    }

    /// What Kubernetes would do with the Service `namespace/name` without zonewise. `None` unless zonewise writes its hints.
    pub fn fallback(&self, service: &str) -> Option<ServiceFallback> {
        if !self.is_opted_in(service) {
            return None;
        }
        let all = self.by_address_type(service, |run| {
            if run.overall.mode != Mode::Active || run.is_excluded {
                return None;
            }
            let measured = self.analyze(run, Depth::Decisions).measured_weights();
            let is_outdated = self.loads.are_outdated(service);
            Some(ServiceFallback::of(run, &measured, is_outdated))
        });
        let all = all.into_iter().flatten();
        all.reduce(|one, other| one.or_worse(&other))
    }

    /// [`rewrites_when_decided`] for the whole cluster.
    pub fn rewrites_when_decided(&self) -> u32 {
        let mut total = self.cluster.all_rewrites().slices;
        for name in self.cluster.service_names() {
            total = rewrites_when_decided(total, &self.rows(&name, Depth::Decisions));
        }
        total
    }

    /// Combines the dry run with what the source objects, the bytes and the load show about the Service.
    pub(crate) fn analyze<'r>(&'r self, run: &'r DryRun<'r>, depth: Depth) -> ServiceAnalysis<'r> {
        let mut measurements = Measurements::default();
        let mut gap = None;
        if let Some(source) = self.source {
            // The load of a Service can be measured without the slices of its callers.
            gap = source
                .gaps
                .find(run)
                .filter(|gap| *gap != Problem::NoCallerSlices);
            measurements.lacks_slice =
                matches!(gap, Some(Problem::OtherVersion | Problem::Malformed));
        }
        measurements.signs = self.signs(run.service, run.before.iter());
        measurements.objections = self.objections_by(run.service, &measurements.signs);
        measurements.clients = self.traffic.and_then(|it| it.clients(run.service));
        let recommended = self.recommended.and_then(|it| it.get(run.service));
        let load = self.loads.load(run.service);
        let evidence = Evidence::of(&run.cpu, load.as_ref(), self.observer, run.service);
        measurements.load = load.map(|load| Measured::new(run, load, gap));

        let mut analysis = ServiceAnalysis::new(
            run,
            measurements,
            evidence,
            self.traffic,
            recommended,
            depth,
        );
        analysis.row.size.cores = (self.cores)(run.service);
        analysis
    }
}

/// The slices that Kubernetes rewrites once zonewise has stored the decisions of the `rows`. It
/// rewrites the `stored` ones now. In mode Off, zonewise stores none.
pub fn rewrites_when_decided<'a>(
    stored: u32,
    rows: impl IntoIterator<Item = &'a ServiceRow>,
) -> u32 {
    let mut pending = 0;
    for row in rows.into_iter().filter(|row| row.mode != Mode::Off) {
        pending += row.added_rewrites.map_or(0, |it| i32::from(it.by_decision));
    }
    stored.saturating_add_signed(pending)
}
