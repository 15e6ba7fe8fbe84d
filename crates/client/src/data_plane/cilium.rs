//! Guesses from Cilium's settings and its version which zone hints it follows. GKE Dataplane V2 is a Cilium too.

use serde_json::Value;
use zonewise_files::CILIUM_CONFIG;
use zonewise_hints::cluster::facts::data_plane::{BrokenConnections, IgnoringNodes, Requirement};
use zonewise_hints::words;

use super::agent::Agent;
use super::guess::Guess;
use super::source::{Source, kind};
use crate::api::ApiError;
use crate::finding::{Finding, not_checked, ok, warning};

const SERVICE_TOPOLOGY: &str = "enable-service-topology";

/// The name of the DaemonSet in GKE Dataplane V2.
pub(super) const ANETD: &str = "anetd";

/// The only version that does not fall back to all endpoints if no hint names a client's zone.
const WITHOUT_FALLBACK: [u32; 3] = [1, 18, 0];

macro_rules! socket_balancer {
    () => {
        "socketLB.enabled=true,socketLB.hostNamespaceOnly=false"
    };
}

const USE_SOCKET_BALANCER: &str = concat!(
    "set ",
    socket_balancer!(),
    " in Cilium's Helm values and restart the agents, unless a service mesh forbids that"
);

/// No setting gives the clients of a node port the socket balancer.
const AVOID_NODE_PORTS: &str = "give the clients in the cluster a Service without node ports, \
    because Cilium's socket balancer does not serve the outside clients of those";

pub(super) async fn guess(source: Source<'_>, agent: &Agent, has_kube_proxy: bool) -> Guess {
    let cilium = Cilium {
        agent,
        has_kube_proxy,
    };
    let mut guess = cilium.by_settings(source).await;
    let version = agent.version();
    if version == Some(WITHOUT_FALLBACK) {
        // Comes first, because the advice for the setting would cause the outage.
        guess.finding = cilium.outage().and(guess.finding);
        guess.refuses_unnamed_zones = true;
    } else if version.is_none() && agent.container.image.is_some() {
        let remark = "its image tag has no version, so check that it is not 1.18.0";
        guess.finding = guess.finding.noting(remark);
    }

    let is_old = version.is_some_and(|version| version < [1, 20, 0]);
    guess.drops_lent_pods = is_old && guess.ignoring != IgnoringNodes::All;

    let requirement = match version {
        Some([1, ..=15, _]) => Requirement::Annotation,
        Some([1, 16 | 17, _]) => return guess,
        Some([1, 18 | 19, _]) => Requirement::AnnotationOrPreferClose,
        // An unknown version counts as a new one.
        _ => Requirement::AnnotationOrSameZone,
    };
    guess.needing("Cilium", requirement)
}

/// The value of [`SERVICE_TOPOLOGY`] in one object.
struct Setting {
    /// `None` if the object lacks the key.
    value: Option<String>,
    /// Such as `ConfigMap cilium-config in namespace kube-system`.
    object: String,
    is_override: bool,
}

impl Setting {
    fn is_on(&self) -> bool {
        is_true(self.value.as_deref())
    }

    fn describe(&self) -> String {
        let object = &self.object;
        match &self.value {
            Some(value) => format!("{SERVICE_TOPOLOGY} is {value:?} in the {object}"),
            None => format!("the {object} has no {SERVICE_TOPOLOGY}"),
        }
    }
}

/// What the CiliumNodeConfigs set.
#[derive(Default)]
struct Overrides {
    for_all_nodes: Option<Setting>,
    /// Only those that take precedence over `for_all_nodes`.
    for_some_nodes: Vec<Setting>,
}

impl Overrides {
    /// An agent reads those of its own namespace in the order of their names, and the last one wins. One without a
    /// `nodeSelector` applies to no node, and one with an empty selector to all (Cilium's `pkg/option/resolver`).
    async fn read(source: Source<'_>, namespace: &str) -> Result<Self, ApiError> {
        let mut configs = Vec::new();
        for version in ["v2", "v2alpha1"] {
            let kind = kind("cilium.io", version, "CiliumNodeConfig");
            match source.list(&kind, Some(namespace)).await {
                Err(ApiError::NotFound(_)) => continue,
                listed => configs = listed?,
            }
            break;
        }
        let name = |config: &Value| text(&config["metadata"]["name"]).unwrap_or_default();
        configs.sort_by_key(name);

        let mut overrides = Self::default();
        for config in &configs {
            let spec = &config["spec"];
            let setting = Setting {
                value: text(&spec["defaults"][SERVICE_TOPOLOGY]),
                object: format!("CiliumNodeConfig {namespace}/{}", name(config)),
                is_override: true,
            };
            let selector = &spec["nodeSelector"];
            if setting.value.is_none() || selector.is_null() {
                continue;
            }
            if is_empty(&selector["matchLabels"]) && is_empty(&selector["matchExpressions"]) {
                overrides.for_all_nodes = Some(setting);
                overrides.for_some_nodes.clear();
            } else {
                overrides.for_some_nodes.push(setting);
            }
        }
        Ok(overrides)
    }
}

