//! `RecordCharge`: a payment provider has taken money. It pays for the order whose hold waits for it. If the hold has
//! ended and the payment is still open, the order gets the same places when they can still be had. All other money goes
//! back, or waits for somebody to look at it. Told again, it changes nothing.

use super::make_deal::Agreed;
use crate::change::Change;
use crate::digest::mix;
use crate::features::Feature;
use crate::ids::OrderId;
use crate::ledger::{Account, Cause};
use crate::orders::{ChargeDisposition, ChargeName, Deal, Lapsed, Money, Payment, Verdict};
use crate::outcome::{Done, SeatRuns};
use crate::rejection::Rejection;
use crate::sale::{Sale, Way};
use crate::season::Season;
use crate::seating::Earmark;

/// The thing that money pays for.
enum Bought {
    Hold(Earmark),
    Deal(Box<Agreed>),
    Season(Earmark, Box<Season>),
}

impl Sale {
    pub(crate) fn record_charge(
        &mut self,
        order: OrderId,
        (name, money): (&ChargeName, Money),
        is_open: bool,
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        let payment = self.payment(order);
        let was_processing = payment.is_some_and(Payment::is_processing);
        let transfer = payment.filter(|it| it.transfer().is_some() && it.provider == name.provider);
        let done = match transfer.cloned() {
            Some(payment) => self.record_booking(&payment, (name, money), changes),
            None => self.take_charge(order, (name, money), is_open, changes),
        }?;
        self.after_report(order, was_processing, changes);
        Ok(self.done(0, done.seats))
    }

    pub(super) fn take_charge(
        &mut self,
        order: OrderId,
        (name, money): (&ChargeName, Money),
        is_open: bool,
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        // A node may still offer the sandbox for a moment after the sale has left test mode.
        if self.has(Feature::LeavingTestMode)
            && name.provider.is(Payment::TEST_PROVIDER)
            && !self.rules().test_mode
        {
            return Err(Rejection::OnlyInTestMode);
        }
        let verdict = self.orders.judge(order, name, money)?;
        let payment = self.payment(order).cloned();
        let bought = match (verdict, &payment) {
            (Verdict::Known, _) => {
                self.changing = true;
                self.orders.close_unless(is_open, order, name.provider);
                return Ok(self.done(0, SeatRuns::default()));
            }
            (Verdict::Pays, Some(payment)) => match payment.deal.as_deref() {
                None => {
                    let held = self.seating.check_hold(payment.hold, payment.partner)?;
                    match self.check_checkout(held.hold()) {
                        // The cancellation refunds this order like all others.
                        Ok(()) | Err(Rejection::EventCancelled) => Ok(Bought::Hold(held)),
                        Err(_) => Err(ChargeDisposition::Owed),
                    }
                }
                Some(Deal::Season { parts }) => {
                    let begun = self.check_paid_season(payment, parts, &name.reference);
                    let bought = |(held, season)| Bought::Season(held, Box::new(season));
                    begun.map(bought).ok_or(ChargeDisposition::Owed)
                }
                Some(deal) => {
                    let agreed = self.check_paid_deal(payment, deal);
                    agreed
                        .map(Box::new)
                        .map(Bought::Deal)
                        .ok_or(ChargeDisposition::Owed)
                }
            },
            // The partner has been told that the payment is over, and may have sold the buyer other tickets.
            (Verdict::Late(_), Some(payment))
                if self.has(Feature::LateMoneyIsRefunded) && !payment.is_open =>
            {
                Err(ChargeDisposition::Owed)
            }
            (Verdict::Late(lapsed), Some(payment)) => {
                let again = self.hold_again(payment, &lapsed, changes);
                again.map(Bought::Hold).ok_or(ChargeDisposition::Owed)
            }
            (Verdict::Kept(lot), _) => Err(lot),
            (Verdict::Pays | Verdict::Late(_), None) => Err(ChargeDisposition::Unmatched),
        };

        self.changing = true;
        self.is_served = true;
        let lot = bought
            .as_ref()
            .map_or_else(|lot| *lot, |_| ChargeDisposition::Pays);
        self.digest = mix(self.digest, lot as u64);
        let now = (self.now_ms, self.hash_seed);
        let new = self.with_cash(order, |orders| {
            orders.record_charge(order, name, (money, lot), now)
        });
        self.orders.close_unless(is_open, order, name.provider);
        if let Some(payment) = payment.filter(|_| lot == ChargeDisposition::Pays) {
            self.watch_paid(&payment);
        }
        let seats = match bought {
            Ok(Bought::Hold(held)) => {
                let done = self.sell(held, (order, new), &name.reference, changes);
                self.apply_checkout(order);
                done.seats
            }
            Ok(Bought::Deal(agreed)) => {
                self.close_deal(*agreed, (order, new), &name.reference, changes)
            }
            Ok(Bought::Season(held, season)) => {
                self.draft(Account::Seasons, money.amount.saturating_neg());
                self.post(Cause::Sale, order);
                self.pin_hold(held, order, *season, changes)
            }
            Err(_) => {
                self.post(Cause::Stray, order);
                SeatRuns::default()
            }
        };
        Ok(self.done(0, seats))
    }

    /// Holds the places of a hold that has ended once more, if the sale is open, they are free, and limits, discounts and
    /// the buyer's pass still allow it.
    pub(super) fn hold_again(
        &mut self,
        payment: &Payment,
        lapsed: &Lapsed,
        changes: &mut Vec<Change>,
    ) -> Option<Earmark> {
        let on_sale = self.check_places_on_sale(Way::Purchase, &lapsed.seats, Some(&lapsed.price));
        if on_sale.is_err() || self.seating.hold(payment.hold).is_some() {
            return None;
        }
        let (buyer, partner, channel) = (payment.buyer, payment.partner, payment.channel);
        let owner = self.seating.buyer(partner, buyer);
        let price = self.orders.prices()?.check_again(&lapsed.price, owner)?;
        self.check_sellable(&lapsed.seats, &[], channel).ok()?;
        // The inventory may have changed while nothing was held.
        if self.seating.tickets_in(&lapsed.seats) as usize != lapsed.price.tickets.len() {
            return None;
        }
        let weight = self.seating.weigh(&lapsed.seats);
        let count = weight.tickets;
        let limits = self.seating.check_limits(partner, buyer, channel, weight);
        limits.ok()?;
        let hold = self.passing_hold(payment.hold, buyer, partner, channel);
        let exactly = self.exactly(&lapsed.seats);
        self.check_pass(&exactly.ask(&hold), partner, count).ok()?;
        let held = self.hold_exactly(hold, &lapsed.seats, None, changes).ok()?;

        if let Some(prices) = self.orders.prices_mut() {
            prices.keep_again(price, payment.hold, owner);
        }
        self.spend_pass(buyer, partner, None, count);
        Some(held)
    }
}
