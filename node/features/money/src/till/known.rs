//! The open cash sessions that this node has seen, so that payments still get their session while the organiser is
//! unavailable.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use onsale_domain::box_office::tills::Session;
use onsale_units::lock;

use super::Till;

const SESSIONS_MAX: usize = 1024;

/// By session ID, so the oldest is dropped first.
#[derive(Default)]
pub(crate) struct KnownTills(Mutex<BTreeMap<u128, Till>>);

impl KnownTills {
    /// Remembers an open session, or forgets a closed one.
    pub(super) fn update(&self, owner: &str, session: Arc<Session>) {
        let mut tills = lock(&self.0);
        tills.remove(&session.id);
        if session.closing().is_none() {
            if tills.len() >= SESSIONS_MAX {
                tills.pop_first();
            }
            tills.insert(session.id, Till { organiser: owner.to_owned(), session });
        }
    }

    /// Records a clerk's current session with an owner. Any that they joined later must have been closed.
    pub(super) fn set_current(&self, owner: &str, clerk: &str, session: Option<Arc<Session>>) {
        let joined_ms = session.as_ref().and_then(|it| it.joined_ms(clerk));
        lock(&self.0).retain(|_, it| it.organiser != owner || it.session.joined_ms(clerk) <= joined_ms);
        if let Some(session) = session {
            self.update(owner, session);
        }
    }

    pub(super) fn of_clerk(&self, owner: &str, clerk: &str) -> Vec<Till> {
        let tills = lock(&self.0);
        let owned = tills.values().filter(|it| it.organiser == owner);
        owned.filter(|it| it.session.joined_ms(clerk).is_some()).cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use onsale_domain::box_office::tills::{Action, Step};

    use super::*;

    fn session(id: u64, action: Action) -> Arc<Session> {
        let step = Step { action, clerk: "clerk".to_owned(), at_ms: id, ..Step::default() };
        Arc::new(Session { id: id.into(), steps: vec![step], ..Session::default() })
    }

    fn ids(known: &KnownTills) -> Vec<u128> {
        let tills = known.of_clerk("opera", "clerk");
        tills.iter().map(|till| till.session.id).collect()
    }

    #[test]
    fn sessions_are_remembered_until_they_close() {
        let known = KnownTills::default();
        known.update("opera", session(2, Action::Open));
        known.set_current("circus", "clerk", None);
        known.set_current("opera", "colleague", None);
        assert_eq!(ids(&known), [2]);
        assert!(known.of_clerk("opera", "colleague").is_empty());

        // Session 2 was closed through another node.
        known.set_current("opera", "clerk", Some(session(1, Action::Open)));
        assert_eq!(ids(&known), [1]);
        known.update("opera", session(1, Action::Close));
        assert!(ids(&known).is_empty());
    }

    #[test]
    fn oldest_session_is_dropped_at_the_limit() {
        let known = KnownTills::default();
        for id in 0..=SESSIONS_MAX {
            known.update("opera", session(id as u64, Action::Open));
        }
        let kept = ids(&known);
        assert_eq!((kept.len(), kept[0]), (SESSIONS_MAX, 1));
    }
}
