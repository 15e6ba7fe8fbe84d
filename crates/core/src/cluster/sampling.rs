//! Samples that were read once, with the times that decide whether they count.
//!
//! Without a history, only the slices reveal since when a Service has its present pods and hints.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use jiff::Timestamp;
use serde_json::Value;

use super::samples::Samples;
use super::slice::{SERVICE_NAME_LABEL, TRIGGER_TIME};
use super::weights::{StoredWeights, WEIGHTS};

/// A pod that has just started uses CPU to warm up, and clients take a while to reach it.
const WARM_UP: Duration = Duration::from_secs(30);

/// One sample of each pod.
#[derive(Debug, Clone)]
pub struct Sampling {
    /// By namespace.
    pub samples: BTreeMap<Box<str>, Samples>,
    /// The time at which the samples were read.
    pub now: Timestamp,
    /// By `namespace/name` of a Service.
    steady_since: HashMap<Box<str>, Timestamp>,
}

/// The time from which samples describe the pods and hints of a slice.
#[derive(Debug, Clone)]
pub struct SteadySlice {
    service: Box<str>,
    since: Timestamp,
}

impl SteadySlice {
    /// `None` if the EndpointSlice has no Service or no time.
    pub fn read(slice: &Value) -> Option<Self> {
        let metadata = &slice["metadata"];
        let annotations = &metadata["annotations"];

        let mut changes = Vec::new();
        // These two times can mean new pods.
        for field in [&annotations[TRIGGER_TIME], &metadata["creationTimestamp"]] {
            if let Some(time) = timestamp(field) {
                changes.push(time.checked_add(WARM_UP).unwrap_or(time));
            }
        }
        // Any write to the slice, and any new weights, can have changed its hints.
        if let Some(managers) = metadata["managedFields"].as_array() {
            changes.extend(
                managers
                    .iter()
                    .filter_map(|manager| timestamp(&manager["time"])),
            );
        }
        if let Some(text) = annotations[WEIGHTS].as_str()
            && let Some(stored) = StoredWeights::parse(text)
        {
            changes.extend(stored.timestamp());
        }
        let since = changes.into_iter().max()?;

        let namespace = metadata["namespace"].as_str()?;
        let name = metadata["labels"][SERVICE_NAME_LABEL].as_str()?;
        let service = format!("{namespace}/{name}").into();
        Some(Self { service, since })
    }
}

fn timestamp(value: &Value) -> Option<Timestamp> {
    value.as_str()?.parse().ok()
}

impl Sampling {
    /// `samples` are by namespace, and were read at `now`.
    pub fn new(
        samples: BTreeMap<Box<str>, Samples>,
        now: Timestamp,
        slices: impl IntoIterator<Item = SteadySlice>,
    ) -> Self {
        let mut steady_since = HashMap::new();
        for SteadySlice { service, since } in slices {
            let latest = steady_since.entry(service).or_insert(since);
            *latest = since.max(*latest);
        }
        Self {
            samples,
            now,
            steady_since,
        }
    }

    /// The latest time of any slice of the Service `namespace/name`.
    pub fn steady_since(&self, service: &str) -> Option<Timestamp> {
        self.steady_since.get(service).copied()
    }
}
