//! How much CPU a pod can take, by its requests and limits.
//!
//! Each container and native sidecar has a capacity of its own: its limit, or else its request. It can't use another's.
//! Pod-level resources are a capacity that all of them share. So is the size that Fargate gives a pod.

use serde_json::Value;

use super::pod_signs::PodSign;
use super::probes::Probes;
use super::threads::PINNED;
use super::utilization::Basis;
use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::parse::value::items;
use crate::planner::quantity::parse_cores;

/// An idle container can use so many cores, so a smaller request says nothing about its headroom.
pub const LEAST_REQUEST: f64 = 0.05;

/// Even a container with a small request can usually get so many cores.
const LEAST_GUESS: f64 = 1.0;

/// The CPU figures of a pod, in cores, its signs and its probes. Nothing else of the pod is kept.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct PodResources {
    /// As for Kubernetes' autoscaler, `None` if a container has no request.
    request: Option<f64>,
    /// The sum of the requests that the containers have.
    requested: f64,
    /// The pod-level figure, or else the sum of those of the containers.
    whole: Option<(f64, Basis)>,
    /// Whether the containers share `whole`.
    has_pod_level: bool,
    /// Whether a container, or the pod level, has a request and a limit above one core.
    pub asks_for_several_cores: bool,
    containers: Box<[(NameHash, f64, Basis)]>,
    pub signs: Box<[PodSign]>,
    pub probes: Probes,
}

/// What a container or a whole pod uses, and what it has.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Usage {
    /// `None` for the whole pod.
    pub container: Option<NameHash>,
    pub cores: f64,
    /// The cores of the figure that `basis` names.
    size: f64,
    pub basis: Basis,
}

impl Usage {
    pub fn of_pod(cores: f64, size: f64, basis: Basis) -> Self {
        Self {
            container: None,
            cores,
            size,
            basis,
        }
    }

    fn of_limit_or_guess(
        container: Option<NameHash>,
        cores: f64,
        size: Option<(f64, Basis)>,
    ) -> Self {
        let (size, basis) = match size {
            Some((limit, Basis::Limit)) => (limit, Basis::Limit),
            Some((request, basis)) => (
                LEAST_GUESS.max(request * basis.capacity_factor()),
                Basis::Assumed,
            ),
            None => (LEAST_GUESS, Basis::Assumed),
        };
        Self {
            container,
            cores,
            size,
            basis,
        }
    }

    /// No container gets more `cores` than its node has. A guess remains a guess.
    pub fn cap_at_node(&mut self, cores: f64) {
        if cores < self.size {
            self.size = cores;
            if self.basis == Basis::Limit {
                self.basis = Basis::Node;
            }
        }
    }

    /// These `cores` replace another guess, or a higher limit.
    pub fn assume_capacity(&mut self, cores: f64) {
        if cores < self.size || self.basis.is_guess() {
            self.size = cores;
            self.basis = Basis::Assumed;
        }
    }

    /// Whether the capacity is only the guess of one thread.
    pub fn assumes_one_thread(&self) -> bool {
        self.basis == Basis::Assumed && (LEAST_GUESS..PINNED.end).contains(&self.size)
    }

    /// The share of the limit, the request or the annotation, as reports show it.
    pub fn share(&self) -> f64 {
        self.cores / self.size
    }

    /// The cores that fill it.
    pub fn capacity(&self) -> f64 {
        self.size * self.basis.capacity_factor()
    }

    /// The share of the capacity.
    pub fn fullness(&self) -> f64 {
        self.share() / self.basis.capacity_factor()
    }
}

/// The CPU of a container, or of the pod as a whole.
#[derive(Clone, Copy, Default, PartialEq)]
struct Figures {
    request: Option<f64>,
    limit: Option<f64>,
}

impl Figures {
    /// The status has what is in force, while the spec may ask for a resize that has not happened.
    fn read(spec: &Value, status: &Value) -> Self {
        let read = |owner: &Value| Self {
            request: cores(&owner["resources"]["requests"]),
            limit: cores(&owner["resources"]["limits"]),
        };
        let in_force = read(status);
        if in_force == Self::default() {
            return read(spec);
        }
        in_force
    }

    /// Kubernetes takes the limit for a request that is absent.
    fn exceed_one_core(self) -> bool {
        self.limit
            .is_some_and(|limit| self.request.unwrap_or(limit) > 1.0)
    }

    fn size(self) -> Option<(f64, Basis)> {
        match self.limit {
            Some(limit) => Some((limit, Basis::Limit)),
            None => Some((self.request?, Basis::Request)),
        }
    }
}

