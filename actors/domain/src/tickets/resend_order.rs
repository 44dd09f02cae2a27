//! `ResendOrder`: sends the buyer the order's confirmation again, with its current tickets and codes.

use onsale_core::ids::{OrderId, PartnerId};

use crate::command::service::{CommandResult, success};
use crate::orders::outbox::OutboxTopic;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn resend_order(&mut self, partner: PartnerId, order: OrderId) -> CommandResult {
        self.orders.check_paid(order, partner)?;

        self.checks_passed = true;
        self.notify(order, OutboxTopic::Addressed { paper: false, invoice: false });
        success()
    }
}
