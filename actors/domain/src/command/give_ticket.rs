//! `GiveTicket`: the ticket gets another holder and another code. The old code and its medium are dead at once.

use std::sync::Arc;

use super::service::{Served, served};
use crate::after_sale::{CodeChange, EventStatus, OutboxTopic};
use crate::bugs::{Bug, planted};
use crate::ids::{OrderId, PartnerId};
use crate::policy::TransferPolicy;
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::ticket::Ticket;
use crate::vault::{Envelope, Origin};

impl Sale {
    pub(super) fn give_ticket(
        &mut self,
        partner: PartnerId,
        (order, place): (OrderId, u16),
        holder: Option<&Arc<Envelope>>,
    ) -> Served {
        holder.map_or(Ok(()), |holder| self.check_holder(holder))?;
        let (ticket, _) = self.check_handover(partner, (order, place), TransferPolicy::Gift)?;

        self.changing = true;
        if let Some(contact) = self.stub(ticket.number).and_then(|stub| stub.recipient) {
            self.tell(order, OutboxTopic::GiftPassedOn { place, contact });
        }
        let origin = Origin::Ticket { order, place };
        let holder =
            holder.map(|holder| self.keep((partner, false), origin, holder, None, Vec::new()));
        self.after_sale
            .ticket_records
            .change(ticket.number, |stub| {
                (stub.holder, stub.recipient) = (holder, None);
                (stub.medium, stub.offer, stub.is_given) = (String::new(), None, true);
            });
        if !planted(Bug::OldCodeLives) {
            self.reissue(&ticket, CodeChange::Given);
        }
        served()
    }

    /// Finds a ticket that may change hands in this way. Returns it with the most that its policy allows.
    pub(super) fn check_handover(
        &self,
        partner: PartnerId,
        (order, place): (OrderId, u16),
        way: TransferPolicy,
    ) -> Result<(Ticket, TransferPolicy), Rejection> {
        let number = self.orders.check_paid(order, partner)?.count();
        let ticket = self.ticket_of(order, place)?;
        let allowed = self.after_sale.policy_at(number).handover;
        if allowed < way || way > TransferPolicy::None && self.is_high_demand() {
            return Err(Rejection::HandoverForbidden);
        }
        if self.desk().fate == EventStatus::Cancelled {
            return Err(Rejection::EventCancelled);
        }
        self.check_unused(order, &[ticket])?;
        self.check_untaken(ticket.number)?;
        self.check_reissue(&ticket)?;
        Ok((ticket, allowed))
    }
}
