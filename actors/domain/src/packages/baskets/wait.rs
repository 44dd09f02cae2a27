//! Keeps the holds of a basket's other events for as long as the first event waits for the money.
//!
//! A hold that waits for a bank transfer is locked, and ends with that transfer. It keeps a deadline of its own, in case
//! the first event loses its data.

use std::sync::Arc;

use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::hold::Hold;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::orders::{Payment, Stage, WaitStage};
use onsale_core::price::ShortString;
use onsale_core::rejection::Rejection;
use onsale_core::seating::CheckedHold;
use onsale_core::stored;

use crate::command::Message;
use crate::orders::basket_part::{Basket, BasketPart};
use crate::orders::outbox::SlowPaymentStage;
use crate::packages::baskets::Baskets;
use crate::sale::Sale;
use crate::sale::parts::Seats;

/// The other holds outlast the first by this time, so that money which arrives at the last moment still finds them.
pub(super) const MARGIN_MS: u64 = 60_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BasketUpdate {
    /// The buyer can pay on a provider's page until this time.
    Paying { until_ms: u64 },
    /// A bank transfer is awaited until this time.
    Awaited { until_ms: u64 },
    /// The sender no longer keeps its seats for the transfer, so the receiver releases its own.
    Ended,
    /// The buyer wants to pay in another way, so the receiver keeps its seats for a checkout.
    Abandoned,
    /// Like `Ended`, but a statement may still show that the transfer was booked in time.
    Expired,
}

stored!(BasketUpdate: 1 Paying { until_ms }, 2 Awaited { until_ms }, 3 Ended, 4 Abandoned, 5 Expired);

impl Sale {
    /// Tells the other events how long to keep their holds, if this is the unpaid payment of a basket.
    pub(crate) fn announce_basket_payment(&mut self, order: OrderId) {
        let Some((basket, payment)) = self.coordinated_basket(order).zip(self.payment(order)) else { return };
        let until_ms = self.hold(payment.hold).map_or(0, |it| it.deadline_ms);
        let update = match (payment.stage, payment.transfer()) {
            (Stage::Awaiting, None) => BasketUpdate::Paying { until_ms },
            (Stage::Awaiting, Some(_)) => BasketUpdate::Awaited { until_ms },
            (Stage::Over, Some(_)) if payment.awaits_statement(self.now_ms) => BasketUpdate::Expired,
            (Stage::Over, Some(_)) if matches!(payment.wait(), WaitStage::Ended { .. }) => {
                let has_hold = until_ms > 0 && self.has(Feature::AbandonedTransfers);
                if has_hold { BasketUpdate::Abandoned } else { BasketUpdate::Ended }
            }
            _ => return,
        };
        let basket = Arc::clone(basket);
        for part in basket.others() {
            self.send_basket_update(part.event, &basket, update);
        }
    }

    pub(crate) fn restate_baskets(&mut self) {
        let orders = self.extensions.baskets.records.keys().copied();
        let is_transfer = |order: &OrderId| self.payment(*order).is_some_and(|it| it.transfer().is_some());
        for order in Vec::from_iter(orders.filter(is_transfer)) {
            self.announce_basket_payment(order);
        }
    }

    /// Has the first event of each waiting hold end its basket, because this event can no longer sell its part.
    pub(crate) fn withdraw_from_baskets(&mut self) {
        for (order, _) in Vec::from_iter(self.awaited_basket_parts()) {
            if self.is_event_cancelled() {
                self.notify_payer(order, SlowPaymentStage::Cancelled);
            }
            self.withdraw_from_basket(order);
        }
    }

    /// Ends the whole basket if this event's part waits for its transfer.
    pub(crate) fn withdraw_from_basket(&mut self, order: OrderId) {
        let record = self
            .commitments()
            .basket_record(order)
            .filter(|it| self.commitments().awaited_basket(it.own.hold).is_some());
        if let Some(basket) = record.map(|it| Arc::clone(&it.basket)) {
            self.send_basket_update(basket.first(), &basket, BasketUpdate::Ended);
        }
    }

