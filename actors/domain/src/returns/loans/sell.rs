//! Places orders whose money comes from another event, or is shared with one.
//!
//! A charge that arrives before its transaction is decided is *parked* in the clearing account. What happens to it
//! meanwhile takes effect once its orders exist.

use onsale_core::change::Change;
use onsale_core::ids::{HoldId, OrderId, PartnerId};
use onsale_core::orders::NewOrder;
use onsale_core::outcome::SeatRuns;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::seating::CheckedHold;

use crate::money::ledger::{Account, Cause};
use crate::orders::outbox::SlowPaymentStage;
use crate::orders::purchase::{Purchases, SourceKind, SourceStatus};
use crate::protocol::orphans::Link;
use crate::sale::Sale;
use crate::sale::after_sale::{Fund, FundSource};
use crate::sale::parts::Commitments;

/// The part of a multi-event basket's payment that pays for one order.
pub(crate) struct BasketShare {
    pub payer: Link,
    pub kind: SourceKind,
    pub amount: i64,
}

impl Sale {
    /// Posts a drafted charge that has no order yet.
    pub(crate) fn park_payment(&mut self, order: OrderId, amount: i64) {
        self.purchase_mut(order).parked = Some(amount);
        self.draft(Account::Clearing, amount.saturating_neg());
        self.post(Cause::Sale, order);
    }

    /// Ends the wait of a payment, and drafts all of it but `lent` out of the clearing account.
    pub(crate) fn unpark(&mut self, order: OrderId, lent: i64) -> Option<Fund> {
        let amount = self.extensions.purchases.parked(order)?.saturating_sub(lent).max(0);
        self.purchase_mut(order).parked = None;
        self.draft(Account::Clearing, amount);
        Some(Fund { source: FundSource::Payment { order }, amount })
    }

    pub(crate) fn refund_parked(&mut self, order: OrderId) {
        if let Some(fund) = self.unpark(order, 0) {
            self.repay(PartnerId(0), fund);
            self.post(Cause::Return, order);
            if fund.amount > 0 {
                self.notify_payer(order, SlowPaymentStage::Failed);
            }
        }
    }

    /// Divides a parked payment between this event's order and the `others`.
    pub(crate) fn sell_parked(
        &mut self,
        held: CheckedHold,
        own @ (_, order): Link,
        reference: &PaymentReference,
        others: &[(Link, i64)],
        changes: &mut Vec<Change>,
    ) -> SeatRuns {
        let Ok(new) = self.orders.check_unplaced(order) else {
            return SeatRuns::default();
        };
        let source = FundSource::Payment { order };
        let hold = held.hold().id;
        let by_card = self.stored_value().gift_card_part(hold, order);
        for &(borrower, amount) in others {
            let fund = (amount > 0).then_some(Fund { source, amount });
            self.lend(own, borrower, fund.as_slice(), 0);
        }
        let seats = self.place_order(held, order, new, reference, changes);
        let fund = self.unpark(order, self.lent(source));
        self.post_basket_part(order, Vec::from_iter(fund), hold, by_card);
        self.catch_up_with_sources(order, changes);
        seats
    }

    /// Places an order that another event's payment pays for.
    pub(crate) fn sell_for_share(
        &mut self,
        held: CheckedHold,
        own @ (_, order): Link,
        new: NewOrder,
        reference: &PaymentReference,
        BasketShare { payer, kind, amount }: BasketShare,
        changes: &mut Vec<Change>,
    ) -> SeatRuns {
        let hold = held.hold().id;
        let by_card = self.stored_value().gift_card_part(hold, order);
        let seats = self.place_order(held, order, new, reference, changes);
        let credit = (amount > 0).then_some((kind, amount));
        let funds = self.borrow(own, payer, credit.as_slice());
        self.post_basket_part(order, funds, hold, by_card);
        self.catch_up_with_sources(order, changes);
        seats
    }

    /// Gift cards are listed first, because refunds draw on the last fund first.
    fn post_basket_part(&mut self, order: OrderId, paid: Vec<Fund>, hold: HoldId, reserved: i64) {
        let price = self.orders.price_of(order).map_or(0, |it| it.total);
        let credit = price.saturating_sub(Fund::total(&paid)).min(reserved);
        let mut funds = self.spend_gift_cards(hold, order, credit);
        funds.extend(paid);
        self.post_funded(order, funds, 0, Cause::Sale);
        self.apply_checkout(order);
    }

    /// Posts a new order whose funds are drafted. `goodwill` is the part of its price that the buyer need not pay.
    pub(crate) fn post_funded(&mut self, order: OrderId, mut funds: Vec<Fund>, goodwill: i64, cause: Cause) {
        self.has_after_sale = true;
        funds.retain(|fund| fund.amount > 0);
        let price = self.orders.price_of(order).map_or(0, |it| it.total);
        let is_paid_in_full = Fund::total(&funds) == price;
        self.change_after_sale_record(order, |record| (record.funds, record.at_partner) = (funds, Vec::new()));
        if is_paid_in_full {
            self.draft_earnings(order);
        } else {
            self.draft_exchange(order, goodwill, None);
        }
        self.post(cause, order);
    }

    /// Applies the disputes and refunds that reached a new order's money before the order existed.
    pub(crate) fn catch_up_with_sources(&mut self, order: OrderId, changes: &mut Vec<Change>) {
        for fund in self.funds(order) {
            if let FundSource::Share { id } = fund.source
                && let Some(claim) = self.purchases_mut().early_claims.remove(&id)
            {
                self.receive_claim(id, claim, &[], changes);
            }
        }
        let source = FundSource::Payment { order };
        if self.order_book().has_lost_dispute(source) {
            // The dispute has written off all that was parked.
            self.clear_loans(source);
            self.announce_source(source, SourceStatus::Lost);
            self.cancel_charged_back(order, changes);
        } else if self.commitments().has_open_dispute(source) {
            self.announce_source(source, SourceStatus::Disputed);
        }
        self.assign_paying_advance(order, changes);
    }
}

impl Purchases {
    /// Returns what is left of a payment that waits for a transaction's decision.
    pub(crate) fn parked(&self, order: OrderId) -> Option<i64> {
        self.purchase(order)?.parked
    }
}

impl Commitments<'_> {
    /// Returns whether money has arrived for a basket or an exchange that has no order. Its refund sends an email.
    pub(crate) fn is_charged_without_order(self, order: OrderId) -> bool {
        let payment = self.book.payment(order).filter(|it| !it.charges.is_empty());
        payment.is_some_and(|it| it.is_for_exchange() || self.basket(order).is_some())
            && self.book.orders.get(order).is_none()
    }
}
