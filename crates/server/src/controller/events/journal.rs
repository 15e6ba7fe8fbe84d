//! The last state of each object, and the changes that are still to be posted as Events.

use std::collections::BTreeMap;

use jiff::Timestamp;
use zonewise_hints::cluster::parse::name_hash::NameHash;
use zonewise_hints::cluster::records::slice::AddressType;

use super::{EventState, Subject};

/// About half an hour of Events at five per second. Further changes are dropped, but routine ones give way.
const MAX_PENDING: usize = 10_000;

/// A change of an object's state.
#[derive(Debug, Clone)]
pub(super) struct Transition {
    pub(super) subject: Subject,
    pub(super) state: EventState,
    pub(super) message: String,
    pub(super) at: Timestamp,
    pub(super) failures: u32,
}

/// Whether an Event only says that all is well. Hundreds of these come at once when a cluster opts in.
fn is_routine(state: &EventState) -> bool {
    *state == EventState::Enabled
}

/// A compact key for a [`Subject`], because the journal has an entry for each opted-in Service.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum SubjectKey {
    Node(Box<str>),
    Service(NameHash, AddressType),
    /// Includes the state, so that a hold does not replace the pending Event of a change.
    Weights(NameHash),
    /// An Event about a zone. It includes the state, so that Events about different zones do not replace each other.
    Zone(NameHash),
}

impl SubjectKey {
    fn of(subject: &Subject, state: &EventState) -> Self {
        match subject {
            Subject::Namespace(_) => Self::Zone(NameHash::of(&format!("{state:?}"))),
            Subject::Node(name) => Self::Node(name.clone()),
            Subject::Service {
                namespace,
                name,
                uid,
                address_type,
            } => Self::service([namespace, name, uid], *address_type),
            Subject::Weights { uid, .. } => {
                Self::Weights(NameHash::of(&format!("{uid}/{state:?}")))
            }
        }
    }

    fn service(identity: [&str; 3], address_type: AddressType) -> Self {
        Self::Service(NameHash::of(&identity.join("/")), address_type)
    }
}

#[derive(Debug, Default)]
pub(super) struct Journal {
    /// Objects in the state `Silent` have no entry.
    states: BTreeMap<SubjectKey, EventState>,
    /// The last change of each object, until it is posted.
    pending: BTreeMap<SubjectKey, Transition>,
}

impl Journal {
    /// Records the state of an object, and queues an Event if it has changed. `Silent` and an initial state get no Event.
    pub(super) fn observe(
        &mut self,
        subject: Subject,
        state: EventState,
        is_initial: bool,
        message: impl FnOnce() -> String,
    ) {
        let key = SubjectKey::of(&subject, &state);
        if *self.states.get(&key).unwrap_or(&EventState::Silent) == state {
            return;
        }

        // A change that is not posted yet is out of date.
        self.pending.remove(&key);
        if state == EventState::Silent {
            self.states.remove(&key);
            return;
        }
        self.states.insert(key, state.clone());
        if !is_initial {
            self.queue(subject, state, message);
        }
    }

    pub(super) fn has_state(&self, subject: &Subject) -> bool {
        let key = SubjectKey::of(subject, &EventState::Silent);
        self.states.contains_key(&key)
    }

    /// Replaces the pending Event of the object. Does nothing if the journal is full, and no routine Event can give way.
    pub(super) fn queue(
        &mut self,
        subject: Subject,
        state: EventState,
        message: impl FnOnce() -> String,
    ) {
        if self.pending.len() >= MAX_PENDING && !is_routine(&state) {
            self.drop_routine();
        }
        if self.pending.len() < MAX_PENDING {
            let key = SubjectKey::of(&subject, &state);
            let transition = Transition {
                subject,
                state,
                message: message(),
                at: Timestamp::now(),
                failures: 0,
            };
            self.pending.insert(key, transition);
        }
    }

    /// Drops one routine Event, if any is pending.
    fn drop_routine(&mut self) {
        let routine = self.pending.iter().find(|(_, it)| is_routine(&it.state));
        if let Some((key, _)) = routine {
            let key = key.clone();
            self.pending.remove(&key);
        }
    }

    /// Forgets each Node for which `keep` returns false.
    pub(super) fn retain_nodes(&mut self, keep: impl Fn(&str) -> bool) {
        let keep = |key: &SubjectKey| match key {
            SubjectKey::Node(name) => keep(name),
            _ => true,
        };
        self.states.retain(|key, _| keep(key));
        self.pending.retain(|key, _| keep(key));
    }

    pub(super) fn forget_service(&mut self, namespace: &str, name: &str, uid: &str) {
        for address_type in [AddressType::Ipv4, AddressType::Ipv6, AddressType::Other] {
            let key = SubjectKey::service([namespace, name, uid], address_type);
            self.states.remove(&key);
            self.pending.remove(&key);
        }
    }

    pub(super) fn forget_before(&mut self, moment: Timestamp) {
        self.pending.retain(|_, transition| transition.at >= moment);
    }

    /// The next change to post: fewest failures first, then zones and Nodes, then all but routine ones, then the oldest.
    /// It stays pending until [`Self::record_attempt`].
    pub(super) fn next(&self) -> Option<Transition> {
        let next = self.pending.values().min_by_key(|transition| {
            let goes_first = matches!(transition.subject, Subject::Namespace(_) | Subject::Node(_));
            let goes_last = is_routine(&transition.state);
            (transition.failures, !goes_first, goes_last, transition.at)
        });
        next.cloned()
    }

