//! Shows what a command is waiting for.

use std::time::Duration;

use indicatif::{ProgressBar, ProgressFinish};
use tokio::time::{Instant, Interval, interval_at};

/// Work that takes longer shows its progress, and updates it this often.
const PERIOD: Duration = Duration::from_secs(1);

/// One line on standard error, if that is a terminal. Dropping the value erases the line.
pub struct Progress {
    line: ProgressBar,
    ticks: Interval,
}

impl Progress {
    pub fn start() -> Self {
        Self {
            line: ProgressBar::new_spinner().with_finish(ProgressFinish::AndClear),
            ticks: interval_at(Instant::now() + PERIOD, PERIOD),
        }
    }

    /// Waits for one `step` of the work, and shows the `message` meanwhile.
    pub async fn during<T>(&mut self, step: impl Future<Output = T>, message: &str) -> T {
        // The step is pinned outside `select!`, so that a tick does not cancel it.
        let mut step = std::pin::pin!(step);
        loop {
            tokio::select! {
                result = &mut step => return result,
                _ = self.ticks.tick() => self.line.set_message(message.to_owned()),
            }
        }
    }
}
