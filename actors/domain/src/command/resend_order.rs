//! `ResendOrder`: the buyer is sent the order's confirmation again, with the tickets and codes that it has now.

use super::service::{Served, served};
use crate::after_sale::OutboxTopic;
use crate::ids::{OrderId, PartnerId};
use crate::sale::Sale;

impl Sale {
    pub(super) fn resend_order(&mut self, partner: PartnerId, order: OrderId) -> Served {
        self.orders.check_paid(order, partner)?;

        self.changing = true;
        let (paper, invoice) = (false, false);
        self.tell(order, OutboxTopic::Addressed { paper, invoice });
        served()
    }
}
