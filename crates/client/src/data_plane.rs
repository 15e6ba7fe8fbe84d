//! Guesses whether the cluster's data plane follows zone hints, for the leader and all commands.
//! docs/data-planes.md has the rules and their sources.

mod agent;
mod calico;
mod cilium;
mod detection;
mod guess;
mod source;

use zonewise_hints::cluster::facts::data_plane::Requirement;

use self::agent::{Agent, UNVERSIONED};
pub use self::detection::Detection;
pub use self::guess::{Guess, Needs};
pub use self::source::Source;
use crate::api::ApiError;
use crate::finding::{ok, warning};
use crate::versions::{TRAFFIC_DISTRIBUTION, Version};

const SOURCES: &str = doc_url!("data-planes.md#data-planes");

/// How the names of the DaemonSets begin that a guess depends on.
const AGENTS: [&str; 7] = [
    "kube-proxy",
    "cilium",
    cilium::ANETD,
    "ovnkube-node",
    "antrea-agent",
    "kube-router",
    "calico-node",
];

/// `kubelet` finds the oldest version of the nodes, and is called only if that matters. Fails if the DaemonSets can't be listed.
pub async fn guess(
    source: Source<'_>,
    kubelet: impl AsyncFnOnce() -> Option<Version>,
) -> Result<Guess, ApiError> {
    let agents = Agents::read(source).await?;
    let mut guess = match agents.replacement(source).await {
        Some(guess) => Guess {
            is_replacement: true,
            ..guess
        },
        None => agents.kube_proxy(kubelet).await,
    };
    guess.has_kube_proxy = agents.has_kube_proxy();
    Ok(guess)
}

/// The DaemonSets of the cluster. Their names identify the data plane.
struct Agents {
    all: Vec<Agent>,
}

impl Agents {
    async fn read(source: Source<'_>) -> Result<Self, ApiError> {
        let kind = source::kind("apps", "v1", "DaemonSet");
        let mut all = Vec::new();
        for daemon_set in source.list(&kind, None).await? {
            let name = daemon_set["metadata"]["name"]
                .as_str()
                .unwrap_or_default()
                .to_owned();
            match Agent::of(daemon_set) {
                Some(agent) => all.push(agent),
                None if name.is_empty() || AGENTS.iter().any(|it| name.starts_with(it)) => {
                    let problem = format!("a field of the DaemonSet {name:?} has the wrong type");
                    return Err(ApiError::Transport(problem));
                }
                None => {}
            }
        }
        Ok(Self { all })
    }

    fn kube_proxies(&self) -> impl Iterator<Item = &Agent> {
        // The prefix also matches kube-proxy-ds and kube-proxy-windows.
        let all = self.all.iter();
        all.filter(|agent| agent.name.starts_with("kube-proxy"))
    }

    fn has_kube_proxy(&self) -> bool {
        self.kube_proxies().next().is_some()
    }

    /// The oldest version in an image that runs.
    fn kube_proxy_version(&self) -> Option<Version> {
        // On Windows, every version ignores hints.
        let matters = |agent: &&Agent| !agent.has_no_pods && !agent.name.contains("windows");
        let tags = self.kube_proxies().filter(matters).filter_map(Agent::tag);
        tags.filter_map(Version::read).min()
    }

    /// The guess if nothing replaces kube-proxy.
    async fn kube_proxy(&self, kubelet: impl AsyncFnOnce() -> Option<Version>) -> Guess {
        let guess = Guess::new(if self.has_kube_proxy() {
            ok("kube-proxy, which follows zone hints")
        } else {
            warning(
                "no DaemonSet of a known data plane, so it is unknown whether zone hints are followed",
                format!(
                    "ignore this if kube-proxy runs as a static pod or inside the node agent, as in k3s and EKS Auto Mode; \
                     otherwise see {SOURCES}"
                ),
            )
        });
        let mut version = self.kube_proxy_version();
        // Without an image that tells, as for a static pod, kube-proxy is taken to be as old as the nodes.
        if version.is_none() {
            version = kubelet().await;
        }
        match version {
            Some(version) if version < TRAFFIC_DISTRIBUTION => {
                guess.needing(format!("kube-proxy {version}"), Requirement::Annotation)
            }
            _ => guess,
        }
    }

    /// The guess for kube-proxy's replacement, such as Cilium. It serves ClusterIPs for pods even if kube-proxy also runs.
    async fn replacement(&self, source: Source<'_>) -> Option<Guess> {
        let named = |name: &str| self.all.iter().find(|agent| agent.name == name);
        if let Some(agent) = named("cilium").or_else(|| named(cilium::ANETD)) {
            Some(cilium::guess(source, agent, self.has_kube_proxy()).await)
        } else if named("ovnkube-node").is_some() {
            Some(Guess::ignoring(warning(
                "OVN-Kubernetes serves ClusterIPs and ignores zone hints",
                concat!(
                    "opt in only Services whose clients use a proxy that follows hints, such as Linkerd; see ",
                    doc_url!("data-planes.md#ingress-controllers-and-meshes")
                ),
            )))
        } else if let Some(agent) = named("antrea-agent") {
            Some(antrea(agent))
        } else if let Some(agent) = named("kube-router")
            && !agent.has_argument("--run-service-proxy=false")
        {
            Some(Guess::ignoring(warning(
                "kube-router serves ClusterIPs and ignores zone hints",
                format!(
                    "run kube-proxy, and kube-router with --run-service-proxy=false; see {SOURCES}"
                ),
            )))
        } else {
            calico::guess(source, named("calico-node")?).await
        }
    }
}

/// Antrea follows hints by default since 1.12, and needs no annotation on the Service since 2.2.
fn antrea(agent: &Agent) -> Guess {
    let served = "AntreaProxy serves ClusterIPs for pods and";
    let outdated = |behavior: &str| {
        let advice = format!("run Antrea 2.2 or newer; see {SOURCES}");
        warning(format!("{served} {behavior}"), advice)
    };
    match agent.version() {
        Some(version) if version >= [2, 2, 0] => {
            Guess::new(ok(format!("{served} follows zone hints by default")))
        }
        Some(version) if version >= [1, 12, 0] => {
            let finding = outdated("follows zone hints only for Services with topology-mode: Auto");
            Guess::new(finding).needing("AntreaProxy", Requirement::Auto)
        }
        Some(_) => Guess::ignoring(outdated("ignores zone hints by default")),
        None => Guess::new(outdated(UNVERSIONED)),
    }
}
