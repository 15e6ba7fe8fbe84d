//! Merges a Service's slices into one list of ready endpoints, and lists the endpoints behind each port.
//!
//! The result does not depend on the order of the slices, or on which of them is being written.

use crate::cluster::metadata::annotations::TopologyMode;
use crate::cluster::records::slice::{HintSet, SliceRecord};
use crate::decide::heuristics::plan_rules::{Naming, PlanRules};
use crate::decide::input::endpoint_set::{Backend, EndpointSet};
use crate::decide::input::ports::{self, PortGroup};
use crate::decide::input::snapshot::Snapshot;
use crate::decide::input::zones::Zones;
use crate::planner::evaluation::Evaluation;
use crate::planner::heuristic::Heuristic;
use crate::planner::reason::Reason;
use crate::planner::zone_set::ZoneSet;

/// Slices that share one plan. A *member* is a ready endpoint, as an index into [`EndpointSet::members`].
pub(in crate::decide) struct Merged<'a> {
    pub snapshot: &'a Snapshot<'a>,
    pub zones: &'a Zones<'a>,
    pub rules: PlanRules,
    pub slices: &'a [&'a SliceRecord],
    pub set: EndpointSet<'a>,
    /// Never empty. kube-proxy balances each port separately.
    pub ports: Vec<Port<'a>>,
}

/// Ports with the same endpoints.
pub(in crate::decide) struct Port<'a> {
    /// `None` if these are all ports of the Service.
    group: Option<PortGroup<'a>>,
    /// Ascending. A member appears once for each number that it has on this port.
    pub members: Vec<usize>,
    /// The ID of the port number, for each of `members`. Empty without a `group`.
    numbers: Vec<usize>,
}

impl<'a> Merged<'a> {
    /// # Errors
    /// [`Reason::TooManyPorts`].
    pub fn new(
        snapshot: &'a Snapshot<'a>,
        zones: &'a Zones<'a>,
        rules: PlanRules,
        slices: &'a [&'a SliceRecord],
    ) -> Result<Self, Reason> {
        let groups = ports::uneven(slices)?;
        let set = EndpointSet::gather_stored(slices, snapshot);
        let port = |group: PortGroup<'a>| {
            let (members, numbers) = set.numbered_behind(&group).unzip();
            Port {
                group: Some(group),
                members,
                numbers,
            }
        };
        let mut ports: Vec<Port<'a>> = groups.into_iter().map(port).collect();
        if ports.is_empty() {
            ports.push(Port {
                group: None,
                members: (0..set.members().len()).collect(),
                numbers: Vec::new(),
            });
        }
        let mut merged = Self {
            snapshot,
            zones,
            rules,
            slices,
            set,
            ports,
        };
        if !rules.requires_names() && merged.says_overlap() && merged.can_name_every_zone() {
            merged.rules.naming = Naming::Wanted;
        }
        Ok(merged)
    }

    /// Whether the Service says `topology-mode: zonewise.dev/Overlap`, which some data planes read like `Auto`.
    fn says_overlap(&self) -> bool {
        let mode = &self.snapshot.annotations().topology_mode;
        matches!(mode, Some((_, TopologyMode::Heuristic(Heuristic::Overlap))))
    }

    /// Whether naming every zone never costs the hints: all zones fit into one, and a name reaches no other port.
    fn can_name_every_zone(&self) -> bool {
        self.zones.weights.len() <= ZoneSet::MAX && !self.has_several_views()
    }

    /// Whether the rule of `own_zone.rs` applies.
    pub fn keeps_own_zones(&self) -> bool {
        self.rules.heuristic == Heuristic::Overlap
            && (self.rules.is_help || self.snapshot.is_exposed())
    }

    /// Only the `members` with these ascending indexes, numbered from 0, for a plan of their own.
    pub fn part(&self, members: &[usize], zones: &'a Zones<'a>, rules: PlanRules) -> Self {
        let port = |port: &Port<'a>| {
            let index = |member: &usize| members.binary_search(member).ok();
            let numbered = port.members.iter().zip(&port.numbers);
            let numbered = numbered.filter(|(member, _)| index(member).is_some());
            Port {
                group: port.group.clone(),
                members: port.members.iter().filter_map(index).collect(),
                numbers: numbered.map(|(_, number)| *number).collect(),
            }
        };
        Self {
            zones,
            rules,
            set: self.set.part(members),
            ports: self.ports.iter().map(port).collect(),
            ..*self
        }
    }

    /// Whether kube-proxy may see other endpoints than the members: on some port, or if it picks an unready duplicate.
    pub fn has_several_views(&self) -> bool {
        let may_be_absent = |backend| self.set.may_be_absent(backend);
        let port = &self.ports[0];
        port.group.is_some() || (self.set.has_duplicates() && port.backends().any(may_be_absent))
    }

    /// Whether the slice with this index has `port`.
    pub fn has_port(&self, slice: usize, port: &Port<'_>) -> bool {
        match &port.group {
            Some(group) => group.number_in(slice).is_some(),
            None => !self.slices[slice].ports.is_empty(),
        }
    }

    /// The ports that carry traffic to the slice with this index, or to its siblings.
    pub fn ports_of(&self, slice: usize) -> impl Iterator<Item = &Port<'a>> {
        let ports = self.ports.iter();
        ports.filter(move |port| !port.members.is_empty() && self.has_port(slice, port))
    }

    /// The stored hint of a backend: that of its best duplicate with a hint. Skips the slice `except`.
    pub fn stored(&self, backend: Backend<'_>, except: Option<usize>) -> &'a HintSet {
        let entries = self.set.usable(backend);
        let entries = entries.filter(|entry| Some(entry.slice) != except);
        let mut hints = entries.map(|entry| &entry.record.hints);
        let hints = hints.find(|hints| !hints.zones().is_empty());
        hints.unwrap_or(&HintSet::Empty)
    }

    /// Evaluates the traffic behind one port. Each item is a member and its hint.
    pub fn evaluate(
        &self,
        hints: impl Iterator<Item = (usize, ZoneSet)> + Clone,
    ) -> Evaluation<'a> {
        let members = self.set.members();
        let by_zone = hints.clone();
        let by_zone =
            by_zone.map(|(member, zones)| (self.zones.origin(members[member].zone), zones));
        let evaluation = Evaluation::of(&self.zones.weights, by_zone);
        let Some(regions) = self.zones.regions() else {
            return evaluation;
        };
        // A region's own average would hide that all of its endpoints are overloaded.
        if self.rules.has_one_ceiling() && !evaluation.meets(self.rules.threshold) {
            return evaluation;
        }
        let by_region = hints.map(|(member, zones)| (members[member].region, zones));
        evaluation.with_regions(regions, by_region)
    }
}

impl<'a> Port<'a> {
    /// `None` if these are all ports of the Service.
    pub fn name(&self) -> Option<&'a str> {
        self.group.as_ref().map(PortGroup::name)
    }

    /// The backend for each of `members`.
    pub fn backends(&self) -> impl Iterator<Item = Backend<'_>> + Clone {
        let members = self.members.iter().enumerate();
        members.map(|(index, &member)| match &self.group {
            Some(group) => Backend::behind(member, group, self.numbers[index]),
            None => Backend::behind_all(member),
        })
    }
}
