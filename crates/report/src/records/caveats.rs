//! What the caveats of a row mean for its advice.

use super::category::Category;
use super::row::ServiceRow;
use crate::advice::findings::{LENT_POD, UNSEEN_OPT_IN};
use crate::advice::output::DoubtReport;

impl ServiceRow {
    /// Whether the Service asks for hints in a way that the data plane does not see.
    pub fn has_unseen_opt_in(&self) -> bool {
        self.category != Category::NotOptedIn && self.caveat(UNSEEN_OPT_IN).is_some()
    }

    /// The caveat that says that the data plane ignores the hints of this Service.
    pub fn ignored_hints_caveat(&self) -> Option<&DoubtReport> {
        self.doubts.iter().find(|it| it.is_about_ignored_hints())
    }

    /// Whether a caveat says that its traffic may not follow hints, so that they save nothing.
    pub(crate) fn may_ignore_hints(&self) -> bool {
        self.may_bypass_hints() || self.doubts.iter().any(DoubtReport::is_sign_of_bypass)
    }

    /// Whether Auto hints a pod behind a node port only for other zones, so that some data planes drop external traffic.
    pub fn lends_a_pod(&self) -> bool {
        self.caveat(LENT_POD).is_some()
    }
}
