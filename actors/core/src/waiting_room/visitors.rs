//! Stores all visitors in arrival order, with an index by ID. The list is chunked so that growing it never doubles its
//! memory, and so that a snapshot can share the chunks that do not change.

use std::sync::Arc;

use crate::digest::hash_id;
use crate::ids::{PartnerId, VisitorId};
use crate::waiting_room::Arrival;
use crate::waiting_room::index::Index;

/// A chunk holds `1 << CHUNK_BITS` visitors.
const CHUNK_BITS: u32 = 12;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VisitorPhase {
    Waiting,
    Admitted,
    Served,
    Expired,
    Left,
    Removed,
}

/// A compact visitor record. Its number is its index in the list, and `VisitorList` stores arrival times separately.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Visitor {
    /// Not a `u128`, whose alignment would pad the struct.
    id: [u32; 4],
    pub(super) partner: PartnerId,
    pub(super) lane: u8,
    phase: VisitorPhase,
    /// The number of tickets wanted.
    pub(super) party: u8,
    /// The number of tickets left when the visitor was skipped, or 0 if they never were.
    passed_with: u8,
}

const _: () = assert!(size_of::<Visitor>() == 24);

impl Visitor {
    pub(super) fn new(arrival: &Arrival, lane: u8) -> Visitor {
        Visitor {
            id: words_of(arrival.visitor),
            partner: arrival.partner,
            lane,
            phase: VisitorPhase::Waiting,
            party: arrival.party.max(1),
            passed_with: 0,
        }
    }

    pub(super) fn id(&self) -> VisitorId {
        let [a, b, c, d] = self.id.map(u128::from);
        VisitorId(a << 96 | b << 64 | c << 32 | d)
    }

    pub(super) fn phase(&self) -> VisitorPhase {
        self.phase
    }

    /// Returns how many tickets were left when the visitor was skipped, or `None` if they never were.
    pub(super) fn skipped_with(&self) -> Option<u8> {
        (self.passed_with > 0).then_some(self.passed_with)
    }
}

fn words_of(VisitorId(id): VisitorId) -> [u32; 4] {
    [id >> 96, id >> 64, id >> 32, id].map(|word| word as u32)
}

const NUMBER_MAX: u32 = u32::MAX - 1;

#[derive(Clone, Debug)]
pub(super) struct Visitors {
    hash_seed: u64,
    /// Whether visitor IDs (*keys*) are scoped to each partner. Otherwise, an ID is the same person at all partners.
    pub(super) own_keys: bool,
    list: VisitorList,
    /// For an ID that joined more than once, this has only the latest number.
    index: Index,
}

/// The result of looking up a key across all partners.
pub(super) enum KeyMatch {
    Missing,
    Unique(PartnerId),
    Ambiguous,
}

impl Visitors {
    pub(super) fn new(hash_seed: u64) -> Visitors {
        Visitors { hash_seed, own_keys: false, list: VisitorList::default(), index: Index::default() }
    }

    /// Returns `None` if all visitor numbers are used up.
    pub(super) fn next_number(&self) -> Option<u32> {
        (self.list.len <= NUMBER_MAX).then_some(self.list.len)
    }

    /// Adds a visitor who joined `joined_s` seconds after the lobby opened. `previous` is their old number if they
    /// rejoin.
    pub(super) fn push(&mut self, visitor: Visitor, joined_s: u32, previous: Option<u32>) {
        let (seed, number) = (self.hash_seed, self.list.len);
        let hash = hash_id(seed, visitor.id().0);
        match previous {
            Some(previous) => self.index.replace(hash, previous, number),
            None => {
                let list = &self.list;
                // The callback lets the index recompute the hash of an existing entry from its visitor number.
                self.index.insert(hash, number, |number| {
                    let entry = list.get(number);
                    entry.map_or(0, |entry| hash_id(seed, entry.id().0))
                });
            }
        }
        self.list.push(visitor, joined_s);
    }

    /// Returns a cheap snapshot of the list.
    pub(super) fn list(&self) -> VisitorList {
        self.list.clone()
    }

    pub(super) fn get(&self, number: u32) -> Option<&Visitor> {
        self.list.get(number)
    }

    /// Finds a visitor's number and record. If partners share keys, the visitor may belong to another partner.
    pub(super) fn find(&self, id: VisitorId, partner: PartnerId) -> Option<(u32, &Visitor)> {
        let (words, own_keys) = (words_of(id), self.own_keys);
        let is_match = |visitor: &Visitor| visitor.id == words && (!own_keys || visitor.partner == partner);
        let number = self.index.find(hash_id(self.hash_seed, id.0), |number| self.get(number).is_some_and(is_match))?;
        Some((number, self.get(number)?))
    }

