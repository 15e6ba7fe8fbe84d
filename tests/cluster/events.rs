//! Events on a real API server, posted with only the documented permissions.

mod stored;

use std::sync::Arc;
use std::time::Duration;

use futures::future::LocalBoxFuture;
use k8s_openapi::api::core::v1::Event as CoreEvent;
use k8s_openapi::api::events::v1::Event;
use kube::Client;
use kube::api::{Api, ListParams};
use serde_json::json;
use zonewise_server::controller::events::{CONTROLLER, Subject};

use crate::support::leader::{self, Leader};
use crate::support::namespaced::create_namespace;
use crate::support::objects::{no_selector, service};
use crate::support::plane::Plane;

struct Cluster {
    admin: Client,
    zonewise: Client,
    plane: Arc<Plane>,
}

impl Cluster {
    /// Uses the shared control plane, with a user named after the test.
    async fn start(name: &str) -> Self {
        let plane = Plane::shared().await;
        let user = format!("system:serviceaccount:zonewise:{name}");
        let rules =
            json!([{"apiGroups": ["events.k8s.io"], "resources": ["events"], "verbs": ["create"]}]);
        plane.grant(&user, None, name, &rules).await;
        let config = plane.config_as(&user, &[]).await;
        Self {
            admin: plane.client.clone(),
            zonewise: Client::try_from(config).expect("the kubeconfig makes a client"),
            plane,
        }
    }

    /// Creates a namespace with a Service.
    async fn service(&self, namespace: &str, name: &str) -> Subject {
        let ns = create_namespace(&self.admin, namespace, json!({})).await;
        let uid = ns
            .create(&service(name, &[no_selector()]))
            .await
            .metadata
            .uid;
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
