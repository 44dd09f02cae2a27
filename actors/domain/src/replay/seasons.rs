//! How the events of a season ticket reached each other before `Feature::Protocol`. The leader derives each `step` from
//! the season's record, and sends it as commands.
//!
//! ```text
//!   first event                                   each other event
//!   BuySeason, CancelSeason: pins its part
//!                              ── PinSeason ──►   pins its part, or refuses
//!   DecideSeason: settles its part
//!                              ── SettleSeason ►  carries the decision out
//!   FinishSeason
//!                              ◄─ RefundShare ──  then applies NoteShare
//!                              ── NoteDispute ─►
//! ```
//!
//! The commands carry their round, so duplicates and late arrivals are harmless. They work at every log level, because
//! the sender's group may not have been raised yet.

mod decide_season;
mod finish_season;
mod note_dispute;
mod note_share;
mod pin_season;
mod refund_share;
mod settle_season;
pub(crate) mod step;

pub use step::{DECIDE_WITHIN_MS, SeasonStep};
