//! Finds the stored hints of the endpoints in a request.
//!
//! The slice that the client sent does not carry these hints: the EndpointSlice controller omits hints from its
//! updates.

use std::borrow::Cow;
use std::cell::OnceCell;
use std::collections::HashMap;

use crate::cluster::parse::loose::{Loose, WireText};
use crate::cluster::parse::wire::{Endpoint, EndpointSlice};
use crate::cluster::records::slice::{HintSet, SliceRecord};

/// The stored hints of each endpoint of a sent slice.
#[derive(Debug, Clone)]
pub enum StoredHints {
    /// The sent slice is the stored slice.
    AsSent,
    /// In the order of the sent endpoints; `None` for a new endpoint.
    Of(Vec<Option<StoredHint>>),
}

/// The stored hint of one endpoint.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredHint {
    /// The index of the endpoint in the stored slice.
    pub index: usize,
    /// The zones of its hint.
    pub zones: HintSet,
}

/// The maximum length of a zone or node name, in bytes. The API server rejects longer names. The limit also bounds the
/// patch, which repeats a name for every duplicate endpoint.
const MAX_NAME_LEN: usize = 253;

impl StoredHints {
    /// Matches endpoints by address and `targetRef.uid`: a new pod that reuses an address is a new endpoint.
    pub fn of<T: WireText>(sent: &EndpointSlice<T>, stored: Option<&EndpointSlice<T>>) -> Self {
        let stored = stored.map_or(&[][..], |stored| stored.endpoints.items());
        let identities: OnceCell<HashMap<(&str, &str), usize>> = OnceCell::new();
        let before = |(index, endpoint): (usize, Option<&Endpoint<T>>)| {
            let wanted = identity(endpoint?)?;
            let at = |index: usize| stored.get(index)?.get();
            // Most writes keep the order of the endpoints, so the map is built only if one is not at its old index.
            let index = if at(index).and_then(identity) == Some(wanted) {
                index
            } else {
                let identities = identities.get_or_init(|| by_identity(stored));
                *identities.get(&wanted)?
            };
            Some(StoredHint {
                index,
                zones: at(index).map_or(HintSet::Empty, zones),
            })
        };
        let sent = sent.endpoints.items().iter().map(|endpoint| endpoint.get());
        Self::Of(sent.enumerate().map(before).collect())
    }

    /// Returns the sent slice with the stored hints.
    pub(in crate::decide) fn apply_to<'a>(&self, sent: &'a SliceRecord) -> Cow<'a, SliceRecord> {
        let Self::Of(stored) = self else {
            return Cow::Borrowed(sent);
        };
        Cow::Owned(sent.with_zone_hints(|index, _| match stored.get(index) {
            Some(Some(stored)) => stored.zones.clone(),
            _ => HintSet::Empty,
        }))
    }
}

fn by_identity<T: WireText>(stored: &[Loose<Endpoint<T>>]) -> HashMap<(&str, &str), usize> {
    // A later entry overwrites an earlier one, so reversing lets the first duplicate win.
    let stored = stored.iter().enumerate().rev();
    stored
        .filter_map(|(index, endpoint)| Some((identity(endpoint.get()?)?, index)))
        .collect()
}

fn identity<T: WireText>(endpoint: &Endpoint<T>) -> Option<(&str, &str)> {
    let target = endpoint.target_ref.get();
    let uid = target.and_then(|target| target.uid.text());
    Some((endpoint.address()?, uid.unwrap_or_default()))
}

/// The zone hints of a stored endpoint. Hints with a name that the API server would reject count as none.
fn zones<T: WireText>(stored: &Endpoint<T>) -> HintSet {
    let mut names = stored.zone_hints().chain(stored.node_hints());
    if names.any(|name| name.len() > MAX_NAME_LEN) {
        return HintSet::Empty;
    }
    HintSet::of(stored.zone_hints())
}
