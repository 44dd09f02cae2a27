//! The idempotency table, which maps (partner, key) to (request hash, outcome) so that retries are safe.
//!
//! Successes are kept for 24 h of log time, up to `max(65,536, 4 × seats)` entries, and rejections in a ring of 65,536.
//! Each can hold 64 more, because eviction works in batches. Rejections of the key itself (`KeyReused`, `KeyExpired`,
//! `KeyFromFuture`, `KeyMissing`) are not stored, since they say nothing about the request.
//!
//! Keys are UUIDv7s, so each has a timestamp. Evicting a success raises its partner's *watermark* to that timestamp. An
//! unknown key at or below the watermark is `KeyExpired`, because it may have been executed.
//!
//! The table is two FIFO queues with one index over both. The queues are replicated state, and the index is derived.
//!
//! `planted(..)` enables a deliberate bug for mutation tests, and is always false in production.

mod generations;
mod records;
mod slot;

use core::hint::black_box;

use generations::Generations;
pub use records::{RememberedRejection, RememberedSuccess, Watermark};
use slot::{Key, RejectionSlot, SuccessSlot};

use crate::bugs::{Bug, planted};
use crate::collections::ChunkedVec;
use crate::collections::prefetch::CacheLines;
use crate::features::Feature;
use crate::ids::{IdempotencyKey, PartnerId};
use crate::outcome::Outcome;
use crate::rejection::Rejection;

/// How long a success is kept, in log time.
pub const RETENTION_MS: u64 = 24 * 60 * 60 * 1000;

/// How far a key may be ahead of log time without being from the future.
pub const AHEAD_MAX_MS: u64 = 5 * 60 * 1000;

/// The capacity for rejections, and the minimum capacity for successes.
pub const RING: usize = 65_536;

/// A full queue grows by this many entries, and then evicts as many at once. Replicas must agree on this value.
pub(crate) const EVICTION_BATCH: usize = 64;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Lookup {
    Fresh,
    /// A retry: the outcome of the first attempt.
    Retry(Outcome),
    Refused(Rejection),
}

#[derive(Clone, Debug)]
pub struct Idempotency {
    seed: u64,
    successes_max: usize,
    successes: ChunkedVec<SuccessSlot>,
    /// The sequence number of the oldest success. Sequence numbers wrap around.
    first_success: u32,
    rejections: ChunkedVec<RejectionSlot>,
    first_rejection: u32,
    index: Generations,
    /// The newest timestamp of an evicted key for each partner, sorted by partner.
    watermarks: Vec<Watermark>,
    /// Set only before `Feature::OldKeysStayUsable`. A rejection changed nothing, so its request can safely run again.
    rejections_raise_watermark: bool,
    /// From `Feature::ProvisionalTime` on, only the leader refuses keys from the future, because log time lags while a
    /// clock jump is unconfirmed. Such a key is kept for 24 h from its own timestamp, and does not expire current keys.
    accepts_future_keys: bool,
}

/// A point-in-time copy of the table.
#[derive(Clone, Debug)]
pub struct IdempotencyImage {
    successes: ChunkedVec<SuccessSlot>,
    rejections: ChunkedVec<RejectionSlot>,
    pub watermarks: Vec<Watermark>,
}

impl IdempotencyImage {
    pub fn len(&self) -> usize {
        self.successes.len().saturating_add(self.rejections.len())
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub fn successes(&self) -> Vec<RememberedSuccess> {
        self.successes.iter().map(SuccessSlot::export).collect()
    }

    pub fn rejections(&self) -> Vec<RememberedRejection> {
        self.rejections.iter().map(RejectionSlot::export).collect()
    }
}

/// The index stores *references*: a slot's sequence number, masked by this, followed by one bit that selects the queue
/// (0 for successes, 1 for rejections).
const NUMBER_MASK: u32 = (1 << 30) - 1;

fn success_reference(number: u32) -> u32 {
    (number & NUMBER_MASK) << 1
}

fn rejection_reference(number: u32) -> u32 {
    (number & NUMBER_MASK) << 1 | 1
}

#[inline]
fn is_success(reference: u32) -> bool {
    reference & 1 == 0
}

/// Returns a slot's offset in the queue whose oldest sequence number is `first`.
fn offset(reference: u32, first: u32) -> usize {
    ((reference >> 1).wrapping_sub(first) & NUMBER_MASK) as usize
}

#[inline]
fn is_future(made_at_ms: u64, now_ms: u64) -> bool {
    made_at_ms > now_ms.saturating_add(AHEAD_MAX_MS)
}

impl Idempotency {
    pub fn new(seed: u64, seats: u32) -> Idempotency {
        Idempotency {
            seed,
            successes_max: (seats as usize).saturating_mul(4).max(RING),
            successes: ChunkedVec::default(),
            first_success: 0,
            rejections: ChunkedVec::default(),
            first_rejection: 0,
            index: Generations::default(),
            watermarks: Vec::new(),
            rejections_raise_watermark: true,
            accepts_future_keys: false,
        }
    }

