//! The reference model of best-available seating. It scores every window in every run of free seats.
//!
//! The best window leaves the fewest isolated seats. Ties are broken by distance from the focal point, then by the
//! number of runs left, and then by category, section and seat number.

use onsale_core::features::Feature;
use onsale_core::hold_request::CategoryChoice;
use onsale_core::ids::SeatRef;
use onsale_core::outcome::SeatRun;
use onsale_core::venue::{Attributes, SeatPlan, SectionPlan, Venue};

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
    wheelchair: bool,
    /// Whether this is a wheelchair space or a companion seat, which only accessible requests get.
    accessible: bool,
    /// The cost of the seat: its distance from the focal point, plus any penalty. Lower is better.
    weight: u64,
    /// Whether the next seat is adjacent, and has the same category and accessibility.
    joins_next: bool,
    /// Whether the next seat is adjacent, of whatever category and accessibility.
    adjoins_next: bool,
}

#[derive(Clone, Debug)]
pub enum Section {
    Seats(Vec<Seat>),
    General { capacity: u32, held: u32, sold: u32 },
}

impl Section {
    pub(super) fn seats(&self) -> u32 {
        match self {
            Section::Seats(seats) => seats.len() as u32,
            Section::General { capacity, .. } => *capacity,
        }
    }

    pub(super) fn count(&self, state: State) -> u32 {
        match (self, state) {
            (Section::Seats(seats), _) => seats.iter().filter(|seat| seat.state == state).count() as u32,
            (Section::General { held, sold, .. }, State::Free) => self.seats() - held - sold,
            (Section::General { held, .. }, State::Held) => *held,
            (Section::General { sold, .. }, State::Sold) => *sold,
            (Section::General { .. }, State::Blocked) => 0,
        }
    }

    /// # Panics
    ///
    /// When a seat is not in the state that it is moved from.
    pub(super) fn move_seats(&mut self, run: SeatRun, from: State, to: State) {
        match self {
            Section::Seats(seats) => {
                for seat in &mut seats[run.first as usize..][..usize::from(run.count)] {
                    assert_eq!(seat.state, from, "the reference moves {run:?} to {to:?}");
                    seat.state = to;
                }
            }
            Section::General { held, sold, .. } => {
                let moved = u32::from(run.count);
                // Free places are not stored: they are whatever these two counters leave of the capacity.
                for (state, count) in [(State::Held, held), (State::Sold, sold)] {
                    *count -= if from == state { moved } else { 0 };
                    *count += if to == state { moved } else { 0 };
                }
            }
        }
    }

    /// Frees all sold seats, and returns the number of runs and the number of seats.
    pub(super) fn free_sold(&mut self) -> (u64, u32) {
        match self {
            Section::General { sold, .. } => {
                let seats = std::mem::take(sold);
                (u64::from(seats > 0), seats)
            }
            Section::Seats(seats) => {
                let (mut runs, mut freed, mut was_sold) = (0, 0, false);
                for seat in seats {
                    let is_sold = seat.state == State::Sold;
                    runs += u64::from(is_sold && !was_sold);
                    was_sold = is_sold;
                    if is_sold {
                        seat.state = State::Free;
                        freed += 1;
                    }
                }
                (runs, freed)
            }
        }
    }
}

pub(super) fn sections(venue: &Venue) -> Vec<Section> {
    let section = |plan: &SectionPlan| match plan {
        SectionPlan::General { capacity, .. } => Section::General { capacity: *capacity, held: 0, sold: 0 },
        SectionPlan::Seated { focal_x, focal_y, rows } => {
            let row = |row: &[SeatPlan]| {
                let mut seats: Vec<Seat> = row.iter().map(|plan| seat(plan, (*focal_x, *focal_y))).collect();
                for at in 0..seats.len() {
                    seats[at].adjoins_next &= at + 1 < row.len();
                    seats[at].joins_next &= seats.get(at + 1).is_some_and(|next| {
                        next.category == seats[at].category && next.accessible == seats[at].accessible
                    });
                }
                seats
            };
            Section::Seats(rows.iter().flat_map(|plan| row(&plan.seats)).collect())
        }
    };
    venue.sections.iter().map(section).collect()
}

