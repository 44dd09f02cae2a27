//! `RecordCharge`: records money that a payment provider has collected. It is idempotent.
//!
//! The charge pays for the order whose hold awaits it. If the hold has ended but the payment is still open, the order
//! gets the same places if they are still available. Any other money is refunded, or left unmatched for staff to
//! review.
//!
//! `is_open` says whether the provider may still collect more for this payment. `Cause::Stray` marks ledger postings of
//! money that pays for no order. A *deal* is an exchange, a resale, a voucher payment or a season ticket.

use super::make_deal::CheckedDeal;
use crate::change::Change;
use crate::digest::mix;
use crate::features::Feature;
use crate::hold::Hold;
use crate::ids::OrderId;
use crate::ledger::{Account, Cause};
use crate::orders::{ChargeDisposition, ChargeMatch, ChargeName, Deal, ExpiredHold, Money, Payment};
use crate::outcome::{Done, SeatRuns};
use crate::rejection::Rejection;
use crate::sale::{Sale, SaleAction};
use crate::season::Season;
use crate::seating::CheckedHold;

/// The purchase that a charge pays for.
enum Purchase {
    Hold(CheckedHold),
    /// The difference of an exchange between dates.
    Difference,
    Deal(Box<CheckedDeal>),
    Basket(std::sync::Arc<crate::basket::Basket>, CheckedHold),
    Season(CheckedHold, Box<Season>),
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
        // A bank transfer may arrive in several parts, which are added up first.
        if let Some(transfer) = payment.filter(|it| it.is_transfer_at(name.provider)).cloned() {
            return self.record_booking(&transfer, (name, money), None, changes);
        }
        let was_processing = payment.is_some_and(Payment::is_processing);
        let done = self.apply_charge(order, name, money, is_open, changes)?;
        self.update_slow_payment_wait(order, was_processing, changes);
        Ok(self.done(0, done.seats))
    }

    pub(super) fn apply_charge(
        &mut self,
        order: OrderId,
        name: &ChargeName,
        money: Money,
        is_open: bool,
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        // A node may still offer the sandbox for a moment after the sale has left test mode.
        if self.has(Feature::LeavingTestMode) && name.provider.is(Payment::TEST_PROVIDER) && !self.rules().test_mode {
            return Err(Rejection::OnlyInTestMode);
        }
        let verdict = self.orders.classify_charge(order, name, money)?;
        let payment = self.payment(order).cloned();
        // Find the purchase that the charge pays for. `Err` says what happens to the money instead.
        let purchase = match (verdict, &payment) {
            (ChargeMatch::Duplicate, _) => {
                self.changing = true;
                self.orders.close_payment_unless_open(is_open, order, name.provider);
                return Ok(self.done(0, SeatRuns::default()));
            }
            (ChargeMatch::Pays, Some(payment)) => match payment.deal.as_deref() {
                None => {
                    let held = self.seating.check_hold(payment.hold, payment.partner)?;
                    match self.check_checkout(held.hold()) {
                        // Create the order even if the event is cancelled, because the cancellation then refunds it
                        // like all others.
                        Ok(()) | Err(Rejection::EventCancelled) => Ok(Purchase::Hold(held)),
                        Err(_) => Err(ChargeDisposition::Owed),
                    }
                }
                Some(Deal::AcrossEvents { .. } | Deal::DateExchange) if self.basket(order).is_some() => {
                    let checked = self.check_paid_basket(order);
                    let wrap = |(basket, held)| Purchase::Basket(basket, held);
                    checked.map(wrap).ok_or(ChargeDisposition::Owed)
                }
                Some(_) if self.awaits_difference(order) => Ok(Purchase::Difference),
                Some(Deal::DateExchange) => Err(ChargeDisposition::Owed),
                Some(Deal::AcrossEvents { parts }) => {
                    let checked = self.check_paid_season(payment, parts, &name.reference);
                    let wrap = |(held, season)| Purchase::Season(held, Box::new(season));
                    checked.map(wrap).ok_or(ChargeDisposition::Owed)
                }
                Some(deal) => {
                    let checked = self.check_paid_deal(payment, deal).map(Box::new);
                    checked.map(Purchase::Deal).ok_or(ChargeDisposition::Owed)
                }
            },
            // The partner has seen the payment end, and may have sold the buyer other tickets.
            // A bank transfer comes this far only if it was booked in time.
            (ChargeMatch::Late(_), Some(payment))
                if self.has(Feature::LateMoneyIsRefunded)
                    && !payment.is_open
                    && !payment.is_transfer_at(name.provider) =>
            {
                Err(ChargeDisposition::Owed)
            }
            // `ReopenTransfer` has not got the other events or the voucher back.
            (ChargeMatch::Late(_), Some(payment)) if payment.deal.is_some() => Err(ChargeDisposition::Owed),
            (ChargeMatch::Late(expired), Some(payment)) => {
                self.await_shared(payment.hold, &expired.price)?;
                let held = self.restore_hold(payment, &expired, changes);
                held.map(Purchase::Hold).ok_or(ChargeDisposition::Owed)
            }
            (ChargeMatch::Unused(disposition), _) => Err(disposition),
            (ChargeMatch::Pays | ChargeMatch::Late(_), None) => Err(ChargeDisposition::Unmatched),
        };

        // Store the charge and draft its ledger entries. Then complete the purchase, which posts them.
        self.changing = true;
        self.has_after_sale = true;
        let disposition = purchase.as_ref().map_or_else(|it| *it, |_| ChargeDisposition::Pays);
        self.digest = mix(self.digest, disposition as u64);
        let now = self.now_ms;
        let new =
            self.update_payment_and_draft(order, |orders| orders.record_charge(order, name, (money, disposition), now));
        self.orders.close_payment_unless_open(is_open, order, name.provider);
        if let Some(payment) = payment.filter(|_| disposition == ChargeDisposition::Pays) {
            self.flag_late_payment(&payment);
        }
        let seats = match purchase {
            Ok(Purchase::Hold(held)) => {
                let done = self.sell(held, (order, new), &name.reference, changes);
                self.apply_checkout(order);
                done.seats
            }
            Ok(Purchase::Difference) => {
                self.park_payment(order, money.amount);
                self.send_exchange_request(order);
                SeatRuns::default()
            }
            Ok(Purchase::Deal(checked)) => self.execute_deal(*checked, (order, new), &name.reference, changes),
            Ok(Purchase::Basket(basket, held)) => {
                self.park_payment(order, money.amount);
                self.begin_basket(basket, held, Some(name.clone()), changes);
                SeatRuns::default()
            }
            Ok(Purchase::Season(held, season)) => {
                self.draft(Account::Clearing, money.amount.saturating_neg());
                self.post(Cause::Sale, order);
                self.pin_hold(held, order, *season, changes)
            }
            Err(_) => {
                self.post(Cause::Stray, order);
                if disposition == ChargeDisposition::Owed
                    && self.is_charged_without_order(order)
                    && self.parked(order).is_none()
                {
                    self.notify_payer(order, crate::after_sale::SlowPaymentStage::Failed);
                }
                SeatRuns::default()
            }
        };
        Ok(self.done(0, seats))
    }

    /// Recreates an ended hold, if the sale is open, its places are available, and limits, discounts and the buyer's
    /// waiting-room pass still allow it.
    pub(super) fn restore_hold(
        &mut self,
        payment: &Payment,
        expired: &ExpiredHold,
        changes: &mut Vec<Change>,
    ) -> Option<CheckedHold> {
        let hold = self.transient_hold(payment.hold, payment.buyer, payment.partner, payment.channel);
        self.restore_as(&hold, expired, changes)
    }

    /// Works like `restore_hold`. `hold` has the ID and the owner.
    pub(crate) fn restore_as(
        &mut self,
        hold: &Hold,
        expired: &ExpiredHold,
        changes: &mut Vec<Change>,
    ) -> Option<CheckedHold> {
        let on_sale = self.check_places_on_sale(SaleAction::Purchase, &expired.seats, Some(&expired.price));
        if on_sale.is_err() || self.seating.hold(hold.id).is_some() {
            return None;
        }
        let (buyer, partner, channel) = (hold.buyer, hold.partner, hold.channel);
        let owner = self.seating.buyer(partner, buyer);
        let price = self.orders.prices()?.check_late(&expired.price, owner)?;
        self.check_member_price(hold.id, price.get()).ok()?;
        self.reserve_shared(hold.id, price.get()).ok()?;
        self.check_sellable(&expired.seats, &[], channel).ok()?;
        // The inventory may have changed while nothing was held.
        if self.seating.tickets_in(&expired.seats) as usize != expired.price.tickets.len() {
            return None;
        }
        let usage = self.seating.limit_usage(&expired.seats);
        let count = usage.tickets;
        let limits = self.seating.check_limits(partner, buyer, channel, usage);
        limits.ok()?;
        let exact = self.exact_seats(&expired.seats);
        self.check_pass(&exact.to_request(hold), (partner, channel), count).ok()?;
        let held = self.hold_exact_seats(hold.clone(), &expired.seats, None, changes).ok()?;

        if let Some(prices) = self.orders.prices_mut() {
            prices.reserve_late(price, hold.id, owner);
        }
        self.spend_pass(buyer, partner, None, count);
        Some(held)
    }
}
