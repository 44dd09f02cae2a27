//! `RetryRefund`: staff have the stopped refunds of a charge tried again.

use super::record_outside_refund::ENTRIES_MAX;
use super::service::{Served, at_most, served};
use crate::ids::OrderId;
use crate::orders::ChargeName;
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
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
