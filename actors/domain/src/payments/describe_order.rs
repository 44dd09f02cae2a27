//! `DescribeOrder`: sets an order's referral code and the buyer's contact details, which triggers its notifications.
//!
//! An *envelope* is an encrypted record of personal data in the sale's vault. Its `tags` are keyed hashes of single
//! fields (0 if absent), and `fingerprint` is a hash of all its contents.

use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, success};
use crate::money::ledger::Cause;
use crate::orders::outbox::OutboxTopic;
use crate::orders::vault::{Envelope, Origin, Tags, VaultEntry};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn describe_order(
        &mut self,
        partner: PartnerId,
        order: OrderId,
        contact: Option<&Arc<Envelope>>,
        referral: &String,
    ) -> CommandResult {
        contact.map_or(Ok(()), |contact| self.vault.check_new(contact))?;
        let number = self.orders.check_paid(order, partner)?.index();
        contact.map_or(Ok(()), |contact| self.contacts().check_invoice_address(order, contact))?;
        let old_record = self.after_sale_record(order).cloned().unwrap_or_default();
        let has_new_referral = !referral.is_empty() && !old_record.referral.eq_ignore_ascii_case(referral);
        if has_new_referral && !old_record.referral.is_empty() {
            return Err(Rejection::AlreadyNamed);
        }
        let policy = self.after_sale.policy_at(number);
        if has_new_referral && policy.referral(referral).is_none() {
            return Err(Rejection::UnknownReferral);
        }

        self.checks_passed = true;
        // A referral earns commission, which changes how the order's price is divided among the ledger's accounts. Post
        // the difference: from the recorded division if the order has a money history, and otherwise from its price.
        if has_new_referral && self.has(Feature::Reversals) && self.order_book().has_money_history(order) {
            let mut money = self.money_of(order);
            self.change_after_sale_record(order, |record| record.referral.clone_from(referral));
            let before = core::mem::replace(&mut money.posted, self.earned_shares(order));
            self.draft_debits(&before.minus(&money.posted));
            self.edit_orders().put_money(order, money);
            self.post(Cause::Referral, order);
        } else if has_new_referral {
            let (before, currency) = (self.shares_of(order), self.pricing().currency());
            self.change_after_sale_record(order, |record| record.referral.clone_from(referral));
            self.shares_of(order).minus(&before).credit(&mut self.after_sale.ledger, currency);
            self.post(Cause::Referral, order);
        }
        let old = self.contact(order).cloned().unwrap_or_default();
        if let Some(contact) = contact.filter(|contact| contact.fingerprint != old.fingerprint) {
            let (new, old) = (&contact.tags, &old.tags);
            // Flag a changed email or postal address that too many orders share. The vault counts those in `counted`.
            let counted = [(new.mailbox, old.mailbox), (new.paper_to, old.paper_to)]
                .into_iter()
                .filter(|(new, old)| new != old && self.flag_shared_address(order, *new))
                .map(|(new, _)| new)
                .collect();
            let entry = VaultEntry::new(partner, Origin::Order { order }, contact, self.now_ms);
            let envelope = self.vault.store(VaultEntry { replaces: old_record.contact, counted, ..entry });
            self.set_contact(order, envelope);
            // Counting the change invalidates the links that were sent to the old email address.
            if self.has(Feature::EmailChanges) && old_record.contact.is_some() && new.mail != old.mail {
                self.change_after_sale_record(order, |it| it.email_changes = it.email_changes.saturating_add(1));
            }
        }
        success()
    }

    /// Makes a vault entry the order's contact, and queues a notification to it.
    pub(crate) fn set_contact(&mut self, order: OrderId, envelope: u32) {
        let tags = |sale: &Sale| sale.contact(order).map_or_else(Tags::default, |contact| contact.tags.clone());
        self.mark_for_invoicing(order);
        let old = tags(self);
        self.change_after_sale_record(order, |record| record.contact = Some(envelope));
        if old.mail == 0 {
            self.renew_cards(order);
        }
        let new = tags(self);
        // A new postal address asks for paper tickets. Before stored invoices, a new invoice address asked for an
        // invoice.
        let paper = old.paper_to != new.paper_to;
        let invoice = old.invoice_to != new.invoice_to && !self.has(Feature::StoredInvoices);
        self.notify(order, OutboxTopic::Addressed { paper, invoice });
    }
}
