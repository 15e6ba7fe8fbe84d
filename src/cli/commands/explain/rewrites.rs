//! Warns if the decided hints would pass the limit on rewrites.

use zonewise_client::docs::doc_link;
use zonewise_hints::cluster::facts::rewrite_limit::rewrite_warning;
use zonewise_hints::decide::policy::OptInSource;
use zonewise_report::{ServiceRow, rewrites_when_decided};

use crate::cli::support::warn;

const DOCS: &str = doc_link!("troubleshooting.md#check-rewrites");

/// Warns only if the decisions or an inherited opt-in of the `listed` Services have a part in that.
/// Kubernetes rewrites the `stored` number of slices now.
pub(super) fn warn_of_limit<'a>(
    stored: u32,
    mut listed: impl Iterator<Item = &'a ServiceRow> + Clone,
) {
    let decided = rewrites_when_decided(stored, listed.clone());
    let Some([cause, delay]) = rewrite_warning(decided) else {
        return;
    };
    if decided > stored || listed.any(inherits_opt_in) {
        warn(&format!(
            "{cause}. {delay}. Opt in only the Services that gain most, or see {DOCS}"
        ));
    }
}

/// Whether a Namespace or the default mode opts the Service in. Either can cover many Services at once.
fn inherits_opt_in(row: &ServiceRow) -> bool {
    let sources = [OptInSource::Namespace, OptInSource::DefaultMode];
    sources
        .iter()
        .any(|it| row.opt_in.as_deref() == Some(it.as_str()))
}
