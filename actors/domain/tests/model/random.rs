//! A seeded random number generator (SplitMix64), and generators of random venues and rules.

use onsale_core::ids::ChannelId;
use onsale_core::rules::{ChannelRules, SaleRules};
use onsale_core::venue::{Attributes, RowPlan, SeatPlan, SectionPlan, Venue};

pub struct Rng(pub u64);

impl Rng {
    pub fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        z ^ (z >> 31)
    }

    pub fn below(&mut self, end: u64) -> u64 {
        self.next() % end.max(1)
    }

    pub fn one_in(&mut self, n: u64) -> bool {
        self.below(n) == 0
    }
}

pub fn row(rng: &mut Rng, y: i32, seats_max: u64) -> RowPlan {
    let is_scattered = rng.one_in(6);
    let categories = 1 + rng.below(2);
    let mut category = rng.below(categories) as u16;
    let seats = (0..rng.below(seats_max + 1))
        .map(|x| {
            if rng.one_in(8) {
                category = rng.below(categories) as u16;
            }
            let attributes = match rng.below(14) {
                0 => Attributes::ACCESSIBLE,
                1 => Attributes::COMPANION,
                2 => Attributes::RESTRICTED_VIEW,
                _ => Attributes::default(),
            };
            SeatPlan {
                x: if is_scattered { rng.below(300) as i32 - 50 } else { x as i32 * 10 },
                y,
                category,
                attributes,
                aisle_after: rng.one_in(9),
            }
        })
        .collect();
    RowPlan { seats }
}

pub fn venue(rng: &mut Rng) -> Venue {
    let sections = (0..1 + rng.below(4))
        .map(|_| {
            if rng.one_in(4) {
                return SectionPlan::General { capacity: rng.below(20) as u32, category: 0 };
            }
            let rows = if rng.one_in(8) {
                vec![long_row(rng)]
            } else {
                (0..1 + rng.below(3)).map(|y| row(rng, y as i32 * 10, 14)).collect()
            };
            SectionPlan::Seated { focal_x: rng.below(120) as i32, focal_y: -20, rows }
        })
        .collect();
    Venue { sections }
}

/// Returns a row without aisles that spans more than one 64-bit word of the seat bitmap.
pub fn long_row(rng: &mut Rng) -> RowPlan {
    let accessible = rng.one_in(4);
    let seats = (0..65 + rng.below(80) as i32)
        .map(|x| {
            let attributes = match (accessible, rng.below(7)) {
                (true, 0) => Attributes::ACCESSIBLE,
                (true, _) => Attributes::COMPANION,
                (false, _) => Attributes::default(),
            };
            SeatPlan { x: x * 10, attributes, ..SeatPlan::default() }
        })
        .collect();
    RowPlan { seats }
}

pub fn rules(rng: &mut Rng, venue: &Venue) -> SaleRules {
    let seats: usize = venue
        .sections
        .iter()
        .map(|section| match section {
            SectionPlan::Seated { rows, .. } => rows.iter().map(|row| row.seats.len()).sum(),
            SectionPlan::General { capacity, .. } => *capacity as usize,
        })
        .sum();
    let channels = (0..rng.below(4))
        .map(|channel| {
            let floor = rng.below(1 + seats as u64 / 4) as u32;
            ChannelRules {
                channel: ChannelId(channel as u16),
                floor,
                cap: if rng.one_in(2) { u32::MAX } else { floor + rng.below(12) as u32 },
                hold_ttl_ms: if rng.one_in(3) { 700 } else { 0 },
            }
        })
        .collect();
    SaleRules {
        hold_ttl_ms: 1 + rng.below(2_000) as u32,
        hold_lifetime_max_ms: 2_000 + rng.below(4_000) as u32,
        buyer_limit: if rng.one_in(2) { 0 } else { 4 + rng.below(10) as u32 },
        hold_seats_max: 6 + rng.below(30) as u32,
        shared_buyers: false,
        test_mode: rng.one_in(2),
        channels,
    }
}
