//! The price of an order that loses some of its tickets.

use std::sync::Arc;

use super::given::amount;
use super::{NewPrice, Prices};
use crate::ids::{ChannelId, HoldId};
use crate::price::{Off, Price, Spot};
use crate::seating::{Buyer, SoldNumber};

/// The part of a rule that returned tickets had, and that nobody else may have because the rule does not reopen.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Forfeit {
    pub rule: String,
    pub tickets: u32,
    pub amount: i64,
    pub orders: u32,
}

stored!(Forfeit: rule tickets amount orders);

impl Prices {
    /// Works out what the tickets that stay cost under the order's own rules: see `List::price_rest`.
    pub(crate) fn rest(
        &self,
        price: &Price,
        (channel, buyer): (ChannelId, Buyer),
        stays: &[Option<u16>],
        add_ons: &[Spot],
    ) -> Option<Price> {
        let mut stock = Vec::new();
        self.count_stock(price.version, Some(buyer), &price.off, &mut stock);
        Some(
            self.list(price.version)?
                .list
                .price_remaining(price, stays, channel, &stock, add_ons),
        )
    }

    /// Gives an order the price of what has stayed.
    pub(crate) fn shrink(&mut self, sold: SoldNumber, mut rest: Price, buyer: Buyer) {
        self.settle_codes(&mut rest, self.of_order(sold).map(Arc::as_ref));
        let Some(kept) = self.of_orders.get_mut(sold) else {
            return;
        };
        let rest = Arc::new(Price {
            origin: kept.origin,
            ..rest
        });
        let before = core::mem::replace(kept, Arc::clone(&rest));
        self.count(&before, Some(buyer), false);
        self.count(&rest, Some(buyer), true);
        let Some(known) = self.list(rest.version).cloned() else {
            return;
        };
        for (rule, limits) in (0_u8..).zip(&known.list.limits) {
            let of = |price: &Price| -> Vec<Off> {
                price
                    .off
                    .iter()
                    .filter(|off| off.rule == rule)
                    .copied()
                    .collect()
            };
            let (had, has) = (of(&before), of(&rest));
            if !limits.reopens && !had.is_empty() {
                let mut given = self.given.iter().filter(|given| given.is_of(&limits.id));
                let is_counted =
                    !has.is_empty() || given.any(|given| given.is_shared_by(rest.origin));
                self.forfeit(Forfeit {
                    rule: limits.id.clone(),
                    tickets: had.len().saturating_sub(has.len()) as u32,
                    amount: amount(&had).saturating_sub(amount(&has)).max(0),
                    orders: (!is_counted).into(),
                });
            }
        }
    }

    /// Gives an order the origin of `heir`, the price that takes over its `leaving` tickets. Discounts that move there and
    /// do not reopen leave the order now, or they would be counted twice.
    pub(crate) fn share(
        &mut self,
        sold: SoldNumber,
        leaving: &[Option<u16>],
        heir: &Price,
        buyer: Buyer,
    ) {
        let Some((before, known)) = self.of_order(sold).cloned().zip(self.list(heir.version))
        else {
            return;
        };
        let mut after = Price {
            origin: heir.origin,
            ..Price::clone(&before)
        };
        after.off.retain(|off| {
            leaving
                .get(usize::from(off.ticket))
                .is_none_or(Option::is_none)
                || known
                    .list
                    .limits
                    .get(usize::from(off.rule))
                    .is_none_or(|limits| limits.reopens)
                || heir
                    .off
                    .binary_search_by_key(&off.rule, |off| off.rule)
                    .is_err()
        });
        self.count(&before, Some(buyer), false);
        self.count(&after, Some(buyer), true);
        if let Some(price) = self.of_orders.get_mut(sold) {
            *price = Arc::new(after);
        }
    }

    pub(crate) fn forfeit(&mut self, more: Forfeit) {
        self.given.iter_mut().for_each(|given| given.add(&more));
        match self
            .forfeits
            .iter_mut()
            .find(|known| known.rule == more.rule)
        {
            None => self.forfeits.push(more),
            Some(known) => {
                known.tickets = known.tickets.saturating_add(more.tickets);
                known.amount = known.amount.saturating_add(more.amount);
                known.orders = known.orders.saturating_add(more.orders);
            }
        }
    }

    pub(crate) fn forfeits(&self) -> Vec<Forfeit> {
        self.forfeits.clone()
    }

    /// Keeps a price that needs no check, because it has no discounts or only inherited ones.
    pub(crate) fn keep_plain(&mut self, price: Price, hold: HoldId, buyer: Buyer) {
        self.keep(NewPrice::new(price), hold, buyer);
    }
}
