//! `StopRefund`: a provider has refused a refund for good. It stays owed and waits for staff.

use super::service::{Served, served, short};
use crate::ids::OrderId;
use crate::orders::{ChargeName, RefundStop};
use crate::sale::Sale;

impl Sale {
    pub(super) fn stop_refund(
        &mut self,
        (order, name, number): (OrderId, &ChargeName, u16),
        [reason, request_id]: [&String; 2],
        is_temporary: bool,
    ) -> Served {
        short([reason, request_id])?;
        let (place, _) = self.orders.payments_mut()?.charge(order, name)?;

        let stop = RefundStop {
            number,
            reason: reason.clone(),
            request_id: request_id.clone(),
            at_ms: self.now_ms,
            is_temporary,
            has_timed_out: false,
        };
        self.change_charge(order, place, |charge| charge.stop(stop));
        served()
    }
}
