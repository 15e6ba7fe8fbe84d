//! Answers "am I at risk?" from one sample: how full the pods of each Service would be if one of
//! them were lost, under Kubernetes' hints and under the safety net.
//!
//! Example: three zones have two pods each, all at 60 % of their limit. So each zone's clients need
//! 120 % of a pod. Under Kubernetes' hints, that is what a zone's last pod gets. For the other
//! figure, the load loop sees the sample, and `decide` plans the slices without the lost pod.
//!
//! The forecast takes all CPU for traffic, and assumes that the clients stay where they are.
//!
//! `demand` fits the sample, `history` scales it to the week's peak, and `loss` makes the forecast.
//! `candidates` judges the Services that have no hints yet, by their `peak_load`. `same_zone` uses
//! that for any Service, to compare a plan with `PreferSameZone`.

pub(crate) mod assumption;
mod candidates;
mod caveats;
mod demand;
mod history;
mod loss;
pub(super) mod outlook;
mod peak_load;
mod same_zone;
mod zoneless;

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use jiff::Timestamp;
use serde::{Serialize, Serializer};
use zonewise_hints::cluster::split;
use zonewise_hints::cluster::store::{Cluster, ServiceState};
use zonewise_hints::cluster::usage::samples::Samples;
use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::policy::Cover;
use zonewise_hints::decide::policy::headroom::cached_ready_pods;
use zonewise_hints::words;
use zonewise_load::{Moment, NamespaceLoad, Silence, Timing, Tracker};

pub use self::candidates::{Candidate, may_be_candidate};
pub use self::caveats::Caveat;
use self::caveats::PodCaveat;
use self::demand::Demand;
use self::history::Week;
pub use self::history::WithoutHistory;
use self::loss::Losses;
pub use self::outlook::InZoneGain;
use self::outlook::outlook;
pub(crate) use self::peak_load::PeakLoad;
pub(crate) use self::same_zone::{Filling, UnderSameZone};
use super::input::filter::Filter;
use super::input::history::NoHistory;
use super::input::survey::Survey;

/// A share of the capacity from which a pod is full. It prints as 100 %.
pub(crate) const FULL: f64 = 0.995;

/// The key `safetyNetPreview` of the JSON output.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct NetPreview {
    /// The Services with a forecast, the worst first.
    pub services: Vec<LossForecast>,
    /// The Services whose risk is unknown.
    pub not_judged: Vec<WithoutForecast>,
    /// The Services with fewer than two ready pods. A loss would leave no pod to judge.
    pub too_small: Vec<Arc<str>>,
    /// What the figures may hide.
    pub caveats: Vec<Caveat>,
    /// The Services on which `PreferSameZone` does nothing, each with the cause.
    pub without_effect: Vec<Caveat>,
    /// The Services that can take `PreferSameZone`, the largest first.
    pub candidates: Vec<Candidate>,
    /// The Services that would be candidates if their pods were known to have headroom.
    pub candidates_not_judged: Vec<WithoutForecast>,
    /// The Services that only the history keeps from being candidates.
    #[serde(rename = "noRoomAtPeak")]
    pub no_headroom_at_peak: Vec<Arc<str>>,
    /// The Services that would be candidates if their pods were known to have several threads.
    #[serde(skip)]
    pub no_headroom_in_one_core: Vec<Arc<str>>,
    /// The forecasts and candidates that assume that a recent change was small.
    pub just_changed: Vec<Arc<str>>,
    /// The forecasts and candidates to which the history does not apply.
    pub without_history: Vec<WithoutHistory>,
    /// Why the history could not be read.
    pub history_problem: Option<String>,
    /// Whether the history has judged any Service.
    #[serde(skip)]
    pub has_history: bool,
    /// The Services with what the leader would have stored.
    #[serde(skip)]
    stored: Vec<(Arc<str>, Arc<ServiceState>)>,
}

/// The figures are those of the fullest pod, as shares of its CPU capacity.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct LossForecast {
    /// `namespace/name`.
    pub service: Arc<str>,
    /// The ready pods of each zone.
    pub pods: BTreeMap<Arc<str>, usize>,
    /// In the sample.
    pub fullest_now: f64,
    /// After the worst loss of one pod, under Kubernetes' hints.
    pub if_pod_lost: f64,
    /// The zone of that lost pod.
    pub lost_in: Arc<str>,
    /// Like `if_pod_lost`, at the third-highest daily peak. `None` without a history.
    pub if_pod_lost_at_peak: Option<f64>,
    /// The same at the highest daily peak.
    pub if_pod_lost_at_highest_peak: Option<f64>,
    /// After the worst loss of one node, under Kubernetes' hints. `None` if that leaves no pod.
    pub if_node_lost: Option<f64>,
    /// After the worst loss of one pod, under the hints that zonewise decides.
    pub with_net: f64,
    /// What the figures mean.
    pub risk: Risk,
    /// Whether hints may not move the traffic. The caveats say why.
    #[serde(rename = "doubted")]
    pub has_traffic_caveat: bool,
    /// Whether the Service gets other hints than Kubernetes' own without any loss.
    pub borrows_now: bool,
    /// Whether the slices have such hints already.
    pub borrows_already: bool,
    /// Whether the pods have neither a limit nor `zonewise.dev/cpu-capacity`.
    pub capacity_assumed: bool,
    /// Why the safety net would not help, and the remedy.
    pub unprotected: Option<String>,
    /// Whether the net would lend pods only by its rule for one thread.
    #[serde(skip)]
    lends_for_thread: bool,
}

