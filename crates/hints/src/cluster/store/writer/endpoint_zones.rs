//! Keeps the names of the endpoints' zones, so that a hint can name a zone whose last Node is gone.
//! They come from the slices, so a replica that never saw that Node knows them too.

use std::collections::HashSet;
use std::sync::Arc;

use super::Writer;
use crate::cluster::parse::name_hash::NameHash;
use crate::cluster::store::update::ZoneNames;
use crate::planner::capacity::MAX_ZONES;

impl Writer {
    pub(super) fn note_endpoint_zones(&mut self, zones: &ZoneNames) {
        for zone in zones.iter() {
            if self.endpoint_zones.len() < MAX_ZONES && self.endpoint_zones.insert(zone.into()) {
                self.capacity_is_stale = true;
            }
        }
    }

    /// The zones that have endpoints but no Node. It forgets those that have neither.
    pub(super) fn zones_without_nodes(&mut self) -> Vec<Arc<str>> {
        let with_nodes = self.cluster.node_zones();
        let has_nodes = |zone: &Arc<str>| with_nodes.contains(&NameHash::of(zone));
        // This usual case needs no pass over all endpoints.
        if self.endpoint_zones.iter().all(has_nodes) {
            return Vec::new();
        }

        let mut in_use = HashSet::new();
        for state in self.cluster.tables.services.pin().values() {
            let endpoints = state.slices.iter().flat_map(|slice| &slice.endpoints);
            in_use.extend(endpoints.filter_map(|endpoint| endpoint.zone));
        }
        let zones = &mut self.endpoint_zones;
        zones.retain(|zone| in_use.contains(&NameHash::of(zone)));
        zones.iter().filter(|it| !has_nodes(it)).cloned().collect()
    }
}