/// A string. A file may have a boolean or a number in its place.
fn text(value: &Value) -> Option<String> {
    match value {
        Value::Null => None,
        Value::String(text) => Some(text.clone()),
        other => Some(other.to_string()),
    }
}

/// These are the true values of Go's `strconv.ParseBool`.
fn is_true(value: Option<&str>) -> bool {
    matches!(value, Some("true" | "True" | "TRUE" | "t" | "T" | "1"))
}

/// Whether Cilium looks up the backend for each packet of a pod, and not once for each socket. `data` is that of its ConfigMap.
fn balances_by_packet(data: &Value) -> bool {
    let is_on = |key: &str| is_true(text(&data[key]).as_deref());
    // Replacing kube-proxy turns the socket balancer on (Cilium's `pkg/kpr`).
    let has_socket_balancer = replaces_kube_proxy(data) || is_on("bpf-lb-sock");
    !has_socket_balancer || is_on("bpf-lb-sock-hostns-only")
}

/// Cilium then also serves every route whose parent is a Service.
fn has_gateway_api(data: &Value) -> bool {
    is_true(text(&data["enable-gateway-api"]).as_deref())
}

/// Old versions say `strict` for that.
fn replaces_kube_proxy(data: &Value) -> bool {
    let value = &data["kube-proxy-replacement"];
    is_true(text(value).as_deref()) || value == "strict"
}

fn is_empty(value: &Value) -> bool {
    match value {
        Value::Object(fields) => fields.is_empty(),
        Value::Array(items) => items.is_empty(),
        _ => true,
    }
}

struct Cilium<'a> {
    agent: &'a Agent,
    has_kube_proxy: bool,
}

