//! One type for mutating and validating webhook configurations. It identifies the webhooks that call zonewise, and
//! provides their addresses, scopes and CA bundles.

pub mod scope;

use std::borrow::Cow;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use k8s_openapi::api::admissionregistration::v1::{MatchCondition, WebhookClientConfig};
use kube::api::{ObjectMeta, Patch, PatchParams};
use kube::core::{ClusterResourceScope, Resource};
use kube::{Api, Client};
use rustls_pki_types::CertificateDer;
use serde::Deserialize;
use serde_json::{Value, json};
use time::OffsetDateTime;
use zonewise_hints::settings::FIELD_MANAGER;
use zonewise_hints::webhook::{MUTATE_PATH, VALIDATE_PATH};

use self::scope::Scope;
use crate::api::{ApiError, call};
use crate::certs::read::{self, Certificate};
use crate::certs::trust;

/// The name suffix of zonewise's webhooks. It does not depend on the configuration's name.
pub const DOMAIN: &str = ".zonewise.dev";

/// The default port of a webhook's Service or URL.
pub const DEFAULT_PORT: u16 = 443;

#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::Display)]
pub enum Kind {
    #[strum(to_string = "MutatingWebhookConfiguration")]
    Mutating,
    #[strum(to_string = "ValidatingWebhookConfiguration")]
    Validating,
}

impl Kind {
    pub fn plural(self) -> &'static str {
        match self {
            Self::Mutating => "mutatingwebhookconfigurations",
            Self::Validating => "validatingwebhookconfigurations",
        }
    }
}

/// A webhook configuration of either kind, with the fields that zonewise reads.
#[derive(Debug, Clone, Default, Deserialize)]
pub struct WebhookConfiguration {
    pub metadata: ObjectMeta,
    #[serde(default)]
    pub webhooks: Vec<Webhook>,
}

impl Resource for WebhookConfiguration {
    type DynamicType = Kind;
    type Scope = ClusterResourceScope;

    fn kind(kind: &Kind) -> Cow<'_, str> {
        kind.to_string().into()
    }

    fn group(_: &Kind) -> Cow<'_, str> {
        "admissionregistration.k8s.io".into()
    }

    fn version(_: &Kind) -> Cow<'_, str> {
        "v1".into()
    }

    fn plural(kind: &Kind) -> Cow<'_, str> {
        kind.plural().into()
    }

    fn meta(&self) -> &ObjectMeta {
        &self.metadata
    }

    fn meta_mut(&mut self) -> &mut ObjectMeta {
        &mut self.metadata
    }
}

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Webhook {
    pub name: String,
    pub client_config: WebhookClientConfig,
    #[serde(default)]
    pub admission_review_versions: Vec<String>,
    pub failure_policy: Option<String>,
    pub match_conditions: Option<Vec<MatchCondition>>,
    #[serde(flatten)]
    pub scope: Scope,
    pub reinvocation_policy: Option<String>,
    pub side_effects: Option<String>,
    pub timeout_seconds: Option<i32>,
}

pub fn api(client: &Client, kind: Kind) -> Api<WebhookConfiguration> {
    Api::all_with(client.clone(), &kind)
}

#[derive(Debug, Clone)]
pub struct ConfigurationName {
    pub kind: Kind,
    pub name: String,
}

impl std::fmt::Display for ConfigurationName {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} {}", self.kind, self.name)
    }
}

impl ConfigurationName {
    pub async fn get(&self, client: &Client) -> Result<WebhookConfiguration, ApiError> {
        call(api(client, self.kind).get(&self.name)).await
    }

