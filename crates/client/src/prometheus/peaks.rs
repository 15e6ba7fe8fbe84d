//! The daily peaks of each workload's CPU, for the preview's history.
//!
//! Each day has its own query, because one for the whole week takes several times the memory.

use jiff::{SignedDuration, Timestamp};
use zonewise_hints::cluster::usage::sampling::Sampling;
use zonewise_report::History;

use super::cadvisor::{CLUSTER_LABELS, SeriesSurvey};
use super::query::{Matchers, Query, Subject};
use super::{Labels, Prometheus};
use crate::samples::source::{Cause, SourceError};

const DAY: SignedDuration = SignedDuration::from_hours(24);
const CPU: &str = "container_cpu_usage_seconds_total";
const LABELS: [&str; 2] = ["namespace", "workload"];

/// A row with this label is no peak, but states one of the next two facts about a workload.
const FACT: &str = "fact";
const WHOLE_DAY: &str = "whole_day";
const NO_CONTAINER: &str = "no_container";

/// What Prometheus has told about the week.
#[derive(Debug)]
pub enum Peaks {
    /// There is no Prometheus, or no sample to scale.
    NotAsked,
    /// All days were read.
    Whole(History),
    /// All days were read, and none has a peak.
    Empty(SourceError),
    /// Prometheus may have peaks that were not read.
    Failed {
        /// The days before the failure, if they have peaks that can be trusted.
        read: Option<History>,
        problem: SourceError,
    },
}

impl Peaks {
    /// A failure that leaves no day.
    pub fn failed(problem: SourceError) -> Self {
        let read = None;
        Self::Failed { read, problem }
    }

    /// The days that were read.
    pub fn history(&self) -> Option<&History> {
        match self {
            Self::Whole(history) => Some(history),
            Self::Failed { read, .. } => read.as_ref(),
            Self::NotAsked | Self::Empty(_) => None,
        }
    }

    /// Why some or all days are missing.
    pub fn problem(&self) -> Option<&SourceError> {
        match self {
            Self::Empty(problem) | Self::Failed { problem, .. } => Some(problem),
            Self::NotAsked | Self::Whole(_) => None,
        }
    }
}

/// The last week of the workloads in `sampling`. A `namespace` spares Prometheus the others.
///
/// The first failure ends the reading, so that a store that is busy or slow gets no more queries.
pub async fn read(
    prometheus: &Prometheus,
    matchers: &Matchers,
    namespace: Option<&str>,
    sampling: &Sampling,
) -> Peaks {
    let mut query = Query::own(&template(namespace), matchers);
    query.subject = Subject::Peaks;
    let now = Timestamp::now().as_duration();
    let mut history = History::new(sampling);
    let mut survey = SeriesSurvey::default();
    let mut has_peaks = false;
    let mut lacks_label = false;
    for day in 0..History::DAYS {
        let time = (now - DAY * i32::from(day)).as_secs_f64();
        let add = |labels: &Labels<'_>, cores| {
            let [namespace, workload] = LABELS.map(|name| labels.get(name));
            let container = labels.get("container");
            match labels.get(FACT) {
                WHOLE_DAY => history.add_whole_day(namespace, workload, container, day),
                NO_CONTAINER => {
                    history.add_unlabelled(namespace, workload);
                    lacks_label = true;
                }
                _ => {
                    history.add_peak(namespace, workload, container, day, cores);
                    survey.add(labels, time);
                    has_peaks = true;
                }
            }
        };
        let answer = prometheus.query_at(&query, Some(time), &LABELS, add).await;
        // The peak of another cluster is not this one's.
        if let Some(problem) = survey.several_clusters() {
            return Peaks::failed(problem);
        }
        let problem = match answer {
            // A partial answer may lack the peak.
            Ok(warnings) => warnings.into_iter().flatten().next(),
            Err(problem) => Some(problem),
        };
        if let Some(problem) = problem {
            let read = has_peaks.then_some(history);
            return Peaks::Failed { read, problem };
        }
    }
    if has_peaks {
        return Peaks::Whole(history);
    }
    let address = prometheus.address();
    if lacks_label {
        return Peaks::Empty(SourceError::new(
            Cause::Failed,
            format!("the series of {CPU} at {address} lack the label container"),
            "check that the kubelets' /metrics/cadvisor has that label, and that no relabeling \
             rule drops it",
        ));
    }
    Peaks::Empty(SourceError::new(
        Cause::Failed,
        format!("Prometheus at {address} has no whole day of {CPU}"),
        "let it scrape the kubelets' /metrics/cadvisor for three days, and check any \
         --prometheus-match",
    ))
}

/// The most cores that any pod of a workload has used within a day, for each container. The rows
/// with a [`FACT`] read only single moments, so they cost little.
fn template(namespace: Option<&str>) -> String {
    let scope = match namespace {
        // Each JSON string is a PromQL string.
        Some(namespace) => format!("namespace={}", serde_json::json!(namespace)),
        None => r#"namespace!="""#.to_owned(),
    };
    let select = |containers| format!(r#"{CPU}{{{containers},pod=~".+-.+",{scope},$matchers}}"#);
    let series = select(r#"container!="",container!="POD""#);
    let labels = format!(
        "{},container,{}",
        LABELS.join(","),
        CLUSTER_LABELS.join(",")
    );
    let by_workload = |pods: &str| {
        let pattern = History::WORKLOAD;
        format!(r#"max by({labels})(label_replace({pods},"workload","$1","pod","{pattern}"))"#)
    };
    let fact = |name: &str, pods: &str| {
        let rows = by_workload(pods);
        format!(r#"label_replace({rows},"{FACT}","{name}","workload",".*")"#)
    };

    // A pod that starts can use its whole limit without any traffic.
    let warm = by_workload(&format!("rate({series}[5m]) and {series} offset 10m"));
    // A day on which the data begins may lack its peak.
    let whole_day = fact(WHOLE_DAY, &format!("{series} offset 1410m"));
    // cAdvisor's sum for a pod never has the label, so only a pod without other series lacks it.
    let sums = select(r#"container="""#);
    let unlabelled = fact(
        NO_CONTAINER,
        &format!("{sums} unless on(namespace,pod) {series}"),
    );
    // The steps align to the clock. If they were longer than the range of the rate, they would skip
    // the same minutes of every hour. A burst of ten minutes always contains one whole step.
    format!("max_over_time({warm}[1d:5m]) or {whole_day} or {unlabelled}")
}
