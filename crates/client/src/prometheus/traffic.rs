//! Reads bytes a second for the whole cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::cluster::usage::byte_rates::{ByteRates, PodFlows, ServiceRate};

use super::query::{Matchers, Query};
use super::{Labels, Prometheus, cadvisor};
use crate::samples::source::{Cause, SourceError};

#[derive(Clone)]
pub struct TrafficSource {
    pub prometheus: Prometheus,
    pub matchers: Matchers,
    pub window: Duration,
    /// Replaces the pods' counters.
    pub query: Option<Query>,
}

pub struct Reading {
    pub rates: Rates,
    /// Why the rates may be incomplete or wrong.
    pub warnings: Vec<SourceError>,
}

pub enum Rates {
    Pods(PodFlows),
    /// From the operator's query.
    Custom(ByteRates),
}

impl TrafficSource {
    /// The error for rates of which none belongs to a Service.
    pub(crate) fn no_match(&self) -> SourceError {
        let (what, remedy) = match self.query {
            Some(_) => (
                "a Service",
                "check the values of namespace and service in --traffic-query",
            ),
            None => (
                "a ready pod of a Service",
                "check that it has the data of this cluster, and that the EndpointSlices are current and have targetRef",
            ),
        };
        let message = format!(
            "no series of Prometheus at {} belongs to {what}",
            self.prometheus.address()
        );
        SourceError::new(Cause::Failed, message, remedy)
    }

    /// Makes at most twelve queries, each with a time limit.
    pub async fn read_bytes(&self, cluster: &Cluster) -> Result<Reading, SourceError> {
        let Some(query) = &self.query else {
            let (pods, warnings) =
                cadvisor::read(&self.prometheus, &self.matchers, self.window, cluster).await?;
            let rates = Rates::Pods(pods);
            return Ok(Reading { rates, warnings });
        };

        let mut services = BTreeMap::<Box<str>, ServiceRate>::new();
        let add = |labels: &Labels<'_>, rate: f64| {
            let service = services.entry(service_name(labels)).or_default();
            service.total += rate;
            match labels.get("zone") {
                "" => {}
                zone => *service.by_client_zone.entry(zone.into()).or_default() += rate,
            }
        };
        let mut incomplete = BTreeSet::new();
        let mut is_partial = false;
        let lost = |labels: Option<&Labels<'_>>| match labels {
            Some(labels) => {
                incomplete.insert(service_name(labels));
            }
            None => is_partial = true,
        };
        let warnings = self
            .prometheus
            .query(query, &["namespace", "service"], add, lost)
            .await?;

        // A zone whose series is lost would seem to have no clients.
        for (name, rate) in &mut services {
            if is_partial || incomplete.contains(name) {
                rate.by_client_zone.clear();
            }
        }
        let rates = Rates::Custom(ByteRates::Services(services));
        Ok(Reading { rates, warnings })
    }
}

fn service_name(labels: &Labels<'_>) -> Box<str> {
    format!("{}/{}", labels.get("namespace"), labels.get("service")).into()
}
