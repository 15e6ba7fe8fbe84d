//! Checks the nodes' zones and CPU, the opted-in Services, and drift (outdated hints).

use std::collections::BTreeSet;

use kube::Client;
use zonewise_client::api::ApiError;
use zonewise_client::api::loader::{self, Listed};
use zonewise_client::data_plane::Detection;
use zonewise_client::finding::{Finding, Outage, failure, inconclusive, not_checked, ok, warning};
use zonewise_client::status_api::list::Detail;
use zonewise_client::status_api::summary::PickingSummary;
use zonewise_client::versions::{Version, kubelet};
use zonewise_hints::cluster::facts::data_plane::DataPlane;
use zonewise_hints::cluster::records::namespace::NamespaceRecord;
use zonewise_hints::cluster::records::rewrites::Rewrites;
use zonewise_hints::cluster::store::{Resource, Writer};
use zonewise_hints::decide::Verdict;
use zonewise_hints::planner::reason::ReasonName;
use zonewise_hints::settings::Mode;
use zonewise_hints::words;
use zonewise_report::{
    CapacityReport, Category, Depth, Filter, NetReport, NetReports, ServiceFallback, ServiceRow,
    Survey, rewrites_when_decided,
};

use super::report::count_and_list;
use super::{Rules, load, net_state};
use crate::replicas::live::LiveReplica;
use crate::replicas::{Installation, ReplicaError};
use crate::survey::Surveyor;

/// The decisions for all Services, read from a replica or computed locally. Also holds any list errors.
pub(super) struct ClusterState {
    pub capacity: CapacityReport,
    /// The rows of one Service are adjacent.
    rows: Vec<ServiceRow>,
    rewrites: Rewrites,
    fallbacks: Vec<ServiceFallback>,
    /// Only a replica knows this.
    pub load: Option<Finding>,
    net: Option<Finding>,
    pub covered: NetReports,
    /// The Namespaces whose only opt-in is `topology-mode: Auto`. Only a command knows them.
    auto_namespaces: Vec<Box<str>>,
    mode: Mode,
    pub ignored_slice_managers: Vec<String>,
    nodes: Result<(), ApiError>,
    /// The result of listing namespaces, Services and slices.
    others: Result<(), ApiError>,
    pub kubelets: BTreeSet<Version>,
    /// Set if a replica answered, but the nodes can't be listed for their versions.
    pub kubelets_error: Option<ApiError>,
    /// Whether the installation may decide by other settings or selectors than the rows do.
    lacks_settings: bool,
    /// Only a leader knows this.
    picking: Option<PickingSummary>,
}

impl ClusterState {
    /// Reads the decisions of a replica. The finding names the replica, or its problems.
    pub(super) async fn query(
        client: &Client,
        installation: &Installation,
    ) -> Result<(Self, Finding), ReplicaError> {
        let mut replica = LiveReplica::find(installation, client).await?;
        let pod = &replica.pod.name;
        let mode = replica.summary.mode;
        let mut finding = ok(format!(
            "pod {pod} answers, so the next checks use its settings (mode {mode:?})"
        ));
        for (problem, advice) in replica.warnings() {
            finding = finding.and(warning(problem, advice));
        }

        let mut kubelets = BTreeSet::new();
        let add = |node: &Listed| kubelets.extend(kubelet(node));
        // The user may lack the permission to list nodes. The check of versions then has no kubelets to compare.
        let listed = loader::list(client, Resource::Nodes, None, add).await;

        // A replica does not know the data plane.
        let detection = Detection::of_cluster(client, async || kubelets.first().copied()).await;
        replica.data_plane = detection.data_plane();
        let all = Filter::default();
        let mut fallbacks: Vec<ServiceFallback> = replica.services(&all, Detail::Fallbacks).await?;
        // The replica repeats a Service for each of its address types.
        fallbacks.dedup_by(|a, b| a.service == b.service);

        let rows: Vec<ServiceRow> = replica.services(&all, Detail::Rows).await?;
        let covered = NetReports::of(&rows);
        let net = match replica.summary.safety_net {
            Some(_) => net_state::check(&covered, true),
            None => None,
        };
        let state = Self {
            net,
            covered,
            auto_namespaces: Vec::new(),
            fallbacks,
            rows,
            capacity: replica.summary.capacity,
            rewrites: replica.summary.rewrites,
            load: load::of_replica(
                replica.summary.load.as_ref(),
                replica.summary.opted_in_services,
                replica.summary.services_with_cpu_target,
            ),
            mode,
            ignored_slice_managers: replica.summary.settings.ignored_slice_managers,
            nodes: Ok(()),
            others: Ok(()),
            kubelets,
            kubelets_error: listed.err(),
            picking: replica.summary.picking,
            lacks_settings: false,
        };
        Ok((state, finding))
    }

