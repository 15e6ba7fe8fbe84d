//! Polling with a timeout.

use std::time::{Duration, Instant};

/// The default timeout, with slack for a machine that is busy with other tests.
pub const MAX_WAIT: Duration = Duration::from_mins(1);

/// The shortest pause between two polls.
pub const PAUSE: Duration = Duration::from_millis(40);

/// The longest pause between two polls.
const MAX_PAUSE: Duration = Duration::from_millis(500);

/// Polls until `probe` returns `Ok`. An `Err` describes what is still missing.
///
/// # Panics
/// After [`MAX_WAIT`], with the last error.
pub async fn eventually<T>(what: &str, probe: impl AsyncFnMut() -> Result<T, String>) -> T {
    within(MAX_WAIT, what, probe).await
}

/// Like [`eventually`], with a custom timeout.
///
/// # Panics
/// After `limit`, with the last error.
pub async fn within<T>(
    limit: Duration,
    what: &str,
    mut probe: impl AsyncFnMut() -> Result<T, String>,
) -> T {
    let deadline = Deadline::of(limit);
    loop {
        match probe().await {
            Ok(value) => return value,
            Err(missing) => deadline.check(what, &missing),
        }
        tokio::time::sleep(pause_after(deadline.started.elapsed())).await;
    }
}

/// Like [`eventually`], but the timeout starts again whenever the error changes. It suits long work
/// that reports its progress, and whose pace depends on how busy the machine is.
///
/// # Panics
/// After `limit` with the same error.
pub async fn while_it_progresses<T>(
    limit: Duration,
    what: &str,
    mut probe: impl AsyncFnMut() -> Result<T, String>,
) -> T {
    let started = Instant::now();
    let mut deadline = Deadline::of(limit);
    let mut last = String::new();
    loop {
        match probe().await {
            Ok(value) => return value,
            Err(missing) if missing == last => deadline.check(what, &missing),
            Err(missing) => {
                deadline = Deadline::of(limit);
                last = missing;
            }
        }
        tokio::time::sleep(pause_after(started.elapsed())).await;
    }
}

/// The pause in a wait that has lasted this long. It prolongs the wait by at most 5 %. On a busy
/// machine, polls at a fixed rate would take the CPU from what they wait for.
pub fn pause_after(waited: Duration) -> Duration {
    // Full-size runs report how long they waited.
    if std::env::var_os("ZONEWISE_FULL_SIZE").is_some() {
        return PAUSE;
    }
    (waited / 20).clamp(PAUSE, MAX_PAUSE)
}

/// Waits until `count` returns at least `min`.
///
/// # Panics
/// After [`MAX_WAIT`].
pub async fn at_least(what: &str, min: usize, count: impl Fn() -> usize) {
    eventually(what, async || match count() {
        count if count >= min => Ok(()),
        count => Err(format!("{count} of {min}")),
    })
    .await;
}

/// Waits until `count` has risen by `more`.
///
/// # Panics
/// After [`MAX_WAIT`].
pub async fn rises_by(what: &str, more: usize, count: impl Fn() -> usize) {
    at_least(what, count() + more, count).await;
}

/// A running timeout.
struct Deadline {
    limit: Duration,
    started: Instant,
}

impl Deadline {
    fn of(limit: Duration) -> Self {
        Self {
            limit,
            started: Instant::now(),
        }
    }

    fn check(&self, what: &str, missing: &str) {
        let limit = self.limit;
        assert!(
            self.started.elapsed() <= limit,
            "{what}: not within {limit:?}; {missing}"
        );
    }
}

/// Blocking variants for tests without a runtime.
pub mod blocking {
    use super::{Deadline, MAX_WAIT, pause_after};

    /// Polls until `probe` returns `Ok`.
    ///
    /// # Panics
    /// After [`MAX_WAIT`], with the last error.
    pub fn eventually<T>(what: &str, mut probe: impl FnMut() -> Result<T, String>) -> T {
        let deadline = Deadline::of(MAX_WAIT);
        loop {
            match probe() {
                Ok(value) => return value,
                Err(missing) => deadline.check(what, &missing),
            }
            std::thread::sleep(pause_after(deadline.started.elapsed()));
        }
    }

    /// Waits until a condition holds.
    ///
    /// # Panics
    /// After [`MAX_WAIT`].
    pub fn until(what: &str, mut holds: impl FnMut() -> bool) {
        eventually(what, || {
            holds()
                .then_some(())
                .ok_or_else(|| "it does not hold".to_owned())
        });
    }
}
