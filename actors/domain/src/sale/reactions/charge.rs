//! Gives a provider's charge to the subject whose purchase it pays for: a hold, an exchange, a basket or a season
//! ticket.

use onsale_core::change::Change;
use onsale_core::digest::mix;
use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::orders::{ChargeDisposition, ChargeMatch, ChargeName, Deal, Money, Payment};
use onsale_core::outcome::{Done, SeatRuns};
use onsale_core::rejection::Rejection;
use onsale_core::seating::CheckedHold;

use crate::exchanges::make_deal::CheckedDeal;
use crate::money::ledger::{Account, Cause};
use crate::orders::season_part::Season;
use crate::sale::Sale;

enum Purchase {
    Hold(CheckedHold),
    /// The price difference of an exchange between events.
    ExchangeDifference,
    Deal(Box<CheckedDeal>),
    Basket(std::sync::Arc<crate::orders::basket_part::Basket>, CheckedHold),
    Season(CheckedHold, Box<Season>),
}

impl Sale {
    pub(crate) fn apply_charge(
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
        let charge_match = self.orders.classify_charge(order, name, money)?;
        let payment = self.payment(order).cloned();
        // Find the purchase that the charge pays for. `Err` says what happens to the money instead.
        let purchase = match (charge_match, &payment) {
            (ChargeMatch::Duplicate, _) => {
                self.checks_passed = true;
                self.orders.close_payment_unless_open(is_open, order, name.provider);
                return Ok(self.done_without_seats());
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
                Some(_) if self.commitments().awaits_difference(order) => Ok(Purchase::ExchangeDifference),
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
            // `ReopenTransfer` does not recover a deal's other events or its voucher.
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
        self.checks_passed = true;
        self.has_after_sale = true;
        let disposition = purchase.as_ref().map_or_else(|it| *it, |_| ChargeDisposition::Pays);
        self.digest = mix(self.digest, disposition as u64);
        let now = self.now_ms;
        let new_order =
            self.update_payment_and_draft(order, |orders| orders.record_charge(order, name, money, disposition, now));
        self.orders.close_payment_unless_open(is_open, order, name.provider);
        if let Some(payment) = payment.filter(|_| disposition == ChargeDisposition::Pays) {
            self.flag_late_payment(&payment);
        }
        let seats = match purchase {
            Ok(Purchase::Hold(held)) => {
                let done = self.sell(held, order, new_order, &name.reference, changes);
                self.apply_checkout(order);
                done.seats
            }
            Ok(Purchase::ExchangeDifference) => {
                self.park_payment(order, money.amount);
                self.send_exchange_request(order);
                SeatRuns::default()
            }
            Ok(Purchase::Deal(checked)) => self.execute_deal(*checked, order, new_order, &name.reference, changes),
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
                    && self.commitments().is_charged_without_order(order)
                    && self.extensions.purchases.parked(order).is_none()
                {
                    self.notify_payer(order, crate::orders::outbox::SlowPaymentStage::Failed);
                } else if disposition == ChargeDisposition::Owed {
                    self.notify_failed_exchange(order, money.amount);
                }
                SeatRuns::default()
            }
        };
        Ok(self.done(0, seats))
    }

    /// Tells the buyer of the old tickets if a refunded charge was for an exchange within this event.
    fn notify_failed_exchange(&mut self, order: OrderId, amount: i64) {
        // With an order, the exchange has succeeded, and this charge is a second one.
        let payment = self.payment(order).filter(|_| self.has(Feature::ChangedTickets) && self.order(order).is_none());
        if let Some(&(Deal::Exchange { old, .. } | Deal::Move { old, .. })) = payment.and_then(|it| it.deal.as_deref())
        {
            self.notify(old, crate::orders::outbox::OutboxTopic::ExchangeFailed { amount });
        }
    }
}
