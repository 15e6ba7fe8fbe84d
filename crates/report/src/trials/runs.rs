//! Makes the dry runs of one Service, one for each address type.

use std::collections::BTreeMap;

use zonewise_files::{Problem, Warning};
use zonewise_hints::cluster::records::slice::AddressType;
use zonewise_hints::decide::Snapshot;

use super::dry_run::DryRun;
use super::gaps;
use crate::input::survey::Survey;

impl Survey<'_> {
    /// What `build` makes of each of the [dry runs](Self::dry_runs) of the Service.
    pub(crate) fn by_address_type<T>(
        &self,
        service: &str,
        build: impl Fn(&DryRun<'_>) -> T,
    ) -> Vec<T> {
        let snapshot = Snapshot::take(self.cluster, Some(service));
        let runs = self.dry_runs(&snapshot, service);
        runs.iter().map(build).collect()
    }

    /// An empty `service` selects the slices without a Service. A Service without slices counts as
    /// IPv4.
    pub(crate) fn dry_runs<'r>(
        &'r self,
        snapshot: &'r Snapshot<'r>,
        service: &'r str,
    ) -> Vec<DryRun<'r>> {
        let slices = match (snapshot.service(), self.source) {
            (Some(state), _) => state.slices.iter().cloned().collect(),
            (None, Some(source)) if service.is_empty() => source.orphans(),
            (None, _) => Vec::new(),
        };

        let mut groups: BTreeMap<AddressType, Vec<_>> = BTreeMap::new();
        for slice in slices {
            groups.entry(slice.address_type).or_default().push(slice);
        }
        if groups.is_empty() && snapshot.service().is_some() {
            groups.insert(AddressType::Ipv4, Vec::new());
        }

        let mut runs = Vec::new();
        for group in groups {
            let mut run = DryRun::new(self, service, snapshot, group);
            if let Some(source) = self.source {
                source.gaps.withdraw_decision(&mut run);
            }
            runs.push(run);
        }
        runs
    }

    /// Whether a decision says the same as `warning`, so that a report makes it needless.
    pub fn repeats(&self, warning: &Warning) -> bool {
        // Only this kind is worth the cost of deciding.
        if warning.problem != Problem::Malformed {
            return false;
        }
        let Some(service) = warning.service() else {
            return false;
        };
        let named = self.by_address_type(&service, |run| gaps::is_named_by_decision(warning, run));
        named.contains(&true)
    }
}
