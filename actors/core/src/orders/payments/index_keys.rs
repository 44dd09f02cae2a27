//! Computes a payment's keys in the secondary indexes of `Payments`.

use std::collections::BTreeSet;

use super::{Payment, Stage};
use crate::ids::{HoldId, OrderId};

/// A payment's key in each index, or `None` where it does not belong.
#[derive(Default)]
pub(super) struct IndexKeys {
    pub(super) awaited: Option<(HoldId, OrderId)>,
    pub(super) open: Option<(u64, OrderId)>,
    pub(super) owing: Option<OrderId>,
    pub(super) unmatched: Option<OrderId>,
    pub(super) ended: Option<(u64, OrderId)>,
    pub(super) slow: Option<(u64, OrderId)>,
}

impl IndexKeys {
    pub(super) fn new(payment: &Payment) -> IndexKeys {
        let order = payment.order;
        let slow = payment.sweep_at_ms().map(|at_ms| (at_ms, order));
        let has_ended = payment.stage == Stage::Over && !payment.is_open && payment.charges.is_empty();
        IndexKeys {
            awaited: (payment.stage == Stage::Awaiting).then_some((payment.hold, order)),
            open: payment.is_open.then_some((payment.asked_at_ms, order)),
            owing: payment.is_owing().then_some(order),
            unmatched: payment.is_unmatched().then_some(order),
            ended: (has_ended && slow.is_none()).then(|| payment.eviction_key()),
            slow,
        }
    }
}

pub(super) fn replace_key<K: Ord>(set: &mut BTreeSet<K>, old: Option<K>, new: Option<K>) {
    if old != new {
        if let Some(old) = old {
            set.remove(&old);
        }
        set.extend(new);
    }
}
