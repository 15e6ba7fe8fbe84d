//! Finds the slices with hints or weights that zonewise may have set.

use std::collections::{BTreeMap, BTreeSet};

use kube::Client;
use kube::api::ListParams;
use zonewise_client::api::{ApiError, for_each, objects};
use zonewise_client::removal::StoredSlice;
use zonewise_hints::cluster::parse::wire::Namespace;
use zonewise_hints::cluster::records::service::ServiceRecord;
use zonewise_hints::cluster::records::slice::SERVICE_NAME_LABEL;
use zonewise_report::fallback_removal;

use super::candidate::{Candidate, Reach};
use super::opt_ins::{OptIns, Rule, is_named};

/// The filters from the command line.
#[derive(Debug, Default)]
pub(crate) struct Selection {
    /// `None` selects all namespaces.
    pub namespace: Option<String>,
    /// Services, as `name`, or as `namespace/name` if all namespaces are read. An empty list
    /// selects all Services.
    pub names: Vec<String>,
    /// A label selector for slices, in kubectl syntax.
    pub selector: Option<String>,
    /// A label selector for Namespaces, in kubectl syntax.
    pub namespace_selector: Option<String>,
}

impl Selection {
    /// The Namespaces that the namespace selector matches. `None` without a selector.
    async fn namespaces(&self, client: &Client) -> Result<Option<BTreeSet<String>>, ApiError> {
        let Some(selector) = &self.namespace_selector else {
            return Ok(None);
        };
        let namespaces = objects::<Namespace<Box<str>>>(client, None);
        let labelled = ListParams::default().labels(selector);
        let mut names = BTreeSet::new();
        for_each(&namespaces, labelled, |namespace| {
            names.extend(namespace.metadata.name);
        })
        .await?;
        Ok(Some(names))
    }

    /// Whether the names select the Service `namespace/name`.
    fn has_name(&self, service: &str) -> bool {
        self.names.is_empty() || self.names.iter().any(|name| is_named(service, name))
    }

