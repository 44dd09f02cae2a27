//! Chooses the new places of an exchange: seats, a standing area, a time slot, a pass or a trip.
//!
//! Nothing is held yet. Within an event, the exchange lists its new seats explicitly, so it keeps the ticket types,
//! bypasses the waiting room, and works for a buyer who has reached the ticket limit.
//!
//! A `place` of type `u32` is the API's name for an old ticket's position in its order. The API calls an add-on an
//! *addition*.

use api::hold_line::Line;
use serde::{Deserialize, Serialize};

use super::OrderChange;
use super::best_seats::Search;
use crate::offer::Sale;
use crate::picker::{Choice, Picker, picker};
use crate::plan::availability::Availability;
use crate::plan::{Plan, plan, seats_of_runs};
use crate::prelude::*;

/// An exchange that the buyer has not confirmed yet.
#[derive(Serialize, Deserialize)]
pub struct Proposal {
    /// The positions of the old tickets in their order.
    pub places: Vec<u32>,
    /// The new section and seat for each of `places`, followed by the further seats that those tickets include.
    pub seats: Vec<(u32, u32)>,
    /// The first and last stop of the new trip.
    pub trip: Option<(String, String)>,
}

pub struct NewPlaces {
    /// The order's own event, or another date.
    pub sale: Arc<Sale>,
    /// The positions of the old tickets in their order, without add-ons.
    tickets: Vec<u32>,
    /// The position and section of each add-on that moves with `tickets`.
    add_ons: Vec<(u32, u32)>,
    /// The first old ticket, and its section.
    first_ticket: api::Ticket,
    section: Option<u32>,
    trip: Option<api::Trip>,
    inventory: Arc<api::GetInventoryResponse>,
    plan: Arc<Plan>,
}

impl NewPlaces {
    pub async fn load(change: &OrderChange<'_>, places: &[u32], sale: Arc<Sale>) -> Result<NewPlaces, Error> {
        let (cx, event_id) = (change.cx, sale.event.event_id);
        change.check_own(places)?;
        if !places.iter().all(|place| change.order.actions(*place).can_exchange) {
            return Err(cx.invalid("after.not_possible"));
        }
        let slot_ms = places.iter().filter_map(|place| change.order.ticket(*place)).map(|it| it.slot_starts_ms).max();
        let slot_day = slot_ms.map(|at_ms| crate::format::zoned(at_ms as i64, &sale.event.time_zone).date());
        let sale = crate::offer::on_day(cx, sale, slot_day).await?;
        let request = api::GetInventoryRequest { event_id, trip: None, slot_day: Some(sale.day.clone()) };
        let mut inventory = cx.cached(request, TtlSecs(1)).await?;
        let section_of = |place: u32| {
            let name = &change.order.ticket(place)?.seat.as_ref()?.section;
            // An offer that omits some time slots gives the index of each name in `named_sections`.
            let names = &sale.offer.section_names;
            let at = names.iter().rposition(|it| it == name)?;
            Some(sale.offer.named_sections.get(at).copied().unwrap_or(at as u32))
        };
        let (mut tickets, mut add_ons) = (Vec::new(), Vec::new());
        for place in places {
            match section_of(*place).and_then(|section| find_section(&inventory, section)) {
                Some(offer) if offer.kind() == api::SectionKind::Addition => add_ons.push((*place, offer.section)),
                _ => tickets.push(*place),
            }
        }
        let place = *tickets.first().ok_or_else(|| Refusal::new("ADDITION_ALONE"))?;
        let first_ticket = change.order.ticket(place).cloned().unwrap_or_default();
        let mut trip = first_ticket.trip.clone();
        if let Some(trip) = &mut trip {
            if cx.has("from") {
                (trip.from_stop, trip.to_stop) = (cx.value("from").into(), cx.value("to").into());
            }
            let request = api::GetInventoryRequest { event_id, trip: Some(trip.clone()), slot_day: None };
            inventory = match cx.cached(request, TtlSecs(1)).await {
                // The engine rejected the stops. The form reports an empty inventory as an invalid trip.
                Err(refusal) if !refusal.is_unavailable() => Arc::default(),
                result => result?,
            };
        }
        let (section, plan) = (section_of(place), plan(cx, event_id).await?);
        Ok(NewPlaces { sale, tickets, add_ons, first_ticket, section, trip, inventory, plan })
    }

