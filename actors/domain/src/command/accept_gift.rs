//! `AcceptGift`: transfers a ticket to the person who was offered it. The giver's code stops working in the same step.

use std::sync::Arc;

use super::service::SeatsResult;
use crate::ids::{OrderId, PartnerId};
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::vault::Envelope;

impl Sale {
    /// Without a `recipient`, the ticket goes to the contact of the offer.
    pub(super) fn accept_gift(
        &mut self,
        partner: PartnerId,
        (order, place, gift): (OrderId, u16, u32),
        holder: Option<&Arc<Envelope>>,
        recipient: Option<&Arc<Envelope>>,
    ) -> SeatsResult {
        let (ticket, _) = self.check_gift(partner, (order, place, gift))?;
        let invitee = self.invitee(ticket.number).ok_or(Rejection::NotOnOffer)?;
        let recipient = Arc::clone(recipient.unwrap_or(&invitee.envelope));
        self.send_ticket(partner, (order, place), holder, &recipient)
    }
}
