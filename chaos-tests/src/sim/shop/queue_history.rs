//! Records the responses that waiting-room visitors received, and detects contradictions between them.
//!
//! Nodes answer from their own replicas, so a later response may be staler than an earlier one. However, a visitor's
//! number, position and pass must never change once they have been reported.
//!
//! A visitor's `number` counts arrivals, and `place` is their position in the queue after the shuffle. The *lobby* is
//! everyone who joined before the opening. It is shuffled with a seed, whose hash (the *commitment*) is published in
//! advance, and optionally with a *beacon*, a public random value.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use onsale_core::waiting_room::merkle::Hash;

use super::connections::Partner;

#[derive(Clone, Debug)]
pub struct VisitorRecord {
    /// The partner through which the visitor first joined.
    pub partner: Partner,
    /// Whether a join was acknowledged.
    pub has_joined: bool,
    /// Whether the visitor tried to leave. After rejoining, they may have several queue entries.
    pub has_left: bool,
    pub number: Option<u32>,
    /// The rule under which an operator tried to remove the visitor.
    pub removal: Option<u32>,
    /// The simulated time at which the removal was acknowledged.
    pub removed_ms: Option<u64>,
    /// The furthest progress that any response has reported.
    pub progress: Progress,
}

impl VisitorRecord {
    /// Returns whether an attempt was made to leave or to remove the visitor.
    pub fn may_be_gone(&self) -> bool {
        self.has_left || self.removal.is_some()
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    pub phase: Phase,
    /// The number of visitors ahead in the queue. It never increases.
    pub ahead: Option<u32>,
}

/// A visitor moves through these phases in order, and never back.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Phase {
    #[default]
    Unknown,
    Lobby,
    Waiting,
    Admitted,
    Over,
}

/// The public values of a room that accompany a fairness proof.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Publication {
    pub commitment: Bytes,
    /// Set once the lobby has closed.
    pub closed: Option<ClosedLobby>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClosedLobby {
    /// The root of the Merkle tree of the lobby's visitors.
    pub root: Bytes,
    pub len: u64,
    pub seed: Bytes,
    pub beacon: Bytes,
}

/// A period in which a room may have refused new visitors.
#[derive(Clone, Copy, Debug)]
struct Closure {
    sale: u64,
    /// The simulated time at which the reopening was acknowledged.
    ended_ms: Option<u64>,
}

/// A queue entry according to the responses so far.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReportedEntry {
    pub visitor: u128,
    pub lane: u32,
    pub place: Option<u32>,
    /// Set once the visitor has been admitted.
    pub pass_ends_ms: Option<u64>,
}

#[derive(Default)]
pub struct QueueHistory {
    /// Keyed by sale and visitor.
    pub visitors: BTreeMap<(u64, u128), VisitorRecord>,
    /// Keyed by sale and queue number.
    pub entries: BTreeMap<(u64, u32), ReportedEntry>,
    /// The issued passes, by sale and queue number.
    pub passes: BTreeMap<(u64, u32), String>,
    /// The ticket allowance of each token from the shop's own waiting room, by sale and visitor.
    pub tokens: BTreeMap<(u64, u128), u32>,
    /// The sale and ID of each visitor who joined with a device hash.
    pub suspects: BTreeSet<(u64, u128)>,
    /// Keyed by sale.
    pub publications: BTreeMap<u64, Publication>,
    /// The acknowledged beacons, by sale.
    pub beacons: BTreeMap<u64, Hash>,
    /// The simulated time of each acknowledged join.
    joins_ms: Vec<u64>,
    closures: Vec<Closure>,
}

/// A visitor's queue entry according to one response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Position {
    pub number: u32,
    pub lane: u32,
    pub place: Option<u32>,
    pub pass_ends_ms: Option<u64>,
}

impl QueueHistory {
    /// Registers a visitor. Call it before their first join.
    pub(crate) fn register(&mut self, sale: u64, visitor: u128, partner: Partner) {
        let record = VisitorRecord {
            partner,
            has_joined: false,
            has_left: false,
            number: None,
            removal: None,
            removed_ms: None,
            progress: Progress::default(),
        };
        self.visitors.entry((sale, visitor)).or_insert(record);
    }

    pub(crate) fn record_join(&mut self, sale: u64, visitor: u128, now_ms: u64) {
        if let Some(record) = self.visitors.get_mut(&(sale, visitor)) {
            record.has_joined = true;
            record.progress.phase = record.progress.phase.max(Phase::Lobby);
        }
        self.joins_ms.push(now_ms);
    }

