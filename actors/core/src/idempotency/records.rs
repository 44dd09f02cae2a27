//! The contents of the idempotency table as plain values, for snapshots.

use crate::ids::{IdempotencyKey, PartnerId};
use crate::outcome::Done;
use crate::rejection::Rejection;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RememberedSuccess {
    pub partner: PartnerId,
    pub key: IdempotencyKey,
    pub request_hash: u64,
    /// Log time, Unix milliseconds.
    pub at_ms: u64,
    pub done: Done,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RememberedRejection {
    pub partner: PartnerId,
    pub key: IdempotencyKey,
    pub request_hash: u64,
    pub rejection: Rejection,
}

/// The partner's keys with timestamps up to this one may have been evicted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Watermark {
    pub partner: PartnerId,
    /// The timestamp in the key, in Unix milliseconds.
    pub made_at_ms: u64,
}
