//! Orders the Services by their size.

use std::collections::BTreeSet;

use zonewise_hints::picks::{Sizes, Weighing};
use zonewise_hints::planner::counts::ratio;

use super::verdict::Choice;
use crate::input::survey::Survey;
use crate::lists::weights::{Pod, cores_of, ready_pods};

/// Puts the largest first, and finds out how much the totals lack of those without a share.
pub(super) fn sort(survey: &Survey<'_>, sizes: &Sizes, choices: &mut [Choice]) {
    let counted = choices.iter().filter(|it| sizes.share(&it.service) > 0.0);
    let counted: BTreeSet<Pod> = counted.flat_map(|it| ready_pods(survey, &it.row)).collect();
    let size = |pods: &BTreeSet<Pod>| match survey.sampling {
        Some(_) => pods.iter().filter_map(|pod| cores_of(survey, pod)).sum(),
        None => ratio(pods.len() as u64, 1),
    };
    let counted_size = size(&counted);
    for choice in choices.iter_mut() {
        // The pods of a headless twin count through their other Service.
        let own = size(&(&ready_pods(survey, &choice.row) - &counted));
        if own > 0.0 {
            choice.left_out = own / (own + counted_size);
        }
    }

    // The upper estimate counts where the usual one is cut, so that a low one hides no Service.
    let rank = |choice: &Choice| {
        if sizes.basis.weighed_by == Weighing::Bytes
            && let Some(bytes) = survey.traffic.and_then(|it| it.bytes(&choice.service))
            && bytes.is_cut
            && let Some(upper) = bytes.upper
        {
            return upper / sizes.total;
        }
        sizes.share(&choice.service)
    };
    choices.sort_by(|one, other| {
        let order = rank(other).total_cmp(&rank(one));
        order.then(other.left_out.total_cmp(&one.left_out))
    });
}
