//! Builds the Event object for a state change.

use std::borrow::Cow;

use k8s_openapi::api::core::v1::ObjectReference;
use k8s_openapi::api::events::v1::Event;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{MicroTime, ObjectMeta};
use zonewise_client::certs;

use super::journal::Transition;
use super::{EventState, Subject, wording};

/// The Events' `reportingController`.
pub const CONTROLLER: &str = "zonewise.dev/controller";

/// The API server counts bytes for these limits, although its messages say "characters".
const MAX_NOTE_BYTES: usize = 1024;
const MAX_INSTANCE_BYTES: usize = 128;
const MAX_NAME_BYTES: usize = 253;

/// Replicas see a change at slightly different times. Event names round the time down to a multiple of this window, so
/// replicas usually derive the same name.
const WINDOW_SECONDS: i64 = 600;

/// The Event of a change, reported by `instance`.
pub(super) fn event(transition: &Transition, instance: &str) -> Event {
    let (type_, reason, action) = match (&transition.subject, &transition.state) {
        (Subject::Node(_), _) => ("Warning", "InsufficientNodeInfo", "MeasureCapacity"),
        (_, EventState::Isolated(..)) => ("Warning", "ZoneIsolated", "IsolateZone"),
        (_, EventState::IsolationEnded(..)) => ("Normal", "ZoneIsolationEnded", "EndIsolation"),
        (_, EventState::Enabled) => ("Normal", "TopologyAwareHintsEnabled", "AddHints"),
        (_, EventState::InvalidAnnotation(_)) => ("Warning", "InvalidAnnotation", "KeepHints"),
        (_, EventState::WeightsChanged(_)) => ("Normal", "ZoneWeightsChanged", "StoreWeights"),
        (_, EventState::WeightsHeld(_)) => ("Warning", "ZoneWeightsHeld", "KeepWeights"),
        (_, EventState::BorrowingStarted) => ("Normal", "BorrowingStarted", "LendPods"),
        (_, EventState::BorrowingEnded) => ("Normal", "BorrowingEnded", "ReturnPods"),
        (_, EventState::StartEnded) => ("Normal", "StartEnded", "StoreWeights"),
        (_, EventState::SpreadStays) => ("Normal", "SpreadStays", "KeepSpread"),
        (_, EventState::PodsBusy | EventState::PodFull(_)) => {
            ("Warning", "PodsBusy", "MeasureLoad")
        }
        (_, EventState::PodsAtOneCore) => ("Warning", "PodsAtOneCore", "MeasureLoad"),
        (_, EventState::ZoneCollapsed(_)) => ("Warning", "ZoneLoadCollapsed", "KeepWeights"),
        _ => ("Warning", "TopologyAwareHintsDisabled", "RemoveHints"),
    };
    // The API server rejects an Event without a `reportingInstance`.
    let instance = if instance.is_empty() {
        "zonewise"
    } else {
        instance
    };
    let regarding = regarding(&transition.subject);
    // Events on objects without a namespace are kept in `default`, as Kubernetes' own are.
    let namespace = regarding.namespace.clone();
    Event {
        metadata: ObjectMeta {
            name: Some(name(transition)),
            namespace: Some(namespace.unwrap_or_else(|| "default".to_owned())),
            ..ObjectMeta::default()
        },
        event_time: Some(MicroTime(transition.at)),
        action: Some(action.to_owned()),
        reason: Some(reason.to_owned()),
        type_: Some(type_.to_owned()),
        note: Some(note(transition)),
        regarding: Some(regarding),
        reporting_controller: Some(CONTROLLER.to_owned()),
        reporting_instance: Some(truncate(instance, MAX_INSTANCE_BYTES).into_owned()),
        ..Event::default()
    }
}

/// `kubectl describe` finds Events by uid. A Node's name also works as its uid; the kubelet's Events rely on this.
fn regarding(subject: &Subject) -> ObjectReference {
    let (kind, namespace, name, uid) = match subject {
        Subject::Namespace(name) => ("Namespace", None, name, None),
        Subject::Node(name) => ("Node", None, name, Some(name)),
        Subject::Service {
            namespace,
            name,
            uid,
            ..
        }
        | Subject::Weights {
            namespace,
            name,
            uid,
        } => ("Service", Some(namespace.to_string()), name, Some(uid)),
    };
    ObjectReference {
        api_version: Some("v1".to_owned()),
        kind: Some(kind.to_owned()),
        namespace,
        name: Some(name.to_string()),
        uid: uid.map(ToString::to_string),
        ..ObjectReference::default()
    }
}

/// The address type comes first, so that truncation keeps it.
fn note(transition: &Transition) -> String {
    let message = wording::explained(&transition.state, &transition.message);
    let note = match &transition.subject {
        Subject::Namespace(_) | Subject::Node(_) | Subject::Weights { .. } => message,
        Subject::Service { address_type, .. } => format!("{}: {message}", address_type.as_str()),
    };
    truncate(&note, MAX_NOTE_BYTES).into_owned()
}

