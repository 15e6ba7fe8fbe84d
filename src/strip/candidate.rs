//! A slice that zonewise may have written, and what its hints say about their author.

use zonewise_client::removal::{Removal, StoredSlice};
use zonewise_hints::cluster::parse::selector::HashedLabels;
use zonewise_hints::cluster::parse::wire::Wire as _;
use zonewise_hints::cluster::records::service::ServiceRecord;
use zonewise_hints::cluster::records::slice::{Manager, SliceRecord, service_of};
use zonewise_hints::decide::Decision;
use zonewise_hints::decide::input::same_zone::{has_kubernetes_hints, is_hinted_elsewhere};
use zonewise_hints::decide::input::siblings::is_eligible;
use zonewise_hints::planner::reason::Reason;
use zonewise_hints::settings::Settings;
use zonewise_report::has_required_pods;

/// Returns the patch that removes all hints of a slice, or `None` if it has no hints.
fn removal_of(slice: &StoredSlice) -> Option<Removal> {
    // The reason does not appear in the patch, so any will do.
    Removal::of(&Decision::bare(Reason::ModeOff), slice)
}

/// Whether `stored`, the result of `removal`, still has something that it removes.
pub(super) fn is_restored(removal: &Removal, stored: &StoredSlice) -> bool {
    let has_hints = removal.hinted > 0 && removal_of(stored).is_some();
    let has_weights = removal.weights && Removal::of_weights(stored).is_some();
    has_hints || has_weights
}

/// How far the widest hint of a slice reaches.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Reach {
    OwnZone,
    OtherZone,
    /// Kubernetes never hints an endpoint for several zones.
    SeveralZones,
}

impl Reach {
    fn of(slice: &SliceRecord) -> Self {
        if slice.endpoints.iter().any(|it| it.hints.zones().len() > 1) {
            Self::SeveralZones
        } else if slice.endpoints.iter().any(is_hinted_elsewhere) {
            Self::OtherZone
        } else {
            Self::OwnZone
        }
    }
}

/// A slice that zonewise may have written.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Candidate {
    pub namespace: String,
    pub name: String,
    /// `namespace/name`.
    pub service: String,
    pub(super) labels: HashedLabels,
    pub(super) has_kubernetes_hints: bool,
    /// Whether Kubernetes' EndpointSlice controller manages the slice. Its other controllers write no hints.
    pub(super) is_of_controller: bool,
    pub(super) has_required_pods: bool,
    pub(super) reach: Reach,
    /// `None` if the slice has no hints.
    pub(super) hints: Option<Removal>,
    /// `None` if the slice has no stored weights.
    pub(super) weights: Option<Removal>,
}

impl Candidate {
    /// Returns `None` if zonewise never hints the slice.
    pub(super) fn of(slice: &StoredSlice, settings: &Settings) -> Option<Self> {
        let record = SliceRecord::read(slice);
        if !is_eligible(&record, settings) {
            return None;
        }
        let metadata = slice.metadata();
        let text = |text: Option<&str>| text.unwrap_or_default().to_owned();
        Some(Self {
            namespace: text(metadata.and_then(|m| m.namespace.text())),
            name: text(metadata.and_then(|m| m.name.text())),
            service: service_of(slice).unwrap_or_default(),
            has_kubernetes_hints: has_kubernetes_hints(&record),
            is_of_controller: record.manager == Manager::EndpointSliceController,
            has_required_pods: has_required_pods(&record),
            reach: Reach::of(&record),
            labels: record.labels,
            hints: removal_of(slice),
            weights: Removal::of_weights(slice),
        })
    }

    /// Whether Kubernetes writes such hints itself: any for `topology-mode: Auto`, and those for an endpoint's own zone
    /// or node for a `trafficDistribution`.
    pub(super) fn is_asked_by_kubernetes(&self, service: Option<&ServiceRecord>) -> bool {
        let Some(service) = service else {
            return false;
        };
        if !self.is_of_controller {
            return false;
        }
        service.annotations.says_auto()
            || (service.traffic_distribution.is_some() && self.reach == Reach::OwnZone)
    }

    /// `namespace/name`.
    pub(crate) fn full_name(&self) -> String {
        format!("{}/{}", self.namespace, self.name)
    }
}
