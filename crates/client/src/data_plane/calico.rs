//! Guesses whether Calico serves ClusterIPs, and whether its version follows zone hints.

use zonewise_hints::cluster::facts::data_plane::{BrokenConnections, IgnoringNodes, Requirement};

use super::agent::{Agent, UNVERSIONED};
use super::guess::Guess;
use super::source::{Source, kind};
use crate::api::ApiError;
use crate::finding::{not_checked, ok, warning};

const SERVED: &str = "Calico with eBPF serves ClusterIPs and";

const PARTIAL_HINTS: &str = "without topology-mode: Auto, it follows hints even while only some endpoints have them, which can \
                             overload those; with Auto, hints can overload pods while zonewise is down";

/// Returns `None` if eBPF is off, because Calico then leaves Services to kube-proxy.
pub(super) async fn guess(source: Source<'_>, agent: &Agent) -> Option<Guess> {
    let version = agent.version();
    let is_recent = version.is_some_and(|version| version >= [3, 32, 0]);
    let mut broken_connections = BrokenConnections::All;
    if is_recent {
        broken_connections = BrokenConnections::None;
    }
    let error = match uses_ebpf(source, agent).await {
        Ok(false) => return None,
        Ok(true) => {
            let mut guess = if is_recent {
                Guess::new(ok(format!("{SERVED} follows zone hints")).noting(PARTIAL_HINTS))
            } else {
                outdated(version)
            };
            guess.drops_lent_pods = guess.ignoring == IgnoringNodes::None;
            guess.broken_connections = broken_connections;
            if version.is_some() && !is_recent && guess.ignoring == IgnoringNodes::None {
                guess.remedy_for_resets = Some("run Calico 3.32 or newer");
            }
            return Some(guess);
        }
        Err(error) => error,
    };
    let finding = if is_recent {
        ok("kube-proxy or Calico with eBPF; both follow zone hints")
    } else {
        not_checked(&error, "get the FelixConfiguration default")
            .about("Calico may ignore zone hints, or break open connections when they change, if it uses eBPF")
    };
    Some(Guess {
        broken_connections,
        ..Guess::new(finding).with_unread(Some(error))
    })
}

/// Versions 3.31.0 to 3.31.4 ignore hints, later ones of 3.31 break connections, and older ones need an annotation.
/// docs/data-planes.md has the sources.
fn outdated(version: Option<[u32; 3]>) -> Guess {
    let finding = |behavior: &str| {
        warning(
            format!("{SERVED} {behavior}"),
            concat!(
                "run Calico 3.32 or newer; see ",
                doc_url!("data-planes.md#calico-with-ebpf")
            ),
        )
    };
    match version {
        Some([3, 31, patch]) if patch >= 5 => {
            let breaks = finding("follows zone hints, but can break a zone's open TCP connections to a pod that stops serving it");
            Guess::new(breaks.noting(PARTIAL_HINTS))
        }
        Some([3, 31, _]) => Guess::ignoring(finding("ignores zone hints")),
        Some(_) => Guess::new(finding(
            "follows zone hints only for Services with topology-mode: Auto; a zone without a hint can't reach them",
        ))
        .needing("Calico", Requirement::Auto),
        None => Guess::new(finding(UNVERSIONED)),
    }
}

/// Felix's environment takes precedence over its FelixConfiguration.
async fn uses_ebpf(source: Source<'_>, agent: &Agent) -> Result<bool, ApiError> {
    let mut variables = agent.container.env.iter().flatten();
    if let Some(variable) = variables.find(|variable| variable.name == "FELIX_BPFENABLED")
        && let Some(value) = &variable.value
    {
        return Ok(value.eq_ignore_ascii_case("true"));
    }
    let kind = kind("crd.projectcalico.org", "v1", "FelixConfiguration");
    let configuration = source.get(&kind, None, "default").await?;
    Ok(configuration.is_some_and(|felix| felix["spec"]["bpfEnabled"] == true))
}
