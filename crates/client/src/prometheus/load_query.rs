//! Reads the pods' load from Prometheus, with the operator's query.
//!
//! Prometheus stamps every answer with the present time, however old its data is. A sample therefore counts as covering
//! all the time that the query reads, and reads are at least that far apart. With `rate(requests[5m])`, the leader waits
//! five minutes after a change of hints, and a burst of one minute is in at most two windows.
//!
//! If ingestion stalls, Prometheus repeats the last value of a gauge. Such an answer keeps the time of its first read.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use jiff::{SignedDuration, Timestamp};
use zonewise_hints::cluster::usage::samples::{Sample, Samples};
use zonewise_hints::words::for_log;

use super::query::{Query, WINDOW};
use super::{Labels, Prometheus, lookback};
use crate::duration::HumanDuration;
use crate::samples::source::{Cause, SampleSource, SamplesByNamespace, SourceError};
use crate::samples::wanted_pods::WantedPods;

/// The unit is unknown, so only pods without any load are idle.
const IDLE: f64 = 0.0;

/// The limit of `--load-window`, and of the time that a query reads.
pub const MAX_WINDOW: Duration = Duration::from_hours(1);

/// How long Prometheus repeats the last value of a series, by default. A value that lasts longer is constant.
const REPEATS_FOR: SignedDuration = SignedDuration::from_mins(5);

#[derive(Debug, thiserror::Error)]
#[error("--load-query measures the present load, so it {rule}; write a short range, such as [2m]")]
pub struct LookbackError {
    rule: String,
}

/// Refuses a query that does not measure the present load. The chart's `_prometheus.tpl` refuses the same queries.
pub fn check(template: &str) -> Result<(), LookbackError> {
    let rule = if template.contains(WINDOW) {
        format!("has no {WINDOW}")
    } else if lookback::of(template) > MAX_WINDOW {
        let limit = HumanDuration(MAX_WINDOW);
        format!("may look back at most {limit} with its ranges, offsets and recording rules")
    } else {
        return Ok(());
    };
    Err(LookbackError { rule })
}

/// The last answer that had a new value.
#[derive(Default)]
struct LastAnswer {
    /// The sorted hashes of its series, each with its value.
    values: Vec<u64>,
    read_at: Timestamp,
}

impl LastAnswer {
    /// When these values were first read. Stalled series expire one by one, so a part of the last answer is not new.
    fn time_of(&mut self, mut values: Vec<u64>, now: Timestamp) -> Timestamp {
        let is_repeated = values
            .iter()
            .all(|value| self.values.binary_search(value).is_ok());
        if !is_repeated || now.duration_since(self.read_at).abs() >= REPEATS_FOR {
            values.sort_unstable();
            self.values = values;
            self.read_at = now;
        }
        self.read_at
    }
}

pub struct LoadQuery {
    prometheus: Prometheus,
    query: Query,
    /// The time that a sample covers.
    span: Duration,
    last: Mutex<LastAnswer>,
}

impl LoadQuery {
    /// A sample covers at least `window`, because a gauge or a recording rule does not reveal the age of its data.
    pub fn new(prometheus: Prometheus, query: Query, window: Duration) -> Self {
        Self {
            span: lookback::of(query.text()).max(window),
            prometheus,
            query,
            last: Mutex::default(),
        }
    }

    /// A pod whose value is absent, negative or not finite has no sample. It does not count as idle.
    async fn read_all(&self) -> Result<SamplesByNamespace, SourceError> {
        let now = Timestamp::now();
        let mut values = Vec::new();
        let mut found: BTreeMap<Box<str>, Vec<(Box<str>, f64)>> = BTreeMap::new();
        let add = |labels: &Labels<'_>, load: f64| {
            let namespace = labels.get("namespace");
            let pod = labels.get("pod");
            let mut hasher = DefaultHasher::new();
            (namespace, pod, load.to_bits()).hash(&mut hasher);
            values.push(hasher.finish());
            found
                .entry(namespace.into())
                .or_default()
                .push((pod.into(), load));
        };
        let required = ["namespace", "pod"];
        let mut is_partial = false;
        // `Some` is one series without a usable value. `None` means that any series may be missing.
        let on_loss = |series: Option<&Labels<'_>>| is_partial |= series.is_none();
        let warnings = self
            .prometheus
            .query(&self.query, &required, add, on_loss)
            .await?;
        // If a store did not answer, a pod's sum can be too low, and its value does not show that. The warning about the
        // store is always the first.
        if is_partial && let Some(partial) = warnings.into_iter().next() {
            return Err(partial);
        }

        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        let to = last.time_of(values, now);
        let from = to.checked_sub(self.span).unwrap_or(Timestamp::MIN);
        let sample = |(pod, load)| Sample {
            pod,
            load,
            from,
            to,
            revision: None,
        };

        let mut by_namespace = SamplesByNamespace::new();
        for (namespace, loads) in found {
            let mut samples: Vec<Sample> = loads.into_iter().map(sample).collect();
            samples.sort_unstable_by(|one, other| one.pod.cmp(&other.pod));
            if let Some(pair) = samples.windows(2).find(|pair| pair[0].pod == pair[1].pod) {
                return Err(ambiguous(&namespace, &pair[0].pod));
            }
            by_namespace.insert(namespace, Samples::new(samples, IDLE));
        }
        Ok(by_namespace)
    }
}

/// Two series may be parts of the load, or the same load scraped twice. A guess could double one pod's load.
fn ambiguous(namespace: &str, pod: &str) -> SourceError {
    let pod = for_log(&format!("{namespace}/{pod}"));
    SourceError::new(
        Cause::Failed,
        format!("--load-query returns several series for pod {pod}"),
        "wrap it in sum by (namespace, pod), or in max by (namespace, pod) if pods are scraped twice",
    )
}

fn not_cpu() -> SourceError {
    SourceError::new(
        Cause::Absent,
        "the load comes from --load-query, which need not be CPU",
        "use the metrics API",
    )
}

impl SampleSource for LoadQuery {
    fn read<'a>(
        &'a self,
        _: Option<&'a str>,
    ) -> BoxFuture<'a, Result<SamplesByNamespace, SourceError>> {
        self.read_all().boxed()
    }

    fn add_resources<'a>(
        &'a self,
        _: &'a str,
        _: &'a WantedPods,
        _: &'a mut Samples,
    ) -> BoxFuture<'a, Result<(), SourceError>> {
        Box::pin(std::future::ready(Err(not_cpu())))
    }

    fn pod_client(&self) -> Result<&kube::Client, SourceError> {
        Err(not_cpu())
    }

    fn reads_by_namespace(&self) -> bool {
        false
    }

    fn min_interval(&self) -> Duration {
        self.span
    }

    fn gap_remedy(&self) -> &'static str {
        "make --load-query return a current number for every ready pod, and 0 for an idle one"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_is_new_if_a_value_is_or_if_prometheus_would_have_dropped_it() {
        let mut last = LastAnswer::default();
        for (values, second, expected) in [
            (vec![2, 1], 10, 10),
            (vec![1, 2], 70, 10),
            (vec![2], 130, 10),
            (vec![1, 3], 190, 190),
            (vec![1, 3], 489, 190),
            (vec![1, 3], 490, 490),
        ] {
            let time = last.time_of(values, Timestamp::from_second(second).unwrap());
            assert_eq!(time.as_second(), expected, "at {second}");
        }
    }
}