    pub fn raise_level(&mut self, level: u32) {
        self.rejections_raise_watermark = !Feature::OldKeysStayUsable.is_active_at(level);
        self.accepts_future_keys = Feature::ProvisionalTime.is_active_at(level);
    }

    /// Prefetches both ends of the success queue.
    #[inline]
    pub fn prefetch(&self) {
        black_box(self.successes.first().map(|slot| slot.at_ms));
        black_box(self.successes.last().map(|slot| slot.at_ms));
    }

    /// Prefetches the index entry of a key that is about to be looked up.
    #[inline]
    pub fn prefetch_key<'a>(&'a self, partner: PartnerId, key: IdempotencyKey, lines: &mut CacheLines<'a>) {
        let hash = self.hash(Key::new(partner, key));
        let index = self.index.for_time(key.made_at_ms());
        lines.add(index.first_bucket_word(hash));
    }

    #[inline]
    fn hash(&self, key: Key) -> u64 {
        key.hash(self.seed)
    }

    fn success(&self, reference: u32) -> Option<&SuccessSlot> {
        self.successes.get(offset(reference, self.first_success))
    }

    fn rejection(&self, reference: u32) -> Option<&RejectionSlot> {
        self.rejections.get(offset(reference, self.first_rejection))
    }

    #[inline]
    fn find(&self, key: Key, hash: u64) -> Option<u32> {
        let index = self.index.for_time(key.made_at_ms());
        index.find(hash, |reference| {
            if is_success(reference) {
                self.success(reference).is_some_and(|it| it.key == key)
            } else {
                self.rejection(reference).is_some_and(|it| it.key == key)
            }
        })
    }

    /// Classifies a request as new, a retry, or one with an unusable key.
    #[inline]
    pub fn lookup(&self, partner: PartnerId, key: IdempotencyKey, request_hash: u64, now_ms: u64) -> Lookup {
        if key == IdempotencyKey::NONE {
            return Lookup::Refused(Rejection::KeyMissing);
        }
        let slot_key = Key::new(partner, key);
        if let Some(reference) = self.find(slot_key, self.hash(slot_key)) {
            let stored = if is_success(reference) {
                self.success(reference).map(|slot| (slot.request_hash, Outcome::Done(slot.done())))
            } else {
                self.rejection(reference).map(|slot| (slot.request_hash, Outcome::Rejected(slot.rejection)))
            };
            if let Some((stored_hash, outcome)) = stored {
                return if stored_hash == request_hash || planted(Bug::BodyNotCompared) {
                    Lookup::Retry(outcome)
                } else {
                    Lookup::Refused(Rejection::KeyReused)
                };
            }
        }
        let made_at_ms = key.made_at_ms();
        if is_future(made_at_ms, now_ms) && !self.accepts_future_keys {
            return Lookup::Refused(Rejection::KeyFromFuture);
        }
        match self.watermark(partner) {
            Some(watermark_ms)
                if made_at_ms <= watermark_ms && self.may_be_evicted(made_at_ms, watermark_ms, now_ms) =>
            {
                Lookup::Refused(Rejection::KeyExpired)
            }
            _ => Lookup::Fresh,
        }
    }

