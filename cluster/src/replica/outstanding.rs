//! Tracks the proposed entries that have no outcome yet. Each callback fires exactly once, on the first of Raft's
//! response, the loss of leadership and the deadline.

use std::collections::BTreeMap;
use std::sync::Mutex;

use onsale_map::Term;
use tokio::time::Instant;

use super::slots::Slot;
use crate::bugs::{Bug, planted};
use crate::group::{ProposalOutcome, ProposeReply};
use crate::mutex::lock;

#[derive(Default)]
pub(crate) struct PendingProposals {
    entries: Mutex<Entries>,
}

#[derive(Default)]
struct Entries {
    next: u64,
    by_id: BTreeMap<u64, Waiting>,
}

struct Waiting {
    term: Term,
    deadline: Instant,
    replies: Vec<ProposeReply>,
    /// The entry's share of the in-flight limit, which is released with the outcome.
    _slot: Slot,
}

impl PendingProposals {
    /// Registers the callbacks of one entry, and returns the ID with which to resolve them.
    pub(crate) fn insert(&self, term: Term, deadline: Instant, replies: Vec<ProposeReply>, slot: Slot) -> u64 {
        let mut entries = lock(&self.entries);
        entries.next += 1;
        let id = entries.next;
        let waiting = Waiting { term, deadline, replies, _slot: slot };
        entries.by_id.insert(id, waiting);
        id
    }

    /// Reports an entry's outcome to its callers, unless they already have one.
    pub(crate) fn resolve(&self, id: u64, outcome: ProposalOutcome) {
        let waiting = lock(&self.entries).by_id.remove(&id);
        if let Some(waiting) = waiting {
            waiting.respond(outcome);
        }
    }

    /// Resolves the entries of all terms except `current` as unknown, since they may still commit.
    pub(crate) fn abandon(&self, current: Option<Term>) {
        self.abandon_if(|waiting| Some(waiting.term) != current);
    }

    pub(crate) fn abandon_overdue(&self, now: Instant) {
        self.abandon_if(|waiting| waiting.deadline <= now);
    }

    pub(crate) fn len(&self) -> usize {
        lock(&self.entries).by_id.len()
    }

    fn abandon_if(&self, matches: impl Fn(&Waiting) -> bool) {
        let abandoned: Vec<Waiting> = {
            let mut entries = lock(&self.entries);
            let matching = entries.by_id.iter().filter(|(_, it)| matches(it));
            let ids: Vec<u64> = matching.map(|(id, _)| *id).collect();
            Vec::from_iter(ids.iter().filter_map(|id| entries.by_id.remove(id)))
        };
        // The callbacks are the callers' code, so they run outside the lock. `planted` guards a deliberate bug for
        // mutation tests.
        let outcome = if planted(Bug::DiscardedIsFailed) {
            ProposalOutcome::NotLeader { leader: None }
        } else {
            ProposalOutcome::Unknown
        };
        for waiting in abandoned {
            waiting.respond(outcome);
        }
    }
}

impl Waiting {
    fn respond(self, outcome: ProposalOutcome) {
        for reply in self.replies {
            reply(outcome);
        }
    }
}
