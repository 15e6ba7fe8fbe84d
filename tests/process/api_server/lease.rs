//! One Lease, with network links that fail independently.

use std::io;
use std::sync::{Arc, Mutex, MutexGuard};

use http_body_util::BodyExt as _;
use hyper::{Method, Request};
use kube::client::Body;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::{Answer, Fault, lock, refusal, respond};

#[derive(Debug, Clone, Default)]
pub struct Store(Arc<Mutex<Stored>>);

#[derive(Debug, Default)]
struct Stored {
    lease: Option<Value>,
    version: u64,
    made: u64,
    reads: usize,
    writes: usize,
    spec_written_at: Option<Instant>,
    refuses_updates: bool,
}

impl Store {
    fn lock(&self) -> MutexGuard<'_, Stored> {
        lock(&self.0)
    }

    pub fn lease(&self) -> Option<Value> {
        self.lock().lease.clone()
    }

    /// The Lease's holder, or `""`.
    pub fn holder(&self) -> String {
        let lease = self.lease().unwrap_or_default();
        let holder = lease["spec"]["holderIdentity"].as_str();
        holder.unwrap_or_default().to_owned()
    }

    /// The number of reads by candidates. Each attempt to acquire or renew begins with one.
    pub fn reads(&self) -> usize {
        self.lock().reads
    }

    /// The number of successful writes by candidates.
    pub fn writes(&self) -> usize {
        self.lock().writes
    }

    /// When a candidate or [`Self::write`] last wrote the spec, on tokio's clock.
    pub fn spec_written_at(&self) -> Instant {
        self.lock().spec_written_at.expect("a Lease")
    }

    /// Answers every update with a conflict, as if another client kept writing the Lease.
    pub fn refuse_updates(&self) {
        self.lock().refuses_updates = true;
    }

    /// Deletes the Lease and returns whether it existed.
    pub fn delete(&self) -> bool {
        self.lock().lease.take().is_some()
    }

    /// Overwrites the spec.
    pub fn write(&self, spec: &Value) {
        let mut stored = self.lock();
        stored.spec_written_at = Some(Instant::now());
        if let Some(mut lease) = stored.lease.clone() {
            lease["spec"] = spec.clone();
            stored.replace(lease);
        } else {
            stored.make(json!({"metadata": {"name": "zonewise"}, "spec": spec}));
        }
    }

    /// Puts this annotation on the Lease.
    pub fn annotate(&self, value: &str) {
        let mut stored = self.lock();
        let mut lease = stored.lease.clone().expect("a Lease");
        lease["metadata"]["annotations"] = json!({"note": value});
        stored.replace(lease);
    }

    pub(super) fn answer(&self, method: &Method, body: &[u8]) -> Answer {
        let mut stored = self.lock();
        let sent: Value = serde_json::from_slice(body).unwrap_or_default();
        let there = stored.lease.clone();
        let result = match (method.as_str(), there) {
            ("GET", Some(lease)) => Ok(lease),
            ("POST", Some(_)) => Err((409, "AlreadyExists")),
            ("POST", None) => Ok(stored.make(sent)),
            ("PUT", Some(lease)) if stored.refuses_updates || version(&lease) != version(&sent) => {
                Err((409, "Conflict"))
            }
            ("PUT", Some(_)) => Ok(stored.replace(sent)),
            ("GET" | "PUT", None) => Err((404, "NotFound")),
            _ => Err((405, "MethodNotAllowed")),
        };

        if method == Method::GET {
            stored.reads += 1;
        } else if result.is_ok() {
            stored.writes += 1;
            stored.spec_written_at = Some(Instant::now());
        }
        match result {
            Ok(lease) => respond(200, lease.to_string()),
            Err((code, reason)) => refusal(code, reason),
        }
    }
}

impl Stored {
    fn make(&mut self, mut lease: Value) -> Value {
        self.made += 1;
        lease["metadata"]["uid"] = json!(format!("uid-{}", self.made));
        self.replace(lease)
    }

    fn replace(&mut self, mut lease: Value) -> Value {
        self.version += 1;
        lease["metadata"]["resourceVersion"] = json!(self.version.to_string());
        self.lease = Some(lease.clone());
        lease
    }
}

/// Includes the uid, which API servers also compare.
fn version(lease: &Value) -> (String, String) {
    let field = |name: &str| lease["metadata"][name].as_str().unwrap_or("-").to_owned();
    (field("uid"), field("resourceVersion"))
}

/// A link to the store that can fail. It has no socket, because a paused clock jumps ahead while a task waits for one.
#[derive(Debug, Clone)]
pub struct Link {
    store: Store,
    fault: Arc<Mutex<Fault>>,
}

impl Link {
    /// A working link.
    pub fn to(store: &Store) -> Self {
        Self {
            store: store.clone(),
            fault: Arc::new(Mutex::new(Fault::Nothing)),
        }
    }

    /// A client whose requests take this link.
    pub fn client(&self) -> kube::Client {
        let link = self.clone();
        let service = tower::service_fn(move |request| link.clone().answer(request));
        kube::Client::new(service, "default")
    }

    /// Sets the fault for all later requests.
    pub fn set(&self, fault: Fault) {
        *lock(&self.fault) = fault;
    }

    async fn answer(self, request: Request<Body>) -> io::Result<Answer> {
        let (head, body) = request.into_parts();
        let body = body.collect().await.expect("a whole body").to_bytes();

        let fault = lock(&self.fault).clone();
        if matches!(fault, Fault::Refuse) {
            return Err(io::ErrorKind::ConnectionRefused.into());
        }
        Ok(fault.apply(|| self.store.answer(&head.method, &body)).await)
    }
}
