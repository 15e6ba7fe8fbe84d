//! The controller's API calls: write a slice, probe the webhook, read the webhook configuration.

use std::collections::BTreeMap;
use std::time::Duration;

use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::Client;
use kube::api::{Patch, PatchParams};
use kube::core::{Request, Resource as _};
use serde_json::{Value, json};
use zonewise_client::api::{ApiError, call, objects};
use zonewise_client::probe::{nonce, responder};
use zonewise_client::removal::{self, Removal, StoredSlice};
use zonewise_client::webhook_configuration::scope::Scope;
use zonewise_client::webhook_configuration::{self, Kind};
use zonewise_hints::cluster::metadata::weights::StoredWeights;
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::records::slice::SliceRecord;
use zonewise_hints::cluster::split;
use zonewise_hints::decide::Decision;
use zonewise_hints::decide::repair::drift::SliceWrite;
use zonewise_hints::planner::reason::Reason;
use zonewise_hints::settings::FIELD_MANAGER;
use zonewise_hints::webhook::probe::{LABEL, Responder};

use super::work_queue::{SliceName, WriteOutcome};

/// How often to read the webhook configuration.
pub(super) const CONFIGURATION_PERIOD: Duration = Duration::from_secs(10);

/// If a firewall drops its packets, the API server waits for the webhook for up to 30 s. A dry run
/// stores nothing, so it may outlast the Lease.
const PROBE_TIMEOUT: Duration = Duration::from_secs(35);

/// Writes a slice. `version` is the hash of the slice's resourceVersion at evaluation time.
pub(super) async fn write(
    client: &Client,
    SliceName { service, slice }: &SliceName,
    write: &SliceWrite,
    version: NameHash,
) -> Result<WriteOutcome, ApiError> {
    let (namespace, _) = split(service);
    let written = match write {
        // An empty patch changes nothing by itself, but the API server still calls the webhook.
        SliceWrite::Resubmit => merge(client, namespace, slice, json!({})).await,
        SliceWrite::Weights(weights) => {
            let annotations = BTreeMap::from(StoredWeights::annotations(weights.as_ref()));
            let patch = json!({"metadata": {"annotations": annotations}});
            merge(client, namespace, slice, patch).await
        }
        SliceWrite::Remove(strip) => remove_hints(client, namespace, slice, strip, version).await,
    };

    match written {
        // A webhook has put the hints back, such as that of a replica whose cache lags.
        Ok(stored)
            if matches!(write, SliceWrite::Remove(_))
                && SliceRecord::read(&stored).has_zone_hints() =>
        {
            Ok(WriteOutcome::Unchanged)
        }
        Ok(stored) => {
            let stored = NameHash::of(removal::version_of(&stored));
            // The API server keeps the resourceVersion if a write changes nothing.
            if stored == version {
                Ok(WriteOutcome::Unchanged)
            } else {
                Ok(WriteOutcome::Stored(stored))
            }
        }
        Err(ApiError::NotFound(_)) => Ok(WriteOutcome::Gone),
        Err(ApiError::Conflict(_)) => Ok(WriteOutcome::Conflict),
        // The patch's resourceVersion test failed.
        Err(ApiError::Invalid(_)) if matches!(write, SliceWrite::Remove(_)) => {
            Ok(WriteOutcome::Conflict)
        }
        Err(error) => Err(error),
    }
}

async fn merge(
    client: &Client,
    namespace: &str,
    slice: &str,
    patch: Value,
) -> Result<StoredSlice, ApiError> {
    let slices = objects::<StoredSlice>(client, Some(namespace));
    let parameters = PatchParams::apply(FIELD_MANAGER);
    let patch = Patch::Merge(patch);
    Ok(call(slices.patch(slice, &parameters, &patch)).await?.wire)
}

/// Removes the hints. Fails with a conflict if the slice has changed since the evaluation.
async fn remove_hints(
    client: &Client,
    namespace: &str,
    slice: &str,
    strip: &Decision,
    version: NameHash,
) -> Result<StoredSlice, ApiError> {
    let Some(stored) = removal::read(client, namespace, slice).await? else {
        return Err(ApiError::NotFound(slice.to_owned()));
    };
    if NameHash::of(removal::version_of(&stored)) != version {
        return Err(ApiError::Conflict(slice.to_owned()));
    }
    let Some(mut removal) = Removal::of(strip, &stored) else {
        return Ok(stored);
    };
    // Weights that stayed would mark the hints of the slice's next writer as zonewise's.
    removal.weights = strip.reason == Some(Reason::ModeOff);
    removal.patch(client, namespace, slice, false).await
}

/// Sets the probe's label on a slice, as a dry run. `None` if the webhook does not answer.
///
/// A denial without an answer may come before the webhook's turn, and its text does not tell. So a
/// second dry run has an invalid label. The API server itself rejects that after all mutating
/// webhooks, and before any validating policy or webhook.
pub(super) async fn probe(
    client: &Client,
    name: &SliceName,
) -> Result<Option<Responder>, ApiError> {
    let nonce = nonce();
    match dry_run(client, name, json!({LABEL: nonce}), &nonce).await {
        Err(ApiError::Forbidden(_) | ApiError::Invalid(_) | ApiError::Status(..)) => {}
        outcome => return outcome,
    }
    let invalid = json!({LABEL: nonce, "invalid-on-purpose": "!"});
    match dry_run(client, name, invalid, &nonce).await {
        // Only the API server's own validation begins its message with the kind.
        Err(ApiError::Invalid(why)) if why.starts_with("EndpointSlice.") => Ok(None),
        outcome => outcome,
    }
}

async fn dry_run(
    client: &Client,
    SliceName { service, slice }: &SliceName,
    labels: Value,
    nonce: &str,
) -> Result<Option<Responder>, ApiError> {
    let patch = Patch::Merge(json!({"metadata": {"labels": labels}}));
    let dry_run = PatchParams::apply(FIELD_MANAGER).dry_run();
    let slices = EndpointSlice::url_path(&(), Some(split(service).0));
    let request = Request::new(slices).patch(slice, &dry_run, &patch);
    let request = request.map_err(kube::Error::BuildRequest)?;
    responder(client, request, nonce, PROBE_TIMEOUT).await
}

/// The rules and selectors of the webhook configuration. Empty if the configuration does not exist.
#[derive(Debug, Default, PartialEq)]
pub(super) struct WebhookScopes {
    version: Option<String>,
    pub(super) scopes: Vec<Scope>,
}

/// Reads a MutatingWebhookConfiguration.
pub(super) async fn configuration(client: &Client, name: &str) -> Result<WebhookScopes, ApiError> {
    match call(webhook_configuration::api(client, Kind::Mutating).get(name)).await {
        Ok(configuration) => Ok(WebhookScopes {
            scopes: configuration.scopes(),
            version: configuration.metadata.resource_version,
        }),
        Err(ApiError::NotFound(_)) => Ok(WebhookScopes::default()),
        Err(error) => Err(error),
    }
}
