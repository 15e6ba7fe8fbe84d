//! The daily peaks of each workload's CPU, for the preview's history.
//!
//! Each day has its own query, because one for the whole week takes several times the memory.

use jiff::{SignedDuration, Timestamp};

use super::cadvisor::{CLUSTER_LABELS, Survey};
use super::query::{Matchers, Query, Subject};
use super::{Labels, Prometheus};
use crate::samples::source::{Cause, SourceError};
use zonewise_core::cluster::sampling::Sampling;
use zonewise_core::internal::History;

const DAYS: i32 = 7;
const DAY: SignedDuration = SignedDuration::from_hours(24);
const CPU: &str = "container_cpu_usage_seconds_total";
const LABELS: [&str; 3] = ["namespace", "workload", "container"];

/// The last week of the workloads in `sampling`. A `namespace` spares Prometheus the others.
pub async fn read(
    prometheus: &Prometheus,
    matchers: &Matchers,
    namespace: Option<&str>,
    sampling: &Sampling,
) -> Result<History, SourceError> {
    let mut query = Query::own(&template(namespace), matchers);
    query.subject = Subject::Peaks;
    let now = Timestamp::now().as_duration();
    let mut history = History::new(sampling);
    let mut survey = Survey::default();
    let mut is_empty = true;
    for day in 0..DAYS {
        let time = (now - DAY * day).as_secs_f64();
        let add = |labels: &Labels<'_>, cores| {
            let [namespace, workload, container] = LABELS.map(|name| labels.get(name));
            history.add(namespace, workload, container, cores);
            survey.add(labels, time);
            is_empty = false;
        };
        let warnings = prometheus
            .query_at(&query, Some(time), &LABELS, add)
            .await?;
        // A partial answer may lack the peak, and that of another cluster is not this one's.
        let mut problems = warnings
            .into_iter()
            .flatten()
            .chain(survey.several_clusters());
        if let Some(problem) = problems.next() {
            return Err(problem);
        }
    }
    if is_empty {
        return Err(SourceError::new(
            Cause::Failed,
            format!(
                "Prometheus at {} has no whole day of {CPU}",
                prometheus.address()
            ),
            "let it scrape the kubelets' /metrics/cadvisor for three days, and check any \
             --prometheus-match",
        ));
    }
    Ok(history)
}

/// The most cores that any pod of a workload has used within a day, for each container.
fn template(namespace: Option<&str>) -> String {
    let scope = match namespace {
        // Each JSON string is a PromQL string.
        Some(namespace) => format!("namespace={}", serde_json::json!(namespace)),
        None => r#"namespace!="""#.to_owned(),
    };
    let series =
        format!(r#"{CPU}{{container!="",container!="POD",pod=~".+-.+",{scope},$matchers}}"#);
    let labels = [LABELS.join(","), CLUSTER_LABELS.join(",")].join(",");
    let by_workload = |pods: &str| {
        let pattern = History::WORKLOAD;
        format!(r#"max by({labels})(label_replace({pods},"workload","$1","pod","{pattern}"))"#)
    };
    // A pod that starts can use its whole limit without any traffic.
    let warm = by_workload(&format!("rate({series}[5m]) and {series} offset 10m"));
    // A day on which the data begins may lack its peak.
    let at_start = by_workload(&format!("{series} offset 1410m"));
    format!("max_over_time({warm}[1d:15m]) and {at_start}")
}