impl PodResources {
    /// Reads a `v1` Pod. A figure that is absent, malformed or zero is unknown.
    pub fn read(pod: &Value) -> Self {
        let (spec, status) = (&pod["spec"], &pod["status"]);
        let sidecars = items(&spec["initContainers"]).filter(|it| it["restartPolicy"] == "Always");
        let running: Vec<&Value> = items(&spec["containers"]).chain(sidecars).collect();
        let mut all = Vec::new();
        for container in &running {
            let name = &container["name"];
            let mut statuses =
                items(&status["containerStatuses"]).chain(items(&status["initContainerStatuses"]));
            let status = statuses.find(|it| it["name"] == *name);
            let figures = Figures::read(container, status.unwrap_or(&Value::Null));
            all.push((NameHash::of(name.as_str().unwrap_or_default()), figures));
        }
        let sum = |figure: fn(Figures) -> Option<f64>| {
            let total: f64 = all.iter().map(|(_, it)| figure(*it)).sum::<Option<_>>()?;
            if total > 0.0 { Some(total) } else { None }
        };

        // The status of a pod without pod-level resources can have the sum of its containers.
        let mut pod_level = Figures::read(spec, &Value::Null);
        let mut has_pod_level = pod_level != Figures::default();
        if has_pod_level {
            pod_level = Figures::read(spec, status);
        }
        let mut whole = Figures {
            request: pod_level
                .request
                .or_else(|| sum(|it| it.limit.or(it.request))),
            limit: pod_level.limit.or_else(|| sum(|it| it.limit)),
        };
        if let Some(provisioned) = fargate_cores(pod)
            && whole.limit.is_none_or(|limit| provisioned < limit)
        {
            whole.limit = Some(provisioned);
            has_pod_level = true;
        }

        let mut containers = Vec::new();
        for (name, figures) in &all {
            // Under pod-level resources, only a limit keeps a container from using all of them.
            if let Some((size, basis)) = figures.size()
                && (basis == Basis::Limit || (!has_pod_level && size >= LEAST_REQUEST))
            {
                containers.push((*name, size, basis));
            }
        }
        Self {
            request: pod_level.request.or_else(|| sum(|it| it.request)),
            requested: all.iter().filter_map(|(_, it)| it.request).sum(),
            whole: whole.size(),
            has_pod_level,
            asks_for_several_cores: pod_level.exceed_one_core()
                || all.iter().any(|(_, it)| it.exceed_one_core()),
            containers: containers.into(),
            signs: PodSign::of_pod(pod),
            probes: Probes::read(running.into_iter()),
        }
    }

    /// The pod's CPU request. A sidecar without one does not void that of the container `app`.
    pub fn request_beside_sidecars(&self, app: Option<NameHash>) -> Option<f64> {
        let is_app_sized = self.containers.iter().any(|(name, ..)| Some(*name) == app);
        if self.request.is_none() && is_app_sized && self.requested > 0.0 {
            return Some(self.requested);
        }
        self.request
    }

    /// The pod's CPU limit, or its size on Fargate; `None` if nothing limits one of its containers.
    pub fn limit(&self) -> Option<f64> {
        match self.whole? {
            (cores, Basis::Limit) => Some(cores),
            _ => None,
        }
    }

    /// What the pod uses of each capacity, given its `cores` in all and those of its `containers`. If the source does not name
    /// the containers, the pod counts as a whole.
    pub fn usages(
        &self,
        cores: f64,
        containers: impl Iterator<Item = (NameHash, f64)>,
    ) -> Vec<Usage> {
        let mut usages = Vec::new();
        for (name, cores) in containers {
            if let Some((size, basis)) = self.size_of(name) {
                usages.push(Usage {
                    container: Some(name),
                    cores,
                    size,
                    basis,
                });
            }
        }
        if let Some((size, basis)) = self.whole
            && (self.has_pod_level || usages.is_empty())
        {
            usages.push(Usage::of_pod(cores, size, basis));
        }
        usages
    }

    /// Like [`Self::usages`], with [`Basis::Assumed`] for all that has no limit.
    pub fn usages_or_guesses(
        &self,
        cores: f64,
        containers: impl Iterator<Item = (NameHash, f64)>,
    ) -> Vec<Usage> {
        // A limit of the whole pod beats a guess, also if the source does not name the containers.
        let has_whole_size = self.has_pod_level || self.limit().is_some();
        let mut usages = Vec::new();
        for (name, cores) in containers {
            let size = self.size_of(name);
            if size.is_some() || !has_whole_size {
                usages.push(Usage::of_limit_or_guess(Some(name), cores, size));
            }
        }
        if self.has_pod_level || usages.is_empty() {
            usages.push(Usage::of_limit_or_guess(None, cores, self.whole));
        }
        usages
    }

    fn size_of(&self, container: NameHash) -> Option<(f64, Basis)> {
        let (_, size, basis) = self
            .containers
            .iter()
            .find(|(name, ..)| *name == container)?;
        Some((*size, *basis))
    }
}

fn cores(resources: &Value) -> Option<f64> {
    let cores = parse_cores(resources["cpu"].as_str()?).ok()?;
    if cores > 0.0 { Some(cores) } else { None }
}

