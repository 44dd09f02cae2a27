//! The places of a hold in an event with an inventory. Its lines name heads (`seating/tickets.rs`); the other places of each
//! ticket are added here.

use std::sync::Arc;

use super::{Closed, Picked, Terms, asked_seats, set_sections, split_off};
use crate::change::SeatState;
use crate::hold_request::{HoldLine, PlaceHold};
use crate::ids::{ChannelId, SeatRef};
use crate::inventory::Trip;
use crate::outcome::SeatRun;
use crate::rejection::Rejection;
use crate::seating::best_available::Choice;
use crate::seating::on_sale::{Occasion, OnSale};
use crate::seating::roles::{Role, Roles};
use crate::seating::runs::{check_distinct, push_seats, seats_of};
use crate::seating::{Seating, Weight};

/// The most runs of one hold. An answer has room for them.
const RUNS_MAX: usize = 8_000;

/// The tickets that were picked for a hold.
pub(crate) struct Composed {
    pub(crate) picked: Picked,
    /// In the sequence in which they were asked for. Standing places have seat 0.
    pub(crate) heads: Vec<SeatRef>,
    pub(crate) trip: Option<Trip>,
    pub(crate) weight: Weight,
}

/// The terms that all lines of one hold share.
struct Asking<'a> {
    roles: &'a Roles,
    trip: Option<Trip>,
    on_sale: OnSale<'a>,
}

impl Asking<'_> {
    /// Returns the section of a head: a coach may be named by any of its legs.
    fn head(&self, section: u16) -> Result<u16, Rejection> {
        let Role::Leg { coach, .. } = self.roles.role(section) else {
            return Ok(section);
        };
        let from = self.trip.ok_or(Rejection::TripInvalid)?.from;
        let first = self.roles.coach(*coach).get(usize::from(from));
        first.copied().ok_or(Rejection::TripInvalid)
    }
}

impl Seating {
    /// Works like `check_terms`, but counts tickets, and knows corporate channels.
    pub(crate) fn check_composed_terms(
        &mut self,
        ask: &PlaceHold<'_>,
        channel: ChannelId,
        now_ms: u64,
    ) -> Result<Terms, Rejection> {
        if self.holds.contains(ask.hold.0) {
            return Err(Rejection::HoldIdInUse);
        }
        let is_addition =
            |section| (self.roles.as_ref()).is_some_and(|roles| roles.is_addition(section));
        let seats = (ask.lines.iter()).fold(asked_seats(ask)?, |seats, line| match *line {
            HoldLine::General { section, quantity } if is_addition(section) => {
                seats.saturating_sub(quantity.into())
            }
            _ => seats,
        });
        let corporate = self.corporate(channel);
        let max = corporate.map_or(self.rules.hold_seats_max, |terms| terms.tickets_max);
        if seats > max {
            return Err(Rejection::TooManySeats { asked: seats, max });
        }
        let (usual_ms, life_max_ms) = self.hold_times(channel);
        let ttl_ms = if ask.ttl_ms == 0 {
            usual_ms
        } else {
            ask.ttl_ms
        };
        if ttl_ms > life_max_ms {
            let latest_deadline_ms = now_ms.saturating_add(life_max_ms.into());
            return Err(Rejection::ExtensionTooLong { latest_deadline_ms });
        }
        self.check_places(ask)?;
        Ok(Terms { seats, ttl_ms })
    }

    /// Picks all places of every line's tickets, or changes nothing.
    pub(crate) fn compose(
        &mut self,
        ask: &PlaceHold<'_>,
        closed: &Closed,
        at: Occasion,
    ) -> Result<Composed, Rejection> {
        let roles = Arc::clone(self.roles.as_ref().ok_or(Rejection::TripInvalid)?);
        let trip = trip_of(&roles, ask)?;
        let roles = &*roles;
        let on_sale = self.on_sale(roles, at);
        let composed = self.compose_lines(
            ask,
            closed,
            &mut Asking {
                roles,
                trip,
                on_sale,
            },
        );
        if composed.is_err() {
            self.give_up_picked();
        }
        composed
    }

