//! The input of the load loop's rules.

use zonewise_hints::cluster::parse::pod_id::PodId;

use super::busy::BusyWatch;
use crate::sample::measurement::{MARGIN, PodLoads};
use crate::sample::namespace::CachedService;
use crate::sample::pods::{PodHistory, pods};
use crate::sample::silence::Silence;

/// What one read of the source shows about a Service.
#[derive(Clone, Copy)]
pub(crate) struct Reading<'a> {
    pub service: &'a CachedService<'a>,
    /// The number of the window during which it was made, or which it ends.
    pub window: usize,
    /// `None` if the samples can't be used to estimate the demand.
    pub pod_loads: Option<&'a PodLoads<'a>>,
    /// Whether they cover time that no window has counted.
    pub is_new: bool,
    /// Why there are no `pod_loads`.
    pub silence: Option<&'a Silence>,
    pub busy: &'a BusyWatch,
    pub pods: &'a PodHistory,
    /// Only an opt-in knows it.
    pub weakest: Option<Weakest>,
    /// The pods' traffic if their suspected costs are true. Only an opt-in knows it.
    pub doubted_loads: Option<&'a PodLoads<'a>>,
    /// The fraction of the average by which chance can have distorted a pod's load.
    pub chance: f64,
}

/// The pod that the average traffic fills most (`weakness.rs`).
#[derive(Debug, Clone, Copy)]
pub(crate) struct Weakest {
    pub pod: PodId,
    /// How full the average traffic makes it, as a multiple of the average pod. It is at least 1.
    pub factor: f64,
}

impl<'a> Reading<'a> {
    /// A reading without what only an opt-in knows.
    pub(crate) fn new(
        service: &'a CachedService<'a>,
        window: usize,
        pod_loads: &'a Result<PodLoads<'a>, Silence>,
        is_new: bool,
        busy: &'a BusyWatch,
        pods: &'a PodHistory,
    ) -> Self {
        Self {
            service,
            window,
            pod_loads: pod_loads.as_ref().ok(),
            is_new,
            silence: pod_loads.as_ref().err(),
            busy,
            pods,
            weakest: None,
            doubted_loads: None,
            chance: MARGIN,
        }
    }

    /// Whether the source reports too few of the ready pods. Another silence can hide that.
    pub(crate) fn lacks_samples(self) -> bool {
        let service = self.service;
        match self.silence {
            None | Some(Silence::NoEndpoints) => false,
            Some(Silence::MissingSamples { .. } | Silence::StaleSamples) => true,
            Some(_) => {
                let mut pods = pods(&service.snapshot).into_iter();
                pods.all(|(pod, _)| service.current_sample(pod).is_none())
            }
        }
    }

    /// The loads, if they show the zones' shares.
    pub(crate) fn revealing_loads(self) -> Option<&'a PodLoads<'a>> {
        self.pod_loads.filter(|it| it.fit.reveals_demand)
    }
}
