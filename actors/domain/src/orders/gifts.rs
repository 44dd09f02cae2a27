//! Reads the state of a gift from its ticket's record, so that it follows the ticket through exchanges and restores.
//!
//! A gift is *pending* while the record has a recipient, the *invitee*, but is not marked as given.

use onsale_core::ticket::TicketNumber;

use crate::sale::Sale;
use crate::sale::parts::TicketBook;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Gift {
    /// The number of the recipient's envelope plus 1, or 0 without one. A late call cannot affect a later gift.
    pub id: u32,
    pub is_pending: bool,
}

impl Sale {
    pub fn gift(&self, ticket: TicketNumber) -> Option<Gift> {
        self.ticket_book().gift(ticket)
    }

    /// Deletes the contact of an invitation that is about to end. It may be a stranger's, and must own no later data.
    pub(crate) fn remove_invitee(&mut self, ticket: TicketNumber) {
        if let Some(gift) = self.gift(ticket).filter(|gift| gift.is_pending) {
            self.checks_passed = true;
            self.vault.remove(gift.id.saturating_sub(1));
        }
    }
}

impl TicketBook<'_> {
    pub(crate) fn gift(self, ticket: TicketNumber) -> Option<Gift> {
        let record = self.book.ticket_records.get(ticket)?;
        let gift = Gift { id: record.recipient.map_or(0, |it| it.saturating_add(1)), is_pending: !record.is_given };
        // A refunded ticket keeps its recipient, but is no longer marked as given.
        (record.is_given || gift.id > 0 && self.ticket(ticket).is_ok()).then_some(gift)
    }
}
