//! API calls for the certificate Secret.

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use kube::api::{ObjectMeta, PostParams};
use kube::{Api, Client};

use super::contents::Data;
use zonewise_client::api::{ApiError, call};

#[derive(Debug, Clone)]
pub(crate) struct SecretName {
    pub namespace: String,
    pub name: String,
}

impl std::fmt::Display for SecretName {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/{}", self.namespace, self.name)
    }
}

impl SecretName {
    fn api(&self, client: &Client) -> Api<Secret> {
        Api::namespaced(client.clone(), &self.namespace)
    }

    pub(crate) async fn get(&self, client: &Client) -> Result<Option<Secret>, ApiError> {
        match call(self.api(client).get(&self.name)).await {
            Ok(secret) => Ok(Some(secret)),
            Err(ApiError::NotFound(_)) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Replaces `secret` if it has a resourceVersion, and creates it otherwise. A concurrent update, creation or
    /// deletion causes [`ApiError::Conflict`].
    pub(crate) async fn put(
        &self,
        client: &Client,
        mut secret: Secret,
        data: &Data,
    ) -> Result<(), ApiError> {
        let encode = |(key, value): (&String, &Vec<u8>)| (key.clone(), ByteString(value.clone()));
        secret.data = Some(data.iter().map(encode).collect());

        let secrets = self.api(client);
        let parameters = PostParams::default();
        if secret.metadata.resource_version.is_none() {
            return call(secrets.create(&parameters, &secret)).await.map(drop);
        }
        match call(secrets.replace(&self.name, &parameters, &secret)).await {
            Ok(_) => Ok(()),
            Err(ApiError::NotFound(gone)) => Err(ApiError::Conflict(gone)),
            Err(error) => Err(error),
        }
    }

    /// A Secret to create, without data.
    pub(crate) fn empty(&self) -> Secret {
        Secret {
            metadata: ObjectMeta {
                name: Some(self.name.clone()),
                namespace: Some(self.namespace.clone()),
                ..ObjectMeta::default()
            },
            type_: Some("Opaque".to_owned()),
            ..Secret::default()
        }
    }
}

pub(crate) fn data(secret: &Secret) -> Data {
    let data = secret.data.iter().flatten();
    data.map(|(key, value)| (key.clone(), value.0.clone()))
        .collect()
}
