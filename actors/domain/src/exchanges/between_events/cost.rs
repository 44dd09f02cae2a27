//! Prices an exchange between dates as part of the old purchase, regardless of who holds the cart.
//!
//! The old event describes its tickets in a [`Basis`]. The new event applies the booking fees of that purchase's
//! channel, and deducts goodwill refunds and the discounts of shared codes. A code's use keeps counting in the old
//! event, so it is neither needed nor available a second time.

use std::collections::BTreeMap;

use onsale_core::ids::{ChannelId, HoldId, OrderId, PartnerId};
use onsale_core::price::{Price, sum};
use onsale_core::promo_codes::Target;
use onsale_core::rejection::Rejection;
use onsale_core::stored;

use crate::returns::removal::Repricing;
use crate::sale::Sale;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Basis {
    pub channel: ChannelId,
    /// The money that pays for them.
    pub worth: i64,
    pub goodwill: i64,
    /// The discount of each shared code.
    pub discounts: Vec<(Target, i64)>,
    pub waives_fees: bool,
    pub waives_order_fee: bool,
}

stored!(Basis: channel worth goodwill discounts waives_fees waives_order_fee);

#[derive(Default)]
pub(super) struct Cost {
    /// The price of the new order.
    pub price: Option<Price>,
    pub payable: i64,
    pub has_old_discount: bool,
}

impl Sale {
    pub fn exchange_basis(&self, order: OrderId, places: &[u16]) -> Result<Basis, Rejection> {
        let old = self.check_removal(order, places, Repricing::Keep)?;
        let price = self.price_of_returned(&old).unwrap_or_default().price;
        let mut discounts = self.shared_discounts(&price);
        discounts.retain(|(_, amount)| *amount > 0);
        Ok(Basis {
            channel: old.order.channel,
            worth: old.worth,
            goodwill: self.order_book().goodwill_share(&old, price.total),
            discounts,
            waives_fees: price.tickets.iter().any(|it| it.marks.waives_fees),
            waives_order_fee: price.tickets.iter().any(|it| it.marks.waives_order_fee),
        })
    }

    /// Returns the amount that has to fund a cart which replaces the tickets of `basis`.
    pub fn exchange_cost(&self, hold: HoldId, partner: PartnerId, basis: &Basis) -> Result<i64, Rejection> {
        let _own = self.seating.check_hold(hold, partner)?;
        Ok(self.cost_of_cart(hold, basis).payable)
    }

    pub(super) fn cost_of_cart(&self, hold: HoldId, basis: &Basis) -> Cost {
        let Some(priced) = self.price_of_hold(hold) else {
            return Cost::default();
        };
        let (list, mut price) = (&priced.price_list.list, Price::clone(&priced.price));
        // Complimentary tickets have no fees.
        if price.total > 0 {
            for ticket in &mut price.tickets {
                ticket.marks.waives_fees |= basis.waives_fees;
                ticket.marks.waives_order_fee |= basis.waives_order_fee;
            }
            list.recompute_totals(&mut price, basis.channel);
        }
        let payable = price.total.saturating_sub(basis.goodwill).max(0);
        let granted = self.shared_discounts(&price);
        let missing = basis.discounts.iter().filter_map(|(target, amount)| {
            let (_, granted) = granted.iter().find(|(other, _)| other == target)?;
            Some(amount.saturating_sub(*granted).max(0))
        });
        // A discount lowers what is left to pay, but is never paid out.
        let discount = sum(missing).min(payable.saturating_sub(basis.worth)).max(0);
        Cost { price: Some(price), payable: payable.saturating_sub(discount), has_old_discount: discount > 0 }
    }

    /// Returns the shared rules that need a code, each with what it takes off a price, including tax.
    fn shared_discounts(&self, price: &Price) -> Vec<(Target, i64)> {
        let Some(stored) = self.price_list_of(price.version) else {
            return Vec::new();
        };
        let list = &stored.list;
        let gross = |price: &Price| list.gross(&list.prices_with_tax_rates(price));
        let discounts = self.shared_offers().filter_map(|(_, _, terms)| {
            let target = &terms.target;
            let rule = target.audience_in(list).and(target.rule_in(list))?;
            let mut full = price.clone();
            for discount in price.discounts.iter().filter(|it| it.rule == rule) {
                let ticket = full.tickets.get_mut(usize::from(discount.ticket))?;
                ticket.price = ticket.price.saturating_add(discount.amount);
            }
            Some((target.clone(), gross(&full).saturating_sub(gross(price))))
        });
        // Several offers can have the same rule.
        Vec::from_iter(BTreeMap::from_iter(discounts))
    }
}
