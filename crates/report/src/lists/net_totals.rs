//! The states of many Services. One with two address types counts once, in its more urgent state.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::records::row::ServiceRow;
use crate::safety_net::{NetReport, NetState};

/// The report of each covered Service, by `namespace/name`.
#[derive(Debug, Default)]
pub struct NetReports(BTreeMap<String, NetReport>);

impl NetReports {
    /// Leaves out the rows that the safety net does not cover.
    pub fn of<'a>(rows: impl IntoIterator<Item = &'a ServiceRow>) -> Self {
        let mut all = BTreeMap::<String, NetReport>::new();
        for row in rows {
            if let Some(net) = row.safety_net.as_deref()
                && all.get(&row.key()).is_none_or(|it| net.state < it.state)
            {
                all.insert(row.key(), net.clone());
            }
        }
        Self(all)
    }

    /// `None` unless the safety net covers the Service.
    pub fn get(&self, service: &str) -> Option<&NetReport> {
        self.0.get(service)
    }

    /// `None` if no Service is covered.
    pub fn counts(&self) -> Option<NetCounts> {
        NetCounts::of(self.0.values())
    }

    /// The Services in this state, sorted by name.
    pub fn in_state(&self, state: NetState) -> impl Iterator<Item = (&String, &NetReport)> {
        self.0.iter().filter(move |(_, net)| net.state == state)
    }
}

/// How many Services have each state.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct NetCounts {
    watching: usize,
    borrowing: usize,
    unprotected: usize,
    unknown: usize,
    /// Those of the unprotected ones that borrow pods.
    unprotected_borrowing: usize,
}

impl NetCounts {
    /// Each state with its count.
    pub fn by_state(self) -> [(NetState, usize); 4] {
        [
            (NetState::Watching, self.watching),
            (NetState::Borrowing, self.borrowing),
            (NetState::Unprotected, self.unprotected),
            (NetState::Unknown, self.unknown),
        ]
    }

    /// Counts one report for each Service. `None` if there is none.
    pub fn of<'a>(reports: impl Iterator<Item = &'a NetReport>) -> Option<Self> {
        let mut counts = Self::default();
        for report in reports {
            if report.state == NetState::Unprotected && report.borrowing.is_some() {
                counts.unprotected_borrowing += 1;
            }
            match report.state {
                NetState::Watching => counts.watching += 1,
                NetState::Borrowing => counts.borrowing += 1,
                NetState::Unprotected => counts.unprotected += 1,
                NetState::Unknown => counts.unknown += 1,
            }
        }
        if counts == Self::default() {
            return None;
        }
        Some(counts)
    }
}

impl fmt::Display for NetCounts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} watching, {} borrowing, {} unprotected",
            self.watching, self.borrowing, self.unprotected
        )?;
        if self.unprotected_borrowing > 0 {
            write!(f, " ({} of them borrowing)", self.unprotected_borrowing)?;
        }
        if self.unknown > 0 {
            write!(f, ", {} unknown", self.unknown)?;
        }
        Ok(())
    }
}
