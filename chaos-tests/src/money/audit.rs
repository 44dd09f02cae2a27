//! Compares a fully settled sale with the records of the providers and the bank.
//!
//! An *outside* refund is one that was made at the provider, without a request from the sale. An *unmatched* charge is
//! money that belongs to no order and waits for staff.

use std::collections::BTreeSet;

use onsale_core::ids::OrderId;
use onsale_core::order::OrderState;
use onsale_core::orders::{ChargeDisposition, DisputeStage, Money, Payment};

use super::provider::ChargeKey;
use super::{PARTNER_PAYMENT, PROVIDERS, Simulation, Violation};
use crate::provider::Charge;
use crate::provider::ledger::{Account, Balances};

impl Simulation {
    /// Fails unless `condition` holds. The error shows both sides' view of the order, and the commands that led to it.
    pub(super) fn require(&self, condition: bool, order: u128, message: &str) -> Result<(), Violation> {
        if condition {
            return Ok(());
        }
        let records = Vec::from_iter(self.charges.iter().filter(|(key, _)| key.order == order));
        let payment = self.sale.payment(OrderId(order));
        let mut lines = vec![format!("{message}\n{records:?}\n{payment:?}")];
        for (_, command) in self.log.iter().filter(|it| it.0 == order) {
            let line = format!("{command:?}");
            if !lines.contains(&line) {
                lines.push(line);
            }
        }
        Err(lines.join("\n"))
    }

    pub(super) fn is_paid(&self, order: u128) -> bool {
        let order = self.sale.order(OrderId(order));
        order.is_some_and(|it| it.state == OrderState::Paid)
    }

    pub(super) fn total(&self, order: u128) -> i64 {
        let priced = self.sale.price_of_order(OrderId(order));
        priced.map_or(0, |it| it.price.total)
    }

    /// Checks every charge and transfer, that every paid order is backed by money, and that the ledger's balances equal
    /// those computed from the external records.
    pub(super) fn compare(&mut self) -> Result<(), Violation> {
        self.check_invariants()?;
        let (mut expected, mut paying) = (Balances::default(), BTreeSet::new());
        for (key, record) in self.charges.clone() {
            if self.compare_charge(&key, &record, &mut expected)? {
                paying.insert(key.order);
            }
        }
        for (order, balance) in self.transfers.clone() {
            let is_paid = self.is_paid(order);
            let expected_balance = self.total(order) * i64::from(is_paid);
            let message = format!("the bank has kept {balance}");
            self.require(balance == expected_balance, order, &message)?;
            self.count("paid by transfer", is_paid);
            expected.add(Account::Held(Payment::BANK_TRANSFER.into()), Money::new("EUR", balance));
            paying.insert(order);
        }
        for order in self.sale.orders() {
            let id = order.id.0;
            let is_covered = paying.contains(&id) || order.payment.as_bytes() == PARTNER_PAYMENT || self.total(id) == 0;
            self.require(is_covered || !self.is_paid(id), id, "nobody has paid")?;
        }
        Balances::of(&self.sale).check(&expected, &[])
    }

    /// Checks that a charge pays for an order, was refunded exactly once, or is listed as unmatched. Returns whether it
    /// pays for an order.
    fn compare_charge(&mut self, key: &ChargeKey, record: &Charge, expected: &mut Balances) -> Result<bool, Violation> {
        let (order, provider, name) = (key.order, key.provider, key.reference.as_slice());
        // References are unique only within one provider.
        let charge = self.sale.payment(OrderId(order)).and_then(|payment| {
            let mut charges = payment.charges.iter();
            charges.find(|it| it.reference.as_bytes() == name && payment.provider_of(it).is(provider))
        });
        let Some(charge) = charge else {
            // The webhook may have been lost. The sale polls only for payments that it started, at the first provider.
            let is_polled = provider == PROVIDERS[0] && self.started.iter().any(|it| it.0 == order);
            self.require(!is_polled, order, "a charge is unknown")?;
            return Ok(false);
        };
        let net = record.net();
        let is_dispute_lost = record.has_dispute(DisputeStage::Lost);
        // A refund whose request a rewind has lost counts like one from the provider's dashboard.
        // Such runs also refund single tickets, which staff pay by hand if the provider refuses.
        let requested = record.refunds.iter().map(|it| it.amount).chain([record.paid_manually]);
        let requested = requested.filter(|_| self.has_rewinds);
        let refunded_outside: i64 = record.outside.iter().map(|it| it.amount).chain(requested).sum();
        let has_bought = charge.disposition == ChargeDisposition::Pays;
        let pays = has_bought && self.is_paid(order);
        let is_unmatched = charge.disposition == ChargeDisposition::Unmatched && !is_dispute_lost;
        if pays {
            // The order names this charge, has its price, and can refund exactly the money that is left.
            let placed = self.sale.order(OrderId(order));
            let is_linked = placed.is_some_and(|it| it.payment.as_bytes() == name);
            let has_right_price = self.started.contains(&(order, record.money))
                && (refunded_outside > 0 || record.money == Money::new("EUR", self.total(order)));
            self.require(is_linked && has_right_price, order, "the wrong charge pays")?;
            let is_funded = net > 0 && !is_dispute_lost;
            self.require(is_funded, order, "tickets valid but unpaid")?;
            let is_right =
                self.sale.refundable(OrderId(order)) == Ok(net) && net >= record.money.amount - refunded_outside;
            self.require(is_right, order, "the refundable amount is wrong")?;
        } else if is_unmatched {
            let is_right = net > 0 && net == charge.unmatched();
            self.require(is_right, order, "the wrong amount is listed")?;
        } else {
            // The buyer has no tickets, so all money must be back. If tickets were revoked without a lost dispute or a
            // cancellation, the only valid reason is a full outside refund.
            self.require(net == 0, order, &format!("the buyer is short of {net}"))?;
            let is_revoked = has_bought && !is_dispute_lost && !self.given_up.contains(&order);
            let is_explained = !is_revoked || refunded_outside >= record.money.amount;
            self.require(is_explained, order, "tickets ended without a reason")?;
            self.count("ended by an outside refund", is_revoked);
        }
        self.count("paid", pays);
        self.count("partial outside refund", pays && refunded_outside > 0);
        self.count("unmatched", is_unmatched);
        self.count("refunded", record.effective_refunds().next().is_some());

        expected.add_charge(provider, record);
        expected.add(Account::Unmatched, Money { amount: -net * i64::from(is_unmatched), ..record.money });
        Ok(pays)
    }
}
