//! House seats: seats that are blocked for a purpose, and that staff may sell.
//!
//! While it is held or sold, such a seat is *lent*. It keeps its purpose, so that it can be blocked again.

use crate::change::SeatState;
use crate::features::Feature;
use crate::ids::SeatRef;
use crate::outcome::SeatRun;
use crate::seating::runs::{seats_of, to_runs};
use crate::seating::{Purpose, Seating};

impl Seating {
    #[inline]
    pub fn has_lent_seats(&self) -> bool {
        !self.lent.is_empty()
    }

    /// Returns whether a seat is blocked, and staff may sell it.
    pub fn is_house_seat(&self, seat: SeatRef) -> bool {
        self.seats.state(seat) == Some(SeatState::Blocked)
            && self.purposes().iter().any(|purpose| purpose.contains(seat) && purpose.is_house())
    }

    /// Makes the house seats among sorted places available, and returns them.
    pub fn unblock_house_seats(&mut self, places: &[SeatRun]) -> Vec<SeatRun> {
        let seats = Vec::from_iter(seats_of(places).filter(|seat| self.is_house_seat(*seat)));
        let lent = to_runs(&seats);
        self.transition_all(&lent, SeatState::Blocked, SeatState::Free);
        self.lent.extend(seats);
        lent
    }

    /// Blocks the places that are lent and available, and returns them.
    pub fn reblock_house_seats(&mut self, places: &[SeatRun]) -> Vec<SeatRun> {
        let take_back = |seat: &SeatRef| self.seats.state(*seat) == Some(SeatState::Free) && self.lent.remove(seat);
        let mut seats = Vec::from_iter(seats_of(places).filter(take_back));
        seats.sort_unstable();
        let recalled = to_runs(&seats);
        self.transition_all(&recalled, SeatState::Free, SeatState::Blocked);
        recalled
    }

    /// Returns sorted seats without those that are lent.
    pub fn without_lent(&self, seats: &[SeatRun]) -> Vec<SeatRun> {
        to_runs(&Vec::from_iter(seats_of(seats).filter(|seat| !self.lent.contains(seat))))
    }

    /// Returns whether a seat's state is that of a lent one.
    pub(super) fn may_be_lent(&self, seat: SeatRef, purpose: &Purpose) -> bool {
        let is_taken = matches!(self.seats.state(seat), Some(SeatState::Held | SeatState::Sold));
        is_taken && Feature::HouseSeats.is_active_at(self.level) && purpose.is_house()
    }
}
