//! The check of the leader election Lease.

use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::coordination::v1::Lease;
use kube::{Api, Client};

use super::trust::format_duration;
use zonewise_client::api::{ApiError, call};
use zonewise_client::finding::{Finding, Outage, not_checked, ok, warning};

const NO_LEADER: Outage = Outage::Symptom("no replica leads");

/// Reports the leader, and when it last renewed the Lease.
pub(super) async fn check(client: &Client, namespace: &str, name: &str) -> Finding {
    let leases: Api<Lease> = Api::namespaced(client.clone(), namespace);
    match call(leases.get(name)).await {
        Ok(lease) => evaluate(&lease, name, Timestamp::now()),
        Err(ApiError::NotFound(_)) => warning(
            format!("there is no Lease {name} in namespace {namespace}: no replica has led yet"),
            "wait 30 seconds, then compare --namespace and --lease-name with the flags of zonewise serve and read its log. \
             With --controller false there is no Lease",
        )
        .in_outage(NO_LEADER),
        Err(error) => {
            let needs = format!("get the Lease {name} in namespace {namespace}");
            not_checked(&error, &needs)
        }
    }
}

/// Warns unless the Lease has a holder that renewed it within its duration.
fn evaluate(lease: &Lease, name: &str, now: Timestamp) -> Finding {
    let spec = lease.spec.clone().unwrap_or_default();
    let holder = spec.holder_identity.filter(|holder| !holder.is_empty());
    let (Some(holder), Some(renewed)) = (holder, spec.renew_time) else {
        return warning(
            format!("the Lease {name} has no holder, so no replica corrects outdated hints"),
            "see the replicas' logs: they need permission to get and update the Lease",
        )
        .in_outage(NO_LEADER);
    };

    // The leader's clock may be ahead of this machine's.
    let age = now.duration_since(renewed.0).max(SignedDuration::ZERO);
    let ago = format_duration(age);
    // zonewise's own Leases last 15 seconds.
    let lease_seconds = spec.lease_duration_seconds.unwrap_or(15);
    if age > SignedDuration::from_secs(lease_seconds.into()) {
        return warning(
            format!("{holder} last renewed the Lease {name} {ago} ago, and no replica took over"),
            "check that the replicas are running, and that their clocks match this machine's",
        )
        .in_outage(NO_LEADER);
    }
    ok(format!("{holder} leads, renewed {ago} ago"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use zonewise_client::finding::Status;

    use super::*;

    #[test]
    fn an_expired_or_released_lease_is_a_warning() {
        let now: Timestamp = "2030-01-01T00:01:00Z".parse().unwrap();
        let finding = |holder: &str, renewed: &str| {
            let spec =
                json!({"holderIdentity": holder, "leaseDurationSeconds": 15, "renewTime": renewed});
            let lease = serde_json::from_value(json!({"metadata": {}, "spec": spec})).unwrap();
            evaluate(&lease, "zonewise", now)
        };
        let fresh = finding("a", "2030-01-01T00:00:58.000000Z");
        assert_eq!(fresh.message, "a leads, renewed 2 seconds ago");
        assert_eq!(
            finding("a", "2030-01-01T00:00:00.000000Z").status,
            Status::Warning
        );
        assert_eq!(
            finding("", "2030-01-01T00:00:58.000000Z").status,
            Status::Warning
        );
        let ahead = finding("a", "2030-01-01T00:02:00.000000Z");
        assert_eq!(ahead.status, Status::Ok, "its clock is ahead of ours");
    }
}
