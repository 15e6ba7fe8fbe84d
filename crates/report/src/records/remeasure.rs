//! Brings the measurement of a row up to date without planning.

use std::sync::Arc;

use zonewise_hints::decide::Snapshot;
use zonewise_hints::decide::policy::Cover;
use zonewise_hints::decide::policy::effective::params_for;
use zonewise_load::OverloadLimit;

use crate::facts::measured::MeasuredReport;
use crate::input::survey::Survey;
use crate::records::row::ServiceRow;
use crate::records::trouble::{Trouble, has_overload};
use crate::safety_net::Evidence;

impl ServiceRow {
    /// This row with the newest measurement, without planning. `None` if the measurement can change other fields too, so
    /// that [`Survey::rows`] must build the row again.
    pub fn remeasured(&self, survey: &Survey<'_>) -> Option<Self> {
        let service = self.key();
        let load = survey.loads.load(&service);
        let cpu = survey.loads.cpu(&service);
        let is_overloaded = has_overload(cpu.pods, self.measured.as_deref());
        let is_flapping = !is_overloaded && cpu.flapping_zone.is_some();
        if self.pressure != cpu.pods.and_then(|it| it.pressure)
            || is_overloaded != (self.trouble == Some(Trouble::Overload))
            || is_flapping != (self.trouble == Some(Trouble::Flapping))
        {
            return None;
        }
        let mut remeasured = self.clone();
        remeasured.size.cores = (survey.cores)(&service);
        // Of most Services, the leader knows only the size.
        if load.is_none() && self.measured.is_none() && self.safety_net.is_none() {
            return Some(remeasured);
        }

        let snapshot = Snapshot::take(survey.cluster, Some(&service));
        let threshold = params_for(&snapshot, &service, survey.settings)?.threshold;
        let record = snapshot.service()?.service.as_ref()?;
        if record.hints_unused.is_some() {
            return None;
        }

        // A failing zone withholds all advice, and `has_same_inputs` does not look for a new one.
        if load
            .as_ref()
            .is_some_and(|load| load.failing_zone().is_some())
        {
            return None;
        }
        let evidence = Evidence::of(&cpu, load.as_ref(), survey.observer, &service);
        let limit = OverloadLimit::of(&snapshot, &service, survey.settings, threshold, cpu.pods);
        let measured = load.map(|load| MeasuredReport::new(&load, limit));
        if !self.has_same_inputs(measured.as_ref()) {
            return None;
        }

        remeasured.measured = measured.map(Arc::new);
        if Cover::of(&snapshot, &service, survey.settings).is_some() {
            let net = remeasured.safety_net.as_mut()?;
            **net = net.remeasured(&snapshot, &service, survey.settings, &cpu, evidence)?;
        }
        Some(remeasured)
    }
}