    /// Lists nodes, namespaces, Services and slices. A failed list does not stop the others.
    pub(super) async fn read(client: &Client, rules: Rules) -> Self {
        let mut writer = Writer::with_options(rules.options);
        let mut surveyor = Surveyor::new(writer.cluster(), rules.settings, DataPlane::default());
        surveyor.set_scopes(rules.scopes);
        surveyor.installation = rules.installation;
        let mut kubelets = BTreeSet::new();
        let add = |node: &Listed| kubelets.extend(kubelet(node));
        let nodes = loader::load(client, &mut writer, Resource::Nodes, None, add).await;

        let mut others = Ok(());
        for resource in Resource::ALL {
            // The nodes are listed above, because their check needs only that list to succeed.
            if resource == Resource::Nodes {
                continue;
            }
            let listed = surveyor.list(client, &mut writer, resource, None).await;
            if others.is_ok() {
                others = listed;
            }
        }
        let detection = Detection::of_cluster(client, async || kubelets.first().copied()).await;
        surveyor.data_plane = detection.data_plane();
        surveyor.platform = detection.platform(kubelets.first().copied(), false);
        let fallbacks = surveyor
            .fallbacks(client, &writer.cluster().service_names())
            .await;
        Self {
            nodes,
            others,
            kubelets,
            lacks_settings: rules.lacks_settings,
            ..Self::decide(&surveyor.survey(None), fallbacks)
        }
    }

    /// Decides for every Service. The caller fills in the list errors and the kubelets.
    fn decide(survey: &Survey<'_>, fallbacks: Vec<ServiceFallback>) -> Self {
        let cluster = survey.cluster;
        let names = cluster.service_names().into_iter();
        let rows: Vec<_> = names
            .flat_map(|name| survey.rows(&name, Depth::Decisions))
            .collect();
        // Before an installation, the Services of a Namespace's opt-in or of the default mode have no hints yet.
        // `check` tells what holds in the present mode, while the budget of `explain` also reserves room for Observe.
        let active = rows.iter().filter(|row| row.mode == Mode::Active);
        let mut rewrites = cluster.all_rewrites();
        rewrites.slices = rewrites_when_decided(rewrites.slices, active);
        let covered = NetReports::of(&rows);
        Self {
            capacity: CapacityReport {
                // `new` leaves this field empty, and the isolation check needs it.
                invalid_isolation: CapacityReport::of(cluster).invalid_isolation,
                ..CapacityReport::new(&cluster.capacity())
            },
            rewrites,
            fallbacks,
            load: None,
            net: net_state::check(&covered, cluster.options().safety_net),
            covered,
            auto_namespaces: cluster.namespaces_where(says_only_auto),
            rows,
            mode: survey.settings.mode,
            ignored_slice_managers: survey.settings.ignored_slice_managers.clone(),
            nodes: Ok(()),
            others: Ok(()),
            kubelets: BTreeSet::new(),
            kubelets_error: None,
            picking: None,
            lacks_settings: false,
        }
    }

    /// Groups the rows by Service, and keeps the groups in which any row matches.
    fn having(&self, matches: impl Fn(&ServiceRow) -> bool) -> impl Iterator<Item = &[ServiceRow]> {
        let services = self
            .rows
            .chunk_by(|a, b| (&a.namespace, &a.name) == (&b.namespace, &b.name));
        services.filter(move |rows| rows.iter().any(&matches))
    }

    fn names(&self, matches: impl Fn(&ServiceRow) -> bool) -> Vec<String> {
        self.having(matches).map(|rows| rows[0].key()).collect()
    }

    /// The opted-in Services that can get hints, also in mode `Observe`.
    pub(super) fn opted_in(&self) -> Vec<String> {
        let gets_none = [Category::Ineligible, Category::SwitchedOff];
        self.names(|row| row.opt_in.is_some() && !gets_none.contains(&row.category))
    }

    pub(super) fn lending(&self) -> Vec<String> {
        self.names(ServiceRow::lends_a_pod)
    }