    fn compose_lines(
        &mut self,
        ask: &PlaceHold<'_>,
        closed: &Closed,
        asking: &mut Asking<'_>,
    ) -> Result<Composed, Rejection> {
        self.scratch.picked.clear();
        self.scratch.reserved = 0;
        let (mut seats, mut sections) = (ask.seats, ask.sections);
        let mut heads = Vec::new();
        for (number, line) in ask.lines.iter().enumerate() {
            let before = self.scratch.picked.len();
            match *line {
                HoldLine::Seats { count } => {
                    let (chosen, rest) = split_off(seats, count);
                    seats = rest;
                    heads.extend(self.compose_chosen(chosen, asking)?);
                }
                HoldLine::General { section, quantity } => {
                    let section = self.compose_standing(section, quantity, asking)?;
                    let head = SeatRef { section, seat: 0 };
                    heads.extend(core::iter::repeat_n(head, quantity.into()));
                }
                HoldLine::BestAvailable {
                    quantity,
                    category,
                    section_count,
                    accessible,
                    split,
                } => {
                    let (named, rest) = split_off(sections, section_count);
                    sections = rest;
                    let choice = Choice {
                        accessible,
                        category,
                        sections: named,
                        closed: closed.of_line(number),
                    };
                    let runs = self.compose_best(&choice, (quantity, split), asking)?;
                    heads.extend(seats_of(&runs));
                }
            }
            self.reserve_picked();
            asking
                .on_sale
                .count(self.scratch.picked.split_at(before).1, 1);
        }
        let places = self.each_once(&self.scratch.picked)?;
        self.check_whole(&places)?;
        // A line may have taken from several sections of one batch.
        asking.on_sale.check_counted(places.as_slice())?;
        if places.as_slice().len() > RUNS_MAX {
            return Err(Rejection::TooMuchToKeep {
                max: RUNS_MAX as u32,
            });
        }
        let trip = self.trip_of(&places);
        if trip != asking.trip {
            return Err(Rejection::TripInvalid);
        }
        Ok(Composed {
            picked: Picked(()),
            heads,
            trip,
            weight: self.weigh(&places),
        })
    }

    fn compose_chosen(
        &mut self,
        chosen: &[SeatRef],
        asking: &Asking<'_>,
    ) -> Result<Vec<SeatRef>, Rejection> {
        let mut heads = Vec::with_capacity(chosen.len());
        for seat in chosen {
            let section = asking.head(seat.section)?;
            heads.push(SeatRef { section, ..*seat });
        }
        let mut sorted = heads.clone();
        sorted.sort_unstable();
        check_distinct(&sorted)?;
        for together in sorted.chunk_by(|a, b| a.section == b.section) {
            let section = together.first().map_or(0, |seat| seat.section);
            asking
                .on_sale
                .check(section, asking.trip, together.len() as u32)?;
        }
        // Leg by leg, so that a refusal counts the seats as the request does.
        let behind: Vec<Vec<SeatRef>> = (heads.iter())
            .map(|head| self.places_behind(*head, asking.trip))
            .collect();
        for leg in 0..behind.iter().map(Vec::len).max().unwrap_or(0) {
            let in_leg = behind.iter().filter_map(|all| all.get(leg).or(all.first()));
            self.check_chosen(&in_leg.copied().collect::<Vec<_>>())?;
        }
        let mut runs = Vec::new();
        push_seats(&sorted, &mut runs);
        (self.scratch.picked).extend(asking.roles.spread(&runs, asking.trip));
        Ok(heads)
    }

    /// Returns the section of the heads.
    fn compose_standing(
        &mut self,
        section: u16,
        count: u16,
        asking: &Asking<'_>,
    ) -> Result<u16, Rejection> {
        let head = asking.head(section)?;
        asking.on_sale.check(head, asking.trip, count.into())?;
        let sections = asking.roles.sections_of(head, asking.trip);
        // The scarcest section says how many are left.
        let free = |section: &&u16| self.seats.general(**section).map(|general| general.free());
        let scarcest = sections.iter().min_by_key(free).unwrap_or(&head);
        self.check_general(*scarcest, count)?;
        let runs = sections.into_iter().map(|section| SeatRun {
            section,
            count,
            first: 0,
        });
        self.scratch.picked.extend(runs);
        Ok(head)
    }

    /// Picks among the sections that are on sale: coaches for a trip, else rows, else a table of just that size.
    fn compose_best(
        &mut self,
        choice: &Choice<'_>,
        (quantity, split): (u16, bool),
        asking: &Asking<'_>,
    ) -> Result<Vec<SeatRun>, Rejection> {
        let (open, refusal) = self.open_sections(choice, quantity, asking)?;
        let is_table = |section: &u16| matches!(asking.roles.role(*section), Role::Tables(_));
        let (tables, rows): (Vec<u16>, Vec<u16>) = open.into_iter().partition(is_table);
        let mut why = None;
        for (sections, are_tables) in [(rows, false), (tables, true)] {
            if sections.is_empty() {
                continue;
            }
            let sections = &sections;
            let choice = self.open_choice(Choice {
                sections,
                ..*choice
            });
            let before = self.scratch.picked.len();
            let found = match asking.trip {
                Some(trip) => self.best_for_trip(asking.roles, &choice, (quantity, split), trip),
                None if are_tables => self.best_table(asking.roles, &choice, quantity),
                None => match self.pick_best(&choice, quantity, split) {
                    Ok(()) => return Ok(self.scratch.picked.split_at(before).1.to_vec()),
                    Err(why) => Err(why),
                },
            };
            match found {
                Ok(heads) => {
                    (self.scratch.picked).extend(asking.roles.spread(&heads, asking.trip));
                    return Ok(heads);
                }
                Err(found) => _ = why.get_or_insert(found),
            }
        }
        Err(match (why, refusal) {
            // A batch that is to come is better news than that the others are gone.
            (Some(Rejection::SoldOut { held: 0, .. }), Some(later)) if later.is_to_come() => later,
            (Some(why), _) | (None, Some(why)) => why,
            (None, None) => Rejection::NoSuchSeats,
        })
    }

