//! Suspends the tickets whose bank transfer or gift card has lost its money, until that is back or staff decide.
//!
//! A suspended order counts as disputed. Unlike a dispute at a provider, a suspension posts nothing, and can begin and
//! end any number of times. The organiser reports the cause, and this event passes it on to its borrowers.

use onsale_core::features::Feature;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::orders::{Money, Payment};
use onsale_core::price::sum;

use crate::command::Message;
use crate::money::gift_cards::EntryId;
use crate::money::ledger::Cause;
use crate::orders::purchase::{Loan, OpenDebits, Purchases, ShareId, SourceKind};
use crate::payments::slow::transfer::Transfer;
use crate::sale::Sale;
use crate::sale::after_sale::FundSource;

/// Returns whether these debits take back money that pays for tickets, and are more than a partial refund.
fn reverses_payment(payment: &Payment, debits: &[Money]) -> bool {
    let Some(transfer) = Transfer::of(payment) else {
        return false;
    };
    let currency = payment.money.currency;
    let charges = payment.charges.iter().filter(|it| it.money.currency == currency && it.elsewhere.is_none());
    let surplus = sum(charges.map(|it| it.owed().saturating_add(it.unmatched())));
    let (held, mut debits) = (transfer.held_in(currency), debits.iter().filter(|it| it.currency == currency));
    sum(debits.clone().map(|it| it.amount)).min(held) > surplus
        && debits.any(|debit| debit.amount >= held || transfer.entries.iter().any(|(_, credit)| credit == debit))
}

impl Sale {
    /// Records the debits on the organiser's bank statement that concern an order and are undecided.
    pub(crate) fn receive_open_debits(&mut self, organiser: SaleId, order: OrderId, debits: Vec<Money>) {
        let source = FundSource::Payment { order };
        let was_reversal = self.is_suspended(order, source);
        let is_reversal = self.payment(order).is_some_and(|it| reverses_payment(it, &debits));
        let transfers = &mut self.purchases_mut().suspensions.transfers;
        if debits.is_empty() {
            transfers.remove(&order);
        } else {
            transfers.insert(order, OpenDebits { organiser, debits, is_reversal });
        }
        if is_reversal != was_reversal {
            self.announce_suspension(source, self.order_book().orders_funded_by(order));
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
        self.announce_suspension(source, self.order_book().share_holders(source));
    }

    /// Reports a change to the partners, the gift cards and the borrowers of the orders that a source has paid for.
    pub(crate) fn announce_suspension(&mut self, source: FundSource, orders: Vec<OrderId>) {
        for order in orders {
            if self.order_book().premium_source(order) == Some(source)
                || self.funds(order).iter().any(|it| it.source == source)
            {
                self.announce_payment_change(order);
            }
            self.update_issued_cards(Cause::Dispute, order);
            for loan in Vec::from_iter(self.loans(order).iter().copied().filter(|it| it.source == source)) {
                self.send_suspension(order, loan);
            }
        }
    }

    pub(crate) fn send_suspension(&mut self, order: OrderId, loan: Loan) {
        let is_suspended = self.is_suspended(order, loan.source);
        self.send(loan.borrower.0, Message::ShareSuspension { id: loan.id, is_suspended });
    }

    /// Tells the borrowers again, and asks the organisers whether their books still have the debits.
    pub(crate) fn restate_suspensions(&mut self, purchases: &Purchases) {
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

    /// The resolver later ends the suspensions that no longer apply.
    pub(crate) fn reinstate_suspensions(&mut self, recorded: &Purchases, is_reinstated: impl Fn(OrderId) -> bool) {
        for (&order, open) in recorded.suspensions.transfers.iter().filter(|(it, _)| is_reinstated(**it)) {
            self.purchases_mut().suspensions.transfers.insert(order, open.clone());
        }
        for &id in &recorded.suspensions.shares {
            if recorded.shares.get(&id).is_some_and(|it| is_reinstated(it.order)) {
                self.purchases_mut().suspensions.shares.insert(id);
            }
        }
    }

    pub(crate) fn suspend_gift_payment(&mut self, id @ (order, key): EntryId, is_suspended: bool) {
        if self.stored_value().gift_entry(id).is_some_and(|it| it.is_suspended != is_suspended) {
            self.change_gift_entry(id, |it| it.is_suspended = is_suspended);
            self.announce_suspension(FundSource::Voucher { key }, self.order_book().with_successors(order));
        }
    }
}