    pub(super) fn send_basket_update(&mut self, to: SaleId, basket: &Arc<Basket>, update: BasketUpdate) {
        self.send(to, Message::Basket { basket: Arc::clone(basket), update });
    }

    pub(crate) fn receive_basket_update(
        &mut self,
        actor: SaleId,
        basket: &Arc<Basket>,
        update: BasketUpdate,
        changes: &mut Vec<Change>,
    ) {
        let Ok(own) = basket.part(actor) else { return };
        // A first event that has lost the money's arrival restates a wait that is over.
        if self.order_book().has_basket_order(basket, own)
            || self.commitments().baskets_pinning(own.hold).any(|it| it == basket)
        {
            return;
        }
        match update {
            BasketUpdate::Paying { until_ms } => {
                if let Ok(held) = self.check_basket_part(basket, own) {
                    let until_ms = until_ms.saturating_add(MARGIN_MS).min(self.seats().end_of_life_ms(held.hold()));
                    self.keep_hold_until(held, until_ms, changes);
                }
            }
            BasketUpdate::Awaited { until_ms } => {
                if self.await_transfer(basket, own, until_ms, changes).is_err() {
                    self.send_basket_update(basket.first(), basket, BasketUpdate::Ended);
                }
            }
            BasketUpdate::Ended => {
                self.forget_late_part(basket.order);
                self.stop_waiting(basket, own, changes);
            }
            BasketUpdate::Expired => {
                self.remember_part(basket, own);
                self.stop_waiting(basket, own, changes);
            }
            BasketUpdate::Abandoned => {
                self.forget_late_part(basket.order);
                if self.commitments().awaited_basket(own.hold) == Some(basket.order)
                    && let Ok(held) = self.seating.check_hold(own.hold, basket.partner)
                {
                    self.remove_basket(basket.order);
                    self.end_long_hold(held, changes);
                }
            }
        }
    }

    pub(super) fn keep_hold_until(&mut self, held: CheckedHold, until_ms: u64, changes: &mut Vec<Change>) {
        if until_ms > held.hold().deadline_ms {
            self.move_deadline(held, until_ms, changes);
        }
    }

    fn await_transfer(
        &mut self,
        basket: &Arc<Basket>,
        own: BasketPart,
        until_ms: u64,
        changes: &mut Vec<Change>,
    ) -> Result<(), Rejection> {
        let held = self.check_basket_part(basket, own)?;
        if self.commitments().awaited_basket(own.hold).is_none() {
            let provider = ShortString::new(Payment::BANK_TRANSFER).unwrap_or_default();
            self.check_slow_payment(basket.order, held.hold(), provider, None)?;
            self.put_basket(basket, own);
            self.baskets_mut().waiting.insert(own.hold, basket.order);
        }
        // A hold's lifetime must fit in 32 bits.
        let latest_ms = held.hold().placed_at_ms.saturating_add(u32::MAX.into());
        self.keep_hold_until(held, until_ms.saturating_add(MARGIN_MS).min(latest_ms), changes);
        self.remember_part(basket, own);
        Ok(())
    }

    /// Releases a hold that waits for the basket's transfer. In the first event, `SweepOrders` then tells the buyer and
    /// the other events.
    fn stop_waiting(&mut self, basket: &Arc<Basket>, own: BasketPart, changes: &mut Vec<Change>) {
        let is_waiting = self.basket_of_hold(own.hold) == Some(basket);
        if self.extensions.baskets.waiting.get(&own.hold) == Some(&basket.order) {
            self.remove_basket(basket.order);
        }
        if is_waiting && let Ok(held) = self.seating.check_hold(own.hold, basket.partner) {
            self.release_held(held, changes);
        }
    }
}

impl Baskets {
    #[inline]
    pub(crate) fn has_awaited(&self) -> bool {
        !self.waiting.is_empty()
    }
}

impl Seats<'_> {
    /// Returns the time beyond which a buyer cannot extend a hold.
    pub(super) fn end_of_life_ms(self, hold: &Hold) -> u64 {
        let lifetime_ms = self.seating.channel_limits(hold.channel).hold_lifetime_max_ms;
        hold.placed_at_ms.saturating_add(lifetime_ms.into())
    }
}
