//! Notices that the API server's revision has gone back, as after a restore of etcd.
//!
//! The API server accepts a watch from a resourceVersion that it has not reached, and sends nothing
//! until it has. The cache would keep objects that the restore has undone, and miss the changes.

use std::fmt::Debug;

use kube::api::ListParams;
use kube::{Api, Resource};
use serde::de::DeserializeOwned;
use zonewise_client::api::{Backoff, PAGE_TIMEOUT, call_within};

/// Returns the server's revision if it is behind `version`. Otherwise it never returns.
///
/// A list without a resourceVersion is a consistent read. So an API server whose own cache merely
/// lags still answers with etcd's revision, or fails.
pub(super) async fn if_behind<K>(api: &Api<K>, version: &str) -> String
where
    K: Resource + Clone + Debug + DeserializeOwned,
{
    let one_object = ListParams::default().limit(1);
    let mut backoff = Backoff::default();
    let revision = loop {
        match call_within(PAGE_TIMEOUT, api.list(&one_object)).await {
            Ok(list) => break list.metadata.resource_version.unwrap_or_default(),
            // The watch reports an API server that fails.
            Err(error) => tracing::debug!(%error, "can't read the API server's revision"),
        }
        backoff.wait().await;
    };
    if is_behind(&revision, version) {
        return revision;
    }
    std::future::pending().await
}

/// A resourceVersion that is no number has no order.
fn is_behind(revision: &str, version: &str) -> bool {
    match (revision.parse::<u128>(), version.parse::<u128>()) {
        (Ok(revision), Ok(version)) => revision < version,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_smaller_number_is_behind() {
        assert!(is_behind("999", "1000"));
        for (revision, version) in [("1000", "1000"), ("1000", "999"), ("", "7"), ("a", "b")] {
            assert!(!is_behind(revision, version), "{revision} and {version}");
        }
    }
}
