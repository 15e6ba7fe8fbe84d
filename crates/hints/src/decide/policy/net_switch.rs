//! The *switch* of the safety net: `zonewise.dev/safety-net`, or else `--safety-net`.

use crate::cluster::metadata::annotations::Annotations;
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
        let snapshot = Snapshot::take(cluster, Some(name));
        Self::read([snapshot.annotations(), snapshot.inherited()], flag)
    }

    /// For the Service of a snapshot, which may differ from the cached one.
    pub fn of(snapshot: &Snapshot<'_>) -> Self {
        let all = [snapshot.annotations(), snapshot.inherited()];
        let flag = snapshot.cluster.options().safety_net;
        // A typo must not defeat an isolation, so an invalid value counts as unset during one.
        if !snapshot.capacity().isolation.is_empty() {
            let valid = all
                .into_iter()
                .filter(|it| matches!(it.safety_net, Some(Ok(_))));
            if Self::read(valid, flag) == Self::On {
                return Self::On;
            }
        }
        Self::read(all, flag)
    }

    /// The annotation of the Service comes first, then that of its Namespace, and then the flag.
    fn read<'a>(annotations: impl IntoIterator<Item = &'a Annotations>, flag: bool) -> Self {
        match annotations
            .into_iter()
            .find_map(|it| it.safety_net.as_ref())
        {
            Some(Ok(true)) => Self::On,
            Some(Ok(false) | Err(_)) => Self::Excluded,
            None if flag => Self::On,
            None => Self::Unset,
        }
    }
}
