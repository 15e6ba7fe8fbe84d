//! `zonewise serve`.

mod certificates;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use tokio::task::LocalSet;
use zonewise_hints::settings::{Settings, Validation, WeightsFrom};
use zonewise_server::app;
use zonewise_server::config::{
    BodyLimits, Config, Limits, Refresher, ServerConfig, Source, StatusApi, StatusConfig, Timeouts,
    WATCH_TIMEOUT_SECONDS, descriptors,
};
use zonewise_server::telemetry::{self, LogFormat};

use self::certificates::CertificateArgs;
use crate::cli::flags::connect::{CLUSTER_FLAGS, TargetArgs};
use crate::cli::flags::controller::ControllerArgs;
use crate::cli::flags::decisions::DecisionArgs;
use crate::cli::flags::given::is_given;
use crate::cli::flags::price::PriceArgs;
use crate::cli::flags::prometheus::{PrometheusArgs, Sources};
use crate::cli::flags::values;
use crate::cli::support::{Failure, Signals};

/// Serve the webhook
///
/// Watches Nodes, Services and EndpointSlices of a cluster, or reads them from files, and answers the API server's
/// reviews on /mutate and /validate. It lists and watches nodes, namespaces, services and
/// endpointslices.discovery.k8s.io. The controller and self-managed certificates need more: docs/security.md#permissions
/// lists all permissions.
#[derive(Debug, clap::Args)]
#[command(after_help = "Exit status:
  0  it has shut down after a signal
  1  a task has failed, or a second signal has cut the shutdown short
  2  the arguments are wrong, or a file, a port or the kubeconfig can't be used")]
pub(in crate::cli) struct ServeArgs {
    #[command(flatten)]
    listen: ListenArgs,
    #[command(flatten)]
    status: StatusArgs,
    #[command(flatten)]
    certificates: CertificateArgs,
    #[command(flatten)]
    source: SourceArgs,
    #[command(flatten)]
    decisions: DecisionArgs,
    /// How /validate handles invalid annotations or hints
    #[arg(long, default_value = "off", value_parser = values::one_of(values::VALIDATIONS), ignore_case = true, help_heading = "Decisions")]
    validation: Validation,
    #[command(flatten)]
    controller: ControllerArgs,
    #[command(flatten)]
    prometheus: PrometheusArgs,
    #[command(flatten)]
    traffic: TrafficArgs,
    #[command(flatten)]
    limits: LimitArgs,
    #[command(flatten)]
    logs: LogArgs,
    #[command(flatten)]
    shutdown: ShutdownArgs,
    /// For tests: panic when deciding for this Service, to show that a panic affects only its own request
    #[arg(long, hide = true, value_parser = values::service_name)]
    panic_on_service: Option<String>,
}

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Addresses")]
struct ListenArgs {
    /// Address of the webhook (HTTPS); [::] also accepts IPv4
    #[arg(long, default_value = "[::]:8443", value_name = "ADDRESS")]
    webhook_bind_address: SocketAddr,
    /// Address of /metrics, /healthz and /readyz (plain HTTP)
    #[arg(long, default_value = "[::]:8080", value_name = "ADDRESS")]
    metrics_bind_address: SocketAddr,
}

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Status")]
struct StatusArgs {
    /// Serve the read-only status API, which `explain --live` and `check` read
    #[arg(long, default_value_t = true, action = clap::ArgAction::Set, value_name = "BOOL")]
    status_api: bool,
    /// Address of the status API (plain HTTP). It has no authentication, so keep it on loopback [default:
    /// 127.0.0.1:8081, or a free port if 8081 is in use]
    #[arg(long, value_name = "ADDRESS")]
    status_bind_address: Option<SocketAddr>,
    /// Export metrics for each of at most this many Services (up to 10,000): opted-in Services first, each group by
    /// bytes; 500 without a value
    #[arg(long, default_value = "0", num_args = 0..=1, default_missing_value = "500", value_parser = clap::value_parser!(u16).range(..=10_000), value_name = "NUMBER")]
    service_metrics: u16,
}

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Prometheus")]
struct TrafficArgs {
    /// How often to read the bytes, from 1s to 24h; while Prometheus fails, the last bytes stay in use for 12 intervals
    #[arg(long, default_value = "1h", value_parser = values::prometheus_interval, value_name = "DURATION")]
    prometheus_interval: Duration,
    #[command(flatten)]
    price: PriceArgs,
}

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Logs")]
struct LogArgs {
    /// error, warn, info, debug, trace, or a filter such as zonewise=debug,kube=warn
    #[arg(long, default_value = "info", value_name = "LEVEL")]
    log_level: String,
    /// Format of log lines
    #[arg(long, value_enum, default_value_t, value_name = "FORMAT")]
    log_format: LogFormat,
}

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Shutdown")]
struct ShutdownArgs {
    /// How long to keep serving after SIGTERM, so that API servers can stop sending requests first
    #[arg(long, default_value = "15s", value_parser = values::duration, value_name = "DURATION")]
    shutdown_delay_duration: Duration,
}

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Cluster")]
struct SourceArgs {
    #[command(flatten)]
    cluster: TargetArgs,
    /// Files or directories with Nodes, Services and EndpointSlices, separated by commas. They replace the cluster and
    /// are reloaded when they change
    #[arg(long, value_name = "PATH,...", value_delimiter = ',', conflicts_with_all = CLUSTER_FLAGS)]
    from_files: Vec<PathBuf>,
    /// For tests: shorten the timeout of each watch, in seconds
    #[arg(long, hide = true, default_value_t = WATCH_TIMEOUT_SECONDS, value_parser = clap::value_parser!(u32).range(1..=i64::from(WATCH_TIMEOUT_SECONDS)))]
    watch_life_seconds: u32,
}

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Limits")]
struct LimitArgs {
    /// Maximum size of a request body
    #[arg(long, default_value = "16Mi", value_parser = values::bytes, value_name = "BYTES")]
    max_body_bytes: usize,
    /// Memory budget for all request and response bodies; a quarter is reserved for bodies up to 256Ki
    #[arg(long, default_value = "64Mi", value_parser = values::bytes, value_name = "BYTES")]
    max_in_flight_bytes: usize,
    /// Maximum open connections per server (webhook and metrics)
    #[arg(long, default_value = "1000", value_name = "NUMBER")]
    max_connections: usize,
    /// Close a connection of this age (±10%) after its next response, so that API servers spread over new replicas
    #[arg(long, default_value = "5m", value_parser = values::duration, value_name = "DURATION")]
    max_connection_age: Duration,
    /// Timeout for the TLS handshake; if you set it, even to 10s, it also replaces --idle-timeout for a connection's first request
    #[arg(long, default_value = "10s", value_parser = values::duration, value_name = "DURATION")]
    first_request_timeout: Duration,
    /// Timeout for a request, from its start; a shorter timeout from the client takes precedence
    #[arg(long, default_value = "10s", value_parser = values::duration, value_name = "DURATION")]
    request_timeout: Duration,
    /// How long an idle connection is kept; at least 120s, since API servers keep theirs for 90s
    #[arg(long, default_value = "150s", value_parser = values::idle_duration, value_name = "DURATION")]
    idle_timeout: Duration,
}

