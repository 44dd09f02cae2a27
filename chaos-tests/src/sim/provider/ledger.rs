//! The simulated provider's record of charges and refunds. It is the ground truth for checking the sales.

use std::collections::BTreeMap;

use onsale_core::orders::{Dispute, DisputeStage, OutsideKind};
use onsale_payments::PaymentId;
use onsale_payments::sandbox::{CreateRefund, PaymentStatus, Refund, RefundState};

use crate::provider::Charge;

#[derive(Clone, Debug, Default)]
pub struct ProviderLedger {
    accounts: BTreeMap<PaymentId, Account>,
    /// Requests that a correct node would not have made.
    pub violations: Vec<String>,
}

/// The state of one payment.
#[derive(Clone, Debug, Default)]
pub(crate) struct Account {
    pub charges: Vec<Charge>,
    /// Charges that a buyer has authorised but that have not arrived yet. Closing the payment does not stop them.
    pending_charges: u32,
    is_closed: bool,
    is_debit: bool,
}

impl Account {
    /// Returns whether more charges may arrive.
    fn is_open(&self) -> bool {
        !self.is_closed || self.pending_charges > 0
    }
}

impl ProviderLedger {
    pub(crate) fn accounts(&self) -> impl Iterator<Item = (PaymentId, &Account)> {
        self.accounts.iter().map(|(id, account)| (*id, account))
    }

    /// Counts the refunds that are done and were for less than their charge.
    pub(crate) fn partial_refunds(&self) -> u64 {
        let charges = self.accounts.values().flat_map(|account| &account.charges);
        let parts = charges.flat_map(|charge| {
            let refunds = charge.refunds.iter();
            refunds.filter(|refund| refund.state == RefundState::Done && refund.amount < charge.money.amount)
        });
        parts.count() as u64
    }

    /// Returns whether a buyer may still pay. An unknown payment is open, because its page is just a signed link.
    pub(crate) fn accepts(&self, id: PaymentId) -> bool {
        self.accounts.get(&id).is_none_or(|it| !it.is_closed)
    }

    pub(crate) fn expect_charges(&mut self, id: PaymentId, times: u32, stays_open: bool) {
        let account = self.accounts.entry(id).or_default();
        account.pending_charges += times;
        account.is_closed |= !stays_open;
    }

    /// Records the arrival of a pending charge.
    pub(crate) fn add_charge(&mut self, id: PaymentId, charge: Charge) {
        let account = self.accounts.entry(id).or_default();
        account.pending_charges = account.pending_charges.saturating_sub(1);
        account.charges.push(charge);
    }

    /// Returns `false` if the payment has been paid in another way.
    pub(crate) fn start_debit(&mut self, id: PaymentId) -> bool {
        let debit = Account { pending_charges: 1, is_closed: true, is_debit: true, ..Account::default() };
        self.accounts.entry(id).or_insert(debit).is_debit
    }

    pub(crate) fn fail_debit(&mut self, id: PaymentId) {
        self.accounts.entry(id).or_default().pending_charges = 0;
    }

    fn first_charge(&mut self, id: PaymentId) -> Option<&mut Charge> {
        self.accounts.get_mut(&id)?.charges.first_mut()
    }

    /// Refunds `1 / divisor` of the first charge's remainder, as staff would in the provider's dashboard. Returns
    /// whether there was enough left.
    pub(crate) fn refund_outside(&mut self, id: PaymentId, divisor: i64) -> bool {
        let Some(charge) = self.first_charge(id).filter(|it| it.balance() >= divisor) else {
            return false;
        };
        charge.add_outside_refund(charge.balance() / divisor, OutsideKind::Refund);
        true
    }

    pub(crate) fn open_dispute(&mut self, id: PaymentId) {
        if let Some(charge) = self.first_charge(id).filter(|it| it.balance() > 0) {
            charge.dispute = Some(Dispute { stage: DisputeStage::Open, amount: charge.balance(), fee: 0 });
        }
    }

    /// Returns whether any charge of a payment has a dispute or a refund that no node has requested.
    pub(crate) fn is_changed_outside(&self, id: PaymentId) -> bool {
        self.accounts.get(&id).is_some_and(|it| it.charges.iter().any(Charge::is_changed_outside))
    }