fn seat(plan: &SeatPlan, (focal_x, focal_y): (i32, i32)) -> Seat {
    let dx = u64::from(plan.x.abs_diff(focal_x));
    let dy = u64::from(plan.y.abs_diff(focal_y));
    let distance = (dx * dx + dy * dy).isqrt();
    let restricted = plan.attributes.contains(Attributes::RESTRICTED_VIEW);
    let wheelchair = plan.attributes.contains(Attributes::ACCESSIBLE);
    Seat {
        state: State::Free,
        category: plan.category,
        wheelchair,
        accessible: wheelchair || plan.attributes.contains(Attributes::COMPANION),
        // A restricted view is worse than any distance.
        weight: distance + if restricted { 1 << 26 } else { 0 },
        joins_next: !plan.aisle_after,
        adjoins_next: !plan.aisle_after,
    }
}

/// The constraints of a best-available request.
pub(super) struct Filter<'a> {
    pub accessible: bool,
    pub category: CategoryChoice,
    pub sections: &'a [u16],
}

impl Filter<'_> {
    fn matches(&self, seat: &Seat) -> bool {
        seat.accessible == self.accessible && self.allows_category(seat)
    }

    fn allows_category(&self, seat: &Seat) -> bool {
        match self.category {
            CategoryChoice::Any => true,
            CategoryChoice::Exactly(category) => seat.category == category,
            // The limit is on the price, and a higher category number is cheaper.
            CategoryChoice::AtMost(category) => seat.category >= category,
        }
    }

    /// Returns the index and seats of each allowed section.
    fn seats<'s>(&self, sections: &'s [Section]) -> impl Iterator<Item = (usize, &'s [Seat])> {
        let allowed = |at: usize| self.sections.is_empty() || self.sections.contains(&(at as u16));
        let seats = move |(at, section): (usize, &'s Section)| match section {
            Section::Seats(seats) if allowed(at) => Some((at, seats.as_slice())),
            _ => None,
        };
        sections.iter().enumerate().filter_map(seats)
    }
}

/// Calls `visit` with the start and seats of each maximal run of adjacent free seats.
fn each_free_run<'s>(seats: &'s [Seat], mut visit: impl FnMut(usize, &'s [Seat])) {
    let mut first = 0;
    while first < seats.len() {
        if seats[first].state != State::Free {
            first += 1;
            continue;
        }
        let mut end = first + 1;
        while end < seats.len() && seats[end].state == State::Free && seats[end - 1].joins_next {
            end += 1;
        }
        visit(first, &seats[first..end]);
        first = end;
    }
}

/// Returns the section and first seat of the best window of `count` seats.
pub(super) fn best(sections: &[Section], filter: &Filter<'_>, count: usize) -> Option<(usize, usize)> {
    // The lowest `score` so far. Tuples compare in order, which gives the priorities in the module comment.
    let mut best: Option<(u32, u64, u32, u16, usize, usize)> = None;
    for (section, seats) in filter.seats(sections) {
        each_free_run(seats, |run_first, run| {
            if run.len() < count || !filter.matches(&run[0]) {
                return;
            }
            for (at, window) in run.windows(count).enumerate() {
                if filter.accessible && !window.iter().any(|seat| seat.wheelchair) {
                    continue;
                }
                // Count the free seats on either side. Taking seats 2 and 3 of a run of 5 leaves 1 and 2: one isolated
                // seat, and two runs.
                let (left, right) = (at, run.len() - count - at);
                let singles = u32::from(left == 1) + u32::from(right == 1);
                let runs_left = u32::from(left > 0) + u32::from(right > 0);
                let weight = window.iter().map(|seat| seat.weight).sum();
                let first = run_first + at;
                let score = (singles, weight, runs_left, run[0].category, section, first);
                if best.is_none_or(|least| score < least) {
                    best = Some(score);
                }
            }
        });
    }
    best.map(|(.., section, first)| (section, first))
}

/// The seats that match a filter.
pub(super) struct Stock {
    pub free: u32,
    pub held: u32,
    /// The section and length of each free run that the party could use.
    pub runs: Vec<(usize, usize)>,
}

pub(super) fn stock(sections: &[Section], filter: &Filter<'_>) -> Stock {
    let (mut free, mut held, mut runs) = (0, 0, Vec::new());
    for (section, seats) in filter.seats(sections) {
        for seat in seats.iter().filter(|seat| filter.matches(seat)) {
            free += u32::from(seat.state == State::Free);
            held += u32::from(seat.state == State::Held);
        }
        each_free_run(seats, |_, run| {
            let usable = !filter.accessible || run.iter().any(|seat| seat.wheelchair);
            if usable && filter.matches(&run[0]) {
                runs.push((section, run.len()));
            }
        });
    }
    Stock { free, held, runs }
}

