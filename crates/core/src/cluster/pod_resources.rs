//! How much CPU a pod can take, by its requests and limits.
//!
//! As for Kubernetes' autoscaler, the containers and the native sidecars count, and pod-level resources replace their sum.

use serde_json::Value;

use super::name_hash::NameHash;
use super::utilization::Basis;
use crate::planner::quantity::parse_cores;

/// The CPU figures of a pod, in cores. Nothing else of the pod is kept.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct PodResources {
    /// `None` if a container has no request.
    request: Option<f64>,
    /// The sum of each container's limit, or else its request. `None` if a container has neither.
    capacity: Option<(f64, Basis)>,
    container_limits: Box<[(NameHash, f64)]>,
}

impl PodResources {
    /// Reads a `v1` Pod. A figure that is absent, malformed or zero is unknown.
    pub fn read(pod: &Value) -> Self {
        let spec = &pod["spec"];
        let list = |key: &str| spec[key].as_array().into_iter().flatten();
        let sidecars = list("initContainers").filter(|it| it["restartPolicy"] == "Always");
        let containers: Vec<&Value> = list("containers").chain(sidecars).collect();
        let sum = |figure: fn(&Value) -> Option<f64>| {
            let total: f64 = containers.iter().copied().map(figure).sum::<Option<_>>()?;
            if total > 0.0 { Some(total) } else { None }
        };

        let limit = limit_of(spec).or_else(|| sum(limit_of));
        let capacity = if let Some(limit) = limit {
            Some((limit, Basis::Limit))
        } else {
            let by_container = sum(|container| limit_of(container).or(request_of(container)));
            let cores = request_of(spec).or(by_container);
            cores.map(|cores| (cores, Basis::Request))
        };

        let limits = containers.iter().filter_map(|container| {
            let name = container["name"].as_str()?;
            Some((NameHash::of(name), limit_of(container)?))
        });
        Self {
            request: request_of(spec).or_else(|| sum(request_of)),
            capacity,
            container_limits: limits.collect(),
        }
    }

    /// The pod's CPU request.
    pub(crate) fn request(&self) -> Option<f64> {
        self.request
    }

    /// The share of its capacity that the pod uses with `cores` in all. A container can't use another's limit, so the
    /// fullest of `containers` counts if its share is higher.
    pub(crate) fn share(&self, cores: f64, containers: &[(NameHash, f64)]) -> Option<(f64, Basis)> {
        let of_limits = self.share_of_limits(containers);
        let Some((capacity, basis)) = self.capacity else {
            return of_limits;
        };
        if of_limits.is_some_and(|(share, _)| share > cores / capacity) {
            return of_limits;
        }
        Some((cores / capacity, basis))
    }

    /// The highest share that one of `containers` uses of its own limit.
    pub(crate) fn share_of_limits(&self, containers: &[(NameHash, f64)]) -> Option<(f64, Basis)> {
        let shares = containers.iter().filter_map(|(name, cores)| {
            let (_, limit) = self.container_limits.iter().find(|(it, _)| it == name)?;
            Some(cores / limit)
        });
        Some((shares.max_by(f64::total_cmp)?, Basis::Limit))
    }
}

/// `owner` is a container, or the pod's spec.
fn limit_of(owner: &Value) -> Option<f64> {
    cores(&owner["resources"]["limits"])
}

fn request_of(owner: &Value) -> Option<f64> {
    cores(&owner["resources"]["requests"])
}

fn cores(resources: &Value) -> Option<f64> {
    let cores = parse_cores(resources["cpu"].as_str()?).ok()?;
    if cores > 0.0 { Some(cores) } else { None }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn container(name: &str, request: Option<&str>, limit: Option<&str>) -> Value {
        json!({"name": name, "resources": {"requests": {"cpu": request}, "limits": {"cpu": limit}}})
    }

    /// The share if `app` and `proxy` use these cores.
    fn share(spec: &Value, app: f64, proxy: f64) -> Option<(f64, Basis)> {
        let containers = [(NameHash::of("app"), app), (NameHash::of("proxy"), proxy)];
        PodResources::read(&json!({"spec": spec})).share(app + proxy, &containers)
    }

    #[test]
    fn the_limit_counts_before_the_request() {
        let spec = |request, limit| json!({"containers": [container("app", request, limit)]});
        let both = spec(Some("1"), Some("2"));
        assert_eq!(share(&both, 1.0, 0.0), Some((0.5, Basis::Limit)));
        let request = spec(Some("500m"), Some("0"));
        assert_eq!(share(&request, 1.0, 0.0), Some((2.0, Basis::Request)));
        assert_eq!(share(&spec(None, Some("much")), 1.0, 0.0), None);
        assert_eq!(share(&json!({}), 1.0, 0.0), None);
    }

    #[test]
    fn a_native_sidecar_counts_and_another_init_container_does_not() {
        let mut proxy = container("proxy", Some("1"), None);
        proxy["restartPolicy"] = "Always".into();
        let spec = json!({
            "containers": [container("app", Some("1"), None)],
            "initContainers": [container("migrate", Some("8"), None), proxy],
        });
        assert_eq!(share(&spec, 0.5, 0.5), Some((0.5, Basis::Request)));
        let pod = PodResources::read(&json!({"spec": spec}));
        assert_eq!(pod.request(), Some(2.0));
    }

    #[test]
    fn a_container_at_its_own_limit_makes_the_pod_full() {
        for app in [Some("4"), None] {
            let containers = [
                container("app", None, app),
                container("proxy", None, Some("1")),
            ];
            let spec = json!({"containers": containers});
            assert_eq!(share(&spec, 1.0, 1.0), Some((1.0, Basis::Limit)));
        }
    }

    #[test]
    fn pod_level_resources_replace_the_sum() {
        let mut spec = container("", Some("2"), Some("4"));
        spec["containers"] = json!([
            container("app", Some("1"), None),
            container("proxy", None, None)
        ]);
        assert_eq!(share(&spec, 1.0, 1.0), Some((0.5, Basis::Limit)));
        let pod = PodResources::read(&json!({"spec": spec}));
        assert_eq!(pod.request(), Some(2.0));
    }
}
