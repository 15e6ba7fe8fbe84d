//! The names of pods, which only reports read. A decision knows a pod by its hash.

use crate::cluster::parse::wire::EndpointSlice;

/// Kubernetes allows no slash in a name.
const SEPARATOR: char = '/';

/// The names in one slice. The pods of a workload differ only in their last characters, so
/// `web-7d4b9-x2k9p` and `web-7d4b9-q8zlm` are stored as `web-7d4b9-/x2k9p/q8zlm`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PodNames(Box<str>);

impl PodNames {
    pub(super) fn read(wire: &EndpointSlice<Box<str>>) -> Self {
        let endpoints = wire.endpoints();
        let names = endpoints.filter_map(|it| it.target_ref.get()?.name.text());
        Self::of(&names.collect::<Vec<_>>())
    }

    fn of(names: &[&str]) -> Self {
        let names = names.iter().copied().filter(|it| !it.contains(SEPARATOR));
        let prefix = names.clone().reduce(common_prefix).unwrap_or_default();
        let mut text = prefix.to_owned();
        for name in names {
            text.push(SEPARATOR);
            text.push_str(&name[prefix.len()..]);
        }
        // A copy has the exact size. Shrinking in place would fragment the heap.
        Self(text.as_str().into())
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = String> {
        let mut parts = self.0.split(SEPARATOR);
        let prefix = parts.next().unwrap_or_default();
        parts.map(move |rest| [prefix, rest].concat())
    }
}

fn common_prefix<'a>(one: &'a str, other: &'a str) -> &'a str {
    let pairs = one.chars().zip(other.chars());
    let common = pairs.take_while(|(one, other)| one == other);
    &one[..common.map(|(it, _)| it.len_utf8()).sum()]
}

#[cfg(test)]
mod tests {
    use super::PodNames;

    #[test]
    fn names_come_back_as_they_were_stored() {
        let cases: [&[&str]; 5] = [
            &[],
            &["web-0"],
            &["db-1", "db-10"],
            &["web-a", "api-a"],
            &["ä-ö", "ä-ü"],
        ];
        for names in cases {
            assert_eq!(PodNames::of(names).iter().collect::<Vec<_>>(), names);
        }
    }
}
