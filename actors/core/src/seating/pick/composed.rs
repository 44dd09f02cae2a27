//! Picks places for events whose tickets can be *composed* of several: multi-day passes, trips over several legs, and
//! whole tables. A request names only each ticket's first place, its *head* (see `seating/tickets.rs`). This module
//! adds the others, and checks time slots and sales batches.

use std::sync::Arc;

use super::{ClosedCategories, Picked, Terms, requested_seats, set_sections, take_front};
use crate::change::SeatState;
use crate::hold_request::{HoldLine, PlaceHold};
use crate::ids::{ChannelId, SeatRef};
use crate::inventory::Trip;
use crate::outcome::SeatRun;
use crate::rejection::Rejection;
use crate::seating::best_available::SeatFilter;
use crate::seating::on_sale::BatchAvailability;
use crate::seating::roles::{Role, SectionRoles};
use crate::seating::runs::{check_distinct, seats_of, to_runs};
use crate::seating::{LimitUsage, SaleContext, Seating};

/// The maximum number of seat runs in one hold, chosen so that they fit in a response.
const RUNS_MAX: usize = 8_000;

pub struct PickedTickets {
    pub picked: Picked,
    /// In request order. Standing places have seat 0.
    pub heads: Vec<SeatRef>,
    pub trip: Option<Trip>,
    pub weight: LimitUsage,
}

/// The state that all lines of one request share.
struct PickContext<'a> {
    /// Says which sections are multi-day passes, add-ons, tables or legs of a trip. A coach has one section per leg.
    roles: &'a SectionRoles,
    trip: Option<Trip>,
    on_sale: BatchAvailability<'a>,
    /// The add-ons, by section, whose tickets are in other orders.
    spare: &'a [(u16, u32)],
}

