//! Plays a time in which neither the pods nor the clients change. So if a pod becomes full in it,
//! zonewise has filled it.

use zonewise_load::SpreadWait;

use super::super::super::world::{Pod, TICKS_IN_WINDOW, World, float};
use super::super::play::Play;

/// Kubernetes' hints must return if they keep all pods under this share of their limit.
pub const AT_EASE: f64 = 0.7;

/// After so many minutes without a change, a phase ends if no other is to be expected.
const SETTLED_MINUTES: usize = 20;

/// No sample in a measurement began earlier.
const SAMPLED_TICKS: usize = 3 * TICKS_IN_WINDOW;

/// Loads are shares of a pod's limit.
#[derive(Debug, Default)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "they are independent observations"
)]
pub struct Phase {
    /// The fullest pod under Kubernetes' hints.
    pub without_help: f64,
    /// Each pod without any hints. If the pods differ in speed, it is the slowest.
    pub even: f64,
    /// The highest factor on a pod's CPU.
    pub slowest: f64,
    /// Whether the leader said `Watching` just before the phase.
    pub was_watching: bool,
    pub begins_with_help: bool,
    pub rescues: Vec<Rescue>,
    pub begins_full: bool,
    pub full_ticks: usize,
    /// The most ticks in a row with a full pod.
    pub longest_fill: usize,
    /// The minutes in which a pod became full while none was.
    pub fills: Vec<usize>,
    /// The minutes in which the hints changed.
    pub changes: Vec<usize>,
    /// The minutes in which the spread became wider.
    pub setbacks: Vec<usize>,
    /// For how long the loop has had a step ahead of it, at the end.
    pub minutes_without_rest: usize,
    /// Whether the loop says at the end that the pods lack the headroom for a step.
    pub lacks_room: bool,
    pub ends_with_help: bool,
    /// The mean share of the traffic that stayed in its zone.
    pub in_zone: f64,
    pub writes: usize,
}

/// How true the record of a rescue is.
#[derive(Debug)]
pub struct Rescue {
    pub names_a_borrower: bool,
    /// Its figure as a multiple of the truth. `None` without one, or if a pod has just been full.
    pub figure: Option<f64>,
}

impl Rescue {
    /// `None` unless the leader begins one now.
    fn of(world: &mut World) -> Option<Self> {
        if !world.prefers_same_zone() {
            return None;
        }
        let record = world.new_rescue()?;
        let zone: char = record.zone.parse().unwrap();
        let index = ('a'..zone).count();
        let truth = loads_in_own_zones(&pods_by_zone(world), &world.demand)[index];
        let mut figure = record.would_need.map(|it| it / truth);
        for pod in &world.pods {
            let mut sampled = pod.usages.iter().rev().take(SAMPLED_TICKS);
            if sampled.any(|usage| usage.is_full) {
                figure = None;
            }
        }
        Some(Self {
            names_a_borrower: world.lends_to(zone),
            figure,
        })
    }
}

impl Phase {
    /// Begins with the write that publishes the present pods.
    pub fn play(play: &mut Play, minutes: usize) -> Self {
        let world = &mut play.services[0];
        world.workload.replicas = world.pods.len();
        let was_watching = world.prefers_same_zone() && world.is_called_watching();
        world.publish();
        let mut phase = Self {
            was_watching,
            begins_with_help: !world.has_kubernetes_hints(),
            rescues: Vec::from_iter(Rescue::of(world)),
            without_help: fullest_in_own_zones(&pods_by_zone(world), &world.demand),
            even: world.demand.iter().sum::<f64>() / float(world.pods.len()),
            slowest: 1.0
                + world.pod_variation
                    * world
                        .pods
                        .iter()
                        .map(|it| it.variation)
                        .fold(-1.0, f64::max),
            in_zone: world.in_zone(),
            ..Self::default()
        };

        let earlier_writes = world.writes;
        let mut hints = hints_of(world);
        let mut in_zone = phase.in_zone;
        let mut full_in_a_row = 0;
        let mut spread = world.spread();
        let mut rested_in = 0;
        let ticks = minutes * TICKS_IN_WINDOW;
        for tick in 0..ticks {
            play.run(1);
            let world = &mut play.services[0];
            let minute = tick / TICKS_IN_WINDOW;

            let is_full = world.pods.iter().any(Pod::is_full);
            if tick == 0 {
                phase.begins_full = is_full;
            } else if is_full && full_in_a_row == 0 {
                phase.fills.push(minute);
            }
            phase.full_ticks += usize::from(is_full);
            full_in_a_row = if is_full { full_in_a_row + 1 } else { 0 };
            phase.longest_fill = phase.longest_fill.max(full_in_a_row);

            let has_new_hints = !world.pods.iter().map(|pod| &pod.hints).eq(&hints);
            if has_new_hints || tick.is_multiple_of(TICKS_IN_WINDOW) {
                phase.rescues.extend(Rescue::of(world));
            }
            if has_new_hints {
                hints = hints_of(world);
                phase.changes.push(minute);
                // The new hints count for all remaining ticks, until others correct that.
                phase.in_zone += (world.in_zone() - in_zone) * float(ticks - tick) / float(ticks);
                in_zone = world.in_zone();
            }
            if world.spread() > spread {
                phase.setbacks.push(minute);
            }
            spread = world.spread();
            let wait = world.tracker.spread().map(|it| it.wait);
            phase.lacks_room = matches!(wait, Some(SpreadWait::NoRoom | SpreadWait::WeakPod(_)));
            if phase.lacks_room || matches!(wait, None | Some(SpreadWait::NoGain)) {
                rested_in = minute;
            }
            phase.minutes_without_rest = minute - rested_in;
            phase.ends_with_help = !world.has_kubernetes_hints();
            phase.writes = world.writes - earlier_writes;
            if phase.is_settled(minute) {
                break;
            }
        }
        phase
    }

    /// Many plays have plenty of room or none at all. Their remaining hours would only cost time.
    fn is_settled(&self, minute: usize) -> bool {
        let is_at_ease = self.without_help < AT_EASE && !self.ends_with_help;
        let last_change = self.changes.last().unwrap_or(&0);
        (is_at_ease || self.even > 1.0) && minute >= last_change + SETTLED_MINUTES
    }
}

fn hints_of(world: &World) -> Vec<Vec<char>> {
    world.pods.iter().map(|pod| pod.hints.clone()).collect()
}

fn pods_by_zone(world: &World) -> Vec<usize> {
    let pods_in = |zone| world.pods.iter().filter(|pod| pod.zone == zone).count();
    ('a'..).take(world.demand.len()).map(pods_in).collect()
}

pub fn fullest_in_own_zones(pods: &[usize], demand: &[f64]) -> f64 {
    loads_in_own_zones(pods, demand)
        .into_iter()
        .fold(0.0, f64::max)
}

/// The load of a pod in each zone, if each zone uses its own `pods`, and one without any uses all.
fn loads_in_own_zones(pods: &[usize], demand: &[f64]) -> Vec<f64> {
    let mut own = vec![0.0; pods.len()];
    let mut shared = 0.0;
    for (zone, &count) in pods.iter().enumerate() {
        if count == 0 {
            shared += demand[zone] / float(pods.iter().sum());
        } else {
            own[zone] = demand[zone] / float(count);
        }
    }
    own.iter().map(|own| own + shared).collect()
}