impl LimitArgs {
    fn check(&self) -> Result<(), Failure> {
        for (flag, is_zero) in [
            ("--max-body-bytes", self.max_body_bytes == 0),
            ("--max-connections", self.max_connections == 0),
            (
                "--first-request-timeout",
                self.first_request_timeout.is_zero(),
            ),
            ("--request-timeout", self.request_timeout.is_zero()),
        ] {
            if is_zero {
                return Err(Failure::usage(format!(
                    "{flag} must be more than 0, or zonewise would drop reviews; omit it for the default"
                )));
            }
        }
        if self.max_in_flight_bytes < self.max_body_bytes {
            return Err(Failure::usage(
                "--max-in-flight-bytes is less than --max-body-bytes, so the largest bodies would never fit",
            ));
        }
        Ok(())
    }

    /// Raises the limit on open files, and warns if it is still too low for `--max-connections`.
    fn raise_open_file_limit(&self) {
        /// File descriptors for listeners, watches, files and the log.
        const RESERVED: usize = 64;
        let Some(limit) = descriptors::raise_limit() else {
            return;
        };
        // The webhook and the metrics server each allow --max-connections.
        let needed = self
            .max_connections
            .saturating_mul(2)
            .saturating_add(RESERVED);
        if limit < needed {
            tracing::warn!(
                limit,
                needed,
                "--max-connections {} on two servers needs more open files than the hard limit (ulimit -Hn) allows: \
                 raise the limit or lower the flag; otherwise new connections wait until others close",
                self.max_connections
            );
        }
    }

    fn limits(&self) -> Limits {
        // If another connection becomes free while the API server dials, it keeps the new one unused, like any idle one. A
        // call that takes it just as zonewise closes it would fail without a retry.
        let first_request = if is_given("first_request_timeout") {
            self.first_request_timeout
        } else {
            self.idle_timeout
        };
        Limits {
            timeouts: Timeouts {
                handshake: self.first_request_timeout,
                first_request,
                request: self.request_timeout,
                idle: self.idle_timeout,
                age: self.max_connection_age,
            },
            connections: self.max_connections,
        }
    }

    fn bodies(&self) -> BodyLimits {
        BodyLimits::new(
            self.max_body_bytes,
            self.max_in_flight_bytes,
            self.request_timeout,
        )
    }
}

