//! The state that tracks *orphans*: committed exchanges whose old order was lost in a restore.
//! `exchanges::between_events::orphan` has the logic.

use std::sync::Arc;

use onsale_core::ids::{OrderId, SaleId};
use onsale_core::stored;

use crate::protocol::{Plan, Protocol, TransactionId};

/// An orphan's transaction, and the *depth*: how many exchanges lie between the watched order and the old order.
pub type WatchId = (TransactionId, u32);

/// An event's watch on one of its orders, for an orphan that descends from it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OrphanWatch {
    pub plan: Arc<Plan>,
    /// The order will not come back, because the transaction that placed it was reversed.
    pub is_abandoned: bool,
}

stored!(OrphanWatch: plan is_abandoned);

impl OrphanWatch {
    pub(crate) fn step(&self, depth: u32) -> Option<[Link; 2]> {
        self.plan.exchange()?.step(depth)
    }
}

/// An order with its event.
pub type Link = (SaleId, OrderId);

impl Protocol {
    /// Notes that the orders of a reversed transaction will not come back.
    pub(crate) fn abandon_watched_orders(&mut self, reversed: &Plan) {
        let orders = reversed.orders();
        for (&(_, depth), watch) in &mut self.orphans {
            let step = watch.step(depth);
            watch.is_abandoned |= step.is_some_and(|[watched, _]| orders.contains(&watched));
        }
    }
}
