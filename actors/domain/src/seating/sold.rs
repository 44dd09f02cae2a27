//! Sold seats, each sale of them under the number that its order keeps.

use crate::bugs::{Bug, planted};
use crate::change::SeatState;
use crate::hold::Hold;
use crate::ids::{BuyerId, ChannelId, PartnerId, SeatRef};
use crate::outcome::{SeatRun, SeatRuns};
use crate::rejection::Rejection;
use crate::seating::Seating;
use crate::seating::ended::Ending;
use crate::seating::holds::Earmark;

#[derive(Clone, Debug)]
pub(crate) struct Sold {
    pub(crate) partner: PartnerId,
    pub(crate) buyer: BuyerId,
    pub(crate) channel: ChannelId,
    pub(crate) seats: SeatRuns,
    /// They were given back, and may be somebody else's by now.
    pub(crate) is_back: bool,
}

/// The number of something sold. Only selling makes one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SoldNumber(pub(in crate::seating) u32);

impl SoldNumber {
    /// Returns how much was sold before.
    pub(crate) fn count(self) -> u32 {
        self.0
    }
}

impl Seating {
    /// Sells what was held. Returns the hold as it was.
    #[inline]
    pub(crate) fn sell(&mut self, held: Earmark) -> (SoldNumber, Hold) {
        let hold = self.end(held, Ending::Confirmed);
        self.shift_all(hold.seats.as_slice(), SeatState::Held, SeatState::Sold);
        let number = self.keep_sold(Sold {
            partner: hold.partner,
            buyer: hold.buyer,
            channel: hold.channel,
            seats: hold.seats.clone(),
            is_back: false,
        });
        (number, hold)
    }

    pub(super) fn keep_sold(&mut self, sold: Sold) -> SoldNumber {
        let number = SoldNumber(self.sold.len() as u32);
        if self.has_roles() && !sold.is_back {
            self.sold_behind = self.sold_behind.saturating_add(self.behind(&sold.seats));
        }
        self.sold.push(sold);
        number
    }

    /// Returns how many places are no heads.
    fn behind(&self, places: &SeatRuns) -> u32 {
        places.seats().saturating_sub(self.tickets_in(places))
    }

    pub(crate) fn tickets_sold(&self) -> u32 {
        self.seats_in(SeatState::Sold)
            .saturating_sub(self.sold_behind)
    }

    /// How much was ever sold, what was given back included.
    pub(crate) fn sold_len(&self) -> usize {
        self.sold.len()
    }

    #[inline]
    pub(crate) fn last_sold(&self) -> Option<SoldNumber> {
        Some(SoldNumber((self.sold.len() as u32).checked_sub(1)?))
    }

    pub(crate) fn sold(&self, SoldNumber(number): SoldNumber) -> Option<&Sold> {
        self.sold.get(number as usize)
    }

    /// Frees what was sold. Returns the seats.
    pub(crate) fn give_back(&mut self, SoldNumber(number): SoldNumber) -> SeatRuns {
        let Some(sold) = self.sold.get_mut(number as usize) else {
            return SeatRuns::default();
        };
        sold.is_back = true;
        let Sold {
            partner,
            buyer,
            channel,
            seats,
            ..
        } = sold.clone();
        if !planted(Bug::CancelForgetsSeats) {
            self.shift_all(seats.as_slice(), SeatState::Sold, SeatState::Free);
        }
        self.sold_behind = self.sold_behind.saturating_sub(self.behind(&seats));
        let weight = self.weigh(&seats);
        self.usage.give_back(partner, buyer, channel, weight);
        seats
    }

    /// Frees a part of what was sold.
    pub(crate) fn give_part_back(
        &mut self,
        SoldNumber(number): SoldNumber,
        freed: &SeatRuns,
        kept: SeatRuns,
    ) {
        self.sold_behind = self.sold_behind.saturating_sub(self.behind(freed));
        let weight = self.weigh(freed);
        if let Some(sold) = self.sold.get_mut(number as usize) {
            sold.seats = kept;
            self.usage
                .give_back(sold.partner, sold.buyer, sold.channel, weight);
            self.shift_all(freed.as_slice(), SeatState::Sold, SeatState::Free);
        }
    }

    /// Counts available standing places as sold without an order. Returns `false` for any other places.
    pub(crate) fn occupy_standing(&mut self, run: SeatRun) -> bool {
        let general = self.seats.general(run.section);
        let is_available = general.is_some_and(|general| general.free() >= run.count.into());
        if is_available {
            self.shift_all(&[run], SeatState::Free, SeatState::Sold);
            self.sold_behind = self.sold_behind.saturating_add(run.count.into());
            self.occupied.push(run);
        }
        is_available
    }

    /// Sorts and joins runs, and refuses seats that are named twice.
    pub(crate) fn each_once(&self, runs: &[SeatRun]) -> Result<SeatRuns, Rejection> {
        self.seats
            .each_once(runs)
            .map(|runs| SeatRuns::from_slice(&runs))
    }

    /// Joins places of one order into runs.
    pub(crate) fn runs_of(&self, places: impl Iterator<Item = SeatRef>) -> SeatRuns {
        let single = places.map(|SeatRef { section, seat }| SeatRun {
            section,
            count: 1,
            first: seat,
        });
        self.each_once(&single.collect::<Vec<_>>())
            .unwrap_or_default()
    }

    /// Frees all that is sold and forgets whose it was. Returns the seats.
    pub(crate) fn give_all_back(&mut self) -> Vec<SeatRun> {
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
        self.shift_all(&runs, SeatState::Sold, SeatState::Free);
        self.sold.clear();
        self.occupied.clear();
        self.sold_behind = 0;
        self.recount_usage();
        runs
    }
}

/// A run counts in 16 bits, so a longer one is cut.
fn push_runs(runs: &mut Vec<SeatRun>, section: u16, first: Option<u32>, count: u32) {
    let mut done = 0_u32;
    while done < count {
        let part = count.saturating_sub(done).min(u32::from(u16::MAX));
        let first = first.map_or(0, |first| first.saturating_add(done));
        runs.push(SeatRun {
            section,
            count: part as u16,
            first,
        });
        done = done.saturating_add(part);
    }
}