pub(super) fn run(args: ServeArgs) -> Result<(), Failure> {
    telemetry::init_logs(&args.logs.log_level, args.logs.log_format)?;
    let runtime = tokio::runtime::Runtime::new()?;
    // The watches are local tasks, so that they stay on this thread. malloc has an arena for each thread, and a task that
    // moves between threads leaves holes in each.
    let result = LocalSet::new().block_on(&runtime, serve(args));
    // The drain is over, so don't wait for the remaining tasks.
    runtime.shutdown_background();
    result
}

async fn serve(args: ServeArgs) -> Result<(), Failure> {
    args.limits.check()?;
    // Install the handlers early: PID 1 of a container ignores signals without a handler.
    let mut signals = Signals::new()?;
    args.limits.raise_open_file_limit();
    let app = app::build(args.config().await?)?;
    let delay = args.shutdown.shutdown_delay_duration;
    let ended = app.run_until_shutdown(async || signals.next().await, delay);
    ended.await.map_err(|error| Failure::Failed(error.into()))
}

impl ServeArgs {
    /// Checks the flags and reads the certificates, and only then connects.
    async fn config(&self) -> Result<Config, Failure> {
        let certificate = self.certificates.read(self.decisions.own_service())?;
        let has_cluster = self.source.from_files.is_empty();
        self.certificates.check(&self.controller, has_cluster)?;
        let prometheus = self.prometheus()?;
        let clients = self.certificates.client_ca()?;

        let source = self.source(prometheus.as_ref()).await?;
        let traffic = prometheus.map(|sources| Refresher {
            source: sources.traffic,
            price: self.traffic.price.price_per_gb,
            interval: self.traffic.prometheus_interval,
        });
        Ok(Config {
            certificate,
            servers: ServerConfig {
                clients,
                webhook_address: self.listen.webhook_bind_address,
                metrics_address: self.listen.metrics_bind_address,
                limits: self.limits.limits(),
            },
            source,
            settings: Settings {
                panic_on_service: self.panic_on_service.clone(),
                replica: self.controller.replica_name(),
                validation: self.validation,
                ..self.decisions.settings()
            },
            bodies: self.limits.bodies(),
            status: self.status.config(traffic),
        })
    }

    /// Whether a replica becomes the leader, and so runs the load loop.
    fn has_leader(&self) -> bool {
        self.source.from_files.is_empty() && self.controller.is_enabled()
    }

    /// Reads the flags for Prometheus, and logs their warnings. `None` without a URL.
    fn prometheus(&self) -> Result<Option<Sources>, Failure> {
        let Some(sources) = self.prometheus.sources(None)? else {
            return Ok(None);
        };
        if sources.load_query.is_some() && !self.has_leader() {
            tracing::warn!(
                "--load-query has no effect, because only the controller's leader measures; run against a cluster with \
                 --controller true"
            );
        }
        for warning in &sources.warnings {
            tracing::warn!("{warning}");
        }
        Ok(Some(sources))
    }

    async fn source(&self, prometheus: Option<&Sources>) -> Result<Source, Failure> {
        let paths = self.source.from_files.clone();
        let mut options = self.decisions.cluster_options();
        let has_query = prometheus.is_some_and(|sources| sources.load_query.is_some());
        options.lacks_cpu_samples = has_query || !self.controller.is_enabled();
        // The chart always passes this flag, and grants the permission for any of three settings.
        let reads_cpu = self.controller.measures_load()
            || !is_given("measure_load")
            || options.safety_net
            || self.decisions.settings().weights_from == WeightsFrom::Load;
        options.lacks_metrics_role = self.has_leader() && !reads_cpu;
        // Only a leader narrows a spread.
        options.safe_start &= self.has_leader();
        options.leader_picks = self.has_leader();
        let is_standard_input = |path: &PathBuf| path.as_os_str() == zonewise_files::STANDARD_INPUT;
        if paths.iter().any(is_standard_input) {
            return Err(Failure::usage(
                "--from-files can't be standard input, because it can't be reloaded",
            ));
        }
        if !paths.is_empty() {
            return Ok(Source::Files { paths, options });
        }

        let connection = self.source.cluster.connect().await?;
        Ok(Source::Cluster {
            options,
            watch_seconds: self.source.watch_life_seconds,
            controller: Box::new(self.controller.config(connection, prometheus)),
        })
    }
}

impl StatusArgs {
    fn config(&self, traffic: Option<Refresher>) -> StatusConfig {
        StatusConfig {
            api: match (self.status_api, self.status_bind_address) {
                (false, _) => StatusApi::Off,
                (true, None) => StatusApi::OnLoopback,
                (true, Some(address)) => StatusApi::At(address),
            },
            service_metrics: self.service_metrics.into(),
            traffic,
            instead: None,
        }
    }
}