    /// Notes that a visitor may leave. Call it before sending the request.
    pub(crate) fn note_leaving(&mut self, sale: u64, visitor: u128) {
        if let Some(record) = self.visitors.get_mut(&(sale, visitor)) {
            record.has_left = true;
        }
    }

    /// Notes that a room may close. Call it before sending the command.
    pub(crate) fn note_closing(&mut self, sale: u64) {
        let ended_ms = None;
        self.closures.push(Closure { sale, ended_ms });
    }

    /// Notes that a room's reopening was acknowledged.
    pub(crate) fn note_reopened(&mut self, sale: u64, now_ms: u64) {
        let closures = self.closures.iter_mut();
        for closure in closures.filter(|closure| closure.sale == sale) {
            closure.ended_ms.get_or_insert(now_ms);
        }
    }

    /// Returns whether the room may have been closed at any time since `sent_ms`.
    pub(crate) fn may_be_closed(&self, sale: u64, sent_ms: u64) -> bool {
        let mut closures = self.closures.iter().filter(|closure| closure.sale == sale);
        closures.any(|closure| closure.ended_ms.is_none_or(|ended| ended >= sent_ms))
    }

    /// Returns a visitor's furthest reported progress, as a lower bound for a later linearizable read. Returns `None`
    /// if the visitor may be gone.
    pub fn progress(&self, sale: u64, visitor: u128) -> Option<Progress> {
        let record = self.visitors.get(&(sale, visitor))?;
        (!record.may_be_gone()).then_some(record.progress)
    }

    /// Records a visitor's progress. Returns a violation if it is behind `previous`, the lower bound of a linearizable
    /// read.
    pub(crate) fn record_progress(
        &mut self,
        sale: u64,
        visitor: u128,
        reported: Progress,
        previous: Option<Progress>,
    ) -> Option<String> {
        let record = self.visitors.get_mut(&(sale, visitor))?;
        if record.may_be_gone() {
            return None;
        }
        let progress = &mut record.progress;
        progress.phase = progress.phase.max(reported.phase);
        let least = [progress.ahead, reported.ahead].into_iter().flatten().min();
        progress.ahead = least;
        let previous = previous?;
        let has_more_ahead = |(ahead, previous)| ahead > previous;
        let has_regressed =
            reported.phase < previous.phase || reported.ahead.zip(previous.ahead).is_some_and(has_more_ahead);
        has_regressed.then(|| format!("is at {reported:?} in a linearizable read, but was at {previous:?} before"))
    }

    /// Records a room's public values. Returns a violation if they contradict earlier ones.
    pub(crate) fn record_publication(&mut self, sale: u64, reported: Publication) -> Option<String> {
        let previous = self.publications.entry(sale).or_insert_with(|| reported.clone());
        let lobbies = previous.closed.as_ref().zip(reported.closed.as_ref());
        if previous.commitment != reported.commitment || lobbies.is_some_and(|(a, b)| a != b) {
            return Some(format!("published {previous:?} and now {reported:?}"));
        }
        if previous.closed.is_none() {
            previous.closed = reported.closed;
        }
        None
    }

    pub(crate) fn joins_since(&self, ms: u64) -> usize {
        self.joins_ms.iter().filter(|it| **it >= ms).count()
    }

    /// Records a visitor's queue entry. Returns a violation if it contradicts an earlier response.
    pub(crate) fn record_position(&mut self, sale: u64, visitor: u128, reported: Position) -> Option<String> {
        let number = reported.number;
        if let Some(record) = self.visitors.get_mut(&(sale, visitor)) {
            let before = record.number.replace(number);
            if let Some(before) = before.filter(|before| !record.may_be_gone() && *before != number) {
                return Some(format!("had number {before} and has {number}"));
            }
        }
        let new =
            ReportedEntry { visitor, lane: reported.lane, place: reported.place, pass_ends_ms: reported.pass_ends_ms };
        let previous = self.entries.entry((sale, number)).or_insert(new.clone());
        let differs =
            |previous: Option<u64>, new: Option<u64>| previous.zip(new).is_some_and(|(previous, new)| previous != new);
        let has_changed = (previous.visitor, previous.lane) != (visitor, reported.lane)
            || differs(previous.place.map(u64::from), reported.place.map(u64::from))
            || differs(previous.pass_ends_ms, reported.pass_ends_ms);
        if has_changed {
            return Some(format!("number {number} was {previous:?} and is {new:?}"));
        }
        previous.place = previous.place.or(reported.place);
        previous.pass_ends_ms = previous.pass_ends_ms.or(reported.pass_ends_ms);
        None
    }
}
