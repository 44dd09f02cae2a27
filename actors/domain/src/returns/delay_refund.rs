//! `DelayRefund`: records that a provider has temporarily refused a refund. Staff see the reason, and the refund is
//! retried for up to a week.

use onsale_core::ids::OrderId;
use onsale_core::orders::ChargeName;

use crate::command::service::CommandResult;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn delay_refund(
        &mut self,
        order: OrderId,
        name: &ChargeName,
        number: u16,
        reason: &String,
        request_id: &String,
    ) -> CommandResult {
        self.stop_refund(order, name, number, reason, request_id, true)
    }
}