impl LossForecast {
    fn worst_pod_loss(&self) -> f64 {
        self.if_pod_lost_at_peak.unwrap_or(self.if_pod_lost)
    }

    /// Whether the loss of a pod fills another, now or at the week's peak.
    pub fn is_at_risk(&self) -> bool {
        self.worst_pod_loss() >= FULL
    }

    /// Whether the loss of a pod fills another only on the week's one or two highest days.
    pub fn is_at_risk_only_on_highest_days(&self) -> bool {
        !self.is_at_risk()
            && self
                .if_pod_lost_at_highest_peak
                .is_some_and(|it| it >= FULL)
    }

    /// Whether it takes the loss of a node to fill a pod.
    pub fn is_at_risk_only_by_node(&self) -> bool {
        !self.is_at_risk() && self.if_node_lost.is_none_or(|it| it >= FULL)
    }
}

/// Whether the loss of a pod fills another, and what would prevent that.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub enum Risk {
    /// No pod would be full.
    None,
    /// The safety net prevents it.
    NeedsNet,
    /// A pod would be full under the safety net too.
    NeedsPods,
    /// One pod is full already, while others with the same hints have headroom.
    HotPod,
    /// A setting keeps the safety net from helping.
    Unprotected,
}

/// A Service without a forecast.
#[derive(Debug, Serialize)]
pub struct WithoutForecast {
    /// `namespace/name`.
    pub service: Arc<str>,
    /// What is unknown.
    pub reason: NoForecast,
}

/// What a forecast lacks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NoForecast {
    /// The samples are absent, or can't be used.
    Load(Silence),
    /// The traffic does not follow the hints.
    Routing,
    /// The samples come from a load query.
    Cpu,
    /// The requests and limits could not be read.
    Resources,
    /// A pod uses more than the capacity that was assumed for it.
    Capacity,
    /// Ready pods have no zone. Each item says where some run, as in `node n-0`.
    Zone(Vec<String>),
}

impl NoForecast {
    /// The cause as a lowercase clause, and the remedy if there is one. It has no final period.
    pub fn cause(&self, is_from_files: bool) -> String {
        let text = match self {
            Self::Load(Silence::MissingSamples { .. }) if is_from_files => {
                "pods lack metrics. Add the output of `kubectl get podmetrics -A -o yaml`"
            }
            Self::Load(Silence::MissingSamples { .. }) => {
                "pods lack metrics. `kubectl top pods` must show them"
            }
            Self::Load(Silence::Rollout) => {
                "over one pod in 20 is terminating. Take another sample when those are gone"
            }
            Self::Load(Silence::RecentChange) => {
                "a recent write may have changed pods or hints. Take another sample in two minutes"
            }
            Self::Load(silence) => return silence.to_string(),
            Self::Zone(places) => {
                return format!(
                    "a pod has no zone, on {}. PreferSameZone does nothing while such a pod is ready. \
                 Move it to a node with a zone",
                    words::short_list(places)
                );
            }
            Self::Routing => "the data plane ignores the hints",
            Self::Cpu => "a load query does not show the pods' CPU",
            Self::Resources if is_from_files => {
                "the pods' CPU limits are unknown. Add the output of `kubectl get pods -A -o yaml`"
            }
            Self::Resources => "the pods' CPU limits could not be read. A warning says why",
            Self::Capacity => {
                "a pod without a CPU limit uses more than its assumed capacity. Set zonewise.dev/cpu-capacity"
            }
        };
        text.to_owned()
    }
}

impl From<Silence> for NoForecast {
    fn from(silence: Silence) -> Self {
        Self::Load(silence)
    }
}

impl Serialize for NoForecast {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(match self {
            Self::Load(silence) => silence.as_str(),
            Self::Routing => "IgnoredHints",
            Self::Cpu => "NoCpuSamples",
            Self::Resources => "UnknownResources",
            Self::Capacity => "UnknownCapacity",
            Self::Zone(_) => "PodWithoutZone",
        })
    }
}

