//! Signs that hints can't reach a Service's traffic, from objects that are not in the cache.

mod proxies;
pub mod routes;

use std::collections::{BTreeMap, BTreeSet, HashMap};

use serde_json::Value;

use self::proxies::Proxy;
use self::routes::GRANT;
use super::protocol::SeenProbes;
use crate::cluster::metadata::tuning::Tuning;
use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::parse::pod_id::PodId;
use crate::cluster::parse::value::{items, text};
use crate::cluster::records::detours::ALB;
use crate::cluster::records::service_facts::ServiceFacts;
use crate::cluster::store::Bypass;
use crate::cluster::usage::pod_signs::PodSign;
use crate::cluster::usage::probes::Probes;
use crate::planner::floor::EVEN;
use crate::words::printable;

/// What routes and pods show about a Service. The default is all that the webhook knows.
#[derive(Debug, Clone, Default)]
pub struct ServiceSigns {
    pub bypass: Option<Bypass>,
    /// Whether a route whose parent is a Service names it. Only a mesh uses such a route.
    pub has_mesh_route: bool,
    /// One pod with a sign is enough, except for [`PodSign::NotAmbient`].
    pub pods: Vec<PodSign>,
    pub probes: SeenProbes,
}

impl ServiceSigns {
    /// Whether some pods are idle although the hints send them traffic, and others work. The load
    /// loop then takes no step.
    pub fn has_standby_pods(&self, tuning: Tuning) -> bool {
        tuning.spread == EVEN && self.pods.contains(&PodSign::Standby)
    }
}

/// The Services whose pods get traffic straight from a proxy or a load balancer.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ProxiedServices {
    /// By the namespace and the name of the Service.
    references: BTreeMap<(String, String), BTreeSet<Reference>>,
    /// By their own namespace.
    grants: BTreeMap<String, BTreeSet<Grant>>,
    /// The parents and the backends of the routes whose parent is a Service.
    in_mesh: BTreeMap<(String, String), BTreeSet<&'static str>>,
    /// Without the grants, a reference from another namespace counts.
    pub knows_grants: bool,
    /// The Pods in files, which may have no metrics. The key has the namespace.
    pub pods: HashMap<(NameHash, PodId), PodInFile>,
}

/// What a Pod shows about its traffic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PodInFile {
    pub signs: Box<[PodSign]>,
    pub probes: Probes,
}

/// A route that names a Service.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Reference {
    kind: &'static str,
    namespace: String,
    name: String,
    proxy: Proxy,
    /// Whether it is a TargetGroupBinding whose targets are node ports.
    has_node_targets: bool,
}

/// Lets some routes name some Services. It has two lists, because their pairs can be millions.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Grant {
    /// The kind and the namespace of the routes.
    from: BTreeSet<(String, String)>,
    /// `None` stands for every Service.
    to: BTreeSet<Option<String>>,
}

