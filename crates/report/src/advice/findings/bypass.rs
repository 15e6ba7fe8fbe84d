//! The findings about traffic that does not follow hints.

use zonewise_hints::cluster::metadata::annotations::FOLLOWS_HINTS;
use zonewise_hints::cluster::store::Bypass;

use crate::advice::Advice;

/// The finding about the mesh with this `code`. Its `name` begins with an article.
pub(super) fn mesh(advice: &Advice<'_>, code: &str, name: &str) -> Option<String> {
    if advice.mesh() != Some(code) {
        return None;
    }
    Some(format!(
        "The pods are in {name} mesh, whose proxies ignore hints, so the figures hold only for \
         clients outside the mesh."
    ))
}

pub(super) fn istio_mesh(advice: &Advice<'_>) -> Option<String> {
    let fact = mesh(advice, super::ISTIO_MESH, "an Istio")?;
    Some(format!(
        "{fact} For clients in the mesh, use Istio's locality load balancing."
    ))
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
    let Some(Bypass::Route(route)) = advice.bypass() else {
        return None;
    };
    Some(format!(
        "This Service is a backend of {route}, and most proxies pick its pods themselves. The figures hold only \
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
    let Some(Bypass::HeadlessTwin(twin)) = advice.bypass() else {
        return None;
    };
    Some(format!(
        "The headless Service {twin} has the same pods, and its clients ignore hints. The figures hold only for clients of \
         this Service's cluster IP."
    ))
}

pub(super) fn twin(advice: &Advice<'_>) -> Option<String> {
    let Some(Bypass::Twin(twin)) = advice.bypass() else {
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
    if advice.bypass() != Some(sign) || has_both_local(advice) {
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
            "Every port is for metrics or administration. Clients such as Prometheus call those pod \
             by pod, and ignore hints. The figures hold only for clients of the cluster IP."
        }
        Bypass::Route(_) | Bypass::HeadlessTwin(_) | Bypass::Twin(_) => return None,
    };
    Some(sentence.into())
}
