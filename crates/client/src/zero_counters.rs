//! Finds the nodes on which the pods' counters miss one direction.
//!
//! Under Cilium's eBPF host routing, older kernels count none of the bytes that pods receive from
//! other pods. The estimate would then find no traffic inside the cluster. A byte that one pod
//! receives is sent by another, so the direction that is left stands for both.
//!
//! A pod that merely uploads or downloads differs in two ways: TCP's acknowledgements flow in its
//! other direction, and the pods beside it use both.

use std::collections::BTreeMap;

use zonewise_hints::cluster::usage::byte_rates::Flow;
use zonewise_hints::words::{for_log, short_list};

use crate::samples::source::{Cause, SourceError};

/// The bytes a second that a broken counter may still show, from probes and neighbor discovery.
const TRICKLE: f64 = 1000.0;

/// The least part of a transfer that its acknowledgements take: 66 bytes for a segment of 64 KiB.
const ACKNOWLEDGEMENTS: f64 = 0.001;

pub(crate) struct ZeroCounters<'a> {
    is_everywhere: bool,
    nodes: Vec<&'a str>,
}

impl<'a> ZeroCounters<'a> {
    /// `pods` has each pod's own rates, and its node if that is known.
    pub(crate) fn find(pods: impl Iterator<Item = (Option<&'a str>, Flow)>) -> Self {
        let mut all = Vec::new();
        let mut by_node = BTreeMap::<&str, Vec<Flow>>::new();
        for (node, flow) in pods {
            all.push(flow);
            if let Some(node) = node {
                by_node.entry(node).or_default().push(flow);
            }
        }
        by_node.retain(|_, pods| lacks_a_direction(pods));
        Self {
            is_everywhere: lacks_a_direction(&all),
            nodes: by_node.into_keys().collect(),
        }
    }

    /// The `flow` of a pod on this `node`, with the counted direction in place of a missing one.
    pub(crate) fn mend(&self, node: Option<&str>, flow: Flow) -> Flow {
        if self.is_everywhere || node.is_some_and(|it| self.nodes.contains(&it)) {
            let counted = flow.received.max(flow.sent);
            return Flow::new(counted, counted);
        }
        flow
    }

    /// Whether any node lacks a direction.
    pub(crate) fn are_found(&self) -> bool {
        self.is_everywhere || !self.nodes.is_empty()
    }

    pub(crate) fn warning(&self) -> Option<SourceError> {
        let pods = match self.nodes.len() {
            _ if self.is_everywhere => "all pods".to_owned(),
            0 => return None,
            _ => format!("the pods on {}", for_log(&short_list(&self.nodes))),
        };
        let message = format!(
            "the counters of {pods} stay at zero in one direction, so the other counts in full"
        );
        let remedy = "with Cilium's eBPF host routing, upgrade the nodes' kernel";
        Some(SourceError::new(Cause::Partial, message, remedy))
    }
}

/// Whether a pod lacks even acknowledgements. Without such a pod, no node lacks a direction.
pub(crate) fn is_one_way(pod: Flow) -> bool {
    pod.received.min(pod.sent) < ACKNOWLEDGEMENTS * pod.both()
}

fn lacks_a_direction(pods: &[Flow]) -> bool {
    let both: f64 = pods.iter().map(|it| it.both()).sum();
    let is_missing = |direction: fn(&Flow) -> f64| {
        let mut rates = pods.iter().map(direction);
        rates.clone().sum::<f64>() < ACKNOWLEDGEMENTS * both && rates.all(|it| it < TRICKLE)
    };
    // One pod alone may just send or receive datagrams.
    pods.len() > 1 && both > TRICKLE && (is_missing(|it| it.received) || is_missing(|it| it.sent))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_direction_is_missing_only_if_no_pod_has_even_acknowledgements() {
        for (pods, is_missing) in [
            (&[(0.0, 1e6), (0.0, 5e3)][..], true),
            (&[(1e6, 0.0), (5e3, 0.0)], true),
            // Probes still count.
            (&[(90.0, 1e6), (90.0, 90.0)], true),
            // Uploads, at a high and at a low rate.
            (&[(2e5, 1e8), (2e5, 1e8)], false),
            (&[(200.0, 1e4), (200.0, 1e4)], false),
            // Datagrams, beside another pod and alone.
            (&[(0.0, 1e9), (5e3, 5e3)], false),
            (&[(1e6, 0.0)], false),
            // Idle pods.
            (&[(0.0, 2.0), (0.0, 0.0)], false),
        ] {
            let flows: Vec<_> = pods.iter().map(|it| Flow::new(it.0, it.1)).collect();
            assert_eq!(lacks_a_direction(&flows), is_missing, "{pods:?}");
        }
    }
}