impl ProxiedServices {
    /// Adds an object of one of the [`routes::ROUTES`].
    pub fn add_route(&mut self, kind: &'static str, route: &Value) {
        if kind == GRANT {
            return self.add_grant(route);
        }
        let reference = Reference {
            kind,
            namespace: text(&route["metadata"]["namespace"]).to_owned(),
            name: text(&route["metadata"]["name"]).to_owned(),
            proxy: Proxy::of(kind, route),
            has_node_targets: route["spec"]["targetType"] == "instance",
        };
        let full_name = |(namespace, name): routes::Backend<'_>| {
            let namespace = namespace.unwrap_or(&reference.namespace);
            (namespace.to_owned(), name.to_owned())
        };
        for service in routes::in_mesh(route) {
            let kinds = self.in_mesh.entry(full_name(service)).or_default();
            kinds.insert(kind);
        }
        if reference.proxy.takes_detour(route) || routes::is_only_in_mesh(route) {
            return;
        }
        for service in routes::backends(route) {
            self.add(full_name(service), reference.clone());
        }
    }

    fn add(&mut self, service: (String, String), reference: Reference) {
        self.references
            .entry(service)
            .or_default()
            .insert(reference);
    }

    fn add_grant(&mut self, grant: &Value) {
        self.knows_grants = true;
        let namespace = text(&grant["metadata"]["namespace"]);
        let from = items(&grant["spec"]["from"]).map(|it| {
            (
                text(&it["kind"]).to_owned(),
                text(&it["namespace"]).to_owned(),
            )
        });
        let services = items(&grant["spec"]["to"]).filter(|it| it["kind"] == "Service");
        let to = services.map(|it| it["name"].as_str().map(String::from));
        let own = self.grants.entry(namespace.to_owned()).or_default();
        own.insert(Grant {
            from: from.collect(),
            to: to.collect(),
        });
    }

    /// Whether no route names a Service.
    pub fn is_empty(&self) -> bool {
        self.references.is_empty() && self.in_mesh.is_empty()
    }

    pub fn extend(&mut self, other: Self) {
        for (service, references) in other.references {
            self.references
                .entry(service)
                .or_default()
                .extend(references);
        }
        for (service, kinds) in other.in_mesh {
            self.in_mesh.entry(service).or_default().extend(kinds);
        }
        for (namespace, grants) in other.grants {
            self.grants.entry(namespace).or_default().extend(grants);
        }
        self.knows_grants |= other.knows_grants;
    }

    /// Takes the objects of these `kinds` from an `earlier` read.
    pub fn keep(&mut self, earlier: &Self, kinds: &[&str]) {
        for (service, references) in &earlier.references {
            for reference in references.iter().filter(|it| kinds.contains(&it.kind)) {
                self.add(service.clone(), reference.clone());
            }
        }
        for (service, routes) in &earlier.in_mesh {
            for kind in routes.iter().filter(|it| kinds.contains(it)) {
                self.in_mesh
                    .entry(service.clone())
                    .or_default()
                    .insert(kind);
            }
        }
        if kinds.contains(&GRANT) {
            self.grants.clone_from(&earlier.grants);
            self.knows_grants = earlier.knows_grants;
        }
    }

    /// Puts the objects without a namespace into `default`.
    #[must_use]
    pub fn in_namespace(mut self, default: &str) -> Self {
        let fill = |namespace: &mut String| {
            if namespace.is_empty() {
                default.clone_into(namespace);
            }
        };
        for (mut service, references) in std::mem::take(&mut self.references) {
            fill(&mut service.0);
            for mut reference in references {
                fill(&mut reference.namespace);
                self.add(service.clone(), reference);
            }
        }
        for (mut service, kinds) in std::mem::take(&mut self.in_mesh) {
            fill(&mut service.0);
            self.in_mesh.entry(service).or_default().extend(kinds);
        }
        if let Some(grants) = self.grants.remove("") {
            let own = self.grants.entry(default.to_owned()).or_default();
            own.extend(grants);
        }
        self
    }

    /// Whether a route whose parent is a Service names this one.
    pub fn has_mesh_route(&self, namespace: &str, name: &str) -> bool {
        self.in_mesh
            .contains_key(&(namespace.to_owned(), name.to_owned()))
    }

    /// The first route whose proxy may pick the pods of the Service with these `facts`.
    pub fn bypass(&self, namespace: &str, name: &str, facts: &ServiceFacts) -> Option<Bypass> {
        let all = self
            .references
            .get(&(namespace.to_owned(), name.to_owned()))?;
        // An ALB's Ingress need not say what its targets are, but its binding does.
        let has_node_targets = all.iter().any(|it| it.has_node_targets);
        let takes_detour = |route: &Reference| {
            route.has_node_targets
                || (has_node_targets && route.proxy == Proxy::Named(ALB))
                || facts.detours.iter().any(|it| route.proxy.may_be(it))
        };
        let mut direct = all.iter().filter(|it| !takes_detour(it));
        let route = direct.find(|it| self.may_name(it, namespace, name))?;
        let phrase = format!("the {} {}/{}", route.kind, route.namespace, route.name);
        Some(Bypass::Route(printable(&phrase).into()))
    }

    /// A gateway sends nothing to a Service in another namespace without a grant there.
    fn may_name(&self, route: &Reference, namespace: &str, name: &str) -> bool {
        if route.namespace == namespace
            || !self.knows_grants
            || !routes::is_of_gateway_api(route.kind)
        {
            return true;
        }
        let from = (route.kind.to_owned(), route.namespace.clone());
        let to = Some(name.to_owned());
        let mut grants = self.grants.get(namespace).into_iter().flatten();
        grants.any(|it| it.from.contains(&from) && (it.to.contains(&None) || it.to.contains(&to)))
    }
}

#[cfg(test)]
mod tests;
