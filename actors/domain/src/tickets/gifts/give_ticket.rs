//! `GiveTicket`: transfers a ticket to a new holder with a new code. The old code and wristband stop working at once.
//!
//! A ticket's `place` is its index in its order. `planted` is true only in mutation tests.

use std::sync::Arc;

use onsale_core::bugs::{Bug, planted};
use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::rejection::Rejection;
use onsale_core::ticket::Ticket;

use crate::command::service::{CommandResult, success};
use crate::event::policy::TransferPolicy;
use crate::orders::outbox::{CodeChange, OutboxTopic};
use crate::orders::vault::{Envelope, Origin};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn give_ticket(
        &mut self,
        partner: PartnerId,
        order: OrderId,
        place: u16,
        holder: Option<&Arc<Envelope>>,
    ) -> CommandResult {
        if let Some(holder) = holder {
            self.vault.check_holder(holder)?;
        }
        let (ticket, _) = self.check_transferable(partner, order, place, TransferPolicy::Gift)?;

        self.checks_passed = true;
        self.remove_invitee(ticket.number);
        // If the ticket was itself a gift, tell its previous recipient that it has been passed on.
        let previous = self.ticket_record(ticket.number).filter(|it| it.is_given);
        if let Some(contact) = previous.and_then(|record| record.recipient) {
            self.notify(order, OutboxTopic::GiftPassedOn { place, contact });
        }
        let holder = holder.map(|it| self.store_envelope(partner, Origin::Ticket { order, place }, it));
        self.after_sale.ticket_records.update(ticket.number, |record| {
            (record.holder, record.recipient) = (holder, None);
            // Unlink the wristband or card (`medium`), and withdraw any resale offer.
            (record.medium, record.offer, record.is_given) = (String::new(), None, true);
        });
        if !planted(Bug::OldCodeLives) {
            self.reissue(&ticket, CodeChange::Given);
        }
        success()
    }

    /// Checks that a ticket allows the `required` kind of transfer. Returns the ticket and its transfer policy.
    pub(crate) fn check_transferable(
        &self,
        partner: PartnerId,
        order: OrderId,
        place: u16,
        required: TransferPolicy,
    ) -> Result<(Ticket, TransferPolicy), Rejection> {
        let number = self.orders.check_paid(order, partner)?.index();
        let ticket = self.ticket_book().ticket_of(order, place)?;
        let allowed = self.accepted_policy(number).transfer;
        // Each transfer policy includes the lower ones. High-demand mode forbids all transfers.
        if allowed < required || required > TransferPolicy::None && self.is_high_demand() {
            return Err(Rejection::HandoverForbidden);
        }
        self.after_sale.header.check_not_cancelled()?;
        self.check_unused(order, &[ticket])?;
        self.check_no_pending_resale(ticket.number)?;
        self.check_reissue(&ticket)?;
        Ok((ticket, allowed))
    }
}
