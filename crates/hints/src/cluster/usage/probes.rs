//! The ports that a pod's probes use. They show that the pod listens there, and in which protocol.

use serde_json::Value;

use crate::cluster::parse::value::{items, text};

/// Istio rewrites every probe to an `httpGet` on this port of its agent.
const ISTIO_AGENT: i64 = 15020;

/// The numbers of the probed ports, of one pod or of several.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Probes(Box<[Probe]>);

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Probe {
    port: i64,
    action: Action,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Action {
    Http,
    Tcp,
    Grpc,
}

const ACTIONS: [(&str, Action); 3] = [
    ("httpGet", Action::Http),
    ("tcpSocket", Action::Tcp),
    ("grpc", Action::Grpc),
];

impl Probes {
    /// Those of the `containers` of a `v1` Pod.
    pub(super) fn read<'a>(containers: impl Iterator<Item = &'a Value>) -> Self {
        let mut all = Vec::new();
        for container in containers {
            for probe in ["readinessProbe", "livenessProbe", "startupProbe"] {
                for (key, action) in ACTIONS {
                    let port = own_port(&container[probe][key], container);
                    all.extend(port.map(|port| Probe { port, action }));
                }
            }
        }
        Self::of(all)
    }

    /// All probes of these `pods`.
    pub fn of_all<'a>(pods: impl Iterator<Item = &'a Self>) -> Self {
        Self::of(pods.flat_map(|it| &it.0).copied().collect())
    }

    fn of(mut all: Vec<Probe>) -> Self {
        all.sort_unstable();
        all.dedup();
        Self(all.into())
    }

    /// Whether a probe of any kind uses the `port`.
    pub fn reach(&self, port: i64) -> bool {
        self.0.iter().any(|it| it.port == port)
    }

    /// The ports of the `httpGet` probes.
    pub fn http_ports(&self) -> impl Iterator<Item = i64> {
        let of_http = self.0.iter().filter(|it| it.action == Action::Http);
        of_http.map(|it| it.port)
    }

    /// Whether a `grpc` probe uses the `port`.
    pub fn show_grpc(&self, port: i64) -> bool {
        let action = Action::Grpc;
        self.0.contains(&Probe { port, action })
    }
}

/// The port of the `container` that a probe's `action` uses. The kubelet looks for a name only in
/// that container.
fn own_port(action: &Value, container: &Value) -> Option<i64> {
    if !text(&action["host"]).is_empty() {
        return None;
    }
    let mut port = &action["port"];
    if port.is_string() {
        port = &items(&container["ports"]).find(|it| it["name"] == *port)?["containerPort"];
    }
    port.as_i64().filter(|it| *it != ISTIO_AGENT)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_probe_names_its_port_by_number_or_by_name() {
        for (probe, is_reached, http_ports) in [
            (json!({"httpGet": {"port": 8080}}), true, vec![8080]),
            (json!({"httpGet": {"port": "main"}}), true, vec![8080]),
            (json!({"httpGet": {"port": 9090}}), false, vec![9090]),
            (json!({"tcpSocket": {"port": "main"}}), true, vec![]),
            (json!({"grpc": {"port": 8080}}), true, vec![]),
            (json!({"httpGet": {"port": "other"}}), false, vec![]),
            (json!({"httpGet": {"port": 15020}}), false, vec![]),
            (
                json!({"httpGet": {"port": 8080, "host": "db"}}),
                false,
                vec![],
            ),
            (json!({"exec": {"command": ["true"]}}), false, vec![]),
            (json!(7), false, vec![]),
        ] {
            let ports = [json!({"name": "main", "containerPort": 8080})];
            let container = json!({"ports": ports, "livenessProbe": probe});
            let probes = Probes::read([&container].into_iter());
            assert_eq!(probes.reach(8080), is_reached, "{probe}");
            assert_eq!(Vec::from_iter(probes.http_ports()), http_ports, "{probe}");
        }
    }
}