    /// Sets the CA bundle of zonewise's webhooks by server-side apply. The patch carries the uid and resourceVersion of
    /// `read`, so it fails if the configuration has since changed or been deleted.
    pub async fn set_ca_bundle(
        &self,
        client: &Client,
        read: &WebhookConfiguration,
        bundle: &[u8],
    ) -> Result<(), ApiError> {
        let bundle = STANDARD.encode(bundle);
        let webhook =
            |webhook: &Webhook| json!({"name": webhook.name, "clientConfig": {"caBundle": bundle}});
        let webhooks: Vec<Value> = read.own_webhooks().map(webhook).collect();
        let applied = json!({
            "apiVersion": "admissionregistration.k8s.io/v1",
            "kind": self.kind.to_string(),
            "metadata": {
                "name": self.name,
                "uid": read.metadata.uid,
                "resourceVersion": read.metadata.resource_version,
            },
            "webhooks": webhooks,
        });
        // Without `force`, the patch conflicts if another field manager has set the bundle.
        let parameters = PatchParams::apply(FIELD_MANAGER).force();
        let configurations = api(client, self.kind);
        let applied = Patch::Apply(applied);
        call(configurations.patch(&self.name, &parameters, &applied)).await?;
        Ok(())
    }

    /// Whether the API server trusts `chain`, which starts with the leaf certificate. `read` is the result of
    /// [`Self::get`].
    pub fn trust(
        &self,
        read: &Result<WebhookConfiguration, ApiError>,
        chain: &[CertificateDer<'_>],
        now: OffsetDateTime,
    ) -> Trust {
        match read {
            Ok(configuration) => match configuration.trusts(chain, now) {
                Trust::Distrusted(why) => Trust::Distrusted(format!("{self}: {why}")),
                Trust::Unknown(why) => Trust::Unknown(format!("{self}: {why}")),
                Trust::Trusted => Trust::Trusted,
            },
            Err(ApiError::NotFound(_)) => Trust::Distrusted(format!("there is no {self}")),
            Err(_) => Trust::Unknown(format!("{self} can't be read")),
        }
    }
}

/// Whether an API server trusts a certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Trust {
    Trusted,
    Distrusted(String),
    Unknown(String),
}

/// Returns the first `Distrusted`, else the first `Unknown`, else `Trusted`.
pub fn worst(all: impl Iterator<Item = Trust>) -> Trust {
    let worst = all.min_by_key(|trust| match trust {
        Trust::Distrusted(_) => 0,
        Trust::Unknown(_) => 1,
        Trust::Trusted => 2,
    });
    worst.unwrap_or(Trust::Trusted)
}

impl WebhookConfiguration {
    pub fn name(&self) -> &str {
        self.metadata.name.as_deref().unwrap_or_default()
    }

    /// The webhooks that call zonewise. Other webhooks in the same configuration have their own CAs.
    pub(crate) fn own_webhooks(&self) -> impl Iterator<Item = &Webhook> {
        self.webhooks
            .iter()
            .filter(|webhook| webhook.calls_zonewise())
    }

    /// The scopes of the webhooks that call zonewise.
    pub fn scopes(&self) -> Vec<Scope> {
        self.own_webhooks()
            .map(|webhook| webhook.scope.clone())
            .collect()
    }

    /// Whether every webhook that calls zonewise has this CA bundle.
    pub fn has_bundle(&self, bundle: &[u8]) -> bool {
        self.own_webhooks()
            .all(|webhook| webhook.ca_bundle() == bundle)
    }

    /// Whether every webhook that calls zonewise has this CA in its bundle.
    pub fn trusts_ca(&self, ca: &Certificate) -> bool {
        self.own_webhooks()
            .all(|webhook| webhook.cas().contains(ca))
    }

    /// The distinct CAs in the bundles of the webhooks that call zonewise.
    pub fn cas(&self) -> Vec<Certificate> {
        let mut cas = Vec::new();
        for ca in self.own_webhooks().flat_map(Webhook::cas) {
            if !cas.contains(&ca) {
                cas.push(ca);
            }
        }
        cas
    }

    /// Whether any webhook has a URL but no bundle, and so relies on the API server's system CAs. A webhook behind a
    /// Service can't use them: no public CA signs a Service's name.
    pub fn uses_host_cas(&self) -> bool {
        self.own_webhooks().any(|webhook| {
            webhook.ca_bundle().is_empty() && webhook.client_config.service.is_none()
        })
    }

