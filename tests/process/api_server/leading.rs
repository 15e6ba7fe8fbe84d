//! All that a leader calls beyond lists and watches: the Lease, Events, patches of slices, the metrics API and pods.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use hyper::Request;
use hyper::body::Bytes;
use serde_json::{Value, json};
use zonewise_hints::webhook::probe::LABEL;

use super::lease::Store;
use super::watches::{ApiServer, Resource};
use super::{Answer, Fault, lock, refusal, respond};

/// Answers a list of PodMetrics in a namespace.
type Metrics = Box<dyn Fn(&str) -> Fault + Send>;

#[derive(Default)]
pub struct Calls {
    /// The namespace of each list of PodMetrics.
    pub metrics_lists: Vec<String>,
    /// The `namespace/name` of each pod that was read.
    pub pod_reads: Vec<String>,
    /// The answer for every pod. Without it, no pod exists.
    pub pod: Option<Fault>,
    /// How long the read of a pod takes.
    pub pod_delay: Duration,
    /// The answer to a list of the DaemonSets.
    pub daemon_sets: Option<Fault>,
    /// The answer to a list of the Ingresses. Without it, the cluster has none.
    pub ingresses: Option<Fault>,
    /// How often the Ingresses were listed.
    pub ingress_lists: usize,
    pub events: Vec<Value>,
    /// How many of the next patches fail.
    pub failing_patches: usize,
    /// The `namespace/name` of the slice in each dry run.
    pub probes: Vec<String>,
    /// The responses to the next dry runs.
    pub probe_faults: VecDeque<Fault>,
    /// The namespace whose dry runs succeed without the webhook's answer.
    pub skips_webhook_in: Option<&'static str>,
    /// The namespace in which reading pods is forbidden.
    pub forbids_pods_in: Option<&'static str>,
    metrics: Option<Metrics>,
}

/// It calls no webhook, so a patch changes no hint.
pub struct LeaderApi {
    pub objects: ApiServer,
    pub lease: Store,
    calls: Mutex<Calls>,
}

impl LeaderApi {
    pub fn start() -> Arc<Self> {
        let api = Arc::new(Self {
            objects: ApiServer::new(),
            lease: Store::default(),
            calls: Mutex::default(),
        });
        let weak = Arc::downgrade(&api);
        api.objects
            .start_with(move |request| weak.upgrade()?.answer(request));
        api
    }

    pub fn calls(&self) -> MutexGuard<'_, Calls> {
        lock(&self.calls)
    }

    /// Until this is called, the metrics API is absent.
    pub fn set_metrics(&self, answer: impl Fn(&str) -> Fault + Send + 'static) {
        self.calls().metrics = Some(Box::new(answer));
    }

    fn answer(&self, request: &Request<Bytes>) -> Option<BoxFuture<'static, Answer>> {
        let path: Vec<&str> = request.uri().path().split('/').collect();
        let sent: Value = serde_json::from_slice(request.body()).unwrap_or_default();
        let answer = match path[2..] {
            ["metrics.k8s.io", "v1beta1", "namespaces", namespace, "pods"] => {
                let mut calls = self.calls();
                calls.metrics_lists.push(namespace.to_owned());
                let fault = calls.metrics.as_ref()?(namespace);
                return Some(fault.apply(|| refusal(404, "NotFound")).boxed());
            }
            ["v1", "namespaces", namespace, "pods", name] => {
                let mut calls = self.calls();
                calls.pod_reads.push(format!("{namespace}/{name}"));
                let mut fault = calls.pod.clone()?;
                if calls.forbids_pods_in == Some(namespace) {
                    fault = Fault::status(403, "Forbidden");
                }
                let delay = tokio::time::sleep(calls.pod_delay);
                let answer = delay.then(|()| fault.apply(|| refusal(404, "NotFound")));
                return Some(answer.boxed());
            }
            ["apps", "v1", "daemonsets"] => {
                let fault = self.calls().daemon_sets.clone()?;
                return Some(fault.apply(|| refusal(404, "NotFound")).boxed());
            }
            ["networking.k8s.io", "v1", "ingresses"] => {
                self.calls().ingress_lists += 1;
                let fault = self.calls().ingresses.clone()?;
                return Some(fault.apply(|| refusal(404, "NotFound")).boxed());
            }
            ["coordination.k8s.io", ..] => self.lease.answer(request.method(), request.body()),
            ["events.k8s.io", ..] => {
                self.calls().events.push(sent.clone());
                respond(201, sent.to_string())
            }
            [.., namespace, "endpointslices", name] => {
                let query = request.uri().query().unwrap_or_default();
                if query.contains("dryRun=All") {
                    return Some(self.probe(namespace, name, &sent));
                }
                self.patch(&format!("{namespace}/{name}"), &sent)
            }
            _ => return None,
        };
        Some(std::future::ready(answer).boxed())
    }

    /// The answer is that of a 0.1.7 replica, as it can be during an upgrade.
    fn probe(&self, namespace: &str, name: &str, patch: &Value) -> BoxFuture<'static, Answer> {
        let mut calls = self.calls();
        calls.probes.push(format!("{namespace}/{name}"));
        let mut answer = respond(200, patch.to_string());
        if calls.skips_webhook_in != Some(namespace) {
            let nonce = patch["metadata"]["labels"][LABEL].as_str().unwrap();
            let warning = format!("299 - \"zonewise 0.1.7 (old) answered check {nonce}\"");
            answer
                .headers_mut()
                .insert("warning", warning.parse().unwrap());
        }
        let fault = calls.probe_faults.pop_front().unwrap_or(Fault::Nothing);
        fault.apply(|| answer).boxed()
    }

    fn patch(&self, name: &str, patch: &Value) -> Answer {
        let mut calls = self.calls();
        if let Some(left) = calls.failing_patches.checked_sub(1) {
            calls.failing_patches = left;
            return refusal(500, "InternalError");
        }
        let get = || self.objects.get(Resource::EndpointSlices, name);
        if *patch != json!({}) {
            let mut slice = get();
            json_patch::merge(&mut slice, patch);
            self.objects.put(Resource::EndpointSlices, slice);
        }
        respond(200, get().to_string())
    }
}
