//! The queries that quote and follow an exchange between events. They are serialisable, because the events can have
//! different leaders.

use std::sync::Arc;

use onsale_core::ids::{HoldId, OrderId, PartnerId};
use onsale_core::orders::Money;
use onsale_core::rejection::Rejection;
use onsale_core::stored;

use super::{Basis, Progress};
use crate::event::queries::EventQuery;
use crate::exchanges::CounterQuote;
use crate::orders::vault::Envelope;
use crate::sale::Sale;

/// Describes tickets of a partner's order in the old event. Empty `places` mean all.
pub struct GetOldTickets {
    pub order: OrderId,
    pub places: Vec<u16>,
    pub partner: PartnerId,
}

pub struct OldTickets {
    pub places: Vec<u16>,
    pub types: Vec<String>,
    pub basis: Basis,
    pub currency: [u8; 3],
    pub email_changes: u32,
    pub contact: Option<Arc<Envelope>>,
    /// The holder of each ticket, followed by any answers to the event's questions.
    pub holders: Vec<Option<Arc<Envelope>>>,
}

/// Prices a cart in the new event.
pub struct GetCost {
    pub hold: HoldId,
    pub partner: PartnerId,
    pub basis: Basis,
}

pub struct CartCost {
    /// The hold's own price.
    pub price: Money,
    /// See `Sale::exchange_cost`.
    pub cost: i64,
    pub tickets: u32,
}

/// Applies the old order's terms to that cost.
pub struct QuoteTradeIn {
    pub order: OrderId,
    pub places: Vec<u16>,
    pub cost: i64,
}

/// Finds a buyer's exchange in the new event.
#[derive(Clone, Copy)]
pub struct GetProgress {
    pub order: OrderId,
    pub hold: HoldId,
    pub partner: PartnerId,
}

stored!(GetOldTickets: order places partner);
stored!(OldTickets: places types basis currency email_changes contact holders);
stored!(GetCost: hold partner basis);
stored!(CartCost: price cost tickets);
stored!(QuoteTradeIn: order places cost);
stored!(CounterQuote: due credit refund at_counter kept);
stored!(GetProgress: order hold partner);

impl EventQuery for GetOldTickets {
    const NUMBER: u32 = 70;
    type Output = OldTickets;

    fn run(&self, sale: &Sale, _now_ms: u64) -> Result<OldTickets, Rejection> {
        sale.orders.check_paid(self.order, self.partner)?;
        let mut tickets = sale.tickets(self.order)?;
        tickets.retain(|it| self.places.is_empty() || self.places.contains(&it.number.place));
        let places = Vec::from_iter(tickets.iter().map(|it| it.number.place));
        let holders = tickets.iter().map(|it| sale.holder(it.number).cloned());
        Ok(OldTickets {
            types: Vec::from_iter(tickets.iter().map(|it| sale.ticket_class(it).kind.to_owned())),
            basis: sale.exchange_basis(self.order, &self.places)?,
            currency: sale.pricing().currency(),
            email_changes: sale.email_changes(self.order),
            contact: sale.contact(self.order).cloned(),
            holders: holders.chain(sale.answers_for_exchange(self.order, &places)).collect(),
            places,
        })
    }
}

impl EventQuery for GetCost {
    const NUMBER: u32 = 71;
    type Output = CartCost;

    fn run(&self, sale: &Sale, _now_ms: u64) -> Result<CartCost, Rejection> {
        let held = sale.seating.check_hold(self.hold, self.partner)?;
        let amount = sale.price_of_hold(self.hold).map_or(0, |it| it.price.total);
        Ok(CartCost {
            price: Money { currency: sale.pricing().currency(), amount },
            cost: sale.exchange_cost(self.hold, self.partner, &self.basis)?,
            tickets: sale.seating.tickets_in(&held.hold().seats),
        })
    }
}

impl EventQuery for QuoteTradeIn {
    const NUMBER: u32 = 72;
    type Output = CounterQuote;

    fn run(&self, sale: &Sale, now_ms: u64) -> Result<CounterQuote, Rejection> {
        sale.quote_trade_in(self.order, &self.places, self.cost, false, now_ms)
    }
}

impl EventQuery for GetProgress {
    const NUMBER: u32 = 73;
    type Output = Option<Progress>;

    fn run(&self, sale: &Sale, _now_ms: u64) -> Result<Option<Progress>, Rejection> {
        Ok(sale.commitments().exchange_progress(self.order, self.hold, self.partner))
    }
}
