//! Many nodes and Services.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::env::{ControllerEnv, breach_lines, metric_is, names, number};
use super::ledger::Ledger;
use crate::is_full_size;
use crate::support::env::say;
use crate::support::replica::Replica;

struct Size {
    nodes: usize,
    joining: usize,
    small_services: usize,
    large_services: usize,
}

impl Size {
    fn chosen() -> Self {
        if is_full_size() {
            Self {
                nodes: 80,
                joining: 60,
                small_services: 56,
                large_services: 4,
            }
        } else {
            Self {
                nodes: 16,
                joining: 12,
                small_services: 8,
                large_services: 1,
            }
        }
    }
}

/// The default of `--drift-debounce`.
const DEBOUNCE: Duration = Duration::from_secs(1);

pub async fn nodes_join_one_zone() {
    let size = Size::chosen();
    let mut env = ControllerEnv::start([size.nodes; 3]).await;
    let replica = env.replica("z-1");
    env.launch(&replica).await;
    let small = names(size.small_services);
    let large: Vec<String> = (0..size.large_services)
        .map(|number| format!("large-{number}"))
        .collect();
    env.services(&small, [8, 7, 6], size.nodes).await;
    env.services(&large, [80, 75, 65], size.nodes).await;
    let services = [small, large].concat();
    let cpus = |nodes: [usize; 3]| nodes.map(|nodes| u32::try_from(4 * nodes).unwrap());
    env.leader(&[&replica]).await;
    env.is_fresh(&services, cpus([size.nodes; 3])).await;
    metric_is(&replica, "zonewise_slices_drifted", &[], 0.0).await;

    let ledger = Ledger::open(&env.client).await;
    let mark = env.audit().writes();
    let retried = retries(&replica);
    let (log_mark, began) = (replica.log_mark(), Instant::now());
    env.add_nodes([size.joining, 0, 0], size.nodes).await;
    let joining = began.elapsed();
    let more = [size.nodes + size.joining, size.nodes, size.nodes];
    let took = env.is_fresh(&services, cpus(more)).await;
    metric_is(&replica, "zonewise_slices_drifted", &[], 0.0).await;

    let patches = env.answered_patches_from(mark).len();
    let versions = ledger.since(0);
    let changing = versions.iter().filter(|v| v.hints_changed).count();
    let changed = ledger.hints_changed_since(0);
    let retried = retries(&replica) - retried;
    let breached = breached_services(&replica, log_mark);
    say(&format!(
        "         {} nodes joined: fresh after {took:.1?}; {patches} drift patches, {} slices with other hints in \
         {changing} of {} versions, {retried} retries, {} breaches",
        size.joining,
        changed.len(),
        versions.len(),
        breached.len()
    ));
    assert!(!changed.is_empty(), "no slice drifted");
    assert!(
        patches <= changing + retried,
        "patches that changed nothing"
    );
    // One round of patches follows the last node. Another may follow each debounce that ends while nodes join, and
    // each breach, which does not wait for the debounce.
    let rounds = 1 + usize::try_from(joining.as_millis() / DEBOUNCE.as_millis()).unwrap();
    let allowed = |slice: &str| {
        let service = slice.rsplit_once('-').expect("a generated name").0;
        let repairs = breached.iter().filter(|it| *it == service).count();
        // A slice's final hints are known only after its siblings are written.
        (rounds + repairs) * if slice.contains("large") { 2 } else { 1 }
    };
    let by_slice = patches_of_each(&env, mark);
    let more = by_slice
        .iter()
        .map(|(slice, count)| count.saturating_sub(allowed(slice)));
    assert!(more.sum::<usize>() <= retried, "{by_slice:?}");
    let (mark, stored) = (env.audit().writes(), ledger.mark());
    let hinted = [("decision", "Hints")];
    #[expect(clippy::cast_precision_loss)]
    let expected = services.len() as f64;
    metric_is(&replica, "zonewise_services", &hinted, expected).await;
    metric_is(&replica, "zonewise_bypassed_writes_total", &[], 0.0).await;
    env.leader_catches_up().await;
    if is_full_size() {
        // A needless write could also recur slowly.
        tokio::time::sleep(Duration::from_mins(1)).await;
    }
    assert_eq!(env.patches_from(mark), []);
    assert_eq!(ledger.since(stored).len(), 0, "{:?}", ledger.since(stored));
    assert_eq!(env.write_faults(), Vec::<String>::new());
}

/// The Service of each breach that began after `mark` in the log.
fn breached_services(replica: &Replica, mark: usize) -> Vec<String> {
    breach_lines(replica, mark)
        .iter()
        .filter(|line| line["cause"].is_string())
        .filter_map(|line| Some(line["service"].as_str()?.to_owned()))
        .collect()
}

fn patches_of_each(env: &ControllerEnv, mark: usize) -> BTreeMap<String, usize> {
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    for (_, slice) in env.answered_patches_from(mark) {
        *counts.entry(slice).or_default() += 1;
    }
    counts
}

/// Counts patches that changed nothing because the slice had to wait for its siblings.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
fn retries(replica: &Replica) -> usize {
    number(
        replica,
        "zonewise_drift_patches_total",
        &[("result", "unchanged")],
    ) as usize
}
