//! Completes a record from the original objects: patches, full slices, and some notes.

use serde::Deserialize as _;
use serde_json::Value;
use zonewise_files::{Problem, written_address};
use zonewise_hints::cluster::metadata::annotations::misplaced_on_service;
use zonewise_hints::cluster::parse::wire::Service;
use zonewise_hints::cluster::split;

use super::service::ServiceReport;
use crate::facts::notes;
use crate::facts::slices::SliceReport;
use crate::input::source::{SourceObjects, misspelt};
use crate::trials::dry_run::DryRun;

impl SourceObjects<'_> {
    /// Adds what the cache does not keep: the slices as they would be stored, their patches, and notes on the objects.
    pub(crate) fn complete(&self, report: &mut ServiceReport, run: &DryRun<'_>) {
        let (namespace, _) = split(run.service);
        for (slice, decision) in report.slices.iter_mut().zip(&run.applied) {
            let key = match run.service {
                // `orphans` has put the namespace into the name.
                "" => split(&slice.name),
                _ => (namespace, &*slice.name),
            };
            let index = self.slices.get(&key).copied();
            let original = match index {
                Some(index) => Some(self.objects.slices[index].clone()),
                None => self.packed.and_then(|packed| packed.slice(key.0, key.1)),
            };
            if let Some(mut stored) = original {
                *slice = SliceReport::patched(&mut stored, decision.as_ref());
                if self.gaps.has(run.service, Problem::Masked) {
                    restore_addresses(slice, &mut stored);
                }
                report.input_indexes.extend(index);
                report.stored.push(stored);
            }
        }
        report.notes.extend(self.gaps.notes(run));

        // These figures would rest on what the files lack.
        if run.missing.is_some() {
            report.zones.clear();
            report.ports.clear();
            report.port_groups.clear();
            report.regional = None;
            report.least_threshold = None;
        }

        report
            .notes
            .extend(notes::for_slices(run.cluster, &report.stored));
        if let Some(service) = self.packed.and_then(|packed| packed.service(run.service))
            && let Ok(service) = Service::<Box<str>>::deserialize(&service)
        {
            let (_, notes) = misspelt(&service, misplaced_on_service);
            report.notes.extend(notes);
        }
        for object in [run.service, namespace] {
            if let Some(notes) = self.misspelt.get(object) {
                report.notes.extend_from_slice(notes);
            }
        }
    }
}

/// Shows masked addresses as the files have them.
fn restore_addresses(report: &mut SliceReport, stored: &mut Value) {
    let endpoints = stored.get_mut("endpoints").and_then(Value::as_array_mut);
    let stored = endpoints.into_iter().flatten().filter_map(|endpoint| {
        match endpoint.pointer_mut("/addresses/0") {
            Some(Value::String(address)) => Some(address),
            _ => None,
        }
    });
    let shown = report.endpoints.iter_mut().map(|it| &mut it.address);
    for address in stored.chain(shown) {
        address.truncate(written_address(address).len());
    }
}
