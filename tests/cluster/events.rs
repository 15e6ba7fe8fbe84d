//! Events on a real API server, posted with only the documented permissions.

mod stored;

use std::sync::Arc;
use std::time::Duration;

use futures::future::LocalBoxFuture;
use k8s_openapi::api::core::v1::{Event as CoreEvent, Namespace, Service};
use k8s_openapi::api::events::v1::Event;
use k8s_openapi::api::rbac::v1::{ClusterRole, ClusterRoleBinding};
use kube::Client;
use kube::api::{Api, ListParams, PostParams};
use serde_json::json;
use zonewise_server::controller::events::{CONTROLLER, Subject};

use crate::support::leader::{self, Leader};
use crate::support::objects::{from_json, no_selector, service};
use crate::support::plane::Plane;

struct Cluster {
    admin: Client,
    zonewise: Client,
    name: String,
    plane: Arc<Plane>,
}

impl Cluster {
    /// Uses the shared control plane, with a user named after the test.
    async fn start(name: &str) -> Self {
        let plane = Plane::shared().await;
        let user = format!("system:serviceaccount:zonewise:{name}");
        let config = plane.config_as(&user, &[]).await;
        let cluster = Self {
            admin: plane.client.clone(),
            zonewise: Client::try_from(config).expect("the kubeconfig makes a client"),
            name: name.to_owned(),
            plane,
        };
        cluster.permit(&user).await;
        cluster
    }

    async fn permit(&self, user: &str) {
        let role: ClusterRole = from_json(json!({
            "metadata": {"name": self.name},
            "rules": [{"apiGroups": ["events.k8s.io"], "resources": ["events"], "verbs": ["create"]}],
        }));
        let binding: ClusterRoleBinding = from_json(json!({
            "metadata": {"name": self.name},
            "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": self.name},
            "subjects": [{"kind": "User", "apiGroup": "rbac.authorization.k8s.io", "name": user}],
        }));
        let parameters = PostParams::default();
        let roles = Api::all(self.admin.clone());
        roles.create(&parameters, &role).await.expect("a role");
        let bindings = Api::all(self.admin.clone());
        let bound = bindings.create(&parameters, &binding).await;
        bound.expect("a binding");
        let request = json!({"verb": "create", "group": "events.k8s.io", "resource": "events"});
        self.plane.until_allowed(user, request).await;
    }

    async fn namespace(&self, name: &str) {
        let namespace: Namespace = from_json(json!({"metadata": {"name": name}}));
        let namespaces = Api::all(self.admin.clone());
        let created = namespaces.create(&PostParams::default(), &namespace).await;
        created.expect("a namespace");
    }

    async fn service(&self, namespace: &str, name: &str) -> Subject {
        let service = service(name, &[no_selector()]);
        let services: Api<Service> = Api::namespaced(self.admin.clone(), namespace);
        let created = services.create(&PostParams::default(), &service).await;
        let uid = created.expect("a Service").metadata.uid;
        leader::service(namespace, name, &uid.expect("a stored object has a uid"))
    }

    /// Finds Events as `kubectl describe` does. Returns type, reason, source and message.
    async fn described(&self, object: [&str; 4]) -> Vec<[String; 4]> {
        let [kind, namespace, name, uid] = object;
        let events: Api<CoreEvent> = match namespace {
            "" => Api::all(self.admin.clone()),
            namespace => Api::namespaced(self.admin.clone(), namespace),
        };
        let selector = format!(
            "involvedObject.name={name},involvedObject.namespace={namespace},involvedObject.kind={kind},\
             involvedObject.uid={uid}"
        );
        let found = events.list(&ListParams::default().fields(&selector)).await;
        let mut found = found.expect("Events are listed").items;
        found.retain(|event| event.reporting_component.as_deref() == Some(CONTROLLER));
        found.sort_by_key(|event| event.event_time.as_ref().map(|at| at.0));
        let shown = |event: CoreEvent| {
            [
                event.type_,
                event.reason,
                event.reporting_component,
                event.message,
            ]
            .map(Option::unwrap_or_default)
        };
        found.into_iter().map(shown).collect()
    }

    async fn described_service(&self, service: &Subject) -> Vec<[String; 4]> {
        let Subject::Service {
            namespace,
            name,
            uid,
            ..
        } = service
        else {
            panic!("it is a Service");
        };
        self.described(["Service", namespace, name, uid]).await
    }

    /// zonewise's Events in a namespace.
    async fn events(&self, namespace: &str) -> Vec<Event> {
        let events: Api<Event> = Api::namespaced(self.admin.clone(), namespace);
        let ours = ListParams::default().fields(&format!("reportingController={CONTROLLER}"));
        events.list(&ours).await.expect("Events are listed").items
    }

    fn leader(&self) -> Leader {
        Leader::begin(self.zonewise.clone(), Duration::ZERO)
    }
}

tests![run_test:
    stored::describe_shows_transitions,
    stored::a_second_replica_finds_events_that_exist,
    stored::the_longest_names_and_notes_are_stored,
    stored::deleted_namespaces_are_skipped,
];

fn run_test(name: &str, test: for<'a> fn(&'a Cluster) -> LocalBoxFuture<'a, ()>) {
    crate::run(async { test(&Cluster::start(&crate::namespace_of(name)).await).await });
}
