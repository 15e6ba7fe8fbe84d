//! The flags of `explain`, `recommend` and `serve` that concern Prometheus.

use std::path::PathBuf;
use std::time::Duration;

use hyper::header::{AUTHORIZATION, COOKIE, PROXY_AUTHORIZATION};

use super::values;
use crate::cli::support::Failure;
use zonewise_client::connect::Login;
use zonewise_client::prometheus::Prometheus;
use zonewise_client::prometheus::access::{self, Access, Authorization};
use zonewise_client::prometheus::address::Address;
use zonewise_client::prometheus::load_query::{self, LoadQuery};
use zonewise_client::prometheus::query::{Matchers, Query};
use zonewise_client::prometheus::traffic::TrafficSource;

/// Values that may hold a credential are parsed later, because clap's errors quote them.
#[derive(clap::Args)]
#[command(next_help_heading = "Prometheus")]
pub(in crate::cli) struct PrometheusArgs {
    /// Prometheus, Thanos, Mimir or VictoriaMetrics, with its path prefix; its bytes rank and price the Services. explain
    /// and recommend also take NAMESPACE/SERVICE:PORT, and reach it through the API server
    #[arg(
        id = "prometheus_url",
        long = "prometheus-url",
        value_name = "URL",
        hide_env_values = true
    )]
    url: Option<String>,
    /// Label matchers for all queries, such as cluster=prod; may be repeated
    #[arg(long, value_name = "MATCHERS", value_parser = Matchers::parse, requires = "prometheus_url")]
    prometheus_match: Vec<Matchers>,
    /// Period over which bytes are averaged, from 1m to 31d
    #[arg(long, value_name = "DURATION", default_value = "24h", value_parser = window, requires = "prometheus_url")]
    prometheus_window: Duration,
    /// PromQL for bytes a second by namespace, service and optionally the client's zone, in place of the pods' counters.
    /// $matchers and $window stand for --prometheus-match and --prometheus-window
    #[arg(long, value_name = "QUERY", requires = "prometheus_url")]
    traffic_query: Option<String>,
    /// PromQL for the load by namespace and pod, such as requests a second, in place of the pods' CPU. It may look back
    /// at most 1h. $matchers stands for --prometheus-match
    #[arg(long, value_name = "QUERY", requires = "prometheus_url")]
    load_query: Option<String>,
    /// Header that is not secret, such as 'X-Scope-OrgID: tenant'; may be repeated
    #[arg(
        long,
        value_name = "HEADER",
        value_delimiter = '\n',
        requires = "prometheus_url"
    )]
    #[arg(hide_env_values = true)]
    prometheus_header: Vec<String>,
    /// File with secret headers, one on each line
    #[arg(long, value_name = "FILE", requires = "prometheus_url")]
    prometheus_header_file: Option<PathBuf>,
    /// File with a bearer token
    #[arg(long, value_name = "FILE", requires = "prometheus_url")]
    #[arg(conflicts_with = "prometheus_username")]
    prometheus_token_file: Option<PathBuf>,
    /// User for basic authentication
    #[arg(long, value_name = "NAME", requires_all = ["prometheus_url", "prometheus_password_file"])]
    #[arg(hide_env_values = true)]
    prometheus_username: Option<String>,
    /// File with the password for basic authentication
    #[arg(long, value_name = "FILE", requires = "prometheus_username")]
    prometheus_password_file: Option<PathBuf>,
    /// File with the CA certificates to trust, in place of the machine's
    #[arg(long, value_name = "FILE", requires = "prometheus_url")]
    prometheus_ca_file: Option<PathBuf>,
    /// How long one query may take, at most 2m
    #[arg(long, value_name = "DURATION", default_value = "1m", value_parser = timeout)]
    #[arg(requires = "prometheus_url")]
    prometheus_timeout: Duration,
    /// Largest answer to one query
    #[arg(long, value_name = "BYTES", default_value = "32Mi", value_parser = values::bytes)]
    #[arg(requires = "prometheus_url")]
    prometheus_max_response_bytes: usize,
}

/// Leaves out the values, which may include credentials.
impl std::fmt::Debug for PrometheusArgs {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter
            .debug_struct("PrometheusArgs")
            .finish_non_exhaustive()
    }
}

pub(in crate::cli) struct Sources {
    pub prometheus: Prometheus,
    pub traffic: TrafficSource,
    pub load_query: Option<Query>,
    /// About the flags.
    pub warnings: Vec<String>,
}

impl Sources {
    /// `None` without `--load-query`. A sample covers at least `window`.
    pub(in crate::cli) fn load(&self, window: Duration) -> Option<LoadQuery> {
        let query = self.load_query.clone()?;
        Some(LoadQuery::new(self.prometheus.clone(), query, window))
    }
}

impl PrometheusArgs {
    /// Whether the address is a Service, so that [`Self::sources`] needs an API server.
    pub(in crate::cli) fn needs_api_server(&self) -> bool {
        let Some(url) = non_blank(self.url.as_ref()) else {
            return false;
        };
        Address::parse(url).is_ok_and(|(address, _)| address.in_cluster().is_some())
    }

