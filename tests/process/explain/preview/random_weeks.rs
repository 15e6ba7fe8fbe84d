//! In random weeks on a real Prometheus, no candidate lacks headroom at its true peak.

use super::history::{DAY, cpu, with_history};
use super::*;
use crate::dice::Dice;
use crate::prometheus_server::{FUTURE, Prometheus, Series};

const SERVICES: u64 = 40;

/// So many pods have a week of their own. The others repeat those, which changes no maximum.
const DISTINCT_PODS: u32 = 2;

struct RandomService {
    objects: Vec<Value>,
    series: Vec<Series>,
    /// The most millicores that a pod would need if all clients were in the smallest zone.
    true_peak: u32,
}

fn between(dice: &mut Dice, least: u32, most: u32) -> u32 {
    least + u32::try_from(dice.below((most - least + 1) as usize)).unwrap()
}

fn with_noise(dice: &mut Dice, millicores: u32, percent: u32) -> u32 {
    millicores * between(dice, 100 - percent, 100 + percent) / 100
}

fn random_service(name: &str, dice: &mut Dice) -> RandomService {
    let fewest = dice.pick(&[2, 2, 4, 6, 40]);
    let mut zones = [fewest, fewest, fewest + dice.pick(&[0, 2])];
    dice.shuffle(&mut zones);
    let copies = zones.iter().sum::<u32>() / DISTINCT_PODS;
    let quiet = between(dice, 20, 100);
    let burst = between(dice, 150, 500);
    let periods_per_burst = dice.pick(&[3, 10, 20]);

    let mut series = Vec::new();
    for pod in 0..DISTINCT_PODS {
        let pod = cpu(&format!("{name}-{pod}"), 0.0);
        series.push(pod.scraped_every(60).between(7 * DAY + 600, FUTURE));
    }
    let mut true_peak = 0;
    let mut start = 7 * DAY;
    while start >= 600 {
        let (level, minutes) = if dice.one_in(periods_per_burst) {
            (burst, dice.pick(&[10, 10, 11, 13, 45]))
        } else {
            (between(dice, quiet, 2 * quiet), between(dice, 10, 600))
        };
        let mut total = 0;
        for pod in &mut series {
            let millicores = with_noise(dice, level, 10);
            total += copies * millicores;
            *pod = pod.clone().rate_from(start, f64::from(millicores) / 1000.0);
        }
        true_peak = true_peak.max(total / fewest);
        start -= 60 * minutes.cast_signed();
    }

    // The sample is off the peak, and sometimes one pod runs a task.
    let mut sample: [Vec<u32>; 3] =
        zones.map(|pods| (0..pods).map(|_| with_noise(dice, quiet, 30)).collect());
    if dice.one_in(3) {
        sample[0][0] *= 3;
    }
    RandomService {
        objects: unhinted(name, sample.each_ref().map(Vec::as_slice)),
        series,
        true_peak,
    }
}

#[test]
fn no_candidate_lacks_headroom_at_its_true_peak() {
    let mut workloads = Vec::new();
    let mut series = Vec::new();
    let mut overloaded = Vec::new();
    let mut safe = Vec::new();
    for seed in 0..SERVICES {
        let name = format!("seed{seed}");
        let service = random_service(&name, &mut Dice(seed));
        workloads.push(service.objects);
        series.extend(service.series);
        // The busiest pod is up to a tenth above the mean, so either answer is right in between.
        if service.true_peak >= 1000 {
            overloaded.push(format!("shop/{name}"));
        } else if service.true_peak < 890 {
            safe.push(format!("shop/{name}"));
        }
    }
    assert!(
        overloaded.len() >= 10 && safe.len() >= 10,
        "{overloaded:?} {safe:?}"
    );

    let folder = dump(&workloads);
    for server in Prometheus::each_kind(&series) {
        let preview = with_history(&folder, &server, "");
        let candidates = preview["candidates"].as_array().unwrap();
        let is_candidate = |name: &String| candidates.iter().any(|it| it["service"] == *name);
        let harmed: Vec<_> = overloaded.iter().filter(|it| is_candidate(it)).collect();
        assert!(harmed.is_empty(), "{harmed:?} of {overloaded:?}");
        let missed: Vec<_> = safe.iter().filter(|it| !is_candidate(it)).collect();
        assert!(missed.is_empty(), "{missed:?} of {safe:?}");
    }
}
