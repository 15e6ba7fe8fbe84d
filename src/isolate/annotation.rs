//! Reads and writes the annotation on zonewise's own Namespace.

use anyhow::Result;
use kube::Client;
use kube::api::{Patch, PatchParams};
use serde_json::json;
use zonewise_client::api::{ApiError, call, objects};
use zonewise_client::docs::doc_link;
use zonewise_hints::cluster::metadata::annotations::ISOLATE;
use zonewise_hints::cluster::metadata::isolation::{Isolation, valid_isolations};
use zonewise_hints::cluster::parse::wire::{Namespace, Wire as _};

/// The annotation, as it was read.
pub(crate) struct Annotation {
    namespace: String,
    version: Option<String>,
    /// The valid entries.
    pub isolation: Isolation,
    pub is_invalid: bool,
}

impl Annotation {
    pub(crate) async fn read(client: &Client, namespace: &str) -> Result<Self> {
        let read = call(objects::<Namespace<Box<str>>>(client, None).get(namespace)).await;
        let read = read.map_err(|error| {
            let message = failure("get", namespace, &error);
            anyhow::Error::new(error).context(message)
        })?;
        let (isolation, error) = valid_isolations(read.wire.metadata());
        Ok(Self {
            namespace: namespace.to_owned(),
            version: read.metadata.resource_version,
            is_invalid: error.is_some(),
            isolation,
        })
    }

    /// Fails if the Namespace has changed since it was read, so that two operators can't undo each other's change.
    pub(crate) async fn replace(
        &self,
        client: &Client,
        isolation: &Isolation,
        dry_run: bool,
    ) -> Result<()> {
        // In a merge patch, `null` removes the annotation.
        let value = if isolation.is_empty() {
            None
        } else {
            Some(isolation.to_string())
        };
        let metadata = json!({"resourceVersion": self.version, "annotations": {ISOLATE: value}});
        let patch = Patch::Merge(json!({"metadata": metadata}));
        let parameters = PatchParams {
            dry_run,
            ..PatchParams::default()
        };
        let namespaces = objects::<Namespace<Box<str>>>(client, None);
        let patched = call(namespaces.patch(&self.namespace, &parameters, &patch)).await;
        if let Err(error) = patched {
            let message = patch_failure(&self.namespace, &error, dry_run);
            return Err(anyhow::Error::new(error).context(message));
        }
        Ok(())
    }
}

/// After a timeout or a server error, it is unknown whether the patch was stored.
fn patch_failure(namespace: &str, error: &ApiError, dry_run: bool) -> String {
    let was_refused = matches!(
        error,
        ApiError::NotFound(_) | ApiError::Conflict(_) | ApiError::Forbidden(_)
    );
    let text = failure("patch", namespace, error);
    if dry_run || was_refused {
        return text;
    }
    format!("{text}; the patch may have been applied all the same, so see zonewise check")
}

fn failure(verb: &str, namespace: &str, error: &ApiError) -> String {
    match error {
        ApiError::NotFound(_) => format!(
            "there is no Namespace {namespace}; pass --zonewise-namespace with the namespace that zonewise is installed in"
        ),
        ApiError::Conflict(_) => format!(
            "someone else changed the Namespace {namespace} meanwhile, so nothing was changed; run the command again"
        ),
        ApiError::Forbidden(_) => format!(
            "isolate needs permission to {verb} the Namespace {namespace}: {error}; see {}",
            doc_link!("security.md#isolating-a-zone")
        ),
        error => format!("can't {verb} the Namespace {namespace}: {error}"),
    }
}
