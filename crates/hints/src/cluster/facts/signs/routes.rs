//! The objects that make a proxy or a load balancer send to the pods of a Service, and where each names its Services.

use serde_json::Value;

use crate::cluster::parse::value::{items, text};

const GATEWAY_API: &str = "gateway.networking.k8s.io";

/// The kind that lets a route of the Gateway API name a Service in another namespace.
pub const GRANT: &str = "ReferenceGrant";

/// Every kind of route, and [`GRANT`], with its API group and its plural.
pub const ROUTES: [(&str, &str, &str); 22] = [
    ("Ingress", "networking.k8s.io", "ingresses"),
    ("HTTPRoute", GATEWAY_API, "httproutes"),
    ("GRPCRoute", GATEWAY_API, "grpcroutes"),
    ("TLSRoute", GATEWAY_API, "tlsroutes"),
    ("TCPRoute", GATEWAY_API, "tcproutes"),
    ("UDPRoute", GATEWAY_API, "udproutes"),
    (GRANT, GATEWAY_API, "referencegrants"),
    ("TargetGroupBinding", "elbv2.k8s.aws", "targetgroupbindings"),
    (
        "TargetGroupBinding",
        "eks.amazonaws.com",
        "targetgroupbindings",
    ),
    ("VirtualService", "networking.istio.io", "virtualservices"),
    ("HTTPProxy", "projectcontour.io", "httpproxies"),
    ("VirtualServer", "k8s.nginx.org", "virtualservers"),
    ("VirtualServerRoute", "k8s.nginx.org", "virtualserverroutes"),
    ("TransportServer", "k8s.nginx.org", "transportservers"),
    ("IngressRoute", "traefik.io", "ingressroutes"),
    ("IngressRouteTCP", "traefik.io", "ingressroutetcps"),
    ("IngressRouteUDP", "traefik.io", "ingressrouteudps"),
    ("TraefikService", "traefik.io", "traefikservices"),
    // The group of Traefik 2.
    ("IngressRoute", "traefik.containo.us", "ingressroutes"),
    ("IngressRouteTCP", "traefik.containo.us", "ingressroutetcps"),
    ("IngressRouteUDP", "traefik.containo.us", "ingressrouteudps"),
    ("TraefikService", "traefik.containo.us", "traefikservices"),
];

/// A Service's namespace, unless it is that of the route, and its name.
pub(super) type Backend<'a> = (Option<&'a str>, &'a str);

pub(super) fn is_of_gateway_api(kind: &str) -> bool {
    let mut all = ROUTES.iter();
    all.any(|(known, group, _)| *known == kind && *group == GATEWAY_API)
}

/// Whether the parents of the `route` are all Services. Only a mesh uses such a route, and the
/// pods or the data plane show whether that mesh ignores hints.
pub(super) fn is_only_in_mesh(route: &Value) -> bool {
    let mut parents = items(&route["spec"]["parentRefs"]);
    parents.len() > 0 && parents.all(|it| it["kind"] == "Service")
}

/// The Services among the parents of the `route`, and its backends if there are any.
pub(super) fn in_mesh(route: &Value) -> Vec<Backend<'_>> {
    let mut services = Vec::new();
    for parent in items(&route["spec"]["parentRefs"]) {
        if parent["kind"] == "Service" {
            services.push((parent["namespace"].as_str(), text(&parent["name"])));
        }
    }
    if !services.is_empty() {
        services.extend(backends(route));
    }
    services
}

/// The Services that the `route` sends to, except those that it reaches through a cluster IP.
pub(super) fn backends(route: &Value) -> Vec<Backend<'_>> {
    // No two kinds use a field for different things. A field that the route lacks is null, and so names nothing.
    let spec = &route["spec"];
    // An Ingress, and the routes of a Gateway.
    let mut backends = vec![&spec["defaultBackend"]["service"]];
    for rule in items(&spec["rules"]) {
        let paths = items(&rule["http"]["paths"]);
        backends.extend(paths.map(|path| &path["backend"]["service"]));
        backends.extend(items(&rule["backendRefs"]));
        for owner in items(&rule["backendRefs"]).chain([rule]) {
            let filters = items(&owner["filters"]);
            backends.extend(filters.map(|it| &it["requestMirror"]["backendRef"]));
        }
    }
    // Traefik and Contour.
    for rule in items(&spec["routes"]).chain([&spec["tcpproxy"]]) {
        backends.extend(items(&rule["services"]));
    }
    // A TraefikService. One that it names is a route of its own, so no reference is followed.
    backends.extend(items(&spec["weighted"]["services"]));
    backends.extend(items(&spec["highestRandomWeight"]["services"]));
    backends.push(&spec["mirroring"]);
    backends.extend(items(&spec["mirroring"]["mirrors"]));
    backends.extend([&spec["failover"]["service"], &spec["failover"]["fallback"]]);
    // A TargetGroupBinding.
    backends.push(&spec["serviceRef"]);

    let mut services = behind_istio_gateway(spec);
    services.extend(behind_nginx(spec));
    for backend in backends {
        if is_service(backend)
            && !passes_data_plane(backend)
            && let Some(name) = backend["name"].as_str()
        {
            services.push((backend["namespace"].as_str(), name));
        }
    }
    services
}

/// The destinations of a VirtualService, unless only the proxies in the mesh use it.
fn behind_istio_gateway(spec: &Value) -> Vec<Backend<'_>> {
    // One without hosts is a delegate, and gets its gateways from another one.
    let is_delegate = items(&spec["hosts"]).len() == 0;
    let has_gateway = |owner: &Value| items(&owner["gateways"]).any(|it| it != "mesh");
    let mut services = Vec::new();
    for rule in ["http", "tcp", "tls"]
        .into_iter()
        .flat_map(|it| items(&spec[it]))
    {
        if !is_delegate && !has_gateway(spec) && !items(&rule["match"]).any(has_gateway) {
            continue;
        }
        let routes = items(&rule["route"]).chain(items(&rule["mirrors"]));
        for destination in routes.map(|it| &it["destination"]).chain([&rule["mirror"]]) {
            let labels: Vec<&str> = text(&destination["host"]).split('.').collect();
            match labels[..] {
                [name] if !name.is_empty() => services.push((None, name)),
                [name, namespace] | [name, namespace, "svc", ..] => {
                    services.push((Some(namespace), name));
                }
                _ => {}
            }
        }
    }
    services
}

/// The upstreams of F5's NGINX, except those that it reaches through the cluster IP.
fn behind_nginx(spec: &Value) -> Vec<Backend<'_>> {
    let mut services = Vec::new();
    for upstream in items(&spec["upstreams"]) {
        if upstream["use-cluster-ip"] != true
            && let Some(service) = upstream["service"].as_str()
        {
            services.push(match service.split_once('/') {
                Some((namespace, name)) => (Some(namespace), name),
                None => (None, service),
            });
        }
    }
    services
}

/// A backend without a kind and a group is a Service. A custom resource may have that kind too, but it has a group.
fn is_service(backend: &Value) -> bool {
    let kind = backend["kind"].as_str();
    kind.is_none_or(|kind| kind == "Service") && text(&backend["group"]).is_empty()
}

/// With these options, Traefik sends to the cluster IP or to a node port.
fn passes_data_plane(backend: &Value) -> bool {
    backend["nativeLB"] == true || backend["nodePortLB"] == true
}
