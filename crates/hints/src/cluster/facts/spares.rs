//! A pod is on *standby* if it is idle while others work. Its clients may keep their connections, or
//! it may be a spare replica, as beside an elected one. Hints could then leave a zone with only pods
//! that do not listen.

use crate::cluster::store::ServiceState;
use crate::cluster::store::routed::{main_ports, routed_endpoints};
use crate::cluster::usage::pod_resources::PodResources;
use crate::cluster::usage::samples::Samples;

impl Samples {
    /// False if the pods of the Service listen, or if its owner has overruled the guess.
    pub fn may_have_spares(&self, state: &ServiceState) -> bool {
        !state.facts.follows_hints && !self.pods_listen(state)
    }

    /// Whether each Ready pod of the Service has a probe on a target port, and so listens. Pods
    /// that have not been read don't count, but one must have been.
    fn pods_listen(&self, state: &ServiceState) -> bool {
        let ports = main_ports(state);
        let listens = |pod: &PodResources| ports.iter().any(|(_, port)| pod.probes.reach(*port));
        let ready = routed_endpoints(state).filter(|it| it.is_ready());
        let known = ready.filter_map(|it| Some((it, self.resources(self.of(it.pod?)?)?)));
        let mut known = known.peekable();
        known.peek().is_some() && known.all(|(it, pod)| !it.fails_probes() && listens(pod))
    }
}
