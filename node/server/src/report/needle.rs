//! The one search box of orders: whatever was typed is tried as everything that it could be.

use std::collections::BTreeSet;
use std::ops::Range;

use domain::office::Mark;
use domain::order::{Order, OrderState};
use domain::{Sale, TicketNumber};
use plan::names::Numbered;
use proto::channel::v1::SeatMap;
use tickets::{EventKey, TicketId};

use crate::http::bodies::chosen_key;

/// No ticket's code is shorter.
const CODE_LEN_LEAST: usize = 20;
const HOLDERS_MAX: usize = 1_000;

/// Everything that is given must match.
#[derive(Clone, Debug)]
pub struct Filter {
    pub words: String,
    pub state: Option<OrderState>,
    pub partner: Option<u32>,
    pub placed_ms: Range<u64>,
}

/// A filter as it applies to one event.
pub struct Needle {
    filter: Filter,
    /// In lower case.
    words: Vec<String>,
    /// The id of an order or a hold, or a buyer's key.
    id: Option<u128>,
    seats: Vec<Numbered>,
    /// The orders that a number, a code or a holder's name leads to.
    numbers: BTreeSet<u32>,
}

impl Filter {
    /// Returns whether the words may be a seat's name, which takes the event's plan to find.
    pub fn may_name_seats(&self) -> bool {
        self.words.contains('/')
    }
}

impl Needle {
    /// `map` may be empty unless `Filter::may_name_seats`.
    pub fn new(
        filter: Filter,
        (event_id, map): (u64, &SeatMap),
        sale: &Sale,
        now_ms: u64,
    ) -> Needle {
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
        let marks = [Mark::holder(text), Mark::medium(text)].into_iter();
        let marked =
            marks.flat_map(|mark| sale.marked(mark, TicketNumber::default()).take(HOLDERS_MAX));
        let tickets = marked
            .chain(TicketId::read_short(text))
            .chain(coded.map(|said| said.ticket.number));
        Needle {
            words: text.split_whitespace().map(str::to_lowercase).collect(),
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
                    && (self.words.is_empty()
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
            sale.case(order.id).is_some_and(|case| {
                let known = format!(
                    "{} {} {}",
                    case.contact.name, case.contact.mail, case.contact.phone
                )
                .to_lowercase();
                self.words.iter().all(|word| known.contains(word))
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