    fn trusts(&self, chain: &[CertificateDer<'_>], now: OffsetDateTime) -> Trust {
        if self.own_webhooks().next().is_none() {
            return Trust::Distrusted("it has no webhook that calls zonewise".to_owned());
        }
        worst(
            self.own_webhooks()
                .map(|webhook| webhook.trusts(chain, now)),
        )
    }
}

/// Where the API server connects to a webhook.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct TlsAddress {
    /// Also the name that the certificate must have.
    pub host: String,
    pub port: u16,
}

impl Webhook {
    /// Matches by name, or by path in case the webhook was renamed.
    pub(crate) fn calls_zonewise(&self) -> bool {
        let is_path = |path: String| matches!(&*path, MUTATE_PATH | VALIDATE_PATH);
        self.name.ends_with(DOMAIN) || self.path().is_some_and(is_path)
    }

    pub fn address(&self) -> Option<TlsAddress> {
        let config = &self.client_config;
        if let Some(service) = &config.service {
            let port = match service.port {
                Some(port) => u16::try_from(port).ok()?,
                None => DEFAULT_PORT,
            };
            let host = format!("{}.{}.svc", service.name, service.namespace);
            return Some(TlsAddress { host, port });
        }
        let url: hyper::Uri = config.url.as_ref()?.parse().ok()?;

        // A URL has an IPv6 address in brackets, but a certificate does not.
        let host = url.host()?.trim_matches(['[', ']']).to_owned();
        let port = url.port_u16().unwrap_or(DEFAULT_PORT);
        Some(TlsAddress { host, port })
    }

    pub fn path(&self) -> Option<String> {
        let config = &self.client_config;
        if let Some(service) = &config.service {
            return Some(service.path.as_deref().unwrap_or("/").to_owned());
        }
        let url: hyper::Uri = config.url.as_ref()?.parse().ok()?;
        Some(url.path().to_owned())
    }

    /// PEM-encoded; empty if unset.
    pub fn ca_bundle(&self) -> &[u8] {
        match &self.client_config.ca_bundle {
            Some(pem) => &pem.0,
            None => &[],
        }
    }

    fn cas(&self) -> Vec<Certificate> {
        read::certificates(self.ca_bundle()).0
    }

