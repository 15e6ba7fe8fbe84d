//! Selects which endpoints serve each zone. The number of endpoints per zone is already chosen.
//!
//! This is bin packing. An endpoint is a bin, and the ceiling is its size. An item is the load that a zone puts on one
//! endpoint; the items of a zone must go into different bins. The packer places the zones with the largest items first,
//! prefers the least loaded endpoints, and backtracks at a dead end.

use std::ops::Range;

use super::super::counts::ROUNDING;
use super::choice::{Choice, Choices, NamedBy};
use super::population::{Group, Population, UNCOUNTED, ZoneMask, merge};

/// The step limit for one packing attempt.
const MAX_STEPS: u32 = 200;

/// Finds packings for one set of zones and ready endpoints, within a budget of steps.
pub(super) struct Packer<'a> {
    input: &'a Population,
    pub(super) expansions_left: u32,
    /// Whether an attempt ran out of steps and so may have missed a packing.
    pub(super) gave_up: bool,
    lists: Lists,
}

/// The lists of an [`Attempt`]. Most attempts fail in less time than an allocation takes, so all
/// use the same lists.
#[derive(Default)]
struct Lists {
    order: Vec<usize>,
    bins: Vec<Bins>,
    usable: Vec<usize>,
}

impl<'a> Packer<'a> {
    pub(super) fn new(input: &'a Population, budget: u32) -> Self {
        Self {
            input,
            expansions_left: budget,
            gave_up: false,
            lists: Lists::default(),
        }
    }

    /// Hints every free endpoint (one whose hints may change) without exceeding the ceiling. Returns `None` if it finds
    /// no such packing within the step limit.
    pub(super) fn pack(&mut self, choices: &Choices) -> Option<Vec<Group>> {
        // Even a combination that the bound rules out costs a step, so that the budget ends every search.
        self.expansions_left = self.expansions_left.checked_sub(1)?;
        if !self.could_fit(choices) {
            return None;
        }

        let max_steps = MAX_STEPS.min(self.expansions_left);
        let mut attempt = Attempt::new(self.input, choices, max_steps, &mut self.lists);
        let packed = attempt.start() && attempt.place_from(0);
        self.expansions_left -= max_steps - attempt.steps;
        if packed {
            return Some(attempt.packed());
        }

        // With steps left, the attempt has tried every packing. Without, one may still exist.
        if attempt.steps == 0 {
            self.gave_up = true;
        }
        None
    }

    /// Rules out packings by a lower bound on the number of bins.
    ///
    /// For example, two items larger than half a bin need two bins. In general, an item scores one point for each full
    /// `1 / (k + 1)` of a bin. A bin is never quite full, so it holds at most `k` points. (Dual feasible functions;
    /// Fekete and Schepers, New classes of fast lower bounds for bin packing problems, 2001.)
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
    fn could_fit(&self, choices: &Choices) -> bool {
        let zones = || choices[..self.input.zones].iter();
        // A shared zone has an item in every bin, so it only makes the bins smaller.
        let shared = zones().filter(|choice| choice.naming.is_shared());
        let taken: f64 = shared.map(|choice| choice.part).sum();
        // Enlarge the bin slightly, so that rounding never rejects a valid packing.
        let bin = self.input.ceiling.limit() - taken + ROUNDING;

        // Each `k` gives a valid bound by itself. Stopping at 4 only leaves more combinations for the packer to try.
        (1..=4_u32).all(|k| {
            let points_per_load = f64::from(k + 1) / bin;
            let others = zones().filter(|choice| !choice.naming.is_shared());
            let points = others.map(|choice| {
                let per_item = (choice.part * points_per_load) as u32;
                u64::from(per_item) * u64::from(choice.served_by)
            });
            points.sum::<u64>() <= u64::from(k) * u64::from(self.input.endpoints)
        })
    }
}

/// A packing in progress.
struct Attempt<'a> {
    input: &'a Population,
    choices: &'a Choices,
    /// Zones that all endpoints serve.
    shared: ZoneMask,
    /// The other zones, largest items first.
    order: &'a [usize],
    /// The free endpoints. Placing items appends groups, so backtracking only has to truncate the list.
    bins: &'a mut Vec<Bins>,
    /// A stack of indices into `bins`: the candidates for each zone in progress.
    usable: &'a mut Vec<usize>,
    /// How many steps are left.
    steps: u32,
}

