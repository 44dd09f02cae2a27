//! The contents of the idempotency table as plain values, for snapshots.

use crate::ids::{IdempotencyKey, PartnerId};
use crate::outcome::Done;
use crate::rejection::Rejection;

/// A success the idempotency table remembers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RememberedSuccess {
    pub partner: PartnerId,
    pub key: IdempotencyKey,
    pub request_hash: u64,
    /// Log time, Unix milliseconds.
    pub at_ms: u64,
    pub done: Done,
}

/// A rejection the idempotency table remembers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RememberedRejection {
    pub partner: PartnerId,
    pub key: IdempotencyKey,
    pub request_hash: u64,
    pub rejection: Rejection,
}

/// Keys of the partner that are not newer than this may have been forgotten.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Watermark {
    pub partner: PartnerId,
    /// Unix milliseconds, as the key claims.
    pub made_at_ms: u64,
}
