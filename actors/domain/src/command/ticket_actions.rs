//! Works out which commands a buyer may use on a ticket, with the checks of those commands. It changes nothing.

use crate::after_sale::EventStatus;
use crate::ids::PartnerId;
use crate::policy::TransferPolicy;
use crate::rejection::Rejection;
use crate::sale::{Rest, Sale, Way};
use crate::ticket::Ticket;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TicketActions {
    pub can_return: bool,
    pub can_exchange: bool,
    pub can_give: bool,
    pub can_resell: bool,
}

impl Sale {
    /// A ticket that can leave only with others of its order counts as one that can be returned or exchanged.
    pub fn ticket_actions(
        &self,
        ticket: &Ticket,
        partner: PartnerId,
        now_ms: u64,
    ) -> TicketActions {
        let (order, place, now_ms) = (ticket.order, ticket.number.place, now_ms.max(self.now_ms));
        let is_given = self
            .stub(ticket.number)
            .is_some_and(|record| record.is_given);
        if is_given
            || self.desk().fate == EventStatus::Cancelled
            || self.check_unused(order, &[*ticket]).is_err()
        {
            return TicketActions::default();
        }
        let is_independent = self
            .check_single(order, partner)
            .and(self.check_gathered(order))
            .is_ok();
        let has_tier = self
            .refund_terms(ticket)
            .0
            .iter()
            .any(|(ends_ms, _)| now_ms < *ends_ms);
        let exchange = |places: &[u16]| {
            self.check_exchange(order, places, partner, now_ms, Rest::AsItIs)
                .map(drop)
        };
        let may_transfer = |way| self.check_handover(partner, (order, place), way).is_ok();
        TicketActions {
            can_return: self.check_returnable_alone(order, partner, now_ms).is_ok()
                && (has_tier || self.is_excused(order, now_ms)),
            can_exchange: is_independent
                && self.check_on_sale(Way::Purchase, [], now_ms).is_ok()
                && match exchange(&[place]) {
                    Ok(()) => true,
                    Err(Rejection::NotReturnable { .. }) => false,
                    Err(_) => exchange(&[]).is_ok(),
                },
            can_give: may_transfer(TransferPolicy::Gift)
                && self
                    .ticket_ends_ms(ticket)
                    .is_none_or(|ends_ms| now_ms < ends_ms),
            can_resell: is_independent
                && ticket.kind.is_some()
                && may_transfer(TransferPolicy::FaceValue)
                && self.check_resellable(ticket, None, now_ms).is_ok(),
        }
    }
}
