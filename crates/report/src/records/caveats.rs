//! What the caveats of a row mean for its advice.

use super::category::Category;
use super::row::ServiceRow;
use crate::advice::findings::{BUSY_GAIN, LENT_POD, ONE_MORE_POD, OPEN_CONNECTIONS, UNSEEN_OPT_IN};
use crate::advice::output::DoubtReport;

impl ServiceRow {
    /// The caveat that says that Overlap would gain with one more pod.
    pub fn one_more_pod(&self) -> Option<&DoubtReport> {
        self.caveat(ONE_MORE_POD)
    }

    /// Whether a caveat puts the gain after the others, and keeps it out of a patch that does not name the Service.
    pub fn has_uncertain_gain(&self) -> bool {
        self.doubts.iter().any(|caveat| {
            // The owner has chosen hints, and the step is what makes the data plane see them.
            if caveat.kind == UNSEEN_OPT_IN && self.has_unseen_opt_in() {
                return false;
            }
            caveat.is_about_bypass()
                || caveat.is_about_device()
                || [OPEN_CONNECTIONS, BUSY_GAIN].contains(&&*caveat.kind)
        })
    }

    /// Whether the row's gain would make a pod busy.
    pub fn has_busy_gain(&self) -> bool {
        self.caveat(BUSY_GAIN).is_some()
    }

    /// Whether something other than CPU may limit the row's pods.
    pub fn has_device(&self) -> bool {
        self.doubts.iter().any(DoubtReport::is_about_device)
    }

    /// Whether the Service asks for hints in a way that the data plane does not see.
    pub fn has_unseen_opt_in(&self) -> bool {
        self.category != Category::NotOptedIn && self.caveat(UNSEEN_OPT_IN).is_some()
    }

    /// The caveat that says that the data plane ignores the hints of this Service.
    pub fn ignored_hints_caveat(&self) -> Option<&DoubtReport> {
        self.doubts.iter().find(|it| it.is_about_ignored_hints())
    }

    /// Whether Auto hints a pod behind a node port only for other zones, so that some data planes drop external traffic.
    pub fn lends_a_pod(&self) -> bool {
        self.caveat(LENT_POD).is_some()
    }
}