/// Endpoints that are interchangeable so far.
#[derive(Clone, Copy)]
struct Bins {
    group: Group,
    /// The load of each of these endpoints; 1 is the average load.
    load: f64,
}

/// How many more endpoints a zone needs.
#[derive(Clone, Copy)]
struct MissingEndpoints {
    own: u32,
    foreign: u32,
}

impl<'a> Attempt<'a> {
    fn new(input: &'a Population, choices: &'a Choices, steps: u32, lists: &'a mut Lists) -> Self {
        let Lists {
            order,
            bins,
            usable,
        } = lists;
        order.clear();
        bins.clear();
        usable.clear();

        let is_shared = |&zone: &usize| choices[zone].naming.is_shared();
        order.extend((0..input.zones).filter(|zone| !is_shared(zone)));
        order.sort_by(|&a, &b| choices[b].part.total_cmp(&choices[a].part));
        Self {
            input,
            choices,
            shared: ZoneMask::all((0..input.zones).filter(is_shared)),
            order,
            bins,
            usable,
            steps,
        }
    }

    /// Places the items that leave no choice, and returns whether they fit. A shared zone has an item in every bin. A
    /// zone that uses all of its own endpoints has an item in each of those.
    fn start(&mut self) -> bool {
        let shared = self.shared.zones();
        let named_by_all = shared.filter(|&zone| self.choices[zone].naming == NamedBy::All);
        let named_by_all = ZoneMask::all(named_by_all);

        for home in 0..=UNCOUNTED {
            let count = self.input.free[home];
            if count == 0 {
                continue;
            }
            let mut mask = named_by_all;
            if self.order.contains(&home) && self.uses_all_own(home) {
                mask = mask.with(ZoneMask::one(home));
            }
            self.bins.push(Bins {
                group: Group { home, mask, count },
                load: self.load(mask),
            });
        }

        // Fixed endpoints get no further item, but their load depends on the choices too.
        let free = self.bins.iter().map(|bins| bins.group);
        let mut all = free.chain(self.input.fixed.iter().copied());
        all.all(|group| self.allows(self.load(group.mask), group.mask))
    }

    fn uses_all_own(&self, zone: usize) -> bool {
        self.choices[zone].own == self.input.free[zone]
    }

    /// Places the zones of `order[next..]`. Returns whether they fit.
    fn place_from(&mut self, next: usize) -> bool {
        let Some(&zone) = self.order.get(next) else {
            return self.all_can_name_a_zone();
        };
        if !self.order[next..].iter().all(|&zone| self.still_fits(zone)) {
            return false;
        }

        let demand = self.demand(zone);
        let first = self.usable.len();
        self.find_usable(zone, demand);
        let placed = self.distribute(next, first..self.usable.len(), demand);
        self.usable.truncate(first);
        placed
    }

    /// The items of a zone that [`Self::start`] has not placed.
    fn demand(&self, zone: usize) -> MissingEndpoints {
        let Choice { own, foreign, .. } = self.choices[zone];
        let is_placed = self.uses_all_own(zone);
        MissingEndpoints {
            own: if is_placed { 0 } else { own },
            foreign,
        }
    }

    /// Whether a zone's items still fit, ignoring the other unplaced zones. This detects dead ends early.
    fn still_fits(&self, zone: usize) -> bool {
        let part = self.choices[zone].part;
        // This test may only err on the generous side. `find_usable` makes the exact one.
        let max = self.input.ceiling.limit() * (1.0 + ROUNDING);
        let mut left = self.demand(zone);
        for bins in &*self.bins {
            if bins.load + part <= max {
                let is_own = bins.group.home == zone;
                let taken = left.of(is_own).min(bins.group.count);
                left = left.minus(is_own, taken);
            }
        }
        left.own + left.foreign == 0
    }

    /// Lists the bins that can hold a zone's item, least loaded first. This order leaves the most space for other
    /// zones.
    fn find_usable(&mut self, zone: usize, demand: MissingEndpoints) {
        let first = self.usable.len();
        for (index, bins) in self.bins.iter().enumerate() {
            let wants = demand.of(bins.group.home == zone);
            let load = bins.load + self.choices[zone].part;
            let mask = bins.group.mask.with(ZoneMask::one(zone));
            if wants > 0 && bins.group.count > 0 && self.allows(load, mask) {
                self.usable.push(index);
            }
        }

        let bins = &self.bins;
        self.usable[first..]
            .sort_by(|&a, &b| bins[a].load.total_cmp(&bins[b].load).then(a.cmp(&b)));
    }