    /// Returns the sections of a choice that are on sale, sorted, and the most hopeful refusal of the others.
    fn open_sections(
        &self,
        choice: &Choice<'_>,
        quantity: u16,
        asking: &Asking<'_>,
    ) -> Result<(Vec<u16>, Option<Rejection>), Rejection> {
        let is_leg = |section: &u16| matches!(asking.roles.role(*section), Role::Leg { .. });
        let mut named = choice.sections.to_vec();
        if named.is_empty() {
            let all = 0..self.seats.layout.sections.len() as u16;
            let seated = all.filter(|section| self.is_seated(*section));
            let (legs, others): (Vec<u16>, Vec<u16>) = seated.partition(is_leg);
            named = if asking.trip.is_some() || others.is_empty() {
                legs
            } else {
                others
            };
        }
        if asking.trip.is_some() && !named.iter().all(is_leg) {
            return Err(Rejection::TripInvalid);
        }
        let heads = named.into_iter().map(|section| asking.head(section));
        let mut sections = Vec::new();
        set_sections(&mut sections, &heads.collect::<Result<Vec<_>, _>>()?);
        let mut refusals = Vec::new();
        sections.retain(|section| {
            let sections = &[*section];
            let on_sale = asking.on_sale.check(*section, asking.trip, quantity.into());
            self.seats.has(&Choice {
                sections,
                closed: &[],
                ..*choice
            }) && on_sale.map_err(|why| refusals.push(why)).is_ok()
        });
        let hope = |why: &Rejection| match why {
            Rejection::SectionNotOnSale { from_ms: 0, .. } => (2, 0),
            Rejection::SectionNotOnSale { from_ms, .. } => (0, *from_ms),
            _ => (1, 0),
        };
        Ok((sections, refusals.into_iter().min_by_key(hope)))
    }

    /// Returns the first free table that has as many seats as the party.
    fn best_table(
        &self,
        roles: &Roles,
        choice: &Choice<'_>,
        quantity: u16,
    ) -> Result<Vec<SeatRun>, Rejection> {
        let tables = (choice.sections.iter()).flat_map(|section| match roles.role(*section) {
            Role::Tables(tables) => tables.as_slice(),
            _ => &[],
        });
        let is_wanted = |table: &&SeatRun| {
            let mut seats = seats_of(core::slice::from_ref(*table));
            seats.any(|seat| self.seats.matches(choice, seat))
                && seats_of(core::slice::from_ref(*table))
                    .all(|seat| self.category(seat).is_some_and(|one| choice.allows(one)))
        };
        let mut fitting = (tables.filter(|table| table.count == quantity))
            .filter(is_wanted)
            .peekable();
        if fitting.peek().is_none() {
            let section = choice.sections.first().copied().unwrap_or(0);
            return Err(Rejection::NotWhole { section });
        }
        let mut held = 0_u32;
        for table in fitting {
            if self
                .seats
                .all_in(table.section, table.first, quantity.into(), SeatState::Free)
            {
                return Ok(vec![*table]);
            }
            if self
                .seats
                .all_in(table.section, table.first, quantity.into(), SeatState::Held)
            {
                held = held.saturating_add(quantity.into());
            }
        }
        Err(self.sold_out(0, held))
    }
}

/// Returns the trip that a hold names, or the one leg in which it names all its seats and sections.
fn trip_of(roles: &Roles, ask: &PlaceHold<'_>) -> Result<Option<Trip>, Rejection> {
    if let Some(stops) = ask.wishes.and_then(|wishes| wishes.trip.as_ref()) {
        let trip = (roles.inventory.line.as_ref()).and_then(|line| line.trip(stops));
        return trip.map(Some).ok_or(Rejection::TripInvalid);
    }
    let standing = ask.lines.iter().filter_map(|line| match line {
        HoldLine::General { section, .. } => Some(*section),
        _ => None,
    });
    let named = (ask.seats.iter().map(|seat| seat.section))
        .chain(ask.sections.iter().copied())
        .chain(standing);
    let mut legs = named.filter_map(|section| match roles.role(section) {
        Role::Leg { leg, .. } => Some(*leg),
        _ => None,
    });
    let Some(from) = legs.next() else {
        return Ok(None);
    };
    if legs.any(|leg| leg != from) {
        return Err(Rejection::TripInvalid);
    }
    let to = from.saturating_add(1);
    Ok(Some(Trip { from, to }))
}
