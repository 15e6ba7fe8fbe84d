//! Continuous slice writes as background load.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::api::{Api, Patch, PatchParams, PostParams};
use serde_json::json;
use tokio::task::JoinHandle;
use tokio::time::interval;

use super::env::CertEnv;
use crate::support::endpoint::spread;
use crate::support::objects;
use crate::support::wait::{eventually, rises_by};

fn is_hinted(slice: &EndpointSlice) -> Result<(), String> {
    let mut endpoints = slice.endpoints.iter();
    let hinted = endpoints.all(|endpoint| endpoint.hints.is_some());
    hinted.then_some(()).ok_or_else(|| "no hints".to_owned())
}

/// Tasks that write slices until [`Load::end`].
pub struct Load {
    ended: Arc<AtomicBool>,
    written: Arc<AtomicUsize>,
    writers: Vec<JoinHandle<Vec<String>>>,
}

const WRITERS: usize = 5;

/// The time between two writes of a writer. All together send 50 writes a second at full size, and otherwise 20.
fn pause() -> Duration {
    Duration::from_millis(if crate::is_full_size() { 100 } else { 250 })
}

impl Load {
    pub async fn begin(env: &CertEnv) -> Self {
        let names = Vec::from_iter((0..WRITERS).map(|number| format!("loaded-{number}")));
        let slices: Api<EndpointSlice> = env.api();
        for (number, name) in names.iter().enumerate() {
            env.apply_service(name).await;
            let _ = slices
                .delete(name, &kube::api::DeleteParams::default())
                .await;
            let endpoints = spread(&format!("10.8.{number}"), [3, 3, 3]);
            let slice = objects::slice(name, name, &endpoints, &[]);
            let created = slices.create(&PostParams::default(), &slice).await;
            created.expect("the slice is created");
        }
        // A slice without an owner gets hints only from a replica that has cached it.
        eventually("the replicas know the slices", async || {
            for turn in 0..2 * WRITERS {
                write_once(&slices, &names[turn % WRITERS], turn).await?;
            }
            Ok(())
        })
        .await;

        let (ended, written) = (Arc::default(), Arc::default());
        let mut writers = Vec::new();
        for name in names {
            let writer = write(
                slices.clone(),
                name,
                Arc::clone(&ended),
                Arc::clone(&written),
            );
            writers.push(tokio::spawn(writer));
        }
        Self {
            ended,
            written,
            writers,
        }
    }

    /// Waits for as many writes as the writers send in `time`. That takes longer on a busy machine.
    pub async fn goes_on_for(&self, time: Duration) {
        let turns = usize::try_from(time.as_millis() / pause().as_millis()).expect("few turns");
        let written = || self.written.load(Ordering::Relaxed);
        rises_by("writes", WRITERS * turns, written).await;
    }

    /// Stops the writers, once they have tried the last state too. Returns the number of writes and their errors.
    pub async fn end(self) -> (usize, Vec<String>) {
        self.goes_on_for(Duration::from_secs(1)).await;
        self.ended.store(true, Ordering::Relaxed);
        let mut faults = Vec::new();
        for writer in self.writers {
            faults.extend(writer.await.expect("a writer does not panic"));
        }
        (self.written.load(Ordering::Relaxed), faults)
    }
}

async fn write(
    slices: Api<EndpointSlice>,
    name: String,
    ended: Arc<AtomicBool>,
    written: Arc<AtomicUsize>,
) -> Vec<String> {
    let mut faults = Vec::new();
    let mut pace = interval(pause());
    for turn in 0.. {
        pace.tick().await;
        if ended.load(Ordering::Relaxed) {
            break;
        }
        let fault = write_once(&slices, &name, turn).await.err();
        faults.extend(fault.map(|fault| format!("{name}, write {turn}: {fault}")));
        written.fetch_add(1, Ordering::Relaxed);
    }
    faults
}

/// Fails unless the stored slice has hints.
async fn write_once(slices: &Api<EndpointSlice>, name: &str, turn: usize) -> Result<(), String> {
    let patch = json!({"metadata": {"annotations": {"zonewise.test/turn": turn.to_string()}}});
    let (parameters, patch) = (PatchParams::default(), Patch::Merge(patch));
    let stored = slices.patch(name, &parameters, &patch).await;
    is_hinted(&stored.map_err(|error| error.to_string())?)
}
