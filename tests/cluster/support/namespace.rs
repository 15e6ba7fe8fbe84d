//! One test's namespace, with steps that wait for the replica of its environment.

use std::ops::Deref;
use std::time::{Duration, Instant};

use k8s_openapi::api::apps::v1::{Deployment, ReplicaSet};
use k8s_openapi::api::core::v1::{Pod, Service};
use k8s_openapi::api::discovery::v1::{Endpoint, EndpointSlice};
use kube::api::{DeleteParams, ListParams};
use serde::Deserialize;
use serde_json::json;

use super::endpoint::With as _;
use super::env::{ENV_LABEL, TestEnv, say};
use super::namespaced::{Namespaced, create_all, create_namespace};
use super::objects::{mode, no_selector, pod, service, slice};
use super::slices;
use super::wait::{MAX_WAIT, eventually, pause_after};

/// A log line about a changed decision.
#[derive(Debug, Clone, Deserialize)]
pub struct LoggedDecision {
    /// `namespace/name` of the Service.
    pub service: String,
    /// `IPv4` or `IPv6`.
    pub address_type: String,
    pub decision: String,
    /// Empty if the decision is `Hints`.
    pub reason: String,
    pub message: String,
}

/// A namespace, and the position in zonewise's log where the test started.
pub struct TestNamespace<'w> {
    pub env: &'w TestEnv,
    ns: Namespaced,
    mark: usize,
}

impl Deref for TestNamespace<'_> {
    type Target = Namespaced;

    fn deref(&self) -> &Namespaced {
        &self.ns
    }
}

impl<'w> TestNamespace<'w> {
    /// Creates the namespace.
    pub async fn begin(env: &'w TestEnv, namespace: &str) -> Self {
        Self {
            env,
            ns: create_namespace(&env.client, namespace, json!({ENV_LABEL: env.name})).await,
            mark: env.replica.log_mark(),
        }
    }

    /// Creates a Service and waits until zonewise has cached it. Otherwise its first slice could arrive earlier.
    pub async fn service(&self, service: &Service) {
        self.create(service).await;
        let name = service.metadata.name.as_deref().unwrap_or_default();
        let probe = slice("probe", name, &[], &[]);
        let unknown = || self.env.replica.admissions(&[("reason", "UnknownService")]);
        eventually(&format!("zonewise knows Service {name}"), async || {
            let before = unknown();
            self.dry_run(&probe).await;
            if unknown() > before {
                Err("it does not".into())
            } else {
                Ok(())
            }
        })
        .await;
    }

    /// Creates an Auto Service that selects the pods of the app `name`.
    pub async fn auto(&self, name: &str) {
        self.service(&service(name, &[mode("Auto")])).await;
    }

    /// Creates an Auto Service without a selector, for hand-written slices.
    pub async fn auto_by_hand(&self, name: &str) {
        self.service(&service(name, &[mode("Auto"), no_selector()]))
            .await;
    }

    /// Creates a slice and returns the stored version.
    pub async fn write(&self, name: &str, service: &str, endpoints: &[Endpoint]) -> EndpointSlice {
        self.create_slice(&slice(name, service, endpoints, &[]))
            .await
    }

    /// Waits until zonewise has cached a slice whose first endpoint is ready and has a zone. The probe is a duplicate
    /// without a zone, which gets a hint only once the original is cached.
    pub async fn is_known(&self, known: &EndpointSlice, service: &str) {
        let mut copy = known.endpoints[0].clone();
        copy.zone = None;
        copy.hints = None;
        copy.conditions.get_or_insert_default().terminating = Some(true);
        let probe = slice("probe", service, &[copy], &[]);
        let name = slices::name_of(known);
        eventually(&format!("zonewise knows slice {name}"), async || {
            let answered = self.dry_run(&probe).await;
            let is_hinted = |endpoint| !slices::zone_hints(endpoint).is_empty();
            if answered.endpoints.iter().all(is_hinted) {
                Ok(())
            } else {
                Err("a copy of it has no hint".into())
            }
        })
        .await;
    }

    /// Creates the given number of pods on each node, and waits until they run.
    pub async fn pods(&self, app: &str, nodes: &[(&str, usize)]) {
        self.pods_listening_on(8080, app, nodes).await;
    }

