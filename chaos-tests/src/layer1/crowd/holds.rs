//! Generates the hold requests of each kind of buyer. Each kind, such as `FAMILIES`, has its own partner ID.
//!
//! `Crowd::sections` has the number of seats in each section, or `None` for a standing section.

use onsale_core::hold_request::{CategoryChoice, HoldLine};
use onsale_core::ids::SeatRef;
use rand::RngExt as _;

use crate::layer1::crowd::{BOTS, Crowd, FAMILIES, HOARDERS, RESELLERS};
use crate::layer1::entry::HoldRequest;

impl Crowd {
    pub(super) fn hold_request(&mut self, partner: u32, hold: u128) -> HoldRequest {
        let mut request = HoldRequest {
            hold,
            buyer: self.buyer(partner),
            ttl_ms: match self.rng.random_range(0..12) {
                0 => self.rng.random_range(1..700_000),
                1 if partner == HOARDERS => u32::MAX,
                // Use the sale's default lifetime.
                _ => 0,
            },
            lines: Vec::with_capacity(1),
            seats: Vec::new(),
            sections: Vec::new(),
        };
        match partner {
            FAMILIES => {
                let quantity = self.rng.random_range(3..=8);
                let (accessible_percent, split_percent) = (12, 60);
                self.add_best(&mut request, quantity, accessible_percent, split_percent);
                if self.rng.random_range(0..4) == 0 {
                    let quantity = self.rng.random_range(1..=3);
                    self.add_best(&mut request, quantity, 0, 50);
                }
            }
            HOARDERS => {
                let quantity = self.rng.random_range(1..=8);
                self.add_best(&mut request, quantity, 3, 40);
            }
            RESELLERS => {
                for _ in 0..self.rng.random_range(1..=3) {
                    match self.rng.random_range(0..3) {
                        0 => self.add_standing(&mut request),
                        1 => self.add_chosen(&mut request),
                        _ => {
                            let quantity = self.rng.random_range(1..=6);
                            self.add_best(&mut request, quantity, 0, 70);
                        }
                    }
                }
            }
            BOTS => self.add_chosen(&mut request),
            _ => {
                let roll = self.rng.random_range(0..10);
                let quantity = self.rng.random_range(1..=4);
                match roll {
                    0 => self.add_standing(&mut request),
                    1 => self.add_chosen(&mut request),
                    _ => self.add_best(&mut request, quantity, 2, 10),
                }
            }
        }
        if self.rng.random_range(0..60) == 0 {
            self.corrupt(&mut request);
        }
        request
    }

    /// Picks a buyer from a pool that is small enough for purchase limits to be reached.
    fn buyer(&mut self, partner: u32) -> u128 {
        let pool_size = match partner {
            HOARDERS => 3,
            RESELLERS => 12,
            _ => 60,
        };
        u128::from(partner) << 100 | u128::from(self.rng.random_range(0..pool_size as u32))
    }

    /// Adds a best-available line. `accessible` and `split` are the percent probabilities of those options.
    fn add_best(&mut self, request: &mut HoldRequest, quantity: u16, accessible: u32, split: u32) {
        let category = match self.rng.random_range(0..6) {
            0 => CategoryChoice::Exactly(self.rng.random_range(0..3)),
            1 => CategoryChoice::AtMost(self.rng.random_range(0..2)),
            _ => CategoryChoice::Any,
        };
        let section_count = match self.rng.random_range(0..5) {
            0 => self.rng.random_range(1..=2),
            _ => 0,
        };
        for _ in 0..section_count {
            let section = self.section(true);
            request.sections.push(section);
        }
        request.lines.push(HoldLine::BestAvailable {
            quantity,
            category,
            section_count,
            accessible: self.rng.random_range(0..100) < accessible,
            split: self.rng.random_range(0..100) < split,
        });
    }

    fn add_standing(&mut self, request: &mut HoldRequest) {
        if self.sections.iter().all(Option::is_some) {
            return self.add_best(request, 2, 0, 50);
        }
        let section = self.section(false);
        request.lines.push(HoldLine::General { section, quantity: self.rng.random_range(1..=5) });
    }

    fn add_chosen(&mut self, request: &mut HoldRequest) {
        if self.sections.iter().all(Option::is_none) {
            return self.add_standing(request);
        }
        let chosen = self.chosen_seats(4);
        request.lines.push(HoldLine::Seats { count: chosen.len() as u16 });
        request.seats.extend(chosen);
    }

    /// Returns up to `max` consecutive seats, occasionally with a duplicate or nonexistent one.
    pub(super) fn chosen_seats(&mut self, max: u32) -> Vec<SeatRef> {
        let section = self.section(true);
        let size = self.sections.get(usize::from(section));
        let seats = size.copied().flatten().unwrap_or(3);
        // Front seats are the most popular.
        let within = match self.rng.random_range(0..3) {
            0 => seats.min(8),
            _ => seats,
        };
        let first = self.rng.random_range(0..within.max(1));
        let count = self.rng.random_range(1..=max);
        let mut chosen: Vec<SeatRef> =
            (first..first + count).filter(|seat| *seat < seats.max(1)).map(|seat| SeatRef { section, seat }).collect();
        match self.rng.random_range(0..60) {
            0 => chosen.push(SeatRef { section, seat: first }),
            1 => chosen.push(SeatRef { section: self.rng.random_range(0..5), seat: self.rng.random_range(0..80) }),
            _ => {}
        }
        chosen
    }

    /// Returns a section, usually of the requested kind if the venue has one.
    fn section(&mut self, seated: bool) -> u16 {
        let roll = self.rng.random_range(0..self.sections.len());
        // Occasionally return a section of any kind, or one that does not exist.
        if self.rng.random_range(0..50) == 0 {
            return roll as u16 + self.rng.random_range(0..2);
        }
        let mut candidates = (roll..self.sections.len()).chain(0..roll);
        let fits = |at: &usize| self.sections[*at].is_some() == seated;
        candidates.find(fits).unwrap_or(roll) as u16
    }

    /// Makes the request malformed.
    fn corrupt(&mut self, request: &mut HoldRequest) {
        match self.rng.random_range(0..4) {
            0 => request.lines.clear(),
            1 => request.lines.push(HoldLine::Seats { count: 2 }),
            2 => request.lines.push(HoldLine::General { section: 0, quantity: 0 }),
            _ => request.sections.push(0),
        }
    }
}