    /// Returns whether the buyer picks from the seat map. For trips, time slots and passes, they choose from a list of
    /// sections.
    pub(crate) fn has_seat_picker(&self) -> bool {
        let is_plain =
            self.inventory.sections.is_empty() || self.section.is_some_and(|section| self.is_seated(section));
        self.sale.offer.has_seats && is_plain && self.trip.is_none() && self.first_ticket.slot_starts_ms == 0
    }

    fn has_wheelchair_place(&self, change: &OrderChange<'_>) -> bool {
        let mut seats = self.tickets.iter().filter_map(|place| change.order.ticket(*place)?.seat.as_ref());
        seats.any(|old| {
            let sections = self.plan.map.sections.iter();
            let sections = sections.filter(|section| section.name == old.section);
            let rows = sections.flat_map(|section| &section.rows).filter(|row| row.label == old.row);
            rows.flat_map(|row| &row.seats).any(|seat| seat.accessible && seat.number == old.first)
        })
    }

    fn is_seated(&self, section: u32) -> bool {
        self.plan.rows(section).next().is_some()
    }

    pub async fn form(&self, change: &OrderChange<'_>, url: &str) -> Result<Markup, Error> {
        let (cx, event_id) = (change.cx, self.sale.event.event_id);
        // Only the quote knows which discounts carry over. Trips are listed without prices.
        let note = html! {
            @if !self.sale.is_free() && self.trip.is_none() {
                p id="price-note" { b { (cx.t("after.exchange.prices")) } }
            }
        };
        if !self.has_seat_picker() {
            return Ok(html! { (note) (self.section_form(change, url)) });
        }
        let options = Picker {
            event_id,
            url,
            submit: cx.t("after.exchange.quote"),
            quantity: Some(self.tickets.len() as u32),
            extra: Some(self.code_field(change)),
            ..Picker::default()
        };
        let form = picker(cx, options).await?;
        Ok(html! { (note) (form) })
    }

    pub(crate) fn is_other_date(&self, change: &OrderChange<'_>) -> bool {
        self.sale.event.event_id != change.event_id
    }

    /// Asks for a promo code, without which another date does not sell a restricted ticket type.
    fn code_field(&self, change: &OrderChange<'_>) -> Markup {
        let cx = change.cx;
        html! {
            @if self.is_other_date(change) && self.sale.offer.takes_codes {
                details open[!cx.value("code").is_empty()] {
                    summary { (cx.t("seats.have_code")) }
                    (Field::new(cx, "code", cx.t("seats.code")).autocomplete("off").max(64))
                }
            }
        }
    }

    /// Returns the sections that have room, each with the start of its time slot, or 0 if it has none.
    fn available_sections(&self, change: &OrderChange<'_>) -> Vec<(u32, u64)> {
        let mut sections = Vec::new();
        if self.sale.offer.has_inventory {
            let has_room = |offer: &&api::SectionOffer| {
                offer.is_on_sale
                    && offer.kind() != api::SectionKind::Addition
                    && offer.tickets as usize >= self.tickets.len()
            };
            let offers = self.inventory.sections.iter().filter(has_room);
            sections.extend(offers.map(|offer| (offer.section, offer.starts_ms)));
        } else {
            sections.extend((0..self.plan.map.sections.len() as u32).map(|section| (section, 0)));
        }
        // Exchanging into the same unseated section would change nothing.
        let is_own = |section| {
            Some(section) == self.section
                && !self.is_other_date(change)
                && self.trip == self.first_ticket.trip
                && !self.is_seated(section)
        };
        sections.retain(|(section, _)| !is_own(*section));
        sections.sort_by_key(|(_, starts_ms)| *starts_ms);
        sections
    }

