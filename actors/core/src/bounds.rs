//! Bounds on log levels, log time and policy size that several parts of a sale share.

/// The log level of the first release, at which every sale begins.
pub const FIRST_LEVEL: u32 = 1;

/// The largest UUIDv7 timestamp (the year 10889). Log time is clamped to it, so that no deadline can overflow.
pub const TIME_MAX_MS: u64 = (1 << 48) - 1;

/// The deadline of a pinned hold. Log time never reaches it, and neither does the deadline of any other hold.
pub const PINNED_MS: u64 = TIME_MAX_MS + (1 << 32);

/// The most entry rules, refund tiers, suppliers or destinations in one policy.
pub const ROWS_MAX: usize = 64;
