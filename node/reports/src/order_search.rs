//! The one search box of orders: whatever was typed is tried as everything that it could be.

use std::collections::BTreeSet;

use domain::after_sale::Mark;
use domain::order::Order;
use domain::vault::Tag;
use domain::{Sale, TicketNumber};
use onsale_api::privacy::Field;
use onsale_api::reports::Filter;
use onsale_api::requests::chosen_key;
use onsale_engine::privacy::Master;
use plan::names::Numbered;
use proto::channel::v1::SeatMap;
use tickets::{EventKey, TicketId};

/// No ticket's code is shorter.
const CODE_LEN_LEAST: usize = 20;
const HOLDERS_MAX: usize = 1_000;

/// A filter as it applies to one event.
pub struct OrderSearch {
    filter: Filter,
    /// The tags of the words, and that of the text as a phone number. None for a reader without personal data.
    words: Vec<Tag>,
    phone: Option<Tag>,
    /// The id of an order or a hold, or a buyer's key.
    id: Option<u128>,
    seats: Vec<Numbered>,
    /// The orders that a number, a code or a holder's name leads to.
    numbers: BTreeSet<u32>,
}

impl OrderSearch {
    /// `map` may be empty unless `Filter::may_name_seats`. Without `master`, nobody is found by name or address.
    pub fn new(
        filter: Filter,
        (event_id, map): (u64, &SeatMap),
        master: Option<&Master>,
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
        let tag = |field| master.map(|master| master.tag(event_id, field, text));
        let holders = tag(Field::Name)
            .into_iter()
            .flat_map(|name| sale.held_by(name));
        let media = sale.marked(Mark::medium(text), TicketNumber::default());
        let marked = holders.take(HOLDERS_MAX).chain(media.take(HOLDERS_MAX));
        let tickets = marked
            .chain(TicketId::read_short(text))
            .chain(coded.map(|said| said.ticket.number));
        OrderSearch {
            words: master.map_or_else(Vec::new, |master| master.word_tags(event_id, text)),
            phone: tag(Field::PhoneTail),
            id: chosen_key("q", text).ok().filter(|id| *id != 0),
            seats: plan::names::all_numbered(map, text),
            numbers: tickets.map(|ticket| ticket.order).chain(number).collect(),
            filter,
        }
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
                        || self.is_meant(sale, &order))
            })
    }

    fn is_meant(&self, sale: &Sale, order: &Order) -> bool {
        let has_seat = |asked: &Numbered| {
            let mut runs = order.seats.as_slice().iter();
            runs.any(|run| {
                run.section == asked.section
                    && run.first < asked.first + asked.count
                    && asked.first < run.first + u32::from(run.count)
            })
        };
        let is_named = || {
            sale.contact(order.id).is_some_and(|contact| {
                let has = |tag| contact.tags.words.contains(tag);
                self.phone.as_ref().is_some_and(has)
                    || !self.words.is_empty() && self.words.iter().all(has)
            })
        };
        self.id
            .is_some_and(|id| [order.id.0, order.hold.0, order.buyer.0].contains(&id))
            || order
                .payment
                .as_bytes()
                .eq_ignore_ascii_case(self.filter.words.trim().as_bytes())
            || self.seats.iter().any(has_seat)
            || is_named()
    }
}
