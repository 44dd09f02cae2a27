//! A brute-force model of best-available seating, which shares no logic with the domain.

use std::collections::BTreeSet;

use onsale_core::features::Feature;
use onsale_core::hold_request::CategoryChoice;
use onsale_core::ids::SeatRef;
use onsale_core::venue::{Attributes, SectionPlan, Venue};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    Free,
    Held,
    Sold,
    Blocked,
}

#[derive(Clone, Debug)]
pub struct Seat {
    pub state: State,
    pub category: u16,
    pub wheelchair: bool,
    pub accessible_class: bool,
    /// The distance from the focal point, plus a penalty for a restricted view.
    pub weight: i128,
    /// Whether the next seat is adjacent, and of the same category and class.
    pub joined: bool,
    /// Whether the next seat is adjacent, of whatever category and class.
    adjoins_next: bool,
}

#[derive(Clone, Debug)]
pub enum Section {
    Seats(Vec<Seat>),
    General { capacity: u32, held: u32, sold: u32 },
}

pub fn sections(venue: &Venue) -> Vec<Section> {
    let section = |plan: &SectionPlan| match plan {
        SectionPlan::General { capacity, .. } => Section::General { capacity: *capacity, held: 0, sold: 0 },
        SectionPlan::Seated { focal_x, focal_y, rows } => {
            let mut seats: Vec<Seat> = Vec::new();
            for row in rows {
                let first = seats.len();
                for plan in &row.seats {
                    let dx = i128::from(plan.x) - i128::from(*focal_x);
                    let dy = i128::from(plan.y) - i128::from(*focal_y);
                    let distance = (dx * dx + dy * dy).isqrt();
                    let restricted = plan.attributes.contains(Attributes::RESTRICTED_VIEW);
                    let wheelchair = plan.attributes.contains(Attributes::ACCESSIBLE);
                    seats.push(Seat {
                        state: State::Free,
                        category: plan.category,
                        wheelchair,
                        accessible_class: wheelchair || plan.attributes.contains(Attributes::COMPANION),
                        // The penalty exceeds the capped distance, so any clear view beats a restricted one.
                        weight: distance.min((1 << 22) - 1) + if restricted { 1 << 26 } else { 0 },
                        joined: !plan.aisle_after,
                        adjoins_next: !plan.aisle_after,
                    });
                }
                let last = seats.len();
                for at in first..last {
                    let same = at + 1 < last
                        && seats[at].category == seats[at + 1].category
                        && seats[at].accessible_class == seats[at + 1].accessible_class;
                    seats[at].joined &= same;
                    seats[at].adjoins_next &= at + 1 < last;
                }
            }
            Section::Seats(seats)
        }
    };
    venue.sections.iter().map(section).collect()
}

pub struct Filter<'a> {
    pub accessible: bool,
    pub category: CategoryChoice,
    pub sections: &'a [u16],
}

impl Filter<'_> {
    fn allows_section(&self, section: usize) -> bool {
        self.sections.is_empty() || self.sections.contains(&(section as u16))
    }

    fn allows(&self, seat: &Seat) -> bool {
        seat.accessible_class == self.accessible && self.allows_category(seat)
    }

    /// Returns the index and seats of each allowed section.
    fn seats<'s>(&self, sections: &'s [Section]) -> impl Iterator<Item = (usize, &'s [Seat])> {
        sections.iter().enumerate().filter_map(|(number, section)| match section {
            Section::Seats(seats) if self.allows_section(number) => Some((number, seats.as_slice())),
            _ => None,
        })
    }

    fn allows_category(&self, seat: &Seat) -> bool {
        match self.category {
            CategoryChoice::Any => true,
            CategoryChoice::Exactly(category) => seat.category == category,
            // Better categories have lower numbers.
            CategoryChoice::AtMost(category) => seat.category >= category,
        }
    }
}

/// Whether seats `first..first + n` are adjacent.
fn adjacent(seats: &[Seat], first: usize, n: usize) -> bool {
    seats[first..first + n - 1].iter().all(|seat| seat.joined)
}

/// Returns the start and length of each maximal run of adjacent available seats.
pub fn free_runs(seats: &[Seat]) -> Vec<(usize, usize)> {
    let mut runs: Vec<(usize, usize)> = Vec::new();
    for at in 0..seats.len() {
        if seats[at].state != State::Free {
            continue;
        }
        match runs.last_mut() {
            Some((first, n)) if *first + *n == at && seats[at - 1].joined => *n += 1,
            _ => runs.push((at, 1)),
        }
    }
    runs
}