impl Survey<'_> {
    fn samples(&self, service: &str) -> &Samples {
        static NONE: LazyLock<Samples> = LazyLock::new(Samples::default);
        let samples = self
            .sampling
            .and_then(|it| it.samples.get(split(service).0));
        samples.unwrap_or(&NONE)
    }

    fn load(&self, service: &str) -> NamespaceLoad<'_> {
        NamespaceLoad::new(self.cluster, self.settings, self.samples(service))
    }

    fn timing(&self, service: &str) -> Timing {
        match self.sampling {
            Some(sampling) => self.load(service).timing(service, sampling),
            None => Timing {
                moment: Moment {
                    now: Timestamp::default(),
                    steady_since: None,
                },
                assumes_small_change: false,
            },
        }
    }
}

impl NetPreview {
    /// Plays one window of the load loop for the selected Services that the safety net covers. If
    /// it `seeks_candidates`, it judges those without hints too.
    pub fn new(survey: &Survey<'_>, filter: &Filter, seeks_candidates: bool) -> Self {
        let mut preview = Self::default();
        for name in &filter.services(survey.cluster) {
            let snapshot = Snapshot::take(survey.cluster, Some(name));
            if let Some(cause) = caveats::without_effect(&snapshot) {
                preview.without_effect.push(Caveat::new(name, cause));
                continue;
            }
            preview.add_caveats(
                name,
                caveats::of_annotations(survey.cluster, name, survey.settings),
            );
            if Cover::of(&snapshot, name, survey.settings).is_none() {
                if seeks_candidates {
                    preview.try_candidate(survey, name);
                }
            } else if cached_ready_pods(&snapshot, survey.settings) < 2 {
                preview.too_small.push(name.clone());
            } else if let Err(reason) = preview.add_forecast(survey, name) {
                let service = name.clone();
                preview.not_judged.push(WithoutForecast { service, reason });
            }
        }
        preview
            .services
            .sort_by(|one, other| other.worst_pod_loss().total_cmp(&one.worst_pod_loss()));
        preview
            .candidates
            .sort_by(|one, other| other.cores.total_cmp(&one.cores));
        preview
    }

    /// A copy of the `cluster` that has what the leader would have stored in that window.
    pub fn after_window(&self, cluster: &Cluster) -> Cluster {
        cluster.assuming(self.stored.iter().cloned())
    }

    fn add_forecast(&mut self, survey: &Survey<'_>, name: &Arc<str>) -> Result<(), NoForecast> {
        let load = survey.load(name);
        let timing = survey.timing(name);
        let moment = timing.moment;
        let service = load.service(name, moment.now);
        self.add_caveats(
            name,
            caveats::of_pods(&service)
                .into_iter()
                .map(PodCaveat::message),
        );
        let demand = Demand::measure(&load, name, moment);
        let outlook = outlook(survey, name);
        let mut state = survey.cluster.service(name).unwrap_or_default();
        for (_, weights) in Tracker::default().observe(&load, name, moment.now).writes {
            state = Arc::new(state.with_weights(&weights));
        }
        self.stored.push((name.clone(), state.clone()));
        let after_window = survey.cluster.assuming([(name.clone(), state)]);
        zoneless::require_zones(&service)?;
        let demand = demand?;

        let mut week = Week::of(survey, name, &demand);
        if let Some(week) = &mut week {
            if demand.is_idle {
                week.gap = Some(NoHistory::Idle);
            }
            self.note_history(name, week.gap);
        }
        let week = week.filter(|it| it.gap.is_none());
        let losses = Losses {
            name,
            snapshot: Snapshot::take(&after_window, Some(name)),
            settings: survey.settings,
            demand: &demand,
        };
        let forecast = losses.forecast(&outlook, week.as_ref())?;
        self.add_caveats(name, caveats::of_forecast(&forecast));
        if let Some(week) = &week {
            self.add_caveats(name, caveats::of_peaks(&forecast, &demand, &week.usual));
        }
        if forecast.is_at_risk()
            && let Some(sidecar) = demand.limiting_sidecar()
            && let Some(sidecar) = load.samples.container_name(sidecar)
        {
            let message = format!("The fullest container is the sidecar {sidecar}.");
            self.caveats.push(Caveat::new(name, &message));
        }
        for caveat in &outlook.traffic_caveats {
            self.caveats.push(Caveat::on_traffic(name, caveat));
        }
        if timing.assumes_small_change {
            self.just_changed.push(name.clone());
        }
        self.services.push(forecast);
        Ok(())
    }

    fn add_caveats(&mut self, name: &Arc<str>, messages: impl IntoIterator<Item = &'static str>) {
        let caveats = messages.into_iter().map(|it| Caveat::new(name, it));
        self.caveats.extend(caveats);
    }
}
