//! `PaySeason`: starts a provider payment for the full price of a season ticket, in its first event.
//!
//! The holds are not pinned (kept from expiring) until the money arrives and `RecordCharge` begins the purchase. Money
//! that arrives after the hold has ended is refunded.

use super::service::{SeatsResult, no_seats};
use crate::ids::{HoldId, OrderId, PartnerId, SaleId};
use crate::orders::{Deal, Money};
use crate::price::ShortString;
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::season::first_and_others;

impl Sale {
    /// `parts` are the events, this one first, each with the price of its hold.
    pub(super) fn pay_season(
        &mut self,
        partner: PartnerId,
        hold: HoldId,
        order: OrderId,
        parts: &[(SaleId, i64)],
        provider: ShortString,
    ) -> SeatsResult {
        let (events, prices): (Vec<SaleId>, Vec<i64>) = parts.iter().copied().unzip();
        first_and_others(&events)?;
        let held = self.check_season_hold(order, hold, partner)?;
        let new = self.orders.check_new(order)?;
        let local = self.orders.owed_for(hold).ok_or(Rejection::NoPrices)?;
        // No price may be negative, the total must be positive, and the first price must be that of this event's hold.
        let add = |sum: i64, price: &i64| sum.checked_add(*price).filter(|_| *price >= 0);
        let amount = (prices.iter().try_fold(0, add))
            .filter(|total| *total > 0 && prices.first() == Some(&local.amount))
            .ok_or(Rejection::SeasonPriceDiffers)?;
        self.orders.check_payment_capacity()?;
        let parts = parts.to_vec();
        let deal = Some(Box::new(Deal::AcrossEvents { parts }));
        // Reject a bank transfer, which would lock all the events for days.
        self.check_slow_payment((order, held.hold()), provider, deal.as_deref())?;

        self.changing = true;
        let (hold, money) = (held.hold(), Money { amount, ..local });
        self.orders.await_payment(new, hold, provider, money, deal, self.now_ms);
        self.flag_excess_attempts(order, partner, hold.buyer);
        no_seats()
    }
}
