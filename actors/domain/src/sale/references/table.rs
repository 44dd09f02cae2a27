//! Stores the successful calls that partners made with their own references, by `Subject`: the hold or order concerned.
//! Only the entries are encoded, and the indexes are derived from them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_core::collections::ChunkedSet;
use onsale_core::ids::{HoldId, OrderId, PartnerId, Revision};
use onsale_core::outcome::{Done, SeatRun, SeatRuns};
use onsale_core::stored;
use onsale_core::stored::Stored;
use onsale_core::violation::InvariantReporter;

use super::{attempt, fingerprint};
use crate::command::Request;

/// `sweep` runs only above this many *unplaced* subjects: holds, and orders that are not placed yet.
const UNPLACED_MIN: usize = 1_024;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct References {
    entries: BTreeMap<Subject, Arc<Entry>>,
    keys: BTreeMap<(PartnerId, u128), Subject>,
    /// By `Entry::sweep_rank`.
    unplaced: BTreeSet<(u64, Subject)>,
    /// The placed orders, by the fingerprints of their references.
    orders: ChunkedSet<(u32, OrderId)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Subject {
    pub id: u128,
    pub partner: PartnerId,
    pub is_order: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Entry {
    /// The reference that created the subject, which may be empty.
    reference: String,
    hold_reference: String,
    pub calls: Vec<Call>,
    /// The position in the queue for `sweep`, or `None` for a placed order, which stays.
    sweep_rank: Option<u64>,
}

/// A call that succeeded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Call {
    key: u128,
    pub hash: u64,
    attempt: u64,
    revision: u64,
    deadline_ms: u64,
    seats: Vec<SeatRun>,
}

stored!(Subject: id partner is_order);
stored!(Entry: reference hold_reference calls sweep_rank);
stored!(Call: key hash attempt revision deadline_ms seats);

impl References {
    /// Returns the fingerprint of every reference that names an order, or may yet do so.
    pub fn fingerprints(&self) -> impl Iterator<Item = u32> {
        self.entries
            .iter()
            .flat_map(|(subject, entry)| entry.references().map(move |it| fingerprint(subject.partner, it)))
    }

    pub(super) fn entry(&self, subject: Subject) -> Option<&Entry> {
        self.entries.get(&subject).map(Arc::as_ref)
    }

    pub(super) fn call(&self, request: &Request<'_>) -> Option<(Subject, &Call)> {
        let subject = *self.keys.get(&(request.partner, request.key.0))?;
        let mut calls = self.entry(subject)?.calls.iter();
        Some((subject, calls.find(|it| it.key == request.key.0)?))
    }

    pub(super) fn orders_with(&self, fingerprint: u32) -> impl Iterator<Item = OrderId> {
        let range = (fingerprint, OrderId(0))..=(fingerprint, OrderId(u128::MAX));
        self.orders.range(range).map(|(_, order)| order)
    }

    /// Adds a call to a subject. It replaces any earlier call with the same key.
    pub(super) fn record(&mut self, subject: Subject, call: Option<Call>, reference: Option<&str>, is_placed: bool) {
        let sweep_rank = (!is_placed).then(|| self.next_sweep_rank());
        let mut entry = self.detach(subject);
        if let Some(call) = call {
            self.add_call(subject, &mut entry, call);
        }
        if let Some(reference) = reference {
            entry.reference = reference.into();
        }
        self.attach(subject, Entry { sweep_rank, ..entry });
    }

    /// Passes a hold's calls on to the order that it has become.
    pub(super) fn place(&mut self, hold: Subject, order: Subject) {
        let (held, mut entry) = (self.detach(hold), self.detach(order));
        for call in held.calls {
            self.add_call(order, &mut entry, call);
        }
        (entry.hold_reference, entry.sweep_rank) = (held.reference, None);
        self.attach(order, entry);
    }

    /// Merges another table's entry for a placed order.
    pub(super) fn adopt(&mut self, other: &References, order: Subject) {
        let Some(recorded) = other.entry(order) else {
            return;
        };
        let mut entry = self.detach(order);
        for call in &recorded.calls {
            self.add_call(order, &mut entry, call.clone());
        }
        let (calls, sweep_rank) = (entry.calls, None);
        self.attach(order, Entry { calls, sweep_rank, ..recorded.clone() });
    }

    /// Returns the holds and unplaced orders that have a reference.
    pub(super) fn unplaced_with_text(&self) -> impl Iterator<Item = Subject> {
        let subjects = self.unplaced.iter().map(|(_, subject)| *subject);
        subjects.filter(|it| self.entry(*it).is_some_and(|entry| entry.references().next().is_some()))
    }

    /// Erases the text of a subject's references. Its calls stay, so a retry still gets the first answer.
    pub(super) fn erase_text(&mut self, subject: Subject) {
        if self.entries.contains_key(&subject) {
            let Entry { calls, sweep_rank, .. } = self.detach(subject);
            self.attach(subject, Entry { calls, sweep_rank, ..Entry::default() });
        }
    }

    pub(super) fn remove(&mut self, subject: Subject) {
        for call in self.detach(subject).calls {
            self.keys.remove(&(subject.partner, call.key));
        }
    }

    /// Visits the two subjects that have waited longest, and drops those that have ended. A call adds only one, so
    /// ended subjects cannot outgrow the others.
    pub(super) fn sweep(&mut self, exists: impl Fn(Subject) -> bool) {
        for _ in 0..2 {
            if self.unplaced.len() > UNPLACED_MIN
                && let Some(&(_, subject)) = self.unplaced.first()
            {
                if exists(subject) {
                    // Move it to the back of the queue.
                    let sweep_rank = Some(self.next_sweep_rank());
                    let entry = self.detach(subject);
                    self.attach(subject, Entry { sweep_rank, ..entry });
                } else {
                    self.remove(subject);
                }
            }
        }
    }

    pub(super) fn without_orders(&self) -> References {
        let mut entries = self.entries.clone();
        entries.retain(|_, entry| entry.sweep_rank.is_some());
        References::from_entries(entries)
    }

    pub(super) fn check(&self, is_placed: impl Fn(Subject) -> bool, claim: &mut InvariantReporter<'_>) {
        let calls: usize = self.entries.values().map(|it| it.calls.len()).sum();
        let is_indexed = calls == self.keys.len() && *self == References::from_entries(self.entries.clone());
        claim("each reference has one call, and is indexed", is_indexed, format!("{calls} calls"));
        let stray = self.entries.iter().find(|(subject, entry)| entry.sweep_rank.is_none() && !is_placed(**subject));
        claim("only the references of orders are kept for good", stray.is_none(), format!("{stray:?}"));
    }

    fn from_entries(entries: BTreeMap<Subject, Arc<Entry>>) -> References {
        let mut table = References::default();
        for (subject, entry) in entries {
            table.keys.extend(entry.calls.iter().map(|it| ((subject.partner, it.key), subject)));
            table.attach(subject, Arc::unwrap_or_clone(entry));
        }
        table
    }

    fn next_sweep_rank(&self) -> u64 {
        self.unplaced.last().map_or(0, |(sweep_rank, _)| sweep_rank.saturating_add(1))
    }

    /// Adds a call to the subject's detached `entry`, and removes any earlier call with its key.
    fn add_call(&mut self, subject: Subject, entry: &mut Entry, call: Call) {
        if let Some(earlier) = self.keys.insert((subject.partner, call.key), subject) {
            let owner = self.entries.get_mut(&earlier).map_or(&mut *entry, Arc::make_mut);
            owner.calls.retain(|it| it.key != call.key);
        }
        entry.calls.reserve_exact(1);
        entry.calls.push(call);
    }

    /// Takes an entry out of everything but `keys`. An unknown subject has an empty one.
    fn detach(&mut self, subject: Subject) -> Entry {
        let entry = self.entries.remove(&subject).map(Arc::unwrap_or_clone).unwrap_or_default();
        match entry.sweep_rank {
            Some(sweep_rank) => _ = self.unplaced.remove(&(sweep_rank, subject)),
            None => entry.rows(subject).for_each(|it| self.orders.remove(&it)),
        }
        entry
    }

    fn attach(&mut self, subject: Subject, entry: Entry) {
        match entry.sweep_rank {
            Some(sweep_rank) => _ = self.unplaced.insert((sweep_rank, subject)),
            None => entry.rows(subject).for_each(|it| self.orders.insert(it)),
        }
        self.entries.insert(subject, Arc::new(entry));
    }
}

impl Stored for References {
    fn put(&self, out: &mut Vec<u8>) {
        self.entries.put(out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        Stored::take(bytes).map(References::from_entries)
    }
}

impl Subject {
    pub fn hold(partner: PartnerId, HoldId(id): HoldId) -> Subject {
        Subject { id, partner, is_order: false }
    }

    pub fn order(partner: PartnerId, OrderId(id): OrderId) -> Subject {
        Subject { id, partner, is_order: true }
    }
}

impl Entry {
    pub fn references(&self) -> impl Iterator<Item = &str> {
        let both = [self.reference.as_str(), self.hold_reference.as_str()];
        both.into_iter().filter(|it| !it.is_empty())
    }

    fn rows(&self, order: Subject) -> impl Iterator<Item = (u32, OrderId)> {
        self.references().map(move |it| (fingerprint(order.partner, it), OrderId(order.id)))
    }
}

impl Call {
    pub fn new(request: &Request<'_>, done: &Done) -> Call {
        Call {
            key: request.key.0,
            hash: request.hash,
            attempt: attempt::of(&request.command),
            revision: done.revision.0,
            deadline_ms: done.deadline_ms,
            seats: done.seats.as_slice().to_vec(),
        }
    }

    /// Returns the stored answer. If the retry is another attempt, an extra seat run encodes the first; see `attempt`.
    pub fn done(&self, retry: &Request<'_>) -> Done {
        let mut seats = self.seats.clone();
        if attempt::of(&retry.command) != self.attempt {
            seats.push(attempt::to_run(self.attempt));
        }
        Done { revision: Revision(self.revision), deadline_ms: self.deadline_ms, seats: SeatRuns::from_slice(&seats) }
    }
}
