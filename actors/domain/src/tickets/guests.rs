//! Finds and corrects the addressee of a notification for a *guest*, a person without an order of their own: the
//! recipient of a gift, a waiting-room visitor, or a buyer whose payment is pending.
//!
//! An outbox entry's `subject` is the number of an order or a visitor. `place` is a ticket's index in its order.

use std::sync::Arc;

use onsale_core::ids::OrderId;
use onsale_core::rejection::Rejection;
use onsale_core::ticket::{Ticket, TicketNumber};

use crate::orders::outbox::{OutboxEntry, OutboxTopic};
use crate::orders::vault::{Envelope, VaultEntry};
use crate::sale::Sale;

impl Sale {
    /// Returns the addressee's contact, or `None` if it was erased or the message is outdated.
    pub fn guest(&self, entry: OutboxEntry) -> Option<&VaultEntry> {
        let ticket_at = |place| TicketNumber { order: entry.subject, place };
        match entry.topic {
            OutboxTopic::Admitted { until_ms }
            | OutboxTopic::AvailableAgain { until_ms }
            | OutboxTopic::ResaleReserved { until_ms }
                if self.now_ms < until_ms =>
            {
                self.vault.visitor(entry.subject)
            }
            OutboxTopic::WaitlistJoined => self.vault.visitor(entry.subject),
            // Reissuing the ticket's code raises its generation, which outdates the message.
            OutboxTopic::Given { place, generation }
                if self.ticket(ticket_at(place)).ok()?.generation == generation =>
            {
                self.invitee(ticket_at(place)).or_else(|| self.recipient(ticket_at(place)))
            }
            OutboxTopic::GiftMoved { place } | OutboxTopic::GiftChanged { place }
                if self.ticket(ticket_at(place)).is_ok() =>
            {
                self.recipient(ticket_at(place))
            }
            // The card may have been refunded while the email waited.
            OutboxTopic::GiftCardSent { place } => {
                let order = self.nth_order(entry.subject)?;
                let is_valid = self.tickets(order).ok()?.iter().any(|it| it.number.place == place);
                self.vault.card_recipient(order, place).filter(|_| is_valid)
            }
            OutboxTopic::GiftCancelled { place } => self.recipient(ticket_at(place)),
            OutboxTopic::GiftCameBack { .. } => {
                let givers_order = self.nth_order(entry.subject)?;
                self.vault.get(self.after_sale_record(givers_order)?.contact?)
            }
            OutboxTopic::GiftPassedOn { contact, .. } => self.vault.get(contact),
            OutboxTopic::SlowPayment { .. } => self.slow_payer(entry).map(|(_, contact)| contact),
            _ => None,
        }
    }

    /// Replaces the addressee's contact, without adding a message.
    pub(crate) fn correct_guest(&mut self, entry: OutboxEntry, contact: &Arc<Envelope>) -> Result<(), Rejection> {
        use OutboxTopic::{GiftCancelled, GiftChanged, GiftMoved, Given};
        if matches!(entry.topic, OutboxTopic::GiftPassedOn { .. } | OutboxTopic::GiftCameBack { .. }) {
            return Err(Rejection::TicketGivenAway);
        }
        // Staff could otherwise send a card's code, which is money, to any address.
        if matches!(entry.topic, OutboxTopic::GiftCardSent { .. }) {
            return Err(Rejection::NotForGiftCards);
        }
        self.vault.check_new(contact)?;
        let current = self.guest(entry).ok_or(Rejection::UnknownOrder)?;
        let corrected = VaultEntry {
            by_staff: current.by_staff,
            ..VaultEntry::new(current.partner, current.origin, contact, self.now_ms)
        };

        self.checks_passed = true;
        if let Given { place, .. } | GiftMoved { place } | GiftChanged { place } | GiftCancelled { place } = entry.topic
        {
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

    /// Returns the contact of the person to whom a ticket was given, once they have accepted it.
    pub fn recipient(&self, ticket: TicketNumber) -> Option<&VaultEntry> {
        self.vault.get(self.ticket_record(ticket)?.recipient?).filter(|_| self.invitee(ticket).is_none())
    }

    /// Sends an invitee the invitation, or a recipient the ticket's current code unless it is offered for resale.
    pub(crate) fn send_gift(&mut self, number: TicketNumber) {
        let is_off_resale = self.ticket_record(number).is_some_and(|record| record.offer.is_none());
        let has_addressee = self.invitee(number).is_some() || (is_off_resale && self.recipient(number).is_some());
        if has_addressee && let Ok(Ticket { order, generation, .. }) = self.ticket(number) {
            self.notify(order, OutboxTopic::Given { place: number.place, generation });
        }
    }

    pub(crate) fn notify_recipients(&mut self, order: OrderId, tickets: &[Ticket], topic: fn(u16) -> OutboxTopic) {
        for ticket in tickets {
            if self.recipient(ticket.number).is_some() {
                self.notify(order, topic(ticket.number.place));
            }
        }
    }
}
