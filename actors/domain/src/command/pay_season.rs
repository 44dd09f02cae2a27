//! `PaySeason`: the first event of a season ticket waits for its whole price from a payment provider.
//!
//! Nothing is pinned before the money is there: `RecordCharge` then begins the purchase. Money that comes after the hold has
//! ended goes back.

use super::service::{Served, served};
use crate::ids::{HoldId, OrderId, PartnerId, SaleId};
use crate::orders::{Deal, Money};
use crate::price::Word;
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::season::first_and_others;

impl Sale {
    /// `parts` are the events, this one first, each with the price of its hold.
    pub(super) fn pay_season(
        &mut self,
        partner: PartnerId,
        (hold, order): (HoldId, OrderId),
        parts: &[(SaleId, i64)],
        provider: Word,
    ) -> Served {
        let (events, prices): (Vec<SaleId>, Vec<i64>) = parts.iter().copied().unzip();
        first_and_others(&events)?;
        let held = self.check_season_hold(order, hold, partner)?;
        let new = self.orders.check_new(order)?;
        let own = self.orders.owed_for(hold).ok_or(Rejection::NoPrices)?;
        let add = |sum: i64, price: &i64| sum.checked_add(*price).filter(|_| *price >= 0);
        let amount = (prices.iter().try_fold(0, add))
            .filter(|total| *total > 0 && prices.first() == Some(&own.amount))
            .ok_or(Rejection::SeasonPriceDiffers)?;
        self.orders.check_payments()?;
        let parts = parts.to_vec();
        let deal = Some(Box::new(Deal::Season { parts }));
        self.check_slow((order, held.hold()), provider, deal.as_deref())?;

        self.changing = true;
        let asked = (provider, Money { amount, ..own }, deal);
        let (hold, now) = (held.hold(), (self.now_ms, self.hash_seed));
        self.orders.await_payment(new, hold, asked, now);
        self.watch_try(order, partner, hold.buyer);
        served()
    }
}
