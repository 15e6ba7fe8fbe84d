//! Checks of the cluster's state: zones and CPU of nodes, opted-in Services, and drifted slices (slices with outdated
//! hints).

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use jiff::Timestamp;
use k8s_openapi::api::core::v1 as core;
use kube::api::{ApiResource, DynamicObject, ListParams};
use kube::{Api, Client};
use serde_json::{Value, json};

use super::report::{Finding, not_checked, ok, warning};
use super::versions::Version;
use crate::api::{ApiError, WireObject, for_each, objects};
use crate::cli::decisions::DecisionArgs;
use crate::controller::evaluation::{AddressTypeDecision, ServiceEvaluation, evaluate};
use crate::webhook_configuration::scope::{self, Scope};
use zonewise_core::cluster::service::ServiceRecord;
use zonewise_core::cluster::store::{Cluster, Resource, Writer};
use zonewise_core::cluster::wire::{EndpointSlice, Namespace, Node, Service, Wire as _};
use zonewise_core::decide::Verdict;
use zonewise_core::decide::policy::Policy;
use zonewise_core::planner::reason::Reason;
use zonewise_core::report::CapacityReport;
use zonewise_core::settings::{Mode, Settings};
use zonewise_core::words;

/// The listed objects, and the errors of any lists that failed.
pub(super) struct ClusterState {
    cluster: Arc<Cluster>,
    settings: Settings,
    nodes: Result<(), ApiError>,
    /// The result of listing namespaces, Services and slices.
    others: Result<(), ApiError>,
    /// Kubelet versions. The check assumes that kube-proxy has the same versions.
    pub kubelets: BTreeSet<Version>,
    /// The number of opted-in Services that have no topology-mode annotation.
    pub without_annotation: usize,
    /// Services that name the heuristic of another implementation.
    foreign: Vec<String>,
}

/// A Service's `namespace/name` and its evaluation.
type NamedEvaluation = (Box<str>, ServiceEvaluation);

impl ClusterState {
    /// Lists nodes, namespaces, Services and slices. A failed list does not stop the others.
    pub(super) async fn read(client: &Client, decisions: &DecisionArgs) -> Self {
        let now = Timestamp::now();
        let settings = decisions.settings();
        let mut writer = Writer::new(decisions.store_rules());
        for resource in Resource::ALL {
            writer.begin(resource);
        }
        let (mut kubelets, mut foreign) = (BTreeSet::new(), Vec::new());
        let mut without_annotation = 0;
        let all = ListParams::default;
        let resource = ApiResource::erase::<core::Node>(&());
        let nodes = Api::<DynamicObject>::all_with(client.clone(), &resource);
        let nodes = for_each(&nodes, all(), |node| {
            kubelets.extend(kubelet(&node.data));
            // Any JSON object deserializes into a wire type.
            if let Ok(node) = serde_json::from_value::<Node<Box<str>>>(json!(node)) {
                writer.apply_node(&node, now);
            }
        });
        let nodes = nodes.await;
        let namespaces = objects::<Namespace<Box<str>>>(client, None);
        let namespaces = for_each(&namespaces, all(), |namespace| {
            writer.apply_namespace(&namespace.wire);
        });
        let namespaces = namespaces.await;
        let cluster = writer.cluster();
        let services = objects::<Service<Box<str>>>(client, None);
        let services = for_each(&services, all(), |WireObject { wire: service, .. }| {
            let record = ServiceRecord::read(&service);
            let name = service.full_name();
            let namespace = name.split_once('/').and_then(|(n, _)| cluster.namespace(n));
            let policy = Policy::resolve(&name, &record, namespace.as_deref(), &settings);
            if policy.source.is_some() && record.annotations.topology_mode.is_none() {
                without_annotation += 1;
            }
            if let Some(Reason::OtherHeuristic { value }) = policy.reason() {
                foreign.push(format!("{name} ({value})"));
            }
            writer.apply_service(&service);
        });
        let services = services.await;
        let slices = objects::<EndpointSlice<Box<str>>>(client, None);
        let slices = for_each(&slices, all(), |slice| writer.apply_slice(&slice.wire)).await;
        for resource in Resource::ALL {
            writer.finish(resource, now);
        }
        Self {
            cluster: writer.cluster(),
            settings,
            nodes,
            others: namespaces.and(services).and(slices),
            kubelets,
            without_annotation,
            foreign,
        }
    }

