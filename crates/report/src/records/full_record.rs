//! The full record of a Service as the JSON has it. The released [`ServiceReport`] can't get new fields.

use std::ops::{Deref, DerefMut};

use serde::{Deserialize, Serialize};

use super::facts::{Labels, RowFacts};
use super::service::ServiceReport;
use super::spread::SpreadReport;
use crate::advice::output::DoubtReport;
use crate::input::recommended::Recommended;
use crate::input::survey::{Depth, Survey};
use crate::safety_net::NetReport;

/// A [`ServiceReport`] with the keys that it has no field for. It dereferences to that record.
#[derive(Debug, Serialize, Deserialize)]
pub struct FullRecord {
    /// Its `notes` describe the other fields too.
    #[serde(flatten)]
    pub record: ServiceReport,
    /// `None` unless the Service is opted in.
    #[serde(default)]
    pub spread: Option<SpreadReport>,
    /// Whether the measured load is above the threshold, but every pod is known to have headroom.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub uneven: bool,
    #[serde(default, rename = "safetyNet", skip_serializing_if = "Option::is_none")]
    safety_net: Option<Box<NetReport>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    recommended: Option<Box<Recommended>>,
    #[serde(default, skip_serializing_if = "Labels::is_empty")]
    labels: Labels,
    #[serde(default, rename = "omitsThreshold")]
    omits_threshold: bool,
}

impl Survey<'_> {
    /// Like [`Self::rows`], with full records. `lasts` if the measured overload has lasted.
    pub fn full_records(&self, service: &str, depth: Depth, lasts: bool) -> Vec<FullRecord> {
        self.by_address_type(service, |run| {
            let analysis = self.analyze(run, depth);
            let safety_net = analysis.facts.safety_net.clone();
            let recommended = analysis.facts.recommended.clone();
            let RowFacts { uneven, labels, .. } = analysis.facts;
            let mut record = analysis.into_report(run, lasts);
            let spread = SpreadReport::of(run, &record);
            if safety_net.as_ref().is_some_and(|net| net.fullest.is_some()) {
                record.omit_relative_loads(run);
            } else if let Some(spread) = &spread {
                record.notes.extend(spread.sentences(&record));
            }
            if let Some(source) = self.source {
                source.complete(&mut record, run);
            }
            FullRecord {
                omits_threshold: omits_threshold(&record, safety_net.as_deref()),
                record,
                spread,
                uneven,
                safety_net,
                recommended,
                labels,
            }
        })
    }
}

/// Whether advice leaves out a higher threshold: a caveat speaks against it, or the safety net
/// judges the pods by their capacity.
pub fn omits_threshold(record: &ServiceReport, net: Option<&NetReport>) -> bool {
    let mut caveats = record.row.doubts.iter();
    caveats.any(DoubtReport::is_about_threshold) || net.is_some_and(|it| it.fullest.is_some())
}

/// Where the zones' shares come from, as sentences.
pub fn weights_sentences(record: &FullRecord) -> Vec<String> {
    if record.spread.as_ref().is_some_and(|it| it.starting) {
        return vec!["Shares are provisional until the start has ended.".into()];
    }
    if record.spread.as_ref().is_some_and(|it| it.first_step) {
        return vec!["Shares are provisional until the load has followed the hints.".into()];
    }
    record.weights.sentences()
}

/// `None` unless the safety net covers the Service.
pub fn net_of_record(record: &FullRecord) -> Option<&NetReport> {
    record.safety_net.as_deref()
}

/// `None` unless the advice defers to `recommend`.
pub fn recommended_of_record(record: &FullRecord) -> Option<&Recommended> {
    record.recommended.as_deref()
}

impl Deref for FullRecord {
    type Target = ServiceReport;

    fn deref(&self) -> &ServiceReport {
        &self.record
    }
}

impl DerefMut for FullRecord {
    fn deref_mut(&mut self) -> &mut ServiceReport {
        &mut self.record
    }
}
