//! The stream of slice writes. Like Kubernetes' controller with a custom heuristic, it sends no hints, so every stored
//! hint comes from zonewise.

use std::ops::Range;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::api::PostParams;
use kube::{Api, Client};
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval, timeout};
use tokio_util::sync::CancellationToken;

use crate::certificates::env::CertEnv;
use crate::support::endpoint::spread;
use crate::support::history::SliceHistory;
use crate::support::objects;
use crate::support::slices::name_of;
use crate::support::wait::MAX_WAIT;

/// The Service with two slices.
pub const SPLIT: &str = "split";

/// Endpoints per zone. With equal zones, Auto has a plan for each, and own-zone hints would exceed the ceiling. Most
/// totals do not divide by three, so the hints of a slice depend on its sibling.
const SHAPES: [[usize; 3]; 5] = [[4, 4, 1], [7, 3, 3], [2, 6, 2], [1, 4, 9], [5, 9, 2]];

#[derive(Debug)]
pub struct FailedWrite {
    pub during: Range<Instant>,
    pub error: String,
}

/// Sends each write once, and records the result.
#[derive(Clone)]
pub struct SliceWriter {
    slices: Api<EndpointSlice>,
    pub history: SliceHistory,
    pub failures: Arc<Mutex<Vec<FailedWrite>>>,
}

impl SliceWriter {
    pub async fn new(env: &CertEnv) -> Self {
        let mut config = env.plane().config_as("admin", &[]).await;
        config.auth_info.impersonate = None;
        config.default_retry = false;
        Self {
            slices: Api::namespaced(Client::try_from(config).expect("a client"), &env.name),
            history: SliceHistory::default(),
            failures: Arc::default(),
        }
    }

    pub async fn replace(&self, slice: &EndpointSlice) {
        let (began, parameters) = (Instant::now(), PostParams::default());
        let write = self.slices.replace(name_of(slice), &parameters, slice);
        let error = match timeout(MAX_WAIT, write).await {
            Ok(Ok(stored)) => return self.history.record(&stored),
            Ok(Err(error)) => error.to_string(),
            Err(error) => error.to_string(),
        };
        let during = began..Instant::now();
        self.failures
            .lock()
            .expect("no thread panicked")
            .push(FailedWrite { during, error });
    }

    /// Creates five Services, and writes 21 slices a second until `stop`.
    pub async fn stream(&self, env: &CertEnv, stop: &CancellationToken) -> JoinSet<()> {
        let mut tasks = JoinSet::new();
        for (service, mode, slices, millis) in [
            ("auto-1", "Auto", 1, 200),
            ("auto-2", "Auto", 1, 200),
            ("overlap-1", "zonewise.dev/Overlap", 1, 200),
            ("overlap-2", "zonewise.dev/Overlap", 1, 200),
            (SPLIT, "Auto", 2, 1000),
        ] {
            let object = objects::service(service, &[objects::no_selector(), objects::mode(mode)]);
            env.create(&object).await;
            for index in 0..slices {
                env.create_slice(&slice(service, index, [3; 3])).await;
            }
            let (writer, stop) = (self.clone(), stop.clone());
            tasks.spawn(async move {
                let mut pace = interval(Duration::from_millis(millis));
                pace.set_missed_tick_behavior(MissedTickBehavior::Delay);
                pace.reset();
                for (index, shape) in (0..slices).cycle().zip(SHAPES.into_iter().cycle()) {
                    if stop.run_until_cancelled(pace.tick()).await.is_none() {
                        break;
                    }
                    writer.replace(&slice(service, index, shape)).await;
                }
            });
        }
        tasks
    }
}

/// A slice without hints.
pub fn slice(service: &str, index: usize, shape: [usize; 3]) -> EndpointSlice {
    let endpoints = spread(&format!("10.8.{index}"), shape);
    objects::slice(&format!("{service}-{index}"), service, &endpoints, &[])
}
