//! The venue as buyers see it on the public seat map: its layout, and a recent view of the available seats.

use onsale_proto::channel::v1::{GetSeatsResponse, SeatMap};
use rand::rngs::StdRng;
use rand::{RngExt as _, seq::IteratorRandom as _};

use crate::load::Run;

#[derive(Debug, Default)]
pub struct Layout {
    pub name: String,
    pub sections: Vec<SectionLayout>,
    pub categories: u16,
}

#[derive(Debug, Default)]
pub struct SectionLayout {
    /// The capacity of a standing section, or 0 if the section has seats.
    pub capacity: u32,
    pub seats: Vec<SeatInfo>,
}

#[derive(Clone, Copy, Debug, Default)]
pub struct SeatInfo {
    /// Consecutive seats in the same block are adjacent. An aisle or the end of a row ends a block.
    block: u32,
    /// Whether this is a wheelchair space or a companion seat.
    pub special: bool,
    pub accessible: bool,
}

/// Counts the categories that have seats. They come before any category that has only standing places.
fn seated_categories(map: &SeatMap) -> u16 {
    let rows = map.sections.iter().flat_map(|section| &section.rows);
    let seats = rows.flat_map(|row| &row.seats);
    seats.map(|seat| seat.category as u16 + 1).max().unwrap_or(0)
}

impl Layout {
    pub fn new(map: &SeatMap) -> Layout {
        let sections = map.sections.iter().map(|section| {
            let mut block = 0;
            let mut seats = Vec::new();
            for row in &section.rows {
                for seat in &row.seats {
                    seats.push(SeatInfo {
                        block,
                        special: seat.accessible || seat.companion,
                        accessible: seat.accessible,
                    });
                    block += u32::from(seat.aisle_after);
                }
                block += 1;
            }
            SectionLayout { capacity: section.capacity, seats }
        });
        Layout { name: map.name.clone(), sections: sections.collect(), categories: seated_categories(map) }
    }

    /// Returns the total number of seats and standing places.
    pub fn capacity(&self) -> u64 {
        self.sections.iter().map(|area| u64::from(area.capacity) + area.seats.len() as u64).sum()
    }

    pub(crate) fn has_accessible(&self) -> bool {
        self.sections.iter().any(|area| area.seats.iter().any(|seat| seat.accessible))
    }

    pub(crate) fn are_adjacent(&self, runs: &[Run]) -> bool {
        let mut seats: Vec<(u16, u32)> =
            runs.iter().flat_map(|run| (0..u32::from(run.count)).map(|n| (run.section, run.first + n))).collect();
        seats.sort_unstable();
        seats.windows(2).all(|pair| {
            let [(section, seat), (next_section, next_seat)] = [pair[0], pair[1]];
            section == next_section
                && seat + 1 == next_seat
                && self.block(section, seat) == self.block(section, next_seat)
        })
    }

    fn block(&self, section: u16, seat: u32) -> Option<u32> {
        let area = self.sections.get(usize::from(section))?;
        Some(area.seats.get(seat as usize)?.block)
    }

    /// Counts the available ordinary seats that have no available neighbour.
    pub fn orphans(&self, view: &View) -> u64 {
        let mut orphans = 0;
        for (area, free) in self.sections.iter().zip(&view.sections) {
            let is_free = |seat: usize| free.is_free(seat as u32) && !area.seats[seat].special;
            let is_free_neighbour =
                |seat: usize, other: usize| area.seats[seat].block == area.seats[other].block && is_free(other);
            for seat in 0..area.seats.len() {
                let left = seat > 0 && is_free_neighbour(seat, seat - 1);
                let right = seat + 1 < area.seats.len() && is_free_neighbour(seat, seat + 1);
                orphans += u64::from(is_free(seat) && !left && !right);
            }
        }
        orphans
    }

    /// Picks `count` adjacent, available, ordinary seats at random, as a buyer would on the map.
    pub fn pick(&self, view: &View, count: u32, rng: &mut StdRng) -> Option<Vec<(u16, u32)>> {
        const ATTEMPTS: usize = 200;
        for _ in 0..ATTEMPTS {
            let section = rng.random_range(0..self.sections.len());
            let (area, free) = (&self.sections[section], &view.sections[section]);
            if area.seats.len() < count as usize {
                continue;
            }
            let first = rng.random_range(0..=area.seats.len() - count as usize);
            let block = area.seats[first].block;
            let fits = (first..first + count as usize).all(|seat| {
                let place = area.seats[seat];
                place.block == block && !place.special && free.is_free(seat as u32)
            });
            if fits {
                let seats = first as u32..first as u32 + count;
                return Some(seats.map(|seat| (section as u16, seat)).collect());
            }
        }
        None
    }

