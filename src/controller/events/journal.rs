//! The last state of each object, and the changes that are still to be posted.

use std::collections::HashMap;

use jiff::Timestamp;

use super::{State, Subject};

/// How many objects can wait for an Event: at five a second, half an hour. Changes of others are not posted.
const MOST_PENDING: usize = 10_000;

/// A change of an object's state.
#[derive(Debug, Clone)]
pub(super) struct Transition {
    pub(super) subject: Subject,
    pub(super) state: State,
    pub(super) sentence: String,
    pub(super) at: Timestamp,
    pub(super) failures: u32,
}

/// See the [module](self).
#[derive(Debug, Default)]
pub(super) struct Journal {
    /// Those that are not silent.
    states: HashMap<Subject, State>,
    /// The last change of each object, until it is posted.
    pending: HashMap<Subject, Transition>,
}

impl Journal {
    pub(super) fn observe(
        &mut self,
        subject: Subject,
        state: State,
        is_known: bool,
        sentence: impl FnOnce() -> String,
    ) {
        if *self.states.get(&subject).unwrap_or(&State::Silent) == state {
            return;
        }
        self.pending.remove(&subject);
        if state == State::Silent {
            self.states.remove(&subject);
            return;
        }
        self.states.insert(subject.clone(), state.clone());
        if !is_known && self.pending.len() < MOST_PENDING {
            let transition = Transition {
                subject: subject.clone(),
                state,
                sentence: sentence(),
                at: Timestamp::now(),
                failures: 0,
            };
            self.pending.insert(subject, transition);
        }
    }

    /// Forgets the Nodes that `lacks` something no longer names.
    pub(super) fn keep_nodes(&mut self, lacks: impl Fn(&str) -> bool) {
        self.retain(|subject| match subject {
            Subject::Node(name) => lacks(name),
            Subject::Service { .. } => true,
        });
    }

    pub(super) fn forget_service(&mut self, namespace: &str, name: &str, uid: Option<&str>) {
        self.retain(|subject| match subject {
            Subject::Service {
                namespace: in_namespace,
                name: named,
                uid: with_uid,
                ..
            } => (&**in_namespace, &**named) != (namespace, name) || Some(&**with_uid) == uid,
            Subject::Node(_) => true,
        });
    }

    fn retain(&mut self, keep: impl Fn(&Subject) -> bool) {
        self.states.retain(|subject, _| keep(subject));
        self.pending.retain(|subject, _| keep(subject));
    }

    pub(super) fn forget_before(&mut self, moment: Timestamp) {
        self.pending.retain(|_, transition| transition.at >= moment);
    }

    /// The next change to post: what failed least, Nodes first, the oldest first. It stays until it is [settled](Self::settle).
    pub(super) fn next(&self) -> Option<Transition> {
        let order = |t: &&Transition| (t.failures, !matches!(t.subject, Subject::Node(_)), t.at);
        self.pending.values().min_by_key(order).cloned()
    }

    /// Removes a finished change, or counts a failure. Does nothing if the object changed again during the call.
    pub(super) fn settle(&mut self, posted: &Transition, is_done: bool) {
        let pending = self.pending.get_mut(&posted.subject);
        let Some(pending) = pending.filter(|pending| pending.at == posted.at) else {
            return;
        };
        if is_done {
            self.pending.remove(&posted.subject);
        } else {
            pending.failures += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use zonewise_core::cluster::slice::AddressType;

    use super::*;

    fn service(name: &str) -> Subject {
        Subject::Service {
            namespace: "shop".into(),
            name: name.into(),
            uid: format!("uid-of-{name}").into(),
            address_type: AddressType::Ipv4,
        }
    }

    fn disabled(word: &'static str) -> State {
        State::Disabled(word.into())
    }

    fn see(journal: &mut Journal, subject: Subject, state: State) {
        journal.observe(subject, state, false, || "x".to_owned());
    }

    /// Posts all that is pending.
    fn posted(journal: &mut Journal) -> Vec<(Subject, State)> {
        let mut posted = Vec::new();
        while let Some(next) = journal.next() {
            journal.settle(&next, true);
            posted.push((next.subject, next.state));
        }
        posted
    }

    #[test]
    fn only_changes_are_posted_and_what_was_known_at_the_start_is_none() {
        let mut journal = Journal::default();
        journal.observe(service("old"), State::Enabled, true, || {
            panic!("it is known")
        });
        see(&mut journal, service("old"), State::Enabled);
        see(&mut journal, service("new"), State::Enabled);
        see(&mut journal, service("new"), State::Enabled);
        see(&mut journal, service("none"), State::Silent);
        assert_eq!(posted(&mut journal), [(service("new"), State::Enabled)]);
        see(&mut journal, service("old"), disabled("A"));
        assert_eq!(posted(&mut journal), [(service("old"), disabled("A"))]);
    }

    #[test]
    fn of_changes_that_were_not_posted_the_last_counts() {
        let mut journal = Journal::default();
        for state in [State::Enabled, disabled("A"), disabled("B")] {
            see(&mut journal, service("web"), state);
        }
        see(&mut journal, service("api"), State::Enabled);
        see(&mut journal, service("api"), State::Silent);
        assert_eq!(posted(&mut journal), [(service("web"), disabled("B"))]);
    }

    #[test]
    fn a_change_during_the_call_is_posted_afterwards() {
        let mut journal = Journal::default();
        see(&mut journal, service("web"), State::Enabled);
        let first = journal.next().unwrap();
        std::thread::sleep(Duration::from_millis(1));
        see(&mut journal, service("web"), disabled("A"));
        journal.settle(&first, true);
        assert_eq!(posted(&mut journal), [(service("web"), disabled("A"))]);
    }

    #[test]
    fn nodes_go_first_and_what_fails_lets_others_pass() {
        let mut journal = Journal::default();
        let node = Subject::Node("n7".into());
        see(&mut journal, service("web"), disabled("A"));
        see(&mut journal, node.clone(), disabled("zone"));
        let failed = journal.next().unwrap();
        assert_eq!(failed.subject, node);
        journal.settle(&failed, false);
        let order = posted(&mut journal).into_iter().map(|(subject, _)| subject);
        assert_eq!(order.collect::<Vec<_>>(), [service("web"), node]);
    }

    #[test]
    fn what_is_gone_is_forgotten_and_new_under_another_uid() {
        let mut journal = Journal::default();
        for name in ["web", "api"] {
            see(&mut journal, service(name), State::Enabled);
        }
        journal.forget_service("shop", "web", Some("another"));
        journal.forget_service("shop", "api", Some("uid-of-api"));
        assert_eq!(posted(&mut journal), [(service("api"), State::Enabled)]);
        see(&mut journal, service("web"), State::Enabled);
        assert_eq!(posted(&mut journal).len(), 1);
    }

    #[test]
    fn a_new_leader_posts_only_what_changed_lately() {
        let mut journal = Journal::default();
        see(&mut journal, service("web"), State::Enabled);
        journal.forget_before(Timestamp::now() - Duration::from_mins(1));
        assert!(journal.next().is_some());
        journal.forget_before(Timestamp::now() + Duration::from_mins(1));
        assert!(journal.next().is_none());
    }
}
