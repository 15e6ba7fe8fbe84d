//! Names the Services that get Kubernetes' own hints after `strip`, and the commands that end this.

use super::{StripArgs, connection_suffix};
use crate::cli::shell_line;
use crate::strip::selection::StripPlan;
use zonewise_core::cluster::annotations::{AnnotationKey, TOPOLOGY_AWARE_HINTS, TOPOLOGY_MODE};
use zonewise_core::cluster::service::ServiceRecord;
use zonewise_core::cluster::split;
use zonewise_core::words;

pub(super) fn report(args: &StripArgs, plan: &StripPlan) {
    if plan.handed_over.is_empty() {
        return;
    }
    let count = words::count(plan.handed_over.len(), "Service");
    anstream::eprintln!(
        "warning: without zonewise, Kubernetes writes its own hints for {count} with topology-mode: Auto or a \
         trafficDistribution. They ignore the load, so they can overload a pod."
    );
    anstream::eprintln!(
        "For no hints at all, remove these settings from your manifests, or run this{}:",
        connection_suffix(args)
    );
    for (name, service) in &plan.handed_over {
        for command in commands(name, service) {
            anstream::eprintln!("  {}", words::printable(&command));
        }
    }
}

/// Kubernetes reads the older annotation first, then the newer one, then the field. Each applies once those before it are gone.
fn commands(name: &str, service: &ServiceRecord) -> Vec<String> {
    const NO_DISTRIBUTION: &str = r#"{"spec":{"trafficDistribution":null}}"#;
    let (namespace, name) = split(name);
    let kubectl = |verb: &str, arguments: &[&str]| {
        let start = ["kubectl", "-n", namespace, verb, "service", name];
        shell_line(&[&start[..], arguments].concat())
    };
    let mut commands = Vec::new();
    if service.traffic_distribution.is_some() {
        commands.push(kubectl("patch", &["-p", NO_DISTRIBUTION]));
    }
    if service.annotations.says_auto() {
        // `kubectl annotate KEY-` removes an annotation.
        let newer = format!("{TOPOLOGY_MODE}-");
        let older = format!("{TOPOLOGY_AWARE_HINTS}-");
        commands.push(match service.annotations.topology_mode {
            Some((AnnotationKey::TopologyAwareHints, _)) => kubectl("annotate", &[&older, &newer]),
            _ => kubectl("annotate", &[&newer]),
        });
    }
    commands
}