    /// Removes a finished change, or counts a failure. Does nothing if the object changed again while the Event was
    /// being posted.
    pub(super) fn record_attempt(&mut self, posted: &Transition, is_done: bool) {
        let key = SubjectKey::of(&posted.subject, &posted.state);
        let Some(pending) = self.pending.get_mut(&key) else {
            return;
        };
        if pending.at != posted.at {
            return;
        }

        if is_done {
            self.pending.remove(&key);
        } else {
            pending.failures += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use zonewise_hints::cluster::records::slice::AddressType;

    use super::*;

    fn service(name: &str) -> Subject {
        Subject::Service {
            namespace: "shop".into(),
            name: name.into(),
            uid: format!("uid-of-{name}").into(),
            address_type: AddressType::Ipv4,
        }
    }

    fn disabled(reason: &'static str) -> EventState {
        EventState::Disabled(reason.into())
    }

    fn see(journal: &mut Journal, subject: Subject, state: EventState) {
        journal.observe(subject, state, false, || "x".to_owned());
    }

    /// Posts all pending changes.
    fn posted(journal: &mut Journal) -> Vec<(Subject, EventState)> {
        let mut posted = Vec::new();
        while let Some(next) = journal.next() {
            journal.record_attempt(&next, true);
            posted.push((next.subject, next.state));
        }
        posted
    }

    #[test]
    fn changes_are_posted_and_initial_states_are_not() {
        let mut journal = Journal::default();
        journal.observe(service("old"), EventState::Enabled, true, || {
            panic!("it is known")
        });
        see(&mut journal, service("old"), EventState::Enabled);
        see(&mut journal, service("new"), EventState::Enabled);
        see(&mut journal, service("new"), EventState::Enabled);
        see(&mut journal, service("none"), EventState::Silent);
        assert_eq!(
            posted(&mut journal),
            [(service("new"), EventState::Enabled)]
        );
        see(&mut journal, service("old"), disabled("A"));
        assert_eq!(posted(&mut journal), [(service("old"), disabled("A"))]);
    }

    #[test]
    fn only_the_last_pending_change_is_posted() {
        let mut journal = Journal::default();
        for state in [EventState::Enabled, disabled("A"), disabled("B")] {
            see(&mut journal, service("web"), state);
        }
        see(&mut journal, service("api"), EventState::Enabled);
        see(&mut journal, service("api"), EventState::Silent);
        assert_eq!(posted(&mut journal), [(service("web"), disabled("B"))]);
    }

    #[test]
    fn a_change_during_the_call_is_posted_afterwards() {
        let mut journal = Journal::default();
        see(&mut journal, service("web"), EventState::Enabled);
        let first = journal.next().unwrap();
        // Changes differ by their time.
        while Timestamp::now() == first.at {
            std::hint::spin_loop();
        }
        see(&mut journal, service("web"), disabled("A"));
        journal.record_attempt(&first, true);
        assert_eq!(posted(&mut journal), [(service("web"), disabled("A"))]);
    }

    #[test]
    fn nodes_go_first_and_failed_events_go_last() {
        let mut journal = Journal::default();
        let node = Subject::Node("n7".into());
        see(&mut journal, service("web"), disabled("A"));
        see(&mut journal, node.clone(), disabled("zone"));
        let failed = journal.next().unwrap();
        assert_eq!(failed.subject, node);
        journal.record_attempt(&failed, false);
        let order = posted(&mut journal).into_iter().map(|(subject, _)| subject);
        assert_eq!(order.collect::<Vec<_>>(), [service("web"), node]);
    }

    #[test]
    fn a_help_goes_before_a_full_journal_of_opt_ins() {
        let mut journal = Journal::default();
        for number in 0..MAX_PENDING {
            let subject = service(&number.to_string());
            see(&mut journal, subject, EventState::Enabled);
        }
        let weights = Subject::Weights {
            namespace: "shop".into(),
            name: "web".into(),
            uid: "uid-of-web".into(),
        };
        let state = EventState::WeightsChanged("a=1".into());
        journal.queue(weights.clone(), state, String::new);
        assert_eq!(journal.next().unwrap().subject, weights);
        assert_eq!(journal.pending.len(), MAX_PENDING);
    }

    #[test]
    fn a_service_is_forgotten_when_its_uid_changes() {
        let mut journal = Journal::default();
        for name in ["web", "api"] {
            see(&mut journal, service(name), EventState::Enabled);
        }
        journal.forget_service("shop", "web", "uid-of-web");
        journal.forget_service("shop", "api", "another");
        assert_eq!(
            posted(&mut journal),
            [(service("api"), EventState::Enabled)]
        );
        see(&mut journal, service("web"), EventState::Enabled);
        assert_eq!(posted(&mut journal).len(), 1);
    }

    #[test]
    fn a_new_leader_posts_only_recent_changes() {
        let mut journal = Journal::default();
        see(&mut journal, service("web"), EventState::Enabled);
        journal.forget_before(Timestamp::now() - Duration::from_mins(1));
        assert!(journal.next().is_some());
        journal.forget_before(Timestamp::now() + Duration::from_mins(1));
        assert!(journal.next().is_none());
    }
}
