//! The test's Service and its slice, which both have the name of the pod.
//!
//! The pod deletes the Service, which owns the slice. In case the pod is killed first, the Service has an owner too: the
//! ServiceAccount that Helm deletes after the test, or else the pod.

use std::net::{IpAddr, SocketAddr};

use k8s_openapi::api::core::v1::{Service, ServiceAccount};
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::api::{DeleteParams, ListParams, PostParams};
use kube::{Api, Client, ResourceExt as _};
use serde_json::{Value, json};
use zonewise_client::api::{ApiError, call};
use zonewise_client::finding::{Finding, not_checked, warning};
use zonewise_hints::cluster::metadata::annotations::TOPOLOGY_MODE;
use zonewise_hints::cluster::records::slice::{MANAGED_BY_LABEL, SERVICE_NAME_LABEL};
use zonewise_hints::helm_test::HELM_TEST_MANAGER;

use super::{Endpoints, TestPod};

/// The zone that the replicas are hinted for. kube-proxy ignores all hints unless each endpoint has one.
const OTHER_ZONE: &str = "zonewise-elsewhere";

pub(super) struct TestService<'a> {
    pod: &'a TestPod,
    services: Api<Service>,
    slices: Api<EndpointSlice>,
    created: Service,
    port: u16,
}

impl<'a> TestService<'a> {
    /// Creates a Service with the recommended opt-in, and with the port and the IP family of `own`.
    pub(super) async fn create(
        client: &Client,
        pod: &'a TestPod,
        own: SocketAddr,
    ) -> Result<Self, Finding> {
        let service = json!({
            "metadata": {
                "name": pod.name,
                "annotations": {TOPOLOGY_MODE: "zonewise.dev/Overlap"},
                "ownerReferences": [owner(client, pod).await?],
            },
            "spec": {"ipFamilies": [family(own)], "ports": [{"name": "test", "port": own.port()}]},
        });
        let service = serde_json::from_value(service).expect("it is a Service");
        let services = Api::namespaced(client.clone(), &pod.namespace);
        let created = call(services.create(&PostParams::default(), &service)).await;
        Ok(Self {
            pod,
            slices: Api::namespaced(client.clone(), &pod.namespace),
            created: created.map_err(|error| not_created(&error, "services", pod))?,
            services,
            port: own.port(),
        })
    }

    pub(super) fn address(&self) -> Result<SocketAddr, Finding> {
        let spec = self.created.spec.as_ref();
        let text = spec.and_then(|spec| spec.cluster_ip.as_deref());
        match text.unwrap_or_default().parse() {
            Ok(address) => Ok(SocketAddr::new(address, self.port)),
            Err(_) => Err(self.changed("got no cluster IP")),
        }
    }

    /// Creates the slice, and returns it as it was sent.
    pub(super) async fn add_slice(
        &self,
        endpoints: &Endpoints,
        zone: &str,
    ) -> Result<EndpointSlice, Finding> {
        // All endpoints claim the node's zone, so that a data plane that routes by this field does not pass.
        let endpoint = |address: IpAddr, hint: &str| {
            json!({
                "addresses": [address],
                "conditions": {"ready": true, "serving": true, "terminating": false},
                "zone": zone,
                "hints": {"forZones": [{"name": hint}]},
            })
        };
        let mut own = endpoint(endpoints.own.ip(), zone);
        // A data plane may route a pod's connection back to it only if it knows that the endpoint is local.
        own["nodeName"] = json!(self.pod.node);
        let mut all = vec![own];
        for replica in &endpoints.replicas {
            all.push(endpoint(*replica, OTHER_ZONE));
        }

        let name = &self.pod.name;
        let slice = json!({
            "metadata": {
                "name": name,
                "labels": {SERVICE_NAME_LABEL: name, MANAGED_BY_LABEL: HELM_TEST_MANAGER},
                "ownerReferences": [reference("Service", name, self.created.uid().as_deref())],
            },
            "addressType": family(endpoints.own),
            "ports": [{"name": "test", "port": self.port}],
            "endpoints": all,
        });
        let slice = serde_json::from_value(slice).expect("it is a slice");
        match call(self.slices.create(&PostParams::default(), &slice)).await {
            Ok(_) => Ok(slice),
            Err(error) => Err(not_created(&error, "endpointslices", self.pod)),
        }
    }

    /// The connections prove nothing if the slice has changed.
    pub(super) async fn confirm_unchanged(&self, sent: &EndpointSlice) -> Result<(), Finding> {
        let own = ListParams::default().labels(&format!("{SERVICE_NAME_LABEL}={}", self.pod.name));
        let stored = call(self.slices.list(&own)).await;
        let stored = stored.map_err(|error| not_checked(&error, "list endpointslices"))?;
        match &stored.items[..] {
            [slice] if slice.endpoints == sent.endpoints => Ok(()),
            _ => Err(self.changed("did not keep its endpoints and hints")),
        }
    }

    fn changed(&self, how: &str) -> Finding {
        warning(
            format!("not checked: the Service {} {how}", self.pod.name),
            "test again once zonewise's rollout is complete; if this persists, exclude that Service from other \
             webhooks and controllers",
        )
    }

    /// Deletes the Service. Returns `measured`, with a remark if that fails.
    pub(super) async fn delete(self, measured: Finding) -> Finding {
        let name = &self.pod.name;
        match call(self.services.delete(name, &DeleteParams::background())).await {
            Ok(_) | Err(ApiError::NotFound(_)) => measured,
            Err(error) => measured.noting(&format!(
                "the Service {name} stays until its owner is deleted: {error}"
            )),
        }
    }
}

async fn owner(client: &Client, pod: &TestPod) -> Result<Value, Finding> {
    let Some(name) = &pod.temporary_account else {
        return Ok(reference("Pod", &pod.name, Some(&pod.uid)));
    };
    let accounts: Api<ServiceAccount> = Api::namespaced(client.clone(), &pod.namespace);
    match call(accounts.get(name)).await {
        Ok(account) => Ok(reference("ServiceAccount", name, account.uid().as_deref())),
        Err(error) => Err(not_checked(&error, &format!("get ServiceAccount {name}"))),
    }
}

fn reference(kind: &str, name: &str, uid: Option<&str>) -> Value {
    json!({"apiVersion": "v1", "kind": kind, "name": name, "uid": uid.unwrap_or_default()})
}

fn family(address: SocketAddr) -> &'static str {
    if address.is_ipv4() { "IPv4" } else { "IPv6" }
}

fn not_created(error: &ApiError, resource: &str, pod: &TestPod) -> Finding {
    let namespace = &pod.namespace;
    // Quotas and policies also refuse with 403. Only the API server's text shows that the cause is RBAC.
    if matches!(error, ApiError::Forbidden(why) if why.contains("cannot create resource")) {
        let needs = format!("create {resource} in namespace {namespace}");
        return not_checked(error, &needs);
    }
    warning(
        format!("not checked: can't create the test's Service or its slice: {error}"),
        format!(
            "test again; if this persists, let the quotas and policies of namespace {namespace} admit a Service and an \
             EndpointSlice named {}",
            pod.name
        ),
    )
}
