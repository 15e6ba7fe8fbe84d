//! Diagnoses a cluster and an installation: one file for each subject, each of which returns findings.

mod api_groups;
mod cluster;
mod configuration;
pub(crate) mod connections;
pub(crate) mod data_plane;
mod fallback;
mod isolation;
mod lease;
mod load;
mod net_state;
mod openshift;
pub(crate) mod opt_ins;
mod outage;
mod picking;
mod pre;
mod probe;
mod proxies;
pub(crate) mod report;
mod rewrites;
mod rollout;
mod served;
mod target;
mod trust;
mod versions;

use std::cell::Cell;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use k8s_openapi::api::core::v1::Namespace;
use kube::{Api, Client};
use time::OffsetDateTime;
use zonewise_client::api::{ApiError, call};
use zonewise_client::connect::{ApiConnection, VersionError};
use zonewise_client::data_plane::{Source, guess};
use zonewise_client::duration::HumanDuration;
use zonewise_client::finding::{
    Finding, Outage, Status, failed_read, inconclusive, not_checked, ok, warning,
};
use zonewise_client::versions::Version;
use zonewise_client::webhook_configuration::scope::Scope;
use zonewise_client::webhook_configuration::{Kind, WebhookConfiguration};
use zonewise_hints::cluster::store::ClusterOptions;
use zonewise_hints::settings::Settings;
use zonewise_load::NetInstallation;

use self::api_groups::ApiGroups;
use self::cluster::ClusterState;
use self::configuration::OwnWebhook;
use self::connections::TestPod;
use self::opt_ins::OptIns;
use self::probe::{Clues, ProbeOutcome};
use self::report::{NamedFinding, failures, inconclusive_lines};
use self::served::{Handshakes, TlsCheck};
use self::trust::CaBundle;
use crate::replicas::installed::{Installed, Search};
use crate::replicas::{Installation, ReplicaError};

/// The pause between two attempts of `--wait`.
const RETRY_PAUSE: Duration = Duration::from_secs(2);

/// The pause before `--wait` lists the whole cluster again.
const LIST_PAUSE: Duration = Duration::from_secs(10);

/// How long the last attempt of `--wait` may run past the deadline.
const GRACE: Duration = Duration::from_secs(5);

/// A healthy installation gets this much more, because a large cluster takes a while to list.
const LIST_GRACE: Duration = Duration::from_secs(15);

/// What to check.
pub(crate) struct Options<'a> {
    /// Checks whether zonewise can be installed, rather than an installation.
    pub pre: bool,
    /// How long to repeat the checks that fail. Even a wait of zero requires a complete rollout.
    pub wait: Option<Duration>,
    /// Finds the Deployment. Its namespace is that of the dry run, and with `pre`, of the future
    /// installation.
    pub search: &'a Search,
    /// `None` selects the configuration with a webhook named `*.zonewise.dev`.
    pub webhook_configuration: Option<String>,
    pub lease_name: String,
    /// Whether `lease_name` overrides the installation's.
    pub is_lease_name_given: bool,
    /// Set in the pod of `helm test`, which also measures its node's data plane.
    pub test_pod: Option<TestPod>,
}

/// How to decide for the Services if no replica answers.
pub(crate) struct Rules {
    pub settings: Settings,
    pub options: ClusterOptions,
    /// The webhook's selectors; empty if they are unknown.
    pub scopes: Vec<Scope>,
    /// Where the settings come from, such as "this command's flags".
    pub origin: String,
    /// Whether they come from an installation.
    pub is_installed: bool,
    pub installation: NetInstallation,
    /// Whether the installation may decide by other settings or selectors.
    pub lacks_settings: bool,
}

