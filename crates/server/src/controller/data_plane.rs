//! Reads the data plane for the picker and the load loop, which share the result.

use std::time::Duration;

use kube::Client;
use tokio::sync::Mutex;
use tokio::time::Instant;
use zonewise_client::api::ApiError;
use zonewise_client::data_plane::Detection;
use zonewise_hints::cluster::facts::data_plane::{DataPlane, Platform};

/// What changes rarely, such as the data plane, is read again after so many windows.
pub(super) const REFRESH_WINDOWS: u32 = 5;

pub(crate) struct DataPlaneReader {
    client: Client,
    reads: Mutex<Reads>,
}

#[derive(Default)]
struct Reads {
    last: Option<(Instant, DataPlaneRead)>,
    last_complete: Option<(DataPlane, Platform)>,
}

/// An API server can refuse a read for a while after its restart, so the last complete read stands
/// in for one with an error.
#[derive(Clone)]
pub(crate) struct DataPlaneRead {
    pub data_plane: DataPlane,
    pub platform: Platform,
    pub error: Option<ApiError>,
}

impl DataPlaneReader {
    pub(crate) fn new(client: Client) -> Self {
        Self {
            client,
            reads: Mutex::default(),
        }
    }

    /// Reads again unless the last read is younger than `max_age`. A refusal counts as a read, and
    /// a failure does not.
    pub(crate) async fn read(&self, max_age: Duration) -> DataPlaneRead {
        let mut reads = self.reads.lock().await;
        if let Some((at, read)) = &reads.last
            && at.elapsed() < max_age
        {
            return read.clone();
        }

        // kube-proxy counts as current unless its image says otherwise, because a list of the nodes
        // in each window would cost too much.
        let detection = Detection::of_cluster(&self.client, async || None).await;
        let detected = (detection.data_plane(), detection.platform(None, false));
        let error = detection.unread().cloned();
        if error.is_none() {
            reads.last_complete = Some(detected);
        }
        let (data_plane, platform) = reads.last_complete.unwrap_or(detected);
        let read = DataPlaneRead {
            data_plane,
            platform,
            error,
        };
        if !detection.has_failed() {
            reads.last = Some((Instant::now(), read.clone()));
        }
        read
    }
}
