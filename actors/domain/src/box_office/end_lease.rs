//! `EndLease`: reclaims the tickets leased to an offline box office that has not reported its sales. The lease must
//! have expired. The operator must confirm the number of unreported tickets, which may have been sold and become
//! invalid.
//!
//! `planted` is true only in mutation tests.

use onsale_core::bugs::{Bug, planted};
use onsale_core::change::Change;
use onsale_core::ids::OrderId;
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, success};
use crate::sale::Sale;
use crate::sale::after_sale::{Lease, LeaseStage};

impl Sale {
    pub(crate) fn end_lease(&mut self, order: OrderId, accepted: u32, changes: &mut Vec<Change>) -> CommandResult {
        let Lease { stage, until_ms, .. } = *self.lease(order)?;
        if stage != LeaseStage::Open {
            return success();
        }
        if self.now_ms < until_ms && !planted(Bug::LeaseEndedEarly) {
            return Err(Rejection::LeaseRunning { until_ms });
        }
        let unreported = self.unreported(order).len() as u32;
        if accepted != unreported {
            return Err(Rejection::RiskNotAccepted { unreported });
        }
        self.close_lease(order, LeaseStage::Forced, changes)
    }
}
