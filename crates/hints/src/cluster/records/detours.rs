//! The annotations that make an Ingress controller send to a cluster IP or a node port. Its traffic
//! then follows hints.

pub(in crate::cluster) const ALB: &str = "alb";
pub(in crate::cluster) const KONG: &str = "kong";
/// Traefik reads another annotation for a Gateway than for an Ingress.
pub(in crate::cluster) const TRAEFIK_GATEWAY: &str = "traefik-gateway";

/// The object on which a controller looks for its annotation.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::cluster) enum Owner {
    Route,
    Service,
}

/// Each row has the owner, the controller, the key and the value.
#[rustfmt::skip]
pub(in crate::cluster) const DETOURS: [(Owner, &str, &str, &str); 6] = [
    (Owner::Route, "nginx", "nginx.ingress.kubernetes.io/service-upstream", "true"),
    (Owner::Route, "nginx", "nginx.org/use-cluster-ip", "true"),
    (Owner::Route, ALB, "alb.ingress.kubernetes.io/target-type", "instance"),
    (Owner::Service, KONG, "ingress.kubernetes.io/service-upstream", "true"),
    (Owner::Service, "traefik", "traefik.ingress.kubernetes.io/service.nativelb", "true"),
    (Owner::Service, TRAEFIK_GATEWAY, "traefik.io/service.nativelb", "true"),
];
