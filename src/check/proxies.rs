//! Checks the ingress controllers and meshes that select endpoints themselves, without the data plane.
//! docs/data-planes.md has the rules and their sources.

mod ingress_nginx;

use kube::Client;
use zonewise_client::finding::{Finding, Status, failed_optional_read, ok, warning};
use zonewise_hints::cluster::records::service::ServiceRecord;
use zonewise_report::CapacityReport;

use super::api_groups::ApiGroups;
use super::opt_ins::OptIns;
use super::report::count_and_list;

/// A proxy that an API group reveals.
struct Proxy {
    name: &'static str,
    groups: &'static [&'static str],
    behavior: &'static str,
    own_routing: Option<OwnRouting>,
}

/// Routing that keeps traffic in its zone without reading hints, and so without a ceiling.
struct OwnRouting {
    applies_to: fn(&ServiceRecord) -> bool,
    /// The settings that turn it on.
    settings: &'static str,
    advice: &'static str,
}

const IGNORES: &str = "ignores zone hints";

const PROXIES: [Proxy; 6] = [
    Proxy {
        name: "Linkerd",
        groups: &["linkerd.io", "policy.linkerd.io"],
        behavior: "follows zone hints",
        own_routing: None,
    },
    Proxy {
        name: "Envoy Gateway",
        groups: &["gateway.envoyproxy.io"],
        behavior: IGNORES,
        own_routing: Some(OwnRouting {
            applies_to: |service| {
                service.annotations.says_auto() || service.traffic_distribution.is_some()
            },
            settings: "topology-mode: Auto and trafficDistribution",
            advice: "give the routes of these Services a BackendTrafficPolicy with loadBalancer.zoneAware.preferLocal \
                     and without force",
        }),
    },
    Proxy {
        name: "Istio",
        groups: &["networking.istio.io"],
        behavior: IGNORES,
        own_routing: Some(OwnRouting {
            applies_to: |service| service.traffic_distribution.is_some(),
            settings: "trafficDistribution",
            advice: "remove trafficDistribution from the Services with clients in the mesh, and use Istio's own \
                     locality load balancing",
        }),
    },
    Proxy {
        name: "Traefik",
        groups: &["traefik.io", "traefik.containo.us"],
        behavior: "ignores zone hints unless nativeLB is on",
        own_routing: None,
    },
    Proxy {
        name: "Contour",
        groups: &["projectcontour.io"],
        behavior: IGNORES,
        own_routing: None,
    },
    Proxy {
        name: "the AWS Load Balancer Controller",
        groups: &["elbv2.k8s.aws"],
        behavior: "ignores zone hints for targets of type ip",
        own_routing: None,
    },
];

/// Returns `None` if it finds no such proxy. A proxy that only ignores hints does no harm, so it is no warning.
pub(super) async fn check(
    client: &Client,
    groups: &ApiGroups,
    opt_ins: &OptIns,
    capacity: &CapacityReport,
) -> Option<Finding> {
    let mut findings = Vec::from_iter(ingress_nginx::check(client, capacity).await);
    if let Some(error) = groups.error() {
        findings.extend(failed_optional_read(error, "the API groups"));
    }
    for proxy in &PROXIES {
        if proxy.groups.iter().any(|group| groups.has(group)) {
            findings.push(proxy.check(opt_ins).await);
        }
    }
    // Warnings come first.
    findings.sort_by_key(|finding| finding.status == Status::Ok);
    findings.into_iter().reduce(|all, next| match next.status {
        // `and` would drop the message of an earlier finding that is ok.
        Status::Ok => all.noting(&next.message),
        _ => all.and(next),
    })
}

impl Proxy {
    /// Warns if the proxy's own routing applies to an opted-in Service.
    async fn check(&self, opt_ins: &OptIns) -> Finding {
        let Self { name, behavior, .. } = self;
        let Some(OwnRouting {
            applies_to,
            settings,
            advice,
        }) = self.own_routing
        else {
            return ok(format!("{name} {behavior}"));
        };
        let local =
            format!("{name} {behavior}, and keeps its traffic in the zone without a ceiling");
        let routed = opt_ins.matching(|state| state.service.as_deref().is_some_and(applies_to));
        match routed.await {
            Ok(services) if services.is_empty() => ok(format!("{name} {behavior}")),
            Ok(services) => warning(
                format!("{local} if it routes to {}", count_and_list(&services)),
                advice,
            ),
            Err(error) => {
                ok(format!("{local} for {settings}")).lacking("the Services", Some(error))
            }
        }
    }
}
