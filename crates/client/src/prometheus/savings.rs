//! Reads what zonewise has saved, from the metrics that its leaders have exported.
//!
//! Each query looks at the series every five minutes, which is how long Prometheus keeps a sample
//! current. `max by` counts a Service once, although an old and a new leader overlap, or several
//! servers scrape the same one. A time without a sample counts as no saving.
//! Several clusters give no sum, because nothing shows which of them is meant.

use std::time::Duration;

use jiff::Timestamp;
use zonewise_report::{SavingHistory, ServiceHistory};

use super::cadvisor::{CLUSTER_LABELS, SeriesSurvey};
use super::counters::{POD_SERIES, RECEIVED};
use super::query::{Matchers, Query, Subject, range};
use super::{Labels, Prometheus};
use crate::samples::source::{Cause, SourceError};

/// A leader exports this even if no Service saves anything.
pub const SERVICES: &str = "zonewise_services_with_saving";
pub const SHARE: &str = "zonewise_service_saved_ratio";
pub const DOLLARS: &str = "zonewise_service_monthly_saved_dollars";

const PERIOD: Duration = Duration::from_hours(30 * 24);
const STEP: Duration = Duration::from_mins(5);
const LABELS: [&str; 2] = ["service_namespace", "service_name"];

/// If a cluster gets its label, its old and its new series overlap for less than this.
const RELABELLING: Duration = Duration::from_hours(1);

/// Makes at most five queries. A part of an answer would give a wrong sum, so it is an error.
pub async fn read(
    prometheus: &Prometheus,
    matchers: &Matchers,
) -> Result<SavingHistory, SourceError> {
    let reader = Reader {
        prometheus,
        matchers,
        time: Timestamp::now().as_duration().as_secs_f64(),
    };
    let mut history = SavingHistory::default();
    let scraped = format!("group({SERVICES}{{$matchers}})");
    reader
        .integrate(&scraped, &[], |_, seconds| history.seconds = seconds)
        .await?;
    if history.seconds == 0.0 {
        return Err(not_scraped(prometheus, matchers));
    }
    reader.check_one_cluster(history.seconds).await?;

    let by_service = |metric| format!("max by ({}) ({metric}{{$matchers}})", LABELS.join(","));
    let (share, dollars) = (by_service(SHARE), by_service(DOLLARS));
    let mut store = async |series: &str, set: fn(&mut ServiceHistory, f64)| {
        let each = |labels: &Labels<'_>, sum| {
            let service = LABELS.map(|it| labels.get(it)).join("/");
            set(history.services.entry(service).or_default(), sum);
        };
        reader.integrate(series, &LABELS, each).await
    };
    store(&share, |it, sum| it.share = sum).await?;
    store(&dollars, |it, sum| it.monthly_dollars = Some(sum)).await?;
    let unpriced = format!("{share} unless {dollars}");
    store(&unpriced, |it, sum| it.unpriced_share = sum).await?;
    Ok(history)
}

struct Reader<'a> {
    prometheus: &'a Prometheus,
    matchers: &'a Matchers,
    /// All queries end at the same time, so that they have the same steps.
    time: f64,
}

impl Reader<'_> {
    /// Fails if the series are of several clusters. zonewise was `scraped` for so many seconds.
    async fn check_one_cluster(&self, scraped: f64) -> Result<(), SourceError> {
        let labels = CLUSTER_LABELS.join(",");
        let steps = integral(&format!("group by ({labels}) ({SERVICES}{{$matchers}})"));
        // The pods' counters also show a cluster without zonewise, which may be the one to report.
        let template = format!("{steps} or 0 * group by ({labels}) ({RECEIVED}{POD_SERIES})");
        let mut survey = SeriesSurvey::default();
        let (mut named, mut unnamed) = (0.0, 0.0);
        let add = |labels: &Labels<'_>, seconds: f64| {
            survey.add(labels, self.time);
            if CLUSTER_LABELS.iter().all(|it| labels.get(it).is_empty()) {
                unnamed = seconds;
            } else {
                named = seconds.max(named);
            }
        };
        self.query(&template, &[], add).await?;

        // A server that collects from other clusters often gives its own series no such label.
        if named + unnamed > scraped + RELABELLING.as_secs_f64() {
            survey.add_unnamed_cluster();
        }
        survey.several_clusters().map_or(Ok(()), Err)
    }

    /// Calls `each` with the sum of each of the `series` over the period, as value × seconds.
    async fn integrate(
        &self,
        series: &str,
        required: &[&str],
        each: impl FnMut(&Labels<'_>, f64) + Send,
    ) -> Result<(), SourceError> {
        self.query(&integral(series), required, each).await
    }

    /// The `template` counts steps, and `each` gets seconds.
    async fn query(
        &self,
        template: &str,
        required: &[&str],
        mut each: impl FnMut(&Labels<'_>, f64) + Send,
    ) -> Result<(), SourceError> {
        let mut query = Query::own(template, self.matchers);
        query.subject = Subject::Savings;
        let each = |labels: &Labels<'_>, sum: f64| each(labels, sum * STEP.as_secs_f64());
        let answer = self
            .prometheus
            .query_at(&query, Some(self.time), required, each);
        match answer.await?.into_iter().flatten().next() {
            Some(warning) => Err(warning),
            None => Ok(()),
        }
    }
}

/// The PromQL that adds up the `series` at each step of the period.
fn integral(series: &str) -> String {
    let (period, step) = (range(PERIOD), range(STEP));
    format!("sum_over_time(({series})[{period}:{step}])")
}

fn not_scraped(prometheus: &Prometheus, matchers: &Matchers) -> SourceError {
    let message = format!(
        "Prometheus at {} does not scrape zonewise, or began under five minutes ago",
        prometheus.address()
    );
    let mut remedy = "let it scrape zonewise 0.3.0 or newer, as with the chart value \
                      serviceMonitor.enabled=true"
        .to_owned();
    if !matchers.is_empty() {
        remedy = format!("check that --prometheus-match selects {SERVICES}; {remedy}");
    }
    SourceError::new(Cause::Absent, message, &remedy)
}
