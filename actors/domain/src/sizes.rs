//! How large the records may be that each hold of a rush passes through. What is rare goes into a box or a table of
//! its own: a sale with 400,000 holds pays for every byte here, in memory and in caches.

use crate::change::Change;
use crate::command::Command;
use crate::orders::OrderRecord;
use crate::outcome::Outcome;
use crate::rejection::Rejection;
use crate::seating::{KeptHold, Sold};

const _: () = assert!(size_of::<Command<'_>>() <= 128);
const _: () = assert!(size_of::<Outcome>() <= 40);
const _: () = assert!(size_of::<Rejection>() <= 24);
const _: () = assert!(size_of::<Change>() <= 80);
const _: () = assert!(size_of::<KeptHold>() <= 96);
const _: () = assert!(size_of::<Sold>() <= 48);
const _: () = assert!(size_of::<OrderRecord>() <= 80);
