//! A row as zonewise's own programs see it.

use std::collections::BTreeSet;
use std::ops::Deref;

use serde::{Deserialize, Serialize};
use zonewise_hints::settings::Mode;

use super::category::Category;
use super::facts::RowFacts;
use super::row::ServiceRow;
use crate::advice::findings::{
    BUSY_GAIN, DATA_PLANE, LENT_POD, ONE_MORE_POD, OPEN_CONNECTIONS, UNSEEN_OPT_IN,
};
use crate::advice::output::DoubtReport;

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

/// The slices that Kubernetes rewrites once zonewise has stored the decisions of the `rows`. It
/// rewrites the `stored` ones now. In mode Off, zonewise stores none.
pub fn rewrites_when_decided<'a>(stored: u32, rows: impl IntoIterator<Item = &'a FullRow>) -> u32 {
    let mut pending = 0;
    for row in rows.into_iter().filter(|row| row.mode != Mode::Off) {
        pending += row
            .facts
            .added_rewrites
            .map_or(0, |it| i32::from(it.by_decision));
    }
    stored.saturating_add_signed(pending)
}

impl FullRow {
    /// The caveat that says that Overlap would gain with one more pod.
    pub fn one_more_pod(&self) -> Option<&DoubtReport> {
        self.caveat(ONE_MORE_POD)
    }
}

/// Whether a caveat puts the gain after the others, and keeps it out of a patch that does not name the Service.
pub fn has_uncertain_gain(row: &ServiceRow) -> bool {
    row.doubts.iter().any(|caveat| {
        // The owner has chosen hints, and the step is what makes the data plane see them.
        if caveat.kind == UNSEEN_OPT_IN && has_unseen_opt_in(row) {
            return false;
        }
        caveat.is_about_bypass()
            || caveat.is_about_device()
            || [OPEN_CONNECTIONS, BUSY_GAIN].contains(&&*caveat.kind)
    })
}

/// Whether the row's gain would make a pod busy.
pub fn has_busy_gain(row: &ServiceRow) -> bool {
    row.caveat(BUSY_GAIN).is_some()
}

/// Whether something other than CPU may limit the row's pods.
pub fn has_device(row: &ServiceRow) -> bool {
    row.doubts.iter().any(DoubtReport::is_about_device)
}

/// Whether the Service asks for hints in a way that the data plane does not see.
pub fn has_unseen_opt_in(row: &ServiceRow) -> bool {
    row.category != Category::NotOptedIn && row.caveat(UNSEEN_OPT_IN).is_some()
}

/// The caveat that says that the data plane ignores the hints of this Service.
pub fn ignored_hints_caveat(row: &ServiceRow) -> Option<&DoubtReport> {
    row.doubts.iter().find(|it| it.is_about_ignored_hints())
}

/// Whether the caveat says that the data plane may ignore the hints of every Service.
pub fn is_about_data_plane(caveat: &DoubtReport) -> bool {
    caveat.kind == DATA_PLANE
}

/// Whether Auto hints a pod behind a node port only for other zones, so that some data planes drop external traffic.
pub fn lends_a_pod(row: &ServiceRow) -> bool {
    row.caveat(LENT_POD).is_some()
}

/// The `namespace/name` of the Services whose load is only uneven.
pub fn uneven_services<'a>(rows: impl IntoIterator<Item = &'a FullRow>) -> BTreeSet<String> {
    let uneven = rows.into_iter().filter(|row| row.facts.uneven);
    uneven.map(|row| row.key()).collect()
}
