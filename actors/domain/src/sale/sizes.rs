//! Compile-time size limits for the records on the hot path. A sale with 400,000 holds pays for every byte in memory
//! and cache misses, so put rarely used data in a box or a separate table.

use onsale_core::change::Change;
use onsale_core::orders::OrderRecord;
use onsale_core::outcome::Outcome;
use onsale_core::rejection::Rejection;
use onsale_core::seating::{HoldEntry, SoldSeats};

use crate::command::Command;

const _: () = assert!(size_of::<Command<'_>>() <= 128);
const _: () = assert!(size_of::<Outcome>() <= 40);
const _: () = assert!(size_of::<Rejection>() <= 24);
const _: () = assert!(size_of::<Change>() <= 80);
const _: () = assert!(size_of::<HoldEntry>() <= 96);
const _: () = assert!(size_of::<SoldSeats>() <= 48);
const _: () = assert!(size_of::<OrderRecord>() <= 80);