    /// Checks that the nodes provide a usable capacity.
    pub(super) fn nodes(&self) -> Finding {
        if let Err(error) = &self.nodes {
            return not_checked(error, "list nodes");
        }
        let measured = self.cluster.capacity();
        let capacity = CapacityReport::new(&measured);
        let lacking = capacity.insufficient_nodes.iter();
        let lacking =
            lacking.map(|node| format!("{} (no {})", node.name, node.missing.join(", no ")));
        let lacking: Vec<String> = lacking.collect();
        if !measured.capacity.culprits().is_empty() {
            return warning(
                format!(
                    "no Service gets hints, since nodes lack zone or CPU: {}",
                    words::short_list(&lacking)
                ),
                "label each node with topology.kubernetes.io/zone, and check that its kubelet reports CPU; or exclude \
                 nodes with --excluded-node-labels",
            );
        }
        if capacity.frozen {
            return warning(
                "capacity is frozen because too many nodes are NotReady",
                "find out why the nodes are NotReady; --freeze-not-ready sets the limit",
            );
        }
        if let Some(message) = capacity.message {
            let message = format!("no Service gets hints: {message}");
            return warning(message, "wait until two zones have Ready nodes");
        }
        let zones = capacity.zones.iter().map(|zone| {
            let nodes = words::count(zone.nodes as usize, "node");
            format!("{} ({nodes}, {:.0}%)", zone.name, zone.share * 100.0)
        });
        let zones: Vec<String> = zones.collect();
        let count = words::count(zones.len(), "zone");
        let mut parts = vec![format!("{count}: {}", words::short_list(&zones))];
        if !capacity.ignored_nodes.is_empty() {
            let ignored = words::count(capacity.ignored_nodes.len(), "node");
            parts.push(format!("{ignored} ignored"));
        }
        if !lacking.is_empty() {
            let lacking = words::short_list(&lacking);
            parts.push(format!("within --node-info-tolerance: {lacking}"));
        }
        ok(parts.join("; "))
    }

    fn unreadable(&self) -> Option<Finding> {
        let error = self.nodes.as_ref().and(self.others.as_ref()).err()?;
        let needs = "list nodes, namespaces, services and endpointslices in the whole cluster";
        Some(not_checked(error, needs))
    }

    /// Reports the Services whose hints a new installation takes over at once.
    pub(super) fn already_opted_in(&self) -> Finding {
        if let Some(unreadable) = self.unreadable() {
            return unreadable;
        }
        let taken = self
            .evaluations()
            .filter(|(_, it)| it.is_active() && it.is_opted_in());
        let names: Vec<Box<str>> = taken.map(|(name, _)| name).collect();
        if names.is_empty() {
            return ok(
                "no Service with slices is opted in and in mode Active, so an installation changes no hints",
            );
        }
        let (count, names) = (
            words::count(names.len(), "Service"),
            words::short_list(&names),
        );
        warning(
            format!("an installation takes over the hints of {count}: {names}"),
            "preview the changes with zonewise explain -A, or install with mode: Observe first",
        )
    }

    /// Checks which opted-in Services get hints, and which slices have drifted.
    pub(super) fn services_and_drift(&self, scope: Option<&Scope>) -> [Finding; 2] {
        let both = |finding: Finding| [finding.clone(), finding];
        if let Some(unreadable) = self.unreadable() {
            return both(unreadable);
        }
        let (active, inactive): (Vec<NamedEvaluation>, Vec<NamedEvaluation>) = self
            .evaluations()
            .partition(|(_, evaluation)| evaluation.is_active());
        if active.is_empty() && self.settings.mode != Mode::Active {
            let mode = self.settings.mode;
            return both(ok(format!(
                "not checked: no Service gets hints with --mode {mode:?}"
            )));
        }
        let inactive = inactive.iter().filter(|(_, one)| one.is_opted_in()).count();
        [
            self.services(&active, inactive, scope),
            self.drift(&active, scope),
        ]
    }

    /// Evaluates every Service, and skips a Service if its evaluation panics.
    fn evaluations(&self) -> impl Iterator<Item = NamedEvaluation> {
        let names = self.cluster.service_names().into_iter();
        names.filter_map(|name| {
            let evaluation = evaluate(&self.cluster, &self.settings, &name, &HashSet::new());
            Some((name, evaluation.ok()?))
        })
    }

