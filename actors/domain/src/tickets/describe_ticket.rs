//! `DescribeTicket`: sets a ticket's holder or its medium (a wristband or card). `None` leaves a value unchanged.
//!
//! The name can be set only once. Changing the holder needs `GiveTicket`, even after an erasure. The same holder may
//! add a data-subject ID, and may add a document number once. An empty medium unbinds a lost one.
//!
//! Encrypted holders are compared by keyed hashes: `tags` of single fields (0 if absent), and a `fingerprint` of all.
//! A ticket's `place` is its index in its order.

use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::rejection::Rejection;
use onsale_core::ticket::TicketNumber;

use crate::command::service::{CommandResult, check_texts, success};
use crate::orders::TicketIndexKey;
use crate::orders::outbox::OutboxTopic;
use crate::orders::vault::{Envelope, Origin, Tags, VaultEntry};
use crate::sale::Sale;

#[derive(Clone, Copy)]
pub(crate) struct TicketDetails<'a> {
    pub holder: Option<&'a Arc<Envelope>>,
    pub medium: Option<&'a String>,
    pub by_staff: bool,
}

impl Sale {
    /// Updates a ticket, and resends it if it had no holder before.
    pub(crate) fn describe_and_resend(
        &mut self,
        partner: PartnerId,
        order: OrderId,
        place: u16,
        details: TicketDetails<'_>,
    ) -> CommandResult {
        let unnamed =
            self.ticket_book().ticket_of(order, place).ok().map(|it| it.number).filter(|it| self.holder(*it).is_none());
        let done = self.describe_ticket(partner, order, place, details)?;
        // Send the newly named ticket to its gift recipient, or else to the buyer.
        if let Some(number) = unnamed.filter(|_| self.has(Feature::TicketNotifications) && details.holder.is_some()) {
            if self.recipient(number).is_some() {
                self.send_gift(number);
            } else if self.contact(order).is_some() {
                self.notify(order, OutboxTopic::HolderNamed { place });
            }
        }
        Ok(done)
    }

    pub(crate) fn describe_ticket(
        &mut self,
        partner: PartnerId,
        order: OrderId,
        place: u16,
        TicketDetails { holder, medium, by_staff }: TicketDetails<'_>,
    ) -> CommandResult {
        check_texts(medium)?;
        if let Some(holder) = holder {
            self.vault.check_holder(holder)?;
        }
        self.orders.check_paid(order, partner)?;
        let ticket = self.ticket_book().ticket_of(order, place)?;
        let number = ticket.number;
        let old_id = self.ticket_record(number).and_then(|record| record.holder);
        let current = self.holder(number);
        // After an erasure, `old_id` remains but `current` is gone, so every name counts as another person.
        let is_other = |new: &Arc<Envelope>| current.is_none_or(|old| !adds_to(&new.tags, &old.tags));
        if old_id.is_some() && holder.is_some_and(is_other) {
            return Err(Rejection::AlreadyNamed);
        }
        // An unchanged holder is not stored again.
        let holder = holder.filter(|new| current.is_none_or(|old| old.fingerprint != new.fingerprint));
        if let Some(holder) = holder {
            self.check_document(&ticket, holder)?;
        }
        // A wristband or card can belong to only one ticket.
        let bound = medium
            .and_then(|id| self.tickets_indexed_under(TicketIndexKey::medium(id), TicketNumber::default()).next());
        if bound.is_some_and(|other| other != number) {
            return Err(Rejection::MediumInUse);
        }

        self.checks_passed = true;
        let origin = Origin::Ticket { order, place };
        let entry = holder.map(|holder| VaultEntry::new(partner, origin, holder, self.now_ms));
        let holder = entry.map(|entry| self.vault.store(VaultEntry { by_staff, replaces: old_id, ..entry }));
        self.after_sale.ticket_records.update(number, |record| {
            record.holder = holder.or(record.holder);
            medium.inspect(|medium| record.medium.clone_from(medium));
        });
        if let Some(medium) = medium {
            self.link_card(&ticket, medium);
        }
        self.mark_order_changed(order);
        success()
    }
}

/// Returns whether the new tags only add to the old ones. Document numbers are never compared, because that would let a
/// caller guess them.
fn adds_to(new: &Tags, old: &Tags) -> bool {
    new.name == old.name && old.document == 0 && [0, new.subject].contains(&old.subject)
}
