//! `ResendOrder`: sends the buyer the order's confirmation again, with its current tickets and codes.

use super::service::{SeatsResult, no_seats};
use crate::after_sale::OutboxTopic;
use crate::ids::{OrderId, PartnerId};
use crate::sale::Sale;

impl Sale {
    pub(super) fn resend_order(&mut self, partner: PartnerId, order: OrderId) -> SeatsResult {
        self.orders.check_paid(order, partner)?;

        self.changing = true;
        let (paper, invoice) = (false, false);
        self.notify(order, OutboxTopic::Addressed { paper, invoice });
        no_seats()
    }
}