impl Cilium<'_> {
    /// The cloud that manages this Cilium. Users can change neither its settings nor its version.
    fn manager(&self) -> Option<&'static str> {
        if self.agent.name == ANETD {
            Some("GKE")
        } else if self.agent.is_managed_by_aks {
            Some("AKS")
        } else {
            None
        }
    }

    /// How a message begins, and how it goes on if Cilium follows hints.
    fn served(&self) -> (&'static str, &'static str) {
        if self.agent.name == ANETD {
            ("anetd (GKE Dataplane V2) serves ClusterIPs", " and follows")
        } else if self.has_kube_proxy {
            let served = "Cilium runs beside kube-proxy and serves ClusterIPs for pods";
            (served, "; both follow")
        } else {
            ("Cilium serves ClusterIPs", " and follows")
        }
    }

    async fn by_settings(&self, source: Source<'_>) -> Guess {
        let namespace = &self.agent.namespace;
        let (overrides, unlisted) = match Overrides::read(source, namespace).await {
            Ok(overrides) => (overrides, None),
            Err(error) => (Overrides::default(), Some(error)),
        };
        let kind = kind("", "v1", "ConfigMap");
        let config = source.get(&kind, Some(namespace), CILIUM_CONFIG).await;
        let unread = config.as_ref().err().cloned();
        let is_by_packet =
            matches!(&config, Ok(Some(config)) if balances_by_packet(&config["data"]));
        let serves_node_ports =
            matches!(&config, Ok(Some(config)) if replaces_kube_proxy(&config["data"]));
        let has_mesh = matches!(&config, Ok(Some(config)) if has_gateway_api(&config["data"]));
        // Without its settings, Cilium may have the default, which is to balance by packet.
        let mut broken_connections = BrokenConnections::All;
        if matches!(config, Ok(Some(_))) && !is_by_packet {
            broken_connections = BrokenConnections::AtNodePorts;
        }
        let setting = overrides
            .for_all_nodes
            .map_or_else(|| self.setting_in(config), Ok);
        let mut guess = match setting {
            Ok(setting) => self.judge(&setting, &overrides.for_some_nodes, is_by_packet),
            Err(unknown) => Guess::new(unknown).with_unread(unread),
        };
        guess.broken_connections = broken_connections;
        guess.has_cilium_mesh = has_mesh;
        let may_follow_hints = guess.ignoring != IgnoringNodes::All;
        if may_follow_hints && is_by_packet {
            guess.finding = guess.finding.and(self.resets());
            guess.remedy_for_resets = Some(match self.manager() {
                Some(_) => "ask your cloud's support for Cilium's socket balancer in pods",
                None => USE_SOCKET_BALANCER,
            });
        } else if may_follow_hints && serves_node_ports {
            guess.remedy_for_resets = Some(AVOID_NODE_PORTS);
        }
        if unlisted.is_some() && guess.unread.is_none() {
            guess.unread = unlisted;
            let remark = "CiliumNodeConfigs can override that, but can't be listed";
            guess.finding = guess.finding.noting(remark);
        }
        guess
    }

    /// Fails with a warning if the setting is unknown.
    fn setting_in(&self, config_map: Result<Option<Value>, ApiError>) -> Result<Setting, Finding> {
        let (served, _) = self.served();
        let namespace = &self.agent.namespace;
        let object = format!("ConfigMap {CILIUM_CONFIG} in namespace {namespace}");
        let unknown = |why: &str| {
            warning(
                format!("{served}; {why}, so it may ignore zone hints"),
                format!("check that the agents run with --{SERVICE_TOPOLOGY}"),
            )
        };

        let config = match config_map {
            Ok(Some(config)) => config,
            Ok(None) => return Err(unknown(&format!("there is no {object}"))),
            Err(error) => {
                return Err(not_checked(&error, &format!("get the {object}")).about(served));
            }
        };
        let setting = Setting {
            value: text(&config["data"][SERVICE_TOPOLOGY]),
            object,
            is_override: false,
        };
        // Google builds its own Cilium, whose default may differ.
        if setting.value.is_none() && self.agent.name == ANETD {
            return Err(unknown(&setting.describe()));
        }
        Ok(setting)
    }

    /// `setting` applies to the nodes that none of the `overrides` selects.
    fn judge(&self, setting: &Setting, overrides: &[Setting], is_by_packet: bool) -> Guess {
        let (served, follows) = self.served();
        let found = setting.describe();
        let mut exceptions = overrides.iter().filter(|it| it.is_on() != setting.is_on());
        if let Some(first) = exceptions.next() {
            let all = [first].into_iter().chain(exceptions);
            let objects: Vec<&String> = all.map(|it| &it.object).collect();
            let names = words::short_list(&objects);
            let off = if setting.is_on() { first } else { setting };
            let message = format!(
                "{served}, but may ignore zone hints on some nodes: {found}, and the opposite for any node that is selected by {names}"
            );
            return Guess {
                ignoring: IgnoringNodes::Some,
                ..Guess::new(warning(message, self.remedy(off, is_by_packet)))
            };
        }
        if setting.is_on() {
            return Guess::new(ok(format!("{served}{follows} zone hints: {found}")));
        }
        let message = format!("{served}, but ignores zone hints: {found}");
        Guess::ignoring(warning(message, self.remedy(setting, is_by_packet)))
    }

    /// How to turn on a `setting` that is off. If Cilium balances by packet, hints would then reset
    /// connections, so the same restart must end that too.
    fn remedy(&self, setting: &Setting, is_by_packet: bool) -> String {
        let mut change = match self.manager() {
            _ if setting.is_override => {
                format!(
                    "set {SERVICE_TOPOLOGY} to \"true\" in the {}",
                    setting.object
                )
            }
            Some(cloud) => {
                let more = if is_by_packet {
                    " and for Cilium's socket balancer in pods"
                } else {
                    ""
                };
                return format!(
                    "{cloud} manages this setting, so do not edit it: ask its support for topology-aware routing{more}, or \
                     use a cluster with kube-proxy"
                );
            }
            None => "set loadBalancer.serviceTopology=true in Cilium's Helm values".to_owned(),
        };
        if is_by_packet && self.manager().is_none() {
            change = format!(
                "{change}; so that hints reset no connections, also set the Helm values \
                 {} unless a service mesh forbids that",
                socket_balancer!()
            );
        }
        let Agent {
            namespace, name, ..
        } = self.agent;
        format!(
            "{change}, then restart the agents: kubectl -n {namespace} rollout restart daemonset/{name}"
        )
    }

    /// A node forgets a backend that its zone no longer uses, so the next packet of an open connection goes to another.
    fn resets(&self) -> Finding {
        let mut advice = "opt in only Services whose clients retry".to_owned();
        if self.manager().is_none() {
            advice = format!("{advice}, or {USE_SOCKET_BALANCER}");
        }
        warning(
            format!(
                "where Cilium follows zone hints, it resets a zone's open TCP connections to a pod that stops serving it: by the \
                 ConfigMap {CILIUM_CONFIG}, pods do not use the socket balancer"
            ),
            format!(
                "{advice}; see {}",
                doc_url!("data-planes.md#open-connections")
            ),
        )
    }

    fn outage(&self) -> Finding {
        let upgrade = match self.manager() {
            Some(_) => "upgrade the cluster until it has Cilium 1.18.1 or newer",
            None => "upgrade Cilium to 1.18.1 or newer",
        };
        warning(
            "where Cilium 1.18.0 follows zone hints, it refuses connections from a zone that no hint names",
            format!(
                "{upgrade} before you enable hints or opt a Service in; see {}",
                doc_url!("data-planes.md#cilium")
            ),
        )
    }
}