    /// Returns whether a key below its watermark may have been evicted. A watermark in the future may come from a wrong
    /// clock, so current keys are then compared with how far back the table reaches.
    #[cold]
    fn may_be_evicted(&self, made_at_ms: u64, watermark_ms: u64, now_ms: u64) -> bool {
        if !self.accepts_future_keys || !is_future(watermark_ms, now_ms) || is_future(made_at_ms, now_ms) {
            return true;
        }
        // A full table has evicted keys up to its oldest entry. Otherwise only keys past the retention period are gone.
        match self.successes.first() {
            Some(oldest) if self.successes.len() >= self.successes_max => made_at_ms <= oldest.at_ms,
            _ => !is_future(made_at_ms, now_ms.saturating_sub(RETENTION_MS)),
        }
    }

    #[inline]
    pub fn remember(
        &mut self,
        partner: PartnerId,
        key: IdempotencyKey,
        request_hash: u64,
        now_ms: u64,
        outcome: &Outcome,
    ) {
        if planted(Bug::KeyForgotten) && matches!(outcome, Outcome::Done(_)) {
            return;
        }
        let key = Key::new(partner, key);
        let hash = self.hash(key);
        let reference = match outcome {
            Outcome::Done(done) => {
                if self.successes.len() >= self.success_capacity() {
                    self.evict_successes();
                }
                let number = self.first_success.wrapping_add(self.successes.len() as u32);
                self.successes.push(SuccessSlot::new(key, request_hash, now_ms, done));
                success_reference(number)
            }
            Outcome::Rejected(rejection) => {
                if self.rejections.len() >= RING.saturating_add(EVICTION_BATCH) {
                    self.evict_rejections();
                }
                let number = self.first_rejection.wrapping_add(self.rejections.len() as u32);
                self.rejections.push(RejectionSlot { key, request_hash, rejection: *rejection });
                rejection_reference(number)
            }
        };
        self.index.insert(key.made_at_ms(), hash, reference);
    }

    /// Moves the successes after `since_ms` across a gap in log time, with their deadlines. Otherwise the gap would
    /// expire the keys of the checkouts under way.
    pub fn postpone(&mut self, since_ms: u64, gap_ms: u64) {
        for at in (0..self.successes.len()).rev() {
            match self.successes.get_mut(at) {
                Some(slot) if slot.at_ms > since_ms => slot.at_ms = slot.at_ms.saturating_add(gap_ms),
                _ => break,
            }
        }
    }

    /// Evicts the successes that are 24 h old.
    #[inline]
    pub fn evict_expired(&mut self, now_ms: u64) {
        while self.has_expired(now_ms) {
            self.evict_success();
        }
    }

    /// Returns whether an eviction is due, which may raise a watermark and so expire other keys.
    #[inline]
    pub fn has_expired(&self, now_ms: u64) -> bool {
        let is_old = |at_ms: u64| at_ms.saturating_add(RETENTION_MS) <= now_ms;
        self.successes.first().is_some_and(|oldest| {
            let made_at_ms = oldest.key.made_at_ms();
            // A key that was from the future when it was stored is kept until its own timestamp is old too.
            is_old(oldest.at_ms) && (!is_future(made_at_ms, oldest.at_ms) || is_old(made_at_ms))
        })
    }

    #[inline(never)]
    fn evict_successes(&mut self) {
        // The oldest slots have left the caches: reading them together lets the misses overlap.
        for at in 0..EVICTION_BATCH {
            black_box(self.successes.get(at).map(|slot| slot.key.partner));
        }
        for _ in 0..EVICTION_BATCH {
            self.evict_success();
        }
    }

    #[inline(never)]
    fn evict_rejections(&mut self) {
        for _ in 0..EVICTION_BATCH {
            self.evict_rejection();
        }
    }

    fn evict_success(&mut self) {
        if let Some(key) = self.successes.first().map(|slot| slot.key) {
            self.successes.drop_first();
            let reference = success_reference(self.first_success);
            self.first_success = self.first_success.wrapping_add(1);
            self.unindex(key, reference);
            self.raise_watermark(key);
        }
    }

    fn evict_rejection(&mut self) {
        if let Some(key) = self.rejections.first().map(|slot| slot.key) {
            self.rejections.drop_first();
            let reference = rejection_reference(self.first_rejection);
            self.first_rejection = self.first_rejection.wrapping_add(1);
            self.unindex(key, reference);
            if self.rejections_raise_watermark {
                self.raise_watermark(key);
            }
        }
    }

