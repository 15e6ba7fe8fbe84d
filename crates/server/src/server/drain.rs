//! The phases of a graceful shutdown.

use tokio::sync::watch;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Phase {
    Serving,
    /// The server still accepts connections and requests, but each response closes its connection.
    Draining,
    /// The server stops accepting connections and finishes the requests in progress.
    Closing,
}

/// Observes the phase.
#[derive(Debug, Clone)]
pub(crate) struct Drain(watch::Receiver<Phase>);

/// Starts in [`Phase::Serving`]. The sender sets the phase.
pub(crate) fn channel() -> (watch::Sender<Phase>, Drain) {
    let (sender, receiver) = watch::channel(Phase::Serving);
    (sender, Drain(receiver))
}

impl Drain {
    /// Whether each response must close its connection.
    pub(crate) fn is_draining(&self) -> bool {
        *self.0.borrow() >= Phase::Draining
    }

    /// Completes when `phase` is reached. Safe to cancel.
    pub(crate) async fn reaches(&mut self, phase: Phase) {
        // Without a sender, the phase never changes. The status server relies on that.
        if self.0.wait_for(|now| *now >= phase).await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}
