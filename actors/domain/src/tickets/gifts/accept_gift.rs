//! `AcceptGift`: transfers a ticket to the person who was offered it. The giver's code stops working in the same step.

use std::sync::Arc;

use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::rejection::Rejection;

use crate::command::service::CommandResult;
use crate::orders::vault::Envelope;
use crate::sale::Sale;

impl Sale {
    /// Without a `recipient`, the ticket goes to the contact of the offer.
    pub(crate) fn accept_gift(
        &mut self,
        partner: PartnerId,
        order: OrderId,
        place: u16,
        gift: u32,
        holder: Option<&Arc<Envelope>>,
        recipient: Option<&Arc<Envelope>>,
    ) -> CommandResult {
        let (ticket, _) = self.ticket_book().check_gift(partner, order, place, gift)?;
        let invitee = self.invitee(ticket.number).ok_or(Rejection::NotOnOffer)?;
        let recipient = Arc::clone(recipient.unwrap_or(&invitee.envelope));
        self.send_ticket(partner, order, place, holder, &recipient)
    }
}