    /// `None` if the safety net is off.
    pub(super) fn safety_net(&self) -> Option<Finding> {
        let finding = self.net.clone()?;
        Some(self.unreadable().unwrap_or(finding))
    }

    pub(super) fn is_off(&self) -> bool {
        self.mode == Mode::Off
    }

    /// Checks that the nodes provide a usable capacity, and that no zone is NotReady or cordoned. Before an
    /// installation, this can only warn.
    pub(super) fn nodes(&self, is_installed: bool) -> Finding {
        let states = [
            (
                &self.capacity.not_ready_zones,
                "NotReady",
                "find out why the nodes are NotReady, or delete them if the zone is gone",
            ),
            (
                &self.capacity.cordoned_zones,
                "cordoned, but still counts as capacity",
                "if pods still run there, zonewise explain -A -o wide advises an isolation for the \
                 Services that it would help; otherwise set the zone weights that it prints",
            ),
        ];
        let mut finding = self.usable_capacity(is_installed);
        for (zones, state, advice) in states {
            if !zones.is_empty() {
                let message = format!("every node in {} is {state}", words::short_list(zones));
                finding = finding.and(warning(message, advice));
            }
        }
        finding
    }

    /// The opted-in Services that nodes without a zone or CPU keep from their hints. Empty if the cluster has only one
    /// zone, because it then has no use for hints.
    fn blocked_by_nodes(&self) -> Vec<String> {
        let capacity = &self.capacity;
        let has_one_zone = match capacity.zones.len() {
            // Two nodes without a label may be in different zones.
            0 => capacity.insufficient_nodes.len() < 2,
            // A node that lacks only its CPU may be the first of another zone.
            1 => (capacity.insufficient_nodes.iter())
                .all(|node| node.missing.contains(&"zone".into())),
            _ => false,
        };
        if has_one_zone {
            return Vec::new();
        }
        self.names(|row| {
            is_managed(row)
                && row.category == Category::Stripped
                && row.reason_name() == Some(ReasonName::InsufficientNodeInfo)
        })
    }

