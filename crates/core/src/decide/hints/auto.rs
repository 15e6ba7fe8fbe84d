//! The Auto heuristic for one slice, planned around the hints of its siblings.

use std::cell::OnceCell;

use super::{Ground, elsewhere};
use crate::decide::endpoint_set::{Backend, Member};
use crate::decide::ports::PortGroup;
use crate::planner::allocation::{Behind, Needs, Shortfall};
use crate::planner::auto::Origin;
use crate::planner::evaluation::{BelowMinimum, Evaluation};
use crate::planner::heuristic::Heuristic;
use crate::planner::plan::{self, Endpoint, Fixed, Planner};
use crate::planner::reason::Reason;
use crate::planner::zone_set::ZoneSet;

/// The hinted zone of each member; `None` if a sibling hints the member for a zone without capacity.
type MemberHints = Vec<Option<u16>>;

/// Plans hints for the request's slice.
///
/// A request can't change siblings, so the options are, in order:
///
/// 1. Plan around the siblings' hints.
/// 2. Use this slice's part of a plan for all slices, if that is safe now (for example, a sibling still lacks hints).
/// 3. Give no hints. kube-proxy then uses all endpoints until the siblings are written.
///
/// So writing a slice with a ready endpoint never exceeds the ceiling on any of its ports. A slice without ready
/// endpoints has no such control: the siblings' hints stay in effect.
///
/// # Errors
/// Why the request's slice gets no hints.
pub(super) fn plan(ground: &Ground<'_>) -> Result<MemberHints, Reason> {
    let problem = Problem {
        ground,
        by_parts: OnceCell::new(),
    };
    problem.plan()
}

/// Whether a plan can change a member's hint.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Role {
    /// Give it any hint.
    Free,
    /// A sibling hints the member for this zone; `None` for a zone without capacity.
    Fixed(Option<u16>),
}

struct Problem<'a> {
    ground: &'a Ground<'a>,
    /// The plan for all by parts, once it has been asked for; nothing inside where there is none.
    by_parts: OnceCell<Option<MemberHints>>,
}