    /// Gives the buyer a fifth of the disputed amount, and returns whether there was a dispute.
    pub(crate) fn settle_dispute(&mut self, id: PaymentId) -> bool {
        let Some(dispute) = self.first_charge(id).and_then(|it| it.dispute.as_mut()) else {
            return false;
        };
        (dispute.stage, dispute.amount) = (DisputeStage::Lost, dispute.amount / 5);
        true
    }

    pub(crate) fn close(&mut self, id: PaymentId) {
        self.accounts.entry(id).or_default().is_closed = true;
    }

    pub fn status(&self, id: PaymentId) -> PaymentStatus {
        let account = self.accounts.get(&id);
        PaymentStatus {
            payment: id.to_string(),
            is_open: account.is_none_or(Account::is_open),
            charges: account.into_iter().flat_map(|it| &it.charges).map(Charge::report).collect(),
            is_processing: account.is_some_and(|it| it.is_debit && it.is_open()),
            refusal: account
                .filter(|it| it.is_debit && !it.is_open() && it.charges.is_empty())
                .map(|_| "insufficient funds".into()),
        }
    }

    /// Refunds a charge, and returns whether a refund was created, or `None` if the charge is unknown.
    ///
    /// The refund's number is its idempotency key. A new number creates a refund regardless of earlier ones, so that a
    /// sale which refunds twice is detected.
    pub fn refund(&mut self, id: PaymentId, request: &CreateRefund, state: RefundState) -> Option<bool> {
        let account = self.accounts.get_mut(&id)?;
        let mut charges = account.charges.iter_mut();
        let charge = charges.find(|charge| charge.reference == request.charge)?;
        if charge.refund(request.number).is_some() {
            return Some(false);
        }
        let amount = request.amount.unwrap_or(charge.money.amount);
        if amount > charge.balance() {
            // The sale may not know of the dispute or dashboard refund yet.
            if charge.is_changed_outside() {
                return Some(false);
            }
            let violation = format!("{} of payment {id} is refunded twice", request.charge);
            self.violations.push(violation);
        }
        let number = request.number;
        charge.refunds.push(Refund { number, state, amount });
        Some(true)
    }

    /// Sets a refund's final state, even if it was already reported as done.
    pub(crate) fn end_refund(&mut self, id: PaymentId, request: &CreateRefund, state: RefundState) {
        let charges = self.accounts.get_mut(&id).map(|it| &mut it.charges);
        let mut charges = charges.into_iter().flatten();
        let charge = charges.find(|charge| charge.reference == request.charge);
        let mut refunds = charge.into_iter().flat_map(|charge| &mut charge.refunds);
        if let Some(refund) = refunds.find(|refund| refund.number == request.number) {
            refund.state = state;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ID: PaymentId = PaymentId { event: 7, order: 1 };

    fn charged_ledger() -> ProviderLedger {
        let mut ledger = ProviderLedger::default();
        ledger.expect_charges(ID, 1, false);
        let charge = Charge::new("ch_1", onsale_core::orders::Money::new("EUR", 500));
        assert!(ledger.status(ID).is_open, "a charge is pending");
        ledger.add_charge(ID, charge);
        ledger
    }

    fn request(number: u16) -> CreateRefund {
        CreateRefund { payment: ID.to_string(), charge: "ch_1".into(), number, amount: None }
    }

    #[test]
    fn closed_payment_still_accepts_pending_charges() {
        let mut ledger = charged_ledger();
        assert!(!ledger.status(ID).is_open && !ledger.accepts(ID));
        let other = PaymentId { order: 2, ..ID };
        assert!(ledger.accepts(other) && ledger.status(other).is_open);
        ledger.close(other);
        assert!(!ledger.accepts(other) && !ledger.status(other).is_open);
    }

    #[test]
    fn double_refund_is_detected() {
        let mut ledger = charged_ledger();
        let refund = |ledger: &mut ProviderLedger, number| ledger.refund(ID, &request(number), RefundState::Done);
        assert_eq!(refund(&mut ledger, 0), Some(true));
        assert_eq!(refund(&mut ledger, 0), Some(false));
        ledger.end_refund(ID, &request(0), RefundState::Failed);
        assert_eq!(refund(&mut ledger, 1), Some(true));
        assert!(ledger.violations.is_empty(), "{:?}", ledger.violations);
        assert_eq!(refund(&mut ledger, 2), Some(true));
        assert_eq!(ledger.violations.len(), 1);
    }
}
