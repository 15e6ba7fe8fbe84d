//! The *switch* of the safety net: `zonewise.dev/safety-net`, or else `--safety-net`.

use crate::cluster::metadata::cpu_annotations::CpuAnnotations;
use crate::cluster::store::Cluster;
use crate::decide::input::snapshot::Snapshot;

/// What the annotation and the flag of the safety net say for a Service.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NetSwitch {
    /// Neither is set, so `--traffic-distribution` applies.
    Unset,
    /// The Service is covered, if it has `PreferSameZone` and neither opts in nor out.
    On,
    /// The annotation is `false` or invalid.
    Excluded,
}

impl NetSwitch {
    /// For the cached Service `namespace/name`. `flag` is `--safety-net`.
    pub fn cached(cluster: &Cluster, name: &str, flag: bool) -> Self {
        let own = cluster.service(name).and_then(|state| state.cpu.clone());
        Self::read(own.as_deref(), cluster.inherited_cpu(name).as_deref(), flag)
    }

    /// For the Service of a snapshot, which may differ from the cached one.
    pub fn of(snapshot: &Snapshot<'_>, name: &str) -> Self {
        let own = snapshot.service().and_then(|state| state.cpu.as_deref());
        let inherited = snapshot.inherited_cpu(name);
        let flag = snapshot.cluster.options().safety_net;
        // A typo must not defeat an isolation, so an invalid value counts as unset during one.
        if !snapshot.capacity().isolation.is_empty() {
            let all = own.into_iter().chain(inherited.as_deref());
            let mut valid = all.filter(|it| matches!(it.safety_net, Some(Ok(_))));
            if Self::read(valid.next(), None, flag) == Self::On {
                return Self::On;
            }
        }
        Self::read(own, inherited.as_deref(), flag)
    }

    /// The annotation of the Service comes first, then that of its Namespace, and then the flag.
    fn read(own: Option<&CpuAnnotations>, inherited: Option<&CpuAnnotations>, flag: bool) -> Self {
        let mut annotations = own.into_iter().chain(inherited);
        match annotations.find_map(|it| it.safety_net.as_ref()) {
            Some(Ok(true)) => Self::On,
            Some(Ok(false) | Err(_)) => Self::Excluded,
            None if flag => Self::On,
            None => Self::Unset,
        }
    }
}
