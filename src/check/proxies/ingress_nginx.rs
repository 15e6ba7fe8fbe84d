//! Checks that ingress-nginx runs only in zones that hints name.
//!
//! With topology-aware routing, it uses only the endpoints that name its zone, even if there are none. Hints name only
//! zones with capacity.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::{Container, Pod};
use kube::api::ListParams;
use kube::{Api, Client, ResourceExt as _};
use zonewise_client::api::{ApiError, for_each, objects};
use zonewise_client::finding::{Finding, failed_optional_read, ok, warning};
use zonewise_hints::cluster::parse::wire::{EndpointSlice, Node, Wire as _};
use zonewise_hints::planner::capacity::ZONE_LABEL;
use zonewise_hints::words;
use zonewise_report::CapacityReport;

const PROGRAM: &str = "/nginx-ingress-controller";
const FLAG: &str = "--enable-topology-aware-routing";

/// The chart sets both labels on its pods and its Service. Only the second survives a `nameOverride`.
const LABELS: [&str; 2] = [
    "app.kubernetes.io/name=ingress-nginx",
    "app.kubernetes.io/component=controller",
];

/// The nodes on which ingress-nginx runs.
#[derive(Default)]
struct Placement {
    exists: bool,
    /// The namespace and the node of each pod that follows hints.
    following: BTreeSet<(String, String)>,
    /// Set if the pods can't be read. `following` then holds all pods.
    flag_is_unknown: bool,
}

/// Returns `None` if it does not find ingress-nginx.
pub(super) async fn check(client: &Client, capacity: &CapacityReport) -> Option<Finding> {
    let placement = match Placement::from_pods(client).await {
        Ok(placement) => placement,
        Err(_) => match Placement::from_slices(client).await {
            Ok(placement) => placement,
            Err(error) => return failed_optional_read(&error, "the slices of ingress-nginx"),
        },
    };
    if placement.following.is_empty() {
        if !placement.exists {
            return None;
        }
        let ignores = format!("ingress-nginx ignores zone hints, since it runs without {FLAG}");
        return Some(ok(ignores));
    }

    let condition = if placement.flag_is_unknown {
        format!(" if it runs with {FLAG} (its pods can't be read)")
    } else {
        String::new()
    };
    let follows = ok(format!(
        "ingress-nginx follows the zone hints of Services with topology-mode: Auto or PreferClose{condition}"
    ));
    // With fewer zones, no Service gets hints.
    if capacity.zones.len() < 2 {
        return Some(follows);
    }

    let unnamed = match nodes_in_zones_without_capacity(client, capacity).await {
        Ok(unnamed) => unnamed,
        Err(error) => {
            let finding = follows.noting("nodes can't be listed, so its zones are unknown");
            return Some(finding.lacking("the nodes of ingress-nginx", Some(&error)));
        }
    };
    let places = placement.following.iter().filter_map(|(namespace, node)| {
        let zone = unnamed.get(node)?;
        Some(format!("{zone} (node {node}, namespace {namespace})"))
    });
    let places: Vec<String> = places.collect();
    if places.is_empty() {
        return Some(follows);
    }
    Some(warning(
        format!(
            "ingress-nginx runs in a zone without counted capacity, which no hint names: {}. There it finds no backend \
             for Services with topology-mode: Auto{condition}",
            words::short_list(&places)
        ),
        format!("move those pods to zones with counted nodes, or run them without {FLAG}"),
    ))
}

impl Placement {
    async fn from_pods(client: &Client) -> Result<Self, ApiError> {
        let mut placement = Self::default();
        let pods: Api<Pod> = Api::all(client.clone());
        for label in LABELS {
            let selected = ListParams::default().labels(label);
            for_each(&pods, selected, |pod| placement.add(&pod)).await?;
        }
        Ok(placement)
    }

    /// Notes a pod that runs ingress-nginx on a node. Other programs may have the same labels, so its arguments decide.
    fn add(&mut self, pod: &Pod) {
        let phase = pod
            .status
            .as_ref()
            .and_then(|status| status.phase.as_deref());
        if matches!(phase, Some("Succeeded" | "Failed")) {
            return;
        }
        let Some(spec) = &pod.spec else {
            return;
        };
        let Some(node) = &spec.node_name else {
            return;
        };
        for container in &spec.containers {
            let follows = follows_hints(container);
            if follows || arguments(container).any(|argument| argument == PROGRAM) {
                self.exists = true;
            }
            if follows {
                let namespace = pod.namespace().unwrap_or_default();
                self.following.insert((namespace, node.clone()));
            }
        }
    }

    /// Needs no permission for pods: the slices of ingress-nginx's Service inherit its labels, and name the nodes.
    async fn from_slices(client: &Client) -> Result<Self, ApiError> {
        let mut following = BTreeSet::new();
        let slices = objects::<EndpointSlice<Box<str>>>(client, None);
        let selected = ListParams::default().labels(&LABELS.join(","));
        let listed = for_each(&slices, selected, |slice| {
            let namespace = slice.metadata.namespace.unwrap_or_default();
            let nodes = slice
                .wire
                .endpoints()
                .filter_map(|endpoint| endpoint.node_name.text());
            following.extend(nodes.map(|node| (namespace.clone(), node.to_owned())));
        });
        listed.await?;
        Ok(Self {
            exists: !following.is_empty(),
            following,
            flag_is_unknown: true,
        })
    }
}

/// The command and the arguments, split at white space because a shell may start the program.
fn arguments(container: &Container) -> impl Iterator<Item = &str> {
    let lists = container.command.iter().chain(&container.args);
    lists
        .flatten()
        .flat_map(|argument| argument.split_whitespace())
}

/// Reads the flag as Go's pflag does: the last one wins, and it is true without a value. A value that comes from a
/// variable counts as true.
fn follows_hints(container: &Container) -> bool {
    let values = arguments(container).filter_map(|argument| match argument.strip_prefix(FLAG)? {
        "" => Some("true"),
        rest => rest.strip_prefix('='),
    });
    let is_false = |value| matches!(value, "0" | "f" | "F" | "false" | "False" | "FALSE");
    values.last().is_some_and(|value| !is_false(value))
}

/// Maps each node in a zone without capacity to that zone. On a node without a zone, ingress-nginx ignores hints.
async fn nodes_in_zones_without_capacity(
    client: &Client,
    capacity: &CapacityReport,
) -> Result<BTreeMap<String, String>, ApiError> {
    let mut unnamed = BTreeMap::new();
    let has_capacity = |name: &str| capacity.zones.iter().any(|zone| *zone.name == *name);
    let nodes = objects::<Node<Box<str>>>(client, None);
    let listed = for_each(&nodes, ListParams::default(), |node| {
        if let Some(metadata) = node.wire.metadata()
            && let Some(zone) = metadata.label(ZONE_LABEL)
            && !zone.is_empty()
            && !has_capacity(zone)
        {
            unnamed.insert(node.metadata.name.unwrap_or_default(), zone.to_owned());
        }
    });
    listed.await?;
    Ok(unnamed)
}
