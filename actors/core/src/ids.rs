//! Identifiers. All are chosen before a command is proposed, never while it is applied.

use std::fmt;
use std::num::ParseIntError;
use std::str::FromStr;

use crate::digest::hash_key;
use crate::stored::Stored;

/// A sale: an event, or an organiser. Users know an event's as its event ID.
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
    /// The key of a command whose outcome is not remembered for retries.
    pub const NONE: IdempotencyKey = IdempotencyKey(0);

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
const FIRST_ORGANISER_ID: u64 = 1 << 52;

const HASH_BITS: u64 = FIRST_ORGANISER_ID - 1;

impl SaleId {
    /// Returns the ID of an organiser's actor.
    pub fn of_organiser(name: &str) -> SaleId {
        // The stored IDs were derived with a shard number, which is always 0.
        let hash = hash_key((name.to_owned(), 0_u16).to_bytes()) as u64;
        SaleId(FIRST_ORGANISER_ID | (hash & HASH_BITS))
    }

    pub const fn is_organiser(self) -> bool {
        self.0 & !HASH_BITS == FIRST_ORGANISER_ID
    }
}

impl fmt::Display for SaleId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl FromStr for SaleId {
    type Err = ParseIntError;

    fn from_str(text: &str) -> Result<Self, ParseIntError> {
        text.parse().map(SaleId)
    }
}

stored_as! {
    SaleId: |id| id.0, Some(SaleId(id));
}
