//! A replica that posts events, without the rest of the program.

use std::sync::Arc;
use std::time::Duration;

use kube::Client;
use prometheus_client::registry::Registry;
use tokio::task::JoinHandle;
use zonewise_hints::cluster::records::slice::AddressType;
use zonewise_server::controller::events::{EventState, Events, PostResult, Subject};

use super::wait::eventually;

/// A replica that leads until the end of the test.
pub struct Leader {
    pub events: Arc<Events>,
    pub running: JoinHandle<()>,
}

impl Leader {
    /// `gap` is the pause between two Events.
    pub fn begin(client: Client, gap: Duration) -> Self {
        let events = Events::new(client, "zonewise-0", gap, &mut Registry::default());
        let events = Arc::new(events);
        let leading = events.clone();
        let running = tokio::spawn(async move { match leading.run().await {} });
        Self { events, running }
    }

    pub fn sees(&self, service: &Subject, state: &EventState, sentence: &str) {
        let sentence = || sentence.to_owned();
        self.events
            .observe(service.clone(), state.clone(), false, sentence);
    }

    /// Waits until the call counts equal `wanted`: posted, already existed, refused, failed.
    pub async fn counted(&self, wanted: [u64; 4]) {
        eventually("the calls are counted", async || {
            let counts = PostResult::ALL.map(|result| self.events.count(result));
            if counts == wanted {
                Ok(())
            } else {
                Err(format!("{counts:?} instead of {wanted:?}"))
            }
        })
        .await;
    }
}

impl Drop for Leader {
    fn drop(&mut self) {
        self.running.abort();
    }
}

pub fn service(namespace: &str, name: &str, uid: &str) -> Subject {
    Subject::Service {
        namespace: namespace.into(),
        name: name.into(),
        uid: uid.into(),
        address_type: AddressType::Ipv4,
    }
}

pub fn disabled(reason: &'static str) -> EventState {
    EventState::Disabled(reason.into())
}
