//! The immutable layout of a venue's seats, built once per sale for `Seats` and best available.
//!
//! - A seat's *class* is ordinary or accessible. Its *weight* is its distance from the stage, so lower is better.
//! - A *stretch* is a maximal row segment with no aisle and one category and class. It starts a new bitmap word.
//! - A *pool* is all stretches of one class, category and section.
//! - A *group* is all pools of one class and category.
//!
//! Stretches are numbered by (class, category, section, seat), so each pool, group and class is a contiguous range.

use core::hint::black_box;
use core::ops::Range;

use super::stretch_map::StretchMap;
use crate::collections::prefetch::prefetch_first;
use crate::ids::SeatRef;
use crate::venue::{Attributes, RowPlan, SEATS_MAX, SeatPlan, SectionPlan, Venue, VenueError};

/// The cap on distances, in tenths of the plan's unit, which keeps them below `RESTRICTED_VIEW_PENALTY`.
pub(crate) const DISTANCE_MAX: u64 = (1 << 22) - 1;

/// Added to the weight of a seat with a restricted view. It exceeds the distances of any 15 seats, so parties up to
/// that size get such a seat only if every alternative strands more single seats.
pub(crate) const RESTRICTED_VIEW_PENALTY: u64 = 1 << 26;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Section {
    /// Its seats are numbered from `base` over the whole venue.
    Seated {
        base: u32,
        seats: u32,
    },
    General {
        number: u32,
    },
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Stretch {
    /// Index of its first seat in the section.
    pub(crate) first_seat: u32,
    /// The index of its first word in `Seats::words`.
    pub(crate) word: u32,
    /// The index of the first of its `len + 1` entries in `Layout::prefixes`.
    pub(crate) prefix: u32,
    pub(crate) pool: u32,
    pub(crate) group: u32,
    pub(crate) section: u16,
    pub(crate) len: u16,
    /// The offset of the seat with the lowest weight.
    pub(crate) lightest: u16,
    /// Whether weights only fall before `lightest` and only rise after it, so that the best seats are nearest to it.
    pub(crate) is_unimodal: bool,
    /// Whether it is physically adjacent to the previous seat, differing only in category or class.
    pub(crate) adjoins_previous: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Pool {
    pub(crate) accessible: bool,
    pub(crate) category: u16,
    pub(crate) section: u16,
    pub(crate) stretches: Range<u32>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Group {
    pub(crate) accessible: bool,
    pub(crate) category: u16,
    pub(crate) pools: Range<u32>,
    pub(crate) stretches: Range<u32>,
}

#[derive(Clone, Debug)]
pub(crate) struct Layout {
    pub(crate) sections: Vec<Section>,
    pub(crate) general_capacities: Vec<u32>,
    seat_stretches: StretchMap,
    pub(crate) stretches: Vec<Stretch>,
    /// The coordinates of each stretch's first and last seat: x, y, x, y.
    pub(crate) ends: Vec<[i32; 4]>,
    pub(crate) pools: Vec<Pool>,
    pub(crate) groups: Vec<Group>,
    /// Sums of the weights of a stretch's first 0, 1, 2, … seats. The weights 5, 3, 4 give 0, 5, 8, 12, so any adjacent
    /// seats are summed by one subtraction.
    pub(crate) prefixes: Vec<u64>,
    /// A bitmap of the wheelchair places, starting at word `accessible_word`.
    wheelchairs: Vec<u64>,
    /// The first bitmap word of the accessible stretches, which come last. `u32::MAX` if there are none.
    accessible_word: u32,
    pub(crate) word_count: usize,
    pub(crate) seats_total: u32,
}

/// A stretch before it is numbered.
struct Draft<'a> {
    accessible: bool,
    category: u16,
    section: u16,
    first_seat: u32,
    adjoins_previous: bool,
    seats: &'a [SeatPlan],
    focal: (i32, i32),
}

impl Layout {
    #[inline]
    pub(crate) fn prefetch(&self) {
        prefetch_first(&self.sections);
        self.seat_stretches.prefetch();
        prefetch_first(&self.stretches);
        black_box(self.pools.first().map(|pool| pool.category));
        black_box(self.groups.first().map(|group| group.category));
        prefetch_first(&self.prefixes);
        prefetch_first(&self.wheelchairs);
    }

    pub(crate) fn new(venue: &Venue) -> Result<Layout, VenueError> {
        let mut drafts = Vec::new();
        let mut sections = Vec::with_capacity(venue.sections.len());
        let mut general_capacities = Vec::new();
        let mut seats_total = 0_u32;
        let mut seated_total = 0_u32;
        if venue.sections.len() > usize::from(u16::MAX) {
            return Err(VenueError::TooManySections { sections: venue.sections.len() });
        }
        for (section, plan) in (0_u16..).zip(&venue.sections) {
            let seats = match plan {
                SectionPlan::General { capacity, .. } => {
                    sections.push(Section::General { number: general_capacities.len() as u32 });
                    general_capacities.push(*capacity);
                    *capacity
                }
                SectionPlan::Seated { focal_x, focal_y, rows } => {
                    let seats = split_rows(section, rows, (*focal_x, *focal_y), &mut drafts)?;
                    sections.push(Section::Seated { base: seated_total, seats });
                    seated_total = seated_total.saturating_add(seats);
                    seats
                }
            };
            seats_total = seats_total.saturating_add(seats);
            if seats_total > SEATS_MAX {
                return Err(VenueError::TooManySeats { max: SEATS_MAX });
            }
        }
        // The sort must be stable, to keep the seats of a pool in order.
        drafts.sort_by_key(|draft| (draft.accessible, draft.category, draft.section));
        let mut layout = Layout {
            sections,
            general_capacities,
            seat_stretches: StretchMap::default(),
            stretches: Vec::with_capacity(drafts.len()),
            ends: Vec::with_capacity(drafts.len()),
            pools: Vec::new(),
            groups: Vec::new(),
            prefixes: Vec::with_capacity((seated_total as usize).saturating_add(drafts.len())),
            wheelchairs: Vec::new(),
            accessible_word: u32::MAX,
            word_count: 0,
            seats_total,
        };
        for draft in &drafts {
            layout.push_stretch(draft);
        }
        // Index the stretches by the venue-wide number of their first seat, for `stretch_of`.
        let firsts = (0..).zip(&layout.stretches).filter_map(|(id, stretch)| {
            match layout.sections.get(usize::from(stretch.section))? {
                Section::Seated { base, .. } => Some((base.saturating_add(stretch.first_seat), id)),
                Section::General { .. } => None,
            }
        });
        layout.seat_stretches = StretchMap::new(seated_total, firsts.collect());
        Ok(layout)
    }

    fn push_stretch(&mut self, draft: &Draft<'_>) {
        let id = self.stretches.len() as u32;
        let word = self.word_count as u32;
        if draft.accessible {
            self.accessible_word = self.accessible_word.min(word);
            for seats in draft.seats.chunks(64) {
                // Fold in reverse, so that the first seat ends up in bit 0.
                let bits = seats
                    .iter()
                    .rev()
                    .fold(0_u64, |bits, seat| bits << 1 | u64::from(seat.attributes.contains(Attributes::ACCESSIBLE)));
                self.wheelchairs.push(bits);
            }
        }
        let prefix = self.prefixes.len() as u32;
        let weights = Vec::from_iter(draft.seats.iter().map(|seat| weight(seat, draft.focal)));
        let mut sum = 0_u64;
        self.prefixes.push(sum);
        for weight in &weights {
            sum = sum.saturating_add(*weight);
            self.prefixes.push(sum);
        }
        let (lightest, is_unimodal) = valley(&weights);
        let pool = self.assign_pool(draft, id);
        self.word_count = self.word_count.saturating_add(draft.seats.len().div_ceil(64));
        if let (Some(first), Some(last)) = (draft.seats.first(), draft.seats.last()) {
            self.ends.push([first.x, first.y, last.x, last.y]);
        }
        self.stretches.push(Stretch {
            first_seat: draft.first_seat,
            word,
            prefix,
            pool,
            group: self.groups.len().saturating_sub(1) as u32,
            section: draft.section,
            len: draft.seats.len() as u16,
            lightest,
            is_unimodal,
            adjoins_previous: draft.adjoins_previous,
        });
    }

    /// Adds the newest stretch to the last pool and group, or starts new ones. Returns its pool.
    fn assign_pool(&mut self, draft: &Draft<'_>, id: u32) -> u32 {
        let end = id.saturating_add(1);
        let same_group = matches!(self.groups.last(), Some(group)
            if group.accessible == draft.accessible && group.category == draft.category);
        let same_pool = same_group && matches!(self.pools.last(), Some(pool) if pool.section == draft.section);
        if !same_pool {
            self.pools.push(Pool {
                accessible: draft.accessible,
                category: draft.category,
                section: draft.section,
                stretches: id..end,
            });
        }
        let pools_end = self.pools.len() as u32;
        let pool = pools_end.saturating_sub(1);
        if !same_group {
            self.groups.push(Group {
                accessible: draft.accessible,
                category: draft.category,
                pools: pool..pools_end,
                stretches: id..end,
            });
        }
        if let Some(pool) = self.pools.last_mut() {
            pool.stretches.end = end;
        }
        if let Some(group) = self.groups.last_mut() {
            group.pools.end = pools_end;
            group.stretches.end = end;
        }
        pool
    }

    #[inline]
    pub(crate) fn stretch_of(&self, seat: SeatRef) -> Option<u32> {
        match self.sections.get(usize::from(seat.section))? {
            Section::Seated { base, seats } if seat.seat < *seats => {
                self.seat_stretches.get(base.saturating_add(seat.seat))
            }
            Section::Seated { .. } | Section::General { .. } => None,
        }
    }

    /// Returns the seat's stretch and its offset in it.
    #[inline]
    pub(crate) fn locate(&self, seat: SeatRef) -> Option<(&Stretch, u32)> {
        let stretch = self.stretches.get(self.stretch_of(seat)? as usize)?;
        Some((stretch, seat.seat.saturating_sub(stretch.first_seat)))
    }

    /// Returns a section's stretches with their indexes, in seat order.
    pub(crate) fn stretches_of_section(&self, section: u16) -> impl Iterator<Item = (u32, &Stretch)> {
        let mut seat = 0_u32;
        core::iter::from_fn(move || {
            let id = self.stretch_of(SeatRef { section, seat })?;
            let stretch = self.stretches.get(id as usize)?;
            seat = stretch.first_seat.saturating_add(u32::from(stretch.len));
            Some((id, stretch))
        })
    }

    /// Returns whether a stretch consists of wheelchair and companion places.
    pub(crate) fn is_accessible(&self, stretch: &Stretch) -> bool {
        stretch.word >= self.accessible_word
    }

    /// Returns whether a stretch's seat is a wheelchair place. Like `wheelchair_word`, it accepts every ordinary seat.
    #[inline]
    pub(crate) fn is_wheelchair(&self, stretch: &Stretch, offset: u32) -> bool {
        self.wheelchair_word(stretch.word.wrapping_add(offset >> 6)).wrapping_shr(offset) & 1 != 0
    }

    /// Returns the wheelchair bits of a word. Ordinary stretches return all ones, so they always pass the wheelchair
    /// check.
    #[inline]
    pub(crate) fn wheelchair_word(&self, word: u32) -> u64 {
        match word.checked_sub(self.accessible_word) {
            None => u64::MAX,
            Some(at) => self.wheelchairs.get(at as usize).copied().unwrap_or(0),
        }
    }
}

/// Splits a section's rows into stretches, and returns its number of seats.
fn split_rows<'a>(
    section: u16,
    rows: &'a [RowPlan],
    focal: (i32, i32),
    drafts: &mut Vec<Draft<'a>>,
) -> Result<u32, VenueError> {
    let mut first_seat = 0_u32;
    for (row, plan) in rows.iter().enumerate() {
        if plan.seats.len() > usize::from(u16::MAX) {
            return Err(VenueError::RowTooLong { section, row, seats: plan.seats.len() });
        }
        let together = |a: &SeatPlan, b: &SeatPlan| {
            !a.aisle_after && a.category == b.category && is_accessible(a) == is_accessible(b)
        };
        let mut adjoins_previous = false;
        for seats in plan.seats.chunk_by(together) {
            if let Some(seat) = seats.first() {
                let accessible = is_accessible(seat);
                let category = seat.category;
                drafts.push(Draft { accessible, category, section, first_seat, adjoins_previous, seats, focal });
            }
            adjoins_previous = seats.last().is_some_and(|seat| !seat.aisle_after);
            first_seat = first_seat.saturating_add(seats.len() as u32);
        }
        if first_seat > SEATS_MAX {
            return Err(VenueError::TooManySeats { max: SEATS_MAX });
        }
    }
    Ok(first_seat)
}

fn is_accessible(seat: &SeatPlan) -> bool {
    seat.attributes.contains(Attributes::ACCESSIBLE) || seat.attributes.contains(Attributes::COMPANION)
}

/// Returns the distance, rounded down.
pub(crate) fn distance((x, y): (i64, i64), (other_x, other_y): (i64, i64)) -> u64 {
    let (dx, dy) = (x.abs_diff(other_x), y.abs_diff(other_y));
    let square =
        u128::from(dx).saturating_mul(u128::from(dx)).saturating_add(u128::from(dy).saturating_mul(u128::from(dy)));
    square.isqrt() as u64
}

/// Returns a seat's distance to the focal point, plus any penalty.
fn weight(seat: &SeatPlan, (focal_x, focal_y): (i32, i32)) -> u64 {
    let place = (i64::from(seat.x), i64::from(seat.y));
    let focal = (i64::from(focal_x), i64::from(focal_y));
    let distance = distance(place, focal).min(DISTANCE_MAX);
    let penalty = if seat.attributes.contains(Attributes::RESTRICTED_VIEW) { RESTRICTED_VIEW_PENALTY } else { 0 };
    distance.saturating_add(penalty)
}

/// Returns the index of the first lowest weight, and whether weights never rise before it or fall after it.
fn valley(weights: &[u64]) -> (u16, bool) {
    let lightest = weights.iter().enumerate().min_by_key(|(_, it)| **it);
    let lightest = lightest.map_or(0, |(index, _)| index);
    let falls = weights.iter().take(lightest.saturating_add(1)).is_sorted_by(|a, b| a >= b);
    let rises = weights.iter().skip(lightest).is_sorted();
    (lightest as u16, falls && rises)
}
