//! Why a covered Service is unprotected, and the remedy. Settings come before samples, because
//! they do not pass by themselves.

use zonewise_hints::cluster::metadata::annotations::WEIGHTS_FROM;
use zonewise_hints::decide::policy::{Cover, CoverGap, Net};
use zonewise_hints::settings::Mode;
use zonewise_load::{Borrowing, Health, NetInstallation, ReplicaFacts, SampleProblem};

use super::placement;
use crate::trials::command::annotate;
use crate::trials::dry_run::DryRun;

pub(super) const NOT_INSTALLED: &str = "NotInstalled";
pub(super) const RESETS: &str = "Resets";

/// The cause and the remedy are lowercase clauses.
pub(super) struct NetObstacle {
    pub name: &'static str,
    pub cause: &'static str,
    pub remedy: &'static str,
    pub effect: Effect,
}

/// What an obstacle does to the hints of a Service.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    /// The clients follow Kubernetes' hints, and the safety net can't change those.
    NoHelp,
    /// The safety net would work in mode Active.
    OnlyObserved,
    /// The clients follow no hints at all.
    IgnoredHints,
}

impl NetObstacle {
    fn no_help(name: &'static str, cause: &'static str, remedy: &'static str) -> Self {
        Self {
            name,
            cause,
            remedy,
            effect: Effect::NoHelp,
        }
    }

    pub fn of(
        run: &DryRun<'_>,
        cover: Cover,
        mesh: Option<&'static str>,
        facts: ReplicaFacts,
    ) -> Option<Self> {
        if let Cover::Unprotected(gap) = cover {
            return Some(Self::no_help(gap.into(), gap.cause(), gap.remedy()));
        }
        Self::in_installation(run)
            .or_else(|| Self::in_data_plane(run, mesh))
            .or_else(|| Self::in_resets(run))
            .or_else(|| Self::in_regions(run))
            .or_else(|| Self::in_mode(run, facts.installation))
            .or_else(|| Self::in_health(facts.installation.health))
            .or_else(|| facts.sample_problem.map(Self::in_samples))
    }

    /// Only what keeps a real installation from acting at all.
    pub fn of_stop(run: &DryRun<'_>, installation: NetInstallation) -> Option<Self> {
        if installation.health == Health::Assumed {
            return None;
        }
        Self::in_mode(run, installation).or_else(|| Self::in_health(installation.health))
    }

    /// What the obstacle means for the Service, as sentences.
    pub fn message(
        &self,
        run: &DryRun<'_>,
        sample_problem: Option<SampleProblem>,
        borrowing: Option<&Borrowing>,
    ) -> String {
        // The webhook plans from the stored need, and so needs no samples.
        let lacks_only_samples = sample_problem.map(<&str>::from) == Some(self.name);
        let effect = if lacks_only_samples && run.net() == Some(Net::Measured) {
            "A zone can still borrow if a pod is lost, but more traffic goes unnoticed"
        } else if borrowing.is_some() {
            "A zone with full pods can't borrow more"
        } else {
            "A zone with full pods can't borrow"
        };
        match borrowing {
            Some(it) => format!("{effect}: {}. {}", self.cause, it.message),
            None => format!("{effect}: {}.", self.cause),
        }
    }

    /// The command that applies the remedy. Most remedies leave a choice, or concern the
    /// installation.
    pub fn command(&self, run: &DryRun<'_>) -> Option<String> {
        if self.name != <&str>::from(CoverGap::WeightsFromCapacity) {
            return None;
        }
        Some(annotate(run.service, &format!("{WEIGHTS_FROM}=load")))
    }

    fn in_health(health: Health) -> Option<Self> {
        let (name, cause, remedy) = match health {
            Health::Assumed | Health::Running | Health::Unknown => return None,
            Health::NotInstalled => (
                NOT_INSTALLED,
                "no installation was found",
                "install zonewise, or pass the --zonewise-selector that finds it",
            ),
            Health::NoReplica => (
                "NoReplica",
                "no replica is ready",
                "scale zonewise's Deployment up, or find out why its pods are not ready",
            ),
            Health::NoWebhook => (
                "NoWebhook",
                "the webhook configuration is missing",
                "restore it with helm upgrade, or apply your manifests again",
            ),
            Health::WebhookUnreachable => (
                "WebhookUnreachable",
                "the API server does not reach the webhook",
                "let the API server reach every replica; zonewise check looks for the cause",
            ),
            Health::RepairsFail => (
                "RepairsFail",
                "the leader can't change the hints",
                "let the API server reach the webhook, and let zonewise patch EndpointSlices; \
                 zonewise check tests the webhook",
            ),
        };
        Some(Self::no_help(name, cause, remedy))
    }

