//! One block of a stadium tier: the length of its rows, and the positions and attributes of its seats.

use onsale_core::venue::Attributes;

use super::oval::Sector;
use super::tiers::Tier;
use crate::model::Point;

/// The distance between neighbouring seats.
pub(super) const SEAT_PITCH: f64 = 5.0;
/// The distance between a wheelchair place and its neighbour.
const WHEELCHAIR_PITCH: f64 = 7.0;
/// The width of a stair, between blocks or within a row.
const STAIR: f64 = 12.0;
/// A row with more seats has a stair in its middle.
const SEATS_BETWEEN_STAIRS_MAX: u32 = 28;

pub(super) struct RowSeats {
    /// The distance from the oval's inner edge.
    pub depth: f64,
    pub count: u32,
    /// The number of seats before the stair, if the row has one.
    stair_after: Option<u32>,
    /// Whether each end has a wheelchair place and a companion seat.
    wheelchairs: bool,
}

pub(super) struct Block {
    pub tier_name: &'static str,
    /// `101` is the first block of the lowest tier.
    pub name: String,
    pub category: usize,
    pub rows: Vec<RowSeats>,
    level: usize,
    number: usize,
    sector: Sector,
}

impl Block {
    pub fn new(tier: &Tier, number: usize, sector: Sector) -> Block {
        let row = |index: usize| {
            // The walkway behind the lower tier is level with its last row.
            let wheelchairs = tier.level == 0 && index + 1 == tier.rows && number.is_multiple_of(2);
            RowSeats::fit(&sector, tier.row_depth(index), wheelchairs)
        };
        Block {
            tier_name: tier.name,
            name: format!("{}", (tier.level + 1) * 100 + number + 1),
            category: category(tier.level, &sector),
            rows: (0..tier.rows).map(row).collect(),
            level: tier.level,
            number,
            sector,
        }
    }

    pub fn seats(&self) -> u32 {
        self.rows.iter().map(|row| row.count).sum()
    }

    pub(crate) fn last_row_depth(&self) -> Option<f64> {
        self.rows.last().map(|row| row.depth)
    }

    pub(crate) fn last_row_seats(&self) -> u32 {
        self.rows.last().map_or(0, |row| row.count)
    }

    /// Returns the distance from the middle of a long side: 0 to 1 along the side, and 1 to 2 behind a goal.
    pub(crate) fn off_centre(&self) -> f64 {
        if self.sector.is_end { 2.0 - self.sector.off_centre } else { self.sector.off_centre }
    }

    pub(crate) fn shorten_last_row(&mut self) {
        let Some(row) = self.rows.last_mut() else { return };
        row.count = row.count.saturating_sub(1);
        let keeps_stair = row.stair_after.is_some() && row.count > SEATS_BETWEEN_STAIRS_MAX;
        row.stair_after = keeps_stair.then_some(row.count / 2);
        if row.count == 0 {
            self.rows.pop();
        }
    }

    /// Returns the seats' positions relative to the centre of the pitch, from left to right as seen from there.
    pub fn positions(&self, row: &RowSeats) -> impl Iterator<Item = Point> {
        let steps: Vec<f64> = (0..row.count).map(|seat| row.step_before(seat)).collect();
        let (depth, sector) = (row.depth, self.sector);
        // Start half the row's length to the left, which centres the row in its sector.
        let mut offset = -steps.iter().sum::<f64>() / 2.0;
        steps.into_iter().map(move |step| {
            offset += step;
            sector.at(depth, sector.angle(depth, offset))
        })
    }

    pub fn attributes(&self, row_index: usize, row: &RowSeats, seat: usize) -> Attributes {
        let from_end = seat.min((row.count as usize).saturating_sub(seat + 1));
        if row.wheelchairs && row.count >= 8 {
            match from_end {
                0 => return Attributes::ACCESSIBLE,
                1 => return Attributes::COMPANION,
                _ => {}
            }
        }
        // In every third block, pillars support the tier above and obstruct the rows beneath it.
        let covered = self.level == 0 && row_index + 3 >= self.rows.len() && row_index + 1 < self.rows.len();
        if covered && self.number.is_multiple_of(3) && from_end < 2 {
            Attributes::RESTRICTED_VIEW
        } else {
            Attributes::default()
        }
    }
}

impl RowSeats {
    fn fit(sector: &Sector, depth: f64, wheelchairs: bool) -> RowSeats {
        // Leave room for the stair between blocks. A length of 172 leaves 160, or 32 seats. That is more than 28, so
        // the row needs its own stair, and the remaining 148 hold 29 seats.
        let room = sector.length(depth) - STAIR;
        let extra = if wheelchairs { 2.0 * (WHEELCHAIR_PITCH - SEAT_PITCH) } else { 0.0 };
        let fits = |room: f64| (room / SEAT_PITCH).floor().max(0.0) as u32;
        let has_stair = fits(room - extra) > SEATS_BETWEEN_STAIRS_MAX;
        let count = fits(room - extra - if has_stair { STAIR } else { 0.0 });
        RowSeats { depth, count, stair_after: has_stair.then_some(count / 2), wheelchairs }
    }

    fn step_before(&self, seat: u32) -> f64 {
        let beside_wheelchair = self.wheelchairs && (seat == 1 || seat + 1 == self.count);
        match seat {
            0 => 0.0,
            seat if self.stair_after == Some(seat) => SEAT_PITCH + STAIR,
            _ if beside_wheelchair => WHEELCHAIR_PITCH,
            _ => SEAT_PITCH,
        }
    }
}

/// Returns the index of a block's price category, where 0 is the most expensive. The middle of the long sides and the
/// lower tiers cost more. Level 0 is the lower tier, 1 the club tier and 2 the balcony.
fn category(level: usize, sector: &Sector) -> usize {
    let middle = !sector.is_end && sector.off_centre < 0.5;
    match (level, sector.is_end, middle) {
        (1, false, _) => 0,
        (0, _, true) => 1,
        (0, false, _) | (1, true, _) => 2,
        (0, true, _) => 3,
        (_, _, true) => 3,
        _ => 4,
    }
}
