//! Measures whether the data plane of one node follows hints. Only the pod of `helm test` runs this check.
//!
//! The pod creates a Service whose endpoints are the pod itself and the replicas, all on the replicas' metrics port.
//! Only the pod is hinted for the node's zone. So if the data plane follows hints, every connection to the Service
//! returns to the pod, and no firewall in front of the replicas matters.
//!
//! All endpoints are in one slice, so the data plane learns them at once. Each has its own address, because a data plane
//! may merge the endpoints of one address.

mod service;
mod tally;

use std::net::{IpAddr, SocketAddr};

use k8s_openapi::api::core::v1::Node;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::api::ListParams;
use kube::{Api, Client, ResourceExt as _};
use tokio::net::TcpListener;
use zonewise_client::api::call;
use zonewise_client::docs::doc_url;
use zonewise_client::duration::HumanDuration;
use zonewise_client::finding::{Finding, not_checked, ok, warning};
use zonewise_hints::cluster::records::slice::SERVICE_NAME_LABEL;
use zonewise_hints::planner::capacity::ZONE_LABEL;

use self::service::TestService;
use self::tally::{CONNECTIONS, PATIENCE, Tally};
use super::target::pods_advice;

/// The pod of `helm test`, in which this process runs.
pub(crate) struct TestPod {
    namespace: String,
    name: String,
    uid: String,
    addresses: Vec<IpAddr>,
    node: String,
    /// The pod's ServiceAccount, if Helm deletes it after the test.
    temporary_account: Option<String>,
    /// The name of the webhook's Service.
    own_service: String,
}

impl TestPod {
    /// `None` outside that pod. `own_service` is the webhook's Service as `namespace/name`.
    ///
    /// The chart sets variables, because an older image would refuse a flag and fail the test.
    pub(crate) fn from_variables(own_service: &str) -> Option<Self> {
        let variable = |name: &str| std::env::var(name).ok();
        let (namespace, own_service) = own_service.split_once('/')?;
        let addresses = variable("ZONEWISE_TEST_POD_IPS")?;
        Some(Self {
            namespace: namespace.to_owned(),
            name: variable("ZONEWISE_TEST_POD")?,
            uid: variable("ZONEWISE_TEST_POD_UID")?,
            addresses: addresses.split(',').flat_map(str::parse).collect(),
            node: variable("ZONEWISE_TEST_NODE")?,
            temporary_account: variable("ZONEWISE_TEST_ACCOUNT"),
            own_service: own_service.to_owned(),
        })
    }
}

/// The endpoints of the test's Service. They share a port and an IP family.
#[derive(Debug, PartialEq)]
struct Endpoints {
    own: SocketAddr,
    replicas: Vec<IpAddr>,
}

/// The finding is never a failure, because zonewise itself works whatever the data plane does.
pub(super) async fn check(client: &Client, pod: &TestPod) -> Finding {
    measure(client, pod).await.unwrap_or_else(|why| why)
}

/// The error says why there is no measurement.
async fn measure(client: &Client, pod: &TestPod) -> Result<Finding, Finding> {
    let zone = zone_of(client, &pod.node).await?;
    let endpoints = endpoints(client, pod).await?;
    let listener = TcpListener::bind(endpoints.own).await.map_err(|error| {
        warning(
            format!("not checked: can't listen on {}: {error}", endpoints.own),
            "set ports.metrics to a port above 1023",
        )
    })?;

    let service = TestService::create(client, pod, endpoints.own).await?;
    let measured = async {
        let slice = service.add_slice(&endpoints, &zone).await?;
        let tally = Tally::count(&listener, service.address()?).await;
        service.confirm_unchanged(&slice).await?;
        Ok(finding(tally.as_ref(), &pod.node, &zone))
    };
    let measured = measured.await.unwrap_or_else(|why| why);
    Ok(service.delete(measured).await)
}

async fn zone_of(client: &Client, node: &str) -> Result<String, Finding> {
    // The check may list nodes anyway, so it needs no permission to get one.
    let nodes: Api<Node> = Api::all(client.clone());
    let by_name = ListParams::default().fields(&format!("metadata.name={node}"));
    let found = call(nodes.list(&by_name)).await;
    let found = found.map_err(|error| not_checked(&error, "list nodes"))?;
    let zone = found.iter().find_map(|it| it.labels().get(ZONE_LABEL));
    match zone {
        Some(zone) if !zone.is_empty() => Ok(zone.clone()),
        _ => Err(warning(
            format!("not checked: {node} has no zone, so no hint applies to its connections"),
            concat!(
                "label it with topology.kubernetes.io/zone, or test another node: ",
                doc_url!("installation.md#test-the-data-plane")
            ),
        )),
    }
}

async fn endpoints(client: &Client, pod: &TestPod) -> Result<Endpoints, Finding> {
    let slices: Api<EndpointSlice> = Api::namespaced(client.clone(), &pod.namespace);
    let own = ListParams::default().labels(&format!("{SERVICE_NAME_LABEL}={}", pod.own_service));
    let slices = call(slices.list(&own)).await.map_err(|error| {
        let needs = format!("list endpointslices in namespace {}", pod.namespace);
        not_checked(&error, &needs)
    })?;
    let found = slices
        .iter()
        .find_map(|slice| Endpoints::of(slice, &pod.addresses));
    found.ok_or_else(|| {
        warning(
            "not checked: the test needs a ready replica as a second endpoint",
            pods_advice(&pod.namespace),
        )
    })
}

