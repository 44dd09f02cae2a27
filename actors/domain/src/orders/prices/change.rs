//! The price of a hold while `ChangeHold` is decided.

use std::sync::Arc;

use super::{NewPrice, Prices};
use crate::ids::{ChannelId, HoldId};
use crate::price::{Price, PurchaseOptions};
use crate::rejection::Rejection;
use crate::seating::Buyer;

impl Prices {
    /// Undoes `give_back`.
    pub(crate) fn put_back(&mut self, hold: HoldId, price: Arc<Price>, buyer: Buyer) {
        self.count(&price, Some(buyer), true);
        self.of_holds.insert(hold.0, price);
    }

    pub(crate) fn copy_of_hold(&self, hold: HoldId) -> Option<NewPrice> {
        Some(NewPrice(Price::clone(self.of_hold(hold)?)))
    }

    /// Adds or removes the fees for delivery by post, and checks the buyer's maximum.
    pub(crate) fn check_delivery(
        &self,
        NewPrice(mut price): NewPrice,
        channel: ChannelId,
        by_post: bool,
        wishes: Option<&PurchaseOptions>,
    ) -> Result<NewPrice, Rejection> {
        let known = self.list(price.version).ok_or(Rejection::NoPrices)?;
        price.set_by_post(by_post);
        known.list.add_up(&mut price, channel);
        if wishes
            .and_then(|wishes| wishes.total_max)
            .is_some_and(|most| price.total > most)
        {
            let total = price.total.unsigned_abs();
            return Err(Rejection::PriceAboveMaximum { total });
        }
        Ok(NewPrice(price))
    }

    /// Replaces a hold's price with one that has the same discounts and promo codes.
    pub(crate) fn set_delivery(&mut self, hold: HoldId, NewPrice(price): NewPrice) {
        if let Some(known) = self.of_holds.get_mut(hold.0) {
            *known = Arc::new(price);
        }
    }
}
