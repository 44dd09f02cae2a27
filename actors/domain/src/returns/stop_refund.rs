//! `StopRefund`: records that a provider has permanently refused a refund. The money stays owed until staff act.

use onsale_core::ids::OrderId;
use onsale_core::orders::{ChargeName, RefundStop};

use crate::command::service::{CommandResult, check_texts, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn stop_refund(
        &mut self,
        order: OrderId,
        name: &ChargeName,
        number: u16,
        reason: &String,
        request_id: &String,
        is_temporary: bool,
    ) -> CommandResult {
        check_texts([reason, request_id])?;
        let (index, _) = self.orders.payments_mut()?.charge(order, name)?;

        let stop = RefundStop {
            number,
            reason: reason.clone(),
            request_id: request_id.clone(),
            at_ms: self.now_ms,
            is_temporary,
            has_timed_out: false,
        };
        self.change_charge(order, index, |charge| charge.stop(stop));
        success()
    }
}