impl Endpoints {
    /// Pairs the ready replicas of a slice with the pod's address in the same IP family.
    fn of(slice: &EndpointSlice, addresses: &[IpAddr]) -> Option<Self> {
        let mut ports = slice.ports.iter().flatten();
        let metrics = ports.find(|port| port.name.as_deref() == Some("metrics"))?;
        let port = u16::try_from(metrics.port?).ok()?;

        let mut replicas: Vec<IpAddr> = Vec::new();
        for endpoint in &slice.endpoints {
            let ready = endpoint.conditions.as_ref().and_then(|it| it.ready);
            if ready != Some(false) {
                replicas.push(endpoint.addresses.first()?.parse().ok()?);
            }
        }
        let is_ipv4 = replicas.first()?.is_ipv4();
        let own = addresses.iter().find(|it| it.is_ipv4() == is_ipv4)?;
        Some(Self {
            own: SocketAddr::new(*own, port),
            replicas,
        })
    }
}

/// `tally` is `None` if the Service never answered.
fn finding(tally: Option<&Tally>, node: &str, zone: &str) -> Finding {
    let Some(tally) = tally else {
        return warning(
            format!(
                "not checked: no connection from {node} reached the test's Service within {}",
                HumanDuration(PATIENCE)
            ),
            "if a NetworkPolicy selects the test's pod, allow its traffic to and from zonewise's namespace on \
             ports.metrics; otherwise check that the node's data plane runs, and lets a pod reach itself through a \
             Service (hairpin)",
        );
    };
    let followed = format!(
        "{} of {CONNECTIONS} connections from {node} in {zone} followed the hints",
        tally.followed
    );
    if tally.strayed > 0 {
        return warning(
            format!("only {followed}, so its data plane ignores them"),
            ignored_advice(node),
        );
    }
    let Some(error) = &tally.last_error else {
        return ok(followed);
    };
    // A stray connection that a firewall blocks looks like any other loss.
    warning(
        format!("not certain: {followed}, and the others failed ({error})"),
        format!(
            "let the test's pod reach the replicas on ports.metrics (networkPolicy.ingressFrom, security groups), and \
             test again; if that path is blocked, the hints were probably ignored: {}",
            ignored_advice(node)
        ),
    )
}

fn ignored_advice(node: &str) -> String {
    format!(
        "with kube-proxy, restart it on {node}, because 1.34 to 1.37 can miss the node's zone at their start \
         (fixed in 1.35.11, 1.36.7 and 1.37.3); with Cilium, enable loadBalancer.serviceTopology, unless your cloud \
         manages it; for others, see {}",
        doc_url!("data-planes.md#data-planes")
    )
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use zonewise_client::finding::Status;

    use super::*;

    fn slice(replicas: &[(&str, bool)]) -> EndpointSlice {
        let endpoints: Vec<_> = replicas
            .iter()
            .map(|(address, ready)| json!({"addresses": [address], "conditions": {"ready": ready}}))
            .collect();
        let ports = json!([{"name": "webhook", "port": 8443}, {"name": "metrics", "port": 9080}]);
        serde_json::from_value(json!({"addressType": "", "ports": ports, "endpoints": endpoints}))
            .unwrap()
    }

    #[test]
    fn the_pod_uses_the_port_and_the_family_of_the_ready_replicas() {
        let dual_stack = ["10.0.0.9".parse().unwrap(), "fd00::9".parse().unwrap()];
        let replicas = slice(&[("fd00::1", false), ("fd00::2", true)]);
        let expected = Endpoints {
            own: "[fd00::9]:9080".parse().unwrap(),
            replicas: vec!["fd00::2".parse().unwrap()],
        };
        assert_eq!(Endpoints::of(&replicas, &dual_stack), Some(expected));
        assert_eq!(Endpoints::of(&replicas, &dual_stack[..1]), None);
        let unready = slice(&[("10.0.0.1", false)]);
        assert_eq!(Endpoints::of(&unready, &dual_stack), None);
    }

    #[test]
    fn only_an_answer_of_a_replica_proves_that_hints_are_ignored() {
        for (followed, strayed, error, status, start) in [
            (40, 0, None, Status::Ok, "40 of 40 connections from n in z"),
            (39, 1, None, Status::Warning, "only 39 of 40"),
            (9, 1, Some("reset"), Status::Warning, "only 9 of 40"),
            (39, 0, Some("reset"), Status::Warning, "not certain: 39"),
        ] {
            let tally = Tally {
                followed,
                strayed,
                last_error: error.map(std::io::Error::other),
            };
            let found = finding(Some(&tally), "n", "z");
            assert_eq!(found.status, status);
            assert!(found.message.starts_with(start), "{}", found.message);
        }
        assert_eq!(finding(None, "n", "z").status, Status::Warning);
    }
}
