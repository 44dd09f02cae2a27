//! Exports a section's seat states as bitmaps (*planes*) in seat order, as snapshots and seat maps need them.
//! Internally, the bits are grouped by row segment (*stretch*) instead.

use crate::change::SeatState;
use crate::collections::bits::set_bits;
use crate::ids::SeatRef;
use crate::seating::seats::{General, Seats, Section};

/// A section's seats by state, with one bit per seat, lowest bit first. A seat in no plane is available.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SectionPlanes {
    Seated { seats: u32, held: Vec<u64>, sold: Vec<u64>, blocked: Vec<u64> },
    General { capacity: u32, held: u32, sold: u32 },
}

impl Seats {
    /// Returns `None` if the venue has no such section.
    pub(crate) fn planes(&self, section: u16) -> Option<SectionPlanes> {
        match self.layout.sections.get(usize::from(section))? {
            Section::General { number } => {
                let General { capacity, held, sold } = *self.generals.get(*number as usize)?;
                Some(SectionPlanes::General { capacity, held, sold })
            }
            Section::Seated { seats, .. } => Some(SectionPlanes::Seated {
                seats: *seats,
                held: self.plane(section, *seats, SeatState::Held),
                sold: self.plane(section, *seats, SeatState::Sold),
                blocked: self.plane(section, *seats, SeatState::Blocked),
            }),
        }
    }

    fn plane(&self, section: u16, seats: u32, state: SeatState) -> Vec<u64> {
        let mut plane = vec![0_u64; seats.div_ceil(64) as usize];
        for (_, stretch) in self.layout.stretches_of_section(section) {
            let words = (stretch.len as usize).div_ceil(64);
            let source = self.words.iter().skip(stretch.word as usize).take(words);
            for (bit, word) in (u64::from(stretch.first_seat)..).step_by(64).zip(source) {
                let bits = word.get(state as usize).copied().unwrap_or(0);
                let at = (bit >> 6) as usize;
                let shift = (bit & 63) as u32;
                if let Some(low) = plane.get_mut(at) {
                    *low |= bits.wrapping_shl(shift);
                }
                // The bits that were shifted out belong to the next word.
                let carry = bits.checked_shr(64_u32.saturating_sub(shift)).unwrap_or(0);
                if let Some(high) = plane.get_mut(at.saturating_add(1)) {
                    *high |= carry;
                }
            }
        }
        plane
    }

    /// Returns a bitmap of the seats that are available in all of `sections`, which must be the same size.
    pub(crate) fn free_in_all(&self, sections: &[u16]) -> Vec<u64> {
        let free = |&section: &u16| match self.layout.sections.get(usize::from(section)) {
            Some(Section::Seated { seats, .. }) => self.plane(section, *seats, SeatState::Free),
            _ => Vec::new(),
        };
        let both = |a: Vec<u64>, b: Vec<u64>| a.iter().zip(b).map(|(a, b)| a & b).collect();
        sections.iter().map(free).reduce(both).unwrap_or_default()
    }

    /// Returns the (first seat, count) of each maximal run of a section's seats in `state`, in seat order.
    pub(crate) fn runs_in(&self, section: u16, state: SeatState) -> Vec<(u32, u32)> {
        let mut runs: Vec<(u32, u32)> = Vec::new();
        let Some(Section::Seated { seats, .. }) = self.layout.sections.get(usize::from(section)) else {
            return runs;
        };
        let plane = self.plane(section, *seats, state);
        for seat in set_bits(&plane) {
            match runs.last_mut() {
                Some((first, count)) if first.saturating_add(*count) == seat => {
                    *count = count.saturating_add(1);
                }
                _ => runs.push((seat, 1)),
            }
        }
        runs
    }

    /// Returns whether the `count` seats from `first` all exist and are in `state`.
    pub(crate) fn all_in(&self, section: u16, first: u32, count: u32, state: SeatState) -> bool {
        (first..first.saturating_add(count)).all(|seat| self.state(SeatRef { section, seat }) == Some(state))
    }
}