    /// Renders a form that chooses the day or the stops, and another that chooses one of their sections.
    fn section_form(&self, change: &OrderChange<'_>, url: &str) -> Markup {
        let (cx, event) = (change.cx, &self.sale.event);
        let zone = &event.time_zone;
        let day_of = |starts_ms: u64| crate::format::zoned(starts_ms as i64, zone).date().to_string();
        let mut sections = self.available_sections(change);
        // Another day is listed with only one of its slots, so it counts even if that one is too full.
        let slots = self.inventory.sections.iter().filter(|it| it.starts_ms > 0 && it.sold_until_ms > confirmed_ms());
        let mut days: Vec<_> = slots.map(|it| (day_of(it.starts_ms), cx.date(it.starts_ms, zone))).collect();
        days.sort();
        days.dedup();
        // Show the slots of the requested day or the old ticket's day. If that has none, use the first day that does.
        let wanted = if cx.has("day") { cx.value("day").into() } else { day_of(self.first_ticket.slot_starts_ms) };
        let wanted_day = days.iter().find(|(day, _)| *day == wanted);
        let available = self.inventory.sections.iter().filter(|it| it.starts_ms > 0 && it.tickets > 0);
        let first_day = available.map(|it| day_of(it.starts_ms)).min();
        let first_day = days.iter().find(|(day, _)| Some(day) == first_day.as_ref());
        let day = wanted_day.or(first_day).map_or("", |(day, _)| day);
        sections.retain(|(_, starts_ms)| *starts_ms == 0 || day_of(*starts_ms) == day);
        let stops: Vec<_> = event.stops.iter().map(|stop| (stop.clone(), cx.name(event, stop).to_owned())).collect();
        let choices = html! {
            fieldset.choices {
                legend { (cx.t("after.exchange.new")) }
                @for (section, starts_ms) in &sections {
                    (ui::choice("radio", "section", &section.to_string(), cx.number("section") == Some(*section), self.label(change, *section, *starts_ms)))
                }
            }
            @for name in ["day", "from", "to"] { @if cx.has(name) { input type="hidden" name=(name) value=(cx.value(name)); } }
            (self.code_field(change))
            button.button.primary.wide id="continue" { (cx.t("after.exchange.quote")) }
        };
        html! {
            @if self.trip.is_some() || !days.is_empty() {
                form.card action=(cx.path()) data-auto-submit {
                    @if let Some(trip) = &self.trip {
                        div.columns {
                            (ui::select(cx, "from", cx.t("after.exchange.from"), &stops, &trip.from_stop))
                            (ui::select(cx, "to", cx.t("after.exchange.to"), &stops, &trip.to_stop))
                        }
                    } @else {
                        (ui::select(cx, "day", cx.t("after.exchange.day"), &days, day))
                    }
                    @for place in change.selected() { input type="hidden" name="ticket" value=(place); }
                    input type="hidden" name="date" value=(event.event_id);
                    button.button.no-js-only { (cx.t("after.exchange.show")) }
                }
            }
            @if self.trip.is_some() && self.inventory.stops.is_empty() {
                (ui::notice(Tone::Warning, cx.explain(&Refusal::new("TRIP_INVALID"))))
            } @else if sections.is_empty() {
                (ui::notice(Tone::Info, cx.t("after.exchange.no_places")))
            } @else {
                div.card { (cx.form(url, choices)) }
            }
        }
    }

    fn label(&self, change: &OrderChange<'_>, section: u32, starts_ms: u64) -> Markup {
        let (cx, sale) = (change.cx, &self.sale);
        let map_section = self.plan.map.sections.get(section as usize);
        let name = map_section.map_or("", |section| &section.name);
        let leg = map_section.and_then(|section| section.leg.as_ref()).filter(|_| self.trip.is_some());
        let name = leg.map_or(name, |leg| &leg.vehicle);
        let first_seat = api::SeatRef { section, seat: 0 };
        let category = self.plan.category(first_seat).unwrap_or(0);
        let category_offer = sale.offer.categories.get(category as usize);
        let category_name = category_offer.map_or("", |category| &category.name);
        html! {
            span.grow {
                b { @if starts_ms > 0 { (cx.time(starts_ms, &sale.event.time_zone)) } @else { (cx.name(&sale.event, name)) } }
                @if category_name != name { small { (cx.name(&sale.event, category_name)) } }
            }
            @if let Some(price) = sale.price(category, Some(section)).filter(|_| self.trip.is_none()) {
                span.price { (change.money(price)) }
            }
        }
    }

