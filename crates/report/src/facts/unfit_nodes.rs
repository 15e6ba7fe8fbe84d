//! Tries the remedies for nodes without a zone: to label them, or to exclude them.
//!
//! Example: two zones have 16 CPUs each, and a virtual node without a zone offers 1,000. A label would give its zone 98 % of
//! the weight, although its clients send no more than before. So only excluding the node is advised.

use zonewise_hints::cluster::store::MeasuredCapacity;
use zonewise_hints::planner::capacity::ZONE_LABEL;
use zonewise_hints::words::short_list;

use crate::trials::figures::shares_differ;

/// A node with this many times the weight of the largest node in a zone is no ordinary machine.
const OUTWEIGHS: u64 = 20;

/// The nodes that prevent hints, and whose zone label would distort the shares. Each list is sorted by name.
#[derive(Default)]
struct Unfit<'a> {
    all: Vec<&'a str>,
    /// Those that are here only for a taint. A label is right for them if the clients tolerate it.
    tainted: Vec<&'a str>,
}

fn unfit(capacity: &MeasuredCapacity) -> Unfit<'_> {
    let mut unfit = Unfit::default();
    let facts = &capacity.facts;
    if capacity.capacity.culprits().is_empty() || facts.largest_with_zone == 0 {
        return unfit;
    }
    let is_huge = |weight: u64| weight / OUTWEIGHS >= facts.largest_with_zone;
    let huge = facts.zoneless.iter().filter(|node| is_huge(node.weight));
    let sizes_matter = shifts_shares(capacity, sum(huge.map(|node| node.weight)));
    // Ordinary clients can't run on a tainted node, so its weight stands for no traffic.
    let tainted = facts
        .zoneless
        .iter()
        .filter(|node| node.tainted && !is_huge(node.weight));
    let taints_matter = shifts_shares(capacity, sum(tainted.map(|node| node.weight)));

    for node in &facts.zoneless {
        if is_huge(node.weight) && sizes_matter {
            unfit.all.push(&node.name);
        } else if node.tainted && taints_matter {
            unfit.all.push(&node.name);
            unfit.tainted.push(&node.name);
        }
    }
    unfit
}

fn sum(weights: impl Iterator<Item = u64>) -> u64 {
    weights.fold(0, u64::saturating_add)
}

/// Whether `weight` can clearly change the shares. The lightest zone is the one that would gain most.
fn shifts_shares(capacity: &MeasuredCapacity, weight: u64) -> bool {
    let room = u64::MAX - sum(capacity.weights.iter().copied());
    let mut labelled = capacity.weights.to_vec();
    let Some(lightest) = labelled.iter_mut().min() else {
        return false;
    };
    *lightest += weight.min(room);
    shares_differ((capacity, &capacity.weights), (capacity, &labelled))
}

/// Replaces the message of `InsufficientNodeInfo`, which advises a label, if some nodes are [`unfit`] for one.
pub(crate) fn message(capacity: &MeasuredCapacity) -> Option<String> {
    let Unfit {
        all: unfit,
        tainted,
    } = unfit(capacity);
    let (subject, them) = match unfit[..] {
        [] => return None,
        [only] => (format!("Node {only} has"), "it"),
        _ => (format!("Nodes {} have", short_list(&unfit)), "them"),
    };
    let mut message = format!(
        "{subject} no zone, and would distort the zones' shares with one, as a virtual node does. Exclude {them} with \
         --capacity-node-selector; the selector {ZONE_LABEL} counts only nodes with that label."
    );

    if !tainted.is_empty() {
        let them = if tainted.len() == 1 { "it" } else { "them" };
        let names = short_list(&tainted);
        message =
            format!("{message} Or label {names}, if clients run on {them} in spite of the taint.");
    }

    let culprits = capacity.capacity.culprits().iter();
    let mut others: Vec<&str> = culprits.map(|node| &*node.name).collect();
    others.retain(|name| unfit.binary_search(name).is_err());
    if !others.is_empty() {
        message += " Also set the missing zone label or allocatable CPU of ";
        message += &short_list(&others);
        message += ".";
    }
    Some(message)
}

/// The names of the [`unfit`] nodes, and the capacity once they are excluded. `None` if there are none.
pub(crate) fn without_unfit(capacity: &MeasuredCapacity) -> Option<(Vec<&str>, MeasuredCapacity)> {
    let unfit = unfit(capacity).all;
    if unfit.is_empty() {
        return None;
    }
    let mut changed = capacity.clone();
    let insufficient = &mut changed.capacity.insufficient;
    insufficient.retain(|node| unfit.binary_search(&&*node.name).is_err());
    Some((unfit, changed))
}
