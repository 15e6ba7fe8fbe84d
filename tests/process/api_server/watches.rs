//! Paginated lists and watches for four resources.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::fmt::Write as _;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Instant;

use futures::StreamExt as _;
use futures::channel::mpsc::{UnboundedReceiver, UnboundedSender, unbounded};
use futures::future::BoxFuture;
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt as _, StreamBody};
use hyper::body::{Bytes, Frame};
use serde_json::{Value, json};

use super::{Answer, Fault, Server, lock, refusal, respond, status, with_body};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Resource {
    Nodes,
    Namespaces,
    Services,
    EndpointSlices,
}

impl Resource {
    pub const ALL: [Self; 4] = [
        Self::Nodes,
        Self::Namespaces,
        Self::Services,
        Self::EndpointSlices,
    ];

    /// The plural, which metrics and logs use too.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Nodes => "nodes",
            Self::Namespaces => "namespaces",
            Self::Services => "services",
            Self::EndpointSlices => "endpointslices",
        }
    }

    fn kind(self) -> &'static str {
        match self {
            Self::Nodes => "Node",
            Self::Namespaces => "Namespace",
            Self::Services => "Service",
            Self::EndpointSlices => "EndpointSlice",
        }
    }

    fn api_version(self) -> &'static str {
        match self {
            Self::Nodes | Self::Namespaces | Self::Services => "v1",
            Self::EndpointSlices => "discovery.k8s.io/v1",
        }
    }

    fn of_path(path: &str) -> Option<Self> {
        match path {
            "/api/v1/nodes" => Some(Self::Nodes),
            "/api/v1/namespaces" => Some(Self::Namespaces),
            "/api/v1/services" => Some(Self::Services),
            "/apis/discovery.k8s.io/v1/endpointslices" => Some(Self::EndpointSlices),
            _ => None,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Verb {
    List,
    /// A list of one object, which reads the server's revision.
    Revision,
    Watch,
}

/// A received request.
#[derive(Debug, Clone)]
pub struct Request {
    pub resource: Resource,
    pub verb: Verb,
    pub query: HashMap<String, String>,
    pub received: Instant,
}

impl Request {
    /// A query parameter, or `""`.
    pub fn parameter(&self, name: &str) -> &str {
        self.query.get(name).map_or("", String::as_str)
    }
}

/// A chunk of a watch response.
enum Chunk {
    Text(String),
    /// Drops the connection without ending the response.
    Cut,
}

/// The objects of a resource and their history.
#[derive(Default)]
struct Collection {
    objects: BTreeMap<String, Value>,
    /// Version and line of each event, oldest first.
    history: Vec<(u64, String)>,
    watches: Vec<UnboundedSender<Chunk>>,
    /// Faults for the next requests, in order.
    next: HashMap<Verb, VecDeque<Fault>>,
    /// The fault to use once `next` is empty.
    always: HashMap<Verb, Fault>,
}

impl Collection {
    fn send(&mut self, text: &str) {
        self.watches
            .retain(|watch| watch.unbounded_send(Chunk::Text(text.to_owned())).is_ok());
    }

    fn next_fault(&mut self, verb: Verb) -> Fault {
        let next = self.next.get_mut(&verb).and_then(VecDeque::pop_front);
        next.or_else(|| self.always.get(&verb).cloned())
            .unwrap_or(Fault::Nothing)
    }
}

#[derive(Default)]
struct State {
    version: u64,
    /// History before this version is gone.
    compacted: u64,
    collections: [Collection; Resource::ALL.len()],
    lists_begun: u64,
    /// Paginated lists in progress, keyed by the number in their continue token.
    snapshots: HashMap<u64, (u64, Arc<Vec<Value>>)>,
    requests: Vec<Request>,
}

impl State {
    fn collection(&mut self, resource: Resource) -> &mut Collection {
        &mut self.collections[resource as usize]
    }

    fn record(&mut self, resource: Resource, kind: &str, object: &Value) -> String {
        let line = event(resource, kind, object);
        let version = self.version;
        self.collection(resource)
            .history
            .push((version, line.clone()));
        line
    }

    /// Stores an object and returns its watch event line.
    fn store(&mut self, resource: Resource, mut object: Value) -> String {
        self.version += 1;
        object["metadata"]["resourceVersion"] = self.version.to_string().into();
        let name = full_name(&object);
        let before = self
            .collection(resource)
            .objects
            .insert(name, object.clone());
        let kind = if before.is_none() {
            "ADDED"
        } else {
            "MODIFIED"
        };
        self.record(resource, kind, &object)
    }
}

fn full_name(object: &Value) -> String {
    let metadata = &object["metadata"];
    let name = metadata["name"].as_str().expect("a name");
    match metadata["namespace"].as_str() {
        Some(namespace) => format!("{namespace}/{name}"),
        None => name.to_owned(),
    }
}

/// A watch event line, with `type` first. As on a real API server, objects have a `kind` in events but not in lists.
fn event(resource: Resource, kind: &str, object: &Value) -> String {
    let mut object = object.clone();
    object["kind"] = resource.kind().into();
    object["apiVersion"] = resource.api_version().into();
    format!("{{\"type\":\"{kind}\",\"object\":{object}}}\n")
}

/// Keeps its state across restarts.
pub struct ApiServer {
    server: Server,
    state: Arc<Mutex<State>>,
}

impl ApiServer {
    /// A stopped server.
    pub fn new() -> Self {
        let state = State {
            version: 100,
            ..State::default()
        };
        Self {
            server: Server::stopped(),
            state: Arc::new(Mutex::new(state)),
        }
    }

    pub fn port(&self) -> u16 {
        self.server.port.number()
    }

    pub fn start(&self) {
        self.start_with(|_| None);
    }

    /// `other` sees each request first, and may answer it.
    pub(super) fn start_with(
        &self,
        other: impl Fn(&hyper::Request<Bytes>) -> Option<BoxFuture<'static, Answer>>
        + Clone
        + Send
        + 'static,
    ) {
        let state = self.state.clone();
        self.server.start(move |request| {
            other(&request).unwrap_or_else(|| Box::pin(serve(state.clone(), request)))
        });
    }

    /// A stored object, by `namespace/name` or name.
    pub fn get(&self, resource: Resource, name: &str) -> Value {
        self.state().collection(resource).objects[name].clone()
    }

    /// Cuts open connections and refuses new ones.
    pub async fn stop(&self) {
        self.server.stop().await;
    }

    fn state(&self) -> MutexGuard<'_, State> {
        lock(&self.state)
    }

    /// Stores an object, but sends watchers `line` instead of its event.
    pub fn put_garbled(&self, resource: Resource, object: Value, line: &str) {
        let mut state = self.state();
        state.store(resource, object);
        state.collection(resource).send(line);
    }

    /// Stores an object without notifying watchers.
    pub fn put_silently(&self, resource: Resource, object: Value) {
        self.state().store(resource, object);
    }

    /// Creates or replaces an object.
    pub fn put(&self, resource: Resource, object: Value) {
        self.put_all(resource, vec![object]);
    }

    /// Stores objects and sends their events in one chunk.
    pub fn put_all(&self, resource: Resource, objects: Vec<Value>) {
        let mut state = self.state();
        let lines: String = objects
            .into_iter()
            .map(|object| state.store(resource, object))
            .collect();
        state.collection(resource).send(&lines);
    }

    /// Deletes an object by `namespace/name`, or name.
    pub fn delete(&self, resource: Resource, name: &str) {
        let mut state = self.state();
        state.version += 1;
        let version = state.version.to_string();
        let removed = state.collection(resource).objects.remove(name);
        let mut object = removed.expect("it is there");
        object["metadata"]["resourceVersion"] = version.into();
        let line = state.record(resource, "DELETED", &object);
        state.collection(resource).send(&line);
    }

    /// Drops the history, so that older versions get 410 Gone.
    pub fn compact(&self) {
        let mut state = self.state();
        state.version += 1;
        state.compacted = state.version;
        state.snapshots.clear();
    }

    /// Goes back to `version`, as after a restore of etcd. The later objects must all be new ones.
    pub fn restore(&self, version: u64) {
        let mut state = self.state();
        state.version = version;
        for collection in &mut state.collections {
            collection.objects.retain(|_, object| {
                let stored = object["metadata"]["resourceVersion"].as_str();
                stored.expect("a version").parse::<u64>().expect("a number") <= version
            });
            collection.history.retain(|(at, _)| *at <= version);
            collection.watches.clear();
        }
    }

    /// Sends a bookmark and returns its version.
    pub fn bookmark(&self, resource: Resource) -> u64 {
        let mut state = self.state();
        state.version += 1;
        let version = state.version;
        let object = json!({"metadata": {"resourceVersion": version.to_string(), "creationTimestamp": null}});
        let line = event(resource, "BOOKMARK", &object);
        state.collection(resource).send(&line);
        version
    }

    /// Sends an event of type ERROR.
    pub fn error_event(&self, resource: Resource, code: u16, reason: &str) {
        let line = format!(
            "{{\"type\":\"ERROR\",\"object\":{}}}\n",
            status(code, reason)
        );
        self.send(resource, &line);
    }

    /// Sends raw text to all watchers.
    pub fn send(&self, resource: Resource, text: &str) {
        self.state().collection(resource).send(text);
    }

    /// Ends watches as if they timed out.
    pub fn end_watches(&self, resource: Resource) {
        self.state().collection(resource).watches.clear();
    }

    /// Stores an object and cuts the connections in the middle of its event line.
    pub fn put_cut_short(&self, resource: Resource, object: Value) {
        let mut state = self.state();
        let line = state.store(resource, object);
        state.collection(resource).send(&line[..line.len() / 2]);
        for watch in state.collection(resource).watches.drain(..) {
            let _ = watch.unbounded_send(Chunk::Cut);
        }
    }

    /// Queues faults for the next requests.
    pub fn next(&self, resource: Resource, verb: Verb, faults: impl IntoIterator<Item = Fault>) {
        let mut state = self.state();
        let next = state.collection(resource).next.entry(verb).or_default();
        next.extend(faults);
    }

    /// Sets the fault for all requests without a queued one.
    pub fn always(&self, resource: Resource, verb: Verb, fault: Fault) {
        self.state().collection(resource).always.insert(verb, fault);
    }

    /// The requests so far.
    pub fn requests(&self, resource: Resource, verb: Verb) -> Vec<Request> {
        let state = self.state();
        let wanted = |request: &&Request| request.resource == resource && request.verb == verb;
        state.requests.iter().filter(wanted).cloned().collect()
    }

    /// How many watches of a resource are open.
    pub fn open_watches(&self, resource: Resource) -> usize {
        let mut state = self.state();
        let watches = &mut state.collection(resource).watches;
        watches.retain(|watch| !watch.is_closed());
        watches.len()
    }
}

async fn serve(state: Arc<Mutex<State>>, request: hyper::Request<Bytes>) -> Answer {
    let Some(resource) = Resource::of_path(request.uri().path()) else {
        return refusal(404, "NotFound");
    };
    let query: HashMap<String, String> = request
        .uri()
        .query()
        .unwrap_or_default()
        .split('&')
        .filter_map(|pair| pair.split_once('='))
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect();
    let watches = query
        .get("watch")
        .is_some_and(|watch| watch == "true" || watch == "1");
    let verb = if watches {
        Verb::Watch
    } else if query.get("limit").is_some_and(|limit| limit == "1") {
        Verb::Revision
    } else {
        Verb::List
    };
    let fault = {
        let mut state = lock(&state);
        state.requests.push(Request {
            resource,
            verb,
            query: query.clone(),
            received: Instant::now(),
        });
        state.collection(resource).next_fault(verb)
    };
    let handle = || match verb {
        Verb::List | Verb::Revision => list(&mut lock(&state), resource, &query),
        Verb::Watch => watch(&mut lock(&state), resource, &query),
    };
    fault.apply(handle).await
}

fn list(state: &mut State, resource: Resource, query: &HashMap<String, String>) -> Answer {
    let limit = query
        .get("limit")
        .and_then(|limit| limit.parse().ok())
        .unwrap_or(usize::MAX);
    let (number, from) = match query.get("continue") {
        None => {
            state.lists_begun += 1;
            let number = state.lists_begun;
            let objects = state
                .collection(resource)
                .objects
                .values()
                .cloned()
                .collect();
            state
                .snapshots
                .insert(number, (state.version, Arc::new(objects)));
            (number, 0)
        }
        Some(token) => {
            let (number, from) = token.split_once('-').expect("a token that was given out");
            (
                number.parse().expect("a number"),
                from.parse().expect("a number"),
            )
        }
    };
    let Some((version, objects)) = state.snapshots.get(&number).cloned() else {
        return refusal(410, "Expired");
    };
    let to = objects.len().min(from + limit.min(objects.len()));
    let token = if to < objects.len() {
        format!("{number}-{to}")
    } else {
        String::new()
    };
    let mut body = format!(
        "{{\"kind\":\"{}List\",\"apiVersion\":\"{}\",\"metadata\":{{\"resourceVersion\":\"{version}\",\"continue\":\"{token}\"}},\"items\":[",
        resource.kind(),
        resource.api_version()
    );
    for (i, object) in objects[from..to].iter().enumerate() {
        let comma = if i == 0 { "" } else { "," };
        write!(body, "{comma}{object}").expect("memory takes all writes");
    }
    body.push_str("]}");
    respond(200, body)
}

fn watch(state: &mut State, resource: Resource, query: &HashMap<String, String>) -> Answer {
    let from: u64 = query
        .get("resourceVersion")
        .and_then(|version| version.parse().ok())
        .expect("a version");
    let (sender, receiver) = unbounded();
    if from < state.compacted {
        let gone = format!(
            "{{\"type\":\"ERROR\",\"object\":{}}}\n",
            status(410, "Expired")
        );
        let _ = sender.unbounded_send(Chunk::Text(gone));
    } else {
        let collection = state.collection(resource);
        for (_, line) in collection
            .history
            .iter()
            .filter(|(version, _)| *version > from)
        {
            let _ = sender.unbounded_send(Chunk::Text(line.clone()));
        }
        collection.watches.push(sender);
    }
    with_body(200, chunks(receiver))
}

fn chunks(receiver: UnboundedReceiver<Chunk>) -> UnsyncBoxBody<Bytes, io::Error> {
    let frames = receiver.then(async |chunk| match chunk {
        Chunk::Text(text) => Ok(Frame::data(Bytes::from(text))),
        Chunk::Cut => {
            // hyper sends what it has buffered when the body is not ready.
            tokio::task::yield_now().await;
            Err(io::Error::other("cut, as scripted"))
        }
    });
    StreamBody::new(frames).boxed_unsync()
}
