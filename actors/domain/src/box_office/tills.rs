//! An organiser's cash sessions. Each is an append-only list of steps, from opening a drawer to counting it. The takings
//! themselves are recorded in the sales.
//!
//! Closed sessions are kept for good, in shared chunks, so that no command or query copies or scans them all.

mod append_to_till;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_core::ids::{PartnerId, SaleId};
use onsale_core::rejection::{Phase, Rejection};
use onsale_core::stored;

use crate::sale::organiser::{Organiser, Query};

/// The most events that a closing lists. Each takes 12 bytes.
pub const COUNTED_EVENTS_MAX: usize = 1_000;
const CHUNK_MAX: usize = 512;

pub const INVALID: Rejection = Rejection::KeyReused;
pub const NAME_IN_USE: Rejection = Rejection::ReferenceInUse;
pub const CLOSED: Rejection = Rejection::PhaseForbids { phase: Phase::Closed };

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tills {
    open: BTreeMap<u128, Arc<Session>>,
    /// By the lowest ID that a chunk may hold.
    closed: BTreeMap<u128, Arc<Chunk>>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Chunk {
    sessions: BTreeMap<u128, Arc<Session>>,
    /// Everybody who took part in them, so that a clerk's list skips other chunks.
    clerks: BTreeSet<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Session {
    /// A UUIDv7, so the oldest session comes first.
    pub id: u128,
    pub name: String,
    /// The partner whose money the drawer holds.
    pub partner: PartnerId,
    pub currency: String,
    pub test_mode: bool,
    pub steps: Vec<Step>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Step {
    pub action: Action,
    /// The idempotency key of the request.
    pub call: u128,
    /// A key ID.
    pub clerk: String,
    pub at_ms: u64,
    /// In minor units: the float, the cash that was moved, or the counted cash.
    pub amount: i64,
    /// The cash that was expected at closing.
    pub expected: i64,
    /// For a closing, how many payments of each event it covers. Without it, all count.
    pub counted: Option<Vec<(SaleId, u32)>>,
    pub note: String,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Action {
    #[default]
    Open,
    Join,
    MoveCash,
    Close,
}

stored!(Tills: open closed);
stored!(Chunk: sessions clerks);
stored!(Session: id name partner currency test_mode steps);
stored!(Step: action call clerk at_ms amount expected [636: 1 counted] note);
stored!(Action: 1 Open, 2 Join, 3 MoveCash, 4 Close);

impl Session {
    pub fn closing(&self) -> Option<&Step> {
        self.steps.last().filter(|it| it.action == Action::Close)
    }

    /// Returns how many of an event's payments belong to the session, oldest first. A sale that was under way at the
    /// closing, or a node that has missed it, may still name the session afterwards.
    pub fn payments_max(&self, event: SaleId) -> usize {
        match self.closing().and_then(|it| it.counted.as_ref()) {
            Some(counted) => counted.iter().find(|(id, _)| *id == event).map_or(0, |(_, count)| *count as usize),
            None => usize::MAX,
        }
    }

    pub fn has_clerk(&self, clerk: &str) -> bool {
        self.steps.iter().any(|step| step.clerk == clerk)
    }

    pub fn joined_ms(&self, clerk: &str) -> Option<u64> {
        let joins =
            self.steps.iter().filter(|it| it.clerk == clerk && matches!(it.action, Action::Open | Action::Join));
        joins.map(|step| step.at_ms).max()
    }
}

impl Tills {
    pub fn get(&self, id: u128) -> Option<&Arc<Session>> {
        let closed = || self.closed.range(..=id).next_back()?.1.sessions.get(&id);
        self.open.get(&id).or_else(closed)
    }

    pub fn sessions(&self) -> impl Iterator<Item = &Arc<Session>> {
        self.closed.values().flat_map(|it| it.sessions.values()).chain(self.open.values())
    }

    /// Returns the sessions with a note that were closed before a time.
    pub(crate) fn with_notes(&self, before_ms: u64) -> impl Iterator<Item = u128> {
        let closed = self.closed.values().flat_map(|it| it.sessions.values());
        // IDs are in the order of opening.
        let opened = closed.take_while(move |it| it.steps.first().is_some_and(|step| step.at_ms < before_ms));
        let due = opened.filter(move |it| it.closing().is_some_and(|step| step.at_ms < before_ms));
        due.filter(|it| it.steps.iter().any(|step| !step.note.is_empty())).map(|it| it.id)
    }

    pub(crate) fn erase_notes(&mut self, before_ms: u64) {
        for id in Vec::from_iter(self.with_notes(before_ms)) {
            if let Some((_, chunk)) = self.closed.range_mut(..=id).next_back()
                && let Some(session) = Arc::make_mut(chunk).sessions.get_mut(&id)
            {
                Arc::make_mut(session).steps.iter_mut().for_each(|step| step.note.clear());
            }
        }
    }

    /// Stores a session, unless the stored one is closed or has as many steps. Returns whether it did.
    pub(crate) fn merge(&mut self, session: &Arc<Session>) -> bool {
        if let Some(stored) = self.get(session.id)
            && (stored.closing().is_some() || stored.steps.len() >= session.steps.len())
        {
            return false;
        }
        if session.closing().is_none() {
            self.open.insert(session.id, Arc::clone(session));
            return true;
        }
        self.open.remove(&session.id);
        let start = self.closed.range(..=session.id).next_back().map_or(0, |(start, _)| *start);
        let chunk = Arc::make_mut(self.closed.entry(start).or_default());
        chunk.insert(session);
        // Split a full chunk in half.
        if chunk.sessions.len() > CHUNK_MAX
            && let Some(&middle) = chunk.sessions.keys().nth(CHUNK_MAX >> 1)
        {
            for (id, session) in std::mem::take(chunk).sessions {
                let half = if id < middle { start } else { middle };
                Arc::make_mut(self.closed.entry(half).or_default()).insert(&session);
            }
        }
        true
    }
}

impl Chunk {
    fn insert(&mut self, session: &Arc<Session>) {
        self.clerks.extend(session.steps.iter().map(|step| step.clerk.clone()));
        self.sessions.insert(session.id, Arc::clone(session));
    }
}

/// Finds the open session that a clerk opened or joined last.
pub struct CurrentSession {
    pub clerk: String,
}

stored!(CurrentSession: clerk);

impl Query for CurrentSession {
    type Output = Option<Arc<Session>>;

    fn run(&self, organiser: &Organiser) -> Self::Output {
        let joined = organiser.tills.open.values().filter(|it| it.joined_ms(&self.clerk).is_some());
        joined.max_by_key(|it| it.joined_ms(&self.clerk)).cloned()
    }
}

pub struct GetSession {
    pub id: u128,
}

stored!(GetSession: id);

impl Query for GetSession {
    type Output = Option<Arc<Session>>;

    fn run(&self, organiser: &Organiser) -> Self::Output {
        organiser.tills.get(self.id).cloned()
    }
}

/// Lists all open sessions, and then a page of the closed ones, newest first.
pub struct ListSessions {
    /// Limits the page to the sessions in which this clerk took part.
    pub clerk: Option<String>,
    /// The highest ID on the page.
    pub first: u128,
    pub count: u16,
}

stored!(ListSessions: clerk first count);

impl Query for ListSessions {
    type Output = Vec<Arc<Session>>;

    fn run(&self, organiser: &Organiser) -> Self::Output {
        let (tills, clerk) = (&organiser.tills, self.clerk.as_deref());
        let page = tills
            .closed
            .range(..=self.first)
            .rev()
            .filter(|(_, chunk)| clerk.is_none_or(|clerk| chunk.clerks.contains(clerk)))
            .flat_map(|(_, chunk)| chunk.sessions.range(..=self.first).rev())
            .map(|(_, session)| session)
            .filter(|session| clerk.is_none_or(|clerk| session.has_clerk(clerk)))
            .take(self.count.into());
        tills.open.values().chain(page).cloned().collect()
    }
}
