//! A pod that stays nearly full although hints don't explain it. It informs reports, and
//! `load/judge/full_pods.rs` finds it.

use std::sync::Arc;

use crate::words;

/// A pod that became nearly full while it was ready, and has stayed so for several windows.
#[derive(Debug, Clone, PartialEq)]
pub struct FullPod {
    /// The pod's name.
    pub name: Arc<str>,
    /// Whether it is still ready.
    pub is_ready: bool,
    /// What it uses, as a fraction of its `capacity`.
    pub share: f64,
    /// A noun such as "CPU limit".
    pub(crate) capacity: &'static str,
}

impl FullPod {
    /// The likely causes and the remedy, as a lowercase clause.
    pub const ADVICE: &str = "either clients keep their connections to the pod, or it has work of \
                              its own; hints move no open connection, so in the first case, \
                              restart the clients";

    /// The fact, its likely causes and the remedy, as sentences.
    pub fn message(&self) -> String {
        let state = if self.is_ready {
            " while others have headroom"
        } else {
            ", and is no longer ready"
        };
        format!(
            "Pod {} stays at {} of its {}{state}. {}",
            self.name,
            words::share(Some(self.share)),
            self.capacity,
            words::sentence(Self::ADVICE)
        )
    }
}
