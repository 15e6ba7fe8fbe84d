//! What `explain` says if it may not read all that the installation does.

use serde_json::{Value, json};

use super::net_state::{running, with_objects};
use super::{DEPLOYMENTS, record, run};
use crate::api_server::Fault;
use crate::api_server::fixed::FixedServer;
use crate::binary::{stderr, stdout};
use crate::builders::{Build as _, service};
use crate::explain::net_state::{LENT, objects, with_need};

const INGRESSES: &str = "/apis/networking.k8s.io/v1/ingresses";
const LOCAL: &[(&str, u32)] = &[("a", 200), ("b", 200), ("c", 200)];

async fn explain(server: FixedServer, objects: &[Value], flags: &str) -> Value {
    let server = with_objects(server, objects);
    record(
        &run(server, &format!("explain -A -ojson{flags}")).await,
        "web",
    )
}

fn groups() -> Value {
    json!({"groups": [{"name": "networking.k8s.io",
        "versions": [{"groupVersion": "networking.k8s.io/v1", "version": "v1"}]}]})
}

fn forbidden() -> Fault {
    Fault::status(403, "Forbidden")
}

/// A Service without settings and hints, with two quiet pods in each zone.
fn unhinted() -> Vec<Value> {
    let mut objects = objects(&[
        ("a", 200),
        ("a", 200),
        ("b", 200),
        ("b", 200),
        ("c", 200),
        ("c", 200),
    ]);
    objects[0] = service("web").annotated("zonewise.dev/cpu-capacity", "1");
    for endpoint in objects[1]["endpoints"].as_array_mut().unwrap() {
        endpoint["hints"] = Value::Null;
    }
    objects
}

fn with_overlap(mut objects: Vec<Value>) -> Vec<Value> {
    let web = service("web").annotated("zonewise.dev/cpu-capacity", "1");
    objects[0] = web.mode("zonewise.dev/Overlap");
    objects
}

#[tokio::test]
async fn without_the_settings_the_defaults_of_the_chart_explain_the_hints() {
    let mut starting = with_overlap(objects(LOCAL));
    for endpoint in starting[1]["endpoints"].as_array_mut().unwrap() {
        *endpoint = endpoint.take().hinted(["a", "b", "c"]);
    }
    starting[1] = starting[1].take().annotations(&json!({
        "zonewise.dev/weights": "2026-01-01T00:00:00Z a=33.33,b=33.33,c=33.33",
        "zonewise.dev/tuning": "2026-01-01T00:00:00Z spread=100,cause=start",
    }));
    let mut borrowing = with_need(objects(LENT));
    borrowing[0] = borrowing[0]
        .take()
        .annotated("zonewise.dev/safety-net", Value::Null);

    for (objects, other_setting) in [
        (starting, " --weights-from=capacity"),
        (borrowing, " --safety-net=false"),
    ] {
        let server = || FixedServer::new().with_fault(DEPLOYMENTS, forbidden());
        let web = explain(server(), &objects, "").await;
        assert_eq!(web["drifted"], false, "{web}");
        let web = explain(server(), &objects, other_setting).await;
        assert_eq!(web["drifted"], true, "{web}");
    }
}

#[tokio::test]
async fn all_is_well_only_if_the_routes_could_be_read() {
    let objects = with_overlap(objects(LOCAL));
    let server = || running(1, &[]).with("/apis", &groups());
    for (server, is_well) in [
        (server().with_list(INGRESSES, &[]), true),
        (server().with_fault(INGRESSES, forbidden()), false),
        (
            server().with_fault(INGRESSES, Fault::status(500, "InternalError")),
            false,
        ),
    ] {
        let verdict = explain(server, &objects, "").await["verdict"].take();
        assert_eq!(verdict["state"], "Healthy", "{verdict}");
        assert_eq!(verdict["message"] == "All is well.", is_well, "{verdict}");
    }
}

#[tokio::test]
async fn all_is_not_well_while_a_service_waits_for_its_place() {
    let objects = unhinted();
    let web = explain(running(1, &["--weights-from=load"]), &objects, "").await;
    assert_eq!(web["category"], "Skipped", "{web}");
    let message = web["verdict"]["message"].as_str().unwrap();
    assert!(message.contains("until the leader picks it"), "{message}");
}

#[tokio::test]
async fn without_the_routes_the_skip_of_the_leader_holds() {
    let mut objects = unhinted();
    objects[1] = objects[1].take().annotations(&json!({
        "zonewise.dev/weights": "2026-01-01T00:00:00Z",
        "zonewise.dev/tuning": "2026-01-01T00:00:00Z skip=RouteBackend",
    }));
    let server = || {
        let server = running(1, &["--weights-from=load"]).with("/apis", &groups());
        with_objects(server.with_fault(INGRESSES, forbidden()), &objects)
    };
    let advice = run(server(), "recommend -ojson").await;
    assert!(
        stdout(&advice).contains("may not list"),
        "{}",
        stdout(&advice)
    );
    let web = record(&advice, "web");
    assert_eq!(web["action"], "None", "{web}");
    let list = run(server(), "explain -A").await;
    assert!(stderr(&list).contains("Ingresses"), "{}", stderr(&list));
}
