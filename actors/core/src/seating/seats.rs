//! Stores whether each seat is available, held, sold or blocked.
//!
//! There is one bitmap (*plane*) per state. They are interleaved word by word, so that a row segment (*stretch*)
//! usually fits in one cache line. Counters are kept per pool and group, which `layout` defines. This module knows
//! nothing about holds, orders, buyers or rules.

mod layout;
pub(crate) mod planes;
mod stretch_map;

pub(crate) use layout::{Group, Layout, Pool, Section, Stretch, distance};

use crate::change::SeatState;
use crate::collections::bits::low_bits;
use crate::collections::prefetch::{CacheLines, PREFETCH_SEATS_MAX, prefetch_first};
use crate::ids::SeatRef;
use crate::outcome::SeatRun;
use crate::seating::best_available::Finder;
use crate::venue::{Venue, VenueError};

/// The planes of up to 64 seats of one stretch, indexed by `SeatState`. A seat's bit is set in
/// exactly one of them; bits past the stretch's end are set in none, so they are never free.
pub type Word = [u64; 4];

/// Seat counts, indexed by `SeatState`.
pub(crate) type Tally = [u32; 4];

/// Held and sold places of a general-admission section.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct General {
    pub(crate) capacity: u32,
    pub(crate) held: u32,
    pub(crate) sold: u32,
}