/// Runs all checks. `rules` gets the webhook's selectors, if they were found. Calls `waiting` with each new problem that
/// it waits for. Fails if the API server does not answer.
pub(crate) async fn run(
    connected: &ApiConnection,
    options: Options<'_>,
    rules: impl AsyncFn(Option<&Scope>) -> Rules,
    waiting: impl Fn(&str),
) -> Result<Vec<NamedFinding>, VersionError> {
    let mut checks = Vec::new();
    let is_listing = Cell::new(false);
    let mut attempts = Box::pin(repeat(
        connected,
        &options,
        rules,
        waiting,
        &mut checks,
        &is_listing,
    ));
    let wait = options.wait.unwrap_or_default();
    if wait.is_zero() {
        attempts.await?;
        return Ok(checks);
    }
    let mut outcome = tokio::time::timeout(wait + GRACE, &mut attempts).await;
    if outcome.is_err() && is_listing.get() {
        outcome = tokio::time::timeout(LIST_GRACE, &mut attempts).await;
    }
    drop(attempts);
    if let Ok(result) = outcome {
        result?;
        return Ok(checks);
    }

    let wait = HumanDuration(wait);
    let late = inconclusive(
        format!(
            "--wait {wait} ended before {} had answered every request",
            connected.server
        ),
        "check the API server's health, or wait longer",
    );
    match checks.iter_mut().find(|(name, _)| *name == "api-server") {
        Some((_, finding)) => *finding = finding.clone().and(late),
        None => checks.push(("api-server", late)),
    }
    Ok(checks)
}

/// Repeats the checks until they pass or the wait ends. `checks` has the latest findings even if this is cancelled.
/// `is_listing` is set once the essentials have passed.
async fn repeat(
    connected: &ApiConnection,
    options: &Options<'_>,
    rules: impl AsyncFn(Option<&Scope>) -> Rules,
    waiting: impl Fn(&str),
    checks: &mut Vec<NamedFinding>,
    is_listing: &Cell<bool>,
) -> Result<(), VersionError> {
    let deadline = Instant::now() + options.wait.unwrap_or_default();
    let left = || deadline.saturating_duration_since(Instant::now());
    let mut reported = String::new();
    loop {
        let (problem, pause) = match Essentials::check(connected, options).await {
            Err(unreachable) if left().is_zero() => return Err(unreachable),
            Err(unreachable) => (format!("api-server: {unreachable}"), RETRY_PAUSE),
            Ok(essentials) => {
                checks.clone_from(&essentials.checks);
                is_listing.set(first_problem(checks).is_none());
                if let Some(problem) = first_problem(checks)
                    && !left().is_zero()
                {
                    (problem, RETRY_PAUSE)
                } else {
                    let rules = async || rules(essentials.scope.as_ref()).await;
                    add_remaining(&connected.client, options, &essentials, rules, checks).await;
                    match first_problem(checks) {
                        Some(problem) if !left().is_zero() => (problem, LIST_PAUSE),
                        _ => return Ok(()),
                    }
                }
            }
        };
        if problem != reported {
            waiting(&problem);
            reported = problem;
        }
        tokio::time::sleep(left().min(pause)).await;
    }
}

fn first_problem(checks: &[NamedFinding]) -> Option<String> {
    failures(checks).chain(inconclusive_lines(checks)).next()
}

