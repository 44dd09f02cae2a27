//! `DelayRefund`: records that a provider has temporarily refused a refund. Staff see the reason, and the refund is
//! retried for up to a week.

use super::service::SeatsResult;
use crate::ids::OrderId;
use crate::orders::ChargeName;
use crate::sale::Sale;

impl Sale {
    pub(super) fn delay_refund(
        &mut self,
        order: OrderId,
        name: &ChargeName,
        number: u16,
        reason: &String,
        request_id: &String,
    ) -> SeatsResult {
        self.stop_refund(order, name, number, reason, request_id, true)
    }
}
