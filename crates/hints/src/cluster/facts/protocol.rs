//! Whether a Service shows HTTP/1.1. A pool of such connections leaves a slow pod by itself, so
//! hints are safe for it. They are not for gRPC, and the pods' CPU can't tell the two apart.
//!
//! All ports of a Service share its hints, so each main port needs one of these signs:
//!
//! 1. `appProtocol: http`.
//! 2. An `httpGet` probe on its target port.
//! 3. The word `http`, `https` or `web` in its name, beside any `httpGet` probe. Without the pods,
//!    the word alone counts.
//!
//! The signs of open connections come first, see `cluster/records/open_connections.rs`.

use crate::cluster::records::open_connections::has_word;
use crate::cluster::records::slice::PortKey;
use crate::cluster::store::ServiceState;
use crate::cluster::store::routed::main_ports;
use crate::cluster::usage::probes::Probes;
use crate::planner::reason::Skip;

const WORDS: [&str; 3] = ["http", "https", "web"];

/// What is known about the probes of a Service's pods.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum SeenProbes {
    /// Nobody has looked for the pods, as in the webhook. So no sign is missing.
    #[default]
    Pending,
    /// The read has failed, or the input has no Pods. A leader that has stored a pick knew more.
    Missing,
    /// The leader may not read pods.
    Forbidden,
    Read(Probes),
}

impl SeenProbes {
    /// From those `pods` of a Service that have been read.
    pub fn of<'a>(pods: impl Iterator<Item = &'a Probes>) -> Self {
        let mut pods = pods.peekable();
        if pods.peek().is_none() {
            return Self::Missing;
        }
        Self::Read(Probes::of_all(pods))
    }

    /// Whether the Service has ports, and they don't show HTTP/1.1.
    pub(super) fn leave_protocol_unknown(&self, state: &ServiceState) -> bool {
        if *self == Self::Pending || state.slices.iter().all(|it| it.ports.is_empty()) {
            return false;
        }
        main_ports(state).is_empty() || !self.ports_without_sign(state).is_empty()
    }

    /// Whether the Service has TCP ports, and no `grpc` probe uses one of them.
    pub fn allow_http(&self, state: &ServiceState) -> bool {
        let is_grpc = |port| matches!(self, Self::Read(probes) if probes.show_grpc(port));
        let ports = main_ports(state);
        !ports.is_empty() && !ports.iter().any(|(_, number)| is_grpc(*number))
    }

    /// The main ports of the Service that don't show HTTP/1.1.
    pub fn ports_without_sign<'s>(&self, state: &'s ServiceState) -> Vec<&'s PortKey> {
        let stored_skip = state.stored_weights().map(|it| it.skip());
        let shows_http = |port: &PortKey, number: i64| {
            let is_named = has_word(&port.name, &WORDS);
            match (self, stored_skip) {
                (Self::Read(probes), _) if probes.show_grpc(number) => false,
                (Self::Read(probes), _) => probes.http_ports().any(|it| it == number || is_named),
                (Self::Missing, Some(None)) => true,
                (Self::Missing, Some(Some(Skip::UnknownProtocol))) => false,
                _ => is_named,
            }
        };
        let mut ports = Vec::new();
        for (port, number) in main_ports(state) {
            if !state.facts.states_http(&port.name) && !shows_http(port, number) {
                ports.push(port);
            }
        }
        ports.dedup();
        ports
    }
}
