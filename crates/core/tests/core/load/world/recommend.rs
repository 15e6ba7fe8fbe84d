//! Asks `recommend` about the Service, as a user does before zonewise is installed.

use zonewise_hints::cluster::facts::data_plane::Platform;
use zonewise_hints::cluster::store::{ClusterOptions, StoreRules, Writer};
use zonewise_hints::cluster::usage::sampling::Sampling;
use zonewise_hints::settings::{Settings, WeightsFrom};
use zonewise_report::{
    Depth, Filter, Loads, OneSample, Recommendation, Reporter, ServiceAction, Survey,
};

use super::World;
use crate::builders::{Build as _, service};

impl World {
    /// The action for this Service if it has no settings and no hints, by one sample of its pods.
    pub fn recommendation(mut self) -> ServiceAction {
        self.scene.services[0] = service("web").with("/spec/selector/app", "web");
        self.scene.slices[0] = self.scene.slices[0].take().by_controller();
        self.write_kubernetes_hints();

        // Without an installation, `recommend` assumes the chart's defaults.
        let mut options = ClusterOptions::new(StoreRules::default());
        options.safe_start = true;
        self.cache = Writer::with_options(options);
        self.fill_cache();
        let cluster = self.cache.cluster();
        let settings = Settings {
            weights_from: WeightsFrom::Load,
            ..Settings::default()
        };

        let all = Filter::default();
        let sampling = Sampling::new([("shop".into(), self.samples())].into(), self.now, []);
        let sample = OneSample::of(&cluster, &settings, &sampling, &all);
        let survey = Survey {
            loads: Loads::Sampled(&sample),
            sampling: Some(&sampling),
            platform: Platform {
                field: Some("PreferSameZone"),
                ..Platform::default()
            },
            ..Reporter::new(&cluster, &settings, Depth::Remedies).into()
        };
        Recommendation::new(&survey, &all).services.remove(0)
    }
}
