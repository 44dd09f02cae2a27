//! Validates the exchanges that staff make at a counter.
//!
//! *House seats* are blocked for the venue's own use.

use std::sync::Arc;

use onsale_core::ids::{HoldId, OrderId};
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::{Price, PricedTicket};
use onsale_core::rejection::Rejection;
use onsale_core::stored;

use super::CheckedDeal;
use super::check::{Redemption, sort_as_requested};
use crate::event::on_sale::SaleAction;
use crate::exchanges::CounterQuote;
use crate::orders::till::Tender;
use crate::orders::vault::Envelope;
use crate::returns::removal::Removal;
use crate::sale::Sale;
use crate::sale::parts::OrderTerms;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CounterExchange {
    pub order: OrderId,
    /// Empty for all tickets.
    pub places: Vec<u16>,
    pub new_order: OrderId,
    pub seats: Vec<SeatRun>,
    pub takes_house_seats: bool,
    /// A manager waives the policy's deadline and fee.
    pub is_overridden: bool,
    /// The price difference that the clerk expects. See `CounterQuote::check`.
    pub difference: Option<i64>,
    pub payment: PaymentReference,
    pub note: Option<Arc<Envelope>>,
    pub tender: Tender,
}

stored!(CounterExchange: order places new_order seats takes_house_seats is_overridden difference payment note tender);

impl Sale {
    fn check_counter_tickets(
        &self,
        order: OrderId,
        places: &[u16],
        is_overridden: bool,
        now_ms: u64,
    ) -> Result<Removal, Rejection> {
        let partner = self.orders.get(order).ok_or(Rejection::UnknownOrder)?.partner;
        self.after_sale.header.check_not_cancelled()?;
        if is_overridden {
            self.order_book().check_can_derive_order(order)?;
            return self.check_overridden(order, places);
        }
        self.check_standalone(order, partner)?;
        self.check_old_tickets(order, places, partner, now_ms)
    }

    /// Validates an exchange within this event. Returns the deal, its quote, and the house seats that it takes.
    pub(crate) fn check_counter_move(
        &self,
        cmd: &CounterExchange,
        now_ms: u64,
    ) -> Result<(CheckedDeal, CounterQuote, SeatRuns), Rejection> {
        let mut old = self.check_counter_tickets(cmd.order, &cmd.places, cmd.is_overridden, now_ms)?;
        sort_as_requested(&mut old.tickets, &cmd.places);
        // The new seats are checked as if the old order's buyer held them.
        let new_hold =
            self.transient_hold(HoldId(cmd.new_order.0), old.order.buyer, old.order.partner, old.order.channel);
        self.seats().check_new_hold_id(new_hold.id)?;
        self.orders.check_no_open_payment(new_hold.id)?;
        let places = self.seats().check_exact_seats(&new_hold, &cmd.seats)?;
        let house_seats =
            self.places_of(&places).filter(|seat| cmd.takes_house_seats && self.seating.is_house_seat(*seat));
        let house_seats = self.seating.runs_of(house_seats);
        let mut checked = self.check_move(old, &cmd.seats, new_hold, SaleAction::Checkout, &house_seats, now_ms)?;
        // Split the new total (credit plus amount due) again, by the counter's rules.
        let mut quote = CounterQuote::default();
        if let Redemption::Tickets { old, credit, .. } = &mut checked.trade {
            quote = self.counter_quote(old, credit.saturating_add(checked.due));
            (*credit, checked.due) = (quote.credit, quote.due);
        }
        Ok((checked, quote, house_seats))
    }

    /// Validates tickets that are traded in for tickets of another event, which cost `total`.
    pub(crate) fn check_trade_in(
        &self,
        order: OrderId,
        places: &[u16],
        total: i64,
        is_overridden: bool,
        now_ms: u64,
    ) -> Result<Removal, Rejection> {
        let mut old = self.check_counter_tickets(order, places, is_overridden, now_ms)?;
        // The new tickets go to the buyer, so tickets that were given away cannot be traded in.
        if old.tickets.iter().any(|ticket| self.is_given_away(ticket.number)) {
            return Err(Rejection::TicketGivenAway);
        }
        self.ticket_book().check_party_after(&old, None)?;
        let fees = old.fee_refund;
        self.limit_to_tiers(&mut old, fees, total, now_ms);
        Ok(old)
    }
}

impl OrderTerms<'_> {
    /// Returns a zero-cost version of `new` if the old tickets were complimentary: free although they have a list
    /// price.
    pub(super) fn keep_complimentary(self, old: &Removal, new: &Price) -> Option<Price> {
        let priced = self.book.pricing().listed_price_of_order(old.order.id)?;
        let old_list = &priced.price_list.list;
        let has_price = old.tickets.iter().any(|ticket| {
            let category = self.catalogue().category_at(self.book.bought_place(ticket), priced.price.at_ms);
            let list_price = |kind| old_list.list_price(category, kind);
            let listed = ticket.kind.and_then(list_price);
            listed.is_some_and(|listed| listed > 0)
        });
        // A ticket that discounts made free is not complimentary.
        let is_free = priced.price.total == 0 && priced.price.discounts.is_empty();
        let prices = self.book.pricing().price_list_of(new.version);
        let list = &prices.filter(|_| has_price && is_free)?.list;
        let tickets = new.tickets.iter().map(|it| PricedTicket::new(it.kind, 0));
        Some(list.price_without_fees(new.version, new.at_ms, tickets.collect()))
    }
}
