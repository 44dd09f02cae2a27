//! Best available for trains and buses: finds seats that are available on every leg of a trip.
//!
//! Booking a seat may leave a *fragment* of available legs before and after the trip. Best fit chooses the seats that
//! leave the fewest fragments, and then the shortest. Short trips therefore fill partly booked seats, and empty seats
//! remain for long trips.

use crate::change::SeatState;
use crate::collections::bits::set_bits;
use crate::features::Feature;
use crate::ids::SeatRef;
use crate::inventory::{STOPS_MAX, Trip};
use crate::outcome::SeatRun;
use crate::rejection::Rejection;
use crate::seating::Seating;
use crate::seating::best_available::SeatFilter;
use crate::seating::roles::{Role, SectionRoles};
use crate::seating::runs::to_runs;

/// The cost of leaving a fragment, which exceeds any fragment's length.
const FRAGMENT_COST: u32 = STOPS_MAX as u32;

/// A seat that is available for the whole trip.
#[derive(Clone, Copy)]
struct Candidate {
    seat: SeatRef,
    /// Identifies the seat's row segment.
    stretch: u32,
    /// The cost of the fragments that booking it would leave.
    waste: u32,
    /// False only for a companion seat. Every party needs one seat with this flag, so ordinary seats have it too.
    is_wheelchair: bool,
}

impl Seating {
    /// Returns the party's seats on the trip's first leg. The filter must list each coach's section for that leg.
    pub(super) fn best_for_trip(
        &self,
        roles: &SectionRoles,
        filter: &SeatFilter<'_>,
        quantity: u16,
        split: bool,
        trip: Trip,
    ) -> Result<Vec<SeatRun>, Rejection> {
        let coaches = filter.sections.iter().map(|head| self.candidates(roles, filter, *head, trip));
        let coaches: Vec<Vec<Candidate>> = coaches.collect();
        let party = usize::from(quantity).max(1);
        let free = coaches.iter().map(Vec::len).sum::<usize>();
        // First choice: adjacent seats with the least waste.
        let windows = coaches.iter().flat_map(|coach| coach.windows(party));
        let windows = windows.filter(|window| window.iter().any(|it| it.is_wheelchair));
        let waste = |window: &&[Candidate]| window.iter().map(|it| it.waste).sum::<u32>();
        let together = windows.clone().filter(|window| is_together(window));
        let together = together.min_by_key(waste);
        // A wheelchair user's companions may also take ordinary seats.
        if filter.accessible && Feature::CompanionSeats.is_active_at(self.level) {
            let designated_run = together.and_then(<[Candidate]>::first).map(|it| SeatRun {
                section: it.seat.section,
                count: quantity,
                first: it.seat.seat,
            });
            let is_free = |head: SeatRef| {
                let mut legs = roles.sections_of(head.section, Some(trip)).into_iter();
                legs.all(|section| self.seats.state(SeatRef { section, ..head }) == Some(SeatState::Free))
            };
            if let Some(run) = self.seats.best_with_companions(filter, quantity, designated_run, &is_free) {
                return Ok(vec![run]);
            }
        }
        if free < party {
            return Err(self.no_seats_error(roles, filter, quantity, free as u32, trip));
        }
        // If the party may split, take the closest seats in one coach, or else seats in any coaches.
        let near = || windows.min_by_key(|window| (span(window), waste(window)));
        let found = together.or_else(|| split.then(near).flatten());
        let chosen = match found {
            Some(window) => Some(window.to_vec()),
            None if split => scattered(coaches.concat(), party),
            None => None,
        };
        let Some(chosen) = chosen else {
            let rows = coaches.iter().flat_map(|coach| coach.chunk_by(|a, b| is_together(&[*a, *b])));
            let longest = rows.map(<[Candidate]>::len).max().unwrap_or(0);
            return Err(Rejection::NotEnoughAdjacent {
                longest: longest.min(party.saturating_sub(1)) as u16,
                free: free as u32,
            });
        };
        let mut seats: Vec<SeatRef> = chosen.iter().map(|it| it.seat).collect();
        seats.sort_unstable();
        Ok(to_runs(&seats))
    }

