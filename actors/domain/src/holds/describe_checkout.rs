//! `DescribeCheckout`: stores the buyer's contact and the ticket holders before an order's payment starts. These
//! details are attached to the order when it is placed. If it never is, `DropCheckouts` removes them.
//!
//! An *envelope* is an encrypted record of personal data in the sale's vault. A ticket's *place* is its index in its
//! order. `group` is the buying group that the order will join, or 0 for none.

use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::ids::{HoldId, OrderId, PartnerId};
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, check_len, success};
use crate::orders::vault::{CHECKOUT_HOLDERS_MAX, Envelope, Origin, VaultEntry};
use crate::sale::Sale;
use crate::sale::parts::Contacts;

impl Sale {
    /// `holders_and_answers` mixes two kinds of envelope, which are numbered differently:
    ///
    /// - A ticket holder has the ticket's place, counted from 0.
    /// - Answers to the event's questions have a *position*: 0 for the order, and from 1 for its tickets.
    pub(crate) fn describe_checkout(
        &mut self,
        partner: PartnerId,
        order: OrderId,
        hold: Option<HoldId>,
        contact: Option<&Arc<Envelope>>,
        holders_and_answers: &[(u16, Arc<Envelope>)],
        group: u64,
    ) -> CommandResult {
        let contact = contact.map(|contact| (None, contact));
        let numbered = holders_and_answers.iter().map(|(number, envelope)| (Some(*number), envelope));
        // The contact comes last, so that the holders are already set when it triggers the confirmation.
        let envelopes = numbered.chain(contact);
        let (answers, holders): (Vec<_>, Vec<_>) =
            holders_and_answers.iter().cloned().partition(|(_, it)| it.has_answers());
        let holders = holders.as_slice();
        check_len(holders.len(), CHECKOUT_HOLDERS_MAX)?;
        // The order's own answers may come on top of those for each ticket.
        check_len(answers.len().saturating_sub(1), CHECKOUT_HOLDERS_MAX)?;
        self.vault.check_all(envelopes.clone().map(|(_, it)| it))?;
        for (_, holder) in holders {
            if holder.tags.sends_at_ms.is_some() && !(self.sells_gift_cards() && self.has(Feature::GiftCardRecipients))
            {
                return Err(Rejection::NotForGiftCards);
            }
            self.vault.check_holder(holder)?;
        }
        if let Some(hold) = hold {
            let held = self.seating.check_hold(hold, partner)?;
            self.orders.check_no_open_payment(hold)?;
            let tickets = self.seating.tickets_in(&held.hold().seats);
            // The last ticket has place `tickets - 1`, but position `tickets`.
            if holders.iter().any(|(place, _)| u32::from(*place) >= tickets)
                || answers.iter().any(|(position, _)| u32::from(*position) > tickets)
            {
                return Err(Rejection::UnknownTicket);
            }
            self.check_registered(held.hold(), holders)?;
        }
        let _unused_id = self.orders.check_new(order)?;
        self.check_documents(order, hold, holders)?;

        self.checks_passed = true;
        // Replace any details that this partner stored for the order earlier.
        self.take_checkout(order, |_, entry| entry.partner == partner);
        for (place, envelope) in envelopes {
            let origin = Origin::Checkout { order, hold, place, group };
            self.store_envelope(partner, origin, envelope);
        }
        success()
    }

    /// Removes the selected entries of an unpaid order from the vault, and returns them.
    pub(crate) fn take_checkout(
        &mut self,
        order: OrderId,
        predicate: impl Fn(&Sale, &VaultEntry) -> bool,
    ) -> Vec<VaultEntry> {
        if !self.vault.has_checkouts() {
            return Vec::new();
        }
        let entries = self.vault.checkouts(order..=order);
        let selected = entries.filter(|(_, _, entry)| predicate(self, entry));
        let numbers: Vec<u32> = selected.map(|(_, number, _)| number).collect();
        numbers.into_iter().filter_map(|number| self.vault.remove(number)).collect()
    }
}

impl Contacts<'_> {
    /// Returns the buying group that was stored for a new order.
    pub(crate) fn checkout_group(self, order: OrderId) -> Option<(PartnerId, String)> {
        if !self.vault.has_checkouts() {
            return None;
        }
        self.vault.checkouts(order..=order).find_map(|(_, _, entry)| match entry.origin {
            Origin::Checkout { hold, group, .. }
                if group > 0 && hold == self.book.orders.get(order).map(|it| it.hold) =>
            {
                Some((entry.partner, group.to_string()))
            }
            _ => None,
        })
    }
}
