//! `PaySeason`: starts a provider payment for the full price of a season ticket, in its first event.
//!
//! The holds are not pinned (kept from expiring) until the money arrives and `RecordCharge` begins the purchase. Money
//! that arrives after the hold has ended is refunded.

use onsale_core::ids::{HoldId, OrderId, PartnerId, SaleId};
use onsale_core::orders::{Deal, Money};
use onsale_core::price::ShortString;
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, success};
use crate::protocol::transaction::first_and_others;
use crate::sale::Sale;

impl Sale {
    /// `parts` are the events, this one first, each with the price of its hold.
    pub(crate) fn pay_season(
        &mut self,
        partner: PartnerId,
        hold: HoldId,
        order: OrderId,
        parts: &[(SaleId, i64)],
        provider: ShortString,
    ) -> CommandResult {
        let (events, prices): (Vec<SaleId>, Vec<i64>) = parts.iter().copied().unzip();
        first_and_others(&events)?;
        let held = self.check_season_hold(order, hold, partner)?;
        let new = self.orders.check_new(order)?;
        let local = self.orders.owed_for(hold).ok_or(Rejection::NoPrices)?;
        // No price may be negative, the total must be positive, and the first price must be that of this event's hold.
        let add = |sum: i64, price: &i64| sum.checked_add(*price).filter(|_| *price >= 0);
        let amount = prices
            .iter()
            .try_fold(0, add)
            .filter(|total| *total > 0 && prices.first() == Some(&local.amount))
            .ok_or(Rejection::SeasonPriceDiffers)?;
        self.orders.check_payment_capacity()?;
        let deal = Some(Box::new(Deal::AcrossEvents { parts: parts.to_vec() }));
        // Reject a bank transfer, which would lock all the events for days.
        self.check_slow_payment(order, held.hold(), provider, deal.as_deref())?;

        self.checks_passed = true;
        let (hold, money) = (held.hold(), Money { amount, ..local });
        self.orders.await_payment(new, hold, provider, money, deal, self.now_ms);
        self.flag_excess_attempts(order, partner, hold.buyer);
        success()
    }
}
