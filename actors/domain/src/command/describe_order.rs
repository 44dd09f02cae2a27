//! `DescribeOrder`: an order gets the buyer's addresses, which start its notices, and the referral code that brought it.

use std::sync::Arc;

use super::service::{Served, served};
use crate::after_sale::OutboxTopic;
use crate::features::Feature;
use crate::ids::{OrderId, PartnerId};
use crate::ledger::Cause;
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::vault::{Envelope, Origin, Tags};

impl Sale {
    pub(super) fn describe_order(
        &mut self,
        partner: PartnerId,
        order: OrderId,
        contact: Option<&Arc<Envelope>>,
        referral: &String,
    ) -> Served {
        contact.map_or(Ok(()), |contact| self.vault.check_new(contact))?;
        let number = self.orders.check_paid(order, partner)?.count();
        contact.map_or(Ok(()), |contact| self.check_invoice_address(order, contact))?;
        let known = self.case(order).cloned().unwrap_or_default();
        let is_referred = !referral.is_empty() && !known.referral.eq_ignore_ascii_case(referral);
        if is_referred && !known.referral.is_empty() {
            return Err(Rejection::AlreadyNamed);
        }
        if is_referred
            && self
                .after_sale
                .policy_at(number)
                .referral(referral)
                .is_none()
        {
            return Err(Rejection::UnknownReferral);
        }

        self.changing = true;
        if is_referred && self.has(Feature::Reversals) && self.has_money_history(order) {
            let mut money = self.money_of(order);
            self.change_case(order, |case| case.referral.clone_from(referral));
            let before = core::mem::replace(&mut money.posted, self.earned(order));
            self.draft_debits(&before.less(&money.posted));
            self.put_money(order, money);
            self.post(Cause::Referral, order);
        } else if is_referred {
            let (before, currency) = (self.shares_of(order), self.currency());
            self.change_case(order, |case| case.referral.clone_from(referral));
            self.shares_of(order)
                .less(&before)
                .credit(&mut self.after_sale.ledger, currency);
            self.post(Cause::Referral, order);
        }
        let old = self.contact(order).cloned().unwrap_or_default();
        if let Some(contact) = contact.filter(|contact| contact.print != old.print) {
            let (new, old) = (&contact.tags, &old.tags);
            let counted = [(new.mailbox, old.mailbox), (new.paper_to, old.paper_to)]
                .into_iter()
                .filter(|(new, old)| new != old && self.watch_address(order, *new))
                .map(|(new, _)| new)
                .collect();
            let origin = Origin::Order { order };
            let number = self.keep((partner, false), origin, contact, known.contact, counted);
            self.address(order, number);
            if self.has(Feature::EmailChanges) && known.contact.is_some() && new.mail != old.mail {
                self.change_case(order, |case| {
                    case.email_changes = case.email_changes.saturating_add(1)
                });
            }
        }
        served()
    }

    /// Gives an order the addresses in an envelope, and has them written to.
    pub(super) fn address(&mut self, order: OrderId, envelope: u32) {
        let tags = |sale: &Sale| {
            let contact = sale.contact(order);
            contact.map_or_else(Tags::default, |contact| contact.tags.clone())
        };
        self.mark_for_invoicing(order);
        let old = tags(self);
        self.change_case(order, |case| case.contact = Some(envelope));
        let new = tags(self);
        let (paper, invoice) = (
            old.paper_to != new.paper_to,
            old.invoice_to != new.invoice_to && !self.has(Feature::StoredInvoices),
        );
        self.tell(order, OutboxTopic::Addressed { paper, invoice });
    }
}
