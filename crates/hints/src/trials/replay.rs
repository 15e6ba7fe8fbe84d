//! Writes the slices of one Service in memory, until they stop changing.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::cluster::records::slice::SliceRecord;
use crate::decide::pipeline::slice::decide_stored;
use crate::decide::repair::rounds::Rounds;
use crate::decide::{Decision, Snapshot, decide_all};
use crate::settings::Settings;

/// What a replay does with a decision.
pub enum Step {
    /// The slice stays as it is.
    Skip,
    /// This version replaces the slice.
    Store(SliceRecord),
    /// The replay ends without settling.
    Stop,
}

/// The result of a replay.
pub struct Replay {
    pub slices: Vec<Arc<SliceRecord>>,
    /// The decision of the last round that [represents the Service](Decision::outranks); `None` without slices.
    pub overall: Option<Decision>,
    /// Whether the last round changed nothing.
    pub is_settled: bool,
}

impl Replay {
    /// Gives `slices`, which are all slices of one address type in `snapshot`, their part of one plan in each round. It
    /// skips the steps that make real writes safe. `write` gets the state at the start of the round, the slice's index,
    /// the slice and its decision.
    pub fn run(
        snapshot: &Snapshot<'_>,
        service: Option<&str>,
        slices: Vec<Arc<SliceRecord>>,
        settings: &Settings,
        mut write: impl FnMut(&Snapshot<'_>, usize, &SliceRecord, &Decision) -> Step,
    ) -> Self {
        let mut replay = Self {
            slices,
            overall: None,
            is_settled: false,
        };
        let mut current = snapshot.clone();
        let mut rounds = Rounds::default();
        // An error means that the rounds are used up, and the slices have not settled.
        while let Ok(needs_another) = rounds.needs_another() {
            if !needs_another {
                replay.is_settled = true;
                break;
            }

            replay.overall = None;
            // `decide_all` answers in the order of the cache.
            let names = current.slices().map(|slice| &*slice.name);
            let mut decisions: BTreeMap<_, _> =
                names.zip(decide_all(&current, service, settings)).collect();

            let mut has_changed = false;
            for index in 0..replay.slices.len() {
                let slice = &*replay.slices[index];
                let decision = match decisions.remove(&*slice.name) {
                    Some(decision) => decision,
                    // Slices without a Service are not cached.
                    None => decide_stored(&current, service, slice, settings),
                };
                match write(&current, index, slice, &decision) {
                    Step::Stop => return replay,
                    Step::Store(written) if written != *slice => {
                        replay.slices[index] = Arc::new(written);
                        has_changed = true;
                    }
                    Step::Store(_) | Step::Skip => {}
                }
                let overall = replay.overall.as_ref();
                if overall.is_none_or(|overall| decision.outranks(overall)) {
                    replay.overall = Some(decision);
                }
            }

            if has_changed {
                current = with_address_type(snapshot, &replay.slices);
                rounds.note_change();
            }
        }
        replay
    }
}

/// Replaces the slices of one address type. The others stay, because decisions also read them.
fn with_address_type<'a>(snapshot: &Snapshot<'a>, slices: &[Arc<SliceRecord>]) -> Snapshot<'a> {
    let all = snapshot.slices();
    let others = all.filter(|other| other.address_type != slices[0].address_type);
    snapshot.with_slices(others.chain(slices).cloned().collect())
}

#[cfg(test)]
mod tests {
    use crate::cluster::records::slice::AddressType;
    use crate::cluster::store::Cluster;
    use crate::decide::repair::rounds::MAX_ROUNDS;

    use super::*;

    /// Replays one slice that changes in the first `changes` writes. Returns whether it settles, and its last name.
    fn replay(changes: u32) -> (bool, String) {
        let cluster = Cluster::default();
        let slices = vec![Arc::new(SliceRecord::empty(AddressType::Ipv4))];
        let mut writes = 0;
        let write = |_: &Snapshot<'_>, _, slice: &SliceRecord, _: &Decision| {
            writes += 1;
            Step::Store(SliceRecord {
                name: writes.min(changes).to_string().into(),
                ..slice.clone()
            })
        };
        let snapshot = Snapshot::take(&cluster, None);
        let replay = Replay::run(&snapshot, None, slices, &Settings::default(), write);
        (replay.is_settled, replay.slices[0].name.to_string())
    }

    #[test]
    fn slices_that_change_in_every_round_are_not_settled() {
        assert_eq!(replay(MAX_ROUNDS), (true, MAX_ROUNDS.to_string()));
        assert_eq!(replay(u32::MAX), (false, (MAX_ROUNDS + 1).to_string()));
    }
}
