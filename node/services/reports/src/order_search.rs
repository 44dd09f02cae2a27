//! The one search box of orders: whatever was typed is tried as everything that it could be.

use std::collections::BTreeSet;
use std::sync::Arc;

use domain::after_sale::Mark;
use domain::order::Order;
use domain::vault::Tags;
use domain::{Sale, TicketNumber};
use onsale_api::reports::Filter;
use onsale_api::requests::chosen_key;
use onsale_engine::privacy::{Master, PersonSearch};
use plan::names::Numbered;
use proto::channel::v1::SeatMap;
use tickets::{EventKey, TicketId};

/// No ticket's code is shorter.
const CODE_LEN_LEAST: usize = 20;

/// A filter as it applies to one event.
pub struct OrderSearch {
    filter: Filter,
    /// `None` for a reader without access to personal data.
    person: Option<PersonSearch>,
    /// The id of an order or a hold, or a buyer's key.
    id: Option<u128>,
    seats: Vec<Numbered>,
    /// The orders that a number, a code or a wristband's ID leads to.
    numbers: BTreeSet<u32>,
}

impl OrderSearch {
    /// `map` may be empty unless `Filter::may_name_seats`. Without `master`, nobody is found by name or address.
    pub fn new(
        filter: Filter,
        (event_id, map): (u64, &SeatMap),
        master: Option<Arc<Master>>,
        sale: &Sale,
        now_ms: u64,
    ) -> OrderSearch {
        let text = filter.words.trim();
        let number = text
            .trim_start_matches('#')
            .parse::<u32>()
            .ok()
            .and_then(|number| number.checked_sub(1));
        let secret = sale
            .ticket_secret()
            .filter(|_| text.len() >= CODE_LEN_LEAST);
        let coded =
            secret.and_then(|secret| EventKey::new(event_id, secret).read(text, now_ms).ok());
        let tickets = units::text::encodings(text)
            .into_iter()
            .find_map(|id| {
                sale.marked(Mark::medium(&id), TicketNumber::default())
                    .next()
            })
            .into_iter()
            .chain(TicketId::find(sale, event_id, text))
            .chain(coded.map(|said| said.ticket.number));
        OrderSearch {
            person: master.map(|master| PersonSearch::new(master, event_id, text)),
            id: chosen_key("q", text).ok().filter(|id| *id != 0),
            seats: plan::names::all_numbered(map, text),
            numbers: tickets.map(|ticket| ticket.order).chain(number).collect(),
            filter,
        }
    }

    /// Returns whether the search has to decrypt names, which makes each order much slower to check.
    pub fn decrypts(&self, sale: &Sale) -> bool {
        self.person.as_ref().is_some_and(PersonSearch::may_be_name)
            && sale.vault().tagged(Tags::UNFOLDED, 0).next().is_some()
    }

    pub fn finds(&self, sale: &Sale, number: u32) -> bool {
        let Filter {
            state,
            partner,
            placed_ms,
            ..
        } = &self.filter;
        sale.nth_order(number)
            .and_then(|id| sale.order(id))
            .is_some_and(|order| {
                state.is_none_or(|state| state == order.state)
                    && partner.is_none_or(|partner| partner == order.partner.0)
                    && placed_ms.contains(&order.placed_at_ms)
                    && (self.filter.words.trim().is_empty()
                        || self.numbers.contains(&number)
                        || self.is_meant(&order)
                        || self.names_person(sale, number, &order))
            })
    }

    fn names_person(&self, sale: &Sale, number: u32, order: &Order) -> bool {
        let Some(person) = &self.person else {
            return false;
        };
        let seats: usize = order
            .seats
            .as_slice()
            .iter()
            .map(|run| usize::from(run.count))
            .sum();
        let returned = sale.case(order.id).map_or(0, |case| case.gone.len());
        let places = (0..=u16::MAX).take(seats + returned);
        let holders = places.filter_map(|place| {
            sale.holder(TicketNumber {
                order: number,
                place,
            })
        });
        let mut people = sale.contact(order.id).into_iter().chain(holders);
        people.any(|envelope| person.finds(envelope))
    }

    fn is_meant(&self, order: &Order) -> bool {
        let has_seat = |asked: &Numbered| {
            let mut runs = order.seats.as_slice().iter();
            runs.any(|run| {
                run.section == asked.section
                    && run.first < asked.first + asked.count
                    && asked.first < run.first + u32::from(run.count)
            })
        };
        self.id
            .is_some_and(|id| [order.id.0, order.hold.0, order.buyer.0].contains(&id))
            || order
                .payment
                .as_bytes()
                .eq_ignore_ascii_case(self.filter.words.trim().as_bytes())
            || self.seats.iter().any(has_seat)
    }
}
