//! Reads the bytes and the past saving from Prometheus at an interval. Every replica reads the
//! bytes, because each serves the status API. Only the leader shows savings.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use zonewise_client::pricing::{self, price_for};
use zonewise_client::prometheus::savings;
use zonewise_client::prometheus::traffic::{Reading, TrafficSource};
use zonewise_client::samples::source::{Cause, SourceError};
use zonewise_client::status_api::traffic::TrafficState;
use zonewise_hints::cluster::store::Cluster;
use zonewise_report::{Price, Savings, TrafficTable};

use super::state::StatusState;
use super::traffic::Traffic;
use crate::change_log::ChangeLog;
use crate::thread::on_runtime;
use crate::watch::wait_for_sync;

/// For how many intervals bytes stay in use while reads fail.
const MAX_AGE_INTERVALS: u32 = 12;

/// The longest pause after a read that cost Prometheus nothing.
const RETRY: Duration = Duration::from_mins(1);

/// The pause after the first of the other failures. It doubles up to the interval.
const FIRST_BACKOFF: Duration = Duration::from_mins(5);

/// How often a follower looks whether it leads.
const LEADER_POLL: Duration = Duration::from_secs(1);

pub struct Refresher {
    pub source: TrafficSource,
    /// `None` follows the cloud.
    pub price: Option<Price>,
    pub interval: Duration,
}

impl Refresher {
    /// Runs on a new thread, so that parsing an answer delays no review.
    pub(crate) fn start(self, status: Arc<StatusState>) -> impl Future<Output = ()> {
        let pending = Traffic {
            max_age: Some(self.interval * MAX_AGE_INTERVALS),
            ..Traffic::default()
        };
        status.set_traffic(pending.clone());
        on_runtime("traffic", async move {
            wait_for_sync(&status.cluster).await;
            tokio::join!(self.run(&status, pending), self.follow_savings(&status));
            Ok(())
        })
    }

    /// Reads the bytes and publishes the result after each pause, until the process exits.
    async fn run(&self, status: &StatusState, mut traffic: Traffic) {
        let mut log = ChangeLog::default();
        let mut failures = 0;
        loop {
            // The price follows the cloud of the nodes, so it is looked up for each read.
            let (price, price_source) = price_for(self.price, &status.cluster);
            let read = self.read(&status.cluster, price).await;
            let cause = read.as_ref().err().map(|error| error.cause);
            let pause = pause(self.interval, cause, failures);
            if read.is_ok() {
                failures = 0;
                traffic.price_source = Some(price_source);
            } else {
                failures = failures.saturating_add(1);
            }

            traffic.record(read, Timestamp::now());
            report(&mut log, &traffic);
            status.set_traffic(traffic.clone());
            tokio::time::sleep(pause).await;
        }
    }

    /// The same for the past saving, which needs no bytes.
    async fn follow_savings(&self, status: &StatusState) {
        let mut failures = 0;
        loop {
            while status.controller.is_follower() {
                tokio::time::sleep(LEADER_POLL).await;
            }
            let read = savings::read(&self.source.prometheus, &self.source.matchers).await;
            let cause = read.as_ref().err().map(|error| error.cause);
            let pause = pause_for_savings(self.interval, cause, failures);
            failures = cause.map_or(0, |_| failures.saturating_add(1));
            status.saving_history.store(Some(Arc::new(read)));
            status.savings.store(None);
            // The page asks again once the index has a new generation.
            status.controller.changed().notify_one();
            tokio::time::sleep(pause).await;
        }
    }

    async fn read(&self, cluster: &Cluster, price: Price) -> Read {
        let Reading { rates, warnings } = self.source.read_bytes(cluster).await?;
        Ok((
            pricing::table(&self.source, cluster, &rates, price)?,
            warnings,
        ))
    }
}

/// Repeating a query that ran into a timeout or a limit adds to the server's load, so those pauses grow with the number of
/// `earlier` failures in a row.
fn pause(interval: Duration, failure: Option<Cause>, earlier: u32) -> Duration {
    interval.min(match failure {
        None => interval,
        Some(Cause::Absent | Cause::Forbidden) => RETRY,
        Some(_) => FIRST_BACKOFF.saturating_mul(2_u32.saturating_pow(earlier)),
    })
}

/// A query that finds no series has searched 30 days all the same, so every failure backs off.
fn pause_for_savings(interval: Duration, failure: Option<Cause>, earlier: u32) -> Duration {
    pause(interval, failure.map(|_| Cause::Failed), earlier)
}

/// A table with its warnings.
type Read = Result<(TrafficTable, Vec<SourceError>), SourceError>;

impl Traffic {
    /// Stores the result of a read. After a failure, the previous table stays until it is `max_age` old.
    fn record(&mut self, read: Read, now: Timestamp) {
        match read {
            Ok((table, warnings)) => {
                self.table = Some(Arc::new(table));
                self.read_at = Some(now);
                // Causes sort by severity, the worst first.
                self.problem = warnings.into_iter().min_by_key(|warning| warning.cause);
                self.state = match self.problem {
                    None => TrafficState::Ok,
                    Some(_) => TrafficState::Partial,
                };
            }
            Err(error) => {
                self.state = TrafficState::Failing;
                self.problem = Some(error);
                let age = self.read_at.map(|at| now.duration_since(at).unsigned_abs());
                if age >= self.max_age {
                    self.table = None;
                }
            }
        }
    }
}

/// Logs each cause once. A message may have counts that change with every read, but its remedy does not.
fn report(log: &mut ChangeLog, traffic: &Traffic) {
    let problem = traffic.problem.as_ref();
    let cause = problem.map(|error| format!("{:?} {}", error.cause, error.remedy));
    if !log.is_new("bytes", cause.as_deref()) {
        return;
    }
    if let Some(warning) = traffic.summary(Savings::default()).warning() {
        tracing::warn!("{warning}");
    } else {
        tracing::info!("reading bytes recovered");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_read_that_ran_no_query_is_repeated_every_minute() {
        let minutes =
            |cause, earlier| pause(Duration::from_hours(1), cause, earlier).as_secs() / 60;
        let causes = [Cause::Absent, Cause::Forbidden, Cause::Slow, Cause::Failed].map(Some);
        assert_eq!(causes.map(|it| minutes(it, 0)), [1, 1, 5, 5]);
        assert_eq!(causes.map(|it| minutes(it, 2)), [1, 1, 20, 20]);
        assert_eq!(causes.map(|it| minutes(it, u32::MAX)), [1, 1, 60, 60]);
        assert_eq!(minutes(None, 0), 60);
    }

    #[test]
    fn a_prometheus_that_does_not_scrape_zonewise_is_asked_less_and_less() {
        let pause =
            |earlier| pause_for_savings(Duration::from_hours(1), Some(Cause::Absent), earlier);
        let minutes = [0, 1, 2, 3, 4, 5].map(|it| pause(it).as_secs() / 60);
        assert_eq!(minutes, [5, 10, 20, 40, 60, 60]);
    }
}
