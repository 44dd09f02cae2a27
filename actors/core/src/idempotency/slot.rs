//! The packed entries of the idempotency table: 64 bytes for a success, and 56 for a rejection.

use super::{RememberedRejection, RememberedSuccess};
use crate::digest::{hash_id, mix};
use crate::ids::{IdempotencyKey, PartnerId, Revision};
use crate::outcome::{Done, SeatRuns};
use crate::rejection::Rejection;

/// A partner's idempotency key. It uses 32-bit words, so that it takes 20 bytes without padding.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Key {
    words: [u32; 4],
    pub partner: PartnerId,
}

impl Key {
    pub fn new(partner: PartnerId, key: IdempotencyKey) -> Key {
        let [a, b, c, d] = [key.0 >> 96, key.0 >> 64, key.0 >> 32, key.0];
        Key { words: [a as u32, b as u32, c as u32, d as u32], partner }
    }

    #[inline]
    pub fn hash(self, seed: u64) -> u64 {
        hash_id(seed, self.id()) ^ mix(seed, u64::from(self.partner.0))
    }

    #[inline]
    pub(super) fn made_at_ms(self) -> u64 {
        IdempotencyKey(self.id()).made_at_ms()
    }

    pub fn id(self) -> u128 {
        let [a, b, c, d] = self.words;
        u128::from(a) << 96 | u128::from(b) << 64 | u128::from(c) << 32 | u128::from(d)
    }
}

#[derive(Clone, Debug)]
pub(super) struct SuccessSlot {
    pub(super) key: Key,
    /// The outcome's deadline relative to `at_ms`, or 0 if it has none.
    ttl_ms: u32,
    pub(super) request_hash: u64,
    pub(super) at_ms: u64,
    revision: Revision,
    seats: SeatRuns,
}

const _: () = assert!(size_of::<SuccessSlot>() == 64);
const _: () = assert!(size_of::<RejectionSlot>() <= 56);

impl SuccessSlot {
    pub(super) fn new(key: Key, request_hash: u64, at_ms: u64, done: &Done) -> SuccessSlot {
        // A hold lives for less than 2^32 ms, so its deadline is never farther away than that.
        let ttl_ms = u32::try_from(done.deadline_ms.saturating_sub(at_ms)).unwrap_or(u32::MAX);
        SuccessSlot { key, ttl_ms, request_hash, at_ms, revision: done.revision, seats: done.seats.clone() }
    }

    pub(super) fn done(&self) -> Done {
        let deadline_ms = match self.ttl_ms {
            0 => 0,
            ttl_ms => self.at_ms.saturating_add(u64::from(ttl_ms)),
        };
        Done { revision: self.revision, deadline_ms, seats: self.seats.clone() }
    }

    pub(super) fn export(&self) -> RememberedSuccess {
        RememberedSuccess {
            partner: self.key.partner,
            key: IdempotencyKey(self.key.id()),
            request_hash: self.request_hash,
            at_ms: self.at_ms,
            done: self.done(),
        }
    }
}

#[derive(Clone, Debug)]
pub(super) struct RejectionSlot {
    pub(super) key: Key,
    pub(super) request_hash: u64,
    pub(super) rejection: Rejection,
}

impl RejectionSlot {
    pub(super) fn export(&self) -> RememberedRejection {
        RememberedRejection {
            partner: self.key.partner,
            key: IdempotencyKey(self.key.id()),
            request_hash: self.request_hash,
            rejection: self.rejection,
        }
    }
}
