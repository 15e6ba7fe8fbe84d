//! Records the leadership terms of several replicas, and any overlap between them.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use tokio::task::JoinSet;
use tokio::time::Instant;
use zonewise_server::controller::lease::Leadership;

/// The terms of all replicas at a moment.
type Terms = Vec<Option<u64>>;

/// Reads all terms whenever one of them changes. An overlap can start only when a term begins, so it needs no polling,
/// and it works on a paused clock.
pub struct Observer {
    log: Arc<Mutex<Log>>,
    _watchers: JoinSet<()>,
}

struct Log {
    replicas: Vec<Leadership>,
    /// The replica's index and the number of each term so far.
    terms: BTreeSet<(usize, u64)>,
    /// The moments at which two replicas led.
    overlaps: Vec<(Instant, Terms)>,
}

impl Observer {
    pub fn over(replicas: Vec<Leadership>) -> Self {
        let mut log = Log {
            replicas: replicas.clone(),
            terms: BTreeSet::new(),
            overlaps: Vec::new(),
        };
        log.read();
        let log = Arc::new(Mutex::new(log));

        let mut watchers = JoinSet::new();
        for mut replica in replicas {
            let log = log.clone();
            watchers.spawn(async move {
                loop {
                    replica.changed().await;
                    log.lock().expect("no task panicked").read();
                }
            });
        }
        Self {
            log,
            _watchers: watchers,
        }
    }

    /// How many terms there were.
    ///
    /// # Panics
    /// When two replicas led at one moment.
    pub fn terms(self) -> usize {
        let mut log = self.log.lock().expect("no task panicked");
        log.read();
        assert!(log.overlaps.is_empty(), "two leaders: {:#?}", log.overlaps);
        log.terms.len()
    }
}

impl Log {
    fn read(&mut self) {
        // On a real clock, one term can end and the next begin while the replicas are read. So they are read twice: a
        // replica that has the same term in both passes also led in between.
        let first: Terms = self.replicas.iter().map(Leadership::term).collect();
        let second: Terms = self.replicas.iter().map(Leadership::term).collect();

        for (replica, term) in first.iter().enumerate() {
            let Some(term) = *term else { continue };
            self.terms.insert((replica, term));

            let led_throughout = second[replica] == Some(term);
            if led_throughout && first[replica + 1..].iter().any(Option::is_some) {
                self.overlaps.push((Instant::now(), first.clone()));
            }
        }
    }
}
