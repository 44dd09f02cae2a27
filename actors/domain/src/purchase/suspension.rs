//! Suspends the tickets whose bank transfer or gift card has lost its money, until that is back or staff decide.
//!
//! A suspended order counts as disputed. Unlike a dispute at a provider, a suspension posts nothing, and can begin and
//! end any number of times. The organiser's books have the facts, and shares pass the result on to other events.

use std::collections::{BTreeMap, BTreeSet};

use super::{Loan, Purchases, ShareId, SourceKind};
use crate::after_sale::{FundSource, OutboxTopic};
use crate::features::Feature;
use crate::ids::{OrderId, SaleId};
use crate::ledger::Cause;
use crate::orders::{Money, Payment};
use crate::organiser::bank::Transfer;
use crate::price::sum;
use crate::protocol::Message;
use crate::sale::Sale;

/// Those of gift cards are in their entries.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Suspensions {
    transfers: BTreeMap<OrderId, OpenDebits>,
    /// A share may be listed before it exists.
    shares: BTreeSet<ShareId>,
}

/// The debits for one order that wait for a decision.
#[derive(Clone, Debug, PartialEq, Eq)]
struct OpenDebits {
    /// Whose book has them.
    organiser: SaleId,
    debits: Vec<Money>,
    is_reversal: bool,
}

stored!(Suspensions: transfers shares);
stored!(OpenDebits: organiser debits is_reversal);

impl Payment {
    /// Returns whether these debits take back money that pays for tickets, and are more than a partial refund.
    fn is_reversed_by(&self, debits: &[Money]) -> bool {
        let Some(transfer) = Transfer::of(self) else {
            return false;
        };
        let currency = self.money.currency;
        let charges = self.charges.iter().filter(|it| it.money.currency == currency && it.elsewhere.is_none());
        let spare = sum(charges.map(|it| it.owed().saturating_add(it.unmatched())));
        let (held, mut debits) = (transfer.held_in(currency), debits.iter().filter(|it| it.currency == currency));
        sum(debits.clone().map(|it| it.amount)).min(held) > spare
            && debits.any(|debit| debit.amount >= held || transfer.entries.iter().any(|(_, credit)| credit == debit))
    }
}

impl Sale {
    /// Returns whether a source of an order's money is suspended.
    pub(crate) fn is_suspended(&self, order: OrderId, source: FundSource) -> bool {
        let suspensions = &self.extensions.purchases.suspensions;
        match source {
            FundSource::Partner => false,
            FundSource::Payment { order } => suspensions.transfers.get(&order).is_some_and(|it| it.is_reversal),
            FundSource::Voucher { key } => self.is_gift_payment_suspended((self.first_order(order), key)),
            FundSource::Share { id } => suspensions.shares.contains(&id),
        }
    }

    /// Takes note of all the undecided debits that an organiser's book has for an order.
    pub(crate) fn receive_open_debits(&mut self, organiser: SaleId, order: OrderId, debits: Vec<Money>) {
        let source = FundSource::Payment { order };
        let was_reversal = self.is_suspended(order, source);
        let is_reversal = self.payment(order).is_some_and(|it| it.is_reversed_by(&debits));
        let transfers = &mut self.purchases_mut().suspensions.transfers;
        if debits.is_empty() {
            transfers.remove(&order);
        } else {
            transfers.insert(order, OpenDebits { organiser, debits, is_reversal });
        }
        if is_reversal != was_reversal {
            self.announce_suspension(source, self.orders_funded_by(order));
        }
    }

    /// Judges an order's debits again, because spare money that would have covered them was paid back.
    pub(crate) fn review_open_debits(&mut self, order: OrderId) {
        if let Some(open) = self.extensions.purchases.suspensions.transfers.get(&order).cloned() {
            self.receive_open_debits(open.organiser, order, open.debits);
        }
    }

    pub(crate) fn receive_share_suspension(&mut self, id: ShareId, is_suspended: bool) {
        if is_suspended == self.extensions.purchases.suspensions.shares.contains(&id) {
            return;
        }
        let shares = &mut self.purchases_mut().suspensions.shares;
        if is_suspended {
            shares.insert(id);
        } else {
            shares.remove(&id);
        }
        let source = FundSource::Share { id };
        self.announce_suspension(source, self.share_holders(source));
    }

    /// Reports a change to the partners, the gift cards and the borrowers of the orders that a source has paid for.
    pub(crate) fn announce_suspension(&mut self, source: FundSource, orders: Vec<OrderId>) {
        for order in orders {
            if self.premium_source(order) == Some(source) || self.funds(order).iter().any(|it| it.source == source) {
                self.mark_order_changed(order);
                self.notify(order, OutboxTopic::PaymentChanged);
            }
            self.update_issued_cards(Cause::Dispute, order);
            for loan in Vec::from_iter(self.loans(order).iter().copied().filter(|it| it.source == source)) {
                self.send_suspension(order, loan);
            }
        }
    }

    pub(super) fn send_suspension(&mut self, order: OrderId, loan: Loan) {
        let is_suspended = self.is_suspended(order, loan.source);
        self.send(loan.borrower.0, Message::ShareSuspension { id: loan.id, is_suspended });
    }

    /// Tells the borrowers again, and asks the organisers whether their books still have the debits.
    pub(super) fn restate_suspensions(&mut self, purchases: &Purchases) {
        if !self.has(Feature::SuspendedTickets) {
            return;
        }
        for (&order, purchase) in &purchases.orders {
            for &loan in purchase.loans.iter().filter(|it| it.left > 0) {
                if matches!(self.source_kind(loan.source), SourceKind::BankTransfer | SourceKind::Voucher) {
                    self.send_suspension(order, loan);
                }
            }
        }
        for (&order, open) in &purchases.suspensions.transfers {
            self.send(open.organiser, Message::OpenDebitsRequest { order });
        }
    }

    /// The resolver ends those that no longer hold.
    pub(super) fn reinstate_suspensions(&mut self, recorded: &Purchases, is_reinstated: impl Fn(OrderId) -> bool) {
        for (&order, open) in recorded.suspensions.transfers.iter().filter(|(it, _)| is_reinstated(**it)) {
            self.purchases_mut().suspensions.transfers.insert(order, open.clone());
        }
        for &id in &recorded.suspensions.shares {
            if recorded.shares.get(&id).is_some_and(|it| is_reinstated(it.order)) {
                self.purchases_mut().suspensions.shares.insert(id);
            }
        }
    }
}
