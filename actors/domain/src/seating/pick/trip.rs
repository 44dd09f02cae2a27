//! Best available on a line: seats that are free in every leg of a trip, by best fit.
//!
//! A seat's free legs around the trip are its *gap*. The trip goes where it leaves the fewest pieces of a gap, and then the
//! shortest. So short trips fill up seats that are broken already, and whole seats stay for long ones.

use crate::bits::set_bits;
use crate::change::SeatState;
use crate::features::Feature;
use crate::ids::SeatRef;
use crate::inventory::{STOPS_MAX, Trip};
use crate::outcome::SeatRun;
use crate::rejection::Rejection;
use crate::seating::Seating;
use crate::seating::best_available::Choice;
use crate::seating::roles::{Role, Roles};
use crate::seating::runs::push_seats;

/// A piece that is left costs more than any length.
const PIECE: u32 = STOPS_MAX as u32;

/// A seat that is free throughout.
#[derive(Clone, Copy)]
struct Candidate {
    seat: SeatRef,
    stretch: u32,
    waste: u32,
    /// True of every ordinary seat too.
    is_wheelchair: bool,
}

impl Seating {
    /// Returns the heads of a party's seats. The choice's sections are the first legs of its coaches.
    pub(super) fn best_for_trip(
        &self,
        roles: &Roles,
        choice: &Choice<'_>,
        (quantity, split): (u16, bool),
        trip: Trip,
    ) -> Result<Vec<SeatRun>, Rejection> {
        let coaches =
            (choice.sections.iter()).map(|head| self.candidates(roles, choice, *head, trip));
        let coaches: Vec<Vec<Candidate>> = coaches.collect();
        let party = usize::from(quantity).max(1);
        let free = coaches.iter().map(Vec::len).sum::<usize>();
        let windows = coaches.iter().flat_map(|coach| coach.windows(party));
        let windows = windows.filter(|window| window.iter().any(|one| one.is_wheelchair));
        let waste = |window: &&[Candidate]| window.iter().map(|one| one.waste).sum::<u32>();
        let together = windows.clone().filter(|window| is_together(window));
        let together = together.min_by_key(waste);
        if choice.accessible && Feature::CompanionSeats.is_active_at(self.level) {
            let marked = together.and_then(<[Candidate]>::first).map(|one| SeatRun {
                section: one.seat.section,
                count: quantity,
                first: one.seat.seat,
            });
            let is_free = |head: SeatRef| {
                let mut legs = roles.sections_of(head.section, Some(trip)).into_iter();
                legs.all(|section| {
                    self.seats.state(SeatRef { section, ..head }) == Some(SeatState::Free)
                })
            };
            if let Some(run) = self
                .seats
                .best_with_companions(choice, quantity, marked, &is_free)
            {
                return Ok(vec![run]);
            }
        }
        if free < party {
            return Err(self.why_no_seats(roles, choice, (quantity, free as u32), trip));
        }
        let near = || windows.min_by_key(|window| (span(window), waste(window)));
        let found = together.or_else(|| split.then(near).flatten());
        let chosen = match found {
            Some(window) => Some(window.to_vec()),
            None if split => scattered(coaches.concat(), party),
            None => None,
        };
        let Some(chosen) = chosen else {
            let rows =
                (coaches.iter()).flat_map(|coach| coach.chunk_by(|a, b| is_together(&[*a, *b])));
            let longest = rows.map(<[Candidate]>::len).max().unwrap_or(0);
            return Err(Rejection::NotEnoughAdjacent {
                longest: longest.min(party.saturating_sub(1)) as u16,
                free: free as u32,
            });
        };
        let mut seats: Vec<SeatRef> = chosen.iter().map(|one| one.seat).collect();
        seats.sort_unstable();
        let mut heads = Vec::new();
        push_seats(&seats, &mut heads);
        Ok(heads)
    }

