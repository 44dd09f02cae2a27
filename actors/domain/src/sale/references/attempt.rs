//! Gives each hold that is placed with the same partner reference its own ID, so that a call for an ended hold never
//! acts on a later one.
//!
//! The hold's ID is the call's key with six random bytes at the end, the *attempt*, which the request's hash omits.
//! A retry must learn the attempt that succeeded. The stored and packed forms of `Done` have no field for it, so it
//! is appended as a seat run with a count of 0, which `resolve` removes.

use onsale_core::ids::{HoldId, IdempotencyKey};
use onsale_core::outcome::{Done, SeatRun, SeatRuns};

use crate::command::{Command, Service};

/// The number of bytes at the end of an ID that differ between attempts.
pub const LEN: usize = 6;
const MASK: u128 = 0xffff_ffff_ffff;

/// Returns the ID that a request's hash covers. One that the partner chose stays as it is.
pub fn canonical(hold: HoldId, key: IdempotencyKey) -> HoldId {
    if hold.0 & !MASK == key.0 & !MASK { HoldId(key.0) } else { hold }
}

/// Returns the ID of the hold that answered a request for `proposed`, and leaves only real seats in `done`.
pub fn resolve(proposed: HoldId, done: &mut Done) -> HoldId {
    let Some((last, seats)) = done.seats.as_slice().split_last().filter(|(last, _)| last.count == 0) else {
        return proposed;
    };
    let attempt = (u128::from(last.section) << 32) | u128::from(last.first);
    done.seats = SeatRuns::from_slice(seats);
    HoldId((proposed.0 & !MASK) | attempt)
}

/// Returns a command's attempt, or 0 if it places no hold.
pub(super) fn of(command: &Command<'_>) -> u64 {
    let id = match command {
        Command::PlaceHold(it) => it.hold.0,
        Command::Service(service) => match &**service {
            Service::HoldAddOns { hold, .. } | Service::HoldRenewal { hold, .. } => hold.0,
            _ => 0,
        },
        _ => 0,
    };
    (id & MASK) as u64
}

pub(super) fn to_run(attempt: u64) -> SeatRun {
    SeatRun { section: (attempt >> 32) as u16, count: 0, first: attempt as u32 }
}
