//! Samples that were read once, with the times that decide whether they count.
//!
//! Without a history, only the slices reveal since when a Service has its present pods and hints.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use jiff::Timestamp;
use serde_json::Value;

use super::samples::Samples;
use crate::cluster::metadata::weights::{StoredWeights, WEIGHTS};
use crate::cluster::records::slice::{SERVICE_NAME_LABEL, TRIGGER_TIME};
use crate::cluster::split;
use crate::settings::FIELD_MANAGER;

/// A pod that has just started uses CPU to warm up, and clients take a while to reach it.
const WARM_UP: Duration = Duration::from_secs(30);

/// One sample of each pod.
#[derive(Debug, Clone)]
pub struct Sampling {
    /// By namespace.
    pub samples: BTreeMap<Box<str>, Samples>,
    /// The time at which the last samples were read.
    pub now: Timestamp,
    /// The same by namespace, for files. A script can save one namespace after another.
    pub saved_at: BTreeMap<Box<str>, Timestamp>,
    /// By `namespace/name` of a Service.
    writes: HashMap<Box<str>, LastWrites>,
}

/// The newest writes to a slice, or to any slice of a Service.
#[derive(Debug, Clone, Default)]
pub struct LastWrites {
    /// Such a write can have changed pods or hints. The time includes the warm-up of new pods.
    pub by_others: Option<Timestamp>,
    /// Such a write changes no pod, and often no hint.
    by_zonewise: Option<Timestamp>,
    pub weights: Option<StoredWeights>,
}

impl LastWrites {
    fn newest(&self) -> Option<Timestamp> {
        self.by_others.max(self.by_zonewise)
    }
}

/// The time from which samples describe the pods and hints of a slice.
#[derive(Debug, Clone)]
pub struct SteadySlice {
    service: Box<str>,
    writes: LastWrites,
}

impl SteadySlice {
    /// `None` if the EndpointSlice has no Service or no time.
    pub fn read(slice: &Value) -> Option<Self> {
        let metadata = &slice["metadata"];
        let annotations = &metadata["annotations"];

        let weights = annotations[WEIGHTS].as_str().and_then(StoredWeights::parse);
        let mut writes = LastWrites {
            by_others: None,
            by_zonewise: weights.as_ref().and_then(StoredWeights::timestamp),
            weights,
        };
        // These two times can mean new pods.
        for field in [&annotations[TRIGGER_TIME], &metadata["creationTimestamp"]] {
            let warm = timestamp(field).map(|time| time.checked_add(WARM_UP).unwrap_or(time));
            writes.by_others = writes.by_others.max(warm);
        }
        for entry in metadata["managedFields"].as_array().into_iter().flatten() {
            let time = timestamp(&entry["time"]);
            if entry["manager"] == FIELD_MANAGER {
                writes.by_zonewise = writes.by_zonewise.max(time);
            } else {
                writes.by_others = writes.by_others.max(time);
            }
        }
        writes.newest()?;

        let namespace = metadata["namespace"].as_str()?;
        let name = metadata["labels"][SERVICE_NAME_LABEL].as_str()?;
        let service = format!("{namespace}/{name}").into();
        Some(Self { service, writes })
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
        let mut by_service: HashMap<_, LastWrites> = HashMap::new();
        for SteadySlice { service, writes } in slices {
            let last = by_service.entry(service).or_default();
            last.by_others = last.by_others.max(writes.by_others);
            last.by_zonewise = last.by_zonewise.max(writes.by_zonewise);
            last.weights = last.weights.take().max(writes.weights);
        }
        Self {
            samples,
            now,
            saved_at: BTreeMap::new(),
            writes: by_service,
        }
    }

    /// When the samples of the Service `namespace/name` were read.
    pub fn read_at(&self, service: &str) -> Timestamp {
        let saved_at = self.saved_at.get(split(service).0);
        saved_at.copied().unwrap_or(self.now)
    }

    /// The latest time of any slice of the Service `namespace/name`.
    pub fn steady_since(&self, service: &str) -> Option<Timestamp> {
        self.last_writes(service)?.newest()
    }

    pub fn last_writes(&self, service: &str) -> Option<&LastWrites> {
        self.writes.get(service)
    }
}
