//! Encodes command outcomes as 64-bit words, so that they can be mixed into digests.
//!
//! Replicas compare these digests, so an existing encoding must never change.

use crate::ids::SeatRef;
use crate::outcome::SeatRun;
use crate::rejection::{Packed, Rejection};

impl SeatRun {
    #[inline]
    pub fn word(&self) -> u64 {
        u64::from(self.section) << 48 | u64::from(self.count) << 32 | u64::from(self.first)
    }
}

fn seat_word(seat: SeatRef) -> u64 {
    u64::from(seat.section) << 32 | u64::from(seat.seat)
}

fn pair(high: u32, low: u32) -> u64 {
    u64::from(high) << 32 | u64::from(low)
}

/// Returns the rejection's number and two words of details. Some of the oldest rejections have their own layout.
pub fn rejection_words(rejection: Rejection) -> [u64; 3] {
    use Rejection::*;
    let Packed { reason, section, seat, a, b } = rejection.pack();
    let number = u64::from(reason);
    let seat = seat_word(SeatRef { section, seat });
    match rejection {
        UnknownSection { section } | WrongSectionKind { section } => [number, section.into(), 0],
        // The remaining seats follow from the state, which has its own digest.
        SeatTaken { count, .. } | SeatBlocked { count, .. } => [number, seat, count.into()],
        TooManySeats { asked, max } => [number, pair(asked, max), 0],
        LimitPerBuyer { limit, already } => [number, pair(limit, already), 0],
        SoldOut { free, held, .. } => [number, pair(free, held), b],
        _ => [number, seat | a, b],
    }
}
