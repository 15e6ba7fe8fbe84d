//! An elector with its own link to the API server.

use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use zonewise_server::controller::lease::{Elector, Leadership, LeaseSettings};

use crate::api_server::lease::{Link, Store};

pub struct Replica {
    pub link: Link,
    pub leadership: Leadership,
    pub identity: String,
    stop: Option<oneshot::Sender<()>>,
    election: JoinHandle<()>,
}

impl Replica {
    /// Starts campaigning, with the timings of production.
    pub fn start(store: &Store, name: &str) -> Self {
        let link = Link::to(store);
        let settings = LeaseSettings::new("zonewise-system", "zonewise", name);
        let identity = settings.identity.clone();
        let elector = Elector::new(link.client(), settings);
        let (stop, stopped) = oneshot::channel();
        Self {
            link,
            leadership: elector.leadership(),
            identity,
            stop: Some(stop),
            election: tokio::spawn(elector.run(async { drop(stopped.await) })),
        }
    }

    pub fn leads(&self) -> bool {
        self.leadership.is_leader()
    }

    /// Simulates a killed process.
    pub fn kill(&self) {
        self.election.abort();
    }

    /// Simulates a graceful shutdown.
    pub async fn shut_down(&mut self) {
        self.stop
            .take()
            .expect("it runs")
            .send(())
            .expect("it runs");
        (&mut self.election).await.expect("it does not panic");
    }
}
