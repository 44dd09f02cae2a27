//! Rebuilds the seating from a snapshot's values. Each method validates its input and reports whether it was
//! consistent. See `onsale_domain::sale::state::restore`.

use crate::bounds::{PINNED_MS, TIME_MAX_MS};
use crate::change::SeatState;
use crate::collections::bits::{low_bits, set_bits};
use crate::features::Feature;
use crate::hold::Hold;
use crate::outcome::{SeatRun, SeatRuns};
use crate::seating::purposes::Purposes;
use crate::seating::runs::seats_of;
use crate::seating::seats::Section;
use crate::seating::{ENDED_MAX, EndedHold, Ending, Purpose, Seating, SectionPlanes, SoldNumber, SoldSeats};

impl Seating {
    /// Adds a hold if its times are valid at `now_ms` and nothing else has claimed its seats.
    pub fn restore_hold(&mut self, hold: Hold, now_ms: u64) -> bool {
        let lifetime_ms = hold.deadline_ms.saturating_sub(hold.placed_at_ms);
        // A lifetime fits in 32 bits, except for staff reservations, which have no buyer, and for holds that a
        // two-phase commit has pinned.
        let may_be_reservation =
            Feature::HouseSeats.is_active_at(self.level) && hold.buyer.0 == 0 && hold.deadline_ms <= TIME_MAX_MS;
        let has_valid_times = hold.deadline_ms > now_ms
            && hold.placed_at_ms <= now_ms
            && (lifetime_ms <= u64::from(u32::MAX) || may_be_reservation || hold.deadline_ms == PINNED_MS);
        let is_valid = has_valid_times && !self.holds.contains(hold.id.0) && self.claim(&hold.seats, SeatState::Held);
        if is_valid {
            self.insert_hold(hold);
        }
        is_valid
    }

    /// Adds an order's seats. They must be unclaimed, unless the order has returned them.
    pub fn restore_sold(&mut self, sold: SoldSeats) -> Option<SoldNumber> {
        let is_valid =
            if sold.is_returned { self.are_valid_runs(&sold.seats) } else { self.claim(&sold.seats, SeatState::Sold) };
        is_valid.then(|| self.push_sold(sold))
    }

    /// Loads the recently ended holds. Confirmed and unpaid ones are each limited to `ENDED_MAX`, and older snapshots
    /// must list the confirmed ones first.
    pub fn restore_ended(&mut self, ended: &[EndedHold]) -> bool {
        for hold in ended {
            self.ended.record(hold.hold, hold.ending);
        }
        let is_unpaid = |hold: &EndedHold| hold.ending != Ending::Confirmed;
        let unpaid = ended.iter().filter(|hold| is_unpaid(hold)).count();
        let confirmed = ended.len().saturating_sub(unpaid);
        (self.ended.is_ordered || ended.is_sorted_by_key(is_unpaid)) && confirmed.max(unpaid) <= ENDED_MAX
    }

    /// Restores the named purposes for which seats are withheld. Each such seat must be blocked, unless it is a house
    /// seat that is *lent* to a hold or an order.
    pub fn restore_purposes(&mut self, purposes: Vec<Purpose>) -> bool {
        let Some(purposes) = Purposes::restore(purposes) else {
            return false;
        };
        for purpose in purposes.all() {
            for seat in seats_of(&purpose.seats) {
                if self.may_be_lent(seat, purpose) {
                    self.lent.insert(seat);
                } else if self.seats.state(seat) != Some(SeatState::Blocked) {
                    return false;
                }
            }
        }
        self.purposes = purposes;
        true
    }

    /// Checks the size of each section's bitmaps and blocks the seats that they mark. Held and sold seats are claimed
    /// later by their holds and orders. Fails with the first invalid section.
    pub fn restore_blocked(&mut self, planes: &[SectionPlanes]) -> Result<(), u16> {
        let sections = self.seats.layout.sections.clone();
        if planes.len() != sections.len() {
            return Err(planes.len().min(sections.len()) as u16);
        }
        for ((section, kind), planes) in (0_u16..).zip(&sections).zip(planes) {
            let is_valid = match (kind, planes) {
                (Section::General { .. }, SectionPlanes::General { capacity, .. }) => {
                    self.seats.general(section).is_some_and(|general| general.capacity == *capacity)
                }
                (Section::Seated { seats, .. }, SectionPlanes::Seated { seats: stored_seats, blocked, .. }) => {
                    let words = seats.div_ceil(64) as usize;
                    // No bit may be set beyond the section's last seat. With 70 seats, the second word may use its low
                    // 6 bits.
                    let last_word_mask = match seats & 63 {
                        0 => u64::MAX,
                        bits => low_bits(bits),
                    };
                    stored_seats == seats
                        && blocked.len() == words
                        && blocked.last().is_none_or(|word| word & !last_word_mask == 0)
                }
                _ => false,
            };
            if !is_valid {
                return Err(section);
            }
            if let SectionPlanes::Seated { blocked, .. } = planes {
                for seat in set_bits(blocked) {
                    let run = SeatRun { section, count: 1, first: seat };
                    self.seats.transition(run, SeatState::Free, SeatState::Blocked);
                }
            }
        }
        Ok(())
    }

    /// Moves the seats to the state `to`. Returns whether they all exist and were available.
    fn claim(&mut self, seats: &SeatRuns, to: SeatState) -> bool {
        if !self.are_valid_runs(seats) {
            return false;
        }
        for run in seats.as_slice() {
            let count = u32::from(run.count);
            let is_free = match self.seats.general(run.section) {
                Some(general) => general.free() >= count,
                None => self.seats.all_in(run.section, run.first, count, SeatState::Free),
            };
            if !is_free {
                return false;
            }
            self.seats.transition(*run, SeatState::Free, to);
        }
        true
    }

    /// Returns whether the runs are non-empty, sorted and within the venue.
    fn are_valid_runs(&self, seats: &SeatRuns) -> bool {
        let runs = seats.as_slice();
        !runs.is_empty()
            && runs.is_sorted_by_key(|run| (run.section, run.first))
            && runs.iter().all(|run| {
                let end = run.first.checked_add(u32::from(run.count));
                run.count > 0
                    && match self.seats.layout.sections.get(usize::from(run.section)) {
                        None => false,
                        Some(Section::General { .. }) => run.first == 0,
                        Some(Section::Seated { seats, .. }) => end.is_some_and(|end| end <= *seats),
                    }
            })
    }
}
