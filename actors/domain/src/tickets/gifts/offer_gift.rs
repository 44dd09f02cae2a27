//! `OfferGift`: invites somebody to accept a ticket. Until then the buyer keeps the ticket, its code and every right.

use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, success};
use crate::event::policy::TransferPolicy;
use crate::orders::outbox::CodeChange;
use crate::orders::vault::{Envelope, Origin};
use crate::sale::Sale;

impl Sale {
    /// Replaces any earlier offer of the ticket, as a gift or for resale.
    pub(crate) fn offer_gift(
        &mut self,
        partner: PartnerId,
        order: OrderId,
        place: u16,
        recipient: &Arc<Envelope>,
    ) -> CommandResult {
        self.vault.check_new(recipient)?;
        let (ticket, _) = self.check_transferable(partner, order, place, TransferPolicy::Gift)?;
        if self.gift(ticket.number).is_some_and(|gift| !gift.is_pending) {
            return Err(Rejection::TicketGivenAway);
        }

        self.checks_passed = true;
        self.remove_invitee(ticket.number);
        if self.has(Feature::GiftOrResale) && self.is_on_resale(ticket.number) {
            self.after_sale
                .ticket_records
                .update(ticket.number, |record| (record.offer, record.recipient) = (None, None));
            self.reissue(&ticket, CodeChange::Withdrawn);
        }
        let recipient = self.store_envelope(partner, Origin::Recipient { order, place }, recipient);
        self.after_sale.ticket_records.update(ticket.number, |record| record.recipient = Some(recipient));
        self.mark_order_changed(order);
        self.send_gift(ticket.number);
        success()
    }
}
