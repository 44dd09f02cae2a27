//! `DelayRefund`: a provider has refused a refund for now. Staff see the reason, and it is tried for up to a week.

use super::service::Served;
use crate::ids::OrderId;
use crate::orders::ChargeName;
use crate::sale::Sale;

impl Sale {
    pub(super) fn delay_refund(
        &mut self,
        refund: (OrderId, &ChargeName, u16),
        why: [&String; 2],
    ) -> Served {
        self.stop_refund(refund, why, true)
    }
}