/// Returns all ways to write `n` as a sum of terms up to `max`, each in descending order.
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

/// Splits a party over several runs. Returns the section, if all groups fit into one, and the group sizes in descending
/// order. Prefers the fewest groups, then a single section, then the most even sizes, then the first section.
pub(super) fn split(runs: &[(usize, usize)], count: usize) -> Option<(Option<usize>, Vec<usize>)> {
    // A scope is one section, or `None` for all of them, with the lengths of its free runs, longest first.
    let mut all_lens: Vec<usize> = runs.iter().map(|(_, len)| *len).collect();
    all_lens.sort_by(|a, b| b.cmp(a));
    let mut scopes: Vec<(Option<usize>, Vec<usize>)> = Vec::new();
    for (section, _) in runs {
        if scopes.iter().all(|(scope, _)| *scope != Some(*section)) {
            let mut lens: Vec<usize> = runs.iter().filter(|(other, _)| other == section).map(|(_, len)| *len).collect();
            lens.sort_by(|a, b| b.cmp(a));
            scopes.push((Some(*section), lens));
        }
    }
    scopes.push((None, all_lens));
    // Each group needs a run of its own. Both lists are descending, so they can be compared pairwise.
    let fits = |sizes: &[usize], lens: &[usize]| {
        sizes.len() <= lens.len() && sizes.iter().zip(lens).all(|(size, len)| size <= len)
    };
    let mut best = None;
    for sizes in partitions(count, count) {
        for (scope, lens) in &scopes {
            if fits(&sizes, lens) {
                // The lowest key wins, so negated ascending sizes prefer the split whose smallest group is largest. For
                // a party of 6, 3 + 3 gives [-3, -3], which beats [-2, -4] for 4 + 2.
                let evenness: Vec<i64> = sizes.iter().rev().map(|size| -(*size as i64)).collect();
                let key = (sizes.len(), scope.is_none(), evenness, *scope);
                if best.as_ref().is_none_or(|(least, _)| key < *least) {
                    best = Some((key, sizes.clone()));
                }
            }
        }
    }
    best.map(|((_, _, _, scope), sizes)| (scope, sizes))
}

/// Returns whether the venue has any seat of the requested kind, in whatever state.
pub(super) fn has_match(sections: &[Section], filter: &Filter<'_>) -> bool {
    filter.seats(sections).any(|(_, seats)| seats.iter().any(|seat| filter.matches(seat)))
}

/// Returns the best `count` adjacent seats at a log level. From `CompanionSeats` on, a wheelchair user's party of up to
/// four also takes ordinary seats, if it then needs fewer wheelchair places.
pub(super) fn best_for_party(
    sections: &[Section],
    filter: &Filter<'_>,
    count: usize,
    level: u32,
) -> Option<(usize, usize)> {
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
                let before = first.checked_sub(1).filter(|at| seats[*at].joins_next);
                let beside = before.into_iter().chain(seats[last].joins_next.then_some(last + 1));
                let stranded = beside.filter(|at| seats[*at].wheelchair && seats[*at].state == State::Free).count();
                let ordinary = party.iter().filter(|it| !it.accessible).count();
                let weight: u64 = party.iter().map(|it| it.weight).sum();
                candidates.push((wheelchairs, stranded, ordinary, weight, section, first));
            }
        }
    }
    let better = candidates.into_iter().filter(|it| it.0 < limit).min();
    better.map(|(.., section, first)| (section, first)).or(marked)
}

/// Returns whether these sorted seats are a valid way to seat a party for which `split` has planned the section and the
/// sizes. They must be available and form the planned pieces, or one more in one section if nobody sits alone.
pub(super) fn is_valid_split(
    sections: &[Section],
    filter: &Filter<'_>,
    (section, sizes): (Option<usize>, &[usize]),
    chosen: &[SeatRef],
) -> bool {
    let seat = |it: &SeatRef| {
        let (_, seats) = filter.seats(sections).find(|(number, _)| *number == usize::from(it.section))?;
        seats.get(it.seat as usize).filter(|seat| seat.state == State::Free && filter.matches(seat))
    };
    let are_joined = |a: &SeatRef, b: &SeatRef| {
        a.section == b.section && a.seat + 1 == b.seat && seat(a).is_some_and(|it| it.joins_next)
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