    /// Checks the flags, without reading a file or sending a request. `None` without a URL.
    pub(in crate::cli) fn sources(
        &self,
        api_server: Option<&kube::Client>,
    ) -> Result<Option<Sources>, Failure> {
        let Some(url) = non_blank(self.url.as_ref()) else {
            return Ok(None);
        };
        let (address, login) = Address::parse(url)
            .map_err(|problem| Failure::usage(format!("--prometheus-url {problem}")))?;
        let has_password = login
            .as_ref()
            .is_some_and(|login| !login.password.is_empty());
        let access = self.access(login)?;

        let api_server = match (address.in_cluster(), api_server) {
            (None, _) => None,
            (Some(url), None) => {
                return Err(Failure::usage(format!(
                    "serve does not reach a Service through the API server; pass a URL as --prometheus-url, such as {url}"
                )));
            }
            (Some(_), Some(_)) if access.authorization.is_some() || access.ca_file.is_some() => {
                return Err(Failure::usage(
                    "the API server forwards no token or password to a Service, and checks no certificate; use kubectl \
                     port-forward, and pass a URL as --prometheus-url",
                ));
            }
            (Some(_), Some(client)) => Some(client.clone()),
        };
        let prometheus = Prometheus {
            address,
            api_server,
            access,
            timeout: self.prometheus_timeout,
            max_response_bytes: self.prometheus_max_response_bytes,
        };
        let matchers = Matchers::join(&self.prometheus_match);
        let window = self.prometheus_window;
        if let Some(query) = &self.load_query {
            load_query::check(query)?;
        }
        let custom = |flag, template| match non_blank(template) {
            Some(template) => Query::custom(flag, template, &matchers, window).map(Some),
            None => Ok(None),
        };
        Ok(Some(Sources {
            load_query: custom("--load-query", self.load_query.as_ref())?,
            traffic: TrafficSource {
                query: custom("--traffic-query", self.traffic_query.as_ref())?,
                prometheus: prometheus.clone(),
                matchers,
                window,
            },
            prometheus,
            warnings: self.exposed_credentials(url, has_password),
        }))
    }

    /// Collects the headers and the credential. `login` is the one in the URL.
    fn access(&self, login: Option<Login>) -> Result<Access, Failure> {
        let authorization = match (self.authorization_from_file(), login) {
            (Some(_), Some(_)) => {
                return Err(Failure::usage(
                    "--prometheus-url has a user, and a file has another credential; remove the user from the URL",
                ));
            }
            (None, Some(login)) => Some(Authorization::Login(login)),
            (from_file, None) => from_file,
        };

        let mut headers = Vec::new();
        for line in &self.prometheus_header {
            // The value is split at line breaks, so a variable that is empty or ends with one gives an empty line.
            if line.trim().is_empty() {
                continue;
            }
            let header = access::header(line).map_err(|problem| {
                Failure::usage(format!("a value of --prometheus-header {problem}"))
            })?;
            headers.push(header);
        }

        Ok(Access {
            headers,
            header_file: self.prometheus_header_file.clone(),
            authorization,
            ca_file: self.prometheus_ca_file.clone(),
        })
    }

    fn authorization_from_file(&self) -> Option<Authorization> {
        if let Some(user) = &self.prometheus_username
            && let Some(file) = &self.prometheus_password_file
        {
            return Some(Authorization::PasswordFile {
                user: user.clone(),
                file: file.clone(),
            });
        }
        let token_file = self.prometheus_token_file.clone();
        token_file.map(Authorization::TokenFile)
    }

    /// Warns of credentials that come from an argument rather than from a variable.
    fn exposed_credentials(&self, url: &str, has_password: bool) -> Vec<String> {
        let is_argument = |value: &str| {
            std::env::args_os().any(|argument| argument.to_string_lossy().contains(value))
        };
        let is_secret = |header: &&String| {
            access::header(header)
                .is_ok_and(|(name, _)| [AUTHORIZATION, PROXY_AUTHORIZATION, COOKIE].contains(&name))
        };
        let warning = |flag: &str, instead: &str| {
            format!("the process list shows the credential in {flag}; use {instead}")
        };

        let mut warnings = Vec::new();
        if has_password && is_argument(url) {
            let instead = "--prometheus-username and --prometheus-password-file";
            warnings.push(warning("--prometheus-url", instead));
        }
        if let Some(header) = self.prometheus_header.iter().find(is_secret)
            && is_argument(header)
        {
            warnings.push(warning("--prometheus-header", "--prometheus-header-file"));
        }
        warnings
    }
}

/// An empty variable counts as unset.
fn non_blank(value: Option<&String>) -> Option<&str> {
    value
        .map(|text| text.trim())
        .filter(|text| !text.is_empty())
}

/// Also takes days and weeks, as PromQL does.
fn window(text: &str) -> anyhow::Result<Duration> {
    const MIN: Duration = Duration::from_mins(1);
    const MAX: Duration = Duration::from_hours(31 * 24);
    for (unit, hours_per_unit) in [('d', 24), ('w', 7 * 24)] {
        if let Some(count) = text.strip_suffix(unit)
            && let Ok(count) = count.parse::<u16>()
        {
            let hours = u32::from(count) * hours_per_unit;
            return values::duration_in(&format!("{hours}h"), MIN, MAX);
        }
    }
    values::duration_in(text, MIN, MAX)
}

/// Prometheus' own limit is two minutes by default.
fn timeout(text: &str) -> anyhow::Result<Duration> {
    values::duration_in(text, Duration::from_millis(1), Duration::from_mins(2))
}