    /// Returns one coach's matching seats that are available for the whole trip, in seat order. A coach has one section
    /// for each leg, and `head` is that of the trip's first leg.
    fn candidates(&self, roles: &SectionRoles, filter: &SeatFilter<'_>, head: u16, trip: Trip) -> Vec<Candidate> {
        let Role::Leg { coach, .. } = roles.role(head) else {
            return Vec::new();
        };
        let free_throughout = self.seats.free_in_all(&roles.sections_of(head, Some(trip)));
        if free_throughout.iter().all(|word| *word == 0) {
            return Vec::new();
        }
        // A *plane* is a bitmap of one leg's available seats. Both lists run outwards from the trip.
        let planes =
            |legs: &[u16]| -> Vec<Vec<u64>> { (legs.iter().map(|leg| self.seats.free_in_all(&[*leg]))).collect() };
        let legs = roles.coach(*coach);
        let mut before = planes(legs.get(..usize::from(trip.from)).unwrap_or_default());
        before.reverse();
        let after = planes(legs.get(usize::from(trip.to)..).unwrap_or_default());
        let layout = &self.seats.layout;
        let candidate = |number: u32| {
            let seat = SeatRef { section: head, seat: number };
            let (stretch, offset) = layout.locate(seat)?;
            self.seats.matches(filter, seat).then(|| Candidate {
                seat,
                stretch: stretch.first_seat,
                waste: fragment_cost(&before, number).saturating_add(fragment_cost(&after, number)),
                is_wheelchair: layout.is_wheelchair(stretch, offset),
            })
        };
        set_bits(&free_throughout).filter_map(candidate).collect()
    }

    /// Returns `SoldOut` if some leg is full, or `NoSeatThroughout` if the party would have to change seats.
    fn no_seats_error(
        &self,
        roles: &SectionRoles,
        filter: &SeatFilter<'_>,
        quantity: u16,
        free: u32,
        trip: Trip,
    ) -> Rejection {
        let (mut is_full, mut held) = (false, 0);
        for from in trip.from..trip.to {
            let to = from.saturating_add(1);
            let legs = filter.sections.iter().flat_map(|head| roles.sections_of(*head, Some(Trip { from, to })));
            let mut sections: Vec<u16> = legs.collect();
            sections.sort_unstable();
            let sections = &sections;
            let (free_here, held_here) = self.seats.free_and_held(&SeatFilter { sections, ..*filter });
            is_full |= free_here < quantity.into();
            held = held_here.max(held);
        }
        if is_full {
            return self.sold_out(free, held);
        }
        // Find the farthest stop that the party can reach without changing seats.
        let reaches = |to: &u16| {
            let part = Some(Trip { to: *to, ..trip });
            let seats = filter.sections.iter().map(|head| {
                let plane = self.seats.free_in_all(&roles.sections_of(*head, part));
                let seats = set_bits(&plane).map(|seat| SeatRef { section: *head, seat });
                seats.filter(|seat| self.seats.matches(filter, *seat)).count()
            });
            seats.sum::<usize>() >= quantity.into()
        };
        let stops = trip.from.saturating_add(1)..trip.to;
        let stop = stops.take_while(reaches).last().unwrap_or(trip.from);
        Rejection::NoSeatThroughout { stop }
    }
}

/// Returns the cost of the fragment on one side of a trip. `planes` has those legs' availability, nearest first.
/// If the seat is free, free, taken and free on them, the fragment has 2 legs.
fn fragment_cost(planes: &[Vec<u64>], seat: u32) -> u32 {
    let is_free = |plane: &&Vec<u64>| {
        let word = plane.get((seat >> 6) as usize);
        word.is_some_and(|word| word.wrapping_shr(seat) & 1 == 1)
    };
    match planes.iter().take_while(is_free).count() as u32 {
        0 => 0,
        legs => FRAGMENT_COST.saturating_add(legs),
    }
}

/// Returns the distance from the first seat of a window to its last, in seats.
fn span(window: &[Candidate]) -> u32 {
    let ends = window.first().zip(window.last());
    ends.map_or(0, |(first, last)| last.seat.seat.saturating_sub(first.seat.seat))
}

fn is_together(window: &[Candidate]) -> bool {
    let stretch = |it: &Candidate| it.stretch;
    span(window) as usize == window.len().saturating_sub(1) && window.first().map(stretch) == window.last().map(stretch)
}

/// Returns the best seats of any coaches, for a party that no coach has room for.
fn scattered(mut all: Vec<Candidate>, party: usize) -> Option<Vec<Candidate>> {
    all.sort_by_key(|it| (!it.is_wheelchair, it.waste, it.seat));
    all.truncate(party);
    all.iter().any(|it| it.is_wheelchair).then_some(all)
}
