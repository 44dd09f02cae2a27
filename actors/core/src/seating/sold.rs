//! Records the seats of each order, and releases them when the order is returned. An order refers to its record by
//! `SoldNumber`.
//!
//! A pass or a trip is one ticket with several places. `sold_extra` counts the sold places that are not tickets of
//! their own. `planted` switches on a deliberate bug for mutation tests.

use crate::bugs::{Bug, planted};
use crate::change::SeatState;
use crate::hold::Hold;
use crate::ids::{BuyerId, ChannelId, PartnerId, SeatRef};
use crate::outcome::{SeatRun, SeatRuns};
use crate::rejection::Rejection;
use crate::seating::{CheckedHold, Ending, Seating};

#[derive(Clone, Debug)]
pub struct SoldSeats {
    pub partner: PartnerId,
    pub buyer: BuyerId,
    pub channel: ChannelId,
    pub seats: SeatRuns,
    /// The seats were returned, and may now belong to someone else.
    pub is_returned: bool,
}

/// The index of a `SoldSeats` record. Only the seating can create one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SoldNumber(pub(in crate::seating) u32);

impl SoldNumber {
    /// Returns the zero-based index, which is also the order's number.
    #[inline]
    pub fn index(self) -> u32 {
        self.0
    }
}

impl Seating {
    /// Marks a hold's seats as sold. Returns the new record's number and the ended hold.
    #[inline]
    pub fn sell(&mut self, held: CheckedHold) -> (SoldNumber, Hold) {
        let hold = self.end(held, Ending::Confirmed);
        self.transition_all(hold.seats.as_slice(), SeatState::Held, SeatState::Sold);
        let number = self.push_sold(SoldSeats {
            partner: hold.partner,
            buyer: hold.buyer,
            channel: hold.channel,
            seats: hold.seats.clone(),
            is_returned: false,
        });
        (number, hold)
    }

    pub(super) fn push_sold(&mut self, sold: SoldSeats) -> SoldNumber {
        let number = SoldNumber(self.sold.len() as u32);
        if self.has_inventory() && !sold.is_returned {
            self.sold_extra = self.sold_extra.saturating_add(self.count_extra(&sold.seats));
        }
        self.sold.push(sold);
        number
    }

    /// Counts the places beyond each ticket's first.
    fn count_extra(&self, places: &SeatRuns) -> u32 {
        places.seats().saturating_sub(self.tickets_in(places))
    }

    pub fn tickets_sold(&self) -> u32 {
        self.seats_in(SeatState::Sold).saturating_sub(self.sold_extra)
    }

    /// Returns the number of records, including returned ones.
    pub fn sold_len(&self) -> usize {
        self.sold.len()
    }

    #[inline]
    pub fn last_sold(&self) -> Option<SoldNumber> {
        Some(SoldNumber((self.sold.len() as u32).checked_sub(1)?))
    }

    #[inline]
    pub fn sold(&self, SoldNumber(number): SoldNumber) -> Option<&SoldSeats> {
        self.sold.get(number as usize)
    }

    /// Makes all seats of an order available again. Returns those seats.
    pub fn release_sold(&mut self, SoldNumber(number): SoldNumber) -> SeatRuns {
        let Some(sold) = self.sold.get_mut(number as usize) else {
            return SeatRuns::default();
        };
        sold.is_returned = true;
        let SoldSeats { partner, buyer, channel, seats, .. } = sold.clone();
        if !planted(Bug::CancelForgetsSeats) {
            self.transition_all(seats.as_slice(), SeatState::Sold, SeatState::Free);
        }
        self.sold_extra = self.sold_extra.saturating_sub(self.count_extra(&seats));
        self.usage.subtract(partner, buyer, channel, self.limit_usage(&seats));
        seats
    }

    /// Releases some seats of an order.
    pub fn release_sold_part(&mut self, SoldNumber(number): SoldNumber, freed: &SeatRuns, remaining: SeatRuns) {
        self.sold_extra = self.sold_extra.saturating_sub(self.count_extra(freed));
        let freed_usage = self.limit_usage(freed);
        if let Some(sold) = self.sold.get_mut(number as usize) {
            sold.seats = remaining;
            self.usage.subtract(sold.partner, sold.buyer, sold.channel, freed_usage);
            self.transition_all(freed.as_slice(), SeatState::Sold, SeatState::Free);
        }
    }

    /// Counts available standing places as sold without an order. Returns `false` for any other places.
    pub fn occupy_standing(&mut self, run: SeatRun) -> bool {
        let general = self.seats.general(run.section);
        let is_available = general.is_some_and(|general| general.free() >= run.count.into());
        if is_available {
            self.transition_all(&[run], SeatState::Free, SeatState::Sold);
            self.sold_extra = self.sold_extra.saturating_add(run.count.into());
            self.occupied.push(run);
        }
        is_available
    }

    /// Sorts and joins runs, and refuses seats that are named twice.
    pub fn normalize(&self, runs: &[SeatRun]) -> Result<SeatRuns, Rejection> {
        self.seats.normalize(runs).map(|runs| SeatRuns::from_slice(&runs))
    }

    /// Joins places of one order into runs.
    pub fn runs_of(&self, places: impl Iterator<Item = SeatRef>) -> SeatRuns {
        let single = places.map(|SeatRef { section, seat }| SeatRun { section, count: 1, first: seat });
        self.normalize(&single.collect::<Vec<_>>()).unwrap_or_default()
    }

    /// Releases all sold seats and deletes their records. Returns the seats.
    pub fn release_all_sold(&mut self) -> Vec<SeatRun> {
        let mut runs = Vec::new();
        for section in 0..self.seats.layout.sections.len() as u16 {
            match self.seats.general(section) {
                Some(general) => push_runs(&mut runs, section, None, general.sold),
                None => {
                    for (first, count) in self.seats.runs_in(section, SeatState::Sold) {
                        push_runs(&mut runs, section, Some(first), count);
                    }
                }
            }
        }
        self.transition_all(&runs, SeatState::Sold, SeatState::Free);
        self.sold.clear();
        self.occupied.clear();
        self.sold_extra = 0;
        self.recount_usage();
        runs
    }
}

/// Appends `count` seats, split into runs whose counts fit in 16 bits. `first` is `None` for standing places.
fn push_runs(runs: &mut Vec<SeatRun>, section: u16, first: Option<u32>, count: u32) {
    let mut done = 0_u32;
    while done < count {
        let part = count.saturating_sub(done).min(u32::from(u16::MAX));
        let first = first.map_or(0, |first| first.saturating_add(done));
        runs.push(SeatRun { section, count: part as u16, first });
        done = done.saturating_add(part);
    }
}
