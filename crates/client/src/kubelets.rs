//! Each pod's bytes a second, from the kubelets' summaries, through the API server.
//!
//! | file | rule |
//! |---|---|
//! | `summary` | which counters of a summary count, and over which time |
//! | `peers` | what counts for a pod that is young, or has no counters |

mod peers;
mod summary;

use std::time::Duration;

use futures::{AsyncReadExt as _, StreamExt as _, stream};
use jiff::Timestamp;
use kube::Client;
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::cluster::usage::byte_rates::PodFlows;
use zonewise_hints::words::{for_log, short_list};
use zonewise_report::ServingPods;

use self::summary::{PodRate, Summary};
use crate::api::{ApiError, Progress, call_within};
use crate::samples::source::{Cause, SourceError};
use crate::zero_counters::ZeroCounters;

/// A summary takes about 0.3 s, so 1,000 nodes take about ten seconds.
const AT_ONCE: usize = 32;

/// The default for one summary. That of other requests is too long for a dead node.
pub const TIMEOUT: Duration = Duration::from_secs(10);

/// A summary has about 4 KB for each pod.
const MAX_SUMMARY_BYTES: u64 = 16 << 20;

pub struct Kubelets<'a> {
    pub client: &'a Client,
    pub nodes: &'a [String],
    /// For each summary.
    pub timeout: Duration,
}

impl Kubelets<'_> {
    /// The bytes of all pods, and warnings.
    pub async fn read(
        &self,
        cluster: &Cluster,
    ) -> Result<(PodFlows, Vec<SourceError>), SourceError> {
        let serving = ServingPods::of(cluster);
        let (mut pods, silent) = self.ask_all(&serving).await?;
        let zeros =
            ZeroCounters::find(pods.iter().filter_map(|it| Some((Some(it.node), it.flow?))));
        for pod in &mut pods {
            pod.flow = pod.flow.map(|flow| zeros.mend(Some(pod.node), flow));
        }

        let (mut flows, of_peers) = peers::flows(cluster, &serving, pods);
        if flows.serving.is_empty() {
            let message = "the kubelets have no counters for any ready pod of a Service";
            return Err(SourceError::new(Cause::Failed, message, "use Prometheus"));
        }
        flows.gaps.lacks_a_direction = zeros.are_found();

        let mut warnings = Vec::from_iter(zeros.warning());
        if let Some((_, error)) = silent.first() {
            let nodes: Vec<_> = silent.iter().map(|(node, _)| node).collect();
            let message = format!(
                "the pods on {} count like their peers, and a Service without pods elsewhere drops \
                 out of the bill, because the kubelet gave no summary: {}",
                short_list(&nodes),
                error.message
            );
            warnings.push(SourceError::new(Cause::Partial, message, &error.remedy));
        }
        warnings.extend(of_peers);
        Ok((flows, warnings))
    }

    /// The pods of the nodes that answer, and the other nodes by name. It fails if none answers.
    async fn ask_all(
        &self,
        serving: &ServingPods,
    ) -> Result<(Vec<PodRate<'_>>, Vec<(&str, SourceError)>), SourceError> {
        // The nodes of a zone often have similar names, and may fail together. This mixes them.
        let mut nodes = Vec::from_iter(self.nodes);
        nodes.sort_by_cached_key(|node| NameHash::of(node));
        let asked = stream::iter(nodes).map(async |node| (node, self.ask(node).await));
        let mut answers = asked.buffer_unordered(AT_ONCE);

        let mut progress = Progress::start();
        let mut pods = Vec::new();
        let mut silent = Vec::new();
        let mut answered = 0;
        // If all of the first kubelets fail, the others would only repeat a refusal or a timeout.
        while answered > 0 || silent.len() < 2 * AT_ONCE {
            let message = format!("reading the kubelets: {answered} of {}", self.nodes.len());
            match progress.during(answers.next(), &message).await {
                Some((node, Ok(summary))) => {
                    answered += 1;
                    pods.extend(summary.rates(node, serving, Timestamp::now()));
                }
                Some((node, Err(error))) => silent.push((node.as_str(), error)),
                None => break,
            }
        }
        silent.sort_by_key(|(node, _)| *node);
        match silent.first() {
            Some((node, error)) if answered == 0 => {
                let message = format!(
                    "no kubelet gave its summary, such as {node}: {}",
                    error.message
                );
                Err(SourceError::new(error.cause, message, &error.remedy))
            }
            _ => Ok((pods, silent)),
        }
    }

    async fn ask(&self, node: &str) -> Result<Summary, SourceError> {
        let path = format!("/api/v1/nodes/{node}/proxy/stats/summary");
        let request = hyper::Request::get(&path);
        let read = async {
            let request = request.body(Vec::new()).map_err(kube::Error::HttpError)?;
            let answer = self.client.request_stream(request).await?;
            let mut body = Vec::new();
            let mut answer = std::pin::pin!(answer.take(MAX_SUMMARY_BYTES));
            let received = answer.read_to_end(&mut body).await;
            received.map_err(kube::Error::ReadEvents)?;
            Ok(body)
        };
        let body = call_within(self.timeout, read).await;
        let body = body.map_err(|error| failed_call(&error))?;
        serde_json::from_slice(&body).map_err(|error| {
            let message = format!("the answer can't be read: {}", for_log(&error.to_string()));
            let remedy = format!("check what the API server returns for {path}");
            SourceError::new(Cause::Failed, message, &remedy)
        })
    }
}

fn failed_call(error: &ApiError) -> SourceError {
    if error.is_refusal() {
        let remedy = remedy_for_refusal(error);
        return SourceError::new(Cause::Forbidden, error.to_string(), remedy);
    }
    if matches!(error, ApiError::Status(401, _)) {
        let remedy = "check that the kubelet accepts the API server's client certificate \
                      (--kubelet-client-certificate), or use --prometheus-url instead";
        return SourceError::new(Cause::Failed, error.to_string(), remedy);
    }
    let remedy =
        "check that the API server can reach the kubelet, or pass a longer --request-timeout";
    SourceError::new(Cause::Failed, error.to_string(), remedy)
}

/// The API server checks the user, and then calls the kubelet under a name of its own. So a 403
/// can come from either, or from a proxy on the way.
fn remedy_for_refusal(error: &ApiError) -> &'static str {
    // The kubelet's `InstallAuthFilter` answers with these words.
    if error.to_string().starts_with("Forbidden (user=") {
        return "the kubelet refuses the API server's own user, which needs permission to get \
                nodes/stats, as in the ClusterRole system:kubelet-api-admin; or use \
                --prometheus-url instead";
    }
    // A proxy can answer with a `Status` too, but the API server's message always has this word.
    if let ApiError::Forbidden(message) = error
        && message.to_lowercase().contains("forbidden")
    {
        return "--bytes-from kubelets needs permission to get nodes/proxy; if the cluster forbids \
                that, use --prometheus-url instead";
    }
    "a proxy on the way to the kubelet refuses the call; ask its owner to allow /stats/summary, or \
     use --prometheus-url instead"
}