/// Runs the checks that follow the `essentials`. They list the whole cluster.
async fn add_remaining(
    client: &Client,
    options: &Options<'_>,
    essentials: &Essentials,
    rules: impl AsyncFn() -> Rules,
    checks: &mut Vec<NamedFinding>,
) {
    let mut installation = options.search.installation.clone();
    let mut lease_name = options.lease_name.as_str();
    if let Some(installed) = &essentials.installed {
        installation.namespace.clone_from(&installed.namespace);
        if !options.is_lease_name_given {
            lease_name = installed.flag("lease-name").unwrap_or(lease_name);
        }
    }

    let has_webhook = essentials.scope.is_some();
    let cluster = if options.pre {
        ClusterState::read(client, rules().await).await
    } else {
        let (cluster, replicas) =
            decisions(client, options, &installation, has_webhook, &rules).await;
        checks.push(("replicas", replicas));
        cluster
    };
    checks.push(("nodes", cluster.nodes(!options.pre)));
    if options.pre {
        checks.push(("existing-opt-ins", cluster.already_opted_in()));
        if let Some(net) = cluster.future_safety_net() {
            checks.push(("safety-net", net));
        }
        // The default mode or a Namespace can opt in many Services as soon as zonewise runs.
        let [rewrites, _] = cluster.rewrites_and_fallback();
        if rewrites.status == Status::Warning {
            checks.push(("rewrites", rewrites));
        }
    } else {
        let [services, drift] = cluster.services_and_drift(has_webhook);
        checks.extend([("services", services), ("drift", drift)]);
        let [rewrites, fallback] = cluster.rewrites_and_fallback();
        checks.extend([("rewrites", rewrites), ("fallback", fallback)]);
        if let Some(net) = cluster.safety_net() {
            checks.push(("safety-net", net));
        }
        if let Some(load) = &cluster.load {
            checks.push(("load", load.clone()));
        }
        if let Some(isolation) = isolation::check(&cluster.capacity) {
            checks.push(("isolation", isolation));
        }
    }

    let groups = ApiGroups::read(client).await;
    let mut opt_ins = OptIns::new(client, cluster.opted_in());
    opt_ins.lending = cluster.lending();
    let kubelet = cluster.kubelets.first().copied();
    let ignored = &cluster.ignored_slice_managers;
    let is_measured = options.test_pod.is_some();
    let guess = guess(Source::Cluster(client), async || kubelet).await;
    let mut data_plane = data_plane::check(guess, &groups, &opt_ins, ignored, is_measured).await;
    if !is_measured {
        data_plane = data_plane::as_guess(data_plane);
    }
    let skew = versions::skew(essentials.version, &cluster.kubelets);
    let skew = skew.lacking("the nodes", cluster.kubelets_error.as_ref());
    checks.extend([("versions", skew), ("data-plane", data_plane)]);
    if let Some(proxies) = proxies::check(client, &groups, &opt_ins, &cluster.capacity).await {
        checks.push(("proxies", proxies));
    }

    if !options.pre {
        if let Some(openshift) = openshift::check(client, &groups, &installation).await {
            checks.push(("openshift", openshift));
        }
        let lease = lease::check(client, &installation.namespace, lease_name).await;
        checks.push(("lease", lease));
        if let Some(pod) = &options.test_pod {
            checks.push(("connections", connections::check(client, pod).await));
        }
    }
    outage::explain(client, &cluster, rules, checks).await;
}

/// The decisions of a replica, or else the command's own. The finding says which.
async fn decisions(
    client: &Client,
    options: &Options<'_>,
    installation: &Installation,
    has_webhook: bool,
    rules: impl AsyncFn() -> Rules,
) -> (ClusterState, Finding) {
    let why = match ClusterState::query(client, installation).await {
        Ok(answered) => return answered,
        Err(why) => why,
    };

    let rules = rules().await;
    let source = format!("the next checks use {}", rules.origin);
    let namespace = &installation.namespace;
    let selector = &installation.selector;
    // A replica may run outside the cluster, or the user may lack access to it. Neither is a problem.
    let finding = match why {
        ReplicaError::NoPod(_) | ReplicaError::NoneReady(_) if rules.is_installed => warning(
            format!("namespace {namespace} has no ready replica, so {source}"),
            format!("run kubectl -n {namespace} describe deployments,pods -l '{selector}'"),
        )
        .in_outage(Outage::Symptom("no replica answers")),
        ReplicaError::NoPod(_) | ReplicaError::NoneReady(_) if !has_webhook => warning(
            format!("zonewise does not run in namespace {namespace}, so {source}"),
            "install it, or pass the --namespace in which it runs",
        ),
        // The chart gives the pod of `helm test` no port-forward, so its reader has nothing to ask for.
        ReplicaError::Forbidden { .. } if options.test_pod.is_some() => ok(source),
        // Some proxies pass no port-forward, so only a failed list of the pods counts.
        ReplicaError::Call { .. } if installation.pods(client).await.is_err() => {
            failed_read(why).noting(&source)
        }
        _ => ok(format!("{source}, without asking a replica: {why}")),
    };
    (ClusterState::read(client, rules).await, finding)
}

