//! Tells which controller serves a route.

use serde_json::Value;

use super::routes::is_of_gateway_api;
use crate::cluster::parse::value::text;
use crate::cluster::records::detours::{ALB, DETOURS, KONG, Owner, TRAEFIK_GATEWAY};

/// An Ingress class can have any name, but most contain one of these words.
#[rustfmt::skip]
const CONTROLLERS: [&str; 20] = [
    "nginx", ALB, KONG, "traefik", "haproxy", "contour", "istio", "cilium", "gce", "application", "apisix",
    "higress", "openshift", "pomerium", "skipper", "tyk", "citrix", "ambassador", "gloo", "qcloud",
];

/// The controller of a route, as far as a detour depends on that.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Proxy {
    /// An Ingress whose class names none of the [`CONTROLLERS`].
    Any,
    Named(&'static str),
    /// A route of the Gateway API, which does not show its controller.
    Gateway,
    /// No detour applies.
    Other,
}

impl Proxy {
    pub fn of(kind: &str, route: &Value) -> Self {
        if is_of_gateway_api(kind) {
            return Self::Gateway;
        }
        let annotations = &route["metadata"]["annotations"];
        if kind != "Ingress" || annotations["alb.ingress.kubernetes.io/target-type"] == "ip" {
            return Self::Other;
        }
        let class = route["spec"]["ingressClassName"].as_str();
        let class = class.unwrap_or(text(&annotations["kubernetes.io/ingress.class"]));
        let has_word = |name: &&str| class.split(['-', '.', '/']).any(|word| word == *name);
        let named = CONTROLLERS.into_iter().find(has_word);
        named.map_or(Self::Any, Self::Named)
    }

    pub fn may_be(self, controller: &str) -> bool {
        match self {
            Self::Any => CONTROLLERS.contains(&controller),
            Self::Gateway => [KONG, TRAEFIK_GATEWAY].contains(&controller),
            Self::Named(name) => name == controller,
            Self::Other => false,
        }
    }

    /// Whether an annotation of the `route` makes this controller send through the data plane.
    pub fn takes_detour(self, route: &Value) -> bool {
        let annotations = &route["metadata"]["annotations"];
        DETOURS.iter().any(|(owner, controller, key, value)| {
            *owner == Owner::Route && self.may_be(controller) && annotations[key] == *value
        })
    }
}
