//! Limits in CPU time. libFuzzer's own limits are wall time, which depends on the machine's load.

use std::sync::LazyLock;
use std::sync::atomic::{AtomicI64, Ordering::Relaxed};

use rustix::process::{Signal, getpid, kill_process};
use rustix::time::{ClockId, clock_gettime};

static SECONDS: LazyLock<Option<i64>> =
    LazyLock::new(|| std::env::var("FUZZ_SECONDS").ok()?.parse().ok());
static BEGAN: AtomicI64 = AtomicI64::new(0);
static SLOWEST: AtomicI64 = AtomicI64::new(-1);

/// Times the check of one input, and ends the run after `FUZZ_SECONDS`.
pub fn timed(check: impl FnOnce()) {
    BEGAN.store(millis(), Relaxed);
    check();
    lap();
    if SECONDS.is_some_and(|seconds| BEGAN.load(Relaxed) / 1000 >= seconds) {
        // libFuzzer prints its statistics and exits with status 0.
        kill_process(getpid(), Signal::USR1).expect("a process may signal itself");
    }
}

/// Less than one second without instrumentation, which makes the planner about five times slower.
const MAX_MILLIS: i64 = 3000;

/// Fails if the current operation took too long, and starts the next one.
pub(crate) fn lap() {
    let now = millis();
    let took = now - BEGAN.swap(now, Relaxed);
    if took > SLOWEST.fetch_max(took, Relaxed) {
        eprintln!("slowest_ms: {took}");
    }
    assert!(
        took <= MAX_MILLIS,
        "an operation took {took} ms of CPU time"
    );
}

fn millis() -> i64 {
    let time = clock_gettime(ClockId::ProcessCPUTime);
    time.tv_sec * 1000 + time.tv_nsec / 1_000_000
}
