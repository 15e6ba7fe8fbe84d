//! The shell commands that reports print.

use serde::Serialize;
use zonewise_hints::cluster::facts::opt_in_change::AnnotationChange;
use zonewise_hints::cluster::parse::selector::is_name;
use zonewise_hints::cluster::records::service::TrafficDistribution;
use zonewise_hints::cluster::split;
use zonewise_hints::cluster::store::Cluster;
use zonewise_hints::planner::counts::gcd;
use zonewise_hints::words::printable;

/// The commands of zonewise that say more about one Service.
#[derive(Debug, Serialize)]
pub struct ServiceCommands {
    explain: String,
    recommend: String,
}

impl ServiceCommands {
    /// For the Service `namespace/name`.
    pub fn of(service: &str) -> Self {
        let service = quoted(service);
        Self {
            explain: format!("zonewise explain --live {service}"),
            recommend: format!("zonewise recommend {service}"),
        }
    }
}

/// The command that changes annotations of the Service `namespace/name`.
pub(crate) fn annotate(service: &str, arguments: &str) -> String {
    let target = target(service);
    // At each sync, Flux removes the fields that kubectl's own managers hold.
    format!("kubectl annotate --overwrite --field-manager=zonewise {target} {arguments}")
}

/// The arguments of [`annotate`] that make these changes.
pub(crate) fn arguments(changes: &[AnnotationChange]) -> String {
    let mut words = Vec::new();
    for (key, value) in changes {
        words.push(match value {
            Some(value) => quoted(&format!("{key}={value}")),
            None => format!("{key}-"),
        });
    }
    words.join(" ")
}

/// The command that applies a merge patch to the Service `namespace/name`.
pub(crate) fn patch(service: &str, patch: &serde_json::Value) -> String {
    let target = target(service);
    let patch = quoted(&patch.to_string());
    format!("kubectl patch {target} --field-manager=zonewise -p {patch}")
}

/// The command that prints the name of the Service `namespace/name`, or nothing if it is gone.
pub(crate) fn find(service: &str) -> String {
    let target = target(service);
    format!("kubectl get {target} --ignore-not-found -o name")
}

/// The `trafficDistribution` of the Service `namespace/name`, as its owner has spelled it.
pub(crate) fn traffic_distribution(cluster: &Cluster, name: &str) -> Option<&'static str> {
    let state = cluster.service(name)?;
    Some(match state.service.as_ref()?.traffic_distribution? {
        TrafficDistribution::SameNode => "PreferSameNode",
        TrafficDistribution::SameZone if state.facts.says_prefer_close => "PreferClose",
        TrafficDistribution::SameZone => "PreferSameZone",
    })
}

/// The arguments of kubectl that select the Service `namespace/name`.
fn target(service: &str) -> String {
    let (namespace, name) = split(service);
    format!("-n {} svc/{}", quoted(namespace), quoted(name))
}

/// Quotes a word for a POSIX shell. Valid names, percentages, and annotations made of them need no quotes.
pub(crate) fn quoted(word: &str) -> String {
    let names = word.strip_suffix('%').unwrap_or(word);
    if names.split(['/', '=', ',']).all(is_name) {
        return word.to_owned();
    }
    let word = printable(word);
    let quoted = shlex::try_quote(&word).expect("a printable word has no NUL");
    quoted.into_owned()
}

/// Formats weights as a value of `zonewise.dev/zone-weights`, in the smallest integers: 8000 and 4000 give `a=2,b=1`.
pub(crate) fn weights_value(zones: &[(&str, u64)]) -> String {
    // The annotation accepts no larger weight.
    const MAX_WEIGHT: u64 = 1_000_000;

    let weights = zones.iter().map(|(_, weight)| *weight);
    let common_divisor = weights.clone().fold(0, gcd).max(1);
    let largest = weights.max().unwrap_or(0);
    let unit = common_divisor.max(largest.div_ceil(MAX_WEIGHT));

    let mut entries = Vec::new();
    for (name, weight) in zones {
        // A zone keeps a weight of at least 1, so that scaling down does not drop it.
        entries.push(format!("{name}={}", (weight / unit).max(1)));
    }
    entries.join(",")
}
