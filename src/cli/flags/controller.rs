//! Flags of the controller, which writes to the cluster.

use std::time::Duration;

use zonewise_client::samples::metrics_api::MetricsApi;
use zonewise_client::samples::source::SampleSource;
use zonewise_client::webhook_configuration::{ConfigurationName, Kind};
use zonewise_server::config::{
    ControllerConfig, Delays, DriftSettings, LoadSettings, OwnerDeployment,
};

use super::connect::ApiConnection;
use super::prometheus::Sources;
use super::values;

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Controller")]
pub(in crate::cli) struct ControllerArgs {
    /// Run the controller: the leader resubmits drifted EndpointSlices and posts Events. Without it, nothing checks whether
    /// the webhook configuration trusts the certificate, and zonewise_certificate_trusted is missing
    #[arg(long, default_value_t = true, action = clap::ArgAction::Set, value_name = "BOOL")]
    controller: bool,
    /// Namespace of the lease; defaults to the namespace of the service account or the kubeconfig context
    #[arg(long, value_name = "NAMESPACE")]
    lease_namespace: Option<String>,
    /// Name of the lease, the same for all replicas
    #[arg(long, default_value = "zonewise", value_name = "NAME")]
    lease_name: String,
    /// Name of this replica in the lease, in Events and in `zonewise check`; defaults to the host name (the pod's name)
    #[arg(long, value_name = "NAME")]
    replica_name: Option<String>,
    /// How long to wait for more changes to nodes and Services before resubmitting slices; at most 10m
    #[arg(long, default_value = "1s", value_parser = values::delay, value_name = "DURATION")]
    drift_debounce: Duration,
    /// Resubmit a Service's slices only after no other client has written them for this long; waits at most 30s
    #[arg(long, default_value = "3s", value_parser = values::delay, value_name = "DURATION")]
    drift_quiet_period: Duration,
    /// Slices resubmitted per second; by default 10,000 divided by the number of nodes, but at least 1 and at most 10
    #[arg(long, value_parser = values::qps, value_name = "NUMBER")]
    drift_qps: Option<f64>,
    #[command(flatten)]
    settling: SettlingArgs,
    /// Measure the load of all opted-in Services, not only of those with zonewise.dev/weights-from=load. Without
    /// --load-query, the leader needs permission to list pods.metrics.k8s.io
    #[arg(long, default_value_t = false, num_args = 0..=1, default_missing_value = "true", action = clap::ArgAction::Set, value_name = "BOOL")]
    measure_load: bool,
    /// How often the leader reads the pods' load, from 1s to 1h; a longer range in --load-query takes precedence.
    #[arg(long, default_value = "1m", value_parser = values::load_window, value_name = "DURATION")]
    load_window: Duration,
    /// How often to evaluate all Services, even if nothing changed; from 10s to 24h
    #[arg(long, default_value = "10m", value_parser = values::resync_period, value_name = "DURATION")]
    resync_period: Duration,
    /// The MutatingWebhookConfiguration that calls zonewise. Only slices that match its rules and selectors are
    /// resubmitted. When it changes, failed slices are retried. Each replica checks that the CA bundle trusts its
    /// certificate; with --certificate-secret the leader sets the bundle
    #[arg(long, value_name = "NAME")]
    webhook_configuration: Option<String>,
    /// The ValidatingWebhookConfiguration that calls zonewise, for its CA bundle
    #[arg(long, value_name = "NAME")]
    validating_webhook_configuration: Option<String>,
    /// Deployment in the lease's namespace that owns the objects zonewise creates; deleting it deletes them too
    #[arg(long, value_name = "NAME")]
    owner_deployment: Option<String>,
}

/// Limits how long a Service with constant writes waits for a quiet period.
const MAX_QUIET_WAIT: Duration = Duration::from_secs(30);

// `serve` and `simulate` share this flag.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct SettlingArgs {
    /// Update zone weights only after a caller's endpoint counts have been stable for this long; waits at most 10m
    #[arg(long, default_value = "60s", value_parser = values::delay, value_name = "DURATION")]
    pub(in crate::cli) callers_settle: Duration,
}

impl ControllerArgs {
    pub(in crate::cli) fn is_enabled(&self) -> bool {
        self.controller
    }

    pub(in crate::cli) fn measures_load(&self) -> bool {
        self.measure_load
    }

    /// The webhook configurations named by flags.
    pub(in crate::cli) fn configurations(&self) -> Vec<ConfigurationName> {
        let named = [
            (Kind::Mutating, &self.webhook_configuration),
            (Kind::Validating, &self.validating_webhook_configuration),
        ];
        let mut configurations = Vec::new();
        for (kind, name) in named {
            if let Some(name) = name.clone() {
                configurations.push(ConfigurationName { kind, name });
            }
        }
        configurations
    }

