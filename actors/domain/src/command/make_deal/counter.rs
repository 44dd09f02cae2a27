//! Checks the exchanges that staff make at a counter. It changes nothing.

use super::check::{Agreed, Given};
use crate::after_sale::EventStatus;
use crate::command::CounterExchange;
use crate::ids::{HoldId, OrderId};
use crate::outcome::SeatRuns;
use crate::price::{Paid, Price};
use crate::rejection::Rejection;
use crate::sale::{CounterQuote, Leaving, Sale, Way};

impl Sale {
    fn check_counter_given(
        &self,
        order: OrderId,
        places: &[u16],
        is_overridden: bool,
        now_ms: u64,
    ) -> Result<Leaving, Rejection> {
        let partner = self
            .orders
            .bill(order)
            .ok_or(Rejection::UnknownOrder)?
            .partner;
        if self.desk().fate == EventStatus::Cancelled {
            return Err(Rejection::EventCancelled);
        }
        if is_overridden {
            self.check_divisible(order)?;
            return self.check_overridden(order, places);
        }
        self.check_single(order, partner)?;
        self.check_given(order, places, partner, now_ms)
    }

    /// Returns the deal, its money, and the house seats that it takes.
    pub(in crate::command) fn check_counter_move(
        &self,
        ask: &CounterExchange,
        now_ms: u64,
    ) -> Result<(Agreed, CounterQuote, SeatRuns), Rejection> {
        let mut old =
            self.check_counter_given(ask.order, &ask.places, ask.is_overridden, now_ms)?;
        old.tickets.sort_by_cached_key(|ticket| {
            ask.places
                .iter()
                .position(|place| *place == ticket.number.place)
        });
        let owner = self.passing_hold(
            HoldId(ask.new_order.0),
            old.order.buyer,
            old.order.partner,
            old.order.channel,
        );
        if self.seating.hold(owner.id).is_some() {
            return Err(Rejection::HoldIdInUse);
        }
        self.orders.check_unawaited(owner.id)?;
        let places = self.check_exactly(&owner, &ask.seats)?;
        let house_seats = self
            .places_of(&places)
            .filter(|seat| ask.takes_house_seats && self.seating.is_house_seat(*seat));
        let house_seats = self.seating.runs_of(house_seats);
        let mut agreed = self.check_move(
            old,
            &ask.seats,
            owner,
            (Way::Checkout, &house_seats),
            now_ms,
        )?;
        let mut quote = CounterQuote::default();
        if let Given::Tickets { old, credit, .. } = &mut agreed.given {
            quote = self.counter_quote(old, credit.saturating_add(agreed.due));
            (*credit, agreed.due) = (quote.credit, quote.due);
        }
        Ok((agreed, quote, house_seats))
    }

    /// Checks tickets that are given for those of another event, which cost `total`.
    pub(in crate::command) fn check_trade_in(
        &self,
        (order, places): (OrderId, &[u16]),
        total: i64,
        is_overridden: bool,
        now_ms: u64,
    ) -> Result<Leaving, Rejection> {
        let mut old = self.check_counter_given(order, places, is_overridden, now_ms)?;
        // The new tickets go to the buyer.
        if old
            .tickets
            .iter()
            .filter_map(|ticket| self.stub(ticket.number))
            .any(|stub| stub.is_given)
        {
            return Err(Rejection::TicketGivenAway);
        }
        let fees = old.for_fees;
        self.limit_to_tiers(&mut old, (fees, total), now_ms);
        Ok(old)
    }

    /// Returns `new` at no cost if the old tickets were issued at no cost although their places have a price.
    pub(super) fn complimentary_again(&self, old: &Leaving, new: &Price) -> Option<Price> {
        let priced = self.listed_price_of_order(old.order.id)?;
        let has_price = old.tickets.iter().any(|ticket| {
            let listed = ticket
                .kind
                .and_then(|kind| priced.by.list.listed(self.category(ticket.place), kind));
            listed.is_some_and(|listed| listed > 0)
        });
        let is_free = priced.price.total == 0 && priced.price.off.is_empty();
        let known = self
            .price_list_of(new.version)
            .filter(|_| has_price && is_free)?;
        let tickets = new.tickets.iter().map(|paid| Paid::new(paid.kind, 0));
        Some(
            known
                .list
                .price_plainly(new.version, new.at_ms, tickets.collect()),
        )
    }
}
