//! The transaction that buys a basket in all of its events. To prepare, an event *pins* its hold, which can then neither
//! expire nor change.
//!
//! A first event that has lost data may begin a second transaction for the same basket, so each step first looks at what
//! has happened to the part.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_core::bounds::PINNED_MS;
use onsale_core::change::Change;
use onsale_core::ids::{HoldId, OrderId, PartnerId, SaleId};
use onsale_core::orders::{ChargeName, Payment};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::rejection::Rejection;
use onsale_core::seating::CheckedHold;
use onsale_core::stored;

use super::BasketUpdate;
use crate::command::Work;
use crate::command::work::{Context, Part};
use crate::orders::basket_part::{Basket, BasketPart};
use crate::orders::purchase::SourceKind;
use crate::protocol::{Finding, Plan, Refusal};
use crate::returns::BasketShare;
use crate::sale::Sale;
use crate::sale::parts::{Calendar, Commitments};

/// After an abort, the buyer has this long to buy the remaining parts.
const RETRY_MS: u64 = 300_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BasketWork {
    pub basket: Arc<Basket>,
    /// `None` if the basket is free.
    pub charge: Option<ChargeName>,
    /// Where the first event sends its notifications. See `Sale::shared_email_routes`.
    pub routes: Vec<String>,
}

stored!(BasketWork: basket charge routes);

impl Sale {
    /// Returns where a confirmation goes that the parts of a basket can share. A donation and goods have their own.
    fn shared_email_routes(&self) -> Vec<String> {
        if self.kind().is_extra() { Vec::new() } else { self.calendar().notification_routes() }
    }

    /// Pins the first event's hold, and asks the others to pin theirs. Any charge must be parked.
    pub(crate) fn begin_basket(
        &mut self,
        basket: Arc<Basket>,
        held: CheckedHold,
        charge: Option<ChargeName>,
        changes: &mut Vec<Change>,
    ) {
        self.move_deadline(held, PINNED_MS, changes);
        let routes = self.shared_email_routes();
        let plan = Plan {
            coordinator: basket.first(),
            participants: basket.others().map(|part| part.event).collect(),
            work: Work::Basket(Box::new(BasketWork { basket, charge, routes })),
        };
        self.begin_transaction(plan, changes);
    }

    /// Rechecks the first event's part once the money has arrived.
    pub(crate) fn check_paid_basket(&self, order: OrderId) -> Option<(Arc<Basket>, CheckedHold)> {
        let record = self.commitments().basket_record(order)?;
        let held = self.check_basket_part(&record.basket, record.own).ok()?;
        Some((Arc::clone(&record.basket), held))
    }

    /// Returns whether this event still waits for another in the purchase of a basket.
    pub fn is_basket_settling(&self, order: OrderId) -> bool {
        self.extensions.protocol.open_baskets().any(|(_, basket)| basket.order == order)
    }
}

impl Commitments<'_> {
    pub(crate) fn basket_holds(self) -> BTreeSet<(HoldId, PartnerId)> {
        let pinned = self.protocol.prepared_baskets().filter(|(hold, _)| self.book.seats().has_no_deadline(*hold));
        pinned.map(|(hold, basket)| (hold, basket.partner)).collect()
    }

    /// Rejects an order ID that a basket has claimed for a pinned or waiting hold.
    pub(crate) fn check_no_basket_into(self, order: OrderId) -> Result<(), Rejection> {
        match self.basket_record(order) {
            Some(_) if self.book.orders.check_new(order).is_ok() => Err(Rejection::OrderIdInUse),
            _ => Ok(()),
        }
    }
}

impl Calendar<'_> {
    /// Returns the names of the event's destinations. An empty name stands for the organiser's default email server.
    fn notification_routes(self) -> Vec<String> {
        if self.header.uses_default_email() { vec![String::new()] } else { self.policy.destinations.clone() }
    }
}