    /// Puts one zone's items into the `usable` bins, preferring the first bins, and then places the remaining zones.
    fn distribute(
        &mut self,
        next: usize,
        mut usable: Range<usize>,
        demand: MissingEndpoints,
    ) -> bool {
        // A step is one complete placement of one zone.
        if demand.own + demand.foreign == 0 {
            self.steps = self.steps.saturating_sub(1);
            return self.place_from(next + 1);
        }
        let Some(first) = usable.next().map(|index| self.usable[index]) else {
            return false;
        };

        let zone = self.order[next];
        let is_own = self.bins[first].group.home == zone;
        let wants = demand.of(is_own);
        // The first group must take at least the items that the remaining groups have no space for.
        let min = wants.saturating_sub(self.space(&usable, zone, is_own));
        let max = wants.min(self.bins[first].group.count);

        for taken in (min..=max).rev() {
            let before = self.bins.len();
            self.put(zone, first, taken);
            if self.distribute(next, usable.clone(), demand.minus(is_own, taken)) {
                return true;
            }

            // This is a dead end. Undo `put`, and try with one item less in this group.
            self.bins.truncate(before);
            self.bins[first].group.count += taken;
            if self.steps == 0 {
                return false;
            }
        }
        false
    }

    /// How many of a zone's items the `usable` bins can hold.
    fn space(&self, usable: &Range<usize>, zone: usize, own: bool) -> u32 {
        let bins = self.usable[usable.clone()]
            .iter()
            .map(|&index| self.bins[index].group);
        let bins = bins.filter(|bins| (bins.home == zone) == own);
        bins.map(|bins| bins.count).sum()
    }

    /// Puts one item of `zone` into each of `count` bins from the group at `index`.
    fn put(&mut self, zone: usize, index: usize, count: u32) {
        if count == 0 {
            return;
        }
        // The filled bins differ from the rest of their group, so they become a group of their own.
        let from = &mut self.bins[index];
        from.group.count -= count;
        let mut filled = *from;
        filled.group.count = count;
        filled.group.mask = filled.group.mask.with(ZoneMask::one(zone));
        filled.load += self.choices[zone].part;
        self.bins.push(filled);
    }

    /// Whether every endpoint can get a hint. One endpoint without a hint would make kube-proxy ignore all hints.
    fn all_can_name_a_zone(&self) -> bool {
        let names_none = |bins: &Bins| bins.group.count > 0 && bins.group.mask.is_empty();
        self.nameable().is_some() || !self.bins.iter().any(names_none)
    }

    /// A shared zone that can be added to the hints of all endpoints.
    fn nameable(&self) -> Option<usize> {
        let mut zones = self.shared.zones();
        zones.find(|&zone| self.choices[zone].naming == NamedBy::AllOrNone)
    }

    /// Returns the packing. If an endpoint would have no hint, all endpoints also get a hint for a shared zone.
    fn packed(&self) -> Vec<Group> {
        let groups = self.bins.iter().map(|bins| bins.group);
        let mut groups = merge(groups.filter(|group| group.count > 0).collect());
        if groups.iter().any(|group| group.mask.is_empty())
            && let Some(zone) = self.nameable()
        {
            // The zone uses all endpoints either way, so naming it everywhere changes no load.
            for group in &mut groups {
                group.mask = group.mask.with(ZoneMask::one(zone));
            }
        }
        groups
    }

    /// The approximate load of an endpoint with these hints, including the load from the shared zones.
    fn load(&self, mask: ZoneMask) -> f64 {
        let zones = mask.with(self.shared).zones();
        zones.map(|zone| self.choices[zone].part).sum()
    }

    /// Whether an endpoint with these hints stays under the ceiling. `load` is its approximate load.
    fn allows(&self, load: f64, mask: ZoneMask) -> bool {
        let zones = mask.with(self.shared).zones();
        let served = zones.map(|zone| (self.input.weights[zone], self.choices[zone].served_by));
        self.input.ceiling.allows(load, served)
    }
}

impl MissingEndpoints {
    fn of(self, own: bool) -> u32 {
        if own { self.own } else { self.foreign }
    }

    fn minus(self, own: bool, count: u32) -> Self {
        let mut left = self;
        if own {
            left.own -= count;
        } else {
            left.foreign -= count;
        }
        left
    }
}
