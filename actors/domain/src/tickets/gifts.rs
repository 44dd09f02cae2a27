//! Gifts: a ticket is offered to a recipient, the *invitee*, who accepts it. `orders::gifts` reads a gift's state.

mod accept_gift;
mod end_gift;
mod give_ticket;
mod offer_gift;
mod send_ticket;

use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::rejection::Rejection;
use onsale_core::ticket::{Ticket, TicketNumber};

use crate::orders::gifts::Gift;
use crate::orders::vault::VaultEntry;
use crate::sale::Sale;
use crate::sale::parts::TicketBook;

impl Sale {
    /// Returns the contact of the person who may accept a ticket. They must not get its code.
    pub fn invitee(&self, ticket: TicketNumber) -> Option<&VaultEntry> {
        let gift = self.gift(ticket).filter(|gift| gift.is_pending)?;
        self.vault.get(gift.id.checked_sub(1)?)
    }
}

impl TicketBook<'_> {
    pub(crate) fn check_gift(
        self,
        partner: PartnerId,
        order: OrderId,
        place: u16,
        id: u32,
    ) -> Result<(Ticket, Gift), Rejection> {
        self.book.orders.check_paid(order, partner)?;
        let ticket = self.ticket_of(order, place)?;
        let gift = self.gift(ticket.number).filter(|gift| gift.id == id);
        Ok((ticket, gift.ok_or(Rejection::NotOnOffer)?))
    }
}