    /// Removes an evicted key from the index.
    #[inline]
    fn unindex(&mut self, key: Key, reference: u32) {
        let is_live = |reference: u32| {
            if is_success(reference) {
                offset(reference, self.first_success) < self.successes.len()
            } else {
                offset(reference, self.first_rejection) < self.rejections.len()
            }
        };
        let entry = || (key.hash(self.seed), reference);
        self.index.remove(key.made_at_ms(), entry, is_live);
    }

    #[inline]
    fn watermark(&self, partner: PartnerId) -> Option<u64> {
        let marks = &self.watermarks;
        let at = marks.binary_search_by_key(&partner, |it| it.partner).ok()?;
        marks.get(at).map(|mark| mark.made_at_ms)
    }

    fn raise_watermark(&mut self, key: Key) {
        if planted(Bug::WatermarkForgotten) {
            return;
        }
        let (partner, made_at_ms) = (key.partner, key.made_at_ms());
        let marks = &mut self.watermarks;
        match marks.binary_search_by_key(&partner, |mark| mark.partner) {
            Ok(at) => {
                if let Some(mark) = marks.get_mut(at) {
                    mark.made_at_ms = mark.made_at_ms.max(made_at_ms);
                }
            }
            Err(at) => marks.insert(at, Watermark { partner, made_at_ms }),
        }
    }

    pub fn len(&self) -> usize {
        self.successes.len().saturating_add(self.rejections.len())
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub fn index_len(&self) -> usize {
        self.index.len()
    }

    pub fn contains(&self, partner: PartnerId, key: IdempotencyKey) -> bool {
        let key = Key::new(partner, key);
        self.find(key, self.hash(key)).is_some()
    }

    /// Makes room for the successes of a larger venue.
    pub fn grow(&mut self, seats: u32) {
        self.successes_max = self.successes_max.max((seats as usize).saturating_mul(4));
    }

    /// Returns the most successes that the table can hold.
    pub fn success_capacity(&self) -> usize {
        self.successes_max.saturating_add(EVICTION_BATCH)
    }

    pub fn image(&self) -> IdempotencyImage {
        IdempotencyImage {
            successes: self.successes.clone(),
            rejections: self.rejections.clone(),
            watermarks: self.watermarks.clone(),
        }
    }

    /// Fills an empty table from a snapshot. Returns `false` if the data is inconsistent.
    pub fn restore(
        &mut self,
        successes: &[RememberedSuccess],
        rejections: &[RememberedRejection],
        watermarks: Vec<Watermark>,
        now_ms: u64,
    ) -> bool {
        // The next success is stored at `now_ms`, so no existing one may be later.
        let is_sorted = watermarks.is_sorted_by(|a, b| a.partner < b.partner)
            && successes.is_sorted_by_key(|success| success.at_ms)
            && successes.last().is_none_or(|last| last.at_ms <= now_ms);
        if !is_sorted
            || successes.len() > self.success_capacity()
            || rejections.len() > RING.saturating_add(EVICTION_BATCH)
        {
            return false;
        }
        for success in successes {
            if success.key == IdempotencyKey::NONE || self.contains(success.partner, success.key) {
                return false;
            }
            // A slot stores the deadline as a 32-bit offset from `at_ms`. Zero means no deadline.
            let ttl_ms = success.done.deadline_ms.checked_sub(success.at_ms);
            let deadline_fits =
                success.done.deadline_ms == 0 || ttl_ms.is_some_and(|ttl| ttl > 0 && ttl <= u64::from(u32::MAX));
            if !deadline_fits {
                return false;
            }
            let outcome = Outcome::Done(success.done.clone());
            self.remember(success.partner, success.key, success.request_hash, success.at_ms, &outcome);
        }
        for rejection in rejections {
            if rejection.key == IdempotencyKey::NONE || self.contains(rejection.partner, rejection.key) {
                return false;
            }
            let outcome = Outcome::Rejected(rejection.rejection);
            self.remember(rejection.partner, rejection.key, rejection.request_hash, 0, &outcome);
        }
        self.watermarks = watermarks;
        true
    }
}