    /// The preview looks past mode Observe, so the mode must not hide another setting.
    fn in_mode(run: &DryRun<'_>, installation: NetInstallation) -> Option<Self> {
        let (name, cause, effect) = match run.mode_under(installation) {
            Mode::Active => return None,
            Mode::Off => ("ModeOff", "the mode is Off", Effect::NoHelp),
            Mode::Observe => ("ModeObserve", "the mode is Observe", Effect::OnlyObserved),
        };
        let remedy = "set the chart value mode to Active, and also any zonewise.dev/mode of the \
                      Service or its Namespace; zonewise explain -A --safety-net shows \
                      what the net would do";
        Some(Self {
            name,
            cause,
            remedy,
            effect,
        })
    }

    fn in_installation(run: &DryRun<'_>) -> Option<Self> {
        if run.is_excluded {
            return Some(Self {
                name: "Excluded",
                cause: "the webhook's selectors exclude slices of the Service",
                remedy: "change the chart value webhook.namespaceSelector or \
                         webhook.objectSelector, or exclude the Service with \
                         zonewise.dev/safety-net=false",
                effect: Effect::NoHelp,
            });
        }
        let capacity = &run.snapshot.capacity().capacity;
        if capacity.obstacle_by_load().is_some() {
            let remedy = "follow what zonewise check says about the nodes";
            return Some(Self::no_help("Nodes", "the nodes allow no plan", remedy));
        }
        None
    }

    fn in_resets(run: &DryRun<'_>) -> Option<Self> {
        let remedy = run.survey.platform.resets(run.snapshot.service()?)?;
        let cause = "the data plane would reset open connections when a borrowing ends";
        Some(Self::no_help(RESETS, cause, remedy))
    }

    fn in_regions(run: &DryRun<'_>) -> Option<Self> {
        if !placement::is_each_zone_alone(run) {
            return None;
        }
        Some(Self::no_help(
            "Regions",
            "zones borrow only within their region, and no region has pods in two zones",
            "run pods in a second zone of each region, or, if the regions are close to each \
             other, set the chart value regionLabel to \"\"",
        ))
    }

    fn in_data_plane(run: &DryRun<'_>, mesh: Option<&'static str>) -> Option<Self> {
        if let Some(name) = mesh {
            return Some(Self {
                name,
                cause: "the pods are in a mesh whose proxies ignore hints",
                remedy: "use the mesh's locality load balancing, and exclude the Service with \
                         zonewise.dev/safety-net=false",
                effect: Effect::IgnoredHints,
            });
        }
        if !run.has_ignored_hints() {
            return None;
        }
        Some(Self {
            name: "DataPlane",
            cause: "the data plane ignores the hints of the Service",
            remedy: "follow what zonewise check says about the data plane",
            effect: Effect::IgnoredHints,
        })
    }

    fn in_samples(sample_problem: SampleProblem) -> Self {
        let (cause, remedy) = match sample_problem {
            SampleProblem::NoMetrics => (
                "the pods have no current metrics",
                "run metrics-server, and let zonewise read it with the chart value measureLoad=true",
            ),
            SampleProblem::NoPermission => (
                "zonewise may not get pods, so their CPU capacity is unknown",
                "set the chart value readPodResources=true and wait up to ten minutes, or set \
                 zonewise.dev/cpu-capacity",
            ),
            SampleProblem::UnreadPods => (
                "reading pods fails, so their CPU capacity is unknown",
                "check the API server, or set zonewise.dev/cpu-capacity",
            ),
            SampleProblem::UnevenPorts => (
                "the ports have different endpoints, so the load does not show each zone's demand",
                "give all pods the same ports",
            ),
            SampleProblem::UncountedZone => (
                "some pods run in a zone without counted nodes",
                "move those pods, or let their nodes count",
            ),
        };
        Self::no_help(sample_problem.into(), cause, remedy)
    }
}