    pub(in crate::cli) fn replica_name(&self) -> String {
        self.replica_name.clone().unwrap_or_else(host_name)
    }

    /// A Deployment's pods run in its namespace, and `--owner-deployment` is in that of the Lease.
    /// So the two differ only if the manifests were moved after they were rendered. A replica then
    /// lacks the permissions for its Lease and its Secret, and those errors don't show the cause.
    fn namespace_warning(&self, pod_namespace: &str) -> Option<String> {
        let lease_namespace = self.lease_namespace.as_deref()?;
        if !self.controller || self.owner_deployment.is_none() || lease_namespace == pod_namespace {
            return None;
        }
        Some(format!(
            "this pod runs in namespace {pod_namespace}, but --lease-namespace makes it look for its \
             Lease and any certificate Secret in {lease_namespace}, so it may never get ready; \
             render the chart with --namespace {pod_namespace}, or with Kustomize, set \
             namespace: {pod_namespace} in the entry of helmCharts"
        ))
    }

    /// With `--load-query`, the load comes from Prometheus instead of the metrics API.
    pub(in crate::cli) fn config(
        &self,
        connection: ApiConnection,
        prometheus: Option<&Sources>,
    ) -> ControllerConfig {
        let load_query = prometheus.and_then(|sources| sources.load(self.load_window));
        let load = LoadSettings {
            window: self.load_window,
            measure_all: self.measure_load,
            // A cluster may lack the metrics API, but a user who passes a query expects it to work.
            is_optional: load_query.is_none(),
        };
        let load_source: Box<dyn SampleSource> = match load_query {
            Some(query) => Box::new(query),
            // A client of its own keeps these lists out of the queue and the connections of the other calls.
            None => Box::new(
                MetricsApi::new(connection.separate_client(), load.timeout())
                    .with_window(load.window),
            ),
        };

        if connection.is_of_pod
            && let Some(warning) = self.namespace_warning(&connection.namespace)
        {
            tracing::warn!("{warning}");
        }
        let namespace = self.lease_namespace.as_ref();
        let namespace = namespace.unwrap_or(&connection.namespace).clone();
        let owner = self.owner_deployment.clone().map(|name| OwnerDeployment {
            namespace: namespace.clone(),
            name,
        });

        ControllerConfig {
            connection,
            is_enabled: self.controller,
            namespace,
            lease_name: self.lease_name.clone(),
            owner,
            configurations: self.configurations(),
            drift: DriftSettings {
                delays: Delays {
                    debounce: self.drift_debounce,
                    quiet_period: self.drift_quiet_period,
                    max_quiet_wait: MAX_QUIET_WAIT,
                },
                qps: self.drift_qps,
                callers_settle: self.settling.callers_settle,
                resync_period: self.resync_period,
                webhook_configuration: self.webhook_configuration.clone(),
            },
            load,
            load_source,
        }
    }
}

#[cfg(windows)]
fn host_name() -> String {
    std::env::var("COMPUTERNAME").unwrap_or_else(|_| "zonewise".to_owned())
}

#[cfg(unix)]
fn host_name() -> String {
    let name = rustix::system::uname();
    name.nodename().to_string_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    use clap::{Args as _, FromArgMatches as _};

    use super::*;

    fn warning_in(pod_namespace: &str, flags: &str) -> Option<String> {
        let command = ControllerArgs::augment_args(clap::Command::new("serve"));
        let command = command.no_binary_name(true);
        let matches = command.try_get_matches_from(flags.split(' ')).unwrap();
        let args = ControllerArgs::from_arg_matches(&matches).unwrap();
        args.namespace_warning(pod_namespace)
    }

    #[test]
    fn a_chart_that_was_rendered_for_another_namespace_gets_a_warning() {
        let rendered = "--lease-namespace=default --owner-deployment=zonewise";
        let warning = warning_in("platform", rendered).unwrap();
        for part in ["in default", "--namespace platform", "helmCharts"] {
            assert!(warning.contains(part), "{warning}");
        }
        assert_eq!(warning_in("default", rendered), None);
    }

    #[test]
    fn a_lease_that_is_elsewhere_on_purpose_or_unused_gets_no_warning() {
        for flags in [
            "--lease-namespace=leases",
            "--owner-deployment=zonewise",
            "--lease-namespace=default --owner-deployment=zonewise --controller=false",
        ] {
            assert_eq!(warning_in("platform", flags), None, "{flags}");
        }
    }
}
