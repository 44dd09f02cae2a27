//! Determines which self-service actions a ticket allows, by running the checks of the corresponding commands.

use onsale_core::ids::PartnerId;
use onsale_core::rejection::Rejection;
use onsale_core::ticket::Ticket;

use crate::event::on_sale::SaleAction;
use crate::event::policy::TransferPolicy;
use crate::returns::removal::Repricing;
use crate::sale::Sale;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TicketActions {
    pub can_return: bool,
    pub can_exchange: bool,
    pub can_give: bool,
    pub can_resell: bool,
}

impl Sale {
    /// A ticket counts as returnable or exchangeable even if that is possible only together with the rest of its order.
    pub fn ticket_actions(&self, ticket: &Ticket, partner: PartnerId, now_ms: u64) -> TicketActions {
        let (order, place, now_ms) = (ticket.order, ticket.number.place, now_ms.max(self.now_ms));
        if self.is_given_away(ticket.number)
            || self.is_event_cancelled()
            || self.check_unused(order, &[*ticket]).is_err()
        {
            return TicketActions::default();
        }
        // Parts of season tickets, and orders that wait for a buying group, can be neither exchanged nor resold.
        let is_independent =
            self.check_standalone(order, partner).is_ok() && self.check_not_awaiting_group(order).is_ok();
        let (tiers, ..) = self.refund_terms(ticket);
        let has_tier = tiers.iter().any(|(ends_ms, _)| now_ms < *ends_ms);
        let exchange = |places: &[u16]| self.check_exchange(order, places, partner, now_ms, Repricing::Keep).map(drop);
        let may_transfer = |kind| self.check_transferable(partner, order, place, kind).is_ok();
        TicketActions {
            can_return: self.check_returnable_alone(order, partner, now_ms).is_ok()
                && (has_tier || self.has_full_refund(order, now_ms)),
            can_exchange: is_independent
                && self.check_on_sale(SaleAction::Purchase, [], now_ms).is_ok()
                && match exchange(&[place]) {
                    Ok(()) => true,
                    Err(Rejection::NotReturnable { .. }) => false,
                    Err(_) => exchange(&[]).is_ok(),
                },
            can_give: may_transfer(TransferPolicy::Gift)
                && !self.is_on_resale(ticket.number)
                && self.ticket_ends_ms(ticket).is_none_or(|end| now_ms < end),
            can_resell: is_independent
                && ticket.kind.is_some()
                && may_transfer(TransferPolicy::FaceValue)
                && self.check_resellable(ticket, None, now_ms).is_ok(),
        }
    }
}