/// Returns the available seats that have no available neighbour.
fn orphans(seats: &[Seat]) -> BTreeSet<usize> {
    free_runs(seats).into_iter().filter(|(_, n)| *n == 1).map(|(first, _)| first).collect()
}

/// Ranks a window of seats by, in order: the single seats that it strands, its total weight, the change in the number
/// of available runs, its category, its section and its first seat. The lowest wins.
pub type Score = (usize, i128, i64, u16, usize, usize);

pub fn score(seats: &[Seat], section: usize, first: usize, n: usize) -> Score {
    let mut after = seats.to_vec();
    for seat in &mut after[first..first + n] {
        seat.state = State::Held;
    }
    let new = orphans(&after).difference(&orphans(seats)).count();
    let weight = seats[first..first + n].iter().map(|seat| seat.weight).sum();
    let runs = free_runs(&after).len() as i64 - free_runs(seats).len() as i64;
    (new, weight, runs, seats[first].category, section, first)
}

/// Returns the section and first seat of the best `n` adjacent seats.
pub fn best(sections: &[Section], filter: &Filter<'_>, n: usize) -> Option<(usize, usize)> {
    let mut best: Option<Score> = None;
    for (number, section) in sections.iter().enumerate() {
        let Section::Seats(seats) = section else {
            continue;
        };
        if !filter.allows_section(number) || n == 0 {
            continue;
        }
        for first in 0..(seats.len() + 1).saturating_sub(n) {
            let window = &seats[first..first + n];
            let fits = window.iter().all(|seat| seat.state == State::Free && filter.allows(seat))
                && adjacent(seats, first, n)
                && (!filter.accessible || window.iter().any(|seat| seat.wheelchair));
            if !fits {
                continue;
            }
            let score = score(seats, number, first, n);
            if best.is_none_or(|least| score < least) {
                best = Some(score);
            }
        }
    }
    best.map(|(.., section, first)| (section, first))
}

/// The seats that match a filter.
pub struct Stock {
    pub free: u32,
    pub held: u32,
    /// The section and length of each available run.
    pub runs: Vec<(usize, usize)>,
}

pub fn stock(sections: &[Section], filter: &Filter<'_>) -> Stock {
    let (mut free, mut held, mut runs) = (0, 0, Vec::new());
    for (number, section) in sections.iter().enumerate() {
        let Section::Seats(seats) = section else {
            continue;
        };
        if !filter.allows_section(number) {
            continue;
        }
        for seat in seats.iter().filter(|seat| filter.allows(seat)) {
            free += u32::from(seat.state == State::Free);
            held += u32::from(seat.state == State::Held);
        }
        for (first, n) in free_runs(seats) {
            let run = &seats[first..first + n];
            if filter.allows(&run[0]) && (!filter.accessible || run.iter().any(|seat| seat.wheelchair)) {
                runs.push((number, n));
            }
        }
    }
    Stock { free, held, runs }
}

/// Returns every way to write `n` as a sum of descending terms of at most `max`.
fn partitions(n: usize, max: usize) -> Vec<Vec<usize>> {
    if n == 0 {
        return vec![Vec::new()];
    }
    let mut all = Vec::new();
    for first in (1..=n.min(max)).rev() {
        for mut rest in partitions(n - first, first) {
            rest.insert(0, first);
            all.push(rest);
        }
    }
    all
}

/// Ranks a split by its number of pieces, whether it spans sections, its negated sizes from the smallest up, and its
/// section. The lowest wins.
type SplitScore = (usize, bool, Vec<i64>, Option<usize>);

/// Finds the best way to split a party of `n` over `runs` by trying all partitions. Returns the section, if one can
/// take the whole party, and the sizes of the pieces in descending order.
pub fn split(runs: &[(usize, usize)], n: usize) -> Option<(Option<usize>, Vec<usize>)> {
    // Each piece needs a run of its own, so pair the largest piece with the longest run, and so on.
    let fits = |sizes: &[usize], section: Option<usize>| {
        let mut lengths: Vec<usize> = runs
            .iter()
            .filter(|(number, _)| section.is_none_or(|section| *number == section))
            .map(|(_, len)| *len)
            .collect();
        lengths.sort_by(|a, b| b.cmp(a));
        sizes.len() <= lengths.len() && sizes.iter().zip(lengths).all(|(size, len)| *size <= len)
    };
    // Try each section alone, and then `None`, which allows all sections.
    let mut numbers: Vec<Option<usize>> = runs.iter().map(|(number, _)| Some(*number)).collect();
    numbers.sort();
    numbers.dedup();
    numbers.push(None);
    let mut best: Option<(SplitScore, Vec<usize>)> = None;
    for sizes in partitions(n, n) {
        for section in &numbers {
            if fits(&sizes, *section) {
                // Prefer the split whose smallest piece is largest: 3 + 3 gives `[-3, -3]`, which beats `[-2, -4]` for
                // 4 + 2.
                let evenness = sizes.iter().rev().map(|size| -(*size as i64)).collect();
                let key = (sizes.len(), section.is_none(), evenness, *section);
                if best.as_ref().is_none_or(|(least, _)| key < *least) {
                    best = Some((key, sizes.clone()));
                }
            }
        }
    }
    best.map(|((_, _, _, section), sizes)| (section, sizes))
}

