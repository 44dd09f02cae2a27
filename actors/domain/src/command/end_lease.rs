//! `EndLease`: an operator takes back the tickets of a box office that does not report. The lease's time must be over, and
//! the operator names the risk: the number of tickets that may have been sold and whose codes die.

use super::service::{Served, served};
use crate::after_sale::{Lease, LeaseStage};
use crate::bugs::{Bug, planted};
use crate::change::Change;
use crate::ids::OrderId;
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    pub(super) fn end_lease(
        &mut self,
        order: OrderId,
        accepted: u32,
        changes: &mut Vec<Change>,
    ) -> Served {
        let Lease {
            stage, until_ms, ..
        } = *self.lease(order)?;
        if stage != LeaseStage::Open {
            return served();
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
