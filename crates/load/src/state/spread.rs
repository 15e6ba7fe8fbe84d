//! Why a spread stays.

use std::fmt;

use jiff::Timestamp;
use zonewise_hints::words;

use super::hold::Hold;

/// The spread of a Service, and why it stays.
#[derive(Debug, Clone, PartialEq)]
pub struct SpreadState {
    /// Each zone is served by at least this percentage of its region's pods.
    pub percent: u8,
    /// When the Service last had no spread. A new leader knows only the time of the last change.
    pub since: Timestamp,
    /// What the next step waits for.
    pub wait: SpreadWait,
}

/// Why a spread stays. It displays as a lowercase clause that also says what would end it.
#[derive(Debug, Clone, PartialEq)]
pub enum SpreadWait {
    /// Pods are busy.
    Busy,
    /// The pods of one zone keep losing and regaining readiness.
    Flapping,
    /// The next step needs so many more calm windows.
    Calm(usize),
    /// The load has not followed the hints.
    Lag,
    /// There are no new samples.
    Unmeasured,
    /// The source has reported too few of the pods for five windows.
    Metrics { is_start: bool },
    /// The next step would make pods busy.
    NoRoom,
    /// The pods of a zone do no work.
    Collapse,
    /// Some pods work, and others with the same hints are idle.
    Standby,
    /// The cluster holds the weights.
    Hold(Hold),
    /// `zonewise.dev/spread` asks for it.
    Fixed,
    /// The next step would be safe if the pods could use more than one core.
    OneCore,
    /// The same for pods that are stated to have several threads, but have stayed at one core.
    StayedAtOneCore,
    /// No step would keep more traffic in its zone.
    NoGain,
    /// The Service is in a lull.
    Traffic,
    /// The next step needs so many more samples.
    Samples(usize),
    /// The next step would be safe without the pod of this name, which is slow or small.
    WeakPod(Box<str>),
}

impl fmt::Display for SpreadWait {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Busy => f.write_str(
                "pods are busy; more stays in zone once they have headroom, which can need new connections or more pods",
            ),
            Self::Flapping => f.write_str(
                "the pods of one zone kept losing and regaining readiness; more stays in zone once they stay ready",
            ),
            Self::Calm(windows) => {
                let windows = words::count(*windows, "more calm window");
                write!(f, "more stays in zone in steps; the next comes after {windows}")
            }
            Self::Lag => f.write_str(
                "the load has not followed the hints yet; more stays in zone once the clients have reconnected",
            ),
            Self::Unmeasured => f.write_str("there are no usable samples; more stays in zone once they return"),
            Self::Metrics { is_start } => {
                f.write_str(
                    "the pods have no metrics, so nothing shows where the clients are; more stays in zone once metrics-server or the load query reports them",
                )?;
                // Any other spread may stand for clients that are known to be uneven.
                if *is_start {
                    f.write_str("; if the clients are placed like the nodes, zonewise.dev/weights-from=capacity does that too")?;
                }
                Ok(())
            }
            Self::NoRoom => f.write_str(
                "the pods lack headroom, so the next step could make some busy; more stays in zone once the load falls or there are more pods",
            ),
            Self::OneCore => f.write_str(
                "the pods lack headroom if each can use only one core; if they can use several, more stays in zone once you set cpu.zonewise.dev/threads=several or zonewise.dev/cpu-capacity",
            ),
            Self::StayedAtOneCore => f.write_str(
                "pods have stayed at one core in spite of cpu.zonewise.dev/threads=several, and lack headroom if that is all they can use; if they can use more, more stays in zone once you set zonewise.dev/cpu-capacity",
            ),
            Self::WeakPod(pod) => write!(
                f,
                "pod {pod} uses more of its CPU capacity than others with the same traffic, so more traffic could make it busy; more stays in zone once that pod has more CPU or is replaced, or the load falls"
            ),
            Self::NoGain => f.write_str(
                "no step would keep more traffic in its zone; more stays in zone once more zones have pods",
            ),
            Self::Traffic => f.write_str("the pods are idle; more stays in zone once they have traffic"),
            Self::Samples(samples) => {
                let samples = words::count(*samples, "more sample");
                write!(f, "more stays in zone in steps; the next waits for {samples} of pods that have warmed up")
            }
            Self::Collapse => f.write_str(
                "the pods of one zone do no work; more stays in zone once they work again",
            ),
            Self::Standby => f.write_str(
                "some pods work while others with the same hints are idle, probably because only an elected pod listens or clients keep their connections; more stays in zone once all pods work; if they all listen, give them a probe on the target port, or set recommend.zonewise.dev/follows-hints=true on the Service",
            ),
            Self::Hold(hold) => write!(f, "{hold}; more stays in zone once that ends"),
            Self::Fixed => f.write_str("zonewise.dev/spread asks for it; more stays in zone once you lower that"),
        }
    }
}
