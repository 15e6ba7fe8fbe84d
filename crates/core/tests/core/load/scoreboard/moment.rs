//! What happened in each tick of a play, so that routers can be compared tick by tick.

use super::super::world::{NodeState, Pod, World};

/// Less traffic than this is a rounding error.
const ROUNDING: f64 = 1e-9;

#[derive(Default)]
pub struct Recording {
    pub phase: &'static str,
    pub moments: Vec<Moment>,
}

#[expect(clippy::struct_excessive_bools, reason = "they are independent facts")]
pub struct Moment {
    pub phase: &'static str,
    /// The time in a trace.
    pub second: i64,
    pub demand: Vec<f64>,
    /// Shares of all traffic.
    pub in_zone: f64,
    pub lost: f64,
    /// The cores that the busiest pod wants.
    pub busiest: f64,
    pub full_pods: usize,
    pub broken_pods: usize,
    /// Those that are ready and not broken.
    pub working_pods: usize,
    pub loans: Vec<Loan>,
    pub is_sampled: bool,
    pub is_frozen: bool,
    pub has_hints: bool,
    /// Whether the hints differ from those of `PreferSameZone`.
    pub has_other_hints: bool,
    /// How often the leader has stored weights so far.
    pub writes: usize,
}

/// A pod gets traffic from another zone.
pub struct Loan {
    pod: usize,
    zone: char,
    pub health: Health,
    /// The pod's health when that traffic began.
    pub first_health: Health,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Health {
    Working,
    /// It does no work, but its node is up.
    Broken,
    OnDarkNode,
    OnNotReadyNode,
}

impl Health {
    fn of(pod: &Pod) -> Self {
        match pod.node_state {
            NodeState::Up if pod.is_broken => Self::Broken,
            NodeState::Up => Self::Working,
            NodeState::Dark => Self::OnDarkNode,
            NodeState::NotReady => Self::OnNotReadyNode,
        }
    }
}

impl Moment {
    pub fn loses_requests(&self) -> bool {
        self.lost > ROUNDING
    }

    pub fn is_harmless(&self) -> bool {
        self.full_pods == 0 && !self.loses_requests()
    }
}

impl Recording {
    pub fn add(&mut self, world: &World) {
        let count = |counts: fn(&Pod) -> bool| world.pods.iter().filter(|it| counts(it)).count();
        let usages = world.pods.iter().filter_map(|pod| pod.usages.last());
        self.moments.push(Moment {
            phase: self.phase,
            second: world.now.as_second() - crate::now().as_second(),
            demand: world.present_demand(),
            in_zone: world.open_share(|pod, zone| pod.zone == zone),
            lost: world.open_share(|pod, _| pod.is_broken),
            busiest: usages.map(|usage| usage.wanted).fold(0.0, f64::max),
            full_pods: count(Pod::is_full),
            broken_pods: count(|pod| pod.is_broken),
            working_pods: count(|pod| pod.is_ready && !pod.is_broken),
            loans: self.loans(world),
            is_sampled: world.is_sampled,
            is_frozen: world.is_frozen(),
            has_hints: count(|pod| pod.is_ready && pod.hints.is_empty()) == 0,
            has_other_hints: count(|pod| pod.is_ready && pod.hints != [pod.zone]) > 0,
            writes: world.writes,
        });
    }

    fn loans(&self, world: &World) -> Vec<Loan> {
        let before = self.moments.last().map_or(&[][..], |last| &last.loans);
        let mut loans = Vec::new();
        for pod in &world.pods {
            let health = Health::of(pod);
            for (zone, traffic) in ('a'..='z').zip(&pod.traffic) {
                if zone == pod.zone || *traffic < ROUNDING {
                    continue;
                }
                let mut first_health = health;
                if health != Health::Working
                    && let Some(loan) = before
                        .iter()
                        .find(|it| it.pod == pod.number && it.zone == zone)
                {
                    first_health = loan.first_health;
                }
                loans.push(Loan {
                    pod: pod.number,
                    zone,
                    health,
                    first_health,
                });
            }
        }
        loans
    }
}
