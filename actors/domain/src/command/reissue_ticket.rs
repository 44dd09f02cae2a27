//! `ReissueTicket`: replaces a lost or leaked ticket code, in any phase. The old code stops working, and the ticket
//! keeps its holder and its scans. A season ticket is reissued in all of its events.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::service::check_len;
use crate::after_sale::{CodeChange, OutboxTopic};
use crate::command::Request;
use crate::features::Feature;
use crate::ids::OrderId;
use crate::outcome::{Done, SeatRuns};
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::state::SaleState;
use crate::ticket::{Ticket, TicketNumber};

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

    /// Returns the generation from which the letters of a ticket's number are computed.
    pub fn number_generation(&self, ticket: TicketNumber) -> u16 {
        let generation = self.ticket_codes.generation(ticket);
        let is_kept =
            !self.has(Feature::NewTicketNumbers) || self.extensions.kept_numbers.get(&ticket) == Some(&generation);
        if is_kept { 0 } else { generation }
    }

    /// Gives the tickets of reinstated orders the numbers that their holders know.
    pub fn reinstate_kept_numbers(&mut self, recorded: &SaleState, orders: &BTreeSet<OrderId>) {
        let keeps_all = !Feature::NewTicketNumbers.is_active_at(recorded.level);
        for (ticket, generation) in recorded.ticket_codes.generations() {
            if (keeps_all || recorded.extensions.kept_numbers.get(&ticket) == Some(&generation))
                && self.number_generation(ticket) == generation
                && self.nth_order(ticket.order).is_some_and(|it| orders.contains(&it))
            {
                Arc::make_mut(&mut self.extensions.kept_numbers).insert(ticket, generation);
            }
        }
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