/// Returns whether the venue has any seat of the requested kind, in whatever state.
pub fn has_match(sections: &[Section], filter: &Filter<'_>) -> bool {
    filter.seats(sections).any(|(_, seats)| seats.iter().any(|seat| filter.allows(seat)))
}

/// Returns the best `count` adjacent seats at a log level. From `CompanionSeats` on, a wheelchair user's party of up to
/// four also takes ordinary seats, if it then needs fewer wheelchair places.
pub fn best_for_party(sections: &[Section], filter: &Filter<'_>, count: usize, level: u32) -> Option<(usize, usize)> {
    let marked = best(sections, filter, count);
    if !filter.accessible || count > 4 || !Feature::CompanionSeats.is_active_at(level) {
        return marked;
    }
    let (mut limit, mut candidates) = (usize::MAX, Vec::new());
    for (section, seats) in filter.seats(sections) {
        for (first, party) in seats.windows(count).enumerate() {
            let (last, wheelchairs) = (first + count - 1, party.iter().filter(|it| it.wheelchair).count());
            if marked == Some((section, first)) {
                limit = wheelchairs;
            }
            let is_usable = |it: &Seat| it.state == State::Free && filter.allows_category(it);
            if wheelchairs > 0 && party.iter().all(is_usable) && party[..count - 1].iter().all(|it| it.adjoins_next) {
                // A wheelchair place beside the party loses its companion seat.
                let before = first.checked_sub(1).filter(|at| seats[*at].joined);
                let beside = before.into_iter().chain(seats[last].joined.then_some(last + 1));
                let stranded = beside.filter(|at| seats[*at].wheelchair && seats[*at].state == State::Free).count();
                let ordinary = party.iter().filter(|it| !it.accessible_class).count();
                let weight: i128 = party.iter().map(|it| it.weight).sum();
                candidates.push((wheelchairs, stranded, ordinary, weight, section, first));
            }
        }
    }
    let better = candidates.into_iter().filter(|it| it.0 < limit).min();
    better.map(|(.., section, first)| (section, first)).or(marked)
}

/// Returns whether these sorted seats are a valid way to seat a party for which `split` has planned the section and the
/// sizes. They must be available and form the planned pieces, or one more in one section if nobody sits alone.
pub fn is_valid_split(
    sections: &[Section],
    filter: &Filter<'_>,
    (section, sizes): (Option<usize>, &[usize]),
    chosen: &[SeatRef],
) -> bool {
    let seat = |it: &SeatRef| {
        let (_, seats) = filter.seats(sections).find(|(number, _)| *number == usize::from(it.section))?;
        seats.get(it.seat as usize).filter(|seat| seat.state == State::Free && filter.allows(seat))
    };
    let are_joined = |a: &SeatRef, b: &SeatRef| {
        a.section == b.section && a.seat + 1 == b.seat && seat(a).is_some_and(|it| it.joined)
    };
    let has_wheelchair = |piece: &[SeatRef]| piece.iter().filter_map(seat).any(|it| it.wheelchair);
    let mut actual = Vec::from_iter(chosen.chunk_by(are_joined).map(<[SeatRef]>::len));
    actual.sort_by(|a, b| b.cmp(a));
    let is_in_one_section = chosen.iter().all(|it| it.section == chosen[0].section);
    let is_as_planned = actual == sizes && (section.is_none() || is_in_one_section);
    let is_finer = actual.len() == sizes.len() + 1 && is_in_one_section && !actual.contains(&1);
    chosen.len() == sizes.iter().sum::<usize>()
        && chosen.iter().all(|it| seat(it).is_some())
        && (is_as_planned || is_finer && !filter.accessible)
        && (!filter.accessible || chosen.chunk_by(are_joined).all(has_wheelchair))
}