impl General {
    pub(crate) fn free(&self) -> u32 {
        self.capacity.saturating_sub(self.held).saturating_sub(self.sold)
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Seats {
    pub(crate) layout: Layout,
    pub(crate) words: Vec<Word>,
    /// The counts of each *pool*: a section's seats of one price category and accessibility.
    pub(crate) tallies: Vec<Tally>,
    /// The counts of each *group* of like pools across sections, so that a request for any section need not sum the
    /// pools.
    pub(crate) group_tallies: Vec<Tally>,
    /// Indexed by the `number` of `Section::General`.
    pub(crate) generals: Vec<General>,
    /// The counts of the whole venue, including general admission.
    pub(crate) totals: Tally,
    pub(crate) finder: Finder,
}

impl Seats {
    /// Starts with all seats available.
    pub(crate) fn new(venue: &Venue) -> Result<Seats, VenueError> {
        let layout = Layout::new(venue)?;
        let mut words = vec![Word::default(); layout.word_count];
        let mut tallies = vec![Tally::default(); layout.pools.len()];
        let mut group_tallies = vec![Tally::default(); layout.groups.len()];
        for stretch in &layout.stretches {
            let len = u32::from(stretch.len);
            let stretch_words = words.iter_mut().skip(stretch.word as usize);
            for (bit, word) in (0..len).step_by(64).zip(stretch_words) {
                *word = [low_bits(len.saturating_sub(bit)), 0, 0, 0];
            }
            add_free(&mut tallies, stretch.pool, len);
            add_free(&mut group_tallies, stretch.group, len);
        }
        let generals: Vec<General> = layout
            .general_capacities
            .iter()
            .map(|capacity| General { capacity: *capacity, held: 0, sold: 0 })
            .collect();
        let finder = Finder::new(layout.stretches.len());
        let totals = [layout.seats_total, 0, 0, 0];
        Ok(Seats { layout, words, tallies, group_tallies, generals, totals, finder })
    }

    #[inline]
    pub(crate) fn prefetch(&self) {
        self.layout.prefetch();
        prefetch_first(&self.words);
        prefetch_first(&self.tallies);
        prefetch_first(&self.group_tallies);
        self.finder.prefetch();
    }

    /// Prefetches these seats' bitmaps into the CPU cache. All stretches are looked up first, because the addresses to
    /// prefetch depend on them.
    pub(crate) fn prefetch_seats(&self, seats: &[SeatRef]) {
        let mut ids = [None; PREFETCH_SEATS_MAX];
        for (id, seat) in ids.iter_mut().zip(seats) {
            *id = self.layout.stretch_of(*seat);
        }
        CacheLines::prefetch(|lines| {
            for id in ids.into_iter().flatten() {
                self.finder.prefetch_stretch(id);
                if let Some(stretch) = self.layout.stretches.get(id as usize)
                    // The first and last planes together cover a word that straddles two cache lines.
                    && let Some([free, .., blocked]) = self.words.get(stretch.word as usize)
                {
                    lines.add(free);
                    lines.add(blocked);
                }
            }
        });
    }

    /// Returns `None` if the venue has no such seat.
    #[inline]
    pub(crate) fn state(&self, seat: SeatRef) -> Option<SeatState> {
        let (stretch, offset) = self.layout.locate(seat)?;
        let word = self.words.get((stretch.word as usize).wrapping_add((offset >> 6) as usize))?;
        let bit = 1_u64.wrapping_shl(offset);
        let [free, held, sold, _] = word;
        Some(if free & bit != 0 {
            SeatState::Free
        } else if held & bit != 0 {
            SeatState::Held
        } else if sold & bit != 0 {
            SeatState::Sold
        } else {
            SeatState::Blocked
        })
    }

    /// Moves a run's seats from one state to another. The caller must have checked that they are all in `from`.
    pub(crate) fn transition(&mut self, run: SeatRun, from: SeatState, to: SeatState) {
        let moved = match self.layout.sections.get(usize::from(run.section)) {
            None => return,
            Some(Section::General { number }) => {
                if let Some(general) = self.generals.get_mut(*number as usize) {
                    shift_general(general, u32::from(run.count), from, to);
                }
                u32::from(run.count)
            }
            Some(Section::Seated { .. }) => self.shift_seats(run, from, to),
        };
        shift_tally(&mut self.totals, from, to, moved);
    }

    /// Updates the bitmaps and counters one stretch at a time. Returns the number of seats moved.
    fn shift_seats(&mut self, run: SeatRun, from: SeatState, to: SeatState) -> u32 {
        let mut seat = run.first;
        let mut left = u32::from(run.count);
        while left > 0 {
            let Some(id) = self.layout.stretch_of(SeatRef { section: run.section, seat }) else {
                break;
            };
            let Some(stretch) = self.layout.stretches.get(id as usize) else {
                break;
            };
            let offset = seat.saturating_sub(stretch.first_seat);
            let moved = left.min(u32::from(stretch.len).saturating_sub(offset));
            if moved == 0 {
                break;
            }
            // Update one 64-seat word at a time: 6 seats from offset 60 are bits 60-63, then bits 0-1 of the next word.
            let mut bit = offset;
            let end = offset.saturating_add(moved);
            while bit < end {
                let shift = bit & 63;
                let span = end.saturating_sub(bit).min(64_u32.saturating_sub(shift));
                let mask = low_bits(span).wrapping_shl(shift);
                let at = (stretch.word as usize).wrapping_add((bit >> 6) as usize);
                if let Some(word) = self.words.get_mut(at) {
                    set_planes(word, mask, from, to);
                }
                bit = bit.saturating_add(span);
            }
            if let Some(tally) = self.tallies.get_mut(stretch.pool as usize) {
                shift_tally(tally, from, to, moved);
            }
            if let Some(tally) = self.group_tallies.get_mut(stretch.group as usize) {
                shift_tally(tally, from, to, moved);
            }
            // The best-available index tracks only free seats, so selling a held seat does not affect it.
            if from == SeatState::Free || to == SeatState::Free {
                self.finder.mark_dirty(id);
            }
            seat = seat.saturating_add(moved);
            left = left.saturating_sub(moved);
        }
        u32::from(run.count).saturating_sub(left)
    }

    /// Counts *orphans*: available seats whose neighbours are all taken, so that only a single buyer can use them.
    pub(crate) fn orphans(&self) -> u32 {
        let multi_seat = self.layout.stretches.iter().filter(|stretch| stretch.len > 1);
        multi_seat.map(|stretch| self.orphans_of(stretch)).fold(0, u32::saturating_add)
    }

    fn orphans_of(&self, stretch: &Stretch) -> u32 {
        let first = stretch.word as usize;
        let words = usize::from(stretch.len).div_ceil(64);
        let words = self.words.get(first..first.saturating_add(words));
        let mut orphans = 0_u32;
        let mut before = 0;
        let mut words = words.unwrap_or_default().iter().peekable();
        while let Some(&[free, ..]) = words.next() {
            let after = words.peek().map_or(0, |&&[free, ..]| free);
            // Shift in the edge bits of the adjacent words, because neighbours may lie across a word boundary.
            let has_neighbour = (free << 1 | before >> 63) | (free >> 1 | after << 63);
            orphans = orphans.saturating_add((free & !has_neighbour).count_ones());
            before = free;
        }
        orphans
    }

    pub(crate) fn general(&self, section: u16) -> Option<&General> {
        match self.layout.sections.get(usize::from(section))? {
            Section::General { number } => self.generals.get(*number as usize),
            Section::Seated { .. } => None,
        }
    }
}

fn shift_general(general: &mut General, moved: u32, from: SeatState, to: SeatState) {
    match from {
        SeatState::Held => general.held = general.held.saturating_sub(moved),
        SeatState::Sold => general.sold = general.sold.saturating_sub(moved),
        SeatState::Free | SeatState::Blocked => {}
    }
    match to {
        SeatState::Held => general.held = general.held.saturating_add(moved),
        SeatState::Sold => general.sold = general.sold.saturating_add(moved),
        SeatState::Free | SeatState::Blocked => {}
    }
}

fn set_planes(word: &mut Word, mask: u64, from: SeatState, to: SeatState) {
    if let Some(plane) = word.get_mut(from as usize) {
        *plane &= !mask;
    }
    if let Some(plane) = word.get_mut(to as usize) {
        *plane |= mask;
    }
}

fn shift_tally(tally: &mut Tally, from: SeatState, to: SeatState, moved: u32) {
    if let Some(count) = tally.get_mut(from as usize) {
        *count = count.saturating_sub(moved);
    }
    if let Some(count) = tally.get_mut(to as usize) {
        *count = count.saturating_add(moved);
    }
}

fn add_free(tallies: &mut [Tally], index: u32, count: u32) {
    if let Some([free, ..]) = tallies.get_mut(index as usize) {
        *free = free.saturating_add(count);
    }
}
