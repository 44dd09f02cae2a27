//! Queries that read the state of several subjects. Unlike other code, they may be called from any subject.

use onsale_core::hold::Hold;
use onsale_core::idempotency::RETENTION_MS;
use onsale_core::ids::{HoldId, OrderId, PartnerId};
use onsale_core::orders::{LATE_PAYMENT_MS, Payment, Stage, WaitStage};
use onsale_core::product::SaleKind;
use onsale_core::rejection::Rejection;

use crate::orders::season_part::Season;
use crate::orders::vault::{Origin, VaultEntry};
use crate::payments::drop_checkouts::LAST_MESSAGE_MS;
use crate::sale::Sale;
use crate::sale::after_sale::FundSource;
use crate::sale::references::table::Subject;

impl Sale {
    /// Returns what this sale is. It follows from the terms that only such a sale has, so the two cannot disagree.
    pub fn kind(&self) -> SaleKind {
        if self.sells_gift_cards() {
            SaleKind::GiftCards
        } else if self.membership_plan().is_some() {
            SaleKind::Membership
        } else if self.donation_terms().is_some() {
            SaleKind::Donations
        } else if self.goods_terms().is_some() {
            SaleKind::Goods
        } else {
            SaleKind::Event
        }
    }

    /// Returns whether a vault entry belongs to a checkout that can no longer become an order, and so can be dropped.
    pub(crate) fn is_abandoned(&self, entry: &VaultEntry, now_ms: u64) -> bool {
        let Origin::Checkout { order, hold, .. } = entry.origin else {
            return false;
        };
        // Count the age from the end of the wait for a slow payment (a bank transfer or debit), or else from the
        // checkout.
        let since_ms = match self.payment(order).map(Payment::wait) {
            Some(WaitStage::Running { .. }) => return false,
            Some(WaitStage::Ended { at_ms }) => at_ms,
            Some(WaitStage::NotStarted) | None => entry.at_ms,
        };
        let age_ms = now_ms.saturating_sub(since_ms);
        match (self.payment(order), hold) {
            // The purchase of a season ticket is still being decided.
            _ if self.season(order).is_some_and(Season::is_pinned) => false,
            _ if self.is_basket_settling(order) => false,
            _ if self.is_exchange_deciding(order) => false,
            _ if self.commitments().is_charged_without_order(order) => age_ms >= LAST_MESSAGE_MS,
            // The hold has expired, but late money can still buy its seats.
            (Some(payment), _) if payment.lapsed.is_some() => age_ms >= LATE_PAYMENT_MS,
            (Some(payment), _) if payment.was_processing() => age_ms >= LAST_MESSAGE_MS,
            (Some(payment), _) => payment.stage != Stage::Awaiting,
            (None, Some(_)) if self.commitments().late_part(order, now_ms).is_some() => false,
            (None, Some(_)) if self.is_announcing_cancellation() => false,
            (None, Some(hold)) => self.seating.hold(hold).is_none(),
            // A retry may still start the payment.
            (None, None) => age_ms >= RETENTION_MS,
        }
    }

    /// Returns the carts that exchanges have pinned.
    pub(crate) fn exchange_holds(&self) -> impl Iterator<Item = (HoldId, PartnerId)> {
        self.extensions
            .protocol
            .incoming_exchanges()
            .filter(|work| self.seats().pinned_cart(&work.exchange).is_some())
            .map(|work| (work.exchange.hold, work.exchange.seller))
    }

    pub(crate) fn check_no_exchange_into(&self, order: OrderId) -> Result<(), Rejection> {
        if self.extensions.protocol.incoming_exchanges().any(|work| work.exchange.trade_in.new_order == order) {
            return Err(Rejection::OrderIdInUse);
        }
        Ok(())
    }

    pub(crate) fn is_suspended(&self, order: OrderId, source: FundSource) -> bool {
        let suspensions = &self.extensions.purchases.suspensions;
        match source {
            FundSource::Partner => false,
            FundSource::Payment { order } => suspensions.transfers.get(&order).is_some_and(|it| it.is_reversal),
            FundSource::Voucher { key } => {
                self.stored_value().is_gift_payment_suspended((self.order_book().first_order(order), key))
            }
            FundSource::Share { id } => suspensions.shares.contains(&id),
        }
    }

    /// Returns whether a hold is active, or an order is placed or is being placed.
    pub(crate) fn has_subject(&self, subject: Subject) -> bool {
        if !subject.is_order {
            return self.seating.hold(HoldId(subject.id)).is_some_and(|it| it.partner == subject.partner);
        }
        let order = OrderId(subject.id);
        self.orders.check_new(order).is_err()
            || self.season(order).is_some()
            || self.basket(order).is_some()
            || self.is_exchange_deciding(order)
    }

    pub(crate) fn holds_of_imports_and_exchanges(&self) -> impl Iterator<Item = (HoldId, PartnerId)> {
        self.after_sale_header().imports.pinned_holds().chain(self.exchange_holds())
    }

    pub(crate) fn is_waitlist_hold(&self, hold: &Hold) -> bool {
        self.extensions.waitlist.is_reservation(hold)
    }

    pub(crate) fn end_of_turn_ms(&self, hold: &Hold) -> Option<u64> {
        self.extensions.waitlist.end_of_turn_ms(hold)
    }
}
