//! Warns if the opt-ins that `--gains` advises would cause too many rewrites.

use crate::check::rewrites::delay;
use crate::cli::warn;
use zonewise_client::docs::doc_link;
use zonewise_core::report::{Category, ServiceRow};

/// The default of kube-controller-manager's `--max-endpoints-per-slice`.
const ENDPOINTS_PER_SLICE: usize = 100;

/// `present` is the number of slices that Kubernetes' controller rewrites today.
pub(super) fn warn_if_too_many<'a>(rows: impl Iterator<Item = &'a ServiceRow>, present: u32) {
    // Such a Service has no setting of Kubernetes, and the advice adds none. So each of its slices gets rewritten.
    let advised =
        rows.filter(|row| row.category == Category::NotOptedIn && row.opt_in_command().is_some());
    let added: usize = advised
        .map(|row| row.ready_endpoints.div_ceil(ENDPOINTS_PER_SLICE))
        .sum();
    let slices = present.saturating_add(added.try_into().unwrap_or(u32::MAX));
    if added > 0
        && let Some(effect) = delay(slices)
    {
        warn(&format!(
            "with all these opt-ins, Kubernetes' EndpointSlice controller would rewrite about {slices} slices after a \
             restart. {effect}. Opt in those that gain most, with --limit, or see {}",
            doc_link!("troubleshooting.md#check-rewrites")
        ));
    }
}