    /// Turns the posted choice into specific seats. Standing places and add-ons are unnumbered, and use seat 0.
    pub async fn propose(&self, change: &OrderChange<'_>) -> Result<Proposal, Error> {
        let chosen = match self.posted_line(change)? {
            Line::Seats(chosen) => chosen.seats,
            Line::BestAvailable(wanted) => self.best_seats(change, &wanted).await?,
            Line::GeneralAdmission(area) => vec![api::SeatRef { section: area.section, seat: 0 }; self.tickets.len()],
        };
        let mut places = self.tickets.clone();
        let mut seats: Vec<_> = chosen.iter().map(|it| (it.section, it.seat)).collect();
        for (place, section) in &self.add_ons {
            places.push(*place);
            seats.push((*section, 0));
        }
        let included = chosen.iter().flat_map(|seat| self.included_seats(*seat).skip(1));
        seats.extend(included.map(|it| (it.section, it.seat)));
        Ok(Proposal { places, seats, trip: self.trip.clone().map(|trip| (trip.from_stop, trip.to_stop)) })
    }

    fn posted_line(&self, change: &OrderChange<'_>) -> Result<Line, Error> {
        let (cx, quantity) = (change.cx, self.tickets.len() as u32);
        if self.has_seat_picker() {
            let choice = Choice::read(cx);
            let line = choice.lines().pop().and_then(|line| line.line).filter(|_| choice.count() == quantity);
            return line.ok_or_else(|| Error::Invalid(cx.tn("after.exchange.exactly", quantity)));
        }
        let section = cx.number("section").ok_or_else(|| cx.invalid("after.exchange.choose"))?;
        Ok(if self.is_seated(section) {
            Line::BestAvailable(api::BestAvailable {
                quantity,
                sections: vec![section],
                allow_split: true,
                accessible: self.has_wheelchair_place(change),
                ..Default::default()
            })
        } else {
            Line::GeneralAdmission(api::GeneralAdmission { section, quantity })
        })
    }

    /// Returns a ticket's place, then those that a pass includes or the same seat in the later legs of a trip.
    fn included_seats(&self, first: api::SeatRef) -> impl Iterator<Item = api::SeatRef> {
        let others: &[u32] = match find_section(&self.inventory, first.section) {
            Some(offer) if offer.kind() == api::SectionKind::Pass => &offer.related,
            Some(offer) => offer.leg_sections.get(1..).unwrap_or_default(),
            None => &[],
        };
        let others = others.iter().map(move |&section| api::SeatRef { section, ..first });
        std::iter::once(first).chain(others)
    }

    /// Returns the old seats in each leg if the trip changes, since travellers may then keep them.
    fn own_seats(&self, change: &OrderChange<'_>) -> Vec<api::SeatRef> {
        if self.trip == self.first_ticket.trip || self.is_other_date(change) {
            return Vec::new();
        }
        let is_exchanged = |(row, seat): (&api::Row, &api::Seat)| {
            let mut old = self.tickets.iter().filter_map(|place| change.order.ticket(*place)?.seat.as_ref());
            old.any(|it| it.row == row.label && it.first == seat.number)
        };
        let seats = seats_of_runs(&change.order.order.seats);
        seats.filter(|seat| self.plan.seat(*seat).is_some_and(is_exchanged)).collect()
    }

    async fn best_seats(
        &self,
        change: &OrderChange<'_>,
        wanted: &api::BestAvailable,
    ) -> Result<Vec<api::SeatRef>, Error> {
        let (cx, sale) = (change.cx, &self.sale);
        let available = Availability::load(cx, sale.event.event_id, &sale.offer).await?;
        let (own, sections) = (self.own_seats(change), self.inventory.sections.iter());
        let tables = sections.filter(|offer| offer.kind() == api::SectionKind::Tables);
        let search = Search {
            map: &self.plan.map,
            wanted,
            tables: &Vec::from_iter(tables.map(|offer| offer.section)),
            // A seat must be in the requested category or in one with a price, and be free or the buyer's own in every
            // leg.
            is_available: &|place, seat| {
                (wanted.category == Some(seat.category) || sale.price(seat.category, None).is_some())
                    && self.included_seats(place).all(|it| available.contains(it) || own.contains(&it))
            },
            is_own: &|place| self.included_seats(place).any(|it| own.contains(&it)),
        };
        search.find().ok_or_else(|| cx.invalid("after.exchange.no_seats"))
    }
}

fn find_section(inventory: &api::GetInventoryResponse, section: u32) -> Option<&api::SectionOffer> {
    inventory.sections.iter().find(|offer| offer.section == section)
}