    /// Checks that the nodes allow hints, and lists the zones if they do.
    fn usable_capacity(&self, is_installed: bool) -> Finding {
        if let Err(error) = &self.nodes {
            return not_checked(error, "list nodes");
        }
        let capacity = &self.capacity;
        let lacking = capacity.insufficient_nodes.iter();
        let lacking =
            lacking.map(|node| format!("{} (no {})", node.name, node.missing.join(", no ")));
        let lacking: Vec<String> = lacking.collect();
        let lacks_info = capacity.reason_name() == Some(ReasonName::InsufficientNodeInfo);
        if lacks_info && !lacking.is_empty() {
            let advice = "label each node with topology.kubernetes.io/zone, and check that its kubelet reports CPU; \
                          or exclude nodes with --excluded-node-labels";
            let lacking = words::short_list(&lacking);
            let message = format!(
                "Services that are weighted by the nodes get no hints, since nodes lack zone or CPU: {lacking}"
            );
            let blocked = self.blocked_by_nodes();
            // This is a failure only if an installed zonewise withholds hints because of these nodes.
            if blocked.is_empty() || !is_installed {
                return warning(message, advice);
            }
            let blocked = count_and_list(&blocked);
            return failure(format!("{message}; this affects {blocked}"), advice);
        }
        if capacity.frozen {
            return warning(
                "capacity is frozen because too many nodes are NotReady",
                "find out why the nodes are NotReady; --freeze-not-ready sets the limit",
            );
        }
        if let Some(message) = &capacity.message {
            let message = format!("no Service gets hints: {message}");
            let advice = if lacks_info {
                "see which nodes count with zonewise explain -A"
            } else {
                "wait until two zones have Ready nodes"
            };
            return warning(message, advice);
        }

        let zones = capacity.zones.iter().map(|zone| {
            let share = words::share(Some(zone.share));
            let nodes = words::count(zone.nodes as usize, "node");
            format!("{} ({nodes}, {share})", zone.name)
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

    pub(super) fn unreadable(&self) -> Option<Finding> {
        let error = self.nodes.as_ref().err().or(self.others.as_ref().err())?;
        let needs = "list nodes, namespaces, services and endpointslices in the whole cluster";
        Some(not_checked(error, needs))
    }

    /// Reports the Services whose hints a new installation takes over at once.
    pub(super) fn already_opted_in(&self) -> Finding {
        if let Some(unreadable) = self.unreadable() {
            return unreadable;
        }
        let finding = self.taken_over();
        if self.auto_namespaces.is_empty() {
            return finding;
        }
        finding.and(warning(
            format!(
                "Kubernetes ignores topology-mode: Auto on a Namespace, but after an installation it \
                 gives Overlap to the Services in {}",
                self.auto_namespaces.join(", ")
            ),
            "to avoid that, run kubectl annotate namespace NAME service.kubernetes.io/topology-mode- \
             service.kubernetes.io/topology-aware-hints- before you install, and change Git too",
        ))
    }

    fn taken_over(&self) -> Finding {
        // A Service under the safety net keeps Kubernetes' hints, and has a line of its own.
        let keeps_hints = |row: &ServiceRow| self.covered.get(&row.key()).is_some() && !row.changes;
        let names =
            self.names(|row| is_managed(row) && row.ready_endpoints > 0 && !keeps_hints(row));
        if names.is_empty() {
            return ok(
                "no Service with ready endpoints is opted in and in mode Active, so an installation changes no hints",
            );
        }
        let services = count_and_list(&names);
        let taken_over = warning(
            format!("an installation takes over the hints of {services}"),
            "preview the changes with zonewise explain -A, or install with mode: Observe first",
        );
        let losing = self.names(|row| is_managed(row) && row.loses_by_decision());
        let Some(first) = losing.first() else {
            return taken_over;
        };
        taken_over.and(warning(
            format!(
                "more traffic then crosses zones for {}",
                count_and_list(&losing)
            ),
            format!(
                "before you install, ask whether a setting limits that, as with zonewise recommend {first}"
            ),
        ))
    }

    /// Names the Services that the safety net covers once it is installed. `None` if it is off.
    pub(super) fn future_safety_net(&self) -> Option<Finding> {
        self.net.as_ref()?;
        if let Some(unreadable) = self.unreadable() {
            return Some(unreadable);
        }
        let names = self.names(|row| self.covered.get(&row.key()).is_some());
        if names.is_empty() {
            return Some(ok("the safety net would cover no Service yet"));
        }
        let mut nets = names.iter().filter_map(|name| self.covered.get(name));
        if let Some(net) = nets.find(|it| it.has_resets()) {
            let names = self.names(|row| {
                self.covered
                    .get(&row.key())
                    .is_some_and(NetReport::has_resets)
            });
            let message = format!(
                "the safety net would not protect {}. {}",
                count_and_list(&names),
                net.message.trim_end_matches('.')
            );
            let remedy = net.remedy.as_deref().unwrap_or_default();
            return Some(warning(message, remedy).for_services(names));
        }
        let message = format!(
            "the safety net would cover {}; their hints change if a zone needs to borrow pods",
            count_and_list(&names)
        );
        Some(ok(message).for_services(names))
    }

    /// Checks which opted-in Services get hints, and which slices have drifted.
    pub(super) fn services_and_drift(&self, has_webhook: bool) -> [Finding; 2] {
        let both = |finding: Finding| [finding.clone(), finding];
        if let Some(unreadable) = self.unreadable() {
            return both(unreadable);
        }
        let active = self.having(|row| row.mode == Mode::Active).count();
        let mode = self.mode;
        // A Namespace can set mode Active in an installation that only observes, so the mode alone does not decide.
        if active == 0 && mode != Mode::Active {
            return both(ok(format!(
                "not checked: no Service gets hints with --mode {mode:?}"
            )));
        }
        let mut services = self.services(active, has_webhook);
        if let Some(picking) = &self.picking {
            services = super::picking::add_to(services, picking);
        }
        [services, self.drift()]
    }

    /// `active` is the number of Services in mode Active.
    fn services(&self, active: usize, has_webhook: bool) -> Finding {
        let has_opt_in =
            |row: &ServiceRow| row.opt_in.is_some() && self.covered.get(&row.key()).is_none();
        let opted_in = self.having(|it| has_opt_in(it) && is_managed(it)).count();
        let inactive = self.having(has_opt_in).count() - opted_in;
        let covered = self.having(is_managed).count() - opted_in;
        let excluded = self.names(|row| is_managed(row) && row.category == Category::Excluded);
        let foreign = self.names(|row| row.reason_name() == Some(ReasonName::OtherHeuristic));
        let with_reason =
            |rows: &[ServiceRow]| Some(format!("{} ({})", rows[0].key(), no_hints_reason(rows)?));
        let is_skipped = |row: &ServiceRow| row.reason_name() == Some(ReasonName::Skipped);
        let planned = self.having(|row| is_managed(row) && !is_skipped(row));
        let without: Vec<_> = planned.filter_map(with_reason).collect();

        let all = words::count(active, "Service");
        let mut parts = vec![format!("{opted_in} of {all} opted in")];
        if covered > 0 {
            parts.push(format!("{covered} under the safety net"));
        }
        let skipped = self
            .having(|row| is_managed(row) && is_skipped(row))
            .count();
        if skipped > 0 {
            parts.push(format!("an inherited Overlap skips {skipped} of them"));
        }
        if !without.is_empty() {
            let number = without.len();
            let names = words::short_list(&without);
            parts.push(format!(
                "{number} without hints, see zonewise explain: {names}"
            ));
        }
        // `without` has only Services with a known opt-in. These are the Services with no known opt-in and no decision.
        let invalid = self.names(|row| row.category == Category::Kept && row.opt_in.is_none());
        if !invalid.is_empty() {
            let names = words::short_list(&invalid);
            parts.push(format!(
                "no decision is possible, see zonewise explain: {names}"
            ));
        }
        if inactive > 0 {
            parts.push(format!("{inactive} more opted in, but not in mode Active"));
        }
        if !foreign.is_empty() {
            let names = words::short_list(&foreign);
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
        if !has_webhook && opted_in + covered > 0 {
            parts.push("found no webhook that sets their hints".to_owned());
            return warning(parts.join("; "), "see webhook-configuration");
        }
        ok(parts.join("; "))
    }

    /// Checks what Kubernetes' controller does with zonewise, and what it would do without.
    pub(super) fn rewrites_and_fallback(&self) -> [Finding; 2] {
        if let Some(unreadable) = self.unreadable() {
            return [unreadable.clone(), unreadable];
        }
        [
            super::rewrites::check(self.rewrites.slices, &self.fallbacks),
            super::fallback::check(&self.fallbacks),
        ]
    }

    fn drift(&self) -> Finding {
        // During a freeze, the leader withholds some writes, so drift is no sign of a fault.
        if self.capacity.frozen {
            return ok("not checked: capacity is frozen because too many nodes are NotReady");
        }
        let services = self.names(|row| row.drifted);
        if services.is_empty() {
            return ok("no slice has drifted");
        }
        if self.lacks_settings {
            return inconclusive(
                "the hints may fit the installation's settings, which are unknown",
                "see replicas and webhook-configuration for what can't be read",
            );
        }
        warning(
            format!("outdated hints in {}", count_and_list(&services)),
            "run the check again in a minute: the leader corrects them. If they remain, see the lease and probe checks",
        )
        .in_outage(Outage::Symptom("hints are outdated"))
    }
}

fn says_only_auto(namespace: &NamespaceRecord) -> bool {
    namespace.annotations.says_auto() && namespace.annotations.heuristic.is_none()
}

/// Whether zonewise decides the hints of this Service.
fn is_managed(row: &ServiceRow) -> bool {
    row.mode == Mode::Active && row.opt_in.is_some()
}

/// Why the Service gets no hints. Names the address types if their reasons differ.
fn no_hints_reason(rows: &[ServiceRow]) -> Option<String> {
    let refused = rows.iter().filter(|row| row.decision != Verdict::Hints);
    let first = &refused.clone().next()?.reason;
    if rows.iter().all(|row| row.reason == *first) {
        return first.as_deref().map(str::to_owned);
    }
    let each =
        refused.filter_map(|row| Some(format!("{}: {}", row.address_type, row.reason.as_ref()?)));
    Some(each.collect::<Vec<_>>().join(", "))
}

#[cfg(test)]
mod tests {
    use std::slice::from_ref;
    use std::sync::Arc;

    use jiff::Timestamp;
    use serde_json::{Value, json};
    use zonewise_client::finding::Status;
    use zonewise_client::webhook_configuration::scope::Scope;
    use zonewise_files::Objects;
    use zonewise_hints::cluster::facts::data_plane::DataPlane;
    use zonewise_hints::cluster::store::{Cluster, ClusterOptions, StoreRules, Writer};
    use zonewise_hints::settings::Settings;

    use super::*;
    use crate::builders::{self, Build as _, endpoint};

    const ZONES: [&str; 2] = ["zone-a", "zone-b"];

    fn node(zone: &&str) -> Value {
        builders::node(format!("node-{zone}"), zone, 4)
    }

    fn service(name: &str, mode: &str) -> Value {
        builders::service(name).mode(mode)
    }

    /// A slice without hints, with one endpoint in each of the first `endpoints` zones.
    fn slice(service: &str, address_type: &str, endpoints: usize) -> Value {
        let network = if address_type == "IPv6" {
            "fd00::"
        } else {
            "10.0.0."
        };
        let endpoint = |(zone, host)| endpoint(format!("{network}{host}")).in_zone(zone);
        let endpoints = ZONES.iter().zip(1..=endpoints).map(endpoint);
        builders::slice(format!("{service}-{address_type}"), service, endpoints)
            .with("/addressType", address_type)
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
        let cluster = objects.load(rules, Timestamp::now()).cluster();
        decide(cluster, settings, everything())
    }

    fn decide(cluster: Arc<Cluster>, settings: Settings, scope: Scope) -> ClusterState {
        let names = cluster.service_names();
        let mut surveyor = Surveyor::new(cluster, settings, DataPlane::default());
        surveyor.set_scopes(vec![scope]);
        let survey = surveyor.survey(None);
        let fallbacks = names.iter().filter_map(|name| survey.fallback(name));
        ClusterState::decide(&survey, fallbacks.collect())
    }

    fn state(services: &[Value], slices: &[Value], scope: &Scope) -> ClusterState {
        let writer = objects(services, slices).load(StoreRules::default(), Timestamp::now());
        decide(writer.cluster(), Settings::default(), scope.clone())
    }

    /// The scope of a webhook that is called for every write.
    fn everything() -> Scope {
        let rule = json!({"apiGroups": ["*"], "apiVersions": ["*"], "operations": ["*"], "resources": ["*/*"]});
        serde_json::from_value(json!({"rules": [rule]})).unwrap()
    }

    fn check(services: &[Value], slices: &[Value]) -> String {
        let [services, _] = state(services, slices, &everything()).services_and_drift(true);
        services.message
    }

    #[test]
    fn a_cordoned_or_not_ready_zone_is_a_warning() {
        let cordon = json!({"spec": {"unschedulable": true}});
        let failure = json!({"status": {"conditions": [{"type": "Ready", "status": "False"}]}});
        for (change, state) in [(cordon, "cordoned"), (failure, "NotReady")] {
            let mut objects = objects(&[], &[]);
            objects.nodes.push(node(&"zone-c"));
            json_patch::merge(&mut objects.nodes[2], &change);
            let found =
                state_with(&objects, StoreRules::default(), Settings::default()).nodes(true);
            assert_eq!(found.status, warning("", "").status);
            assert!(found.message.contains(&format!("zone-c is {state}")));
        }
    }

    #[test]
    fn service_counts_use_singular_and_plural() {
        let web = service("web", "Auto");
        let api = service("api", "Auto");
        let good = slice("web", "IPv4", 2);
        let few = slice("api", "IPv4", 1);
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
    fn an_invalid_opt_in_is_reported() {
        assert_eq!(
            check(&[service("web", "zonewise.dev/Overlp")], &[]),
            "0 of 1 Service opted in; no decision is possible, see zonewise explain: shop/web"
        );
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
                .nodes(true)
                .message
        };
        assert_eq!(
            check(0),
            "Services that are weighted by the nodes get no hints, since nodes lack zone or CPU: bare (no zone)"
        );
        assert_eq!(
            check(500_000),
            "2 zones: zone-a (1 node, 50%), zone-b (1 node, 50%); within --node-info-tolerance: bare (no zone)"
        );
    }

    #[test]
    fn a_node_without_a_zone_fails_only_if_it_costs_hints() {
        let status = |mode: &str, zones: usize, is_installed: bool| {
            let mut objects = objects(&[service("web", mode)], &[slice("web", "IPv4", 2)]);
            objects.nodes.truncate(zones);
            let mut bare = node(&"zone-a");
            bare["metadata"] = json!({"name": "bare"});
            objects.nodes.push(bare);
            let state = state_with(&objects, StoreRules::default(), Settings::default());
            state.nodes(is_installed).status
        };
        assert_eq!(status("Auto", 2, true), Status::Failure);
        assert_eq!(status("Auto", 2, false), Status::Warning);
        assert_eq!(status("Disabled", 2, true), Status::Warning);
        assert_eq!(status("Auto", 1, true), Status::Warning);
        assert_eq!(status("Auto", 0, true), Status::Warning);
    }

    #[test]
    fn several_nodes_without_any_zone_label_are_not_taken_for_one_zone() {
        let mut objects = objects(&[service("web", "Auto")], &[slice("web", "IPv4", 2)]);
        for node in &mut objects.nodes {
            node["metadata"]["labels"] = json!({});
        }
        let state = state_with(&objects, StoreRules::default(), Settings::default());
        assert_eq!(state.nodes(true).status, Status::Failure);
    }

    #[test]
    fn before_an_installation_the_net_names_its_services_and_takes_none_over() {
        let local = |name| builders::service(name).distribution("PreferSameZone");
        let services = [
            local("web"),
            local("cart").annotated("zonewise.dev/safety-net", "false"),
        ];
        let hinted = |name| {
            let mut slice = slice(name, "IPv4", 2).by_controller();
            for (index, zone) in ZONES.iter().enumerate() {
                slice["endpoints"][index]["hints"] = json!({"forZones": [{"name": zone}]});
            }
            slice
        };
        let objects = objects(&services, &[hinted("web"), hinted("cart")]);
        let state = |safety_net| {
            let mut options = ClusterOptions::default();
            options.safety_net = safety_net;
            let mut writer = Writer::with_options(options);
            objects.apply(&mut writer, Timestamp::now());
            decide(writer.cluster(), Settings::default(), everything())
        };
        assert!(state(false).future_safety_net().is_none());
        assert_eq!(
            state(true).future_safety_net().unwrap().services,
            ["shop/web"]
        );
        assert_eq!(state(true).already_opted_in().status, Status::Ok);
    }

    #[test]
    fn control_plane_nodes_are_not_said_to_lack_a_zone() {
        let mut objects = objects(&[], &[]);
        for node in &mut objects.nodes {
            node["metadata"]["labels"]["node-role.kubernetes.io/control-plane"] = "".into();
        }
        let state = state_with(&objects, StoreRules::default(), Settings::default());
        let cause = state.capacity.message.clone().unwrap();
        assert!(state.nodes(true).message.ends_with(&cause));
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
            state.services_and_drift(true).map(|line| line.message)
        };
        let with_chain = "1 of 1 Service opted in; 1 more opted in, but not in mode Active";
        let [services, drift] = check("lab", "Observe", Mode::Active);
        assert_eq!(services, with_chain);
        assert_eq!(drift, "outdated hints in 1 Service: shop/web");
        let [services, drift] = check("lab", "Active", Mode::Observe);
        assert_eq!(services, with_chain);
        assert_eq!(drift, "outdated hints in 1 Service: lab/web");
        let [services, _] = check("lab", "Active", Mode::Off);
        assert_eq!(
            services,
            "not checked: no Service gets hints with --mode Off"
        );
    }

    #[test]
    fn excluded_slices_do_not_count_as_drifted() {
        let state =
            |scope: &Scope| state(&[service("web", "Auto")], &[slice("web", "IPv4", 2)], scope);
        let drift = |selector: Value| {
            let rules = json!([{"apiGroups": ["*"], "apiVersions": ["*"], "operations": ["*"], "resources": ["*"]}]);
            let scope = json!({"rules": rules, "objectSelector": {"matchLabels": selector}});
            let scope = serde_json::from_value(scope).unwrap();
            state(&scope).services_and_drift(true)[1].message.clone()
        };
        let others = json!({"hints": "please"});
        let scope: Scope = serde_json::from_value(json!({
            "rules": [{"apiGroups": ["*"], "apiVersions": ["*"], "operations": ["*"], "resources": ["*"]}],
            "objectSelector": {"matchLabels": others},
        }))
        .unwrap();
        let [services, _] = state(&scope).services_and_drift(true);
        assert!(
            services.message.ends_with("exclude get no hints: shop/web"),
            "{}",
            services.message
        );
        let [services, _] = state(&everything()).services_and_drift(false);
        assert!(
            services
                .message
                .ends_with("found no webhook that sets their hints")
        );
        let named = json!({"kubernetes.io/service-name": "web"});
        assert!(drift(named).starts_with("outdated hints in 1 Service"));
        let others = json!({"hints": "please"});
        assert_eq!(drift(others), "no slice has drifted");
    }
}
