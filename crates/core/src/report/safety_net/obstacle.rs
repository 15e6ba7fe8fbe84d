//! Why a covered Service is unprotected, and the remedy. Settings come before samples, because
//! they do not pass by themselves.

use super::Lack;
use crate::cluster::data_plane::{IgnoringNodes, Requirement};
use crate::decide::policy::Cover;
use crate::report::dry_run::DryRun;
use crate::settings::Mode;

/// The cause and the remedy are lowercase clauses.
pub(super) struct Obstacle {
    pub name: &'static str,
    pub cause: &'static str,
    pub remedy: &'static str,
}

impl Obstacle {
    pub fn of(
        run: &DryRun<'_>,
        cover: Cover,
        is_in_mesh: bool,
        lack: Option<Lack>,
    ) -> Option<Self> {
        if let Cover::Unprotected(gap) = cover {
            return Some(Self {
                name: gap.into(),
                cause: gap.cause(),
                remedy: gap.remedy(),
            });
        }
        Self::in_installation(run)
            .or_else(|| Self::in_data_plane(run, is_in_mesh))
            .or_else(|| Self::in_mode(run))
            .or_else(|| lack.map(Self::in_samples))
    }

    /// The preview looks past mode Observe, so the mode must not hide another setting.
    fn in_mode(run: &DryRun<'_>) -> Option<Self> {
        if run.overall.mode != Mode::Active {
            let (name, cause) = match run.overall.mode {
                Mode::Off => ("ModeOff", "the mode is Off"),
                _ => ("ModeObserve", "the mode is Observe"),
            };
            let remedy = "set the chart value mode to Active, and also the Namespace's \
                          zonewise.dev/mode if it has one; zonewise explain -A --safety-net shows \
                          what the net would do";
            return Some(Self {
                name,
                cause,
                remedy,
            });
        }
        None
    }

    fn in_installation(run: &DryRun<'_>) -> Option<Self> {
        if run.is_excluded {
            return Some(Self {
                name: "Excluded",
                cause: "the webhook's selectors exclude slices of the Service",
                remedy: "change the chart value webhook.namespaceSelector or \
                         webhook.objectSelector, or exclude the Service with \
                         zonewise.dev/safety-net=false",
            });
        }
        if run.snapshot.capacity().capacity.obstacle().is_some() {
            return Some(Self {
                name: "Nodes",
                cause: "the nodes allow no plan",
                remedy: "follow what zonewise check says about the nodes",
            });
        }
        None
    }

    fn in_data_plane(run: &DryRun<'_>, is_in_mesh: bool) -> Option<Self> {
        if is_in_mesh {
            return Some(Self {
                name: "IstioMesh",
                cause: "the pods are in an Istio mesh, whose proxies ignore hints",
                remedy: "use Istio's locality load balancing, and exclude the Service with \
                         zonewise.dev/safety-net=false",
            });
        }
        if !run.has_ignored_hints() {
            return None;
        }
        let mut remedy = "follow what zonewise check says about the data plane";
        if run.data_plane.ignoring != IgnoringNodes::All
            && run.data_plane.requirement == Requirement::AnnotationOrPreferClose
        {
            remedy = "set trafficDistribution to PreferClose";
        }
        Some(Self {
            name: "DataPlane",
            cause: "the data plane ignores the hints of the Service",
            remedy,
        })
    }

    fn in_samples(lack: Lack) -> Self {
        let (cause, remedy) = match lack {
            Lack::NoMetrics => (
                "the pods have no current metrics",
                "run metrics-server, and let zonewise read it with the chart value measureLoad=true",
            ),
            Lack::NoPermission => (
                "zonewise may not get pods, so their CPU capacity is unknown",
                "set the chart value readPodResources=true and wait ten minutes, or set \
                 zonewise.dev/cpu-capacity",
            ),
            Lack::UnreadPods => (
                "reading pods fails, so their CPU capacity is unknown",
                "check the API server, or set zonewise.dev/cpu-capacity",
            ),
            Lack::UnevenPorts => (
                "the ports have different endpoints, so the load does not show each zone's demand",
                "give all pods the same ports",
            ),
            Lack::UncountedZone => (
                "some pods run in a zone without counted nodes",
                "move those pods, or let their nodes count",
            ),
        };
        Self {
            name: lack.into(),
            cause,
            remedy,
        }
    }
}
