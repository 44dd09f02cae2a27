//! `ReissueTicket`: the ticket gets another code, and the old one opens no gate any more: it was lost, or somebody has seen
//! it. Holder and entries stay. In every phase.

use super::service::at_most;
use crate::after_sale::{CodeChange, OutboxTopic};
use crate::command::Request;
use crate::features::Feature;
use crate::ids::OrderId;
use crate::outcome::{Done, SeatRuns};
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::ticket::Ticket;

impl Sale {
    pub(crate) fn reissue_ticket(
        &mut self,
        request: &Request<'_>,
        order: OrderId,
        place: u16,
    ) -> Result<Done, Rejection> {
        self.orders.check_paid(order, request.partner)?;
        let ticket = self.ticket_of(order, place)?;
        self.check_unleased(order)?;
        self.check_reissue(&ticket)?;

        self.changing = true;
        self.reissue(&ticket, CodeChange::Replaced);
        Ok(self.done(0, SeatRuns::default()))
    }

    /// Refuses a ticket that has had its last code: the old one would stay good.
    pub(super) fn check_reissue(&self, ticket: &Ticket) -> Result<(), Rejection> {
        at_most(
            usize::from(ticket.generation).saturating_add(1),
            u16::MAX.into(),
        )
    }

    pub(super) fn reissue(&mut self, ticket: &Ticket, cause: CodeChange) {
        self.ticket_codes.reissue(ticket.number);
        self.is_served = true;
        self.after_sale
            .ticket_records
            .change(ticket.number, |stub| stub.reissued_ms = self.now_ms);
        self.note_change(ticket.order);
        if self.has(Feature::TicketNotifications) {
            let place = ticket.number.place;
            self.tell(ticket.order, OutboxTopic::CodeChanged { place, cause });
        } else {
            self.tell(ticket.order, OutboxTopic::Reissued);
        }
        self.send_gift(ticket.number);
    }
}
