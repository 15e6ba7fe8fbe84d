//! A started application, and its shutdown.

use std::net::SocketAddr;
use std::time::Duration;

use tokio::sync::watch;
use zonewise_client::duration::HumanDuration;

use super::tasks::{ELECTION, Ended, METRICS_SERVER, Tasks, WEBHOOK_SERVER};
use crate::server::drain::Phase;
use crate::telemetry::Readiness;

/// Why the application stops without a complete shutdown.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    #[error(transparent)]
    Task(Ended),
    #[error("received a second signal; any requests in flight were aborted")]
    SecondSignal,
}

/// The bound addresses of the servers.
#[derive(Debug, Clone, Copy)]
pub struct Addresses {
    pub webhook: SocketAddr,
    pub metrics: SocketAddr,
    /// `None` if the status API is off.
    pub status: Option<SocketAddr>,
}

/// Dropping it aborts the tasks.
pub struct Running {
    pub addresses: Addresses,
    pub(super) tasks: Tasks,
    pub(super) control: watch::Sender<Phase>,
    pub(super) readiness: Readiness,
}

impl Running {
    /// Waits for a signal, then fails readiness at once and closes the servers after `delay`.
    pub async fn run_until_shutdown(
        self,
        mut signal: impl AsyncFnMut(),
        delay: Duration,
    ) -> Result<(), RunError> {
        let Self {
            mut tasks,
            control,
            readiness,
            ..
        } = self;
        tokio::select! {
            () = signal() => {}
            ended = tasks.next_ended() => return Err(RunError::Task(ended)),
        }

        tracing::info!(
            delay = %HumanDuration(delay),
            "shutting down: /readyz now fails, draining for {}; a second signal ends the process at once",
            HumanDuration(delay)
        );
        readiness.shut_down();
        control.send_replace(Phase::Draining);

        let mut closing = std::pin::pin!(tokio::time::sleep(delay));
        let mut is_closing = false;
        // The election ends once it has released the Lease, and the webhook server once its connections have closed.
        while tasks.any_running(&[WEBHOOK_SERVER, ELECTION]) {
            tokio::select! {
                () = &mut closing, if !is_closing => {
                    control.send_replace(Phase::Closing);
                    is_closing = true;
                }
                ended = tasks.next_ended() => match ended {
                    // These tasks end by themselves during a shutdown. The end of any other is a failure.
                    Ended { name: WEBHOOK_SERVER | METRICS_SERVER | ELECTION, panicked: false } => {}
                    ended => return Err(RunError::Task(ended)),
                },
                () = signal() => return Err(RunError::SecondSignal),
            }
        }
        tracing::info!("ended");
        Ok(())
    }
}