    /// `inactive` is the number of opted-in Services that are not in mode Active.
    fn services(
        &self,
        active: &[NamedEvaluation],
        inactive: usize,
        scope: Option<&Scope>,
    ) -> Finding {
        let (mut opted_in, mut excluded, mut without) = (0, Vec::new(), Vec::new());
        for (name, evaluation) in active.iter().filter(|(_, one)| one.is_opted_in()) {
            opted_in += 1;
            if !self.excluded(name, scope).is_empty() {
                excluded.push(name);
            }
            if let Some(why) = no_hints_reason(evaluation) {
                without.push(format!("{name} ({why})"));
            }
        }
        let all = words::count(active.len(), "Service");
        let mut parts = vec![format!("{opted_in} of {all} opted in")];
        if !without.is_empty() {
            let (number, names) = (without.len(), words::short_list(&without));
            parts.push(format!(
                "{number} without hints, see zonewise explain: {names}"
            ));
        }
        if inactive > 0 {
            parts.push(format!("{inactive} more opted in, but not in mode Active"));
        }
        if !self.foreign.is_empty() {
            let names = words::short_list(&self.foreign);
            parts.push(format!("left to another implementation: {names}"));
        }
        if !excluded.is_empty() {
            let names = words::short_list(&excluded);
            parts.push(format!(
                "slices that the webhook's selectors exclude get no hints: {names}"
            ));
            let advice = "label the Services to match the selectors (see webhook-scope); slices inherit the labels";
            return warning(parts.join("; "), advice);
        }
        if scope.is_none() && opted_in > 0 {
            parts.push("found no webhook that sets their hints".to_owned());
            return warning(parts.join("; "), "see webhook-configuration");
        }
        ok(parts.join("; "))
    }

    /// Returns the Service's slices that the webhook's rules or selectors exclude.
    fn excluded(&self, service: &str, scope: Option<&Scope>) -> HashSet<Box<str>> {
        let (Some(scope), Some(state)) = (scope, self.cluster.service(service)) else {
            return HashSet::new();
        };
        let excluded = scope::excluded(std::slice::from_ref(scope), service, &state.slices);
        excluded.into_iter().map(Box::from).collect()
    }

    /// Ignores excluded slices, because the webhook can't update them.
    fn drift(&self, active: &[NamedEvaluation], scope: Option<&Scope>) -> Finding {
        if self.cluster.capacity().frozen {
            return ok("not checked: capacity is frozen because too many nodes are NotReady");
        }
        let (mut slices, mut services) = (0, Vec::new());
        for (name, evaluation) in active {
            let excluded = self.excluded(name, scope);
            let drifted = evaluation.drifted.iter();
            let drifted = drifted
                .filter(|slice| !excluded.contains(&slice.name))
                .count();
            if drifted > 0 {
                slices += drifted;
                services.push(name);
            }
        }
        if services.is_empty() {
            return ok("no slice has drifted");
        }
        let (slices, names) = (words::count(slices, "slice"), words::short_list(&services));
        warning(
            format!("outdated hints in {slices} of {names}"),
            "run the check again in a minute: the leader corrects them. If they remain, see the lease and probe checks, \
             and pass the same flags as to zonewise serve",
        )
    }
}

/// Returns the reason for each address type that gets no hints, or one reason if it applies to all.
fn no_hints_reason(evaluation: &ServiceEvaluation) -> Option<String> {
    let types = evaluation.address_types.iter();
    let refused = types.filter(|state| state.decision.verdict() != Verdict::Hints);
    let refused: Vec<&AddressTypeDecision> = refused.collect();
    let first = refused.first()?.decision.reason_str();
    let is_same = |state: &&AddressTypeDecision| state.decision.reason_str() == first;
    if refused.len() == evaluation.address_types.len() && refused.iter().all(is_same) {
        return Some(first.to_owned());
    }
    let each = refused.iter().map(|state| {
        let reason = state.decision.reason_str();
        format!("{}: {reason}", state.address_type.as_str())
    });
    Some(each.collect::<Vec<_>>().join(", "))
}

fn kubelet(node: &Value) -> Option<Version> {
    let version = node.pointer("/status/nodeInfo/kubeletVersion")?;
    Version::read(version.as_str()?)
}