    /// Judges by the CA bundle alone. If a CA of the system may have signed `chain`, check `uses_host_cas` first.
    fn trusts(&self, chain: &[CertificateDer<'_>], now: OffsetDateTime) -> Trust {
        let name = &self.name;
        let Some(TlsAddress { host: server, .. }) = self.address() else {
            return Trust::Unknown(format!("its webhook {name} names no Service and no URL"));
        };
        if self.ca_bundle().is_empty() {
            return Trust::Distrusted(format!("its webhook {name} has no CA bundle"));
        }
        match trust::verify_chain(chain, &self.cas(), &server, now) {
            Ok(()) => Trust::Trusted,
            Err(why) => Trust::Distrusted(format!(
                "the CA bundle of its webhook {name} does not trust the certificate of {server}: {why}"
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::certs;

    fn read(configuration: Value) -> WebhookConfiguration {
        serde_json::from_value(configuration).unwrap()
    }

    fn configuration(bundle: &str, client: &Value) -> WebhookConfiguration {
        let mut client = client.clone();
        client["caBundle"] = json!(STANDARD.encode(bundle));
        read(json!({
            "metadata": {"uid": "u", "resourceVersion": "7"},
            "webhooks": [{"name": "endpointslices.zonewise.dev", "clientConfig": client}],
        }))
    }

    #[test]
    fn trust_depends_on_the_bundle_and_the_host_name() {
        let names = ["zonewise.zw.svc", "127.0.0.1", "::1"].map(str::to_owned);
        let made = certs::generate(&names, time::Duration::DAY).unwrap();
        let other = certs::generate(&names, time::Duration::DAY).unwrap();
        let chain = crate::certs::read::certificates(made.certificate.as_bytes()).0;
        let chain = [chain[0].der.clone()];
        let now = OffsetDateTime::now_utc();
        let service = |name| json!({"service": {"name": name, "namespace": "zw", "port": 443}});
        let trusts =
            |bundle: &str, client: &Value| configuration(bundle, client).trusts(&chain, now);
        for client in [
            service("zonewise"),
            json!({"url": "https://127.0.0.1:8443/mutate"}),
            json!({"url": "https://[::1]:8443/mutate"}),
        ] {
            assert_eq!(trusts(&made.ca, &client), Trust::Trusted, "{client}");
            assert_eq!(
                trusts(&(other.ca.clone() + &made.ca), &client),
                Trust::Trusted
            );
            assert!(matches!(trusts(&other.ca, &client), Trust::Distrusted(_)));
        }
        let elsewhere = trusts(&made.ca, &service("other"));
        assert!(matches!(elsewhere, Trust::Distrusted(_)), "{elsewhere:?}");
        let empty = trusts("", &service("zonewise"));
        assert!(matches!(empty, Trust::Distrusted(_)), "{empty:?}");
        let nowhere = trusts(&made.ca, &json!({}));
        assert!(matches!(nowhere, Trust::Unknown(_)), "{nowhere:?}");
        let none = WebhookConfiguration::default().trusts(&chain, now);
        assert!(matches!(none, Trust::Distrusted(_)), "{none:?}");
        let over = now + time::Duration::DAY * 2;
        let late = configuration(&made.ca, &service("zonewise")).trusts(&chain, over);
        assert!(matches!(late, Trust::Distrusted(_)), "{late:?}");
    }

    #[test]
    fn webhooks_that_do_not_call_zonewise_are_left_alone() {
        let service = |path| json!({"service": {"name": "a", "namespace": "b", "path": path}});
        let url = |path| json!({"url": format!("https://a.b/{path}")});
        let webhook = |(name, client): (&str, Value)| json!({"name": name, "clientConfig": client});
        let all = [
            ("a.zonewise.dev", service("/elsewhere")),
            ("renamed.by.user", service("/mutate")),
            ("also.by.url", url("validate?timeout=1s")),
            ("x.y.z", service("/mutate-pods")),
            ("zonewise.dev.x.y", url("")),
            (
                "without.a.path",
                json!({"service": {"name": "a", "namespace": "b"}}),
            ),
        ];
        let read = read(json!({"metadata": {}, "webhooks": all.map(webhook)}));
        let names: Vec<&str> = read.own_webhooks().map(|w| w.name.as_str()).collect();
        assert_eq!(names, ["a.zonewise.dev", "renamed.by.user", "also.by.url"]);
        assert_eq!(read.scopes().len(), names.len());
    }

    #[test]
    fn host_cas_apply_only_to_a_url_without_a_bundle() {
        let uses = |bundle: &str, client: Value| configuration(bundle, &client).uses_host_cas();
        let url = json!({"url": "https://zonewise.example.com/mutate"});
        assert!(uses("", url.clone()));
        assert!(!uses("some", url));
        assert!(!uses(
            "",
            json!({"service": {"name": "zonewise", "namespace": "zw"}})
        ));
    }

    #[test]
    fn the_address_is_what_the_certificate_must_name() {
        let address = |client| {
            let webhook = json!({"name": "a.zonewise.dev", "clientConfig": client});
            serde_json::from_value::<Webhook>(webhook)
                .unwrap()
                .address()
                .map(|it| (it.host, it.port))
        };
        let service = json!({"service": {"name": "zonewise", "namespace": "z"}});
        assert_eq!(address(service), Some(("zonewise.z.svc".into(), 443)));
        let url = |url: &str| address(json!({"url": url}));
        assert_eq!(url("https://h:8443/mutate"), Some(("h".into(), 8443)));
        assert_eq!(url("https://[::1]/mutate"), Some(("::1".into(), 443)));
        assert_eq!(address(json!({})), None);
    }
}