impl Part for BasketWork {
    fn name(&self) -> &'static str {
        "basket"
    }

    fn orders(&self, _plan: &Plan) -> Vec<(SaleId, OrderId)> {
        self.basket.parts.iter().map(|part| (part.event, self.basket.order)).collect()
    }

    fn prepare(&self, sale: &mut Sale, cx: &mut Context<'_>) -> Result<(), Rejection> {
        let own = self.basket.part(cx.actor)?;
        if !self.is_applied(sale, cx) && self.pinned(sale, own).is_none() {
            let held = sale.check_basket_part(&self.basket, own)?;
            sale.put_basket(&self.basket, own);
            sale.move_deadline(held, PINNED_MS, cx.changes);
        }
        Ok(())
    }

    fn check_commit(&self, sale: &Sale, cx: &Context<'_>) -> Result<(), Rejection> {
        if self.is_applied(sale, cx) {
            Ok(())
        } else if sale.is_event_cancelled() {
            Err(Rejection::EventCancelled)
        } else if sale.extensions.purchases.parked(self.basket.order).unwrap_or(0) != self.basket.total().amount {
            Err(Rejection::OrderDisputed)
        } else {
            Ok(())
        }
    }

    fn commit(&self, sale: &mut Sale, cx: &mut Context<'_>) {
        // The first event's email reaches the buyer wherever this event's own would.
        let routes = sale.shared_email_routes();
        let shares_email =
            !cx.is_coordinator() && !routes.is_empty() && routes.iter().all(|it| self.routes.contains(it));
        // Only a loss of data can make this fail.
        if let Err(why) = self.sell(sale, cx, shares_email) {
            self.give_up(sale, cx);
            sale.report_discrepancy(self.name(), self.orders(cx.plan), Finding::Lost { why });
        }
    }

    fn abort(&self, sale: &mut Sale, cx: &mut Context<'_>, _refusal: Refusal) {
        self.give_up(sale, cx);
    }

    fn is_applied(&self, sale: &Sale, cx: &Context<'_>) -> bool {
        sale.orders.get(self.basket.order).is_some_and(|it| it.payment == self.reference())
            && self.basket.part(cx.actor).is_ok_and(|own| sale.order_book().has_basket_order(&self.basket, own))
    }

    fn redo(&self, sale: &mut Sale, cx: &mut Context<'_>) -> Result<(), Rejection> {
        if cx.is_coordinator()
            && let Some(name) = &self.charge
        {
            // The charge is a fact. It pins the hold, or else it is there to be refunded.
            sale.record_charge(self.basket.order, name, self.basket.total(), true, cx.changes)?;
        }
        // The tickets may get other codes than the lost ones, so this event sends them itself.
        self.sell(sale, cx, false)
    }

    fn undo(&self, sale: &mut Sale, cx: &mut Context<'_>, _refusal: Refusal) -> bool {
        let order = self.basket.order;
        let (own, payer) = ((cx.actor, order), (self.basket.first(), order));
        if !self.is_applied(sale, cx) || sale.extensions.purchases.is_recalled(own, payer) {
            return true;
        }
        if cx.is_coordinator() {
            for part in self.basket.others() {
                sale.recall_loans(order, part.event);
            }
        }
        let is_cancelled = sale.check_take_back(order, &[]).map(|it| sale.refund(it, cx.changes)).is_ok();
        // No ticket is left here if all were exchanged.
        sale.recall_shares(own, payer, 1, cx.changes) || is_cancelled
    }
}

impl BasketWork {
    fn reference(&self) -> PaymentReference {
        match &self.charge {
            Some(name) => name.reference.clone(),
            None => PaymentReference::new(b"free").unwrap_or_default(),
        }
    }

    fn pinned(&self, sale: &Sale, own: BasketPart) -> Option<CheckedHold> {
        let held = sale.seating.check_hold(own.hold, self.basket.partner).ok();
        held.filter(|_| sale.commitments().baskets_pinning(own.hold).any(|it| *it == self.basket))
    }

    /// Places this event's order, whether its hold is pinned or not.
    fn sell(&self, sale: &mut Sale, cx: &mut Context<'_>, shares_email: bool) -> Result<(), Rejection> {
        if self.is_applied(sale, cx) {
            return Ok(());
        }
        let (basket, order, reference) = (&self.basket, self.basket.order, self.reference());
        let own = basket.part(cx.actor)?;
        let held = match self.pinned(sale, own) {
            Some(held) => held,
            None => sale.check_basket_hold(basket, own)?,
        };
        sale.stored_value().basket_credit(basket, own)?;
        let (link, new) = ((own.event, order), sale.orders.check_unplaced(order)?);
        if cx.is_coordinator() {
            self.check_commit(sale, cx)?;
            let others = Vec::from_iter(basket.others().map(|it| ((it.event, order), it.total)));
            sale.sell_parked(held, link, &reference, &others, cx.changes);
        } else {
            let kind = if self.charge.as_ref().is_some_and(|it| it.provider.is(Payment::BANK_TRANSFER)) {
                SourceKind::BankTransfer
            } else {
                SourceKind::Provider
            };
            let share = BasketShare { payer: (basket.first(), order), kind, amount: own.total };
            sale.sell_for_share(held, link, new, &reference, share, cx.changes);
        }
        sale.put_basket(basket, own).shares_email = shares_email;
        sale.forget_late_part(order);
        // After a loss of data, the exchange of this order may have been recapped before its purchase.
        sale.on_basket_part_sold(cx.changes);
        Ok(())
    }

    /// Gives the hold back to the buyer, and refunds the payment.
    fn give_up(&self, sale: &mut Sale, cx: &mut Context<'_>) {
        let (basket, order) = (&self.basket, self.basket.order);
        let Ok(own) = basket.part(cx.actor) else { return };
        // Of two transactions for one basket, the last to abort does this.
        if self.is_applied(sale, cx) || sale.commitments().baskets_pinning(own.hold).count() > 1 {
            return;
        }
        if let Some(held) = self.pinned(sale, own) {
            let until_ms = sale.now_ms.saturating_add(RETRY_MS).min(sale.seats().end_of_life_ms(held.hold()));
            sale.move_deadline(held, until_ms.max(sale.now_ms.saturating_add(1)), cx.changes);
        }
        if !cx.is_coordinator() || self.charge.is_none() {
            return sale.remove_basket(order);
        }
        sale.refund_parked(order);
        if sale.payment(order).is_some_and(Payment::was_processing) {
            // An event that has refused still waits for the transfer.
            for part in basket.others() {
                sale.send_basket_update(part.event, basket, BasketUpdate::Ended);
            }
        }
    }
}