#[cfg(test)]
mod tests {
    use std::slice::from_ref;

    use super::*;
    use zonewise_core::cluster::files::Objects;
    use zonewise_core::cluster::store::StoreRules;

    const ZONES: [&str; 2] = ["zone-a", "zone-b"];

    fn node(zone: &&str) -> Value {
        json!({
            "metadata": {"name": format!("node-{zone}"), "labels": {"topology.kubernetes.io/zone": zone}},
            "status": {"allocatable": {"cpu": "4"}, "conditions": [{"type": "Ready", "status": "True"}]},
        })
    }

    fn service(name: &str, mode: &str) -> Value {
        let annotations = json!({"service.kubernetes.io/topology-mode": mode});
        json!({"metadata": {"name": name, "namespace": "shop", "annotations": annotations},
            "spec": {"clusterIP": "10.96.0.1", "ports": [{"port": 80}]}})
    }

    /// A slice without hints, with one endpoint in each of the first `endpoints` zones.
    fn slice(service: &str, address_type: &str, endpoints: usize) -> Value {
        let network = if address_type == "IPv6" {
            "fd00::"
        } else {
            "10.0.0."
        };
        let endpoint = |(number, zone): (usize, &&str)| json!({"addresses": [format!("{network}{}", number + 1)], "zone": zone});
        let endpoints: Vec<Value> = ZONES
            .iter()
            .take(endpoints)
            .enumerate()
            .map(endpoint)
            .collect();
        let labels = json!({"kubernetes.io/service-name": service});
        json!({"metadata": {"name": format!("{service}-{address_type}"), "namespace": "shop", "labels": labels},
            "addressType": address_type, "endpoints": endpoints, "ports": [{"name": "http", "port": 80}]})
    }

    fn objects(services: &[Value], slices: &[Value]) -> Objects {
        Objects {
            namespaces: Vec::new(),
            nodes: ZONES.iter().map(node).collect(),
            services: services.to_vec(),
            slices: slices.to_vec(),
        }
    }

    fn state_with(objects: &Objects, rules: StoreRules, settings: Settings) -> ClusterState {
        ClusterState {
            cluster: objects.load(rules, Timestamp::now()).cluster(),
            settings,
            nodes: Ok(()),
            others: Ok(()),
            kubelets: BTreeSet::new(),
            without_annotation: 0,
            foreign: Vec::new(),
        }
    }

    fn state(services: &[Value], slices: &[Value]) -> ClusterState {
        state_with(
            &objects(services, slices),
            StoreRules::default(),
            Settings::default(),
        )
    }

    /// The scope of a webhook that is called for every write.
    fn everything() -> Scope {
        let rule = json!({"apiGroups": ["*"], "apiVersions": ["*"], "operations": ["*"], "resources": ["*/*"]});
        serde_json::from_value(json!({"rules": [rule]})).unwrap()
    }

    fn check(services: &[Value], slices: &[Value]) -> String {
        let [services, _] = state(services, slices).services_and_drift(Some(&everything()));
        services.message
    }

    #[test]
    fn service_counts_use_singular_and_plural() {
        let (web, api) = (service("web", "Auto"), service("api", "Auto"));
        let (good, few) = (slice("web", "IPv4", 2), slice("api", "IPv4", 1));
        let other = service("other", "Disabled");
        assert_eq!(check(from_ref(&other), &[]), "0 of 1 Service opted in");
        assert_eq!(
            check(from_ref(&web), from_ref(&good)),
            "1 of 1 Service opted in"
        );
        assert_eq!(
            check(
                &[web.clone(), service("more", "Auto"), other],
                &[good.clone(), slice("more", "IPv4", 2)]
            ),
            "2 of 3 Services opted in",
        );
        assert_eq!(
            check(from_ref(&api), from_ref(&few)),
            "1 of 1 Service opted in; 1 without hints, see zonewise explain: shop/api (InsufficientNumberOfEndpoints)"
        );
        assert!(check(&[web, api], &[good, few]).starts_with(
            "2 of 2 Services opted in; 1 without hints, see zonewise explain: shop/api (InsufficientNumberOfEndpoints)"
        ));
    }

