//! `CorrectContact`: replaces the contact of an order that is paid, has ended or awaits its payment.
//!
//! A new email address ends the links and ticket codes that the old one was sent. The calling node checks who may read
//! the contact, and sends this command for each order of the purchase.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_core::ids::{OrderId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_core::stored;

use crate::command::service::{CommandResult, success};
use crate::orders::outbox::{OutboxTopic, SlowPaymentStage};
use crate::orders::season_part::SeasonStatus;
use crate::orders::vault::{Envelope, Origin, Tag, VaultEntry};
use crate::sale::Sale;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Correction {
    pub order: OrderId,
    /// The fingerprint of the present contact, so that a late repeat undoes neither a newer change nor an erasure.
    pub replaces: u128,
    pub contact: Arc<Envelope>,
    /// The most address changes that any order of the purchase has had. They all accept the same links.
    pub email_changes: u32,
    pub keeps_codes: bool,
    pub by_staff: bool,
    /// Only checks the limits of the new address, so that one event does not refuse after another has changed.
    pub is_dry_run: bool,
}

stored!(Correction: order replaces contact email_changes keeps_codes by_staff is_dry_run);

impl Sale {
    pub(crate) fn correct_order_contact(&mut self, correction: &Correction) -> CommandResult {
        let (order, contact) = (correction.order, &correction.contact);
        self.vault.check_new(contact)?;
        let number = self.contact_number(order).ok_or(Rejection::UnknownOrder)?;
        let old = self.vault.get(number).ok_or(Rejection::UnknownOrder)?.clone();
        if old.envelope.fingerprint == contact.fingerprint {
            return success();
        } else if old.envelope.fingerprint() != correction.replaces {
            return Err(Rejection::AlreadyNamed);
        }
        if !correction.by_staff && old.envelope.tags.mailbox != contact.tags.mailbox {
            let hold = match old.origin {
                Origin::Checkout { hold, .. } => hold,
                _ => None,
            };
            self.check_new_contact(old.partner, order, hold, contact)?;
        }
        let email_changes = self.email_changes(order).max(correction.email_changes).saturating_add(1);
        let seller = self.orders.get(order).map(|it| it.partner);
        if correction.is_dry_run {
            return success();
        }

        // Store the new contact: for a paid order, an ended one, or one that awaits its payment.
        match seller {
            Some(seller) if self.is_paid(order) => {
                self.describe_order(seller, order, Some(contact), &String::new())?;
            }
            Some(_) => self.replace_contact(order, number, contact)?,
            None => {
                self.checks_passed = true;
                self.vault.remove(number);
                // The link keeps the customer's ID, even if the subject changes.
                self.vault.push(Some(VaultEntry {
                    envelope: Arc::clone(contact),
                    replaces: Some(number),
                    at_ms: self.now_ms,
                    ..old.clone()
                }));
                if self.payment(order).is_some_and(|it| it.is_processing()) {
                    self.notify_payer(order, SlowPaymentStage::Started);
                }
            }
        }
        if old.envelope.tags.mail != contact.tags.mail {
            self.drop_earlier_attempts(order, old.origin, old.envelope.tags.mail);
            self.corrections_mut().disowned.remove(&order);
            // Staff check whose order it is, but a buyer can type anybody's address.
            self.note_verification(order, correction.by_staff);
            if seller.is_some() {
                self.change_after_sale_record(order, |record| record.email_changes = email_changes);
            } else {
                self.corrections_mut().unpaid.insert(order, email_changes);
            }
            self.readdress_renewal(order);
            if !correction.keeps_codes && self.check_unleased(order).is_ok() {
                self.replace_buyers_codes(order);
            }
        }
        success()
    }

    /// Removes the details of abandoned attempts to pay for the same hold, which have the old address too.
    fn drop_earlier_attempts(&mut self, order: OrderId, origin: Origin, mail: Tag) {
        let own_hold = match origin {
            Origin::Checkout { hold, .. } => hold,
            _ => self.orders.get(order).map(|it| it.hold),
        };
        let attempt = |number| match self.vault.get(number)?.origin {
            Origin::Checkout { order, hold, .. } if hold.is_some() && hold == own_hold => Some(order),
            _ => None,
        };
        for attempt in Vec::from_iter(self.vault.tagged(mail, 0).filter_map(attempt)) {
            if attempt != order && !self.is_awaited(attempt) {
                self.take_checkout(
                    attempt,
                    |_, entry| matches!(entry.origin, Origin::Checkout { hold, .. } if hold == own_hold),
                );
            }
        }
    }

    /// The old address was never sent the code of a ticket that has been given away.
    fn replace_buyers_codes(&mut self, order: OrderId) {
        let mut tickets = self.tickets(order).unwrap_or_default();
        tickets.retain(|ticket| !self.is_given_away(ticket.number) && self.check_reissue(ticket).is_ok());
        for ticket in &tickets {
            self.ticket_codes.reissue(ticket.number);
            self.readdress_card(ticket);
            self.replace_gift_code(ticket);
            // The owner of the old address may have offered the ticket to themselves.
            self.remove_invitee(ticket.number);
            self.after_sale.ticket_records.update(ticket.number, |record| {
                (record.reissued_ms, record.recipient) = (self.now_ms, None);
            });
        }
        if !tickets.is_empty() {
            self.mark_order_changed(order);
            // One notification covers the whole order.
            self.notify(order, OutboxTopic::Reissued);
        }
    }

    /// Returns the orders of the same purchase that this `event` knows of. They may know of further ones.
    pub fn purchase_neighbours(&self, event: SaleId, order: OrderId) -> BTreeSet<(SaleId, OrderId)> {
        let mut found = BTreeSet::from_iter(self.linked_orders(order));
        found.extend(self.exchange_family(order).into_iter().map(|it| (event, it)));
        if let Some(season) = self.season(order).filter(|it| it.standing != SeasonStatus::Unsold) {
            found.extend(season.others.iter().chain([&season.terms.first]).map(|it| (*it, order)));
        }
        found
    }
}
