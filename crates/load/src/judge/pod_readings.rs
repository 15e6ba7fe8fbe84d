//! The CPU of each pod of a Service, for the status page.

use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::parse::pod_id::PodId;
use zonewise_hints::cluster::usage::pod_resources::Usage;
use zonewise_hints::cluster::usage::utilization::Utilization;

use super::size::{PodCpu, PodSize};
use crate::sample::namespace::CachedService;
use crate::sample::pods::pods;

/// What the newest sample says about one pod.
#[derive(Debug, Clone, PartialEq)]
pub struct PodReading {
    pub pod: PodId,
    /// `None` if the sample is stale, or is not CPU.
    pub cores: Option<f64>,
    /// The share of its CPU capacity that the pod's fullest container uses.
    pub fullness: Option<f64>,
}

/// The pods that have a sample. The leader keeps this for all pods, so each takes only 16 bytes.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct PodReadings {
    pods: Box<[Packed]>,
}

/// The figures are in millionths, or [`UNKNOWN`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Packed {
    pod: PodId,
    cores: u32,
    fullness: u32,
}

const UNKNOWN: u32 = u32::MAX;
const MILLION: f64 = 1e6;

impl PodReadings {
    /// `utilization` is that of the same samples. Only the loop knows the pods' `size`.
    pub fn of(
        service: &CachedService<'_>,
        utilization: Option<Utilization>,
        size: Option<&PodSize>,
    ) -> Self {
        let sidecar = utilization.and_then(|it| it.sidecar);
        let pods = pods(&service.snapshot);
        let mut packed = Vec::new();
        for (pod, endpoint) in pods {
            if service.samples().of(pod).is_none() {
                continue;
            }
            let (mut cores, mut share) = (None, None);
            if service.samples().is_cpu() {
                cores = service.current_sample(pod).map(|it| it.load);
                if let Some(mut cpu) = PodCpu::of(service, endpoint) {
                    if let Some(size) = size {
                        size.cap_pinned(service, &mut cpu);
                    }
                    share = fullness(&cpu, sidecar);
                }
            }
            packed.push(Packed {
                pod,
                cores: pack(cores),
                fullness: pack(share),
            });
        }
        // A copy has the exact size. Shrinking in place would fragment the heap.
        Self {
            pods: packed.as_slice().into(),
        }
    }

    pub fn is_empty(&self) -> bool {
        self.pods.is_empty()
    }

    pub fn readings(&self) -> impl Iterator<Item = PodReading> {
        self.pods.iter().map(|it| PodReading {
            pod: it.pod,
            cores: unpack(it.cores),
            fullness: unpack(it.fullness),
        })
    }
}

/// A sidecar counts only if it is the one that limits the Service, because some always spin.
fn fullness(cpu: &PodCpu<'_>, sidecar: Option<NameHash>) -> Option<f64> {
    let counts = |it: &&Usage| it.cores >= cpu.largest || it.container == sidecar;
    let usages = cpu.usages.iter().filter(counts);
    usages.map(Usage::fullness).reduce(f64::max)
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "the cast saturates, so an absurd figure becomes unknown"
)]
fn pack(figure: Option<f64>) -> u32 {
    figure.map_or(UNKNOWN, |it| (it * MILLION).round() as u32)
}

fn unpack(figure: u32) -> Option<f64> {
    if figure == UNKNOWN {
        return None;
    }
    Some(f64::from(figure) / MILLION)
}
