//! `StopRefund` and `DelayRefund`: a provider has refused a refund, for good or for now. `RetryRefund`: staff have the
//! stopped refunds of a charge tried again.

use super::record_outside_refund::ENTRIES_MAX;
use super::service::{Served, at_most, served, short};
use crate::ids::OrderId;
use crate::orders::{ChargeName, RefundStop};
use crate::rejection::Rejection;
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

    pub(super) fn retry_refund(&mut self, order: OrderId, name: &ChargeName) -> Served {
        let (place, charge) = self.orders.payments_mut()?.charge(order, name)?;
        charge
            .stopped()
            .next()
            .ok_or(Rejection::AmountNotAllowed { most: 0 })?;
        at_most(
            charge.outside().withdrawn.len().saturating_add(1),
            ENTRIES_MAX,
        )?;

        let now_ms = self.now_ms;
        self.change_charge(order, place, |charge| charge.retry(now_ms));
        served()
    }
}
