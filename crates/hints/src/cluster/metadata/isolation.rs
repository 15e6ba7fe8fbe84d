//! The zones that an operator has isolated: no other zone uses their endpoints.
//!
//! The state is one annotation on zonewise's own Namespace, so all replicas agree and no tenant can set it:
//!
//! ```text
//! zonewise.dev/isolate: "zone-c until 2026-01-01T10:00:00Z, zone-b until 2026-01-01T12:00:00Z"
//! ```

use std::collections::BTreeMap;
use std::fmt;

use jiff::Timestamp;

use super::annotations::{ISOLATE, InvalidValue, ParseResult, invalid};
use crate::cluster::parse::loose::WireText;
use crate::cluster::parse::wire::Metadata;
use crate::planner::capacity::MAX_ZONES;

/// The limit for label values, and so for the name of a zone.
const MAX_NAME_LEN: usize = 63;

/// Isolated zones, each with its expiry. `Display` writes the value of [`ISOLATE`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Isolation(BTreeMap<Box<str>, Timestamp>);

impl Isolation {
    /// Reads [`ISOLATE`] from a Namespace. Without the annotation, no zone is isolated.
    ///
    /// # Errors
    /// Like [`Self::parse`].
    pub fn read<T: WireText>(metadata: Option<&Metadata<T>>) -> ParseResult<Self> {
        let value = metadata.and_then(|metadata| metadata.annotation(ISOLATE));
        Self::parse(value.unwrap_or_default())
    }

    /// Parses entries of the form `ZONE until TIME`, separated by commas, semicolons or line breaks.
    ///
    /// # Errors
    /// If an entry has another form, or a zone is listed twice.
    pub fn parse(value: &str) -> ParseResult<Self> {
        match Self::parse_valid(value) {
            (_, Some(error)) => Err(error.into()),
            (isolation, None) => Ok(isolation),
        }
    }

    /// The valid entries, and the problem of the first other one. A zone that is listed twice gets
    /// its later expiry.
    fn parse_valid(value: &str) -> (Self, Option<InvalidValue>) {
        let mut isolation = Self::default();
        let mut error = None;
        let entries = value.split([',', ';', '\n']).map(str::trim);
        for entry in entries.filter(|entry| !entry.is_empty()) {
            if let Err(problem) = isolation.add(entry)
                && error.is_none()
            {
                error = Some(invalid(ISOLATE, entry, problem));
            }
        }
        (isolation, error)
    }

    fn add(&mut self, entry: &str) -> Result<(), String> {
        let (zone, until) = parse_entry(entry)?;
        if let Some(earlier) = self.0.get_mut(zone) {
            *earlier = until.max(*earlier);
            return Err(format!("zone {zone} is listed twice"));
        }
        if self.0.len() == MAX_ZONES {
            return Err(format!("more than {MAX_ZONES} zones are listed"));
        }
        self.0.insert(zone.into(), until);
        Ok(())
    }

    /// The same, with `zone` isolated until `until`.
    #[must_use]
    pub fn with(mut self, zone: &str, until: Timestamp) -> Self {
        self.0.insert(zone.into(), until);
        self
    }

    /// The same, without `zone`.
    #[must_use]
    pub fn without(mut self, zone: &str) -> Self {
        self.0.remove(zone);
        self
    }

    /// The entries that have not expired at `now`.
    #[must_use]
    pub fn at(mut self, now: Timestamp) -> Self {
        self.0.retain(|_, until| now < *until);
        self
    }

    /// Whether no zone is isolated.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The zones with their expiries, sorted by name.
    pub fn zones(&self) -> impl Iterator<Item = (&str, Timestamp)> {
        self.0.iter().map(|(zone, until)| (&**zone, *until))
    }

    /// When the isolation of `zone` expires; `None` if it is not isolated.
    pub fn until(&self, zone: &str) -> Option<Timestamp> {
        self.0.get(zone).copied()
    }

    /// The earliest expiry.
    pub fn next_expiry(&self) -> Option<Timestamp> {
        self.0.values().copied().min()
    }
}

/// The isolations that a Namespace asks for, and its first invalid entry. That one ends no other.
pub fn valid_isolations<T: WireText>(
    metadata: Option<&Metadata<T>>,
) -> (Isolation, Option<InvalidValue>) {
    let value = metadata.and_then(|metadata| metadata.annotation(ISOLATE));
    Isolation::parse_valid(value.unwrap_or_default())
}

fn parse_entry(entry: &str) -> Result<(&str, Timestamp), String> {
    // A fourth word is enough to reject an entry of any length.
    let words: Vec<&str> = entry.split_whitespace().take(4).collect();
    let [zone, "until", time] = words[..] else {
        return Err("expected ZONE until TIME, as in zone-a until 2026-01-31T10:00:00Z".into());
    };
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    if zone.len() > MAX_NAME_LEN || !zone.chars().all(is_allowed) {
        return Err(format!("{zone:?} is not the name of a zone"));
    }
    let problem = |_| format!("{time:?} is not a time like 2026-01-31T10:00:00Z");
    Ok((zone, time.parse().map_err(problem)?))
}

impl fmt::Display for Isolation {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, (zone, until)) in self.zones().enumerate() {
            let comma = if index == 0 { "" } else { ", " };
            write!(formatter, "{comma}{zone} until {until}")?;
        }
        Ok(())
    }
}
