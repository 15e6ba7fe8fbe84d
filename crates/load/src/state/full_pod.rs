//! A pod that stays nearly full although hints don't explain it. It informs reports, and
//! `judge/full_pods.rs` finds it.

use std::sync::Arc;

use zonewise_hints::words;

/// What reports add if pods are short of CPU only by the guess of one thread. The statement changes
/// neither the safety net's rule, nor the guessed capacity of a pod without a limit.
pub const ONE_THREAD: &str = "This assumes that the pods have one thread. If they can use several \
                              cores, set zonewise.dev/cpu-capacity. Under Overlap, pods with a CPU \
                              limit need only cpu.zonewise.dev/threads=several.";

/// Noise does not explain a pod that uses more than this multiple of the mean.
pub const UNEVEN: f64 = 1.25;

/// Whether the `busiest` pod uses so much more than the `mean` that more pods would not relieve it.
/// Both are shares of the same capacity.
///
/// Example: of twelve lasting connections to six pods, one pod has three. It uses 85 %, and the
/// average pod 57 %. A new pod would get none of them.
pub fn is_far_above_mean(busiest: f64, mean: f64) -> bool {
    busiest > UNEVEN * mean
}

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
    pub capacity: &'static str,
    /// Whether that capacity is only the guess that the pod has one thread.
    pub assumes_one_thread: bool,
}

impl FullPod {
    /// The likely cause and the remedy, as a lowercase clause.
    pub const ADVICE: &str = "clients probably keep their connections to the pod, and hints move no \
                              open connection; restart the clients, and if that does not help, \
                              the pod";

    /// The fact, its likely cause and the remedy, as sentences.
    pub fn message(&self) -> String {
        let state = if self.is_ready {
            " while others have headroom"
        } else {
            ", and is no longer ready"
        };
        let advice = if self.assumes_one_thread {
            format!("{ONE_THREAD} If they have one thread, {}.", Self::ADVICE)
        } else {
            words::sentence(Self::ADVICE)
        };
        format!(
            "Pod {} stays at {} of its {}{state}. {advice}",
            self.name,
            words::share(Some(self.share)),
            self.capacity,
        )
    }
}
