//! A fake API server for Events.

use std::collections::{BTreeMap, VecDeque};
use std::convert::Infallible;
use std::sync::{Arc, Mutex, MutexGuard};

use http_body_util::BodyExt as _;
use hyper::{Method, Request};
use kube::Client;
use kube::client::Body;
use serde_json::Value;

use super::{Answer, Fault, lock, refusal, respond};

#[derive(Debug, Default)]
struct State {
    events: BTreeMap<String, Value>,
    faults: VecDeque<Fault>,
    creates: Vec<String>,
}

/// Clones share their state.
#[derive(Debug, Clone, Default)]
pub struct EventServer(Arc<Mutex<State>>);

impl EventServer {
    /// An in-process client.
    pub fn client(&self) -> Client {
        let server = self.clone();
        let service = tower::service_fn(move |request: Request<Body>| {
            let server = server.clone();
            async move { Ok::<_, Infallible>(server.answer(request).await) }
        });
        Client::new(service, "default")
    }

    /// Queues faults for the next requests.
    pub fn fail(&self, faults: impl IntoIterator<Item = Fault>) {
        self.state().faults.extend(faults);
    }

    /// The Event names of all create requests.
    pub fn creates(&self) -> Vec<String> {
        self.state().creates.clone()
    }

    /// `kind/name` of each stored Event's object, ordered by event time.
    pub fn stored(&self) -> Vec<String> {
        let mut events: Vec<Value> = self.state().events.values().cloned().collect();
        events.sort_by_key(|event| text(&event["eventTime"]));
        let about = |event: &Value| {
            let object = &event["regarding"];
            format!("{}/{}", text(&object["kind"]), text(&object["name"]))
        };
        events.iter().map(about).collect()
    }

    async fn answer(&self, request: Request<Body>) -> Answer {
        let (head, body) = request.into_parts();
        assert_eq!(head.method, Method::POST, "nothing else is permitted");
        let body = body.collect().await.expect("a body comes whole").to_bytes();
        let event: Value = serde_json::from_slice(&body).expect("an Event is JSON");
        let name = text(&event["metadata"]["name"]);
        let fault = {
            let mut state = self.state();
            state.creates.push(name.clone());
            state.faults.pop_front().unwrap_or(Fault::Nothing)
        };
        fault.apply(|| self.create(name, &event)).await
    }

    fn create(&self, name: String, event: &Value) -> Answer {
        let mut state = self.state();
        if state.events.contains_key(&name) {
            return refusal(409, "AlreadyExists");
        }
        state.events.insert(name, event.clone());
        respond(201, event.to_string())
    }

    fn state(&self) -> MutexGuard<'_, State> {
        lock(&self.0)
    }
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}