    /// Like [`Self::pods`], with a custom port.
    pub async fn pods_listening_on(&self, port: u16, app: &str, nodes: &[(&str, usize)]) {
        // Hints that stay within the keep margins depend on the order in which pods arrive. So each node gets one pod first.
        let first = nodes.iter().filter(|(_, count)| *count > 0);
        let first: Vec<Pod> = first.map(|(node, _)| pod(app, node, port)).collect();
        create_all(&self.api(), &first).await;
        self.pods_run(app).await;
        let others = |&(node, count): &(&str, usize)| {
            let (app, node) = (app.to_owned(), node.to_owned());
            (1..count).map(move |_| pod(&app, &node, port))
        };
        let others: Vec<Pod> = nodes.iter().flat_map(others).collect();
        create_all(&self.api(), &others).await;
        self.pods_run(app).await;
    }

    /// KWOK gives a pod its address and makes it ready in one write.
    async fn pods_run(&self, app: &str) {
        eventually("the pods have addresses", async || {
            let of_app = ListParams::default().labels(&format!("app={app}"));
            let pods = self.api::<Pod>().list(&of_app).await;
            let pods = pods.map_err(|error| error.to_string())?.items;
            let has_address = |pod: &&Pod| pod.status.as_ref().is_some_and(|s| s.pod_ip.is_some());
            let left = pods.len() - pods.iter().filter(has_address).count();
            (left == 0)
                .then_some(())
                .ok_or_else(|| format!("{left} have none"))
        })
        .await;
    }

    /// Deletes all pods and their owners, and waits until they are gone. Controllers would log errors forever about a
    /// pod whose node is deleted.
    pub async fn delete_pods(&self) {
        let (everything, now) = (ListParams::default(), DeleteParams::default());
        let pods = self.api::<Pod>();
        self.api::<Deployment>()
            .delete_collection(&now, &everything)
            .await
            .expect("the Deployments are deleted");
        self.api::<ReplicaSet>()
            .delete_collection(&now, &everything)
            .await
            .expect("the ReplicaSets are deleted");
        eventually("the pods are gone", async || {
            pods.delete_collection(&now, &everything)
                .await
                .map_err(|error| error.to_string())?;
            let left = pods
                .list(&everything)
                .await
                .map_err(|error| error.to_string())?
                .items
                .len();
            if left == 0 {
                Ok(())
            } else {
                Err(format!("{left} are left"))
            }
        })
        .await;
    }

    /// Polls the slices of a Service until `holds` holds.
    pub async fn slices_once(
        &self,
        service: &str,
        what: &str,
        holds: impl Fn(&[EndpointSlice]) -> bool,
    ) -> Vec<EndpointSlice> {
        let found = self.slices_once_within(MAX_WAIT, service, holds).await;
        found.unwrap_or_else(|slices| {
            panic!(
                "slices of {service}: {what}: they are\n{}",
                slices::describe(&slices)
            )
        })
    }

    /// Like [`Self::slices_once`], but returns the current slices as `Err` after `limit`.
    pub async fn slices_once_within(
        &self,
        limit: Duration,
        service: &str,
        holds: impl Fn(&[EndpointSlice]) -> bool,
    ) -> Result<Vec<EndpointSlice>, Vec<EndpointSlice>> {
        let started = Instant::now();
        loop {
            let slices = self.slices(service).await;
            if holds(&slices) {
                return Ok(slices);
            }
            if started.elapsed() > limit {
                return Err(slices);
            }
            tokio::time::sleep(pause_after(started.elapsed())).await;
        }
    }

    /// Polls the slices of a Service until `count` endpoints are ready. Does not wait for hints: they must arrive in
    /// the same write.
    pub async fn slices_with_ready(&self, service: &str, count: usize) -> Vec<EndpointSlice> {
        self.slices_once(service, &format!("{count} ready"), |slices| {
            slices::ready_count(slices) == count
        })
        .await
    }

