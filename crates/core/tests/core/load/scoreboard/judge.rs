//! Judges each tick of a random scene against the two other routers, and names the cause of each miss.
//!
//! A cause that begins with `price` follows from the design.

use super::super::world::{Router, Scrapes, TICKS_IN_WINDOW};
use super::moment::{Health, Moment};
use super::play::WayIn;
use super::random::RandomScene;
use super::scene::Scene;

/// A Service counts as measured from this tick on.
const MEASURED: usize = 5 * TICKS_IN_WINDOW;

/// A plan of the opt-in may give a pod so many times the even load.
const CEILING: f64 = 1.2;

/// The share of its capacity from which a pod can look busy: 90 %, less the noise of a sample.
const BUSY: f64 = 0.85;

/// One tick can be a miss of several kinds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    LostRequests,
    DeadPodGainsZone,
    FilledPod,
    FullInSteadyDemand,
    FullInNewDemand,
    QuietLeavesZone,
}

impl Kind {
    pub fn heading(self) -> &'static str {
        match self {
            Self::LostRequests => "Lost requests, where PreferSameZone does no harm",
            Self::DeadPodGainsZone => "A pod on a NotReady node gains another zone",
            Self::FilledPod => "A full pod, where PreferSameZone does no harm",
            Self::FullInSteadyDemand => {
                "A full pod, where an even load has room: measured, steady demand"
            }
            Self::FullInNewDemand => {
                "A full pod, where an even load has room: new or changed demand"
            }
            Self::QuietLeavesZone => "A quiet Service keeps less in zone than PreferSameZone",
        }
    }
}

pub struct Miss {
    pub kind: Kind,
    pub cause: String,
    pub second: i64,
}

/// One scene under each router.
pub struct Plays {
    pub scene: RandomScene,
    pub zonewise: Vec<Moment>,
    pub no_hints: Vec<Moment>,
    pub same_zone: Vec<Moment>,
}

impl Plays {
    pub fn of(scene: RandomScene, scrapes: Scrapes) -> Self {
        let steps = scene.scene();
        Self::of_steps(scene, &steps, Router::Zonewise, scrapes)
    }

    /// Plays these `steps` of the `scene`. The `router` takes the place of zonewise.
    pub fn of_steps(scene: RandomScene, steps: &Scene, router: Router, scrapes: Scrapes) -> Self {
        let seed = scene.seed;
        Self {
            scene,
            zonewise: steps.record(router, scrapes, seed),
            no_hints: steps.record(Router::NoHints, scrapes, seed),
            same_zone: steps.record(Router::PreferSameZone, scrapes, seed),
        }
    }

    /// Whether one pod could carry all traffic and be quiet, throughout the scene.
    pub fn fits_one_pod(&self) -> bool {
        let most = self.scene.cpu.quiet_cores();
        self.zonewise
            .iter()
            .all(|it| it.demand.iter().sum::<f64>() <= most)
    }

    /// Whether no pod ever needs help under `PreferSameZone`.
    pub fn is_quiet(&self) -> bool {
        self.same_zone.iter().all(|it| self.is_quiet_in(it))
    }

    fn is_quiet_in(&self, moment: &Moment) -> bool {
        moment.busiest <= self.scene.cpu.quiet_cores() && moment.broken_pods == 0
    }

    pub fn misses(&self) -> Vec<Miss> {
        let mut misses = Vec::new();
        // Both say what has held in every tick so far.
        let mut is_steady = true;
        let mut is_quiet = true;
        for (tick, now) in self.zonewise.iter().enumerate() {
            let (even, same_zone) = (&self.no_hints[tick], &self.same_zone[tick]);
            assert_eq!(now.working_pods, same_zone.working_pods, "{:?}", self.scene);
            is_steady &= now.demand == self.zonewise[0].demand;
            is_quiet &= self.is_quiet_in(same_zone);
            let mut miss = |kind, cause: &str| {
                misses.push(Miss {
                    kind,
                    cause: cause.to_owned(),
                    second: now.second,
                });
            };

            if now.loses_requests() && same_zone.is_harmless() {
                miss(Kind::LostRequests, self.cause_of_loss(tick));
            }
            let has_gained = now
                .loans
                .iter()
                .any(|it| it.first_health == Health::OnNotReadyNode);
            if has_gained && now.working_pods > 0 {
                miss(Kind::DeadPodGainsZone, self.cause_of_loss(tick));
            }
            if now.full_pods > 0 && same_zone.is_harmless() {
                miss(Kind::FilledPod, &self.cause_of_full_pod(tick));
            }
            if now.full_pods > 0 && even.is_harmless() {
                let kind = if is_steady && tick >= MEASURED {
                    Kind::FullInSteadyDemand
                } else {
                    Kind::FullInNewDemand
                };
                miss(kind, &self.cause_of_full_pod(tick));
            }
            let keeps_less = now.in_zone < same_zone.in_zone - 0.01;
            if self.scene.way_in == WayIn::SafetyNet && is_steady && is_quiet && keeps_less {
                miss(Kind::QuietLeavesZone, &self.situation(tick));
            }
        }
        misses
    }

    fn cause_of_loss(&self, tick: usize) -> &'static str {
        let now = &self.zonewise[tick];
        let began = |health| now.loans.iter().any(|it| it.first_health == health);
        let is_lent = |health| now.loans.iter().any(|it| it.health == health);
        let has_new_loan = now
            .loans
            .iter()
            .any(|it| it.first_health != Health::Working);
        if has_new_loan && now.is_frozen {
            "lent while capacity is frozen"
        } else if has_new_loan && !now.has_hints {
            "the hints were removed"
        } else if began(Health::OnNotReadyNode) {
            "lent after its node turned NotReady"
        } else if is_lent(Health::OnNotReadyNode) && now.has_hints && !now.is_frozen {
            "still lent on a NotReady node"
        } else if began(Health::OnDarkNode) {
            "lent on a dark node that is still Ready"
        } else if began(Health::Broken) {
            self.cause_of_broken_loan(tick)
        } else if now.loans.iter().any(|it| it.health != Health::Working) {
            "price: lent before it failed"
        } else {
            "a zone uses its own failed pods"
        }
    }

    fn cause_of_broken_loan(&self, tick: usize) -> &'static str {
        let cpu = self.scene.cpu;
        if self.same_zone[tick].busiest >= BUSY * cpu.full_at {
            "price: a broken pod helps busy ones"
        } else if cpu.shows_capacity() {
            "a broken pod is lent, though the others have room"
        } else {
            "a broken pod is lent, and the others' room is unknown"
        }
    }

    fn cause_of_full_pod(&self, tick: usize) -> String {
        let cpu = self.scene.cpu;
        if self.scene.way_in == WayIn::OptIn {
            if !cpu.shows_capacity() {
                return "price: the pods' capacity is unknown".into();
            }
            if self.zonewise[tick].busiest <= CEILING * self.no_hints[tick].busiest {
                return "price: full within the ceiling".into();
            }
        }
        // A pod that stays full counts for the event that filled it.
        let earlier = self.zonewise[..tick].iter().skip(MEASURED).rev();
        self.situation(tick - earlier.take_while(|it| it.full_pods > 0).count())
    }

    fn situation(&self, tick: usize) -> String {
        let now = &self.zonewise[tick];
        if tick < MEASURED {
            "the first five windows".into()
        } else if now.is_sampled {
            now.phase.into()
        } else {
            format!("{}, without samples", now.phase)
        }
    }
}
