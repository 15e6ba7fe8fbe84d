//! Released methods that get only a [`ServiceRow`], and so must recover its facts from its text. zonewise calls none of them.

use zonewise_hints::cluster::usage::utilization::Pressure;

use super::reporter::Reporter;
use crate::records::facts::{ObjectFault, RowFacts};
use crate::records::full_row::FullRow;
use crate::records::row::ServiceRow;

impl ServiceRow {
    /// The annotations that [`Self::overlap_command`] sets, in its order. It removes those without a value.
    pub fn gain_annotations(&self) -> Vec<(String, Option<String>)> {
        let words = self.overlap_command().and_then(shlex::split);
        let words = words.unwrap_or_default().into_iter();
        let changes = words.skip_while(|word| !word.starts_with("svc/")).skip(1);
        let change = |word: String| match word.split_once('=') {
            Some((key, value)) => (key.to_owned(), Some(value.to_owned())),
            None => (word.trim_end_matches('-').to_owned(), None),
        };
        changes.map(change).collect()
    }

    /// The part of `why` that blames the Service's objects for missing figures or advice.
    pub fn flaw(&self) -> Option<&str> {
        let flaws = [
            ObjectFault::SkippedObject,
            ObjectFault::NoPortNumber,
            ObjectFault::MalformedObject,
        ];
        let mut parts = self.why.split("; ");
        parts.find(|part| flaws.map(ObjectFault::brief).contains(part))
    }
}

impl Reporter<'_> {
    /// `row` with the newest measurement, without planning. `None` if the measurement can change other fields too, so
    /// that [`Self::rows`] must build the row again.
    pub fn remeasured(&self, row: &ServiceRow) -> Option<ServiceRow> {
        let mut pressures = [Pressure::Busy, Pressure::Full].into_iter();
        let facts = RowFacts {
            pressure: pressures.find(|it| row.why.contains(it.brief())),
            ..RowFacts::default()
        };
        let row = row.clone();
        Some(FullRow { row, facts }.remeasured(&(*self).into())?.row)
    }
}
