//! What can happen in a random scene.

use super::super::world::{TICKS_IN_WINDOW, World};
use super::scene::Scene;
use crate::builders::node;
use crate::dice::Dice;

/// The windows after most events. The loop needs five to learn weights.
const AFTERMATH: usize = 7;

#[derive(Debug)]
pub enum Event {
    /// Its replacement takes three minutes.
    LostPod,
    MovedPod {
        to: char,
    },
    /// A third of the pods go.
    ScaleIn,
    Rollout {
        counts_old_pods: bool,
    },
    NodesJoin {
        zone: char,
        count: usize,
    },
    Dark(Outage),
    /// The pods stay Ready.
    PodsBreak {
        zone: char,
        clients: Clients,
    },
    NewLeader,
    SamplesStop {
        minutes: usize,
    },
    SamplesReturn,
    ClientsMove(Vec<u32>),
    TrafficTimes(f64),
}

#[derive(Debug, Clone, Copy)]
pub struct Outage {
    zone: char,
    /// Whether one node and a quarter of the zone's clients survive.
    is_partial: bool,
    clients: Clients,
    /// The seconds from NotReady nodes until their last pod is unready.
    marking: usize,
    returns: bool,
}

/// What the clients in a failing zone do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Clients {
    Stay,
    Stop,
    /// The other zones take over their traffic.
    Move,
}

impl Event {
    pub fn draw_clients(dice: &mut Dice, zones: usize) -> Vec<u32> {
        (0..zones).map(|_| dice.pick(&[1, 2, 3, 4, 8])).collect()
    }

    /// Up to three events. Some come just after a change of leader, or while samples are missing.
    pub fn draw_some(dice: &mut Dice, zones: usize) -> Vec<Self> {
        let mut events = Vec::new();
        for _ in 0..=dice.below(3) {
            let lacks_samples = dice.one_in(6);
            if lacks_samples {
                events.push(Self::SamplesStop {
                    minutes: dice.pick(&[1, 8]),
                });
            }
            if dice.one_in(6) {
                events.push(Self::NewLeader);
            }
            let event = Self::draw(dice, zones);
            let lasts = matches!(
                event,
                Self::PodsBreak { .. } | Self::Dark(Outage { returns: false, .. })
            );
            events.push(event);
            if lasts {
                break;
            }
            if lacks_samples {
                events.push(Self::SamplesReturn);
            }
        }
        events
    }

    fn draw(dice: &mut Dice, zones: usize) -> Self {
        let zone = dice.pick(&['a', 'b', 'c'][..zones]);
        match dice.below(11) {
            0 | 1 => Self::LostPod,
            2 => Self::MovedPod { to: zone },
            3 => Self::ScaleIn,
            4 => Self::Rollout {
                counts_old_pods: dice.one_in(2),
            },
            5 => Self::NodesJoin {
                zone,
                count: dice.pick(&[2, 4, 8]),
            },
            6 | 7 => Self::Dark(Outage {
                zone,
                is_partial: dice.one_in(3),
                clients: dice.pick(&[Clients::Stop, Clients::Move]),
                marking: 10 * dice.below(7),
                returns: dice.one_in(2),
            }),
            8 => Self::PodsBreak {
                zone,
                clients: dice.pick(&[Clients::Stay, Clients::Stop, Clients::Move]),
            },
            9 => Self::ClientsMove(Self::draw_clients(dice, zones)),
            _ => Self::TrafficTimes(dice.pick(&[0.5, 1.3, 2.0])),
        }
    }

    #[rustfmt::skip]
    pub fn add_to(&self, scene: Scene) -> Scene {
        match *self {
            Self::LostPod => scene.phase("a lost pod").then(end_a_pod)
                .then(|it| it.workload.start_up += 3 * TICKS_IN_WINDOW).wait(AFTERMATH)
                .then(|it| it.workload.start_up -= 3 * TICKS_IN_WINDOW),
            Self::MovedPod { to } => scene.phase("a moved pod").then(end_a_pod)
                .then(move |it| it.start_pod(to, format!("{to}-1"))).wait(AFTERMATH),
            Self::ScaleIn => scene.phase("a scale-in").then(|it| it.workload.replicas -= it.workload.replicas / 3).wait(AFTERMATH),
            Self::Rollout { counts_old_pods } => scene.phase("a rollout")
                .then(move |it| it.workload.counts_old_pods = counts_old_pods).rollout().wait(AFTERMATH),
            Self::NodesJoin { zone, count } => scene.phase("nodes join").then(move |it| add_nodes(it, zone, count)).wait(AFTERMATH),
            Self::Dark(outage) => outage.add_to(scene),
            Self::PodsBreak { zone, clients } => scene.phase("broken pods").pods_in(zone, |it| it.is_broken = true)
                .then(move |it| clients.react(it, zone, 1.0)).wait(2 * AFTERMATH),
            Self::NewLeader => scene.phase("a new leader").new_leader().seconds(90),
            Self::SamplesStop { minutes } => scene.phase("at rest").then(|it| it.is_sampled = false).wait(minutes),
            Self::SamplesReturn => scene.phase("samples return").then(|it| it.is_sampled = true).wait(3),
            Self::ClientsMove(ref shares) => scene.phase("clients move").clients(shares).wait(AFTERMATH),
            Self::TrafficTimes(factor) => scene.phase("traffic changes").traffic_times(factor).wait(AFTERMATH),
        }
    }
}

impl Outage {
    /// It ends before Kubernetes would evict the pods, five minutes after their nodes turned NotReady.
    #[rustfmt::skip]
    fn add_to(self, scene: Scene) -> Scene {
        let Self { zone, is_partial, clients, marking, returns } = self;
        let is_dark = move |node: &str| node.starts_with(zone) && !(is_partial && node.ends_with("-0"));
        let share = if is_partial { 0.75 } else { 1.0 };
        let dark = scene.phase("a dark zone").remember_clients()
            .then(move |it| it.cut_off(is_dark)).then(move |it| clients.react(it, zone, share))
            .seconds(40).then(World::mark_dark_nodes)
            .seconds(marking / 2).then(|it| it.mark_dark_pods(|pod| pod.number.is_multiple_of(2)))
            .seconds(marking / 2).then(|it| it.mark_dark_pods(|_| true)).wait(4);
        if !returns {
            return dark;
        }
        dark.phase("a zone returns").then(World::reconnect).seconds(30).clients_return().wait(AFTERMATH)
    }
}

impl Clients {
    /// `share` is the part of the zone's clients that the failure hits.
    fn react(self, world: &mut World, zone: char, share: f64) {
        if self == Self::Stay {
            return;
        }
        let index = ('a'..zone).count();
        let hit = share * world.demand[index];
        let others = world.demand.iter().sum::<f64>() - world.demand[index];
        for (other, demand) in world.demand.iter_mut().enumerate() {
            if other == index {
                *demand -= hit;
            } else if self == Self::Move {
                *demand *= 1.0 + hit / others;
            }
        }
    }
}

fn end_a_pod(world: &mut World) {
    let index = world.dice.below(world.pods.len());
    world.pods[index].terminate();
}

fn add_nodes(world: &mut World, zone: char, count: usize) {
    for _ in 0..count {
        let name = format!("{zone}-{}", world.scene.nodes.len());
        world.scene.nodes.push(node(name, zone, 8));
    }
}
