//! `RecordHolders`: records whether the platform or an organiser owns each account into which buyers pay, and corrects
//! the ledger for earlier payments.

use std::sync::Arc;

use onsale_core::ids::OrderId;
use onsale_core::orders::Payments;
use onsale_core::price::ShortString;

use crate::command::service::{CommandResult, check_len, check_texts, success};
use crate::money::ledger::{Cause, Custodian};
use crate::money::ledger::{Ledger, holders::Holding};
use crate::sale::Sale;

const RECORDS_MAX: usize = 1_000;

impl Sale {
    /// A `from_ms` of 0 means after the last payment that has started, whose fee its provider may already have.
    pub(crate) fn record_holders(&mut self, holdings: &[Holding]) -> CommandResult {
        let mut holders = self.extensions.holders.as_ref().clone();
        check_len(holders.records.len().saturating_add(holdings.len()), RECORDS_MAX)?;
        for new in holdings {
            check_texts([&new.iban, &new.organiser])?;
            if holders.is_new(new) {
                let is_first = holders.terms(new.provider, &new.iban, u64::MAX).is_none();
                let from_ms = if is_first || new.is_override {
                    0
                } else if new.from_ms == 0 {
                    let started = self.order_book().all_payments().filter(|it| it.provider == new.provider);
                    let last_ms =
                        started.map(|it| it.asked_at_ms).chain(self.after_sale.ledger.last_transfer_ms(new)).max();
                    last_ms.unwrap_or(0).saturating_add(1)
                } else {
                    new.from_ms
                };
                holders.records.push(Holding { from_ms, ..new.clone() });
            }
        }
        if holders != *self.extensions.holders {
            self.checks_passed = true;
            if self.extensions.holders.records.is_empty() {
                holders.closed_ms = self.after_sale.header.closed_until_ms();
            }
            self.extensions.holders = Arc::new(holders);
            self.reconcile_holders();
        }
        success()
    }

    /// Returns the ledger's providers whose holder and fee are not recorded. Releases before 0.4 recorded none.
    pub fn accounts_without_holder(&self) -> Vec<ShortString> {
        let holders = &self.extensions.holders;
        let mut names = self.ledger().providers();
        names.retain(|it| holders.terms(*it, "", u64::MAX).is_none());
        names
    }

    /// Posts whatever the ledger lacks to agree with the holders.
    pub fn reconcile_holders(&mut self) {
        self.derive_all();
        self.post(Cause::Transfer, OrderId(0));
    }

    /// Forgets the holders of test mode, except those that an operator has named. The ledger must be new.
    pub(crate) fn reset_holders(&mut self) {
        let holders = Arc::make_mut(&mut self.extensions.holders);
        holders.records.retain(|it| it.is_override);
        (holders.closed_ms, holders.tax_paid_out_from_ms) = (0, None);
        self.derive_all();
    }

    /// Drafts the derived legs of all payments and transfers, less those that are posted.
    fn derive_all(&mut self) {
        let (ledger, holders) = (&mut self.after_sale.ledger, &self.extensions.holders);
        // Accounts are numbered at their first use, so all replicas must visit the payments in the same order.
        let mut payments = Vec::from_iter(self.orders.payments().into_iter().flat_map(Payments::all));
        payments.sort_unstable_by_key(|payment| payment.order);
        for payment in payments {
            ledger.derive_payment(holders, payment, 1);
        }
        let transfers = ledger.postings().filter(|it| it.cause == Cause::Transfer);
        for posting in Vec::from_iter(transfers.cloned()) {
            ledger.derive_again(holders, &posting);
        }
    }
}

impl Ledger {
    /// Returns when an operator last recorded a fee or a payout of an account.
    fn last_transfer_ms(&self, holding: &Holding) -> Option<u64> {
        let ledger = self;
        let is_own = |account| ledger.custodian(account) == Some(Custodian::Provider(holding.provider));
        let mut transfers = ledger.postings().filter(|it| it.order == OrderId(0));
        let last = transfers.rfind(|it| it.legs.iter().any(|leg| is_own(leg.account)));
        last.map(|it| it.at_ms)
    }
}
