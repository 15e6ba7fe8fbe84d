//! How many [rewrites](crate::cluster::records::rewrites) are too many. The leader, the commands and
//! the validation of Namespaces share this limit.

/// The default of kube-controller-manager's `--kube-api-qps`.
const REQUESTS_PER_SECOND: u32 = 20;

/// Rewrites that take longer at that rate are a warning.
const MAX_SECONDS: u32 = 10;

/// The most slices that Kubernetes' controller may rewrite at once without a warning.
pub const MAX_REWRITES: u32 = REQUESTS_PER_SECOND * MAX_SECONDS;

/// Whether a change that `adds` so many rewrites to the `present` ones keeps the limit. One that
/// adds none fits even if the others have passed the limit.
pub fn fits_rewrite_limit(present: i64, adds: i64) -> bool {
    adds <= 0 || present + adds <= i64::from(MAX_REWRITES)
}

/// What this many rewrites do, as a sentence without its period. `None` if they are few enough.
pub fn rewrite_delay(slices: u32) -> Option<String> {
    if slices <= MAX_REWRITES {
        return None;
    }
    let seconds = slices.div_ceil(REQUESTS_PER_SECOND);
    Some(format!(
        "At {REQUESTS_PER_SECOND} requests a second, the endpoints of any Service can be outdated for {seconds} s"
    ))
}

/// The warning about opt-ins that lead to this many rewrites. `None` if they are few enough.
///
/// It has two sentences without periods. Each fits into one warning of the API server.
pub fn rewrite_warning(slices: u32) -> Option<[String; 2]> {
    let delay = rewrite_delay(slices)?;
    let cause = format!(
        "if all of these opt in, Kubernetes' EndpointSlice controller would rewrite about {slices} slices after a restart"
    );
    Some([cause, delay])
}
