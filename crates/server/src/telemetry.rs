//! Logs and metrics.
//!
//! # Add a metric
//!
//! 1. Register it here (servers and certificates), or in `admin.rs` (state of the cluster), `status/metrics.rs` (outcome),
//!    `controller/metrics.rs`, `controller/load/metrics.rs`, `controller/events.rs` or
//!    `controller/certificates/metrics.rs`. Omit `_total` from the names of counters; `/metrics` adds it.
//! 2. Run `make reference`. It lists the metrics that a real replica shows in `tests/process/docs/reference/metrics.rs`.
//! 3. An alert goes into `charts/zonewise/files/alerts.yaml` and `tests/chart/rules_test.yaml`. It needs a section in
//!    `docs/troubleshooting.md`. A panel goes into `charts/zonewise/files/dashboard.json`.

mod filter;

use std::fmt::{self, Write as _};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use arc_swap::ArcSwapOption;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::{self, Registry};
use tracing::field::Field;
use tracing_subscriber::field::MakeExt as _;
use tracing_subscriber::fmt::FormatFields;
use tracing_subscriber::fmt::format::{self, Writer};
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;
use zonewise_hints::words::printable;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, clap::ValueEnum)]
pub enum LogFormat {
    /// Human-readable text.
    #[default]
    Text,
    /// One JSON object per line.
    Json,
}

#[derive(Debug, thiserror::Error)]
#[error(
    "--log-level {level:?}: {source}; use error, warn, info, debug or trace, or a filter such as zonewise=debug,kube=warn"
)]
pub struct InvalidLogLevel {
    level: String,
    source: filter::FilterError,
}

/// Sends logs to standard error, and panics to the logs.
pub fn init_logs(level: &str, format: LogFormat) -> Result<(), InvalidLogLevel> {
    use std::io::IsTerminal as _;
    let filter = filter::parse(level).map_err(|source| InvalidLogLevel {
        level: level.to_owned(),
        source,
    })?;
    let layer = tracing_subscriber::fmt::layer()
        // tracing would report a failed write with `eprintln!`, which panics if the disk is full or the pipe closed.
        .log_internal_errors(false)
        .with_writer(std::io::stderr);
    let registry = tracing_subscriber::registry().with(filter.targets);
    match format {
        LogFormat::Text => {
            let layer = layer.with_ansi(std::io::stderr().is_terminal());
            registry.with(layer.fmt_fields(one_line_fields())).init();
        }
        LogFormat::Json => registry.with(layer.json().flatten_event(true)).init(),
    }
    for word in filter.ignored {
        tracing::warn!(
            "--log-level: {word} is ignored, because it names a span or a field's value"
        );
    }
    std::panic::set_hook(Box::new(|panic| {
        let location = panic.location().map_or_default(ToString::to_string);
        let backtrace = std::backtrace::Backtrace::capture();
        tracing::error!(location, %backtrace, "panic: {}", panic.payload_as_str().unwrap_or("(no message)"));
    }));
    Ok(())
}

/// Formats fields with control characters escaped. Names from files and requests can contain anything, and tracing's
/// text format does not escape line breaks. The JSON format does its own escaping.
fn one_line_fields() -> impl for<'a> FormatFields<'a> + Send + Sync + 'static {
    let write_field = |writer: &mut Writer<'_>, field: &Field, value: &dyn fmt::Debug| {
        match field.name() {
            "message" => {}
            // As in tracing's own format, the name is italic and the equals sign is dim.
            name if writer.has_ansi_escapes() => {
                write!(writer, "\u{1b}[3m{name}\u{1b}[0m\u{1b}[2m=\u{1b}[0m")?;
            }
            name => write!(writer, "{name}=")?,
        }
        write!(OneLine(writer), "{value:?}")
    };
    format::debug_fn(write_field).delimited(" ")
}

/// Escapes line breaks, bidirectional text controls and terminal control characters.
struct OneLine<W>(W);

impl<W: fmt::Write> fmt::Write for OneLine<W> {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        self.0.write_str(&printable(text))
    }
}

/// Labels of a metric, in output order.
pub(crate) type Labels<const N: usize> = [(&'static str, &'static str); N];

pub(crate) trait AddMetric {
    /// Creates and registers a metric. Clones share its value.
    fn add<M: Clone + Default + registry::Metric>(&mut self, name: &str, help: &str) -> M;
}

impl AddMetric for Registry {
    fn add<M: Clone + Default + registry::Metric>(&mut self, name: &str, help: &str) -> M {
        let metric = M::default();
        self.register(name, help, metric.clone());
        metric
    }
}

/// Metrics of the servers and of certificates.
#[derive(Debug, Clone)]
pub(crate) struct Metrics {
    /// By `webhook`, `operation`, `decision` and `reason`.
    pub admission_requests: Family<Labels<4>, Counter>,
    pub admission_duration: Histogram,
    rejected_connections: Family<Labels<2>, Counter>,
    rejected_requests: Family<Labels<1>, Counter>,
    pub handshake_errors: Counter,
    /// By `server`.
    pub open_connections: Family<Labels<1>, Gauge>,
    certificate_expiration: Family<Labels<1>, Gauge<f64, AtomicU64>>,
    pub certificate_reload_errors: Counter,
}