    #[test]
    fn each_address_type_without_hints_is_reported() {
        let service = [service("web", "Auto")];
        let without = |v4, v6| {
            let message = check(
                &service,
                &[slice("web", "IPv4", v4), slice("web", "IPv6", v6)],
            );
            let (_, reasons) = message.split_once("explain: ").unwrap();
            reasons.to_owned()
        };
        let few = "InsufficientNumberOfEndpoints";
        assert_eq!(without(1, 1), format!("shop/web ({few})"));
        assert_eq!(without(2, 1), format!("shop/web (IPv6: {few})"));
    }

    #[test]
    fn tolerated_nodes_do_not_block_hints() {
        let mut objects = objects(&[], &[]);
        let mut bare = node(&"zone-a");
        bare["metadata"] = json!({"name": "bare"});
        objects.nodes.push(bare);
        let check = |tolerance| {
            let mut rules = StoreRules::default();
            rules.nodes.capacity.tolerance = tolerance;
            state_with(&objects, rules, Settings::default())
                .nodes()
                .message
        };
        assert_eq!(
            check(0),
            "no Service gets hints, since nodes lack zone or CPU: bare (no zone)"
        );
        assert_eq!(
            check(500_000),
            "2 zones: zone-a (1 node, 50%), zone-b (1 node, 50%); within --node-info-tolerance: bare (no zone)"
        );
    }

    #[test]
    fn a_namespace_mode_applies_to_its_services() {
        let of = |namespace: &str, mut object: Value| {
            object["metadata"]["namespace"] = namespace.into();
            object
        };
        let both = |object: Value| [of("shop", object.clone()), of("lab", object)];
        let objects = objects(
            &both(service("web", "Auto")),
            &both(slice("web", "IPv4", 2)),
        );
        let check = |namespace: &str, annotation: &str, mode| {
            let annotations = json!({"zonewise.dev/mode": annotation});
            let mut objects = objects.clone();
            objects.namespaces = vec![
                serde_json::from_value(
                    json!({"metadata": {"name": namespace, "annotations": annotations}}),
                )
                .unwrap(),
            ];
            let settings = Settings {
                mode,
                ..Settings::default()
            };
            let state = state_with(&objects, StoreRules::default(), settings);
            state
                .services_and_drift(Some(&everything()))
                .map(|line| line.message)
        };
        let with_chain = "1 of 1 Service opted in; 1 more opted in, but not in mode Active";
        let [services, drift] = check("lab", "Observe", Mode::Active);
        assert_eq!(services, with_chain);
        assert_eq!(drift, "outdated hints in 1 slice of shop/web");
        let [services, drift] = check("lab", "Active", Mode::Observe);
        assert_eq!(services, with_chain);
        assert_eq!(drift, "outdated hints in 1 slice of lab/web");
        let [services, _] = check("lab", "Active", Mode::Off);
        assert_eq!(
            services,
            "not checked: no Service gets hints with --mode Off"
        );
    }

    #[test]
    fn excluded_slices_do_not_count_as_drifted() {
        let state = state(&[service("web", "Auto")], &[slice("web", "IPv4", 2)]);
        let drift = |selector: Value| {
            let rules = json!([{"apiGroups": ["*"], "apiVersions": ["*"], "operations": ["*"], "resources": ["*"]}]);
            let scope = json!({"rules": rules, "objectSelector": {"matchLabels": selector}});
            let scope = serde_json::from_value(scope).unwrap();
            state.services_and_drift(Some(&scope))[1].message.clone()
        };
        let others = json!({"hints": "please"});
        let scope: Scope = serde_json::from_value(json!({
            "rules": [{"apiGroups": ["*"], "apiVersions": ["*"], "operations": ["*"], "resources": ["*"]}],
            "objectSelector": {"matchLabels": others},
        }))
        .unwrap();
        let [services, _] = state.services_and_drift(Some(&scope));
        assert!(
            services.message.ends_with("exclude get no hints: shop/web"),
            "{}",
            services.message
        );
        let [services, _] = state.services_and_drift(None);
        assert!(
            services
                .message
                .ends_with("found no webhook that sets their hints")
        );
        let named = json!({"kubernetes.io/service-name": "web"});
        assert!(drift(named).starts_with("outdated hints in 1 slice"));
        let others = json!({"hints": "please"});
        assert_eq!(drift(others), "no slice has drifted");
    }
}
