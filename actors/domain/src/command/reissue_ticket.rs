//! `ReissueTicket`: replaces a lost or leaked ticket code, in any phase. The old code stops working, and the ticket
//! keeps its holder and its scans. A season ticket is reissued in all of its events.

use super::service::check_len;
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
        self.reissue_card(&ticket);
        self.replace_gift_code(&ticket);
        Ok(self.done(0, SeatRuns::default()))
    }

    /// Rejects a ticket whose generation counter is exhausted, because its old code would stay valid.
    pub(super) fn check_reissue(&self, ticket: &Ticket) -> Result<(), Rejection> {
        let next = usize::from(ticket.generation).saturating_add(1);
        check_len(next, u16::MAX.into())
    }

    pub(crate) fn replace_code(&mut self, ticket: &Ticket) {
        self.ticket_codes.reissue(ticket.number);
        self.has_after_sale = true;
        self.after_sale.ticket_records.update(ticket.number, |record| record.reissued_ms = self.now_ms);
        self.mark_order_changed(ticket.order);
    }

    pub(super) fn reissue(&mut self, ticket: &Ticket, cause: CodeChange) {
        self.replace_code(ticket);
        if self.has(Feature::TicketNotifications) {
            let place = ticket.number.place;
            self.notify(ticket.order, OutboxTopic::CodeChanged { place, cause });
        } else {
            self.notify(ticket.order, OutboxTopic::Reissued);
        }
        self.send_gift(ticket.number);
    }
}
