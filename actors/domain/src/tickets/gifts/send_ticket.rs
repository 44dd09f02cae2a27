//! `SendTicket`: gives a ticket away, and stores the contact of its recipient, who is sent this code and every later
//! one. `place` is the ticket's index in its order.

use std::sync::Arc;

use onsale_core::ids::{OrderId, PartnerId};

use crate::command::service::{CommandResult, success};
use crate::orders::vault::{Envelope, Origin};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn send_ticket(
        &mut self,
        partner: PartnerId,
        order: OrderId,
        place: u16,
        holder: Option<&Arc<Envelope>>,
        recipient: &Arc<Envelope>,
    ) -> CommandResult {
        self.vault.check_all(holder.into_iter().chain([recipient]))?;
        self.orders.check_paid(order, partner)?;
        let number = self.ticket_book().ticket_of(order, place)?.number;
        self.give_ticket(partner, order, place, holder)?;

        let recipient = self.store_envelope(partner, Origin::Recipient { order, place }, recipient);
        self.after_sale.ticket_records.update(number, |record| record.recipient = Some(recipient));
        self.send_gift(number);
        success()
    }
}
