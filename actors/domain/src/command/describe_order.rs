//! `DescribeOrder`: an order gets the buyer's addresses, which start its notices, and the referral code that brought it.

use super::service::{Served, served, short};
use crate::books::Cause;
use crate::ids::{OrderId, PartnerId};
use crate::office::{Contact, What};
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    pub(super) fn describe_order(
        &mut self,
        partner: PartnerId,
        order: OrderId,
        contact: Option<&Contact>,
        referral: &String,
    ) -> Served {
        short(contact.into_iter().flat_map(Contact::texts))?;
        let number = self.till.check_paid(order, partner)?.count();
        let known = self.case(order).cloned().unwrap_or_default();
        let is_referred = !referral.is_empty() && !known.referral.eq_ignore_ascii_case(referral);
        if is_referred && !known.referral.is_empty() {
            return Err(Rejection::AlreadyNamed);
        }
        if is_referred && self.office.policy_at(number).referral(referral).is_none() {
            return Err(Rejection::UnknownReferral);
        }

        self.changing = true;
        if is_referred {
            let (before, currency) = (self.shares_of(order), self.currency());
            self.change_case(order, |case| case.referral.clone_from(referral));
            self.shares_of(order)
                .less(&before)
                .credit(&mut self.office.books, currency);
            self.post(Cause::Referral, order);
        }
        if let Some(contact) = contact {
            for (new, old) in [
                (&contact.mail, &known.contact.mail),
                (&contact.paper_to, &known.contact.paper_to),
            ] {
                if new != old {
                    self.watch_address(order, new);
                }
            }
            self.address(order, contact);
        }
        served()
    }

    /// Keeps addresses that differ from the order's, and has them written to.
    pub(super) fn address(&mut self, order: OrderId, contact: &Contact) {
        let known = self
            .case(order)
            .map(|case| case.contact.clone())
            .unwrap_or_default();
        if known != *contact {
            self.change_case(order, |case| case.contact.clone_from(contact));
            let (paper, invoice) = (
                known.paper_to != contact.paper_to,
                known.invoice_to != contact.invoice_to,
            );
            self.tell(order, What::Addressed { paper, invoice });
        }
    }
}