    pub(super) fn match_key(&self, id: VisitorId) -> KeyMatch {
        let words = words_of(id);
        let mut result = KeyMatch::Missing;
        self.index.find(hash_id(self.hash_seed, id.0), |number| {
            if let Some(visitor) = self.get(number).filter(|visitor| visitor.id == words) {
                result = match result {
                    KeyMatch::Missing => KeyMatch::Unique(visitor.partner),
                    _ => KeyMatch::Ambiguous,
                };
            }
            // Accept no entry, so that the search visits all of them.
            false
        });
        result
    }

    pub(super) fn set_phase(&mut self, number: u32, phase: VisitorPhase) {
        self.change(number, |visitor| visitor.phase = phase);
    }

    pub(super) fn set_skipped_with(&mut self, number: u32, left: u8) {
        self.change(number, |visitor| visitor.passed_with = left);
    }

    fn change(&mut self, number: u32, change: impl FnOnce(&mut Visitor)) {
        let (chunk, at) = split(number);
        if let Some(chunk) = self.list.chunks.get_mut(chunk)
            && let Some(visitor) = Arc::make_mut(chunk).get_mut(at)
        {
            change(visitor);
        }
    }
}

/// Splits a visitor number into a chunk index and an offset: 4,100 is offset 4 in chunk 1.
fn split(number: u32) -> (usize, usize) {
    let at = number & ((1 << CHUNK_BITS) - 1);
    ((number >> CHUNK_BITS) as usize, at as usize)
}

/// All visitors in arrival order. Clones share their chunks by copy-on-write.
#[derive(Clone, Default)]
pub struct VisitorList {
    chunks: Vec<Arc<Vec<Visitor>>>,
    len: u32,
    /// The arrival times, run-length encoded.
    seconds: Arc<Vec<ArrivalRun>>,
}

/// Visitors from number `first` on joined `joined_s` seconds after the lobby opened.
#[derive(Clone, Copy, Debug)]
struct ArrivalRun {
    first: u32,
    joined_s: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VisitorState {
    pub visitor: VisitorId,
    pub partner: PartnerId,
    /// Seconds after the lobby opened.
    pub joined_s: u32,
    pub lane: u8,
    pub phase: VisitorPhase,
    /// The number of tickets wanted, at least 1.
    pub party: u8,
    /// The number of tickets that were left when the party was skipped for being too large, or 0 if it never was.
    pub passed_with: u8,
}

impl VisitorList {
    pub fn len(&self) -> usize {
        self.len as usize
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub fn iter(&self) -> impl Iterator<Item = VisitorState> {
        self.chunks.iter().flat_map(|chunk| chunk.iter()).zip(self.seconds()).map(|(visitor, joined_s)| VisitorState {
            visitor: visitor.id(),
            partner: visitor.partner,
            joined_s,
            lane: visitor.lane,
            phase: visitor.phase,
            party: visitor.party,
            passed_with: visitor.passed_with,
        })
    }

    /// Returns each visitor's `joined_s`, in arrival order.
    fn seconds(&self) -> impl Iterator<Item = u32> {
        // Each run ends where the next starts. With 5 visitors, runs starting at 0 and 3 cover `0..3` and `3..5`.
        let ends = self.seconds.iter().skip(1).map(|next| next.first);
        let runs = self.seconds.iter().zip(ends.chain([self.len]));
        runs.flat_map(|(run, end)| core::iter::repeat_n(run.joined_s, end.saturating_sub(run.first) as usize))
    }

    fn get(&self, number: u32) -> Option<&Visitor> {
        let (chunk, at) = split(number);
        self.chunks.get(chunk)?.get(at)
    }

    fn push(&mut self, visitor: Visitor, joined_s: u32) {
        if self.seconds.last().is_none_or(|it| it.joined_s != joined_s) {
            Arc::make_mut(&mut self.seconds).push(ArrivalRun { first: self.len, joined_s });
        }
        match self.chunks.last_mut() {
            Some(chunk) if chunk.len() < 1 << CHUNK_BITS => Arc::make_mut(chunk).push(visitor),
            _ => {
                let mut chunk = Vec::with_capacity(1 << CHUNK_BITS);
                chunk.push(visitor);
                self.chunks.push(Arc::new(chunk));
            }
        }
        self.len = self.len.saturating_add(1);
    }
}

impl FromIterator<VisitorState> for VisitorList {
    fn from_iter<I: IntoIterator<Item = VisitorState>>(states: I) -> Self {
        let mut list = VisitorList::default();
        for state in states {
            let VisitorState { visitor, partner, joined_s, lane, phase, party, passed_with } = state;
            let visitor = Visitor { id: words_of(visitor), partner, lane, phase, party, passed_with };
            list.push(visitor, joined_s);
        }
        list
    }
}

impl PartialEq for VisitorList {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

impl Eq for VisitorList {}

impl core::fmt::Debug for VisitorList {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}
