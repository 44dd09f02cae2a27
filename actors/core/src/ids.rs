//! Identifiers. All are chosen before a command is proposed, never while it is applied.

use crate::digest::hash_key;
use crate::stored::Stored;

/// A sale: one event on sale, or one section sold by itself.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SaleId(pub u64);

/// A hold, chosen by the caller (a UUIDv7 as 128 bits).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct HoldId(pub u128);

/// An order, chosen by the caller (a UUIDv7 as 128 bits).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct OrderId(pub u128);

/// An opaque key that identifies a buyer. It is never a name or an address.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BuyerId(pub u128);

/// An opaque key that identifies a visitor in a waiting room. Partners may share it for the same person.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct VisitorId(pub u128);

/// The partner's idempotency key, a UUIDv7: its first 48 bits are Unix milliseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct IdempotencyKey(pub u128);

impl IdempotencyKey {
    /// Returns the timestamp in the key, in Unix milliseconds.
    pub fn made_at_ms(self) -> u64 {
        (self.0 >> 80) as u64
    }
}

/// A partner, numbered by the root group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PartnerId(pub u32);

/// A partner's sales channel. Quotas apply per channel.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ChannelId(pub u16);

/// A seat: the section's index in the venue and the seat's index in the section, row by row.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SeatRef {
    pub section: u16,
    pub seat: u32,
}

/// The sequence number of a sale's changes. It is preserved when the sale moves to another Raft group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Revision(pub u64);

stored!(SeatRef: section seat);

/// Events have IDs below this one, and organisers from here up to 2^53, which JSON still represents exactly.
const FIRST_ID: u64 = 1 << 52;

const HASH_BITS: u64 = FIRST_ID - 1;

impl SaleId {
    /// Returns the ID of an organiser's actor. Only shard 0 is in use.
    pub fn of_organiser(name: &str, shard: u16) -> SaleId {
        let hash = hash_key((name.to_owned(), shard).to_bytes()) as u64;
        SaleId(FIRST_ID | (hash & HASH_BITS))
    }

    pub const fn is_organiser(self) -> bool {
        self.0 & !HASH_BITS == FIRST_ID
    }
}

impl Stored for SaleId {
    fn put(&self, out: &mut Vec<u8>) {
        self.0.put(out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Self> {
        u64::take(bytes).map(SaleId)
    }
}