    /// Returns the seats of one coach that the choice allows and that are free throughout, in their sequence.
    fn candidates(
        &self,
        roles: &Roles,
        choice: &Choice<'_>,
        head: u16,
        trip: Trip,
    ) -> Vec<Candidate> {
        let Role::Leg { coach, .. } = roles.role(head) else {
            return Vec::new();
        };
        let throughout = self.seats.free_in_all(&roles.sections_of(head, Some(trip)));
        if throughout.iter().all(|word| *word == 0) {
            return Vec::new();
        }
        let planes = |legs: &[u16]| -> Vec<Vec<u64>> {
            (legs.iter().map(|leg| self.seats.free_in_all(&[*leg]))).collect()
        };
        let legs = roles.coach(*coach);
        let mut before = planes(legs.get(..usize::from(trip.from)).unwrap_or_default());
        before.reverse();
        let after = planes(legs.get(usize::from(trip.to)..).unwrap_or_default());
        let layout = &self.seats.layout;
        let candidate = |number: u32| {
            let seat = SeatRef {
                section: head,
                seat: number,
            };
            let (stretch, offset) = layout.locate(seat)?;
            let word = layout.wheelchair_word(stretch.word.saturating_add(offset >> 6));
            self.seats.matches(choice, seat).then(|| Candidate {
                seat,
                stretch: stretch.first_seat,
                waste: piece(&before, number).saturating_add(piece(&after, number)),
                is_wheelchair: word.wrapping_shr(offset) & 1 == 1,
            })
        };
        set_bits(&throughout).filter_map(candidate).collect()
    }

    /// Tells a full leg from seats that are all broken somewhere.
    fn why_no_seats(
        &self,
        roles: &Roles,
        choice: &Choice<'_>,
        (quantity, free): (u16, u32),
        trip: Trip,
    ) -> Rejection {
        let (mut is_full, mut held) = (false, 0);
        for from in trip.from..trip.to {
            let to = from.saturating_add(1);
            let legs = (choice.sections.iter())
                .flat_map(|head| roles.sections_of(*head, Some(Trip { from, to })));
            let mut sections: Vec<u16> = legs.collect();
            sections.sort_unstable();
            let sections = &sections;
            let (free_here, held_here) = self.seats.free_and_held(&Choice {
                sections,
                ..*choice
            });
            is_full |= free_here < quantity.into();
            held = held_here.max(held);
        }
        if is_full {
            return self.sold_out(free, held);
        }
        let reaches = |to: &u16| {
            let part = Some(Trip { to: *to, ..trip });
            let seats = choice.sections.iter().map(|head| {
                let plane = self.seats.free_in_all(&roles.sections_of(*head, part));
                let seats = set_bits(&plane).map(|seat| SeatRef {
                    section: *head,
                    seat,
                });
                seats
                    .filter(|seat| self.seats.matches(choice, *seat))
                    .count()
            });
            seats.sum::<usize>() >= quantity.into()
        };
        let stops = trip.from.saturating_add(1)..trip.to;
        let stop = stops.take_while(reaches).last().unwrap_or(trip.from);
        Rejection::NoSeatThroughout { stop }
    }
}

/// Returns what the free legs on one side of a trip cost; `planes` are those legs, the nearest first.
fn piece(planes: &[Vec<u64>], seat: u32) -> u32 {
    let is_free = |plane: &&Vec<u64>| {
        let word = plane.get((seat >> 6) as usize);
        word.is_some_and(|word| word.wrapping_shr(seat) & 1 == 1)
    };
    match planes.iter().take_while(is_free).count() as u32 {
        0 => 0,
        legs => PIECE.saturating_add(legs),
    }
}

/// Returns the distance from the first seat of a window to its last, in seats.
fn span(window: &[Candidate]) -> u32 {
    let ends = window.first().zip(window.last());
    ends.map_or(0, |(first, last)| {
        last.seat.seat.saturating_sub(first.seat.seat)
    })
}

fn is_together(window: &[Candidate]) -> bool {
    let stretch = |one: &Candidate| one.stretch;
    span(window) as usize == window.len().saturating_sub(1)
        && window.first().map(stretch) == window.last().map(stretch)
}

/// Returns the best seats of any coaches, for a party that no coach has room for.
fn scattered(mut all: Vec<Candidate>, party: usize) -> Option<Vec<Candidate>> {
    all.sort_by_key(|one| (!one.is_wheelchair, one.waste, one.seat));
    all.truncate(party);
    all.iter().any(|one| one.is_wheelchair).then_some(all)
}