impl Problem<'_> {
    fn plan(&self) -> Result<MemberHints, Reason> {
        let whole = if self.ground.ports.is_empty() {
            None
        } else {
            self.check_minima()?;
            Some(self.solve_all()?)
        };
        if !self.is_unclear() {
            let members = self.ground.set.members().iter();
            let roles: Vec<Role> = members.map(|member| self.role(member)).collect();
            let fits = |hints: &MemberHints| {
                self.short_port(self.ground.own_ports(), hints).is_none()
                    && (!self.ground.set.has_twins() || self.is_safe_now(hints))
            };
            if let Some(hints) = self.solve(&roles, fits)? {
                return Ok(hints);
            }
        }
        let whole = whole.map_or_else(|| self.solve_all(), Ok)?;
        if self.is_safe_now(&whole) {
            return Ok(whole);
        }
        Err(self.ground.siblings_out_of_step())
    }

    /// Checks that all endpoints together can meet the zone minima. Planning by parts misses this if parts are empty.
    fn check_minima(&self) -> Result<(), Reason> {
        let of = |endpoints: usize| {
            let endpoints = u32::try_from(endpoints).unwrap_or(u32::MAX);
            let Ground { zones, rules, .. } = self.ground;
            Needs::new(&zones.weights, endpoints, rules.threshold).err()
        };
        let Some(all) = of(self.ground.origins.len()) else {
            return Ok(());
        };
        let behind = |group: &PortGroup<'_>| {
            let endpoints = self.ground.set.behind(group).len();
            let shortfall = of(endpoints).filter(|_| endpoints > 0)?;
            Some((shortfall, Behind::Port(group.name().into())))
        };
        let of_port = self.ground.ports.iter().find_map(behind);
        let (shortfall, behind) = of_port.unwrap_or((all, Behind::SomePort));
        Err(Reason::Shortfall(Shortfall {
            behind,
            ..shortfall
        }))
    }

    fn role(&self, member: &Member<'_>) -> Role {
        match elsewhere(member).map(|copy| copy.hints.zones()) {
            Some([zone]) => Role::Fixed(self.ground.zones.number(*zone)),
            _ => Role::Free,
        }
    }

    /// The zone that a member is hinted for now, where it is one with capacity.
    fn hint_now(&self, member: &Member<'_>) -> Option<u16> {
        match member.record.hints.zones() {
            [zone] => self.ground.zones.number(*zone),
            _ => None,
        }
    }

    /// Whether another slice has hints behind the same ports that heuristic Auto does not give: what they do to load is
    /// not worked out here.
    fn is_unclear(&self) -> bool {
        let members = self.ground.set.members();
        let mut behind = self.ground.behind(self.ground.own_ports());
        behind.any(|(_, backends)| backends.iter().any(|b| is_foreign(&members[b.member])))
    }

    /// The best plan if every hint can change. It must also meet the minima behind each port.
    fn solve_all(&self) -> Result<MemberHints, Reason> {
        if let Some(hints) = self.by_parts() {
            return Ok(hints.clone());
        }
        let mut refused = None;
        let fits = |hints: &MemberHints| {
            let short = self.short_port(self.ground.ports.iter(), hints);
            let fits = short.is_none();
            refused = refused.take().or(short);
            fits
        };
        let solved = self.solve(&vec![Role::Free; self.ground.origins.len()], fits)?;
        solved.ok_or_else(|| refused.expect("minima that fit can be had when no hint is fixed"))
    }

    /// The best plan that respects `roles`, stays under the ceiling and passes `fits`.
    ///
    /// If ports are uneven, each part (the slices with the same ports) is planned separately when possible. The ceiling
    /// then holds behind every port, and no part waits for another.
    fn solve(
        &self,
        roles: &[Role],
        mut fits: impl FnMut(&MemberHints) -> bool,
    ) -> Result<Option<MemberHints>, Reason> {
        if self.by_parts().is_some() {
            return Ok(self.plan_parts(roles).filter(&mut fits));
        }
        let all: Vec<usize> = (0..roles.len()).collect();
        self.plan_together(&all, roles, fits)
            .map_err(Reason::Shortfall)
    }

    /// A plan for all slices in which each part meets the minima on its own, if one exists.
    fn by_parts(&self) -> Option<&MemberHints> {
        let plan = || {
            if self.ground.ports.is_empty() {
                return None;
            }
            let all_free = vec![Role::Free; self.ground.origins.len()];
            self.plan_parts(&all_free).filter(|hints| {
                let all_planned = hints.iter().all(Option::is_some);
                all_planned && self.short_port(self.ground.ports.iter(), hints).is_none()
            })
        };
        self.by_parts.get_or_init(plan).as_ref()
    }

    /// Returns `None` if the part with the request's slice has no plan.
    fn plan_parts(&self, roles: &[Role]) -> Option<MemberHints> {
        let stored = |role: &Role| match role {
            Role::Fixed(zone) => *zone,
            Role::Free => None,
        };
        let mut hints: MemberHints = roles.iter().map(stored).collect();
        for part in self.ground.parts().values() {
            // What nobody can change now is not judged by itself.
            if part.iter().all(|&member| roles[member] != Role::Free) {
                continue;
            }
            let in_request = |&member: &usize| self.ground.set.members()[member].in_request;
            let planned = self.plan_together(part, roles, |_| true);
            if let Some(planned) = planned.ok().flatten() {
                for (&member, hint) in part.iter().zip(planned) {
                    hints[member] = hint;
                }
            } else if part.iter().any(in_request) {
                return None;
            }
        }
        Some(hints)
    }

    /// The best plan for `members` that passes `fits`.
    fn plan_together(
        &self,
        members: &[usize],
        roles: &[Role],
        fits: impl FnMut(&MemberHints) -> bool,
    ) -> Result<Option<MemberHints>, Shortfall> {
        let weights = &self.ground.zones.weights;
        let mut fixed = Fixed::none(weights.len());
        let mut free = Vec::with_capacity(members.len());
        for &member in members {
            let origin = self.ground.origins[member];
            match roles[member] {
                Role::Fixed(zone) => fixed.add(origin, zone),
                Role::Free => {
                    let hint = self.hint_now(&self.ground.set.members()[member]);
                    free.push(Endpoint { origin, hint });
                }
            }
        }
        let (threshold, keep) = (self.ground.rules.threshold, self.ground.rules.keep);
        let planner = Planner::new(weights, threshold, keep, &free, &fixed)?;
        let hints = |planned: plan::Hints| {
            let mut next = planned.into_iter();
            let hint = |&member: &usize| match roles[member] {
                Role::Fixed(zone) => zone,
                Role::Free => next.next(),
            };
            members.iter().map(hint).collect()
        };
        Ok(planner.plans().map(hints).find(fits))
    }

    /// Reports the first port on which a zone is below its minimum.
    fn short_port<'g>(
        &self,
        ports: impl IntoIterator<Item = &'g PortGroup<'g>>,
        hints: &[Option<u16>],
    ) -> Option<Reason> {
        ports.into_iter().find_map(|group| {
            let BelowMinimum {
                zone,
                hinted,
                minimum,
            } = self.below_minimum(self.ground.set.behind(group), hints)?;
            Some(Reason::PortBelowMinimum {
                port: group.name().into(),
                zone: self.ground.zones.name(zone),
                hinted,
                minimum,
            })
        })
    }

    fn below_minimum(
        &self,
        backends: Vec<Backend<'_>>,
        hints: &[Option<u16>],
    ) -> Option<BelowMinimum> {
        let hint = |backend: Backend<'_>| {
            let member = backend.member;
            (self.ground.origins[member], hints[member].into())
        };
        let hints: Vec<(Origin, ZoneSet)> = backends.into_iter().map(hint).collect();
        let evaluation = Evaluation::of(&self.ground.zones.weights, hints);
        evaluation.below_minimum(self.ground.rules.threshold).next()
    }

    /// Whether the ceiling holds if only the request's slice gets `hints`.
    fn is_safe_now(&self, hints: &[Option<u16>]) -> bool {
        let hints: Vec<ZoneSet> = hints.iter().copied().map(ZoneSet::from).collect();
        self.ground.is_safe_now(&hints, Heuristic::Auto)
    }
}

/// Whether another slice has it, with hints that heuristic Auto does not give.
fn is_foreign(member: &Member<'_>) -> bool {
    elsewhere(member).is_some_and(|copy| copy.hints.zones().len() > 1)
}