/// Returns the Event's name. Replicas that see the same change derive the same name.
fn name(transition: &Transition) -> String {
    // A dot and 16 digits follow.
    const MAX_PREFIX_BYTES: usize = MAX_NAME_BYTES - 17;
    let (kind, object, uid, address_type) = match &transition.subject {
        Subject::Namespace(name) => ("Namespace", name, name, ""),
        Subject::Node(name) => ("Node", name, name, ""),
        Subject::Service {
            name,
            uid,
            address_type,
            ..
        } => ("Service", name, uid, address_type.as_str()),
        Subject::Weights { name, uid, .. } => ("Service", name, uid, ""),
    };
    let window = transition
        .at
        .as_second()
        .div_euclid(WINDOW_SECONDS)
        .to_string();
    let state = format!("{:?}", transition.state);
    // No part contains the separator: the API server rejects NUL in names and uids.
    let text = [kind, uid, address_type, &state, &window].join("\0");
    // Replicas of different builds need the same hash.
    let hash = certs::hash(text.as_bytes());
    let prefix = &object[..object.floor_char_boundary(MAX_PREFIX_BYTES)];
    // In a DNS subdomain, the part before a dot must end in a letter or a digit.
    format!("{}.{hash}", prefix.trim_end_matches(['.', '-']))
}

/// Truncates `text` to `max_bytes`, including an ellipsis.
fn truncate(text: &str, max_bytes: usize) -> Cow<'_, str> {
    const ELLIPSIS: &str = "…";
    if text.len() <= max_bytes {
        return text.into();
    }
    let end = text.floor_char_boundary(max_bytes - ELLIPSIS.len());
    format!("{}{ELLIPSIS}", &text[..end]).into()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use jiff::Timestamp;
    use proptest::prelude::*;
    use zonewise_hints::cluster::records::slice::AddressType;

    use super::super::journal::Journal;
    use super::*;

    fn web() -> Subject {
        Subject::Service {
            namespace: "shop".into(),
            name: "web".into(),
            uid: "6c9a2d5e".into(),
            address_type: AddressType::Ipv4,
        }
    }

    /// A change at the Unix epoch.
    fn change(subject: Subject, state: EventState, message: &str) -> Transition {
        let mut journal = Journal::default();
        journal.observe(subject, state, false, || message.to_owned());
        Transition {
            at: Timestamp::UNIX_EPOCH,
            ..journal.next().unwrap()
        }
    }

    fn is_subdomain(name: &str) -> bool {
        let is_label = |label: &str| {
            let edge = |c: Option<u8>| c.is_some_and(|c| c.is_ascii_alphanumeric());
            edge(label.bytes().next())
                && edge(label.bytes().last())
                && label
                    .bytes()
                    .all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == b'-')
        };
        name.len() <= MAX_NAME_BYTES && name.split('.').all(is_label)
    }

    #[test]
    fn a_name_is_the_same_for_ten_minutes_and_one_state() {
        let state = || EventState::Disabled("NoZoneSpecified".into());
        let first = change(web(), state(), "x");
        let at = |seconds| Transition {
            at: first.at + Duration::from_secs(seconds),
            ..change(web(), state(), "another sentence")
        };
        assert_eq!(name(&at(599)), name(&first));
        assert_ne!(name(&at(600)), name(&first));
        assert_ne!(name(&change(web(), EventState::Enabled, "x")), name(&first));
    }

    #[test]
    fn a_truncated_name_is_a_valid_subdomain() {
        let long = format!("{}.{}", "a".repeat(235), "b".repeat(17));
        assert_eq!(long.len(), MAX_NAME_BYTES);
        let name = name(&change(Subject::Node(long.into()), EventState::Enabled, ""));
        assert!(is_subdomain(&name), "{name}");
        assert!(name.starts_with(&format!("{}.", "a".repeat(235))), "{name}");
    }

    #[test]
    fn a_note_keeps_its_address_type_and_is_cut_between_characters() {
        let longest = "é".repeat((MAX_NOTE_BYTES - "IPv4: ".len()) / 2);
        let state = || EventState::Disabled("NoZoneSpecified".into());
        let full = note(&change(web(), state(), &longest));
        assert_eq!(full, format!("IPv4: {longest}"));
        let cut = note(&change(web(), state(), &format!("{longest}é")));
        assert_eq!(
            (cut.len(), cut.starts_with("IPv4: éé"), cut.ends_with("é…")),
            (1023, true, true)
        );
    }

    /// A DNS subdomain of up to 253 bytes.
    fn an_object_name() -> impl Strategy<Value = String> {
        let label = "[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?";
        let labels = prop::collection::vec(label, 1..=4);
        labels.prop_filter_map("it is too long for a name", |labels| {
            Some(labels.join(".")).filter(|name| name.len() <= MAX_NAME_BYTES)
        })
    }

    #[test]
    fn names_and_truncated_texts_fit_their_limits() {
        let config = ProptestConfig {
            failure_persistence: None,
            rng_seed: proptest::test_runner::RngSeed::Fixed(7),
            ..ProptestConfig::default()
        };
        proptest!(config, |(object in an_object_name(), text in "\\PC{0,60}", max in 3_usize..100)| {
            let name = name(&change(Subject::Node(object.into()), EventState::Enabled, ""));
            prop_assert!(is_subdomain(&name), "{name}");
            let cut = truncate(&text, max);
            prop_assert!(cut.len() <= max);
            prop_assert_eq!(text.len() <= max, *cut == text);
        });
    }
}
