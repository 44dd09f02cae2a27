//! `RetryRefund`: restarts a charge's stopped refunds at the request of staff.

use onsale_core::ids::OrderId;
use onsale_core::orders::ChargeName;
use onsale_core::rejection::Rejection;

use super::record_outside_refund::ENTRIES_MAX;
use crate::command::service::{CommandResult, check_len, success};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn retry_refund(&mut self, order: OrderId, name: &ChargeName) -> CommandResult {
        let (index, charge) = self.orders.payments_mut()?.charge(order, name)?;
        if charge.stopped_refunds().next().is_none() {
            return Err(Rejection::AmountNotAllowed { most: 0 });
        }
        let retries = charge.outside_refunds().withdrawn.len();
        check_len(retries.saturating_add(1), ENTRIES_MAX)?;

        let now_ms = self.now_ms;
        self.change_charge(order, index, |charge| charge.retry(now_ms));
        success()
    }
}