    /// Returns the label selector for listing the selected slices.
    fn labels(&self) -> String {
        let services = if self.names.is_empty() {
            SERVICE_NAME_LABEL.to_owned()
        } else {
            let names = self.names.iter().filter_map(|it| it.rsplit('/').next());
            format!(
                "{SERVICE_NAME_LABEL} in ({})",
                names.collect::<Vec<_>>().join(",")
            )
        };
        match &self.selector {
            Some(selector) => format!("{services},{selector}"),
            None => services,
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct StripPlan {
    pub candidates: Vec<Candidate>,
    /// The number of slices that are skipped because Kubernetes would write the same hints.
    pub left_to_kubernetes: usize,
    /// The slices that keep hints which Kubernetes did not ask for.
    pub leftovers: Vec<String>,
    /// The candidates with such hints.
    pub unasked: Vec<String>,
    /// The Services that lose hints which can't be Kubernetes' own, by `namespace/name`.
    pub hinted_by_zonewise: BTreeSet<String>,
    /// The opted-in Services that have a `trafficDistribution`, by `namespace/name`.
    pub returning: BTreeSet<String>,
    /// Those of them with weights, or with other hints than Kubernetes' own. No other has help,
    /// stored or decided.
    pub may_have_help: BTreeSet<String>,
    /// The Services with `topology-mode: Auto`, by `namespace/name`, and the command that removes
    /// it.
    pub handed_over: BTreeMap<String, String>,
    /// The Services that have a slice here, by `namespace/name`.
    pub services: BTreeSet<String>,
}

impl StripPlan {
    pub(crate) async fn list(
        client: &Client,
        scope: &Selection,
        services: &OptIns,
    ) -> Result<Self, ApiError> {
        let mut plan = Self::default();
        let namespaces = scope.namespaces(client).await?;
        let is_selected = |candidate: &Candidate| match &namespaces {
            Some(names) => names.contains(&candidate.namespace),
            None => true,
        };
        let slices = objects::<StoredSlice>(client, scope.namespace.as_deref());
        let labelled = ListParams::default().labels(&scope.labels());
        for_each(&slices, labelled, |slice| {
            if let Some(candidate) = Candidate::of(&slice.wire, services.settings())
                && is_selected(&candidate)
                && scope.has_name(&candidate.service)
            {
                plan.add(candidate, services);
            }
        })
        .await?;
        Ok(plan)
    }

    /// Spares the slices of the Services that `have_auto_hints`, because Kubernetes would write
    /// those again. A slice with weights stays a candidate.
    pub(crate) fn leave_to_auto(&mut self, have_auto_hints: impl Fn(&str) -> bool) {
        let before = self.candidates.len();
        self.candidates.retain(|slice| {
            !slice.is_of_controller || slice.weights.is_some() || !have_auto_hints(&slice.service)
        });
        self.left_to_kubernetes += before - self.candidates.len();
    }

    /// Files a slice under what happens to its hints. It is a candidate if it loses hints or weights.
    fn add(&mut self, slice: Candidate, services: &OptIns) {
        self.services.insert(slice.service.clone());
        let service = services.listed(&slice.service);
        let rule = services.rule(&slice, service.as_deref());
        if slice.hints.is_some() {
            match rule {
                Rule::Remove if !slice.is_asked_by_kubernetes(service.as_deref()) => {
                    self.unasked.push(slice.full_name());
                    self.hinted_by_zonewise.insert(slice.service.clone());
                }
                Rule::Remove if slice.reach == Reach::SeveralZones => {
                    self.hinted_by_zonewise.insert(slice.service.clone());
                }
                Rule::LeftToKubernetes => self.left_to_kubernetes += 1,
                Rule::Leftover => self.leftovers.push(slice.full_name()),
                Rule::Remove | Rule::OfKubernetes => {}
            }
        }

        // Kubernetes' controller hints its own slices if their Service has one of its topology settings.
        if let Some(service) = service
            && matches!(rule, Rule::Remove | Rule::LeftToKubernetes)
            && slice.is_of_controller
        {
            self.add_fallback(&slice, &service);
        }

        if services.removal(&slice, rule).is_some() {
            self.candidates.push(slice);
        }
    }

    fn add_fallback(&mut self, slice: &Candidate, service: &ServiceRecord) {
        let name = &slice.service;
        if service.traffic_distribution.is_some() {
            self.returning.insert(name.clone());
            if !slice.has_kubernetes_hints || slice.weights.is_some() {
                self.may_have_help.insert(name.clone());
            }
        }
        // The pods' load decides about the field, so this command leaves it alone.
        let without_field = ServiceRecord {
            traffic_distribution: None,
            ..service.clone()
        };
        if let Some(command) = fallback_removal(name, &without_field) {
            self.handed_over.insert(name.clone(), command);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use zonewise_hints::cluster::records::slice::{MANAGED_BY_LABEL, Manager};
    use zonewise_hints::cluster::store::{StoreRules, Writer};
    use zonewise_hints::planner::heuristic::Heuristic;
    use zonewise_hints::settings::Settings;

    use super::*;
    use crate::builders::{self, Build as _};
    use crate::strip::opt_ins::{Claim, InstalledClaim, OptInFlags};

    const KUBERNETES: &str = Manager::CONTROLLER;

    fn service(changes: &Value) -> Value {
        builders::service("web").merged(changes)
    }

    fn auto() -> Value {
        builders::service("web").mode("Auto")
    }

    fn same_zone() -> Value {
        builders::service("web").distribution("PreferSameZone")
    }

    fn slice(manager: &str, endpoints: &Value) -> StoredSlice {
        let slice = builders::slice("web-1", "web", [])
            .labelled(MANAGED_BY_LABEL, manager)
            .with("/metadata/resourceVersion", "7")
            .with("/endpoints", endpoints.clone());
        serde_json::from_value(slice).unwrap()
    }

    fn endpoint(zone: &str, hint: &str) -> Value {
        builders::endpoint("10.0.0.1").in_zone(zone).hinted([hint])
    }

    fn opt_ins(claim: Claim, service: Value) -> OptIns {
        let mut writer = Writer::new(StoreRules::default());
        writer.apply_service(&serde_json::from_value(service).unwrap());
        let cluster = writer.cluster();
        OptIns {
            claim,
            cluster,
            lacks_namespaces: false,
        }
    }

    fn rule_by(claim: Claim, service: Value, slice: &StoredSlice) -> Rule {
        let opt_ins = opt_ins(claim, service);
        let candidate = Candidate::of(slice, opt_ins.settings()).unwrap();
        opt_ins.rule(&candidate, opt_ins.listed(&candidate.service).as_deref())
    }

    fn rule(service: Value, slice: &StoredSlice) -> Rule {
        let mut claim = Claim::default();
        claim.flags.settings.traffic_distribution = Some(Heuristic::Overlap);
        rule_by(claim, service, slice)
    }

    fn is_stripped(service: Value, slice: &StoredSlice) -> bool {
        rule(service, slice) == Rule::Remove
    }

    #[test]
    fn only_opted_in_services_lose_hints() {
        let hinted = slice("by-hand", &json!([endpoint("a", "a")]));
        assert!(is_stripped(auto(), &hinted));
        assert!(is_stripped(same_zone(), &hinted));
        let annotated = |value: &str| {
            service(
                &json!({"metadata": {"annotations": {"service.kubernetes.io/topology-mode": value}}}),
            )
        };
        for other in [
            service(&json!({})),
            annotated("example.com/other"),
            annotated("Disabled"),
            service(&json!({"spec": {"trafficDistribution": "PreferSameNode"}})),
            service(
                &json!({"spec": {"trafficDistribution": "PreferSameZone", "clusterIP": "None"}}),
            ),
            service(&json!({"metadata": {"name": "other"}})),
        ] {
            assert_eq!(rule(other.clone(), &hinted), Rule::Leftover, "{other}");
        }
    }

    #[test]
    fn a_service_in_mode_off_keeps_only_the_hints_of_kubernetes() {
        let off = same_zone()
            .annotated("zonewise.dev/heuristic", "Overlap")
            .annotated("zonewise.dev/mode", "Off");
        for (hint, expected) in [("a", Rule::OfKubernetes), ("b", Rule::Remove)] {
            let hinted = slice(KUBERNETES, &json!([endpoint("a", hint)]));
            assert_eq!(rule(off.clone(), &hinted), expected);
        }
    }

    #[test]
    fn slices_of_ignored_managers_keep_their_hints() {
        let settings = Settings {
            ignored_slice_managers: ["mesh".to_owned()].into(),
            ..Settings::default()
        };
        let candidate =
            |manager| Candidate::of(&slice(manager, &json!([endpoint("a", "b")])), &settings);
        assert_eq!(candidate("mesh"), None);
        assert_eq!(candidate("by-hand").unwrap().name, "web-1");
    }

    #[test]
    fn services_with_invalid_annotations_are_stripped() {
        let hinted = slice("by-hand", &json!([endpoint("a", "b")]));
        let mut too_high = auto();
        too_high["metadata"]["annotations"]["zonewise.dev/overload-threshold"] = "much".into();
        assert!(is_stripped(too_high, &hinted));
        let mut mistyped = auto();
        mistyped["metadata"]["annotations"] =
            json!({"service.kubernetes.io/topology-mode": "zonewise.dev/Overlapp"});
        assert!(is_stripped(mistyped, &hinted));
    }

    #[test]
    fn hints_that_kubernetes_would_write_are_kept() {
        let decide = |service: Value, manager: &str, endpoints: Value| {
            rule(service, &slice(manager, &endpoints))
        };
        let other = || builders::endpoint("10.0.0.2").in_zone("b");
        let unready = other().ready(false);
        let own = json!([endpoint("a", "a"), unready]);
        assert_eq!(
            decide(same_zone(), KUBERNETES, own.clone()),
            Rule::LeftToKubernetes
        );
        let opted_in = same_zone().annotated("zonewise.dev/heuristic", "Overlap");
        assert_eq!(
            decide(opted_in, KUBERNETES, own.clone()),
            Rule::LeftToKubernetes
        );
        let strips = |rule| rule == Rule::Remove;
        assert!(strips(decide(auto(), KUBERNETES, own.clone())));
        assert!(strips(decide(same_zone(), "by-hand", own.clone())));
        let cross_zone = json!([endpoint("a", "a"), endpoint("a", "b")]);
        assert!(strips(decide(same_zone(), KUBERNETES, cross_zone)));
        let partial = json!([endpoint("a", "a"), other()]);
        assert!(strips(decide(same_zone(), KUBERNETES, partial)));
        let for_node = endpoint("a", "a").hinted_for_nodes(["n"]);
        assert!(strips(decide(same_zone(), KUBERNETES, json!([for_node]))));
        let both = json!({"metadata": {"annotations": {"service.kubernetes.io/topology-mode": "Auto"}},
            "spec": {"trafficDistribution": "PreferSameZone"}});
        assert!(strips(decide(service(&both), KUBERNETES, own)));
    }

    #[test]
    fn only_hints_that_kubernetes_did_not_ask_for_are_leftovers() {
        let same_node = service(&json!({"spec": {"trafficDistribution": "PreferSameNode"}}));
        for (service, manager, hint, expected) in [
            (same_zone(), KUBERNETES, "a", Rule::OfKubernetes),
            (same_node, KUBERNETES, "a", Rule::OfKubernetes),
            (same_zone(), KUBERNETES, "b", Rule::Leftover),
            (same_zone(), "by-hand", "a", Rule::Leftover),
            (service(&json!({})), KUBERNETES, "a", Rule::Leftover),
        ] {
            let slice = slice(manager, &json!([endpoint("a", hint)]));
            assert_eq!(rule_by(Claim::default(), service.clone(), &slice), expected);
            let claim = Claim {
                leftovers: true,
                ..Claim::default()
            };
            let is_removed = rule_by(claim, service, &slice) == Rule::Remove;
            assert_eq!(is_removed, expected == Rule::Leftover);
        }
    }

    #[test]
    fn the_default_mode_of_the_installation_applies_only_within_its_selectors() {
        let hinted = slice("by-hand", &json!([endpoint("a", "b")]));
        let named =
            |name: &str| json!({"objectSelector": {"matchLabels": {SERVICE_NAME_LABEL: name}}});
        // The Namespace can't be read, so its labels are unknown.
        let unknown = json!({"namespaceSelector": {"matchLabels": {"team": "a"}}});
        for (scope, has_selector, expected) in [
            (named("web"), false, [Rule::Remove, Rule::Remove]),
            (named("api"), false, [Rule::Leftover, Rule::Leftover]),
            (named("api"), true, [Rule::Leftover, Rule::Remove]),
            (unknown, false, [Rule::Leftover, Rule::Remove]),
        ] {
            let rules = [service(&json!({})), auto()].map(|service| {
                let mut flags = OptInFlags::default();
                flags.settings.default_mode = Some(Heuristic::Overlap);
                let installed = InstalledClaim {
                    flags,
                    scopes: vec![serde_json::from_value(scope.clone()).unwrap()],
                    has_selector,
                    has_namespace_selector: false,
                };
                let claim = Claim {
                    installed: Some(installed),
                    ..Claim::default()
                };
                rule_by(claim, service, &hinted)
            });
            assert_eq!(rules, expected, "{scope} {has_selector}");
        }
    }

    #[test]
    fn kubernetes_takes_over_its_own_slices_of_services_with_a_topology_setting() {
        let overlap = || builders::service("web").mode("zonewise.dev/Overlap");
        let hinted = json!([endpoint("a", "b")]);
        for (service, manager, endpoints, expected) in [
            (auto(), KUBERNETES, &hinted, true),
            (auto(), KUBERNETES, &json!([]), true),
            (
                overlap().distribution("PreferSameZone"),
                KUBERNETES,
                &hinted,
                true,
            ),
            (overlap(), KUBERNETES, &hinted, false),
            (auto(), "by-hand", &hinted, false),
            // zonewise never hinted this Service, so nothing changes.
            (same_zone(), KUBERNETES, &json!([endpoint("a", "a")]), false),
        ] {
            let opt_ins = opt_ins(Claim::default(), service.clone());
            let slice = Candidate::of(&slice(manager, endpoints), opt_ins.settings());
            let mut plan = StripPlan::default();
            plan.add(slice.unwrap(), &opt_ins);
            let is_handed_over = plan.handed_over.len() + plan.returning.len() == 1;
            assert_eq!(is_handed_over, expected, "{service} {manager} {endpoints}");
        }
    }

    #[test]
    fn the_selector_is_combined_with_service_names() {
        let labels = |names: &[&str], selector: Option<&str>| {
            let scope = Selection {
                names: names.iter().map(ToString::to_string).collect(),
                selector: selector.map(str::to_owned),
                ..Selection::default()
            };
            scope.labels()
        };
        let label = SERVICE_NAME_LABEL;
        assert_eq!(labels(&[], None), label);
        assert_eq!(
            labels(&["web", "api"], Some("team=a,tier in (x,y)")),
            format!("{label} in (web,api),team=a,tier in (x,y)")
        );
    }
}