    /// Rewrites each slice of a Service with all hints set to `zone` or removed, and returns the stored slices. The
    /// built-in controller is not involved, so any other hints come from zonewise.
    pub async fn rewrite(&self, service: &str, zone: Option<&str>) -> Vec<EndpointSlice> {
        let mut written = Vec::new();
        for slice in self.slices(service).await {
            let endpoints = slice.endpoints.iter().cloned();
            let endpoints: Vec<Endpoint> = endpoints.map(|e| e.hinted_only(zone)).collect();
            let patch = json!({"endpoints": endpoints});
            written.push(self.patch(slices::name_of(&slice), &patch).await);
        }
        written
    }

    /// Resubmits a slice with an empty merge patch.
    pub async fn resubmit(&self, slice: &EndpointSlice) -> EndpointSlice {
        self.patch(slices::name_of(slice), &json!({})).await
    }

    /// Resubmits all slices of a Service until `check` accepts them. One round may not be enough, because zonewise's
    /// cache can lag behind recent writes.
    pub async fn resubmit_until<T>(
        &self,
        service: &str,
        what: &str,
        check: impl Fn(&[EndpointSlice]) -> Result<T, String>,
    ) -> Vec<EndpointSlice> {
        let mut rounds = 0;
        let slices = eventually(
            &format!("slices of {service}, touched: {what}"),
            async || {
                rounds += 1;
                let mut touched = Vec::new();
                for slice in self.slices(service).await {
                    touched.push(self.resubmit(&slice).await);
                }
                match check(&touched) {
                    Ok(_) => Ok(touched),
                    Err(fault) => Err(format!("{fault}; they are\n{}", slices::describe(&touched))),
                }
            },
        )
        .await;
        if rounds > 1 {
            say(&format!(
                "         {what}: after {rounds} rounds of empty patches"
            ));
        }
        slices
    }

    /// Changes a dummy annotation to make the EndpointSlice controller sync the Service.
    pub async fn nudge_service(&self, name: &str, value: usize) {
        let nudge =
            json!({"metadata": {"annotations": {"zonewise.test/nudge": value.to_string()}}});
        self.patch::<Service>(name, &nudge).await;
    }

    /// Waits until this decision is logged for the Service's IPv4 slices. Returns the last such line.
    pub async fn logged(&self, service: &str, decision: &str, reason: &str) -> LoggedDecision {
        self.logged_of_type(service, "IPv4", decision, reason).await
    }

    /// Like [`Self::logged`], for any address type.
    pub async fn logged_of_type(
        &self,
        service: &str,
        address_type: &str,
        decision: &str,
        reason: &str,
    ) -> LoggedDecision {
        let service = format!("{}/{service}", self.namespace);
        eventually(
            &format!("the log has {decision} {reason} for {service}"),
            async || {
                let lines = self.env.replica.log_lines().split_off(self.mark);
                let lines = lines
                    .iter()
                    .filter_map(|line| serde_json::from_str(line).ok());
                let lines: Vec<LoggedDecision> = lines.collect();
                let ours = lines
                    .iter()
                    .filter(|line| line.service == service && line.address_type == address_type);
                let found = ours
                    .clone()
                    .rfind(|line| line.decision == decision && line.reason == reason);
                found
                    .cloned()
                    .ok_or_else(|| format!("it has {:?}", ours.collect::<Vec<_>>()))
            },
        )
        .await
    }

    /// How often zonewise answered with this decision and reason.
    #[must_use]
    pub fn answers(&self, decision: &str, reason: &str) -> f64 {
        self.env
            .replica
            .admissions(&[("decision", decision), ("reason", reason)])
    }

    /// Diagnostics for a failure: slices, metrics and the end of the log.
    pub async fn report(&self) -> String {
        let slices = self
            .api::<EndpointSlice>()
            .list(&ListParams::default())
            .await;
        let slices = slices.map_or_else(
            |error| error.to_string(),
            |list| slices::describe(&list.items),
        );
        let metrics = self.env.replica.metrics().unwrap_or_else(|error| error);
        let metrics: Vec<_> = metrics
            .lines()
            .filter(|line| line.starts_with("zonewise_") && !line.contains("_bucket"))
            .collect();
        let log = self.env.replica.end_of_log();
        format!(
            "slices in {}:\n{slices}\nmetrics:\n{}\nlog:\n{log}",
            self.namespace,
            metrics.join("\n")
        )
    }
}
