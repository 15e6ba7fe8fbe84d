//! What can happen in a random scene.

use std::f64::consts::TAU;

use super::super::world::{TICKS_IN_WINDOW, World, float};
use super::scene::Scene;
use crate::builders::node;
use crate::dice::Dice;

/// The windows after most events. The loop needs five to learn weights.
const AFTERMATH: usize = 7;

/// In a day, the traffic rises and falls by this share of its mean.
pub const DAILY_SWING: f64 = 0.6;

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
        /// Whether clients from all zones move to them.
        take_clients: bool,
    },
    /// Half of a zone's nodes are drained and deleted. Their clients stop, or move to other zones.
    NodesLeave {
        zone: char,
        clients: Clients,
    },
    /// A kubelet posts `Ready=False` while its pods serve. That ends before they would be evicted.
    NodeSaysNotReady {
        zone: char,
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
    /// Within 24 hours, the traffic rises to 160 %, falls to 40 % and returns. It is never drawn.
    Day,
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
        match dice.below(15) {
            0 | 1 => Self::LostPod,
            2 => Self::MovedPod { to: zone },
            3 => Self::ScaleIn,
            4 => Self::Rollout {
                counts_old_pods: dice.one_in(2),
            },
            5 => Self::NodesJoin {
                zone,
                count: dice.pick(&[2, 4, 8]),
                take_clients: dice.one_in(2),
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
            10 | 11 => Self::NodesLeave {
                zone,
                clients: dice.pick(&[Clients::Stop, Clients::Move, Clients::Move]),
            },
            12 => Self::NodeSaysNotReady { zone },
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
                .then(move |it| it.start_pod(to, format!("{to}-0"))).wait(AFTERMATH),
            Self::ScaleIn => scene.phase("a scale-in").then(|it| it.workload.replicas -= it.workload.replicas / 3).wait(AFTERMATH),
            Self::Rollout { counts_old_pods } => scene.phase("a rollout")
                .then(move |it| it.workload.counts_old_pods = counts_old_pods).rollout().wait(AFTERMATH),
            Self::NodesJoin { zone, count, take_clients: false } => scene.phase("nodes join")
                .then(move |it| add_nodes(it, zone, count)).wait(AFTERMATH),
            Self::NodesJoin { zone, count, take_clients: true } => scene.phase("nodes join and take clients")
                .then(move |it| add_nodes(it, zone, count)).seconds(30).then(move |it| fill_nodes(it, zone, count)).wait(AFTERMATH),
            Self::NodesLeave { zone, clients } => scene.phase("nodes leave with their clients")
                .then(move |it| drain_half(it, zone, clients)).seconds(30)
                .then(|it| it.scene.nodes.retain(|node| node["spec"]["unschedulable"] != true)).wait(AFTERMATH),
            Self::NodeSaysNotReady { zone } => scene.phase("a node is not Ready, but its pods serve")
                .then(move |it| it.post_ready(&format!("{zone}-0"), "False")).wait(4)
                .then(move |it| it.post_ready(&format!("{zone}-0"), "True")).wait(3),
            Self::Dark(outage) => outage.add_to(scene),
            Self::PodsBreak { zone, clients } => scene.phase("broken pods").pods_in(zone, |it| it.is_broken = true)
                .then(move |it| clients.react(it, zone, 1.0)).wait(2 * AFTERMATH),
            Self::NewLeader => scene.phase("a new leader").new_leader().seconds(90),
            Self::SamplesStop { minutes } => scene.phase("at rest").then(|it| it.is_sampled = false).wait(minutes),
            Self::SamplesReturn => scene.phase("samples return").then(|it| it.is_sampled = true).wait(3),
            Self::ClientsMove(ref shares) => scene.phase("clients move").clients(shares).wait(AFTERMATH),
            Self::TrafficTimes(factor) => scene.phase("traffic changes").traffic_times(factor).wait(AFTERMATH),
            Self::Day => add_day(scene.phase("a day")),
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

fn add_day(mut scene: Scene) -> Scene {
    let minutes = 24 * 60;
    let level = |minute| 1.0 + DAILY_SWING * (TAU * float(minute) / float(minutes)).sin();
    for minute in 0..minutes {
        let factor = level(minute + 1) / level(minute);
        scene = scene.traffic_times(factor).wait(1);
    }
    scene
}

fn end_a_pod(world: &mut World) {
    let index = world.dice.below(world.pods.len());
    world.pods[index].terminate();
}

fn add_nodes(world: &mut World, zone: char, count: usize) {
    for number in 1..=count {
        let name = format!("{zone}-{}-{number}", world.now.as_second());
        world.scene.nodes.push(node(name, zone, 8));
    }
}

/// So many new nodes take their share of the clients.
fn fill_nodes(world: &mut World, zone: char, count: usize) {
    let share = float(count) / float(world.scene.nodes.len());
    let moved = share * world.demand.iter().sum::<f64>();
    for demand in &mut world.demand {
        *demand *= 1.0 - share;
    }
    world.demand[('a'..zone).count()] += moved;
}

/// The zone's first node stays, because other events name it.
fn drain_half(world: &mut World, zone: char, clients: Clients) {
    let nodes = world.scene.nodes.iter();
    let names = nodes.filter_map(|node| node["metadata"]["name"].as_str());
    let names: Vec<String> = names
        .filter(|name| name.starts_with(zone))
        .map(String::from)
        .collect();
    let count = names.len() / 2;
    for name in names.iter().skip(1).take(count) {
        world.drain(name);
    }
    clients.react(world, zone, float(count) / float(names.len()));
}
