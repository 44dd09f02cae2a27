//! `ReissueTicket`: replaces a lost or leaked ticket code, in any phase. The old code stops working, and the ticket
//! keeps its holder and its scans. A season ticket is reissued in all of its events.

use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::outcome::{Done, SeatRuns};
use onsale_core::rejection::Rejection;
use onsale_core::ticket::Ticket;

use crate::command::Request;
use crate::command::service::check_len;
use crate::orders::outbox::{CodeChange, OutboxTopic};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn reissue_ticket(
        &mut self,
        request: &Request<'_>,
        order: OrderId,
        place: u16,
    ) -> Result<Done, Rejection> {
        self.orders.check_paid(order, request.partner)?;
        let ticket = self.ticket_book().ticket_of(order, place)?;
        self.check_unleased(order)?;
        self.check_reissue(&ticket)?;

        self.checks_passed = true;
        self.reissue(&ticket, CodeChange::Replaced);
        self.reissue_card(&ticket);
        self.replace_gift_code(&ticket);
        Ok(self.done(0, SeatRuns::default()))
    }

    /// Rejects a ticket whose generation counter is exhausted, because its old code would stay valid.
    pub(crate) fn check_reissue(&self, ticket: &Ticket) -> Result<(), Rejection> {
        let next = usize::from(ticket.generation).saturating_add(1);
        check_len(next, u16::MAX.into())
    }

    pub(crate) fn reissue(&mut self, ticket: &Ticket, cause: CodeChange) {
        self.replace_code(ticket);
        if self.has(Feature::TicketNotifications) {
            self.notify(ticket.order, OutboxTopic::CodeChanged { place: ticket.number.place, cause });
        } else {
            self.notify(ticket.order, OutboxTopic::Reissued);
        }
        self.send_gift(ticket.number);
    }
}