impl PickContext<'_> {
    /// Returns the section of a ticket's head. A request may refer to a coach by the section of any leg.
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
    /// Works like `check_terms`, but excludes add-ons from the count and applies the limits of corporate channels.
    pub fn check_composed_terms(
        &mut self,
        params: &PlaceHold<'_>,
        channel: ChannelId,
        now_ms: u64,
    ) -> Result<Terms, Rejection> {
        if self.holds.contains(params.hold.0) {
            return Err(Rejection::HoldIdInUse);
        }
        let is_add_on = |section| self.is_add_on(section);
        let seats = params.lines.iter().fold(requested_seats(params)?, |seats, line| match *line {
            HoldLine::General { section, quantity } if is_add_on(section) => seats.saturating_sub(quantity.into()),
            _ => seats,
        });
        let corporate = self.corporate(channel);
        let max = corporate.map_or(self.rules.hold_seats_max, |terms| terms.tickets_max);
        if seats > max {
            return Err(Rejection::TooManySeats { asked: seats, max });
        }
        let (default_ms, lifetime_max_ms) = self.hold_times(channel);
        let ttl_ms = if params.ttl_ms == 0 { default_ms } else { params.ttl_ms };
        if ttl_ms > lifetime_max_ms {
            let latest_deadline_ms = now_ms.saturating_add(lifetime_max_ms.into());
            return Err(Rejection::ExtensionTooLong { latest_deadline_ms });
        }
        self.check_places(params)?;
        Ok(Terms { seats, ttl_ms })
    }

    /// Picks all places of every line's tickets, or changes nothing.
    pub fn compose(
        &mut self,
        params: &PlaceHold<'_>,
        closed: &ClosedCategories,
        at: SaleContext,
        spare: &[(u16, u32)],
    ) -> Result<PickedTickets, Rejection> {
        let roles = Arc::clone(self.roles.as_ref().ok_or(Rejection::TripInvalid)?);
        let trip = trip_of(&roles, params)?;
        let roles = &*roles;
        let on_sale = self.batch_availability(roles, at);
        let mut context = PickContext { roles, trip, on_sale, spare };
        let composed = self.compose_lines(params, closed, &mut context);
        if composed.is_err() {
            self.release_picked();
        }
        composed
    }

    fn compose_lines(
        &mut self,
        params: &PlaceHold<'_>,
        closed: &ClosedCategories,
        context: &mut PickContext<'_>,
    ) -> Result<PickedTickets, Rejection> {
        self.scratch.picked.clear();
        self.scratch.reserved = 0;
        // The request stores all lines' seats and sections in two flat lists, and each line consumes its part.
        let (mut seats, mut sections) = (params.seats, params.sections);
        let mut heads = Vec::new();
        for (number, line) in params.lines.iter().enumerate() {
            let before = self.scratch.picked.len();
            match *line {
                HoldLine::Seats { count } => {
                    heads.extend(self.compose_chosen(take_front(&mut seats, count), context)?);
                }
                HoldLine::General { section, quantity } => {
                    let section = self.compose_standing(section, quantity, context)?;
                    let head = SeatRef { section, seat: 0 };
                    heads.extend(core::iter::repeat_n(head, quantity.into()));
                }
                HoldLine::BestAvailable { quantity, category, section_count, accessible, split } => {
                    let requested = take_front(&mut sections, section_count);
                    let filter =
                        SeatFilter { accessible, category, sections: requested, closed: closed.of_line(number) };
                    let runs = self.compose_best(&filter, quantity, split, context)?;
                    heads.extend(seats_of(&runs));
                }
            }
            // Reserve this line's places and deduct them from their batches, so that the next line cannot take them
            // too.
            self.reserve_picked();
            let (_, line_places) = self.scratch.picked.split_at(before);
            context.on_sale.deduct(line_places);
        }
        let places = self.normalize(&self.scratch.picked)?;
        self.check_combination(&places, context.spare)?;
        // A line may have taken from several sections of one batch.
        context.on_sale.check_counted(places.as_slice())?;
        if places.as_slice().len() > RUNS_MAX {
            return Err(Rejection::TooMuchToKeep { max: RUNS_MAX as u32 });
        }
        let trip = self.trip_of(&places);
        if trip != context.trip {
            return Err(Rejection::TripInvalid);
        }
        Ok(PickedTickets { picked: Picked(()), heads, trip, weight: self.limit_usage(&places) })
    }

    fn compose_chosen(&mut self, chosen: &[SeatRef], context: &PickContext<'_>) -> Result<Vec<SeatRef>, Rejection> {
        let mut heads = Vec::with_capacity(chosen.len());
        for seat in chosen {
            let section = context.head(seat.section)?;
            heads.push(SeatRef { section, ..*seat });
        }
        let mut sorted = heads.clone();
        sorted.sort_unstable();
        check_distinct(&sorted)?;
        for group in sorted.chunk_by(|a, b| a.section == b.section) {
            let section = group.first().map_or(0, |seat| seat.section);
            context.on_sale.check(section, context.trip, group.len() as u32)?;
        }
        // Check one leg at a time, so that a rejection's seat positions match those in the request.
        let places: Vec<Vec<SeatRef>> = heads.iter().map(|head| self.ticket_places(*head, context.trip)).collect();
        for leg in 0..places.iter().map(Vec::len).max().unwrap_or(0) {
            // A ticket with fewer places repeats its head, which keeps the positions aligned.
            let in_leg = places.iter().filter_map(|all| all.get(leg).or(all.first()));
            self.check_chosen(&in_leg.copied().collect::<Vec<_>>())?;
        }
        self.scratch.picked.extend(context.roles.expand(&to_runs(&sorted), context.trip));
        Ok(heads)
    }

    /// Picks standing places, and returns the section of their heads.
    fn compose_standing(&mut self, section: u16, count: u16, context: &PickContext<'_>) -> Result<u16, Rejection> {
        let head = context.head(section)?;
        context.on_sale.check(head, context.trip, count.into())?;
        let sections = context.roles.sections_of(head, context.trip);
        // The scarcest section says how many are left.
        let free = |section: &&u16| self.seats.general(**section).map(|general| general.free());
        let scarcest = sections.iter().min_by_key(free).unwrap_or(&head);
        self.check_general(*scarcest, count)?;
        let runs = sections.into_iter().map(|section| SeatRun { section, count, first: 0 });
        self.scratch.picked.extend(runs);
        Ok(head)
    }

    /// Picks the best seats among the sections on sale. A trip uses coaches; otherwise rows are tried first, then a
    /// table of exactly the party's size.
    fn compose_best(
        &mut self,
        filter: &SeatFilter<'_>,
        quantity: u16,
        split: bool,
        context: &PickContext<'_>,
    ) -> Result<Vec<SeatRun>, Rejection> {
        let (open, not_on_sale) = self.open_sections(filter, quantity, context)?;
        let is_table = |section: &u16| matches!(context.roles.role(*section), Role::Tables(_));
        let (tables, rows): (Vec<u16>, Vec<u16>) = open.into_iter().partition(is_table);
        let mut rejection = None;
        for (sections, are_tables) in [(rows, false), (tables, true)] {
            if sections.is_empty() {
                continue;
            }
            let sections = &sections;
            let filter = self.relax_filter(SeatFilter { sections, ..*filter });
            let before = self.scratch.picked.len();
            let found = match context.trip {
                Some(trip) => self.best_for_trip(context.roles, &filter, quantity, split, trip),
                None if are_tables => self.best_table(context.roles, &filter, quantity),
                None => match self.pick_best(&filter, quantity, split) {
                    // Ordinary seats need no expansion, and `pick_best` has already recorded them.
                    Ok(()) => return Ok(self.scratch.picked.split_at(before).1.to_vec()),
                    Err(rejection) => Err(rejection),
                },
            };
            match found {
                Ok(heads) => {
                    self.scratch.picked.extend(context.roles.expand(&heads, context.trip));
                    return Ok(heads);
                }
                Err(found) => _ = rejection.get_or_insert(found),
            }
        }
        Err(match (rejection, not_on_sale) {
            // An upcoming batch is more useful to report than the other sections being sold out.
            (Some(Rejection::SoldOut { held: 0, .. }), Some(later)) if later.is_future_batch() => later,
            (Some(rejection), _) | (None, Some(rejection)) => rejection,
            (None, None) => Rejection::NoSuchSeats,
        })
    }

    /// Returns the matching sections that are on sale, sorted, and the most useful rejection among the others.
    fn open_sections(
        &self,
        filter: &SeatFilter<'_>,
        quantity: u16,
        context: &PickContext<'_>,
    ) -> Result<(Vec<u16>, Option<Rejection>), Rejection> {
        let is_leg = |section: &u16| matches!(context.roles.role(*section), Role::Leg { .. });
        let mut requested = filter.sections.to_vec();
        // A request that names no sections may use any seated one: coaches for a trip, and otherwise the rest.
        if requested.is_empty() {
            let all = 0..self.seats.layout.sections.len() as u16;
            let seated = all.filter(|section| self.is_seated(*section));
            let (legs, others): (Vec<u16>, Vec<u16>) = seated.partition(is_leg);
            requested = if context.trip.is_some() || others.is_empty() { legs } else { others };
        }
        if context.trip.is_some() && !requested.iter().all(is_leg) {
            return Err(Rejection::TripInvalid);
        }
        let heads = requested.into_iter().map(|section| context.head(section));
        let mut sections = Vec::new();
        set_sections(&mut sections, &heads.collect::<Result<Vec<_>, _>>()?);
        // Keep the sections that have matching seats and are on sale. Record why other matching ones are not.
        let mut refusals = Vec::new();
        sections.retain(|section| {
            let sections = &[*section];
            let on_sale = context.on_sale.check(*section, context.trip, quantity.into());
            let in_section = SeatFilter { sections, closed: &[], ..*filter };
            if !self.seats.has_match(&in_section) {
                return false;
            }
            refusals.extend(on_sale.err());
            on_sale.is_ok()
        });
        // Prefer the soonest upcoming batch, then a sold-out batch, and last a section with no batch to come.
        let rank = |rejection: &Rejection| match rejection {
            Rejection::SectionNotOnSale { from_ms: 0, .. } => (2, 0),
            Rejection::SectionNotOnSale { from_ms, .. } => (0, *from_ms),
            _ => (1, 0),
        };
        Ok((sections, refusals.into_iter().min_by_key(rank)))
    }

    /// Returns the first free table that has as many seats as the party.
    fn best_table(
        &self,
        roles: &SectionRoles,
        filter: &SeatFilter<'_>,
        quantity: u16,
    ) -> Result<Vec<SeatRun>, Rejection> {
        let tables = filter.sections.iter().flat_map(|section| match roles.role(*section) {
            Role::Tables(tables) => tables.as_slice(),
            _ => &[],
        });
        // One seat of the requested kind (ordinary or accessible) is enough, but all must be in allowed categories.
        let is_wanted = |table: &&SeatRun| {
            let mut seats = seats_of(core::slice::from_ref(*table));
            seats.any(|seat| self.seats.matches(filter, seat))
                && seats_of(core::slice::from_ref(*table))
                    .all(|seat| self.category(seat).is_some_and(|it| filter.allows(it)))
        };
        let mut fitting = (tables.filter(|table| table.count == quantity)).filter(is_wanted).peekable();
        if fitting.peek().is_none() {
            let section = filter.sections.first().copied().unwrap_or(0);
            return Err(Rejection::NotWhole { section });
        }
        let mut held = 0_u32;
        for table in fitting {
            let all_in = |state| self.seats.all_in(table.section, table.first, quantity.into(), state);
            if all_in(SeatState::Free) {
                return Ok(vec![*table]);
            }
            if all_in(SeatState::Held) {
                held = held.saturating_add(quantity.into());
            }
        }
        Err(self.sold_out(0, held))
    }
}

/// Returns the request's trip. If it names no stops, the trip is the single leg that all its sections belong to.
fn trip_of(roles: &SectionRoles, params: &PlaceHold<'_>) -> Result<Option<Trip>, Rejection> {
    if let Some(stops) = params.options.and_then(|options| options.trip.as_ref()) {
        let trip = roles.inventory.line.as_ref().and_then(|line| line.trip(stops));
        return trip.map(Some).ok_or(Rejection::TripInvalid);
    }
    let standing = params.lines.iter().filter_map(|line| match line {
        HoldLine::General { section, .. } => Some(*section),
        _ => None,
    });
    let requested =
        (params.seats.iter().map(|seat| seat.section)).chain(params.sections.iter().copied()).chain(standing);
    let mut legs = requested.filter_map(|section| match roles.role(section) {
        Role::Leg { leg, .. } => Some(*leg),
        _ => None,
    });
    let Some(from) = legs.next() else {
        return Ok(None);
    };
    if legs.any(|leg| leg != from) {
        return Err(Rejection::TripInvalid);
    }
    Ok(Some(Trip { from, to: from.saturating_add(1) }))
}
