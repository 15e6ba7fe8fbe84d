//! The findings about traffic that does not follow hints.

use zonewise_hints::cluster::metadata::annotations::FOLLOWS_HINTS;
use zonewise_hints::cluster::split;
use zonewise_hints::cluster::store::Bypass;
use zonewise_hints::cluster::usage::pod_signs::{DATA_PLANE_MODE, PodSign};

use crate::advice::Advice;

/// A sign in the cache comes before one that only a command sees.
pub(in crate::advice) fn first_sign(advice: &Advice<'_>) -> Option<Bypass> {
    let cached = advice.run.cluster.bypass(advice.run.service);
    let sign = cached.or_else(|| advice.signs.bypass.clone())?;
    if advice.follows_hints() && sign.is_guess() {
        return None;
    }
    Some(sign)
}

/// The finding about the mesh with this `name`, whose pods have the `sign`.
pub(super) fn mesh(advice: &Advice<'_>, sign: PodSign, name: &str) -> Option<String> {
    if !advice.has_sign(sign) {
        return None;
    }
    Some(format!(
        "The pods are in a {name} mesh, whose proxies ignore hints, so the figures hold only for \
         clients outside the mesh."
    ))
}

pub(super) fn istio_mesh(advice: &Advice<'_>) -> Option<String> {
    if !is_in_istio_mesh(advice) {
        return None;
    }
    let sentence = "The pods are in an Istio mesh, whose proxies ignore hints, so the figures hold only for clients outside the mesh. \
                    For clients in the mesh, use Istio's locality load balancing.";
    Some(sentence.into())
}

/// By the pods' sidecars, or by the labels that enable injection or ambient mode. `istio-injection` overrides `istio.io/rev`.
pub(in crate::advice) fn is_in_istio_mesh(advice: &Advice<'_>) -> bool {
    const INJECTION: &str = "istio-injection";
    if advice.has_sign(PodSign::IstioSidecar) || advice.has_sign(PodSign::Ambient) {
        return true;
    }
    let run = advice.run;
    let (namespace, _) = split(run.service);
    let Some(labels) = run.cluster.namespace_labels(namespace) else {
        return false;
    };
    let has_value = |key, value: &str| labels.has(key, Some(&[value.to_owned()]));
    has_value(INJECTION, "enabled")
        || (has_value(DATA_PLANE_MODE, "ambient") && !advice.has_sign(PodSign::NotAmbient))
        || (labels.has("istio.io/rev", None) && !labels.has(INJECTION, None))
}

pub(super) fn both_policies_local(advice: &Advice<'_>) -> Option<String> {
    if !has_both_local(advice) {
        return None;
    }
    let sentence = "externalTrafficPolicy and internalTrafficPolicy are both Local, so traffic through the load balancer, a node port or \
                    the cluster IP stays on its node and gains nothing from hints. To use hints, set either policy to Cluster.";
    Some(sentence.into())
}

fn has_both_local(advice: &Advice<'_>) -> bool {
    let policies = advice.run.record().map(|it| it.policies);
    policies.is_some_and(|it| it.internal_local && it.external_local)
}

pub(super) fn route_backend(advice: &Advice<'_>) -> Option<String> {
    let Some(Bypass::Route(kind)) = &advice.bypass else {
        return None;
    };
    Some(format!(
        "This Service is a backend of at least one {kind}, and most proxies pick its pods themselves. The figures hold only \
         for clients of the cluster IP."
    ))
}

pub(super) fn kafka(advice: &Advice<'_>) -> Option<String> {
    let facts = super::service_facts(advice)?;
    if !advice.run.before.iter().any(|it| facts.has_kafka_port(it)) {
        return None;
    }
    let sentence = "A port suggests Kafka. Its clients pick their brokers themselves, so hints do \
                    not move their traffic. Consumers can fetch from a replica in their own zone: \
                    set their client.rack, and the brokers' broker.rack and replica.selector.class.";
    Some(sentence.into())
}

pub(super) fn headless_twin(advice: &Advice<'_>) -> Option<String> {
    let Some(Bypass::HeadlessTwin(twin)) = &advice.bypass else {
        return None;
    };
    Some(format!(
        "The headless Service {twin} has the same pods, and its clients ignore hints. The figures hold only for clients of \
         this Service's cluster IP."
    ))
}

pub(super) fn twin(advice: &Advice<'_>) -> Option<String> {
    let Some(Bypass::Twin(twin)) = &advice.bypass else {
        return None;
    };
    Some(format!(
        "The Service {twin} has the same pods, and its traffic may bypass hints. If most of their \
         traffic uses this Service's cluster IP, set {FOLLOWS_HINTS}=true on it."
    ))
}

/// The sentence about a `sign` that names no other object, if the Service shows that sign.
pub(super) fn if_sign(advice: &Advice<'_>, sign: &Bypass) -> Option<String> {
    // With both policies Local, the figures hold for no clients, and `both_policies_local` says so.
    if advice.bypass.as_ref() != Some(sign) || has_both_local(advice) {
        return None;
    }
    let sentence = match sign {
        Bypass::PodTargets => {
            "A load balancer sends traffic straight to the pods, and ignores hints. The figures \
             hold only for clients in the cluster."
        }
        Bypass::Knative => {
            "This is the private Service of a Knative revision. Knative sends requests to the \
             pods' addresses, and ignores hints. The figures hold only for clients of this \
             Service's cluster IP."
        }
        Bypass::ExternalLocal => {
            "externalTrafficPolicy is Local, so traffic through the load balancer or a node port \
             stays on its node and gains nothing from hints. The figures hold only for clients in \
             the cluster."
        }
        Bypass::InternalLocal => {
            "internalTrafficPolicy is Local, so traffic to the cluster IP stays on its node and \
             gains nothing from hints. The figures hold only for external traffic."
        }
        Bypass::MetricsPorts => {
            "Every port is for metrics. Prometheus scrapes them pod by pod, and ignores hints. The \
             figures hold only for clients of the cluster IP."
        }
        Bypass::Route(_) | Bypass::HeadlessTwin(_) | Bypass::Twin(_) => return None,
    };
    Some(sentence.into())
}
