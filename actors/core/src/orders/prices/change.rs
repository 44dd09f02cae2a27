//! Reprices a hold whose contents or delivery method change.

use std::sync::Arc;

use super::{NewPrice, PriceQuery, Prices};
use crate::ids::{ChannelId, HoldId};
use crate::price::{Basket, Price, PricingError, PurchaseOptions, Scratch};
use crate::rejection::Rejection;
use crate::seating::{Buyer, SoldNumber};

impl Prices {
    /// Reorders the tickets of the order `sold`, or else of the hold. See `Price::reorder`.
    pub fn reorder(&mut self, sold: Option<SoldNumber>, hold: HoldId, positions: &[u16]) {
        let price = match sold {
            Some(sold) => self.order_prices.get_mut(sold),
            None => self.hold_prices.get_mut(hold.0),
        };
        if let Some(price) = price {
            Arc::make_mut(price).reorder(positions);
        }
    }

    /// Prices a hold's new contents by the list, time and date of its `earlier` price, unless they cost less now.
    ///
    /// The current list decides what can be bought, so a withdrawn code is refused. A type that has gone off sale can
    /// stay in a hold, but the hold gets no more of it.
    #[cold]
    pub fn check_change(&self, query: &PriceQuery<'_>, earlier: &Price, date_ms: u64) -> Result<NewPrice, Rejection> {
        let Price { version, at_ms, .. } = *earlier;
        let list = &self.list(version).ok_or(Rejection::NoPrices)?.list;
        let mut stock = Vec::new();
        self.count_stock(version, Some(query.buyer), &[], &mut stock);
        let basket = Basket { now_ms: at_ms, date_ms, ..query.basket(&stock) };
        // `locked` is the price under the hold's original list and time, and `now` is what a new hold would cost.
        let locked = list.price_with_codes(&self.codes, query.allowances, &basket, &mut Scratch::default(), |_| {});
        let current = &self.list(self.version()).ok_or(Rejection::NoPrices)?.list;
        let count = |price: &Price, kind: u16| price.tickets.iter().filter(|it| it.kind == kind).count();
        let adds_only_types_on_sale = |price: &Price| {
            (0_u16..).zip(&list.types).all(|(kind, old)| {
                let mut types = current.types.iter();
                count(price, kind) <= count(earlier, kind)
                    || types.any(|it| it.id == old.id && current.is_on_sale(it, query.options, query.now_ms))
            })
        };
        Ok(NewPrice::new(match (locked, self.quote(query, |_| {})) {
            (Ok(locked), Ok(now)) if locked.total <= now.total => Price { version, ..locked },
            (Ok(locked), Err(PricingError::NotNow { .. })) if adds_only_types_on_sale(&locked) => {
                Price { version, ..locked }
            }
            (_, now) => now?,
        }))
    }

    /// Undoes `release`.
    pub fn undo_release(&mut self, hold: HoldId, price: Arc<Price>, buyer: Buyer) {
        self.add_usage(&price, Some(buyer));
        self.hold_prices.insert(hold.0, price);
    }

    pub fn clone_hold_price(&self, hold: HoldId) -> Option<NewPrice> {
        Some(NewPrice(Arc::clone(self.hold_price(hold)?)))
    }

    /// Adds or removes the fees for delivery by post, and checks the buyer's maximum.
    pub fn check_delivery(
        &self,
        NewPrice(price): NewPrice,
        channel: ChannelId,
        by_post: bool,
        options: Option<&PurchaseOptions>,
    ) -> Result<NewPrice, Rejection> {
        let stored = self.list(price.version).ok_or(Rejection::NoPrices)?;
        let mut price = Arc::unwrap_or_clone(price);
        price.set_by_post(by_post);
        stored.list.recompute_totals(&mut price, channel);
        let total_max = options.and_then(|it| it.total_max);
        if total_max.is_some_and(|max| price.total > max) {
            return Err(Rejection::PriceAboveMaximum { total: price.total.unsigned_abs() });
        }
        Ok(NewPrice::new(price))
    }

    /// Replaces a hold's price with one that has the same discounts and promo codes.
    pub fn set_delivery(&mut self, hold: HoldId, NewPrice(price): NewPrice) {
        if let Some(stored) = self.hold_prices.get_mut(hold.0) {
            *stored = price;
        }
    }
}