/// The checks that `--wait` repeats first. They do not list the whole cluster.
struct Essentials {
    checks: Vec<NamedFinding>,
    version: Option<Version>,
    scope: Option<Scope>,
    installed: Option<Installed>,
}

impl Essentials {
    /// Runs these checks once. Fails only if the API server does not report its version.
    async fn check(connected: &ApiConnection, options: &Options<'_>) -> Result<Self, VersionError> {
        let namespace = &options.search.installation.namespace;
        let client = &connected.client;
        let version = connected.server_version().await?;
        let mut checks = vec![(
            "api-server",
            versions::api_server(&version, &connected.server),
        )];
        let mut scope = None;
        let mut installed = None;
        if options.pre {
            checks.push(("permissions", pre::permissions(client, namespace).await));
            checks.push(("existing-webhooks", pre::webhooks(client).await));
        } else {
            let mut has_url = false;
            match configuration::find(client, options.webhook_configuration.as_deref()).await {
                (Ok(ours), all) => {
                    scope = Some(ours.webhook().scope.clone());
                    has_url = ours.webhook().client_config.url.is_some();
                    checks.extend(webhook(client, namespace, &ours, all).await);
                }
                (Err(missing), _) => checks.push(("webhook-configuration", missing)),
            }
            let found = options.search.run(client).await;
            if let Some(rollout) = rollout::check(client, options, &found, has_url).await {
                checks.push(("rollout", rollout));
            }
            installed = found.ok().flatten();
        }
        Ok(Self {
            checks,
            version: Version::read(&version),
            scope,
            installed,
        })
    }
}

/// Checks the webhook configurations, and whether the API server reaches zonewise.
async fn webhook(
    client: &Client,
    namespace: &str,
    ours: &OwnWebhook,
    all: Result<Vec<WebhookConfiguration>, ApiError>,
) -> Vec<NamedFinding> {
    let webhook = ours.webhook();
    let now = OffsetDateTime::now_utc();
    let mut handshakes = Handshakes::default();
    let (service, has_endpoints) = target::check(client, webhook).await;
    let bundle = CaBundle::of(webhook, now);
    let outcome = probe::send(client, namespace, webhook).await;
    let served = TlsCheck::check(&mut handshakes, &bundle, webhook, now).await;

    let labels = labels_of(client, namespace).await;
    let clues = Clues {
        webhook,
        namespace_labels: labels.clone().ok().flatten(),
        has_endpoints,
        bundle_is_broken: bundle.is_broken(),
        served: &served,
        // Only an unanswered probe needs this clue.
        readyz: match &outcome {
            ProbeOutcome::Unanswered => target::readyz(client, webhook).await,
            _ => None,
        },
    };
    let mut probe = outcome.finding(namespace, &clues);
    // Only the labels tell whether the selectors excuse a probe that bypassed zonewise.
    if matches!(outcome, ProbeOutcome::Unanswered) && probe.status == Status::Warning {
        probe = probe.lacking("the Namespace", labels.as_ref().err());
    }

    let validating = configuration::list(client, Kind::Validating).await;
    let validating = configuration::validating(&validating, &mut handshakes, now).await;
    let others = match all {
        Ok(all) => configuration::others(&all, ours),
        Err(error) => not_checked(&error, "list mutatingwebhookconfigurations"),
    };
    vec![
        ("webhook-configuration", ours.finding()),
        ("webhook-rules", configuration::rules(webhook)),
        ("failure-policy", configuration::failure_policy(webhook)),
        ("webhook-scope", configuration::scope(webhook)),
        ("webhook-service", service),
        ("ca-bundle", bundle.finding),
        ("served-certificate", served.finding(outcome.was_answered())),
        ("probe", probe),
        ("validating-webhook", validating),
        ("other-webhooks", others),
    ]
}

async fn labels_of(
    client: &Client,
    namespace: &str,
) -> Result<Option<BTreeMap<String, String>>, ApiError> {
    let namespaces: Api<Namespace> = Api::all(client.clone());
    let namespace = call(namespaces.get(namespace)).await?;
    Ok(namespace.metadata.labels)
}
