//! Refunds what buyers have paid too much when a move gives them a cheaper category. The tickets stay valid.

use std::collections::BTreeMap;

use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::price::{prorate, sum};

use super::Party;
use crate::money::ledger::Cause;
use crate::sale::Sale;
use crate::sale::after_sale::ReversalReason;

impl Sale {
    /// Returns what an order is owed for its new places, by its own price list, and records that in `refunded_to`. A
    /// discounted ticket gets the same proportion of what it cost. The prices must still be in their old order.
    pub(super) fn price_difference(
        &self,
        party: &Party,
        refunded_to: &mut BTreeMap<u16, i64>,
    ) -> Option<(OrderId, i64)> {
        let order = party.order.filter(|_| self.has(Feature::CheaperPlaces))?;
        let priced = self.listed_price_of_order(order)?;
        let (list, price) = (&priced.price_list.list, &*priced.price);
        let differences = party.tickets.iter().zip(&price.tickets).filter_map(|(ticket, paid)| {
            let to = ticket.to.filter(|to| *to != ticket.from)?;
            let bought = list.list_price(ticket.category, paid.kind)?;
            let before = refunded_to.get(&ticket.number).copied().unwrap_or(bought);
            let after = list.list_price(self.category(to), paid.kind).filter(|after| *after < before)?;
            refunded_to.insert(ticket.number, after);
            Some(prorate(paid.price, before.saturating_sub(after), bought))
        });
        let difference = Some(sum(differences)).filter(|amount| *amount > 0)?;
        // Add the tax, if the prices exclude it.
        let gross = list.gross(&list.prices_with_tax_rates(price));
        let amount = prorate(difference, gross, sum(price.tickets.iter().map(|it| it.price)));
        Some((order, self.round_down_to_step(order, amount)))
    }

    pub(super) fn refund_difference(&mut self, order: OrderId, amount: i64) {
        let mut reversal = self.begin_reversal(order, ReversalReason::Goodwill);
        reversal.repay_as_goodwill(amount);
        self.reverse(reversal);
        self.post(Cause::Return, order);
    }
}
