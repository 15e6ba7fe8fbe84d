//! Identifies the pod behind an endpoint.

use std::hash::BuildHasher as _;
use std::num::NonZeroU16;

/// A 46-bit hash of a pod's name, and two bits for the kind of name. It fits into the padding of an
/// endpoint record.
///
/// IDs are compared only within a namespace. Among 10,000 pods, the chance of a collision is 0.7 in 10^6.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PodId(NonZeroU16, u16, u16);

// The kind of name takes the two lowest bits of the last field.
const NUMBERED: u16 = 1;
const HAS_TEMPLATE_HASH: u16 = 2;

impl PodId {
    /// Hashes `name`.
    pub fn of(name: &str) -> Self {
        let hash = foldhash::quality::FixedState::default().hash_one(name);
        #[expect(clippy::cast_possible_truncation, reason = "it selects 16 bits")]
        let part = |shift: u32| (hash >> shift) as u16;
        let first = NonZeroU16::new(part(0)).unwrap_or(NonZeroU16::MIN);

        let mut last = part(32) & !(NUMBERED | HAS_TEMPLATE_HASH);
        let (workload, suffix) = split_at_last_dash(name);
        // The random suffix of other pods has five characters, which can all be digits.
        if (1..5).contains(&suffix.len()) && suffix.bytes().all(|byte| byte.is_ascii_digit()) {
            last |= NUMBERED;
        }
        if ends_in_template_hash(workload) {
            last |= HAS_TEMPLATE_HASH;
        }
        Self(first, part(16), last)
    }

    /// Whether the name ends in an ordinal, as in a StatefulSet: `db-0`.
    pub fn is_numbered(self) -> bool {
        self.2 & NUMBERED != 0
    }

    /// Whether the name has neither an ordinal nor the hash of a Deployment's template, as in a DaemonSet: `agent-x2k9p`.
    pub fn may_be_daemon(self) -> bool {
        self.2 & (NUMBERED | HAS_TEMPLATE_HASH) == 0
    }
}

/// Both parts are empty without a dash. For a short suffix, this loop is faster than `rsplit_once`.
fn split_at_last_dash(name: &str) -> (&str, &str) {
    match name.bytes().rposition(|byte| byte == b'-') {
        Some(dash) => (&name[..dash], &name[dash + 1..]),
        None => ("", ""),
    }
}

/// Kubernetes writes the hash as a 32-bit number, with one of ten characters for each digit.
fn ends_in_template_hash(workload: &str) -> bool {
    let is_digit = |byte: &u8| matches!(byte, b'4'..=b'9' | b'b'..=b'd' | b'f');
    let digits = workload.bytes().rev().take_while(is_digit);
    // Nearly every 32-bit number has at least six digits, and few words end in six of these characters.
    digits.count() >= 6
}