impl Metrics {
    pub(crate) fn register(registry: &mut Registry) -> Self {
        // 50 µs to about 1.6 s, which covers the webhook's timeout of 1 s.
        let admission_duration = Histogram::new(exponential_buckets(50e-6, 2.0, 16));
        registry.register(
            "zonewise_admission_duration_seconds",
            "Time from receiving a whole review to answering it",
            admission_duration.clone(),
        );
        Self {
            admission_requests: registry.add(
                "zonewise_admission_requests",
                "Reviews answered; webhook is mutate or validate",
            ),
            admission_duration,
            rejected_requests: registry
                .add("zonewise_rejected_requests", "Requests refused by a limit"),
            rejected_connections: registry.add(
                "zonewise_rejected_connections",
                "Connections closed by a limit",
            ),
            handshake_errors: registry
                .add("zonewise_tls_handshake_errors", "Failed TLS handshakes"),
            open_connections: registry.add("zonewise_open_connections", "Open connections"),
            certificate_expiration: registry.add(
                "zonewise_certificate_expiration_timestamp_seconds",
                "Unix time at which the serving certificate (usage serving) or the signing CA (ca) expires",
            ),
            certificate_reload_errors: registry.add(
                "zonewise_certificate_reload_errors",
                "Certificate files that were refused or unreadable",
            ),
        }
    }

    /// `not_after` is in Unix seconds.
    pub(crate) fn set_certificate_expiration(&self, usage: &'static str, not_after: i64) {
        #[expect(clippy::cast_precision_loss)]
        let not_after = not_after as f64;
        self.certificate_expiration
            .get_or_create(&[("usage", usage)])
            .set(not_after);
    }

    pub(crate) fn count_admission(&self, labels: &Labels<4>, took: Duration) {
        self.admission_requests.get_or_create(labels).inc();
        self.admission_duration.observe(took.as_secs_f64());
    }

    pub(crate) fn count_rejected_connection(&self, server: &'static str, limit: &'static str) {
        self.rejected_connections
            .get_or_create(&[("server", server), ("limit", limit)])
            .inc();
    }

    pub(crate) fn count_rejected_request(&self, limit: &'static str) {
        self.rejected_requests
            .get_or_create(&[("limit", limit)])
            .inc();
    }
}

/// The conditions for `/readyz` other than cache sync.
#[derive(Debug, Clone, Default)]
pub(crate) struct Readiness {
    shutting_down: Arc<AtomicBool>,
    waits_for: Arc<ArcSwapOption<String>>,
}

impl Readiness {
    /// Makes `/readyz` fail with `waiting for {what}`.
    pub(crate) fn wait_for(&self, what: String) {
        self.waits_for.store(Some(Arc::new(what)));
    }

    pub(crate) fn stop_waiting(&self) {
        self.waits_for.store(None);
    }

    pub(crate) fn waits_for(&self) -> Option<Arc<String>> {
        self.waits_for.load_full()
    }

    /// Makes `/readyz` fail permanently.
    pub(crate) fn shut_down(&self) {
        self.shutting_down.store(true, Ordering::Release);
    }

    pub(crate) fn is_shutting_down(&self) -> bool {
        self.shutting_down.load(Ordering::Acquire)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use super::*;

    /// Captures log output in the text format, without time and target.
    fn capture(log: impl FnOnce()) -> String {
        let lines = Arc::new(Mutex::new(Vec::new()));
        let written = lines.clone();
        let writer = move || Lines(written.clone());
        let subscriber = tracing_subscriber::fmt()
            .with_writer(writer)
            .with_ansi(false)
            .without_time()
            .with_target(false)
            .fmt_fields(one_line_fields())
            .finish();
        tracing::subscriber::with_default(subscriber, log);
        let text = lines.lock().unwrap().clone();
        String::from_utf8(text).unwrap()
    }

    struct Lines(Arc<Mutex<Vec<u8>>>);

    impl std::io::Write for Lines {
        fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
            self.0.lock().unwrap().extend_from_slice(bytes);
            Ok(bytes.len())
        }

        fn flush(&mut self) -> std::io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn control_characters_are_escaped() {
        let name = "a\nERROR forged\r\u{1b}[2J\u{9b}2J\u{202e}\u{2028}é";
        let escaped = "a\\nERROR forged\\r\\u{1b}[2J\\u{9b}2J\\u{202e}\\u{2028}é";
        assert_eq!(
            capture(|| tracing::warn!(shown = %name, "read {name}")),
            format!(" WARN read {escaped} shown={escaped}\n")
        );
        assert_eq!(
            capture(|| tracing::warn!(name, number = 1, "read"))
                .lines()
                .count(),
            1
        );
        assert_eq!(
            capture(|| tracing::info!(name = "web", "read")),
            " INFO read name=\"web\"\n"
        );
    }
}
