//! The name and the CPU of each pod of a Service, for the status page. The cache has no pod names.

use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::usage::pod_resources::Usage;
use zonewise_hints::cluster::usage::utilization::Utilization;

use super::size::{PodCpu, PodSize};
use crate::sample::namespace::CachedService;
use crate::sample::pods::pods;

/// What the newest sample says about one pod.
#[derive(Debug, Clone, PartialEq)]
pub struct PodReading {
    pub name: String,
    /// `None` if the sample is stale, or is not CPU.
    pub cores: Option<f64>,
    /// The share of its CPU capacity that the pod's fullest container uses.
    pub fullness: Option<f64>,
}

/// The pods that have a sample. The leader keeps this for all pods, so each takes only the end of
/// its name and 12 bytes.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct PodReadings {
    /// The prefix of all names, and then the rest of each, without a separator.
    names: Box<str>,
    prefix_length: usize,
    pods: Box<[Packed]>,
}

/// The figures are in millionths, or [`UNKNOWN`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Packed {
    rest_length: u32,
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
        let samples = pods
            .iter()
            .filter_map(|(pod, _)| service.samples().of(*pod));
        let prefix = samples.map(|it| &*it.pod).reduce(common_prefix);
        let mut names = prefix.unwrap_or_default().to_owned();
        let prefix_length = names.len();
        let mut packed = Vec::new();
        for (pod, endpoint) in pods {
            let Some(sample) = service.samples().of(pod) else {
                continue;
            };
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
            let rest = &sample.pod[prefix_length..];
            names.push_str(rest);
            packed.push(Packed {
                rest_length: u32::try_from(rest.len()).expect("a name is below 4 GiB"),
                cores: pack(cores),
                fullness: pack(share),
            });
        }
        // A copy has the exact size. Shrinking in place would fragment the heap.
        Self {
            names: names.as_str().into(),
            prefix_length,
            pods: packed.as_slice().into(),
        }
    }

    pub fn is_empty(&self) -> bool {
        self.pods.is_empty()
    }

    pub fn readings(&self) -> impl Iterator<Item = PodReading> {
        let (prefix, mut rests) = self.names.split_at(self.prefix_length);
        self.pods.iter().map(move |pod| {
            let rest;
            (rest, rests) = rests.split_at(pod.rest_length as usize);
            PodReading {
                name: [prefix, rest].concat(),
                cores: unpack(pod.cores),
                fullness: unpack(pod.fullness),
            }
        })
    }
}

fn common_prefix<'a>(one: &'a str, other: &'a str) -> &'a str {
    let pairs = one.chars().zip(other.chars());
    let common = pairs.take_while(|(one, other)| one == other);
    &one[..common.map(|(it, _)| it.len_utf8()).sum()]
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

#[cfg(test)]
mod tests {
    use super::common_prefix;

    #[test]
    fn a_common_prefix_ends_between_characters() {
        assert_eq!(common_prefix("db-1", "db-10"), "db-1");
        assert_eq!(common_prefix("web-a", "api-a"), "");
        assert_eq!(common_prefix("ä-ö", "ä-ü"), "ä-");
    }
}