    /// Picks any available place, preferring standing places.
    pub fn leftover(&self, view: &View, rng: &mut StdRng) -> Option<Leftover> {
        let standing = self.sections.iter().zip(&view.sections).enumerate();
        let standing = standing.filter_map(|(section, (area, state))| {
            let free = area.capacity.checked_sub(state.standing_taken)?;
            (free > 0).then_some(Leftover::Standing { section: section as u16, free })
        });
        if let Some(found) = standing.choose(rng) {
            return Some(found);
        }
        let section = (0..self.sections.len()).filter(|section| view.sections[*section].free > 0).choose(rng)?;
        let area = &self.sections[section];
        let seat = (0..area.seats.len() as u32).filter(|seat| view.sections[section].is_free(*seat)).choose(rng)?;
        Some(Leftover::Seat { section: section as u16, seat, accessible: area.seats[seat as usize].accessible })
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Leftover {
    Seat { section: u16, seat: u32, accessible: bool },
    Standing { section: u16, free: u32 },
}

/// A recent snapshot of seat availability.
#[derive(Clone, Debug, Default)]
pub struct View {
    pub sections: Vec<SectionView>,
    pub free: u64,
    pub held: u64,
    pub sold: u64,
    pub blocked: u64,
}

#[derive(Clone, Debug, Default)]
pub struct SectionView {
    seats: u32,
    /// A bitmap of the seats that are held, sold or blocked.
    taken: Vec<u8>,
    pub free: u32,
    standing_taken: u32,
}

impl SectionView {
    pub(crate) fn is_free(&self, seat: u32) -> bool {
        let byte = self.taken.get(seat as usize / 8).copied().unwrap_or(0);
        seat < self.seats && byte >> (seat % 8) & 1 == 0
    }
}

impl View {
    pub fn new(seats: &GetSeatsResponse) -> View {
        let mut view = View::default();
        for section in &seats.sections {
            let bits = |bitmap: &[u8]| -> u64 { bitmap.iter().map(|byte| u64::from(byte.count_ones())).sum() };
            let held = bits(&section.held) + u64::from(section.held_count);
            let sold = bits(&section.sold) + u64::from(section.sold_count);
            let blocked = bits(&section.blocked) + u64::from(section.blocked_count);
            let all = u64::from(section.seat_count) + u64::from(section.capacity);
            let free = all.saturating_sub(held + sold + blocked);
            view.free += free;
            view.held += held;
            view.sold += sold;
            view.blocked += blocked;
            let at = |bitmap: &[u8], byte: usize| bitmap.get(byte).copied().unwrap_or(0);
            let taken = (0..section.seat_count.div_ceil(8) as usize)
                .map(|byte| at(&section.held, byte) | at(&section.sold, byte) | at(&section.blocked, byte));
            view.sections.push(SectionView {
                seats: section.seat_count,
                taken: taken.collect(),
                free: if section.capacity == 0 { free as u32 } else { 0 },
                standing_taken: section.held_count + section.sold_count + section.blocked_count,
            });
        }
        view
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use onsale_proto::channel::v1::{Row, Seat, Section, SectionSeats};
    use rand::SeedableRng as _;

    use super::*;

    /// Two rows of six, an aisle after the third seat of each, and a standing area.
    fn layout() -> Layout {
        let seat = |number: usize| Seat { aisle_after: number == 2, accessible: number == 5, ..Seat::default() };
        let row = Row { label: String::new(), seats: (0..6).map(seat).collect() };
        let seated = Section { rows: vec![row.clone(), row], ..Section::default() };
        let standing = Section { capacity: 10, ..Section::default() };
        Layout::new(&SeatMap { sections: vec![seated, standing], ..SeatMap::default() })
    }

    fn view(sold: [u8; 2], standing: u32) -> View {
        let seated = SectionSeats { seat_count: 12, sold: Bytes::copy_from_slice(&sold), ..SectionSeats::default() };
        let standing = SectionSeats { section: 1, capacity: 10, sold_count: standing, ..SectionSeats::default() };
        View::new(&GetSeatsResponse { sections: vec![seated, standing], ..GetSeatsResponse::default() })
    }

    fn run(first: u32, count: u16) -> Run {
        Run { section: 0, count, first }
    }

    #[test]
    fn aisles_and_rows_split_a_group() {
        let layout = layout();
        assert_eq!(layout.capacity(), 22);
        assert!(layout.are_adjacent(&[run(0, 3)]));
        assert!(layout.are_adjacent(&[run(1, 1), run(0, 1)]));
        assert!(!layout.are_adjacent(&[run(1, 3)]), "across the aisle");
        assert!(!layout.are_adjacent(&[run(5, 2)]), "across rows");
        assert!(!layout.are_adjacent(&[run(0, 1), run(2, 1)]), "a gap");
    }

    #[test]
    fn orphans_and_leftovers_are_found() {
        let layout = layout();
        let mut rng = StdRng::seed_from_u64(1);
        // Free: 0; 3 and 4; 6 and 8; 11, which is a wheelchair place.
        let state = view([0b1010_0110, 0b0000_0110], 10);
        assert_eq!((state.free, state.sold), (6, 16));
        assert_eq!(layout.orphans(&state), 3);
        assert_eq!(layout.pick(&state, 2, &mut rng), Some(vec![(0, 3), (0, 4)]));
        assert_eq!(layout.pick(&state, 3, &mut rng), None);
        let state = view([0xff, 0b0000_0111], 10);
        assert_eq!(layout.leftover(&state, &mut rng), Some(Leftover::Seat { section: 0, seat: 11, accessible: true }));
        let state = view([0xff, 0x0f], 7);
        assert_eq!(layout.leftover(&state, &mut rng), Some(Leftover::Standing { section: 1, free: 3 }));
        assert_eq!(layout.leftover(&view([0xff, 0x0f], 10), &mut rng), None);
    }
}