/// What Fargate has given the pod, from an annotation such as `0.25vCPU 0.5GB`. The pod's node can
/// report more, see <https://docs.aws.amazon.com/eks/latest/userguide/fargate-pod-configuration.html>.
fn fargate_cores(pod: &Value) -> Option<f64> {
    let provisioned = pod["metadata"]["annotations"]["CapacityProvisioned"].as_str()?;
    let (number, _memory) = provisioned.split_once("vCPU")?;
    let cores = parse_cores(number.trim()).ok()?;
    if cores > 0.0 { Some(cores) } else { None }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn container(name: &str, request: Option<&str>, limit: Option<&str>) -> Value {
        json!({"name": name, "resources": {"requests": {"cpu": request}, "limits": {"cpu": limit}}})
    }

    /// The shares if `app` and `proxy` use these cores.
    fn shares(pod: &Value, app: f64, proxy: f64) -> Vec<(f64, Basis)> {
        let containers = [(NameHash::of("app"), app), (NameHash::of("proxy"), proxy)];
        let usages = PodResources::read(pod).usages(app + proxy, containers.into_iter());
        usages.iter().map(|it| (it.share(), it.basis)).collect()
    }

    #[test]
    fn the_limit_counts_before_the_request() {
        let pod =
            |request, limit| json!({"spec": {"containers": [container("app", request, limit)]}});
        let both = pod(Some("1"), Some("2"));
        assert_eq!(shares(&both, 1.0, 0.0), [(0.5, Basis::Limit)]);
        let request = pod(Some("500m"), Some("0"));
        assert_eq!(shares(&request, 1.0, 0.0), [(2.0, Basis::Request)]);
        assert_eq!(shares(&pod(None, Some("much")), 1.0, 0.0), []);
        assert_eq!(shares(&json!({}), 1.0, 0.0), []);
    }

    #[test]
    fn a_native_sidecar_counts_and_another_init_container_does_not() {
        let mut proxy = container("proxy", Some("1"), None);
        proxy["restartPolicy"] = "Always".into();
        let pod = json!({"spec": {
            "containers": [container("app", Some("1"), None)],
            "initContainers": [container("migrate", Some("8"), None), proxy],
        }});
        let expected = [(0.5, Basis::Request), (0.25, Basis::Request)];
        assert_eq!(shares(&pod, 0.5, 0.25), expected);
        assert_eq!(PodResources::read(&pod).request, Some(2.0));
    }

    #[test]
    fn a_sidecar_with_a_tiny_request_and_no_limit_is_not_judged() {
        let containers = [
            container("app", Some("1"), None),
            container("proxy", Some("10m"), None),
        ];
        let pod = json!({"spec": {"containers": containers}});
        assert_eq!(shares(&pod, 0.1, 0.009), [(0.1, Basis::Request)]);
    }

    #[test]
    fn a_sidecar_neither_adds_to_the_capacity_of_the_app_nor_voids_it() {
        for limit in [Some("4"), None] {
            let containers = [
                container("app", Some("1"), None),
                container("proxy", None, limit),
            ];
            let pod = json!({"spec": {"containers": containers}});
            assert_eq!(shares(&pod, 1.0, 0.1)[0], (1.0, Basis::Request));
        }
    }

    #[test]
    fn the_status_counts_before_the_spec() {
        let mut pod = json!({"spec": {"containers": [container("app", None, Some("2"))]}});
        for (limit, share) in [(Some("1"), 1.0), (None, 0.5)] {
            pod["status"] = json!({"containerStatuses": [container("app", None, limit)]});
            assert_eq!(shares(&pod, 1.0, 0.0), [(share, Basis::Limit)]);
        }
    }

    #[test]
    fn the_containers_share_what_fargate_has_provisioned() {
        for (provisioned, limit, expected) in [
            ("0.25vCPU 0.5GB", None, Some(0.25)),
            ("0.25vCPU 0.5GB", Some("1"), Some(0.25)),
            ("2vCPU 4GB", Some("250m"), Some(0.5)),
            ("0vCPU 0GB", None, None),
            ("much", None, None),
        ] {
            let containers = ["app", "proxy"].map(|name| container(name, Some("100m"), limit));
            let resources = PodResources::read(&json!({
                "metadata": {"annotations": {"CapacityProvisioned": provisioned}},
                "spec": {"containers": containers},
            }));
            assert_eq!(resources.limit(), expected, "{provisioned}");
            assert!(!resources.asks_for_several_cores);

            let used = ["app", "proxy"].map(|name| (NameHash::of(name), 0.125));
            let usages = resources.usages_or_guesses(0.25, used.into_iter());
            let fullest = usages.iter().map(Usage::fullness).reduce(f64::max);
            assert_eq!(fullest, Some(expected.map_or(0.125, |cores| 0.25 / cores)));
        }
    }

    #[test]
    fn pod_level_resources_replace_the_requests_of_the_containers() {
        let mut spec = container("", Some("2"), Some("4"));
        spec["containers"] = json!([
            container("app", Some("1"), None),
            container("proxy", None, Some("1"))
        ]);
        let pod = json!({"spec": spec});
        let expected = [(1.0, Basis::Limit), (0.5, Basis::Limit)];
        assert_eq!(shares(&pod, 1.0, 1.0), expected);
        assert_eq!(PodResources::read(&pod).request, Some(2.0));
    }
}
