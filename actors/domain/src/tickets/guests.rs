//! Notifications for guests, who have no order of their own: recipients of gifts, visitors of the waiting room, and
//! buyers whose payment is slow.
//!
//! An outbox entry's `subject` is the number of an order or a visitor. `place` is a ticket's index in its order. The
//! *vault* stores personal data in encrypted *envelopes*.

use std::sync::Arc;

use onsale_core::ids::OrderId;
use onsale_core::rejection::Rejection;
use onsale_core::ticket::{Ticket, TicketNumber};

use crate::orders::outbox::{OutboxEntry, OutboxTopic};
use crate::orders::vault::{Envelope, VaultEntry};
use crate::sale::Sale;

impl Sale {
    /// Returns the contact that an entry for a guest goes to, or `None` if it was erased or the message is outdated.
    pub fn guest(&self, entry: OutboxEntry) -> Option<&VaultEntry> {
        let order = entry.subject;
        let ticket = |place| self.ticket(TicketNumber { order, place }).ok();
        let place = match entry.topic {
            OutboxTopic::Admitted { until_ms }
            | OutboxTopic::AvailableAgain { until_ms }
            | OutboxTopic::ResaleReserved { until_ms } => {
                let contact = self.vault.visitor(entry.subject);
                return contact.filter(|_| self.now_ms < until_ms);
            }
            OutboxTopic::WaitlistJoined => return self.vault.visitor(entry.subject),
            // The generation rises when the ticket's code is reissued, which makes this message outdated.
            OutboxTopic::Given { place, generation } if ticket(place)?.generation == generation => {
                if let Some(invitee) = self.invitee(TicketNumber { order, place }) {
                    return Some(invitee);
                }
                place
            }
            OutboxTopic::GiftMoved { place } if ticket(place).is_some() => place,
            OutboxTopic::GiftCancelled { place } => place,
            OutboxTopic::GiftCameBack { .. } => {
                return self.vault.get(self.after_sale_record(self.nth_order(order)?)?.contact?);
            }
            OutboxTopic::GiftPassedOn { contact, .. } => return self.vault.get(contact),
            OutboxTopic::SlowPayment { .. } => return Some(self.slow_payer(entry)?.1),
            _ => return None,
        };
        self.recipient(TicketNumber { order, place })
    }

    /// Replaces the contact that an entry for a guest goes to, without adding a message.
    pub(crate) fn correct_guest(&mut self, entry: OutboxEntry, contact: &Arc<Envelope>) -> Result<(), Rejection> {
        use OutboxTopic::{GiftCancelled, GiftMoved, Given};
        if matches!(entry.topic, OutboxTopic::GiftPassedOn { .. } | OutboxTopic::GiftCameBack { .. }) {
            return Err(Rejection::TicketGivenAway);
        }
        self.vault.check_new(contact)?;
        let current = self.guest(entry).ok_or(Rejection::UnknownOrder)?;
        let corrected = VaultEntry {
            by_staff: current.by_staff,
            ..VaultEntry::new(current.partner, current.origin, contact, self.now_ms)
        };

        self.checks_passed = true;
        if let Given { place, .. } | GiftMoved { place } | GiftCancelled { place } = entry.topic {
            let ticket = TicketNumber { order: entry.subject, place };
            let old = self.ticket_record(ticket).and_then(|record| record.recipient);
            let new = Some(self.vault.store(VaultEntry { replaces: old, ..corrected }));
            self.after_sale.ticket_records.update(ticket, |record| record.recipient = new);
        } else if let Some((old, _)) = self.slow_payer(entry) {
            self.vault.remove(old);
            self.vault.store(corrected);
        } else {
            self.vault.remove_visitor(entry.subject);
            self.vault.store(corrected);
        }
        Ok(())
    }

    /// Returns the contact of the person to whom a ticket was given.
    pub fn recipient(&self, ticket: TicketNumber) -> Option<&VaultEntry> {
        let contact = self.vault.get(self.ticket_record(ticket)?.recipient?);
        contact.filter(|_| self.invitee(ticket).is_none())
    }

    /// Sends a ticket's current code to its recipient, unless the ticket is offered for resale. An invitee gets the
    /// invitation instead.
    pub(crate) fn send_gift(&mut self, number: TicketNumber) {
        let record = self.ticket_record(number);
        let has_code = record.is_some_and(|record| record.offer.is_none());
        if (self.invitee(number).is_some() || has_code && self.recipient(number).is_some())
            && let Ok(Ticket { order, generation, .. }) = self.ticket(number)
        {
            self.notify(order, OutboxTopic::Given { place: number.place, generation });
        }
    }

    /// Notifies each recipient of an order's tickets.
    pub(crate) fn notify_recipients(&mut self, order: OrderId, topic: fn(u16) -> OutboxTopic) {
        for ticket in self.tickets(order).unwrap_or_default() {
            if self.recipient(ticket.number).is_some() {
                self.notify(order, topic(ticket.number.place));
            }
        }
    }
}
